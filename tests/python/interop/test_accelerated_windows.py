# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of accelerate() for pandas' rolling and expanding windows, and for Bottleneck's move_median."""
import functools
import platform

import numpy as np
import pytest
from hook_checks import compare, late

import spiraltorch as st

RANDOM = np.random.default_rng(0)
ROWS = 5000
X = RANDOM.choice([*np.arange(-40, 40) / 4, np.nan, np.nan, np.inf], ROWS)  # quarters keep interpolation exact
INEXACT = np.random.default_rng(1).normal(size=ROWS) + X / 100
TIMES = np.datetime64("2026-01-01", "ns") + RANDOM.integers(0, 4, ROWS).cumsum() * 10**9


@pytest.fixture(name="pd")
def pandas_module():
    return pytest.importorskip("pandas", reason="pandas is not installed")


def accelerated(call, name):
    """Return the result of a call, and how many calls of one hook the engine answered."""
    with st.accelerate() as handle:
        return call(), handle.calls[name].accelerated


def windows_of(pd, series):
    forward = pd.api.indexers.FixedForwardWindowIndexer(window_size=9)
    return {"count": series.rolling(101, min_periods=50), "left": series.rolling(8, closed="left", min_periods=1),
            "time": series.rolling("1min"), "expanding": series.expanding(), "step": series.rolling(20, min_periods=0, step=3),
            "center": series.rolling(10, center=True, min_periods=0), "time center": series.rolling("9s", center=True),
            "forward": series.rolling(forward, min_periods=1)}


@pytest.mark.parametrize(("method", "options"), [
    ("median", {}), *(("quantile", {"interpolation": name}) for name in ("linear", "lower", "higher", "nearest", "midpoint")),
    ("rank", {}), ("rank", {"method": "min", "pct": True}), ("rank", {"method": "max", "ascending": False}),
])
def test_pandas_keeps_its_results(pd, method, options):
    arguments = (0.375,) if method == "quantile" else ()
    for name, window in windows_of(pd, pd.Series(X, TIMES, name="x")).items():
        function = getattr(window, method)
        found, calls = accelerated(lambda function=function: function(*arguments, **options), f"pandas.Rolling.{method}")
        pd.testing.assert_series_equal(found, function(*arguments, **options), check_exact=True)
        assert calls == (method != "rank" or name not in ("center", "time center", "forward")), name


@pytest.mark.parametrize("interpolation", [None, "midpoint", "linear"])
def test_pandas_keeps_its_rounding(pd, interpolation):
    if interpolation == "linear" and platform.machine() not in ("x86_64", "AMD64"):
        pytest.skip("pandas may have been compiled with fused multiply-add")
    for window in windows_of(pd, pd.Series(INEXACT, TIMES)).values():
        call = window.median if interpolation is None else functools.partial(window.quantile, 0.3, interpolation=interpolation)
        found, calls = accelerated(call, "pandas.Rolling.median" if interpolation is None else "pandas.Rolling.quantile")
        pd.testing.assert_series_equal(found, call(), check_exact=True)
        assert calls == 1


@pytest.mark.parametrize(("method", "arguments"), [("median", ()), ("quantile", (0.25,)), ("rank", ())])
def test_a_wide_frame_is_one_call(pd, method, arguments):
    window = pd.DataFrame(RANDOM.integers(0, 99, (50, 100))).rolling(6)
    call = late(window, method, *arguments)
    found, calls = accelerated(call, f"pandas.Rolling.{method}")
    pd.testing.assert_frame_equal(found, call(), check_exact=True)
    assert calls == 1 and found.to_numpy().flags.f_contiguous == call().to_numpy().flags.f_contiguous


@pytest.mark.parametrize(("method", "arguments"), [("median", ()), ("quantile", (0.375,)), ("rank", ())])
@pytest.mark.parametrize("window", ["3D", 2])
def test_grouped_windows_without_a_column(pd, method, arguments, window):
    groups = pd.DataFrame({"key": [1, 1, 2]}).groupby("key")
    wanted = getattr(groups.rolling(window), method)(*arguments)
    with st.accelerate():
        pd.testing.assert_frame_equal(getattr(groups.rolling(window), method)(*arguments), wanted)


@pytest.mark.parametrize(("method", "arguments"), [("median", ()), ("quantile", (0.375,)), ("rank", ("min", False, True))])
def test_frames_keep_their_results(pd, method, arguments):
    frame = pd.DataFrame(X[:300].reshape(60, 5), TIMES[:60])
    mixed = frame.set_axis(list("abcda"), axis=1).assign(b=np.arange(60) % 7, c=np.arange(60) % 3 == 0, d=X[:60].astype("f4"))
    windows = [window for each in (frame, mixed) for window in windows_of(pd, each).values()]
    windows += [mixed.groupby("b").rolling(3), mixed.groupby("c").expanding(), frame.reset_index().rolling("5s", on="index"),
                frame.astype("Float64").rolling(4), frame[:0].rolling(2), frame[[]].rolling(2), mixed.assign(b="text").rolling(3)]

    compare(f"pandas.Rolling.{method}", (late(window, method, *arguments) for window in windows), 0.5)
    compare(f"pandas.Rolling.{method}", [late(windows[-1], method, *arguments, numeric_only=True)], 1)


def test_pandas_keeps_its_errors_and_the_calls_that_it_is_faster_for(pd):
    series = pd.Series(X)
    for window in (series[:100].rolling(9), series.rolling(2, step=100)):
        assert accelerated(window.median, "pandas.Rolling.median")[1] == 0
    with st.accelerate():
        with pytest.raises(ValueError, match="Interpolation 'hazen' is not supported"):
            series.rolling(9).quantile(0.5, interpolation="hazen")
        with pytest.raises(ValueError, match="Method 'dense' is not supported"):
            series.rolling(9).rank(method="dense")


def test_bottleneck_keeps_its_results_and_errors():
    bn = pytest.importorskip("bottleneck", reason="Bottleneck is not installed")
    integers = RANDOM.integers(-99, 99, ROWS)
    cases = [(X, 101, 3), (X.astype("f4"), 4), (integers, 30), (integers.astype("i4").reshape(100, 50), 7, None, 0), (X, ROWS, 1)]
    cases += [(INEXACT, 4), (INEXACT, 9, 1), (INEXACT, 101), (INEXACT.reshape(50, 100), 30, 2, 0), (integers * (2**54 + 1), 6)]
    cases += [(np.full(ROWS, 1e308), 3, 1), (X, 2), (INEXACT, 2, 1)]
    passed_on = [(np.full(ROWS, 1e308), 2, 1), (X.astype("f2")[:4200], 3), (X[:100], 9), (X, 1)]
    for arguments in cases + passed_on:
        found, calls = accelerated(lambda arguments=arguments: bn.move_median(*arguments), "bottleneck.move_median")
        np.testing.assert_array_equal(found, bn.move_median(*arguments), strict=True)
        assert calls == any(arguments is case for case in cases)
    with st.accelerate():
        for arguments in ((ROWS + 1,), (0,), (5, 0), (5, 6), (5, 1, 1)):
            with pytest.raises(ValueError, match=r"Moving window|`min_count`|min_count \(|axis"):
                bn.move_median(X, *arguments)
