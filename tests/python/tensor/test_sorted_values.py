# SPDX-License-Identifier: AGPL-3.0-or-later
"""The values of a tensor's sort come from the selection engine. They have the bits of a gather by the indices, and its gradient."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")


@pytest.mark.parametrize("descending", [False, True])
@pytest.mark.parametrize("dim", [0, 1, 2])
def test_bits_and_gradient(dim, descending):
    rng = numpy.random.default_rng(5)
    zeros_and_nans = numpy.uint32([0, 0x80000000, 0x7FC00001, 0xFFC00002])
    bits = rng.choice(numpy.concatenate([zeros_and_nans, rng.standard_normal(9).astype("float32").view("uint32")]), (5, 300, 7))
    x = st.tensor(bits.view("float32"), requires_grad=True)
    values, indices = x.sort(dim, descending)
    assert numpy.array_equal(values.detach().numpy().view("uint32"), numpy.take_along_axis(bits, indices.numpy(), dim))
    values.backward(indices.float())  # so each element receives its own index
    assert numpy.array_equal(x.grad.numpy(), numpy.indices(bits.shape)[dim])
