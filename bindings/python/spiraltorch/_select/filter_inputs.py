# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantile filters of any container. The engine knows only numbers and NaN, so booleans and masks are translated here."""
from __future__ import annotations

import numbers
from typing import Any

import numpy as np

from .._inputs.adapter import read, read_values
from .._inputs.base import Input, NDArray, with_nan
from .._inputs.times import as_ordered_floats
from .filter_windows import Window, constant_of, window_of


def _numbers_of(data: Input) -> NDArray:
    if data.dtype.kind != "b":
        return data.numbers()
    missing = data.missing
    return data.values.view("u1") if missing is None else with_nan(data.values.astype("f4"), missing)


def _constant(data: Input, cval: Any, dtype: np.dtype[Any]) -> NDArray:
    """Return cval in `dtype`, that of the numbers. It is checked against the input's own dtype, which the results may get back."""
    if isinstance(cval, (float, np.floating, np.datetime64, np.timedelta64)) and cval != cval and dtype.kind == "f":
        return np.array(np.nan, dtype)
    if data.is_time:
        raise ValueError("cval: must be NaT for times; or use another mode than 'constant'")
    if type(cval) is int and cval == 0:  # the default, which every dtype holds
        return np.zeros((), dtype)
    own = data.dtype if data.dtype.kind in "biu" else dtype
    exact = constant_of(data.scalar(cval, "cval"), own)
    if own.kind != "f" and exact.astype(dtype).item() != exact.item():
        raise ValueError(f"cval: must have a magnitude below 2**53 if integers are masked or null, got {cval!r}")
    return exact.astype(dtype)


def _filter_masked(x: NDArray, mask: NDArray, q: float, window: Window, constant: NDArray | None, nan: str) -> tuple[NDArray, NDArray]:
    """Return the results, and which of them have no element to come from. Masked elements are NaN in x, and are always omitted."""
    if nan != "propagate" and nan != "omit":
        window.apply(np.where(mask, x.dtype.type(0), x), q, constant, nan)  # raises for an unmasked NaN, or for an unknown word
    found = window.apply(x, q, constant, "omit")
    is_nan, is_constant_nan = np.isnan(x) & ~mask, constant is not None and bool(np.isnan(constant))
    if not is_constant_nan and not is_nan.any():
        return found, np.isnan(found)
    if nan == "propagate":
        found[window.apply(is_nan.view("u1"), 1, np.array(is_constant_nan, "u1"), nan) != 0] = np.nan
    return found, window.apply(mask.view("u1"), 0, np.array(is_constant_nan, "u1"), nan) != 0


def filter_input(x: object, q: float, size: object, footprint: object, mode: object, cval: object, origin: object, axes: object,
                 nan: str) -> Any:
    """The implementation of spiraltorch.quantile_filter."""
    if not isinstance(q, (float, numbers.Real)):
        raise TypeError(f"q: must be one number between 0 and 1, got {q!r}")
    if not 0 <= q <= 1:
        raise ValueError(f"q: must be between 0 and 1, got {q!r}; divide a percentile by 100")
    data = read_values(x, keeps_integers=True)
    if not data.is_list and data.is_time:
        values, to_times = as_ordered_floats(data.numbers())
    else:
        values, to_times = _numbers_of(data), None
    window = window_of(values.ndim, size, None if footprint is None else read(footprint, "footprint").complete(), mode, origin, axes)
    if not data.is_numbers:
        data.check_units([axis for axis, (length, _, _) in enumerate(window.axes) if length > 1])
    constant = _constant(data, cval, values.dtype) if window.uses_constant else None
    if data.mask is None:
        found, missing = window.apply(values, q, constant, nan), None
    else:
        found, missing = _filter_masked(values, data.mask, q, window, constant, nan)
        if data.dtype.kind in "biu" and data.nulls is None:  # these cannot hold a NaN from cval
            missing = np.isnan(found)
    if data.dtype.kind == "b" and data.nulls is None:
        found = found != 0
    return data.wrap(to_times(found) if to_times else found, "element", missing)
