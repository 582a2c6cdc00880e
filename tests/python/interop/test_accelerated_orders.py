# SPDX-License-Identifier: AGPL-3.0-or-later
"""Stable sorts, ranks, weighted quantiles and medians of groups give the same results under accelerate()."""
import inspect
import itertools

import numpy as np
import pytest
from hook_checks import AXES, arrays, compare, late, outcome

import spiraltorch as st

RANDOM = np.random.default_rng(0)
TIES = RANDOM.choice([-np.inf, -1, -0.0, 0.0, 2, np.inf, np.nan, -np.nan], (6, 3, 9))


def test_stable_argsort():
    inputs = [*arrays("f8", "f4", "i4", "i8"), TIES, TIES.T, TIES.astype("f4")[::-1], np.array([2**64 - 1, 5, 2**63, 5], "u8"), [3, 1, 3]]
    options = [{"kind": "stable"}, {"kind": "mergesort"}, {"stable": True}, {"kind": "stable", "stable": True}, {"kind": "heapsort"}]
    compare("numpy.argsort", (late(np, "argsort", x, axis, **each) for x in inputs for axis in AXES for each in options), 0.2)


def test_numpy_keeps_the_sorts_that_it_is_faster_for():
    x = RANDOM.random(10_000)
    with st.accelerate() as handle:
        for each in (np.sort(x), np.sort(x)[::-1], np.arange(10_000) % 500, np.sort(x.reshape(20, -1)), x[:100], (x * 99).astype("i2")):
            np.argsort(each, kind="stable")
        np.argsort(x)
        assert handle.calls["numpy.argsort"] == (0, 7)
        for each in (x, x.cumsum() % 1, x.reshape(20, -1), x.reshape(-1, 4), (x * 3).astype("i8")):
            np.argsort(each, kind="stable")
    assert handle.calls["numpy.argsort"] == (5, 7)


@pytest.mark.parametrize("name", ["quantile", "nanquantile", "percentile"])
def test_weighted_quantiles(name):
    counts, scale = RANDOM.integers(0, 4, (6, 3, 9)), 100 if name == "percentile" else 1
    weights = [counts, RANDOM.random(counts.shape), counts[:, 0, 0] + 1.0, counts - 1, counts * 0]
    cases = itertools.product(arrays("f8", ">f4", "i2"), (0.5 * scale, [0, 0.25 * scale, scale]), AXES[:4], weights, (False, True))
    compare(f"numpy.{name}", (late(np, name, x, q, axis, method="inverted_cdf", weights=each, keepdims=keeps)
                              for x, q, axis, each, keeps in cases), 0.05)
    compare(f"numpy.{name}", [late(np, name, counts, 0.5, weights=counts)], 0)


def test_numbagg():
    numbagg = pytest.importorskip("numbagg")
    inputs = list(itertools.product(arrays("f8", "f4", "i2"), AXES))
    compare("numbagg.nanmedian", (late(numbagg, "nanmedian", x, axis=axis) for x, axis in inputs), 0.5)
    compare("numbagg.nanquantile", (late(numbagg, "nanquantile", x, q, axis) for x, axis in inputs for q in (0.3, [1, 0], 2)), 0.3, 1e-14)


def test_medians_by_label():
    ndimage = pytest.importorskip("scipy.ndimage")
    near = RANDOM.integers(1, 7, (6, 3, 9))
    labels = [near, near.astype("u1"), near * 1000 - 2000, near[0], near.astype("u1") + 249, near / 2, near > 3, None]
    indices = [np.arange(1, 7), [[5, 0], [99, -1]], [1000, 255], 2, None, [1.5]]
    compare("scipy.ndimage.median", (late(ndimage, "median", x, each, index) for x in arrays("f8", "f4", "i2", "u2") for each in labels
                                     for index in indices), 0.1)


@pytest.mark.parametrize(("highest", "calls"), [(253, (1, 0)), (254, (0, 1)), (255, (0, 1))])
def test_labels_that_overflow_in_scipy_are_passed_on(highest, calls):
    ndimage = pytest.importorskip("scipy.ndimage")
    call = late(ndimage, "median", RANDOM.random(5000), np.resize(np.array([1, highest], "u1"), 5000), [1, highest])
    compare("scipy.ndimage.median", [call], 0)
    with st.accelerate() as handle:
        outcome(call)
    assert handle.calls["scipy.ndimage.median"] == calls


@pytest.mark.parametrize("statistic", ["median", np.median, np.nanmedian, "mean"], ids=["name", "median", "nanmedian", "mean"])
def test_binned_medians(statistic):
    stats = pytest.importorskip("scipy.stats")
    x, y = RANDOM.normal(size=(2, 160))
    values = [*arrays("f8", "f4", "i8", "u2", shape=(160,)), [x, y], np.full(160, 200, "u1"), x[:5]]
    share = 0 if statistic == "mean" else 0.2
    compare("scipy.stats.binned_statistic", (late(stats, "binned_statistic", x, each, statistic, *options) for each in values
                                             for options in ((), (30, (-1, 4)), ([-1, 0, 1],), (0,))), share)
    compare("scipy.stats.binned_statistic_2d", (late(stats, "binned_statistic_2d", x, y, each, statistic, (3, 4), expand_binnumbers=expands)
                                                for each in values for expands in (False, True)), share)
    compare("scipy.stats.binned_statistic_dd", (late(stats, "binned_statistic_dd", sample, each, statistic=statistic, bins=2)
                                                for each in values for sample in ([x, y, x * y], np.c_[x, y], x)), share)


@pytest.mark.parametrize("method", ["average", "min", "max", "dense", "ordinal", "other"])
def test_rankdata(method):
    stats = pytest.importorskip("scipy.stats")
    inputs = [*arrays("f8", "f4", "i2"), TIES, np.nan_to_num(TIES), np.array([2**64 - 1, 5, 2**64 - 2, 5], "u8")]
    compare("scipy.stats.rankdata", (late(stats, "rankdata", x, method, axis=axis, nan_policy=policy) for x in inputs for axis in AXES
                                     for policy in ("propagate", "omit", "raise")), 0.15 * (method != "other"))


def test_rank_tests():
    stats = pytest.importorskip("scipy.stats")
    inputs = [x // 500 for x in arrays("f8", "f4", "i2", shape=(2, 30, 3)) if not np.isinf(x).any()]
    calls = [late(stats, name, x, y) for name in ("spearmanr", "kruskal", "ansari", "ranksums") for x, y in inputs]
    compare("scipy.stats rank tests and scipy.stats.rankdata", calls, 0.5)
    compare("scipy.stats rank tests", (late(stats._stats_py, "_rankdata", x, "average", True) for x in inputs), 0.4)


@pytest.mark.parametrize("method", ["average", "min", "max", "dense", "first", "other"])
def test_ranks_of_pandas(method):
    pd = pytest.importorskip("pandas")
    tables = [TIES.reshape(18, 9), *arrays("f4", "u2", ">f8", shape=(7, 4)), np.array([[2**63 - 1, -2**63], [2**63 - 2, 0]])]
    inputs = [(pd.DataFrame(x), axis) for x in tables for axis in (0, 1)] + [(pd.Series(x.ravel()), 0) for x in tables]
    inputs += [(pd.Series([3, None, 1], dtype="Int64"), 0), (pd.Series(list("cab")), 0), (pd.Series(pd.to_datetime([5, None, 1])), 0),
               (pd.Series(pd.Categorical(["b", None, "a"], ordered=True)), 0)]
    options = list(itertools.product(("keep", "top", "bottom"), (True, False), (False, True)))
    compare("pandas.rank", (late(x, "rank", axis, method, na_option=missing, ascending=ascends, pct=pct) for x, axis in inputs
                            for missing, ascends, pct in options), 0.5 * (method != "other"))


def test_trim_mean():
    stats = pytest.importorskip("scipy.stats")
    cases = itertools.product(arrays("f8", "f4", "i2"), (0, 0.1, 0.49, 0.5, -0.1), AXES, ({}, {"nan_policy": "omit", "keepdims": True}))
    compare("scipy.stats.trim_mean", (late(stats, "trim_mean", x, cut, axis, **each) for x, cut, axis, each in cases), 0.05, 1e-14)


def groups_of(pd):
    keys = RANDOM.choice([1, 2, 5, 7, np.nan], 54)
    frames = [pd.DataFrame(x) for x in (TIES.reshape(54, 3), *arrays("f8", "f4", "i8", "u2", shape=(54, 2)))]
    frames += [frames[-1].astype("Int64"), frames[-1].astype("i8").astype("m8[ns]"), frames[-1] > 999, frames[0][0],
               frames[1] * 0 + 1.7e308]
    unused = pd.Categorical(keys, [0, 1, 2, 5, 7])
    return [frame.groupby(by, **options) for frame in frames for by, options in (
        (keys, {}), (keys, {"dropna": False, "sort": False}), (unused, {"observed": False}), (np.arange(54) // 2, {}))]


def test_medians_of_groups():
    groups = groups_of(pytest.importorskip("pandas"))
    compare("pandas.GroupBy.median", (late(each, "median") for each in groups), 0.7)
    compare("pandas.GroupBy.median", (late(each, "transform", "median") for each in groups[:8]), 1)
    if "skipna" in inspect.signature(groups[0].median).parameters:
        compare("pandas.GroupBy.median", (late(each, "median", skipna=False) for each in groups), 0.7)


@pytest.mark.parametrize("method", ["average", "min", "max", "dense", "first"])
def test_ranks_in_groups(method):
    options = [("keep", True, False), ("keep", False, True), ("top", True, True), ("top", False, False), ("bottom", False, True)]
    compare("pandas.GroupBy.rank", (late(each, "rank", method, ascends, missing, pct) for each in groups_of(pytest.importorskip("pandas"))
                                    for missing, ascends, pct in options), 0.7)


def test_spearman_of_a_frame():
    pd = pytest.importorskip("pandas")
    frames = [pd.DataFrame(x // 300).assign(constant=1) for x in arrays("f8", "i2", shape=(50, 4))]
    compare("pandas.DataFrame.corr", (late(each, "corr", "spearman", least) for each in (*frames, frames[0][:1]) for least in (1, 51)), 0.2)
