# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records the samples of PyTorch's module database, and PyTorch's results for them. run_modules.py starts this when its cache is empty.

    python record_modules.py FOLDER

Writes one pickle for each module, and index.json, which counts the samples that were recorded and those that were dropped.
"""
import collections
import dataclasses
import json
import pickle
import sys
import warnings
from pathlib import Path

import record
import torch
from calls import Case, data_of
from module_calls import Instance, ModuleSample, build, run_module
from torch.testing._internal.common_modules import module_db

MOST_SAMPLES = {"float32": 150, "float64": 4}  # for each mode; more are thinned out evenly


def remember_arguments(cls, *args, **kwargs):
    """Stands in for Module.__new__, so that a module that is another's argument can be built again."""
    module = object.__new__(cls)
    vars(module)["_arguments"] = args, kwargs
    return module


def pack(x):
    if isinstance(x, torch.nn.Module):
        return Instance(f"nn.{type(x).__name__}", *pack(x._arguments))
    if isinstance(x, torch.nn.utils.rnn.PackedSequence):
        return Instance("nn.utils.rnn.PackedSequence", pack(tuple(x)), {})
    if dataclasses.is_dataclass(x):
        return Instance(f"nn.{type(x).__name__}", (), pack(dataclasses.asdict(x)))
    if isinstance(x, dict):
        return {name: pack(value) for name, value in x.items()}
    return (list if isinstance(x, list) else tuple)(map(pack, x)) if isinstance(x, (tuple, list)) else record.pack(x)


def record_case(name, dtype, given, is_training):
    constructor, forward = given.constructor_input, given.forward_input
    module = Instance(f"nn.{name}", pack(constructor.args), pack(constructor.kwargs))
    sample = ModuleSample(module, is_training, {}, pack((forward.args, forward.kwargs)))
    try:
        with torch.no_grad():  # ones and zeros would hide a parameter that is not used
            state = {key: x + torch.rand_like(x) / 8 if x.is_floating_point() and key != "_random_samples" else x
                     for key, x in build(torch, sample).state_dict().items()}
        sample = sample._replace(state={key: data_of(x) for key, x in state.items()})
        first, second = run_module(torch, sample), run_module(torch, sample)
    except Exception as error:
        raise record.Dropped("PyTorch rejects the sample") from error
    is_random = any(x.array.tobytes() != y.array.tobytes() for x, y in zip(first.values, second.values, strict=True))
    return Case("function", dtype, None, sample, first, is_random)


def record_module(info):
    """Return the cases of a module, and the number of dropped samples for each reason."""
    cases, dropped = [], collections.Counter()
    for dtype, most in MOST_SAMPLES.items():
        torch.set_default_dtype(getattr(torch, dtype))
        for is_training in (True, False) if info.train_and_eval_differ else (True,):
            torch.manual_seed(0)
            samples = info.module_inputs_func(info, device="cpu", dtype=getattr(torch, dtype), requires_grad=True, training=is_training)
            for given in samples[::-(-len(samples) // most) or 1]:
                try:
                    cases.append(record_case(info.module_cls.__name__, dtype, given, is_training))
                except record.Dropped as reason:
                    dropped[str(reason)] += 1
    return cases, dropped


def main(folder):
    warnings.simplefilter("ignore")
    torch.set_num_threads(1)
    torch.nn.Module.__new__ = remember_arguments
    index = {}
    for info in module_db:
        cases, dropped = record_module(info)
        name = info.module_cls.__name__
        index[name] = {"file": f"{name}.pickle", "cases": len(cases), "dropped": dropped}
        (folder / index[name]["file"]).write_bytes(pickle.dumps(cases))
    (folder / "index.json").write_text(json.dumps(index), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
