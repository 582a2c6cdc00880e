# SPDX-License-Identifier: AGPL-3.0-or-later
"""``checkpoint`` raises if its second call would give another gradient than the first, and only then."""
import typing
import weakref
from collections.abc import Callable

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.nn import functional
from spiraltorch.utils.checkpoint import checkpoint

pytestmark = pytest.mark.filterwarnings("error")

Variant = Callable[[st.Tensor, int], typing.Any]  # the integer is 1 in the first call, and may be 2 in the second


def noise(seed: int, shape: tuple[int, ...] = (4, 4)) -> st.Tensor:
    return st.rand(shape, generator=st.Generator().manual_seed(seed))


class Scale(st.autograd.Function):
    """Returns its input. The gradient is scaled by a factor, which it keeps in the form that `pack` gives."""

    @staticmethod
    def forward(ctx: typing.Any, x: st.Tensor, packed: typing.Any, unpack: Callable[[typing.Any], typing.Any], saves: bool) -> st.Tensor:
        ctx.unpack, ctx.packed = unpack, None if saves else packed
        ctx.save_for_backward(packed if saves else None)
        return x.clone()

    @staticmethod
    def backward(ctx: typing.Any, gradient: st.Tensor) -> tuple[st.Tensor, None, None, None]:
        return gradient * ctx.unpack(ctx.saved_tensors[0] if ctx.packed is None else ctx.packed), None, None, None


def with_zeros(x: st.Tensor, index: typing.Any) -> st.Tensor:
    y = x.clone()
    y[index] = 0
    return y


def in_place(x: st.Tensor, is_shared: bool) -> st.Tensor:
    y = x * 2
    aliases = [y.detach()] * is_shared
    y.relu_()
    del aliases
    return y


WRONG: dict[str, Variant] = {
    "number": lambda x, n: x * n,
    "number with the same result": lambda x, n: x * n + (x * (1 - n)).detach(),
    "imaginary part": lambda x, n: (x * complex(1, n)).imag,
    "bound": lambda x, n: x.clamp(max=0.3 * n),
    "factor": lambda x, n: x * noise(n),
    "strided factor": lambda x, n: x * noise(n, (4, 4, 3)).permute(2, 1, 0)[1],
    "one column of a large factor": lambda x, n: x[0, :3] * st.tensor([1.0, n, 1.0]).repeat(256, 1),
    "right half of a wide factor": lambda x, n: x[0, 0] * st.cat([st.ones(256, 256), st.full((256, 256), float(n))], 1),
    "mask": lambda x, n: x.masked_fill(noise(n) > 0.5, 0),
    "noise before an activation": lambda x, n: (x + noise(n)).tanh(),
    "noise before pooling": lambda x, n: functional.max_pool2d((x + 9 * noise(n))[None], 2),
    "noise before a quantile": lambda x, n: (x + 9 * noise(n)).quantile(0.3, 1),
    "level of a quantile": lambda x, n: x.quantile(0.1 * n, 1),
    "operation": lambda x, n: x.sin() if n == 1 else x.cos(),
    "operation that reads nothing": lambda x, n: x + 1 if n == 1 else -x,
    "order of operands": lambda x, n: st.sub(*(x, x.t())[::3 - 2 * n]),
    "axis": lambda x, n: x.cumsum(n - 1),
    "slice": lambda x, n: x[n],
    "diagonal": lambda x, n: x.diagonal(3 - 2 * n),
    "indices": lambda x, n: x[st.tensor([0, n])],
    "written row": lambda x, n: with_zeros(x, n),
    "number in ctx": lambda x, n: Scale.apply(x, float(n), float, False),
    "tensor in ctx": lambda x, n: Scale.apply(x, noise(n), st.clone, False),
    "array in ctx": lambda x, n: Scale.apply(x, {"factors": [numpy.full(3, n)]}, lambda kept: int(kept["factors"][0][0]), False),
    "saved tensor": lambda x, n: Scale.apply(x, noise(n), st.clone, True),
    "argument of a nested checkpoint": lambda x, n: checkpoint(st.mul, x, n),
    "closure of a nested checkpoint": lambda x, n: checkpoint(lambda x: x * n, x),
    "input of a nested checkpoint": lambda x, n: checkpoint(st.tanh, x + n),
    "input of an unchecked one": lambda x, n: checkpoint(st.tanh, x + n, determinism_check="none"),
}
RIGHT: dict[str, Variant] = {
    "added noise": lambda x, n: x.tanh() + noise(n),
    "noise in one call": lambda x, n: x.tanh() + noise(n) if n == 1 else x.tanh(),
    "added number": lambda x, n: st.add(x.tanh() - n, x, alpha=3),
    "straight-through": lambda x, n: x + ((x * n).round() / n - x).detach(),
    "fill value": lambda x, n: x.masked_fill(noise(0) > 0.5, n),
    "rounded number": lambda x, n: x * (3 + n * 1e-9),
    "NaN": lambda x, n: x * float("nan") + n,
    "copy in one call": lambda x, n: (x.clone() if n == 1 else x).tanh(),
    "alias in one call": lambda x, n: in_place(x, n == 1),
    "momentum": lambda x, n: functional.batch_norm(x, st.zeros(4), st.ones(4), training=True, momentum=1 / n),
    "transform": lambda x, n: st.fft.rfft(x).abs() + n,
    "unused output": lambda x, n: (x.tanh(), x[:, n] * n),
    "noise in a nested checkpoint": lambda x, n: checkpoint(lambda x, y: x.tanh() + y, x, noise(n)),
}


def gradient_of(variant: Variant, calls: tuple[int, ...], **options: typing.Any) -> st.Tensor:
    """Return the gradient of the first output: without a checkpoint for one call, and with one for two."""
    x, remaining = noise(0).requires_grad_(), iter(calls)
    y = variant(x, calls[0]) if len(calls) == 1 else checkpoint(lambda x: variant(x, next(remaining)), x, **options)
    y = y[0] if isinstance(y, tuple) else y
    return typing.cast(st.Tensor, st.autograd.grad(y, x, noise(3, tuple(y.shape)))[0])


@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_gradient_raises(name: str) -> None:
    expected = gradient_of(WRONG[name], (1,))
    assert gradient_of(WRONG[name], (1, 1)).allclose(expected)
    assert not gradient_of(WRONG[name], (1, 2), determinism_check="none").allclose(expected)
    with pytest.raises(RuntimeError, match=r'gradient would be wrong.*as an argument.*determinism_check="none"'):
        gradient_of(WRONG[name], (1, 2))


@pytest.mark.parametrize("name", RIGHT)
def test_a_right_gradient_passes(name: str) -> None:
    assert gradient_of(RIGHT[name], (1, 2)).allclose(gradient_of(RIGHT[name], (1,)), equal_nan=True)


STORES: dict[str, tuple[Callable[[], typing.Any], Callable[[typing.Any], object]]] = {
    "list": (list, lambda store: store.append(1)),
    "dict": (dict, lambda store: store.update({len(store): 1})),
    "tensor": (lambda: st.zeros(1), lambda store: store.add_(1)),
    "array": (lambda: numpy.zeros(1), lambda store: numpy.add(store, 1, out=store)),
}


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("name", STORES)
def test_backward_may_write_to_an_object_in_ctx(name: str, is_nested: bool) -> None:
    create, write = STORES[name]
    x, store = st.ones(2, requires_grad=True), create()

    def unpack(kept: typing.Any) -> int:
        write(kept)
        return 3

    def block(y: st.Tensor) -> typing.Any:
        return Scale.apply(y, store, unpack, False)

    function = (lambda y: checkpoint(block, y)) if is_nested else block
    checkpoint(function, checkpoint(function, x)).sum().backward()
    assert x.grad is not None and x.grad.tolist() == [9, 9]


def test_a_second_call_that_writes_to_an_object_in_ctx_raises() -> None:
    factor = st.ones(1)
    y = checkpoint(lambda x: Scale.apply(x, factor.mul_(2), st.clone, False), st.ones(2, requires_grad=True))
    with pytest.raises(RuntimeError, match="gradient would be wrong"):
        y.sum().backward()


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("pack", [lambda x: x, lambda x: [x], lambda x: {"x": x}])
def test_the_check_keeps_no_activation_in_ctx(pack: Callable[[st.Tensor], object], is_nested: bool) -> None:
    activations = []

    def function(x: st.Tensor) -> typing.Any:
        activation = x.detach() * 2
        activations.append(weakref.ref(activation))
        packed = pack(activation)

        def twice(y: st.Tensor) -> typing.Any:
            return Scale.apply(Scale.apply(y, packed, len, False), packed, len, False)

        return checkpoint(twice, x) if is_nested else twice(x)

    y = checkpoint(function, st.ones(2, requires_grad=True))
    assert activations[0]() is None
    y.sum().backward()


def test_swapped_sources_raise() -> None:
    terms = [st.ones(2, requires_grad=True) for _ in range(2)]
    loss = checkpoint(lambda: terms[0] - terms[1]).sum()
    terms.reverse()
    with pytest.raises(RuntimeError, match="gradient would be wrong"):
        loss.backward()


def test_the_layer_of_a_loop_raises() -> None:
    y = st.ones(2, requires_grad=True)
    for layer in nn.Linear(2, 2), nn.Linear(2, 2):
        y = checkpoint(lambda y: layer(y), y)  # noqa: B023, PLW0108
    with pytest.raises(RuntimeError, match="that of a loop"):
        y.sum().backward()


def test_what_the_program_keeps_is_differentiated_in_the_first_call() -> None:
    x, kept = st.ones(2, requires_grad=True), []

    def function(x: st.Tensor) -> st.Tensor:
        kept.append(x * (len(kept) + 2))
        return kept[-1] * 5

    checkpoint(function, x).sum().backward()
    assert x.grad is not None and x.grad.tolist() == [10, 10]


@pytest.mark.parametrize("dtype", [st.float32, st.int16, st.complex128])
@pytest.mark.parametrize("shape", [(), (0, 3), (7,), (40, 50), (3, 1, 70, 11), (2000, 2, 2)])
def test_samples_are_evenly_spaced_in_any_layout(shape: tuple[int, ...], dtype: st.dtype) -> None:
    array = st.arange(int(numpy.prod(shape))).to(dtype).view(shape).numpy()
    for view in array, array.T, *([array[::-1]] if shape else []):
        assert st._engine.sample_elements(st.from_numpy(view), 100)[1] == view.flatten()[::view.size // 100 | 1].tobytes()
