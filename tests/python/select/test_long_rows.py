# SPDX-License-Identifier: AGPL-3.0-or-later
"""The shortcuts for long rows give the indices of a stable sort: single ranks found by value, and bounds with many ties."""
import numpy as np
import pytest

import spiraltorch as st


def stable_order(row, descending):
    """NaN is the greatest value."""
    return len(row) - 1 - np.argsort(row[::-1], kind="stable")[::-1] if descending else np.argsort(row, kind="stable")


@pytest.mark.parametrize("dtype", ["float32", "float64", "uint64"])
@pytest.mark.parametrize("distinct", [3, 500, 10**6])
def test_one_rank_is_the_right_tie(dtype, distinct):
    random = np.random.default_rng(0)
    x = random.integers(0, distinct, (2, 70001)).astype(dtype)
    if x.dtype.kind == "f":
        x *= random.choice([-1, 1], x.shape)
        x[1, random.random(x.shape[1]) < 0.3] = np.nan
    for descending in (False, True):
        order = np.array([stable_order(row, descending) for row in x])
        for rank in (17000, 35000, 35001, 55000):
            values, indices = st.rank_window(x, rank, rank + 1, descending=descending)
            assert indices[:, 0].tolist() == order[:, rank].tolist(), (descending, rank)
            assert values.tobytes() == np.take_along_axis(x, indices, 1).tobytes()


@pytest.mark.parametrize("dtype", ["float16", "float64"])
@pytest.mark.parametrize("between", [0, 40])
def test_windows_around_the_edge_of_two_tied_values(dtype, between):
    row = np.concatenate([np.zeros(100000), np.linspace(1, 2, between), np.full(100000, 3)]).astype(dtype)
    np.random.default_rng(2).shuffle(row)
    for descending in (False, True):
        order = stable_order(row, descending)
        for lo in (99990, 99998, 100000, 100010, 100038, 100040):
            for hi in (lo + 2, lo + 10, lo + 60):
                assert st.rank_window(row, lo, hi, descending=descending).indices.tolist() == order[lo:hi].tolist(), (descending, lo, hi)


@pytest.mark.parametrize("dtype", ["int8", "float16", "float32", "float64"])
@pytest.mark.parametrize("better", [0, 1, 7, 9])
def test_a_few_better_elements_among_many_ties(dtype, better):
    random = np.random.default_rng(1)
    row = random.integers(-3, 1, 50003).astype(dtype)
    row[[50002, 40000, 40001, 3, *random.integers(0, 50000, 5)][:better]] = random.integers(1, 3, better)
    order = stable_order(row, True)
    for k in (2, 8, 32):
        assert st.topk(row, k).indices.tolist() == order[:k].tolist()
        assert st.topk(-row, k, largest=False).indices.tolist() == order[:k].tolist()
        assert st.rank_window(row, len(row) - k, len(row)).indices.tolist() == stable_order(row, False)[-k:].tolist()


def test_the_last_number_is_found_among_nan():
    row = np.full(50000, np.nan, "float32")
    row[[30000, 40000]] = -np.inf, 1
    assert st.topk(row, 4, nan="last").indices.tolist() == [40000, 30000, 0, 1]


@pytest.mark.parametrize("nan", [0x7C01, 0xFC01, 0x7FFF, 0xFFFF])
def test_float16_argmax_sees_every_kind_of_nan(nan):
    row = -np.linspace(1, 2, 20000).astype("float16")
    row[[9000, 15000]] = -0.0, 0.0
    row.view("uint16")[[8999, 12345]] = nan
    assert st.topk(row, 1).indices.tolist() == [8999]
    assert st.topk(row, 1, nan="last").indices.tolist() == [9000]
    assert st.topk(-row, 1, largest=False).indices.tolist() == [9000]
