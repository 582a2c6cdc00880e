# SPDX-License-Identifier: AGPL-3.0-or-later
"""func.functional_call, and MAML with it and with bilevel.gradient, compared with PyTorch."""
import doctest

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.func import functional_call


def test_the_example():
    assert doctest.testmod(st.func) == (0, 3)


@pytest.mark.parametrize("make, shape", [(lambda: nn.Conv2d(2, 3, 2), (1, 2, 3, 3)), (lambda: nn.LSTM(2, 3), (4, 1, 2)),
                                         (lambda: nn.Sequential(nn.Linear(2, 3), nn.LayerNorm(3)), (4, 2))])
def test_it_equals_a_module_with_those_parameters(make, shape):
    st.manual_seed(1)
    model, other, x = make(), make(), st.randn(shape)
    before, given = list(model.parameters()), {name: each.detach().clone().requires_grad_() for name, each in other.named_parameters()}
    for output in (functional_call(model, given, x, strict=True), other(x)):
        output[0].sin().sum().backward()
    assert all(given[name].grad.equal(each.grad) and not isinstance(given[name], nn.Parameter) for name, each in other.named_parameters())
    assert all(now is then and now.grad is None for now, then in zip(model.parameters(), before, strict=True))


class Tied(nn.Module):
    def __init__(self):
        super().__init__()
        self.a = self.b = nn.Parameter(st.tensor(1.0))
        self.register_buffer("calls", st.tensor(0))

    def forward(self, scale=1):
        self.calls = self.calls + 1
        return scale * (self.a + 10 * self.b + 100 * sum(self.parameters()))


def test_tied_weights_and_reassigned_buffers():
    model, given = Tied(), {"a": st.tensor(2.0), "calls": st.tensor(5)}
    assert functional_call(model, given, kwargs={"scale": 2}, strict=True).item() == 444
    assert functional_call(model, [{"a": given["a"]}, {"calls": given["calls"]}], tie_weights=False).item() == 312
    assert (given["calls"].item(), model.calls.item()) == (6, 0) and model.a is model.b


def test_running_statistics_update_the_given_buffers():
    model, given = nn.BatchNorm1d(1, momentum=0.5), {"running_mean": st.zeros(1)}
    functional_call(model, given, st.tensor([[1.0], [3.0]]))
    assert (given["running_mean"].item(), model.running_mean.item()) == (1, 0)


@pytest.mark.parametrize("given, options, error, message", [
    ({"a": st.ones(()), "b": st.ones(())}, {}, ValueError, "'a' and 'b' are tied"),
    ([{"a": st.ones(())}] * 2, {}, ValueError, "more than one dict"),
    ({"a": 2.0}, {}, TypeError, "'a' is float"),
    ([st.ones(())], {}, TypeError, "expected a dict"),
    ({"a": st.ones(()), "c": st.ones(())}, {"strict": True}, RuntimeError, r"missing: \['calls'\], unexpected: \['c'\]"),
    ({"a": st.ones(())}, {"args": (1, 2)}, TypeError, "positional"),
])
def test_errors_leave_the_module_unchanged(given, options, error, message):
    model = Tied()
    before = model.a
    with pytest.raises(error, match=message):
        functional_call(model, given, **options)
    assert model.a is before and model.b is before


@pytest.mark.torch
def test_objects_of_pytorch_are_named_as_such():
    torch = pytest.importorskip("torch")
    with pytest.raises(TypeError, match=r"module: expected a spiraltorch.nn.Module, but got torch\..*Linear"):
        functional_call(torch.nn.Linear(1, 1), {"bias": st.ones(1)}, torch.ones(1))
    with pytest.raises(TypeError, match=r"'bias' is torch\.Tensor; expected a spiraltorch tensor"):
        functional_call(nn.Linear(1, 1), {"bias": torch.ones(1)}, st.ones(1))


def test_an_unknown_name_warns():
    with pytest.warns(UserWarning, match="module.a"):
        assert functional_call(Tied(), {"module.a": st.tensor(2.0)}).item() == 111


def sine_tasks(library):
    """Return a network with fixed weights, and the support and query sets of four tasks."""
    random, layers = numpy.random.default_rng(1), library.nn
    model = layers.Sequential(layers.Linear(1, 40), layers.ReLU(), layers.Linear(40, 40), layers.ReLU(), layers.Linear(40, 1))
    arrays = {name: random.normal(0, 0.15, each.shape).astype("f4") for name, each in model.named_parameters()}
    model.load_state_dict({name: library.tensor(each) for name, each in arrays.items()})
    x = random.uniform(-5, 5, (4, 2, 10, 1))
    y = random.uniform(0.1, 2, (4, 1, 1, 1)) * numpy.sin(x + random.uniform(0, 3, (4, 1, 1, 1)))
    return model, library.tensor(numpy.stack([x, y], 2).astype("f4"))


def maml(library, call, first_order):
    model, tasks = sine_tasks(library)
    for (x, y), (query_x, query_y) in tasks:
        weights = dict(model.named_parameters())
        for _ in range(5):
            loss = library.nn.functional.mse_loss(call(model, weights, x), y)
            gradients = library.autograd.grad(loss, list(weights.values()), create_graph=not first_order)
            weights = {name: weights[name] - 0.01 * gradient for name, gradient in zip(weights, gradients, strict=True)}
        library.nn.functional.mse_loss(call(model, weights, query_x), query_y).backward()
    return numpy.concatenate([each.grad.numpy().ravel() for each in model.parameters()])


def maml_by_bilevel(first_order):
    (model, tasks), (adapted, _) = sine_tasks(st), sine_tasks(st)

    def loss_on(data):
        return lambda weights, _: nn.functional.mse_loss(weights(data[0]), data[1])

    found = [st.bilevel.gradient(loss_on(support), loss_on(query), adapted, model, "unrolled", steps=5, rate=0.01, momentum=0, first=model,
                                 first_order=first_order)[0] for support, query in tasks]
    return sum(numpy.concatenate([each.numpy().ravel() for each in gradients.values()]) for gradients in found)


@pytest.mark.torch
@pytest.mark.parametrize("first_order", [False, True])
def test_maml_matches_pytorch(first_order):
    torch = pytest.importorskip("torch", reason="PyTorch is not installed")
    call = torch.func.functional_call
    expected = maml(torch, call, first_order)
    assert abs(maml(torch, call, not first_order) - expected).max() > 0.01
    errors = [abs(found - expected).max() for found in (maml(st, functional_call, first_order), maml_by_bilevel(first_order))]
    print(f"largest gradient {abs(expected).max():.2g}, largest errors {errors}")
    assert max(errors) < 1e-5
