# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.xarray gives the same result for chunked and in-memory data, for every dtype of the data and of a coordinate."""
import pickle

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")
xr = pytest.importorskip("xarray", reason="xarray is not installed")

NUMBERS = np.array([[1, 5, 2, 3], [7, 0, 7, 4]])
TOKYO = pd.date_range("2020-06-01", periods=4, tz="Asia/Tokyo")
DATA_DTYPES = ["?", "i1", "i2", "i4", "i8", "u1", "u2", "u4", "u8", "f2", "f4", "f8", "M8[ns]", "M8[s]", "m8[ns]", "m8[s]"]
COORDINATES = {
    **{dtype: NUMBERS[0].astype(dtype) for dtype in [*DATA_DTYPES, "c16", "U3", "S3", "O"] if dtype != "f2"},  # no pandas index holds f2
    "time zone": TOKYO,
    "category": pd.Categorical(list("abab")),
    "period": pd.period_range("2020", periods=4, freq="M"),
    "interval": pd.interval_range(0, 4),
    "Int64": pd.array([1, 2, None, 4], "Int64"),
    "boolean": pd.array([True, False, None, True], "boolean"),
    "string": pd.Index(list("abcd"), dtype="string"),
    "default string": pd.Index(list("abcd")),
    "range": pd.RangeIndex(3, 7),
}
CALLS = {
    "topk": lambda array: st.xarray.topk(array, 3, "t"),
    "bottomk": lambda array: st.xarray.topk(array, 4, "t", largest=False),
    "median": lambda array: st.xarray.median(array, "t"),
    "quantile": lambda array: st.xarray.quantile(array, [0.25, 1], "t", skipna=True),
}


def forbid_computing(*arguments, **keywords):
    raise AssertionError("computed before the result was asked for")


def content(array):
    """Everything that is compared. xarray's assert_identical ignores dtypes, and finds pandas.NA unequal to itself."""
    variables = {None: array, **array.coords}
    described = {name: (each.dims, each.dtype, each.attrs, repr(each.values.tolist())) for name, each in variables.items()}
    return array.name, set(array.indexes), described


def assert_lazy_equals_eager(call, array):
    eager, chunked = call(array), array.copy(data=array.variable.chunk({"t": 3}).data)
    with dask.config.set(scheduler=forbid_computing):
        lazy = call(chunked)
        repr(lazy)
    with dask.config.set(scheduler="sync"):
        computed = lazy.compute()
    assert content(computed) == content(eager.compute())
    assert lazy.dtype == eager.dtype and all(each.dtype == eager[name].dtype for name, each in lazy.coords.items())


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("dtype", DATA_DTYPES)
def test_data(dtype, call):
    data = NUMBERS.astype(dtype)
    if dtype == "?" and call in ("topk", "bottomk"):
        for array in (xr.DataArray(data[0], dims="t"), xr.DataArray(data[0], dims="t").chunk(2)):
            with pytest.raises(TypeError, match="bool cannot be ranked"):
                CALLS[call](array)
        return
    if data.dtype.kind in "fMm":
        data[1, 1] = "nan" if data.dtype.kind == "f" else "NaT"
    assert_lazy_equals_eager(CALLS[call], xr.DataArray(data, dims=("y", "t"), name="heat", attrs={"units": "K"}))


@pytest.mark.parametrize("ndim", [1, 2])
@pytest.mark.parametrize("kind", COORDINATES)
def test_coordinates(kind, ndim):
    array = xr.DataArray(NUMBERS, {"t": ("t", COORDINATES[kind], {"axis": "T"}), "label": ("t", COORDINATES[kind])}, ("y", "t"))
    assert_lazy_equals_eager(CALLS["topk"], array if ndim == 2 else array[0])


@pytest.mark.parametrize("call", CALLS)
def test_coordinates_of_another_dimension(call):
    array = xr.DataArray(NUMBERS, {"y": TOKYO[:2], "label": ("y", pd.Categorical(["a", "b"]))}, ("y", "t"))
    assert_lazy_equals_eager(CALLS[call], array)


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("stacked", [("t", "s"), ("s", "t")])
def test_a_multi_index(stacked, call):
    array = xr.DataArray(np.arange(16).reshape(4, 2, 2) % 7, {"a": [10, 20], "b": ["p", "q"]}, (stacked[0], "a", "b"))
    assert_lazy_equals_eager(CALLS[call], array.stack({stacked[1]: ("a", "b")}))


def test_the_time_zone_is_kept():
    heat = xr.DataArray(NUMBERS[0], {"t": TOKYO})
    lazy = CALLS["topk"](heat.chunk(t=2))
    with dask.config.set(scheduler="sync"):
        assert list(pickle.loads(pickle.dumps(lazy)).compute().t.data) == list(TOKYO[[1, 3, 2]])
        for key in (0, slice(1, None), [2, 0]):
            assert content(CALLS["topk"](heat.chunk(t=2))[key].compute()) == content(CALLS["topk"](heat)[key].compute())
        assert lazy.to_dataframe("heat").t.tolist() == list(TOKYO[[1, 3, 2]])
