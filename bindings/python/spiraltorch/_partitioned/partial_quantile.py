# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exact distributed quantiles as separate steps, for any framework that can gather Python objects."""
from __future__ import annotations

import dataclasses
import importlib
from collections.abc import Iterable
from typing import Any

from .. import _engine
from .._core import units
from .._core.exports import set_module
from .._inputs.table_defaults import STATISTIC
from .._select import datetimes


class PartialQuantile:
    """Exact quantiles of partitioned data, in two passes over each part. Requires NumPy.

    q, method, nan: as for quantile. By default, the missing values of a table's column are skipped, and NaN in an array gives NaN.

    A part is a one-dimensional array or a list, and may be empty. Parts with different numeric dtypes are ranked as float64.

    Gather sample(part) from all parts, and broadcast bounds(samples). Then gather count(part, bounds) from all parts, and call
    finish(bounds, counts). Pass samples and counts as lists in the order of the parts. For m quantiles, a part of n elements sends up to
    about 5 sqrt(n m) of them. This object and all its results can be pickled.

    >>> import numpy, spiraltorch
    >>> parts = [numpy.arange(0.0, 1000, 2), numpy.arange(1.0, 1000, 2)]
    >>> p = spiraltorch.PartialQuantile([0.5, 0.99])
    >>> bounds = p.bounds([p.sample(part) for part in parts])
    >>> p.finish(bounds, [p.count(part, bounds) for part in parts]).tolist()
    [499.5, 989.01]
    """

    def __init__(self, q: Any, method: Any = "linear", nan: Any = None) -> None:
        np = importlib.import_module("numpy")
        _engine.quantile(np.zeros(1), q, method=method, nan=nan)  # validates the arguments
        self.q, self.method, self.nan = np.asarray(units.fractions(q), "f8").tolist(), method, nan

    @property
    def _steps(self) -> Any:
        return importlib.import_module(".two_pass_quantile", __package__)

    @property
    def _points(self) -> list[float]:
        return self.q if isinstance(self.q, list) else [self.q]

    def _read(self, part: Any) -> Any:
        return importlib.import_module("spiraltorch._inputs.adapter").read(part, "part")

    def _array(self, part: Any) -> Any:
        data = self._read(part)
        array = data.unmasked()
        array = array if data.is_time else _engine.as_numpy(array, "part")
        if array.ndim != 1:
            raise ValueError(f"part: has {array.ndim} axes; give one, such as part.ravel()")
        return array

    def _cells(self, contents: Iterable[Any]) -> Any:
        listed = list(contents)
        cells = importlib.import_module("numpy").empty(len(listed), object)
        cells[:] = listed
        return cells

    def sample(self, part: Any) -> Any:
        """Run the first pass: return a small sample of one part. With nan='error', a NaN raises Error."""
        data = self._read(part)
        array = self._array(data)
        if self.nan == "error" and len(array) > 0:
            _engine.topk(array, 1, nan="error")
        nan = _engine.apply_defaults(part, STATISTIC, False, None)[1]
        return dataclasses.replace(self._steps.sketch_of_chunk(array, (0,), self._points).item(), unit=data.unit, nan=nan)

    def bounds(self, samples: Iterable[Any]) -> Any:
        """Combine the samples of all parts into a lower and an upper bound for each quantile.

        Raises ValueError if their units differ, or if all parts are empty and the result is not NaN, as it is for floats with nan='omit'.
        Raises TypeError if they have no common dtype.
        """
        listed = list(samples)
        filled = [each for each in listed if each.length > 0]
        deciding = [each for each in filled if each.numbers.item() < each.length] or listed  # those with NaN, if there are any
        default = "omit" if all(each.nan == "omit" for each in deciding) else "propagate"
        if not filled and (self.nan or default) == "omit":
            filled = [each for each in listed if self._steps.result_dtype(each.values.dtype, self.method).kind not in "iu"][:1]
        if not filled:
            raise ValueError("samples: their parts have no elements to rank")
        units.common((each.unit for each in filled), "samples", "parts")
        dtypes = {each.values.dtype for each in filled}
        if len(dtypes) > 1:  # as of a column of integers that has gaps in some parts
            if not all(each.values.dtype.kind == "f" or (each.values.dtype.kind in "iu" and abs(each.values * 1.0).max() < 2**53)
                       for each in filled):
                raise TypeError(f"samples: are of parts with {' and '.join(sorted(map(str, dtypes)))}; give all one dtype")
            filled = [dataclasses.replace(each, values=each.values.astype("f8")) for each in filled]
        return dataclasses.replace(self._steps.bounds_of_cells(self._cells(filled), 0, self._points, self.method).item(), nan=default)

    def count(self, part: Any, bounds: Any) -> Any:
        """Run the second pass: count the elements of one part below the bounds, and collect those between them.

        Raises TypeError if the part's dtype has changed since the first pass.
        """
        array = self._array(part)
        if len(array) > 0 and array.dtype != bounds.least.dtype and (bounds.least.dtype != "f8" or datetimes.is_time(array)):
            raise TypeError(f"part: has {array.dtype}, and had {bounds.least.dtype} in the first pass")
        return self._steps.counts_of_chunk(array.astype(bounds.least.dtype, copy=False), self._cells([bounds]), (0,)).item()

    def finish(self, bounds: Any, counts: Iterable[Any]) -> Any:
        """Return the quantiles, bit-identical to quantile of the concatenated parts: a scalar, or shape (len(q),).

        Raises Error if a checksum shows that the second pass read different data.
        """
        cells = self._cells(counts)
        length = sum(each.region[0] for each in cells)
        if length != bounds.length:
            raise _engine.Error(f"counts: are of {length} elements, and the samples were of {bounds.length}; give one for each part")
        nan = self.nan or bounds.nan
        found = self._steps.quantiles_of_cells(cells, self._cells([bounds]), None, None, (0,), self.method, nan, False, False)
        return found if isinstance(self.q, list) else found[0]


set_module("spiraltorch", PartialQuantile)
