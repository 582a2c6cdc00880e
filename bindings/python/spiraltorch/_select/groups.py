# SPDX-License-Identifier: AGPL-3.0-or-later
"""topk, rank_window and quantile with by= or offsets=, and on list columns; and other statistics with by=."""
from __future__ import annotations

from typing import Any

import numpy as np

from .. import _engine
from .._core.downloads import warn_of_download
from .._core.placement import downloaded
from .._inputs import arrow, arrow_values, kinds
from .._inputs.adapter import as_vector, read, read_values
from .._inputs.base import Input, ResultKind
from .._inputs.columns import Column
from .._inputs.plain import Plain
from . import group_columns
from .group_operations import Groups, Operation, Quantiles, Rank, Reduction
from .keys import Keys
from .robust import either, integer_of
from .rows import axes_of
from .weighted import WeightedQuantiles, refuse_gpu_arrays

_RANK_BITS = 48
_MAX_COPIED = 1 << 14  # rows, as in open_columns of src/select/grouping.c


def _column_of(data: Input) -> Column:
    if not isinstance(data, Plain):  # which the engine checks in place
        data.check_rankable()
    return data.column()


# ---- Keys ----


def _axis_of(data: Input, dim: Any, key_dimension: object) -> int:
    if isinstance(dim, (tuple, list)):
        raise ValueError("dim: cannot be combined with by if it is a sequence; pass the one axis that the keys run along")
    if dim is not None:
        if data.ndim == 1:
            _check_options("by", dim, (-1, 0), {})
        return axes_of(dim, ..., data.ndim)[0]

    # Without dim, the keys run along the rows of a table, or along the dimension that has the same name as theirs.
    if data.ndim == 1 or data.is_table:
        return 0
    if data.dims is not None and key_dimension is not None and key_dimension in data.dims:
        return data.dims.index(key_dimension)
    raise ValueError(f"x: has {data.ndim} axes; pass {'dim, the axis that the keys run along' if data.ndim else 'one element per key'}")


def _length_error(by: object, count: int, data: Input, axis: int) -> ValueError:
    first = by[0] if isinstance(by, (list, tuple)) and by else None
    hint = ("; a list of lists is a list of key columns, so pass rows as tuples" if isinstance(first, list)
            else "; for several keys, pass their columns, not their names" if isinstance(first, str) else "")
    return ValueError(f"by: has {count} keys, but x has {data.shape[axis]} elements{f' along axis {axis}' * (data.ndim > 1)}{hint}")


def groups_along(data: Input, dim: Any, by: object, has_companions: bool = False) -> tuple[int, Any, Groups]:
    """Return the axis that the keys run along, the distinct keys, and their groups.

    has_companions: further arguments, such as weights or times, must have the labels of the keys.
    """
    needs_labels = has_companions and type(by) is not np.ndarray
    # Try the fast path in C first. It returns None for keys that it cannot read.
    if data.ndim == 1 and not needs_labels and (found := _engine.read_groups(data.source, by)):
        axis, (distinct, codes) = _axis_of(data, dim, None), found
    else:
        keys = Keys(by)
        axis = _axis_of(data, dim, keys.dimension)
        keys.check_labels(data, axis)
        data.check_units(axis)
        distinct, codes = keys.factorize()

    if len(codes) != data.shape[axis]:
        raise _length_error(by, len(codes), data, axis)
    return axis, distinct, Groups(codes, len(distinct[0] if isinstance(distinct, tuple) else distinct))


def _by_keys(operation: Operation, data: Input, dim: Any, by: object) -> Any:
    column = _column_of(data) if data.ndim == 1 else None
    axis, distinct, groups = groups_along(data, dim, by, isinstance(operation, WeightedQuantiles))

    if isinstance(operation, Reduction):
        operation.prepare(data, axis)
    results = group_columns.run(operation, data, axis, groups) if column is None else operation.run(column, groups)

    if isinstance(operation, Rank):
        results = operation.padded(*results, axis + 1)
    return _engine.Grouped(distinct, *results)


# ---- Offsets and lists ----


def _checked_offsets(offsets: Any, length: int, name: str) -> Any:
    if hasattr(offsets, "permute"):  # a tensor, which may be on a GPU
        warn_of_download(offsets, name, "grouping")
        offsets = downloaded("selection", offsets).cpu()

    given = read(offsets, name).complete()
    if given.ndim != 1 or given.size == 0:
        raise ValueError(f"{name}: has shape {given.shape}; expected one entry more than there are groups")
    if given.dtype.kind not in "iu":
        raise TypeError(f"{name}: expected integers, got {given.dtype}")

    given = given.astype("i8")  # a copy, which no other thread can change
    if given[0] < 0 or given[-1] > length or (given[1:] < given[:-1]).any():
        raise ValueError(f"{name}: must not decrease, and must be between 0 and the number of elements, {length}")
    return given


def _is_plain(column: Column) -> bool:
    return not column.has_nulls and column.mask is None and column.time_dtype is None


def _segments_by_codes(operation: Operation, column: Column, offsets: Any, is_null: Any = False) -> Any:
    """Handle the segments that the kernels for offsets cannot read. is_null marks groups whose elements are skipped."""
    lengths = np.diff(offsets)
    codes = np.full(column.length, -1, "i4")
    codes[offsets[0]:offsets[-1]] = np.repeat(np.where(is_null, np.int32(-1), np.arange(len(lengths), dtype="i4")), lengths)

    values, rows = operation.run(column, Groups(codes, len(lengths)))
    indices = np.where(rows < 0, -1, rows - offsets[:-1, None]) if isinstance(operation, Rank) else None
    return operation.of_segments(values, indices, np.where(is_null, 0, lengths))


def _by_offsets(operation: Operation, column: Column, offsets: Any) -> Any:
    offsets = _checked_offsets(offsets, column.length, "offsets")
    if len(column.chunks) > 1 or not _is_plain(column):
        return _segments_by_codes(operation, column, offsets)
    return operation.of_segments(*operation.run(column, Groups(offsets)), np.diff(offsets))


def _by_lists(operation: Operation, lists: list[arrow.Array]) -> Any:
    """Treat each list as a group, and a null list as an empty one."""
    offsets = [_checked_offsets(array.offsets(), array.children[0].length, "x: its offsets") for array in lists]
    items = [array.children[0].slice(int(ends[0]), int(ends[-1])) for array, ends in zip(lists, offsets, strict=True)]
    column = Column(arrow_values.decode(items))
    lengths = np.concatenate([np.diff(ends) for ends in offsets])
    is_null = np.concatenate([array.with_validity(range(array.length)).nulls() for array in lists])

    # Go through group codes if the kernels for offsets cannot read the items, or if a null list has items to skip. Do the same for
    # nan="error" with several chunks, so that the error's row number counts over all of them.
    if not _is_plain(column) or lengths[is_null].any() or (len(lists) > 1 and operation.nan == "error"):
        return _segments_by_codes(operation, column, np.concatenate([[0], np.cumsum(lengths)]), is_null)

    parts = [operation.run(Column([chunk]), Groups(ends - ends[0])) for chunk, ends in zip(column.chunks, offsets, strict=True)]
    values, indices = (arrays[0] if len(arrays) == 1 or arrays[0] is None else np.concatenate(arrays, operation.group_axis)
                       for arrays in zip(*parts, strict=True))
    return operation.of_segments(values, indices, lengths)


# ---- Arguments ----


def unsupported_option(dim: Any, options: dict[str, Any], dims: tuple[Any, ...] = (None, -1, 0)) -> str:
    """Return the name of the first argument that does not have its default, or an empty string."""
    if not (dim is None or isinstance(dim, (int, np.integer))) or dim not in dims:
        return "dim"
    if options.get("device") not in (None, "auto", "cpu"):
        return "device"
    if options.get("keepdim"):
        return "keepdim"
    for name in ("lengths", "out", "weights"):
        if options.get(name) is not None:
            return name
    return ""


def _check_options(what: str, dim: Any, dims: tuple[Any, ...], options: dict[str, Any]) -> None:
    name = unsupported_option(dim, options, dims)
    if name == "lengths":
        raise ValueError(f"lengths: cannot be combined with {what}; pass only one of by, offsets and lengths")
    if name:
        raise ValueError(f"{name}: cannot be combined with {what}, which selects within each group on the CPU; leave it at its default")


def read_column(x: object) -> Input:
    """The columns of a table keep their dtypes, and a long column its chunks and nulls, which the library reads in place."""
    data = read(x) if hasattr(type(x), "columns") else read_values(x, "x", True, _MAX_COPIED)
    return read(x) if data.is_numbers and data.ndim > 1 else data


def _read_values(x: object) -> Input:
    data = x if isinstance(x, Input) else read_column(x)
    is_column = data.is_table and data.shape[1] == 1 and data.labels[0] is None  # of Arrow or polars, as a query's result would be
    return data.columns()[0] if is_column else data


def _run(operation: Operation, x: Any, dim: Any, offsets: Any, by: Any, options: dict[str, Any]) -> Any:
    """dim is Ellipsis if the caller has not given it."""
    if offsets is None and by is None:  # x is a list column, and each list is a group
        _check_options("a list column", -1 if dim is ... else dim, (-1, 1) if isinstance(operation, Rank) else (None, -1, 1), options)
        x.check_order()
        return _by_lists(operation, x.arrow)

    if offsets is not None and by is not None:
        raise ValueError("offsets: cannot be combined with by; pass only one of by, offsets and lengths")
    dim = None if dim is ... else dim

    if offsets is None:
        _check_options("by", None, (None,), options)
        data = _read_values(x)
        return _by_keys(operation, as_vector(data) if dim is None or kinds.is_image(type(by)) else data, dim, by)

    _check_options("offsets", dim, (None, -1, 0), options)
    return _by_offsets(operation, _column_of(as_vector(_read_values(x))), offsets)


def select(x: Any, kind: str, descending: bool, required_ndim: int = 0, *, k: Any = None, lo: Any = 0, hi: Any = None, dim: Any = ...,
           sorted: Any = True, nan: Any = "greatest", axis: Any = ..., offsets: Any = None, by: Any = None, **options: Any) -> Any:
    """Like ranks.select, with by or offsets, or for a column of lists."""
    if kind == "midk":
        raise TypeError("x: is a column of lists, which midk cannot treat as groups; use rank_window, or convert it to a matrix")
    lo = integer_of(lo, "lo", 0, _RANK_BITS) if kind == "window" else 0
    if kind == "window" and nan == "omit":
        raise ValueError("nan: 'omit' is not one of greatest, least, last, error; drop the missing values first")
    hi = integer_of(hi, "hi", lo, _RANK_BITS) if kind == "window" else integer_of(k, "k", 0, _RANK_BITS)
    return _run(Rank(lo, hi, descending, sorted, nan), x, dim if axis is ... else axis, offsets, by, options)


def quantile(x: Any, q: Any, dim: Any = None, *, method: Any = None, nan: Any = "propagate", keepdim: Any = False, axis: Any = ...,
             keepdims: Any = ..., offsets: Any = None, by: Any = None, **options: Any) -> Any:
    dim = either(dim, None, axis, ("dim", "axis"))
    options["keepdim"] = either(keepdim, False, keepdims, ("keepdim", "keepdims"))
    refuse_gpu_arrays(x, options.get("weights"))
    if by is not None and options.get("weights") is not None:
        return _run(WeightedQuantiles(q, method, nan, options.pop("weights")), x, dim, offsets, by, options)
    return _run(Quantiles(q, "linear" if method is None else method, nan), x, dim, offsets, by, options)


def _needs_conversion(data: Input) -> bool:
    dtype = None if data.is_numbers else getattr(data.source, "dtype", None)
    return isinstance(data, Plain) or (getattr(dtype, "name", "") == "bfloat16" and data.mask is None)


def reduce_floats(operation: Reduction, data: Input, dim: Any, axis: Any, keepdim: Any, by: object, device: Any = None) -> Any:
    """Run a statistic with by= that computes with NumPy's floats. Pass its results to wrap_floats."""
    numbers = read(data.numbers()) if _needs_conversion(data) else data
    return _run(operation, numbers, either(dim, None, axis, ("dim", "axis")), None, by, {"keepdim": keepdim, "device": device})


def wrap_floats(data: Input, result: Any, kind: ResultKind) -> Any:
    return data.wrap(result, kind) if _needs_conversion(data) else result
