# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measuring which plans are fastest on this machine; docs/tuning/autotuner.md has the method."""
from __future__ import annotations

import os
import sys
import time
import warnings
import zlib

from . import _engine

__all__ = ["Gain", "Tuning", "tune"]

TYPE_CHECKING = False  # typing's own would have it imported
if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import Any, Literal, NamedTuple, NoReturn

    class Gain(NamedTuple):
        kind: str
        dtype: str
        rows: int
        cols: int
        k: int
        threads: int
        verdict: str
        kernel_before: str
        kernel_after: str
        before_ns: float
        after_ns: float
        speedup: float
        low: float
        high: float

    class _Summary(NamedTuple):
        out: str
        entries: int
        cells: int
        coarse: int
        changed: int
        wrong: int
        gain: float
        seconds: float
        finished: bool
        installed: bool

else:
    from collections import namedtuple

    Gain = namedtuple("Gain", "kind dtype rows cols k threads verdict kernel_before kernel_after before_ns after_ns speedup low high")
    Gain.__doc__ = """The time per call of one request, before tuning (with the current rules and table) and after.

    verdict: "faster"; "default" or "current" if that plan stays; "unclear" if the gain could be noise, or time ran out.
    speedup: before_ns / after_ns. low, high: its 99% confidence interval.
    """
    _Summary = namedtuple("Tuning", "out entries cells coarse changed wrong gain seconds finished installed")


class Tuning(_Summary):
    """What tune() answers.

    out, entries: the table, and its entries. cells, coarse: what was measured, and what the coarse grid has. changed: cells
    where another plan was faster than the fallback, the engine's without rules and table; gain: the factor over all cells.
    wrong: candidates whose answer was not the fallback's; none is in the table. finished: nothing finer is left to measure.

    Three more attributes are not part of the tuple. gains: a Gain for each row of the closing table. rejected: a message for each plan
    that was wrong, or led a race but was not confirmed or kept for the measured shape only, with the reason. report: both as text.
    """

    __module__ = "spiraltorch"
    gains: tuple[Gain, ...] = ()
    rejected: tuple[str, ...] = ()
    report: str = ""


# The defaults of tune(). They are compared by identity, because data changes the ones that the caller did not pass.
_KINDS: Sequence[Literal["topk", "midk", "bottomk", "fft", "matmul"]] = ("topk", "midk", "bottomk")
_DTYPES = ("float32", "float64", "float16", "uint8")
_BUDGET = 600.0

_DATA_BUDGET = 4.0
_OTHER_NAMES = {"dim": "; pass axis", "largest": '; pass kinds=["topk"] for the largest elements, or kinds=["bottomk"] for the smallest'}
_SHOWN_CELLS = 10
_FINISHED = "finished "  # starts the signature of a checkpoint with nothing left to measure, which any other run may replace
KEEP_SECONDS = 20


class Bar:
    """One line on standard error, where that is a terminal: how far it is, and what was measured last."""

    def __init__(self, wanted: bool | None, what: str = "tuning") -> None:
        # A program without a console has no standard error.
        self.shown = sys.stderr is not None and (sys.stderr.isatty() if wanted is None else bool(wanted))
        self.drawn = 0.0
        self.what = what

    def draw(self, part: float, text: str) -> None:
        now = time.monotonic()
        if not self.shown or now - self.drawn < 0.1:
            return
        self.drawn = now
        full = int(30 * min(part, 1))
        print(f"\r{self.what} {100 * min(part, 1):3.0f}% [{'#' * full}{'.' * (30 - full)}] {text[:35]}\033[K", end="", file=sys.stderr, flush=True)

    def hide(self) -> None:
        if self.shown and self.drawn:
            print("\r\033[K", end="", file=sys.stderr, flush=True)


class _BudgetSpent(Exception):
    """Abandons the cell that is being measured."""


def tune(shapes: Sequence[Sequence[int]] | None = None, k: Sequence[int] | int | None = None, *,
         kinds: Sequence[Literal["topk", "midk", "bottomk", "fft", "matmul"]] = _KINDS,
         dtypes: Sequence[str] = _DTYPES, threads: Sequence[int] | None = None,
         device: str | None = "auto", budget: float = _BUDGET, out: str | os.PathLike[str] | None = None, install: bool = False,
         resume: bool = False, seed: int = 1, progress: bool | None = None, replace: bool = False,
         data: Any = None, axis: int | None = None, verbose: bool | None = None, sorted: bool = True, lengths: Any = None,
         **unknown: NoReturn) -> Tuning:
    """Measures which plans are fastest here, and writes a table that says so.

    data: an array or tensor to measure on, along `axis` (the last by default), instead of generated data. It needs k, and replaces
        shapes and dtypes. The defaults then are "topk", its own GPU or the current number of threads, and a budget of 4 seconds. An
        installed result applies to all data of that shape, so a plan that is much slower on other data is rejected. The result also
        applies to nearby shapes, unless the plan is much slower there.
    sorted, lengths: as in topk; lengths need data. The result applies only to such calls.
    shapes: pairs of rows and columns; k: how many are kept of a row, a number or a list; None is a grid that begins coarse, and grows
        finer where neighbours chose differently. kinds, dtypes: what is measured (a result applies only to its own dtype).
        "fft" measures transforms of rows lines of cols complex numbers, whose parts are float32 or float64; k is not read for them.
        "matmul" measures the float32 product of a rows x k and a k x cols tensor, and needs a GPU as the device.
    threads: of one call; None is 1 and all, and on a GPU they do not matter. budget: seconds.
    out: the table's file, which is replaced. None merges into ./tuner.json, and raises ValueError before measuring if that is no
        table, or has fields that merging would drop.
    install=True: contexts choose by what was found from now on, those of this process included, and by what earlier calls found;
        with replace=True by this call's findings alone. resume=True: goes on from what an earlier call kept beside out, with the
        same lists, device and kernels; it does not work with data.
    progress: True or False; None shows a bar on a terminal.
    verbose: whether to print the times before and after tuning. None prints them if data is given, or on a terminal.

    Returns a Tuning. Ctrl-C raises KeyboardInterrupt, and what was measured is kept for resume. ValueError and TypeError name
    the argument; Error: the device, a file, or nothing could be measured. Measure on a quiet machine.

    >>> import os, spiraltorch, tempfile
    >>> folder = tempfile.mkdtemp()
    >>> found = spiraltorch.tune([(4, 512)], [8], kinds=["topk"], dtypes=["float32"], threads=[1], budget=5,
    ...                          out=os.path.join(folder, "tuner.json"))
    >>> found.cells, found.wrong, os.path.exists(found.out)
    (1, 0, True)
    """
    start = kept = time.monotonic()
    for name in unknown:
        raise TypeError(f"tune() got an unexpected keyword argument {name!r}{_OTHER_NAMES.get(name, '')}")
    k = _as_list(k)
    _check_lists(k=k, kinds=kinds, dtypes=dtypes, threads=threads)
    matrix, is_moved = None, False
    for_tensors = isinstance(data, _engine.Value) and data._device is not None
    if not sorted and ("fft" in kinds or "matmul" in kinds):
        raise ValueError("sorted: applies only to selections; leave it out, or tune fft and matmul in another call")
    if data is not None:
        _check_with_data(shapes, k, kinds, dtypes, resume)
        data, own_device, own_dtype = _on_host(_as_ranked(data, lengths) if for_tensors else data, "data")
        if own_device is not None and device not in (None, "auto", own_device, own_device.removesuffix(":0")):
            raise ValueError(f"device: is {device!r}, but data is on {own_device}; leave device out, or pass a copy on the host")
        device = own_device or device
        matrix, dtype, is_moved = _as_matrix(data, -1 if axis is None else axis)
        dtype = own_dtype or dtype
        lengths = None if lengths is None else _as_lengths(lengths, *matrix.shape)
        if k is not None and max(k) > matrix.shape[1]:
            raise ValueError(f"k: {max(k)} is more than the {matrix.shape[1]} elements along the axis of data")
        shapes, dtypes = [matrix.shape], [dtype]
        kinds = ["topk"] if kinds is _KINDS else kinds
        budget = _DATA_BUDGET if budget is _BUDGET else budget
        if threads is None and _engine.Survey(["topk"], dtypes, None, shapes, [1], device, 1.0, seed).device[0] == "cpu":
            threads = [_engine.get_num_threads()]
    elif axis is not None or lengths is not None:
        name = "lengths" if axis is None else "axis"
        raise ValueError(f"{name}: needs data; pass an array, or leave {name} out")
    budget = float(budget)
    if not budget > 0:
        raise ValueError("budget: give seconds above 0")
    if install:
        _engine.check_install(replace)
    elif replace:
        warnings.warn("replace: has no effect without install=True; pass that too, or leave replace out", stacklevel=2)
    survey = _engine.Survey(list(kinds), list(dtypes), None if threads is None else list(threads),
                            None if shapes is None else list(shapes), None if k is None else list(k), device, budget, seed,
                            matrix is not None, for_tensors)
    if matrix is not None:
        survey.set_data(matrix, dtypes[0], *matrix.shape)
    survey.set_form(sorted, lengths)
    lists = repr((kinds, dtypes, threads, shapes, k)).replace("\n", " ") + " unsorted" * (not sorted)
    signature = "|".join([_engine.__version__, *survey.device, lists]).replace("\n", " ")
    table = "tuner.json" if out is None else os.fspath(out)
    if out is None and (obstacle := survey.merge_obstacle(table)):
        raise ValueError(f"out: is None, so results are merged into {table}, but {obstacle}; pass a file as out, which is replaced")
    state = _state_beside(table, survey.device[-1], lists, resume)
    if resume:
        survey.load(state, _FINISHED * _is_finished(_heading(state)) + signature)
    resumed = survey.counts()["cells"]

    def keep(finished: bool = False) -> None:
        if matrix is None:
            survey.save(state, _FINISHED * finished + signature)

    def check_budget() -> None:
        if time.monotonic() - start >= budget:
            raise _BudgetSpent

    bar = Bar(progress)
    finished = False
    check = None  # no cell is abandoned until one has been timed, so that every call makes progress
    try:
        while not finished and (matrix is not None or time.monotonic() - start < budget):  # data gets every k
            cell = survey.step(check)
            finished = cell is None
            if cell is not None:
                if matrix is None and cell["n"] > 0:
                    check = check_budget
                name = "{kind} {dtype} {rows}x{cols}" + " k {k}" * (cell["k"] > 0)  # a transform has no k
                bar.draw(_part(survey, start, budget, shapes, k), name.format(**cell))
            if time.monotonic() - kept > KEEP_SECONDS:
                kept = time.monotonic()
                keep()
    except _BudgetSpent:
        pass
    except KeyboardInterrupt:
        if survey.counts()["cells"] > 0 or not os.path.exists(state):
            keep()
        raise
    finally:
        bar.hide()
    found = survey.counts()
    if found["cells"] == 0:
        raise _nothing_measured(survey.rejected)
    try:
        entries = survey.merge(table) if out is None else survey.table(table)
    finally:
        keep(finished)
    gains, report = survey.gains(_SHOWN_CELLS if matrix is None else found["cells"])
    installed = bool(install) and found["wrong"] == 0
    if installed:
        survey.install(replace)
        _engine.reload()
    result = Tuning(out=table, entries=entries, seconds=time.monotonic() - start, finished=finished, installed=installed, **found)
    notes = []
    if finished and resumed == result.cells:
        notes.append("nothing is left to measure: the run that resume=True continues had finished")
    if matrix is not None:
        notes += ["the times are for a copy of data in which that axis is contiguous"] * is_moved
        notes.append(f"{'' if installed else 'install=True makes calls use the winner; '}an installed entry applies to all data of this "
                     "shape with this dtype, if its rows are contiguous; a faster plan also applies to nearby shapes, unless it is slow "
                     "there")
    result.rejected = survey.rejected
    notes += [f"rejected {message}" for message in result.rejected[:_SHOWN_CELLS]]
    if len(result.rejected) > _SHOWN_CELLS:
        notes.append(f"and {len(result.rejected) - _SHOWN_CELLS} more, which the attribute rejected lists")
    notes += [f"{message} than budget={budget:g}" for message in survey.untried]
    result.gains = tuple(Gain(*gain) for gain in gains)
    if len(gains) < result.cells:
        shown = f"{len(gains)} of {result.cells} grid points"
        has_gain = any(gain.verdict == "faster" for gain in result.gains)
        notes.append(f"the {shown} with the largest gains:" if has_gain else f"{shown}, none with a clear gain:")
    overrides = _overrides(survey.overridden(device), result.cells) if installed else ""
    result.report = "\n".join([*notes, report.rstrip(), overrides]).rstrip()
    if verbose or (verbose is None and (matrix is not None or (sys.stdout is not None and sys.stdout.isatty()))):
        print(result.report)
    elif overrides:
        warnings.warn(overrides, stacklevel=2)
    return result


def _overrides(plans: list[dict[str, Any]], cells: int) -> str:
    """Return a sentence that names the rules behind plans that replace installed winners, or "" if there are none."""
    import json

    if not plans:
        return ""
    sources = [source for plan in plans for source in json.loads(plan["json"])["sources"] if source["name"] == plan["source"]]
    rules = dict.fromkeys(rule for source in sources for rule in source["rules"])
    where = f" at {len(plans)} of {cells} grid points" * (cells > 1)
    return (f"calls do not get the installed result{where}, because rules override it: {', '.join(rules) or 'see explain()'}; "
            "remove them, narrow their conditions, or lower their weights")


def _as_list(k: Any) -> Sequence[int] | None:
    return [k] if hasattr(k, "__index__") and getattr(k, "ndim", 0) == 0 else k


def _check_lists(**lists: object) -> None:
    for name, value in lists.items():
        if isinstance(value, str):
            raise ValueError(f"{name}: expected a list, such as {name}=[{value!r}]")
        if value is not None and not hasattr(value, "__iter__"):
            raise TypeError(f"{name}: expected a list, such as {name}=[{value!r}]")


def _check_with_data(shapes: object, k: Sequence[int] | None, kinds: Sequence[str], dtypes: Sequence[str], resume: bool) -> None:
    for name, is_given in (("shapes", shapes is not None), ("dtypes", dtypes is not _DTYPES), ("resume", resume)):
        if is_given:
            raise ValueError(f"{name}: cannot be combined with data; leave one of them out")
    for kind, name in (("fft", "an FFT"), ("matmul", "matmul")):
        if kind in kinds:
            raise ValueError(f"kinds: the time of {name} does not depend on the data; pass shapes instead")
    if k is None or not hasattr(k, "__len__") or len(k) == 0:
        raise ValueError("k: with data, give how many elements to select per row, such as k=8")


def _as_ranked(tensor: Any, lengths: Any) -> Any:
    """Return one of SpiralTorch's own GPU tensors in the dtype in which its GPU ranks it."""
    if lengths is not None or tensor._kind == "float64":
        cause = "data: a GPU tensor of float64" if lengths is None else "lengths: a GPU tensor with lengths"
        raise ValueError(f"{cause} is ranked on the CPU, so tuning the GPU would not apply; pass data.cpu()")
    return tensor.int() if tensor._kind in ("int8", "uint8", "int16", "uint16") else tensor


def _tensor_on_host(x: Any) -> tuple[Any, str | None, str | None]:
    if x._device is None:
        return x, None, None
    copy = x.detach().cpu()
    if x._kind != "bfloat16":
        return copy, x._device, None
    return (copy.numpy().view("uint32") >> 16).astype("uint16"), x._device, "bfloat16"  # numpy() has widened it to float32


def _on_host(x: Any, name: str) -> tuple[Any, str | None, str | None]:
    """Return a host copy of x if it is on a GPU, the id of that GPU, and the dtype if the copy has another. The tuner uploads it again."""
    from ._gpu import views

    if isinstance(x, _engine.Value):
        return _tensor_on_host(x)
    if not views._is_on_gpu(x):
        return x, None, None
    copy, seen = views._download(x, name)
    return copy, seen.device, seen.dtype


def _as_lengths(given: Any, rows: int, cols: int) -> Any:
    import numpy

    copy, device, _ = _on_host(given, "lengths")
    lengths = numpy.asarray(copy).ravel()
    if lengths.dtype.kind not in "iu":
        raise TypeError(f"lengths: has dtype {lengths.dtype}; pass integers")
    if lengths.size != rows:
        raise ValueError(f"lengths: has {lengths.size} elements; give one for each of the {rows} rows of data")
    lengths = lengths.astype("int64")
    return lengths if device is None else lengths.clip(0, cols)  # as a call does with lengths on a GPU


def _as_matrix(data: Any, axis: int) -> tuple[Any, str, bool]:
    """Return data as a NumPy matrix of contiguous rows along axis, the name of its dtype, and whether that took a copy."""
    import numpy

    if isinstance(data, (str, os.PathLike)):
        raise TypeError(f"data: expected an array, not a path; pass numpy.load({os.fspath(data)!r})")
    if isinstance(data, numpy.ma.MaskedArray):
        raise TypeError("data: masked arrays are not supported; pass data.filled(value)")
    if getattr(data, "requires_grad", False) is True:
        data = data.detach()
    is_bfloat16 = str(getattr(data, "dtype", "")) == "torch.bfloat16"  # NumPy has no such dtype, so its bits are passed
    array = numpy.asarray(data.view(sys.modules["torch"].int16) if is_bfloat16 else data)
    if array.ndim == 0 or array.size == 0:
        raise ValueError(f"data: has shape {array.shape}; it needs at least one axis and one element")
    if not -array.ndim <= axis < array.ndim:
        raise ValueError(f"axis: {axis} is out of range for data of {array.ndim} axes")
    dtype = "bfloat16" if is_bfloat16 else array.dtype.name
    if array.dtype.kind not in "fiu" and dtype != "bfloat16":
        raise TypeError(f"data: has dtype {dtype}; pass floats or integers")
    moved = numpy.moveaxis(array, axis, -1)
    matrix = numpy.require(moved, moved.dtype.newbyteorder("="), ["C", "A"]).reshape(-1, moved.shape[-1])
    return matrix.view("uint16") if dtype == "bfloat16" else matrix, dtype, not moved.flags.c_contiguous


def _heading(state: str) -> str:
    """Return the first line of a checkpoint, which ends with its signature, or "" if there is none."""
    try:
        with open(state, encoding="utf-8", errors="replace") as file:
            return file.readline().rstrip("\n")
    except OSError:
        return ""


def _is_finished(heading: str) -> bool:
    return _FINISHED in heading.partition("|")[0]


def _state_beside(table: str, kernels: str, lists: str, resume: bool) -> str:
    """table + ".state"; or, where a run over other lists that can go on has that, one with the hash of these lists in its name."""
    state = table + ".state"
    aside = f"{table}.{zlib.crc32(lists.encode()):08x}.state"
    first = _heading(state)
    others = f" {_engine.__version__}|" in first and f"|{kernels}|" in first and not _is_finished(first)
    return aside if not first.endswith("|" + lists) and (os.path.exists(aside) or (others and not resume)) else state


def _nothing_measured(rejected: Sequence[str]) -> _engine.Error:
    cause = f"({rejected[0]})" if rejected else "in this budget"
    message = f"nothing could be measured {cause}; no table was written"
    error = _engine.Error(f"ST_E_STATE: {message}")
    error.status, error.message = "ST_E_STATE", message
    return error


def _part(survey: _engine.Survey, start: float, budget: float, shapes: Sequence[Sequence[int]] | None,
          k: Sequence[int] | None) -> float:
    """How much is done: of the budget, or of the cells where their number is known."""
    part = (time.monotonic() - start) / budget
    if shapes is not None and k is not None:
        counts = survey.counts()
        part = max(part, counts["cells"] / max(counts["coarse"], 1))
    return part
