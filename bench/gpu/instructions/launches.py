# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds the kernels that the package launches for a workload, from its dump of a call on the counting driver."""

from __future__ import annotations

import dataclasses
import os
from pathlib import Path

import torch

import spiraltorch as st
from gpu.workloads import Workload


@dataclasses.dataclass(frozen=True)
class Launch:
    kernel: str
    source: str
    grid: tuple[int, int]
    threads: int
    parameters: tuple[int, ...]  # the words of the uniform block

    @property
    def workgroups(self) -> int:
        return self.grid[0] * self.grid[1]


def index_dtype(workload: Workload) -> torch.dtype:
    return torch.int64 if workload.is_sorted else torch.int32


def _call(workload: Workload) -> None:
    x = torch.empty(workload.rows, workload.cols, dtype=getattr(torch, workload.dtype), device="cuda")
    if workload.is_median:
        st.median(x, 1, method="linear")
    elif workload.is_sorted:
        st.topk(x, workload.k)
    else:
        indices = torch.empty(workload.rows, workload.k, dtype=index_dtype(workload), device="cuda")
        st.topk(x, workload.k, sorted=False, out=(None, indices))


class Recorder:
    """A process can have only one, made before its first call on a GPU, because the package reads ST_GPU_DUMP once."""

    def __init__(self, empty_folder: Path) -> None:
        self._folder = empty_folder
        os.environ.update(ST_GPU_DUMP=str(empty_folder), SPIRALTORCH_HOME=str(empty_folder))  # no tuning table changes the plans
        st.reload()

    def launches(self, workload: Workload) -> list[Launch]:
        """Return the launches that select. A median's interpolation, which takes one thread per row, is left out."""
        log = self._folder / "launches.txt"
        log.write_bytes(b"")
        _call(workload)
        found = map(self._parse, log.read_text(encoding="utf-8").splitlines())
        return [launch for launch in found if launch.kernel != "interpolate"]

    def _parse(self, line: str) -> Launch:
        """Parse a line such as `filter-4ab34066 workgroups 64x1 threads 512 parameters 64 0 ...`."""
        stem, _, grid, _, threads, _, *parameters = line.split()
        across, layers = map(int, grid.split("x"))
        source = (self._folder / f"{stem}.cu").read_text(encoding="utf-8")
        return Launch(stem.rpartition("-")[0], source, (across, layers), int(threads), tuple(map(int, parameters)))
