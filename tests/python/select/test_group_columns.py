# SPDX-License-Identifier: AGPL-3.0-or-later
"""by= with several value columns, along an axis of an array, and on times: each slice gets the result that it would get alone."""
import numpy as np
import pytest

import spiraltorch as st

KEYS = np.array(list("babcaab"))
CALLS = {"topk": lambda x, **options: st.topk(x, 2, nan="last", **options),
         "window": lambda x, **options: st.rank_window(x, 1, 4, **options),
         "median": lambda x, **options: st.median(x, method="lower", nan="omit", **options),
         "quantiles": lambda x, **options: st.quantile(x, [0.25, 1], nan="propagate", **options),
         "elements": lambda x, **options: st.quantile(x, [0.9, 0], method="higher", nan="propagate", **options)}


def assert_same(found, expected):
    assert found.shape == expected.shape
    np.testing.assert_array_equal(np.ma.getmaskarray(found), np.ma.getmaskarray(expected))
    np.testing.assert_array_equal(np.ma.compressed(found), np.ma.compressed(expected))


def check_slices(name, found, x, axis, by):
    for position in np.ndindex(*np.delete(x.shape, axis)):
        before, after = position[:axis], position[axis:]
        alone = CALLS[name](x[(*before, slice(None), *after)], by=by)
        quantiles, own = (slice(None),) * (name in ("quantiles", "elements")), (slice(None),) * (1 + (name in ("topk", "window")))
        assert found.keys.tolist() == alone.keys.tolist() and (found.indices is None) == (alone.indices is None)
        for ours, theirs in zip(found[1:], alone[1:], strict=True):
            if theirs is not None:
                assert ours.dtype == theirs.dtype
                assert_same(ours[(*quantiles, *before, *own, *after)], theirs)


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.parametrize("kind", ["floats", "integers", "masked", "times"])
@pytest.mark.parametrize("slab", [1, 20, 1 << 16])
def test_each_axis_of_a_cube(monkeypatch, name, kind, slab):
    monkeypatch.setattr("spiraltorch._select.group_columns._SLAB", slab)
    random = np.random.default_rng(0)
    numbers, is_missing = random.integers(0, 9, (7, 5, 4)), random.random((7, 5, 4)) < 0.2
    x = {"floats": np.where(is_missing, np.nan, numbers).astype("f4"), "integers": numbers, "masked": np.ma.array(numbers, mask=is_missing),
         "times": np.where(is_missing, np.datetime64("NaT", "s"), numbers.astype("M8[s]"))}[kind]
    for axis in range(3):
        by = KEYS[:x.shape[axis]]
        check_slices(name, CALLS[name](x, by=by, dim=axis - 3 * (axis % 2)), x, axis, by)


def test_a_tall_matrix():
    random = np.random.default_rng(1)
    x, by = random.normal(size=(70_000, 3)), random.integers(0, 50, 70_000)
    check_slices("median", CALLS["median"](x, by=by, axis=0), x, 0, by)


def test_empty_axes():
    assert st.median(np.zeros((7, 0)), 0, by=KEYS).values.shape == (3, 0)
    assert st.topk(np.zeros((2, 0)), 4, 1, by=KEYS[:0]).indices.shape == (2, 0, 4)
    assert st.quantile(np.zeros((7, 2)), [], 0, by=KEYS).values.shape == (0, 3, 2)


def test_invalid_axes():
    x = np.zeros((7, 7))
    for call in CALLS.values():
        with pytest.raises(ValueError, match="x: has 2 axes; pass dim"):
            call(x, by=KEYS)
    for rows in range(1, 8):
        with pytest.raises(ValueError, match="dim: 2"):
            st.median(x[:rows], 2, by=KEYS[:rows])
    with pytest.raises(ValueError, match="dim: cannot be combined with by"):
        st.median(x, (0, 1), by=KEYS)
    with pytest.raises(ValueError, match="by: has 7 keys, but x has 3 elements along axis 1"):
        st.median(x[:, :3], 1, by=KEYS)
    with pytest.raises(ValueError, match="x: has 2 axes"):
        st.median(x, offsets=[0, 7])
    x[5, 3] = np.nan
    with pytest.raises(st.Error, match="row 5 is NaN"):
        st.median(x, 0, by=KEYS, nan="error")
    assert not st.median(np.ma.masked_invalid(x), 0, by=KEYS, nan="error").values.any()


def test_tensors_give_tensors():
    x = np.arange(14.0).reshape(2, 7)
    found = st.topk(st.tensor(x), 1, 1, by=KEYS)
    assert type(found.values) is type(found.indices) is st.Tensor
    assert found.values.tolist() == [[[6], [5], [3]], [[13], [12], [10]]] and found.indices.tolist() == [[[6], [5], [3]]] * 2
    with pytest.raises(ValueError, match="x: requires a gradient"):
        st.median(st.tensor(x).requires_grad_(), 1, by=KEYS)


def test_a_monthly_climatology():
    xr = pytest.importorskip("xarray")
    days = np.arange("2020-01-01", "2022-01-01", dtype="M8[D]").astype("M8[ns]")
    cube = xr.DataArray(np.random.default_rng(2).normal(size=(3, len(days), 2)), {"time": days, "x": [10, 20]}, ("y", "time", "x"))
    found = st.median(cube, by=cube.time.dt.month, method="linear")
    assert found.keys.tolist() == list(range(1, 13))
    without_numbagg = {"use_numbagg": False} if "use_numbagg" in xr.get_options() else {}  # it takes seconds to compile
    with xr.set_options(**without_numbagg):
        np.testing.assert_allclose(found.values, cube.groupby("time.month").median().transpose("y", "month", "x"))
    assert st.topk(cube, 3, by=[cube.time.dt.year, cube.time.dt.season]).values.shape == (3, 8, 3, 2)
    with pytest.raises(ValueError, match="by: has other labels"):
        st.median(cube, by=cube.time.dt.month[::-1])
    with pytest.raises(ValueError, match="by: has the dimensions"):
        st.median(cube, 0, by=cube.time.dt.month[:3])


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow", "duckdb"])
@pytest.mark.parametrize("name", CALLS)
def test_tables(library, name):
    module = pytest.importorskip(library)
    columns = {"a": [5, 2, 9, 4, 7, 1, 1], "b": [0.5, None, 3, 2, None, 8, 1], "c": [None, 6, 3, None, 1, 2, 2]}
    if library == "pandas":
        table = module.DataFrame(columns).astype({"c": "Int64"})
    else:
        table = module.DataFrame(columns, strict=False) if library == "polars" else pytest.importorskip("pyarrow").table(columns)
    table = module.connect().from_arrow(table) if library == "duckdb" else table
    matrix = np.array(list(columns.values()), float).T
    check_slices(name, CALLS[name](table, by=KEYS), matrix, 0, KEYS)
    check_slices(name, CALLS[name](table, by=[0, 1, 0], dim=1), matrix, 1, [0, 1, 0])


def test_a_data_frame_matches_pandas():
    pd = pytest.importorskip("pandas")
    frame = pd.DataFrame(np.random.default_rng(3).normal(size=(7, 3)), list("tuvwxyz"), list("abc"))
    by = pd.Series(KEYS, frame.index)
    np.testing.assert_allclose(st.median(frame, by=by, method="linear").values, frame.groupby(by, sort=False).median())
    assert st.median(frame[["a"]], by=by, method="lower").values.shape == (3, 1)
    with pytest.raises(ValueError, match="by: has other labels"):
        st.median(frame, by=by[::-1], method="lower")
    with pytest.raises(ValueError, match="its int64 became float64 beside the other columns"):
        st.median(frame.assign(d=2**60 + 1), by=by, method="lower")
    with pytest.raises(TypeError, match="columns of datetime64.* and float64"):
        st.median(frame.assign(d=pd.Timestamp(0)), by=by, method="lower")
    with pytest.raises(TypeError, match="x: .*cast"):
        st.median(frame.assign(d="text"), by=by, method="lower")


def test_an_arrow_table_with_one_column_is_that_column():
    table = pytest.importorskip("pyarrow").table({"x": np.arange(7.0)})
    assert st.median(table, by=KEYS, method="lower").values.tolist() == [2, 4, 3]
    assert st.median(table, offsets=[0, 3, 7], method="lower").tolist() == [1, 4]


@pytest.mark.parametrize("method", ["linear", "midpoint", "hazen"])
@pytest.mark.parametrize("dtype", ["M8[ns]", "m8[ns]", "M8[D]"])
def test_times_are_interpolated_exactly(dtype, method):
    random = np.random.default_rng(4)
    x, by, q = (random.integers(0, 1000, 60) + (2**60 if "ns" in dtype else 0)).astype(dtype), random.integers(0, 12, 60), [0.5, 0.3]
    x[::9] = "NaT"
    for nan in ("omit", "propagate"):
        found = st.quantile(x, q, by=by, method=method, nan=nan)
        assert found.values.dtype == x.dtype and found.indices is None
        assert_same(found.values, np.stack([st.quantile(x[by == key], q, method=method, nan=nan) for key in found.keys], 1))
    with pytest.raises(st.Error, match="row 0 is NaN"):
        st.quantile(x, q, by=by, method=method, nan="error")


def test_durations_by_offsets_and_with_a_mask():
    waits = np.array([10, 21, 40, 7, 9], "m8[s]")
    assert st.median(waits, offsets=[0, 2, 2, 5], method="linear").astype(str).tolist() == ["16 seconds", "NaT", "9 seconds"]
    found = st.median(np.ma.array(waits, mask=[0, 1, 0, 1, 1]), by=[0, 0, 0, 1, 1], method="linear").values
    assert found.mask.tolist() == [False, True] and found[0] == np.timedelta64(25, "s")
