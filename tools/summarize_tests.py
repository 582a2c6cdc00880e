#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sums the results of CTest runs by test case: failures in full, skips by cause, CPU time, and "N passed, N failed, N skipped".

Each DIRECTORY holds one run as test.sh leaves it: build.log, plan.json (ctest --show-only=json-v1), ctest.xml (--output-junit) and
ctest.log (--output-log), and the CPU times of the build and of each entry, in build.cpu and PART.NAME.cpu (see count_cpu.sh).
The cases of a CTest entry come from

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
COSTLIEST_ENTRIES = 20

# Pairs of a line of the summary and a pattern of the reasons that it counts. The first match wins, and its group names what is missing.
SKIP_CAUSES = (
    ("need programs that test.sh does not install ({names})",
     r"^(fish|zsh) is not installed|needs (Graphviz)|^(llvm-mca) |^(naga|tint) is not on PATH"),
    ("need optional Python packages ({names}); `sh ./test.sh ci` installs most of them",
     r"No module named '(\w+)|^(\w+)[\w. ]* is not installed$|^spiraltorch\S* needs (\w+)|no folder with (?:the package )?(\w+)"
     r"|can import (\w+)"),
    ("need other versions of Python, NumPy, PyTorch or another package; `sh ./test.sh all` tests old and new ones",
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
    cpu_seconds: float = 0.0  # only pytest reports them


@dataclass
class Entry:
    """One CTest test, named PART/NAME. `details` is shown if a case failed."""

    name: str
    cases: list[Case] = field(default_factory=list)
    cpu_seconds: float = 0.0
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
        seconds = sum(float(each.get("value", 0)) for each in element.iterfind("properties/property[@name='cpu_seconds']"))
        if element.find("failure") is not None or element.find("error") is not None:
            cases.append(Case(name, "failed", cpu_seconds=seconds))
        elif skip is None:
            cases.append(Case(name, "passed", cpu_seconds=seconds))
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


def read_cpu_seconds(path: Path) -> float:
    """The sum of what `times` has written, such as 1m2.5s; 0 for a process that was stopped or never started."""
    times = re.findall(r"(\d+)m *(\d+)[.,](\d+)s", read_text(path))
    return sum(60 * int(minutes) + float(f"{seconds}.{fraction}") for minutes, seconds, fraction in times)


def command_of(planned: dict[str, Any]) -> list[str]:
    """The command of an entry of CTest's plan, without the script that counts its CPU time."""
    words: list[str] = planned.get("command", [])
    return words[3:] if any(word.endswith("/count_cpu.sh") for word in words[:2]) else words


def read_entry(directory: Path, planned: dict[str, Any], result: ElementTree.Element | None, log: str) -> Entry:
    name = planned["name"]
    if result is None:
        return Entry(name, [Case("result", "failed")], details="CTest reported no result")
    properties = {each["name"]: each["value"] for each in planned.get("properties", [])}
    output, skip = result.findtext("system-out") or "", result.find("skipped")
    entry = Entry(name, cpu_seconds=read_cpu_seconds(directory / f"{name.replace('/', '.')}.cpu"))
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
        entry.details = f"{cause} after {float(result.get('time', 0)):.0f} s: {shlex.join(command_of(planned))}\n{output.rstrip()}"
    return entry


def read_text(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace") if path.is_file() else ""


def read_run(directory: Path) -> list[Entry]:
    try:
        plan = json.loads(read_text(directory / "plan.json"))["tests"]
    except ValueError:
        plan = []
    build = Entry(f"build/{directory.parent.name}", cpu_seconds=read_cpu_seconds(directory / "build.cpu"))
    if not plan:
        log = [line for line in read_text(directory / "build.log").splitlines() if not re.match(r"\[\d+/\d+\] ", line)]
        build.cases, build.details = [Case("build", "failed")], "\n".join(["no tests were built", *log])
        return [build]
    results = {element.get("name"): element for element in parse_xml(directory / "ctest.xml")}
    ctest_log = read_text(directory / "ctest.log")
    return [build, *(read_entry(directory, planned, results.get(planned["name"]), ctest_log) for planned in plan)]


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


def cost_lines(entries: list[Entry]) -> list[str]:
    """CPU seconds of each entry, and of each pytest function with all its parameters, the costliest first."""
    costs: dict[str, float] = defaultdict(float)
    for entry in entries:
        costs[entry.name] += entry.cpu_seconds
        for case in entry.cases:
            costs[f"{entry.name}\t{case.name.partition('[')[0]}"] += case.cpu_seconds
    return [f"{seconds:.2f}\t{name}\n" for name, seconds in sorted(costs.items(), key=lambda item: -item[1]) if seconds > 0]


def print_costs(entries: list[Entry], costs_file: Path | None) -> None:
    print(f"\nCostliest entries, in CPU seconds{f' ({costs_file} lists all, and each Python function)' if costs_file else ''}:")
    for entry in sorted(entries, key=lambda entry: -entry.cpu_seconds)[:COSTLIEST_ENTRIES]:
        print(f"{entry.cpu_seconds:6.0f}  {entry.name}")

    parts: dict[str, list[Entry]] = defaultdict(list)
    for entry in entries:
        parts[entry.name.partition("/")[0]].append(entry)
    print(f"\nParts, in CPU seconds ({sum(entry.cpu_seconds for entry in entries) / 60:.1f} CPU minutes in all):")
    for part, members in parts.items():
        counts = tally(members).replace(", ", "  ") if any(entry.cases for entry in members) else ""
        print(f"  {part:<12}{sum(entry.cpu_seconds for entry in members):6.0f} s  {counts}".rstrip())


def print_summary(entries: list[Entry], skips_file: Path | None, costs_file: Path | None) -> None:
    failed = [entry for entry in entries if entry.has_failed()]
    for entry in failed:
        print(f"\n==== FAILED {entry.name}: {entry.details}\n==== end of {entry.name}")

    skips = skip_lines(entries)
    if skips:
        print(f"\nSkipped ({skips_file} lists each case):" if skips_file else "\nSkipped:")
    for count, cause in skips:
        print(f"{count:6}  {cause}")

    print_costs(entries, costs_file)
    if failed:
        print(f"\nFailed, with output above: {' '.join(entry.name for entry in failed)}")
    print(f"\n{tally(entries)}")


def write_list(path: Path | None, lines: list[str]) -> list[Entry]:
    """A file that cannot be written is one more failure. The summary must still be printed, since a full disk fails tests too."""
    try:
        if path:
            path.write_text("".join(lines), encoding="utf-8")
    except OSError as error:
        return [Entry("build/report", [Case(str(path), "failed")], details=f"cannot write {path}: {error.strerror}")]
    return []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", type=Path, metavar="FILE", help="also write the sorted names of all cases, to compare runs")
    parser.add_argument("--skips", type=Path, metavar="FILE", help="also write each skipped case with its reason")
    parser.add_argument("--costs", type=Path, metavar="FILE", help="also write the CPU seconds of each entry and pytest function")
    parser.add_argument("directories", type=Path, nargs="+", metavar="DIRECTORY")
    arguments = parser.parse_args()
    entries = [entry for directory in arguments.directories for entry in read_run(directory)]
    if not any(entry.cases for entry in entries):
        entries.append(Entry("build/tests", [Case("any test", "failed")], details="no test ran"))
    entries += write_list(arguments.list, sorted(f"{entry.name}\t{case.name}\n" for entry in entries for case in entry.cases))
    entries += write_list(arguments.skips, sorted(f"{case.reason}\t{entry.name}\t{case.name}\n" for entry, case in skipped_cases(entries)))
    entries += write_list(arguments.costs, cost_lines(entries))
    print_summary(entries, arguments.skips, arguments.costs)
    return int(any(entry.has_failed() for entry in entries))


if __name__ == "__main__":
    sys.exit(main())
