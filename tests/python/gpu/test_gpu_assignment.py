# SPDX-License-Identifier: AGPL-3.0-or-later
"""Numbers and CPU tensors of double precision that are written to a GPU tensor: nothing falls back, and the result is the CPU's."""

import contextlib
from collections.abc import Callable
from typing import Any

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
counts = st.accelerator.counts

Write = Callable[[Any, Any], object]
ROW = [0.1, -2.7, 1 + 2**-11 + 2**-30]
MASK = [[True, False, True], [False, False, True]]

# Each writes a single value to a tensor of 2 x 3.
FILLS: dict[str, Write] = {
    "column": lambda x, value: x.__setitem__((slice(None), 0), value),
    "element": lambda x, value: x.__setitem__((1, 2), value),
    "list": lambda x, value: x.__setitem__([1], value),
    "mask": lambda x, value: x.__setitem__(st.tensor(MASK), value),
    "fill_": lambda x, value: x.fill_(value)[0].zero_(),  # the filled rows must not share their memory
    "fill_ without axes": lambda x, value: x[0, 1].fill_(value),
    "masked_fill_": lambda x, value: x.masked_fill_(st.tensor(MASK).to(x.device), value),
    "index_fill_": lambda x, value: x.index_fill_(1, st.tensor([2]), value),
}

# Each writes a row.
COPIES: dict[str, Write] = {
    "row": lambda x, row: x.__setitem__(1, row),
    "rows": lambda x, row: x.__setitem__(st.tensor([1, 0]), row),
    "copy_": lambda x, row: x.copy_(row),
}

# Each makes an index into a tensor of 2 x 3 from MASK, which is on that tensor's device.
MASKED: dict[str, Callable[[Any], object]] = {
    "elements": lambda mask: mask,
    "rows": lambda mask: mask[:, 0],
    "columns": lambda mask: (slice(None), mask[0]),
    "last axis": lambda mask: (..., mask[0]),
    "in a row": lambda mask: (1, mask[0]),
    "in a slice": lambda mask: (None, mask[:, 0], slice(1, None)),
    "in a column": lambda mask: (..., mask[:, 0], 2, None),
}


def write_by_mask(name: str) -> Write:
    def write(x: Any, value: Any) -> None:
        x[MASKED[name](st.tensor(MASK).float().to(x.device) > 0)] = value  # a mask that was only moved would keep a copy on the CPU

    return write


def written(place: str, write: Write, value: Any, dtype: str, tracks: bool) -> list[Any]:
    """Return the elements after a write, and the gradients of the destination and of a value that is a tensor."""
    leaves = [st.ones(2, 3, dtype=dtype).to(place).requires_grad_(tracks)]
    if isinstance(value, st.Tensor):
        value = value.clone().requires_grad_(tracks)
        leaves.append(value)
    x = leaves[0].clone()
    write(x, value)
    if not tracks:
        return [x.tolist()]

    x.backward(st.arange(6).reshape(2, 3).to(dtype).to(place))
    return [x.tolist(), *(None if each.grad is None else (each.grad.dtype, each.grad.tolist()) for each in leaves)]


def refusal(is_expected: bool) -> Any:
    """A write to a list of indices does not drop fractions or imaginary parts."""
    return pytest.raises(TypeError, match="would lose its") if is_expected else contextlib.nullcontext()


def assert_as_on_cpu(device: str, write: Write, value: Any, dtype: str) -> None:
    for tracks in (False, True) if "float" in dtype or "complex" in dtype else (False,):
        assert written(device, write, value, dtype, tracks) == written("cpu", write, value, dtype, tracks)


@pytest.mark.parametrize("dtype", ["float32", "float16", "complex64", "int32"])
@pytest.mark.parametrize("name", FILLS)
def test_a_single_value(device: str, name: str, dtype: str) -> None:
    for value in (-2.7, st.tensor(-2.7, dtype=st.float64)):
        with refusal(name == "list" and dtype == "int32" and isinstance(value, st.Tensor)):
            assert_as_on_cpu(device, FILLS[name], value, dtype)


@pytest.mark.filterwarnings("ignore:.*imaginary")
@pytest.mark.parametrize("dtype", ["float32", "bfloat16", "complex64", "int64", "bool"])
@pytest.mark.parametrize("name", COPIES)
def test_a_row(device: str, name: str, dtype: str) -> None:
    row = st.tensor(ROW, dtype=st.float64)
    for value in (row, row * (1 + 2j)):
        is_truncated = dtype != "complex64" and (value.is_complex() or "float" not in dtype)
        with refusal(name == "rows" and is_truncated):
            assert_as_on_cpu(device, COPIES[name], value, dtype)


@pytest.mark.parametrize("dtype", ["float32", "float16", "int32"])
@pytest.mark.parametrize("name", MASKED)
def test_a_single_value_by_a_mask_on_the_gpu(device: str, name: str, dtype: str) -> None:
    for value in (-2.7, numpy.float32(-2.7), st.tensor(-2.7, dtype=st.float64), st.tensor([-2.7], dtype=st.float64)):
        assert_as_on_cpu(device, write_by_mask(name), value, dtype)


def test_a_row_by_a_mask_on_the_gpu(device: str) -> None:
    assert_as_on_cpu(device, write_by_mask("rows"), st.tensor(ROW, dtype=st.float64), "float32")


def test_a_mask_on_the_gpu_is_not_broadcast(device: str) -> None:
    x = st.ones(2, 3).to(device)
    with pytest.raises(IndexError, match="mask of shape"):
        x[x[:1] > 0] = 0.5


def test_a_mask_on_the_gpu_may_change_before_the_backward_pass(device: str) -> None:
    leaf = st.ones(2, 3).to(device).requires_grad_()
    x, mask = leaf.clone(), st.tensor([1.0, 0.0]).to(device) > 0
    x[mask] = 0.5
    mask[1] = True
    x.sum().backward()
    assert leaf.grad.tolist() == [[0, 0, 0], [1, 1, 1]]


def test_a_state_dict_is_only_uploaded(device: str) -> None:
    layer, state = st.nn.Linear(3, 2).to(device), st.nn.Linear(3, 2).double().state_dict()
    before = counts()
    layer.load_state_dict(state)
    assert (counts() - before).downloaded_bytes == 0
    assert layer.weight.tolist() == state["weight"].float().tolist()


@pytest.mark.parametrize("dtype", ["float64", "int64"])
def test_a_wide_destination_keeps_all_digits(device: str, dtype: str) -> None:
    x = st.zeros(2, dtype=dtype).to(device)
    with st.accelerator.allow_fallback(dtype == "float64"):
        x[0] = st.tensor(2.0**24 + 1, dtype=st.float64)
        assert x.tolist() == [2**24 + 1, 0]


@pytest.mark.parametrize("by_mask", [False, True])
def test_the_gradient_of_a_broadcast_is_not_summed_in_half_precision(device: str, by_mask: bool) -> None:
    source = st.ones(1, dtype=st.float64, requires_grad=True)
    x = st.zeros(2049, dtype=st.float16).to(device)
    x[x == 0 if by_mask else ...] = source
    x.backward(st.ones_like(x))
    assert source.grad.tolist() == [2049]


@pytest.mark.parametrize("name", FILLS)
def test_a_fill_of_an_expanded_tensor_reaches_its_base(device: str, name: str) -> None:
    assert_as_on_cpu(device, lambda x, value: FILLS[name](x[0].expand(2, 3), value), st.tensor(-2.7, dtype=st.float64), "float32")


@pytest.mark.parametrize("name", COPIES)
def test_a_copy_that_view_made_and_its_source_follow_each_other(device: str, name: str) -> None:
    def write(x: Any, row: Any) -> None:
        copy = x.t().view(2, 3)
        COPIES[name](copy, row)
        x[0] *= 2
        copy[:, 1:] += 1

    assert_as_on_cpu(device, write, st.tensor([3.0, -2.0, 5.0], dtype=st.float64), "float32")
