#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Lints all files except those in tools/lint_exempt.txt, which predate linting.

usage: tools/lint.py [FILE...]

  C, with headers and templates   clang-format, and clang-tidy with the compile commands of build/release
  Python                          ruff, and mypy except on tests
  JavaScript                      oxlint, and tsc except on tests
  R                               jarl
  shell                           shellcheck

`sh ./test.sh lint` installs these tools. One that is missing skips its files, and says so. A file that passed clang-tidy is not checked
again until it, a header, a flag or the tool changes. With ST_TEST_LONG=0, as in `sh ./test.sh ci`, and without FILE, clang-tidy checks only
the files that changed since the last commit that recorded a release in tests/released, or changed .clang-tidy.
The last line is "N passed, N failed, N skipped", in checks.
"""
from __future__ import annotations

import collections
import functools
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import clang_tidy
from clang_tidy import CACHE

ROOT = Path(__file__).resolve().parents[1]
EXEMPT = ROOT / "tools/lint_exempt.txt"
BUILD = ROOT / "build/release"
PACKAGE = "bindings/python/spiraltorch/"
NODE_MODULES = CACHE / "web-lint/node_modules"
C_SUFFIXES = (".c", *clang_tidy.HEADER_SUFFIXES)
JAVASCRIPT_SUFFIXES = (".js", ".mjs", ".cjs", ".ts", ".mts", ".cts")
# Clang cannot parse these alone: CUDA's C++, which the library completes at run time, and the replacements for GCC's intrinsics.
NOT_FOR_CLANG = ("kernels/", "tests/simt/builtins.h", "tests/simt/metal_builtins.h", "tests/support/emulated_avx")
FILES_PER_BATCH = 40

Job = Callable[[], list[str]]  # returns what is wrong, or "", for each of its checks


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


def unchanged_since_full_run() -> set[str]:
    """The files that are as they were at the last commit that needed a full run of clang-tidy; none if the history does not show that."""
    # The first commit of a shallow clone appears to add every file, including the record.
    if git("rev-parse", "--is-shallow-repository").strip() == "true":
        return set()
    commit = git("log", "-1", "--format=%H", "--", "tests/released/[0-9]*/SHA256SUMS", ".clang-tidy").strip()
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


def command_of(tool: str) -> list[str]:
    """The words that start a tool, from the cache directory if it is there; [] if it is missing."""
    if package := {"oxlint": "oxlint", "tsc": "typescript"}.get(tool):
        script = NODE_MODULES / package / "bin" / tool
        return ["node", str(script)] if script.is_file() and shutil.which("node") else []
    found = shutil.which(tool, path=CACHE / "python/bin") or shutil.which(tool)
    return [found] if found else []


def complaint_of(command: Sequence[str], names: Sequence[str]) -> str:
    """What a command finds wrong with the files; "" if nothing."""
    top = os.path.dirname(names[0]).split("/")[0]
    modules = [ROOT / "bindings/python", *([ROOT / top] if top == "bench" else [])]
    environment = {**os.environ, "PYTHONPATH": "", "MYPYPATH": os.pathsep.join(map(str, modules)),
                   "MYPY_CACHE_DIR": str(CACHE / "mypy" / top)}
    done = subprocess.run([*command, *names], cwd=ROOT, capture_output=True, text=True, env=environment)
    return "" if done.returncode == 0 else (done.stdout + done.stderr).strip() or f"{names[0]}: {command[0]} failed without output"


def check_batch(command: Sequence[str], names: Sequence[str]) -> list[str]:
    """Starting a tool takes longer than a check, so only a batch that fails is split."""
    if len(names) > 1 and not complaint_of(command, names):
        return [""] * len(names)
    return [complaint_of(command, [name]) for name in names]


def check_together(command: Sequence[str], names: Sequence[str]) -> list[str]:
    return [complaint_of(command, names)]


def check_javascript_types(command: Sequence[str], names: Sequence[str]) -> list[str]:
    """tsc also reports on the files that these import, which may be exempt."""
    messages = re.split(r"\n(?=\S)", complaint_of(command, names))
    matches = ((message, re.match(r"(.+?)\(\d+,\d+\): ", message)) for message in messages)
    return ["\n".join(message for message, place in matches if place is None or place[1] in names)]


class Plan:
    """The jobs to run, and how many checks each missing tool prevents."""

    def __init__(self) -> None:
        self.jobs: list[Job] = []
        self.skipped: collections.Counter[str] = collections.Counter()

    def add(self, words: str, names: Sequence[str], check: Callable[[Sequence[str], Sequence[str]], list[str]] = check_batch,
            *more: str) -> None:
        """`words` are a tool and its options, and `more` are options that may contain spaces."""
        tool, *options = words.split()
        if not names:
            return
        if not command_of(tool):
            self.skipped[tool] += len(names)
            return
        size = FILES_PER_BATCH if check is check_batch else len(names)
        command = [*command_of(tool), *options, *more]
        self.jobs += [functools.partial(check, command, names[first:first + size]) for first in range(0, len(names), size)]

    def add_clang_tidy(self, names: Sequence[str], pool: ThreadPoolExecutor) -> None:
        project = clang_tidy.Project(ROOT, BUILD, sorted({*project_files(), *names}))
        lacking = {name: project.missing_tool(name) for name in names}
        self.skipped.update(filter(None, lacking.values()))
        names = [name for name in names if not lacking[name]]

        files = collections.defaultdict(list)
        for name, units in zip(names, pool.map(project.units_for, names), strict=True):
            for unit in units:
                files[unit].append(name)

        def check(unit: clang_tidy.Unit) -> list[str]:
            return [project.check(unit, files[unit])]

        self.jobs += [functools.partial(check, unit) for unit in files]

    def add_python(self, names: Sequence[str]) -> None:
        self.add("ruff check --quiet --no-cache", names)
        typed = collections.defaultdict(list)  # by folder: each start of mypy takes seconds
        for name in names:
            if not name.startswith("tests/") and not (ROOT / f"{name}i").exists():  # a stub takes precedence
                typed[next((root for root in (PACKAGE, "bench/") if name.startswith(root)), os.path.dirname(name))].append(name)
        for folder, files in typed.items():
            bases = "--explicit-package-bases" if folder.startswith("bench") else ""  # its modules are named from bench/
            self.add(f"mypy --strict --ignore-missing-imports --follow-imports=silent --allow-any-generics --allow-untyped-calls {bases}",
                     files, check_together)

    def add_javascript(self, names: Sequence[str]) -> None:
        self.add("oxlint --deny-warnings --no-ignore", names)
        self.add("tsc --noEmit --pretty false --allowJs --checkJs --strict --target esnext --module nodenext "
                 "--lib esnext,dom --types node", [name for name in names if not name.startswith("tests/")], check_javascript_types,
                 "--typeRoots", str(NODE_MODULES / "@types"))


def main(arguments: Sequence[str]) -> int:
    if any(argument in {"-h", "--help"} for argument in arguments):
        print(__doc__)
        return 0
    names = [os.path.relpath(Path(name).resolve(), ROOT) for name in arguments] or candidates()
    unchanged = unchanged_since_full_run() if not arguments and os.environ.get("ST_TEST_LONG") == "0" else set()

    def ending_in(*suffixes: str) -> list[str]:
        return [name for name in names if name.endswith(suffixes)]

    plan = Plan()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        plan.add_python(ending_in(".py"))
        plan.add_javascript(ending_in(*JAVASCRIPT_SUFFIXES))
        plan.add("jarl check", ending_in(".R"))
        plan.add("shellcheck -x", [name for name in names if is_shell(name)])
        plan.add("clang-format-22 --dry-run -Werror", ending_in(*C_SUFFIXES))
        plan.add_clang_tidy([name for name in ending_in(*C_SUFFIXES) if name not in unchanged and not name.startswith(NOT_FOR_CLANG)], pool)

        passed = failed = 0
        for complaint in (each for results in pool.map(lambda job: job(), plan.jobs) for each in results):
            passed, failed = passed + (not complaint), failed + bool(complaint)
            if complaint:
                print(complaint, flush=True)
    for tool in sorted(plan.skipped):
        print(f"skipped: {tool} is missing")
    print(f"{passed} passed, {failed} failed, {plan.skipped.total()} skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
