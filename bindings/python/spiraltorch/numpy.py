# SPDX-License-Identifier: AGPL-3.0-or-later
"""Drop-in replacements for NumPy's medians, quantiles, percentiles and top_k, with its signatures, result dtypes and warnings.

>>> import numpy, spiraltorch.numpy
>>> float(spiraltorch.numpy.median(numpy.array([1, 2, 3, 4])))
2.5

The engine handles plain arrays and lists of integers or floats, and never modifies them, even with ``overwrite_input``. NumPy itself
handles subclasses, other dtypes, a float32 or float16 q, empty input, an ``out`` that overlaps the input, and errors. It also gets the
slices that have an infinite result. GPU arrays of Numba and JAX are downloaded, as by NumPy, with one warning.

Results are those of the installed NumPy, with one exception. Where its interpolation overflows, or gives an infinite neighbor the weight 0,
the result is the correct number instead of NaN or garbage. Its "invalid value" warnings come only from the slices that it gets.
A call that goes to NumPy as a whole, such as one with a q of two axes, keeps NumPy's result.

Two of NumPy's faults remain. If one quantile of a slice is infinite, NumPy computes all of them, and any may be NaN. A float64
median may overflow if a middle value exceeds half the largest float64. ``spiraltorch.quantile`` has neither fault.
"""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as _np

from ._core.declined import DECLINING_ERRORS as _DECLINING_ERRORS
from ._core.declined import bypass as _bypass
from ._core.downloads import warn_of_download as _warn_of_download
from ._select import numpy_top_k as _top_k
from ._select.accepted_arrays import unwrapped as _unwrapped
from ._select.numpy_functions import DEFAULT as _DEFAULT
from ._select.numpy_functions import Function as _Function
from ._supported_versions import require_supported as _require_supported

if TYPE_CHECKING:
    from ._core.dtypes import ArrayLike

_require_supported("numpy")

__all__ = ["median", "nanmedian", "nanpercentile", "nanquantile", "percentile", "quantile", "top_k"]

_FUNCTIONS = {name: _Function(name) for name in __all__ if name != "top_k"}
_original_top_k = getattr(_np, "top_k", _top_k.by_sorting)  # now, since a program may put ours in its place


def _input(a: Any, may_be_overwritten: object) -> Any:
    if type(a) is _np.ndarray:
        return a
    # NumPy downloads the arrays of Numba and JAX. CuPy computes the function itself, and PyTorch refuses.
    if hasattr(type(a), "__array__") and not hasattr(type(a), "__array_function__") and not hasattr(type(a), "is_cuda"):
        _warn_of_download(a, "a", "spiraltorch.numpy", "spiraltorch.median, quantile and topk compute on the GPU")
    return a if may_be_overwritten else _unwrapped(a)  # only the public conversion protects storage that copies share


def median(a: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, keepdims: object = False) -> Any:
    """``numpy.median``: the middle element, or the mean of the middle two, along the given axes. A slice with NaN gives NaN."""
    return _FUNCTIONS["median"].call(_input(a, overwrite_input), 0.5, axis, out, overwrite_input, "midpoint", keepdims, {})


def nanmedian(a: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, keepdims: object = _DEFAULT) -> Any:
    """``numpy.nanmedian``: the median without NaNs. A slice with only NaNs gives NaN and a RuntimeWarning."""
    return _FUNCTIONS["nanmedian"].call(_input(a, overwrite_input), 0.5, axis, out, overwrite_input, "midpoint", keepdims, {})


def quantile(a: ArrayLike, q: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, method: str = "linear",
             keepdims: object = False, **options: Any) -> Any:
    """``numpy.quantile``: the quantiles q, in [0, 1], along the given axes. `options` are NumPy's, such as ``weights``."""
    return _FUNCTIONS["quantile"].call(_input(a, overwrite_input), q, axis, out, overwrite_input, method, keepdims, options)


def nanquantile(a: ArrayLike, q: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, method: str = "linear",
                keepdims: object = _DEFAULT, **options: Any) -> Any:
    """``numpy.nanquantile``: quantiles without NaNs. A slice with only NaNs gives NaN and a RuntimeWarning."""
    return _FUNCTIONS["nanquantile"].call(_input(a, overwrite_input), q, axis, out, overwrite_input, method, keepdims, options)


def percentile(a: ArrayLike, q: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, method: str = "linear",
               keepdims: object = False, **options: Any) -> Any:
    """``numpy.percentile``: like `quantile`, with q in [0, 100]."""
    return _FUNCTIONS["percentile"].call(_input(a, overwrite_input), q, axis, out, overwrite_input, method, keepdims, options)


def nanpercentile(a: ArrayLike, q: ArrayLike, axis: Any = None, out: object = None, overwrite_input: bool = False, method: str = "linear",
                  keepdims: object = _DEFAULT, **options: Any) -> Any:
    """``numpy.nanpercentile``: like `nanquantile`, with q in [0, 100]."""
    return _FUNCTIONS["nanpercentile"].call(_input(a, overwrite_input), q, axis, out, overwrite_input, method, keepdims, options)


def top_k(a: ArrayLike, k: int, /, *, axis: int | None = -1, mode: str = "largest", sorted: bool = True) -> tuple[Any, Any]:
    """``numpy.top_k`` of NumPy 2.6, for every version: the k "largest" or "smallest" elements along an axis, and their indices.

    Both arrays have the shape of `a`, with k elements along the axis; None flattens the input. NaN comes last in either mode. Raises
    ValueError if k is negative or exceeds the length of the axis.

    >>> top_k([3.0, float("nan"), 9.0, 4.0], 2)
    (array([9., 4.]), array([2, 3]))
    """
    a = _input(a, False)
    try:
        return _top_k.by_engine(a, k, axis=axis, mode=mode, sorted=sorted)
    except _DECLINING_ERRORS:
        pass  # so that NumPy's own error does not chain this one
    with _bypass:
        return _original_top_k(a, k, axis=axis, mode=mode, sorted=sorted)
