# SPDX-License-Identifier: AGPL-3.0-or-later
"""Attention without a score matrix equals attention with one."""
import math

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
attention = pytest.importorskip("spiraltorch.nn._operators.attention")
from stored_generators import PCG_STATE_OF_SEED_5  # noqa: E402


def from_scores(query, key, value, mask=None, diagonal=None, scale=None, dropout_p=0.0):
    key, value = (x.repeat_interleave(query.shape[1] // x.shape[1], 1) for x in (key, value))
    added = st.zeros(*query.shape[:3], key.shape[2], dtype=query.dtype)
    if mask is not None:
        added = added.masked_fill(~mask, -math.inf) if mask.dtype is st.bool else added + mask
    if diagonal is not None:
        added = added.masked_fill(st.tensor(~numpy.tri(query.shape[2], key.shape[2], diagonal, dtype=bool)), -math.inf)
    blind = (added == -math.inf).all(-1, keepdim=True)
    return attention.attend(query, key, value, added.masked_fill(blind, 0.0), dropout_p, scale)[0].masked_fill(blind, 0.0)


def two_orders(function, inputs, options):
    """The result, its gradients by the kernel and by the decomposition, and second derivatives."""
    st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))  # on the CPU, only such a generator makes both functions draw the kernel's mask
    result = function(*inputs, **options)
    loss = result.sin().sum()
    recorded = st.autograd.grad(loss, inputs, create_graph=True)
    second = st.autograd.grad(sum(each.square().sum() for each in recorded), inputs, retain_graph=True)
    return [result, *st.autograd.grad(loss, inputs), *recorded, *second]


@pytest.mark.parametrize("queries", [1, 70])
@pytest.mark.parametrize("masking", ["none", "bool", "transposed", "float"])
@pytest.mark.parametrize("options", [{}, {"diagonal": -2, "scale": -0.5}, {"diagonal": 3, "dropout_p": 0.3}, {"dropout_p": 0.5}], ids=str)
def test_results_and_gradients(queries, masking, options):
    st.manual_seed(0)
    shapes = (2, queries, 6, 5), (2, 9, 2, 5), (2, 9, 2, 3)
    inputs = [st.randn(*shape, dtype=st.float64).requires_grad_().transpose(1, 2) for shape in shapes]
    mask = {"none": None, "bool": st.rand(2, 1, 1, 9) < 0.7, "transposed": (st.rand(6, 9, queries) < 0.2).mT,
            "float": st.randn(queries, 9, dtype=st.float64).masked_fill(st.rand(queries, 9) < 0.5, -math.inf)}[masking]
    found, expected = (two_orders(each, inputs, {**options, "mask": mask}) for each in (attention.fused_attention, from_scores))
    for ours, theirs in zip(found, expected, strict=True):
        numpy.testing.assert_allclose(ours.detach().numpy(), theirs.detach().numpy(), 1e-9, 1e-9)


@pytest.mark.parametrize("queries", [1, 3])
@pytest.mark.parametrize("length", [-1, 0, 2, 7, 100])
def test_keys_beyond_the_length_are_not_read(queries, length):
    st.manual_seed(0)
    query, cache, count = st.randn(1, 4, queries, 8), st.randn(2, 1, 2, 10, 8), min(max(length, 0), 10)
    key, value = cache[:, :, :, :count].clone()
    cache[:, :, :, count:] = math.nan
    found = attention.fused_attention(query, *cache, diagonal=10 - queries, length=st.tensor(length))
    expected = from_scores(query, key, value, diagonal=count - queries) if count else st.zeros_like(query)
    numpy.testing.assert_allclose(found.numpy(), expected.numpy(), 1e-5, 1e-6)


def test_a_mask_that_requires_a_gradient_gets_one():
    st.manual_seed(0)
    x, mask = st.randn(1, 2, 5, 4), st.randn(5, 5).requires_grad_()
    found, expected = (st.autograd.grad(each(x, x, x, mask).square().sum(), mask)[0]
                       for each in (st.nn.functional.scaled_dot_product_attention, from_scores))
    numpy.testing.assert_allclose(found.numpy(), expected.numpy(), 1e-5, 1e-6)


@pytest.mark.parametrize(("changes", "message"), [
    (lambda x: {"key": x[:, :2], "value": x[:, :2]}, "divide those of q"),
    (lambda x: {"value": x[:, :, :4]}, "positions x features"),
    (lambda x: {"mask": st.ones(5, 4)}, "mask is"),
    (lambda x: {"mask": st.ones(5, 5).requires_grad_()}, "mask requires a gradient"),
    (lambda x: {"length": st.tensor([1, 2])}, "length must be one"),
    (lambda x: {"length": st.tensor(1), "key": x.clone().requires_grad_()}, "must not require gradients"),
    (lambda x: {"dropout_p": 1.5}, "from 0 to 1"),
])
def test_bad_arguments(changes, message):
    x = st.ones(1, 3, 5, 4)
    with pytest.raises(ValueError, match=message):
        attention.fused_attention(**{"query": x, "key": x, "value": x, **changes(x)})
