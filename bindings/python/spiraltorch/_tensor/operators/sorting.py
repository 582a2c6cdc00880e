# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sorting, order statistics, distinct values and histograms, by the selection engine. Sorts are stable, and NaN is the largest value."""
from __future__ import annotations

import math
import typing

from ... import _engine
from ..._core.dtypes import dtype, float64, int32, int64, numpy
from ..._core.errors import ArgumentError, BoundsError
from ..._core.grad_mode import tracks_grad
from ..._core.keywords import check_keywords
from ..._core.untracked import untracked_array
from ..._inputs.table_defaults import LEFT_OUT
from ..._engine import TopK
from .. import ops, views
from ..ops import Tensor
from .narrow_integers import has_integers, widened
from .primitives import (
    MAX, Number, Operand, along, as_tensor, check_truncation, computing_dtype, elementwise, float_dtype, operands, positions, promoted,
)
from .reductions import with_values
from .table import op, result_type

_Histogram = result_type("histogram", "hist bin_edges")
INTERPOLATIONS = ("linear", "lower", "higher", "midpoint", "nearest")  # in the order of ST_QUANTILE_*
OMIT_NAN, _FIRST_EQUAL = 1, 2  # ST_INDICES_*
_KERNEL_DTYPES = frozenset("float16 bfloat16 float32 float64 int8 int16 int32 int64 uint8 uint16 uint32 uint64".split())
_MIN_KERNEL_ELEMENTS = 1024  # for fewer, the conversions to and from NumPy take longer than the kernels save


def _ranks(x: Tensor, dim: int, descending: bool = False, first: int = 0, last: int | None = None) -> TopK[Tensor]:
    """Return the elements with ranks from `first` to before `last` along `dim`. A scalar counts as a vector."""
    rows, axis = along(x.ne(False) if x._kind == "bool" else x, dim)  # shared memory may hold other bytes than 1 for True
    return TopK(*_engine.sort(rows, axis, descending, first, rows._shape[axis] if last is None else last))


def rankable(x: Tensor) -> Tensor:
    """Return x as ``topk`` and ``median`` see it: bools count as int64."""
    return x.long() if x._kind == "bool" else x


def _length(name: str, x: Tensor, dim: int) -> int:
    """Return the size of an axis that must not be empty."""
    size = x._shape[x._axis(dim)] if x._shape else 1
    if size == 0:
        raise BoundsError(f"{name}: axis {dim} is empty")
    return size


@op()
def sort(x: Tensor, dim: int = -1, descending: bool = False, stable: bool = False) -> TopK[Tensor]:
    """Return the sorted values along `dim`, and their indices. Equal values keep their order, whatever `stable` says."""
    result = _ranks(x, dim, descending)
    return result if x._shape else TopK(result.values.reshape(()), result.indices.reshape(()))


@op()
def argsort(x: Tensor, dim: int = -1, descending: bool = False, stable: bool = False) -> Tensor:
    """Return the indices that sort along `dim`. See ``sort``."""
    indices: Tensor = _ranks(x._share(), dim, descending).indices
    return indices if x._shape else indices.reshape(())


@op()
def msort(x: Tensor) -> Tensor:
    """Return the values sorted along the first axis."""
    return sort(x, 0).values


@op(function=False)
def topk(x: Tensor, k: int, dim: int = -1, largest: bool = True, sorted: bool = True) -> TopK[Tensor]:
    """Return the values and indices of the `k` largest or smallest elements along `dim`. See ``spiraltorch.topk``."""
    # Plain, valid arguments take the direct route. The engine's topk converts all others, or raises the error.
    if type(k) is type(dim) is int and type(largest) is type(sorted) is bool and x._shape and 0 <= k <= x._shape[x._axis(dim)] and sorted:
        found: TopK[Tensor] = _engine.mark_order(_ranks(rankable(x), dim, largest, 0, k), largest, None, dim)
        return found
    return _engine.topk(x, k, dim, largest, sorted)


@op()
def kthvalue(x: Tensor, k: int, dim: int = -1, keepdim: bool = False) -> TopK[Tensor]:
    """Return the k-th smallest element along `dim`, and its index. `k` starts at 1."""
    if not 1 <= k <= _length("kthvalue", x, dim):
        raise BoundsError(f"k: {k} is out of range; expected 1 to {_length('kthvalue', x, dim)}")
    return with_values(x, dim, _ranks(x.data, dim, False, k - 1, k).indices, keepdim)


def _located(x: Tensor, values: Tensor, dim: int | None, keepdim: bool, has_nan: bool = True) -> typing.Any:
    """Return the elements of x that equal `values`, one for each slice along `dim`, so that gradients reach them."""
    if dim is None and not tracks_grad(x):
        return values.reshape(())

    matches = (x == values) | (x.isnan() & values.isnan()) if has_nan else elementwise("eq", x, values)
    if dim is not None:
        return with_values(x, dim, matches.argmax(dim, True), keepdim)
    return x[matches].amax()  # equal elements share the gradient


def _middle_on_cpu(x: Tensor, rows: Tensor, axis: int, dim: int | None, keepdim: bool, omits_nan: bool) -> typing.Any:
    nan: typing.Any = "omit" if omits_nan else "propagate"
    found = _engine.quantile(rows._elements(), 0.5, axis, keepdim=True, method="lower", nan=nan, device="cpu")
    values = ops._wrap(found, x.dtype)

    if dim is None and x.is_floating_point() and found[0] == 0:  # its sign is that of the zero that a stable sort puts in the middle
        middle = (int(numpy.count_nonzero(~numpy.isnan(rows._elements()))) - 1) // 2
        values = _ranks(rows, 0, False, middle, middle + 1).values
    return _located(x, values, dim, keepdim, bool((found != found).any()))


def _middle(x: Tensor, dim: int | None, keepdim: bool, omits_nan: bool) -> typing.Any:
    """Implement ``median`` and ``nanmedian``."""
    if dim is None and not x.numel() and x.is_floating_point():
        # An empty tensor has the median NaN. Deriving it from x keeps the dtype, the device and the autograd graph.
        return x.sum() * math.nan
    x = rankable(x)

    # The fastest case: all elements of a large CPU tensor, without a gradient.
    if dim is None and x._device is None and x._kind in _KERNEL_DTYPES and not tracks_grad(x) and x.numel() >= _MIN_KERNEL_ELEMENTS:
        found = _engine.quantile(x._elements(), 0.5, method="lower", nan="omit" if omits_nan else "propagate", device="cpu")
        if found != 0 or not x.is_floating_point():  # this reads in memory order; see _middle_on_cpu for the sign of zero
            return ops._wrap(numpy.asarray(found), x.dtype)

    rows, axis = (x.data.flatten(), 0) if dim is None else (x.data, dim)
    length, has_nan = _length("median", rows, axis), x.is_floating_point() and x.numel() > 0
    if x._device is None and x.numel() >= _MIN_KERNEL_ELEMENTS and x._kind in _KERNEL_DTYPES:
        return _middle_on_cpu(x, rows, rows._axis(axis), dim, keepdim, omits_nan)

    # On a GPU, the engine finds the median's index, and handles NaN in the same call.
    if x._device is not None and has_nan and x._shape and x._kind in ("float32", "float16", "bfloat16"):
        flags = OMIT_NAN * omits_nan | _FIRST_EQUAL * (dim is not None)
        indices = _engine.quantile_indices(rows, rows._axis(axis), INTERPOLATIONS.index("lower"), flags, 0.5)[0]
        return _located(x, _engine.take_along(rows, 0, indices), None, keepdim) if dim is None else with_values(x, dim, indices, keepdim)

    # Without its NaNs, each slice has its own middle rank. NaN sorts last, so that rank is always in the lower half.
    if omits_nan and has_nan and x.numel() > 1:
        lower_half = _ranks(rows, axis, False, 0, (length + 1) // 2).values
        return _located(x, lower_half.gather(axis, ((rows == rows).sum(axis, True) - 1).clamp(min=0) // 2), dim, keepdim)

    # Select the middle rank, and then give NaN to the slices that have one. On the CPU, first check cheaply whether any does.
    values = _ranks(rows, axis, False, (length - 1) // 2, (length + 1) // 2).values
    if has_nan and x._device is None:
        has_nan = math.isnan(_engine.reduce(MAX, rows, None, False).item())
    if has_nan:
        values = values.masked_fill(rows.amax(axis, True).isnan(), math.nan)
    return _located(x, values if x._shape else values.reshape(()), dim, keepdim, has_nan)


@op(function=False)
def median(x: Tensor, dim: int | None = None, keepdim: bool = False) -> typing.Any:
    """Return the median, which is the lower middle element for an even count. With `dim`, return values and indices.

    Each index is that of the first element equal to the median. A slice with a NaN has the median NaN.
    """
    return _middle(x, dim, keepdim, False)


def _method_of(method: str | None, interpolation: str | None, default: str | None) -> str | None:
    if method is not None and interpolation not in (default, method):
        raise TypeError("method: is another name for interpolation; give one of them")
    return interpolation if method is None else method


@op(takes_containers=True)
def nanmedian(x: typing.Any, dim: int | None = LEFT_OUT, keepdim: bool = False, *, interpolation: str | None = None,
              method: str | None = None, **_unknown: object) -> typing.Any:
    """Return the median of the elements that are not NaN. See ``Tensor.median``.

    With another `method` (or `interpolation`) than "lower", this is ``nanquantile(x, 0.5)``, which has no indices.
    Any other input than a Tensor gives what ``spiraltorch.median`` does with ``nan="omit"``.
    """
    if _unknown:
        check_keywords("nanmedian", _unknown)

    method = _method_of(method, interpolation, None)
    if not isinstance(x, _engine.Value):
        return _engine.plain_median(x, 0.5, dim, method, keepdim, "omit", None, ..., ..., None, None, None, None)

    if method not in (None, "lower"):
        return nanquantile(x, 0.5, dim, keepdim, method=method)
    return _middle(typing.cast("Tensor", x), None if dim is LEFT_OUT else dim, keepdim, True)


def as_torch_quantile_input(x: Tensor, dim: int | None, interpolation: str) -> Tensor:
    """Return x in a floating-point dtype, for a call that only PyTorch has. It takes only its methods, and no empty axis."""
    if interpolation not in INTERPOLATIONS:
        raise ArgumentError(f"interpolation: {interpolation!r}; expected one of {', '.join(INTERPOLATIONS)}")
    _length("quantile", x.flatten() if dim is None and not x.numel() else x, x._axis(dim or 0))
    check_truncation("x", x, float64)
    return x if x.is_floating_point() else x.double()


@op(function=False)
def quantile(x: Tensor, q: typing.Any, dim: int | None = None, keepdim: bool = False, *, interpolation: str = "linear") -> Tensor:
    """Return the quantiles `q`, from 0 to 1, along `dim` or of all elements. See ``spiraltorch.quantile``."""
    return typing.cast(Tensor, typing.cast(typing.Any, _engine).quantile(x, q, dim, keepdim=keepdim, method=interpolation))


@op(takes_containers=True)
def nanquantile(x: typing.Any, q: typing.Any, dim: int | None = LEFT_OUT, keepdim: bool = False, *,
                interpolation: str = "linear", method: str | None = None, **_unknown: object) -> typing.Any:
    """Return the quantiles `q` of the elements that are not NaN.

    `interpolation` is "linear", "lower", "higher", "midpoint" or "nearest". For a vector `q`, the result has a new first axis.
    `method` is the same, and takes all methods of ``spiraltorch.quantile``.
    Any other input than a Tensor gives what ``spiraltorch.quantile`` does with ``nan="omit"``.
    """
    if _unknown:
        check_keywords("nanquantile", _unknown)

    engine = typing.cast(typing.Any, _engine)  # its quantile selects, and is exact next to infinities
    interpolation = typing.cast(str, _method_of(method, interpolation, "linear"))
    if isinstance(x, _engine.Value) and (method is None or method in INTERPOLATIONS):
        x = as_torch_quantile_input(typing.cast("Tensor", x), None if dim is LEFT_OUT else dim, interpolation)
    return engine.quantile(x, q, dim, keepdim=keepdim, method=interpolation, nan="omit")


def _starts(ordered: Tensor, axis: int) -> Tensor:
    """Return whether each element differs from the one before it along an axis. The first always does."""
    size = ordered._shape[axis]
    if size == 0:
        return ordered.bool()

    later, earlier = (views.view(ops._SLICE, ordered, (axis, start, start + size - 1)) for start in (1, 0))
    first = ordered.new_ones(ordered._shape[:axis] + (1,) + ordered._shape[axis + 1:], dtype="bool")
    return _engine.concatenate((first, elementwise("ne", later, earlier)), axis)


@op()
def mode(x: Tensor, dim: int = -1, keepdim: bool = False) -> TopK[Tensor]:
    """Return the most frequent value along `dim`, and the index of its last occurrence. Ties go to the smallest value."""
    size, axis = _length("mode", x, dim), x._axis(dim)
    ordered, indices = _ranks(x.data, dim)

    # In sorted order, each element's distance from the start of its run of equal values is greatest at the end of the longest run.
    places = positions(size, ordered.ndim - axis - 1)
    run_lengths = places - (places * _starts(ordered, axis)).cummax(axis).values
    return with_values(x, dim, indices.gather(axis, run_lengths.argmax(axis, True)), keepdim)


def _distinct(x: Tensor, dim: int | None, sorts: bool, return_inverse: bool, return_counts: bool) -> typing.Any:
    """Return the first of each run of equal elements, or of equal subtensors along `dim`, after sorting them if asked."""
    x = untracked_array(x, "x", "to learn it, index it, as with the indices of sort")

    items, order = x.data.flatten() if dim is None else x.data.movedim(dim, 0), None
    count = len(items)
    if dim is None:
        items, order = _ranks(items, 0) if sorts else (items, None)
        starts = _starts(items, 0)
    else:
        columns = items.reshape(count, math.prod(items._shape[1:]))
        if sorts:
            order = positions(count)
            for column in reversed(columns.unbind(1)):  # stable sorts from the last key to the first give lexicographic order
                order = order[column[order].argsort()]
            items, columns = items[order], columns[order]
        starts = _starts(columns, 0).any(1) | (positions(count) == 0)

    firsts = _engine.nonzero(starts).flatten()
    results = [items[firsts] if dim is None else items[firsts].movedim(0, dim)]
    if return_inverse:
        runs = starts.cumsum(0) - 1
        runs = runs if order is None else runs.index_copy(0, order, runs)  # undo the sort
        results.append(runs.reshape(x._shape) if dim is None else runs)
    if return_counts:
        results.append(firsts.diff(append=firsts.new_full((1,), count)))
    return results[0] if len(results) == 1 else tuple(results)


@op()
def unique(x: Tensor, sorted: bool = True, return_inverse: bool = False, return_counts: bool = False, dim: int | None = None) -> typing.Any:
    """Return the distinct elements, or the distinct subtensors along `dim`. They are in ascending order, whatever `sorted` says.

    `return_inverse` adds the position of each element among them, and `return_counts` the number of occurrences of each.
    """
    return _distinct(x, dim, True, return_inverse, return_counts)


@op()
def unique_consecutive(x: Tensor, return_inverse: bool = False, return_counts: bool = False, dim: int | None = None) -> typing.Any:
    """Like ``unique``, but merge only equal neighbors, and keep their order."""
    return _distinct(x, dim, False, return_inverse, return_counts)


# ---- searching and counting ---------------------------------------------------------------------------------------------


def _holding(*given: object) -> dtype:
    """Return the dtype in which to compare operands. A Python int must not wrap around."""
    kind = promoted(*given)
    return int64 if kind._category == 1 and any(type(each) is int for each in given) else kind


@op(method=False, keywords={"self": "x"})
def searchsorted(sorted_sequence: Tensor, x: Operand, *, out_int32: bool = False, right: bool = False, side: str | None = None,
                 sorter: Tensor | None = None) -> Tensor:
    """Return the positions along the last axis of `sorted_sequence` at which inserting `x` keeps the order.

    The position is before equal elements, or after them if `right` is set or `side` is "right". `sorter` has the indices that sort a
    sequence which is not in order.
    """
    if side not in (None, "left", "right") or (side == "left" and right):
        raise ArgumentError(f'side: {side!r} with right={right}; expected "left" or "right", and no contradiction')

    sequence = sorted_sequence if sorter is None else sorted_sequence.gather(-1, sorter)
    values = x if isinstance(x, Tensor) else as_tensor(x, _holding(sequence, x))
    found = _engine.searchsorted(sequence, values, right or side == "right")
    return found.to(int32) if out_int32 else found


@op(method=False)
def bucketize(x: Operand, boundaries: Tensor, *, out_int32: bool = False, right: bool = False) -> Tensor:
    """Return the index of the bucket of each element. The sorted `boundaries` close a bucket on its right, or its left with `right`."""
    return searchsorted(boundaries, x, out_int32=out_int32, right=right)


@op(method=False)
def isin(elements: Operand, test_elements: Operand, *, assume_unique: bool = False, invert: bool = False) -> Tensor:
    """Return whether each element occurs in `test_elements`. `assume_unique` is a hint that is not needed."""
    kind = _holding(elements, test_elements)
    values, known = (as_tensor(each, kind).data for each in operands((elements, test_elements)))
    known = known.flatten().sort().values

    if not len(known):
        return values.new_full(values._shape, invert, dtype="bool")
    return elementwise("ne" if invert else "eq", known.take(searchsorted(known, values).clamp(max=len(known) - 1)), values)


@op()
def bincount(x: Tensor, weights: Tensor | None = None, minlength: int = 0) -> Tensor:
    """Count the occurrences of each non-negative integer in a vector, or sum their `weights`."""
    if x.ndim != 1 or x.dtype._category != 1 or minlength < 0 or (len(x) and x.min() < 0):
        raise ArgumentError("bincount: needs a vector of non-negative integers, and minlength >= 0")
    if weights is not None and weights._shape != x._shape:
        raise ArgumentError(f"weights: has shape {weights._shape}, but the integers have {x._shape}")

    kind = int64 if weights is None or not len(x) else weights.dtype if weights._kind == "float32" else float64
    counts = x.new_zeros(max(int(x.max()) + 1 if len(x) else 0, minlength), dtype=kind)
    if weights is None:
        return counts.index_add_(0, x, x.new_ones(()))
    return counts.index_add_(0, x, untracked_array(weights, "weights", "to learn it, use index_add").to(kind))


def _bin_range(x: Tensor, low: Number, high: Number, margin: float) -> tuple[float, float]:
    """Return the range of a histogram. Equal bounds mean the range of the data, widened by `margin` if that is a single value."""
    if low == high and x.numel():
        low, high = x.min().item(), x.max().item()
    if not (math.isfinite(low) and math.isfinite(high) and low <= high):
        raise ArgumentError(f"the range of the histogram, from {low} to {high}, must be finite and ascending")
    return (low - margin, high + margin) if low == high else (low, high)


def _count_dtype(x: Tensor, weight: Tensor | None = None) -> dtype:
    """Return the dtype of a histogram's counts. It is that of x, as in PyTorch, unless that would lose fractions or soon wrap around."""
    if not has_integers(x):
        return x.dtype
    if weight is not None and weight.dtype._category > 1:
        return computing_dtype(weight.real.dtype)
    return int32 if x.dtype is int32 else int64


def _equal_bins(x: Tensor, low: float, high: float, bins: int) -> Tensor:
    """Return the edges of equal bins: PyTorch's for floats, and NumPy's, in float64, for integers."""
    steps = positions(bins + 1).double()
    if x.dtype._category > 1:
        return as_tensor(low, float64).lerp(as_tensor(high, float64), steps / bins).to(x.dtype)

    edges = steps * ((high - low) / bins) + low
    edges[-1] = float(high)
    return edges


@op()
def histc(x: Tensor, bins: int = 100, min: Number = 0, max: Number = 0) -> Tensor:
    """Count the elements in `bins` equal intervals from `min` to `max`. If these are equal, the range is that of the data.

    The counts have the dtype of `x`, but are int64 for bools and integers of 8 or 16 bits.
    """
    if bins < 1:
        raise ArgumentError(f"bins: {bins}; it must be at least 1")

    low, high = _bin_range(x.data, min, max, 1)
    inside = x.data[(x >= low) & (x <= high)].double()
    return ((inside - low) * bins / (high - low)).long().clamp(max=bins - 1).bincount(minlength=bins).to(_count_dtype(x))


@op()
def histogram(x: Tensor, bins: typing.Any = 100, *, range: typing.Sequence[float] | None = None,
              weight: Tensor | None = None, density: bool = False) -> typing.Any:
    """Return the counts, or the sums of `weight`, in each bin, and the edges of the bins. The last bin includes its right edge.

    `bins` is a tensor of edges, or the number of equal bins in `range`, which defaults to that of the data. `density` scales the result
    to an integral of 1. Equal bins of integers have float64 edges.
    """
    values, edges = x.data.flatten(), bins.clone() if isinstance(bins, Tensor) else None
    if edges is None:
        if bins < 1:
            raise ArgumentError(f"bins: {bins}; it must be at least 1")
        first, last = range if range is not None else (0, 0 if len(values) else 1)
        low, high = _bin_range(values if range is None else values[:0], first, last, 0.5)
        edges = _equal_bins(x, low, high, bins)

    check_truncation("weight", weight, float64)
    inside = (values >= edges[:1]) & (values <= edges[-1:])  # a scalar would take the dtype of the values
    places = (searchsorted(edges, values[inside], right=True) - 1).clamp(max=len(edges) - 2)
    counts = places.bincount(None if weight is None else weight.flatten()[inside], len(edges) - 1).to(_count_dtype(x, weight))
    if not density:
        return _Histogram(counts, edges)

    widths = widened(edges).diff()
    if x.dtype._category < 2 and not isinstance(bins, Tensor):  # the float64 edges of integers do not widen the density
        widths = widths.to(float_dtype(counts))
    return _Histogram(counts / counts.sum() / widths, edges)
