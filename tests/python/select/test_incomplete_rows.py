# SPDX-License-Identifier: AGPL-3.0-or-later
"""Masked arrays and lengths=: each row gives what its remaining elements give alone."""
import numpy as np
import pytest

import spiraltorch as st

DTYPES = ["f2", "f4", ">f8", "u2", "i4", "i8"]


def masked_array(dtype):
    """Ties, extreme values and NaN, both masked and unmasked. Along axis 1, one row is fully masked."""
    random = np.random.default_rng(0)
    info = np.iinfo(dtype) if np.dtype(dtype).kind != "f" else None
    values = [info.min, info.max, info.max - 1, 0, 1, 7] if info else [-np.inf, np.inf, np.nan, -0.0, *[0, 1, 2.5, 7] * 3]
    mask = random.random((4, 9, 3)) < 0.4
    mask[1, :, 2] = True
    return np.ma.array(random.choice(np.array(values, dtype), mask.shape), mask=mask)


def rows_of(x):
    return [x[i, :, j] for i in range(x.shape[0]) for j in range(x.shape[2])]


@pytest.mark.parametrize("dtype", DTYPES)
@pytest.mark.parametrize("nan", ["propagate", "omit"])
@pytest.mark.parametrize("function", [
    st.median, lambda x, **options: st.quantile(x, 0.3, **options), lambda x, **options: st.trimmed_mean(x, 0.25, **options),
], ids=["median", "quantile", "trimmed_mean"])
def test_masked_reductions(dtype, nan, function):
    x = masked_array(dtype)
    found = function(x, axis=1, nan=nan, keepdims=True)
    assert found.shape == (4, 1, 3) and found.mask.tolist() == x.mask.all(axis=1, keepdims=True).tolist()
    wanted = np.array([function(row.compressed(), nan=nan) for row in rows_of(x) if row.count() > 0])
    assert found.dtype == wanted.dtype
    np.testing.assert_array_equal(found.compressed(), wanted)
    np.testing.assert_array_equal(function(x, nan=nan), function(x.compressed(), nan=nan))
    assert function(x[1, :, 2]) is np.ma.masked


@pytest.mark.parametrize("dtype", DTYPES)
@pytest.mark.parametrize("largest", [False, True])
def test_masked_topk(dtype, largest):
    x = masked_array(dtype)
    values, indices = st.topk(x, 6, 1, largest)
    assert values.shape == (4, 6, 3) and (values.mask == (indices == -1)).all()
    for row, row_values, row_indices in zip(rows_of(x), rows_of(values), rows_of(indices), strict=True):
        wanted = st.topk(row.compressed(), min(6, row.count()), largest=largest)
        assert row_values.compressed().tobytes() == wanted.values.tobytes()
        assert row_indices.tolist() == [*np.flatnonzero(~row.mask)[wanted.indices], *[-1] * (6 - len(wanted.indices))]


def test_other_selections():
    x = np.ma.masked_greater([[99, 3, 1, 99, 2], [4, 99, 99, 99, 99]], 50)
    assert st.midk2d(x, 1).indices.tolist() == [[4], [0]]
    assert st.bottomk2d(x, 2).values.tolist() == [[1, 2], [4, None]]
    assert st.rank_window(x, 1, 3, descending=True).indices.tolist() == [[4, 2], [-1, -1]]
    assert st.top_k(x, 2, axis=None)[1].tolist() == [5, 1]
    assert st.topk(x, 2, lengths=[2, 0]).indices.tolist() == [[1, -1], [-1, -1]]
    assert st.topk(x, 2, sorted=False, largest=False).indices.tolist() == [[2, 4], [0, -1]]
    assert st.topk(x[:0], 2).indices.shape == (0, 2)
    with pytest.raises(TypeError, match="^out: is not supported for masked"):
        st.topk(x, 1, out=(np.zeros((2, 1), "i8"), np.zeros((2, 1), "i8")))


def test_masks_with_weights_lengths_and_times():
    x = np.ma.masked_greater([[99, 3, 1, 99, 2], [99] * 5], 50)
    assert st.median(x, 1, weights=[100, 5, 1, 100, 1]).tolist() == [3, None]
    assert st.quantile(x, [0, 0.5], 1, lengths=[3, 5]).tolist() == [[1, None], [2, None]]
    assert st.median(x.astype("m8[s]"), 1).astype("i8").tolist() == [2, None]
    assert st.topk(x.astype("m8[s]"), 1).indices.tolist() == [[1], [-1]]
    assert st.median(np.ma.array([3, 1, 2])) == 2


@pytest.mark.parametrize("function", [st.median, lambda x, *dim, nan: st.topk(x, 1, *dim, nan=nan).values.max()])
def test_only_unmasked_nan_is_an_error(function):
    x = np.ma.array([[1, 1, 1], [np.nan, 1, np.nan]], mask=[[0, 0, 0], [1, 0, 1]])
    assert function(x, nan="error") == 1
    x.mask[1, 2] = False
    with pytest.raises(st.Error, match="row 1, column 2 is NaN"):
        function(x, 1, nan="error")


@pytest.mark.parametrize("dtype", ["f4", "u1", "i8"])
def test_masked_rolling_windows(dtype):
    x = np.ma.masked_greater(np.array([4, 99, 1, 99, 99, 99, 7], dtype), 50)
    assert st.rolling_median(x, 3, min_count=1).tolist() == [4, 4, 2.5, 1, 1, None, 7]
    lower = st.rolling_quantile(x, 0.5, 3, min_count=2, method="lower")
    assert lower.dtype == dtype and lower.tolist() == [None, None, 1, None, None, None, None]
    with pytest.raises(ValueError, match=r"below 2\*\*53"):
        st.rolling_median(np.ma.array([2**60, 1]), 1)


@pytest.mark.parametrize("dtype", ["f4", "i8", "m8[s]"])
def test_lengths(dtype):
    random = np.random.default_rng(1)
    x, lengths = random.integers(0, 99, (4, 9, 3)).astype(dtype), random.integers(1, 10, (4, 3))
    weights = random.random(9)
    for options in ({}, {"weights": weights}):
        wanted = [st.quantile(row[:n], [0.5, 0.8], **{name: each[:n] for name, each in options.items()})
                  for row, n in zip(rows_of(x), lengths.flat, strict=True)]
        found = st.quantile(x, [0.5, 0.8], 1, lengths=lengths, **options)
        assert found.shape == (2, 4, 3) and found.reshape(2, 12).T.tobytes() == np.array(wanted).tobytes()


def test_padding_is_ignored_and_an_empty_row_gives_nan():
    x = np.array([[4, 2, np.nan], [np.nan] * 3])
    np.testing.assert_array_equal(st.median(x, 1, lengths=[2, 0], nan="error", method="lower"), [2, np.nan])
    assert st.median(x[0], lengths=1, method="lower") == 4


def test_lengths_keep_gradients():
    x = st.tensor([[5.0, 1.0, 3.0], [7.0, 8.0, 0.0], [2.0, 9.0, 4.0]], requires_grad=True)
    st.median(x, 1, lengths=st.tensor([3, 2, 3]), method="linear").sum().backward()
    assert x.grad.tolist() == [[0, 0, 1], [0.5, 0.5, 0], [0, 0, 1]]


def test_lengths_of_torch_tensors():
    torch = pytest.importorskip("torch", reason="PyTorch is not installed")
    found = st.median(torch.tensor([[5, 1, 3], [7, 8, 0], [2, 9, 4]], dtype=torch.bfloat16), 1, lengths=torch.tensor([3, 2, 3]))
    assert found.dtype == torch.bfloat16 and found.tolist() == [3, 7, 4]


@pytest.mark.parametrize(("options", "error", "message"), [
    ({"lengths": [1, 4]}, ValueError, "between 0 and the size of the axis, 3"), ({"lengths": [-1, 1]}, ValueError, "between 0"),
    ({"lengths": [1]}, ValueError, r"has shape \(1,\); expected \(2,\)"), ({"lengths": [1.0, 2.0]}, TypeError, "expected integers"),
    ({"lengths": [1, 0]}, ValueError, "row 1 is empty"), ({"lengths": 1, "dim": None}, ValueError, "single axis"),
])
def test_invalid_lengths(options, error, message):
    with pytest.raises(error, match="^lengths: .*" + message):
        st.median(np.ones((2, 3), "i4"), **{"dim": 1, **options}, method="lower")
