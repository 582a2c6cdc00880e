# SPDX-License-Identifier: AGPL-3.0-or-later
"""One-pass streaming quantiles with a relative error bound (DDSketch)."""
from __future__ import annotations

import array
import importlib
import itertools

from .. import _engine
from .._core import units
from .._core.exports import set_module
from .._inputs.entry import has_numpy
from .._inputs.table_defaults import STATISTIC, check_one_column
from .._search.inputs import as_array

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    import builtins
    from collections.abc import Iterator
    from typing import Any

    from .._engine import _Buffer, _Method, _NanUse


class QuantileSketch:
    """Approximate quantiles of a stream, in one pass and little memory. For exact results in several passes, use stream_quantile.

    error: the relative error bound, from 0.00001 to 0.5; other values raise ValueError. At 0.001, a sketch uses 4 KB per power of two that
        the data covers.

    This is DDSketch (Masson, Rim and Lee 2019), with bins taken from the floating-point bits. The order of additions and merges does not
    matter: the same elements always give the same bytes. A sketch is thread-safe, and can be pickled and copied.

    >>> import spiraltorch
    >>> here, there = spiraltorch.QuantileSketch(), spiraltorch.QuantileSketch()
    >>> here.add(range(5000))
    >>> there.add(range(5000, 10001))
    >>> here.merge(spiraltorch.QuantileSketch.from_bytes(there.bytes()))
    >>> here.count, here.quantile(0.99)
    (10001, 9904.0)
    """

    _unit: object = None  # of the quantities that were added

    def __init__(self, error: float = 0.001) -> None:
        self._sketch = _engine.sketch_open(error)

    @property
    def error(self) -> float:
        """The guaranteed relative error: the requested error, rounded down to a power of two."""
        return _engine.sketch_info(self._sketch)[0]

    @property
    def count(self) -> int:
        """The number of elements added, including NaNs."""
        return _engine.sketch_info(self._sketch)[1]

    def add(self, x: Any) -> None:
        """Add a number, an iterable of numbers, or all elements of an array of any shape that topk accepts.

        A table's missing values are skipped. Other NaNs, and infinities, are counted. Raises TypeError for non-numeric input, times and
        masked elements, and ValueError for a data frame of several columns, or a quantity whose unit is not that of earlier ones. After any
        error or Ctrl-C, the sketch is unchanged.
        """
        if isinstance(x, (float, int)):
            _engine.sketch_add(self._sketch, x, False)
            return
        is_table = _engine.apply_defaults(x, STATISTIC, False, None)[1] == "omit"
        numbers, unit = _numbers(x, is_table)
        self._check_unit(unit, "x")
        _engine.sketch_add(self._sketch, numbers, is_table)
        if unit is not None:
            self._unit = unit

    def _check_unit(self, unit: object, name: str) -> None:
        if unit is not None and self._unit is not None and not units.are_same(unit, self._unit):
            raise ValueError(f"{name}: has unit {units.name_of(unit)}, but the sketch has {units.name_of(self._unit)}; convert them to "
                             "one unit")

    def merge(self, other: QuantileSketch) -> None:
        """Add the contents of another sketch, which is not modified. Raises ValueError if their error bounds or units differ."""
        if not isinstance(other, QuantileSketch):
            raise TypeError(f"other: is of type {type(other).__name__}; give a QuantileSketch, which from_bytes makes of bytes")
        self._check_unit(other._unit, "other")
        _engine.sketch_merge(self._sketch, other._sketch)
        if other._unit is not None:
            self._unit = other._unit

    def quantile(self, q: Any, *, method: _Method = "linear", nan: _NanUse = "propagate") -> Any:
        """Estimate spiraltorch.quantile of all added elements, as float64, within the relative error.

        q, method, nan: as for spiraltorch.quantile. nan applies to the NaNs that were counted.

        The minimum, the maximum, zeros and infinities are exact. When interpolating between a negative and a positive element, the error is
        relative to the larger magnitude.

        Returns a float for a scalar q, or a float64 array (NumPy's, if installed) for a sequence. Raises ValueError if the sketch is empty.
        """
        found = _engine.sketch_quantiles(self._sketch, q, method, nan)
        return found if isinstance(found, float) else as_array(found)

    def bytes(self) -> builtins.bytes:
        """Serialize the sketch, in 2 to 4 bytes per nonempty bin. The format is portable, and later releases can read it."""
        return _engine.sketch_to_bytes(self._sketch)

    __bytes__ = bytes

    @classmethod
    def from_bytes(cls, data: _Buffer) -> QuantileSketch:
        """Restore a sketch from the result of bytes(). Untrusted input is safe: invalid or corrupt data raises Error."""
        sketch = cls.__new__(cls)
        sketch._sketch = _engine.sketch_from_bytes(data)
        return sketch

    def __getstate__(self) -> dict[str, Any]:
        return {**vars(self), "_sketch": self.bytes()}

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state, _sketch=_engine.sketch_from_bytes(state["_sketch"]))

    def __repr__(self) -> str:
        return f"<spiraltorch.QuantileSketch of {self.count} elements, error {self.error:.2g}>"


def _may_hide_something(items: Any) -> bool:
    """Return whether converting the items to floats might drop a mask or a unit."""
    types = set(map(type, items)) - {int, float}
    return bool(types) and any(map(importlib.import_module("spiraltorch._core.wrappers").may_hide_something, types))


def _non_numeric(error: TypeError) -> TypeError:
    return TypeError(f"x: has a non-numeric element ({error}); add arrays one at a time")


def _numbers_of_iterator(items: Iterator[Any]) -> tuple[object, object]:
    """Like `_numbers`. The items are read in batches, because they take more memory than their values."""
    numbers, unit = array.array("d"), None
    while batch := list(itertools.islice(items, 1024)):
        if _may_hide_something(batch) and has_numpy():
            data = importlib.import_module("spiraltorch._inputs.adapter").read(batch)
            batch, unit = data.unmasked().tolist(), units.common((unit, data.unit), "x", "items")
        try:
            numbers.fromlist(batch)
        except TypeError as error:
            raise _non_numeric(error) from None
    return numbers, unit


def _numbers(x: Any, is_table: bool) -> tuple[object, object]:
    """Return an array that the engine reads, and its unit or None."""
    if isinstance(x, (str, bytes, bytearray)):
        raise TypeError("x: is text or bytes; give numbers, or read a serialized sketch with from_bytes and merge it")
    is_plain = _engine.is_plain(x)
    if is_plain and (hasattr(x, "__dlpack__") or isinstance(x, (array.array, memoryview)) or not hasattr(x, "__iter__")):
        return x._elements() if hasattr(x, "_elements") else x, None
    floats: Any = _engine.read_values(x) if is_table or isinstance(x, (list, tuple)) else None  # which have no unit if C reads them
    if getattr(floats, "dtype", None) == "float64" and (floats.ndim == 1 or not is_table):
        return floats, None
    if is_plain:
        return _numbers_of_iterator(iter(x))
    if isinstance(x, range) or (isinstance(x, (list, tuple)) and not _may_hide_something(x)):
        try:
            return array.array("d", x), None
        except TypeError as error:
            if not has_numpy():
                raise _non_numeric(error) from None
    if not has_numpy():
        return x if floats is None else floats, None
    data = importlib.import_module("spiraltorch._inputs.adapter").read_reduced(x, True)
    check_one_column(data)
    return data.unmasked(), data.unit


set_module("spiraltorch", QuantileSketch)
