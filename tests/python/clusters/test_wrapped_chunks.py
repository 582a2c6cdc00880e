# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.xarray and spiraltorch.numpy give what xarray and NumPy do for quantities and Dask arrays."""
import numpy as np
import pytest

import spiraltorch as st

da = pytest.importorskip("dask.array", reason="Dask is not installed")
pint = pytest.importorskip("pint", reason="pint is not installed")
xr = pytest.importorskip("xarray", reason="xarray is not installed")

NUMBERS = np.array([[3.0, 1, 4, 1], [5, 9, 2, 6]])


@pytest.mark.parametrize("is_chunked", [False, True])
def test_xarray_keeps_the_unit(is_chunked):
    array = xr.DataArray(pint.Quantity(da.from_array(NUMBERS, 2) if is_chunked else NUMBERS, "degC"), dims=["x", "t"])
    for found, wanted in ((st.xarray.median(array, "t"), [2, 5.5]), (st.xarray.median(array), 3.5),
                          (st.xarray.quantile(array, [1], "t"), [[4, 9]]), (st.xarray.topk(array, 1, "t"), [[4], [9]])):
        assert (isinstance(found.data.magnitude, da.Array), found.data.units) == (is_chunked, array.data.units)
        assert np.asarray(found.data.magnitude).tolist() == wanted


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("depths", [np.arange(4.0), da.arange(4.0, chunks=2)], ids=["in memory", "chunked"])
def test_the_top_k_of_a_chunked_array_keeps_the_unit_of_a_coordinate(depths):
    array = xr.DataArray(da.from_array(NUMBERS, 2), dims=["x", "t"], coords={"depth": ("t", pint.Quantity(depths, "m"))})
    found = st.xarray.topk(array, 1, "t").depth.data
    assert (found.units, found.magnitude.compute().tolist()) == (array.depth.data.units, [[2], [1]])


@pytest.mark.parametrize("name", ["median", "nanmedian"])
def test_numpys_medians_reach_dasks(name):
    found = getattr(st.numpy, name)(da.from_array(NUMBERS, 2), axis=1)
    assert isinstance(found, da.Array) and found.compute().tolist() == [2, 5.5]
