# SPDX-License-Identifier: AGPL-3.0-or-later
"""The loader of earlier releases: it ignores the worker options, draws no seed, and each pass is a generator that an exception ends."""
from __future__ import annotations

import typing

from .._core.overrides import override, replace
from .._tensor.functions import tensor
from ..utils.data import dataloader
from ..utils.data._utils import collate
from ..utils.data.dataloader import DataLoader

replace(collate, "_collate_strings", lambda batch: list(batch))
replace(collate, "_collate_numbers", lambda batch, array: tensor(array))
replace(dataloader, "_draw_base_seed", lambda generator: 0)
replace(DataLoader, "_st_complete_options", lambda self, multiprocessing_context: None)
replace(DataLoader, "_st_default_batch_sampler", lambda self: None)


def _load(loader: DataLoader[typing.Any]) -> typing.Generator[typing.Any, None, None]:
    yield from dataloader._SingleProcessDataLoaderIter(loader)


class _Batches(typing.Generator[typing.Any, None, None]):
    """One pass over a loader: a generator with a length."""

    def __init__(self, loader: DataLoader[typing.Any]) -> None:
        self._loader, self._batches = loader, _load(loader)

    def __next__(self) -> typing.Any:
        return next(self._batches)

    def send(self, value: None) -> typing.Any:
        return self._batches.send(value)

    def throw(self, *error: typing.Any) -> typing.Any:
        return self._batches.throw(*error)

    def __len__(self) -> int:
        return len(self._loader)


@override(DataLoader)
def __iter__(self: DataLoader[typing.Any]) -> typing.Iterator[typing.Any]:
    return _Batches(self)
