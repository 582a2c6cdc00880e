# SPDX-License-Identifier: AGPL-3.0-or-later
"""The first rows of a workload: their buffers, the workgroups that process them, and the check of their results."""

from __future__ import annotations

import dataclasses
import math
import struct
from collections.abc import Sequence

import torch

from gpu.inputs import make_inputs
from gpu.instructions.executor import Buffer, Counts, execute
from gpu.instructions.launches import Launch, index_dtype
from gpu.reference import Reference
from gpu.result_files import EXACT, WRONG
from gpu.workloads import Workload

SCRATCH_BYTES = 1 << 30  # its layout is that of the whole batch, but only the pages that are touched take memory
STATE_WORDS = 64
PADDING = 16  # elements after an array, since kernels access whole words and vectors


def _allocate(rows: int, cols: int, dtype: torch.dtype) -> torch.Tensor:
    """The filler is no index, and no result of any kind of data."""
    return torch.full((rows * cols + PADDING,), -77, dtype=dtype)[: rows * cols].view(rows, cols)


def _rows_per_workgroup(launch: Launch, rows: int) -> int:
    """A workgroup takes a piece of one row, or a power of two of whole rows. The last one may be partly idle."""
    return 1 << (math.ceil(rows / launch.workgroups) - 1).bit_length()


class Sample:
    def __init__(self, workload: Workload, launches: Sequence[Launch], min_elements: int) -> None:
        multiple = max(_rows_per_workgroup(launch, workload.rows) for launch in launches)
        rows = min(math.ceil(min_elements / workload.cols / multiple) * multiple, workload.rows)
        self._batch_rows = workload.rows
        self.workload = dataclasses.replace(workload, rows=rows)

        x = make_inputs(self.workload, 1, "cpu")[0]
        width = 2 - workload.cols % 2 if workload.is_median else workload.k
        self._x = _allocate(rows, workload.cols, x.dtype).copy_(x)
        self._values = _allocate(rows, width, x.dtype)
        self._indices = _allocate(rows, width, index_dtype(workload))
        self._scratch = torch.empty(SCRATCH_BYTES, dtype=torch.uint8)
        self._state = torch.zeros(STATE_WORDS, dtype=torch.int32)

    def _workgroups(self, launch: Launch) -> int:
        if self.workload.rows == self._batch_rows:
            return launch.workgroups
        pieces = max(launch.workgroups // self._batch_rows, 1)
        return self.workload.rows * pieces // _rows_per_workgroup(launch, self._batch_rows)

    def run(self, launch: Launch, listing: str) -> Counts:
        """Execute the launch's workgroups for these rows. Its parameters remain those of the whole batch."""
        arrays = self._x, self._values, self._indices, self._scratch, self._state
        x, *others = (array.data_ptr() for array in arrays)
        no_lengths = 0
        arguments = struct.pack(f"<Q8x{len(launch.parameters)}I5Q", x, *launch.parameters, no_lengths, *others)
        buffers = [Buffer(array.data_ptr(), array.untyped_storage().nbytes()) for array in arrays]
        return execute(listing, arguments, buffers, launch.grid, launch.threads, self._workgroups(launch))

    def check(self) -> str:
        """Compare the results with a stable sort. For a median, they are the one or two middle values."""
        if not self.workload.is_median:
            return Reference(self.workload, self._x, None).check(self._values, self._indices)
        cols = self.workload.cols
        middle = self._x.sort().values[:, (cols - 1) // 2 : cols // 2 + 1]
        return EXACT if torch.equal(self._values, middle) else WRONG
