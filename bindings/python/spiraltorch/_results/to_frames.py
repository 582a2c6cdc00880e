# SPDX-License-Identifier: AGPL-3.0-or-later
"""Grouped.to_pandas and Grouped.to_polars.

A column is first restored in the library that it came from. If that is not the target, the libraries' own conversion follows, so that
the result joins with the caller's frame after the same conversion.
"""
from __future__ import annotations

import itertools
from importlib import import_module
from typing import Any, NamedTuple

import numpy as np

from .._core import units
from .._inputs.adapter import read
from .._inputs.base import NDArray
from .._inputs.kinds import is_image
from .._inputs.lists import objects_of
from .labels import LEVELS, attach
from .plain_labels import restored

_PLAIN: tuple[Any, ...] = None, None, False, False  # what attach would remember of a NumPy array

# The dtypes that all libraries hold as NumPy does, by their names in polars, in lower case, and in PyArrow.
_NUMBERS = {dtype.name: dtype for dtype in map(np.dtype, "bBhHiIqQfd")} | {"float": np.dtype("f4"), "double": np.dtype("f8")}


class _Labels(NamedTuple):
    """What labels.attach remembers. values and keys are None for plain arrays."""

    is_ranks: bool | None = None  # None if nothing was remembered
    q: float | list[float] | None = None
    axis: Any = None
    values: Any = None
    keys: Any = None


class _Table(NamedTuple):
    keys: list[_Column]
    column_names: list[Any]
    columns: dict[int, _Column]  # by position: those that need a conversion of their own
    is_ranks: bool
    block: NDArray | None = None  # a copy of all other columns, one in each row. A Series for each would take longer than the statistics
    names: list[Any] | None = None  # of the columns of x, if each has its own results
    q: list[float] | None = None  # if each has its own column


class _Column(NamedTuple):
    data: NDArray
    name: Any = None
    dtype: Any = None  # of any library
    nan_is_null: Any = True


def _field(keys: NDArray, number: int, count: int, is_multi_index: bool = False) -> NDArray:
    """Return one of the columns of keys that came from a table, a struct or a MultiIndex."""
    are_tuples = (count > 1 or is_multi_index) and all(isinstance(key, tuple) and len(key) == count for key in keys)
    if not are_tuples:
        if count == 1:
            return keys
        raise ValueError(f"by: has {count} columns, unlike the keys of this result; pass the by of its call")
    items = [key[number] for key in keys]
    types = set(map(type, items)) - {type(None)}
    if types in ({float}, {np.datetime64}, {np.timedelta64}):
        return np.array(items, np.asarray(next(item for item in items if item is not None)).dtype)
    return objects_of(items)


# ---- One column, in each library ----


def _stored_key(key: Any) -> Any:
    if hasattr(key, "closed"):  # an Interval, whose ends may be times of pandas
        return tuple(getattr(end, "asm8", end) for end in (key.left, key.right))
    return getattr(key, "ordinal", getattr(key, "bytes", int(key) if isinstance(key, bool) else key))  # Period, UUID and bool8


def _stored(data: NDArray) -> tuple[NDArray, list[int | None]]:
    """Return the valid keys of an Arrow extension type as its storage type holds them, and each key's position among those, or None."""
    keys, numbers = data.tolist(), itertools.count()
    return objects_of([_stored_key(key) for key in keys if key is not None]), [None if key is None else next(numbers) for key in keys]


def _arrow_array(data: NDArray, dtype: Any, nan_is_null: Any) -> Any:
    pa = import_module("pyarrow")
    if pa.types.is_run_end_encoded(dtype) or pa.types.is_dictionary(dtype):
        values = _arrow_array(data, dtype.value_type, nan_is_null)
        return values.dictionary_encode().cast(dtype) if pa.types.is_dictionary(dtype) else values
    if pa.types.is_null(dtype):
        return pa.nulls(len(data))
    if pa.types.is_struct(dtype):
        fields = [_arrow_array(_field(data, number, len(dtype)), field.type, True) for number, field in enumerate(dtype)]
        return pa.StructArray.from_arrays(fields, [field.name for field in dtype])
    if hasattr(dtype, "storage_type"):
        stored, positions = _stored(data)
        if pa.types.is_struct(dtype.storage_type):
            return dtype.wrap_array(_arrow_array(stored, dtype.storage_type, True).take(pa.array(positions, pa.int64())))
        return dtype.wrap_array(pa.array([None if at is None else stored[at] for at in positions], dtype.storage_type))
    if data.dtype.kind == "O":
        return pa.array(data.tolist(), dtype)
    values = pa.array(data, from_pandas=bool(nan_is_null) or data.dtype.kind != "f")
    return (values.cast("int64").cast(f"int{dtype.bit_width}") if pa.types.is_time(dtype) else values).cast(dtype)


def _polars_series(data: NDArray, dtype: Any, nan_is_null: Any) -> Any:
    pl = import_module("polars")
    if hasattr(dtype, "ext_storage"):
        stored, positions = _stored(data)
        return _polars_series(stored, dtype.ext_storage(), True).gather(pl.Series(positions, dtype=pl.Int64)).ext.to(dtype)
    if dtype == pl.Struct:
        fields = {field.name: _polars_series(_field(data, number, len(dtype.fields)), field.dtype, True)
                  for number, field in enumerate(dtype.fields)}
        return pl.DataFrame(fields).to_struct()
    if data.dtype.kind in "OUSTV":
        try:
            return pl.Series(data.tolist(), dtype=dtype)
        except (TypeError, OverflowError, pl.exceptions.PolarsError):  # keys of several types
            return pl.Series(data.tolist(), dtype=pl.Object)
    if data.dtype.kind in "Mm" and data.dtype != "M8[D]" and np.datetime_data(data.dtype)[0] in ("Y", "M", "W", "D", "h", "m", "s"):
        data = data.astype(f"{data.dtype.kind}8[ms]")  # polars has no coarser unit
    series = pl.Series(data.copy(), nan_to_null=bool(nan_is_null))
    return series if dtype is None else (series.to_physical() if dtype == pl.Time else series).cast(dtype)


def _pandas_series(data: NDArray, dtype: Any) -> Any:
    pd = import_module("pandas")
    if hasattr(dtype, "categories"):
        entries = dtype.categories.dtype
        return pd.Series(pd.Categorical(_pandas_series(data, entries if entries.kind in "Mm" else np.dtype(object)), dtype=dtype))
    if hasattr(dtype, "pyarrow_dtype"):
        return pd.Series(pd.arrays.ArrowExtensionArray(_arrow_array(data, dtype.pyarrow_dtype, True)))
    if hasattr(dtype, "tz"):
        return pd.Series(pd.to_datetime(data, utc=True).tz_convert(dtype.tz)).astype(dtype)
    if isinstance(dtype, np.dtype) and (dtype.kind not in "Ofiub" or (dtype.kind in "iub" and pd.isna(data).any())):
        dtype = None  # pandas has other dtypes for these
    if dtype is None and data.dtype.kind in "OSV":
        items = _with_null_integers(data) if set(map(type, data)) == {int, type(None)} else data.tolist()
        return pd.Series(items, dtype=None if len(data) else object)
    return pd.Series(data, dtype=dtype.newbyteorder("=") if isinstance(dtype, np.dtype) else dtype, copy=True)


def _with_null_integers(data: NDArray) -> Any:
    """pandas would make floats of them, which rounds large ones."""
    try:
        return import_module("pandas").array(data.tolist(), "Int64")
    except (TypeError, OverflowError):
        return data


def _has_null_among_integer_intervals(data: NDArray) -> bool:
    valid = [key for key in data if key is not None]
    return len(valid) < len(data) and all(isinstance(key.left, (int, np.integer)) for key in valid)


def _series(column: _Column, target: str) -> Any:
    """Return a column as a Series of pandas or polars."""
    data, name, dtype, nan_is_null = column
    library = "pyarrow" if hasattr(dtype, "extension_name") else type(dtype).__module__.partition(".")[0]
    if dtype is ... and data.dtype.kind == "M" and data.dtype != "M8[D]":
        raise ValueError(f"the time zone of {name or 'a column'} is unknown; pass by= or x= as columns of pandas, polars or PyArrow")
    if target == "polars":
        if library == "pyarrow":
            return import_module("polars").from_arrow(_arrow_array(data, dtype, nan_is_null))
        if library == "pandas" and not hasattr(dtype, "fill_value"):  # polars takes no sparse columns
            return import_module("polars").from_pandas(_pandas_series(data, dtype))
        return _polars_series(data, dtype if library == "polars" else None, nan_is_null)
    if library not in ("pyarrow", "polars"):
        return _pandas_series(data, dtype if library in ("pandas", "numpy") else None)
    if "pandas.interval" in str(dtype) and _has_null_among_integer_intervals(data):  # of which PyArrow would make (-2**63, -2**63]
        return import_module("pandas").Series(data, dtype=object, copy=True)
    if library == "polars" and str(dtype).endswith("Int128"):  # which polars cannot convert
        return _pandas_series(data, None)
    series = (_arrow_array if library == "pyarrow" else _polars_series)(data, dtype, nan_is_null).to_pandas()
    return _pandas_series(data, None) if data.dtype.kind == "O" and series.dtype.kind == "f" else series  # integers with nulls


# ---- The rows and columns ----


def _labels_of(result: Any, by: Any, x: Any, q: Any) -> _Labels:
    """Return the remembered labels, with those of the given arguments in their place."""
    fields, has_key_list = result._st_labels, type(result.keys) is tuple
    if fields is None and by is None:
        raise ValueError("by: this result does not know the names, types and time zones of its keys; pass the by of its call")
    is_list = isinstance(by, (list, tuple)) and any(
        (hasattr(item, "__len__") and not isinstance(item, (str, bytes, tuple))) or is_image(type(item)) for item in by)
    if by is not None and (is_list != has_key_list or (is_list and len(by) != len(result.keys))):
        wanted = f"a list of {len(result.keys)} key columns" if has_key_list else "one key column or table"
        raise ValueError(f"by: expected {wanted}, as in the call")
    if isinstance(by, str) or isinstance(x, str):
        raise TypeError(f"{'by' if isinstance(by, str) else 'x'}: expected the column of the call, not its name")
    own = _Labels(*fields or ())
    axis = own.axis if fields else 0
    given = _Labels(*attach(result._replace(keys=None if by is None else result.keys), False, None, axis, x, by)._st_labels)
    if getattr(x, "ndim", 1) == 2 and not given.values[3]:  # a matrix, whose columns are numbered
        given = given._replace(values=(range(x.shape[1 - (axis or 0) % 2]), None, None, True))
    return _Labels(own.is_ranks, own.q if q is None else np.asarray(units.fractions(q), float).tolist(), given.axis,
                   restored(own.values) if x is None else given.values, restored(own.keys) if by is None else given.keys)


def _columns_of(source: Any, count: int) -> list[tuple[Any, Any, Any]]:
    """Return the name, the dtype, and whether NaN stands for null, for each column of an argument. Those of a matrix are numbered."""
    names, dtypes, nulls, is_table = _PLAIN if source is None else source
    if is_table:
        return list(zip(names, [None] * len(names) if dtypes is None else dtypes, nulls or [True] * len(names), strict=True))
    return [(names, dtypes, nulls)] if count < 0 else [(number, None, True) for number in range(count)]


def _keys(result: Any, labels: _Labels) -> list[_Column]:
    arrays = result.keys if type(result.keys) is tuple else [result.keys]
    found = []
    for keys, source in zip(arrays, labels.keys or [None] * len(arrays), strict=True):
        columns = _columns_of(source, -1)
        is_multi_index = source is not None and source[3] == LEVELS
        found += [_Column(_field(np.asarray(keys), number, len(columns), is_multi_index), *each) for number, each in enumerate(columns)]
    return found


def _layout(result: Any, labels: _Labels, values: NDArray, groups: int) -> tuple[bool, Any, int]:
    """Return whether the result has ranks, the quantiles if they are an axis, and the axis of x that the keys ran along."""
    q, axis = labels.q if isinstance(labels.q, list) else None, int(labels.axis or 0) % 2
    if labels.is_ranks is not None:
        return labels.is_ranks, q, axis
    # Nothing was remembered. An axis of the values could hold ranks, columns or quantiles, so the arguments must tell.
    q, is_table = q or None, labels.values is not None and labels.values[3]
    has_more_axes = values.ndim > 1 + (q is not None) + is_table
    if labels.values is None and (has_more_axes or values.dtype.kind == "M"):
        unknown = "whether its values are ranks, columns or quantiles" if has_more_axes else "the time zone of its values"
        raise ValueError(f"x: this result does not know {unknown}; pass the x of its call")
    if has_more_axes and labels.q is None and values.shape[1] == groups:
        raise ValueError("q: this result may have several quantiles; pass the q of its call, or q=() if it had none")
    return has_more_axes and not labels.q and result.indices is not None, q, axis


def _value_column(data: NDArray, name: Any, dtype: Any, is_like_x: bool) -> _Column:
    """is_like_x: the values are elements of x, or times between them. Other statistics only keep the way that pandas marks nulls."""
    dtype = dtype.categories.dtype if hasattr(dtype, "categories") else getattr(dtype, "value_type", dtype)
    if np.ma.isMaskedArray(data):
        missing: Any = {"f": np.nan, "M": "NaT", "m": "NaT"}.get(data.dtype.kind)
        data = objects_of(data.tolist()) if missing is None and np.ma.is_masked(data) else np.ma.filled(data, missing)
    if is_like_x or data.dtype.kind == "M":
        return _Column(data, name, dtype)
    if hasattr(dtype, "pyarrow_dtype"):
        return _Column(data, name, type(dtype)(import_module("pyarrow").from_numpy_dtype(data.dtype)))
    return _Column(data, name, import_module("pandas").array(data[:0]).dtype if hasattr(dtype, "numpy_dtype") else None)


def _is_plain(column: _Column) -> bool:
    """Return whether a column has numbers that keep their NumPy dtype, or its equivalent."""
    own, wanted = column.data.dtype, column.dtype
    if type(wanted).__module__.startswith(("polars", "pyarrow")):
        wanted = _NUMBERS.get(str(wanted).lower(), wanted)
    return own in _NUMBERS.values() and (wanted is None or wanted is ... or (isinstance(wanted, np.dtype) and wanted == own))


def _statistics(values: NDArray, names: list[Any], dtypes: list[Any], is_like_x: bool) -> tuple[dict[int, _Column], NDArray | None]:
    """Return the `columns` and the `block` of a _Table, for values with the axes (columns, groups, quantiles)."""
    distinct = {} if np.ma.isMaskedArray(values) else {id(dtype): dtype for dtype in dtypes}  # not all dtypes are hashable
    empty = np.empty(0, values.dtype)
    plain_ids = {key for key, dtype in distinct.items() if _is_plain(_value_column(empty, None, dtype, is_like_x))}
    is_plain, (_, groups, width) = np.array([id(dtype) in plain_ids for dtype in dtypes], bool), values.shape
    columns = {number * width + at: _value_column(data, names[number], dtypes[number], is_like_x)
               for number in np.flatnonzero(~is_plain).tolist() for at, data in enumerate(values[number].T)}
    count = int(is_plain.sum()) * width
    return columns, values.swapaxes(1, 2)[is_plain].reshape(count, groups) if count else None


def _table(result: Any, labels: _Labels) -> _Table:
    keys, given = _keys(result, labels), result.values
    values = given if np.ma.isMaskedArray(given) else np.asarray(given if isinstance(given, np.ndarray) else read(given).numbers())
    is_ranks, q, axis = _layout(result, labels, values, len(keys[0].data))
    dims = values.ndim - is_ranks - (q is not None)
    if dims > 2:
        raise ValueError(f"x: has {dims} axes, but a table has two; reshape x, or use keys and values")

    def arranged(array: NDArray) -> NDArray:
        """Return the axes (columns, groups, ranks or quantiles)."""
        array = np.moveaxis(array, axis * (dims - 1) + 1 if is_ranks else 0, -1) if array.ndim > dims else array[..., None]
        return array[None] if dims == 1 else array.swapaxes(0, 1 - axis)

    if dims < 1 or (values := arranged(values)).shape[1] != len(keys[0].data) or (q is not None and len(q) != values.shape[2]):
        raise ValueError(f"values: have the shape {np.shape(given)}, which does not fit {len(keys[0].data)} keys and q={labels.q}")
    columns = _columns_of(labels.values, len(values) if dims == 2 else -1)
    if len(columns) != len(values):
        raise ValueError(f"x: has {len(columns)} columns, but this result has {len(values)}; pass the x of its call")
    names, dtypes = [each[0] for each in columns], [each[1] for each in columns]
    if is_ranks:
        return _selected(keys, values, arranged(np.asarray(result.indices)), names, dtypes, dims == 2)
    is_like_x = result.indices is not None or (labels.q is not None and values.dtype.kind == "m")
    others, block = _statistics(values, names, dtypes, is_like_x)
    return _Table(keys, [name for name in names for _ in range(values.shape[2])], others, False, block, names if dims == 2 else None, q)


def _selected(keys: list[_Column], values: NDArray, positions: NDArray, names: list[Any], dtypes: list[Any], is_table: bool) -> _Table:
    """Return a row for each selected element. names and dtypes are those of the columns of x."""
    selected = column, group, _ = np.nonzero(positions >= 0)
    is_uniform = len(set(map(str, dtypes))) == 1
    has_zones = any(getattr(getattr(each, "pyarrow_dtype", each), word, None) for each in dtypes for word in ("tz", "time_zone"))
    if has_zones and not is_uniform:
        raise ValueError("x: its columns have several time zones or units, but the selected values share a column; cast them to one dtype")
    name = "value" if is_table or names[0] is None else names[0]
    found = [_value_column(values[selected], name, dtypes[0] if is_uniform else None, True), _Column(positions[selected], "position")]
    if is_table:
        found.insert(0, _Column(objects_of(names)[column], "column"))
    return _Table([key._replace(data=key.data[group]) for key in keys], [each.name for each in found], dict(enumerate(found)), True)


def _unique(names: list[Any]) -> list[Any]:
    found: dict[Any, None] = {}
    for name in names:
        while name in found:
            name = f"{name}_"
        found[name] = None
    return list(found)


def _multi_index(columns: list[Any]) -> Any:
    """pandas' from_arrays fails on an Arrow dictionary that has nulls, so those are decoded for it."""
    pd = import_module("pandas")
    types: list[Any] = [getattr(column.dtype, "pyarrow_dtype", None) for column in columns]
    decoded = {number: pd.ArrowDtype(each.value_type) for number, each in enumerate(types) if hasattr(each, "index_type")}
    index = pd.MultiIndex.from_arrays([column.astype(decoded[at]) if at in decoded else column for at, column in enumerate(columns)])
    for number in decoded:
        index = index.set_levels(index.levels[number].astype(columns[number].dtype), level=number)
    return index


def _positions_in_block(table: _Table) -> list[int]:
    return [number for number in range(len(table.column_names)) if number not in table.columns]


def _pandas_frame(table: _Table, length: int) -> Any:
    """Return the values as a frame whose columns are numbered."""
    pd = import_module("pandas")
    frame = pd.DataFrame({number: _series(column, "pandas") for number, column in table.columns.items()}, pd.RangeIndex(length))
    if table.block is None:
        return frame
    block = pd.DataFrame(table.block.T, columns=np.array(_positions_in_block(table)), copy=False)
    return pd.concat([block, frame], axis=1).sort_index(axis=1) if table.columns else block


def _polars_columns(table: _Table) -> list[Any]:
    found = {number: _series(column, "polars") for number, column in table.columns.items()}
    if table.block is not None:
        whole, length = import_module("polars").Series(table.block.ravel(), nan_to_null=True), table.block.shape[1]
        found |= {number: whole.slice(row * length, length) for row, number in enumerate(_positions_in_block(table))}
    return [found[number] for number in range(len(found))]


def to_pandas(result: Any, by: Any, x: Any, q: Any) -> Any:
    pd, labels = import_module("pandas"), _labels_of(result, by, x, q)
    keys, column_names, _, is_ranks, _, names, q = table = _table(result, labels)
    levels = [_series(key, "pandas") for key in keys]
    levels = [level.astype("f4") if level.dtype.name == "float16" else level for level in levels]  # which no Index holds
    index = _multi_index(levels) if len(levels) > 1 else pd.Index(levels[0], levels[0].dtype)
    frame = _pandas_frame(table, len(index))
    frame.index = index.set_names([key.name for key in keys])
    if is_ranks:
        frame.columns = _unique(column_names)
    elif names is None and q is None:
        frame = frame[0]
        frame.name = column_names[0]
    elif names is None:
        frame.columns = q
    else:
        own = labels.values[0] if labels.values and isinstance(labels.values[0], pd.Index) else pd.Index(names)
        if q is not None:
            own = pd.MultiIndex.from_arrays([*(own.get_level_values(level).repeat(len(q)) for level in range(own.nlevels)), q * len(own)])
        frame.columns = own.copy()
    return frame


def to_polars(result: Any, by: Any, x: Any, q: Any) -> Any:
    table = _table(result, _labels_of(result, by, x, q))
    keys, q = table.keys, table.q
    unnamed = ["key"] if len(keys) == 1 else [f"key_{number}" for number in range(len(keys))]
    names = [default if key.name is None else str(key.name) for key, default in zip(keys, unnamed, strict=True)]
    for number, given in enumerate(table.column_names):
        name = "value" if given is None else str(given)
        names.append(name if q is None else f"{name}_{q[number % len(q)]:.7g}")
    named = zip([_series(key, "polars") for key in keys] + _polars_columns(table), _unique(names), strict=True)
    return import_module("polars").DataFrame([series.alias(name) for series, name in named])
