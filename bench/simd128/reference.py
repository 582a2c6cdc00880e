#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Computes the results of the workloads with NumPy, and prints hashes.txt. The data and the hash are those of workloads.c."""
from __future__ import annotations

import bisect
import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from numpy.typing import NDArray
from simd128.workloads import FULL, SMALL, Workload


def random_bits(positions: NDArray[np.uint64]) -> NDArray[np.uint64]:
    bits = (positions + np.uint64(1)) * np.uint64(0x9E3779B97F4A7C15)
    for shift, factor in ((30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB), (31, 1)):
        bits = (bits ^ bits >> np.uint64(shift)) * np.uint64(factor)
    return bits


def random_values(count: int) -> NDArray[np.float64]:
    positions = np.arange(0, 4 * count, 4, dtype=np.uint64)
    terms = [random_bits(positions + np.uint64(term)).view(np.int64) >> 12 for term in range(4)]
    return np.asarray(sum(terms) * 2.0**-51)


def hash_array(array: NDArray) -> str:
    bits = array.ravel().view(f"u{array.itemsize}").astype(np.uint64)
    return f"{int(random_bits(bits ^ random_bits(np.arange(bits.size, dtype=np.uint64))).sum()):016x}"


def rolling_median(row: list[float], length: int) -> list[float]:
    """The length is odd. Incomplete windows give NaN."""
    window, medians = sorted(row[:length - 1]), [np.nan] * (length - 1)
    for oldest, newest in zip(row, row[length - 1:], strict=False):
        bisect.insort(window, newest)
        medians.append(window[length // 2])
        del window[bisect.bisect_left(window, oldest)]
    return medians


def quantiles(workload: Workload, data: NDArray) -> NDArray:
    if workload.operation == "rolling_median":
        return np.array([rolling_median(row, workload.k) for row in data.tolist()])
    if workload.operation == "group_median":
        groups = random_bits(np.arange(4 * workload.cols, 5 * workload.cols, dtype=np.uint64)) % np.uint64(workload.k)
        return np.array([np.quantile(data[0, groups == group], 0.5) for group in range(workload.k)])
    if workload.operation == "stack_median":
        data = data.reshape(workload.cols, workload.rows).T
    return np.asarray(np.quantile(data, np.arange(1, 10) / 10 if workload.operation == "deciles" else 0.5, axis=1).T)


def expected_hashes(workload: Workload) -> tuple[str, str]:
    data = random_values(workload.rows * workload.cols).astype(workload.dtype).reshape(workload.rows, workload.cols)
    if workload.operation not in {"top_k", "sort"}:
        return hash_array(quantiles(workload, data.astype(np.float64)).astype(workload.dtype)), f"{0:016x}"
    indices = np.argsort(-data if workload.operation == "top_k" else data, axis=1, kind="stable")[:, :workload.k]
    return hash_array(np.take_along_axis(data, indices, axis=1)), hash_array(indices.astype(np.int64))


if __name__ == "__main__":
    print("# Written by reference.py: operation, dtype, rows, columns, k, and the hashes of the values and the indices.")
    for each in dict.fromkeys([*FULL.values(), *SMALL.values()]):
        print(*each.arguments, *expected_hashes(each))
