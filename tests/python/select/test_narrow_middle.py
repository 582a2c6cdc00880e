# SPDX-License-Identifier: AGPL-3.0-or-later
"""Up to a third of a row, in its middle: batches take up to 1,024 columns, and the ends of longer rows are found by bytes."""
from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine

ROWS = 259  # enough for batches with any vectors, and a few rows that are ranked one by one


def kinds_of_rows(dtype: str, cols: int) -> Iterator[Any]:
    """Clusters make the batches and the search give up."""
    rng = np.random.default_rng(cols)
    x = rng.normal(size=(ROWS if cols <= 1024 else 19, cols))
    jitter = x * (1e-9 if dtype == "f8" else 1e-5)
    scale = {"f": 1, "i": 1e6, "u": 20}[dtype[0]]
    for rows in (x, np.sort(x), x.round(), x * 0, (x * 5).round() / 5 + jitter, (x > 0) + jitter):
        yield ((rows + 6) * scale).astype(dtype)
    if dtype[0] == "f":
        yield np.where(x > 0.1, np.nan, np.where(x < -0.1, -np.inf, x)).astype(dtype)


def paths_of(x: Any, k: int) -> list[str]:
    return list(_engine.trace(lambda: st.midk(x, k, device="cpu"))["paths"].split())


@pytest.mark.parametrize("cols", [513, 1024, 1025, 8192])
@pytest.mark.parametrize("dtype", ["f8", "f4", "f2", "i8", "i4", "u1"])
def test_windows_are_those_of_a_stable_sort(dtype: str, cols: int) -> None:
    windows = [(cols // 2 - 5, cols // 2 + 5), (cols // 3, cols // 3 * 2), (cols // 8, cols // 4), (cols * 2 // 3, cols * 3 // 4)]
    for x in kinds_of_rows(dtype, cols):
        order = np.argsort(x, kind="stable")
        for (lo, hi), is_sorted in itertools.product(windows, (True, False)):
            found = st.rank_window(x, lo, hi, sorted=is_sorted)
            assert np.array_equal(found.indices, order[:, lo:hi] if is_sorted else np.sort(order[:, lo:hi]))
            assert np.array_equal(found.values, np.take_along_axis(x, found.indices, 1), equal_nan=True)


@pytest.mark.parametrize("dtype", ["f8", "f4"])
def test_rows_with_their_own_lengths(dtype: str) -> None:
    lengths = np.linspace(10, 600, ROWS).astype("i8")
    for x in kinds_of_rows(dtype, 600):
        for row, length, found in zip(x, lengths, st.midk(x, 10, lengths=lengths).indices, strict=True):
            assert np.array_equal(found, np.argsort(row[:length], kind="stable")[(length - 10) // 2:][:10])


@pytest.fixture
def wide_vectors() -> None:
    if "avx" not in _engine.trace(lambda: st.midk(np.arange(4096.0), 10, device="cpu"))["kernel"]:
        pytest.skip("the portable kernels have neither method, and with 128-bit vectors the planner prefers radix for float64")


@pytest.mark.usefixtures("wide_vectors")
@pytest.mark.parametrize(("cols", "k", "path", "is_taken"), [
    (513, 10, "batch/short_rows", True), (1024, 341, "batch/short_rows", True), (1024, 342, "batch/short_rows", False),
    (1025, 341, "rank/two_ends", True), (1025, 342, "rank/two_ends", False), (4096, 10, "rank/two_ends", True),
    (8192, 10, "rank/two_ends", True), (8193, 10, "rank/two_ends", False)])
def test_the_planner_reaches_both_methods(cols: int, k: int, path: str, is_taken: bool) -> None:
    x = np.random.default_rng(0).normal(size=(ROWS, cols))
    paths = paths_of(x, k)
    # Up to 1,024 columns, the cost model may prefer either, depending on the width of the vectors.
    assert (path in paths or (cols <= 1024 and "rank/two_ends" in paths)) == is_taken


@pytest.mark.usefixtures("wide_vectors")
def test_few_rows_risk_no_batch() -> None:
    paths = paths_of(np.random.default_rng(0).normal(size=(32, 513)), 171)
    assert "rank/two_ends" in paths and "batch/short_rows" not in paths


@pytest.mark.usefixtures("wide_vectors")
@pytest.mark.parametrize("rows", [2, 18])
def test_a_plan_for_batches_may_get_few_rows_at_a_time(rows: int) -> None:
    """The gaps in the slice divide the call into many, which share one plan."""
    x = np.random.default_rng(0).normal(size=(1024 // rows, rows + 1, 513))[:, :rows]
    assert {"rank/two_ends", "batch/short_rows"} & set(paths_of(x, 10))
    assert np.array_equal(st.midk(x, 10).indices, np.argsort(x, kind="stable")[..., 251:261])


@pytest.mark.usefixtures("wide_vectors")
@pytest.mark.parametrize(("clustered", "switched"), [(0, range(ROWS // 8)), (64, [ROWS])])
def test_batches_stop_after_one_that_failed(clustered: int, switched: Any) -> None:
    x = np.random.default_rng(0).normal(size=(ROWS, 513))
    x[:clustered] = x[:clustered].round() + x[:clustered] * 1e-12
    threads = st.get_num_threads()
    try:
        st.set_num_threads(1)  # each thread decides for itself
        assert _engine.trace(lambda: st.midk(x, 10, device="cpu"))["switched_rows"] in switched
    finally:
        st.set_num_threads(threads)


@pytest.mark.usefixtures("wide_vectors")
@pytest.mark.parametrize("dtype", ["f8", "f4"])
@pytest.mark.parametrize("filler", [np.nan, np.inf, -np.inf])
def test_ends_are_found_near_values_that_are_not_finite(dtype: str, filler: float) -> None:
    x = np.random.default_rng(0).normal(size=(20, 4096)).astype(dtype)
    x[np.random.default_rng(1).random(x.shape) < 0.29] = filler
    assert sum("rank/two_ends" in paths_of(row, 1365) for row in x) >= 10
    assert np.array_equal(st.midk(x, 1365).indices, np.argsort(x, kind="stable")[:, 1365:2730])
