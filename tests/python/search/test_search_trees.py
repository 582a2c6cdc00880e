# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which searches get a k-d tree. Each must have the bits of the scan."""
import threading

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine

TREE, TRIED_TREE, REJECTED = ["tree"], ["tree_trial", "tree"], ["tree_trial"]


def noise(*shape):
    return np.random.default_rng(shape[0]).standard_normal(shape, "f4")


def with_rows(x, rows, value):
    x[rows] = value
    return x


def widest_last(cols):
    return noise(6000, cols) * np.where(np.arange(cols) >= cols - 3, 100, 1)


def far_groups(rows, cols):
    """Return five dense groups, within which the floats of a scan cannot tell rows apart."""
    return noise(rows, cols) + 1e6 * noise(5, cols).astype("f8")[np.arange(rows) % 5]


@pytest.fixture(name="paths_of")
def fixture_paths_of(monkeypatch):
    def traced(call, results):
        """Queries with NaN are answered without a search, with or without a tree."""
        return _engine.trace(lambda: results.append(call()))["paths"].replace("nearest/tied", "")

    def paths_of(call):
        results = []
        paths = traced(call, results)
        monkeypatch.setenv("ST_METHODS", "-nearest/tree")
        assert "nearest/" not in traced(call, results)
        assert [part.tobytes() for part in results[0]] == [part.tobytes() for part in results[1]]
        return [path.removeprefix("nearest/") for path in paths.split() if path.startswith("nearest/")]

    threads = st.get_num_threads()
    st.set_num_threads(2)
    yield paths_of
    st.set_num_threads(threads)


@pytest.mark.parametrize(("make", "paths"), [
    pytest.param(lambda: noise(20_000, 3), TREE, id="points"),
    pytest.param(lambda: noise(8000, 3).astype("f8") + 1e12, TREE, id="offset"),
    pytest.param(lambda: noise(8000, 3) * 1e-22, TREE, id="tiny"),
    pytest.param(lambda: with_rows(noise(8000, 3), slice(0, None, 2), 0), TREE, id="duplicates"),
    pytest.param(lambda: with_rows(noise(8000, 3), slice(0, None, 99), np.nan), TREE, id="NaN"),
    pytest.param(lambda: with_rows(noise(8000, 3), slice(0, None, 999), np.inf), [*TREE, "handover"], id="infinite"),
    pytest.param(lambda: widest_last(128), TRIED_TREE, id="widest columns last"),
    pytest.param(lambda: widest_last(129), [], id="too many columns"),
    pytest.param(lambda: noise(8000, 4), TREE, id="four columns"),
    pytest.param(lambda: noise(8000, 5), TRIED_TREE, id="five columns"),
    pytest.param(lambda: noise(4096, 3), [], id="few rows"),
    pytest.param(lambda: noise(4097, 3), TREE, id="enough rows"),
    pytest.param(lambda: noise(4096, 1), TREE, id="few rows in one column"),
    pytest.param(lambda: far_groups(3000, 3), TREE, id="few rows in far groups"),
    pytest.param(lambda: far_groups(3000, 6), TRIED_TREE, id="far groups in six columns"),
    pytest.param(lambda: noise(8000, 64), REJECTED, id="noise"),
    pytest.param(lambda: with_rows(noise(12_000, 64), np.s_[:7200, 3:], 0), [*TRIED_TREE, "handover"], id="partly noise")])
def test_all_rows_against_all(paths_of, make, paths):
    x = make()
    assert paths_of(lambda: st.nearest(x, x, 5)) == paths


@pytest.mark.parametrize(("call", "paths"), [
    pytest.param(lambda x: st.nearest(x[:100], x, 5), [], id="few queries"),
    pytest.param(lambda x: st.nearest(x, x, 5, "cosine"), [], id="cosine"),
    pytest.param(lambda x: st.Index(x).search(x, 5), [], id="index"),
    pytest.param(lambda x: st.within(x, x, 0.01), TREE, id="radius"),
    pytest.param(lambda x: st.nearest(x, x, 5, search=x[:, 0] > 0), TREE, id="search"),
    pytest.param(lambda x: st.nearest(x, x, 5, search=[]), [], id="no rows"),
    pytest.param(lambda x: st.nearest(x, x, 5, leave_out=np.arange(len(x))), TREE, id="all left out"),
    pytest.param(lambda x: st.nearest(x, x, 5, leave_out=np.arange(len(x))[:, None]), TREE, id="leave out each query"),
    pytest.param(lambda x: st.within(x, x, 1, search=np.arange(len(x))[:, None]), [], id="one list for each query")])
def test_other_calls(paths_of, call, paths):
    x = noise(12_000, 3)
    assert paths_of(lambda: call(x)) == paths


@pytest.mark.parametrize(("make", "options", "paths"), [
    pytest.param(lambda: far_groups(10_000, 3), {}, TREE, id="far groups"),
    pytest.param(lambda: noise(10_000, 3), {}, [], id="one group"),
    pytest.param(lambda: with_rows(noise(10_000, 3), slice(0, None, 70), 1e9), {}, [], id="rare outliers"),
    pytest.param(lambda: with_rows(noise(10_000, 3), slice(0, None, 3), np.inf), {}, [], id="infinite"),
    pytest.param(lambda: with_rows(noise(10_000, 3), slice(0, None, 2), 0), {}, [], id="duplicates"),
    pytest.param(lambda: far_groups(10_000, 3), {"search": np.arange(0, 10_000, 5)}, [], id="one group is searched"),
    pytest.param(lambda: with_rows(noise(10_000, 3), slice(7000, None), 1e9), {"leave_out": np.arange(7000, 10_000)}, [],
                 id="far rows are left out")])
def test_few_queries_get_a_tree_if_the_scan_cannot_tell_rows_apart(paths_of, make, options, paths):
    x = make()
    assert paths_of(lambda: st.nearest(x[1:101], x, 5, **options)) == paths


@pytest.mark.parametrize(("make", "paths"), [
    pytest.param(lambda: far_groups(512, 6), TREE, id="far groups"),
    pytest.param(lambda: far_groups(513, 6), TRIED_TREE, id="enough rows for a trial"),
    pytest.param(lambda: far_groups(63, 1), [], id="under two leaves"),
    pytest.param(lambda: noise(512, 6), [], id="noise")])
def test_many_queries_against_very_few_rows(paths_of, make, paths):
    x = make()
    assert paths_of(lambda: st.nearest(np.resize(x, (9000, x.shape[1])) + 0.5, x, 1)) == paths


@pytest.mark.parametrize(("missing", "call", "paths"), [
    pytest.param(np.s_[::3, 0], lambda x: st.nearest(x[:100], x, 5), TREE, id="one column"),
    pytest.param(np.s_[::3], lambda x: st.nearest(x[:100], x, 5), [], id="duplicates"),
    pytest.param(np.s_[::3], lambda x: st.within(x[:100], x, 0.01), TREE, id="a radius drops no duplicates"),
    pytest.param(np.s_[::3, 0], lambda x: st.nearest(x[:100], x, 5, leave_out=np.isnan(x[:, 0])), [], id="left out")])
def test_few_queries_get_a_tree_if_many_rows_have_nan(paths_of, missing, call, paths):
    x = with_rows(noise(10_000, 3), missing, np.nan)
    assert paths_of(lambda: call(x)) == paths


def test_a_dense_group_without_queries_needs_no_tree(paths_of):
    x = np.vstack([noise(6000, 3) * 1e-6 + 9, noise(4000, 3)])
    assert paths_of(lambda: st.nearest(x[-100:], x, 5)) == []


@pytest.mark.parametrize(("call", "paths"), [
    pytest.param(lambda x, large: st.nearest(large + 5, x, 5), REJECTED, id="large queries"),
    pytest.param(lambda x, large: st.within(large + 5, x, 0.01), REJECTED, id="radius"),
    pytest.param(lambda x, large: st.nearest(large * 1e-19, x, 5, leave_out=np.arange(6000)), [*TRIED_TREE, "handover"], id="large rows")])
def test_vectors_beyond_the_scale_of_the_tree_take_the_scan(paths_of, call, paths):
    """Most rows are rounding residue, which sets the tree's scale. It could compare the other vectors only in double precision."""
    x = np.vstack([noise(6000, 5) * 1e-19, noise(4000, 5)])
    assert paths_of(lambda: call(x, noise(10_000, 5))) == paths


@pytest.mark.parametrize("queries", [25, 3000])
def test_many_threads(paths_of, monkeypatch, queries):
    monkeypatch.setenv("ST_METHODS", "+nearest/tree")
    st.set_num_threads(64)
    x = noise(20_000, 3)
    assert "tree" in paths_of(lambda: st.nearest(x[:queries], x, 5))


def test_vectors_that_change_meanwhile_give_valid_indices(monkeypatch):
    monkeypatch.setenv("ST_METHODS", "+nearest/tree +nearest/blocks")
    x, is_done, results = noise(2000, 3), threading.Event(), []

    def change():
        while not is_done.is_set():
            for value in (np.nan, 0, np.inf, 1):
                x[::9] = value

    writer = threading.Thread(target=change)
    writer.start()
    try:
        _engine.trace(lambda: results.extend(st.nearest(x, x, 5).indices for _ in range(5)))
    finally:
        is_done.set()
        writer.join()
    assert -1 <= np.min(results) <= np.max(results) < len(x)


def test_rows_with_equal_hashes_are_not_duplicates():
    """Among so many rows, about 20 pairs have the same 31-bit hash."""
    x = noise(300_000, 3)
    assert np.array_equal(st.nearest(x, x, 1).indices[:, 0], np.arange(len(x)))


def test_queries_go_in_batches(paths_of, monkeypatch):
    monkeypatch.setenv("ST_METHODS", "+nearest/tree +nearest/blocks -nearest/handover")
    x = noise(3000, 2)
    assert paths_of(lambda: st.nearest(x, x, 3, leave_out=np.arange(3000)[:, None])) == ["tree", "blocks"]
