# SPDX-License-Identifier: AGPL-3.0-or-later
"""mad, iqr and sigma_clip against their definitions, SciPy and astropy."""
from __future__ import annotations

import pickle
import subprocess
import sys
import warnings
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import numpy as np
import pytest
from peak_memory import needs_memory_use, peak_growth

import spiraltorch as st
from spiraltorch import _engine

AXES = (None, 0, 1, -1, (0, 2), (2, 1))


@pytest.fixture(autouse=True)
def without_warnings() -> Iterator[None]:
    with warnings.catch_warnings():
        warnings.simplefilter("error", RuntimeWarning)
        yield


def sample(dtype: str = "f8", shape: tuple[int, ...] = (12, 5, 31), nan_share: float = 0) -> Any:
    rng = np.random.default_rng(2)
    x = (rng.standard_t(2, shape) * 100 + 5000).clip(0, 30_000).astype(dtype)
    if nan_share:
        x[rng.random(shape) < nan_share] = np.nan
    return x


@pytest.mark.parametrize("axis", AXES, ids=str)
@pytest.mark.parametrize("dtype", ["f8", "f4", ">f4", "u2", "i8"])
def test_spreads_follow_their_definitions(dtype: str, axis: Any) -> None:
    x = sample(dtype)
    expected = np.median(abs(x - np.median(x, axis, keepdims=True)), axis, keepdims=True)
    found = st.mad(x, axis=axis, keepdims=True)
    assert found.dtype == ("f4" if "f4" in dtype else "f8") and np.array_equal(found, expected)
    lower, upper = np.quantile(x.astype("f8"), (0.1, 0.8), axis, method="hazen")
    found = st.iqr(x, axis, q=(0.8, 0.1), method="hazen", scale=2)
    assert found.shape == lower.shape and np.allclose(found, (upper - lower) / 2, 0, 1e-3 if "f4" in dtype else 1e-10)


@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_spreads_equal_those_of_scipy(nan: Any) -> None:
    stats = pytest.importorskip("scipy.stats")
    x = sample(shape=(20, 6), nan_share=0.03)
    for axis in (None, 0, 1):
        np.testing.assert_array_equal(st.mad(x, axis, scale="normal", nan=nan), stats.median_abs_deviation(x, axis, scale="normal",
                                                                                                           nan_policy=nan))
        np.testing.assert_allclose(st.iqr(x, axis, scale="normal", nan=nan), stats.iqr(x, axis, scale="normal", nan_policy=nan), 1e-12)


def test_extreme_values() -> None:
    assert st.mad(np.array([1.5e308, 1.6e308, 1.7e308])) == pytest.approx(1e307)
    assert st.mad(np.array([1, 2, 4, np.inf, -np.inf])) == 2
    assert np.isnan([st.mad(np.array([1, np.inf, np.inf]), nan=nan) for nan in ("propagate", "omit", "error")]).all()
    assert st.iqr(np.array([-128, 127], "i1"), q=(0, 1), method="lower") == 255
    assert st.iqr(np.array([2 ** 62 + 1, 2 ** 62 + 4]), q=(0, 1), method="lower") == 3
    assert st.iqr(np.array([0] * 5 + [2 ** 60, 2 ** 60 + 1]), q=(0.85, 1), method="lower") == 1
    assert st.iqr(np.array([1, 2] + [2 ** 62] * 7), q=(0, 0.125)) == st.iqr(np.array([0] * 7 + [2 ** 62, 2 ** 62 + 1]), q=(0.875, 1)) == 1
    assert st.iqr(np.array([0, 2 ** 62, 2 ** 62 + 8]), q=(0.375, 1), method="averaged_inverted_cdf") == 8
    assert st.iqr(np.array([3, 32, 2 ** 62 + 7, 2 ** 62 + 32]), q=(0.625, 1), method="hazen") == 25
    for dtype in "i8", "u8":
        assert st.iqr(np.iinfo(dtype).max - np.arange(5, dtype=dtype)) == st.iqr(np.iinfo(dtype).min + np.arange(5, dtype=dtype)) == 2
    assert (st.mad(np.array(5.0)), st.iqr([7]), st.mad(np.empty((0, 3)), 1).shape) == (0, 0, (0,))


@pytest.mark.parametrize(("dtype", "offset"), [("i8", 2 ** 52), ("i8", 2 ** 62), ("i8", -2 ** 63), ("u8", 2 ** 64 - 2000)])
def test_the_spread_of_large_integers_does_not_depend_on_their_offset(dtype: str, offset: int) -> None:
    small = np.array([[0, 1, 3, 6, 20, 999], [5, 5, 5, 6, 9, 8]], dtype)
    large = small + np.array(offset, dtype)
    assert (st.mad(large, 1).tolist(), st.iqr(large, 1).tolist()) == ([4, 0.5], [15, 2.5])
    for axis in (None, 0):
        np.testing.assert_array_equal([st.mad(large, axis), st.iqr(large, axis)], [st.mad(small, axis), st.iqr(small, axis)])


@pytest.mark.parametrize(("function", "expected"), [(st.mad, 1), (st.iqr, 1.5)])
def test_masked_elements_are_omitted_and_nan_is_not(function: Callable[..., Any], expected: float) -> None:
    x = np.ma.masked_equal([[1, 2, 4, 99], [1, np.nan, 4, 99], [99, 99, 99, 99]], 99)
    np.testing.assert_equal(function(x, 1).tolist(), [expected, np.nan, None])
    assert function(x, 1, nan="omit").tolist() == [expected, 1.5, None] and function(x[0], nan="error") == expected
    with pytest.raises(ValueError, match="NaN"):
        function(x, nan="error")


@pytest.mark.parametrize("dtype", ["i8", "u8"])
def test_trimmed_means_of_large_integers_are_rounded_once(dtype: str) -> None:
    x = np.random.default_rng(3).integers(np.iinfo(dtype).min, np.iinfo(dtype).max, (20, 2500), dtype)
    assert st.trimmed_mean(x, 0.1, 1).tolist() == [sum(sorted(row)[250:-250]) / 2000 for row in x.tolist()]
    assert st.trimmed_mean(np.array([2 ** 62 + 3, -2 ** 62]), 0) == 1.5


@needs_memory_use
def test_bytes_are_not_copied() -> None:
    size = 1 << 25
    setup = ("import numpy, spiraltorch as st; st.set_num_threads(2)\n"
             f"x = numpy.tile(numpy.arange(256, dtype='u1'), {size} // 256); st.mad(x[:9]), st.sigma_clip(x[:9])")
    assert peak_growth(setup, "assert st.mad(x) == st.mad(x.reshape(64, -1, 256), 2).max() == 64") < size / 2
    assert peak_growth(setup, "assert not st.sigma_clip(x).mask.any()") < 1.5 * size


def test_times() -> None:
    times = np.datetime64("2026-01-01T00:00:00") + np.array([0, 10, 20, 30, 4000])
    assert (st.mad(times), st.iqr(times)) == (np.timedelta64(10, "s"), np.timedelta64(20, "s"))
    mask, lower, upper = st.sigma_clip(times, 2, stdfunc="mad_std")
    assert mask.tolist() == [False] * 4 + [True] and (lower, upper) == (times[0] - 15, times[0] + 45)


def test_bounds_beyond_the_range_of_times() -> None:
    times = np.array(["1900", "2000", "2100", "2200"], "M8[ns]")  # which ends in 2262; the deviation is 112 years
    mask, lower, upper = st.sigma_clip(times)
    assert not mask.any() and lower.astype("M8[Y]") == np.datetime64("1714") and np.isnat(upper)
    assert all(np.isnat(st.sigma_clip(times, sigma)[1:]).all() for sigma in (4, 8, 1e9))


def test_bounds_of_bfloat16_are_not_rounded() -> None:
    _, lower, upper = st.sigma_clip(st.tensor([1000, 1004], dtype=st.bfloat16), 1.25)  # bfloat16 has only multiples of 4 here
    assert (lower.dtype, lower.item(), upper.item()) == (st.float64, 999.5, 1004.5)


def test_sigma_clip_of_known_values() -> None:
    x = np.array([1000, 2, 4, 4, np.inf, 4, 5, 5, 7, 9])  # without the outlier, the mean is 5 and the deviation 2
    found = st.sigma_clip(x, sigma_upper=2, cenfunc="mean", maxiters=None)
    assert (np.flatnonzero(found.mask).tolist(), found.lower, found.upper) == ([0, 4], -1, 9)
    assert st.sigma_clip(np.ma.masked_greater(x, 9), cenfunc="mean")[1:] == (-1, 11)
    assert type(pickle.loads(pickle.dumps(found))) is st.Clipped
    mask, lower, _ = st.sigma_clip(np.empty((2, 0)), dim=1, keepdim=True)
    assert mask.shape == (2, 0) and lower.shape == (2, 1) and np.isnan(lower).all()
    assert st.sigma_clip(np.empty((0, 2)), dim=1).lower.shape == (0,) and not st.sigma_clip(np.array(1.0)).mask


@pytest.mark.filterwarnings("ignore:Input data contains invalid values")
@pytest.mark.parametrize("axis", AXES, ids=str)
@pytest.mark.parametrize("cenfunc", ["median", "mean"])
@pytest.mark.parametrize("stdfunc", ["std", "mad_std"])
def test_sigma_clip_equals_that_of_astropy(axis: Any, cenfunc: Any, stdfunc: Any) -> None:
    stats = pytest.importorskip("astropy.stats")
    for x in (sample(nan_share=0.1), sample("u2")[::-1, :, ::2], np.asfortranarray(sample())):
        options: dict[str, Any] = {"sigma_lower": 1.7, "maxiters": 4, "cenfunc": cenfunc, "stdfunc": stdfunc, "axis": axis}
        expected, *bounds = stats.sigma_clip(x, 2.3, return_bounds=True, **options)
        found = st.sigma_clip(x, 2.3, **options)
        assert np.array_equal(found.mask, expected.mask) and 0.02 < found.mask.mean() < 0.6
        np.testing.assert_allclose(found[1:], bounds, 1e-12)


@pytest.mark.parametrize(("function", "options", "error"), [
    (st.mad, {"scale": "robust"}, ValueError), (st.mad, {"scale": 0}, ValueError), (st.mad, {"scale": None}, TypeError),
    (st.mad, {"nan": "raise"}, ValueError), (st.mad, {"dim": 2}, ValueError), (st.iqr, {"q": (25, 75)}, ValueError),
    (st.iqr, {"q": 0.5}, ValueError), (st.iqr, {"method": "cubic"}, ValueError), (st.iqr, {"keepdims": True, "keepdim": True}, TypeError),
    (st.sigma_clip, {"sigma": -1}, ValueError), (st.sigma_clip, {"sigma_upper": "3"}, TypeError),
    (st.sigma_clip, {"maxiters": 0}, ValueError), (st.sigma_clip, {"maxiters": 1.5}, TypeError),
    (st.sigma_clip, {"cenfunc": np.median}, ValueError), (st.sigma_clip, {"stdfunc": "mad"}, ValueError)])
def test_errors_name_the_argument(function: Callable[..., Any], options: dict[str, Any], error: type[Exception]) -> None:
    with pytest.raises(error, match=f"^{next(iter(options))}:"):
        function(np.arange(5.0), **options)


def test_the_names_exist_without_numpy() -> None:
    code = "import sys; from spiraltorch import Clipped, iqr, mad, sigma_clip; assert 'numpy' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True, timeout=900)


@pytest.mark.parametrize("length", [200, 3000])
@pytest.mark.parametrize("stdfunc", ["std", "mad_std"])
def test_equal_elements_are_never_clipped(length: int, stdfunc: Any) -> None:
    x = np.full((3, length), 0.1)
    x[:, 0] = np.nan
    found = st.sigma_clip(x, 0.9, dim=1, cenfunc="mean", stdfunc=stdfunc)
    assert found.mask.sum() == 3
    assert found.lower.tolist() == found.upper.tolist() == [0.1] * 3


@pytest.mark.parametrize("repeats", [1, 400])
def test_a_bound_that_is_nan_ends_the_iterations(repeats: int) -> None:
    x = np.tile([1.0, 1, 1, 5, 1, 0], repeats)  # the spread is 0, and the mean 1.5
    mask, lower, upper = st.sigma_clip(x, sigma_lower=np.inf, cenfunc="mean", stdfunc="mad_std")
    assert np.isnan(lower) and upper == 1.5 and np.array_equal(mask, x == 5)


def test_spreads_of_times_that_span_decades_are_exact():
    times = np.array([0, *(2**60 + 1999 * np.arange(4))]).astype("M8[ns]")
    assert st.mad(times) == np.timedelta64(1999, "ns") and st.iqr(times) == np.timedelta64(3998, "ns")
    with_nat = np.append(times, np.datetime64("NaT", "ns"))
    assert st.mad(with_nat, by=np.zeros(6, int), nan="omit").values[0] == np.timedelta64(1999, "ns")
    assert np.isnat(st.iqr(with_nat, by=np.zeros(6, int)).values[0])


@pytest.mark.parametrize(("spread", "steps"), [(st.mad, 1), (st.iqr, 2)])
@pytest.mark.parametrize("step", [1, 1999])
def test_spreads_of_such_times_are_exact_with_missing_ones(spread, steps, step):
    times = np.array([0, *(2**60 + step * np.arange(5))]).astype("M8[ns]")
    rows = np.stack([times[[0, 1, 2, 3, 4, 4]], times, times])
    is_missing = np.array([[0, 0, 0, 0, 0, 1], [1] * 6, [0, 1, 0, 0, 0, 0]], bool)
    with_nat, expected = np.where(is_missing, np.datetime64("NaT"), rows), [steps * step, None, steps * step]
    assert spread(with_nat, 1, nan="omit").tolist() == spread(np.ma.MaskedArray(rows, is_missing), 1).tolist() == expected
    assert spread(with_nat.T, 0, keepdim=True, nan="omit").tolist() == [expected]
    assert spread(np.stack([with_nat[0], times]), 1).tolist() == [None, spread(times).item()]
    assert np.isnat(spread(np.ma.MaskedArray(with_nat[0], [0, 1, 0, 0, 0, 0])))
    with pytest.raises(st.Error, match="row 0, column 5 is NaN"):
        spread(with_nat, 1, nan="error")


@pytest.mark.parametrize("dtype", ["f8", "f4", "f2", "i8", "u1"])
@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_trimmed_means_of_short_rows_have_the_bits_of_groups(dtype: str, nan: str) -> None:
    """Rows take a SIMD lane each, and groups a selection."""
    rng = np.random.default_rng(4)
    for cols in range(1, 18):
        x = (rng.integers(0, 3 * cols, (67, cols)) * (1e12 if dtype == "i8" else 1.1)).astype(dtype)
        if x.dtype.kind == "f":
            x *= rng.choice([1, 1, 1, 1, 1, -1, -1, 1e-3, 1e-3, np.nan], x.shape).astype(dtype)
            x[65, 0] = np.inf if cols % 2 else 1  # from here on, rows take a selection too
        for proportion in 0, 0.2, 0.45:
            expected = st.trimmed_mean(x.ravel(), proportion, by=np.arange(x.size) // cols, nan=nan)[1].tobytes()
            assert st.trimmed_mean(x, proportion, 1, nan=nan).tobytes() == expected
            assert st.trimmed_mean(x.T.copy(), proportion, 0, nan=nan).tobytes() == expected


@pytest.mark.parametrize("length", [63, 64, 1001, 1024])
@pytest.mark.parametrize("stdfunc", ["std", "mad_std"])
def test_a_lone_row_is_clipped_with_the_bits_of_a_batch(length: int, stdfunc: Any) -> None:
    x = np.random.default_rng(length).standard_t(3, (5, length))
    x[1, ::7], x[2, 3], x[3], x[4] = np.nan, np.inf, np.nan, -0.0
    batch = st.sigma_clip(x, dim=1, stdfunc=stdfunc)
    for rows in [0], [1], [2], [3], [4], [3, 0], [1, 2]:
        call = partial(st.sigma_clip, x[rows], dim=1, stdfunc=stdfunc)
        assert ("robust/clipped_alone" in _engine.trace(call)["paths"]) == (length >= 64)
        assert [part.tobytes() for part in call()] == [part[rows].tobytes() for part in batch]
