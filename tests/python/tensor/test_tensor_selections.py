# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selections of tensors: the answers are those for arrays, as tensors, and gradients go back to where values came from."""
import numpy
import pytest

import spiraltorch as torch
import spiraltorch.nn.functional as F
from spiraltorch import nn, optim

SHAPE = (4, 5, 6)
SELECTIONS = {
    "topk": lambda x: torch.topk(x, 2),
    "topk, axis 0": lambda x: torch.topk(x, 2, 0, False),
    "topk of all": lambda x: torch.topk(x, 7, None),
    "top_k": lambda x: torch.top_k(x, 2, axis=1, mode="smallest"),
    "short rows": lambda x: torch.topk(x, 3, lengths=numpy.arange(20).reshape(4, 5) % 7),
    "window": lambda x: torch.rank_window(x, 1, 4, 1, True, nan="last"),
    "midk": lambda x: torch.midk(x, 2, 1),
    "bottomk": lambda x: torch.bottomk(x, 2, axis=0, sorted=False),
    "midk2d": lambda x: torch.midk2d(x[0], 2),
    "bottomk2d": lambda x: torch.bottomk2d(x[1], 2, sorted=False),
    "band": lambda x: torch.band_compact(x, -0.5, 0.7, 1),
    "median": lambda x: (torch.median(x, method="lower"),),
    "median, axis 1": lambda x: (torch.median(x, 1, keepdim=True, method="higher"),),
    "quantile": lambda x: (torch.quantile(x, 0.3, axis=0),),
    "quantiles": lambda x: (torch.quantile(x, [0.3, 0.5, 1], 1, method="hazen", keepdims=True),),
    "trimmed_mean": lambda x: (torch.trimmed_mean(x, 0.2, 1),),
}


def by_differences(select, data):
    """The gradient of the sum of weighted values, by the numbers of arrays alone."""
    step, gradient = 1e-6, numpy.zeros_like(data)
    for place in numpy.ndindex(*data.shape):
        ends = []
        for sign in (1, -1):
            moved = data.copy()
            moved[place] += sign * step
            values = numpy.asarray(select(moved)[0])
            ends.append((values * numpy.cos(numpy.arange(values.size)).reshape(values.shape)).sum())
        gradient[place] = (ends[0] - ends[1]) / (2 * step)
    return gradient


@pytest.mark.parametrize("name", SELECTIONS)
def test_answers_and_gradients(name):
    select, data = SELECTIONS[name], numpy.random.default_rng(8).standard_normal(SHAPE)
    x = torch.tensor(data, requires_grad=True)
    found, plain, expected = select(x), select(x.detach()), select(data)
    for ours, detached, theirs in zip(found, plain, expected, strict=True):
        assert isinstance(ours, torch.Tensor) and isinstance(detached, torch.Tensor) and not detached.requires_grad
        assert ours.shape == detached.shape == numpy.shape(theirs)
        numpy.testing.assert_allclose(ours.detach().numpy(), theirs, rtol=1e-12)
        numpy.testing.assert_array_equal(detached.numpy(), theirs)
    values = found[0]
    (values * torch.tensor(numpy.cos(numpy.arange(values.numel())).reshape(values.shape))).sum().backward()
    numpy.testing.assert_allclose(x.grad.numpy(), by_differences(select, data), atol=1e-7)


def test_arrays_stay_arrays():
    data = numpy.arange(6.0)
    assert isinstance(torch.topk(data, 2).values, numpy.ndarray) and isinstance(torch.topk(memoryview(data), 2).values, torch.Array)
    assert torch.topk(torch.arange(6), 2).values.tolist() == [5, 4]


def test_rows_with_nan():
    data = numpy.array([[1.0, 2, 3], [1, numpy.nan, 3]])
    x = torch.tensor(data, requires_grad=True)
    for found, gradient in (torch.median(x, 1).values, [0, 1, 0]), (torch.trimmed_mean(x, 0.1, 1), [0, 0, 0]):
        numpy.testing.assert_array_equal(found.detach().numpy(), [2, numpy.nan])
        assert torch.autograd.grad(found.sum(), x)[0][1].tolist() == gradient
    with pytest.raises(ValueError, match="not differentiable for rows with NaN"):
        torch.trimmed_mean(x, 0.1, 1, nan="omit")
    assert torch.median(x, 1, nan="omit").tolist() == [2, 1]


def test_what_does_not_fit_is_refused():
    x = torch.ones(3, requires_grad=True)
    with pytest.raises(ValueError, match="k: 4 is not in 0 to 3"):
        torch.topk(x, 4)
    with pytest.raises(RuntimeError, match="out: does not support autograd"):
        torch.topk(x, 1, out=(x, x))


def test_products_and_neighbours():
    random = numpy.random.default_rng(3)
    data, table, bias = (random.standard_normal(shape).astype("float32") for shape in ((6, 9), (50, 9), (50,)))
    x, weights = torch.tensor(data, requires_grad=True), torch.tensor(table, requires_grad=True)
    found, expected = torch.product_topk(x, weights, 3, bias), torch.product_topk(data, table, 3, bias)
    numpy.testing.assert_array_equal(found.indices.numpy(), expected.indices)
    numpy.testing.assert_allclose(found.values.detach().numpy(), expected.values, rtol=1e-6)
    found.values.sum().backward()
    numpy.testing.assert_allclose(x.grad.numpy(), table[expected.indices].sum(1), rtol=1e-5)
    for metric in ("l2", "dot", "cosine"):
        found, expected = torch.nearest(x, weights, 3, metric, leave_out=[4]), torch.nearest(data, table, 3, metric, leave_out=[4])
        numpy.testing.assert_array_equal(found.indices.numpy(), expected.indices)
        numpy.testing.assert_allclose(found.values.detach().numpy(), expected.values, rtol=1e-4, atol=1e-5)
        assert found.values.requires_grad
    assert numpy.isnan(torch.nearest(x, weights, 2, search=[7]).values.detach().numpy()).tolist() == [[False, True]] * 6


def test_rows_by_weight_and_experts():
    random = numpy.random.default_rng(4)
    table, weights = (random.standard_normal(shape).astype("float32") for shape in ((8, 5), (3, 2)))
    indices = numpy.array([[1, 7], [0, 0], [2, -1]])
    rows, there = table[indices], (indices >= 0)[..., None]
    bag = F.embedding_bag(torch.tensor(indices), torch.tensor(table), mode="sum", per_sample_weights=torch.tensor(weights))
    numpy.testing.assert_allclose(bag.numpy(), (rows * weights[..., None] * there).sum(1), rtol=1e-5)
    bag = F.embedding_bag(torch.tensor(indices), torch.tensor(table))
    numpy.testing.assert_allclose(bag.numpy(), (rows * there).sum(1) / there.sum(1), rtol=1e-5)
    layer, x = nn.Experts(8, 4, 3), random.standard_normal((3, 4)).astype("float32")
    weight, bias = layer.weight.detach().numpy(), layer.bias.detach().numpy()
    expected = (numpy.einsum("nkoi,ni->nko", weight[indices], x) + bias[indices]) * there
    numpy.testing.assert_allclose(layer(torch.tensor(x), torch.tensor(indices)).detach().numpy(), expected, atol=1e-5)


@pytest.mark.parametrize("make", [lambda params: optim.SGD(params, lr=0.1), lambda params: optim.SparseAdam(params, lr=0.1)])
def test_rows_that_a_step_does_not_touch_stay(make):
    table = nn.Parameter(torch.randn(6, 3))
    before, optimiser = table.detach().numpy().copy(), make([table])
    for rows in ([1, 4], [4, 2]):
        optimiser.zero_grad()
        F.embedding(torch.tensor(rows), table).sum().backward()
        expected = numpy.zeros((6, 3))
        expected[rows] = 1
        numpy.testing.assert_array_equal(table.grad.numpy(), expected)
        optimiser.step()
    moved = (table.detach().numpy() != before).all(1)
    assert moved.tolist() == [False, True, True, False, True, False]
