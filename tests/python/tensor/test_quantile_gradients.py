# SPDX-License-Identifier: AGPL-3.0-or-later
"""A tracked quantile has the bits of an untracked one, and the gradient of its weighted neighbors."""

import numpy
import pytest
from numpy import inf, nan

import spiraltorch as st


@pytest.mark.parametrize("dtype", ["float32", "float64", "bfloat16"])
@pytest.mark.parametrize("method", ["linear", "midpoint", "nearest", "hazen"])
@pytest.mark.parametrize("rule", ["propagate", "omit"])
def test_tracking_changes_no_bit(dtype, method, rule):
    data = numpy.random.default_rng(0).standard_normal((40, 6))
    data[::3, 0], data[:, 1], data[:30, 2], data[:, 3] = nan, nan, inf, -0.0
    x, q = st.tensor(data).to(dtype), st.tensor([0.24, 0.9, 0, 0.37], requires_grad=method != "hazen")
    expected = st.quantile(x, q.detach(), 0, method=method, nan=rule, keepdim=True)
    found = st.quantile(x.requires_grad_(), q, axis=0, method=method, nan=rule, keepdims=True)
    assert found.requires_grad and (found.shape, found.dtype) == (expected.shape, expected.dtype)
    assert found.numpy().tobytes() == expected.numpy().tobytes()


@pytest.mark.parametrize("rule, of_second_row, of_q", [("propagate", [0, 0, 0], 2), ("omit", [0.25, 0, 0.75], 6)])
def test_a_result_of_nan_has_no_gradient(rule, of_second_row, of_q):
    x, q = st.tensor([[3, 1, 2], [5, nan, 1], [nan] * 3], requires_grad=True), st.tensor(0.25, requires_grad=True)
    st.quantile(x, q, 1, nan=rule).sum().backward()
    assert x.grad.tolist() == [[0, 0.5, 0.5], of_second_row, [0, 0, 0]] and q.grad.item() == of_q


@pytest.mark.parametrize("length", [5, 40])
def test_first_and_second_derivatives(length):
    x = st.tensor(numpy.random.default_rng(1).standard_normal((length, 2)), requires_grad=True)
    q, holes = st.tensor([0.3, 0.32, 0.81], dtype=st.float64, requires_grad=True), st.eye(length, 2).cumsum(1) > 0
    for function in lambda x, q: x.quantile(q, 0), lambda x, q: x.masked_fill(holes, nan).nanquantile(q, 0):
        assert st.autograd.gradcheck(function, (x, q)) and st.autograd.gradgradcheck(function, (x, q))


def test_the_input_and_the_result_may_be_changed_in_place():
    x = st.tensor([3.0, 1, 2], requires_grad=True)
    y = x * 1
    found = y.quantile(0.5)
    y *= -1
    found *= inf
    found.backward()
    assert x.grad.tolist() == [0, 0, inf]


def test_a_meta_tensor_has_the_shape():
    assert st.empty(3, 4, dtype=st.float64, device="meta").nanquantile([0.1, 0.2], 1).shape == (2, 3)


def test_a_later_function_may_give_no_gradient():
    class Stop(st.autograd.Function):
        forward = staticmethod(lambda ctx, x: x.clone())
        backward = staticmethod(lambda ctx, gradient: None)

    x = st.tensor([3.0, 1, 2], dtype=st.bfloat16, requires_grad=True)
    (Stop.apply(x.quantile(1)) + st.utils.checkpoint.checkpoint(x.quantile, 0.25, use_reentrant=False)).backward()
    assert x.grad.tolist() == [0, 0.5, 0.5]


def test_the_columns_of_a_leaf_may_share_their_memory():
    x = st.tensor([3.0, 1, 2]).as_strided((3, 2), (1, 0)).data.requires_grad_()
    x.quantile(0.25, 0).backward(st.tensor([2.0, 20]))
    assert x.grad.tolist() == [[0, 0], [1, 10], [1, 10]]
