# SPDX-License-Identifier: AGPL-3.0-or-later
"""The forward passes of one call of generate, stream or chat: its KV caches, their known prefixes, and replays on a GPU."""
from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Sequence

from .._core.dtypes import numpy
from .._core.grad_mode import no_grad
from .._tensor.ops import _wrap
from .._tensor.replay import Recorder
from .._tensor.tensor import Tensor
from ._causal_attention import KVCache, Step
from ._prefix_cache import MIN_TOKENS
from ._snapshot import Snapshot

if TYPE_CHECKING:
    from .decoder import Decoder

_PREFILL_TOKENS = 512  # of a prompt in one forward pass, which bounds the memory of the activations


def _next_logits(model: Decoder, caches: Sequence[KVCache], may_fuse: bool, tokens: Tensor, positions: Tensor, lengths: Tensor) -> Tensor:
    """Run one token of each sequence."""
    return model._st_logits(model._st_decode(tokens, Step(caches, [1] * len(caches), positions, lengths, may_fuse)))


class Generation:
    """Computes the logits that follow some prompts, and up to `count` tokens after each."""

    def __init__(self, model: Decoder, prompts: Sequence[list[int]], count: int, use_cache: bool) -> None:
        self._model, self._use_cache, self._prefixes = model, use_cache, model._st_prefix_cache()
        self._caches = [KVCache(len(prompt) + count) for prompt in prompts]
        self._snapshot: Snapshot | None = None  # None: nothing may be reused, fused or replayed
        self._recorder: Recorder | None = None
        self._recorded_rows: Sequence[int] = ()
        weight = next(model.parameters())
        self._device = weight._device
        self._shares_prefixes = model.prefix_cache_bytes > 0 and max(cache.capacity for cache in self._caches) > MIN_TOKENS
        if use_cache and count and (self._shares_prefixes or self._device is not None):
            self._snapshot = self._prefixes.drop_outdated(Snapshot.of(model))
        if self._snapshot is not None:
            for prompt, cache in zip(prompts, self._caches, strict=True):
                self._prefixes.restore(self._snapshot, prompt, cache)

    @no_grad()
    def next_logits(self, rows: Sequence[int], sequences: Sequence[list[int]]) -> Any:
        """Run the tokens that the caches of some rows lack, and return an array of the logits after each of these rows."""
        if self._snapshot is not None and not self._snapshot.is_current():  # the reader of a stream may do anything between tokens
            self._snapshot = self._recorder = None
        caches, sequences = [self._caches[row] for row in rows], [sequences[row] for row in rows]
        for cache in () if self._use_cache else caches:
            cache.length = 0
        if all(cache.length == len(sequence) - 1 for cache, sequence in zip(caches, sequences, strict=True)):
            return self._decode(rows, caches, [sequence[-1:] for sequence in sequences]).numpy(force=True)[0]
        logits = []
        for cache, sequence in zip(caches, sequences, strict=True):
            for first in range(cache.length, len(sequence), _PREFILL_TOKENS):
                hidden = self._prefill(cache, sequence[first:first + _PREFILL_TOKENS])
            logits.append(self._model._st_logits(hidden[0, -1]).numpy(force=True))
        return numpy.stack(logits)

    def keep(self, sequences: Sequence[list[int]]) -> None:
        """Offer the caches of the finished sequences to later calls."""
        self._recorder = None
        if self._shares_prefixes and self._snapshot is not None and self._snapshot.matches(Snapshot.of(self._model)):
            for sequence, cache in zip(sequences, self._caches, strict=True):
                self._prefixes.store(self._snapshot, sequence, cache, self._model.prefix_cache_bytes)

    def _inputs(self, caches: Sequence[KVCache], new: Sequence[list[int]]) -> tuple[Tensor, Tensor, Tensor]:
        """Return the new tokens of some caches, their encoded positions, and the lengths after them."""
        spans = [range(cache.length, cache.length + len(tokens)) for cache, tokens in zip(caches, new, strict=True)]
        return (_wrap(numpy.array([[token for tokens in new for token in tokens]], "int64")),
                self._model._st_positions(numpy.array([position for span in spans for position in span], "int64")),
                _wrap(numpy.array([span.stop for span in spans], "int64")))

    def _prefill(self, cache: KVCache, new: list[int]) -> Tensor:
        tokens, positions, lengths = self._inputs([cache], [new])
        if self._device is not None:
            lengths = lengths._to(self._device)  # or else each layer would upload it
        hidden = self._model._st_decode(tokens, Step([cache], [len(new)], positions, lengths, False))
        cache.length += len(new)
        return hidden

    def _decode(self, rows: Sequence[int], caches: Sequence[KVCache], new: Sequence[list[int]]) -> Tensor:
        inputs = self._inputs(caches, new)
        if self._snapshot is None or self._device is None or not all(cache.is_float32 for cache in caches):
            logits = _next_logits(self._model, caches, False, *inputs)
        else:
            if self._recorder is None or rows != self._recorded_rows:
                self._recorder = Recorder(functools.partial(_next_logits, self._model, caches, True), self._device)
                self._recorded_rows = rows
            logits = self._recorder(inputs)
        for cache in caches:
            cache.length += 1
        return logits
