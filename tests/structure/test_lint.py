# SPDX-License-Identifier: AGPL-3.0-or-later
"""tools/lint.py finds faults in new files, and leaves alone those that are older than it."""
import os
import runpy
import shutil
import subprocess
import sys

import pytest
from project_paths import ROOT

LICENCE = "SPDX-License-Identifier: AGPL-3.0-or-later"
FAULTY = {
    "spread.c": (f"/* {LICENCE} */\n/* spread.c - a line that is not laid out. */\nint  st_spread( void );\n", "clang-format-22"),
    "unused.py": (f'# {LICENCE}\n"""An import that nothing uses."""\nimport os\n', "ruff"),
    "quotes.sh": (f'#!/bin/sh\n# {LICENCE}\nrm -r $1\n', "shellcheck"),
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


@pytest.mark.parametrize("name", FAULTY)
def test_a_fault_is_found(folder, name):
    text, tool = FAULTY[name]
    (folder / name).write_text(text, encoding="utf-8")
    clean = [folder / f"{prefix}_{name}" for prefix in ("first", "last")]
    for path in clean:
        path.write_text("".join(text.splitlines(keepends=True)[:2]), encoding="utf-8")
    done = lint(clean[0], folder / name, clean[1])
    if f"skipped: {tool}" in done.stdout:
        pytest.skip(f"{tool} is not installed")
    assert done.returncode == 1 and name in done.stdout, done.stdout + done.stderr
    assert " 1 failed" in done.stdout and not any(path.name in done.stdout for path in clean), done.stdout


@pytest.mark.skipif(not all(map(shutil.which, ("cc", "git", "clang-tidy-22"))), reason="cc, git or clang-tidy-22 is not installed")
def test_a_header_that_hides_another_outdates_the_cached_result(tmp_path):
    def stamp():
        tidy_stamp = runpy.run_path(str(ROOT / "tools/lint.py"))["tidy_stamp"]
        tidy_stamp.__globals__.update(ROOT=tmp_path, BUILD=tmp_path, CACHE=tmp_path / "cache",
                                      compiled=lambda: {"main.c": "cc -Iinclude -o main.o -c main.c"})
        return tidy_stamp("main.c")

    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    (tmp_path / "include").mkdir()
    (tmp_path / "include/answer.h").write_text("int answer(void);\n", encoding="utf-8")
    (tmp_path / "main.c").write_text('#include "answer.h"\n', encoding="utf-8")
    stamp().touch()
    assert stamp().exists()
    (tmp_path / "answer.h").write_text("long answer(void);\n", encoding="utf-8")
    assert not stamp().exists()


@pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")
def test_only_files_that_the_last_release_had_count_as_unchanged(tmp_path):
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
        unchanged = runpy.run_path(str(ROOT / "tools/lint.py"))["unchanged_since_release"]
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
    assert unchanged_sources(tree) == set()


def test_older_files_are_exempt_and_there():
    """A line that names no file would leave a new one of that name unlinted."""
    lines = [line for line in (ROOT / "tools/lint_exempt.txt").read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    assert len(lines) > 400
    assert [line for line in lines if not (ROOT / line).exists()] == []
