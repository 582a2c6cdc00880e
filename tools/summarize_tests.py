#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sums the results of CTest runs by test case: failures in full, skips by cause, a line per suite, and "N passed, N failed, N skipped".

Each DIRECTORY holds one run as test.sh leaves it: build.log, plan.json (ctest --show-only=json-v1), ctest.xml (--output-junit) and
ctest.log (--output-log). The cases of a CTest entry come from

- the JUnit file that its ATTACHED_FILES property names (pytest, Node);
- its output, if it has the label cmocka;
- a last line "N passed, N failed, N skipped", or else its exit status as one case.

A setup step counts only if it fails. A failed build, a crash, a timeout, a missing report and an entry without cases are failures.
"""
from __future__ import annotations

import argparse
import ast
import json
import re
import shlex
import sys
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, NamedTuple
from xml.etree import ElementTree

Outcome = Literal["passed", "failed", "skipped"]
OUTCOMES: tuple[Outcome, ...] = ("passed", "failed", "skipped")
SKIP_EXIT_STATUS = "SKIP_RETURN_CODE"
MAX_NAMES = 6  # of packages or programs on one line
MAX_OTHER_REASONS = 3

# Pairs of a line of the summary and a pattern of the reasons that it counts. The first match wins, and its group names what is missing.
SKIP_CAUSES = (
    ("need programs that test.sh does not install ({names})",
     r"^(fish|zsh) is not installed|needs (Graphviz)|^(llvm-mca) |^(naga|tint) is not on PATH"),
    ("need optional Python packages ({names}); `sh ./test.sh ci` installs most of them",
     r"No module named '(\w+)|^(\w+)[\w. ]* is not installed$|^spiraltorch\S* needs (\w+)|no folder with (?:the package )?(\w+)"
     r"|can import (\w+)"),
    ("need other versions of Python, NumPy, PyTorch or another package; `sh ./test.sh ci` tests old and new ones",
     r"(?:NumPy|PyTorch|SciPy|Python)\b|required is|or later"),
    ("need another CPU or GPU; `sh ./test.sh all` emulates them", r"this CPU|names no GPU|driver|emulator"),
    ("download large models; `sh ./test.sh all` runs them", r"ST_TEST_LARGE_MODELS"),
)
PASSED_ELSEWHERE = "passed in another environment of this run"
MODULE_OF = {"pytorch": "torch", "pyzmq": "zmq"}


class Case(NamedTuple):
    name: str
    outcome: Outcome
    reason: str = ""  # of a skip


@dataclass
class Entry:
    """One CTest test, named SUITE/NAME. `details` is shown if a case failed."""

    name: str
    cases: list[Case] = field(default_factory=list)
    seconds: float = 0.0
    details: str = ""

    def has_failed(self) -> bool:
        return any(case.outcome == "failed" for case in self.cases)


def parse_xml(path: Path) -> list[ElementTree.Element]:
    """The test cases of a JUnit file; none if it is missing or truncated."""
    try:
        return list(ElementTree.parse(path).getroot().iter("testcase"))
    except (OSError, ElementTree.ParseError):
        return []


def junit_cases(path: Path) -> list[Case]:
    cases = []
    for element in parse_xml(path):
        name, skip = f"{element.get('classname')}::{element.get('name')}", element.find("skipped")
        if element.find("failure") is not None or element.find("error") is not None:
            cases.append(Case(name, "failed"))
        elif skip is None:
            cases.append(Case(name, "passed"))
        elif skip.get("message") == "collection skipped":  # pytest skipped a whole file: the text is (FILE, LINE, "Skipped: REASON")
            cases.append(Case(name, "skipped", ast.literal_eval(skip.text or "('',)")[-1].removeprefix("Skipped: ")))
        else:
            cases.append(Case(name, "skipped", skip.get("message", "")))
    return cases


def cmocka_cases(output: str) -> list[Case]:
    """A case that starts and neither passes nor skips has failed. What a skipped case printed is its reason."""
    cases = []
    for section in output.split("[ RUN      ] ")[1:]:
        name, _, rest = section.partition("\n")
        printed, skipped, _ = rest.partition(f"[  SKIPPED ] {name}\n")
        if f"[       OK ] {name}\n" in rest:
            cases.append(Case(name, "passed"))
        elif skipped:
            cases.append(Case(name, "skipped", " ".join(printed.split()).removeprefix("skipped: ")))
        else:
            cases.append(Case(name, "failed"))
    return cases


def counted_cases(output: str) -> list[Case]:
    """The cases of a program that ends with its own counts, or one passed case if it does not."""
    *earlier, last = output.strip().splitlines() or [""]
    counts = re.fullmatch(r"(\d+) passed, (\d+) failed, (\d+) skipped", last)
    if counts is None:
        return [Case("exit status", "passed")]
    reason = "; ".join(line.removeprefix("skipped: ") for line in earlier if line.startswith("skipped"))
    outcomes = [outcome for outcome, count in zip(OUTCOMES, counts.groups(), strict=True) for _ in range(int(count))]
    return [Case(f"check {number}", outcome, reason) for number, outcome in enumerate(outcomes, 1)]


def read_entry(planned: dict[str, Any], result: ElementTree.Element | None, log: str) -> Entry:
    name = planned["name"]
    if result is None:
        return Entry(name, [Case("result", "failed")], details="CTest reported no result")
    properties = {each["name"]: each["value"] for each in planned.get("properties", [])}
    output, skip = result.findtext("system-out") or "", result.find("skipped")
    entry = Entry(name, seconds=float(result.get("time", 0)))
    if skip is not None and SKIP_EXIT_STATUS in skip.get("message", ""):
        entry.cases = [Case("all cases", "skipped", output.strip().removeprefix("skipped: "))]
        return entry
    succeeded = result.get("status") == "run"
    if succeeded and properties.get("FIXTURES_SETUP"):
        return entry
    if properties.get("ATTACHED_FILES"):
        entry.cases = junit_cases(Path(properties["ATTACHED_FILES"][0]))
    elif "cmocka" in properties.get("LABELS", []):
        entry.cases = cmocka_cases(output)
    else:
        entry.cases = [case for case in counted_cases(output) if succeeded or case.name != "exit status"]
    if not entry.has_failed() and not (succeeded and entry.cases):
        entry.cases.append(Case("exit status", "failed"))
    if entry.has_failed():
        verdict = re.search(rf"^\s*\d+ - {re.escape(name)} \((.*)\)", log, re.M)  # such as Timeout or SEGFAULT
        cause = verdict[1] if verdict else "no test case was reported" if succeeded else "Failed"
        entry.details = f"{cause} after {entry.seconds:.0f} s: {shlex.join(planned.get('command', []))}\n{output.rstrip()}"
    return entry


def read_text(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace") if path.is_file() else ""


def read_run(directory: Path) -> list[Entry]:
    try:
        plan = json.loads(read_text(directory / "plan.json"))["tests"]
    except ValueError:
        plan = []
    if not plan:
        log = [line for line in read_text(directory / "build.log").splitlines() if not re.match(r"\[\d+/\d+\] ", line)]
        return [Entry(f"build/{directory.parent.name}", [Case("build", "failed")], details="\n".join(["no tests were built", *log]))]
    results = {element.get("name"): element for element in parse_xml(directory / "ctest.xml")}
    ctest_log = read_text(directory / "ctest.log")
    return [read_entry(planned, results.get(planned["name"]), ctest_log) for planned in plan]


def tally(entries: list[Entry]) -> str:
    counts = Counter(case.outcome for entry in entries for case in entry.cases)
    return ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES)


def skipped_cases(entries: list[Entry]) -> list[tuple[Entry, Case]]:
    return [(entry, case) for entry in entries for case in entry.cases if case.outcome == "skipped"]


def cause_of(reason: str) -> tuple[str, str]:
    """The line of SKIP_CAUSES and the name of what is missing; either may be empty."""
    for cause, pattern in SKIP_CAUSES:
        if match := re.search(pattern, reason):
            name = match[match.lastindex].lower() if match.lastindex else ""
            return cause, MODULE_OF.get(name, name)
    return "", ""


def skip_lines(entries: list[Entry]) -> list[tuple[int, str]]:
    """Counts of skipped cases with their causes. Reasons without a known cause come last, in their own words."""
    # Only pytest's names are unique. It names a case MODULE::FUNCTION, and a file that it skips ::MODULE.
    passed = {case.name for entry in entries for case in entry.cases if case.outcome == "passed" and case.name.startswith("tests.")}
    passed |= {f"::{name.partition('::')[0]}" for name in passed}
    causes: dict[str, Counter[str]] = defaultdict(Counter)
    others: dict[str, list[str]] = defaultdict(list)
    for entry, case in skipped_cases(entries):
        cause, missing = (PASSED_ELSEWHERE, "") if case.name in passed else cause_of(case.reason)
        if cause:
            causes[cause][missing] += 1
        else:
            others[case.reason or "no reason given"].append(entry.name)

    lines = []
    for cause, counts in sorted(causes.items(), key=lambda item: -item[1].total()):
        listed = ", ".join(name for name, _ in counts.most_common(MAX_NAMES))
        lines.append((counts.total(), cause.format(names=listed + and_more(len(counts) - MAX_NAMES))))
    ranked = sorted(others.items(), key=lambda item: -len(item[1]))
    for reason, names in ranked[:MAX_OTHER_REASONS]:
        lines.append((len(names), f"{reason} ({names[0]}{and_more(len(set(names)) - 1)})"))
    if rest := sum(len(names) for _, names in ranked[MAX_OTHER_REASONS:]):
        lines.append((rest, "for other reasons"))
    return lines


def and_more(count: int) -> str:
    return f" and {count} more" if count > 0 else ""


def print_summary(entries: list[Entry], skips_file: Path | None) -> None:
    failed = [entry for entry in entries if entry.has_failed()]
    for entry in failed:
        print(f"\n==== FAILED {entry.name}: {entry.details}\n==== end of {entry.name}")

    skips = skip_lines(entries)
    if skips:
        print(f"\nSkipped ({skips_file} lists each case):" if skips_file else "\nSkipped:")
    for count, cause in skips:
        print(f"{count:6}  {cause}")

    suites: dict[str, list[Entry]] = defaultdict(list)
    for entry in entries:
        suites[entry.name.partition("/")[0]].append(entry)
    print("\nSuites (seconds are summed over their processes):")
    for suite, members in suites.items():
        print(f"  {suite:<12}{sum(entry.seconds for entry in members):6.0f} s  {tally(members).replace(', ', '  ')}")
    if failed:
        print(f"\nFailed, with output above: {' '.join(entry.name for entry in failed)}")
    print(f"\n{tally(entries)}")


def write_list(path: Path | None, lines: list[str]) -> list[Entry]:
    """A file that cannot be written is one more failure. The summary must still be printed, since a full disk fails tests too."""
    try:
        if path:
            path.write_text("".join(sorted(lines)), encoding="utf-8")
    except OSError as error:
        return [Entry("build/report", [Case(str(path), "failed")], details=f"cannot write {path}: {error.strerror}")]
    return []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", type=Path, metavar="FILE", help="also write the sorted names of all cases, to compare runs")
    parser.add_argument("--skips", type=Path, metavar="FILE", help="also write each skipped case with its reason")
    parser.add_argument("directories", type=Path, nargs="+", metavar="DIRECTORY")
    arguments = parser.parse_args()
    entries = [entry for directory in arguments.directories for entry in read_run(directory)]
    if not any(entry.cases for entry in entries):
        entries.append(Entry("build/tests", [Case("any test", "failed")], details="no test ran"))
    entries += write_list(arguments.list, [f"{entry.name}\t{case.name}\n" for entry in entries for case in entry.cases])
    entries += write_list(arguments.skips, [f"{case.reason}\t{entry.name}\t{case.name}\n" for entry, case in skipped_cases(entries)])
    print_summary(entries, arguments.skips)
    return int(any(entry.has_failed() for entry in entries))


if __name__ == "__main__":
    sys.exit(main())
