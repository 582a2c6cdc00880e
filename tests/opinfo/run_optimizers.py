# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks SpiralTorch's optimizers against PyTorch's own test samples, the database optim_db.

    python tests/opinfo/run_optimizers.py [--update] [--device NAME] [PATTERN ...]

Each set of options trains parameters of several shapes, in float32, float64 and complex64. The parameters and the state dicts are compared
halfway and at the end. A second run resumes from PyTorch's state dict. Options that PyTorch rejects as invalid must raise ValueError.
The verdicts are those of run.py. --update adds the whole optimizers to passing_optimizers.txt.
"""
import argparse
import collections
import json
import pickle
import sys
from pathlib import Path

import numpy
from optimizer_calls import Sample, create, random_arrays, to_tensors, train
from run import HERE, exit_status, failures, passing, recordings, require_matches, selected
from tolerances import Tolerances

PASSING = HERE / "passing_optimizers.txt"
# These limits hold in addition to PyTorch's tolerances. They are relative to the largest element of a tensor, or to 1.
LIMITS = {"float32": 2e-5, "complex64": 2e-5, "float64": 1e-9}
# The limits where PyTorch rounds differently on purpose.
ROUNDING = {
    "ASGD": 1e-7, "NAdam": 1e-7,  # the scalars in the state are float32
    "Muon": 2e-2,  # it orthogonalizes in bfloat16
    "SparseAdam": 1e-6,  # it adds eps before the bias correction
}
SCRATCH = {"al"}  # state of PyTorch that no later step reads


def tolerances_of(name, device):
    limits = {dtype: max(limit, ROUNDING.get(name, 0)) for dtype, limit in LIMITS.items()}
    if name == "LBFGS":  # its history has the differences of nearly equal gradients
        limits.update(float32=1e-3, complex64=1e-3)
    return Tolerances(name, device=device, limits={dtype: (0, limit) for dtype, limit in limits.items()})


def difference(ours, theirs, dtype, tolerances, path):
    """Describe the first difference between two nested containers, or return None."""
    if isinstance(theirs, dict):
        keys = set(theirs) - SCRATCH
        if set(ours) - SCRATCH != keys:
            return f"{path} has the keys {list(ours)}, not {list(theirs)}"
        found = [difference(ours[key], theirs[key], dtype, tolerances, f"{path}[{key!r}]") for key in keys]
        return next(filter(None, found), None)
    if isinstance(theirs, list):
        if len(ours) != len(theirs):
            return f"{path} has {len(ours)} items, not {len(theirs)}"
        return difference(dict(enumerate(ours)), dict(enumerate(theirs)), dtype, tolerances, path)
    if numpy.shape(ours) != numpy.shape(theirs) or (numpy.ndim(theirs) and ours.dtype != theirs.dtype):
        return f"{path} has another shape or dtype"
    is_close = tolerances.are_close(numpy.asarray(ours), numpy.asarray(theirs), dtype) & numpy.isfinite(ours)
    return None if is_close.all() else f"{path} differs by {numpy.abs(ours - theirs).max():.1e}"


def compare(sample, ours, theirs, tolerances, path):
    for group, expected in zip(ours[1]["param_groups"], theirs[1]["param_groups"], strict=True):
        for name in group.keys() & expected.keys():
            if group[name] != expected[name]:
                return f"{path}: the option {name} is {group[name]}, not {expected[name]}"
    ours, theirs = ({"params": params, "state": saved["state"]} for params, saved in (ours, theirs))
    return difference(ours, theirs, sample.dtype, tolerances, path)


def check(torch, name, runs, invalid, device):
    """Return the verdict on an optimizer, and descriptions of its failures."""
    if not hasattr(torch.optim, name):
        return "missing", []
    wrong, rejected, tolerances = [], [], tolerances_of(name, device)
    for sample, expected in runs:
        if device != "cpu" and sample.dtype != "float32":
            continue
        try:
            whole, resumed = train(torch, sample, device=device), train(torch, sample, expected.halfway, device)
        except Exception as error:
            rejected.append(f"{type(error).__name__}: {error} <- {sample}")
            continue
        pairs = {"halfway": (whole.halfway, expected.halfway), "end": (whole.end, expected.end), "resumed": (resumed.end, expected.end)}
        wrong += [f"{note} <- {sample}" for path, pair in pairs.items() if (note := compare(sample, *pair, tolerances, path))]
    for options in invalid:
        sample = Sample(name, options, "float32")
        try:
            create(torch, sample, to_tensors(torch, random_arrays(sample, 0)))
        except ValueError:
            continue
        wrong.append(f"accepts {options}")
    return "wrong" if wrong else "partial" if rejected else "whole", tolerances.notes() + wrong + rejected


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN")
    parser.add_argument("--update", action="store_true", help="add the whole optimizers to the list")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write each optimizer's verdict to FILE")
    parser.add_argument("--device", metavar="NAME", help="run the float32 samples on a GPU, such as wgpu")
    options = parser.parse_args()
    recorded = pickle.loads((recordings("record_optimizers.py", "optimizer_calls.py") / "optimizers.pickle").read_bytes())
    require_matches(recorded, options.patterns)
    import spiraltorch

    spiraltorch.as_torch(cuda=options.device)
    verdicts = {}
    for name in selected(recorded, options.patterns):
        runs, invalid = recorded[name]
        verdicts[name], notes = check(spiraltorch, name, runs, invalid, "cpu" if options.device is None else "cuda")
        print(verdicts[name], name, f"({len(runs)} runs, {len(invalid)} invalid)", *(f"\n    {note}" for note in notes[:4]), flush=True)
    print(", ".join(f"{count} {verdict}" for verdict, count in collections.Counter(verdicts.values()).items()))
    whole = {name for name, verdict in verdicts.items() if verdict == "whole"}
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        PASSING.write_text("".join(f"{name}\n" for name in sorted(passing(PASSING) | whole)), encoding="utf-8")
    return exit_status(failures(verdicts, passing(PASSING), options.patterns))


if __name__ == "__main__":
    sys.exit(main())
