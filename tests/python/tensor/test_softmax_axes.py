# SPDX-License-Identifier: AGPL-3.0-or-later
"""Softmax along any axis and cross-entropy agree with their formulas, with the kernels for rows and with those for columns."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")


def log_softmax(x, axis):
    shifted = x.astype("float64") - x.max(axis, keepdims=True)
    return shifted - numpy.log(numpy.exp(shifted).sum(axis, keepdims=True))


@pytest.mark.parametrize("dtype, tolerance", [("float32", 1e-5), ("float64", 1e-13)])
@pytest.mark.parametrize("shape, axis", [((2, 5, 15), 1), ((2, 5, 16), 1), ((3, 21, 23, 47), 1), ((1, 600), 0), ((900, 4, 5), -3),
                                         ((301, 2), 1), ((100, 11), 1)])
def test_values_and_gradients(shape, axis, dtype, tolerance):
    rng = numpy.random.default_rng(1)
    numbers, upstream = (3 * rng.standard_normal(shape) + 100).astype(dtype), rng.standard_normal(shape).astype(dtype)
    logs, x = log_softmax(numbers, axis), st.tensor(numbers, dtype=getattr(st, dtype), requires_grad=True)
    shares, dy = numpy.exp(logs), st.tensor(upstream, dtype=x.dtype)
    found = x.softmax(axis), x.log_softmax(axis)
    ((found[0] + found[1]) * dy).sum().backward()  # so one gradient is added to the other
    gradient = shares * (upstream - (shares * upstream).sum(axis, keepdims=True)) + upstream - shares * upstream.sum(axis, keepdims=True)
    for tensor, expected in zip((*found, x.grad), (shares, logs, gradient), strict=True):
        numpy.testing.assert_allclose(tensor.detach().numpy(), expected, rtol=tolerance, atol=tolerance)


def test_special_values_stay_in_their_column():
    x = numpy.zeros((3, 20), "float32")
    x[0, 0] = x[2, 1] = numpy.nan
    x[1, 2], x[:, 3], x[0, 4] = numpy.inf, -numpy.inf, -numpy.inf
    found = st.tensor(x).softmax(0).numpy()
    assert numpy.isnan(found[:, :4]).all() and found[:, 4].tolist() == [0, 0.5, 0.5] and (found[:, 5:] == numpy.float32(1 / 3)).all()


def test_views_and_empty_tensors():
    numbers = numpy.random.default_rng(2).standard_normal((2, 40, 6)).astype("float32")
    for view in (lambda a: a.swapaxes(1, 2)), (lambda a: a[:, ::2].swapaxes(0, 2)), (lambda a: a[:, :, 1:].swapaxes(1, 2)[:, ::2]):
        numpy.testing.assert_allclose(view(st.tensor(numbers)).log_softmax(1).numpy(), log_softmax(view(numbers), 1), atol=1e-5)
    assert st.zeros(0, 3, 20).softmax(1).shape == (0, 3, 20) and st.zeros(2, 0, 20).softmax(1).shape == (2, 0, 20)


@pytest.mark.parametrize("shape", [(2, 8, 7, 73), (2, 8, 16, 32), (80, 7, 15)])
def test_the_cross_entropy_of_a_segmentation(shape):
    rng = numpy.random.default_rng(3)
    numbers, labels = rng.standard_normal(shape).astype("float32"), rng.integers(0, shape[1], (shape[0], *shape[2:]))
    logs, x = log_softmax(numbers, 1), st.tensor(numbers, requires_grad=True)
    is_label, counts = numpy.moveaxis(numpy.eye(shape[1])[labels], -1, 1), (labels != 2)[:, None]
    loss = st.nn.functional.cross_entropy(x, st.tensor(labels), ignore_index=2)
    loss.backward()
    assert loss.item() == pytest.approx(-(logs * is_label * counts).sum() / counts.sum(), rel=1e-6)
    numpy.testing.assert_allclose(x.grad.numpy() * counts.sum(), (numpy.exp(logs) - is_label) * counts, atol=1e-6)
    with pytest.raises(ValueError, match=f"there are {shape[1]} classes"):
        st.nn.functional.cross_entropy(x, st.tensor(labels + 1))


@pytest.mark.parametrize("classes", [2, 9, 300])
def test_ignored_rows_among_others(classes):
    rng = numpy.random.default_rng(4)
    numbers, labels = rng.standard_normal((500, classes)), rng.integers(0, classes, 500)
    is_counted = ~numpy.isin(numpy.arange(500), [0, 5, 6, 400, 499])
    x, targets = st.tensor(numbers, dtype=st.float64, requires_grad=True), st.tensor(numpy.where(is_counted, labels, -100))
    (st.nn.functional.cross_entropy(x, targets) + st.nn.functional.cross_entropy(x, targets)).backward()  # one adds to the other
    expected = 2 * (numpy.exp(log_softmax(numbers, 1)) - numpy.eye(classes)[labels]) * is_counted[:, None]
    numpy.testing.assert_allclose(x.grad.numpy() * is_counted.sum(), expected, atol=1e-13)


@pytest.mark.parametrize("side", [4, 64])
@pytest.mark.parametrize("logits", [[0, numpy.nan], [0, numpy.inf], [-numpy.inf, -numpy.inf], [-numpy.inf, 0]])
def test_an_ignored_pixel_has_no_gradient_whatever_its_logits(side, logits):
    numbers, labels = numpy.zeros((2, 2, side, side), "float32"), numpy.ones((2, side, side), "int64")
    numbers[1, :, 2, 3], labels[1, 2, 3] = logits, 255
    x = st.tensor(numbers, requires_grad=True)
    loss = st.nn.functional.cross_entropy(x, st.tensor(labels), ignore_index=255)
    loss.backward()
    assert loss.item() == pytest.approx(numpy.log(2))
    expected = numpy.stack([labels == 1, labels == 1], 1) * numpy.reshape([0.5, -0.5], (2, 1, 1)) / (labels.size - 1)
    numpy.testing.assert_allclose(x.grad.numpy(), expected, rtol=1e-6)


def test_the_mean_of_a_segmentation_is_finite_if_each_loss_is():
    x = st.zeros(1, 2, 64, 64)
    x[:, 0] = -1e36
    assert st.nn.functional.cross_entropy(x, st.zeros(1, 64, 64).long()).item() == pytest.approx(1e36, rel=1e-5)
