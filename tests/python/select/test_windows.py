# SPDX-License-Identifier: AGPL-3.0-or-later
"""Time windows, groups, expanding and listed windows, rolling_rank and rolling_mad. test_moving.c covers the kernels."""
import array
import datetime
import itertools
import statistics
import subprocess
import sys
from fractions import Fraction

import numpy as np
import pytest
from numpy.testing import assert_allclose, assert_array_equal

import spiraltorch as st

RANDOM = np.random.default_rng(0)
ROWS = 600
X = np.where(RANDOM.random(ROWS) < 0.1, np.nan, RANDOM.standard_normal(ROWS).round(1))
SECONDS = RANDOM.integers(0, 5, ROWS).cumsum()  # with ties
TIED = np.datetime64("2026-03-28T23:50", "s") + SECONDS
DISTINCT = (TIED + np.arange(ROWS)).astype("M8[ns]")
KEYS = RANDOM.integers(0, 4, ROWS)
CLOSED = ["right", "left", "both", "neither"]


@pytest.fixture(name="pd")
def pandas_module():
    return pytest.importorskip("pandas", reason="pandas is not installed")


def in_window(own, length, center, closed):
    """Select the rows of SECONDS in a window, in exact arithmetic."""
    length = Fraction(length)
    distance = (SECONDS - SECONDS[own]) * 2 * length.denominator
    low, high = (-length.numerator, length.numerator) if center else (-2 * length.numerator, 0)
    above = distance >= low if closed in ("left", "both") else distance > low
    below = distance <= high if closed in ("right", "both") else distance < high
    return above & below & (center | (np.arange(ROWS) <= own))


# ---- Windows ----

@pytest.mark.parametrize(("closed", "center"), list(itertools.product(CLOSED, [False, True])))
def test_time_windows_have_the_bits_of_quantile(closed, center):
    x = X.astype("f4")
    for window, length in [("8s", 8), ("7s", 7), ("8500ms", "8.5"), ("7.5s", "7.5"), ("1ms", "0.001"), ("10min", 600)]:
        found = st.rolling_quantile(x, [0.5, 0.9], window, times=TIED, by=KEYS, closed=closed, center=center, method="hazen")
        for own in range(0, ROWS, 7):
            values = x[in_window(own, length, center, closed) & (KEYS[own] == KEYS)]
            wanted = st.quantile(np.append(values, np.float32("nan")), [0.5, 0.9], nan="omit", method="hazen")
            assert found[:, own].tobytes() == wanted.tobytes()


@pytest.mark.parametrize(("closed", "center"), list(itertools.product(CLOSED, [False, True])))
def test_pandas_agrees_on_windows(pd, closed, center):
    series = pd.Series(X, TIED.astype("M8[ns]"))
    for window, min_periods in [("20s", None), ("5min", 30), (6, None), (7, 2)]:
        rolling = series.rolling(window, min_periods=min_periods, center=center, closed=closed)
        times = series.index if isinstance(window, str) else None
        options = {"times": times, "min_periods": min_periods, "center": center, "closed": closed}
        assert_allclose(st.rolling_median(series, window, **options), rolling.median(), atol=1e-14)
        assert_allclose(st.rolling_quantile(series, 0.3, window, **options), rolling.quantile(0.3), atol=1e-14)


@pytest.mark.parametrize("window", [5, "1min", "expanding"])
def test_pandas_agrees_on_groups(pd, window):
    table = pd.DataFrame({"x": X, "y": X[::-1], "key": np.array(list("abcd"))[KEYS]}, DISTINCT)
    groups = table.groupby("key")[["x", "y"]]
    rolling = groups.expanding() if window == "expanding" else groups.rolling(window)
    options = {"dim": 0, "by": table["key"], "times": table.index if window == "1min" else None}
    assert_allclose(st.rolling_median(table[["x", "y"]], window, **options), rolling.median().droplevel(0).sort_index(), atol=1e-14)
    assert_array_equal(st.rolling_rank(table[["x", "y"]], window, **options), rolling.rank().droplevel(0).sort_index())


def test_times_need_to_be_sorted_only_within_groups():
    x, times, by = np.array([1.0, 10, 3, 20, 5]), np.array([5, 0, 6, 1, 9]), ["a", None, "a", None, "a"]
    assert st.rolling_median(x, 2, times=times, by=by).tolist() == [1, 10, 2, 15, 5]
    with pytest.raises(ValueError, match=r"times\[1\] is earlier than times\[0\]; sort"):
        st.rolling_median(x, 2, times=times)
    with pytest.raises(ValueError, match=r"times\[3\] is earlier than times\[1\] in the same group"):
        st.rolling_median(x, 2, times=[5, 1, 6, 0, 2], by=by)


def test_several_key_columns():
    assert_array_equal(st.rolling_median(X, 4, by=[KEYS // 2, KEYS % 2]), st.rolling_median(X, 4, by=KEYS))


def test_expanding_windows():
    x = np.array([5, 1, 4, 9])
    assert st.rolling_median(x, "expanding").tolist() == [5, 3, 4, 4.5]
    assert_array_equal(st.rolling_median(x, "expanding", closed="left", min_count=2), [np.nan, np.nan, 3, 4])
    assert st.rolling_rank(x, "expanding").tolist() == [1, 1, 2, 4]
    assert st.rolling_mad(x, "expanding").tolist() == [0, 2, 1, 2]
    for offset in (np.int64(2 ** 62), np.int64(-2 ** 63), np.uint64(2 ** 64 - 99)):
        large = offset + np.array([0, 10, 30, 31], offset.dtype)
        assert st.rolling_mad(large, 3)[2:].tolist() == st.rolling_mad(large.tolist(), 3, by=[0] * 4)[2:].tolist() == [10, 1]
        assert st.rolling_mad(large.astype(large.dtype.newbyteorder()), 3)[2:].tolist() == [10, 1]
    assert st.rolling_mad(np.add.outer([0, 10, 30, 31], [0, 2 ** 62, -2 ** 62]), 3, dim=0)[2:].tolist() == [[10] * 3, [1] * 3]
    assert st.rolling_mad(st.tensor([0, 10, 30, 31]) + 2 ** 62, 3)[2:].tolist() == [10, 1]


def test_listed_windows_may_be_any():
    x = np.array([[5, 1, 4, 9], [0, 2, 2, 8]])
    bounds = [2, 0, 1], np.array([4, 3, 1], "u1")
    assert_array_equal(st.rolling_median(x, bounds), [[6.5, 4, np.nan], [5, 2, np.nan]])
    assert_array_equal(st.rolling_rank(x.T, bounds, axis=0), [[2, 2], [2, 2.5], [np.nan, np.nan]])
    assert st.rolling_quantile(x, [0.1, 0.2], ([], [])).shape == (2, 2, 0)
    assert_array_equal(st.rolling_mad(np.zeros(0), ([0], [0])), [np.nan])


def test_empty_inputs():
    assert st.rolling_median(X[:0], "1s", times=TIED[:0], by=KEYS[:0]).shape == (0,)
    assert st.rolling_rank(np.zeros((0, 4)), 3).shape == (0, 4)


@pytest.mark.parametrize("options", [{}, {"closed": "left"}, {"by": KEYS}, {"times": SECONDS}], ids=lambda options: "".join(options))
@pytest.mark.parametrize("window", [3, 40])
def test_many_quantiles_equal_single_ones(window, options):
    """They take several passes, of which the last is shorter."""
    q = np.linspace(0, 1, 67)
    for x in (X, np.where(np.isnan(X), np.datetime64("NaT", "ns"), DISTINCT[::-1])):
        singles = [st.rolling_quantile(x, each, window, min_count=1, **options) for each in q]
        assert_array_equal(st.rolling_quantile(x, q, window, min_count=1, **options), singles)


def test_any_axis_and_strides():
    cube = RANDOM.standard_normal((3, 2 * ROWS, 2))[::-1, ::2]
    for function in (st.rolling_median, st.rolling_mad, st.rolling_rank):
        wanted = np.apply_along_axis(lambda row, function=function: function(row.copy(), "30s", times=TIED, by=KEYS), 1, cube)
        assert_array_equal(function(cube, "30s", axis=-2, times=np.repeat(TIED, 2)[::2], by=KEYS), wanted)


# ---- Durations and times ----

def test_every_kind_of_duration_and_time():
    wanted = st.rolling_median(X, 90, times=SECONDS)
    for window in ("90s", "1.5min", "1min30s", "1m 30s", "90 seconds", "90000L", datetime.timedelta(seconds=90),
                   np.timedelta64(90000, "ms"), np.timedelta64(9, "10s")):
        assert_array_equal(st.rolling_median(X, window, times=TIED), wanted)
    for times in (TIED.astype("M8[ms]"), TIED.astype(">M8[ns]"), TIED - TIED[0]):
        assert_array_equal(st.rolling_median(X, "90s", times=times), wanted)
    for times in (SECONDS.astype("i2"), SECONDS.astype("u8") + np.uint64(2**63 - 500), SECONDS.tolist()):
        assert_array_equal(st.rolling_median(X, np.int32(90), times=times), wanted)
    assert st.rolling_rank(np.arange(4), "30D", times=np.arange("2026-01", "2026-05", dtype="M8[M]")).tolist() == [1, 1, 2, 1]


@pytest.mark.parametrize("center", [False, True])
@pytest.mark.parametrize("closed", ["right", "left", "both", "neither"])
def test_the_ends_of_float_windows_are_rounded(closed, center):
    rows = np.arange(ROWS)
    after_start = np.greater_equal if closed in ("left", "both") else np.greater
    before_end = np.less_equal if closed in ("right", "both") else np.less
    for times, window in ((SECONDS * 0.1 - 30, 3.3), (2459000 + SECONDS / 10, 0.6), (np.geomspace(1e-9, 1e9, ROWS), 7),
                          ((SECONDS / 10).astype(">f4"), np.float32(0.8)), (SECONDS, 12.5), (np.linspace(-1, 1, ROWS) * 1.7e308, 1e308)):
        t, reach = times.astype("f8")[:, None], float(window) / (2 if center else 1)
        with np.errstate(over="ignore"):
            inside = after_start(t.T, t - reach) & before_end(t.T, t + reach * center) & (KEYS == KEYS[:, None])
        inside &= center | (rows <= rows[:, None])
        assert_array_equal(st.rolling_median(X, window, times=times, by=KEYS, closed=closed, center=center),
                           st.quantile(np.where(inside, X, np.nan), 0.5, 1, nan="omit"))


def test_a_float_window_below_the_resolution_keeps_its_own_time():
    times = [-0.0, 0.0, -0.0, 1e9, 1e9, np.nextafter(1e9, 2e9)]
    assert st.rolling_rank(np.arange(6), 1e-30, times=times).tolist() == [1, 2, 3, 1, 2, 1]
    assert st.rolling_median(np.arange(6), 1e-30, times=times, center=True, closed="neither").tolist() == [1, 1, 1, 3.5, 3.5, 5]


@pytest.mark.parametrize("closed", ["right", "both"])
def test_times_and_units_of_astropy(closed):
    time, u = (pytest.importorskip(f"astropy.{name}", reason="astropy is not installed") for name in ("time", "units"))
    wanted, stamps = st.rolling_median(X, 108, times=SECONDS, closed=closed), time.Time(TIED, scale="tai")
    for window in ("108s", 1.8 * u.min, 0.00125 * u.day, time.TimeDelta(108, format="sec")):
        for times in (stamps, stamps.tt, stamps - stamps[5], TIED, SECONDS * u.s):
            assert_array_equal(st.rolling_median(X, window, times=times, closed=closed), wanted)
    for window in (54, 54 * u.nm, 540 * u.AA, 0.054 * u.um):
        assert_array_equal(st.rolling_median(X, window, times=SECONDS / 2 * u.nm, closed=closed), wanted)
    centuries = time.Time([1.0e6, 2.0e6, 2.0e6 + 1, 2.0e6 + 2], format="jd", scale="tdb")
    assert st.rolling_rank(np.arange(4), "2D", times=centuries, closed=closed).tolist() == [1, 1, 2, 2 + (closed == "both")]
    assert st.rolling_median(X[:0], "1s", times=stamps[:0]).shape == (0,)
    masked = stamps.copy()
    masked[3] = np.ma.masked
    for window, times, message in ((5, stamps, "^window: is an integer"), (5 * u.nm, stamps, "^window: has the unit nm"),
                                   ("5s", SECONDS * u.nm, "cannot be converted to nm"), ("5s", masked, "^times: has masked"),
                                   (5 * u.s, SECONDS, "^window: is a duration or has a unit"), (5 * u.s, None, "^times: is required")):
        with pytest.raises((TypeError, ValueError), match=message):
            st.rolling_median(X, window, times=times)


def test_astropy_times_count_leap_seconds():
    time, iers = (pytest.importorskip(f"astropy.{name}", reason="astropy is not installed") for name in ("time", "utils.iers"))
    with iers.conf.set_temp("auto_download", False), iers.conf.set_temp("auto_max_age", None):
        times = time.Time(["2016-12-31T23:59:59", "2017-01-01T00:00:00", "2017-01-01T00:00:01"], scale="utc")
        assert st.rolling_rank(np.arange(3), "2s", times=times).tolist() == [1, 1, 2]


def test_durations_and_zones_of_pandas(pd):
    wanted = st.rolling_median(X, 120, times=SECONDS)
    zoned = pd.DatetimeIndex(TIED + np.timedelta64(1, "h")).tz_localize("UTC").tz_convert("Europe/Berlin")  # the clocks change
    for window in (pd.Timedelta(minutes=2), pd.offsets.Minute(2), pd.offsets.Milli(120_000)):
        for times in (zoned, pd.Series(zoned)):
            assert_array_equal(st.rolling_median(X, window, times=times), wanted)
    assert st.rolling_rank(np.arange(3), pd.Timedelta(2, "ns"), times=np.arange(3).astype("M8[ns]")).tolist() == [1, 2, 2]
    assert st.rolling_rank(np.arange(3), pd.offsets.Day(2), times=np.arange(3).astype("M8[D]")).tolist() == [1, 2, 2]
    with pytest.raises(ValueError, match="no fixed length"):
        st.rolling_median(X, pd.offsets.MonthEnd(), times=zoned)


def test_columns_of_polars():
    pl = pytest.importorskip("polars", reason="polars is not installed")
    frame = pl.DataFrame({"x": X, "t": DISTINCT, "key": KEYS}).fill_nan(None).with_columns(pl.col("t").dt.replace_time_zone("Asia/Tokyo"))
    wanted = frame.select(pl.col("x").rolling_median_by("t", "1m30s").over("key")).to_series().to_numpy()
    assert_allclose(st.rolling_median(frame["x"], "1m30s", times=frame["t"], by=frame["key"]), wanted, atol=1e-14)


def test_labels_must_agree(pd):
    series = pd.Series([1.0, 2.0], ["a", "b"])
    for name in ("times", "by"):
        with pytest.raises(ValueError, match=f"^{name}:"):
            st.rolling_median(series, 2, **{name: pd.Series([1, 2], ["b", "a"])})


@pytest.mark.parametrize("function", [st.rolling_median, st.rolling_mad, st.rolling_rank])
def test_long_windows_in_nanoseconds(function):
    for window in ("365D", "100000D"):
        assert_array_equal(function(X, window, times=DISTINCT), function(X, "expanding"))


# ---- Ranks and deviations ----

@pytest.mark.parametrize("method", ["average", "min", "max"])
def test_pandas_agrees_on_ranks(pd, method):
    series = pd.Series(X, TIED.astype("M8[ns]"))
    windows = [(1, "right"), (9, "left"), (300, "right"), ("1min", "both")]
    for (window, closed), ascending, pct in itertools.product(windows, [True, False], [True, False]):
        options = {"method": method, "ascending": ascending, "pct": pct}
        found = st.rolling_rank(X, window, times=TIED if window == "1min" else None, closed=closed, min_count=1, **options)
        assert_array_equal(found, series.rolling(window, closed=closed, min_periods=1).rank(**options))


def test_ranks_that_differ_from_pandas():
    assert st.rolling_rank(np.array([3, 9, 1, 4]), 3, center=True, min_count=1).tolist() == [1, 3, 1, 2]
    assert st.rolling_rank(np.array([np.inf, 0.0, -0.0, -np.inf]), "expanding").tolist() == [1, 1, 1.5, 1]
    assert st.rolling_rank(np.array([2**62, 2**62 + 1]), "expanding").tolist() == [1, 2]


@pytest.mark.parametrize("window", [1, 2, 5, 40, 301])
def test_mad_equals_its_definition(window):
    for x in (X, RANDOM.standard_cauchy(ROWS), np.arange(ROWS) % 2.0):
        windows = np.lib.stride_tricks.sliding_window_view(np.append(np.full(window - 1, np.nan), x), window)
        wanted = st.quantile(abs(windows - st.quantile(windows, 0.5, 1, nan="omit", keepdim=True)), 0.5, 1, nan="omit")
        assert_array_equal(st.rolling_mad(x, window, min_count=1), wanted)
        assert_array_equal(st.rolling_mad(x, window, min_count=1, scale=3), wanted / 3)


@pytest.mark.parametrize("dtype", ["i8", "u8"])
def test_mad_of_integers_is_exact(dtype):
    def exact(window):
        median = statistics.median(map(Fraction, window))
        return float(statistics.median(abs(number - median) for number in window))

    random, limits = np.random.default_rng(0), np.iinfo(dtype)
    levels = np.repeat(np.array([limits.min, limits.max - 99, 2**52, 2**62, limits.min], dtype), 12)
    for x in (levels + random.integers(0, 100, 60).astype(dtype), random.integers(limits.min, limits.max, 60, dtype),
              np.array([limits.min, limits.max] * 4, dtype)):
        for window in (1, 2, 3, 4, 9, 10):
            wanted = [exact(x[max(end - window, 0):end].tolist()) for end in range(1, len(x) + 1)]
            assert st.rolling_mad(x, window, min_count=1).tolist() == wanted
    assert st.rolling_mad(array.array("q", [-2**62, 2**62, 2**62 + 1, 2**62 + 4]), 3).tolist()[2:] == [1, 1]


def test_mad_of_times_is_exact():
    times = np.array([0, 2**60, 2**60 + 1001, 2**60 + 3000], "M8[ns]")
    assert st.rolling_mad(times, 3)[2:].astype("i8").tolist() == [1001, 1001]
    assert st.rolling_mad(np.array([0, 2**60, 2**60 + 1, 2**60 + 3], "M8[ns]"), 3)[2:].astype("i8").tolist() == [1, 1]


@pytest.mark.parametrize("far", [0, 2**60])
@pytest.mark.parametrize("window, options", [
    (4, {}), (5, {"min_count": 2, "center": True}), ("expanding", {"by": np.arange(40) % 3}), (([30, 0, 5], [38, 9, 5]), {}),
    (7, {"times": np.arange(40) // 2 * 3, "by": np.arange(40) % 2, "closed": "left"})])
def test_mad_of_integers_with_missing_elements_is_exact(far, window, options):
    random = np.random.default_rng(0)
    small, is_missing = 4 * random.integers(0, 1000, (40, 2)), random.random((40, 2)) < 0.2
    wanted = st.rolling_mad(np.where(is_missing, np.nan, small), window, 0, **options)
    large = small + [2**61, 2**61 + far]
    assert_array_equal(st.rolling_mad(np.ma.MaskedArray(large, is_missing), window, 0, **options).filled(np.nan), wanted)
    times = np.where(is_missing, np.datetime64("NaT", "ns"), large.view("M8[ns]"))
    assert_array_equal(st.rolling_mad(times, window, 0, **options), wanted.astype("m8[ns]"))
    assert np.isnat(st.rolling_mad(np.full(40, "NaT", "M8[ns]"), window, **options)).all()


def test_scipy_agrees_on_the_normal_scale():
    stats = pytest.importorskip("scipy.stats", reason="SciPy is not installed")
    assert st.rolling_mad(SECONDS, "expanding", scale="normal")[-1] == stats.median_abs_deviation(SECONDS, scale="normal")


def test_result_types():
    assert [st.rolling_mad(np.ones(3, dtype), 2).dtype for dtype in ("f2", "f4", "u1")] == ["f2", "f4", "f8"]
    assert_array_equal(st.rolling_mad(np.array([1, 2, np.inf, np.inf]), 3), [np.nan, np.nan, 1, np.nan])
    masked = np.ma.masked_equal([4, 0, 1, 2], 0)
    assert st.rolling_rank(masked, "expanding").tolist() == [1, None, 1, 2]
    assert st.rolling_mad(masked, 2).tolist() == [None, None, None, 0.5]
    durations = np.array([1000, "NaT", 4000], "m8[ms]")
    assert_array_equal(st.rolling_mad(durations, "expanding"), np.array([0, 0, 1500], "m8[ms]"))
    found = st.rolling_rank(st.tensor([5.0, 1.0, 4.0]), 2, times=[0, 1, 2])
    assert isinstance(found, st.Tensor) and found.tolist() == [1, 1, 2]
    with pytest.raises(ValueError, match="requires a gradient"):
        st.rolling_mad(st.ones(3, requires_grad=True), 2)


def test_buffers_need_no_numpy():
    program = ("import array, sys; sys.modules['numpy'] = None; import spiraltorch as st; x = array.array('i', [5, 1, 4]);"
               "print([f(x, 'expanding').tolist() for f in (st.rolling_median, st.rolling_mad, st.rolling_rank)])")
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "[[5.0, 3.0, 4.0], [0.0, 2.0, 1.0], [1.0, 1.0, 2.0]]\n"
    assert st.rolling_rank(array.array("i", [5, 1, 4]), 2, by=[0, 1, 0], min_count=1).tolist() == [1, 1, 1]


# ---- Errors ----

@pytest.mark.parametrize(("options", "error", "message"), [
    ({"window": "5min"}, TypeError, "^times: is required"), ({"window": 2.5}, TypeError, "^window:"),
    ({"window": 0}, ValueError, "^window: must be at least 1"), ({"window": 2**63}, ValueError, "^window:"),
    ({"times": TIED}, TypeError, "^window: is an integer"), ({"window": "5s", "times": SECONDS}, TypeError, "^window: is a duration"),
    *(({"window": window, "times": TIED}, ValueError, "^window:")
      for window in ("1M", "1MS", "1mo", "5", "", "-5s", "0s", "5s!", np.timedelta64(1, "M"), np.timedelta64("NaT", "s"),
                     datetime.timedelta(-1))),
    ({"window": "200000D", "times": DISTINCT}, ValueError, "^window: is too long"),
    ({"window": 0.5, "times": TIED}, TypeError, "^window: is a number"), ({"window": None}, TypeError, "^window: expected a number"),
    *(({"window": np.array(window)}, TypeError, "^window: expected a number") for window in ([0.25, 0.75], [3], [3.5])),
    ({"window": "5s", "times": SECONDS / 2}, TypeError, "^window: is a duration"),
    *(({"window": window, "times": SECONDS / 2}, ValueError, "^window: must be positive") for window in (0, -0.5, np.nan, np.inf)),
    *(({"times": np.append(SECONDS[1:], time)}, ValueError, r"times\[599\] is (nan|inf); drop") for time in (np.nan, np.inf)),
    ({"times": -SECONDS / 2}, ValueError, "is earlier than"),
    ({"times": SECONDS > 5}, TypeError, "^times: expected timestamps"), ({"times": SECONDS[1:]}, ValueError, "^times: has the shape"),
    ({"window": "5s", "times": np.where(np.arange(ROWS) % 9 == 4, np.datetime64("NaT", "s"), TIED)}, ValueError, "^times: row 4 is NaT"),
    ({"by": KEYS[1:]}, ValueError, "^by:"), ({"closed": "open"}, ValueError, "^closed:"),
    ({"window": "expanding", "center": True}, ValueError, "^center:"), ({"window": "expanding", "times": TIED}, ValueError, "^times:"),
    ({"window": ([0], [1]), "by": KEYS}, ValueError, "^by: does not apply"), ({"window": ([0], [1, 2])}, ValueError, "^window: a tuple"),
    ({"window": ([0.5], [1])}, TypeError, "^window: starts and ends"),
    ({"window": ([0, 0], [1, ROWS + 1])}, ValueError, r"ends\[1\] is 601"),
    ({"min_periods": 4}, ValueError, "^min_periods: must be between"), ({"min_periods": 1, "min_count": 2}, ValueError, "aliases"),
    ({"min_count": -1}, ValueError, "^min_count:"), ({"dim": 0, "axis": -1}, ValueError, "aliases"),
    ({"dim": 1}, ValueError, "^dim: 1"), ({"axis": 1, "by": KEYS}, ValueError, "^axis: 1"), ({"axis": 1}, ValueError, "^axis: 1"),
])
def test_invalid_arguments(options, error, message):
    for function in (st.rolling_median, st.rolling_mad, st.rolling_rank):
        with pytest.raises(error, match=message):
            function(X, **{"window": 3, **options})


def test_invalid_options():
    for scale in (0, -1, np.inf, np.nan, "raw", None):
        with pytest.raises(TypeError if scale is None else ValueError, match=r"^scale:"):
            st.rolling_mad(X, 3, scale=scale)
    with pytest.raises(ValueError, match=r"^method:"):
        st.rolling_rank(X, 3, method="dense")
    with pytest.raises(ValueError, match="window 0 has 0 elements"):
        st.rolling_median(SECONDS, 3, closed="left", min_count=1, method="lower")
