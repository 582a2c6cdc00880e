# SPDX-License-Identifier: AGPL-3.0-or-later
"""Programs of other people that take the library in: with plugins, other copies beside it, small stacks, and builds of their own."""
import json
import re
import shlex

import pytest
from building import EXPECTED, HERE, OUTSIDE, VERSION, run
from project_paths import ROOT

HOSTS = HERE / "hosts"
NUMBER = "{}{:02}{:02}".format(*map(int, VERSION.split("."))).lstrip("0") + "\n"
PUBLIC = set(re.findall(r"^ST_API\b[^;(]*\b(st_\w+)\(", "".join(path.read_text(encoding="utf-8") for path in
                                                               sorted((ROOT / "include/spiraltorch").glob("*.h"))), re.M))


def flags_of(library_folder, *, whole=False):
    """What pkg-config says for the archive, as words."""
    said = run(["pkg-config", "--cflags", "--libs", "--static", "spiraltorch"], PKG_CONFIG_PATH=library_folder / "pkgconfig")
    archive = ["-l:libspiraltorch.a"]
    if whole:
        archive = ["-Wl,--whole-archive", *archive, "-Wl,--no-whole-archive"]
    return [word for flag in shlex.split(said) for word in (archive if flag == "-lspiraltorch" else [flag])]


def library_that_aborts(folder, names):
    """A shared library that has functions by our names."""
    source = folder / "namesake.c"
    source.write_text("void abort(void);\n" + "".join(f"void {name}(void) {{ abort(); }}\n" for name in sorted(names)), encoding="utf-8")
    run(["cc", "-shared", "-fPIC", source, "-o", folder / "libnamesake.so"])
    return folder / "libnamesake.so"


def test_a_plugin_keeps_to_its_own_copy(library_folder, tmp_path):
    """The host's copy comes first where the dynamic linker looks for names."""
    assert len(PUBLIC) > 511
    other = library_that_aborts(tmp_path, PUBLIC)
    run(["cc", "-shared", "-fPIC", HOSTS / "plugin.c", *flags_of(library_folder), "-o", tmp_path / "plugin.so"])
    run(["cc", HOSTS / "host.c", "-Wl,--no-as-needed", other, "-ldl", "-o", tmp_path / "host"])
    assert run([tmp_path / "host", tmp_path / "plugin.so"]) == NUMBER


def test_the_shared_library_calls_itself(library_folder, tmp_path):
    """The program's own calls go to the library, and those within the library would find another's functions first."""
    own = set(re.findall(r"\bst_\w+(?=\()", OUTSIDE.read_text(encoding="utf-8")))
    other = library_that_aborts(tmp_path, PUBLIC - own)
    flags = run(["pkg-config", "--cflags", "--libs", "spiraltorch"], PKG_CONFIG_PATH=library_folder / "pkgconfig")
    run(["cc", OUTSIDE, "-Wl,--no-as-needed", other, *shlex.split(flags), "-o", tmp_path / "outside"])
    assert run([tmp_path / "outside"], LD_LIBRARY_PATH=library_folder) == EXPECTED


def test_a_plugin_takes_the_functions_of_its_program(library_folder, tmp_path):
    run(["cc", "-shared", "-fPIC", f"-I{ROOT / 'include'}", HOSTS / "plugin.c", "-o", tmp_path / "plugin.so"])
    run(["cc", "-rdynamic", HOSTS / "host.c", *flags_of(library_folder, whole=True), "-ldl", "-o", tmp_path / "host"])
    assert run([tmp_path / "host", tmp_path / "plugin.so"]) == NUMBER


def test_unloading_the_library_leaks_nothing(library_folder, tmp_path):
    run(["cc", f"-I{ROOT / 'include'}", HOSTS / "reloading.c", "-ldl", "-o", tmp_path / "host"])
    assert int(run([tmp_path / "host", library_folder / "libspiraltorch.so"])) < 64


@pytest.mark.parametrize("compiler", ["cc -std=c99 -no-pie -fno-pic", "c++ -std=c++20 -x c++"])
def test_other_standards(library_folder, tmp_path, compiler):
    """A program that is not position-independent keeps addresses of functions, which linkers refuse where these are protected."""
    flags = run(["pkg-config", "--cflags", "--libs", "spiraltorch"], PKG_CONFIG_PATH=library_folder / "pkgconfig")
    run([*compiler.split(), "-pedantic-errors", "-Wall", "-Wextra", "-Werror", HOSTS / "chosen.c", *shlex.split(flags),
         "-o", tmp_path / "chosen"])
    for words in ([], ["least"]):
        run([tmp_path / "chosen", *words], LD_LIBRARY_PATH=library_folder)


def test_threads_with_small_stacks(library_folder, tmp_path):
    """As games and servers give them to their threads, in the numbers that they have."""
    program = HOSTS / "program"
    flags = run(["pkg-config", "--cflags", "--libs", "spiraltorch"], PKG_CONFIG_PATH=library_folder / "pkgconfig")
    sources = [file for file in sorted(program.glob("*.c")) if file.name != "main.c"]
    for name, main in (("small", HOSTS / "small_stacks.c"), ("usual", program / "main.c")):
        run(["cc", "-std=c17", f"-I{program}", main, *sources, *shlex.split(flags), "-lm", "-pthread", "-o", tmp_path / name])
    for disabled in ("", "avx2"):
        small, usual = (run([tmp_path / name], tmp_path, LD_LIBRARY_PATH=library_folder, ST_WGPU_LIBRARY="none", ST_CPU_DISABLE=disabled,
                            SPIRALTORCH_HOME=tmp_path / f"{name}_state{disabled}") for name in ("small", "usual"))
        subjects = re.findall(r"^== (.*)\n((?:(?!== ).*\n)*)", usual, re.M)
        assert small == "".join(lines for name, lines in subjects if name not in ("tuning", "wgpu")) and "FAILED" not in usual


@pytest.fixture(scope="module")
def game(tmp_path_factory):
    """A host's build folder, where nothing is built; {file's name: how it is compiled}."""
    folder = tmp_path_factory.mktemp("game")
    run(["cmake", "-G", "Ninja", "-S", HOSTS / "game", "-B", folder, f"-DLIBRARY={ROOT}", f"-DPROGRAM={OUTSIDE}", "-DST_MPI=OFF"])
    entries = json.loads((folder / "compile_commands.json").read_text(encoding="utf-8"))
    return folder, {entry["file"]: entry["command"].split() for entry in entries}


def test_a_host_keeps_its_habits(game):
    _, commands = game
    own = next(words for file, words in commands.items() if "/game.dir/" in " ".join(words))
    assert "-ffast-math" in own and not [word for word in own if re.match("-O|-DNDEBUG|-fno-|-W|-std", word)]


def test_a_host_s_habits_do_not_reach_the_library(game):
    _, commands = game
    sources = {file: words for file, words in commands.items() if "spiraltorch_objects.dir" in " ".join(words)}
    assert {str(path) for path in (ROOT / "src/core/rank").glob("*.c")} <= set(sources)
    for file, words in sources.items():
        arithmetic = [word for word in words if word.endswith("fast-math")]
        assert arithmetic[0] == "-ffast-math" and arithmetic[-1] == "-fno-fast-math", file
        is_simd_kernel = file.endswith(("_avx2.c", "_avx512.c", "_simd128.c"))  # other code may be built for size or compile time
        assert [word for word in words if word.startswith("-O")][-1] in (["-O3"] if is_simd_kernel else ["-O3", "-O2", "-Os"]), file


def linking(folder, target):
    return run(["ninja", "-C", folder, "-t", "commands", "-s", target]).split()


def test_what_a_host_links_with(game):
    folder, _ = game
    for program, kind in (("game", "a"), ("editor", "a"), ("server", "so")):
        linked = {word.rpartition("/")[2] for word in linking(folder, program) if re.search(r"/(lib)?spiraltorch(\.[^/]*)?$", word)}
        assert linked and linked <= {f"libspiraltorch.{kind}", f"libspiraltorch.{kind}.{VERSION}"}, program
    words = linking(folder, f"_deps/spiraltorch-build/libspiraltorch.so.{VERSION}")
    assert words.index("-fno-fast-math") > words.index("-ffast-math")


def test_install_rules_can_be_left_out(game, tmp_path):
    folder, _ = game
    run(["cmake", "--install", folder, "--prefix", tmp_path / "installed"])
    assert not (tmp_path / "installed").exists()


def test_the_recipe_for_fetchcontent_compiles_less_than_half(tmp_path):
    page = (ROOT / "docs/guide/c.md").read_text(encoding="utf-8")
    for name, language in ("CMakeLists.txt", "cmake"), ("median.c", "c"):
        (tmp_path / name).write_text(re.search(rf"^```{language}\n(.*?)^```", page, re.M | re.S)[1], encoding="utf-8")

    def compiled(*options):
        run(["cmake", "-G", "Ninja", "-S", tmp_path, "-B", tmp_path / "build", f"-DFETCHCONTENT_SOURCE_DIR_SPIRALTORCH={ROOT}", *options])
        return re.findall(r" -c (\S+)", run(["ninja", "-C", tmp_path / "build", "-t", "commands"]))

    few, everything = compiled(), compiled("-DST_COMPONENTS=all")
    assert str(tmp_path / "median.c") in few and not [path for path in few if "/src/ml/" in path or path.startswith(f"{ROOT}/cli/")]
    assert len(few) < len(everything) / 2
