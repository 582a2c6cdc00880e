# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.numpy and the flag on grids with empty cells and infinities, with out=, and top_k."""
import itertools
import warnings

import numpy as np
import pytest
from hook_checks import assert_same, compare, late, outcome

import spiraltorch as st
import spiraltorch.numpy
from spiraltorch._select import numpy_top_k, quantile_rules

CALLS = [("median",), ("nanmedian",), ("quantile", 0.3), ("nanquantile", 0.3), ("percentile", [7, 58]), ("nanpercentile", [7, 58]),
         ("quantile", np.array([0.83])), ("percentile", np.float64(58))]


@pytest.fixture
def given_to_numpy(monkeypatch):
    """The sizes of the arrays that NumPy's functions get, apart from tiny trials."""
    sizes = []

    def recording(original):
        def call(a, *args, **kwargs):
            if np.size(a) > 1 and np.size(a) not in (6, 1000):
                sizes.append(np.size(a))
            return original(a, *args, **kwargs)
        return call

    for name, original in list(quantile_rules.ORIGINALS.items()):
        monkeypatch.setitem(quantile_rules.ORIGINALS, name, recording(original))
    return sizes


def grid(dtype, shape=(12, 5, 7)):
    return np.random.default_rng(1).normal(50, 20, shape).astype(dtype)


def assert_as_numpy(name, *args, **kwargs):
    (found, ours), (wanted, theirs) = (outcome(lambda m=module: getattr(m, name)(*args, **kwargs)) for module in (st.numpy, np))
    assert type(found) is type(wanted) and {each[:2] for each in ours} == {each[:2] for each in theirs}
    np.testing.assert_array_equal(found, wanted, strict=True)


@pytest.mark.parametrize("dtype", ["f8", "f4", "f2", ">f4"])
@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("empty", [(0, 0), (4, 6)])
def test_numpy_gets_only_the_slices_with_infinite_results(given_to_numpy, dtype, call, empty):
    a = grid(dtype)
    a[(slice(None), *empty)], a[2, 1] = np.nan, np.nan
    a[:, 2, 2], a[:, 3, 3] = np.inf, [-np.inf] * 6 + [np.inf] * 6
    for axis, keepdims in ((0, False), ([0], True), (np.int64(-3), False)):
        given_to_numpy.clear()
        assert_as_numpy(call[0], a, *call[1:], axis=axis, keepdims=keepdims)
        assert given_to_numpy == [24]
    assert_as_numpy(call[0], a.reshape(3, 4, 5, 7).transpose(0, 2, 1, 3), *call[1:], axis=(2, 0))
    theirs, their_warnings = outcome(lambda: getattr(np, call[0])(a, *call[1:], axis=0))
    with st.accelerate() as handle:
        ours, our_warnings = outcome(lambda: getattr(np, call[0])(a, *call[1:], axis=0))
    assert_same(ours, theirs, 0)
    assert our_warnings == their_warnings and handle.calls[f"numpy.{call[0]}"] == (1, 0)


@pytest.mark.parametrize("dtype", ["f8", "f4", "f2"])
@pytest.mark.parametrize("copies", [1, 32])
def test_overflows_are_corrected_but_not_under_the_flag(dtype, copies):
    greatest = np.finfo(dtype).max
    a = np.array([[-greatest, greatest], [1, 2], [greatest, greatest]] * copies, dtype)
    assert st.numpy.quantile(a, 0.5, 1).tolist() == [0, 1.5, greatest] * copies
    assert st.numpy.quantile(np.array([[1, 2, np.inf]] * copies, dtype), 0.5, 1).tolist() == [2] * copies
    assert dtype == "f8" or st.numpy.median(a, 1).tolist() == [0, 1.5, greatest] * copies
    assert_as_numpy("quantile", np.array([[greatest, np.inf], [-np.inf, -greatest]] * copies, dtype), 2 ** -12, 1)
    calls = [lambda: np.quantile(a, 0.5, 1), lambda: np.quantile(a, [0.5], 1), lambda: np.median(a, 1)]
    expected = list(map(outcome, calls))
    with st.accelerate():
        np.testing.assert_equal(list(map(outcome, calls)), expected)


@pytest.mark.parametrize("dtype", ["f8", "f4", "i8", "u1"])
@pytest.mark.parametrize("name", ["percentile", "nanpercentile"])
def test_the_extremes_of_long_slices(dtype, name):
    a = grid("f8", (4, 5000)).clip(0).astype(dtype)
    if a.dtype.kind == "f":
        a[1, -1], a[2], a[3, 7] = np.nan, np.nan, np.inf
    for q in (100.0, [100, 0], [0, 99.99]):
        assert_as_numpy(name, a, q, axis=1)


@pytest.mark.parametrize(("action", "count"), [("always", 7), ("default", 1), ("ignore", 0)])
def test_empty_cells_warn_as_often_as_can_be_seen(action, count):
    a = grid("f4")
    a[:, 1] = np.nan
    with warnings.catch_warnings(record=True) as caught:
        warnings.resetwarnings()
        warnings.simplefilter(action)
        st.numpy.nanpercentile(a, [5, 95], axis=0)
    assert len(caught) == count


@pytest.mark.parametrize("dtype", ["f8", "f4", "f2", "i8", "u1"])
@pytest.mark.parametrize("call", CALLS)
def test_out_has_the_bits_of_numpy_in_every_float_dtype(given_to_numpy, dtype, call):
    name, *q = call
    lead = np.shape(q[0]) if q else ()
    for length, out_dtype, (axis, keepdims, shape) in itertools.product(
            (12, 13), ("f8", "f4", "f2"), ((0, False, (5, 7)), (0, True, (1, 5, 7)), (None, False, ()))):
        a = grid("f8", (length, 5, 7)).clip(0).astype(dtype)
        if a.dtype.kind == "f" and axis == 0:
            a[3, 1] = np.nan
        ours, theirs = np.zeros((2, *lead, *shape, 2), out_dtype)[..., 0][:, None]
        given_to_numpy.clear()
        assert getattr(st.numpy, name)(a, *q, axis=axis, out=(out := ours[0, ...]), keepdims=keepdims) is out
        getattr(np, name)(a, *q, axis=axis, out=theirs[0, ...], keepdims=keepdims)
        np.testing.assert_array_equal(ours, theirs)
        assert a.size not in given_to_numpy


@pytest.mark.parametrize("make_out", [lambda a: a[0], lambda a: np.zeros(3), lambda a: np.zeros((5, 7), "i4"),
                                      lambda a: np.broadcast_to(0.0, (5, 7)), lambda a: np.ma.zeros((5, 7))])
def test_numpy_takes_an_irregular_out(given_to_numpy, make_out):
    (found, _), (wanted, _) = (outcome(lambda m=module: m.median(a := grid("f8"), 0, make_out(a))) for module in (st.numpy, np))
    assert_same(found, wanted, 0)
    assert given_to_numpy == [12 * 5 * 7]


@pytest.mark.parametrize("q", [0.1, 0.5, 0.77, [0.3, 1 - 2 ** -12 - 2 ** -40]])
@pytest.mark.parametrize("rows", [7, 2 ** 16])
def test_all_float16_values_are_rounded_as_by_numpy(q, rows):
    """Rows that do not fill a vector take another loop. A third element, which is NaN or a copy, gives the rows different weights."""
    values = np.arange(2 ** 16, dtype="u2").view("f2")
    values = values[np.abs(values) < 30_000]
    for other in (np.roll(values, 1), np.roll(values, 900), np.random.default_rng(0).permutation(values)):
        pairs = np.stack([values, other])
        triples = np.stack([values, other, np.where(np.arange(len(values)) % 2, other, np.float16("nan"))])
        expected = np.where(np.isnan(triples[2]), np.quantile(pairs, q, 0), np.quantile(triples, q, 0))
        for first in range(0, len(values), 13 * rows):
            part = np.s_[..., first:first + rows]
            np.testing.assert_array_equal(st.numpy.nanquantile(triples[part], q, 0), expected[part], strict=True)
        assert_as_numpy("quantile", pairs, q, axis=0)
        assert_as_numpy("median", pairs, axis=0)


@pytest.mark.parametrize("rows", [2, 64])
def test_a_weight_is_rounded_to_float16_only_once(rows):
    assert_as_numpy("quantile", np.array([[0, 1]] * rows, "f2"), 0.25 + 2 ** -13 + 2 ** -40, axis=1)


@pytest.mark.parametrize("q", [[], [[0.5]], [0.5, "a"], [0.5, True], True, [2 ** 70], np.nan, -0.1, [0.5] * 40, np.array([0.1, 0.9], ">f8"),
                               np.array([0.9, 0.5, 0.1])[::-2], [np.float32(0.1)], (np.float64(0.1), 1), np.array(0.2), np.int32(0)])
def test_every_form_of_q(q):
    a = grid("f4")
    (found, _), (wanted, _) = (outcome(lambda m=module: m.quantile(a, q, 0)) for module in (st.numpy, np))
    assert_same(np.ascontiguousarray(found) if type(found) is np.ndarray else found,
                np.ascontiguousarray(wanted) if type(wanted) is np.ndarray else wanted, 0)


def top_k_by_definition(a, k, axis, mode):
    def best(row):
        numbers = np.flatnonzero(row == row)
        order = sorted(numbers, key=lambda i: row[i], reverse=mode == "largest")
        return np.array([*order, *np.flatnonzero(row != row)][:k], np.intp)

    a, axis = (a.ravel(), 0) if axis is None else (a, axis)
    return np.take_along_axis(a, np.apply_along_axis(best, axis, a), axis)


@pytest.mark.parametrize("function", [st.numpy.top_k, numpy_top_k.by_sorting])
@pytest.mark.parametrize("dtype", ["f8", ">f4", "f2", "u1", "i8", "?", "M8[s]", "U3"])
def test_top_k(function, dtype):
    a = grid("f8").clip(0).astype("i8").astype(dtype)
    if a.dtype.kind in "fM":
        a[::2, 1:] = "NaT" if a.dtype.kind == "M" else np.nan
    for k, axis, mode in itertools.product((0, 1, 5), (None, 0, 1, -1), ("largest", "smallest")):
        values, indices = found = function(a, k, axis=axis, mode=mode)
        assert type(found) is tuple and indices.dtype == np.intp
        np.testing.assert_array_equal(values, top_k_by_definition(a, k, axis, mode), strict=True)
        np.testing.assert_array_equal(values, np.take_along_axis(a, indices, axis))
    for k, options in ((-1, {}), (8, {}), (1, {"mode": "max"}), (1, {"axis": 3})):
        with pytest.raises(ValueError):
            function(a, k, **options)


@pytest.mark.filterwarnings("ignore::PendingDeprecationWarning")
def test_top_k_of_a_flattened_matrix():
    assert [each.tolist() for each in numpy_top_k.by_sorting(np.matrix([[1, 7], [9, 3]]), 2, axis=None)] == [[[9, 7]], [[2, 1]]]


@pytest.mark.filterwarnings("ignore:All-NaN slice")
def test_a_trial_call_leaves_the_warning_filters_as_they_were(monkeypatch):
    """Another thread may enter catch_warnings during the trial, and leave it afterward. It then restores the filters that it found."""
    before, other_thread, original = list(warnings.filters), warnings.catch_warnings(), quantile_rules.ORIGINALS["nanquantile"]

    def overlapped(a, *args, **kwargs):
        if np.isnan(a).all():
            other_thread.__enter__()
        return original(a, *args, **kwargs)

    monkeypatch.setitem(quantile_rules.ORIGINALS, "nanquantile", overlapped)
    quantile_rules.model.cache_clear()
    st.numpy.nanquantile(np.array([[np.nan, 1], [np.nan, 2]], "f4"), [0.5], 0)
    other_thread.__exit__()
    assert warnings.filters == before


@pytest.mark.skipif(not hasattr(np, "top_k"), reason="needs NumPy 2.6")
def test_the_flag_answers_top_k():
    a = grid("f4")
    a[::2, 1:] = np.nan
    inputs = [a, a.T, a.transpose(1, 2, 0)[::-1], a[0, 0], a.astype(">f4")]
    options = list(itertools.product((0, 1, 3, 99), (None, 0, -1), ("largest", "smallest")))
    values = [lambda x=x, k=k, axis=axis, mode=mode: np.top_k(x, k, axis=axis, mode=mode)[0] for x in inputs for k, axis, mode in options]
    compare("numpy.top_k", values, 0.7)
    compare("numpy.top_k", (late(np, "top_k", grid("f8").T, k, axis=axis, mode=mode) for k, axis, mode in options), 0.7)  # without ties
