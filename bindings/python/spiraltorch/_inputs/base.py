# SPDX-License-Identifier: AGPL-3.0-or-later
"""Input: what every container looks like to the selection functions."""
from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any, Literal

import numpy as np

from .. import _engine
from .._core import masks, units, wrappers
from . import times
from .arrow import Array
from .columns import Column, are_below

NDArray = np.ndarray[Any, Any]
ResultKind = Literal["element", "value", "spread", "plain"]

if _engine.read_values(np.empty(0)) is None:  # the extension could not make the arrays that every conversion needs
    raise RuntimeError(f"NumPy {np.__version__} has a binary interface that this version of SpiralTorch does not know, and this call "
                       "needs it; upgrade spiraltorch, or install 'numpy<3'")


def native(array: NDArray) -> NDArray:
    converted: NDArray | None = array if array.dtype.isnative else _engine.read_values(array)
    return array.astype(array.dtype.newbyteorder("=")) if converted is None else converted


def fits(integers: NDArray, floats: np.dtype[Any], ignored: NDArray | None = None) -> bool:
    """Return whether a float dtype holds all integers exactly, except those that are ignored."""
    if floats.itemsize > integers.itemsize or are_below(integers, 2 ** (np.finfo(floats).nmant + 1)):
        return True
    return ignored is not None and fits(integers[~ignored], floats)


def fits_unit(times: NDArray, dtype: np.dtype[Any], ignored: NDArray | None = None) -> bool:
    """Return whether a dtype holds all times exactly, except those that are ignored. A cast to a finer unit may overflow silently."""
    kept = times if ignored is None or times.dtype == dtype else times[~ignored]
    try:
        return times.dtype == dtype or np.array_equal(kept.astype(dtype).astype(times.dtype), kept, equal_nan=True)
    except OverflowError:
        return False


def with_nan(values: NDArray, is_missing: NDArray) -> NDArray:
    """Return a copy with NaN or NaT for the missing elements. Integers become float64."""
    if values.ndim > 8:  # more than the extension takes
        return with_nan(values.ravel(), is_missing.ravel()).reshape(values.shape)
    return np.asarray(_engine.filled(np.asarray(values), np.asarray(is_missing, bool)))


def with_mask(result: NDArray, is_masked: Any) -> Any:
    """Return a masked array, or its only element if it has no axes. is_masked has the shape of the result."""
    if result.ndim == 0:
        return np.ma.masked if is_masked else result[()]
    masked: Any = result.view(np.ma.MaskedArray)
    if not hasattr(masked, "_mask"):  # a NumPy with other private attributes
        return np.ma.MaskedArray(result, is_masked)
    masked._mask, masked._sharedmask = is_masked, True  # as the constructor does, in half its time
    return masked


class Input:
    """A container as values, nulls, a mask and labels. A subclass implements _load, and overrides what its library has.

    Nulls count as NaN, and masked elements are omitted. Conversions happen on first use, and are cached.
    """

    dims: tuple[object, ...] | None = None  # the names of the axes
    unit: Any = None
    mask: NDArray | None = None  # True for masked elements, or None if this is no masked array
    categorical: tuple[NDArray, Input] | None = None  # pandas' codes, with -1 for nulls, and its categories
    image_shape: tuple[int, ...] | None = None  # of the image that adapter.as_vector has flattened
    is_table = False
    is_numbers = False  # the values are integers or floats without nulls or a mask, and results need no conversion
    is_list = False  # a column of lists whose lengths may differ
    arrow: list[Array] | None = None  # the undecoded chunks of a column that Arrow backs
    selects_float32 = False  # from integers of 8 or 16 bits that have nulls
    companions: tuple[Any, ...] = ()  # the other arguments that labels.check_labels has matched with this one
    cast = "{name}.astype(float)"  # how the library converts to numbers
    _path = "{name}"  # the expression for the masked array in the source
    _contents: tuple[NDArray, NDArray | None] | None = None

    def __init__(self, source: Any, name: str, shape: tuple[int, ...]) -> None:
        self.source, self.name, self.shape, self.ndim = source, name, shape, len(shape)

    def _load(self) -> tuple[NDArray, NDArray | None]:
        """Return the values, and the nulls or None."""
        raise NotImplementedError

    def _loaded(self) -> tuple[NDArray, NDArray | None]:
        if self._contents is None:
            values, nulls = self._load()
            self._contents = native(values), nulls if nulls is not None and nulls.any() else None
        return self._contents

    # ---- What it holds ----

    @property
    def values(self) -> NDArray:
        """The elements in their own dtype, which are arbitrary where they are null. Times with a zone are in UTC. Do not write to it."""
        return self._loaded()[0]

    @property
    def nulls(self) -> NDArray | None:
        """True for null elements, or None if there are none. NaN and NaT are not listed."""
        return self._loaded()[1]

    @property
    def missing(self) -> NDArray | None:
        """True for elements that are null or masked, or None if both `nulls` and `mask` are."""
        nulls, mask = self.nulls, self.mask
        return mask if nulls is None else nulls if mask is None else nulls | mask

    @property
    def dtype(self) -> np.dtype[Any]:
        dtype: np.dtype[Any] = self.values.dtype
        return dtype

    @property
    def is_time(self) -> bool:
        return self.dtype.kind in "Mm"

    @cached_property
    def labels(self) -> Sequence[Any]:
        """For each axis, its labels or None."""
        return (None,) * self.ndim

    @property
    def type_name(self) -> str:
        """What the library calls the dtype."""
        return str(self.dtype)

    def columns(self) -> list[Input]:
        """Return the columns of a table, each with its own dtype. Anything else is its own only column."""
        return [self]

    # ---- Conversions ----

    def check_order(self) -> None:
        """Raise TypeError if the type declares another order than that of its values, as an ordered categorical may."""

    def check_rankable(self) -> None:
        """Raise TypeError unless the elements are real numbers or times, which are ordered by value."""
        dtype = self.dtype
        if (dtype.kind not in "iufMm" or dtype.itemsize > 8) and dtype.name != "bfloat16":
            raise TypeError(f"{self.name}: elements of {self.type_name} cannot be ranked; cast them to a float, integer or time type, "
                            f"as in {self.cast.format(name=self.name)}")
        self.check_order()

    def _filled(self, values: NDArray, is_missing: NDArray) -> NDArray:
        if values.dtype.kind in "iu" and not fits(values, np.dtype("f8"), is_missing):
            raise ValueError(f"{self.name}: its {self.type_name} became float64 because of nulls, which rounds integers from 2**53 on; "
                             f"drop or fill the nulls ({self.name}.dropna() in pandas, {self.name}.drop_nulls() in polars)"
                             + (", or pass one column at a time" if self.is_table else ""))
        return with_nan(values, is_missing)

    def array(self) -> Any:
        """Return what the engine ranks: the values, with NaN or NaT for nulls. The mask is not applied.

        Raises TypeError for other elements than numbers and times, and ValueError if NaN would make floats of integers that they round.
        """
        self.check_rankable()
        values, nulls = self._loaded()
        return values if nulls is None else self._filled(values, nulls)

    def for_selection(self, array: Any) -> Any:
        """Return array() in the dtype that selected elements get. Statistics are not computed from that, because it would round them."""
        is_narrow = self.selects_float32 and self.nulls is not None and self.dtype.kind in "iu" and self.dtype.itemsize < 4
        return array.astype("f4") if is_narrow else array

    def filling(self) -> str:
        """Return the expression that replaces the masked elements of the source, with {name} for it."""
        return masks.filling(self._path)

    def check_units(self, dim: object) -> None:
        """Raise ValueError if a reduction along dim, where None is all axes, would compare numbers in different units."""

    def _reject_masked(self) -> None:
        if self.mask is not None and self.mask.any():
            raise TypeError(masks.masked_message(self.name, self.filling()))

    def unmasked(self) -> Any:
        """Return array() for a function that cannot omit elements. Raises TypeError if one is masked."""
        self._reject_masked()
        return self.array()

    def complete(self) -> NDArray:
        """Return the values of an argument that must not have missing elements, such as weights or offsets."""
        self._reject_masked()
        if self.nulls is not None:
            raise ValueError(f"{self.name}: has missing values; fill them")
        return self.values

    def numbers(self) -> NDArray:
        """Return integers, floats or times, with NaN or NaT for whatever is null or masked."""
        if self.is_list:
            raise TypeError(f"{self.name}: is a column of lists, which this function cannot treat as groups; if they have one length, "
                            "convert it to a matrix or to fixed-size lists, and give dim=1")
        self.check_rankable()
        values, is_missing = self.values, self.missing
        values = values.astype("f4") if values.dtype.type.__name__ == "bfloat16" else values
        if self.mask is not None and values.dtype.kind in "iu" and not fits(values, np.dtype("f8"), is_missing):
            raise ValueError(f"{self.name}: in this function, masked integers require magnitudes below 2**53; subtract an offset first")
        return values if is_missing is None else self._filled(values, is_missing)

    def column(self) -> Column:
        """Return the chunks of a 1-D input, which are not copied."""
        if self.ndim != 1:
            raise ValueError(f"{self.name}: has {self.ndim} axes; groups require 1-D values")
        return Column.of_array(self.values, self.nulls, self.mask)

    def scalar(self, value: Any, name: str) -> Any:
        """Convert a bound or a fill value to this input's terms: a quantity to its unit, a time to datetime64 or timedelta64."""
        if self.is_time:
            return times.scalar(value, self.dtype, name)
        if isinstance(value, (int, float)) or self.unit is None:
            return value
        if hasattr(value, "jd1") and hasattr(value, "to"):  # astropy's TimeDelta
            value = value.to("s")
        if wrappers.peel(value)[1] is None:
            return value
        self.check_units(None)  # one number cannot stand for it in columns of several units
        given = wrappers.unwrap(value, name)
        return np.asarray(units.convert_argument(given.values, given.unit, self.unit, name, self.name))[()]

    # ---- Results ----

    def wrap(self, result: Any, kind: ResultKind = "value", missing: NDArray | None = None) -> Any:
        """Return a NumPy result of any shape, which was computed from numbers(), as the caller gets it.

        kind: "element" if the results were taken from the input, "value" if they may lie between elements, "spread" for differences of
            elements, and "plain" for ranks, counts, indices and flags.
        missing: which results of a masked input are masked; by default, those that are NaN.
        """
        result = np.asarray(result)
        is_masked = False if self.mask is None else result != result if missing is None else missing
        if kind == "spread" and self.is_time and result.dtype.kind == "f":
            result = times.durations(result, self.dtype)
        elif kind != "plain" and self.dtype.type.__name__ == "bfloat16":
            result = result.astype(self.dtype)
        elif kind == "element" and self.mask is not None and self.dtype.kind in "iu" and self.nulls is None:
            result = np.nan_to_num(result).astype(self.dtype)
        return result[()] if self.mask is None else with_mask(result, is_masked)
