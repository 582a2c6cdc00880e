# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks SpiralTorch's operators against PyTorch's own test samples, the OpInfo database.

    python tests/opinfo/run.py [-v] [--update] [--device NAME] [--dtypes NAMES] [PATTERN ...]

PATTERN selects operators, as in `cumsum` or `'linalg.*'`. The first run needs PyTorch and expecttest, and records PyTorch's results in the
cache directory. Later runs import neither.

Each sample is called as a function, as a method and in place, with contiguous and with strided tensors. A few are also called through the
aliases and with `out=`. Values, dtypes, shapes, gradients and the sharing of memory are compared. An operator is

    whole     if all calls with float32, int64 and bool agree, and no call with another dtype differs;
    partial   if some of the former raise an error;
    wrong     if any call returns something else than PyTorch does;
    missing   if it does not exist;
    untested  if none of its samples could be recorded.

tolerances.py says when values agree. The run fails if an operator is wrong, or if passing.txt does not list exactly the whole ones.

With --device, the tensors are on a GPU, where the sharing of memory is not compared. An operator that would be whole is then

    host      if a call with float32, int64 or bool fell back to the CPU, which is an error in strict mode. Calls that ask
              for float64 or complex numbers do not count, since many of those fall back.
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
import re
import subprocess
import sys
import tempfile
import textwrap
import traceback
import warnings
from pathlib import Path

from calls import MAIN_DTYPES, OTHER_DTYPES, Data, Name, run
from canonical import canonical_form
from rules import READ_STRIDES, difference
from tolerances import Tolerances

HERE = Path(__file__).resolve().parent
PASSING = HERE / "passing.txt"
PASSING_ON_GPUS = HERE / "passing_on_gpus.txt"
PAGE = HERE.parents[1] / "tests/opinfo/README.md"
GPU_PAGE = HERE.parents[1] / "docs/ml/gpu.md"
TABLE_HEADER = "| Namespace | Complete | Reject some samples | Missing |\n|---|---|---|---|\n"
VERDICTS = ("whole", "host", "partial", "wrong", "missing", "untested")


def recordings(recorder="record.py", *more_sources):
    """Return the folder with the recorded results of the installed PyTorch, and record them if it does not exist."""
    sources = b"".join((HERE / name).read_bytes() for name in ("calls.py", "canonical.py", recorder, *more_sources))
    versions = [importlib.metadata.version("torch"), importlib.metadata.version("numpy"), sys.implementation.cache_tag]
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch/opinfo"
    folder = cache / "-".join([*versions, hashlib.sha256(sources).hexdigest()[:12]])
    if not folder.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            partial = Path(scratch, "recordings")
            partial.mkdir()
            subprocess.run([sys.executable, HERE / recorder, partial], check=True)
            if not folder.exists():  # another run may have finished first
                partial.rename(folder)
    return folder


def recorded_tolerances():
    return json.loads((recordings("record_tolerances.py") / "tolerances.json").read_text(encoding="utf-8"))


def selected(labels, patterns):
    """Return the labels whose name, without the variant, matches one of the patterns."""
    return [label for label in labels if any(fnmatch.fnmatchcase(label.partition(":")[0], pattern) for pattern in patterns or ["*"])]


def require_matches(labels, patterns):
    if unknown := [pattern for pattern in patterns if not selected(labels, [pattern])]:
        sys.exit(f"nothing matches {' '.join(unknown)}")


def brief(x):
    if isinstance(x, Data):
        return f"{x.dtype}{list(x.array.shape)}"
    if isinstance(x, Name):
        return x.path
    if isinstance(x, dict):
        return ", ".join(f"{name}={brief(each)}" for name, each in x.items())
    return f"({', '.join(map(brief, x))})" if isinstance(x, (tuple, list)) else repr(x)


def names_a_host_dtype(case):
    """Whether an argument is a dtype that may fall back, or a tensor of one, as in x.new_zeros(3, dtype=float64)."""
    arguments = [*case.sample[0], *case.sample[1].values()]
    return any(isinstance(each, (Name, Data)) and brief(each).startswith(("float64", "complex")) for each in arguments)


def is_absence(error):
    """Whether a call failed because the operator does not exist. Under torch.ops, every name exists, and only a call raises."""
    return isinstance(error, AttributeError) or (isinstance(error, NotImplementedError) and str(error).startswith("torch.ops."))


def check(torch, name, cases, tolerances, verbose=False, device="cpu"):
    """Return the verdict on an operator, and a description of one failing call for each kind of failure."""
    wrong, rejected, fallbacks, exists = {}, {}, [], False
    for case in cases:
        if device != "cpu" and any(isinstance(each, str) and each == "cpu" for each in case.sample[0]):
            continue  # as in x.to("cpu")
        has_strided_run = case.dtype in MAIN_DTYPES and case.form in ("function", "in-place") and name not in READ_STRIDES
        for strided in (False, True) if has_strided_run else (False,):
            before = torch.accelerator.counts().fallbacks if device != "cpu" else 0
            try:
                outcome = run(torch, case.form, case.function, case.sample, canonical_form(name), strided, device)
            except Exception as error:
                exists |= not is_absence(error)
                notes, note = rejected, f"{type(error).__name__}: {error}"[:150] if case.dtype in MAIN_DTYPES else None
                kind, details = (note or "")[:32], "\n" + traceback.format_exc(-4) if verbose and note else ""
            else:
                exists = True
                if device != "cpu":
                    outcome = outcome._replace(shares=case.expected.shares)
                    if case.dtype in MAIN_DTYPES and torch.accelerator.counts().fallbacks > before and not names_a_host_dtype(case):
                        fallbacks.append(f"fallback <- {'strided ' * strided}{case.form} {brief(case.sample)[:200]}")
                notes, note = wrong, difference(name, case, outcome, strided, tolerances)
                kind, details = ((note or "").partition(":")[0], case.dtype in MAIN_DTYPES), ""
            if note and kind not in notes:
                notes[kind] = f"{note} <- {'strided ' * strided}{case.form} {brief(case.sample)[:200]}{details}"
    if not any(case.dtype in MAIN_DTYPES for case in cases) and not wrong:
        return "untested", []
    verdict = "wrong" if wrong else "missing" if not exists else "partial" if rejected else "host" if fallbacks else "whole"
    return verdict, [*tolerances.notes() * bool(wrong), *wrong.values(), *rejected.values(), *fallbacks[:1]]


def check_all(patterns, verbose, device=None, dtypes=None):
    """Check the operators that match, print the failures and a summary, and return each operator's verdict."""
    folder = recordings()
    index = json.loads((folder / "index.json").read_text(encoding="utf-8"))
    require_matches(index, patterns)
    overrides, device_type = recorded_tolerances()["overrides"], "cpu" if device is None else "cuda"
    import spiraltorch

    spiraltorch.as_torch(cuda=device)
    verdicts, dropped, calls = {}, collections.Counter(), 0
    for label in selected(index, patterns):
        cases = [each for each in pickle.loads((folder / index[label]["file"]).read_bytes()) if dtypes is None or each.dtype in dtypes]
        tolerances = Tolerances(label, overrides, device_type)
        verdicts[label], notes = check(spiraltorch, label.partition(":")[0], cases, tolerances, verbose, device_type)
        calls += len(cases)
        dropped.update(index[label]["dropped"])
        if verdicts[label] in ("partial", "wrong") or (patterns and verdicts[label] != "whole"):
            print(verdicts[label], label, *(f"\n    {note}" for note in notes[:6]), flush=True)
    counts = collections.Counter(verdicts.values())
    print(f"{calls} calls; dropped:", dict(dropped) or "none")
    print(", ".join(f"{counts[verdict]} {verdict}" for verdict in VERDICTS))
    return verdicts


def passing(path=PASSING):
    return set(path.read_text(encoding="utf-8").split())


def failures(verdicts, listed, patterns=(), accepted=("whole",), is_exact=True):
    """Return the verdicts that fail a run: wrong ones, and those of listed labels that are not `accepted` or do not exist.

    With `is_exact`, a whole label must also be listed, so that the list cannot fall behind.
    """
    expected = selected(sorted(listed), patterns)
    found = {label: verdicts.get(label, "no verdict") for label in expected if verdicts.get(label) not in accepted}
    for label, verdict in verdicts.items():
        if verdict == "wrong":
            found[label] = verdict
        elif verdict == "whole" and is_exact and label not in listed:
            found[label] = "whole, but not listed; run with --update"
    return found


def exit_status(found):
    """Print the result of `failures`, and return the exit status."""
    for label, verdict in found.items():
        print(f"failed: {label}: {verdict}")
    return int(bool(found))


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


def listed_fallbacks():
    """Return the operators that are whole on the CPU, but not on GPUs. A variant is named only if the plain operator is whole there."""
    on_gpus = passing(PASSING_ON_GPUS)
    return sorted({label if label.partition(":")[0] in on_gpus else label.partition(":")[0] for label in passing() - on_gpus})


def updated_gpu_page():
    """Return the manual's page on GPUs, with its paragraph of operators made from the two lists. Namespaces are written once."""
    spaces = collections.defaultdict(list)
    for space, _, name in (each.rpartition(".") for each in listed_fallbacks()):
        spaces[space].append(f"`{name}`")
    text = "; ".join(f"in `{space}`: " * bool(space) + ", ".join(names) for space, names in sorted(spaces.items()))
    paragraph = textwrap.fill(f"{text}.", 140)
    page, count = re.subn(r"(?<=for some or all arguments:\n\n)(.+\n)+", f"{paragraph}\n", GPU_PAGE.read_text(encoding="utf-8"))
    assert count == 1
    return page


def main():
    parser = argparse.ArgumentParser(description=textwrap.dedent(__doc__), formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("-v", "--verbose", action="store_true", help="print a traceback for each error")
    parser.add_argument("--update", action="store_true", help="add the whole operators to passing.txt, and rewrite the manual's lists")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write each operator's verdict to FILE")
    parser.add_argument("--device", metavar="NAME", help="run on a GPU, such as wgpu; its list is passing_on_gpus.txt")
    parser.add_argument("--dtypes", type=lambda names: names.split(","), metavar="NAMES", help="only these dtypes, separated by commas")
    options = parser.parse_args()
    if options.update and options.patterns:
        parser.error("--update needs the verdicts of all operators; give no PATTERN")
    if unknown := set(options.dtypes or ()) - {*MAIN_DTYPES, *OTHER_DTYPES}:
        parser.error(f"--dtypes: no sample has {', '.join(sorted(unknown))}")
    faulthandler.enable()
    warnings.simplefilter("ignore")
    verdicts = check_all(options.patterns, options.verbose, options.device, options.dtypes)
    path = PASSING if options.device is None else PASSING_ON_GPUS
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        whole = passing(path) | {label for label, verdict in verdicts.items() if verdict == "whole"}
        path.write_text("".join(f"{label}\n" for label in sorted(whole)), encoding="utf-8")
        GPU_PAGE.write_text(updated_gpu_page(), encoding="utf-8")
    if options.update and options.device is None:
        PAGE.write_text(page_with(verdicts), encoding="utf-8")
    accepted = ("whole",) if options.dtypes is None else ("whole", "untested")  # an operator may have no sample with these dtypes
    is_exact = options.dtypes is None or (options.device is not None and set(MAIN_DTYPES) <= set(options.dtypes))
    found = failures(verdicts, passing(path), options.patterns, accepted, is_exact)
    if options.device is not None:  # what the CPU accepts must at least fall back
        found.update(failures(verdicts, passing(), options.patterns, (*accepted, "host"), is_exact=False))
    return exit_status(found)


if __name__ == "__main__":
    sys.exit(main())
