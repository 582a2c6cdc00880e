# SPDX-License-Identifier: AGPL-3.0-or-later
"""stream_topk and stream_quantile: passes each chunk through the adapter. Plain chunks do not need NumPy."""
from __future__ import annotations

import importlib
import itertools
import sys

from .. import _engine
from .._inputs.entry import has_numpy
from .._inputs.table_defaults import SELECTION, STATISTIC

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from types import ModuleType
    from typing import Any


def _for_containers() -> ModuleType:
    return importlib.import_module(".container_streams", __package__)


def _for_integers() -> ModuleType:
    return importlib.import_module(".integer_streams", __package__)


def _is_plain(chunk: object) -> bool:
    return _engine.is_plain(chunk) or not has_numpy()


def _arrays(chunks: Iterable[Any], omits_masked: bool) -> Iterator[Any]:
    reader = None
    for number, chunk in enumerate(chunks):
        if _is_plain(chunk):
            yield chunk
        else:
            reader = reader or _for_containers().Reader(omits_masked)
            yield reader.array(chunk, number)


def _peeked(chunks: Iterable[Any], use: int, nan: Any) -> tuple[Any, Iterator[Any], Any]:
    """Return the Input of the first chunk, all chunks, and nan, whose default is that of the first chunk.

    A plain chunk has None as its Input, but for NumPy's integers, which nulls may follow.
    """
    rest = iter(chunks)
    head = list(itertools.islice(rest, 1))
    first = None
    if head and not _is_plain(head[0]):
        first = head[0] = _for_containers().read(head[0], "chunks")
    elif head and type(head[0]) is getattr(sys.modules.get("numpy"), "ndarray", None) and head[0].dtype.kind in "iu":
        first = _for_containers().read(head[0], "chunks")
    source = first.source if first is not None else next(iter(head), None)
    return first, itertools.chain(iter(head), rest), _engine.apply_defaults(source, use, False, nan)[1]


def _has_integers(first: Any) -> bool:
    return first is not None and first.dtype.kind in "iu"


def stream_topk(chunks: Iterable[Any], k: int, largest: bool = True, sorted: bool = True, *, nan: Any = None) -> Any:
    first, chunks, nan = _peeked(chunks, SELECTION, nan)
    if first is not None and (first.is_time or first.mask is not None):
        return _engine.mark_order(_for_containers().topk_by_merging(chunks, k, largest, sorted, nan), largest, nan)
    if _has_integers(first):
        return _engine.mark_order(_for_integers().topk(first, chunks, k, largest, sorted, nan), largest, nan)
    return _engine.plain_stream_topk(_arrays(chunks, False), k, largest, sorted, nan=nan)


def _is_one_array(chunks: Any) -> bool:
    if isinstance(chunks, (list, tuple)):
        return False
    if hasattr(type(chunks), "__dlpack__") or hasattr(chunks, "__cuda_array_interface__") or not _engine.is_plain(chunks):
        return True
    try:
        memoryview(chunks).release()
    except TypeError:
        return False
    return True


def _opener(chunks: Any) -> Callable[[], Iterable[Any]]:
    """Return a function that gives the chunks of one pass."""
    if callable(chunks) and not hasattr(chunks, "__iter__"):
        return lambda: [opened] if _is_one_array(opened := chunks()) else opened
    if hasattr(type(chunks), "__next__"):
        raise TypeError("chunks: an iterator ends after one pass, and several may be needed; give a list or an array, or a function that "
                        "reopens them, such as lambda: read(path)")
    if not _is_one_array(chunks):
        return lambda: chunks
    whole = [chunks if _is_plain(chunks) else _for_containers().read(chunks, "chunks")]
    return lambda: whole


def stream_quantile(chunks: Any, q: Any, *, method: Any = "linear", nan: Any = None) -> Any:
    if _is_one_array(chunks) and _engine.is_plain(chunks):  # in a list, which the engine may read in place
        return _engine.plain_stream_quantile([chunks], q, method=method, nan=nan)
    reopen = _opener(chunks)
    first, opened, nan = _peeked(reopen(), STATISTIC, nan)
    unused = [opened]

    def next_pass() -> Iterable[Any]:
        return unused.pop() if unused else reopen()

    if first is not None and first.is_time:
        return _for_containers().time_quantiles(next_pass, q, method, nan)
    if _has_integers(first):
        return _for_integers().quantiles(first, next_pass, q, method, nan)
    return _engine.plain_stream_quantile(lambda: _arrays(next_pass(), True), q, method=method, nan=nan)
