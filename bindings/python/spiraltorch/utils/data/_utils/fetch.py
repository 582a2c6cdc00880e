# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads one batch of a dataset at a time, in the calling process or in a worker."""
from __future__ import annotations

import dataclasses
import typing

from ...._core.dtypes import numpy
from ..dataset import IterableDataset, Subset, TensorDataset
from .collate import default_collate


@dataclasses.dataclass
class Fetcher:
    """Loads batches, or single samples unless `is_batched`. A key names what to load: a list of indices, or one index.

    A stream has no indices. Its key is the number of samples to take.
    """

    dataset: typing.Any
    collate_fn: typing.Callable[[typing.Any], object]
    is_batched: bool
    drop_last: bool
    _stream: typing.Iterator[object] | None = None

    def restart(self) -> None:
        """Begin a pass."""
        if isinstance(self.dataset, IterableDataset):
            self._stream = iter(self.dataset)

    def close(self) -> None:
        """Drop the stream, which runs the ``finally`` blocks of an unfinished generator."""
        self._stream = None

    def fetch(self, key: typing.Any) -> object:
        """Return the batch for `key`. Raises StopIteration at the end of a stream."""
        if self._stream is not None:
            return self.collate_fn(self._take(self._stream, key) if self.is_batched else next(self._stream))
        return self._load(key) if self.is_batched else self.collate_fn(self.dataset[key])

    def _take(self, stream: typing.Iterator[object], count: int) -> list[object]:
        samples = []
        try:
            for _ in range(count):
                samples.append(next(stream))  # islice would call __iter__, which rewinds some iterators
        except StopIteration:
            self._stream = iter(())
            if self.drop_last or not samples:
                raise
        return samples

    def _load(self, indices: list[typing.Any]) -> object:
        dataset = self.dataset
        while type(dataset) is Subset:
            dataset, indices = dataset.dataset, [dataset.indices[index] for index in indices]
        if type(dataset).__getitem__ is TensorDataset.__getitem__ and self.collate_fn is default_collate:  # it takes all indices at once
            return list(dataset[numpy.asarray(indices)])
        is_bulk = getattr(type(dataset), "__getitems__", None)
        return self.collate_fn(dataset.__getitems__(indices) if is_bulk else [dataset[index] for index in indices])
