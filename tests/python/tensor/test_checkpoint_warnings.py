# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradient checkpointing warns where its second call gives missing or wrong gradients, and nowhere else. It takes PyTorch's options."""
import functools

import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.utils.checkpoint import CheckpointWarning, checkpoint

pytestmark = pytest.mark.filterwarnings("error")


def network(*layers):
    st.manual_seed(0)
    return nn.Sequential(nn.Linear(4, 6), *layers, nn.Tanh(), nn.Linear(6, 2)), st.randn(8, 4, requires_grad=True)


def on_output(module, action):
    return module.register_forward_hook(lambda module, args, output: action(output) and None)


@pytest.mark.parametrize("layer", [1, 2], ids=["hidden", "last"])
@pytest.mark.parametrize("name, ask", [
    ("retain_grad", lambda loss, inner: inner.retain_grad()), ("register_hook", lambda loss, inner: inner.register_hook(print)),
    ("inputs", lambda loss, inner: st.autograd.grad(loss, inner, allow_unused=True)),
    ("inputs", lambda loss, inner: loss.backward(inputs=[inner]))])
def test_asking_for_the_gradient_of_an_inner_tensor(name, ask, layer):
    (model, x), seen = network(), []
    on_output(model[layer], seen.append)
    loss = checkpoint(model, x).sum()
    with pytest.warns(CheckpointWarning, match=f"{name}.*inside checkpoint") as warned:
        ask(loss, seen[0])
    assert warned[0].filename == __file__


def test_retain_grad_during_the_first_call():
    (model, x), seen = network(), []
    on_output(model[1], lambda output: output.retain_grad() or seen.append(output))
    with pytest.warns(CheckpointWarning, match="retain_grad"):
        checkpoint(checkpoint, model, x).sum().backward()


def test_a_hook_that_only_the_first_call_registers():
    model, x = network()
    with on_output(model[1], lambda output: output.register_hook(print)):
        loss = checkpoint(model, x).sum()
    with pytest.warns(CheckpointWarning, match="register_hook"):
        loss.backward()


def test_a_hook_that_sees_the_gradient_in_parts():
    (model, x), penalties = network(), []
    on_output(model[1], lambda output: output.register_hook(lambda gradient: None) and penalties.append(output.square().sum()))
    with pytest.warns(CheckpointWarning, match="register_hook"):
        (checkpoint(model, x).sum() + penalties[0]).backward()


def test_what_both_calls_ask_for_is_right_and_silent():
    (model, x), gradients, latest = network(), [], {}
    on_output(model[1], lambda output: output.register_hook(gradients.append))
    on_output(model[1], lambda output: output.retain_grad() or latest.update(output=output))
    checkpoint(model, x).sum().backward()
    expected = model[2].weight.detach().sum(0).expand(8, 6)
    assert len(gradients) == 1 and st.allclose(gradients[0], expected) and st.allclose(latest["output"].grad, expected)


def test_tensors_outside_the_checkpoint_are_silent():
    (model, x), branches = network(), []
    argument = x * 2
    on_output(model[1], lambda output: branches.append(output + 1))
    with model.register_forward_pre_hook(lambda module, args: args[0].retain_grad()):
        result = checkpoint(model, argument)
    for each in result, branches[0]:
        each.retain_grad()
    (result.sum() + branches[0].sum()).backward()
    assert result.grad.tolist() == [[1, 1]] * 8 and branches[0].grad.tolist() == [[1] * 6] * 8 and st.allclose(2 * argument.grad, x.grad)


def test_parameters_that_a_checkpoint_initialized_are_silent():
    model, x = network(nn.LazyLinear(6))
    checkpoint(model, x)
    model[1].weight.register_hook(lambda gradient: None)
    found, expected = (st.autograd.grad(y.sum(), model[1].weight)[0] for y in (checkpoint(model, x), model(x)))
    assert st.allclose(found, expected)


@pytest.mark.parametrize("dtype", [st.float32, st.bfloat16])
@pytest.mark.parametrize("layer", [nn.Dropout, lambda: nn.BatchNorm1d(6)])
def test_eval_between_the_calls(layer, dtype):
    model, x = network(layer())
    model, x = model.to(dtype), x.to(dtype)
    checked, unchecked = (checkpoint(model, x.clone(), determinism_check=check).sum() for check in ("default", "none"))
    model.eval()
    with pytest.warns(CheckpointWarning, match="other numbers"):
        checked.backward(retain_graph=True)
    unchecked.backward()


@pytest.mark.parametrize("dtype, outlier", [(st.float32, -1e9), (st.bfloat16, 1000)])
def test_large_elements_do_not_hide_a_change(dtype, outlier):
    dropout, x = nn.Dropout(), st.ones(8, 8, dtype=dtype, requires_grad=True)
    loss = checkpoint(lambda x: dropout(x).masked_fill(st.arange(8) > 1, outlier), x).sum()
    dropout.eval()
    with pytest.warns(CheckpointWarning, match="other numbers"):
        loss.backward()


def test_rounding_is_silent_also_where_terms_cancel():
    x, error = st.tensor([0.0, 1.0, 2.0, float("inf")], requires_grad=True), st.zeros(())
    loss = checkpoint(lambda x: x + error, x).sum()
    error += 2e-7
    loss.backward()
    assert x.grad.tolist() == [1] * 4


def test_other_changes_between_the_calls():
    x, scale = st.ones(100, 64, requires_grad=True), st.ones(64)
    with pytest.warns(CheckpointWarning, match="preserve_rng_state"):
        checkpoint(nn.Dropout(), x, preserve_rng_state=False).sum().backward()

    loss = checkpoint(lambda x: x * scale, x, debug=True).sum()
    scale[5] = 1 + 2e-7  # as little as another order of a sum
    loss.backward(retain_graph=True)
    scale[5] = 1.001
    with pytest.warns(CheckpointWarning, match="(?s)other numbers.*came from.*test_other_changes_between_the_calls"):
        loss.backward()


@pytest.mark.parametrize("layer", [
    nn.Dropout, lambda: nn.BatchNorm1d(6), lambda: nn.ReLU(inplace=True), lambda: nn.utils.spectral_norm(nn.Linear(6, 6)),
    lambda: nn.utils.parametrizations.spectral_norm(nn.Linear(6, 6)), lambda: lambda x: x * float("nan")])
def test_ordinary_training_is_silent(layer):
    model, x = network(layer())
    model[0].register_full_backward_hook(lambda *_: None)
    model[0].weight.register_hook(lambda gradient: None)
    optimizer = st.optim.SGD(model.parameters(), 0.1)
    for _ in range(2):
        loss = checkpoint(model.train(), x).mul_(2).sum()
        model.eval().train()
        loss.backward()
        optimizer.step()
    assert x.grad.shape == x.shape


class Scale(nn.Module):
    def forward(self, x, debug=1):
        return x * debug


@pytest.mark.parametrize("function", [Scale(), Scale().forward, functools.partial(Scale().__call__), lambda x, *, debug: x * debug])
def test_a_function_receives_only_the_options_that_it_names(function):
    x = st.ones(1, requires_grad=True)
    checkpoint(function, x, debug=3, early_stop=False, determinism_check="none").backward()
    assert x.grad.item() == 3


def test_options_and_other_keywords():
    x = st.ones(1, requires_grad=True)
    assert checkpoint(lambda x, **keywords: list(keywords), x, debug=True, size=2) == ["size"]
    with pytest.raises(ValueError, match="determinism_check"):
        checkpoint(nn.Tanh(), x, determinism_check="all")
