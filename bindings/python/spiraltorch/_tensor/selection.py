# SPDX-License-Identifier: AGPL-3.0-or-later
"""Differentiable selection: ``spiraltorch.topk`` and similar functions for Tensor inputs. Gradients flow to the selected elements."""
from __future__ import annotations

import itertools
import math
import operator
import typing

from .. import _engine
from .._core import units
from .._core.devices import is_own_device
from .._core.dtypes import dtype, float32, float64, numpy, real_array
from .._core.errors import ArgumentError
from .._core.grad_mode import tracks_grad
from .._core.untracked import untracked_array
from .._search.inputs import PRODUCT_TOLERANCE
from .fallback import map_tensors, on_host, to_device, with_retry
from .operators.primitives import real_only
from .operators.scatter import gather_or_zero
from .operators.sorting import as_torch_quantile_input, rankable
from .operators.table import write_out
from .ops import _LINEAR_TOPK, _ROWS, _cast, _run, _wrap
from .quantile import quantile_of, rows_of
from .tensor import Tensor

_Result = typing.TypeVar("_Result")
_HELD_BY_FLOAT32 = "bBhHef"  # NumPy's codes for integers of up to 16 bits, float16 and float32


def _array(x: Tensor) -> typing.Any:
    """Return the elements as an array that the selection engine can rank."""
    return real_only("x", on_host("selection", rankable(x))).numpy()


def _on_array(function: typing.Callable[..., _Result], x: Tensor, *args: object, **words: object) -> _Result:
    """Call one of the engine's functions for arrays, with the errors of a tensor operator."""
    try:
        return function(_array(x), *args, **words)
    except ValueError as error:
        raise (ArgumentError(*error.args) if type(error) is ValueError else error) from None


def _download(x: Tensor) -> Tensor:
    """Return a CPU copy of a GPU tensor that was passed to one of the engine's functions for arrays."""
    return typing.cast(Tensor, on_host("selection", x))


def _upload(result: typing.Any, x: Tensor) -> typing.Any:
    """Return a result of such a function on the GPU of its input."""
    return map_tensors(lambda each: to_device(each, x._device), result)


def _statistic(found: typing.Any, x: Tensor) -> Tensor:
    """Return the engine's result as a tensor. It has the dtype of x unless the statistic needed a wider one."""
    found = numpy.asarray(found)
    result = _wrap(found, x.dtype if x._kind != "bool" and found.dtype == x._kind.replace("bfloat16", "float32") else None)
    return result if x._device is None else result.to(x.device)


def _gpu_rows(x: Tensor, lo: typing.Any, hi: typing.Any, dim: typing.Any,
              words: typing.Mapping[str, typing.Any]) -> tuple[Tensor, int] | None:
    """Return the tensor and the axis from which its GPU selects ranks [lo, hi), or None if the call needs the host or is invalid."""
    if x._device is None or x.dtype.is_complex or words.get("lengths") is not None or not is_own_device(x, words.get("device")):
        return None
    if words.get("nan") not in (None, "greatest", "least", "last"):
        return None
    if dim is None:
        x, dim = x.reshape(-1), 0
    try:
        lo, hi, dim = operator.index(lo), operator.index(hi), operator.index(dim)
    except TypeError:
        return None
    return (x, dim) if -x.ndim <= dim < x.ndim and 0 <= lo <= hi <= x._shape[dim] else None


def _order_of(words: typing.Mapping[str, typing.Any]) -> tuple[bool, str]:
    """Return the options `sorted` and `nan`, or their defaults."""
    return words.get("sorted") is None or bool(words["sorted"]), words.get("nan") or "greatest"


def _select(x: Tensor, kind: str, descending: bool, axes: int, *, k: typing.Any = 0, lo: typing.Any = 0, hi: typing.Any = 0,
            dim: int | None = -1, out: typing.Any = None, **words: typing.Any) -> _engine.TopK[Tensor]:
    """Select the indices with the engine, then gather the values with gradient tracking."""
    if out is not None:
        selected = _select(x, kind, descending, axes, k=k, lo=lo, hi=hi, dim=dim, **words)
        if isinstance(out, (tuple, list)) and len(out) == 2 and (out[0] is None) != (out[1] is None):
            written = [None if target is None else write_out(target, each) for target, each in zip(out, selected, strict=True)]
            return typing.cast("_engine.TopK[Tensor]", _engine.TopK(*written))
        return typing.cast("_engine.TopK[Tensor]", write_out(out, selected))
    if not x._shape and not axes and dim in (0, -1):
        values, indices = _select(x.reshape(1), kind, descending, axes, k=k, lo=lo, hi=hi, **words)
        return _engine.TopK(values.squeeze(), indices.squeeze())
    x = rankable(x)
    end = hi if kind == "window" else k
    on_gpu = _gpu_rows(x, lo, end, dim, words) if axes in (0, x.ndim) else None
    if on_gpu is not None:
        return _engine.TopK(*_engine.select_along(*on_gpu, kind, k, lo, hi, descending and kind == "window", *_order_of(words)))
    if axes:
        select: typing.Any = {"topk": _engine.topk2d, "midk": _engine.midk2d, "bottomk": _engine.bottomk2d}[kind]
        found = _on_array(select, x, k, **words)
    elif kind == "window":
        found = _on_array(_engine.rank_window, x, lo, hi, dim, descending, **words)
    elif kind == "midk":
        found = _on_array(_engine.midk, x, k, dim, **words)
    else:
        found = _on_array(_engine.topk, x, k, dim, descending, **words)
    indices = _wrap(found.indices).to(x.device)
    values = gather_or_zero(x if dim is not None else x.reshape(-1), -1 if dim is None else dim, indices)
    if words.get("nan") == "omit" and x.is_floating_point():
        values = values.masked_fill(indices < 0, math.nan)
    return _engine.TopK(values, indices)


def _explain(x: Tensor, kind: str, descending: bool, axes: int, *, k: typing.Any, dim: typing.Any,
             **words: typing.Any) -> tuple[dict[str, typing.Any], dict[str, typing.Any]] | None:
    """Return the plan and the facts that ``spiraltorch.explain`` reports, or None unless a GPU selects from this tensor."""
    on_gpu = _gpu_rows(rankable(x), 0, k, dim, words) if x._device is not None and x._shape else None
    if on_gpu is None or x.dtype is float64:  # the operator itself falls back for float64
        return None
    x, dim = on_gpu
    cols, stride, size = x._shape[dim], x.stride(dim), x.element_size()
    others = [(x._shape[axis], x.stride(axis)) for axis in range(x.ndim) if axis != dim % x.ndim and x._shape[axis] != 1]
    rows = math.prod(count for count, _ in others)
    have_one_stride = all(outer == count * inner for (_, outer), (count, inner) in itertools.pairwise(others))
    row_stride = others[-1][1] if others else cols
    strides = (row_stride, stride) if have_one_stride else (cols, 1)  # else they are copied
    found = _engine.plan(kind, rows, cols, k, 0, 0, False, x._kind, *_order_of(words), x._device, None, strides)
    facts = {"rows": rows, "rows_in_call": rows, "cols": cols, "stride": stride * size, "size": size, "dtype": x._kind, "half": x._kind,
             "is_gpu_tensor": True}
    return found, facts | dict.fromkeys(("copy_ns", "read_ns", "half_ns", "whole_ns", "unbatched_ns"), 0.0)


def _are_plain(x: Tensor, words: typing.Mapping[str, typing.Any]) -> bool:
    """Whether the other options of a quantile name no other device, and at most ask to keep the axis."""
    keepdim, keepdims = words.get("keepdim", False), words.get("keepdims", ...)
    keeps_plainly = keepdim in (False, True) and (keepdims is ... or (type(keepdims) is bool and not keepdim))
    others = [each for name, each in words.items() if name not in ("keepdim", "keepdims", "device")]
    return keeps_plainly and is_own_device(x, words.get("device")) and all(each is None for each in others)


def _quantile(x: Tensor, q: typing.Any, dim: int | None = None, *, method: typing.Any = "linear", nan: typing.Any = "propagate",
              axis: typing.Any = ..., **words: typing.Any) -> Tensor:
    """Check the arguments of every quantile of a tensor, and choose its device. The engine's call for arrays explains invalid ones."""
    numbers = q.tolist() if isinstance(q, Tensor) else untracked_array(q, "q")
    if x.is_meta:
        options = {"method": method, "nan": nan, "axis": axis, **words}
        return typing.cast(Tensor, typing.cast(typing.Any, x)._infer("quantile", _quantile, (x, numbers, dim), options))
    if tracks_grad(q) or (not x._shape and dim is not None):
        x = as_torch_quantile_input(x, dim, method)
        dim = dim if x._shape else None
    along = dim if axis is ... else axis
    has_axis = (axis is ... or dim is None) and (along is None or (type(along) is int and -x.ndim <= along < x.ndim))
    if not x.is_cpu and x.dtype is float32 and x.numel() and has_axis and nan in ("propagate", "omit") and _are_plain(x, words):
        _engine.quantile_places(numbers, method, 1)  # validates both
        keeps, reduced = True in (words.get("keepdim"), words.get("keepdims")), range(x.ndim) if along is None else (along % x.ndim,)
        sizes = [1 if each in reduced else size for each, size in enumerate(x._shape) if keeps or each not in reduced]
        source, values, shape = x, None, (*numpy.shape(numbers), *sizes)
    else:
        source = _download(x) if x.numel() else x.new_empty(x._shape, device="cpu")
        values = _statistic(_on_array(_engine.quantile, source, numbers, dim, method=method, nan=nan, axis=axis, **words), source)
        if not tracks_grad(x, q):
            return typing.cast(Tensor, to_device(values, x._device))
        shape = values._shape
    if not (x.numel() and all(shape)):
        return x.new_full(shape, math.nan) + sum(each.sum().to(x) for each in (x, q) if tracks_grad(each))  # it stays in the graph
    along = None if along is None else x._axis(operator.index(along))
    return quantile_of(source, q, numpy.asarray(units.fractions(numbers), "f8"), along, method, nan == "omit", values, shape).to(x.device)


def _torch_quantile(x: Tensor, q: typing.Any, dim: int | None = None, keepdim: bool = False, *, interpolation: str = "linear",
                    out: typing.Any = None) -> Tensor:
    """Implement ``spiraltorch.quantile`` for arguments that only ``torch.quantile`` has."""
    result = _quantile(x, q, dim, keepdim=keepdim, method=interpolation)
    return result if out is None else typing.cast(Tensor, write_out(out, result))


def _trimmed_mean(x: Tensor, proportiontocut: float, dim: int | None = None, *, nan: typing.Any = "propagate",
                  axis: typing.Any = ..., **words: typing.Any) -> Tensor:
    found = numpy.asarray(_engine.trimmed_mean(_array(x), proportiontocut, dim, nan=nan, axis=axis, **words))
    if not tracks_grad(x):
        return _statistic(found, x)
    rows = rows_of(x, dim if axis is ... else axis)
    cut = int(float(units.fractions(proportiontocut)) * rows.shape[-1])
    has_nan = rows.isnan().any(-1)
    if nan == "omit" and has_nan.any():
        raise ArgumentError('nan: "omit" is not differentiable for rows with NaN; remove these rows, or pass x.detach()')
    kept = _select(rows, "window", False, 0, lo=cut, hi=rows.shape[-1] - cut, sorted=False).values
    return kept.mean(-1).masked_fill(has_nan, math.nan).reshape(*found.shape)


def _band_compact(x: Tensor, lower: typing.Any, upper: typing.Any, dim: int | None = -1, *, axis: typing.Any = ...,
                  **words: typing.Any) -> _engine.Band[Tensor]:
    found = _engine.band_compact(_array(x), lower, upper, dim, axis=axis, **words)
    rows = rows_of(x, dim if axis is ... else axis)
    starts = numpy.repeat(numpy.arange(numpy.size(found.counts)) * rows.shape[-1], numpy.reshape(found.counts, -1))
    indices, counts = (_wrap(numpy.asarray(each)).to(x.device) for each in (found.indices, found.counts))
    return _engine.Band(rows.take(_wrap(starts + found.indices)), indices, counts)


def _result_dtype(*arrays: typing.Any) -> dtype:
    return float64 if any(isinstance(x, Tensor) and x.dtype is float64 for x in arrays) else float32


def _needs_float64(x: typing.Any, name: str) -> bool:
    """Return whether float32 is too coarse for a tensor or an array. Raises ValueError for an integer that even float64 would round."""
    if x is None or (isinstance(x, Tensor) and x._kind not in ("int32", "uint32", "int64", "uint64")):
        return isinstance(x, Tensor) and x.dtype is float64

    elements = _searched_elements(x)
    vectors = elements.reshape(-1, elements.shape[-1]) if elements.ndim > 2 and elements.size else elements  # a product takes batches
    return _engine.is_moved_by_float32(vectors, name, PRODUCT_TOLERANCE, True)


def _filtered_product(x: Tensor, weights: Tensor, bias: Tensor | None, k: int, filters: dict[str, typing.Any]) -> tuple[Tensor, Tensor]:
    """Select with the engine. If a gradient is needed, recompute only the selected outputs with tracking."""
    rows = x.reshape(math.prod(x._shape[:-1]), x._shape[-1]) if x.ndim > 2 else x
    added = None if bias is None else numpy.ascontiguousarray(bias._elements())
    exact, indices = _engine.product_topk(rows._elements(), weights._elements(), k, added, **filters)
    shape = (*x._shape[:-1], indices.shape[-1])
    if not tracks_grad(x, weights, bias) or not len(weights):
        return _wrap(exact.reshape(shape)), _wrap(indices.reshape(shape))

    at = numpy.maximum(indices, 0)
    each, found = _without_padding(indices, rows.unsqueeze(-2), _run(_ROWS, weights, _wrap(at)))
    values = (each * found).sum(-1) if bias is None else (each * found).sum(-1) + bias[_wrap(at)]
    return values.masked_fill(_wrap(indices < 0), math.nan).reshape(*shape), _wrap(indices.reshape(shape))


@with_retry
def _product_topk(x: typing.Any, weights: typing.Any, k: int, bias: typing.Any = None, **filters: typing.Any) -> _engine.TopK[Tensor]:
    are_wide = [_needs_float64(x, "x"), _needs_float64(weights, "weights"), _needs_float64(bias, "bias")]  # each may raise
    kind = float64 if any(are_wide) else float32
    given = _cast(x, kind), _cast(weights, kind), None if bias is None else _cast(bias, kind)
    if any(each is not None for each in filters.values()):
        values, indices = _filtered_product(*given, k, filters)
    else:
        values, indices = typing.cast(tuple[Tensor, Tensor], _engine.operate(_LINEAR_TOPK, given, (k,), (), False))
    return _engine.TopK(_cast(values, _result_dtype(x, weights, bias)), indices)


def _without_padding(indices: typing.Any, *vectors: Tensor) -> tuple[Tensor, ...]:
    """Zero the vectors of missing results, so that a NaN among them reaches no other vector's gradient."""
    if not numpy.count_nonzero(indices < 0):
        return vectors
    is_missing = _wrap(indices < 0).unsqueeze(-1)
    return tuple(each.expand(*indices.shape, each._shape[-1]).masked_fill(is_missing, 0) for each in vectors)


def _normalized(rows: Tensor) -> Tensor:
    """Scale rows to unit norm. Rows of zeros stay zero."""
    largest, limit = rows.detach().abs().amax(-1, keepdim=True), 1e100 if rows.dtype is float64 else 1e12
    is_extreme = (largest > limit) | ((largest < 1 / limit) & (largest > 0))  # their squares may overflow or underflow
    if is_extreme.any():
        rows = rows / largest.masked_fill(~is_extreme, 1)
    norms = rows.norm(2, -1, keepdim=True)
    return rows / norms.masked_fill(norms == 0, 1)


def _searched_elements(x: typing.Any) -> typing.Any:
    """Return a tensor or an array as an array for the engine's search, in its own precision. Most dtypes need no copy."""
    elements = x._elements() if isinstance(x, Tensor) else real_array(x, False)
    if elements.dtype.kind == "b":
        return elements.astype("uint8")
    return elements.astype("float64") if elements.dtype.type is numpy.longdouble else elements  # which the engine cannot read


def _found_rows(database: typing.Any, elements: typing.Any, at: typing.Any) -> typing.Any:
    """Return the rows with the indices `at`, as a tensor if they can have a gradient. An empty database has a row 0, for the padding."""
    if isinstance(database, Tensor) and database.is_floating_point():
        return _run(_ROWS, database if len(database) else database.sum(0, keepdim=True), _wrap(at))
    return (elements if len(elements) else elements.sum(0, keepdims=True))[at]


@with_retry
def _nearest(queries: typing.Any, database: typing.Any, k: int, metric: typing.Any = "l2", **words: typing.Any) -> _engine.TopK[Tensor]:
    """Find the neighbors with the engine. If a gradient is needed, recompute only their distances or similarities with tracking."""
    if metric == "hamming":  # counts of bits have no gradient
        first, second = (_array(x) if isinstance(x, Tensor) else x for x in (queries, database))
        counted = _engine.nearest(first, second, k, metric, **words)
        return _engine.TopK(_wrap(numpy.asarray(counted.values), float32), _wrap(numpy.asarray(counted.indices)))

    result_kind = _result_dtype(queries, database)
    queries, database = (real_only("nearest", x) if isinstance(x, Tensor) else x for x in (queries, database))
    first, second = _searched_elements(queries), _searched_elements(database)
    exact, indices = _engine.nearest(first, second, k, metric, **words)
    if not tracks_grad(queries, database):
        return _engine.TopK(_cast(_wrap(exact), result_kind), _wrap(indices))

    kind = float32 if first.dtype.char in _HELD_BY_FLOAT32 and second.dtype.char in _HELD_BY_FLOAT32 else float64
    is_missing = indices < 0
    has_padding = numpy.count_nonzero(is_missing) > 0
    at = numpy.maximum(indices, 0) if has_padding else indices

    each, found = _without_padding(indices, _cast(queries, kind).unsqueeze(-2), _cast(_found_rows(database, second, at), kind))
    if metric == "l2":
        values = ((each - found)**2).sum(-1)
    else:
        values = (_normalized(each) * _normalized(found) if metric == "cosine" else each * found).sum(-1)
    if has_padding:
        values = values + _wrap(numpy.where(is_missing, numpy.nan, 0), kind)
    return _engine.TopK(_cast(values, result_kind), _wrap(indices))
