# SPDX-License-Identifier: AGPL-3.0-or-later
"""Medians, quantiles and trimmed means against NumPy's, and against the definitions where NumPy's versions differ."""
import array
import fractions
import math

import numpy
import pytest
from order_reference import random_view, same_bits

import spiraltorch as st

METHODS = ["linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "averaged_inverted_cdf", "closest_observation",
           "interpolated_inverted_cdf", "hazen", "weibull", "median_unbiased", "normal_unbiased"]
ELEMENTS = {"lower", "higher", "nearest", "inverted_cdf", "closest_observation"}


@pytest.mark.parametrize("method", METHODS)
def test_quantiles_are_numpys_to_the_bit(method):
    random = numpy.random.default_rng(1)
    for _ in range(120):
        shape = tuple(int(n) for n in random.integers(1, 9, size=int(random.integers(1, 4))))
        x = random.normal(size=shape)
        axis = int(random.integers(-x.ndim, x.ndim)) if random.random() < 0.8 else None
        q = random.random(size=int(random.integers(1, 12)))
        keepdim = bool(random.integers(2))
        expected = numpy.quantile(x, q, axis=axis, method=method, keepdims=keepdim)
        found = st.quantile(x, q, axis, method=method, keepdim=keepdim)
        assert same_bits(found, expected), (shape, axis, q)
        assert same_bits(st.quantile(x, float(q[0]), axis, method=method), numpy.quantile(x, float(q[0]), axis=axis, method=method))


@pytest.mark.parametrize("method", sorted(set(METHODS) - {"closest_observation"}))
def test_quantiles_at_places_that_are_ranks(method):
    for n in range(1, 14):
        x = numpy.random.default_rng(n).permutation(n).astype("float64")
        q = numpy.array([i / m for m in range(1, 9) for i in range(m + 1)])
        assert same_bits(st.quantile(x, q, 0, method=method), numpy.quantile(x, q, axis=0, method=method)), n


def test_the_closest_observation():
    """Hyndman and Fan's third: half-way between two ranks, from 1, the even one."""
    for n in range(1, 14):
        x = numpy.arange(1.0, n + 1)
        for m in range(1, 9):
            for i in range(m + 1):
                place = n * fractions.Fraction(i, m)
                rank = math.floor(place + fractions.Fraction(1, 2))
                if place + fractions.Fraction(1, 2) == rank and rank % 2 == 1:
                    rank -= 1
                exact = float(n) * (i / m)  # rounding may leave the half-way point
                if exact == float(place):
                    assert st.quantile(x, i / m, 0, method="closest_observation") == min(max(rank, 1), n), (n, i, m)


@pytest.mark.parametrize("dtype", ["float16", "float32", "int8", "uint16", "int32", "uint64"])
@pytest.mark.parametrize("method", METHODS)
def test_dtypes(method, dtype):
    random = numpy.random.default_rng(2)
    x = (random.normal(size=(5, 8)) * 20).astype(dtype) if dtype[0] == "f" else random.integers(0, 100, size=(5, 8), dtype=dtype)
    wide = numpy.quantile(x.astype("float64"), [0.1, 0.3, 0.77], axis=1, method=method)
    found = st.quantile(x, [0.1, 0.3, 0.77], 1, method=method)
    if dtype[0] == "f" or method in ELEMENTS:
        assert found.dtype == x.dtype
        assert numpy.allclose(found.astype("float64"), wide, rtol=1e-6, atol=0.1 if dtype == "float16" else 1e-5)
    else:
        assert same_bits(found, wide)


def test_wide_integers_do_not_wrap():
    assert st.quantile(numpy.array([-128, 127], "int8"), 0.5) == -0.5
    assert st.quantile(numpy.array([-2**63, 2**63 - 1], "int64"), 0.5) == -0.5
    assert st.quantile(numpy.array([0, 2**64 - 1], "uint64"), 0.25) == 2.0**62


    assert st.quantile(numpy.array([2**53 + 1, 2**53 + 3]), 0.5) == 2**53 + 2
    assert st.quantile(numpy.array([2**64 - 2**12 - 1, 2**64 - 2**12 + 1], "uint64"), 0.5) == 2.0**64 - 2**12


@pytest.mark.parametrize("dtype", ["int64", "uint64"])
def test_wide_integers_are_rounded_once(dtype):
    random = numpy.random.default_rng(6)
    limits = numpy.iinfo(dtype)
    for _ in range(300):
        a = int(random.integers(limits.min, limits.max, dtype=dtype, endpoint=True))
        b = min(a + int(random.integers(0, 2**int(random.integers(1, 63)))), int(limits.max))
        way = int(random.integers(1, 8)) / 8
        exact = a + (b - a) * fractions.Fraction(way)
        assert st.quantile(numpy.array([b, a], dtype), way) == float(exact), (a, b, way)


@pytest.mark.parametrize("dtype", ["float16", "float32", "float64"])
def test_floats_are_rounded_once(dtype):
    """Neither b - a nor its half need be a number of the dtype."""
    most = float(numpy.finfo(dtype).max)
    for pair in ([-0.75 * most, 0.75 * most], [-most, 20], [-most, most], [most, most], [0.5 * most, most]):
        x = numpy.array(pair, dtype)
        a, b = (fractions.Fraction(float(item)) for item in x)
        for q in (0.25, 0.5, 0.75):
            exact = a + (b - a) * fractions.Fraction(q)
            for method in ("linear", "midpoint"):
                right = exact if method == "linear" else (a + b) / 2
                assert st.quantile(x, q, method=method) == numpy.array(float(right)).astype(dtype), (pair, q, method)
    half = numpy.array([-2047, 2048], "float16")
    assert st.median(half, method="linear") == 0.5 and st.median(-half, method="linear") == -0.5


def test_half_way_between_both_infinities_is_no_number():
    inf = math.inf
    for dtype in ("float16", "float32", "float64"):
        assert math.isnan(st.median(numpy.array([-inf, inf], dtype), method="linear"))
        assert math.isnan(st.quantile(numpy.array([inf, -inf], dtype), 0.3, method="midpoint"))
        assert st.quantile(numpy.array([-inf, 7], dtype), 0.75, method="averaged_inverted_cdf") == 7


def test_infinities_make_no_other_nan():
    inf = math.inf
    x = numpy.array([-inf, -inf, 1, 2, inf, inf])
    for q, expected in ((0, -inf), (0.1, -inf), (0.3, -inf), (0.4, 1), (0.5, 1.5), (0.6, 2), (0.61, inf), (1, inf)):
        assert st.quantile(x, q) == expected
    assert st.quantile(numpy.array([-inf, inf]), 0.25) == -inf


@pytest.mark.parametrize("method", ["linear", "lower", "hazen"])
def test_nan(method):
    random = numpy.random.default_rng(3)
    for _ in range(60):
        x = random_view(random, "float64", 2, most=9)
        if not x.size:
            continue
        x = numpy.where(numpy.isinf(x), 1.5, x)
        with numpy.errstate(all="ignore"):
            assert numpy.array_equal(st.quantile(x, [0.3, 0.8], 1, method=method), numpy.quantile(x, [0.3, 0.8], axis=1, method=method), equal_nan=True)
            for row, found in zip(x, st.quantile(x, 0.4, 1, method=method, nan="omit")):
                numbers = row[~numpy.isnan(row)]
                expected = numpy.quantile(numbers, 0.4, method=method) if len(numbers) else math.nan
                assert numpy.array_equal(found, expected, equal_nan=True)
    with pytest.raises(st.Error, match="ST_E_NAN"):
        st.quantile(numpy.array([1, math.nan]), 0.5, nan="error")


@pytest.mark.parametrize("dtype", ["float16", "float32", "float64"])
@pytest.mark.parametrize("cols", [5, 60, 700, 20000])
def test_many_quantiles_of_rows_with_and_without_nan(cols, dtype):
    """In any order and with repeats, over rows that lie side by side or not: what each gives alone."""
    random = numpy.random.default_rng(cols)
    x = random.normal(size=(6, cols)).astype(dtype)
    x[1, ::3] = x[2] = math.nan
    x[3, 0] = -math.nan
    q = numpy.concatenate([random.permutation(101) / 100, [0.5, 0.5]])
    for view, axis in ((x, 1), (x.T, 0), (x[:, ::-1], 1), (numpy.asfortranarray(x), 1)):
        for method in ("linear", "higher", "closest_observation"):
            found = st.quantile(view, q, axis, method=method, nan="omit")
            whole = st.quantile(view, q, axis, method=method)
            for row in range(6):
                numbers = x[row][~numpy.isnan(x[row])]
                for i in (0, 17, 101, 102):
                    alone = st.quantile(numbers, q[i], method=method) if len(numbers) else math.nan
                    assert numpy.array_equal(found[i, row], alone, equal_nan=True), (row, i, method)
                    assert numpy.array_equal(whole[i, row], alone if len(numbers) == cols else math.nan, equal_nan=True)


def test_the_first_row_with_nan_is_named():
    x = numpy.zeros((3, 50, 4))
    x[1, 7, 2] = x[2, 0, 0] = math.nan
    for call in (lambda: st.quantile(x, [0.1, 0.5, 0.9], 1, nan="error"), lambda: st.trimmed_mean(x, 0.1, 1, nan="error")):
        with pytest.raises(st.Error, match="row 6, column 7"):
            call()


def test_medians():
    x = numpy.array([[4, 1, 3, 2], [9, 7, 8, 6]], dtype="float32")
    assert st.median(x, 1).tolist() == [2.5, 7.5] and st.median(x, 0).tolist() == [6.5, 4, 5.5, 4] and st.median(x) == 5
    assert st.median(x, 1, method="higher").tolist() == [3, 8] and st.median(x, keepdim=True).shape == (1, 1)
    for n in range(1, 30):
        row = numpy.random.default_rng(n).normal(size=n)
        assert st.median(row) == numpy.quantile(row, 0.5) and st.median(row, method="lower") == numpy.sort(row)[(n - 1) // 2]
    assert st.median(array.array("q", [2**62 + 1, 2**62 + 3, 2**62 + 2]), method="lower") == 2**62 + 2


@pytest.mark.parametrize("dtype, most", [("float64", 1e-12), ("float32", 1e-6), ("int16", 1e-12)])
def test_trimmed_means(dtype, most):
    random = numpy.random.default_rng(4)
    for _ in range(60):
        x = (random.normal(size=(3, int(random.integers(1, 40)), 2)) * 50).astype(dtype)
        cut = float(random.random() * 0.49)
        count = int(cut * x.shape[1])
        expected = numpy.sort(x, axis=1)[:, count:x.shape[1] - count].astype("float64").mean(axis=1)
        found = st.trimmed_mean(x, cut, 1)
        assert numpy.allclose(found, expected, rtol=most, atol=most)
        assert found.dtype == ("float64" if dtype == "int16" else dtype)
    assert st.trimmed_mean(numpy.array([1e16, 1, -1e16, 1]), 0) == 0.5
    assert st.trimmed_mean(numpy.array([1.5e308, 1.5e308]), 0) == 1.5e308 and st.trimmed_mean(numpy.array([1, math.inf]), 0) == math.inf
    assert st.trimmed_mean(numpy.array([1, math.nan, 3]), 0, nan="omit") == 2 and math.isnan(st.trimmed_mean(numpy.array([1, math.nan]), 0))
    assert st.trimmed_mean(x, 0.1, keepdim=True).shape == (1, 1, 1)


@pytest.mark.parametrize("cols", [9, 60, 5000])
def test_trimmed_means_of_rows_with_nan(cols):
    random = numpy.random.default_rng(cols)
    x = random.normal(size=(7, cols))
    x[random.random(size=x.shape) < 0.2] = math.nan
    x[3] = x[:, 0] = math.nan
    x[4] = 1.5
    found, whole = st.trimmed_mean(x, 0.2, 1, nan="omit"), st.trimmed_mean(x, 0.2, 1)
    for row, mean in zip(x, found):
        numbers = numpy.sort(row[~numpy.isnan(row)])
        cut = int(0.2 * len(numbers))
        assert len(numbers) == 0 and math.isnan(mean) or abs(mean - numbers[cut:len(numbers) - cut].mean()) < 1e-14
    assert whole[4] == 1.5 and numpy.isnan(numpy.delete(whole, 4)).all()


def test_many_rows_and_one_long_row_take_the_same_ways():
    x = numpy.random.default_rng(5).normal(size=(3, 2**23)).astype("float32")
    assert same_bits(st.trimmed_mean(x, 0.25, 1), numpy.array([st.trimmed_mean(row, 0.25) for row in x]))


def test_q_of_every_kind():
    x = numpy.array([1.0, 2.0, 4.0])
    for q in ([0, 0.5], (0.0, 0.5), numpy.array([0, 0.5], "float32"), array.array("d", [0, 0.5]), memoryview(array.array("d", [0, 0.5]))):
        assert st.quantile(x, q).tolist() == [1, 2]
    for q in (0.5, numpy.float32(0.5), numpy.array(0.5), fractions.Fraction(1, 2)):
        assert st.quantile(x, q) == 2
    for q in ("0.5", ["0.5"], numpy.array("0.5"), numpy.array(["0.5"]), b"\1", bytearray(1), None):
        with pytest.raises(TypeError, match="^q: expected a number, got"):
            st.quantile(x, q)


def test_q_as_a_tensor():
    torch = pytest.importorskip("torch", reason="torch is not installed")
    x = torch.tensor([1.0, 2.0, 4.0])
    assert st.quantile(x, torch.tensor([0.0, 0.5])).tolist() == [1, 2] and st.quantile(x, torch.tensor(0.5)) == 2
    with pytest.raises(ValueError, match=r"x: requires a gradient.*x\.detach\(\)") as caught:
        st.median(x.requires_grad_())
    assert "topk" not in str(caught.value)


def test_refused():
    x = numpy.arange(6.0).reshape(2, 3)
    for call, error, match in (
            (lambda: st.quantile(x, 1.5), ValueError, "q: "), (lambda: st.quantile(x, -0.1), ValueError, "q: "),
            (lambda: st.quantile(x, math.nan), ValueError, "q: "), (lambda: st.quantile(x, "a"), (TypeError, ValueError), None),
            (lambda: st.quantile(x, [[0.5]]), TypeError, "q: "), (lambda: st.quantile(x, 0.5, method="mean"), ValueError, "method: 'mean'"),
            (lambda: st.quantile(x, 0.5, 2), ValueError, "dim: 2"), (lambda: st.quantile(x[:0], 0.5, 0), ValueError, "x: has no elements"),
            (lambda: st.quantile(x, 0.5, nan="last"), ValueError, "nan: 'last'"), (lambda: st.trimmed_mean(x, 0.5), ValueError, "proportiontocut"),
            (lambda: st.trimmed_mean(x, -0.1), ValueError, "proportiontocut"),
            (lambda: st.trimmed_mean(x, "0.1"), TypeError, "proportiontocut: expected a number"), (lambda: st.quantile({1, 2}, 0.5), TypeError, "x: ")):
        with pytest.raises(error, match=match):
            call()
    assert st.quantile(x[:, :0], 0.5, 0).shape == (0,) and st.quantile(x, [], 1).shape == (0, 2)
