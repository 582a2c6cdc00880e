# SPDX-License-Identifier: AGPL-3.0-or-later
"""Fits the weights of src/algorithms/rolling/window_methods.c to the times that `run.py --family rolling --save FILE` has written.

Each function here lists the terms of the C function of the same method. Judge new weights with run.py, on another seed. Needs SciPy.
"""
from __future__ import annotations

import argparse
import json
import sys
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

import numpy as np
from methods.calls import draw_call
from scipy.optimize import nnls

Terms = dict[str, float]
CONTENDER = 2.2  # times beyond this multiple of a call's best decide nothing, and are left out
TYPICAL_ERROR = 0.15  # larger relative errors count less than their square


def parts(total: int, part: int) -> int:
    return -(-total // part)


class Job:
    def __init__(self, facts: dict[str, Any], series: np.ndarray, vector_bytes: int) -> None:
        self.rows, self.cols = series.shape
        self.window, self.quantiles, self.min_count = facts["window"], len(facts["q"]), facts["min_count"]
        self.size, self.is_float, self.vector_bytes = series.itemsize, series.dtype.kind == "f", vector_bytes
        self.result_size = self.size if self.is_float else 8
        self.is_transposed = facts["axis"] == 0
        self.elements, self.results = series.size, series.size * self.quantiles
        self.has_wide_integers = self.size == 8 and not self.is_float
        self.conversions = self.results * self.has_wide_integers
        lines = (min(self.rows * self.size, 64) + self.quantiles * min(self.rows * self.result_size, 64)) / 64
        self.strided_lines = self.is_transposed * self.elements * lines
        self.first_windows = self.rows * parts(self.cols, max(8192, 12 * self.window)) * self.window
        self.steps, self.between = sample_shares(series, self.window)


def sample_shares(series: np.ndarray, window: int) -> tuple[float, float]:
    """Return the shares that the samples of repeating_windows.c and periodic_windows.c estimate."""
    random = np.random.default_rng(0)
    rows, cols, offsets = (random.integers(end, size=2000) for end in (*series.shape, window))
    starts = np.maximum(cols - window, 0)
    entering, leaving, other = series[rows, cols], series[rows, starts], series[rows, starts + offsets]
    is_first = cols < window
    return float(np.mean(is_first | (entering != leaving))), float(np.mean(is_first | ((other < entering) != (other < leaving))))


class Tiling(NamedTuple):
    weighted_steps: float
    steps: int
    truncated: int
    tiles: int
    is_across: bool


def cut_tiles(job: Job, group: int, is_across: bool) -> Tiling:
    """Follow tree_windows.c."""
    lanes = job.vector_bytes // max(job.size, 2)
    windows, segments = job.cols - job.min_count + 1, 1 if is_across else lanes
    bands, steps = parts(job.rows, lanes // segments), parts(windows, segments * group) * group
    segment = min(group * (max(128 // group, 3) | 1), steps)
    truncated, tiles = bands * segment * (job.min_count < job.window), bands * parts(windows, segments * segment)
    return Tiling(bands * steps + truncated + tiles * (group / 3 + 16), bands * steps, truncated, tiles, is_across)


def tree_time(job: Job) -> Terms:
    levels = (job.window + 1).bit_length() - 1
    tiling, across = (cut_tiles(job, 1 << levels, is_across) for is_across in (False, True))
    if job.size > 1 and job.rows > 1 and across.weighted_steps < tiling.weighted_steps * (1.5 if job.is_transposed else 0.9):
        tiling = across
    tiles, merges = job.quantiles * tiling.tiles, job.quantiles * tiling.steps * levels**2
    is_in_order = tiling.is_across and job.is_transposed
    return dict(tree_tile=tiles, tree_step=job.quantiles * tiling.steps, tree_build=tiles * levels * 2**levels,
                tree_merge=merges, tree_wide_merge=merges * job.has_wide_integers,
                tree_truncated=job.quantiles * tiling.truncated * levels, tree_byte=job.results * job.result_size,
                tree_across=job.results * is_in_order, strided_line=job.strided_lines * (not is_in_order), conversion=job.conversions)


def network_time(job: Job) -> Terms:
    full, lanes, truncated = job.cols - job.window + 1, job.vector_bytes // job.size, job.window - job.min_count
    is_across = job.rows >= min(64, full) if job.is_transposed else full < min(64, job.rows)
    band_rows = 512 if is_across else 65536 // min(full, 1024 if job.is_transposed else 65536)
    bands = parts(job.rows, band_rows)
    vectors = full * parts(job.rows, lanes) if is_across else job.rows * parts(full, lanes)
    height = 4 if job.window <= 4 else parts(job.window, 8) * 8
    pairs, truncated_vectors = vectors * height**2, truncated * max(bands, parts(job.rows, lanes))
    return dict(network_call=1, network_load=vectors * job.window, network_float_load=vectors * job.window * job.is_float,
                network_pair=pairs, network_wide_pair=pairs * job.has_wide_integers, network_result=job.quantiles * job.rows * full,
                network_run=bands * (truncated + full * is_across), network_truncated=truncated_vectors * job.window,
                strided_line=job.strided_lines * (not is_across), conversion=job.conversions)


def block_time(job: Job) -> Terms:
    return dict(block_call=1, block_element=job.elements, block_result=job.results, strided_line=job.strided_lines)


def repeating_time(job: Job) -> Terms:
    return dict(repeating_call=1, repeating_byte=job.results * job.result_size, repeating_first=job.first_windows,
                repeating_step=job.elements * job.steps, repeating_result=job.results * job.steps, strided_line=job.strided_lines)


def periodic_time(job: Job) -> Terms:
    return dict(periodic_call=1, periodic_result=job.results, periodic_first=job.quantiles * job.first_windows,
                periodic_move=job.results * job.between * job.window.bit_length(), strided_line=job.strided_lines)


def shared_time(job: Job) -> Terms:
    """Every method pays for Python's call, and for the page faults of a large result. These weights are fitted, and then dropped."""
    result_bytes = job.results * job.result_size
    return dict(shared_call=1, shared_fresh_byte=result_bytes * (result_bytes > 1 << 19))


MODELS = {"rolling/tree": tree_time, "rolling/networks": network_time, "rolling/blocks_of_one_size": block_time,
          "rolling/repeating": repeating_time, "rolling/periodic": periodic_time}


def fit(timings: list[tuple[Terms, float]]) -> dict[str, float]:
    """Minimize the relative errors, by iteratively reweighted non-negative least squares."""
    names = sorted({name for terms, _ in timings for name in terms})
    matrix = np.array([[terms.get(name, 0) for name in names] for terms, _ in timings], float)
    times, scales = np.array([time for _, time in timings]), np.maximum(matrix.max(0), 1)
    importance = 1 / times
    for _ in range(6):
        weights = nnls(matrix / scales * importance[:, None], times * importance, maxiter=10_000)[0] / scales
        estimates = matrix @ weights
        importance = 1 / np.sqrt(times * estimates * np.maximum(abs(np.log(estimates / times)), TYPICAL_ERROR))
    return dict(zip(names, weights, strict=True))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", type=Path, nargs="+")
    parser.add_argument("--vector-bytes", type=int, choices=(16, 32, 64), required=True, help="16 for the portable kernels too")
    options = parser.parse_args()
    timings = []
    for saved in (json.loads(line) for file in options.files for line in file.read_text(encoding="utf-8").splitlines()):
        series = draw_call("rolling", saved["seed"], saved["number"]).series
        if series is None:
            continue
        job, limit = Job(saved["facts"], series, options.vector_bytes), CONTENDER * min(saved["seconds"].values())
        timings += [(shared_time(job) | MODELS[paths](job), 1e9 * seconds) for paths, seconds in saved["seconds"].items()
                    if paths in MODELS and seconds < limit]
    literals = {name: f"{float(f'{weight:.2g}'):g}" for name, weight in fit(timings).items() if not name.startswith("shared_")}
    print(", ".join(f".{name} = {text}{'F' * ('.' in text)}" for name, text in literals.items()))


if __name__ == "__main__":
    main()
