# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which method serves the columns of a table, on each side of its thresholds. All have the bits of contiguous rows."""
import functools

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine


@pytest.fixture(autouse=True)
def one_thread():
    """More threads copy more columns at a time."""
    threads = st.get_num_threads()
    st.set_num_threads(1)
    yield
    st.set_num_threads(threads)


@functools.cache
def pool():
    return np.random.default_rng(0).random(5_000_000, "f4")


def table(length, columns, dtype):
    return (200 * pool()[:length * columns]).reshape(length, columns).astype(dtype)


def paths_of(function, x, argument):
    """Return the paths of a call along axis 0, after comparing its result with that of a contiguous copy."""
    results = []
    paths = _engine.trace(lambda: results.append(function(x, argument, 0)))["paths"].split()
    expected = function(np.asfortranarray(x), argument, 0)
    assert np.array(results[0]).tobytes() == np.array(expected).tobytes()
    return paths


@pytest.mark.parametrize(("length", "columns", "taken", "count", "method"), [
    pytest.param(32_768, 2, 1, 2, "sampling", id="short column"),
    pytest.param(32_769, 2, 1, 2, "copied", id="long column"),
    pytest.param(32_769, 2, 1, 1, "sampling", id="one quantile"),
    pytest.param(524_288, 2, 1, 2, "copied", id="longest copy"),
    pytest.param(524_289, 2, 1, 2, "bucket_filter", id="too long to copy"),
    pytest.param(524_289, 2, 1, 1, "sampling", id="one quantile of that"),
    pytest.param(40_000, 8, 8, 2, "sampling", id="two of a band"),
    pytest.param(131_072, 8, 8, 3, "copied", id="band copied by halves"),
    pytest.param(131_073, 8, 8, 3, "sampling", id="band that more copies would read"),
    pytest.param(524_289, 4, 4, 2, "sampling", id="band too long to copy")])
def test_several_quantiles_gather_a_column_once(length, columns, taken, count, method):
    x = table(length, columns, "f8")[:, :taken]
    if count > 2 and "portable" in st.explain(pool()[:1000], 10, device="cpu").kernel:
        pytest.skip("the portable kernels sample at most two quantiles")
    assert paths_of(st.quantile, x, np.linspace(0.2, 0.8, count))[0] == f"quantile/{method}"


def test_a_long_column_with_a_dominant_value_is_not_filtered():
    x = np.maximum(table(524_289, 2, "f8"), 195)[:, :1]
    assert paths_of(st.quantile, x, [0.2, 0.99]) == ["quantile/sampling"]


@pytest.mark.parametrize("dtype", ["f4", "f8", "i4", "i8"])
@pytest.mark.parametrize("q", [0.5, [0.1, 0.9], 0.4, 0.6])
def test_ties_do_not_make_a_band_read_its_columns_again(dtype, q):
    """With five values, the quantiles 0.4 and 0.6 lie between two, so that either end of the sampled range can be the answer."""
    ratings = (table(40_000, 8, "f4") // 40 + 1).astype(dtype)
    assert paths_of(st.quantile, ratings, q) == ["quantile/sampling"]


@pytest.mark.parametrize(("dtype", "columns", "taken", "max_k"), [
    ("u1", 3, 1, 32), ("f4", 3, 1, 128), ("u1", 2, 2, 128), ("f4", 2, 2, 512), ("f4", 4, 4, 2048)])
def test_few_bytes_side_by_side_take_blocks_for_fewer_ranks(dtype, columns, taken, max_k):
    x = table(131_072, columns, dtype)[:, :taken]
    assert "bands/blocks" in paths_of(st.topk, x, max_k)
    assert "bands/copied" in paths_of(st.topk, x, max_k + 1)
