# SPDX-License-Identifier: AGPL-3.0-or-later
"""Medians, spreads and sigma clipping of other libraries give the same results, types, warnings and errors under accelerate()."""
from __future__ import annotations

import functools
import gc
import itertools
import warnings
import weakref
from typing import Any

import numpy as np
import pytest
from hook_checks import AXES, arrays, compare, late

import spiraltorch as st


def test_masked_medians() -> None:
    rng = np.random.default_rng(0)
    masked = [np.ma.MaskedArray(x, np.ma.nomask if share is None else (rng.random(x.shape) < share) | (share > 0.5) & np.isnan(x))
              for x in arrays("f8", "f4", "i2", "i8") for share in (None, 0, 0.2, 0.8, 1)]
    compare("numpy.ma.median", (late(np.ma, "median", x, axis, keepdims=keeps) for x in masked for axis in AXES for keeps in (False, True)),
            0.3)


def test_masked_medians_keep_the_quirks_of_numpy() -> None:
    saturated = np.ma.MaskedArray([255, 255, 9, 255], [1, 0, 0, 1], "u1")
    hard = np.ma.MaskedArray([5.0, 1, 7, 3, 9], [1, 1, 0, 1, 0], hard_mask=True)
    filled = np.ma.MaskedArray([[1, 4], [2, 8]], fill_value=7)
    compare("numpy.ma.median", [late(np.ma, "median", saturated), late(np.ma, "median", hard), lambda: np.ma.median(filled, 0).fill_value],
            0.3)


def test_series_medians() -> None:
    pd = pytest.importorskip("pandas")
    series = [pd.Series(x.ravel()[:count]) for x in arrays("f8", "f4", "i4", "i8", "u2") for count in (100, 101)]
    finite = [each for each in series if np.isfinite(each.median())]
    # pandas keeps infinite medians, sums that overflow, empty series and other dtypes. Every other call must be accelerated.
    others = [each for each in series if not np.isfinite(each.median())]
    assert (len(finite), len(others)) == (22, 4)
    others += [pd.Series([1, 4], dtype="Int64"), pd.Series(pd.to_datetime([1, 5])), pd.Series([1.7e308] * 3), pd.Series([], dtype="f8"),
               pd.Series(np.ma.masked_equal([1.0, 2, 7], 2)), pd.Series([True, False])]
    for group, share in ((finite, 1), (others, 0)):
        compare("pandas.Series.median", (late(each, "median", skipna=skipna) for each in group for skipna in (True, False)), share)
    compare("pandas.Series.median", (late(series[0], "median", axis=axis) for axis in (0, 1, None, "index")), 0.25)


def test_series_of_quantities() -> None:
    pd, units = pytest.importorskip("pandas"), pytest.importorskip("astropy.units")
    series = pd.Series(np.arange(8.0) * units.m, copy=False)
    compare("pandas.Series.median", (late(series, "median", skipna=skipna) for skipna in (True, False)), 0)


@pytest.mark.parametrize("name", ["median", "nanmedian"])
def test_bottleneck(name: str) -> None:
    bn = pytest.importorskip("bottleneck")
    inputs = [*arrays("f8", "f4", "i4", "i8", "u2", ">f8"), np.full(4, 1.7e308), np.full(4, 3e38, "f4"), np.full(4, 2 ** 30 + 1, "i4")]
    compare(f"bottleneck.{name}", (late(bn, name, x, axis=axis) for x in inputs for axis in AXES), 0.2)


def test_bottleneck_keeps_the_medians_that_it_ends_early() -> None:
    bn = pytest.importorskip("bottleneck")
    x = np.random.default_rng(0).normal(size=(200, 300))
    holes = np.where(x > 1.5, np.nan, x)
    with st.accelerate() as handle:
        assert np.isnan(bn.median(holes, 1)).all() and not np.isnan([bn.median(x, 1), bn.nanmedian(holes, 1)]).any()
    assert (handle.calls["bottleneck.median"], handle.calls["bottleneck.nanmedian"]) == ((1, 1), (1, 0))


@pytest.mark.parametrize(("uses_bottleneck", "name"), [(False, "numpy.nanmedian"), (True, "bottleneck.nanmedian")])
def test_xarray(uses_bottleneck: bool, name: str) -> None:
    xarray = pytest.importorskip("xarray")
    pytest.importorskip(name.partition(".")[0])
    without_numbagg = {"use_numbagg": False} if "use_numbagg" in xarray.get_options() else {}
    with xarray.set_options(use_bottleneck=uses_bottleneck, **without_numbagg):
        compare(name, [lambda: xarray.DataArray(next(arrays("f8"))).median("dim_0").data], 1)


@pytest.mark.parametrize("nan_policy", ["propagate", "omit", "raise"])
def test_scipy_spreads(nan_policy: str) -> None:
    stats = pytest.importorskip("scipy.stats")
    inputs = list(itertools.product(arrays("f8", "f4", "i2", shape=(6, 2, 5)), AXES))
    options: list[dict[str, Any]] = [{}, {"scale": "normal", "keepdims": True}, {"scale": 3}]
    compare("scipy.stats.median_abs_deviation",
            (late(stats, "median_abs_deviation", x, axis, nan_policy=nan_policy, **each) for x, axis in inputs for each in options), 0.1)
    options[2:] = [{"rng": (90, 5), "interpolation": "nearest"}, {"interpolation": "lower", "keepdims": True}, {"rng": (0, 101)}]
    compare("scipy.stats.iqr", (late(stats, "iqr", x, axis, nan_policy=nan_policy, **each) for x, axis in inputs for each in options), 0.1)


def raster(dtype: str, order: Any, missing: Any) -> Any:
    x = np.random.default_rng(0).normal(size=(7, 3, 4)).astype(dtype, order=order)
    x[missing] = np.nan
    return x


@pytest.mark.parametrize("nan_policy", ["propagate", "omit"])
@pytest.mark.parametrize("name", ["iqr", "median_abs_deviation"])
def test_spreads_of_a_raster_with_empty_pixels(name: str, nan_policy: str) -> None:
    """The first pixel decides SciPy's dtype."""
    stats = pytest.importorskip("scipy.stats")
    places = np.s_[:, 0, 0], np.s_[:, 1:, 1], np.s_[2, 2, 1], np.s_[3], np.s_[:]
    inputs = [raster(*each) for each in itertools.product(("f4", "f8"), "CF", places)]
    calls = [late(stats, name, x, 0, nan_policy=nan_policy, scale=scale) for x in inputs for scale in (1.0, "normal")]
    compare(f"scipy.stats.{name}", calls, 1)
    compare(f"scipy.stats.{name}", [late(stats, name, x, (0, 2), nan_policy=nan_policy) for x in inputs], 0)


@pytest.mark.parametrize("name", ["iqr", "median_abs_deviation"])
def test_scipy_keeps_a_raster_with_infinities_and_a_single_empty_slice(name: str) -> None:
    stats = pytest.importorskip("scipy.stats")
    x = raster("f8", "C", np.s_[:, 1, 1])
    x[0, 2, 2] = np.inf
    with st.accelerate() as handle, warnings.catch_warnings(action="ignore"):
        for each in (x, x[:, 1, 1]):
            getattr(stats, name)(each, 0, nan_policy="omit")
    assert handle.calls[f"scipy.stats.{name}"] == (0, 2)


@pytest.mark.parametrize("is_specific", [False, True])
def test_every_empty_pixel_warns_if_all_warnings_are_shown(is_specific: bool) -> None:
    pytest.importorskip("scipy")
    stats, kind = pytest.importorskip("scipy.stats"), pytest.importorskip("scipy.stats._axis_nan_policy").SmallSampleWarning
    with st.accelerate() as handle, warnings.catch_warnings(record=True) as caught:
        warnings.resetwarnings()
        warnings.simplefilter("always", kind if is_specific else Warning)
        stats.iqr(raster("f8", "C", np.s_[:, 0, :3]), 0, nan_policy="omit")
    assert handle.calls["scipy.stats.iqr"] == (1, 0)
    assert [(each.category, each.filename) for each in caught] == [(kind, __file__)] * 3


def test_the_dtype_of_an_iqr_that_omits_nothing() -> None:
    stats = pytest.importorskip("scipy.stats")
    inputs = raster("f4", "C", np.s_[:0]), raster("f4", "C", np.s_[2, 2, 1])
    compare("scipy.stats.iqr", [late(stats, "iqr", x, 0, scale=3.0, nan_policy="omit", interpolation="lower") for x in inputs], 1)


@pytest.mark.parametrize("name", ["iqr", "median_abs_deviation"])
def test_a_scale_of_nan_does_not_warn_of_empty_slices(name: str) -> None:
    stats = pytest.importorskip("scipy.stats")
    compare(f"scipy.stats.{name}", [late(stats, name, np.ones((1, 3, 4)), 0, scale=np.nan, nan_policy="omit")], 0)


def test_quantities() -> None:
    units = pytest.importorskip("astropy.units")
    inputs = [x << units.km for x in arrays("f8", "f4")]
    inputs += [units.Quantity([1, 4], units.s, dtype=int), units.Magnitude(np.arange(4.0))]
    for name, q in (("median", ()), ("nanmedian", ()), ("nanpercentile", (50,))):
        finite = [x for x in inputs if not q or not np.isinf(x).any()]  # NumPy's interpolation differs
        compare(f"numpy.{name}", (late(np, name, x, *q, axis=axis) for x in finite for axis in AXES), 0.4)


@pytest.mark.parametrize("options", [{}, {"stdfunc": "mad_std", "sigma": 1.5, "maxiters": None},
                                     {"cenfunc": "mean", "sigma_lower": 1, "maxiters": 2}], ids=str)
def test_sigma_clip(options: dict[str, Any]) -> None:
    stats, units = pytest.importorskip("astropy.stats"), pytest.importorskip("astropy.units")
    plain = list(arrays("f8", ">f4", "u2", shape=(14, 2, 9)))
    inputs = [*plain, *(x << units.adu for x in plain[:2]), *(np.ma.masked_less(x, 200) for x in plain[::2]),
              np.ma.masked_invalid(plain[1]), np.ma.MaskedArray(plain[0]), np.ma.masked_all((3, 3, 3)), np.full((3, 3, 3), np.nan)]
    compare("astropy.stats.sigma_clip", (late(stats, "sigma_clip", x, axis=axis, masked=masked, return_bounds=True, **options)
                                         for x in inputs for axis in AXES for masked in (True, False)), 0.7, 1e-14)
    compare("astropy.stats.sigma_clip", (late(stats, "sigma_clipped_stats", x, axis=axis, **options) for x in plain[:2] for axis in AXES),
            0.8, 1e-14)


@pytest.mark.parametrize(("axis", "masked"), list(itertools.product((None, 0), (True, False))))
def test_sigma_clip_without_a_copy(axis: int | None, masked: bool) -> None:
    stats = pytest.importorskip("astropy.stats")

    def call(has_mask: bool) -> tuple[Any, ...]:
        x = next(arrays("f8", shape=(40, 3)))
        x = np.ma.masked_less(x, -900) if has_mask else x
        result = stats.sigma_clip(x, axis=axis, masked=masked, copy=False)
        return result, x, np.shares_memory(result, x)

    compare("astropy.stats.sigma_clip", [functools.partial(call, False), functools.partial(call, True)], 1)


@pytest.mark.parametrize("method", ["linear", "inverted_cdf", "averaged_inverted_cdf", "closest_observation", "interpolated_inverted_cdf",
                                    "hazen", "weibull", "median_unbiased", "normal_unbiased"])
def test_quantile_of_scipy(method):
    pytest.importorskip("scipy")
    stats = pytest.importorskip("scipy.stats")
    inputs = [*arrays("f8", "f4", "i2"), *map(np.asfortranarray, arrays("f8"))]
    points = [(0.3, {}), (np.float64(0.5), {"axis": 1, "keepdims": True}), ([0.0, 0.25, 0.5, 0.9, 1.0], {"axis": -1}),
              (np.float32([[0.1], [0.75]]), {"axis": 1}), ([0.2, 0.5], {"axis": None}), (1.0, {"axis": None}), ([0.5], {"axis": 2})]
    calls = (late(stats, "quantile", x, p, method=method, nan_policy=policy, **options) for x in inputs for p, options in points
             for policy in ("omit", "propagate"))
    compare("scipy.stats.quantile", calls, 0.6)


def test_quantile_of_scipy_passes_on_rare_options():
    pytest.importorskip("scipy")
    stats = pytest.importorskip("scipy.stats")
    x = list(arrays("f8", shape=(6, 3)))[1]
    cases = [(p, {}) for p in (1, 1.5, np.nan, [0.1, 0.2, 0.3], [[[0.5]]], [], np.float16(0.5))]
    cases += [(0.5, each) for each in ({"method": "harrell-davis"}, {"weights": np.ones((6, 3))}, {"axis": 2}, {"axis": (0, 1)},
                                       {"nan_policy": "raise"}, {"keepdims": 2})]
    cases += [([0.1, 0.2], {"axis": 1, "keepdims": False}), ([0.1, 0.2], {"axis": None, "keepdims": False})]
    calls = [late(stats, "quantile", x, p, **options) for p, options in cases]
    calls += [late(stats, "quantile", each, 0.5) for each in (x[:0], x > 0, np.ma.masked_invalid(x), 2.0)]
    compare("scipy.stats.quantile", calls, 0)


def test_libraries_that_have_bound_bottleneck_before() -> None:
    bn, pd, xarray = (pytest.importorskip(name) for name in ("bottleneck", "pandas", "xarray"))
    nanfunctions = pytest.importorskip("astropy.stats.nanfunctions")
    x = np.random.default_rng(0).normal(size=(20_000, 3))
    options = {"use_numbagg": False} if "use_numbagg" in xarray.get_options() else {}

    def rolling() -> object:
        with xarray.set_options(use_bottleneck=True, **options):
            return xarray.DataArray(x[:, 0]).rolling(dim_0=9).median()

    for call, name in ((pd.DataFrame(x).median, "nanmedian"), (lambda: nanfunctions.nanmedian(x, axis=0), "nanmedian"),
                       (rolling, "move_median")):
        expected = call()
        for _ in range(2):
            with st.accelerate() as handle:
                np.testing.assert_array_equal(call(), expected)
                wrapper = weakref.ref(getattr(bn, name))
            assert handle.calls[f"bottleneck.{name}"] == (1, 0)
            gc.collect()
            assert wrapper() is None  # no library has kept it
