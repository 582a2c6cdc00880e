# SPDX-License-Identifier: AGPL-3.0-or-later
"""The report of spiraltorch.explain: why a topk call takes as long as it does. Only planning.explain imports this module."""
from __future__ import annotations

import json
import re
import textwrap

from .. import _engine
from .._inputs.table_defaults import LEFT_OUT, SELECTION

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

_LABEL, _COLUMNS = 13, 130  # as plan() prints
_WORTH = 1.25  # the smallest speedup to report: the cost model is not more accurate than this
_MUCH = 1 << 15  # elements per call above which the call overhead is negligible
_FEW = 1000  # elements per call below which the overhead dominates
_SAY_FEW = ("Each call has about a microsecond of overhead, on top of the predicted time. "
            "If many arrays are as short as this, stack them as the rows of one array, and call once.")
_VIEW_NS = 20_000.0  # about what a column of pandas takes to give a call its memory


def explanation(x: Any, k: int, dim: int | None, largest: bool, sorted: bool, nan: Any, lengths: Any, device: str | None,
                axis: Any, run: bool) -> dict[str, Any]:
    """Return the fields of the Plan for a topk call with these arguments."""
    if getattr(x, "requires_grad", False) is True:
        x = x.detach()
    x, nan = _engine.apply_defaults(x, SELECTION, dim is axis is LEFT_OUT, nan)
    if dim is LEFT_OUT:
        dim = -1 if axis is ... else axis
    found, facts = _engine.explain(x, k, dim, largest, sorted, nan, lengths, None if device == "auto" else device, axis)
    whole = json.loads(found["json"])
    found["predicted_ns"] *= facts["rows"] / max(facts["rows_in_call"], 1)
    if found["device"] == "cpu":
        _wait_for_memory(found, facts, whole["threads"])
    else:
        found["predicted_ns"] += facts["copy_ns"]
    has_cpu_lengths = lengths is not None and found["device"] == "cpu"
    facts["unbatched_ns"] = facts["unbatched_ns"] / whole["threads"] if has_cpu_lengths else 0
    found["predicted_ns"] = max(found["predicted_ns"], facts["unbatched_ns"])
    if found["device"] == "cpu" and 0 < facts["rows"] * facts["cols"] <= _FEW:
        found["advice"] = [_SAY_FEW]
    else:
        found["advice"] = [*_say_layout(x, dim, found, facts), *_say_options(found, facts, nan)]
    if isinstance(x, _engine.Value) and x._device is not None and not facts.get("is_gpu_tensor"):
        found["advice"].insert(0, f"{x._device} does not select with this dtype or these options: each call downloads x, which the "
                                  "predicted time does not include.")
    if found["predicted_ns"] < _VIEW_NS and hasattr(type(x), "to_numpy") and type(getattr(x, "dtype", None)).__module__.startswith("numpy"):
        found["advice"].append("Accessing the memory of x takes longer than ranking it. For several calls, give x.to_numpy().")
    whole |= {name: facts[name] for name in ("rows", "copy_ns", "read_ns")} | {name: found[name] for name in ("predicted_ns", "advice")}
    if run:
        found["trace"] = whole["trace"] = _engine.trace(
            lambda: _engine.topk(x, k, dim, largest, sorted, nan=nan, lengths=lengths, device=device))
    found["json"] = json.dumps(whole)
    found["text"] = "\n".join(_lines(found, facts, whole))
    return found


def _wait_for_memory(found: dict[str, Any], facts: dict[str, Any], threads: int) -> None:
    """Raise the predictions to the memory-bandwidth limit. The cost model assumes that the data is in cache."""
    least = facts["read_ns"] / threads
    found["predicted_ns"] = max(found["predicted_ns"], least)
    for name, share in (("whole_ns", 1.0), ("half_ns", 1.0 if facts["half"] == facts["dtype"] else 0.5)):
        facts[name] = max(facts[name], share * least)


def _scaled(number: float, step: int, *units: str) -> str:
    at = 0
    while number >= step and at < len(units) - 1:
        number /= step
        at += 1
    return f"{number:.{at and 1}f}".removesuffix(".0") + " " + units[at]


def _time(ns: float) -> str:
    return _scaled(ns, 1000, "ns", "us", "ms", "s")


def _copy_of(x: Any, dim: int | None) -> str:
    """Return the expression that makes the rows of x contiguous, in x's library. dim is None if rows are along the last axis."""
    library = type(x).__module__.partition(".")[0]
    if library == "torch" or isinstance(x, _engine.Value):
        return "x.contiguous()" if dim is None else f"x.movedim({dim}, -1).contiguous()"
    name = "cupy" if library == "cupy" else "numpy"
    if dim is None:
        return f"{name}.ascontiguousarray(x)"
    array = "x" if library == name else "numpy.asarray(x)"  # frames of pandas have a transpose() of their own, which moveaxis() calls
    return f"{name}.ascontiguousarray({name}.moveaxis({array}, {dim}, -1))"


def _say_stride(device: str, kernel: str, facts: dict[str, Any]) -> str:
    """Describe how rows with non-contiguous elements are read."""
    if facts.get("is_gpu_tensor"):
        return "The device first copies long rows, and reads short ones in place."
    if "is_copied" not in facts:
        return "The device loads each one separately, which wastes memory bandwidth."
    if device != "cpu":
        return "They are gathered one by one before the transfer to the device."
    if kernel.endswith("/blocks"):
        return "The kernel reads neighboring rows together, in place. Contiguous rows are usually a little faster."
    if facts["copy_ns"] == 0:
        return "They are too long to copy, and are read one by one, which takes longer than predicted."
    return f"The fast kernels need contiguous rows, so each thread copies a few at a time: {_time(facts['copy_ns'])} of the predicted time."


def _say_layout(x: Any, dim: int | None, found: dict[str, Any], facts: dict[str, Any]) -> Iterator[str]:
    """Describe the cost of the axis and strides, and suggest the copy that avoids it."""
    causes = []
    dims = len(getattr(x, "shape", (0,)))
    is_last = dim is None or dim % dims == dims - 1
    if facts.get("is_copied"):
        causes.append("x is flattened in C order, but is not contiguous: each call copies it first." if dim is None else
                      "The elements of x are not aligned, as in a field of a record: each call copies them first.")
    if facts.get("is_staged"):
        causes.append("The rows have no common stride: the device first copies x, which the predicted time does not include.")
    takes_any_stride = "/argmax" in found["kernel"]
    if facts["cols"] > 1 and facts["rows"] > 0 and facts["stride"] != facts["size"] and not takes_any_stride:
        why = "as x is a view with steps, or with its axes swapped" if is_last else f"as dim {dim} is not the last"
        how = "backwards" if facts["stride"] == -facts["size"] else f"{abs(facts['stride'])} bytes apart"
        causes.append(f"The elements of a row lie {how}, {why}. {_say_stride(found['device'], found['kernel'], facts)}")
    if facts["rows_in_call"] < facts["rows"] and facts["rows_in_call"] * facts["cols"] < _MUCH:
        causes.append(f"The rows have no common stride: {facts['rows'] // facts['rows_in_call']} calls of the engine rank "
                      f"{facts['rows_in_call']} each.")
    if causes:
        copy = _copy_of(x, None if is_last else dim)
        causes.append(f"For several calls, rank a copy{'' if is_last else ' along its last axis'}: {copy}.")
        yield " ".join(causes)


def _say_options(found: dict[str, Any], facts: dict[str, Any], nan: str) -> Iterator[str]:
    """Describe the cost of the dtype and the keyword arguments."""
    whole = facts["whole_ns"]
    if whole > _WORTH * facts["half_ns"] > 0:
        yield (f"Elements of {facts['dtype']} take twice the memory of {facts['half']}, and sorting them takes longer. If "
               f"{facts['half']} is sufficient, ranking is predicted to take {_time(facts['half_ns'])} instead of {_time(whole)}.")
    if facts["unbatched_ns"] > _WORTH * whole > 0:
        yield ("With lengths, rows are ranked one by one. If all rows are full length, omit them: kernels that rank many at once are "
               f"predicted to take {_time(whole)} instead of {_time(facts['unbatched_ns'])}.")
    if nan == "error" and "float" in facts["dtype"]:
        yield "nan='error' looks for NaN first, which reads all of x once more."
    if found["device"] != "cpu" and "is_copied" in facts:
        yield f"x is in host memory: each call copies it to {found['device']}, which the predicted time does not include."


def _say_trace(trace: dict[str, Any], device: str) -> str:
    if trace["kernel"] is None and device != "cpu":
        return f"on {device}, without a planned kernel"
    if trace["kernel"] is None:
        return "no planned CPU kernel: the result is empty, or x has chunks or nulls and is read as a stream"
    if trace["switched_rows"] == 0:
        return f"{trace['kernel']} throughout"
    share = "" if trace["rows"] == 1 else f" for {trace['switched_rows']} of {trace['rows']} rows"
    return f"{trace['kernel']}, then {trace['next_kernel']}{share}: {trace['reason']}"


def _lines(found: dict[str, Any], facts: dict[str, Any], whole: dict[str, Any]) -> Iterator[str]:
    """Yield the lines of the report: the kernel, the data, and advice."""
    device = next(line for line in found["text"].splitlines() if line.startswith("  device"))
    threads = "1 thread" if whole["threads"] == 1 else f"{whole['threads']} threads"
    yield f"{whole['kind']} of {facts['rows']} x {facts['cols']} {facts['dtype']}, k {whole['k']}, {threads}"
    yield device
    if "auto" in whole:
        yield f"  auto       {whole['auto']}"
    yield f"  kernel     {found['kernel']}, predicted {_time(found['predicted_ns'])}, source {found['source']}"
    size = facts["rows"] * facts["cols"] * facts["size"]
    reader = "one thread" if "is_copied" in facts else "the device"
    reading = f", which {reader} reads in {_time(facts['read_ns'])}" if facts["read_ns"] > 0 else ""
    yield f"  data       {_scaled(size, 1024, 'bytes', 'KiB', 'MiB', 'GiB')}{reading}"
    ran = [_say_trace(found["trace"], found["device"])] if "trace" in found else []
    for label, texts in (("ran", ran), ("note", whole["notes"]), ("advice", found["advice"] or ["none: x is read in place"])):
        for text in texts:
            for number, sentence in enumerate(re.split(r"(?<=\.) (?=[A-Z])", text)):
                first = f"  {label}" if number == 0 else ""
                yield from textwrap.wrap(sentence, _COLUMNS, initial_indent=first.ljust(_LABEL), subsequent_indent=" " * _LABEL)
