# SPDX-License-Identifier: AGPL-3.0-or-later
"""Causal self-attention for decoders, with the state of one forward pass.

A decoder's layers take an object with the tokens' `positions` and an `attend` method. There are two kinds:

    Batch    sequences of equal length, as in forward(). Differentiable.
    Step     new tokens of sequences of any lengths, concatenated, as in generation. Each sequence has its own KVCache, so there is no
             padding and no mask, while the linear layers read their weights once for all sequences.
"""
from __future__ import annotations

from typing import Any, Sequence, Union

from .._core.dtypes import numpy
from .._tensor import ops
from .._tensor.functions import cat
from .._tensor.tensor import Tensor
from ._text_models import attend_by_heads

Cache = dict[int, tuple[Tensor, Tensor]]  # the keys and values of each layer, (batch, sequence, features)


class Batch:
    """`length` tokens of each sequence, which follow those in `cache`. If that is not None, they are appended to it."""

    def __init__(self, cache: Cache | None, length: int) -> None:
        self._cache = cache
        self.positions = numpy.arange(length) + cached_length(cache)

    def attend(self, layer: int, query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float) -> Tensor:
        """The tensors are (batch, sequence, features). In grouped-query attention, key and value have fewer heads than query."""
        if self._cache is not None:
            if layer in self._cache:
                key, value = (cat(pair, 1) for pair in zip(self._cache[layer], (key, value), strict=True))
            self._cache[layer] = key, value
        group = query.shape[2] // key.shape[2]
        if group > 1:
            key, value = (x.unflatten(2, (heads // group, -1)).repeat_interleave(group, 2).flatten(2) for x in (key, value))
        return attend_by_heads(query, key, value, heads, is_causal=True, dropout=dropout)


def cached_length(cache: Cache | None) -> int:
    if cache is not None and not isinstance(cache, dict):
        raise TypeError("cache: is a dict. There is no attention_mask: pad on the right, where no real token attends")
    return cache[0][0].shape[1] if cache else 0


def _by_heads(x: Tensor, first: int, count: int, width: int) -> Tensor:
    """A view of `count` tokens of (1, tokens, heads * width) as (heads, count, width)."""
    row = x._strides[1]
    return x._as_strided((x._shape[2] // width, count, width), (width, row, 1), x._storage_offset + first * row)


class KVCache:
    """The keys and values of one sequence of up to `capacity` tokens. They are written in place, and attention reads them in place.

    Each head's keys are contiguous, so that a new token reads them at memory bandwidth.
    """

    def __init__(self, capacity: int) -> None:
        self.capacity, self.length = capacity, 0
        self._buffers: dict[tuple[int, str], Tensor] = {}

    @property
    def nbytes(self) -> int:
        return sum(buffer.nbytes for buffer in self._buffers.values())

    def copy_prefix(self, source: KVCache, length: int) -> None:
        """Fill an empty cache with the first `length` tokens of another."""
        for name, buffer in source._buffers.items():
            self.append(name, buffer._as_strided((buffer._shape[0], length, buffer._shape[2]), buffer._strides, 0))
        self.length = length

    def append(self, name: tuple[int, str], new: Tensor) -> Tensor:
        """Write (heads, count, width) after the first `length` tokens of a buffer. Returns a view of all its tokens."""
        heads, count, width = new._shape
        buffer = self._buffers.get(name)
        if buffer is None:
            buffer = self._buffers[name] = new.new_empty((heads, self.capacity, width))
        strides = (self.capacity * width, width, 1)
        buffer._as_strided(new._shape, strides, self.length * width)._store(new, None)
        return buffer._as_strided((heads, self.length + count, width), strides, 0)


class Step:
    """counts[i] new tokens for the sequence in caches[i]. Call `commit` after the last layer."""

    def __init__(self, caches: Sequence[KVCache], counts: Sequence[int]) -> None:
        self._sequences = list(zip(caches, counts, strict=True))
        self.positions: Any = numpy.array([cache.length + i for cache, count in self._sequences for i in range(count)], "int64")

    def attend(self, layer: int, query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float) -> Tensor:
        """As in Batch, for tensors of (1, tokens, features). Generation has no attention dropout."""
        width, group = query._shape[2] // heads, query._shape[2] // key._shape[2]
        results, first = [], 0
        for cache, count in self._sequences:
            keys = cache.append((layer, "keys"), _by_heads(key, first, count, width))
            values = cache.append((layer, "values"), _by_heads(value, first, count, width))
            if count == 1:  # the heads of a group act as several queries of their shared keys
                queries = query._as_strided((heads // group, group, width), (group * width, width, 1),
                                            query._storage_offset + first * query._strides[1])
                result = ops._run(ops._ATTENTION, queries, keys, values, integers=(1, False))
            else:
                if group > 1:
                    keys, values = keys.repeat_interleave(group, 0), values.repeat_interleave(group, 0)
                result = ops._run(ops._ATTENTION, _by_heads(query, first, count, width), keys, values, integers=(1, True)).transpose(0, 1)
            results.append(result.reshape(1, count, heads * width))
            first += count
        return results[0] if len(results) == 1 else cat(results, 1)

    def commit(self) -> None:
        for cache, count in self._sequences:
            cache.length += count


Attention = Union[Batch, Step]
