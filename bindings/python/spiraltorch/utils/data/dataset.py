# SPDX-License-Identifier: AGPL-3.0-or-later
"""Datasets, and ways to split and combine them."""
from __future__ import annotations

import bisect
import itertools
import math
import typing
import warnings

from ..._tensor import random as _random
from ..._tensor.tensor import Tensor

__all__ = ["ChainDataset", "ConcatDataset", "Dataset", "IterableDataset", "StackDataset", "Subset", "TensorDataset", "random_split"]

_Sample = typing.TypeVar("_Sample", covariant=True)


class Dataset(typing.Generic[_Sample]):
    """The base class of map-style datasets. A subclass defines ``__getitem__`` and ``__len__``."""

    def __getitem__(self, index: int) -> typing.Any:
        raise NotImplementedError(f"{type(self).__name__} has no __getitem__")

    def __len__(self) -> int:
        raise TypeError(f"{type(self).__name__} has no __len__")

    def __bool__(self) -> bool:
        return type(self).__len__ in (None, Dataset.__len__) or len(self) > 0

    def __add__(self, other: object) -> Dataset[_Sample]:
        return ConcatDataset([self, other])


class IterableDataset(Dataset[_Sample]):
    """The base class of datasets that are read as a stream. A subclass defines ``__iter__``, and may define ``__len__``."""

    __len__: typing.Any = None

    def __iter__(self) -> typing.Iterator[_Sample]:
        raise NotImplementedError(f"{type(self).__name__} has no __iter__")

    def __add__(self, other: object) -> Dataset[_Sample]:
        return ChainDataset([self, other])


class TensorDataset(Dataset[tuple[Tensor, ...]]):
    """A dataset over tensors of the same length. Sample i is the tuple of each tensor's row i."""

    def __init__(self, *tensors: Tensor) -> None:
        if len({len(each) for each in tensors}) != 1:
            raise ValueError("tensors: must have the same length")
        self.tensors = tensors

    def __getitem__(self, index: object) -> tuple[Tensor, ...]:
        return tuple(each[index] for each in self.tensors)

    def __len__(self) -> int:
        return len(self.tensors[0])


class StackDataset(Dataset[typing.Any]):
    """Datasets of the same length, read together. A sample is a tuple of their samples, or a dict if they are given by keyword."""

    def __init__(self, *args: typing.Any, **kwargs: typing.Any) -> None:
        if bool(args) == bool(kwargs):
            raise ValueError("StackDataset: give datasets either by position or by keyword")
        lengths = set(map(len, args or kwargs.values()))
        if len(lengths) != 1:
            raise ValueError(f"StackDataset: the datasets have the lengths {sorted(lengths)}; they must be equal")
        self.datasets, self._length = args or kwargs, lengths.pop()

    def __getitem__(self, index: int) -> typing.Any:
        if isinstance(self.datasets, dict):
            return {name: dataset[index] for name, dataset in self.datasets.items()}
        return tuple(dataset[index] for dataset in self.datasets)

    def __len__(self) -> int:
        return self._length


class ConcatDataset(Dataset[_Sample]):
    """Map-style datasets, one after another."""

    def __init__(self, datasets: typing.Iterable[typing.Any]) -> None:
        self.datasets = list(datasets)
        if not self.datasets or any(isinstance(dataset, IterableDataset) for dataset in self.datasets):
            raise ValueError("datasets: expected at least one map-style dataset; use ChainDataset for an IterableDataset")
        self.cumulative_sizes = self.cumsum(self.datasets)

    @staticmethod
    def cumsum(sequence: typing.Iterable[typing.Sized]) -> list[int]:
        """Return the running totals of the lengths."""
        return list(itertools.accumulate(map(len, sequence)))

    def __getitem__(self, index: int) -> typing.Any:
        if not -len(self) <= index < len(self):
            raise IndexError(f"index: {index} is out of range for {len(self)} samples")
        index = int(index) % len(self)
        number = bisect.bisect_right(self.cumulative_sizes, index)
        return self.datasets[number][index - self.cumulative_sizes[number - 1] if number else index]

    def __len__(self) -> int:
        return self.cumulative_sizes[-1]


class ChainDataset(IterableDataset[_Sample]):
    """Iterable datasets, one after another."""

    def __init__(self, datasets: typing.Iterable[typing.Any]) -> None:
        self.datasets = datasets

    def __iter__(self) -> typing.Iterator[_Sample]:
        return itertools.chain.from_iterable(self.datasets)

    def __len__(self) -> int:
        return sum(map(len, self.datasets))


class Subset(Dataset[_Sample]):
    """The samples of `dataset` at `indices`."""

    def __init__(self, dataset: typing.Any, indices: typing.Sequence[int]) -> None:
        self.dataset, self.indices = dataset, indices

    def __getitem__(self, index: typing.Any) -> typing.Any:
        return self.dataset[[self.indices[place] for place in index] if isinstance(index, list) else self.indices[index]]

    def __len__(self) -> int:
        return len(self.indices)


def random_split(dataset: typing.Any, lengths: typing.Sequence[float], generator: typing.Any = None) -> list[Subset[typing.Any]]:
    """Split a dataset at random into disjoint subsets.

    `lengths` are counts that add up to the length of the dataset, or fractions that add up to 1. Fractions are rounded down, and the first
    subsets get the remaining samples.
    """
    total, counts = len(dataset), list(map(int, lengths))
    if math.isclose(sum(lengths), 1) and min(lengths) >= 0:
        counts = [math.floor(total * fraction) for fraction in lengths]
        for place in range(total - sum(counts)):
            counts[place % len(counts)] += 1
        if 0 in counts:
            warnings.warn(f"lengths: subset {counts.index(0)} is empty", stacklevel=2)
    if sum(counts) != total or min(counts, default=0) < 0:
        raise ValueError(f"lengths: {list(lengths)}; give counts that add up to {total}, or fractions that add up to 1")
    order = _random.source_of(generator).permutation(total).tolist()
    return [Subset(dataset, order[end - count:end]) for count, end in zip(counts, itertools.accumulate(counts), strict=True)]
