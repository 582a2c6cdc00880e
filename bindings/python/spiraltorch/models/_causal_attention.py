# SPDX-License-Identifier: AGPL-3.0-or-later
"""Causal self-attention for decoders, with the state of one forward pass.

A decoder's layers take an object with the tokens' `positions`, in the decoder's own encoding, and an `attend` method. There are two kinds:

    Batch    sequences of equal length, as in forward(). Differentiable.
    Step     new tokens of sequences of any lengths, concatenated, as in generation. Each sequence has its own KVCache, so there is no
             padding and no mask, while the linear layers read their weights once for all sequences.

The n-th call of `attend` uses layer n of the cache, so users may remove or repeat a model's layers.
"""
from __future__ import annotations

import functools
import itertools
from typing import Any, Callable, Sequence, Union

from .._core.dtypes import numpy
from .._tensor import ops
from .._tensor.functions import cat
from .._tensor.tensor import Tensor
from ..nn._operators.attention import fused_attention
from ._text_models import attend_by_heads

Cache = dict[int, tuple[Tensor, Tensor]]  # the keys and values of each layer, (batch, sequence, features)


class Rotation:
    """Rotates features i and i + width / 2 of each head together. A row of `table` has a token's cosines, and then its sines."""

    def __init__(self, table: Tensor) -> None:
        self.table = table

    @functools.cached_property
    def _factors(self) -> tuple[Tensor, Tensor]:
        cosines, sines = self.table.reshape(len(self.table), 1, 2, -1).chunk(2, 2)
        return cosines, cat((-sines, sines), 2)

    def __call__(self, x: Tensor) -> Tensor:
        cosines, sines = self._factors
        halves = x.reshape(*x._shape[:2], -1, *sines._shape[2:])
        return (halves * cosines + halves._flip((3,)) * sines).reshape(x._shape)


class Batch:
    """`length` tokens of each sequence, which follow those in `cache`. If that is not None, they are appended to it."""

    may_fuse = False

    def __init__(self, cache: Cache | None, length: int, encode: Callable[[Any], Tensor] = ops._wrap) -> None:
        self._cache, self._layers = cache, itertools.count()
        self.positions = encode(numpy.arange(length) + cached_length(cache))

    def attend(self, query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float, rotate: Rotation | None = None) -> Tensor:
        """The tensors are (batch, sequence, features). In grouped-query attention, key and value have fewer heads than query."""
        if rotate is not None:
            query, key = rotate(query), rotate(key)
        if self._cache is not None:
            layer = next(self._layers)
            if layer in self._cache:
                key, value = (cat(pair, 1) for pair in zip(self._cache[layer], (key, value), strict=True))
            self._cache[layer] = key, value
        return attend_by_heads(query, key, value, heads, is_causal=True, dropout=dropout)


def cached_length(cache: Cache | None) -> int:
    if cache is not None and not isinstance(cache, dict):
        raise TypeError("cache: is a dict. There is no attention_mask: pad on the right, where no real token attends")
    return cache[0][0].shape[1] if cache else 0


def _rows(x: Tensor, first: int, count: int) -> Tensor:
    """A view of some tokens of (tokens, features) or (1, tokens, features), as a matrix."""
    strides = x._strides[-2:]
    return x._as_strided((count, x._shape[-1]), strides, x._storage_offset + first * strides[0])


def _by_heads(rows: Tensor, width: int) -> Tensor:
    """A view of (tokens, heads * width) as (1, heads, tokens, width)."""
    (count, features), (row, column) = rows._shape, rows._strides
    return rows._as_strided((1, features // width, count, width), (0, width * column, row, column), rows._storage_offset)


def _part(buffer: Tensor, which: int, first: int, end: int) -> Tensor:
    """A view of some keys (0) or values (1) of a KVCache's buffer, as (1, heads, tokens, width)."""
    heads, _, capacity, width = buffer._shape
    return buffer._as_strided((1, heads, end - first, width), (0, 2 * capacity * width, width, 1), (which * capacity + first) * width)


class KVCache:
    """The keys and values of one sequence of up to `capacity` tokens. They are written in place, and attention reads them in place.

    A layer's buffer is (heads, 2, capacity, width). Each head's keys are contiguous, so that a new token reads them at memory bandwidth.
    """

    def __init__(self, capacity: int) -> None:
        self.capacity, self.length = capacity, 0
        self._buffers: dict[int, Tensor] = {}

    @property
    def nbytes(self) -> int:
        return sum(buffer.nbytes for buffer in self._buffers.values())

    @property
    def is_float32(self) -> bool:
        """False before the first token."""
        return {buffer._kind for buffer in self._buffers.values()} == {"float32"}

    def buffer(self, layer: int, heads: int, width: int, like: Tensor) -> Tensor:
        """Return a layer's buffer, which its first use creates with the dtype and device of `like`."""
        if layer not in self._buffers:
            create = like.new_empty if like._device is None else like.new_zeros  # a GPU would upload the undefined elements
            self._buffers[layer] = create((heads, 2, self.capacity, width))
        return self._buffers[layer]

    def copy_prefix(self, source: KVCache, length: int) -> None:
        """Fill an empty cache with the first `length` tokens of another."""
        for layer, theirs in source._buffers.items():
            heads, _, _, width = theirs._shape
            own, shape = self.buffer(layer, heads, width, theirs), (heads, 2, length, width)
            own._as_strided(shape, own._strides, 0)._store(theirs._as_strided(shape, theirs._strides, 0), None)
        self.length = length


class Step:
    """counts[i] new tokens for the sequence in caches[i]. The caller then adds these to the caches' lengths.

    lengths: an int64 tensor of these sums. If it is on a GPU, the dispatches do not depend on it, and so can be replayed.
    may_fuse: whether layers may bypass their submodules, because these are built in and have no hooks.
    """

    def __init__(self, caches: Sequence[KVCache], counts: Sequence[int], positions: Tensor, lengths: Tensor, may_fuse: bool) -> None:
        self._sequences = [(cache, count, lengths._as_strided((), (), row))
                           for row, (cache, count) in enumerate(zip(caches, counts, strict=True))]
        self.positions, self.may_fuse, self._layers = positions, may_fuse, itertools.count()

    def attend(self, query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float, rotate: Rotation | None = None) -> Tensor:
        """As in Batch, for tensors of (1, tokens, features). Generation has no attention dropout."""
        width, is_float32 = query._shape[2] // heads, query._kind == key._kind == value._kind == "float32"
        if rotate is not None and not is_float32:
            query, key = rotate(query), rotate(key)
        results, first, layer = [], 0, next(self._layers)
        for cache, count, length in self._sequences:
            buffer, end = cache.buffer(layer, key._shape[2] // width, width, key), cache.length + count
            queries, *new = (_rows(x, first, count) for x in (query, key, value))
            if is_float32:
                table = None if rotate is None else _rows(rotate.table, first, count)
                queries = ops._run(ops._CACHE_TOKENS, buffer, queries, *new, length, table)
            else:
                for which, rows in enumerate(new):
                    _part(buffer, which, cache.length, end)._store(_by_heads(rows, width), None)
            is_repeatable = is_float32 and length._device is not None and count == 1
            end = cache.capacity if is_repeatable else end
            found = fused_attention(_by_heads(queries, width), _part(buffer, 0, 0, end), _part(buffer, 1, 0, end), diagonal=end - count,
                                    length=length if is_repeatable else None)
            results.append((found if count == 1 else found.transpose(1, 2)).reshape(1, count, heads * width))
            first += count
        return results[0] if len(results) == 1 else cat(results, 1)


Attention = Union[Batch, Step]
