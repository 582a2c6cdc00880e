# SPDX-License-Identifier: AGPL-3.0-or-later
"""The calls that the extension answers by itself give what the general code in Python does."""
import datetime

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import _engine

REDUCTIONS = [st.median, st.mad, st.iqr, lambda x, *dim, **options: st.quantile(x, [0.9, 0.4], *dim, **options)]


class OtherMasked(np.ma.MaskedArray):
    """The extension leaves subclasses to Python."""


@pytest.mark.parametrize("call", REDUCTIONS)
@pytest.mark.parametrize("dtype", ["f4", "f8", ">f8"])
@pytest.mark.parametrize("unmasked", [1, np.nan, np.inf])
def test_masked_reductions(call, dtype, unmasked):
    values = np.random.default_rng(0).normal(size=(5, 6)).astype(dtype)
    values[0], values[1] = np.nan, unmasked
    x = np.ma.array(values, mask=(values < 0) | (np.arange(5)[:, None] == 0))
    for array, dim in [(x, 1), (x.T, 0), (x[::-2], (0, 1)), (x[0], 0), (np.ma.array(values[2:]), 1)]:
        for options in ({}, {"nan": "omit", "keepdim": True}):
            assert repr(call(array, dim, **options)) == repr(call(array.view(OtherMasked), dim, **options))


@pytest.mark.parametrize("library", ["torch", "spiraltorch"])
@pytest.mark.parametrize("dtype", ["float16", "float32", "float64", "int32", "int64", "uint8"])
def test_tensors(library, dtype):
    module, x = pytest.importorskip(library), np.random.default_rng(1).integers(1, 99, (4, 5, 6)).astype(dtype)
    tensor = module.tensor(x, dtype=getattr(module, dtype))
    medians = lambda a, dim: st.median(a, dim, method="lower"), lambda a, dim: st.median(a, dim, weights=a)
    for call in (*medians, *REDUCTIONS[1:], lambda a, dim: st.sigma_clip(a, 1, dim).mask):
        found, expected = call(tensor, (0, 2)), call(x, (0, 2))
        assert type(found) is type(tensor) and found.tolist() == expected.tolist()
        assert found.dtype == getattr(module, expected.dtype.name)


@pytest.mark.parametrize("call", [st.rolling_median, st.rolling_mad, st.rolling_rank])
@pytest.mark.parametrize(("dtype", "window"), [("M8[s]", "5s"), ("M8[s]", "2500ms"), ("M8[M]", "70D"), ("i8", 4), ("i8", 2.5), ("f8", 2.5),
                                               ("m8[ms]", datetime.timedelta(milliseconds=4))])
def test_windows_by_time(call, dtype, window):
    random = np.random.default_rng(2)
    x, times = random.random(40), random.integers(0, 3, 40).cumsum().astype(dtype)
    strided = times.repeat(2)[::2]
    for options in ({}, {"center": True}, {"closed": "both", "min_periods": 2}, {"by": np.arange(40) % 3}):
        assert np.array_equal(call(x, window, times=times, **options), call(x, window, times=strided, **options), equal_nan=True)


def test_wide_polars_frames_keep_integers_exact():
    pl = pytest.importorskip("polars")
    frame = pl.DataFrame({str(column): [2**60 + 1, 2**60, None] for column in range(30)})
    assert _engine.read_values(frame[:2]).tolist() == [[2**60 + 1] * 30, [2**60] * 30]
    with pytest.raises(ValueError, match="because of nulls"):
        st.median(frame, 0)


def test_a_statistic_of_a_tensor_can_be_written_to(recwarn):
    spread = st.mad(st.ones(3, 2), 0)
    spread[0] = 1
    del spread  # a modified copy warns when it is dropped
    assert not recwarn.list


def test_astropy_tables_beside_labeled_arguments():
    """A Table has iloc, but no index."""
    pd, table = pytest.importorskip("pandas"), pytest.importorskip("astropy.table")
    x = table.Table({"a": [1.0, 5.0, 3.0], "b": [8.0, 6.0, 4.0]})
    for by in (table.Table({"field": [0, 1, 0], "band": [2, 2, 2]}), pd.Series([0, 1, 0])):
        assert st.median(x, by=by, method="lower").values.tolist() == [[1, 4], [5, 6]]
        assert st.median(pd.Series([1, 5, 3]), by=by, method="lower").values.tolist() == [1, 5]
    assert st.rolling_median(x, 2, 0, times=pd.Series([0, 1, 5])).tolist() == [[1, 8], [3, 7], [3, 4]]


def test_a_pandas_series_of_structs_is_no_matrix():
    pd, pa = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    series = pd.Series(pd.arrays.ArrowExtensionArray(pa.array([{"price": 1.5, "volume": 900.0}])))
    with pytest.raises(TypeError, match="x: has structs"):
        st.median(series)
