# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks that a call which PyTorch rejects is right, or raises an error.

    python tests/opinfo/run_rejected.py [-v] [--device NAME] [--save FILE] [--against FILE] [PATTERN ...]

The calls are variants of OpInfo's and ModuleInfo's samples, which variants.py makes. They are recorded once, as for run.py. The expected
result is PyTorch's for the same values in float64, complex128 or int64. A call is

    refused    if it raises an error;
    right      if it gives the expected result;
    unchecked  if it has no expected result, as for another shape;
    narrow     if all operands and results are bools or narrow integers, which wrap around;
    wrong      otherwise.

The run fails unless rejected_differences.txt lists exactly the wrong ones. To check a change, run an earlier build with --save and the new
one with --against, which also fails if an answer that was not wrong has become an error, or if a right result has another dtype.
"""
import argparse
import collections
import json
import pickle
import sys
import warnings
from pathlib import Path

import numpy
import run
from rejected_calls import Arrays, Rejected, agree, results_of
from rules import UNINITIALIZED

import spiraltorch

DIFFERENCES = run.HERE / "rejected_differences.txt"
SOURCES = ("rejected_calls.py", "variants.py", "module_calls.py", "record.py", "record_modules.py", "passing.txt")

Key = tuple[str, int]  # a label, and the position of a case in its recording
Outcome = collections.namedtuple("Outcome", "verdict dtypes")


def verdict_of(name: str, case: Rejected, found: Arrays) -> str:
    if case.expected is None:
        return "unchecked"
    if case.is_random or name in UNINITIALIZED or agree(found, case.expected, 2e-2 if "float16" in case.change else 1e-3):
        return "right"
    is_narrow = case.kind == "dtype" and all(each.dtype.kind in "biu" and each.itemsize < 4 for each in found)
    return "narrow" if is_narrow else "wrong"


def outcome_of(name: str, case: Rejected, device: str) -> Outcome:
    try:
        found = results_of(spiraltorch, name, case.form, case.function, case.sample, device)
    except Exception:
        return Outcome("refused", [])
    return Outcome(verdict_of(name, case, found), [each.dtype.name for each in found])


def listed_differences() -> set[tuple[str, str]]:
    """Return the pairs of a label and a changed dtype that are listed."""
    listed = set()
    for line in DIFFERENCES.read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            label, *dtypes = line.split()
            listed |= {(label, dtype) for dtype in dtypes}
    return listed


def regressions(before: dict[Key, Outcome], now: dict[Key, Outcome]) -> dict[str, str]:
    """Describe the right results that have changed, and the answers that have become errors without being wrong."""
    found = {}
    for key in sorted(before.keys() & now.keys()):
        old, new = before[key], now[key]
        if (new.verdict == "refused" and old.verdict not in ("refused", "wrong")) or (old.verdict == "right" and new != old):
            found[f"{key[0]}, {old.verdict} in {old.dtypes}"] = f"now {new.verdict} in {new.dtypes}"
    return found


def check_all(patterns: list[str], device: str, verbose: bool) -> tuple[dict[Key, Outcome], set[tuple[str, str]]]:
    """Return the outcome of each call, and the pairs of a label and a changed dtype that have a wrong one."""
    folder = run.recordings("record_rejected.py", *SOURCES)
    index = json.loads((folder / "index.json").read_text(encoding="utf-8"))
    run.require_matches(index, patterns)

    outcomes, wrong = {}, set()
    for label in run.selected(index, patterns):
        if not index[label]["is_complete"]:
            print(f"{label}: PyTorch crashed, so some calls are missing")
        for position, case in enumerate(pickle.loads((folder / index[label]["file"]).read_bytes())):
            outcome = outcomes[label, position] = outcome_of(label.partition(":")[0], case, device)
            if outcome.verdict != "wrong":
                continue
            wrong.add((label, case.change.split()[-1]))
            if verbose:
                print(f"wrong: {label}, {case.form} {run.brief(case.sample)[:200]}\n    PyTorch: {case.error}")
    return outcomes, wrong


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each wrong call")
    parser.add_argument("--device", default="cpu", metavar="NAME", help="run on a GPU, such as wgpu")
    parser.add_argument("--save", type=Path, metavar="FILE", help="write the outcome of each call to FILE")
    parser.add_argument("--against", type=Path, metavar="FILE", help="compare with the outcomes that another build saved")
    options = parser.parse_args()
    numpy.seterr(all="ignore")
    warnings.simplefilter("ignore")

    outcomes, wrong = check_all(options.patterns, options.device, options.verbose)
    print(json.dumps(collections.Counter(each.verdict for each in outcomes.values())))
    if options.save:
        options.save.write_bytes(pickle.dumps(outcomes))

    labels = {label for label, _ in outcomes}
    listed = listed_differences()
    listed = {each for each in listed if each[0] in labels or not options.patterns}
    failed = {" ".join(each): "wrong, but not listed" for each in sorted(wrong - listed)}
    failed |= {" ".join(each): "listed, but not wrong; remove it" for each in sorted(listed - wrong)}
    if options.against:
        failed |= regressions(pickle.loads(options.against.read_bytes()), outcomes)
    return run.exit_status(failed)


if __name__ == "__main__":
    sys.exit(main())
