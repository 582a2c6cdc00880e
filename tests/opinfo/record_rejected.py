# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records the variants of OpInfo's and ModuleInfo's samples that PyTorch rejects. run_rejected.py starts this when its cache is empty.

    python record_rejected.py FOLDER

Writes one pickle for each operator and module, and index.json, which names the files and says which of them are incomplete.
A bad argument can crash PyTorch or corrupt its heap, so each operator gets its own process.
"""
import json
import multiprocessing
import pickle
import resource
import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import record
import record_modules
import torch
from calls import Data, Name
from module_calls import Instance
from rejected_calls import SEED, Arrays, Rejected, results_of
from torch.testing._internal.common_methods_invocations import op_db
from torch.testing._internal.common_modules import module_db
from variants import Variant, arguments_of, variants_of

Call = tuple[str, Any, Variant]  # the form, the function and its arguments

MOST_SAMPLES, MOST_MODULE_SAMPLES, MOST_ELEMENTS = 5, 3, 3000
MOST_BYTES, MOST_CPU_SECONDS = 2 << 30, 60  # for each operator, since a bad size can exhaust either


def stored(pack: Callable[[Any], Any], samples: Iterable[Any]) -> Iterator[Any]:
    for sample in samples:
        try:
            yield pack(sample)
        except (record.Dropped, ValueError, NotImplementedError):  # the last two: more than 64 axes, and meta tensors
            continue


def thinned(samples: Iterable[Any]) -> list[Any]:
    """Return a few small samples, evenly spread. Those without empty tensors, and with more than scalars, are preferred."""
    small, preferred = [], []
    for sample in samples:
        sizes = [each.array.size for _, each in arguments_of(sample) if isinstance(each, Data)] or [2]
        if max(sizes) <= MOST_ELEMENTS:
            small.append(sample)
            if min(sizes) > 0 and max(sizes) > 1:
                preferred.append(sample)

    chosen = preferred or small
    return chosen[::-(-len(chosen) // MOST_SAMPLES) or 1]


def calls_of_operator(op: Any) -> Iterator[Call]:
    def pack(sample: Any) -> Any:
        return record.pack(((sample.input, *sample.args), sample.kwargs))

    function = record.pack_function(op.op, op.name, f"Tensor.{op.name}")
    dtypes = [each for each in (torch.float32, torch.int64, torch.complex64) if each in op.supported_dtypes("cpu")]
    for number, sample in enumerate(thinned(stored(pack, op.sample_inputs("cpu", dtypes[0]) if dtypes else ()))):
        for variant in variants_of(sample):
            yield "function", function, variant
            if number == 0 and op.inplace_variant is not None:
                yield "in-place", Name(f"Tensor.{op.name}_"), variant

    errors = op.error_inputs("cpu") if op.error_inputs_func else ()
    for sample in stored(pack, (each.sample_input for each in errors)):
        yield "function", function, Variant("error input", "", sample, None)


def calls_of_module(info: Any) -> Iterator[Call]:
    def pack(given: Any) -> Any:
        constructor, forward = given.constructor_input, given.forward_input
        module = Instance(f"nn.{info.module_cls.__name__}", record_modules.pack(constructor.args), record_modules.pack(constructor.kwargs))
        return module, record_modules.pack((forward.args, forward.kwargs)) if forward else None

    options = {"device": "cpu", "dtype": torch.float32, "requires_grad": False, "training": True}
    for sample in thinned(stored(pack, info.module_inputs_func(info, **options)))[:MOST_MODULE_SAMPLES]:
        for variant in variants_of(sample):
            yield "module", None, variant

    errors = info.module_error_inputs_func(info, **options) if info.module_error_inputs_func else ()
    for sample in stored(pack, (each.module_error_input for each in errors)):
        yield "module", None, Variant("error input", "", sample, None)


def rejected(name: str, form: str, function: Any, variant: Variant) -> Rejected | None:
    """Return the case of a call, or None if PyTorch accepts it."""
    def outcome(sample: Any) -> Arrays | str:
        try:
            return results_of(torch, name, form, function, sample)
        except Exception as error:
            return f"{type(error).__name__}: {error}"[:160]

    error = outcome(variant.sample)
    if not isinstance(error, str):
        return None

    case = Rejected(form, function, variant.kind, variant.change, variant.sample, error, None, False)
    expected = outcome(variant.reference) if variant.reference else "no reference"
    if isinstance(expected, str):
        return case
    is_random = not torch.equal(torch.get_rng_state(), torch.Generator().manual_seed(SEED).get_state())
    return case._replace(expected=expected, is_random=is_random)


def record_entry(name: str, calls: Iterator[Call], path: Path) -> None:
    """Write the cases of one operator. Those with a reference are written first, because the others may end the process."""
    resource.setrlimit(resource.RLIMIT_DATA, (MOST_BYTES, MOST_BYTES))
    resource.setrlimit(resource.RLIMIT_CPU, (MOST_CPU_SECONDS, MOST_CPU_SECONDS))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    torch.manual_seed(SEED)

    cases, postponed = [], []
    for call in calls:
        if call[2].reference is None:
            postponed.append(call)
        else:
            cases.append(rejected(name, *call))
    path.write_bytes(pickle.dumps(list(filter(None, cases))))

    cases += [rejected(name, *call) for call in postponed]
    path.write_bytes(pickle.dumps(list(filter(None, cases))))


def main(folder: Path) -> None:
    warnings.simplefilter("ignore")
    torch.set_num_threads(1)
    torch.nn.Module.__new__ = record_modules.remember_arguments
    names = {each.partition(":")[0] for each in Path(__file__).with_name("passing.txt").read_text(encoding="utf-8").split()}
    entries = {f"{op.name}:{op.variant_test_name}".rstrip(":"): calls_of_operator(op) for op in op_db if op.name in names}
    entries |= {f"nn.{info.module_cls.__name__}": calls_of_module(info) for info in module_db}

    index = {}
    for label, calls in entries.items():
        path = folder / f"{label}.pickle"
        path.write_bytes(pickle.dumps([]))
        child = multiprocessing.get_context("fork").Process(target=record_entry, args=(label.partition(":")[0], calls, path))
        child.start()
        child.join()
        index[label] = {"file": path.name, "is_complete": child.exitcode == 0}
    (folder / "index.json").write_text(json.dumps(index), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
