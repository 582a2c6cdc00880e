# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares every row of an answer with a stable sort."""

from __future__ import annotations

import math

import torch

from gpu.inputs import beyond_lengths
from gpu.result_files import EXACT, TIES, WRONG
from gpu.workloads import Workload

Answer = tuple[torch.Tensor | None, torch.Tensor | None]  # values and indices
SORTED_AT_ONCE = 1 << 26  # elements, which limits the memory of the sort


def _top_indices(x: torch.Tensor, k: int) -> torch.Tensor:
    if x.numel() <= SORTED_AT_ONCE:
        return x.sort(descending=True, stable=True).indices[:, :k].clone()
    # This is one row. The winners of its parts are in index order where they tie, so a stable sort of them keeps that order.
    parts = range(0, x.shape[1], SORTED_AT_ONCE)
    winners = torch.cat([start + _top_indices(x[:, start : start + SORTED_AT_ONCE], k) for start in parts], 1)
    return winners.gather(1, x.gather(1, winners).sort(descending=True, stable=True).indices[:, :k])


class Reference:
    """The right answer for one input, which must have no NaN."""

    def __init__(self, workload: Workload, x: torch.Tensor, lengths: torch.Tensor | None) -> None:
        self.workload = workload
        self.x = x if lengths is None else x.masked_fill(beyond_lengths(lengths, workload.cols), -math.inf)
        self.lengths = workload.cols if lengths is None else lengths[:, None]
        blocks = self.x.split(max(SORTED_AT_ONCE // workload.cols, 1))
        if workload.is_median:
            self.values = torch.cat([block.sort().values[:, (workload.cols - 1) // 2].clone() for block in blocks])
        else:
            self.indices = self._with_fillers(torch.cat([_top_indices(block, workload.k) for block in blocks]))
            self.values = self._values_at(self.indices)

    def _with_fillers(self, indices: torch.Tensor) -> torch.Tensor:
        """Libraries fill up a row that is shorter than k with -1, or with masked columns. Both become -1."""
        return indices.long().masked_fill(indices >= self.lengths, -1)

    def _values_at(self, indices: torch.Tensor) -> torch.Tensor:
        return self.x.gather(1, indices.clamp(min=0)).masked_fill(indices < 0, -math.inf)

    def check(self, values: torch.Tensor | None, indices: torch.Tensor | None) -> str:
        """Return EXACT for a stable sort's answer, TIES if only the choice or order of equal elements differs, and otherwise WRONG."""
        if self.workload.is_median:
            return EXACT if values is not None and torch.equal(values.flatten(), self.values) else WRONG
        if indices is None or indices.shape != self.indices.shape or ((indices < -1) | (indices >= self.workload.cols)).any():
            return WRONG

        indices = self._with_fillers(indices)
        found = self._values_at(indices)
        members, right_members = indices.sort().values, self.indices.sort().values
        if self.workload.is_sorted:
            if values is None or not torch.equal(values, found):
                return WRONG
            is_exact = torch.equal(indices, self.indices)
        else:
            found = found.sort(descending=True).values
            is_exact = torch.equal(members, right_members)
        if is_exact:
            return EXACT

        has_duplicates = ((members[:, 1:] == members[:, :-1]) & (members[:, 1:] >= 0)).any()
        has_same_fillers = torch.equal(members < 0, right_members < 0)
        return TIES if torch.equal(found, self.values) and has_same_fillers and not has_duplicates else WRONG
