# SPDX-License-Identifier: AGPL-3.0-or-later
"""The KV caches of a model's recent texts, from which a prompt takes its longest known prefix."""
from __future__ import annotations

from typing import Any, NamedTuple, Sequence

from .._core.dtypes import numpy
from ._causal_attention import KVCache
from ._snapshot import Snapshot

MIN_TOKENS = 16  # a shorter prefix is about as fast to compute as to copy
_MAX_ENTRIES = 64  # each prompt is compared with all of them


class _Entry(NamedTuple):
    tokens: Any
    cache: KVCache
    snapshot: Snapshot


def _common_length(first: Any, second: Any) -> int:
    count = min(len(first), len(second))
    different = numpy.flatnonzero(first[:count] != second[:count])
    return int(different[0]) if len(different) else count


class PrefixCache:
    """Entries are copied and never written to, and their tuple is replaced as a whole. So threads need no lock; a race loses an entry."""

    def __init__(self) -> None:
        self._entries: tuple[_Entry, ...] = ()  # the most recently used first

    @property
    def nbytes(self) -> int:
        return sum(entry.cache.nbytes for entry in self._entries)

    def drop_outdated(self, snapshot: Snapshot | None) -> Snapshot | None:
        """Drop the entries that a new snapshot does not match. Returns the snapshot that stands for it in `restore` and `store`."""
        entries = self._entries
        if entries and entries[0].snapshot.matches(snapshot):
            return entries[0].snapshot
        self._entries = ()
        return snapshot

    def restore(self, snapshot: Snapshot, prompt: Sequence[int], cache: KVCache) -> None:
        """Fill an empty cache with the longest known prefix of a prompt. The last token is left out, since its logits are needed."""
        tokens = numpy.array(prompt[:-1], "int64")
        found = [(_common_length(entry.tokens, tokens), entry) for entry in self._entries if entry.snapshot is snapshot]
        length, best = max(found, key=lambda pair: pair[0], default=(0, None))
        if best is not None and length >= MIN_TOKENS:
            cache.copy_prefix(best.cache, length)
            self._entries = tuple(sorted(self._entries, key=lambda entry: entry is not best))

    def store(self, snapshot: Snapshot, sequence: Sequence[int], cache: KVCache, max_bytes: int) -> None:
        """Take over the cache of a sequence, or as much of its start as fits."""
        length = min(cache.length, max_bytes * cache.capacity // max(cache.nbytes, 1))
        tokens, entries = numpy.array(sequence[:length], "int64"), [entry for entry in self._entries if entry.snapshot is snapshot]
        if length < MIN_TOKENS or any(_common_length(entry.tokens, tokens) == length for entry in entries):
            return
        if cache.nbytes > max_bytes or cache.capacity > length + length // 8:
            cache, whole = KVCache(length), cache
            try:
                cache.copy_prefix(whole, length)
            except MemoryError:  # which must not cost the caller a finished text
                return
        entries = [entry for entry in entries if _common_length(entry.tokens, tokens) < len(entry.tokens)]
        self._keep([_Entry(tokens, cache, snapshot), *entries], max_bytes)

    def trim(self, max_bytes: int) -> None:
        """Drop the least recently used entries until the rest fits."""
        self._keep(self._entries, max_bytes)

    def _keep(self, entries: Sequence[_Entry], max_bytes: int) -> None:
        totals = numpy.cumsum([entry.cache.nbytes for entry in entries[:_MAX_ENTRIES]])
        self._entries = tuple(entries[:int((totals <= max_bytes).sum())])
