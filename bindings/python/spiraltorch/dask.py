# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exact top-k, median and quantiles of Dask arrays and series. Results are bit-identical to a single-machine run, for any chunking.

All functions are lazy. They run on the current scheduler when you call dask.compute or .compute(), and gather only a small fraction of the
data. Requires the dask package, and spiraltorch must also be installed on the scheduler and the workers.

>>> import dask, dask.array as da, spiraltorch as st
>>> x = da.from_array([3.0, 1.0, 4.0, 1.0, 5.0], chunks=2)
>>> values, indices = dask.compute(*st.dask.topk(x, 2))
>>> values.tolist(), indices.tolist()
([5.0, 4.0], [4, 2])
"""
from __future__ import annotations

import math
import operator
from typing import Any

from . import _engine

try:
    import dask.array
    import numpy as np
    from dask.blockwise import optimize_blockwise
except ImportError as error:
    missing = (error.name or "dask").partition(".")[0]
    raise ImportError(f"spiraltorch.dask needs the package {missing}: pip install 'dask[array]'", name=missing) from error

from ._core import units
from ._supported_versions import require_supported
from ._inputs.table_defaults import LEFT_OUT, SELECTION, STATISTIC
from ._partitioned import dask_groupby as groups, dask_rechunk, dask_topk as chunks, shards, two_pass_quantile as parts
from ._partitioned.dask_lineage import calls_of_layers
from ._partitioned.dask_passes import TwoPasses, new_keys, new_name, with_layer
from ._select.rows import axes_of

require_supported("dask")
da: Any = dask.array  # typed as Any, because Dask's type annotations do not cover all of its API

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    from ._core.dtypes import ArrayLike
    from ._engine import TopK, _Method, _NanRule, _NanUse

_FAN_IN = 16  # Dask works through a tree in order, but jumps between the inputs of one wide task, and then holds their neighbors

__all__ = ["median", "nlargest", "nsmallest", "quantile", "topk"]


def _array(x: Any) -> Any:
    """Return x as a Dask array. Also accepts a Dask Series or DataFrame, or a chunked xarray DataArray."""
    if hasattr(x, "to_dask_array"):
        meta = shards.numbers_of(x._meta)
        return x.map_partitions(shards.numbers_of, meta.dtype, meta=meta)
    found = x if isinstance(x, da.Array) else getattr(x, "data", x)
    if isinstance(found, da.Array):
        shards.check_no_mask(getattr(found, "_meta", None))
        return found
    raise TypeError(f"x: expected a Dask array or series, got {type(x)}; spiraltorch has the same functions for arrays in memory")


def _each(function: Any, out: Any, *arguments: Any, dtype: Any = object, **words: Any) -> Any:
    """Call da.blockwise. Each array is followed by its axes, as in numpy.einsum. Axes that are not in `out` are concatenated."""
    meta = np.empty((0,) * len(out), dtype)
    return da.blockwise(shards.task(function), out, *arguments, token=function.__name__, dtype=dtype, meta=meta, concatenate=True,
                        align_arrays=False, **words)


def _best(x: Any, axes: tuple[int, ...], k: int, rule: dict[str, Any]) -> Any:
    """Return one cell per block of rows, with the top k elements along the ranked axes."""
    words: dict[str, Any] = {"k": k, "rule": rule}
    return da.reduction(x, shards.task(chunks.best_of_chunk, **words), shards.task(chunks.best_of_cells, **words), axis=axes,
                        keepdims=True, dtype=object, name="topk", meta=np.empty((0,) * x.ndim, dtype=object))


def _holes(x: Any, axes: tuple[int, ...], nan: str | None) -> tuple[Any, Any]:
    """For nan='error', return the location of the first NaN as arguments for _each. The ranked axes are moved last."""
    if nan != "error":
        return None, None
    rows = da.moveaxis(x, axes, range(-len(axes), 0)) if len(axes) < x.ndim else x
    found = _best(rows.map_blocks(chunks.is_nan, dtype="u1"), tuple(range(x.ndim)), 1, {"largest": True, "nan": "greatest"})
    return found, tuple(range(-x.ndim, 0))


def _probe(x: Any, cells: Any, field: str) -> tuple[Any, Any]:
    """Return the dtype that all blocks of rows must share, as arguments for _each. cells has one partial result per block.

    Dask concatenates blocks in the dtype of the first. If the declared dtype cannot hold NaN, or the chunks are the partitions of a table,
    whose sizes are unknown, each block waits for the dtypes of the others. Otherwise the blocks stay independent.
    """
    if cells.npartitions == 1:
        return None, None
    if x.dtype.kind not in "iu" and not math.isnan(x.size):
        return shards.cell(np.zeros(1, x.dtype), 0), None
    every = tuple(range(cells.ndim))
    return _each(shards.common_probe, (), _each(shards.probe_of_cell, every, cells, every, field=field), every), ()


def _two_passes(x: Any, axes: tuple[int, ...], q: list[float], method: str, is_table: bool) -> tuple[Any, Any]:
    """Return the cells with the Counts of each chunk, and those with the Bounds of each block of rows."""
    def cells(graph: Any, tasks: dict[Any, Any], results: list[Any], *inputs: str) -> Any:
        """Return an array with one chunk for each block of rows, which has the results of that block's tasks."""
        name, gather = new_name("cells"), shards.task(shards.cells_of)
        for at in np.ndindex(*(1 if one in axes else count for one, count in enumerate(x.numblocks))):
            members = numbers[tuple(slice(None) if one in axes else slice(step, step + 1) for one, step in enumerate(at))]
            found = [results[number] for number in members.flat]
            while len(found) > _FAN_IN:
                batches = [(gather, (-1,), found[start:start + _FAN_IN]) for start in range(0, len(found), _FAN_IN)]
                found = new_keys("gather", len(batches))
                tasks.update(zip(found, batches, strict=True))
            tasks[(name, *at)] = (gather, members.shape, found)
        graph = with_layer(graph, name, tasks, [*fused.layers, *inputs], passes.annotations)
        lengths = tuple((1,) if one in axes else x.chunks[one] for one in range(x.ndim))
        return da.Array(graph, name, lengths, meta=np.empty((0,) * x.ndim, object))

    blocks, numbers = list(np.ndindex(*x.numblocks)), np.arange(x.npartitions).reshape(x.numblocks)
    keys = [(x.name, *at) for at in blocks]
    fused = optimize_blockwise(x.dask, keys)
    passes = TwoPasses(fused.cull(set(keys)), keys, calls_of_layers(fused), x.nbytes)
    sketches, counts = new_keys("sketch_of_chunk", len(keys)), new_keys("counts_of_chunk", len(keys))
    first = cells(x.dask, passes.first(shards.task(parts.sketch_of_chunk, axes=axes, q=q), sketches), sketches)
    batch = tuple(one for one in range(x.ndim) if one not in axes)
    bounds = _each(parts.bounds_of_cells, batch, first, tuple(range(x.ndim)), dims=len(batch), q=q, method=method)
    own_bounds = [(bounds.name, *(at[one] for one in batch)) for at in blocks]
    tasks = passes.second(shards.task(parts.counts_of_chunk, axes=axes), counts, own_bounds)
    return cells(bounds.dask, tasks, counts, first.name, bounds.name), bounds


def topk(x: Any, k: int, dim: int | None = LEFT_OUT, largest: bool = True, sorted: bool = True, *, nan: _NanRule | None = None,
         axis: Any = ...) -> TopK[Any]:
    """Select the k largest elements along an axis, with the same results as spiraltorch.topk.

    x: a Dask array, Series or DataFrame, or a chunked xarray DataArray. The other arguments are as for spiraltorch.topk.

    Workers select from each chunk, then merge the partial results.

    Returns TopK(values, indices), two Dask arrays. Indices refer to the whole axis. Use dask.compute(*result) to compute both at once.

    Raises the errors of spiraltorch.topk. Invalid arguments raise immediately. These errors appear only at compute time: a NaN with
    nan='error', a k that is too large for chunks of unknown size, and integers that the floats of another chunk would round.

    >>> import dask.array, spiraltorch
    >>> x = dask.array.from_array([[3, 1, 4, 1], [5, 9, 2, 6]], chunks=2)
    >>> spiraltorch.dask.topk(x, 2).indices.compute().tolist()
    [[2, 0], [1, 3]]
    """
    source, x = x, _array(x)
    _, nan = _engine.apply_defaults(source, SELECTION, dim is axis is LEFT_OUT, nan)
    probe = _engine.topk(np.zeros((1,) * x.ndim, x.dtype), 1, dim, largest, sorted, nan=nan, axis=axis)
    dim = -1 if dim is LEFT_OUT else dim
    axes = axes_of(dim if axis is ... else axis, ..., x.ndim)
    length = math.prod(x.shape[one] for one in axes)
    if not hasattr(k, "__index__"):
        raise TypeError(f"k: expected an integer, got {type(k)}")
    k = operator.index(k)
    if k < 0 or k > length:  # the length may be NaN
        raise ValueError(f"k: {k} is not in 0 to {length}, the elements that are ranked")
    best = _best(x, axes, k, {"largest": bool(largest), "nan": "greatest" if nan == "error" else nan})
    is_flat = len(axes) == x.ndim
    out = (x.ndim,) if is_flat else tuple(x.ndim if one in axes else one for one in range(x.ndim))
    words = {"k": k, "axis": 0 if is_flat else axes[0], "ranked": len(axes), "is_sorted": bool(sorted), "new_axes": {x.ndim: k}}
    inputs = (best, tuple(range(x.ndim)), *_holes(x, axes, nan))
    return _engine.TopK(_each(chunks.taken, out, *inputs, *_probe(x, best, "values"), which="values", dtype=probe.values.dtype, **words),
                        _each(chunks.taken, out, *inputs, None, None, which="places", dtype="i8", **words))


def quantile(x: Any, q: ArrayLike, dim: Any = LEFT_OUT, *, method: _Method = "linear", keepdim: bool = False, nan: _NanUse | None = None,
             axis: Any = ..., keepdims: Any = ..., by: object = None) -> Any:
    """Compute exact quantiles along an axis, with the same results as spiraltorch.quantile.

    x: as for topk. The other arguments are as for spiraltorch.quantile, except that there are no weights.
    by: group keys for a Series or DataFrame: a Series of the same table, the name of a column of x, or a list of these. As with pandas'
        groupby, named columns are left out of the values, and the result is indexed by group, and then by q if q is a sequence.
        Small groups are shuffled in one pass.

    The first pass bounds each quantile, and the second gathers the elements between the bounds. For m quantiles, a chunk's row of n
    elements sends up to about 5 sqrt(n m). An input of up to 1 GB is computed once, and stays in memory between the passes. In a larger
    one, a dask.delayed call runs once, and any other task may run twice, so call persist() on a large input that is random or consumes its
    source. The Dask setting spiraltorch.kept-bytes changes the limit, and lets delayed calls run twice too. Whatever waits beyond the
    limit, including the rows of small groups, is written to Dask's temporary-directory, except on a cluster, whose workers spill by
    themselves. Chunks that are short along dim are joined, and read once.

    Returns a Dask array, with a leading axis for q if q is a sequence. Compute it before you filter or clip a table with it. With by,
    returns a Dask Series or DataFrame.

    Raises the same errors as topk, KeyError for an unknown column, and Error if the second pass reads different data than the first.

    >>> import dask.array, spiraltorch
    >>> x = dask.array.arange(1000, chunks=300) ** 2
    >>> spiraltorch.dask.quantile(x, [0.5, 0.999]).compute().tolist()
    [249500.5, 996005.997]
    """
    _, nan = _engine.apply_defaults(x, STATISTIC, dim is axis is LEFT_OUT and by is None and hasattr(x, "dask"), nan)
    dim = None if dim is LEFT_OUT else dim
    if by is not None:
        if dim is not None or axis is not ... or keepdim or keepdims is not ...:
            raise TypeError("by: groups the rows of a table, so dim and keepdim do not apply; leave them out")
        return groups.quantile(x, q, by, method, nan)
    is_table, x = hasattr(x, "to_dask_array"), _array(x)
    probe = np.zeros((1,) * x.ndim, x.dtype)
    dtype = _engine.quantile(probe, q, dim, method=method, keepdim=keepdim, nan=nan, axis=axis, keepdims=keepdims).dtype
    axes = axes_of(dim, axis, x.ndim)
    if math.prod(x.shape[one] for one in axes) == 0 and math.prod(x.shape[one] for one in range(x.ndim) if one not in axes) != 0:
        parts.check_empty(x.dtype, method, nan)
    wanted = np.asarray(units.fractions(q), dtype="f8")
    keeps = bool(keepdim if keepdims is ... else keepdims)
    every = tuple(range(x.ndim))
    batch = tuple(one for one in every if one not in axes)
    points = wanted.reshape(-1).tolist()
    whole = dask_rechunk.joined(x, axes) if dask_rechunk.has_short_chunks(x, axes, points) else x
    if all(whole.numblocks[one] == 1 for one in axes):
        bounds = _each(parts.exact_bounds_of_chunk, every, whole, every, axes=axes, q=points, method=method)
        inputs: tuple[Any, ...] = (None, None, bounds, every)
    else:
        counts, bounds = _two_passes(x, axes, points, method, is_table)
        inputs = (counts, every, bounds, batch)
    new = {x.ndim: wanted.size} if wanted.ndim else {}
    out = tuple(new) + tuple(one + x.ndim + 1 if one in axes else one for one in every if keeps or one in batch)
    new |= {one + x.ndim + 1: 1 for one in axes if keeps}
    return _each(parts.quantiles_of_cells, out, *inputs, *_holes(x, axes, nan), *_probe(x, bounds, "least"), axes=axes, method=method,
                 nan=nan, keeps=keeps, is_one=wanted.ndim == 0, dtype=dtype, new_axes=new)


def median(x: object, dim: object = LEFT_OUT, *, method: _Method = "linear", keepdim: bool = False, nan: _NanUse | None = None,
           axis: object = ..., keepdims: object = ..., by: object = None) -> Any:
    """Compute the exact median along an axis. For an even count, the default is the mean of the two middle elements.

    Arguments are as for spiraltorch.median. For x, by and the errors, see quantile.

    Returns a Dask array, or with by a Dask Series or DataFrame.

    >>> import dask.array, spiraltorch
    >>> x = dask.array.from_array([[4, 1, 3, 2], [9, 7, 8, 6]], chunks=2)
    >>> spiraltorch.dask.median(x, dim=1).compute().tolist()
    [2.5, 7.5]
    """
    return quantile(x, 0.5, dim, method=method, keepdim=keepdim, nan=nan, axis=axis, keepdims=keepdims, by=by)


def nlargest(frame: object, n: int, column: object, by: object) -> Any:
    """Select the n rows of each group with the largest values in a column. Ties keep their order, and NaN comes last.

    frame: a Dask DataFrame.
    by: the name of the group column, or a list of names. Rows with a missing key are dropped.

    Each partition sends at most n rows per group.

    Returns a single-partition Dask DataFrame of whole rows with their index, ordered by group. Raises KeyError for an unknown column.
    """
    return groups.first_rows(frame, n, column, by, False)


def nsmallest(frame: object, n: int, column: object, by: object) -> Any:
    """Select the n rows of each group with the smallest values in a column. Returns a DataFrame and raises KeyError as nlargest does."""
    return groups.first_rows(frame, n, column, by, True)
