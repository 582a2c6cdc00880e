# SPDX-License-Identifier: AGPL-3.0-or-later
"""A sampler that partitions a dataset among the processes of a job."""
from __future__ import annotations

import typing

from ... import distributed
from ..._core.dtypes import numpy
from ..._tensor.random import Generator, source_of
from .sampler import Sampler

__all__ = ["DistributedSampler"]


class DistributedSampler(Sampler[int]):
    """Yield this rank's part of the indices of a dataset. `num_replicas` and `rank` default to those of the process group.

    All ranks get equally many indices: some are repeated to fill the last round, or left out with `drop_last`. With `shuffle`, the order
    depends only on `seed`, which must be the same on all ranks, and on the epoch. Call ``set_epoch`` before each pass to get a new order.
    """

    def __init__(self, dataset: typing.Sized, num_replicas: int | None = None, rank: int | None = None,
                 shuffle: bool = True, seed: int = 0, drop_last: bool = False) -> None:
        super().__init__(dataset)
        self.num_replicas = distributed.get_world_size() if num_replicas is None else num_replicas
        self.rank = distributed.get_rank() if rank is None else rank
        if not 0 <= self.rank < self.num_replicas:
            raise ValueError(f"rank: {self.rank}; it must be at least 0 and below num_replicas, which is {self.num_replicas}")
        self.dataset, self.shuffle, self.seed, self.drop_last, self.epoch = dataset, shuffle, seed, drop_last, 0

    @property
    def num_samples(self) -> int:
        """The number of indices per rank and pass."""
        return (len(self.dataset) + (0 if self.drop_last else self.num_replicas - 1)) // self.num_replicas

    @property
    def total_size(self) -> int:
        """The number of indices per pass, for all ranks together."""
        return self.num_samples * self.num_replicas

    def set_epoch(self, epoch: int) -> None:
        """Set the number of the next pass."""
        self.epoch = epoch

    def __len__(self) -> int:
        return self.num_samples

    def __iter__(self) -> typing.Iterator[int]:
        count = len(self.dataset)
        order = source_of(Generator().manual_seed(self.seed + self.epoch)).permutation(count) if self.shuffle else numpy.arange(count)
        yield from numpy.resize(order, self.total_size)[self.rank::self.num_replicas].tolist()
