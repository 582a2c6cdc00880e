# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which rows a scan takes in scattered order. The results must be those of a stable sort of all distances."""
import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine

ROWS, K = 7001, 4  # three whole chunks, and one that ends within a panel


@pytest.fixture(autouse=True)
def only_scans(monkeypatch):
    monkeypatch.setenv("ST_METHODS", "-nearest/tree")
    threads = st.get_num_threads()
    yield
    st.set_num_threads(threads)


def integers(rows, cols):
    """Return points whose distances are exact in any order of summation."""
    return np.random.default_rng(rows).integers(3000, size=(rows, cols)).astype("f4")


def sorted_by(x, col):
    return x[np.argsort(x[:, col], kind="stable")]


def with_nan(x, step, first=0):
    x[first::step] = np.nan
    return x


def traced(call):
    """Return the result of a call, and whether it scattered the rows."""
    results = []
    paths = _engine.trace(lambda: results.append(call()))["paths"].split()
    return results[0], "nearest/scattered" in paths


def check(found, queries, x, allowed):
    distances = ((queries[:, None].astype("f8") - x[allowed]) ** 2).sum(2)
    order = np.argsort(distances, kind="stable")[:, :K]
    values, indices = found
    expected = np.take_along_axis(distances, order, 1)
    np.testing.assert_array_equal(indices, np.where(np.isnan(expected), -1, allowed[order]))
    np.testing.assert_array_equal(values, expected)


@pytest.mark.parametrize(("make", "is_scattered"), [
    pytest.param(lambda: sorted_by(integers(ROWS, 1), 0), True, id="ascending with ties"),
    pytest.param(lambda: sorted_by(integers(ROWS, 3), 2)[::-1], True, id="descending in the last column"),
    pytest.param(lambda: sorted_by(integers(ROWS, 1), 0) // 100, True, id="runs of duplicates"),
    pytest.param(lambda: (integers(ROWS, 2) % 7 - 3).cumsum(0, "f8"), True, id="track"),
    pytest.param(lambda: sorted_by(integers(512, 16), 0), True, id="fewest rows and most columns"),
    pytest.param(lambda: sorted_by(integers(511, 16), 0), False, id="too few rows"),
    pytest.param(lambda: sorted_by(integers(512, 17), 0), False, id="one sorted column of many"),
    pytest.param(lambda: (integers(ROWS, 17) % 2).cumsum(0), True, id="wide track"),
    pytest.param(lambda: (integers(1500, 128) % 2).cumsum(0), True, id="widest track"),
    pytest.param(lambda: (integers(1500, 129) % 2).cumsum(0), False, id="too wide a track"),
    pytest.param(lambda: with_nan(sorted_by(integers(ROWS, 1), 0), 7, first=4), True, id="some NaN"),
    pytest.param(lambda: with_nan(integers(ROWS, 1), 1), False, id="only NaN"),
    pytest.param(lambda: integers(ROWS, 3), False, id="shuffled"),
    pytest.param(lambda: integers(ROWS, 3) * 0, False, id="equal")])
@pytest.mark.parametrize(("threads", "count"), [(1, 1), (1, 12), (2, 12)])
def test_rows_with_close_neighbors_are_scattered(make, is_scattered, threads, count):
    st.set_num_threads(threads)
    x = make()
    queries = x[np.linspace(0, len(x) - 1, count).astype(int)] + 1
    found, was_scattered = traced(lambda: st.nearest(queries, x, K))
    assert was_scattered == is_scattered
    check(found, queries, x, np.arange(len(x)))


@pytest.mark.parametrize("threads", [1, 2])
def test_each_searched_row_is_met_once(threads):
    st.set_num_threads(threads)
    x = integers(2 * ROWS, 1)
    x[1::2] = sorted_by(x[1::2], 0)
    odd, left_out = np.arange(1, len(x), 2), np.arange(4001, 9000, 2)
    found, is_scattered = traced(lambda: st.nearest(x[:6], x, ROWS, search=odd, leave_out=left_out))
    assert is_scattered
    expected = np.concatenate([np.full(len(left_out), -1), np.setdiff1d(odd, left_out)])
    np.testing.assert_array_equal(np.sort(found.indices), np.tile(expected, (6, 1)))
    assert not traced(lambda: st.nearest(x[:6], x, K, search=odd - 1))[1]


def test_an_index_scatters_and_a_radius_does_not():
    x = sorted_by(integers(ROWS, 16), 0)
    found, is_scattered = traced(lambda: st.Index(x, metric="l2").search(x[::1000], K))
    assert is_scattered
    check(found, x[::1000], x, np.arange(ROWS))
    assert not traced(lambda: st.within(x[::1000], x, 1))[1]
