# SPDX-License-Identifier: AGPL-3.0-or-later
"""The vector index: exact, thread-safe nearest-neighbor search over vectors that are stored by id."""
from __future__ import annotations

import array
import operator
import sys

from .. import _engine
from .._core.exports import set_module

TYPE_CHECKING = False  # typing's own would have it imported
if TYPE_CHECKING:
    import os
    from typing import Any, Literal, NamedTuple, NoReturn

    class Neighbours(NamedTuple):
        values: Any
        ids: Any

else:
    from collections import namedtuple

    Neighbours = namedtuple("Neighbours", "values ids")
    Neighbours.__doc__ = "The result of Index.search: the distances or similarities (values) and the ids of each query's neighbors."
    Neighbours.__module__ = "spiraltorch"


def _number_of(given: Any, name: str) -> int:
    if isinstance(given, bool) or type(given).__name__ == "bool_":
        raise TypeError(f"{name}: {given!r} is not an id; give ids, not a boolean mask")
    if isinstance(given, list):
        raise TypeError(f"{name}: {given!r} is not an id; give one flat list of ids, which applies to all queries")
    try:
        return operator.index(given)
    except TypeError:
        raise TypeError(f"{name}: {given!r} is not an id; ids are non-negative integers or strings") from None


def _read_ids(given: Any, name: str, skips_none: bool = False) -> Any:
    """Convert ids to a list of str or an int64 buffer. A single id counts as a list of one. skips_none drops None padding."""
    if isinstance(given, (bytes, bytearray)):
        raise TypeError(f"{name}: bytes are not ids; decode them to text, or give a list of integers")
    if isinstance(given, getattr(sys.modules.get("numpy.ma"), "MaskedArray", ())):
        raise TypeError(f"{name}: is a masked array, whose mask would be ignored; give {name}.compressed()")
    if hasattr(given, "to_numpy"):  # a Series of pandas or polars
        given = given.to_numpy()
    kind = getattr(getattr(given, "dtype", None), "kind", None)
    if kind in ("i", "u") and given.ndim == 1 and not (kind == "u" and given.size and int(given.max()) >> 63):
        return given.astype("int64", order="C")
    if isinstance(given, array.array) and given.typecode == "q":
        return given
    if hasattr(given, "tolist"):
        given = given.tolist()
    if isinstance(given, str) or not hasattr(given, "__iter__"):
        given = [given]
    else:
        given = [one for one in given if one is not None or not skips_none]
    text = next((one for one in given if isinstance(one, str)), None)
    if text is not None:
        for one in given:
            if not isinstance(one, str):
                raise TypeError(f"{name}: {one!r} is not a string, but {text!r} is; give ids of one kind")
        return given
    try:
        return array.array("q", [_number_of(one, name) for one in given])
    except OverflowError:
        raise ValueError(f"{name}: an id is above 2^63") from None


def _as_array(found: _engine.Array) -> Any:
    """Convert to a NumPy array if NumPy is installed."""
    try:
        import numpy
    except ImportError:
        return found
    return numpy.asarray(found)


def _plain(vectors: Any) -> Any:
    return vectors._elements() if hasattr(vectors, "_elements") else vectors


class Index:
    """A vector index with exact nearest-neighbor search. Threads may search it while others add and remove vectors.

    vectors, ids: the initial contents, as for add.
    metric: 'l2', 'dot' or 'cosine', as for nearest.
    first_pass: also store float32 and float64 vectors as int8, which makes searches several times faster and never changes a result. For
        float32, it takes about a quarter more memory.

    len(index) is the number of vectors, `id in index` tests for an id, and index[id] returns the vector or raises KeyError. The index
    stores no metadata: keep that in your own table, keyed by id.

    >>> import numpy, spiraltorch
    >>> index = spiraltorch.Index(numpy.eye(3, dtype="float32"), ids=["x", "y", "z"])
    >>> index.search(numpy.array([0, 2, 1], dtype="float32"), k=2).ids.tolist()
    ['y', 'z']
    >>> index.remove(["y"]), len(index)
    (1, 2)
    """

    def __init__(self, vectors: Any = None, ids: Any = None, metric: Literal["l2", "dot", "cosine"] = "l2", *,
                 first_pass: bool = True) -> None:
        self._index = _engine.index_open(metric, first_pass)
        if vectors is not None:
            self.add(vectors, ids)
        elif ids is not None:
            raise ValueError("ids: there are no vectors for them")

    @classmethod
    def load(cls, path: str | os.PathLike[str], check: bool = False, *, first_pass: bool = True) -> Index:
        """Open an index that save wrote. This takes milliseconds at any size, because large parts are read only when searched.

        check: read the whole file now, and verify its checksums.
        first_pass: as for Index. Loading computes no int8 codes: if the file has none, save to a new path to add them.

        If a crash interrupted the last save, the index has the contents of the save before it. Raises Error if the file is not an index or
        is corrupt.

        To replace a file that is loaded, rename the new file over it (os.replace, mv). If a large file is overwritten in place (cp), the
        index raises Error, and a call in progress may crash the process.
        """
        index = cls.__new__(cls)
        index._index = _engine.index_load(path, check, first_pass)
        return index

    def save(self, path: str | os.PathLike[str] | None = None) -> None:
        """Write the index to a file. The data is on disk when this returns.

        Without a path, the changes are appended to the file that the index was loaded from or last saved to.

        Raises Error if another process is saving to the file or has changed it, or if vectors would be copied from a corrupt file.
        """
        _engine.index_save(self._index, path)

    def add(self, vectors: Any, ids: Any = None, replace: bool = False) -> Any:
        """Copy vectors into the index, and return their ids.

        vectors: shape (n, dim), or (dim,) for one vector; any array that nearest accepts. The first call fixes the dtype and dim.
        ids: non-negative integers or strings, in the order of the vectors. An index has one kind of id. By default, ids continue from the
            highest id that the index has ever had.
        replace: overwrite vectors whose ids already exist. Otherwise an existing id raises ValueError, and nothing is added.
        """
        if isinstance(ids, (set, frozenset)):
            raise TypeError("ids: a set has no order; give a list, in the order of the vectors")
        given = None if ids is None else _read_ids(ids, "ids")
        added = _engine.index_add(self._index, _plain(vectors), given, replace)
        return given if isinstance(given, list) else added

    def remove(self, ids: Any) -> int:
        """Remove the vectors with the given id or ids, and return how many were removed. Unknown ids are ignored."""
        numbers = self._numbers(_engine.index_snapshot(self._index), ids, "ids")  # a snapshot checks the file that names are read from
        return _engine.index_remove(self._index, numbers)

    def search(self, queries: Any, k: int = 10, search: Any = None, leave_out: Any = None) -> Neighbours:
        """Find the exact k nearest vectors of each query.

        queries: shape (n, dim), or (dim,) for one query.
        search: the ids to search, or None for all.
        leave_out: the ids to exclude. In both lists, unknown ids and the padding of an earlier result are ignored.

        Returns Neighbours(values, ids), each of shape (n, k) or (k,), nearest first. Ties go to the vector that was added first. If fewer
        than k vectors match, results are padded with value NaN and id -1 (None for string ids).

        A search sees a snapshot of the index from the time it started.
        """
        index = self._index
        has_names = _engine.index_info(index)[2]
        if has_names:
            index = _engine.index_snapshot(index)  # where names stay until they are read
        lists = [None if ids is None else self._numbers(index, ids, name) for ids, name in ((search, "search"), (leave_out, "leave_out"))]
        values, ids = _engine.index_search(index, _plain(queries), k, *lists)
        return Neighbours(values, self._names(index, ids) if has_names else ids)

    def __len__(self) -> int:
        return _engine.index_info(self._index)[3]

    def __contains__(self, id: object) -> bool:
        return self._find(id) is not None

    def __getitem__(self, id: Any) -> Any:
        found = self._find(id)
        if found is None:
            raise KeyError(id)
        return _as_array(found)

    def __iter__(self) -> NoReturn:  # else Python would ask for index[0], index[1] and so on
        raise TypeError("an Index has no list of its ids; iterate over your own table of them")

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
        return _engine.index_get(index, number) if 0 <= number < 1 << 63 else None

    def _numbers(self, index: Any, ids: Any, name: str) -> Any:
        """Convert ids to the engine's integer ids."""
        _, dtype, has_names, _, _ = _engine.index_info(index)
        given = _read_ids(ids, name, skips_none=has_names)
        if isinstance(given, list):
            if dtype is not None and not has_names:
                raise TypeError(f"{name}: {given[0]!r} is text, and the ids of this index are numbers")
            return _engine.index_numbers(index, given)
        if has_names and len(given):
            raise TypeError(f"{name}: {given[0]!r} is a number, and the ids of this index are text")
        return given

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


set_module("spiraltorch", Index)
