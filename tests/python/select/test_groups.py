# SPDX-License-Identifier: AGPL-3.0-or-later
"""offsets= and by= on NumPy arrays, tensors and pandas columns: each group gets the result that it would get alone."""
import array
import pickle

import numpy as np
import order_reference as reference
import pytest

import spiraltorch as st

X, OFFSETS, KEYS = np.array([5.0, 2, 9, 4, 7]), [0, 3, 3, 5], np.array(["b", "a", "b", "c", "a"])


def padded(rows, width):
    return [[*row, *[-1] * (width - len(row))] for row in rows]


def test_offsets():
    values, indices = st.topk(X, 2, offsets=OFFSETS)
    np.testing.assert_equal(values, [[9, 5], [np.nan, np.nan], [7, 4]])
    assert indices.tolist() == [[2, 0], [-1, -1], [1, 0]]
    assert st.rank_window(X, 1, 3, offsets=OFFSETS).indices.tolist() == [[0, 2], [-1, -1], [1, -1]]
    np.testing.assert_equal(st.median(X, offsets=OFFSETS, method="lower"), [5, np.nan, 4])
    np.testing.assert_equal(st.quantile(X, [0, 0.5], offsets=OFFSETS), [[2, np.nan, 4], [5, np.nan, 5.5]])
    assert st.topk(X[::-2], 9, offsets=np.array([1, 3], "u1")).indices.tolist() == padded([[0, 1]], 9)
    assert st.topk(X, 2, offsets=None, by=None).indices.tolist() == [2, 4]
    assert st.quantile([X, X], 0.5, (0, 1), offsets=None, by=None) == 5


def test_keys():
    found = st.topk(X, 2, by=KEYS)
    assert type(found) is st.Grouped and found.keys.dtype == KEYS.dtype and found.keys.tolist() == ["b", "a", "c"]
    np.testing.assert_equal(found.values, [[9, 5], [7, 2], [4, np.nan]])
    assert found.indices.tolist() == [[2, 0], [4, 1], [3, -1]]
    assert pickle.loads(pickle.dumps(found)).keys.tolist() == ["b", "a", "c"]
    assert [part.tolist() for part in st.median(X, by=KEYS, method="lower")] == [["b", "a", "c"], [5, 2, 4], [0, 1, 3]]
    _, values, indices = st.quantile(X, [0.5, 1], by=KEYS)
    assert values.tolist() == [[7, 4.5, 4], [9, 7, 4]] and indices is None


@pytest.mark.parametrize("dtype", reference.DTYPES)
def test_random_groups_match_the_reference(dtype):
    random = np.random.default_rng(0)
    for groups, lo, hi, descending, nan, is_sorted in [(3, 0, 5, True, "greatest", True), (150, 0, 3, False, "least", False),
                                                       (150, 2, 9, True, "last", True)]:
        x, keys = reference.random_array(random, dtype, 1200), random.integers(0, groups, 1200) * 7 - 20
        found = st.rank_window(x, lo, hi, descending=descending, sorted=is_sorted, nan=nan, by=keys)
        assert found.keys.tolist() == list(dict.fromkeys(keys.tolist()))
        members = [np.flatnonzero(keys == key) for key in found.keys]
        within = [reference.ranked(x[rows], descending, nan)[lo:hi] for rows in members]
        within = within if is_sorted else [sorted(row) for row in within]
        assert found.indices.tolist() == padded([rows[row].tolist() for rows, row in zip(members, within, strict=True)], hi - lo)
        padding = x.dtype.type(0 if x.dtype.kind in "iu" else np.nan)
        assert reference.same_bits(found.values, np.where(found.indices < 0, padding, x[found.indices]))
        ordered, offsets = x[np.concatenate(members)], np.cumsum([0, *map(len, members)])
        segments = st.rank_window(ordered, lo, hi, descending=descending, sorted=is_sorted, nan=nan, offsets=offsets)
        assert segments.indices.tolist() == padded(within, hi - lo) and reference.same_bits(segments.values, found.values)
        expected = np.stack([st.quantile(x[rows], [0.9, 0.5], nan="omit") for rows in members], 1)
        assert reference.same_bits(st.quantile(x, [0.9, 0.5], nan="omit", by=keys).values, expected)
        assert reference.same_bits(st.quantile(ordered, [0.9, 0.5], nan="omit", offsets=offsets), expected)


def test_results_do_not_depend_on_the_thread_count():
    random = np.random.default_rng(1)
    x, keys = random.integers(0, 9, 400_000).astype("f4"), random.integers(0, 20_000, 400_000)
    before, results = st.get_num_threads(), []
    try:
        for threads in (1, 3):
            st.set_num_threads(threads)
            results.append([*st.topk(x, 9, by=keys), *st.median(x, by=keys)])
    finally:
        st.set_num_threads(before)
    assert all(reference.same_bits(a, b) for a, b in zip(*results, strict=True))
    assert (results[0][2][:, :3] == st.topk(x, 3, by=keys).indices).all()  # sorting by group agrees with the heaps


@pytest.mark.parametrize("keys, distinct", [
    (np.array([7, -1, 7, 0, -1], ">i2"), [7, -1, 0]),
    (np.array([0.0, np.nan, -0.0, 1, -np.nan]), [0, np.nan, 1]),
    (np.array(["2020", "NaT", "2020", "2021", "NaT"], "M8[Y]"), np.array(["2020", "NaT", "2021"], "M8[Y]")),
    (np.array([b"x" * 30, b"", b"x" * 30, b"x" * 29, b""]), [b"x" * 30, b"", b"x" * 29]),
    (np.array(["b", None, "b", 1, np.nan], object), ["b", None, 1]),
    (np.ma.array([2**60 + 1, 3, 2**60 + 1, 3, 9], mask=[0, 1, 0, 0, 1]), [2**60 + 1, None, 3]),
    ([1, "1", 1, None, "1"], [1, "1", None]),
    ([(1, 2), (1, float("nan")), (1, 2), (None, 2), (1, float("nan"))], [(1, 2), (1, None), (None, 2)]),
    ((4, 2, 4, 0, 2), [4, 2, 0]),
    (array.array("b", [4, 2, 4, 0, 2]), [4, 2, 0]),
    (np.array([4, 0, 2, 0, 4, 0, 0, 0, 2])[::2], [4, 2, 0]),
])
def test_kinds_of_keys(keys, distinct):
    found = st.topk(X, 1, by=keys)
    np.testing.assert_equal(list(found.keys), list(distinct))
    assert found.indices.tolist() == [[2], [4], [3]]


def test_a_data_frame_is_a_compound_key():
    pd = pytest.importorskip("pandas")
    day = np.datetime64("2020-01-01", "ns")
    frame = pd.DataFrame({"day": np.full(5, day), "shop": pd.Categorical(list("ababa")), "size": [1, np.nan, 1, np.nan, 2]})
    found = st.topk(X, 1, by=frame)
    assert found.keys.tolist() == [(day, "a", 1), (day, "b", None), (day, "a", 2)] and found.indices.tolist() == [[2], [3], [4]]
    assert st.topk(X, 1, by=pd.MultiIndex.from_frame(frame)).indices.tolist() == [[2], [3], [4]]
    assert st.topk(X, 1, by=frame[["shop"]]).keys.tolist() == ["a", "b"]


def test_empty_input():
    found = st.topk(X[:0], 3, by=[])
    assert len(found.keys) == 0 and found.values.shape == found.indices.shape == (0, 3)
    assert st.quantile(X[:0], [0.5], by=KEYS[:0]).values.shape == (1, 0)
    assert st.topk(X, 0, by=KEYS).values.shape == (3, 0) and st.topk(X, 2, offsets=[0]).values.shape == (0, 2)
    assert st.topk(X[:0], 1, offsets=[0, 0]).indices.tolist() == [[-1]]


def test_times_and_masked_values():
    times = np.array(["2020-01-05", "NaT", "2020-01-09", "NaT", "2020-01-07"], "M8[D]")
    latest = st.topk(times, 1, by=KEYS, nan="last")
    assert latest.values.astype(str).tolist() == [["2020-01-09"], ["2020-01-07"], ["NaT"]]
    assert st.median(times, offsets=[0, 3, 4], nan="omit", method="lower").astype(str).tolist() == ["2020-01-05", "NaT"]
    assert st.quantile(times, 0.5, by=KEYS).values.astype(str).tolist() == ["2020-01-07", "NaT", "NaT"]
    masked = np.ma.array(X.astype("i8"), mask=[0, 0, 1, 1, 0])
    assert st.topk(masked, 2, by=KEYS).values.tolist() == [[5, None], [7, 2], [None, None]]
    assert st.median(masked, offsets=[0, 2, 4, 5], method="lower").tolist() == [2, None, 7]


def test_results_are_in_the_library_of_the_values():
    assert type(st.topk(array.array("d", X), 1, offsets=OFFSETS).values) is st.Array
    tensor = st.tensor(X)
    found = st.median(tensor, by=st.tensor([0, 1, 0, 2, 1]))
    assert type(found.values) is type(found.indices) is st.Tensor and found.values.tolist() == [5, 2, 4]
    with pytest.raises(ValueError, match="x: requires a gradient"):
        st.topk(tensor.requires_grad_(), 1, offsets=OFFSETS)


def test_pandas_columns():
    pd = pytest.importorskip("pandas", reason="pandas is not installed")
    labels = ["b", None, "b", "c", None]
    for keys in (pd.Series(labels), pd.Series(labels, dtype="string"), pd.Series(labels, dtype="category"), pd.Index(labels),
                 pd.Categorical(labels, categories=["z", "c", "b"])):
        found = st.topk(pd.Series(X), 1, by=keys)
        assert found.keys.tolist() == ["b", None, "c"] and found.indices.tolist() == [[2], [4], [3]]
    large = pd.Series([2**60 + 1, None, 2**60 + 2, None, 1], dtype="Int64")
    assert st.topk(X, 1, by=large).keys.tolist() == [2**60 + 1, None, 2**60 + 2, 1]
    assert st.topk(large, 2, by=KEYS, nan="least").values.tolist() == [[2**60 + 2, 2**60 + 1], [1, None], [None, 0]]
    pairs = pd.MultiIndex.from_arrays([KEYS, X > 4])
    assert st.topk(X, 1, by=pairs).keys.tolist() == [("b", True), ("a", False), ("c", False), ("a", True)]
    with pytest.raises(ValueError, match="by: has other labels than x"):
        st.topk(pd.Series(X), 1, by=pd.Series(KEYS)[::-1])


@pytest.mark.parametrize("options, error, message", [
    ({"by": KEYS, "offsets": OFFSETS}, ValueError, "only one of by, offsets and lengths"),
    ({"by": KEYS, "lengths": [2]}, ValueError, "only one of by, offsets and lengths"),
    ({"offsets": OFFSETS, "lengths": [2]}, ValueError, "only one of by, offsets and lengths"),
    ({"by": KEYS[:4]}, ValueError, "by: has 4 keys, but x has 5"),
    ({"by": "customer"}, TypeError, r"pass table\['customer'\]"),
    ({"by": [KEYS, KEYS[:4]]}, ValueError, r"by\[1\]: has 4 keys"),
    ({"by": 3}, ValueError, "by: has 0 axes"),
    ({"by": KEYS, "dim": 1}, ValueError, "dim: cannot be combined with by"),
    ({"by": KEYS, "device": "wgpu:0"}, ValueError, "device: cannot be combined"),
    ({"by": KEYS, "nan": "skip"}, ValueError, "nan"),
    ({"offsets": []}, ValueError, "one entry more than there are groups"),
    ({"offsets": [0.0, 5.0]}, TypeError, "offsets: expected integers"),
    *(({"offsets": wrong}, ValueError, "offsets: must not decrease") for wrong in ([0, 6], [-1, 2], [0, 3, 2], np.array([0, 2**63], "u8"))),
])
def test_invalid_arguments(options, error, message):
    for call in (st.topk, st.quantile):
        with pytest.raises(error, match=message):
            call(X, 1, **options)


def test_invalid_values():
    with pytest.raises(ValueError, match="x: has 2 axes"):
        st.topk(X[None], 1, by=KEYS)
    with pytest.raises(TypeError, match="x: expected an array"):
        st.topk(set(X), 1, by=KEYS)
    with pytest.raises(ValueError, match="k: must be at least 0, got -1"):
        st.topk(X, -1, by=KEYS)
    with pytest.raises(ValueError, match="weights: cannot be combined"):
        st.median(X, offsets=OFFSETS, weights=X)
    with pytest.raises(ValueError, match="group 1 is empty"):
        st.median(X.astype("i4"), offsets=OFFSETS, method="lower")
    with pytest.raises(st.Error, match="row 2 is NaN"):
        st.topk(np.where(X == 9, np.nan, X), 1, by=KEYS, nan="error")


def group_values(random, kind, lengths):
    count = lengths.sum()
    x = random.standard_normal(count)
    return {"normal": x, "float32": x.astype("f4"), "float16": x.astype("f2"), "skewed": np.exp(9 * x), "huge": np.tanh(x) * 1.7e308,
            "subnormal": x * 1e-322, "drifting": x + np.repeat(random.integers(0, 30, len(lengths)) // 27, lengths),
            "ties": np.round(x), "sparse": np.where(x > 2.5, x, 0), "nan": np.where(x > 0.5, np.nan, np.where(x < -2, -np.inf, x)),
            "periodic": np.where(np.arange(count) % 16 < 2, x + 9, x), "uint64": random.integers(0, 2**64, count, "u8"),
            "extremes": np.where(x > 2.5, 2**63 - 1, -2**63), "small integers": random.integers(-40, 40, count, "i4")}[kind]


@pytest.mark.parametrize("kind", ["normal", "float32", "float16", "skewed", "huge", "subnormal", "drifting", "ties", "sparse", "nan",
                                  "periodic", "uint64", "extremes", "small integers"])
def test_groups_of_hundreds_match_sorting(kind):
    random = np.random.default_rng(0)
    lengths = random.integers(129, 800, 40)
    x, offsets = group_values(random, kind, lengths), np.cumsum([0, *lengths])
    rows = np.split(x, offsets[1:-1])
    for descending, nan in [(True, "greatest"), (False, "greatest"), (True, "last")]:
        ranked = np.array([reference.ranked(row, descending, nan)[:32] for row in rows])
        for lo, hi in [(0, 2), (0, 8), (3, 16), (0, 32)]:
            found = st.rank_window(x, lo, hi, descending=descending, nan=nan, offsets=offsets)
            np.testing.assert_array_equal(found.indices, ranked[:, lo:hi])
    numbers = [np.sort(row[row == row], kind="stable") for row in rows]
    for q in (0.25, 0.5, 0.875):
        expected = np.array([row[int(q * (len(row) - 1))] for row in numbers])
        assert reference.same_bits(st.quantile(x, q, method="lower", nan="omit", offsets=offsets), expected)
