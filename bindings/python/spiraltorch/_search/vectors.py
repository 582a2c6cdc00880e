# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads the vectors and filters of a search from containers, and checks their labels and units. Arrays and lists do not need NumPy."""
from __future__ import annotations

from .. import _engine
from .._core import units
from .._inputs.entry import has_numpy
from .inputs import PRODUCT_TOLERANCE, has_float32, is_sparse, list_as_array, narrowed

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from typing import Any

    from .._inputs.base import Input, NDArray

_BUILT_IN = {bool, int, float, str, list, tuple, set, frozenset, range}


def is_container(given: object) -> bool:
    """Return whether an object must be read by the input adapter."""
    if _engine.is_plain(given):
        return getattr(getattr(given, "dtype", None), "hasobject", False)
    return not (isinstance(given, (list, tuple, range)) or is_sparse(given)) and has_numpy()


def read(given: object, name: str) -> Input:
    from .._inputs import adapter  # which imports NumPy

    return adapter.read(given, name)


def check_rows(rows: Input | None, other: Input, axes: Sequence[int | None] = (0,)) -> None:
    """Raise ValueError if an argument with an entry for each vector has other labels than the vectors. None stands for no labels."""
    from .._inputs.labels import check_labels

    if rows is not None:
        check_labels(rows, other, axes)


def rows_for_filters(rows: Input | None, name: str, *filters: object) -> Input | None:
    """Return the rows. If they have no labels, return a stand-in, through which the labels of the filters are compared with each other."""
    if rows is not None or all(each is None or _engine.is_plain(each) for each in filters) or not has_numpy():
        return rows
    from .._inputs.base import Input

    return Input(None, name, (0,))


def _has_arrays_as_items(data: Input) -> bool:
    """Return whether a column holds Python objects with a length, as a pandas column of embeddings does."""
    if data.arrow is not None or data.categorical is not None or data.ndim != 1 or not data.dtype.hasobject:
        return False
    return data.shape == (0,) or any(hasattr(item, "__len__") and not isinstance(item, (str, bytes)) for item in data.values)


class Space:
    """What the vectors of a search must have in common: the labels of their components, and a unit if the metric depends on it."""

    def __init__(self, metric: str) -> None:
        self.metric = metric
        self._unit: tuple[object, str] | None = None  # and who has it
        self._labels: tuple[Any, str, bool] | None = None  # who has them, and whether they are the columns of a matrix

    def copy(self) -> Space:
        made = Space(self.metric)
        made._unit, made._labels = self._unit, self._labels
        return made

    def _check_unit(self, data: Input, is_query: bool) -> None:
        if data.unit is None or self.metric == "cosine" or (self.metric == "dot" and is_query):  # a scale does not change the order
            return
        unit, owner = self._unit = self._unit or (data.unit, data.name)
        if not units.are_same(data.unit, unit):
            raise ValueError(f"{data.name}: has the unit {units.name_of(data.unit)}, but {owner} has {units.name_of(unit)}; "
                             "convert them to one unit")

    def _check_labels(self, data: Input) -> None:
        """The index of a single vector may be that of a table's rows. It counts only if it shares a label with the others."""
        labels, is_matrix = None if data.is_list else data.labels[-1], data.ndim == 2
        if labels is None:
            return
        first, owner, are_columns = self._labels = self._labels or (labels, data.name, is_matrix)
        if first is labels or list(first) == list(labels):
            self._labels = first, owner, are_columns or is_matrix
        elif (is_matrix and are_columns) or not set(first).isdisjoint(labels):
            raise ValueError(f"{data.name}: has other columns than {owner}, or another order of them; select the same columns, or pass "
                             f"{data.name}.to_numpy() to match by position")
        elif is_matrix:
            self._labels = labels, data.name, True

    def _numbers(self, data: Input, is_query: bool) -> Any:
        self._check_unit(data, is_query)
        if data.ndim > 0:
            self._check_labels(data)
        return data.unmasked()

    def _items(self, items: Sequence[object], name: str, is_query: bool) -> Sequence[Any]:
        if set(map(type, items)) <= _BUILT_IN:
            return items
        return [self._numbers(read(item, f"{name}[{number}]"), is_query) if is_container(item) else item
                for number, item in enumerate(items)]

    def read(self, given: Any, name: str, is_query: bool) -> tuple[Any, Input | None]:
        """Return an array or a list, and the input whose first axis labels the vectors, if there is one.

        Raises ValueError if the labels or the unit differ from those that this space has seen. It remembers them.
        """
        if isinstance(given, (list, tuple)):
            return self._items(given, name, is_query), None
        if not is_container(given):
            return given, None
        data = read(given, name)
        if not _has_arrays_as_items(data):
            return self._numbers(data, is_query), data if data.is_list or data.ndim == 2 else None
        import numpy as np

        items = self._items(data.values.tolist(), name, is_query)
        is_regular = all(isinstance(item, np.ndarray) and item.shape == items[0].shape for item in items)
        return np.stack(items) if items and is_regular else items, data


# ---- Ids and filters ----


def ids_of(data: Input) -> NDArray:
    """Return the elements of an input as ids, with None for nulls."""
    from .._inputs.factors import elements_of

    if data.mask is not None:
        raise TypeError(f"{data.name}: is a masked array, whose mask would be ignored; give {data.name}.compressed()")
    return elements_of(data)


def read_row_ids(given: object, name: str, rows: Input | None = None) -> object:
    """Convert a container of ids to an array. Its labels must be those of the rows."""
    if not is_container(given):
        return given
    data = read(given, name)
    check_rows(rows, data)
    return ids_of(data)


def _split_lists(data: Input, convert: Callable[[Input], NDArray]) -> list[NDArray]:
    """Return each list of an Arrow column as an array. A null list is empty."""
    from .._inputs.arrow_inputs import ArrowColumn

    lists: list[NDArray] = []
    for array in data.arrow or ():
        ends, nulls = array.offsets(), array.with_validity(range(array.length)).nulls()
        items = convert(ArrowColumn([array.children[0].slice(int(ends[0]), int(ends[-1]))], data.name))
        ends = (ends - ends[0]).tolist()
        lists += [items[start:start if is_null else end] for start, end, is_null in zip(ends, ends[1:], nulls, strict=False)]
    return lists


def read_filter(given: Any, name: str, queries: Input | None, database: Input | None, convert: Callable[[Input], NDArray]) -> Any:
    """Convert the containers in `search` or `leave_out` to arrays. One entry per query, and a mask, must have the labels of those rows."""
    if isinstance(given, (list, tuple)) and not set(map(type, given)) <= _BUILT_IN:
        return [read_filter(item, name, None, database, convert) if is_container(item) else item for item in given]
    if not is_container(given):
        return given
    data = read(given, name)
    if data.is_list or (data.shape != (0,) and _has_arrays_as_items(data)):
        check_rows(queries, data)
        if data.is_list:
            return _split_lists(data, convert)
        return read_filter([[] if item is None else item for item in data.values], name, None, database, convert)
    values = convert(data)
    if values.ndim == 2:
        check_rows(queries, data)
    if values.dtype.kind == "b" or (values.dtype.hasobject and values.size > 0 and isinstance(values.flat[0], bool)):
        check_rows(database, data, (0,) if values.ndim == 1 else (None, 0))
    return values.tolist() if values.dtype.hasobject else values


# ---- What the extension calls unless all arguments are plain arrays ----


def _both(space: Space, queries: Any, database: Any, names: tuple[str, str]) -> tuple[Any, Any, Input | None, Input | None]:
    database, database_rows = space.read(database, names[1], False)
    queries, query_rows = space.read(queries, names[0], True)
    if isinstance(queries, (list, tuple)):
        queries = list_as_array(queries, names[0], space.metric, database)
    if isinstance(database, (list, tuple)):
        database = list_as_array(database, names[1], space.metric, queries)
    return queries, database, query_rows, database_rows


def read_row_filters(search: object, leave_out: object, queries: Input | None = None, database: Input | None = None) -> tuple[object, ...]:
    """Convert `search` and `leave_out` where they select by position. queries and database are the inputs that label those rows."""
    queries = rows_for_filters(queries, "queries", search, leave_out)
    database = rows_for_filters(database, "database", search, leave_out)
    return tuple(read_filter(given, name, queries, database, lambda data: data.complete())
                 for given, name in ((search, "search"), (leave_out, "leave_out")))


def search_arguments(queries: object, database: object, search: object, leave_out: object, metric: str) -> tuple[object, ...]:
    """Convert the arrays of nearest or within."""
    queries, database, query_rows, database_rows = _both(Space(metric), queries, database, ("queries", "database"))
    return queries, database, *read_row_filters(search, leave_out, query_rows, database_rows)


def product_arguments(x: Any, weights: Any, search: object, leave_out: object, bias: object) -> tuple[object, ...]:
    """Convert the arrays of product_topk."""
    first, second, x_rows, weight_rows = _both(Space("dot"), x, weights, ("x", "weights"))
    first, second, added = _in_one_dtype((x, weights, bias), [first, second, _read_bias(bias, x, weights, weight_rows)])
    return first, second, *read_row_filters(search, leave_out, x_rows, weight_rows), added


def _in_one_dtype(given: Sequence[object], arrays: list[Any]) -> list[Any]:
    """Give the arrays that were lists the dtype float32 if all others have it, and it is precise enough. A list has no dtype of its own."""
    lists = [at for at, each in enumerate(given) if isinstance(each, (list, tuple))]
    if not lists or {has_float32(each) for at, each in enumerate(arrays) if at not in lists and each is not None} != {True}:
        return arrays
    floats = {at: narrowed(arrays[at], PRODUCT_TOLERANCE) for at in lists}
    return arrays if any(each is None for each in floats.values()) else [floats.get(at, each) for at, each in enumerate(arrays)]


def _read_bias(bias: object, x: Any, weights: Any, rows: Input | None) -> object:
    if isinstance(bias, (list, tuple)):
        return list_as_array(bias, "bias", "dot", None)
    if not is_container(bias):
        return bias
    from .._core.wrappers import peel

    data = read(bias, "bias")
    check_rows(rows, data)
    product = None if data.unit is None else units.product(peel(x)[1], peel(weights)[1])
    if product is not None and not units.are_same(data.unit, product):
        raise ValueError(f"bias: has the unit {units.name_of(data.unit)}, but the products have {units.name_of(product)}; convert it to "
                         "that unit")
    return data.unmasked().copy()  # which is contiguous
