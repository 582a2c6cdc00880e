# SPDX-License-Identifier: AGPL-3.0-or-later
"""Median and quantile filters of signals, images and volumes, with the arguments of scipy.ndimage."""
from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from .._core.exports import set_module
from .._core.keywords import check_keywords
from .._inputs.entry import implementation

if TYPE_CHECKING:
    from .._engine import _NanUse


def quantile_filter(x: Any, q: float, size: int | Sequence[int] | None = None, *, footprint: Any = None,
                    mode: str | Sequence[str] = "reflect", cval: Any = 0, origin: int | Sequence[int] = 0,
                    axes: int | Sequence[int] | None = None, nan: _NanUse = "propagate", **unknown: object) -> Any:
    """Replace each element by a quantile of the window around it, like scipy.ndimage.percentile_filter with 100 * q.

    x: an array of numbers, booleans or times with up to 8 axes. Masked elements are omitted, and nulls count as NaN.
    q: from 0 to 1. Of n elements, the result has the 0-based rank min(floor(n * q), n - 1); it is never interpolated.
    size: the window's length, for all axes or for each. It may exceed x's.
    footprint: in place of size, an array that is true where the window has an element.
    mode: how a b c d continues beyond its ends: "reflect" (b a | a b), "mirror" (c b | a b), "nearest" (a a | a b), "wrap" (c d | a b),
        or "constant" (cval). One for all axes, or one for each.
    cval: a value that x's dtype can hold. With NaN and nan="omit", windows are truncated at the borders.
    origin: shifts the window toward lower indices. Index i covers those from i - size // 2 - origin on.
    axes: the axes to filter along; by default all. They must be in ascending order if the window or the origin differs between them.
    nan: a window with NaN gives NaN ("propagate"), or the quantile of its other elements ("omit"); or NaN is an "error".

    Returns a new array of x's library, shape and dtype, computed on the CPU. Raises TypeError or ValueError for an invalid argument, and
    what quantile raises for NaN. Requires NumPy.

    >>> import numpy, spiraltorch
    >>> spiraltorch.quantile_filter(numpy.array([7, 2, 5, 9, 1]), 0.25, 5, mode="nearest").tolist()
    [5, 5, 2, 1, 1]
    """
    if unknown:
        check_keywords("quantile_filter", unknown)
    return implementation("filter_input")(x, q, size, footprint, mode, cval, origin, axes, nan)


def median_filter(x: Any, size: int | Sequence[int] | None = None, *, footprint: Any = None, mode: str | Sequence[str] = "reflect",
                  cval: Any = 0, origin: int | Sequence[int] = 0, axes: int | Sequence[int] | None = None,
                  nan: _NanUse = "propagate", **unknown: object) -> Any:
    """Replace each element by the median of the window around it, like scipy.ndimage.median_filter.

    This is quantile_filter with q=0.5, which documents the arguments. As in SciPy, an even number of elements gives the upper of the
    middle two.

    Returns a new array of x's library, shape and dtype. Raises the errors of quantile_filter.

    >>> import numpy, spiraltorch
    >>> image = numpy.array([[1., 2., 3.], [4., 99., 6.], [7., numpy.nan, 9.]])
    >>> spiraltorch.median_filter(image, 3, nan="omit").tolist()
    [[2.0, 3.0, 3.0], [4.0, 6.0, 6.0], [7.0, 7.0, 9.0]]
    """
    if unknown:
        check_keywords("median_filter", unknown)
    return implementation("filter_input")(x, 0.5, size, footprint, mode, cval, origin, axes, nan)


set_module("spiraltorch", median_filter, quantile_filter)
