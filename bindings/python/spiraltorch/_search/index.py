# SPDX-License-Identifier: AGPL-3.0-or-later
"""The vector index: exact, thread-safe nearest-neighbor search over vectors that are stored by id."""
from __future__ import annotations

import array
import operator
import os
from contextlib import contextmanager

from .. import _engine
from .._core.exports import set_module
from .inputs import as_array, has_narrow_arrays, is_sparse, lists_per_query, read_ids, read_list
from .transactions import Transaction, writers_of
from .vectors import Space, ids_of, is_container, read_filter, read_row_ids, rows_for_filters

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any, Literal, NamedTuple, NoReturn

    from .._inputs.base import Input

    class Neighbours(NamedTuple):
        values: Any
        ids: Any

    class Matches(NamedTuple):
        values: Any
        ids: Any
        counts: Any

    _attribute = property

else:
    from collections import namedtuple

    from .._results import pair_type

    Neighbours = pair_type("Neighbours", "values ids",
                           "The result of Index.search: the distances or similarities (values) and the ids of each query's neighbors.")
    Matches = namedtuple("Matches", "values ids counts")
    Matches.__doc__ = "The result of Index.within: the values and ids of all matches, query by query, and their number for each query."
    Matches.__module__ = "spiraltorch"

    class _attribute:
        """A property that does not prevent a subclass from storing an attribute of the same name."""

        def __init__(self, read: Any) -> None:
            self.read, self.__doc__ = read, read.__doc__

        def __get__(self, index: Any, owner: Any = None) -> Any:
            return self if index is None else self.read(index)


# How far float32 may move a number of an l2 index, or of a query in a list. Numbers below 32 never move so far.
_TOLERANCE = 1e-6


def _plain(vectors: Any) -> Any:
    return vectors._elements() if hasattr(vectors, "_elements") else vectors


def _is_list(vectors: Any) -> bool:
    return isinstance(vectors, (list, tuple))


def _sparse_row(given: Any, name: str) -> Any:
    """Return the columns that a sparse row selects. Anything that is not sparse is returned as it is."""
    if not is_sparse(given):
        return given
    from .sparse_filters import columns_of  # which imports NumPy

    return columns_of(given, name, -1, is_one_list=True)[0]


class IndexFilter:
    """A set of ids that is looked up once, for the `search` or `leave_out` argument of many searches. Index.filter creates it."""

    _handle: Any

    def __init__(self) -> None:
        raise TypeError("an IndexFilter is created by index.filter(ids)")

    def __reduce__(self) -> NoReturn:
        raise TypeError("an IndexFilter is not pickled or copied; call index.filter(ids) where it is needed")


class Index:
    """A vector index with exact nearest-neighbor search. Threads may search it while others add and remove vectors.

    vectors, ids: the initial contents, as for add.
    metric: 'l2', 'dot', 'cosine' or 'hamming', as for nearest.
    first_pass: also store float32 and float64 vectors as int8, which makes searches several times faster and never changes a result. For
        float32, it takes about a quarter more memory.
    device: a GPU, such as 'cuda' or 'wgpu:0', that keeps a float32 copy of the vectors and filters them. The results do not change.

    len(index) is the number of vectors, `id in index` tests for an id, and index[id] returns the vector or raises KeyError. Iterating
    gives the ids. The index stores no metadata: keep that in your own table, keyed by id.

    >>> import numpy, spiraltorch
    >>> index = spiraltorch.Index(numpy.eye(3, dtype="float32"), ids=["x", "y", "z"])
    >>> index.search(numpy.array([0, 2, 1], dtype="float32"), k=2).ids.tolist()
    ['y', 'z']
    >>> index.remove(["y"]), len(index)
    (1, 2)
    """

    def __init__(self, vectors: Any = None, ids: Any = None, metric: Literal["l2", "dot", "cosine", "hamming"] = "l2", *,
                 first_pass: bool = True, device: str | None = None) -> None:
        self._index = _engine.index_open(metric, first_pass)
        self._space = Space(metric)
        try:
            if vectors is not None:
                self.add(vectors, ids)
            elif ids is not None:
                raise ValueError("ids: there are no vectors for them")
        except ValueError as error:
            if isinstance(ids, str) and ids in ("l2", "dot", "cosine", "hamming") and str(error).startswith("ids: "):
                raise ValueError(f"{error}; pass metric={ids!r}") from None
            raise
        self._upload(device)

    @classmethod
    def load(cls, path: str | os.PathLike[str], check: bool = False, *, first_pass: bool = True, device: str | None = None) -> Index:
        """Open an index that save wrote. The file is memory-mapped, and its large segments are read only when searched.

        check: read the whole file now, and verify its checksums.
        first_pass: as for Index. Loading computes no int8 codes: if the file has none, compact adds them.
        device: as for Index. The vectors are then read and uploaded at once.

        If a crash interrupted the last save, the index has the contents of the save before it. Raises Error if the file is not an index or
        is corrupt.

        To replace a file that is loaded, rename the new file over it (os.replace, mv). If a large file is overwritten in place (cp), the
        index raises Error, and a call in progress may crash the process.
        """
        return cls._st_from_handle(_engine.index_load(path, check, first_pass, None), device)

    @classmethod
    def open(cls, path: str | os.PathLike[str], metric: Literal["l2", "dot", "cosine", "hamming"] | None = None, *, check: bool = False,
             first_pass: bool = True, device: str | None = None) -> Index:
        """Load an index, after creating an empty file if there is none. This is atomic: workers that start together get the same file.

        metric: as for Index. Raises ValueError if the file has another. By default, it is the file's, or 'l2' for a new file.

        The other arguments and errors are those of load.
        """
        if metric is None and not os.path.exists(path):
            try:
                _engine.index_load(path, False, False, "l2")
            except ValueError:
                if not os.path.exists(path):  # otherwise another worker has just created it, with another metric
                    raise
        return cls._st_from_handle(_engine.index_load(path, check, first_pass, metric), device)

    @classmethod
    def _st_from_handle(cls, handle: Any, device: str | None) -> Index:
        index = cls.__new__(cls)
        index._index = handle
        index._space = Space(_engine.index_info(index._index)[0])
        index._upload(device)
        return index

    @contextmanager
    def transaction(self) -> Iterator[Index]:
        """Return a context manager that locks the index's file, refreshes the index, and saves it when the `with` block ends.

        Changes in the block cannot conflict with other writers, and are saved atomically, together with earlier unsaved changes. If the
        block or the save raises an exception, nothing is saved, and the block's changes are undone.

        The statement yields another Index with the same contents and attributes. Any thread may change the index through it, and any
        thread may end the block. Changes through the original join the transaction only on the thread that began it, in that contextvars
        context or a copy, such as that of a task created in the block; in an event loop that a block outside any loop runs; and in gevent's
        greenlets that are spawned in the block. A transaction that is dropped unfinished is undone.
        After a rollback, the yielded index raises Error for every change: go on with the original.

        Other changes and refreshes wait for its end, but raise Error if that would block an event loop that must end it, or after a minute
        if it may need their thread. Other processes' saves wait for up to a minute. Searches of this index see each change at once.
        A wait without a limit gives one TransactionWarning after the transaction has been idle for a minute.
        A process that is forked meanwhile can only search the index, and has the block's changes only if the block started it or its pool.
        If its parent is killed there, it keeps the lock until it exits.

        Raises Error if the index has no file, and in the same cases as save. In the block, so do save, compact and transaction.
        """
        transaction, writers = Transaction(self), writers_of(self)
        try:
            writers.change_file(self, writers.begin, transaction)
            yield transaction.alias
            writers_of(self).end(transaction, None)  # a forked child has other writers
        except BaseException as error:
            writers_of(self).end(transaction, error)
            raise

    def save(self, path: str | os.PathLike[str] | None = None) -> None:
        """Write the index to a file. The data is on disk when this returns.

        Without a path, the changes are appended to the file that the index was loaded from or last saved to. Occasionally, a save
        rewrites the file instead, to merge small changes or to drop removed vectors.

        Several processes may save to one file. Each waits for the file's lock, for up to a minute, and takes in the others' changes as
        refresh does. Raises Error in the same cases as refresh with unsaved changes, if the file may lack this index's last save, or if
        vectors would be copied from a corrupt file.
        """
        writers_of(self).change_file(self, _engine.index_save, self._index, path)

    def compact(self) -> None:
        """Save the index by rewriting its file, so that nothing of removed or replaced vectors and their ids remains in it.

        The new file replaces the old one atomically. Other processes keep reading the old one until they call refresh.

        Raises Error if the index has no file, and in the same cases as save.
        """
        writers_of(self).change_file(self, _engine.index_compact, self._index)

    def refresh(self, *, keep: Literal["theirs", "ours"] | None = None) -> bool:
        """Update the index with what other processes have saved to its file, and return whether it has changed. Unsaved changes are kept.

        keep: resolves conflicts, which are ids that both sides have changed, and not both by removing them. 'theirs' takes the file's
            version of these ids, and 'ours' keeps the index's for the next save. By default, a conflict raises Error and changes nothing.
            So does a file that another index or a backup has replaced, if there are unsaved changes. Otherwise the index follows that
            file, but cannot save to it if it may lack the index's last save. keep accepts the file, and applies unsaved changes to it.

        Searches in other threads continue meanwhile, and each sees one complete save. Filters stay valid.

        Also raises Error if the index has no file, or if the file now has another metric, dtype, dim or kind of ids.
        """
        choices = (None, "theirs", "ours")
        if keep not in choices:
            raise ValueError(f"keep: {keep!r} is not 'theirs', 'ours' or None")
        return writers_of(self).change(self, _engine.index_refresh, self._index, choices.index(keep))

    def add(self, vectors: Any, ids: Any = None, replace: bool = False) -> Any:
        """Copy vectors into the index, and return their ids.

        vectors: shape (n, dim), or (dim,) for one vector; any array that nearest accepts, or lists of numbers. The first call fixes the dim
            and the dtype, which is float64 for lists of numbers. For half the memory, begin with a float32 array, or a list of them.
            Later vectors are converted; a number that overflows the dtype raises ValueError. So does one that a float32 index with the
            metric 'l2' would move by more than 1e-6, such as a longitude.
        ids: strings, or any int64 but -1, in the order of the vectors. An index has one kind of id. By default, ids continue from the
            highest id that the index has ever had. If both have row labels, as pandas objects do, these must be equal.
        replace: overwrite vectors whose ids already exist. Otherwise an existing id raises ValueError, and nothing is added.
        """
        if isinstance(ids, (set, frozenset)):
            raise TypeError("ids: a set has no order; give a list, in the order of the vectors")
        space, rows = self._space, None
        if _is_list(vectors) or is_container(vectors):
            space = space.copy()
            vectors, rows = space.read(vectors, "vectors", False)
        given = None if ids is None else read_ids(read_row_ids(ids, "ids", rows), "ids")
        if _is_list(vectors) and not vectors and (given is None or len(given) == 0):
            return [] if _engine.index_info(self._index)[2] else as_array(array.array("q"))
        added = writers_of(self).change(self, self._st_add, self._vectors(vectors, "vectors"), given, replace, space)
        return given if isinstance(given, list) else as_array(added) if _is_list(vectors) else added

    def remove(self, ids: Any) -> int:
        """Remove the vectors with the given id or ids, and return how many were removed.

        Unknown ids are ignored. But if another process has saved one of them, the next save or refresh reports a conflict. Integers that
        look like a mask raise ValueError.
        """
        return writers_of(self).change(self, lambda: _engine.index_remove(self._index, self._ids(self._index, ids, "ids")))

    def filter(self, ids: Any) -> IndexFilter:
        """Return a filter of ids to pass as `search` or `leave_out`. Unlike a list, it is not looked up again for every search.

        The filter follows the index: an id matches whenever the index has it, also if it is added or replaced later. Threads may share it.
        """
        made = IndexFilter.__new__(IndexFilter)
        made._handle = _engine.index_filter(self._index, self._ids(self._index, _sparse_row(ids, "ids"), "ids"))
        return made

    def search(self, queries: Any, k: int = 10, search: Any = None, leave_out: Any = None) -> Neighbours:
        """Find the exact k nearest vectors of each query.

        queries: shape (n, dim), or (dim,) for one query. A float32 index rounds a list to float32, so that a stored list finds itself at
            the distance 0, unless that would move a number by more than 1e-6.
        search: the ids to search, or None for all.
        leave_out: the ids to exclude. In both lists, unknown ids and the padding of an earlier result are ignored. Either may be the
            result of `filter`, or have one list per query: as a list of lists, a 2-D array, or a sparse matrix whose columns are
            integer ids, as in nearest. Integers that look like a mask raise ValueError.

        Returns Neighbours(values, ids), each of shape (n, k) or (k,), nearest first. Ties go to the vector that was added first. If fewer
        than k vectors match, results are padded with value NaN and id -1 (None for string ids). A vector at the distance NaN does not
        match.

        A search sees a snapshot of the index from the time it started.
        """
        index, has_names, queries, filters = self._read_search(queries, search, leave_out)
        values, ids = _engine.index_search(index, self._vectors(queries, "queries"), k, *filters, self._gpu)
        if _is_list(queries):
            values, ids = as_array(values), as_array(ids)
        found = Neighbours(values, self._names(index, ids) if has_names else ids)
        vars(found)["_ascends"] = _engine.index_info(index)[0] in ("l2", "hamming")
        return found

    def within(self, queries: Any, radius: float, search: Any = None, leave_out: Any = None) -> Matches:
        """Find all vectors within a radius of each query. The search is exact, and runs on the CPU.

        radius: the largest squared distance for 'l2' or distance for 'hamming', or the smallest similarity for 'dot' and 'cosine'. It is
            included. The other arguments are those of search.

        Returns Matches(values, ids, counts). values and ids have one axis: the queries' matches are concatenated, each in the order in
        which they were added. counts has their number for each query.
        """
        index, has_names, queries, filters = self._read_search(queries, search, leave_out)
        values, ids, counts = _engine.index_within(index, self._vectors(queries, "queries"), radius, *filters)
        if _is_list(queries):
            values, ids, counts = as_array(values), as_array(ids), as_array(counts)
        return Matches(values, self._names(index, ids) if has_names else ids, counts)

    def ids(self) -> Any:
        """Return all ids as an array, in the order in which they were added. A replaced vector counts as newly added."""
        index = _engine.index_snapshot(self._index)
        ids = _engine.index_ids(index)
        return self._names(index, ids) if _engine.index_info(index)[2] else as_array(ids)

    def vectors(self, ids: Any) -> Any:
        """Return a copy of the vectors with the given ids, of shape (n, dim). Raises KeyError for the first unknown id."""
        given, vectors, found = self._look_up(ids, True)
        if 0 in found:
            missing = given[found.index(0)]
            raise KeyError(missing if isinstance(missing, str) else operator.index(missing))
        return as_array(vectors)

    def contains(self, ids: Any) -> Any:
        """Return a boolean array that tells for each of the given ids whether the index has it."""
        found = self._look_up(ids, False)[2]
        try:
            import numpy
        except ImportError:
            return [bool(flag) for flag in found]
        return numpy.frombuffer(found, bool)

    @_attribute
    def dim(self) -> int | None:
        """The number of elements of a vector, or None until the first is added."""
        _, dtype, _, _, cols = _engine.index_info(self._index)
        return None if dtype is None else cols

    @_attribute
    def dtype(self) -> str | None:
        """The name of the vectors' dtype, such as 'float32', or None until the first is added."""
        return _engine.index_info(self._index)[1]

    @_attribute
    def metric(self) -> str:
        """'l2', 'dot', 'cosine' or 'hamming'."""
        return _engine.index_info(self._index)[0]

    def device_stats(self) -> dict[str, int]:
        """Return how many `queries` were searched with the GPU, and how many of them it `proved`. The others took a full search on the CPU.

        Both are 0 for an index without a device.
        """
        queries, proved = (0, 0) if self._gpu is None else _engine.index_gpu_counts(self._gpu)
        return {"queries": queries, "proved": proved}

    def __len__(self) -> int:
        return _engine.index_info(self._index)[3]

    def __contains__(self, id: object) -> bool:
        return self._find(id) is not None

    def __getitem__(self, id: Any) -> Any:
        found = self._find(id)
        if found is None:
            raise KeyError(id)
        return as_array(found)

    def __iter__(self) -> Iterator[Any]:
        ids = Index.ids(self)
        return iter(ids if isinstance(ids, list) else ids.tolist())

    def __reduce__(self) -> NoReturn:  # else copy.copy would give the same index under another name
        raise TypeError("an Index is not pickled or copied; save it, and load it where it is needed")

    def __repr__(self) -> str:
        metric, dtype, _, count, cols = _engine.index_info(self._index)
        return f"<spiraltorch.Index of {count} vectors, {f'{cols} x {dtype}, ' if dtype else ''}{metric}>"

    def _find(self, id: Any) -> _engine.Array | None:
        index = _engine.index_snapshot(self._index)
        if isinstance(id, str):
            id = _engine.index_numbers(index, [id])[0] if _engine.index_info(index)[2] else -1
        elif _engine.index_info(index)[2] or isinstance(id, bool) or not hasattr(id, "__index__"):
            return None
        number = operator.index(id)
        return _engine.index_get(index, number) if -1 << 63 <= number < 1 << 63 else None

    def _look_up(self, ids: Any, wants_vectors: bool) -> tuple[Any, _engine.Array | None, bytearray]:
        """Return the ids as read, their vectors if wanted, and a byte for each that is 1 if it exists."""
        index = _engine.index_snapshot(self._index)
        given = self._ids(index, ids, "ids", skips_padding=False)
        numbers = _engine.index_numbers(index, given) if isinstance(given, list) else given
        vectors, found = _engine.index_get_many(index, numbers, wants_vectors)
        return given, vectors, bytearray(found)

    def _read_search(self, queries: Any, search: Any, leave_out: Any) -> tuple[Any, bool, Any, tuple[Any, Any]]:
        """Return the handle to search, whether its ids are strings, the queries, and both filters."""
        index = self._index
        has_names = _engine.index_info(index)[2]
        if has_names:
            index = _engine.index_snapshot(index)  # where names stay until they are read
        queries, rows = self._space.copy().read(queries, "queries", True) if _is_list(queries) or is_container(queries) else (queries, None)
        if all(each is not None and not isinstance(each, IndexFilter) and is_container(each) for each in (search, leave_out)):
            rows = rows_for_filters(rows, "queries", search, leave_out)
        filters = self._filter(index, search, "search", rows), self._filter(index, leave_out, "leave_out", rows)
        return index, has_names, queries, filters

    def _st_add(self, elements: Any, ids: Any, replace: bool, space: Space) -> Any:
        metric, dtype, _, _, _ = _engine.index_info(self._index)
        # Only l2 subtracts, and so loses the digits that nearby vectors differ in.
        if metric == "l2" and dtype == "float32" and _engine.is_moved_by_float32(elements, "vectors", _TOLERANCE, False):
            raise ValueError("vectors: the index holds float32, which would move a number by more than 1e-6; to accept that, cast them "
                             "with numpy.asarray(vectors, 'float32'), or else rebuild the index from its source in float64")
        added = _engine.index_add(self._index, elements, ids, replace)
        self._space = space
        return added

    def _upload(self, device: str | None) -> None:
        self._gpu = _engine.index_upload(self._index, device)

    def _vectors(self, given: Any, name: str) -> Any:
        """Convert vectors or queries to an array for the engine."""
        if not _is_list(given):
            return _plain(given)
        metric, dtype, _, _, _ = _engine.index_info(self._index)
        if metric == "hamming":
            return read_list(given, name, dtype or "uint8")
        if name == "vectors":
            return read_list(given, name, "float64", 0 if dtype is None and has_narrow_arrays(given) else None)
        if dtype in ("float64", "int32", "uint32"):
            return read_list(given, name, "float64")
        return read_list(given, name, "float64", _TOLERANCE if dtype == "float32" else 0)  # float32 queries are faster

    def _ids(self, index: Any, ids: Any, name: str, skips_padding: bool = True) -> Any:
        """Read ids, and check that they are of the index's kind."""
        _, dtype, has_names, _, _ = _engine.index_info(index)
        given = read_ids(read_row_ids(ids, name), name, skips_none=has_names and skips_padding)
        if isinstance(given, list):
            if dtype is not None and not has_names:
                raise TypeError(f"{name}: {given[0]!r} is text, and the ids of this index are numbers")
        elif has_names and len(given):
            raise TypeError(f"{name}: {given[0]!r} is a number, and the ids of this index are text")
        return given

    def _numbers(self, index: Any, ids: Any, name: str) -> Any:
        """Convert ids to the engine's integer ids."""
        given = self._ids(index, ids, name)
        return _engine.index_numbers(index, given) if isinstance(given, list) else given

    def _filter(self, index: Any, given: Any, name: str, queries: Input | None) -> Any:
        """Convert `search` or `leave_out` to None, a filter's handle, a sparse matrix, integer ids, or a list of those per query."""
        if isinstance(given, IndexFilter):
            return given._handle
        if given is None:
            return None
        if is_sparse(given) and _engine.index_info(index)[2]:
            raise TypeError(f"{name}: the columns of a sparse matrix are numbers, and the ids of this index are text")
        if is_sparse(given):
            return given
        given = read_filter(given, name, queries, None, ids_of)
        lists = lists_per_query(given)
        numbers = [self._numbers(index, _sparse_row(ids, name), name) for ids in lists or [given]]
        return numbers if lists else numbers[0]

    def _names(self, index: Any, ids: Any) -> Any:
        names = _engine.index_names(index, ids)
        shape = tuple(ids.shape)
        try:
            import numpy
        except ImportError:
            return names if len(shape) == 1 else [names[row * shape[1]:(row + 1) * shape[1]] for row in range(shape[0])]
        found = numpy.empty(len(names), object)
        found[:] = names
        return found.reshape(shape)


set_module("spiraltorch", Index, IndexFilter)
