# SPDX-License-Identifier: AGPL-3.0-or-later
"""Far below zero, the GELUs and their gradients are 0 instead of subnormal, but only where PyTorch's are 0."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

CASES = [(approximate, dtype) for approximate in ("none", "tanh") for dtype in ("float32", "float64")]


def gelu_and_gradient(library, approximate, dtype):
    x = library.tensor(numpy.linspace(-45, 45, 18001, dtype=dtype)).requires_grad_()
    y = library.nn.functional.gelu(x, approximate=approximate)
    y.backward(library.ones_like(y))
    return y.detach().numpy(), x.grad.numpy()


@pytest.mark.parametrize("approximate, dtype", CASES)
def test_tails_stay_far_from_the_subnormals(approximate, dtype):
    y, gradient = map(numpy.abs, gelu_and_gradient(st, approximate, dtype))
    assert y[y > 0].min() > 1e-19  # so even a square is a normal float32
    if (approximate, dtype) == ("none", "float64"):
        assert gradient[1000 * 3] == pytest.approx(4.41602e-195, rel=1e-4, abs=0)  # at -30, as in PyTorch
    else:
        assert gradient[gradient > 0].min() > 1e-19


@pytest.mark.parametrize("approximate, dtype", CASES)
def test_zeros_are_those_of_pytorch(approximate, dtype):
    torch = pytest.importorskip("torch")
    for found, expected in zip(gelu_and_gradient(st, approximate, dtype), gelu_and_gradient(torch, approximate, dtype), strict=True):
        numpy.testing.assert_allclose(found, expected, rtol=0, atol=1e-5 if dtype == "float32" else 1e-13)
        assert abs(expected[found == 0]).max() < numpy.finfo(dtype).tiny


@pytest.mark.parametrize("approximate", ["none", "tanh"])
def test_nan_propagates(approximate):
    x = st.tensor([float("nan"), -1e30, 1e30], requires_grad=True)
    y = st.nn.functional.gelu(x, approximate=approximate)
    y.backward(st.ones(3))
    numpy.testing.assert_array_equal(y.detach().numpy(), numpy.float32([numpy.nan, 0, 1e30]))
    numpy.testing.assert_array_equal(x.grad.numpy(), [numpy.nan, 0, 1])
