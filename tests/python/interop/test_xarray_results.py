# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.xarray assembles its results itself. They must be those of xarray's own methods."""
import numpy as np
import pytest

import spiraltorch as st

xr = pytest.importorskip("xarray")


@pytest.fixture(autouse=True)
def without_numbagg():
    """Compiling its functions would take most of the time."""
    with xr.set_options(use_numbagg=False):
        yield


@pytest.fixture(params=["private constructors", "public interface"])
def array(request, monkeypatch):
    if request.param == "public interface":
        monkeypatch.setattr(st.xarray, "_HAS_FAST_PATHS", False)
    values = np.random.default_rng(0).permutation(40).reshape(5, 4, 2).astype("f8")
    coordinates = {"t": np.arange(5).astype("M8[ns]"), "y": ("y", np.arange(4.0), {"units": "m"}), "z": ["a", "b"], "scalar": 3,
                   "area": (("y", "z"), values[0]), "depth": ("t", values[:, 0, 0])}
    return xr.DataArray(values, coordinates, ("t", "y", "z"), "heat", {"units": "K"})


@pytest.mark.parametrize("dim", [None, ..., "t", ["t", "z"]])
@pytest.mark.parametrize("option", ["default", True, False])
def test_reductions(array, dim, option):
    with xr.set_options(keep_attrs=option):
        xr.testing.assert_identical(st.xarray.median(array, dim), array.median(dim))
        for q in (0.25, [0.75, 0.25]):
            found, expected = st.xarray.quantile(array, q, dim), array.quantile(q, dim)
            xr.testing.assert_equal(found, expected)
            assert (found.name, found.attrs, set(found.xindexes)) == (expected.name, expected.attrs, set(expected.xindexes))


@pytest.mark.parametrize("axis", range(3))
def test_topk(array, axis):
    dim = array.dims[axis]
    places = xr.Variable(["rank" if each == dim else each for each in array.dims], np.argsort(-array.values, axis).take([0, 1], axis))
    xr.testing.assert_identical(st.xarray.topk(array, 2, dim), array.isel({dim: places}))


@pytest.mark.parametrize("q", [0.5, [0.5, 1]])
def test_results_share_no_attributes(array, q):
    found = st.xarray.quantile(array, q, "t", keep_attrs=True)
    found.attrs["units"] = found["quantile"].attrs["units"] = found.y.attrs["units"] = "changed"
    assert (array.units, array.y.units, st.xarray.quantile(array, q, "t")["quantile"].attrs) == ("K", "m", {})


@pytest.mark.parametrize("dtype", ["f4", "i8", "i4"])
@pytest.mark.parametrize("method", ["linear", "midpoint", "nearest", "hazen", "averaged_inverted_cdf"])
def test_long_slices_are_interpolated_in_float64(dtype, method):
    values = (np.random.default_rng(1).normal(size=(500, 50)) * (1e17 if dtype == "i8" else 1e8)).astype(dtype)
    for x in [values, *(np.where(values > 1e8, np.float32(odd), values) for odd in (np.nan, np.inf) if dtype == "f4")]:
        for q, dim, axis in [(0.37, None, None), ([1, 0.84, 0.5, 0], "dim_0", 0)]:
            expected = st.quantile(x.astype("f8"), q, axis, method=method, nan="omit")
            assert st.xarray.quantile(xr.DataArray(x), q, dim, method=method).values.tobytes() == expected.tobytes()


def test_results_share_no_index(array):
    q = np.array([0.25, 0.75])
    index = st.xarray.quantile(array, q, "t").xindexes["quantile"].index
    index.name = "percent"
    later = st.xarray.quantile(array, q, "t").xindexes["quantile"].index
    assert (later.name, later.tolist()) == ("quantile", [0.25, 0.75])


@pytest.mark.filterwarnings("ignore:Duplicate dimension names")
def test_quantiles_of_quantiles(array):
    first = st.xarray.quantile(array, [0, 1], "t")
    xr.testing.assert_equal(st.xarray.quantile(first, [0, 0.5, 1], "quantile"),
                            first.rename(quantile="old").quantile([0, 0.5, 1], "old"))
    found = st.xarray.quantile(first, [0.25, 0.75], "y")
    assert found.dims == ("quantile", "quantile", "z")
    assert found.indexes["quantile"].tolist() == [0.25, 0.75]
    np.testing.assert_array_equal(found.values, np.quantile(first.values, [0.25, 0.75], 1))
