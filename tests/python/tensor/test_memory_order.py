# SPDX-License-Identifier: AGPL-3.0-or-later
"""``clone``, ``to`` and ``*_like`` keep the order of their operand's axes. Other results are row-major."""
import copy
from collections.abc import Callable

import pytest

import spiraltorch as st

Function = Callable[[st.Tensor], st.Tensor]

# Views of a tensor of shape (2, 3, 4), with the strides that PyTorch gives their copies.
LAYOUTS: dict[str, tuple[Function, tuple[int, ...]]] = {
    "row-major": (lambda x: x, (12, 4, 1)),
    "sliced": (lambda x: x[:, 1:, ::2], (4, 2, 1)),
    "permuted": (lambda x: x.permute(2, 0, 1), (1, 12, 4)),
    "permuted and sliced": (lambda x: x.permute(1, 2, 0)[1:, ::2], (2, 1, 4)),
    "expanded": (lambda x: x[0].t().unsqueeze(1).expand(4, 2, 3), (1, 4, 8)),
    "windows": (lambda x: x.flatten()[:5].unfold(0, 4, 1), (1, 2)),
}
KEEPERS: dict[str, Function] = {
    "clone": st.clone, "preserve_format": lambda x: x.clone(memory_format=st.preserve_format), "double": st.Tensor.double,
    "to": lambda x: x.to(st.int32), "copy": lambda x: x.to(copy=True), "type_as": lambda x: x.type_as(st.zeros(1).half()),
    "zeros_like": st.zeros_like, "empty_like": st.empty_like, "ones_like": lambda x: st.ones_like(x, requires_grad=True),
    "full_like": lambda x: st.full_like(x, 3), "rand_like": st.rand_like, "randn_like": st.randn_like,
    "randint_like": lambda x: st.randint_like(x, 5), "deepcopy": lambda x: copy.deepcopy(st.nn.Parameter(x)),
}


def block() -> st.Tensor:
    return st.arange(24.0).view(2, 3, 4)


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize("name", KEEPERS)
def test_the_order_is_kept_and_the_result_is_no_view(name: str, layout: str) -> None:
    view, strides = LAYOUTS[layout]
    x = view(block())
    result = KEEPERS[name](x)
    assert (result.shape, result.stride(), result._base, result.is_leaf) == (x.shape, strides, None, True)
    assert name.endswith("_like") or result.tolist() == x.tolist()


@pytest.mark.parametrize("make", [st.clone, st.Tensor.double, st.zeros_like, st.rand_like])
def test_a_memory_format_overrides_the_order(make: Callable[..., st.Tensor]) -> None:
    x = st.zeros(5, 4, 3, 2).permute(3, 2, 1, 0)
    assert make(x, memory_format=st.contiguous_format).is_contiguous()
    result = make(x, memory_format=st.channels_last)
    assert result.stride() == (60, 1, 15, 3) and result._base is None
    with pytest.raises(ValueError, match="3 axes"):
        make(x[0], memory_format=st.channels_last)


def test_a_write_to_a_contiguous_copy_leaves_its_source() -> None:
    image = st.full((2, 2, 3), 10, dtype=st.uint8).permute(2, 0, 1).float()
    image.contiguous().zero_()
    assert image.sum() == 120
    image.permute(1, 2, 0).reshape(-1).zero_()
    assert image.sum() == 0


def test_a_copy_has_the_gradient_of_a_write_to_its_view() -> None:
    x = st.ones(2, 3, requires_grad=True)
    y = x.t().clone()
    row = y[0]
    row *= 3
    by_copy, by_source = st.autograd.grad(row.sum(), (y, x))
    assert by_copy.tolist() == [[1, 1], [0, 0], [0, 0]] and by_source.tolist() == [[3, 0, 0]] * 2


@pytest.mark.parametrize("operator", [lambda x: x * 2, lambda x: x.repeat(1, 1), lambda x: x.repeat(2, 1), st.alias_copy,
                                      lambda x: st.t_copy(x.t()), st.Tensor.contiguous, lambda x: x.view(-1),
                                      lambda x: st.view_as_complex(x[:, :2])])
def test_other_results_are_row_major(operator: Function) -> None:
    assert operator(block()[0].t()).is_contiguous()


def test_meta_tensors_and_array_fills_keep_the_shape() -> None:
    x = block()[0].t()
    assert st.zeros_like(x, device="meta").shape == x.to("meta").double().clone().shape == (4, 3)
    assert st.full_like(x, st.arange(3.0).numpy()).tolist() == [[0, 1, 2]] * 4  # type: ignore[arg-type]


@pytest.mark.parametrize("dtype", [st.float32, st.bfloat16])
def test_gradients_and_optimizer_states_are_row_major(dtype: st.dtype) -> None:
    parameters = [each.requires_grad_() for each in (block()[0].t().to(dtype, copy=True), block()[0].t().contiguous().to(dtype))]
    optimizer = st.optim.Adam(parameters, 0.5)
    for _ in range(2):
        optimizer.zero_grad()
        st.stack(parameters).square().sum().backward()
        optimizer.step()
        state = optimizer.state_dict()
        state["state"][0]["exp_avg"] = state["state"][0]["exp_avg"].t().contiguous().t()
        optimizer.load_state_dict(state)
    strided = parameters[0]
    assert strided.equal(parameters[1]) and strided.stride() == (1, 4)
    assert strided.grad is not None and strided.grad.is_contiguous() and optimizer.state[strided]["exp_avg"].is_contiguous()
    assert st.autograd.grad(parameters[1].sum(), strided, materialize_grads=True)[0].is_contiguous()


def test_hypergrad_moves_the_points_of_a_transposed_copy() -> None:
    points = block()[0].t() / 100
    parameters = [each.requires_grad_() for each in (points.t().contiguous().t().clone(), points.clone())]
    optimizer = st.optim.Hypergrad(parameters, 0.1)
    st.stack(parameters).sum().backward()
    optimizer.step()
    assert parameters[0].stride() == (1, 4) and parameters[0].equal(parameters[1]) and not parameters[0].equal(points)
