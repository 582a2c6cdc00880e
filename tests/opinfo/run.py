# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks SpiralTorch's operators against PyTorch's own test samples, the OpInfo database.

    python tests/opinfo/run.py [-v] [--update] [PATTERN ...]

PATTERN selects operators, as in `cumsum` or `'linalg.*'`. The first run needs PyTorch and expecttest, and records PyTorch's results in the
cache directory. Later runs import neither.

Each sample is called as a function, as a method and in place, with contiguous and with strided tensors. A few are also called through the
aliases and with `out=`. Values, dtypes, shapes, gradients and the sharing of memory are compared. An operator is

    whole     if all calls with float32, int64 and bool agree, and no call with another dtype differs;
    partial   if some of the former raise an error;
    wrong     if any call returns something else than PyTorch does;
    missing   if it does not exist;
    untested  if none of its samples could be recorded.
"""
import argparse
import collections
import faulthandler
import fnmatch
import hashlib
import importlib.metadata
import json
import os
import pickle
import subprocess
import sys
import tempfile
import textwrap
import traceback
import warnings
from pathlib import Path

from calls import MAIN_DTYPES, Data, Name, run
from canonical import canonical_form
from rules import READ_STRIDES, difference

HERE = Path(__file__).resolve().parent
PASSING = HERE / "passing.txt"
PAGE = HERE.parents[1] / "docs/ml/operators.md"
TABLE_HEADER = "| Namespace | Complete | Reject some samples | Missing |\n|---|---|---|---|\n"
VERDICTS = ("whole", "partial", "wrong", "missing", "untested")


def recordings():
    """Return the folder with the recorded results of the installed PyTorch, and record them if it does not exist."""
    sources = b"".join((HERE / name).read_bytes() for name in ("calls.py", "canonical.py", "record.py"))
    versions = [importlib.metadata.version("torch"), importlib.metadata.version("numpy"), sys.implementation.cache_tag]
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch/opinfo"
    folder = cache / "-".join([*versions, hashlib.sha256(sources).hexdigest()[:12]])
    if not folder.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            partial = Path(scratch, "recordings")
            partial.mkdir()
            subprocess.run([sys.executable, HERE / "record.py", partial], check=True)
            if not folder.exists():  # another run may have finished first
                partial.rename(folder)
    return folder


def brief(x):
    if isinstance(x, Data):
        return f"{x.dtype}{list(x.array.shape)}"
    if isinstance(x, Name):
        return x.path
    if isinstance(x, dict):
        return ", ".join(f"{name}={brief(each)}" for name, each in x.items())
    return f"({', '.join(map(brief, x))})" if isinstance(x, (tuple, list)) else repr(x)


def check(torch, name, cases, verbose=False):
    """Return the verdict on an operator, and a description of one failing call for each kind of failure."""
    wrong, rejected, exists = {}, {}, False
    for case in cases:
        has_strided_run = case.dtype in MAIN_DTYPES and case.form in ("function", "in-place") and name not in READ_STRIDES
        for strided in (False, True) if has_strided_run else (False,):
            try:
                outcome = run(torch, case.form, case.function, case.sample, canonical_form(name), strided)
            except Exception as error:
                exists |= not isinstance(error, AttributeError)
                notes, note = rejected, f"{type(error).__name__}: {error}"[:150] if case.dtype in MAIN_DTYPES else None
                kind, details = (note or "")[:32], "\n" + traceback.format_exc(-4) if verbose and note else ""
            else:
                exists = True
                notes, note = wrong, difference(name, case, outcome, strided)
                kind, details = ((note or "").partition(":")[0], case.dtype in MAIN_DTYPES), ""
            if note and kind not in notes:
                notes[kind] = f"{note} <- {'strided ' * strided}{case.form} {brief(case.sample)[:200]}{details}"
    if not any(case.dtype in MAIN_DTYPES for case in cases) and not wrong:
        return "untested", []
    verdict = "wrong" if wrong else "missing" if not exists else "partial" if rejected else "whole"
    return verdict, [*wrong.values(), *rejected.values()]


def check_all(patterns, verbose):
    """Check the operators that match, print the failures and a summary, and return each operator's verdict."""
    folder = recordings()
    index = json.loads((folder / "index.json").read_text(encoding="utf-8"))
    labels = [label for label in index if any(fnmatch.fnmatchcase(label.partition(":")[0], each) for each in patterns or ["*"])]
    if not labels:
        sys.exit(f"no operator matches {' '.join(patterns)}")
    import spiraltorch

    spiraltorch.as_torch()
    verdicts, dropped = {}, collections.Counter()
    for label in labels:
        cases = pickle.loads((folder / index[label]["file"]).read_bytes())
        verdicts[label], notes = check(spiraltorch, label.partition(":")[0], cases, verbose)
        dropped.update(index[label]["dropped"])
        if verdicts[label] in ("partial", "wrong") or (patterns and verdicts[label] != "whole"):
            print(verdicts[label], label, *(f"\n    {note}" for note in notes[:4]), flush=True)
    counts = collections.Counter(verdicts.values())
    print(f"{sum(index[label]['cases'] for label in labels)} calls; dropped:", dict(dropped) or "none")
    print(", ".join(f"{counts[verdict]} {verdict}" for verdict in VERDICTS))
    return verdicts


def passing():
    return set(PASSING.read_text(encoding="utf-8").split())


def page_with(verdicts):
    """Return the manual's page, with its table of operators made from the list of those that pass."""
    listed, spaces = passing(), collections.defaultdict(lambda: collections.defaultdict(list))
    for label in sorted(verdicts):
        space, _, name = f"torch.{label.partition(':')[0]}".rpartition(".")
        if verdicts[label] != "untested":
            spaces[space][name].append("whole" if label in listed else verdicts[label])
    rows = []
    for space, names in sorted(spaces.items()):
        whole = {name for name, each in names.items() if set(each) - {"untested"} == {"whole"}}
        missing = {name for name, each in names.items() if set(each) == {"missing"}}
        partial = set(names) - whole - missing
        cells = [", ".join(f"`{name}`" for name in sorted(each)) for each in (partial, missing)]
        rows.append(f"| `{space}` | {len(whole)} of {len(names)} | {cells[0]} | {cells[1]} |\n")
    return PAGE.read_text(encoding="utf-8").partition(TABLE_HEADER)[0] + TABLE_HEADER + "".join(rows)


def main():
    parser = argparse.ArgumentParser(description=textwrap.dedent(__doc__), formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("-v", "--verbose", action="store_true", help="print a traceback for each error")
    parser.add_argument("--update", action="store_true", help="add the whole operators to passing.txt, and rewrite the manual's table")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write each operator's verdict to FILE")
    options = parser.parse_args()
    if options.update and options.patterns:
        parser.error("--update needs the verdicts of all operators; give no PATTERN")
    faulthandler.enable()
    warnings.simplefilter("ignore")
    verdicts = check_all(options.patterns, options.verbose)
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        whole = passing() | {label for label, verdict in verdicts.items() if verdict == "whole"}
        PASSING.write_text("".join(f"{label}\n" for label in sorted(whole)), encoding="utf-8")
        PAGE.write_text(page_with(verdicts), encoding="utf-8")
    regressed = sorted(label for label in passing() & set(verdicts) if verdicts[label] != "whole")
    if regressed:
        print("no longer whole:", *regressed)
    return int(bool(regressed) or "wrong" in verdicts.values())


if __name__ == "__main__":
    sys.exit(main())
