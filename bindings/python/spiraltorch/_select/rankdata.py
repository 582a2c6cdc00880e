# SPDX-License-Identifier: AGPL-3.0-or-later
"""`rankdata` of any container. Plain arrays without keys need no NumPy, so the modules that do are imported on demand."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal

from .. import _engine
from .._core.exports import set_module
from .._core.keywords import check_keywords
from .._inputs.entry import implementation
from .._inputs.table_defaults import LEFT_OUT, STATISTIC
from .robust import named_dim

if TYPE_CHECKING:
    from .._inputs.base import Input, NDArray

_Rule = tuple[str, bool, bool, str]  # method, descending, pct, nan


def _comparable(data: Input) -> NDArray:
    """Return numbers in the exact order of the elements, with NaN for nulls and NaT."""
    if data.is_list:
        data.numbers()  # raises the TypeError for columns of lists
    data.check_rankable()
    values, nulls = data.values, data.nulls
    if data.is_time:
        is_nat, values = values != values, values.view("i8")
        nulls = is_nat if nulls is None else nulls | is_nat
    if nulls is None or not nulls.any():
        return values
    import numpy as np

    from .._inputs.base import fits, with_nan

    if values.dtype.kind in "iu" and not fits(values, np.dtype("f8"), nulls):
        values = np.asarray(_engine.rank_elements(values, None, "dim", "dense", False, False, "propagate"))
    return with_nan(values, nulls)


def _rank_unmasked(values: NDArray, mask: NDArray, axis: int | None, rule: _Rule, codes: NDArray | None) -> NDArray:
    """Rank all elements in one call, with a group for each slice, in which the masked elements are not."""
    import numpy as np

    groups = np.zeros((), "i8")
    if axis is not None:
        batch = (*values.shape[:axis], 1, *values.shape[axis + 1:])
        groups = np.arange(np.prod(batch, dtype="i8")).reshape(batch)
        if codes is not None:
            groups = groups * (int(codes.max(initial=0)) + 1) + codes.reshape(-1, *(1,) * (values.ndim - axis - 1))
    if groups.max(initial=0) >= 2**31 - 1:
        raise ValueError("x: is a masked array with 2**31 slices or more; rank it in parts")
    codes = np.where(mask, np.int32(-1), groups.astype("i4")).ravel()
    return np.asarray(_engine.rank_elements(values, None, "dim", *rule, codes, int(groups.max(initial=0)) + 1))


def _rank_array(values: NDArray, axis: Any, *arguments: Any) -> Any:
    """Write the ranks in the memory order of the elements."""
    if axis is not None and values.ndim > 1 and values.flags.f_contiguous and -values.ndim <= axis < values.ndim:
        return _engine.rank_elements(values.T, -1 - axis, *arguments).T
    return _engine.rank_elements(values, axis, *arguments)


def _rank_container(data: Input, given: Any, name: str, rule: _Rule, by: Any) -> Any:
    codes, count = None, 0
    if isinstance(given, (tuple, list)):
        raise TypeError(f"{name}: expected an integer or None, got {given!r}; reshape x to rank along several axes")
    axis = None if given is None else implementation("axes_named")(given, name, data.ndim)[0]
    if by is not None:
        data = implementation("as_vector")(data) if axis is None else data
        axis, _, groups = implementation("groups_along")(data, axis, by)
        codes, count = groups.rows, groups.count
    data.check_units(axis)
    values = _comparable(data)
    if data.mask is not None:
        return data.wrap(_rank_unmasked(values, data.mask, axis, rule, codes), "plain", data.mask.copy())
    return data.wrap(_rank_array(values, axis, name, *rule, codes, count), "plain")


def rankdata(x: Any, dim: int | None = LEFT_OUT, *, method: Literal["average", "min", "max", "dense", "ordinal"] = "average",
             ascending: bool = True, pct: bool = False, nan: Literal["propagate", "omit", "error", "greatest", "least"] | None = None,
             by: Any = None, axis: Any = ..., **unknown: object) -> Any:
    """The rank of each element, from 1, like scipy.stats.rankdata and pandas' rank.

    x: as in median. Masked elements are not ranked, and stay masked.
    dim, or axis: the axis to rank along. By default, or with None, all elements are ranked together. A data frame of several
        columns needs it: 0 ranks each column.
    method: equal values get the mean of their ranks, the lowest or the highest. "dense" is like "min", but leaves no gaps. "ordinal",
        which pandas calls "first", ranks them by position.
    ascending: False gives the largest value rank 1.
    pct: divide by the number of ranked elements, or for "dense", of distinct ones.
    nan: "propagate" makes all ranks NaN if an element is NaN, null or NaT, as SciPy does. "omit" gives NaN only to those elements, as
        pandas does. "greatest" and "least" rank them as one value above or below all others. "error" raises Error. The default is "omit"
        for a table, and otherwise "propagate".
    by: keys, as in quantile. Each element is ranked among those with the same key, and the ranks stay in the order of x.

    Returns float64 in an array of x's library and shape, even if dim is None. It has no gradient. Raises ValueError or TypeError for an
    invalid argument.

    >>> import numpy, spiraltorch
    >>> spiraltorch.rankdata(numpy.array([20, 10, 20, 30])).tolist()
    [2.5, 1.0, 2.5, 4.0]
    >>> spiraltorch.rankdata([20, 10, 20, 30], method="min", ascending=False, by=["a", "a", "b", "b"]).tolist()
    [1.0, 2.0, 2.0, 1.0]
    """
    if unknown:
        check_keywords("rankdata", unknown)
    x, policy = _engine.apply_defaults(x, STATISTIC, dim is axis is LEFT_OUT and by is None, nan)
    given, name = named_dim(dim, axis)
    rule = method, not ascending, pct, policy
    if by is None and _engine.is_plain(x):
        return _engine.rank_elements(x, given, name, *rule)
    values = _engine.read_values(x) if by is None else None
    if by is not None and (keyed := _engine.read_keyed(x, by)):
        return _engine.rank_elements(keyed[0], given, name, *rule, *keyed[1:])
    if values is not None and hasattr(values, "dtype") and values.dtype.kind in "fiu" and (values.ndim == 1 or type(given) is int):
        return _rank_array(values, given, name, *rule)
    return _rank_container(implementation("read_values")(x), given, name, rule, by)


set_module("spiraltorch", rankdata)
