# SPDX-License-Identifier: AGPL-3.0-or-later
"""A module uses only modules below it, by includes and by link symbols. The order is that of the tables in docs/internals/architecture.md.

The link symbols are read from the objects of the build that ST_BUILD names. They show calls through public headers, which includes do not.
"""
import json
import re
import subprocess
from pathlib import Path

import pytest
from project_paths import BUILD, ROOT

GROUPS = ["src/core", "src/backends", "src/runtime", "src/algorithms", "src/ml"]
# Source trees with layers, and their CMake targets.
TARGETS = {"src": "spiraltorch_objects", "cli": "spiraltorch", "bindings/python/src": "spiraltorch_python"}
# The include path of each tree, apart from the public headers. It keeps all but the library itself away from the library's internals.
INCLUDE_PATHS = {"src": GROUPS, "cli": ["cli"], "bindings/python/src": ["bindings/python/src", "bindings/python/include"],
                 "mpi": ["mpi"], "web": ["web"], "bench": ["bench"], "tools": ["tools"], "examples": ["cli/picture"], "include": []}
# Declares the commands, which the modules define.
SHARED_HEADER = "cli/commands.h"

INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)
SUFFIXES = {".c", ".h", ".inc", ".cc", ".cpp", ".cu", ".hip", ".metal"}


def read_levels(page):
    """Maps each module's folder to (group, layer). A front end's own folder, with main.c or module.c, is above its modules."""
    levels = {}
    for folder, section in re.findall(r"^### `([\w/]+)`\n(.*?)(?=^#|\Z)", page, re.M | re.S):
        group = GROUPS.index(folder) if folder in GROUPS else 0
        for layer, module in re.findall(r"^\| (\d+) \| `(\w+)` \|", section, re.M):
            levels[f"{folder}/{module}"] = (group, int(layer))
        if folder not in GROUPS:
            levels[folder] = (1, 0)
    return levels


LEVELS = read_levels((ROOT / "docs/internals/architecture.md").read_text(encoding="utf-8"))


def module_of(file):
    """The module of a path relative to the repository, or None."""
    folder = file.rpartition("/")[0]
    if folder in LEVELS:
        return folder
    return next((module for module in LEVELS if module not in TARGETS and file.startswith(module + "/")), None)


def may_use(file, other):
    ours, theirs = module_of(file), module_of(other)
    return ours == theirs or (None not in (ours, theirs) and LEVELS[theirs] < LEVELS[ours])


def sources(root, tree):
    return sorted(path.relative_to(root).as_posix() for path in (root / tree).rglob("*") if path.suffix in SUFFIXES)


def include_violations(root):
    found = []
    for tree, include_path in INCLUDE_PATHS.items():
        for file in sources(root, tree):
            if tree in TARGETS and module_of(file) is None:
                found.append(f"{file} is in no module of docs/internals/architecture.md")
                continue
            for name in INCLUDE.findall((root / file).read_text(encoding="utf-8")):
                candidates = [f"{folder}/{name}" for folder in (file.rpartition("/")[0], *include_path, "include")]
                header = next((path for path in candidates if (root / path).is_file()), None)
                if header is None or ".." in name:
                    found.append(f'{file} includes "{name}", which is not on the include path of {tree}/')
                elif tree in TARGETS and not ("include" in header.split("/") or header == SHARED_HEADER or may_use(file, header)):
                    found.append(f"{file} includes {header}, which is not in a lower layer")
    return found


def link_violations(objects):
    """`objects` maps each object file to its source."""
    listing = subprocess.run(["nm", "--print-file-name", "--extern-only", "--portability", *objects],
                             capture_output=True, text=True, check=True, timeout=900).stdout
    symbols = [(objects[file], name, kind) for file, name, kind in re.findall(r"^(.+): (\S+) (\w)", listing, re.M)]
    defined = {name: file for file, name, kind in symbols if kind not in "Uw"}
    uses = [(file, name, defined[name]) for file, name, kind in symbols if kind in "Uw" and name in defined]
    assert uses, "no object uses another: nothing was checked"
    return [f"{file} uses {name} of {other}, which is not in a lower layer" for file, name, other in uses if not may_use(file, other)]


def objects_of(tree):
    objects = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text(encoding="utf-8")):
        source, output = Path(entry["file"]).resolve(), re.search(r" -o (\S+)", entry["command"])[1]
        if f"CMakeFiles/{TARGETS[tree]}.dir/" in output and source.is_relative_to(ROOT / tree):
            objects[str(Path(entry["directory"]) / output)] = source.relative_to(ROOT).as_posix()
    return objects


def test_every_documented_module_exists():
    assert {folder.rpartition("/")[0] for folder in LEVELS} >= {*GROUPS, "cli", "bindings/python/src"}
    assert [module for module in LEVELS if not sources(ROOT, module)] == []


def test_includes_point_down():
    assert include_violations(ROOT) == []


@pytest.mark.parametrize("tree", TARGETS)
def test_link_symbols_point_down(tree):
    objects = objects_of(tree)
    if not objects and tree == "bindings/python/src":
        pytest.skip("this build has no Python package")
    assert link_violations(objects) == []


def write(root, name, text=""):
    (root / name).parent.mkdir(parents=True, exist_ok=True)
    (root / name).write_text(text, encoding="utf-8")


@pytest.mark.parametrize(("file", "header", "is_allowed"), [
    ("src/core/rank/a.c", "base/b.h", True),
    ("src/core/rank/a.c", "b.h", True),
    ("src/core/base/a.c", "spiraltorch/b.h", True),
    ("src/ml/checkpoint/a.c", "engine/b.h", True),
    ("cli/main.c", "text/b.h", True),
    ("examples/a.c", "b.h", True),
    ("src/core/base/a.c", "rank/b.h", False),
    ("src/core/io/a.c", "rank/b.h", False),
    ("src/runtime/engine/a.c", "checkpoint/b.h", False),
    ("src/backends/cpu/kernels/a.c", "engine/b.h", False),
    ("src/core/rank/a.c", "../base/b.h", False),
    ("src/core/unlisted/a.c", "base/b.h", False),
    ("cli/unlisted/a.c", "text/b.h", False),
    ("cli/io/a.c", "text/b.h", False),
    ("cli/text/a.c", "base/b.h", False),
    ("bindings/python/src/common/a.c", "tensor/b.h", False),
    ("examples/a.c", "text/b.h", False),
    ("include/spiraltorch/a.h", "base/b.h", False),
])
def test_an_include_is_judged(tmp_path, file, header, is_allowed):
    for folder in ("include/spiraltorch", "src/core/base", "src/core/rank", "src/runtime/engine", "src/ml/checkpoint", "cli/text",
                   "cli/picture", "bindings/python/src/tensor"):
        write(tmp_path, f"{folder}/b.h")
    write(tmp_path, file, f'#  include "{header}"\n')
    assert [line.split()[0] for line in include_violations(tmp_path)] == ([] if is_allowed else [file])


def test_an_upward_call_without_an_include_is_found(tmp_path):
    objects = {}
    for file, own, other in (("src/core/base/low.c", "low", "high"), ("src/ml/mesh/high.c", "high", "low")):
        write(tmp_path, file, f"int {other}(void);\nint {own}(void) {{ return {other}(); }}\n")
        subprocess.run(["cc", "-c", file, "-o", f"{own}.o"], cwd=tmp_path, check=True, timeout=900)
        objects[str(tmp_path / f"{own}.o")] = file
    assert link_violations(objects) == ["src/core/base/low.c uses high of src/ml/mesh/high.c, which is not in a lower layer"]
