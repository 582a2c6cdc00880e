# SPDX-License-Identifier: AGPL-3.0-or-later
"""A statistic of no elements is NaN or NaT if missing values are omitted and the result can hold it, and otherwise an error."""
import numpy as np
import pytest

import spiraltorch as st

STATISTICS = {
    "median": lambda x, **options: st.median(x, method="linear", **options),
    "quantiles": lambda x, **options: st.quantile(x, [0.1, 0.9], **options),
    "mad": st.mad,
    "iqr": st.iqr,
    "trimmed_mean": lambda x, **options: st.trimmed_mean(x, 0.1, **options),
}
EACH_STATISTIC = pytest.mark.parametrize("statistic", STATISTICS.values(), ids=STATISTICS)
EMPTY_COLUMNS = {
    "pandas": lambda pd: pd.Series([1.0])[:0],
    "pandas nullable": lambda pd: pd.Series([], dtype="Int64"),
    "pandas categorical": lambda pd: pd.Series([1.0], dtype="category")[:0],
    "polars": lambda pl: pl.Series([], dtype=pl.Int16),
    "pyarrow": lambda pa: pa.array([], pa.float32()),
    "pyarrow without chunks": lambda pa: pa.chunked_array([], pa.int64()),
    "torch": lambda torch: torch.zeros(0),
    "torch bfloat16": lambda torch: torch.zeros(0, dtype=torch.bfloat16),
    "jax": lambda jax: jax.numpy.zeros(0),
    "array": lambda array: array.array("d"),
    "collections": lambda collections: collections.deque(),
    "spiraltorch": lambda st: st.zeros(0),
}


def is_missing(found):
    found = np.array(found.tolist(), float) if hasattr(found, "tolist") else np.array(found)
    return found.size > 0 and np.isnan(found).all()


@EACH_STATISTIC
@pytest.mark.parametrize("dtype", ["f2", "f4", ">f8", "i1", "u8", "M8[s]", "m8[ns]"])
@pytest.mark.parametrize(("shape", "options"), [((0,), {}), ((0, 3), {"dim": 0}), ((2, 0, 3), {"dim": 1, "keepdim": True}), ((2, 0), {})])
def test_results_are_like_those_of_one_element(statistic, dtype, shape, options):
    found = statistic(np.zeros(shape, dtype), nan="omit", **options)
    model = statistic(np.zeros([max(size, 1) for size in shape], dtype), nan="omit", **options)
    assert (type(found), found.dtype, found.shape) == (type(model), model.dtype, model.shape)
    assert np.isnan(found).all()
    for nan in "propagate", "error":
        with pytest.raises(ValueError, match="no elements"):
            statistic(np.zeros(shape, dtype), nan=nan, **options)


@EACH_STATISTIC
@pytest.mark.parametrize("name", EMPTY_COLUMNS)
def test_containers(statistic, name):
    assert is_missing(statistic(EMPTY_COLUMNS[name](pytest.importorskip(name.split()[0])), nan="omit"))


@EACH_STATISTIC
@pytest.mark.parametrize("dtype", ["f8", "i2", "i8"])
def test_masked_arrays_give_masked_results(statistic, dtype):
    found = statistic(np.ma.zeros((0, 2), dtype), dim=0)
    assert found.shape[-1] == 2 and found.mask.all()


def test_integer_results_cannot_be_missing():
    for options in {}, {"weights": np.zeros(0)}, {"weights": []}, {"lengths": [0], "dim": 0}:
        with pytest.raises(ValueError, match="no elements"):
            st.median(np.zeros(0, "i4"), nan="omit", **options, method="lower")


@pytest.mark.parametrize("dtype", ["f4", "M8[s]"])
def test_weights_lengths_and_frames(dtype):
    x = np.zeros((2, 0), dtype)
    for options in {"weights": np.zeros(0)}, {"weights": []}, {"lengths": [0, 0]}, {"weights": [], "lengths": [0, 0]}:
        assert np.isnan(st.median(x, 1, nan="omit", **options)).tolist() == [True, True]
    assert np.isnan(st.median(list(x), 1, nan="omit")).tolist() == [True, True]


@pytest.mark.parametrize("dtype", ["f4", "i8", "M8[s]"])
def test_streams_and_parts(dtype):
    part, partial = np.zeros(0, dtype), st.PartialQuantile(0.5, nan="omit")
    assert np.isnan(st.stream_quantile([part, part], 0.5, nan="omit"))
    bounds = partial.bounds([partial.sample(part)] * 2)
    assert np.isnan(partial.finish(bounds, [partial.count(part, bounds)] * 2))


@pytest.mark.parametrize("name", ["median", "quantiles", "trimmed_mean"])
def test_tensors_with_gradients(name):
    found = STATISTICS[name](st.zeros(0, 2, requires_grad=True), dim=0, nan="omit")
    assert is_missing(found) and found.requires_grad and found.shape[-1] == 2


def test_pandas_and_xarray_agree():
    pd, xr = pytest.importorskip("pandas"), pytest.importorskip("xarray")
    frame = pd.DataFrame({"a": [1.0], "b": [2]})[:0]
    np.testing.assert_array_equal(st.median(frame, 0, method="linear", nan="omit"), frame.median())
    period = xr.DataArray(np.ones((3, 2), "f4"), {"time": [1, 2, 3], "site": ["a", "b"]}).sel(time=slice(7, 9))
    expected = xr.DataArray(np.full(2, np.nan, "f4"), {"site": ["a", "b"]})
    xr.testing.assert_identical(st.xarray.median(period, "time"), expected)
    xr.testing.assert_identical(st.xarray.quantile(period, 0.9, "time"), expected.assign_coords(quantile=0.9))


def test_dask():
    da = pytest.importorskip("dask.array")
    x = da.arange(6.0, chunks=2)
    for empty in x[:0], x[x > 100]:
        assert np.isnan(st.dask.median(empty, nan="omit", method="lower").compute())
        with pytest.raises(ValueError, match="no elements"):
            st.dask.median(empty.astype("i4"), nan="omit", method="lower").compute()
    assert np.isnan(st.dask.quantile(da.zeros((0, 3), chunks=2), [0.1, 0.9], 0, nan="omit").compute()).tolist() == [[True] * 3] * 2
