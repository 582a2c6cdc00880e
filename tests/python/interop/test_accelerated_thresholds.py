# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which small calls accelerate() takes, and that the benchmark of its thresholds has a case for every hook."""
from __future__ import annotations

import importlib
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from hook_checks import assert_same, late
from project_paths import ROOT

import spiraltorch as st
from spiraltorch._accelerate.hooks import size_of

X = np.random.default_rng(0).normal(size=3072)


def is_taken(name: str, call: Callable[[], Any]) -> bool:
    """Check the result too, unless the call rounds differently."""
    expected = call()
    with st.accelerate() as handle:
        found = call()
    is_accelerated = handle.calls[name].accelerated > 0
    assert_same(found, expected, 1e-14 if is_accelerated and name.endswith("trim_mean") else 0)
    return is_accelerated


@pytest.mark.parametrize("size", [1, 2, 9])
@pytest.mark.parametrize("name", ["rankdata", "iqr", "median_abs_deviation"])
def test_scipy_has_no_threshold(name: str, size: int) -> None:
    stats = pytest.importorskip("scipy.stats")
    for values in (X[:size], X[:size].astype("f4"), X[:size].tolist(), list(range(size))):
        assert is_taken(f"scipy.stats.{name}", late(stats, name, values))


@pytest.mark.parametrize(("name", "arguments", "least"), [
    ("bottleneck.median", (), 2048), ("bottleneck.nanmedian", (), 2048), ("bottleneck.move_median", (5,), 512),
    ("numpy.argsort", (-1, "stable"), 1024), ("scipy.stats.trim_mean", (0.1,), 256)])
def test_each_side_of_a_threshold(name: str, arguments: tuple[Any, ...], least: int) -> None:
    module, _, function = name.rpartition(".")
    calls = [late(pytest.importorskip(module), function, X[:size], *arguments) for size in (least - 1, least)]
    assert [is_taken(name, call) for call in calls] == [False, True]


@pytest.mark.parametrize(("statistic", "size", "expected"), [("median", 3071, False), ("median", 3072, True), (np.nanmedian, 9, True)])
def test_bins(statistic: Any, size: int, expected: bool) -> None:
    stats = pytest.importorskip("scipy.stats")
    assert is_taken("scipy.stats.binned_statistic", late(stats, "binned_statistic", X[::-1][:size], X[:size], statistic)) == expected


def test_tiny_tables_and_images() -> None:
    pd, rank = pytest.importorskip("pandas"), pytest.importorskip("skimage.filters.rank")
    assert is_taken("pandas.DataFrame.corr", late(pd.DataFrame(X[:6].reshape(3, 2)), "corr", "spearman"))
    assert is_taken("skimage.filters.rank.median", late(rank, "median", np.array([[3, 9]], "u1"), np.ones((3, 3))))


def test_images_tensors_and_nested_lists_have_their_size() -> None:
    signal, image, torch = (pytest.importorskip(name) for name in ("scipy.signal", "PIL.Image", "torch"))
    for convert in (image.fromarray, torch.from_numpy, np.ndarray.tolist):
        inputs = [convert(X[:rows * 16].reshape(rows, 16).astype("f4")) for rows in (7, 8)]
        assert list(map(size_of, inputs)) == [112, 128]
        assert [is_taken("scipy.signal.medfilt2d", late(signal, "medfilt2d", each)) for each in inputs] == [False, True]


def test_the_size_of_other_inputs() -> None:
    endless: list[Any] = []
    endless.append(endless)
    assert list(map(size_of, ([], [[]], 2.5, None, range(7), [X, X], endless))) == [0, 0, 1, 1, 7, 2 * X.size, 1]


def test_trimmed_means_of_tensors_and_short_nested_lists_keep_scipys_rounding() -> None:
    stats, torch = pytest.importorskip("scipy.stats"), pytest.importorskip("torch")
    for values, expected in ((torch.from_numpy(X), False), (X.reshape(12, 256).tolist(), False), (X.reshape(256, 12).tolist(), True)):
        assert is_taken("scipy.stats.trim_mean", late(stats, "trim_mean", values, 0.1)) == expected


def test_the_benchmark_has_a_case_for_every_hook_that_declines_for_cost(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("astropy.stats", "bottleneck", "pandas", "pyarrow", "scipy", "skimage"):
        pytest.importorskip(name)
    pytest.importorskip("torch")
    monkeypatch.syspath_prepend(ROOT / "bench")
    benchmark = importlib.import_module("acceleration.thresholds")
    assert benchmark.hooks_without_a_case(benchmark.CASES) == []

    # By a minimum size, by a rule in a function that the hook calls, and by a kernel of PyTorch.
    dropped = ["pandas.rank", "scipy.ndimage.median_filter", "torch.sort"]
    assert benchmark.hooks_without_a_case(case for case in benchmark.CASES if case.hook not in dropped) == dropped

    with st.accelerate():
        points = benchmark.points_of(next(case for case in benchmark.CASES if case.hook == "bottleneck.move_median"), "random")
    assert [(point.n, point.is_taken) for point in points] == [(1, False), (2, False), (9, False), (511, False), (512, True), (5000, True)]
