# SPDX-License-Identifier: AGPL-3.0-or-later
"""rolling_median and rolling_quantile. tests/unit/algorithms/test_rolling.c covers the kernels."""
import array

import numpy as np
import pytest

import spiraltorch as st

RANDOM = np.random.default_rng(0)
NOISE = RANDOM.standard_normal(700)
GAPS = np.where(RANDOM.random(700) < 0.2, np.nan, NOISE)
SPECIAL = RANDOM.choice([0.0, -0.0, 0.0, -0.0, 1.5, -2, np.inf, -np.inf, np.nan], 300)


def by_definition(x, q, window, min_count, center, method):
    after = (window - 1) // 2 if center else 0
    windows = [x[max(i + after + 1 - window, 0):i + after + 1] for i in range(len(x))]
    found = np.array([st.quantile(each, q, nan="omit", method=method) for each in windows])
    if min_count > 1:
        found[[np.count_nonzero(each == each) < min_count for each in windows]] = np.nan
    return found.T


@pytest.mark.parametrize("window", [1, 2, 5, 8, 51, 64, 1000])
@pytest.mark.parametrize("center", [False, True])
def test_each_value_has_the_bits_of_quantile(window, center):
    integers = (NOISE[:300] * 2**60).astype("i8")
    for x, method, min_count in [(SPECIAL, "linear", 1), (SPECIAL.astype("f4"), "hazen", window // 2), (SPECIAL.astype("f2"), "lower", 0),
                                 (integers, "linear", window), (integers.astype("u1"), "nearest", 1)]:
        found = st.rolling_quantile(x, [0.5, 0.1], window, min_count=min_count, center=center, method=method)
        wanted = by_definition(x, [0.5, 0.1], window, min_count, center, method)
        assert (found.dtype, found.shape, found.tobytes()) == (wanted.dtype, wanted.shape, wanted.tobytes())


@pytest.mark.parametrize("dtype", ["f2", "f4", "f8"])
@pytest.mark.parametrize("window", [3, 4, 9, 20, 31])
def test_zeros_have_the_sign_that_a_stable_sort_gives(dtype, window):
    tiny = np.finfo(dtype).smallest_subnormal
    mixed = np.random.default_rng(1).choice([0.0, -0.0] * 6 + [tiny, -tiny, np.inf, -np.inf, np.nan, -np.nan], 700)
    for x in (np.round(NOISE * 0.1), np.round(NOISE), mixed):
        x = x.astype(dtype)
        rows = np.sort(np.lib.stride_tricks.sliding_window_view(x.astype("f8"), window), kind="stable")
        rows = [row[row == row] for row in rows]
        for method, rounding in (("lower", np.floor), ("higher", np.ceil)):
            found = st.rolling_quantile(x, 0.5, window, min_count=1, method=method)[window - 1:]
            wanted = np.array([row[int(rounding((len(row) - 1) / 2))] if len(row) else np.nan for row in rows], dtype)
            assert found.tobytes() == wanted.tobytes()


@pytest.mark.parametrize("window", [1, 4, 5, 100, 101, 900])
@pytest.mark.parametrize("center", [False, True])
def test_pandas_agrees(window, center):
    pd = pytest.importorskip("pandas", reason="pandas is not installed")
    table = pd.DataFrame({"noise": NOISE, "gaps": GAPS})
    for min_count in (None, 0, 1, window // 2):
        rolling = table.rolling(window, min_periods=min_count, center=center)
        np.testing.assert_allclose(st.rolling_median(table, window, 0, min_count=min_count, center=center), rolling.median(), atol=1e-14)
        np.testing.assert_allclose(st.rolling_quantile(table["gaps"], 0.9, window, min_count=min_count, center=center),
                                   rolling.quantile(0.9)["gaps"], atol=1e-14)


@pytest.mark.parametrize("window", [3, 45])
def test_any_axis_and_strides(window):
    whole = RANDOM.standard_normal((50, 3, 100, 2)).astype("f4")
    for x in (whole, whole[::-1, :, ::2], whole.T, np.broadcast_to(whole[:, :1], whole.shape)):
        for axis in range(-2, 2):
            wanted = np.apply_along_axis(lambda row: st.rolling_median(row.copy(), window, min_count=2), axis, x)
            np.testing.assert_array_equal(st.rolling_median(x, window, axis=axis, min_count=2), wanted)


def test_empty_inputs():
    assert st.rolling_median(np.zeros((0, 4), "i2"), 3).shape == (0, 4)
    assert st.rolling_median(np.zeros((4, 0)), 3).shape == (4, 0)
    assert st.rolling_quantile(NOISE, [], 3).shape == (0, 700)


def test_a_huge_window_is_an_expanding_one():
    assert st.rolling_median(np.array([5, 1, 4, 9]), 2**62, min_count=1).tolist() == [5, 3, 4, 4.5]


def test_the_result_belongs_to_the_library_of_x():
    assert st.rolling_median(array.array("i", [5, 1, 4]), 2, min_count=1).tolist() == [5, 3, 2.5]
    found = st.rolling_median(st.tensor([5.0, 1.0, 4.0]), 2, min_count=1)
    assert isinstance(found, st.Tensor) and found.tolist() == [5, 3, 2.5]
    with pytest.raises(ValueError, match="requires a gradient"):
        st.rolling_median(st.ones(3, requires_grad=True), 2)


def test_torch():
    torch = pytest.importorskip("torch", reason="PyTorch is not installed")
    found = st.rolling_median(torch.tensor([[5, 1, 4]], dtype=torch.bfloat16), 2, min_count=1)
    assert found.dtype == torch.bfloat16 and found.tolist() == [[5, 3, 2.5]]
    with pytest.raises(ValueError, match="requires a gradient"):
        st.rolling_median(torch.ones(3, requires_grad=True), 2)


def test_xarray():
    xr = pytest.importorskip("xarray", reason="xarray is not installed")
    x = xr.DataArray(GAPS.reshape(70, 10), dims=("time", "site"))
    # numbagg, if it is installed, would compile its kernels for 20 seconds.
    with xr.set_options(**{"use_numbagg": False} if "use_numbagg" in xr.get_options() else {}):
        expected = x.rolling(time=6, min_periods=2, center=True).median()
    np.testing.assert_allclose(st.rolling_median(x, 6, 0, min_count=2, center=True), expected)


@pytest.mark.parametrize(("options", "error", "message"), [
    ({"window": 0}, ValueError, "^window: must be at least 1"), ({"window": 2.5}, TypeError, "^window:"),
    ({"min_count": 4}, ValueError, "^min_count: must be between 0 and the window, 3"), ({"min_count": -1}, ValueError, "^min_count:"),
    ({"q": 50}, ValueError, "^q:"), ({"dim": 1}, ValueError, "^dim: 1"), ({"dim": None}, TypeError, "^dim:"),
    ({"dim": 0, "axis": -1}, ValueError, "aliases"), ({"method": "mean"}, ValueError, "^method:"),
    ({"x": np.arange(9), "method": "lower"}, ValueError, "returns integers; use a min_count of at most 1"),
    ({"x": np.array(1.0)}, ValueError, "^x: has no axis"), ({"x": {1, 2}}, TypeError, "^x: expected an array"),
])
def test_invalid_arguments(options, error, message):
    with pytest.raises(error, match=message):
        st.rolling_quantile(**{"x": NOISE, "q": 0.5, "window": 3, **options})


@pytest.mark.parametrize(("library", "constructor"), [("pandas", "DataFrame"), ("polars", "DataFrame"), ("pyarrow", "table")])
def test_a_data_frame_needs_an_axis(library, constructor):
    frame = getattr(pytest.importorskip(library, reason=f"{library} is not installed"), constructor)({"a": [1.0, 3.0], "b": [5.0, 9.0]})
    for call in (st.rolling_median, lambda x, window, **options: st.rolling_quantile(x, 0.5, window, **options)):
        with pytest.raises(ValueError, match="give dim=0"):
            call(frame, 2)
        assert call(frame, 2, dim=0)[1].tolist() == call(frame, 2, axis=0)[1].tolist() == [2, 7]
        assert call(frame, 2, dim=-1)[:, 1].tolist() == [3, 6]
        assert call(frame["a"], 2)[1] == 2


@pytest.mark.parametrize("dtype", ["timedelta64[ms]", "datetime64[ms]"])
def test_the_advice_for_times_keeps_nat_missing(dtype):
    x = np.array([1000, "NaT", 4000], dtype)
    with pytest.raises(TypeError, match="convert them to seconds") as caught:
        st.QuantileSketch().add(x)
    seconds = eval(str(caught.value).rpartition(": ")[2], {"x": x, "np": np})
    assert st.rolling_median(seconds, 3, min_count=1).tolist() == [1, 1, 2.5]
