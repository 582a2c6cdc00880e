# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every sequence is read as a list is, and a polars Series as its Arrow column is."""
import collections
import datetime
import warnings

import numpy as np
import pytest

import spiraltorch as st

CALLS = [lambda x: st.median(x, nan="omit"), lambda x: st.quantile(x, [0.1234, 1], nan="omit"), lambda x: st.mad(x, nan="omit"),
         lambda x: st.trimmed_mean(x, 0.1, nan="omit"), lambda x: st.topk(x, 2, nan="last"), lambda x: st.rank_window(x, 1, 3),
         lambda x: st.band_compact(x, 0, 40000), lambda x: st.rolling_median(x, 2), lambda x: st.rankdata(x, nan="omit"),
         lambda x: st.median(x, by=[1, 1, 2, 2], nan="propagate"), lambda x: st.median(x, weights=[1, 2, 3, 4], nan="omit"),
         lambda x: st.median_filter(x, 3, nan="omit"), lambda x: st.stream_topk([x], 2, nan="last")]


class Samples:
    """A sequence that no abstract base class knows."""

    def __init__(self, items):
        self.items = items

    def __len__(self):
        return len(self.items)

    def __getitem__(self, position):
        return self.items[position]


def described(found):
    if isinstance(found, tuple):
        return [described(each) for each in found]
    return type(found), getattr(found, "dtype", None), np.asarray(found).tolist()


@pytest.mark.parametrize("sequence", [collections.deque, collections.UserList, Samples])
@pytest.mark.parametrize("items", [[12, 40, 15, 7], [1.5, None, 3.0, 2.0]])
def test_sequences_give_the_results_of_lists(sequence, items):
    for call in CALLS:
        np.testing.assert_equal(described(call(sequence(items))), described(call(items)))
    assert st.median(sequence([np.ones(2), np.zeros(2), np.full(2, 5.0)]), 0).tolist() == [1, 1]
    assert st.median([1, 2, 9], weights=sequence([1, 1, 5])) == 9
    assert st.topk(np.eye(2), 1, lengths=sequence([2, 1])).indices.tolist() == [[0], [0]]
    assert st.nearest(sequence([[0.0, 2.0]]), sequence([[1.0, 0.0], [0.0, 1.0]]), 1)[1].tolist() == [[1]]


def test_a_list_of_float16_does_not_warn():
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        for call in CALLS:
            call(list(np.array([3, 1, 2, 5], "f2")))
        assert st.median([np.float16(3), None, np.float16(1), np.int8(2)], nan="omit") == 2


@pytest.mark.parametrize("dtype", ["Int8", "UInt8", "Int16", "UInt16"])
def test_small_integers_of_polars_with_a_null_have_statistics_in_float64(dtype):
    pl = pytest.importorskip("polars")
    items = [101, 102, None, 104] if "8" in dtype else [30001, 30002, None, 30004]
    column, floats = pl.Series("a", items, getattr(pl, dtype)), np.array(items, float)
    for call in CALLS:
        found = call(column)
        is_selection = isinstance(found, (st.TopK, st.Band))
        np.testing.assert_equal(described(found), described(call(floats.astype("f4") if is_selection else floats)))
    for width in 2, 30:
        frame = pl.DataFrame({str(number): column for number in range(width)})
        assert st.quantile(frame, 0.1234, 0, nan="omit").tolist() == [column.quantile(0.1234, "linear")] * width


def test_polars_series_of_times_and_categories():
    pl = pytest.importorskip("polars")
    days = pl.Series([datetime.datetime(2024, 1, day) for day in (1, 2, 9)])
    assert st.median(days) == st.median(days.dt.date()) == st.median(days.to_frame()) == np.datetime64("2024-01-02")
    assert st.topk(days - days[0], 1).values[0] == np.timedelta64(8, "D")
    assert st.rolling_median([1.0, 3.0, 8.0], "2D", times=days).tolist() == [1, 2, 8]
    for dtype in pl.Categorical, pl.Enum(["a", "b"]):
        found = st.median([1, 2, 3], by=pl.Series(["b", "a", "b"], dtype=dtype), method="lower")
        assert (found.keys.tolist(), found.values.tolist()) == (["b", "a"], [1, 2])
    assert st.median([1, 2, 3], by=days, method="lower").values.tolist() == [1, 2, 3]


@pytest.mark.parametrize("sequence", [collections.deque, collections.UserList])
def test_keys_in_a_sequence_keep_their_types(sequence):
    for keys in [1, "1", 1], [2**53, 2**53 + 1, 0.5], [(0, 1), (0, 2), (0, 1)]:
        distinct = list(dict.fromkeys(keys))
        assert st.median([1, 2, 3], by=sequence(keys)).keys.tolist() == distinct
        assert st.median([1, 2, 3], by=[sequence(keys), sequence("aaa")]).keys[0].tolist() == distinct


def test_items_that_never_end_in_numbers():
    class Annotated:
        """Each row is a matrix again, as in an AnnData."""

        shape, reads = (1000, 4), 0

        def __len__(self):
            return 1000

        def __getitem__(self, row):
            Annotated.reads += 1
            return [Annotated()][row // 1000]

    cycle = []
    cycle.append(cycle)
    for x in (Annotated(), [np.ones(2), Annotated()], cycle):
        for call in (lambda x: st.median(x, 0), lambda x: st.topk(x, 1), lambda x: st.rolling_median(x, 2), st.mad, st.rankdata):
            Annotated.reads = 0
            with pytest.raises(TypeError, match="x: the items of this (Annotated|list) are sequences at every level"):
                call(x)
            assert Annotated.reads < 1000
