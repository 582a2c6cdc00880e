# SPDX-License-Identifier: AGPL-3.0-or-later
"""Batch loading."""
from __future__ import annotations

import collections.abc
import itertools
import typing

import numpy

from ..._core.masks import unmasked_array
from ..._tensor.functions import stack, tensor
from ..._tensor.tensor import Tensor
from .dataset import TensorDataset
from .sampler import RandomSampler, Sampler, SequentialSampler

__all__ = ["DataLoader", "default_collate"]


def default_collate(batch: typing.Sequence[typing.Any]) -> typing.Any:
    """Combine a list of samples into one batch.

    Tensors are stacked, numbers and arrays become a tensor, and strings stay a list. Lists, tuples and dicts are collated field by field.
    """
    first = batch[0]
    if isinstance(first, Tensor):
        return stack(batch)
    if isinstance(first, collections.abc.Mapping):
        return {name: default_collate([item[name] for item in batch]) for name in first}
    if isinstance(first, (str, bytes)):
        return list(batch)
    if isinstance(first, (tuple, list)):
        parts = [default_collate([item[i] for item in batch]) for i in range(len(first))]
        return type(first)(*parts) if hasattr(first, "_fields") else parts
    return tensor(unmasked_array(batch, "batch"))


def _convert(item: typing.Any) -> typing.Any:
    """Return an unbatched item with tensors in place of NumPy's numeric arrays and scalars. As in PyTorch, plain tuples become lists."""
    if isinstance(item, (numpy.ndarray, numpy.generic)):
        return item if item.dtype.kind in "OSU" else tensor(item)
    if isinstance(item, collections.abc.Mapping):
        return {name: _convert(each) for name, each in item.items()}
    if isinstance(item, (tuple, list)):
        parts = [_convert(each) for each in item]
        return type(item)(*parts) if hasattr(item, "_fields") else parts
    return item


class DataLoader:
    """An iterable over a dataset in batches. With `shuffle`, each pass uses a new random order.

    `sampler` yields the indices of samples, and `batch_sampler` yields lists of indices. With ``batch_size=None``, samples come one at a
    time without a batch axis, and `collate_fn` receives a single sample.

    Unlike in PyTorch, batches are always loaded in the calling thread. `num_workers`, the other worker options and `pin_memory` are
    ignored.

    The attributes can be assigned between passes. An explicit sampler takes precedence over `shuffle`. For backward compatibility, a bool
    in the position of `sampler` means `drop_last`.
    """

    batch_sampler: typing.Any = None
    collate_fn: typing.Optional[typing.Callable[[typing.List[typing.Any]], typing.Any]] = None
    num_workers = 0
    _generator: typing.Any = None
    _given_sampler: typing.Any = None
    _default_sampler: typing.Optional[typing.Tuple[typing.Any, bool, Sampler]] = None  # with the dataset and shuffle that it is for

    def __init__(self, dataset: typing.Any, batch_size: typing.Optional[int] = 1, shuffle: typing.Optional[bool] = False,
                 sampler: typing.Any = None, batch_sampler: typing.Any = None, num_workers: int = 0,
                 collate_fn: typing.Optional[typing.Callable[[typing.List[typing.Any]], typing.Any]] = None, pin_memory: bool = False,
                 drop_last: bool = False, timeout: float = 0, worker_init_fn: typing.Any = None, multiprocessing_context: typing.Any = None,
                 generator: typing.Any = None, *, prefetch_factor: typing.Any = None, persistent_workers: bool = False,
                 pin_memory_device: str = "") -> None:
        if isinstance(sampler, int):
            sampler, drop_last = None, bool(sampler)
        if batch_size is None and drop_last:
            raise ValueError("drop_last: there are no batches to drop with batch_size=None; give one of them")
        if batch_size is not None and batch_size < 1:
            raise ValueError(f"batch_size: {batch_size}; a batch has at least one item")
        if shuffle and (sampler is not None or batch_sampler is not None):
            raise ValueError("shuffle: cannot be combined with sampler or batch_sampler, which determine the order")
        self.dataset, self.batch_size, self.drop_last, self.num_workers = dataset, batch_size, drop_last, num_workers
        self.shuffle, self._generator = bool(shuffle), generator
        self.sampler, self.batch_sampler, self.collate_fn = sampler, batch_sampler, collate_fn

    @property
    def sampler(self) -> typing.Any:
        """The sampler that was given, or else one that follows ``dataset`` and ``shuffle``."""
        if self._given_sampler is not None:
            return self._given_sampler
        dataset, shuffle, default = self.dataset, bool(self.shuffle), self._default_sampler
        if default is None or default[0] is not dataset or default[1] != shuffle:
            made = RandomSampler(dataset, generator=self._generator) if shuffle else SequentialSampler(dataset)
            default = self._default_sampler = (dataset, shuffle, made)
        return default[2]

    @sampler.setter
    def sampler(self, sampler: typing.Any) -> None:
        self._given_sampler = sampler

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        vars(self).update(state)
        if "sampler" not in state:
            return
        # Older pickles have a sampler but no shuffle, and do not say whether the sampler was given.
        sampler = vars(self).pop("sampler")
        shuffle = type(sampler) is RandomSampler and not sampler.replacement and sampler._num_samples is None
        if (shuffle or type(sampler) is SequentialSampler) and sampler.data_source is self.dataset:
            self.shuffle, self._generator = shuffle, getattr(sampler, "generator", None)
        else:
            self.shuffle, self.sampler = state.get("shuffle", False), sampler

    def __len__(self) -> int:
        if self.batch_sampler is not None:
            return len(self.batch_sampler)
        if self.batch_size is None:
            return len(self.sampler)
        return len(self.sampler) // self.batch_size if self.drop_last else -(-len(self.sampler) // self.batch_size)

    def _batches(self) -> typing.Iterator[typing.List[typing.Any]]:
        if self.batch_sampler is not None:
            yield from self.batch_sampler
            return
        numbers = iter(self.sampler)
        while True:
            batch = list(itertools.islice(numbers, self.batch_size))
            if not batch or (self.drop_last and len(batch) != self.batch_size):
                return
            yield batch

    def __iter__(self) -> typing.Iterator[typing.Any]:
        if self.batch_size is None and self.batch_sampler is None:
            yield from ((self.collate_fn or _convert)(self.dataset[index]) for index in self.sampler)
            return
        for batch in self._batches():
            if type(self.dataset).__getitem__ is TensorDataset.__getitem__ and self.collate_fn is None:  # others take one index
                yield list(self.dataset[numpy.asarray(batch)])
            else:
                yield (self.collate_fn or default_collate)([self.dataset[number] for number in batch])
