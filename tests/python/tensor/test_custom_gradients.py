# SPDX-License-Identifier: AGPL-3.0-or-later
"""Python code in the backward pass: autograd.Function, hooks, retain_grad and gradient checkpointing."""
import doctest
import gc
import weakref

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.autograd import Function, function, grad, gradcheck
from spiraltorch.utils import checkpoint as checkpointing
from spiraltorch.utils.checkpoint import checkpoint, checkpoint_sequential


def variable(numbers):
    return st.tensor(numbers, dtype=st.float64, requires_grad=True)


def made(forward, backward):
    return type("Custom", (Function,), {"forward": staticmethod(forward), "backward": staticmethod(backward)}).apply


class Exp(Function):
    @staticmethod
    def forward(ctx, x):
        y = x.exp()
        ctx.save_for_backward(y)
        return y

    @staticmethod
    def backward(ctx, gradient):
        return gradient * ctx.saved_tensors[0]


class Products(Function):
    @staticmethod
    def forward(a, b, scale=2.0):
        return a * b, a * scale, "text", (a > 0).long()

    @staticmethod
    def setup_context(ctx, inputs, output):
        ctx.save_for_backward(inputs[0], None, inputs[1])
        ctx.scale = inputs[2]

    @staticmethod
    def backward(ctx, first, second, text, positive):
        a, nothing, b = ctx.saved_tensors
        assert nothing is None and text is None and not positive.any()
        return first * b + second * ctx.scale, first * a, None


def test_examples():
    for module in (function, checkpointing):
        assert doctest.testmod(module).failed == 0


def test_first_and_second_derivatives():
    a, b = variable([[0.5, -1.0], [2.0, 0.25]]), variable([3.0, -2.0])
    for call in (lambda a, b: Exp.apply(a * b), lambda a, b: Products.apply(a, b)[:2], lambda a, b: Products.apply(a, b, scale=3.0)[0]):
        def slopes(a, b, call=call):
            found = call(a, b)
            return grad(sum((each * each).sum() for each in found), (a, b), create_graph=True)
        assert gradcheck(call, (a, b)) and gradcheck(slopes, (a, b))
    assert not gradcheck(made(lambda ctx, x: x * 2, lambda ctx, g: g * 3), a, raise_exception=False)


def test_many_inputs_and_outputs():
    inputs = [variable(float(i)) for i in range(40)]
    outputs = made(lambda ctx, *xs: tuple(x * 2 for x in xs), lambda ctx, *gs: [g * 2 for g in gs])(*inputs)
    sum(i * y for i, y in enumerate(outputs[:30])).backward()
    assert [x.grad.item() for x in inputs] == [2.0 * i for i in range(30)] + [0.0] * 10


def test_context_options():
    def forward(ctx, x, constant):
        assert ctx.needs_input_grad == (True, False) and not st.is_grad_enabled()
        extra = x * 3
        ctx.mark_non_differentiable(extra)
        ctx.set_materialize_grads(False)
        return x, extra

    x = variable([1.0, 2.0])
    same, extra = made(forward, lambda ctx, g, none: (-g.float(), none))(x, st.ones(2))
    assert same is not x and same.grad_fn is not None and x.grad_fn is None and not extra.requires_grad
    same.sum().backward()
    assert x.grad.tolist() == [-1.0, -1.0] and x.grad.dtype is st.float64
    with st.no_grad():
        assert not made(lambda ctx, x: x, None)(x).requires_grad


def test_mark_dirty():
    def forward(ctx, x):
        x *= 2
        ctx.mark_dirty(x)
        ctx.save_for_backward(x)
        return x

    x = variable([1.0, 2.0])
    y = x + 1
    assert made(forward, lambda ctx, g: g * ctx.saved_tensors[0])(y) is y
    y.sum().backward()
    assert y.tolist() == x.grad.tolist() == [4.0, 6.0]


@pytest.mark.parametrize("backward, error, message", [
    (lambda ctx, g: g, RuntimeError, "expected 2, got 1"), (lambda ctx, g: (g, g), RuntimeError, "must be None"),
    (lambda ctx, g: (g[:1], None), RuntimeError, "has the shape"), (lambda ctx, g: (1.0, None), TypeError, "expected a tensor"),
    (lambda ctx, g: 1 / 0, ZeroDivisionError, "division")])
def test_a_wrong_backward_raises(backward, error, message):
    x = variable([1.0, 2.0])
    with pytest.raises(error, match=message):
        made(lambda ctx, x, factor: x * factor, backward)(x, 2).sum().backward()
    assert x.grad is None and st.is_grad_enabled()


def test_a_modified_saved_tensor_raises():
    y = Exp.apply(variable([1.0]))
    with st.no_grad():
        y[0] = 5
    with pytest.raises(RuntimeError, match="modified by an inplace"):
        y.backward()


def test_once_differentiable():
    x = variable(3.0)
    y = made(lambda ctx, x: x * 2, function.once_differentiable(lambda ctx, g: g * 2))(x)
    slope, = grad(y * y, x, create_graph=True)
    assert slope.item() == 24
    with pytest.raises(RuntimeError, match="once_differentiable"):
        slope.backward()


def test_backward_is_reentrant():
    def backward(ctx, gradient):
        with st.enable_grad():
            x = ctx.saved_tensors[0].data.requires_grad_()
            (power(x, ctx.depth - 1) * weight if ctx.depth else x).backward(gradient)
        return x.grad, None

    def forward(ctx, x, depth):
        ctx.save_for_backward(x)
        ctx.depth = depth
        return x * weight**depth

    weight, x, power = variable(2.0), variable(3.0), made(forward, backward)
    (power(x, 10) + weight).backward()
    assert x.grad.item() == 2**10 and weight.grad.item() == 10 * 3 * 2**9 + 1


def live_tensors():
    return sum(isinstance(each, st.Tensor) for each in gc.get_objects())


def test_dropped_graphs_are_freed_without_the_collector():
    x = variable([1.0] * 100)
    gc.collect()
    gc.disable()
    try:
        before = live_tensors()
        for _ in range(2000):
            Exp.apply(x).sum()
        y = x
        for _ in range(5000):  # freeing a long chain must not recurse
            y = Products.apply(y, x)[0]
        del y
        assert live_tensors() == before
    finally:
        gc.enable()


def test_cycles_through_the_graph_are_collected():
    class Owner:
        pass

    def forward(ctx, x, owner):
        ctx.owner = owner
        return x * 2

    def cycles():
        owner = Owner()
        y, hooked = made(forward, None)(variable(1.0), owner), variable(1.0) * 2
        owner.result = y * y + y
        hooked.register_hook(lambda g: g * hooked)
        return weakref.ref(owner), weakref.ref(hooked), y + 1

    owner, hooked, dependent = cycles()
    gc.collect()
    assert owner() is not None and hooked() is None
    del dependent
    gc.collect()
    assert owner() is None


def test_hooks():
    x, seen = variable([1.0, 2.0]), []
    y = x * 3
    loss = (y * y).sum() + x.sum()
    y.register_hook(lambda g: g * 2)
    y.register_hook(lambda g: seen.append(g.tolist()))
    y.retain_grad()
    x.register_post_accumulate_grad_hook(lambda x: seen.append(x.grad.tolist()))
    with x.register_hook(lambda g: g + 0.5):
        loss.backward(retain_graph=True)
    assert seen == [[12.0, 24.0], [37.5, 73.5]] and y.retains_grad
    loss.backward(retain_graph=True)
    assert y.grad.tolist() == [24.0, 48.0] and x.grad.tolist() == [74.5, 146.5]
    x.grad = None
    x.register_hook(lambda g: -g)
    loss.backward(inputs=[x])
    assert x.grad.tolist() == [-37.0, -73.0]
    with pytest.raises(RuntimeError, match="does not require a gradient"):
        st.ones(2).register_hook(print)


@pytest.mark.parametrize("is_shared", [False, True])
def test_after_a_write_hooks_see_the_old_elements_and_retain_grad_the_new(is_shared):
    y, seen = variable([1.0, 2.0]) * 2, []
    aliases = [y.data] if is_shared else []
    y.retain_grad()
    y.register_hook(lambda g: seen.append(g.tolist()))
    y._store_result(y * 3)
    y.sum().backward()
    assert seen == [[3.0, 3.0]] and y.grad.tolist() == [1.0, 1.0] and all(each.tolist() == [6.0, 12.0] for each in aliases)


def test_a_hook_does_not_clear_the_gradient_of_the_seed():
    x, seed = variable(1.0), variable(2.0)
    (seed * 5).backward()
    y = x * 3
    y.register_hook(lambda g: None)
    assert grad(y, x, seed, create_graph=True)[0].item() == 6 and seed.grad.item() == 5


@pytest.mark.parametrize("hook, error", [(lambda g: 1 / 0, ZeroDivisionError), (lambda g: g[:1], RuntimeError), (lambda g: 1, TypeError)])
def test_a_failing_hook_leaves_the_next_pass_right(hook, error):
    x = variable([1.0, 2.0])
    shared = x * 2
    failing = shared * 3
    loss = failing.sum() + (shared * 10).sum()  # the second term's gradient is already waiting when the hook fails
    with failing.register_hook(hook), pytest.raises(error):
        loss.backward(retain_graph=True)
    assert x.grad is None and st.is_grad_enabled()
    loss.backward()
    assert x.grad.tolist() == [26.0, 26.0]


@pytest.mark.parametrize("use_reentrant", [False, True])
def test_checkpointing_gives_the_same_gradients(use_reentrant):
    st.manual_seed(0)
    model = nn.Sequential(*(each for _ in range(3) for each in (nn.Linear(6, 6), nn.Dropout(0.5), nn.Tanh()))).double()
    x, results = st.randn(5, 6).double(), []
    for run in (model, lambda x: checkpoint_sequential(model, 3, x, use_reentrant), lambda x: checkpoint(checkpoint, model, x)):
        st.manual_seed(1)
        model.zero_grad()
        slopes = grad(run(x).pow(2).sum(), list(model.parameters()), create_graph=True)
        sum((each * each).sum() for each in slopes).backward()
        results.append(numpy.concatenate([each.numpy().ravel() for each in (*slopes, *(p.grad for p in model.parameters()), st.rand(1))]))
    for found in results[1:]:
        numpy.testing.assert_allclose(found, results[0], rtol=1e-11, atol=1e-14)


def test_checkpointing_runs_hooks_once_and_then_frees_them():
    x, calls, hooks = variable([1.0, 2.0]), [], []
    y = x * 2
    y.register_hook(calls.append)

    def segment(a, *, scale):
        hidden = a * y
        hidden.register_hook(hook := lambda g: calls.append(g))
        hooks.append(weakref.ref(hook))
        return {"out": (hidden * hidden * scale, 7)}

    out, number = checkpoint(segment, x, scale=0.5)["out"]
    assert number == 7
    out.sum().backward()
    assert x.grad.tolist() == [8.0, 64.0] and len(calls) == 2 and [each() for each in hooks] == [None, None]


def test_checkpointing_detects_another_computation():
    x, weights = variable([1.0]), [variable([2.0]), variable([3.0])]
    with pytest.raises(RuntimeError, match="other tensors"):
        checkpoint(lambda x: x * weights.pop(), x, determinism_check="none").backward()
    y = checkpoint(lambda x: x * x, x)
    with st.no_grad():
        x[0] = 4
    with pytest.raises(RuntimeError, match="modified by an inplace"):
        y.backward()


@pytest.mark.parametrize("dtype", [st.float32, st.float16, st.int64, st.bool])
def test_backward_converts_its_argument(dtype):
    x = variable([1.0, 2.0])
    (3 * x).backward(st.tensor([0, 1]).to(dtype))
    assert x.grad.tolist() == [0, 3]


def test_a_converted_argument_of_backward_is_differentiable():
    x, seed = variable([1.0, 2.0]), st.ones(2, requires_grad=True)
    y = x * x
    with st.no_grad():
        y.backward(seed, create_graph=True)
    assert grad(x.grad.sum(), seed)[0].tolist() == [2, 4]
