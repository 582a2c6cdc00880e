# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of pandas_patch.py for quantiles. NumPy's hooks already do the selection, so these remove what pandas does around it."""
from __future__ import annotations

import sys
from typing import Any

import numpy as np

from .._core.declined import bypass, require
from .._select.accepted_arrays import NUMBERS, NDArray
from .._select.numpy_functions import Function
from .._select.quantile_rules import ORIGINALS
from . import pandas_samples as samples
from .hooks import hook
from .pandas_conventions import private, require_plain, scalar_option

_QUANTILES = "pandas.core.array_algos.quantile"


@hook("pandas", "Series.quantile", min_size=0, private=private("self, q=0.5, interpolation='linear'", samples.quantiles_of_series))
def _series_quantile(self: Any, q: Any = 0.5, interpolation: str = "linear") -> Any:
    """Skip the frame that pandas builds around the column. Its own function decides the dtype and the rounding, which vary by version."""
    require_plain(self)
    pandas, values = sys.modules["pandas"], self._values
    require(type(values) is np.ndarray and values.dtype.char in NUMBERS and values.dtype.isnative, "the column is not plain numbers")
    require(self.flags.allows_duplicate_labels, "duplicate labels are forbidden")
    require(not scalar_option()(), "the option python_scalars is set")

    is_list = type(q) in (list, tuple, np.ndarray)
    points = q if is_list else [q]
    require(all(type(each) in (float, int, np.float64) and 0 <= each <= 1 for each in points), "this q= is not supported")

    found = sys.modules[_QUANTILES].quantile_compat(values, np.array(points, "f8"), interpolation)
    return pandas.Series(found, pandas.Index(q, dtype="f8"), name=self.name, copy=False) if is_list else found[0]  # pandas drops attrs too


class _RowQuantiles(Function):
    def warn(self, a: NDArray, axis: Any, slices: int) -> None:
        """Unlike NumPy, pandas does not warn of a row without numbers."""

    def _redo_marked(self, result: Any, a: NDArray, q: Any, axis: Any, method: str) -> None:
        """Give NumPy the rows with infinite results one at a time, as pandas does. Together, they could be a copy of the whole block."""
        with bypass:
            for row in np.isinf(result).any(0).nonzero()[0]:
                result[:, row] = ORIGINALS["quantile"](a[row][~np.isnan(a[row])], q, method=method)


_ROW_QUANTILES = _RowQuantiles("nanquantile", marks_overflow=True)


def _row_quantiles(values: NDArray, qs: NDArray, *, na_value: Any, mask: NDArray, interpolation: str) -> Any:
    """Replace pandas' loop over the rows of a block with one call."""
    require(values.dtype.char in "fd" and values.dtype.isnative, "the dtype is neither float32 nor float64")
    found = _ROW_QUANTILES.answer(values, qs, 1, None, interpolation, False)
    return found.astype(values.dtype, order="F", copy=False)  # pandas' layout; the rounding of later sums depends on that


def _name_if_looping(values: NDArray, *args: Any, mask: NDArray, **kwargs: Any) -> str | None:
    is_time = values.dtype.kind in "mM"  # pandas calls the function again, with integers
    return "pandas.DataFrame.quantile" if len(values) > 1 and not is_time and mask.any() else None


hook(_QUANTILES, "_nanquantile", name="pandas.DataFrame.quantile", min_size=0, name_of=_name_if_looping,
     private=private("values, qs, *, na_value, mask, interpolation", samples.quantiles_of_rows))(_row_quantiles)
