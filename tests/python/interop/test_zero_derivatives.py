# SPDX-License-Identifier: AGPL-3.0-or-later
"""Piecewise linear layers have a second derivative of zeros, for the same tensors as in PyTorch."""
import numpy
import pytest

pytestmark = pytest.mark.torch
theirs = pytest.importorskip("torch")
import spiraltorch as ours  # noqa: E402

LAYERS = {
    **{name: lambda nn, name=name: getattr(nn, name)() for name in "ReLU LeakyReLU PReLU ReLU6 Hardtanh Hardshrink Softshrink".split()},
    "ReLU in place": lambda nn: nn.ReLU(inplace=True),
    "RReLU": lambda nn: nn.RReLU().eval(),
    "Threshold": lambda nn: nn.Threshold(0.1, 2),
    "MaxPool1d": lambda nn: nn.Sequential(nn.Flatten(2), nn.MaxPool1d(2)),
    "MaxPool2d": lambda nn: nn.MaxPool2d(2),
    "dilated MaxPool2d": lambda nn: nn.MaxPool2d(2, dilation=2, ceil_mode=True),
    "MaxPool3d": lambda nn: nn.MaxPool3d(2),
    "AdaptiveMaxPool2d": lambda nn: nn.AdaptiveMaxPool2d(3),
}


def penalty_gradients(torch, name):
    """Return the second derivative with respect to the input, and the gradients that a gradient penalty gives to all leaves."""
    rng, layer = numpy.random.default_rng(0), LAYERS[name](torch.nn).double()
    x, weight, bias, scale, offset = leaves = [torch.tensor(rng.normal(size=shape), requires_grad=True)
                                               for shape in ((2, 2, 4, 4), (4, 4), 4, (), ())]
    slope, = torch.autograd.grad((layer(x @ weight + bias) * scale + offset).sum(), x, create_graph=True)
    curvature, = torch.autograd.grad(slope.sum(), x, retain_graph=True)
    slope.square().sum().backward()
    return [curvature, *(each.grad for each in (*leaves, *layer.parameters()))]


@pytest.mark.parametrize("name", LAYERS)
def test_gradient_penalty(name):
    expected, found = penalty_gradients(theirs, name), penalty_gradients(ours, name)
    assert not (expected[0].any() or expected[1].any() or expected[3].any()) and expected[5] is None
    assert [each is None for each in found] == [each is None for each in expected]
    for mine, reference in zip(found, expected, strict=True):
        if reference is not None:
            numpy.testing.assert_allclose(mine.numpy(), reference.numpy(), rtol=1e-10)


def network(activation=ours.nn.ReLU):
    ours.manual_seed(0)
    return ours.nn.Sequential(ours.nn.Linear(1, 8), activation(), ours.nn.Linear(8, 1)), ours.randn(5, 1, requires_grad=True)


def derivative(y, x):
    return ours.autograd.grad(y.sum(), x, create_graph=True)[0]


@pytest.mark.parametrize("activation", [ours.nn.ReLU, ours.nn.Hardsigmoid])
@pytest.mark.parametrize("wrap", [lambda model, x: model(x), ours.utils.checkpoint.checkpoint], ids=["plain", "checkpoint"])
def test_every_order(wrap, activation):
    model, x = network(activation)
    y = derivative(wrap(model.requires_grad_(False), x), x)
    for _ in range(3):
        y = derivative(y, x)
        assert y.tolist() == [[0]] * 5
    y.square().sum().backward()
    assert x.grad.tolist() == [[0]] * 5


@pytest.mark.parametrize("layer", [ours.relu, lambda x: ours.nn.functional.max_pool1d(x, 2),
                                   lambda x: ours.utils.checkpoint.checkpoint(ours.relu, x)], ids=["relu", "max_pool1d", "checkpoint"])
def test_a_constant_gradient_has_a_graph(layer):
    x = ours.tensor([[[1., -1.]]], requires_grad=True)
    slope = derivative(layer(x), x)
    layer(x).sum().backward(create_graph=True)
    assert slope.tolist() == [[[1, 0]]] and slope.requires_grad and x.grad.requires_grad


def test_hooks_run_once_beside_an_input_that_gets_zeros():
    model, x = network()
    slope, calls = derivative(model(x), x), []
    slope.register_hook(calls.append)
    slope.retain_grad()
    zeros, _ = ours.autograd.grad(slope.sum(), (x, model[0].weight), create_graph=True)
    assert zeros.tolist() == [[0]] * 5 and zeros.requires_grad
    assert len(calls) == 1 and slope.grad.tolist() == [[1]] * 5


def test_allow_unused():
    model, x = network()
    before, after = ours.autograd.grad(derivative(model(x), x).sum(), (model[0].bias, model[2].bias), allow_unused=True)
    assert after is None and before.tolist() == [0] * 8


def test_allow_unused_with_a_derivative_inside_a_checkpoint():
    model, x = network()
    slope = ours.utils.checkpoint.checkpoint(lambda x: derivative(model(x), x), x)
    found, = ours.autograd.grad(slope.sum(), model[0].bias, allow_unused=True)
    assert found.tolist() == [0] * 8


def test_a_linear_function_is_still_refused():
    model, x = network(ours.nn.Identity)
    with pytest.raises(RuntimeError, match="not have been used"):
        derivative(derivative(model(x), x), x)


def test_zeros_need_no_forward_graph_and_keep_earlier_gradients():
    model, x = network()
    loss = model(x).sum()
    penalty = derivative(loss, x).square().sum()
    expected, = ours.autograd.grad(penalty, model[0].weight, retain_graph=True)
    loss.backward(retain_graph=True)
    before = model[0].bias.grad.tolist()
    penalty.backward(retain_graph=True)
    assert model[0].bias.grad.tolist() == before and any(before)

    loss.backward()
    assert ours.autograd.grad(penalty, model[0].weight)[0].equal(expected)
