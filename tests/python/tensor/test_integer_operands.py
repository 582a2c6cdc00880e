# SPDX-License-Identifier: AGPL-3.0-or-later
"""Integer tensors in losses, histograms and products. interop/test_mixed_operands.py compares more calls with PyTorch."""
import pytest

np = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
import spiraltorch.nn.functional as F  # noqa: E402

pytestmark = pytest.mark.filterwarnings("error")


def described(x):
    return x.tolist(), x.dtype


# ---- losses and distances -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("dtype", "low", "high"), [("uint8", 10, 12), ("int8", -100, 100), ("int16", -30_000, 30_000),
                                                    ("int32", -2**30, 2**30 + 2**20), ("int64", 17 * 10**17, 17 * 10**17 + 3)])
def test_a_difference_neither_wraps_nor_rounds(dtype, low, high):
    x, y = st.tensor([[low]], dtype=dtype), st.tensor([[high]], dtype=dtype)
    for found in F.l1_loss(input=x, target=y), st.nn.L1Loss()(x, y), st.cdist(x1=x, x2=y), st.dist(x, y), F.pdist(st.cat([x, y])):
        assert (found.item(), found.dtype) == (high - low, st.float32)
    assert described(F.mse_loss(x, y, reduction="none")) == ([[(high - low)**2]], st.int64)


@pytest.mark.parametrize(("dtype", "low", "high"), [("bool", False, True), ("uint8", 10, 212), ("int32", -2**31, 2**31 - 1),
                                                    ("int64", 17 * 10**17, 17 * 10**17 + 3)])
def test_the_mean_squared_error_of_integers(dtype, low, high):
    found = st.nn.MSELoss()(st.tensor([low, low], dtype=dtype), st.tensor([high, low], dtype=dtype))
    assert described(found) == (pytest.approx((high - low)**2 / 2), st.float32)


@pytest.mark.parametrize("loss", [F.mse_loss, F.binary_cross_entropy_with_logits])
@pytest.mark.parametrize("dtype", ["bool", "uint8", "int64"])
def test_a_mean_loss_takes_integer_targets(loss, dtype):
    x, target = st.tensor([0.5, -2.0], requires_grad=True), st.tensor([1, 0], dtype=dtype)
    found, expected = loss(x, target), loss(x, target.float())
    assert described(found) == (pytest.approx(expected.item()), st.float32)
    assert st.allclose(st.autograd.grad(found, x)[0], st.autograd.grad(expected, x)[0])


def test_a_mask_of_bytes_is_a_target():
    found = F.binary_cross_entropy(st.tensor([0.3, 0.2]), target=st.tensor([1, 0], dtype=st.uint8), reduction="none")
    assert found.tolist() == pytest.approx(-np.log([0.3, 0.8]))


def test_what_pytorch_answers_still_wraps():
    x, y = st.tensor([10], dtype=st.uint8), st.tensor([12], dtype=st.uint8)
    assert described(F.l1_loss(x, y, reduction="none")) == ([254], st.uint8)
    assert described(F.l1_loss(x, y, reduction="sum")) == (254, st.int64)


@pytest.mark.parametrize("loss", [F.mse_loss, F.l1_loss, F.smooth_l1_loss, F.huber_loss, st.nn.MSELoss()])
@pytest.mark.parametrize("dtype", ["uint8", "float16", "float32"])
def test_the_warning_of_a_broadcast_names_the_callers_line(loss, dtype):
    with pytest.warns(UserWarning, match="broadcast") as caught:
        loss(st.ones(2, 1, dtype=dtype), st.ones(2, dtype=dtype))
    assert [each.filename for each in caught] == [__file__]


# ---- histograms ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("dtype", ["uint8", "int8", "int32", "int64"])
@pytest.mark.parametrize("bounds", [None, (-300, 300), (0.5, 70)])
def test_a_histogram_of_integers_is_that_of_numpy(dtype, bounds):
    values = np.random.default_rng(0).integers(0, 121, 2000).astype(dtype)
    for bins in 1, 5, 7, 36, 100, 120:
        found, (counts, edges) = st.histogram(st.tensor(values, dtype=dtype), bins, range=bounds), np.histogram(values, bins, bounds)
        assert described(found.hist) == (counts.tolist(), st.int32 if dtype == "int32" else st.int64)
        assert described(found.bin_edges) == (edges.tolist(), st.float64)


def test_a_histogram_keeps_the_largest_integer_in_its_last_bin():
    assert st.histogram(st.tensor([0, 1]), 49).hist.sum().item() == 2  # 49 * (1 / 49) is less than 1


@pytest.mark.parametrize("dtype", ["bool", "uint8", "int8", "int16"])
def test_counts_do_not_wrap(dtype):
    x = st.ones(40_000, dtype=dtype)
    assert described(st.histc(x, 1)) == described(st.histogram(x, 1).hist) == ([40_000], st.int64)


@pytest.mark.parametrize(("weights", "counts"), [("float16", st.float32), ("float32", st.float32), ("float64", st.float64)])
def test_weights_keep_their_fractions(weights, counts):
    found = st.histogram(st.tensor([1, 2, 9]), 2, weight=st.tensor([0.25, 0.5, 1.5], dtype=weights))
    assert described(found.hist) == ([0.75, 1.5], counts)


def test_given_edges_may_be_beyond_the_dtype():
    assert st.histogram(st.tensor([1, 200], dtype=st.uint8), st.tensor([-5, 100, 300])).hist.tolist() == [1, 1]


def test_densities_of_integers():
    x = st.tensor([-100, 0, 1, 100], dtype=st.int8)
    equal, given = st.histogram(x, 3, density=True), st.histogram(x, st.tensor([-100, 100], dtype=st.int8), density=True)
    assert equal.hist.tolist() == pytest.approx(np.histogram(x.tolist(), 3, density=True)[0]) and equal.hist.dtype is st.float32
    assert given.hist.tolist() == pytest.approx([1 / 200]) and given.bin_edges.dtype is st.int8


# ---- products -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("integers", ["bool", "uint8", "int32", "int64"])
@pytest.mark.parametrize("floats", ["float32", "float64", "list"])
def test_a_product_of_integers_and_floats_is_that_of_numpy(integers, floats):
    counts = np.array([1, 2, 3]).astype(integers)
    weights = [0.5, 0.25, 0.125] if floats == "list" else np.array([0.5, 0.25, 0.125], floats)
    x, expected = st.tensor(counts, dtype=integers), counts @ weights
    for found in x @ weights, weights @ x, st.matmul(x, weights), st.dot(x, weights), x.vdot(weights), st.mv(x[None], weights):
        assert (found.item(), found.dtype.name) == (expected, expected.dtype.name)
    assert st.dot(counts, weights).item() == expected


def test_other_arrays_take_the_dtype_of_the_tensor():
    assert described(st.tensor([1, 2], dtype=st.int32) @ np.array([3, 4])) == (11, st.int32)
    assert described([3, 4] @ st.tensor([1, 2], dtype=st.int32)) == (11, st.int32)
    assert described(np.array([0.5, 0.25]) @ st.tensor([1.0, 2.0]).half()) == (1, st.float16)


@pytest.mark.parametrize(("left", "right", "expected"), [("float64", "float64", st.float64), ("float32", "int64", st.float32),
                                                         ("int64", "float64", st.float64), ("int32", "int64", st.int32)])
def test_the_reflected_product_takes_two_arrays(left, right, expected):
    x, other = np.array([[2], [4]], left), np.array([[1.25, 3]]).astype(right)
    assert described(st.Tensor.__rmatmul__(x, other)) == ((other @ x).tolist(), expected)


def test_a_narrow_factor_is_widened_beside_a_sparse_one():
    x, sparse = st.tensor([[200]], dtype=st.uint8), st.tensor([[3]], dtype=st.uint8).to_sparse()
    assert described(F.linear(x, sparse, st.tensor([0.5]))) == ([[600.5]], st.float32)
    assert described(st.linalg.multi_dot([x, x, sparse.float()])) == ([[120_000]], st.float32)
