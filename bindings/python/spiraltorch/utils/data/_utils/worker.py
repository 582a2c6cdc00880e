# SPDX-License-Identifier: AGPL-3.0-or-later
"""What a dataset can find out about the worker process that reads it."""
from __future__ import annotations

import dataclasses
import typing

from ...._core.exports import set_module


@dataclasses.dataclass(frozen=True)
class WorkerInfo:
    """A worker's `id`, from 0 to `num_workers` - 1, the `seed` of its random numbers, and its own copy of the `dataset`."""

    id: int
    num_workers: int
    seed: int
    dataset: typing.Any


_worker_info: WorkerInfo | None = None


def get_worker_info() -> WorkerInfo | None:
    """In a worker of a ``DataLoader``, return an object with its `id`, `num_workers`, `seed` and `dataset`. Elsewhere, return None."""
    return _worker_info


set_module("spiraltorch.utils.data.dataloader", get_worker_info)
