# SPDX-License-Identifier: AGPL-3.0-or-later
"""A program that uses every public function of the first release: compiled with that release's headers, as users have it, and with
today's, as they will compile it again. Both run with this build's library, and say what they said then."""
import concurrent.futures
import json
import math
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from layout import code_of, functions, grow, structs
from library import BUILD, RELEASED, ROOT, Library, own_environment

PROGRAM = RELEASED / "program"


def compiled(headers, folder):
    program = folder / "program"
    done = subprocess.run(["cc", "-std=c17", "-Wall", "-Werror", f"-I{headers}", *map(str, sorted(PROGRAM.glob("*.c"))), f"-L{BUILD}",
                           "-lspiraltorch", "-lm", "-o", str(program)], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return program


def differences(expected, lines):
    """Lines that differ in words, or in numbers by more than rounding to five digits and another instruction set may do."""
    def alike(one, other):
        try:
            return math.isclose(float(one), float(other), rel_tol=5e-5, abs_tol=2e-6)
        except ValueError:
            return one == other

    def agree(one, other):
        return len(one.split()) == len(other.split()) and all(map(alike, one.split(), other.split()))

    found = [f"said {one!r}, says {other!r}" for one, other in zip(expected, lines, strict=False) if not agree(one, other)]
    return found + ([] if len(expected) == len(lines) else [f"{len(expected)} lines, now {len(lines)}"])


@pytest.fixture(scope="module")
def old_program(tmp_path_factory):
    return compiled(RELEASED / "include", tmp_path_factory.mktemp("old"))


@pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")
@pytest.mark.parametrize("is_old", [True, False], ids=["released", "present"])
def test_programs_go_on(old_program, is_old, tmp_path):
    program = old_program if is_old else compiled(ROOT / "include", tmp_path)
    done = subprocess.run([str(program)], capture_output=True, text=True, timeout=60, check=False, cwd=tmp_path,
                          env=own_environment(tmp_path / "state", LD_LIBRARY_PATH=str(BUILD)))
    assert done.returncode == 0, (done.returncode, done.stdout[-500:], done.stderr)
    assert differences((PROGRAM / "said.txt").read_text(encoding="utf-8").splitlines(), done.stdout.splitlines()) == []


def later_library(include, folder, rooms):
    """The library of the rooms, or of all where there are none, with other headers. The address sanitizer watches all but kernels."""
    def compiles(entry):
        words = shlex.split(entry["command"])
        target = folder / (Path(entry["file"]).name + ".o")
        sanitizer = [] if "/backends/" in entry["file"] or "_avx" in entry["file"] else ["-fsanitize=address"]
        kept = [word for word in words[1:words.index("-o")] if not word.startswith(("-W", "-O", "-g"))]
        subprocess.run([words[0], f"-I{include}", *kept, "-O0", "-w", *sanitizer, "-c", entry["file"], "-o", str(target)], check=True,
                       cwd=entry["directory"], timeout=300)
        return str(target)

    entries = [entry for entry in json.loads((BUILD / "compile_commands.json").read_text(encoding="utf-8"))
               if "spiraltorch_objects.dir" in entry["command"]]
    entries = [entry for entry in entries if not rooms or Path(entry["file"]).parent in [ROOT / "src" / room for room in rooms]]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        objects = list(pool.map(compiles, entries))
    others = [f"-l{name}" for name in ("jansson", "hiredis") if any(f"-DST_{name.upper()}" in entry["command"] for entry in entries)]
    subprocess.run(["cc", "-shared", "-fsanitize=address", *objects, *others, "-lm", "-o", str(folder / "libspiraltorch.so")], check=True,
                   timeout=60)


# All rooms take a processor half a minute: ST_TEST_ROOMS=all.
ROOMS = [] if os.environ.get("ST_TEST_ROOMS") == "all" else [
    "core/base", "core/io", "algorithms/delimited", "core/rank", "core/device", "runtime/spiralk"]


def test_programs_go_on_where_structs_have_grown(tmp_path):
    """A later release, with new fields in each struct that may have some, and a program that was compiled before."""
    sized = set(re.findall(r"^#define ST_LAST_(st_\w+)", (ROOT / "src/core/base/struct_compat.h").read_text(encoding="utf-8"), re.M))
    later = tmp_path / "include"
    shutil.copytree(ROOT / "include", later)
    grow(later, sized)
    assert {name for name, fields in structs(code_of(later)).items() if fields[-1] == "later"} == sized
    later_library(later, tmp_path, ROOMS)
    sources = sorted(PROGRAM.glob("*.c"))
    if ROOMS:
        sources = [PROGRAM / "show.c", PROGRAM / "arrays.c", PROGRAM / "rules.c", tmp_path / "main.c"]
        sources[-1].write_text('#include "show.h"\nint main(void) { use_arrays(); use_rules(); }\n', encoding="utf-8")
    program = tmp_path / "program"
    subprocess.run(["cc", "-std=c17", "-fsanitize=address", f"-I{RELEASED / 'include'}", f"-I{PROGRAM}", *map(str, sources),
                    f"-L{tmp_path}", "-lspiraltorch", "-lm", "-Wl,--unresolved-symbols=ignore-in-shared-libs", "-o", str(program)],
                   check=True, timeout=60)
    done = subprocess.run([str(program)], capture_output=True, text=True, timeout=60, check=False, cwd=tmp_path,
                          env=own_environment(tmp_path / "state", LD_LIBRARY_PATH=str(tmp_path)))
    assert done.returncode == 0, (done.returncode, done.stdout[-500:], done.stderr)
    said = (PROGRAM / "said.txt").read_text(encoding="utf-8")
    if ROOMS:
        said = "".join(re.findall(r"^== (?:arrays|rules)\n(.*?)(?=^== )", said, re.M | re.S))
    assert differences(said.splitlines(), done.stdout.splitlines()) == []


def test_no_function_is_left_out(old_program):
    listed = subprocess.run(["nm", "--dynamic", "--undefined-only", str(old_program)], capture_output=True, text=True, check=True,
                            timeout=60).stdout
    declared = functions(code_of(RELEASED / "include"))
    assert len(declared) == 299
    assert set(declared) - set(re.findall(r"\bU (st_\w+)", listed)) == set()


def test_differences_are_found():
    assert differences(["a: 1 0.33333 x"], ["a: 1 0.33334 x"]) == []
    assert len(differences(["a: 1 0.33333 x", "b: 1"], ["a: 1 0.3334 x", "b: ST_OK"])) == 2
    assert differences(["a: 1"], ["a: 1", "b"]) == ["1 lines, now 2"]
