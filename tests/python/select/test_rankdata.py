# SPDX-License-Identifier: AGPL-3.0-or-later
"""rankdata against its definition, SciPy and pandas. test_input_matrix.py has the containers, and test_rankdata.c each algorithm."""
import array

import numpy as np
import pytest

import spiraltorch as st

METHODS = ("average", "min", "max", "dense", "ordinal")
NAN = np.nan


def reference(row, method="average"):
    distinct, inverse, counts = np.unique(row, return_inverse=True, return_counts=True)
    highest = np.cumsum(counts)
    if method == "ordinal":
        return np.argsort(np.argsort(row, kind="stable")) + 1
    return {"average": highest - (counts - 1) / 2, "min": highest - counts + 1, "max": highest,
            "dense": np.arange(1, len(distinct) + 1)}[method][inverse]


def same(found, expected):
    assert found.dtype == np.float64 and found.shape == np.shape(expected)
    np.testing.assert_array_equal(found, expected)


@pytest.mark.parametrize("method", METHODS)
def test_every_axis_and_layout(method):
    x = np.random.default_rng(0).integers(0, 30, (3, 41, 4, 2)) / 4
    for view in (x, np.asfortranarray(x), x[::-1, ::2].transpose(1, 3, 0, 2), x.astype(">f4"), np.broadcast_to(x[:1], x.shape)):
        same(st.rankdata(view, method=method), reference(view.ravel(), method).reshape(view.shape))
        for axis in range(-1, 4):
            same(st.rankdata(view, axis=axis, method=method), np.apply_along_axis(reference, axis, view, method))


@pytest.mark.parametrize("method", METHODS)
def test_scipy_has_the_same_ranks(method):
    stats = pytest.importorskip("scipy.stats")
    x = np.random.default_rng(1).standard_normal((4, 300)).round(1)
    x[0, 0], x[1, 7], x[2, :2] = -np.inf, NAN, (np.inf, -0.0)
    for nan in ("propagate", "omit"):
        same(st.rankdata(x, 1, method=method, nan=nan), [stats.rankdata(row, method, nan_policy=nan) for row in x])


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("ascending", [True, False])
def test_pandas_has_the_same_ranks(method, ascending):
    pd = pytest.importorskip("pandas")
    random = np.random.default_rng(2)
    frame = pd.DataFrame(np.where(random.random((200, 3)) < 0.1, NAN, random.integers(0, 40, (200, 3))))
    keys = random.integers(0, 4, 200)
    rules = {"keep": "omit", "bottom": "greatest" if ascending else "least", "top": "least" if ascending else "greatest"}
    for pct in (False, True):
        for na_option, nan in rules.items():
            ours = {"method": method, "ascending": ascending, "pct": pct, "nan": nan}
            theirs = {"method": method.replace("ordinal", "first"), "ascending": ascending, "pct": pct, "na_option": na_option}
            for axis in (0, 1):
                same(st.rankdata(frame, axis, **ours), frame.rank(axis=axis, **theirs).to_numpy())
            same(st.rankdata(frame, by=keys, **ours), frame.groupby(keys).rank(**theirs).to_numpy())


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("shape", [(2, 1), (67, 3), (9, 12), (131, 32), (15, 32), (40, 33)])
def test_short_rows_in_lanes_have_the_bits_of_single_rows(method, shape):
    random = np.random.default_rng(3)
    x = np.where(random.random(shape) < 0.05, NAN, random.integers(-5, 6, shape))
    x[0], x[1], x[64:65] = np.nan_to_num(x[0]), NAN, np.sort(x[64:65])  # the first row of a batch chooses its method
    for nan in ("propagate", "omit", "greatest", "least"):
        for pct in (False, True):
            options = {"method": method, "nan": nan, "pct": pct, "ascending": pct}
            expected = np.array([st.rankdata(row, **options) for row in x]).tobytes()
            assert st.rankdata(x, 1, **options).tobytes() == st.rankdata(x.T.copy(), 0, **options).T.tobytes() == expected


@pytest.mark.parametrize("method", METHODS)
def test_rounded_values_with_short_runs_a_long_one_and_near_ties(method):
    random = np.random.default_rng(4)
    x = random.normal(0, 20, 6000).round(2)
    x[:400] = 1.25
    x[400:410] = np.nextafter(x[410:420], np.inf)
    random.shuffle(x)
    for row in (x, x.astype(np.float32)):
        same(st.rankdata(row, method=method), reference(row, method))


def test_nan_propagates_only_within_its_group():
    x, keys = np.array([[3, NAN, 1, 2], [4, 3, 2, 1]]), ["a", "b", "a", "b"]
    same(st.rankdata(x, 1, by=keys), [[2, NAN, 1, NAN], [2, 2, 1, 1]])
    same(st.rankdata(x.T, 0, by=[keys, [0, 0, 0, 1]]).T, [[2, NAN, 1, 1], [2, 1, 1, 1]])


def test_masked_elements_are_omitted_whatever_the_nan_rule():
    x = np.ma.masked_equal([[5, 9, 1, 3], [NAN, 2, 9, 1], [9, 9, 9, 9]], 9)
    assert st.rankdata(x, 1, nan="least").tolist() == [[3, None, 1, 2], [1, 3, None, 2], [None] * 4]
    assert st.rankdata(x, 1, nan="greatest", by=[0, 0, 0, 1], pct=True).tolist()[:2] == [[1, None, 0.5, 1], [1, 0.5, None, 1]]
    assert st.rankdata(x[0], nan="error").tolist() == [3, None, 1, 2]
    found = st.rankdata(x, 0)
    assert np.array_equal(found.mask, x.mask) and np.isnan(found[0, 0]) and found[0, 3] == 2
    found[2, 0] = 1
    assert x.mask[2, 0]


def test_large_integers_and_times_with_gaps_are_compared_exactly():
    ticks = np.array([2**62 + 1, -2**63, 2**62, -2**62, 2**62 + 1])
    expected = [3.5, NAN, 2, 1, 3.5]
    same(st.rankdata(ticks.view("M8[ns]"), nan="omit"), expected)
    same(st.rankdata(np.ma.masked_equal(ticks, -2**63)).filled(NAN), expected)
    same(st.rankdata(ticks.view("u8")), [2.5, 4, 1, 5, 2.5])
    pd = pytest.importorskip("pandas")
    same(st.rankdata(pd.arrays.IntegerArray(ticks, ticks == -2**63), nan="omit"), expected)


def test_empty_and_scalar_inputs_keep_their_shape():
    for shape in ((0,), (0, 3), (3, 0)):
        for dim in (None, 0):
            assert st.rankdata(np.empty(shape), dim).shape == st.rankdata(np.ma.empty(shape), dim).shape == shape
    assert st.rankdata(np.empty(0), by=np.empty(0, int)).shape == (0,)
    assert st.rankdata(np.array(7.0)) == st.rankdata(np.ma.array(7)) == 1


def test_results_are_of_the_library_of_the_input():
    assert st.rankdata(array.array("b", [3, -1, 3])).tolist() == [2.5, 1, 2.5]
    for by in (None, [0, 0, 0]):
        found = st.rankdata(st.tensor([3.0, -1.0, 3.0]), by=by)
        assert isinstance(found, st.Tensor) and found.dtype == st.float64 and found.tolist() == [2.5, 1, 2.5]


@pytest.mark.parametrize(("options", "error", "message"), [
    ({"method": "first"}, ValueError, "method: .*ordinal"), ({"nan": "keep"}, ValueError, "nan: .*omit"),
    ({"nan": "error", "dim": 1}, st.Error, "row 1 has NaN in column 2"), ({"axis": 2}, (ValueError, IndexError), "axis: "),
    ({"dim": 0, "axis": 0}, TypeError, "axis: "), ({"dim": (0, 1)}, TypeError, "dim: "), ({"by": [1, 2]}, ValueError, "pass dim"),
    ({"by": [1, 2], "dim": 1}, ValueError, "by: has 2 keys")])
def test_errors_name_the_argument(options, error, message):
    x = [[1, 2, 3], [4, 5, NAN]]
    for given in (x, np.array(x)):
        with pytest.raises(error, match=message):
            st.rankdata(given, **options)


def test_a_data_frame_needs_an_axis():
    with pytest.raises(ValueError, match="dim: is required for a data frame"):
        st.rankdata(pytest.importorskip("pandas").DataFrame(np.eye(2)))
