# SPDX-License-Identifier: AGPL-3.0-or-later
"""Statistics of times against rational arithmetic, for spans that float64 cannot hold."""
import math
import warnings
from fractions import Fraction

import numpy as np
import pytest

import spiraltorch as st

NAT = -2**63


def at(ordered, q):
    place = Fraction(q) * (len(ordered) - 1)
    below, above = ordered[math.floor(place)], ordered[math.ceil(place)]
    return below + (above - below) * (place % 1)


def quantile(ordered, q):
    return (math.floor if q * (len(ordered) - 1) % 1 < 0.5 else math.ceil)(at(ordered, q))


def mad(ordered):
    twice_median = int(2 * at(ordered, 0.5))
    return at(sorted(abs(2 * each - twice_median) for each in ordered), 0.5) / 2


def trimmed_mean(ordered):
    kept = ordered[len(ordered) // 4:len(ordered) - len(ordered) // 4]
    return ordered[0] + round(Fraction(sum(kept), len(kept)) - ordered[0])


STATISTICS = {
    "median": (lambda x, **options: st.median(x, method="linear", **options), lambda ordered: quantile(ordered, 0.5), "M"),
    "quartile": (lambda x, **options: st.quantile(x, 0.75, **options), lambda ordered: quantile(ordered, 0.75), "M"),
    "mad": (st.mad, lambda ordered: round(mad(ordered)), "m"),
    "scaled mad": (lambda x, **options: st.mad(x, scale=0.375, **options), lambda ordered: round(mad(ordered) * 8 / 3), "m"),
    "iqr": (st.iqr, lambda ordered: round(at(ordered, 0.75) - at(ordered, 0.25)), "m"),
    "trimmed_mean": (lambda x, **options: st.trimmed_mean(x, 0.25, **options), trimmed_mean, "M"),
}


def expected(reference, row, nan):
    known = sorted(row[row != NAT].tolist())
    result = reference(known) if known and (nan == "omit" or len(known) == len(row)) else NAT
    return result if result < 2**63 else NAT


@pytest.mark.parametrize("name", STATISTICS)
@pytest.mark.parametrize("limit", [50, 2**58, 2**63 - 1])
@pytest.mark.parametrize("nan", ["propagate", "omit"])
@pytest.mark.filterwarnings("ignore:x. has a spread")
def test_rows_groups_and_masks(name, limit, nan):
    call, reference, kind = STATISTICS[name]
    random = np.random.default_rng(0)
    for cols in (1, 2, 3, 6, 12, 13, 32, 33, 70):
        ticks = np.where(random.random((20, cols)) < 0.5 / cols, NAT, random.integers(-limit, limit, (20, cols)))
        x, keys = ticks.view("M8[ns]"), np.indices(ticks.shape)[0]
        results = [call(x, dim=1, nan=nan), call(x.T.astype(">M8[ns]", order="C"), dim=0, nan=nan),
                   call(x.ravel(), by=keys.ravel(), nan=nan).values, call(x.ravel("F"), by=keys.ravel("F"), nan=nan).values]
        if nan == "omit":
            masked = call(np.ma.array(np.where(ticks == NAT, 7, ticks).view(x.dtype), mask=ticks == NAT), dim=1)
            results.append(masked.filled(np.array("NaT", masked.dtype)))
        for found in results:
            assert found.dtype == f"{kind}8[ns]" and found.view("i8").tolist() == [expected(reference, row, nan) for row in ticks]


@pytest.mark.parametrize("name", ["quartile", "mad", "trimmed_mean"])
def test_a_row_that_threads_share(name):
    call, reference, _ = STATISTICS[name]
    ticks = np.random.default_rng(1).integers(-2**62, 2**62, 2**18 + 2)
    ticks[1::1000] = NAT
    x, wanted = ticks.view("m8[ns]"), expected(reference, ticks[1:], "omit")
    assert call(x[1:], nan="omit").astype("i8") == call(x, by=np.arange(len(x)) > 0, nan="omit").values[1].astype("i8") == wanted
    assert call(x[2:], nan="omit").astype("i8") == wanted  # the longest row for one thread


@pytest.mark.parametrize("limit", [3, 2**62])
def test_groups_of_many_lengths(limit):
    random = np.random.default_rng(3)
    keys = (300 ** random.random(60_000)).astype(int)
    x = np.where(random.random(60_000) < keys % 3 * 0.4, NAT, random.integers(0, limit, 60_000)).view("m8[ns]")
    for call in (*(each[0] for each in STATISTICS.values()), lambda x, **options: st.quantile(x, [1, 0.5, 0.501, 0], **options)):
        found = call(x, by=keys, nan="omit")
        assert np.array_equal(found.values.T, [call(x[keys == key], nan="omit") for key in found.keys], equal_nan=True)


@pytest.mark.parametrize("method", ["linear", "midpoint", "hazen", "weibull", "averaged_inverted_cdf", "nearest"])
def test_quantiles_are_numpys_if_floats_hold_the_gaps(method):
    x, q = np.random.default_rng(2).integers(0, 10**12, (5, 31)).view("m8[us]"), [0.9, 0.1, 0.11, 0.1, 1, 0]
    assert np.array_equal(st.quantile(x, q, 1, method=method), np.quantile(x, q, 1, method=method))


def test_a_stream_interpolates_alike():
    x = np.array([0, 2**62 + 2], "m8[ns]")
    assert st.stream_quantile([x], 0.5) == st.quantile(x, 0.5) == np.timedelta64(2**61 + 1, "ns")


@pytest.mark.parametrize("call", [lambda x: st.median_filter(x, 3, nan="omit"), lambda x: st.quantile_filter(x, 0.9, 4),
                                  lambda x: st.rolling_median(x, 4, method="lower", min_count=2, by=np.arange(60) % 2)])
def test_windows_order_times_that_floats_cannot_tell_apart(call):
    times = np.array([NAT + 1, 0, 1, 2**62, 2**62 + 1, 2**62 + 2, 2**63 - 1, NAT]).view("M8[ns]")
    positions = np.random.default_rng(4).integers(0, 8, 60)
    x, floats = times[positions], np.where(positions == 7, np.nan, positions)
    assert call(x).tolist() == times[np.nan_to_num(call(floats), nan=7).astype(int)].tolist()
    assert np.array_equal(st.rolling_rank(x, 3), st.rolling_rank(floats, 3), equal_nan=True)


@pytest.mark.parametrize("limit", [50, 2**63 - 1])
@pytest.mark.parametrize("window", [1, 4, 70, 300])
def test_rolling_quantiles(limit, window):
    random = np.random.default_rng(5)
    ticks = np.where(random.random(700) < 0.2, NAT, random.integers(-limit, limit, 700))
    ticks[[10, 11]] = -limit, limit
    x, q, least = ticks.view("M8[ns]"), [0.75, 0, 0.5, 1], min(window, 3)
    windows = [ticks[max(end - window, 0):end] for end in range(1, 701)]
    known = [sorted(each[each != NAT].tolist()) for each in windows]
    wanted = [[quantile(each, share) if len(each) >= least else NAT for each in known] for share in q]
    masked = np.ma.array(np.where(ticks == NAT, 7, ticks).view(x.dtype), mask=ticks == NAT)
    for found in (st.rolling_quantile(x, q, window, min_count=least),
                  st.rolling_quantile(x.repeat(2), q, window, min_count=least, by=np.arange(1400) % 2)[:, ::2],
                  st.rolling_quantile(np.stack([x, x], 1), q, window, 0, min_count=least, times=np.arange(700))[..., 1],
                  st.rolling_quantile(masked, q, window, min_count=least).filled(np.array("NaT", x.dtype))):
        assert found.dtype == x.dtype and found.view("i8").tolist() == wanted


def test_windows_without_enough_times():
    x = np.arange(2).astype("m8[s]")
    assert st.rolling_median(x, 5).tolist() == st.rolling_median(x[:0], ([0, 0], [0, 0])).tolist() == [None, None]


def test_a_distant_outlier_costs_clipping_no_precision():
    small = np.array([-10**6, 1, 2, 3, 5, 8, 9, 90])
    wanted = st.sigma_clip(small, stdfunc="mad_std")
    starts = np.array([2**62, -2**61])
    x = np.where(small < 0, NAT + 1, starts[:, None] + small).view("M8[ns]")
    mask, lower, upper = st.sigma_clip(x.ravel(), stdfunc="mad_std", by=np.arange(16) // 8)
    for found in (st.sigma_clip(x, dim=1, stdfunc="mad_std"), (mask.reshape(2, 8), lower.values, upper.values)):
        assert found[0].tolist() == [wanted.mask.tolist()] * 2
        assert [(bound.view("i8") - starts).tolist() for bound in found[1:]] == [[round(bound)] * 2 for bound in wanted[1:]]


def test_the_largest_spread():
    assert st.iqr(np.array([-2**62, 2**62 - 1]).view("M8[ns]"), q=(0, 1)) == np.timedelta64(2**63 - 1, "ns")


@pytest.mark.parametrize("call", [lambda x: st.iqr(x, 1, q=(0, 1)), lambda x: st.mad(x, 1, scale=0.5),
                                  lambda x: st.iqr(np.tile(x[:, None], (1, 9, 1))[:, :5], 2, q=(0, 1))[:, 0],
                                  lambda x: st.iqr(x.ravel(), q=(0, 1), by=[0, 0, 1, 1]).values,
                                  lambda x: st.rolling_mad(x, 2, scale=0.5)[:, 1]])
def test_a_spread_beyond_int64_warns(call):
    x = np.array([[-2**62, 2**62], [1, 7]]).view("M8[ns]")
    with pytest.warns(RuntimeWarning, match="coarser unit") as caught:
        assert call(x).tolist() == [None, 6]
    assert [each.filename for each in caught] == [__file__]
    with warnings.catch_warnings(), pytest.raises(RuntimeWarning):
        warnings.simplefilter("error")
        call(x)
