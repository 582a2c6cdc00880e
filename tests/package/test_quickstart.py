# SPDX-License-Identifier: AGPL-3.0-or-later
"""quickstart.sh, in a fresh copy of the tree: it builds little, test.sh keeps what it compiled, and `all` builds the rest."""
import json
import os
import re
import shutil
import subprocess
import sys

import pytest
from project_paths import BUILD, ROOT

# The files that say which components and optional libraries a build has.
CONFIGURED_FILES = {"src/runtime/engine/version.c", "src/runtime/engine/left_out.c", "cli/planner/left_out.c",
                    "src/runtime/plan/device_plan.c", "src/runtime/engine/explaining.c",
                    "cli/planner/tune_lists.c", "cli/check/check_runner.c", "src/runtime/online/redis_link.c"}


def run(tree, *command):
    environment = {name: value for name, value in os.environ.items() if name not in {"ST_WGPU_LIBRARY", "ST_LIBRARY", "PYTHONPATH"}}
    return subprocess.run(command, cwd=tree, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                          text=True, timeout=1700, check=False)


def output(tree, *command):
    done = run(tree, *command)
    assert done.returncode == 0, done.stdout
    return done.stdout


def compile_commands(root, build):
    """Maps each source of the library and the CLI to its command, without paths of the checkout."""
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return {entry["file"].removeprefix(f"{root}/"): entry["command"].replace(str(build), "").replace(str(root), "").replace(" -Werror", "")
            for entry in entries if re.search(r" -o CMakeFiles/spiraltorch(_objects)?\.dir/(src|cli)/", entry["command"])}


def run_bridge_example(tree):
    """The example of docs/ml/hyperbolic.md, without site-packages or ST_LIBRARY."""
    page = (ROOT / "docs/ml/hyperbolic.md").read_text(encoding="utf-8")
    example = next(block for block in re.findall(r"^```python\n(.*?)^```", page, re.M | re.S) if "PurePythonBridge()" in block)
    return run(tree, sys.executable, "-S", "-B", "-c", example)


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    folder = tmp_path_factory.mktemp("quickstart") / "tree"
    folder.mkdir()
    for name in ("CMakeLists.txt", "CMakePresets.json", "LICENSE", "quickstart.sh"):
        shutil.copy(ROOT / name, folder)
    for name in ("bench", "cli", "cmake", "docs/man", "examples", "include", "kernels", "mpi", "src", "tests", "tools", "build/wgpu"):
        if (ROOT / name).is_dir():
            shutil.copytree(ROOT / name, folder / name)
    return folder


@pytest.fixture(scope="module")
def printed(tree):
    return output(tree, "sh", "./quickstart.sh")


def test_it_shows_progress_and_the_demonstration(printed):
    """tests/examples/test_demo.py checks the demonstration's figures."""
    assert re.search(r"^Building build/release 10% .* 100% \(\d+ s\)$", printed, re.M)
    assert "chess.csv" in printed and "earth.npy" in printed and "sh ./quickstart.sh all" in printed
    assert max(map(len, printed[printed.index("Building build/release"):].splitlines())) <= 80


def test_it_builds_one_instruction_set_and_only_self_rewrite(tree, printed):
    version = output(tree, "build/release/spiraltorch", "version")
    assert re.search(r"^kernels: \w+\ncomponents: online$", version, re.M)
    assert "hiredis: no" in version  # so that programs link without it
    assert "sh ./quickstart.sh all" in run_bridge_example(tree).stdout


def test_its_build_can_be_installed(tree, printed, tmp_path):
    output(tree, "cmake", "--install", "build/release", "--prefix", tmp_path)
    assert "components: online" in output(tree, tmp_path / "bin/spiraltorch", "version")


def test_the_build_of_the_tests_has_the_same_flags(tree, printed):
    quick, full = compile_commands(tree, tree / "build/release"), compile_commands(ROOT, BUILD)
    assert len(quick) > 200
    assert {source for source, command in quick.items() if command != full[source]} == CONFIGURED_FILES


def test_all_builds_the_rest_and_compiles_no_kernel_again(tree, printed):
    kernels = {path: path.stat().st_mtime_ns for path in (tree / "build/release/CMakeFiles").glob("*.dir/src/backends/cpu/*/*.o")}
    assert "\nNext: " in output(tree, "sh", "./quickstart.sh", "all")
    assert kernels and all(path.stat().st_mtime_ns == time for path, time in kernels.items())
    output(tree, "sh", "./quickstart.sh")  # does not make the build smaller again
    assert "left out" not in output(tree, "build/release/spiraltorch", "version")
    assert float(re.search(r"gradient norm (\S+)", run_bridge_example(tree).stdout)[1]) > 0
    if (tree / "build/wgpu/VERSION").exists():  # the CLI finds wgpu-native, and so has a device or lacks only a driver
        listed = re.search(r"^wgpu:0 .*", output(tree, "build/release/spiraltorch", "devices"), re.M)[0]
        assert "libwgpu_native" not in listed and (" yes " in listed or "driver" in listed), listed


def test_a_failed_build_shows_its_errors(tree, printed):
    source = tree / "cli/main.c"
    text = source.read_text(encoding="utf-8")
    source.write_text(text + "#error planted\n", encoding="utf-8")
    done = run(tree, "sh", "./quickstart.sh")
    source.write_text(text, encoding="utf-8")
    assert done.returncode == 1 and "#error planted" in done.stdout and "Next: " not in done.stdout


def test_an_unknown_argument_prints_the_usage(tree):
    done = run(tree, "sh", "./quickstart.sh", "everything")
    assert done.returncode == 2 and done.stdout.startswith("quickstart.sh: unknown argument") and "\nusage:" in done.stdout
