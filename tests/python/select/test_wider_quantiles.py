# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantiles over several axes, with weights, of times, and of data in parts."""
import array
import pickle
from fractions import Fraction

import numpy as np
import pytest

import spiraltorch as st

METHODS = ["linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "hazen"]


def same(found, wanted):
    found, wanted = np.asarray(found), np.asarray(wanted)
    return (found.dtype, found.shape, found.tobytes()) == (wanted.dtype, wanted.shape, wanted.tobytes())


@pytest.mark.parametrize("axes", [(0, 1), (2, 0), [-1], (0, 1, 2)])
def test_several_axes(axes):
    x = np.random.default_rng(1).integers(0, 99, (4, 5, 6)).astype("f8")
    for q in (0.5, [0.25, 1]):
        for keeps in (False, True):
            assert same(st.quantile(x, q, axis=axes, keepdims=keeps), np.quantile(x, q, tuple(axes), keepdims=keeps))
    assert same(st.median(x.astype("i2"), axes, method="lower"), np.quantile(x.astype("i2"), 0.5, tuple(axes), method="lower"))


def test_tensors_keep_their_gradients():
    x = st.arange(12).float().reshape(2, 2, 3).requires_grad_()
    (st.median(x, (0, 2)).sum() + 10 * st.median(x, 2, weights=[0, 1, 5]).sum()).backward()
    assert x.grad.tolist() == [[[0, 0, 11], [0, 0, 11]], [[0, 0, 10], [0, 0, 10]]]


def least_with_share(values, weights, q):
    pairs = sorted((value, weight) for value, weight in zip(values, weights, strict=True) if weight > 0 and value == value)
    return next(value for value, _ in pairs if sum(w for v, w in pairs if v <= value) >= Fraction(q) * sum(w for _, w in pairs))


def test_weights_by_their_definition():
    random, q = np.random.default_rng(2), [0, 0.25, 0.5, 0.875, 1]
    for _ in range(40):
        x, weights = random.integers(0, 9, (7, 3)).astype("f4"), random.integers(0, 4, (7, 3))
        weights[0], x[1:][random.random((6, 3)) < 0.1] = 1, np.nan
        wanted = [[least_with_share(x[:, j].tolist(), weights[:, j].tolist(), one) for j in range(3)] for one in q]
        assert same(st.quantile(x, q, 0, weights=weights, nan="omit"), np.array(wanted, "f4"))
        assert same(st.quantile(x, q, 0, weights=weights, method="inverted_cdf"), np.where(np.isnan(x).any(0), np.nan, wanted).astype("f4"))
    x = random.normal(size=(6, 10))
    assert same(st.median(x, 1, weights=np.ones(10)), st.median(x, 1, method="lower"))
    assert st.quantile(np.arange(8).reshape(2, 2, 2), 0.5, axis=(1, 0), weights=[[1, 9], [1, 1]]).tolist() == [4, 5]
    assert st.median(array.array("i", [5, 1, 9]), weights=[1, 1, 3]) == 9


@pytest.mark.parametrize("words, error, said", [
    ({"weights": [1, 2]}, ValueError, r"weights: has shape \(2,\)"), ({"weights": [1, -1, 1]}, ValueError, "below 0"),
    ({"weights": [0, 0, 0]}, ValueError, "sum over a row is 0"), ({"weights": [1, np.nan, 1]}, ValueError, "NaN"),
    ({"weights": ["a", "b", "c"]}, TypeError, "weights: "), ({"weights": [1, 1, 1], "method": "linear"}, ValueError, "method: 'linear'"),
    ({"weights": [1, 1, 1], "method": "lower"}, ValueError, "method: 'lower'"), ({"axis": (0, 0)}, ValueError, r"axis: \(0, 0\)"),
    ({"dim": (1,)}, ValueError, r"dim: \(1,\)"), ({"dim": ()}, ValueError, r"dim: \(\)"),
    ({"axis": ("y", "x")}, TypeError, r"axis: expected an integer or a tuple of integers, got \('y', 'x'\)")])
def test_what_is_refused(words, error, said):
    with pytest.raises(error, match=said):
        st.quantile(np.arange(3.0), 0.3, **words)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("weight", [-1, np.inf, np.nan])
@pytest.mark.parametrize("nan", ["omit", "propagate"])
def test_the_weight_of_an_omitted_element_must_be_valid(weight, nan):
    missing = [np.array([1, 2, np.nan]), np.ma.masked_equal([1, 2, 3], 3), np.array([1, 2, "NaT"], "m8[s]")]
    cases = [(x, options) for x in missing for options in ({}, {"by": [0, 0, 0]})] + [(np.ones((1, 3)), {"dim": 1, "lengths": [2]})]
    for x, options in cases:
        with pytest.raises(ValueError, match="^weights: has numbers below 0"):
            st.median(x, weights=[1, 1, weight], nan=nan, **options)


@pytest.mark.parametrize("dtype", ["M8[ns]", "m8[s]", ">M8[D]"])
def test_times(dtype):
    random, q = np.random.default_rng(3), [0, 0.1, 0.5, 0.77, 1]
    x = (random.integers(-999, 999, (5, 9)) + 1_700_000_000_000_000_001 * ("ns" in dtype)).astype(dtype)
    own = x.astype(x.dtype.newbyteorder("="))
    for method in METHODS:
        assert same(st.quantile(x, q, 1, method=method), np.quantile(own, q, 1, method=method)), method
    assert same(st.median(x), np.sort(own, None)[22]) and same(st.median(x[0], weights=np.arange(9) == 4), own[0, 4])
    x[0, 2] = x[1, :] = x[2, :3] = "NaT"
    assert np.isnat(st.median(x, 1)).tolist() == [True, True, True, False, False]
    found = st.quantile(x, q, 1, nan="omit")
    assert np.isnat(found[:, 1]).all() and all(same(found[:, i], np.quantile(own[i][x[i] == x[i]], q)) for i in (0, 2, 3))
    floats = np.where(np.isnat(x), np.nan, (own - own.min()).astype("f8"))
    for nan in ("greatest", "least", "last"):
        for largest in (False, True):
            values, indices = st.topk(x, 7, largest=largest, nan=nan)
            assert same(indices, st.topk(floats, 7, largest=largest, nan=nan).indices)
            assert same(values, np.take_along_axis(x, indices, 1).astype(own.dtype))
    for call in (lambda: st.topk(x, 1, nan="error"), lambda: st.median(x, 1, nan="error")):
        with pytest.raises(st.Error, match="row 0, column 2"):
            call()
    assert st.midk2d(own, 1).indices.tolist() == st.rank_window(own, (own.shape[1] - 1) // 2, (own.shape[1] + 1) // 2).indices.tolist()


def test_times_with_a_zone_come_back_as_utc():
    pandas = pytest.importorskip("pandas")
    x = pandas.Series(pandas.to_datetime(["2026-01-01 12:00", None, "2026-07-01 12:00"]).tz_localize("Europe/Oslo"))
    assert st.topk(x, 1, nan="last").values[0] == np.datetime64("2026-07-01T10:00")
    assert st.median(x, nan="omit", method="lower") == np.datetime64("2026-01-01T11:00")
    with pytest.raises(ValueError, match="weights: has other labels"):
        st.median(x, weights=pandas.Series([1, 1, 5], index=[2, 1, 0]))


@pytest.mark.parametrize("library, kind", [("polars", "Series"), ("polars", "DataFrame"), ("pyarrow", "array"), ("pandas", "DataFrame")])
@pytest.mark.parametrize("dtype", ["M8[us]", "m8[ms]"])
def test_times_in_containers_without_a_numpy_dtype(library, kind, dtype):
    times = np.array([7, "NaT", 1, 3], object).astype(dtype)
    x = getattr(pytest.importorskip(library), kind)({"time": times} if kind == "DataFrame" else times)
    assert st.median(x) == times[3] and np.isnat(st.median(x, nan="propagate"))
    assert st.median(x, 0, weights=[5, 1, 1, 1], nan="omit") == times[0]
    assert np.array_equal(st.topk(x, 2, 0, nan="last").values.ravel(), times[[0, 3]])


def test_a_list_keeps_masks():
    assert st.topk([np.ma.masked_equal([1, 9], 9)] * 2, 1).values.tolist() == [[1], [1]]


def test_times_that_are_centuries_apart():
    assert st.quantile(np.array(["1700", "2026"], "M8[ns]"), 0.5).astype("M8[Y]") == np.datetime64("1863")


def by_parts(parts, *arguments, **words):
    def sent(each):
        return pickle.loads(pickle.dumps(each))

    p = sent(st.PartialQuantile(*arguments, **words))
    bounds = sent(p.bounds([sent(p.sample(part)) for part in parts]))
    return p.finish(bounds, [sent(p.count(part, bounds)) for part in parts])


def test_parts_give_the_bits_of_the_whole():
    random = np.random.default_rng(4)
    for number in range(60):
        whole = random.integers(-20, 20, random.integers(1, 400)).astype(["f4", "f8", "i2", "m8[ms]"][number % 4])
        if whole.dtype.kind == "f":
            whole[random.random(len(whole)) < 0.3] = random.choice([-0.0, np.nan, np.inf])
        parts = [*np.split(whole, np.sort(random.integers(0, len(whole), 4))), []]
        q = random.random(random.integers(1, 4)) if number % 3 else 0.5
        words = {"method": METHODS[number % 7], "nan": str(random.choice(["propagate", "omit"]))}
        assert same(by_parts(parts, q, **words), st.quantile(whole, q, **words)), number


def test_checksums_of_stored_messages():
    p, part = st.PartialQuantile(0.5), np.arange(101.0)
    assert p.sample([0.0]).checksums.tolist() == [0xE220A8397B1DCDAF]  # SplitMix64's first output; pickles depend on it
    sample = p.sample(part)
    bounds = p.bounds([sample])
    with pytest.raises(st.Error, match="different elements"):
        p.finish(bounds, [p.count(np.append(part[1:], 200), bounds)])
    counts = p.count(part, bounds)
    del sample.checksums  # as 0.5.0 pickled it
    assert p.finish(p.bounds([sample]), [counts]) == 50
    del counts.checksums
    assert p.finish(bounds, [counts]) == 50


def test_parts_that_do_not_belong_together():
    p, parts = st.PartialQuantile(0.5), [np.arange(100.0), np.arange(50.0)]
    bounds = p.bounds(map(p.sample, parts))
    with pytest.raises(st.Error, match="one for each part"):
        p.finish(bounds, [p.count(parts[0], bounds)])
    with pytest.raises(st.Error, match="different elements"):
        p.finish(bounds, [p.count(part + 1000, bounds) for part in parts])
    with pytest.raises(TypeError, match="float64 and int64"):
        by_parts([[1.5], [2**53 + 1]], 0.5)
    assert by_parts([[1, 2], [3.5, 4]], 0.5) == 2.75
    with pytest.raises(ValueError, match="no elements"):
        by_parts([[], []], 0.5)
    with pytest.raises(st.Error, match="NaN"):
        by_parts([[np.nan]], 0.5, nan="error")
