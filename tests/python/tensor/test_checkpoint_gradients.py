# SPDX-License-Identifier: AGPL-3.0-or-later
"""A tensor inside a checkpoint gets its whole gradient, and a second call that differs is reported. PyTorch's options work."""
import functools
import random
import weakref

import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.utils.checkpoint import checkpoint

pytestmark = pytest.mark.filterwarnings("error")


def network(*layers):
    st.manual_seed(0)
    return nn.Sequential(nn.Linear(4, 6), *layers, nn.Tanh(), nn.Linear(6, 2)), st.randn(8, 4, requires_grad=True)


def on_output(module, action):
    return module.register_forward_hook(lambda module, args, output: action(output) and None)


class Pair(st.autograd.Function):
    @staticmethod
    def forward(ctx, x):
        ctx.save_for_backward(x)
        return x * x, 3 * x

    @staticmethod
    def backward(ctx, first, second):
        return 2 * ctx.saved_tensors[0] * first + 3 * second


def nested(function, x):
    return checkpoint(lambda x: checkpoint(function, x * 1) * 1, x)


def agrees_with_a_plain_call(program, wrap):
    """Whether ``program(wrap)`` returns the same tensors as without checkpoint."""
    found, expected = program(wrap), program(lambda function, x: function(x))
    return len(found) == len(expected) > 0 and all(a.allclose(b, atol=1e-6) for a, b in zip(found, expected, strict=True))


def by_retain_grad(loss, inner):
    inner.retain_grad()
    loss.backward()
    return [inner.grad]


def by_hook(loss, inner):
    seen = []
    inner.register_hook(lambda gradient: seen.append(gradient) or 2 * gradient)
    loss.backward()
    return seen


def by_second_derivative(loss, inner):
    (gradient,) = st.autograd.grad(loss, inner, create_graph=True)
    (gradient * gradient).sum().backward(inputs=[inner])
    return [inner.grad]


@pytest.mark.parametrize("wrap", [checkpoint, nested])
@pytest.mark.parametrize("layer", [0, 2], ids=["hidden", "last"])
@pytest.mark.parametrize("ask", [by_retain_grad, by_hook, by_second_derivative, lambda loss, inner: st.autograd.grad(loss, inner)])
def test_a_stored_activation_gets_its_whole_gradient(ask, layer, wrap):
    def program(wrap):
        (model, x), seen = network(), []
        with on_output(model[layer], seen.append):
            loss = wrap(model, x).square().sum() + seen[0].sin().sum()
        return [*ask(loss, seen[0]), *(each.grad for each in (x, *model.parameters()) if each.grad is not None)]

    assert agrees_with_a_plain_call(program, wrap)


@pytest.mark.parametrize("wrap", [checkpoint, nested])
@pytest.mark.parametrize("is_removed", [False, True])
@pytest.mark.parametrize("has_penalty", [False, True])
def test_a_hook_runs_once_with_the_whole_gradient(has_penalty, is_removed, wrap):
    def program(wrap):
        (model, x), seen, penalties = network(), [], []
        handle = on_output(model[1], lambda output: output.register_hook(lambda gradient: seen.append(gradient) or 2 * gradient))
        on_output(model[1], lambda output: penalties.append(output.square().sum() if has_penalty else 0))
        loss = wrap(model, x).sum() + sum(penalties)
        if is_removed:
            handle.remove()
        loss.backward()
        return [*seen, x.grad]

    assert agrees_with_a_plain_call(program, wrap)


@pytest.mark.parametrize("wrap", [checkpoint, nested])
def test_the_latest_activations_retain_their_gradients(wrap):
    def program(wrap):
        (model, x), latest = network(), {}
        for number, layer in enumerate(model):
            on_output(layer, lambda output, number=number: output.retain_grad() or latest.update({number: output}))
        (wrap(model, x).sum() + latest[1].square().sum()).backward()
        return [each.grad for each in latest.values()]

    assert agrees_with_a_plain_call(program, wrap)


def test_leaves_that_the_function_makes():
    def program(wrap):
        x, leaves, seen = st.ones(2, requires_grad=True), [], []

        def function(x):
            leaves.append(st.full((2,), 3.0, requires_grad=True))
            scale = st.full((2,), 5.0, requires_grad=True).exp()
            scale.register_hook(seen.append)
            return x * leaves[-1] * scale

        wrap(function, x).sum().backward()
        return [x.grad, leaves[0].grad, *seen]

    assert agrees_with_a_plain_call(program, checkpoint)


def random_graph(seed, wrap):
    st.manual_seed(seed)
    x, w = (st.randn(3, 3, dtype=st.float64, requires_grad=True) for _ in range(2))
    kept, seen, is_first = [], {}, True

    def watch(values, draw):
        for each in values:
            choice, name = draw.random(), draw.random()
            if choice < 0.2 and is_first:
                kept.append(each)
            elif 0.15 < choice < 0.3 and (is_first or seed % 2):
                each.register_hook(lambda gradient, name=name: seen.setdefault(name, []).append(gradient) or 2 * gradient)

    def function(x, depth=0):
        draw, values = random.Random(2 * seed + depth), [x.tanh()]
        steps = [lambda a, b: [(a @ w).tanh()], lambda a, b: [a * b], lambda a, b: [a.t()], lambda a, b: [(a + b).relu_()],
                 lambda a, b: Pair.apply(a), lambda a, b: [nn.functional.dropout(a, 0.3)], lambda a, b: [a.t().view(9).view(3, 3)],
                 lambda a, b: [a.exp() if depth else wrap(lambda a: function(a, 1), a)]]
        for _ in range(draw.randint(1, 6)):
            values += draw.choice(steps)(draw.choice(values), draw.choice(values))
        watch(values, draw)
        return values[-1] + draw.choice(values)

    result = wrap(function, x)
    is_first = False
    loss = result.sin().sum() + sum(each.cos().sum() for each in kept[::2])
    found = st.autograd.grad(loss, [x, w, *kept], materialize_grads=True)
    return [*found, *(gradient for name in sorted(seen) for gradient in seen[name])]


def test_random_graphs():
    assert [seed for seed in range(150) if not agrees_with_a_plain_call(functools.partial(random_graph, seed), checkpoint)] == []


def test_hooks_and_saved_tensors_keep_no_graph():
    contexts, seen = [], []

    class Watched(Pair):
        @staticmethod
        def forward(ctx, x):
            contexts.append(weakref.ref(ctx))
            return Pair.forward(ctx, x)

    def function(x):
        hooked = Watched.apply(x)[0].exp()
        hooked.register_hook(seen.append)
        return Watched.apply(hooked)[1].unsqueeze(1).expand(2, 2).clone().t().view(4)

    result = checkpoint(function, st.ones(2, requires_grad=True))
    assert [each() for each in contexts] == [None, None]
    result.sum().backward()
    assert [each.tolist() for each in seen] == [[6, 6]]


@pytest.mark.parametrize("second", [
    lambda a, b, w: a.tanh() * 1 * b, lambda a, b, w: a.sin() * b, lambda a, b, w: b.tanh() * a, lambda a, b, w: a.tanh() * a,
    lambda a, b, w: a.tanh() * w], ids=["longer", "operation", "swapped", "repeated", "source"])
def test_a_second_graph_that_differs_raises(second):
    x, y, w = (st.ones(2, requires_grad=True) for _ in range(3))
    kept = []

    def function(x, y):
        kept.append((x.exp(), y.exp()))
        a, b = kept[-1]
        return a.tanh() * b if len(kept) == 1 else second(a, b, w)

    with pytest.raises(RuntimeError, match="same operations"):
        checkpoint(function, x, y, determinism_check="none").sum().backward()


@pytest.mark.parametrize("sharing_call", [1, 2])
def test_a_value_that_only_one_call_uses_twice_raises(sharing_call):
    kept = []

    def function(x):
        kept.append(x.exp())
        return kept[-1] * (kept[-1] if len(kept) == sharing_call else x.exp())

    with pytest.raises(RuntimeError, match="same operations"):
        checkpoint(function, st.ones(2, requires_grad=True)).sum().backward()


def test_the_order_of_independent_operations_may_differ():
    x, kept = st.tensor([1.0, 2.0], requires_grad=True), []

    def function(x):
        steps = {"a": x.sin, "b": x.exp}
        kept.append({name: steps[name]() for name in ("ba" if kept else "ab")})
        return kept[-1]["a"] * kept[-1]["b"]

    (gradient,) = st.autograd.grad(checkpoint(function, x).sum(), kept[0]["a"])
    assert gradient.allclose(x.exp())


def test_twins_with_other_numbers_are_reported():
    x, kept = st.ones(2, requires_grad=True), []

    def function(x):
        kept.append([x * factor for factor in ((3, 2) if kept else (2, 3))])
        return kept[-1][0] * kept[-1][1]

    with pytest.raises(RuntimeError, match="other numbers"):
        checkpoint(function, x).sum().backward()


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


def test_a_checkpoint_may_initialize_a_lazy_module():
    def program(wrap):
        model, x = network(nn.LazyLinear(6))
        wrap(model, x).sum().backward()
        return [each.grad for each in model.parameters()]

    assert agrees_with_a_plain_call(program, checkpoint)
    model, x = network(nn.LazyLinear(6), nn.Dropout())  # the initialization shifts the random numbers
    with pytest.raises(RuntimeError, match="lazy module"):
        checkpoint(model, x).sum().backward()


@pytest.mark.parametrize("dtype", [st.float32, st.bfloat16])
@pytest.mark.parametrize("layer", [nn.Dropout, lambda: nn.BatchNorm1d(6)])
def test_eval_between_the_calls(layer, dtype):
    model, x = network(layer())
    model, x = model.to(dtype), x.to(dtype)
    checked, unchecked = (checkpoint(model, x.clone(), determinism_check=check).sum() for check in ("default", "none"))
    model.eval()
    with pytest.raises(RuntimeError, match="other numbers"):
        checked.backward()
    unchecked.backward()


@pytest.mark.parametrize("dtype, outlier", [(st.float32, -1e9), (st.bfloat16, 1000)])
def test_large_elements_do_not_hide_a_change(dtype, outlier):
    dropout, x = nn.Dropout(), st.ones(8, 8, dtype=dtype, requires_grad=True)
    loss = checkpoint(lambda x: dropout(x).masked_fill(st.arange(8) > 1, outlier), x).sum()
    dropout.eval()
    with pytest.raises(RuntimeError, match="other numbers"):
        loss.backward()


def test_rounding_is_silent_also_where_terms_cancel():
    x, error = st.tensor([0.0, 1.0, 2.0, float("inf")], requires_grad=True), st.zeros(())
    loss = checkpoint(lambda x: x * (x.detach() + error), x).sum()
    error += 2e-7
    loss.backward()
    assert x.grad.allclose(x.detach(), atol=1e-6)


def test_the_error_names_the_way_out_for_the_variable_of_a_loop():
    x = st.ones(1, requires_grad=True)
    closed = passed = x
    for scale in (2.0, 3.0):
        closed = checkpoint(lambda x: x * scale, closed)  # noqa: B023
        passed = checkpoint(st.mul, passed, scale)

    with pytest.raises(RuntimeError, match='that of a loop.* as an argument.*determinism_check="none"'):
        st.autograd.grad(closed, x)
    assert st.autograd.grad(passed, x)[0].item() == 6


def test_other_changes_between_the_calls():
    x, scale = st.ones(100, 64, requires_grad=True), st.ones(64)
    with pytest.raises(RuntimeError, match="preserve_rng_state"):
        checkpoint(nn.Dropout(), x, preserve_rng_state=False).sum().backward()

    loss = checkpoint(lambda x: x * scale, x, debug=True).sum()
    scale[5] = 1 + 2e-7  # as little as another order of a sum
    loss.backward(retain_graph=True)
    scale[5] = 1.001
    with pytest.raises(RuntimeError, match="(?s)other numbers.*came from.*test_other_changes_between_the_calls"):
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
