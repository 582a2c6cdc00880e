#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Lints all files except those in tools/lint_exempt.txt, which predate linting.

usage: tools/lint.py [FILE...]

C: clang-format, and clang-tidy with the compile commands of build/release. Python: ruff, and mypy except on tests. Shell:
shellcheck. ruff and mypy come from the environment that tools/get_python_peers.sh creates. A tool that is missing skips its files,
and says so. A file that passed clang-tidy is not checked again until it, a header, a flag or the tool changes.
With ST_TEST_LONG=0, as in `sh ./test.sh ci`, and without FILE, clang-tidy checks only the sources that changed since the last release
was recorded in tests/released.
The last line is "N passed, N failed, N skipped", in files.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
EXEMPT = ROOT / "tools/lint_exempt.txt"
BUILD = ROOT / "build/release"
OF_GCC = re.compile(r' -(Wa,[^ "]+|mmem(set|cpy)-strategy=[^ "]+|fvect-cost-model=[a-z]+|fschedule-insns2|-param=[^ "]+|fno-(tree-pre'
                    r"|unsafe-math-optimizations|gcse[a-z-]*|rerun-cse-after-loop|predictive-commoning|split-(paths|loops)"
                    r"|tree-loop-distribution|loop-[a-z-]+|ipa-(cp-clone|icf)|code-hoisting|thread-jumps|schedule-insns2))")
PACKAGE = "bindings/python/spiraltorch/"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch"
CLANG_TIDY = "clang-tidy-22"
FILES_PER_BATCH = 40


def exempt() -> list[str]:
    """Files, and folders that end in a slash."""
    lines = EXEMPT.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=True).stdout


@functools.cache
def project_files() -> list[str]:
    """Files that git tracks, or would."""
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(name for name in listed.split("\0") if (ROOT / name).is_file())


def unchanged_since_release() -> set[str]:
    """The files that are as they were when the last release was recorded; none if the history does not show that."""
    # The first commit of a shallow clone appears to add every file, including the record.
    if git("rev-parse", "--is-shallow-repository").strip() == "true":
        return set()
    commit = git("log", "-1", "--format=%H", "--diff-filter=A", "--", "tests/released/[0-9]*/SHA256SUMS").strip()
    if not commit:
        return set()

    changed = set(git("diff", "-z", "--name-only", "--no-renames", commit).split("\0"))
    if any(Path(name).name == ".clang-tidy" for name in changed):  # other checks may find faults in any file
        return set()
    return set(git("ls-tree", "-z", "-r", "--name-only", commit).split("\0")) - changed


def candidates() -> list[str]:
    lines = exempt()
    files, folders = set(lines), tuple(line for line in lines if line.endswith("/"))
    return [name for name in project_files() if name not in files and not name.startswith(folders)]


def is_shell(name: str) -> bool:
    with open(ROOT / name, "rb") as file:
        return name.endswith(".sh") or file.readline(64).startswith((b"#!/bin/sh", b"#!/usr/bin/env bash"))


@functools.cache
def compiled() -> dict[str, str]:
    """The release build's compile command for each source, without GCC-only flags. Also writes them out for clang-tidy."""
    commands = BUILD / "compile_commands.json"
    if not commands.is_file():
        return {}
    text = commands.read_text(encoding="utf-8")
    (BUILD / "lint").mkdir(exist_ok=True)
    # One command a file: clang-tidy would read it once for each, and take the second time for a mistake in a va_list.
    entries = {entry["file"]: entry for entry in json.loads(OF_GCC.sub("", text))}
    written = BUILD / f"lint/{os.getpid()}.json"
    written.write_text(json.dumps(list(entries.values())), encoding="utf-8")
    written.replace(BUILD / "lint/compile_commands.json")
    return {os.path.relpath(name, ROOT): entry["command"] for name, entry in entries.items()}


@functools.cache
def file_hash(path: str | Path) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def tidy_cache_file(*inputs: str) -> Path:
    return CACHE / "clang-tidy" / hashlib.sha256(" ".join(inputs).replace(str(ROOT), "").encode()).hexdigest()


def tidy_stamp(name: str) -> Path | None:
    """The cache file that records a clean result, named by a hash of all inputs; None if the source's includes cannot be listed."""
    words = shlex.split(compiled()[name])
    words = words[:words.index("-o")]
    settings = [folder / ".clang-tidy" for folder in (ROOT / name).parents if (folder / ".clang-tidy").is_file()]

    def stamp_of(sources: list[str]) -> Path:
        paths = (shutil.which(CLANG_TIDY) or CLANG_TIDY, *settings, *(os.path.join(ROOT, source) for source in sources))
        return tidy_cache_file(name, *words, *map(file_hash, paths))

    # An earlier list of includes still holds if none of its files has changed, and no new header can hide one of them.
    includes = tidy_cache_file("includes", name, *words, *(path for path in project_files() if path.endswith((".h", ".inc"))))
    with contextlib.suppress(OSError):
        stamp = stamp_of(includes.read_text(encoding="utf-8").splitlines())
        if stamp.exists():
            return stamp
    listed = subprocess.run([*words, "-M", str(ROOT / name)], cwd=BUILD, capture_output=True, text=True)
    if listed.returncode != 0:
        return None
    sources = [str(BUILD / path).removeprefix(f"{ROOT}/") for path in shlex.split(listed.stdout.replace("\\\n", " "))[1:]]
    includes.parent.mkdir(parents=True, exist_ok=True)
    includes.write_text("\n".join(sources), encoding="utf-8")
    return stamp_of(sources)


def peer(module: str) -> list[str]:
    """The command of a Python tool, from the reference environment if that exists; [] if it is missing."""
    found = shutil.which(module, path=CACHE / "python/bin") or shutil.which(module)
    return [found] if found else []


def checks(names: Sequence[str]) -> list[tuple[list[str], str]]:
    """Pairs of a command and a file; the command is empty, but for the tool's name, where the tool is missing."""
    found: list[tuple[list[str], str]] = []

    def add(tool: str, command: list[str], name: str) -> None:
        found.append((command if command and shutil.which(command[0]) else ["", tool], name))

    known = compiled()
    typed: dict[str, list[str]] = {}  # by folder: each start of mypy takes seconds
    for name in names:
        suffix = Path(name).suffix
        if suffix in {".c", ".h", ".inc"}:
            add("clang-format-22", ["clang-format-22", "--dry-run", "-Werror"], name)
        if suffix == ".c" and name in known:
            add(CLANG_TIDY, [CLANG_TIDY, "--quiet", "-p", str(BUILD / "lint")], name)
        if suffix == ".py":
            add("ruff", [*peer("ruff"), "check", "--quiet", "--no-cache"] if peer("ruff") else [], name)
        if suffix == ".py" and not name.startswith("tests/") and not (ROOT / f"{name}i").exists():  # a stub takes precedence
            folder = next((root for root in (PACKAGE, "bench/") if name.startswith(root)), os.path.dirname(name))
            typed.setdefault(folder, []).append(name)
        if is_shell(name):
            add("shellcheck", ["shellcheck", "-x"], name)
    for folder, (*others, last) in typed.items():
        bases = ["--explicit-package-bases"] if folder.startswith("bench") else []  # its modules are named from bench/
        add("mypy", [*peer("mypy"), "--strict", "--ignore-missing-imports", "--follow-imports=silent", "--allow-any-generics",
                     "--allow-untyped-calls", *bases, *others] if peer("mypy") else [], last)
    return found


def run(check: tuple[list[str], str]) -> str:
    """What is wrong with the file; "" where nothing is."""
    command, name = check
    stamp = tidy_stamp(name) if command[0] == CLANG_TIDY else None
    if stamp is not None and stamp.exists():
        return ""
    top = os.path.dirname(name).split("/")[0]
    modules = [ROOT / "bindings/python", *([ROOT / top] if top == "bench" else [])]
    environment = {**os.environ, "PYTHONPATH": "", "MYPYPATH": os.pathsep.join(map(str, modules)),
                   "MYPY_CACHE_DIR": str(CACHE / "mypy" / top)}
    done = subprocess.run([*command, name], cwd=ROOT, capture_output=True, text=True, env=environment)
    if stamp is not None and done.returncode == 0:
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.touch()
    return "" if done.returncode == 0 else (done.stdout + done.stderr).strip() or f"{name}: {command[0]} failed without output"


def batches(runnable: Sequence[tuple[list[str], str]]) -> list[tuple[list[str], list[str]]]:
    """Group the files that have the same command. clang-tidy gets one at a time, because its results are cached by file."""
    files: dict[tuple[str, ...], list[str]] = {}
    for command, name in runnable:
        files.setdefault(tuple(command), []).append(name)
    found = []
    for shared, names in files.items():
        size = 1 if shared[0] == CLANG_TIDY else FILES_PER_BATCH
        found += [(list(shared), names[first:first + size]) for first in range(0, len(names), size)]
    return found


def run_batch(batch: tuple[list[str], list[str]]) -> list[str]:
    """Return the result of `run` for each file. Starting a tool takes longer than a check, so only a batch that fails is split."""
    command, names = batch
    if len(names) > 1 and not run(([*command, *names[:-1]], names[-1])):
        return [""] * len(names)
    return [run((command, name)) for name in names]


def main(arguments: Sequence[str]) -> int:
    if any(argument in {"-h", "--help"} for argument in arguments):
        print(__doc__)
        return 0
    names = [os.path.relpath(Path(name).resolve(), ROOT) for name in arguments] or candidates()
    wanted = checks(names)
    if not arguments and os.environ.get("ST_TEST_LONG") == "0":
        unchanged = unchanged_since_release()
        wanted = [(command, name) for command, name in wanted if CLANG_TIDY not in command or name not in unchanged]

    missing = {command[1] for command, _ in wanted if not command[0]}
    runnable = [check for check in wanted if check[0][0]]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        complaints = [each for results in pool.map(run_batch, batches(runnable)) for each in results]
    for complaint in filter(None, complaints):
        print(complaint)
    for tool in sorted(missing):
        print(f"skipped: {tool} is not installed")
    failed = sum(map(bool, complaints))
    print(f"{len(runnable) - failed} passed, {failed} failed, {len(wanted) - len(runnable)} skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
