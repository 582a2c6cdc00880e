# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks SpiralTorch's optimizers against PyTorch's own test samples, the database optim_db.

    python tests/opinfo/run_optimizers.py [--update] [--device NAME] [PATTERN ...]

Each set of options trains parameters of several shapes, in float32, float64 and complex64. The parameters and the state dicts are compared
halfway and at the end. A second run resumes from PyTorch's state dict. Options that PyTorch rejects as invalid must raise ValueError.
The verdicts are those of run.py. --update adds the whole optimizers to passing_optimizers.txt.
"""
import argparse
import collections
import fnmatch
import json
import pickle
import sys
from pathlib import Path

import numpy
from optimizer_calls import Sample, create, random_arrays, to_tensors, train
from run import HERE, passing, recordings

PASSING = HERE / "passing_optimizers.txt"
TOLERANCES = {"float32": 2e-5, "complex64": 2e-5, "float64": 1e-9}  # relative to the largest element of a tensor, or to 1
# The least tolerances where PyTorch rounds differently on purpose.
ROUNDING = {
    "ASGD": 1e-7, "NAdam": 1e-7,  # the scalars in the state are float32
    "Muon": 2e-2,  # it orthogonalizes in bfloat16
    "SparseAdam": 1e-6,  # it adds eps before the bias correction
}
SCRATCH = {"al"}  # state of PyTorch that no later step reads


def difference(ours, theirs, tolerance, path):
    """Describe the first difference between two nested containers, or return None."""
    if isinstance(theirs, dict):
        keys = set(theirs) - SCRATCH
        if set(ours) - SCRATCH != keys:
            return f"{path} has the keys {list(ours)}, not {list(theirs)}"
        return next(filter(None, (difference(ours[key], theirs[key], tolerance, f"{path}[{key!r}]") for key in keys)), None)
    if isinstance(theirs, list):
        if len(ours) != len(theirs):
            return f"{path} has {len(ours)} items, not {len(theirs)}"
        return difference(dict(enumerate(ours)), dict(enumerate(theirs)), tolerance, path)
    if numpy.shape(ours) != numpy.shape(theirs) or (numpy.ndim(theirs) and ours.dtype != theirs.dtype):
        return f"{path} has another shape or dtype"
    error = numpy.abs(ours - theirs).max() / max(1, numpy.abs(theirs).max())
    return None if error <= tolerance else f"{path} differs by {error:.1e}"


def compare(sample, ours, theirs, path):
    tolerance = max(TOLERANCES[sample.dtype], ROUNDING.get(sample.name, 0))
    if sample.name == "LBFGS" and sample.dtype != "float64":  # its history has the differences of nearly equal gradients
        tolerance = 1e-3
    for group, expected in zip(ours[1]["param_groups"], theirs[1]["param_groups"], strict=True):
        for name in group.keys() & expected.keys():
            if group[name] != expected[name]:
                return f"{path}: the option {name} is {group[name]}, not {expected[name]}"
    return difference(ours[0], theirs[0], tolerance, f"{path}: params") or difference(ours[1]["state"], theirs[1]["state"], tolerance,
                                                                                      f"{path}: state")


def check(torch, name, runs, invalid, device):
    """Return the verdict on an optimizer, and descriptions of its failures."""
    if not hasattr(torch.optim, name):
        return "missing", []
    wrong, rejected = [], []
    for sample, expected in runs:
        if device != "cpu" and sample.dtype != "float32":
            continue
        try:
            whole, resumed = train(torch, sample, device=device), train(torch, sample, expected.halfway, device)
        except Exception as error:
            rejected.append(f"{type(error).__name__}: {error} <- {sample}")
            continue
        note = (compare(sample, whole.halfway, expected.halfway, "halfway") or compare(sample, whole.end, expected.end, "end")
                or compare(sample, resumed.end, expected.end, "resumed"))
        wrong += [f"{note} <- {sample}"] if note else []
    for options in invalid:
        sample = Sample(name, options, "float32")
        try:
            create(torch, sample, to_tensors(torch, random_arrays(sample, 0)))
        except ValueError:
            continue
        wrong.append(f"accepts {options}")
    return "wrong" if wrong else "partial" if rejected else "whole", wrong + rejected


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN", default=["*"])
    parser.add_argument("--update", action="store_true", help="add the whole optimizers to the list")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write each optimizer's verdict to FILE")
    parser.add_argument("--device", metavar="NAME", help="run the float32 samples on a GPU, such as wgpu")
    options = parser.parse_args()
    recorded = pickle.loads((recordings("record_optimizers.py", "optimizer_calls.py") / "optimizers.pickle").read_bytes())
    import spiraltorch

    spiraltorch.as_torch(cuda=options.device)
    verdicts = {}
    for name, (runs, invalid) in recorded.items():
        if any(fnmatch.fnmatchcase(name, pattern) for pattern in options.patterns):
            verdicts[name], notes = check(spiraltorch, name, runs, invalid, "cpu" if options.device is None else "cuda")
            print(verdicts[name], name, f"({len(runs)} runs, {len(invalid)} invalid)", *(f"\n    {note}" for note in notes[:4]), flush=True)
    print(", ".join(f"{count} {verdict}" for verdict, count in collections.Counter(verdicts.values()).items()))
    whole = {name for name, verdict in verdicts.items() if verdict == "whole"}
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        PASSING.write_text("".join(f"{name}\n" for name in sorted(passing(PASSING) | whole)), encoding="utf-8")
    return int("wrong" in verdicts.values() or bool(passing(PASSING) & set(verdicts) - whole))


if __name__ == "__main__":
    sys.exit(main())
