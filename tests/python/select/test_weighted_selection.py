# SPDX-License-Identifier: AGPL-3.0-or-later
"""Weighted quantiles of long rows, which avoid the sort, have the bits of the definition."""
from functools import partial

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine

N = 40_000
Q = [0.5, 0.001, 0.25, 0.9999]
DATA = {
    "normal": lambda random: random.standard_normal(N),
    "sorted": lambda random: np.arange(N, dtype="f4"),
    "walk": lambda random: random.standard_normal(N).cumsum().astype("f2"),
    "two values": lambda random: random.integers(0, 2, N, "u1"),
    "zeros": lambda random: random.choice([0.0, -0.0, 0.0, -np.inf, np.inf], N),
    "timestamps": lambda random: 2**62 + random.integers(0, 1000, N),
    "gaps": lambda random: np.where(random.random(N) < 0.1, np.nan, random.random(N)),
}
WEIGHTS = {
    "uniform": lambda random: random.random(N),
    "ones": lambda random: np.ones(N),
    "tenths": lambda random: np.full(N, 0.1),  # the threshold is within rounding error of a cumulative weight
    "tenths and a zero": lambda random: np.where(np.arange(N) < N - 4, 0.1, 0),
    "counts": lambda random: random.integers(0, 3, N),
    "heavy tail": lambda random: random.pareto(0.5, N),
    "sparse": lambda random: (random.random(N) < 0.001) * 0.3,
    "huge": lambda random: random.random(N) * 8e303,
    "tiny": lambda random: random.random(N) * 1e-310,
}


def by_definition(x, q, weights):
    order = np.argsort(x, kind="stable")[:np.count_nonzero(x == x)]
    sums = np.cumsum(weights[order], dtype="f8")
    return x[order[np.searchsorted(sums / sums[-1], q)]]


def traced(call):
    """Return the result of a call, and whether it searched a row."""
    results = []
    paths = _engine.trace(lambda: results.append(call()))["paths"]
    return results[0], "robust/weighted_search" in paths


@pytest.mark.parametrize("data", DATA)
@pytest.mark.parametrize("kind", WEIGHTS)
def test_long_rows(monkeypatch, data, kind):
    random = np.random.default_rng(1)
    x, weights = DATA[data](random), WEIGHTS[kind](random)
    wanted = by_definition(x, Q, weights)
    assert np.array([st.quantile(x, q, weights=weights, nan="omit") for q in Q]).tobytes() == wanted.tobytes()
    for switch in "+robust/weighted_search", "-robust/weighted_search":
        monkeypatch.setenv("ST_METHODS", switch)
        assert traced(lambda: st.quantile(x, Q, weights=weights, nan="omit"))[0].tobytes() == wanted.tobytes()


@pytest.mark.parametrize(("dtype", "count", "are_equal", "min_length"), [
    ("f8", 1, False, 8192), ("f8", 3, False, 73_728), ("f4", 1, False, 12_288), ("i2", 2, False, 49_152), ("u1", 1, False, 32_768),
    ("f4", 1, True, 2048), ("f8", 5, True, 51_200)])
def test_more_quantiles_need_a_longer_row_for_a_search(dtype, count, are_equal, min_length):
    random = np.random.default_rng(5)
    q = np.linspace(0.2, 0.8, count)
    for length in min_length - 1, min_length:
        x, weights = (200 * random.random(length)).astype(dtype), np.ones(length) if are_equal else random.random(length)
        found, is_searched = traced(partial(st.quantile, x, q, weights=weights))
        assert is_searched == (length == min_length)
        assert found.tobytes() == by_definition(x, q, weights).tobytes()


@pytest.mark.parametrize("length", [1, 5, N])
def test_rows_without_numbers_and_a_lone_invalid_weight(length):
    x, weights = np.full(length, np.nan), np.linspace(1, 2, length)
    assert np.isnan([st.median(x, weights=each, nan=nan) for nan in ("omit", "propagate") for each in (weights, weights * 0 + 1)]).all()
    for invalid in -0.5, np.nan, np.inf:
        weights[-1] = invalid
        for values in x, np.arange(length):
            with pytest.raises(ValueError, match="below 0, infinite ones or NaN"):
                st.median(values, weights=weights)


@pytest.mark.parametrize("unit", [1, 0.1])
@pytest.mark.parametrize("data", ["normal", "zeros", "few values", "wide integers"])
def test_quantiles_on_a_step_of_the_cumulative_weight(data, unit):
    random = np.random.default_rng(2)
    own = {"few values": random.integers(0, 7, N), "wide integers": 2**60 * random.integers(0, 7, N) + random.integers(0, 2, N)}
    x, weights = own[data] if data in own else DATA[data](random), random.integers(1, 3, N) * unit
    order = np.argsort(x, kind="stable")
    sums, steps = np.cumsum(weights[order]), np.flatnonzero(x[order][1:] != x[order][:-1])
    on_steps = sums[steps[::max(len(steps) // 6, 1)]] / sums[-1]
    q = [0, 1, 1e-300, *on_steps, *np.nextafter(on_steps, 1)]
    assert np.array([st.quantile(x, each, weights=weights) for each in q]).tobytes() == by_definition(x, q, weights).tobytes()


def test_rows_take_different_paths():
    random = np.random.default_rng(3)
    x, weights = random.standard_normal((N, 3)), random.random((N, 3))
    weights[:, 1], x[7, 2] = WEIGHTS["tenths and a zero"](random), np.nan
    wanted = [by_definition(x[:, i], 0.5, weights[:, i]) for i in range(2)]
    np.testing.assert_array_equal(st.median(x, 0, weights=weights), [*wanted, np.nan])
    np.testing.assert_array_equal(st.median(st.tensor(x), 0, weights=weights).tolist(), [*wanted, np.nan])
    with pytest.raises(ValueError, match="sum over a row is 0"):
        st.median(x, 0, weights=np.zeros(N))


@pytest.mark.parametrize("kind", WEIGHTS)
def test_numpy_agrees(kind):
    random = np.random.default_rng(4)
    x, weights = random.standard_normal(N), WEIGHTS[kind](random)
    assert st.quantile(x, Q, weights=weights).tolist() == np.quantile(x, Q, weights=weights, method="inverted_cdf").tolist()
