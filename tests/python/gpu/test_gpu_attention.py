# SPDX-License-Identifier: AGPL-3.0-or-later
"""Attention on a GPU equals the CPU's, in linear memory and few dispatches."""
import math

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
fused_attention = pytest.importorskip("spiraltorch.nn._operators.attention").fused_attention


def operands(batch, heads, key_heads, queries, keys, width, value_width):
    return st.randn(batch, queries, heads, width), st.randn(batch, keys, key_heads, width), st.randn(batch, keys, key_heads, value_width)


def results(device, inputs, mask, options, trains):
    leaves = [each.detach().to(device).requires_grad_(trains) for each in inputs]
    st.manual_seed(1)
    found = fused_attention(*(each.transpose(1, 2) for each in leaves), None if mask is None else mask.to(device), **options)
    gradients = st.autograd.grad(found, leaves, st.randn(*found.shape).to(device)) if trains else ()
    return [each.detach().cpu().numpy() for each in (found, *gradients)]


def assert_as_on_the_cpu(device, inputs, mask=None, trains=True, **options):
    found, again, expected = (results(each, inputs, mask, options, trains) for each in (device, device, "cpu"))
    for ours, repeated, theirs in zip(found, again, expected, strict=True):
        assert ours.tobytes() == repeated.tobytes()
        numpy.testing.assert_allclose(ours, theirs, 0, 2e-5 * max(1, numpy.abs(theirs).max()), equal_nan=False)


@pytest.mark.parametrize("diagonal", [None, 0, 30, -35])
def test_causal_grouped_queries(device, diagonal):
    assert_as_on_the_cpu(device, operands(2, 4, 2, 37, 67, 18, 7), diagonal=diagonal)


def test_heads_wider_than_one_pass(device):
    assert_as_on_the_cpu(device, operands(1, 1, 1, 33, 35, 130, 161), scale=0.2)


def test_a_bool_mask_and_dropout(device):
    assert_as_on_the_cpu(device, operands(2, 2, 1, 35, 40, 8, 8), (st.rand(2, 1, 40, 35) < 0.05).mT, dropout_p=0.4)


def test_a_float_mask_with_rows_that_are_hidden_or_at_the_lowest_float(device):
    mask = st.randn(35, 40).masked_fill(st.rand(35, 40) < 0.5, -math.inf)
    mask[3], mask[4], mask[5, :32] = -math.inf, st.finfo(st.float32).min, -math.inf
    assert_as_on_the_cpu(device, operands(1, 2, 2, 35, 40, 8, 8), mask)


@pytest.mark.parametrize(("queries", "keys", "diagonal"), [(9, 5600, 5591), (5600, 9, -3000)])
def test_sequences_that_take_several_dispatches(device, queries, keys, diagonal):
    assert_as_on_the_cpu(device, operands(1, 1, 1, queries, keys, 8, 8), st.rand(keys) < 0.9, diagonal=diagonal, dropout_p=0.1)


@pytest.mark.parametrize(("queries", "keys", "width", "dispatches"),
                         [(1, 1, 8, 1), (1, 128, 20, 1), (3, 1100, 8, 2), (2, 129, 140, 2), (1, 4097, 3, 2)])
def test_decoding(device, queries, keys, width, dispatches):
    inputs = operands(2, 6, 2, queries, keys, width, width)
    assert_as_on_the_cpu(device, inputs, st.rand(2, 1, 1, keys) < 0.7, trains=False, diagonal=keys - queries)
    views = [each.to(device).transpose(1, 2) for each in inputs]
    before = st.accelerator.counts(device)
    fused_attention(*views)
    assert (st.accelerator.counts(device) - before).dispatches == dispatches


def test_decoding_counts_the_last_key_and_feature_once(device):
    """Loads past the edge repeat them, and an infinity times a weight of 0 would be NaN."""
    query, key, value = st.ones(1, 1, 1, 3), st.zeros(1, 1, 5, 3), st.ones(1, 1, 5, 2)
    key[..., 0, -1], value[..., -1, 0] = -math.inf, math.inf
    assert fused_attention(query.to(device), key.to(device), value.to(device)).flatten().tolist() == [math.inf, 1]


@pytest.mark.parametrize("queries", [2, 9])
@pytest.mark.parametrize("length", [0, 1, 300])
def test_a_half_cache_whose_length_is_on_the_device(device, queries, length):
    query, cache = st.randn(1, 2, queries, 7), st.randn(2, 1, 1, 1100, 7).bfloat16()
    cache[:, :, :, length:] = math.nan
    found, expected = (fused_attention(query.to(each), *cache.to(each), diagonal=1100 - queries,
                                       length=st.tensor(float(length), device=each).long()) for each in (device, "cpu"))
    numpy.testing.assert_allclose(found.cpu().numpy(), expected.numpy(), 0, 2e-5, equal_nan=False)


def test_memory_is_linear_in_the_sequence(device):
    x = st.randn(1, 1, 256, 4).to(device).requires_grad_()
    before = st.accelerator.counts(device).used_bytes
    y = st.nn.functional.scaled_dot_product_attention(x, x, x, is_causal=True)
    assert st.accelerator.counts(device).used_bytes - before <= 2 * x.numel() * 4
    y.sum().backward()
    on_cpu = x.detach().cpu().requires_grad_()
    st.nn.functional.scaled_dot_product_attention(on_cpu, on_cpu, on_cpu, is_causal=True).sum().backward()
    numpy.testing.assert_allclose(x.grad.cpu().numpy(), on_cpu.grad.numpy(), 1e-4, 1e-4)


def test_a_learned_mask_causes_no_wait(device):
    x, bias = st.randn(1, 2, 5, 4), st.randn(2, 5, 5)
    bias[1, 2] = -math.inf
    results = []
    for where in (device, "cpu"):
        there, mask = x.to(where), bias.detach().to(where).requires_grad_()
        before = st.accelerator.counts(device)
        found = st.nn.functional.scaled_dot_product_attention(there, there, there, mask)
        assert (st.accelerator.counts(device) - before).downloaded_bytes == 0
        results.append(st.cat([found.flatten(), st.autograd.grad(found.square().sum(), mask)[0].flatten()]).detach().cpu().numpy())
    numpy.testing.assert_allclose(*results, 0, 2e-5, equal_nan=False)
