# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks that the legacy behavior differs from PyTorch's only as legacy_differences.txt says.

    python tests/opinfo/run_legacy.py [--update] [PATTERN ...]

This runs the operators of passing.txt without use_torch_semantics(). Both modes share one implementation, which run.py checks thoroughly,
so only contiguous float32, int64 and bool tensors are used. Each line of the list has an operator and the kinds of its differences.
A call that raises an error fails the run.
"""
import argparse
import json
import pickle
import sys
import warnings

import calls
import numpy
import run
from canonical import canonical_form
from rules import difference
from tolerances import Tolerances

import spiraltorch

DIFFERENCES = run.HERE / "legacy_differences.txt"
TAKE_AN_AXIS = ("max:binary", "min:binary")  # their int64 scalar operand is an axis, which may be out of range


class Semantic(Tolerances):
    """Ignores rounding, which run.py checks, so that the list is the same on every processor."""

    def are_close(self, ours, theirs, dtype):
        return super().are_close(ours, theirs, dtype) | numpy.isclose(ours, theirs, rtol=1e-4, atol=1e-4)


def differences(label, cases, tolerances):
    """Return a description of one call for each kind of difference. The kind of a rejected call is "error"."""
    name, found = label.partition(":")[0], {}
    for case in cases:
        if case.form == "out" and name.startswith("fft."):  # the result is an array, but the harness has only tensors for `out`
            continue
        try:
            outcome = calls.run(spiraltorch, case.form, case.function, case.sample, canonical_form(name))
        except Exception as error:
            notes = [f"{'axis' if label in TAKE_AN_AXIS and isinstance(error, IndexError) else 'error'}: {error!r}"]
        else:  # a copy in the place of a view must not hide another difference
            notes = [difference(name, case, outcome, False, tolerances)]
            if outcome.shares != case.expected.shares:
                notes.append(difference(name, case, outcome._replace(shares=case.expected.shares), False, tolerances))
        for note in filter(None, notes):
            found.setdefault(note.partition(":")[0].replace(" ", "_"), f"{note[:200]} <- {case.form} {run.brief(case.sample)[:200]}")
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("--update", action="store_true", help="rewrite the list for these operators")
    options = parser.parse_args()
    warnings.simplefilter("ignore")
    warnings.simplefilter("error", spiraltorch.ArgumentWarning)
    calls.array_of = lambda tensor: tensor.numpy()  # detach() would copy, and so hide shared memory
    folder, overrides = run.recordings(), run.recorded_tolerances()["overrides"]
    index = json.loads((folder / "index.json").read_text(encoding="utf-8"))
    run.require_matches(run.passing(), options.patterns)
    listed = {label: set(kinds) for label, *kinds in map(str.split, DIFFERENCES.read_text(encoding="utf-8").splitlines())}
    failed = dict.fromkeys(set(listed) - run.passing(), "is not in passing.txt")
    for label in run.selected(sorted(run.passing()), options.patterns):
        cases = [each for each in pickle.loads((folder / index[label]["file"]).read_bytes()) if each.dtype in calls.MAIN_DTYPES]
        found = differences(label, cases, Semantic(label, overrides))
        if set(found) != listed.get(label, set()) or "error" in found:
            failed[label] = "\n    ".join([f"listed: {sorted(listed.get(label, ()))}, found:", *found.values()])
        listed[label] = set(found) - {"error"}
    if options.update:
        DIFFERENCES.write_text("".join(f"{label} {' '.join(sorted(kinds))}\n" for label, kinds in sorted(listed.items()) if kinds), "utf-8")
    return run.exit_status(failed)


if __name__ == "__main__":
    sys.exit(main())
