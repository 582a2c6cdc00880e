#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Plants faults in the conditions of C files, or in WGSL kernels, and lists those that no test notices.

It drops a clause, moves a bound, or makes a condition always true (1) or false (0). All mutants of a sample are compiled into one build,
and an environment variable picks one. A first run of the tests records which conditions each test would see changed, so a mutant runs
only those tests.

In WGSL, it also changes arithmetic and drops barriers. Each such mutant is built by itself, and runs the tests from the cheapest on.

The files are edited in place and restored afterward, so use a scratch checkout. Example, after `sh ./test.sh medium`:

    python3 tools/mutate.py src/algorithms/rolling/*.c --sample 40 --tests 'rolling|moving'
    python3 tools/mutate.py kernels/select/*/*.wgsl --sample 40 --tests '^gpu-sim/(order|test_gpu_)' --budget 600
"""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import random
import re
import resource
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from summarize_tests import command_of

ROOT = Path(__file__).resolve().parents[1]

# Stands before each mutated file. Byte n of the file ST_MUTANT_LOG is set when mutant n would change its condition.
PRELUDE = """#ifndef ST_MUTANT_PRELUDE
#define ST_MUTANT_PRELUDE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
static long st_mutant_chosen = -1;
static volatile char *st_mutant_log;
__attribute__((constructor)) static void st_mutant_start(void) {
    if (getenv("ST_MUTANT")) st_mutant_chosen = atol(getenv("ST_MUTANT"));
    const int log = getenv("ST_MUTANT_LOG") ? open(getenv("ST_MUTANT_LOG"), O_RDWR) : -1;
    if (log < 0) return;
    st_mutant_log = mmap(0, (size_t)lseek(log, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, log, 0);
    close(log);
}
static inline int st_mutant(long number, int original, int changed) {
    if (st_mutant_log && original != changed && !st_mutant_log[number]) st_mutant_log[number] = 1;
    return number == st_mutant_chosen ? changed : original;
}
#endif
#line 1
"""
NOT_CODE = re.compile(r"/\*.*?\*/|\"(?:\\.|[^\"\\\n])*\"|'(?:\\.|[^'\\\n])*'|^[ \t]*#(?:\\\n|[^\n])*", re.DOTALL | re.MULTILINE)
CONDITION_STARTS = re.compile(r"\bif \(|\breturn |\b(?:int|bool) \w+ = ")
ERROR_HANDLING = re.compile(r"status|NULL|PyErr|ST_OK|stopped|st_(?:add|multiply)_|ST_HAS_|\) < 0")  # f() < 0 must not run twice
COMPARISON = re.compile(r" (<=?|>=?) ")
MOVED_BY_ONE = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
WGSL_CHANGES = [(r" <= ", " < "), (r" < ", " <= "), (r" >= ", " > "), (r" > ", " >= "), (r" == ", " != "), (r" && ", " || "),
                (r" \|\| ", " && "), (r" [+-] 1u\b", ""), (r" \+ ", " - "), (r" - ", " + "), (r" \* \w+\b(?![.(\[$])", ""),
                (r" \+= ", " = "), (r" << ", " >> "), (r" >> ", " << "), (r"\bmin\(", "max("), (r"\bmax\(", "min("),
                (r"\b\w+Barrier\(\);", "")]


class Mutant(NamedTuple):
    path: Path
    start: int
    end: int
    line: int
    original: str
    changed: str

    def __str__(self) -> str:
        return " ".join(f"{self.path}:{self.line}: {self.original}  ->  {self.changed}".split())


class Test(NamedTuple):
    name: str
    command: list[str]
    environment: dict[str, str]


def top_level(code: str, start: int, end: int) -> str:
    """Return code[start:end] with the inside of brackets blanked, up to the bracket or semicolon that ends the expression."""
    depth, kept = 0, []
    for character in code[start:end]:
        depth -= character in ")]}"
        if depth < 0 or (depth == 0 and character in ";,"):
            break
        kept.append(character if depth == 0 else "_")
        depth += character in "([{"
    return "".join(kept)


def changes(code: str, start: int, end: int, is_condition: bool) -> Iterator[tuple[int, int, str]]:
    """Yield the start, the end and the replacement of each change in an expression."""
    outline = top_level(code, start, end)
    outline, is_condition = outline.partition(" ?")[0], is_condition or " ?" in outline

    operator = "||" if "||" in outline else "&&" if "&&" in outline else None
    if operator is None:
        yield from changes_of_clause(code, start, outline, ["0", "1"] if is_condition else [])
        return

    # Replacing a clause of && by 1, or one of || by 0, drops it. Nested conditions are handled recursively.
    for part in outline.split(operator):
        if "&&" not in part and not re.fullmatch(r"\s*\(_*\)\s*", part):
            yield from changes_of_clause(code, start, part, ["1" if operator == "&&" else "0"])
        else:
            yield from changes(code, start if "&&" in part else start + part.index("(") + 1, start + len(part), True)
        start += len(part) + len(operator)


def changes_of_clause(code: str, start: int, outline: str, constants: list[str]) -> Iterator[tuple[int, int, str]]:
    end = start + len(outline)
    clause = code[start:end]
    if ERROR_HANDLING.search(clause):
        return
    yield from ((start, end, constant) for constant in constants)

    comparison = COMPARISON.search(outline)
    if comparison is None or re.search(r"\+\+|--|[^=!<>]=[^=]", clause):  # both versions are evaluated
        return

    left, right = clause[:comparison.start()], clause[comparison.end():]
    yield start, end, f"{left} {MOVED_BY_ONE[comparison[1]]} {right}"
    # If the bound is a nonzero literal or a named constant, also multiply it by 4.
    if re.fullmatch(r"([1-9]|0x)\w*\s*|[A-Z][A-Z_0-9]+\s*", right):
        yield start, end, f"{left} {comparison[1]} 4 * {right}"


def mutants_of(path: Path) -> Iterator[Mutant]:
    text = path.read_text(encoding="utf-8")
    code = NOT_CODE.sub(lambda found: re.sub(r"[^\n]", " " if found[0][0] == "/" else "@", found[0]), text)
    for found in CONDITION_STARTS.finditer(code):
        statement = code[found.start():code.find(";", found.end())]
        if "st_fail" in statement or "PyErr_" in statement:
            continue
        for start, end, changed in changes(code, found.end(), len(code), found[0] == "if ("):
            if "@" not in code[start:end]:
                yield Mutant(path, start, end, code.count("\n", 0, start) + 1, code[start:end], changed)


def wgsl_mutants_of(path: Path) -> Iterator[Mutant]:
    """Yield the changes within functions. Those of constants mostly change only the speed."""
    code = re.sub(r"//[^\n]*|^(?:const|var|alias)\b[^\n]*", lambda found: " " * len(found[0]), path.read_text(encoding="utf-8"), flags=re.M)
    for pattern, changed in WGSL_CHANGES:
        for found in re.finditer(pattern, code):
            start, end = code.rfind("\n", 0, found.start()) + 1, code.index("\n", found.end())
            line = code[start:found.start()] + changed + code[found.end():end]
            yield Mutant(path, start, end, code.count("\n", 0, start) + 1, code[start:end], line)


def draw(paths: list[Path], count: int, seed: int) -> list[Mutant]:
    """Draw uniformly from all mutants, but at most one for each clause, or line of WGSL."""
    candidates = [mutant for path in sorted(paths) for mutant in (wgsl_mutants_of if path.suffix == ".wgsl" else mutants_of)(path)]
    random.Random(seed).shuffle(candidates)

    drawn: list[Mutant] = []
    for mutant in candidates:
        overlaps = (each.path == mutant.path and each.start < mutant.end and mutant.start < each.end for each in drawn)
        if len(drawn) < count and not any(overlaps):
            drawn.append(mutant)

    print(f"{len(drawn)} of {len(candidates)} mutants")
    return drawn


@contextlib.contextmanager
def planted(mutants: list[Mutant]) -> Iterator[None]:
    texts = {mutant.path: mutant.path.read_text(encoding="utf-8") for mutant in mutants}
    try:
        for path, original in texts.items():
            text = original
            # Edit from the end of the file, so that the offsets of the remaining mutants stay valid.
            for number, mutant in sorted(enumerate(mutants), key=lambda pair: -pair[1].start):
                if mutant.path == path:
                    changed = " ".join(mutant.changed.split())
                    text = f"{text[:mutant.start]} st_mutant({number}, !!({mutant.original}), {changed}){text[mutant.end:]}"
            path.write_text(PRELUDE + text, encoding="utf-8")
        yield
    finally:
        for path, original in texts.items():
            path.write_text(original, encoding="utf-8")


def tests_of(build: Path, label: str, pattern: str) -> Iterator[Test]:
    """Yield the CTest entries whose names match. One that lists several pytest files is a test for each, named ENTRY/FILE."""
    listing = subprocess.run(["ctest", "--test-dir", build, "-L", f"^{label}$", "--show-only=json-v1"], capture_output=True, check=True)
    for entry in json.loads(listing.stdout)["tests"]:
        environment = dict(os.environ, ST_TEST_LONG="0", ST_TEST_QUICK=str(int(label == "quick")))
        for change in next((each["value"] for each in entry["properties"] if each["name"] == "ENVIRONMENT_MODIFICATION"), []):
            name, _, action = change.partition("=")
            if action.startswith("set:"):
                environment[name] = action.removeprefix("set:")

        command = command_of(entry)
        files = [word for word in command if word.endswith(".py") and "pytest" in command]
        if "pytest" in command:
            command = [*(word for word in command if word not in files and not word.startswith("--junitxml")), "-x"]

        named = [(f"{entry['name']}/{Path(file).stem}", [*command, file]) for file in files] or [(entry["name"], command)]
        yield from (Test(name, words, environment) for name, words in named if re.search(pattern, name))


def passes(test: Test, timeout: float, **variables: str) -> bool:
    """A test that hangs has noticed its mutant too."""
    with subprocess.Popen(test.command, cwd=ROOT, env=test.environment | variables, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            nothing_ran = 5 if "pytest" in test.command else 77  # cmocka's status is the number of failures
            return process.wait(timeout) in (0, nothing_ran)
        except subprocess.TimeoutExpired:
            return False
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def cpu_seconds() -> float:
    """Of the tests so far. Wall time would make a loaded machine skip the tests that kill a mutant."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def survey(tests: list[Test], count: int) -> Iterator[tuple[float, Test, bytes]]:
    """Yield the CPU seconds of each passing test, and for each mutant, whether it would change a condition."""
    for test in tests:
        with tempfile.NamedTemporaryFile() as log:
            log.truncate(count)
            start = cpu_seconds()
            if passes(test, 3600, ST_MUTANT_LOG=log.name):
                yield cpu_seconds() - start, test, Path(log.name).read_bytes()
            else:
                print(f"left out, because it fails without a mutant: {test.name}", flush=True)


def verdict(number: int, surveyed: list[tuple[float, Test, bytes]], budget: float) -> tuple[str, str]:
    tests = sorted(((seconds, test) for seconds, test, changed in surveyed if changed[number]), key=lambda pair: pair[0])
    for done, (seconds, test) in enumerate(tests):
        # The cheapest test always runs, even if it exceeds the budget.
        if (budget := budget - seconds) < 0 < done:
            return "survived", f"{done} of {len(tests)} tests ran"
        if not passes(test, 30 + 10 * seconds, ST_MUTANT=str(number)):
            return "killed", test.name
    return ("survived", f"all {len(tests)} tests ran") if tests else ("unreached", "no test gives the condition another value")


def rebuild(build: Path, test: Test) -> None:
    """Build only what a test runs, because linking all of them takes minutes."""
    program = Path(test.command[0])
    targets = [str(program.relative_to(build))] if program.is_relative_to(build) else ["spiraltorch", "spiraltorch_python"]
    subprocess.run(["cmake", "--build", build, "--target", *targets], stdout=subprocess.DEVNULL, check=True)


def wgsl_verdict(mutant: Mutant, surveyed: list[tuple[float, Test, bytes]], options: argparse.Namespace) -> tuple[str, str]:
    text, budget = mutant.path.read_text(encoding="utf-8"), options.budget
    try:
        mutant.path.write_text(text[:mutant.start] + mutant.changed + text[mutant.end:], encoding="utf-8")
        for done, (seconds, test, _) in enumerate(sorted(surveyed, key=lambda each: each[0])):
            if (budget := budget - seconds) < 0 < done:
                return "survived", f"{done} of {len(surveyed)} tests ran"
            rebuild(options.build.resolve(), test)
            if not passes(test, 120 + 10 * seconds):
                return "killed", test.name
    finally:
        mutant.path.write_text(text, encoding="utf-8")
    return "survived", f"all {len(surveyed)} tests ran"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="C or WGSL sources, which are edited for the run")
    parser.add_argument("--sample", type=int, default=50, metavar="N", help="how many mutants to draw (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, help="with the same files, it gives the same mutants (default: %(default)s)")
    parser.add_argument("--only", type=int, nargs="+", metavar="NUMBER", help="judge only these mutants of the sample")
    parser.add_argument("--list", action="store_true", help="print the sample, and run nothing")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release", help="a configured build (default: build/release)")
    parser.add_argument("--label", default="ci", help="the run whose tests count: quick, medium or ci (default: %(default)s)")
    parser.add_argument("--tests", default="^(unit|kernel|property|python/select)/", metavar="REGEX", help="default: %(default)s")
    parser.add_argument("--budget", type=float, default=60, metavar="SECONDS", help="of CPU time for each mutant (default: %(default)s)")

    options = parser.parse_args()
    if missing := [str(path) for path in options.files if not path.is_file()]:
        parser.error(f"no such file: {', '.join(missing)}")
    if len({path.suffix == ".wgsl" for path in options.files}) > 1:
        parser.error("give either C or WGSL files")
    return options


def build_with(mutants: list[Mutant], build: Path) -> None:
    with planted(mutants):
        built = subprocess.run(["cmake", "--build", build, "-j", str(os.cpu_count())], capture_output=True, text=True, check=False)
    if built.returncode != 0:
        sys.exit(f"{built.stdout[-3000:]}\nThe build failed. Configure it with -DST_WARNINGS_AS_ERRORS=OFF, or try another --seed.")


def main() -> None:
    options = parse_options()
    mutants = draw(options.files, options.sample, options.seed)
    if options.list:
        print(*(f"{number} {mutant}" for number, mutant in enumerate(mutants) if not options.only or number in options.only), sep="\n")
        return

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the files are restored
    is_wgsl = options.files[0].suffix == ".wgsl"
    if is_wgsl:
        for test in tests_of(options.build, options.label, options.tests):
            rebuild(options.build.resolve(), test)
    else:
        build_with(mutants, options.build)

    surveyed = list(survey(list(tests_of(options.build, options.label, options.tests)), len(mutants)))
    outcomes = []
    for number in options.only or range(len(mutants)):
        outcome, detail = wgsl_verdict(mutants[number], surveyed, options) if is_wgsl else verdict(number, surveyed, options.budget)
        outcomes.append(outcome)
        print(f"{outcome:9} {number} {mutants[number]}  ({detail})", flush=True)

    print(", ".join(f"{outcomes.count(each)} {each}" for each in ("killed", "survived", "unreached")))
    how = "the last mutant remains" if is_wgsl else "ST_MUTANT=NUMBER activates a mutant"
    print(f"Until the next build, {how} in {options.build}.")


if __name__ == "__main__":
    main()
