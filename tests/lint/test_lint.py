# SPDX-License-Identifier: AGPL-3.0-or-later
"""tools/lint.py finds faults in new files, and leaves alone those that are older than it."""
import json
import os
import runpy
import shutil
import subprocess
import sys

import pytest
from project_paths import ROOT

sys.path.append(str(ROOT / "tools"))
import clang_tidy

# For each kind of file: a clean one, a faulty one, and what the complaint names.
NULL_READ = "static inline int st_read(void) {\n    const int *pointer = nullptr;\n    return *pointer;\n}\n"
CLEAN_C = "static inline int st_read(const int *pointer) { return *pointer; }\n"
TYPED = "/** @param {number} count */\nexport const twice = (count) => 2 * count;\n"
FAULTS = {
    "spread.c": (CLEAN_C, "int  st_spread( void );\n", "clang-format"),
    "uncompiled.c": (CLEAN_C, NULL_READ, "NullDereference"),
    "unincluded.h": (CLEAN_C, NULL_READ, "NullDereference"),
    "unincluded.inc": (CLEAN_C, NULL_READ, "NullDereference"),
    "kernels_neon.c": ("#include <arm_neon.h>\n", f"#ifdef __aarch64__\n{NULL_READ}#endif\n", "NullDereference"),
    "kernels_wasm.c": ("#include <wasm_simd128.h>\n", f"#ifdef __wasm__\n{NULL_READ}#endif\n", "NullDereference"),
    "unused.py": ("", "import os\n", "F401"),
    "quotes.sh": ("#!/bin/sh\n", "#!/bin/sh\nrm -r $1\n", "SC2086"),
    "unused.js": (TYPED, "const unused = 1;\nexport {};\n", "no-unused-vars"),
    "mistyped.mjs": (TYPED, f"{TYPED}twice('two');\n", "TS2345"),
    "mistyped.d.ts": ("export const one: number;\n", "export const one: Unknown;\n", "TS2304"),
    "missing.R": ("any(x > 0)\n", "x == NA\n", "equals_na"),
}


def lint(*files):
    return subprocess.run([sys.executable, str(ROOT / "tools/lint.py"), *map(str, files)], capture_output=True, text=True, timeout=900)


@pytest.fixture
def folder():
    """A place within the tree, as the tools look for their settings above a file."""
    path = ROOT / f"build/lint-{os.getpid()}"
    path.mkdir(parents=True)
    yield path
    for file in path.iterdir():
        file.unlink()
    path.rmdir()


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_is_found(folder, name):
    clean_text, faulty_text, complaint = FAULTS[name]
    (folder / name).write_text(faulty_text, encoding="utf-8")
    clean = [folder / f"{prefix}_{name}" for prefix in ("first", "last")]
    for path in clean:
        path.write_text(clean_text, encoding="utf-8")
    done = lint(clean[0], folder / name, clean[1])
    if "skipped: " in done.stdout and not os.environ.get("ST_TEST_PYTHON_PEERS"):  # with it, test.sh has installed every tool
        pytest.skip(done.stdout)
    assert done.returncode == 1 and name in done.stdout and complaint in done.stdout, done.stdout + done.stderr
    assert " 1 failed" in done.stdout and not any(path.name in done.stdout for path in clean), done.stdout


def test_an_exempt_module_is_not_blamed_for_being_imported(folder):
    (folder / "old.mjs").write_text("export const twice = (count) => 2 * count;\n", encoding="utf-8")
    (folder / "new.mjs").write_text("import { twice } from './old.mjs';\ntwice(2);\n", encoding="utf-8")
    if "skipped: " in (old := lint(folder / "old.mjs")).stdout:
        pytest.skip(old.stdout)
    assert old.returncode == 1 and lint(folder / "new.mjs").returncode == 0


@pytest.fixture
def findings(tmp_path, monkeypatch):
    """Writes files into a project whose build compiles main.c and avx2.c, and returns clang-tidy's findings in one of them."""
    if not shutil.which(clang_tidy.CLANG_TIDY):
        pytest.skip(f"{clang_tidy.CLANG_TIDY} is not installed")
    monkeypatch.setattr(clang_tidy, "CACHE", tmp_path / "cache")
    shutil.copy(ROOT / ".clang-tidy", tmp_path)
    (tmp_path / "include").mkdir()
    commands = [{"file": f"{tmp_path}/{name}", "command": f"cc -std=gnu23 -Iinclude {flags} -o a.o -c {name}"}
                for name, flags in (("main.c", "-fno-gcse"), ("avx2.c", "--target=x86_64-linux-gnu -mavx2"))]
    (tmp_path / "compile_commands.json").write_text(json.dumps(commands), encoding="utf-8")

    def find(name, files):
        for path, text in files.items():
            (tmp_path / path).write_text(text, encoding="utf-8")
        project = clang_tidy.Project(tmp_path, tmp_path, [str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*.*")])
        return "".join(project.check(unit, [name]) for unit in project.units_for(name))

    return find


def test_a_template_is_checked_in_the_source_that_completes_it(findings):
    files = {"main.c": '#define int_t int\n#include "list.h"\n', "include/list.h": '#include "read.inc"\n',
             "idle.c": '#if 0\n#include "read.inc"\n#endif\n', "include/read.inc": CLEAN_C.replace("int", "int_t", 1)}
    assert findings("include/read.inc", files) == ""
    assert "NullDereference" in findings("include/read.inc", {"include/read.inc": NULL_READ.replace("int", "int_t", 1)})
    assert findings("main.c", {}) == findings("include/list.h", {}) == ""


@pytest.mark.parametrize("condition", ["ifdef", "ifndef"])
def test_a_template_is_checked_for_each_instruction_set_that_it_tests(findings, condition):
    files = dict.fromkeys(["main.c", "avx2.c"], '#include "read.inc"\n')
    assert "NullDereference" in findings("read.inc", {**files, "read.inc": f"#{condition} __AVX2__\n{NULL_READ}#endif\n"})


def test_a_header_is_checked_under_a_relative_name(findings):
    assert "NullDereference" in findings("include/read.h", {"main.c": '#include "../include/./read.h"\n', "include/read.h": NULL_READ})


def test_a_header_that_hides_another_outdates_the_cached_result(findings):
    files = {"main.c": '#include "answer.h"\nint half(void) { return 1 / ANSWER; }\n', "include/answer.h": "#define ANSWER 2\n"}
    assert findings("main.c", files) == ""
    assert "DivideZero" in findings("main.c", {"answer.h": "#define ANSWER 0\n"})


@pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")
def test_only_files_that_the_last_full_run_had_count_as_unchanged(tmp_path):
    def git(*arguments):
        subprocess.run(["git", "-c", "user.name=A", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false", *arguments],
                       cwd=tree, check=True, capture_output=True)

    def commit(*names):
        for name in names:
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            with open(tree / name, "a", encoding="utf-8") as file:
                file.write(f"{name}\n")
        git("add", ".")
        git("commit", "-m", "Edit")

    def unchanged_sources(root):
        unchanged = runpy.run_path(str(ROOT / "tools/lint.py"))["unchanged_since_full_run"]
        unchanged.__globals__.update(ROOT=root)
        return {name for name in unchanged() if name.endswith(".c")}

    tree = tmp_path / "tree"
    tree.mkdir()
    git("init")
    commit("old.c", "committed.c", "edited.c")
    assert unchanged_sources(tree) == set()

    commit("tests/released/9/SHA256SUMS")
    commit("old.c")
    commit("tests/released/10/SHA256SUMS")
    commit("committed.c", "added.c")
    (tree / "edited.c").write_text("other\n", encoding="utf-8")
    (tree / "untracked.c").touch()
    assert unchanged_sources(tree) == {"old.c"}

    git("clone", "--depth=1", tree.as_uri(), tmp_path / "shallow")
    assert unchanged_sources(tmp_path / "shallow") == set()

    commit(".clang-tidy")
    assert unchanged_sources(tree) == {"old.c", "committed.c", "edited.c", "added.c", "untracked.c"}
    (tree / ".clang-tidy").write_text("other\n", encoding="utf-8")
    assert unchanged_sources(tree) == set()


def test_older_files_are_exempt_and_there():
    """A line that names no file would leave a new one of that name unlinted."""
    lines = [line for line in (ROOT / "tools/lint_exempt.txt").read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    assert len(lines) > 400
    assert [line for line in lines if not (ROOT / line).exists()] == []
