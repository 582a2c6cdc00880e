# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records the samples of PyTorch's OpInfo database, and PyTorch's results for them. run.py starts this when its cache is empty.

    python record.py FOLDER

Writes one pickle for each operator, and index.json, which counts the calls that were recorded and those that were dropped.
"""
import collections
import functools
import json
import marshal
import pickle
import sys
import types
import warnings
from pathlib import Path

import numpy
import torch
from calls import MAIN_DTYPES, OTHER_DTYPES, Case, Code, Name, Partial, data_of, dtype_name, find, run
from canonical import canonical_form
from torch.testing._internal.common_methods_invocations import op_db

MOST_SAMPLES = {**dict.fromkeys(MAIN_DTYPES, 60), **dict.fromkeys(OTHER_DTYPES, 4)}  # more are thinned out evenly
FEW_SAMPLES = 3  # for aliases and out=, which share the function's implementation
MOST_ELEMENTS = 20_000
STORED_DTYPES = {*MAIN_DTYPES, *OTHER_DTYPES, "int16", "complex128"}
NAMESPACES = ("Tensor", "special", "linalg", "fft", "masked", "sparse", "signal.windows", "nn.functional", "")
PATHS = {id(each): f"{space}.{name}".lstrip(".") for space in NAMESPACES for name in dir(find(torch, space))
         if callable(each := getattr(find(torch, space), name, None))}


class Dropped(Exception):
    """A call that cannot be stored. The message is the reason."""


def unseeded(function, *args, **kwargs):
    """Stands in for OpInfo's wrapper_set_seed, which would hide that a call draws random numbers."""
    return function(*args, **kwargs)


def pack_function(function, *likely_paths):
    for path in likely_paths:
        try:
            if find(torch, path) is function:
                return Name(path)
        except AttributeError:
            pass
    if id(function) in PATHS:
        return Name(PATHS[id(function)])
    if isinstance(function, functools.partial):
        return Partial(pack(function.func), pack(function.args), pack(function.keywords))
    if isinstance(function, (torch._ops.OpOverload, torch._ops.OpOverloadPacket)):
        return Name(f"ops.{function}")
    if not isinstance(function, types.FunctionType) or not function.__module__.startswith(("torch.testing", "__main__")):
        raise Dropped("an argument that cannot be stored")
    function = unseeded if function.__name__ == "wrapper_set_seed" else function
    used = {name: pack(function.__globals__[name]) for name in function.__code__.co_names if name in function.__globals__}
    return Code(marshal.dumps(function.__code__), used, pack(function.__defaults__), pack(function.__kwdefaults__),
                [pack(cell.cell_contents) for cell in function.__closure__ or ()])


def pack(x):
    if isinstance(x, torch.Tensor):
        if x.layout != torch.strided or dtype_name(x.dtype) not in STORED_DTYPES:
            raise Dropped("a sparse tensor, or a dtype that is not stored")
        if x.numel() > MOST_ELEMENTS:
            raise Dropped(f"more than {MOST_ELEMENTS} elements")
        return data_of(x)
    if isinstance(x, (torch.dtype, torch.memory_format, torch.layout)):
        return Name(dtype_name(x))
    if isinstance(x, torch.device):
        return str(x)
    if isinstance(x, types.ModuleType) and x.__name__.partition(".")[0] == "torch":
        return Name(x.__name__.partition(".")[2])
    if isinstance(x, dict):
        return {name: pack(each) for name, each in x.items()}
    if isinstance(x, (tuple, list)):
        return (list if isinstance(x, list) else tuple)(map(pack, x))
    if x is None or x is Ellipsis or isinstance(x, (int, float, complex, str, slice, range, numpy.ndarray, numpy.generic)):
        return x
    return pack_function(x)


def forms_of(op, sample, is_among_few):
    """Yield each way to call an operator: the form, the function, and the paths that the function probably has."""
    yield "function", op.op, op.name, f"Tensor.{op.name}"
    if isinstance(sample.input, torch.Tensor):
        if op.method_variant is not None and op.method_variant is not op.op:
            yield "method", op.method_variant, f"Tensor.{op.name}"
        if op.inplace_variant is not None and not sample.broadcasts_input:
            yield "in-place", op.inplace_variant, f"Tensor.{op.name}_"
    if is_among_few:
        for alias in op.aliases:
            yield "alias", alias.op, alias.name.removeprefix("torch.")
        if op.supports_out:
            yield "out", op.op, op.name


def record_case(op, dtype, sample, form, function):
    state = torch.get_rng_state()
    try:
        expected = run(torch, form, function, sample, canonical_form(op.name))
    except Exception as error:
        raise Dropped("PyTorch rejects the call" if form != "function" else "PyTorch rejects the sample") from error
    if any(getattr(each, "array", numpy.empty(0)).size > 4 * MOST_ELEMENTS for each in expected.values):
        raise Dropped(f"more than {MOST_ELEMENTS} elements")
    return Case(form, dtype, function, sample, expected, is_random=not torch.equal(state, torch.get_rng_state()))


def record(op):
    """Return the cases of an operator, and the number of dropped calls for each reason."""
    cases, dropped = [], collections.Counter()
    for name, most in MOST_SAMPLES.items():
        dtype = getattr(torch, name)
        if dtype not in op.supported_dtypes("cpu"):
            continue
        has_gradient = name in ("float32", "float64", "complex64") and op.supports_autograd and dtype in op.supported_backward_dtypes("cpu")
        torch.manual_seed(0)
        samples = list(op.sample_inputs("cpu", dtype, requires_grad=has_gradient))
        for number, sample in enumerate(samples[::-(-len(samples) // most) or 1]):
            stored = None
            for form, function, *paths in forms_of(op, sample, name == "float32" and number < FEW_SAMPLES):
                try:
                    stored = stored or pack(((sample.input, *sample.args), sample.kwargs))
                    cases.append(record_case(op, name, stored, form, pack_function(function, *paths)))
                except Dropped as reason:
                    dropped[str(reason)] += 1
    return cases, dropped


def main(folder):
    warnings.simplefilter("ignore")
    torch.set_num_threads(1)
    index = {}
    for op in op_db:
        if op.name.startswith(("_", "torch.")) and not op.name.endswith("__"):  # private
            continue
        label = op.name + (f":{op.variant_test_name}" if op.variant_test_name else "")
        cases, dropped = record(op)
        index[label] = {"file": f"{len(index)}.pickle", "cases": len(cases), "dropped": dropped}
        (folder / index[label]["file"]).write_bytes(pickle.dumps(cases))
    (folder / "index.json").write_text(json.dumps(index), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
