# SPDX-License-Identifier: AGPL-3.0-or-later
"""mad, iqr, trimmed_mean, weighted quantiles and sigma_clip with by=."""
import array

import numpy as np
import pytest

import spiraltorch as st

RANDOM = np.random.default_rng(0)
KEYS = np.minimum(RANDOM.geometric(0.3, 4000), 25) * 7 % 26  # groups of 1 to over 1,024 rows
X, WEIGHTS = RANDOM.standard_t(2, len(KEYS)) * 20, RANDOM.random(len(KEYS))
STATISTICS = {
    "mad": lambda x, **options: st.mad(x, scale="normal", **options),
    "iqr": lambda x, **options: st.iqr(x, q=(0.1, 0.7), **options),
    "trimmed_mean": lambda x, **options: st.trimmed_mean(x, 0.2, **options),
}
each_statistic = pytest.mark.parametrize("statistic", STATISTICS.values(), ids=STATISTICS)
COLUMNS = {
    "float64": X,
    "uint8": X.clip(0, 255).astype("u1"),
    "int64": X.astype("i8"),
    "large int64": X.astype("i8") + 2**62,
    "NaN": np.where(WEIGHTS < 0.002, np.nan, X),
    "masked": np.ma.MaskedArray(X, (WEIGHTS < 0.1) | (KEYS == KEYS[0])),
    "times": np.where(WEIGHTS < 0.002, np.datetime64("NaT"), np.datetime64("2026-01-01", "ns") + X.astype("i8") * 10**6),
}
each_column = pytest.mark.parametrize("x", COLUMNS.values(), ids=COLUMNS)


def assert_equal(found, expected):
    assert np.ma.getmaskarray(found).tolist() == [each is np.ma.masked for each in expected]
    np.testing.assert_array_equal(np.ma.compressed(found), np.array([each for each in expected if each is not np.ma.masked]), strict=True)


@each_column
@each_statistic
@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_a_group_has_the_result_of_its_elements(statistic, x, nan):
    found = statistic(x, by=KEYS, nan=nan)
    assert isinstance(found, st.Grouped) and found.keys.tolist() == list(dict.fromkeys(KEYS.tolist())) and found.indices is None
    assert_equal(found.values, [statistic(x[KEYS == key], nan=nan) for key in found.keys])


@each_column
@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_weighted_medians(x, nan):
    keys, values, indices = st.median(x, by=KEYS, weights=WEIGHTS, nan=nan)
    assert_equal(values, [st.median(x[KEYS == key], weights=WEIGHTS[KEYS == key], nan=nan) for key in keys])
    np.testing.assert_array_equal(st.median(x, by=KEYS, weights=np.ones(len(x)), nan=nan).indices,
                                  st.median(x, by=KEYS, nan=nan, method="lower").indices)
    assert (x[indices] == values)[indices >= 0].all()


@pytest.mark.parametrize("name", ["float64", "uint8", "masked"])
@pytest.mark.parametrize("stdfunc", ["std", "mad_std"])
def test_sigma_clip(name, stdfunc):
    x = COLUMNS[name]
    mask, lower, upper = st.sigma_clip(x, 2, by=KEYS, stdfunc=stdfunc)
    assert lower.keys.tolist() == upper.keys.tolist() and mask[np.ma.getmaskarray(x)].all()
    for key, low, high in zip(lower.keys, lower.values, upper.values, strict=True):
        rows = (KEYS == key) & ~np.ma.getmaskarray(x)
        expected = st.sigma_clip(x[rows], 2, stdfunc=stdfunc) if rows.any() else ([], np.ma.masked, np.ma.masked)
        assert mask[rows].tolist() == list(expected[0]) and (low, high) == tuple(expected[1:])


def test_pandas_and_scipy_agree():
    pd, stats = pytest.importorskip("pandas"), pytest.importorskip("scipy.stats")
    frame, keys = pd.DataFrame({"a": X, "b": pd.array(X.astype("i8"), "Int64")}), pd.Series(KEYS.astype(str))
    frame.loc[::9, "b"] = None
    groups = frame.astype("f8").groupby(keys, sort=False)
    for found, peer in [(st.mad(frame, by=keys, nan="omit"), stats.median_abs_deviation), (st.iqr(frame, by=keys, nan="omit"), stats.iqr),
                        (st.trimmed_mean(frame, 0.2, by=keys, nan="omit"), lambda x: stats.trim_mean(x, 0.2))]:
        expected = groups.agg(lambda x, peer=peer: peer(x.dropna()) if x.count() else np.nan)
        assert found.keys.tolist() == expected.index.tolist()
        np.testing.assert_allclose(found.values, expected, 1e-12)
    assert st.sigma_clip(frame, by=keys).mask[:, 1].tolist() == st.sigma_clip(frame["b"], by=keys).mask.tolist()
    with pytest.raises(ValueError, match="weights"):
        st.median(frame["a"], by=keys, weights=pd.Series(WEIGHTS)[::-1])


def test_keys_along_an_axis():
    x, keys, weights = X[:600].reshape(4, 50, 3), KEYS[:50] % 3, WEIGHTS[:50]
    parts = [keys == key for key in dict.fromkeys(keys)]
    for statistic in STATISTICS.values():
        np.testing.assert_array_equal(statistic(x, axis=1, by=keys).values, np.stack([statistic(x[:, part], axis=1) for part in parts], 1))
    np.testing.assert_array_equal(st.quantile(x, [0.2, 0.5], 1, by=keys, weights=weights).values,
                                  np.stack([st.quantile(x[:, part], [0.2, 0.5], 1, weights=weights[part]) for part in parts], 2))
    mask, lower, _ = st.sigma_clip(x, 2, 1, by=keys)
    for number, part in enumerate(parts):
        np.testing.assert_equal((mask[:, part], lower.values[:, number]), tuple(st.sigma_clip(x[:, part], 2, 1)[:2]))


@each_statistic
def test_results_are_of_the_library_of_the_input(statistic):
    x, keys = X[:40].astype("f4"), KEYS[:40] % 2
    for given in st.tensor(x), array.array("f", x), x.tolist():
        found = statistic(given, by=keys).values
        assert type(found) is type(st.median(given, by=keys).values)
        np.testing.assert_allclose(found.tolist(), statistic(x, by=keys).values, 1e-5)
    assert statistic(st.tensor(x).bfloat16(), by=keys).values.dtype == st.bfloat16
    assert statistic(x[:0], by=keys[:0]).values.shape == (0,)


def test_clipping_tensors_and_times():
    mask, lower, _ = st.sigma_clip(st.tensor([1000, 7, 1004], dtype=st.bfloat16), 1.25, by=[1, 2, 1])
    assert (mask.dtype, lower.values.dtype, lower.values.tolist()) == (st.bool, st.float64, [999.5, 7])
    times = np.datetime64("2026-01-01T00:00:00") + np.array([0, 10, 20, 30, 4000, 5])
    mask, _, upper = st.sigma_clip(times, 2, stdfunc="mad_std", by=list("aaaaab"))
    assert np.flatnonzero(mask).tolist() == [4] and upper.values.tolist() == (times[0] + np.array([45, 5])).tolist()


@pytest.mark.parametrize(("call", "error", "message"), [
    (lambda: st.mad(X, by=KEYS, keepdim=True), ValueError, "^keepdim:"), (lambda: st.iqr(X, by=KEYS[1:]), ValueError, "^by:"),
    (lambda: st.trimmed_mean(X, 0.1, by=KEYS, device="wgpu"), ValueError, "^device:"),
    (lambda: st.trimmed_mean(X, 0.5, by=KEYS), ValueError, "^proportiontocut:"),
    (lambda: st.sigma_clip(X.reshape(2, -1), by=KEYS), ValueError, "^x:"),
    (lambda: st.mad(COLUMNS["NaN"], by=KEYS, nan="error"), st.Error, "NaN"),
    (lambda: st.median(X, by=KEYS, weights=WEIGHTS[1:]), ValueError, "^weights: has shape"),
    (lambda: st.median(X, by=KEYS, weights=-WEIGHTS), ValueError, "^weights: has numbers below 0"),
    (lambda: st.median(X, by=KEYS, weights=KEYS != KEYS[0]), ValueError, "sum over a group is 0"),
    (lambda: st.median(X, by=KEYS, weights=WEIGHTS, method="linear"), ValueError, "^method:")])
def test_errors_name_the_argument(call, error, message):
    with pytest.raises(error, match=message):
        call()
