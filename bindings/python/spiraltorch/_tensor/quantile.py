# SPDX-License-Identifier: AGPL-3.0-or-later
"""The quantiles of a tensor, as one differentiable operation.

A quantile is a weighted sum of its neighbors: the elements with the ranks just below and above it. For the 0.375 quantile of
[3, 1, 2, 5, 7], they are 2 and 3, with the weights 0.5 and 0.5. The engine computes the value, whether or not it is tracked, and the
gradient is that of the weighted sum. A GPU interpolates between the neighbors; the CPU locates them only if a gradient is needed.
"""
from __future__ import annotations

import functools
import typing

from .. import _engine
from .._core.dtypes import float64, numpy
from .._core.grad_mode import tracks_grad
from .fallback import to_device
from .operators.primitives import MAX, computing_dtype
from .operators.sorting import INTERPOLATIONS, OMIT_NAN
from .ops import _cast, _wrap
from .tensor import Tensor

_MAX_WINDOWS = 8  # one sort takes about as long as this many selections
_MAX_SHARED_WINDOWS = 16  # of a long row, which share their passes
_MIN_LONG_ROW = 1 << 14
_MAX_SHORT_ROW = 32  # one thread sorts such a row to select any of its ranks
_MAX_TABULATED = 1024  # the longest row for which a GPU gets the ranks for every possible number of NaNs
_MAX_KERNEL_QUANTILES = 8


class _Neighbors(typing.NamedTuple):
    """The last axis has the lower and the upper neighbor of each quantile in turn, or the quantiles themselves if there are no weights."""

    elements: Tensor
    weights: Tensor | None
    maxima: Tensor | None = None  # of the rows, if a row with a NaN may have numbers as neighbors


def rows_of(x: Tensor, dim: int | None) -> Tensor:
    """Move axis `dim` to the end, or flatten x if `dim` is None."""
    if dim is None:
        return x.reshape(-1)
    if dim % x.ndim == x.ndim - 1:
        return x
    order = [*(axis for axis in range(x.ndim) if axis != dim % x.ndim), dim]
    return x.permute(order)


def _places(q: list[float], method: str, length: int) -> tuple[list[int], list[float]]:
    """Return the ranks and the weights of the neighbors in a row of this length."""
    ranks, weights = [], []
    for below, above, weight in _engine.quantile_places(q, method, max(length, 1)):
        ranks += [below, above]
        # An element that is both neighbors gets two halves, because a weight of 0 would turn an infinite gradient into NaN.
        # In float32, 1 - weight would be 0 for a position such as 0.29 * 100, which is just below 29.
        weights += [0.5, 0.5] if below == above else [1 - weight, weight]
    return ranks, weights


def _at_ranks(rows: Tensor, ranks: list[int]) -> Tensor:
    """Return the elements with these pairs of ranks, by a narrow window for each pair or by one window over all."""
    length = rows._shape[-1]
    width = 1 + (ranks[::2] != ranks[1::2])
    firsts = sorted({min(below, length - width) for below in ranks[::2]})
    if len(firsts) > (_MAX_SHARED_WINDOWS if length >= _MIN_LONG_ROW else _MAX_WINDOWS) or length <= _MAX_SHORT_ROW:
        firsts, width = firsts[:1], firsts[-1] + width - firsts[0]
    elements = _engine.sort_windows(rows, width, *firsts)
    if len(ranks) == 2:
        return elements._expand((*rows._shape[:-1], 2))
    windows = numpy.searchsorted(firsts, ranks, "right") - 1
    return elements.index_select(-1, _wrap(windows * width + ranks - numpy.take(firsts, windows)))


def _by_host_ranks(rows: Tensor, q: list[float], method: str, omits_nan: bool) -> _Neighbors:
    """Locate any quantiles. To omit the NaNs of long rows, this waits for a GPU to count them."""
    length, shape, kind = rows._shape[-1], (*rows._shape[:-1], 2 * len(q)), computing_dtype(rows.dtype)
    lengths = [length]
    if omits_nan:
        counts = (rows.data == rows.data).sum(-1).reshape(-1)
        if rows.is_cpu or length > _MAX_TABULATED:
            distinct, inverse = numpy.unique(counts.numpy(force=True), return_inverse=True)
            lengths, table_rows = distinct.tolist(), _wrap(inverse)
        else:
            lengths, table_rows = list(range(length + 1)), counts
    ranks, weights = zip(*(_places(q, method, each) for each in lengths), strict=True)
    if len(lengths) == 1:
        maxima = None if omits_nan else _engine.reduce(MAX, rows.data, -1, True)
        return _Neighbors(_at_ranks(rows, ranks[0]), to_device(_wrap(numpy.array(weights[0]), kind), rows._device)._expand(shape), maxima)
    first, end = min(map(min, ranks)), max(map(max, ranks)) + 1
    tables = _wrap(numpy.array(ranks) - first), _wrap(numpy.array(weights), kind)
    columns, shares = (table.to(rows.device).index_select(0, table_rows).reshape(shape) for table in tables)
    return _Neighbors(_engine.sort(rows, -1, False, first, end)[0].gather(-1, columns), shares)


def _by_kernel_ranks(rows: Tensor, q: list[float], method: str, omits_nan: bool) -> _Neighbors:
    """Locate quantiles by the GPU kernels that count each row's NaNs while they select."""
    axis, code = rows.ndim - 1, INTERPOLATIONS.index(method)
    batches = (q[first : first + _MAX_KERNEL_QUANTILES] for first in range(0, len(q), _MAX_KERNEL_QUANTILES))
    found = zip(*(_engine.quantile_indices(rows.data, axis, code, OMIT_NAN * omits_nan, *batch) for batch in batches), strict=True)
    indices, weights = (parts[0] if len(parts) == 1 or parts[0] is None else _engine.concatenate(parts, axis) for parts in found)
    return _Neighbors(_engine.take_along(rows, axis, indices), weights)


def _kernels_derive_ranks(rows: Tensor, q: list[float], method: str, omits_nan: bool) -> bool:
    """Whether that is possible, and takes fewer passes over the rows than the host's ranks do."""
    if rows.is_cpu or method not in INTERPOLATIONS or not all((each * 2.0**64).is_integer() for each in q):
        return False
    if rows._shape[-1] <= _MAX_SHORT_ROW:
        return len(q) <= _MAX_KERNEL_QUANTILES
    if omits_nan:
        return len(q) <= (2 * _MAX_KERNEL_QUANTILES if rows._shape[-1] >= _MIN_LONG_ROW else _MAX_WINDOWS // 2)
    return len(q) == 1 and method not in ("linear", "midpoint")


def _backward(neighbors: _Neighbors, shifts: Tensor | None, _node: object, gradients: tuple[Tensor],
              _needed: bytes) -> tuple[Tensor, Tensor | None]:
    """Return the gradients of the neighbors and of `shifts`, which is None, or zeros that carry the gradient of their positions."""
    elements, weights, maxima = neighbors
    gradient = gradients[0].reshape(-1, elements.numel() // elements._shape[-1], 1).transpose(0, 1)
    shape = (*gradient._shape[:2], -1)  # rows, quantiles and neighbors
    is_nan = (elements.reshape(shape) if maxima is None else maxima.reshape(-1, 1, 1)).isnan()
    gradient = gradient.masked_fill(is_nan, 0)  # no change of an element or of q turns NaN into a number
    shares, to_shifts = 1 if weights is None else weights.reshape(shape), None
    if shifts is not None:
        shares = shares + shifts * shifts.new_tensor([-1, 1])
        to_shifts = gradient[..., :1] * elements.reshape(shape).masked_fill(is_nan, 0).to(shifts.dtype).diff()
    return _cast((gradient * shares).reshape(elements._shape), elements.dtype), to_shifts


def quantile_of(x: Tensor, q: typing.Any, levels: typing.Any, dim: int | None, method: str, omits_nan: bool, values: Tensor | None,
                shape: tuple[int, ...]) -> Tensor:
    """Return the quantiles of a floating-point tensor in `shape`, which is not empty. The arguments have been validated.

    `levels` is a NumPy array with the numbers of `q`. `values` is the engine's result on the CPU, and None on a GPU.
    """
    rows = rows_of(x, dim)
    request = rows, levels.reshape(-1).tolist(), method, omits_nan
    elements, weights, maxima = neighbors = (_by_kernel_ranks if _kernels_derive_ranks(*request) else _by_host_ranks)(*request)
    if values is None:
        if weights is not None:
            values = _engine.quantile_between(elements.data, weights, maxima)
        else:  # the caller may write to the result, whereas the backward pass reads the elements
            values = elements.data.clone() if elements.requires_grad else elements
        values = (values if levels.size == 1 else values.movedim(-1, 0)).reshape(shape)
    shifts = None
    if tracks_grad(q) and method == "linear":  # the other methods are step functions of q
        last_ranks = (rows.data == rows.data).sum(-1).reshape(-1, 1, 1) - 1
        shifts = (q - q.data).to(x.device, float64 if x.is_cpu else x.dtype).reshape(-1, 1) * last_ranks
    if not tracks_grad(elements, shifts):
        return values
    node = _engine.callback(functools.partial(_backward, neighbors, shifts), (elements, shifts), 1)
    return typing.cast(Tensor, node._output(0, values))
