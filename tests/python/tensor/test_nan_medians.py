# SPDX-License-Identifier: AGPL-3.0-or-later
"""The tensors' median, nanmedian and nanquantile select what a stable sort would, and the functions take every container."""
import array

import pytest

np = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

NAN = float("nan")
MATRIX = [[4, NAN, 3, 2], [9, 7, 8, 6]]


def tied(dtype, holes):
    """Enough elements for the quantile kernels, with ties, both zeros, a row without NaN and a row without numbers."""
    random = np.random.default_rng(0)
    x = random.integers(-9, 10, (6, 300)) * random.choice([-1.0, 1.0], (6, 300))
    if holes:
        x[1:][random.random((5, 300)) < holes] = NAN
        x[5] = NAN
    return st.tensor(x).to(dtype)


@pytest.mark.parametrize(("dtype", "holes"), [(st.float32, 0.2), (st.float64, 0), (st.float16, 0.2), (st.bfloat16, 0.2), (st.int8, 0)])
@pytest.mark.parametrize("dim", [0, -1])
def test_medians_point_to_the_first_equal_element(dtype, holes, dim):
    x = tied(dtype, holes).requires_grad_(dtype.is_floating_point)
    rows = np.moveaxis(x.detach().double().numpy(), dim, -1)
    counts, ordered = (rows == rows).sum(1), np.sort(rows)
    omitted = ordered[np.arange(len(rows)), np.maximum(counts - 1, 0) // 2]
    for found, middle in ((x.nanmedian(dim), omitted), (x.median(dim), np.where(counts < rows.shape[1], NAN, omitted))):
        indices = ((rows == middle[:, None]) | (np.isnan(rows) & np.isnan(middle)[:, None])).argmax(1)
        assert found.values.dtype == dtype and found.indices.tolist() == indices.tolist()
        np.testing.assert_array_equal(found.values.detach().double().numpy(), middle)
        if x.requires_grad:
            (gradient,) = st.autograd.grad(found.values.sum(), x)
            assert gradient.movedim(dim, -1).tolist() == np.eye(rows.shape[1])[indices].tolist()


def test_a_median_of_zero_has_the_sign_of_a_stable_sort():
    for sign in (-0.0, 0.0):
        x = st.tensor([-sign] * 1000 + [sign] + [-sign] * 1000 + [NAN] * 5)
        assert np.signbit(x.nanmedian().item()) == np.signbit(x[:-5].median().item()) == np.signbit(sign)
        assert x.median().isnan()


def test_equal_elements_share_the_gradient_of_the_whole_median():
    x = tied(st.float64, 0.2).requires_grad_()
    middle = x.nanmedian()
    middle.backward()
    is_middle = x.detach() == middle.detach()
    assert st.allclose(x.grad, is_middle.double() / is_middle.sum())


def test_the_gradient_of_nanquantile_follows_a_stable_sort():
    x = tied(st.float64, 0.2)[:5].clone().requires_grad_()
    x.nanquantile(st.tensor([0.25, 0.5]), 1).sum().backward()
    expected = np.zeros(x.shape)
    for row, gradient in zip(x.detach().numpy(), expected, strict=True):
        order = np.argsort(row, kind="stable")
        for rank in np.array([0.25, 0.5]) * ((row == row).sum() - 1):
            gradient[order[[int(rank), int(rank) + 1]]] += 1 - rank % 1, rank % 1
    assert x.grad.tolist() == expected.tolist()


@pytest.mark.parametrize("method", ["linear", "lower", "higher", "midpoint", "nearest"])
def test_nanquantile_of_integers(method):
    x = tied(st.int32, 0).reshape(2, 3, 300)
    for dim in (None, 0, 2):
        found = x.nanquantile([0.75, 0, 0.125], dim, interpolation=method)
        assert found.dtype == st.float64 and found.tolist() == np.quantile(x.numpy(), [0.75, 0, 0.125], dim, method=method).tolist()


def containers():
    yield from (MATRIX, tuple(MATRIX), np.ma.masked_greater(MATRIX, 8), array.array("d", MATRIX[0]), [np.array(row) for row in MATRIX])
    yield from (np.array([[5, "NaT", 2, 9]], unit) for unit in ("M8[s]", "m8[D]"))
    yield np.array([[1, 5, 3, 7]], "u8") + np.uint64(2**63)


def check_like_quantile(x):
    for axis in (None, -1):
        pairs = [(st.nanmedian(x, axis=axis, keepdims=True), st.median(x, axis, True, nan="omit")),
                 (st.nanmedian(input=x, dim=axis), st.median(x, axis, nan="omit")),
                 (st.nanquantile(x, [0.3, 1], axis, interpolation="higher"), st.quantile(x, [0.3, 1], axis, method="higher", nan="omit"))]
        for found, expected in pairs:
            assert type(found) is type(expected) and np.asarray(found).dtype == np.asarray(expected).dtype
            assert np.asarray(found).tolist() == np.asarray(expected).tolist()


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("x", list(containers()), ids=lambda x: type(x).__name__)
def test_other_containers_give_what_median_gives(x):
    check_like_quantile(x)


@pytest.mark.parametrize(("package", "name"), [("pandas", "DataFrame"), ("polars", "DataFrame"), ("xarray", "DataArray")])
def test_containers_of_other_libraries(package, name):
    check_like_quantile(getattr(pytest.importorskip(package), name)(np.array(MATRIX)))


@pytest.mark.parametrize(("dtype", "result"), [("f2", "f2"), ("f4", "f4"), (">f8", "f8"), ("u1", "f8")])
def test_numpy_arrays_give_numpy_results(dtype, result):
    x = np.array([[4, 1, 3, 2], [9, 7, 8, 6]], dtype)
    for found in st.nanmedian(x, axis=1), st.nanquantile(x, 0.5, 1):
        assert (type(found), found.dtype, found.tolist()) == (np.ndarray, result, [2.5, 7.5])
    assert st.nanmedian(st.tensor(x.astype("f4")), 1).indices.tolist() == [3, 1]
    assert st.nanmedian(x, (0, 1)) == 5 and st.nanmedian(x, interpolation="lower") == 4
