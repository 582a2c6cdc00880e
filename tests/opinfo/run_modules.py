# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks SpiralTorch's layers against PyTorch's own test samples, the module database.

    python tests/opinfo/run_modules.py [-v] [--update] [PATTERN ...]

PATTERN selects modules, as in `LSTM` or `'Conv*'`. PyTorch's results are recorded once, as for run.py.

Each sample constructs a module, loads a state into it, and runs a forward and a backward pass, in float32 and float64. The names and shapes
of the state, its constant initial values, the results, the updated buffers and all gradients are compared. A module is

    whole     if all samples agree;
    partial   if some raise an error;
    wrong     if any gives something else than PyTorch does;
    missing   if it does not exist;
    untested  if none of its samples could be recorded.
"""
import argparse
import collections
import json
import pickle
import sys
import textwrap
import traceback
import warnings
from pathlib import Path

from module_calls import run_module
from rules import difference
from run import HERE, brief, exit_status, failures, passing, recorded_tolerances, recordings, require_matches, selected
from tolerances import Tolerances

PASSING = HERE / "passing_modules.txt"
VERDICTS = ("whole", "partial", "wrong", "missing", "untested")


def check(torch, name, cases, tolerances, verbose):
    """Return the verdict on a module, and a description of each failing sample."""
    if not hasattr(torch.nn, name) or not cases:
        return "missing" if cases else "untested", []
    wrong, rejected = [], []
    for case in cases:
        torch.set_default_dtype(getattr(torch, case.dtype))
        call = f" <- {brief(case.sample.module[1:])[:200]} on {brief(case.sample.inputs)[:200]}"
        try:
            outcome = run_module(torch, case.sample)
        except Exception as error:
            rejected.append(f"{type(error).__name__}: {error}"[:150] + call + ("\n" + traceback.format_exc(-4) if verbose else ""))
        else:
            if note := difference(name, case._replace(sample=case.sample.inputs), outcome, False, tolerances):
                wrong.append(note + call)
    return "wrong" if wrong else "partial" if rejected else "whole", tolerances.notes() + wrong + rejected


def check_all(patterns, verbose):
    """Check the modules that match, print the failures and a summary, and return each module's verdict."""
    folder = recordings("record_modules.py", "module_calls.py", "record.py")
    index = json.loads((folder / "index.json").read_text(encoding="utf-8"))
    require_matches(index, patterns)
    names, overrides = selected(index, patterns), recorded_tolerances()["overrides"]
    import spiraltorch

    spiraltorch.as_torch()
    verdicts, dropped = {}, collections.Counter()
    for name in names:
        cases = pickle.loads((folder / index[name]["file"]).read_bytes())
        verdicts[name], notes = check(spiraltorch, name, cases, Tolerances(name, overrides), verbose)
        dropped.update(index[name]["dropped"])
        if verdicts[name] != "whole":
            print(verdicts[name], name, *(f"\n    {note}" for note in notes[:3]), flush=True)
    counts = collections.Counter(verdicts.values())
    print(f"{sum(index[name]['cases'] for name in names)} samples; dropped:", dict(dropped) or "none")
    print(", ".join(f"{counts[verdict]} {verdict}" for verdict in VERDICTS))
    return verdicts


def main():
    parser = argparse.ArgumentParser(description=textwrap.dedent(__doc__), formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("-v", "--verbose", action="store_true", help="print a traceback for each error")
    parser.add_argument("--update", action="store_true", help="add the whole modules to passing_modules.txt")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write each module's verdict to FILE")
    options = parser.parse_args()
    warnings.simplefilter("ignore")
    verdicts = check_all(options.patterns, options.verbose)
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        whole = passing(PASSING) | {name for name, verdict in verdicts.items() if verdict == "whole"}
        PASSING.write_text("".join(f"{name}\n" for name in sorted(whole)), encoding="utf-8")
    return exit_status(failures(verdicts, passing(PASSING), options.patterns))


if __name__ == "__main__":
    sys.exit(main())
