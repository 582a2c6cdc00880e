# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors on the meta device have shapes and dtypes, take no memory, and never pass for numbers."""
import copy
import pickle
import threading

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402

HUGE = (1 << 20, 1 << 20)


def described(x):
    return x.device, tuple(x.shape), x.dtype


def test_creating_converting_and_filling_take_no_memory():
    with st.device("meta"):
        made = [st.empty(HUGE), st.ones(*HUGE), st.full(HUGE, 2.0), st.randn(HUGE), st.rand(HUGE)]
    x = made[0]
    made += [st.empty_like(x), x.new_zeros(HUGE), x.clone(), x.detach(), x.contiguous(), x.half().float(), x.double().to(st.float32),
             st.nn.Parameter(x), copy.deepcopy(x), pickle.loads(pickle.dumps(x))]
    assert [described(y) for y in made] == [("meta", HUGE, st.float32)] * len(made) and all(y.is_meta for y in made)
    assert x.normal_() is x.fill_(1) is x.mul_(2) is x.copy_(st.ones(1)) is x.to("meta") is x
    assert (x.stride(), x.data_ptr(), x.untyped_storage().nbytes(), x.grad) == ((1 << 20, 1), 0, 4 << 40, None)
    assert repr(st.zeros(2, dtype=st.int64, device="meta")) == "tensor(..., device='meta', size=(2,), dtype=spiraltorch.int64)"
    assert not st.zeros(1).is_meta


def test_the_default_device_belongs_to_a_thread():
    seen = []
    with st.device("meta"):
        thread = threading.Thread(target=lambda: seen.append(st.ones(1).device))
        thread.start()
        thread.join()
        seen += [st.get_default_device(), st.tensor([]).device, st.arange(3).device, st.ones(1, device="cpu").device]
    assert seen == ["cpu", "meta", "meta", "meta", "cpu"] and st.get_default_device() == "cpu"


@pytest.mark.parametrize("call", [
    lambda x: 1 / 10 ** (x / 3), lambda x: x @ x.T, lambda x: st.cat([x, x], 1), lambda x: x[1, ::2], lambda x: x[:, [0, 2]],
    lambda x: x.sum(0) > 0, lambda x: x.max(1).indices, lambda x: x.chunk(3, 1)[2], lambda x: st.tensor(2.0) * x, lambda x: ~x.bool(),
    lambda x: x.unsqueeze_(0), lambda x: st.tril(x).long(), lambda x: st.nn.functional.linear(x, x), lambda x: x.std(1, keepdim=True),
    lambda x: st.einsum("ij,kj->ik", x, x), lambda x: x.view(-1).expand(4, -1), lambda x: st.where(x > 0, x, 1.0)])
def test_operators_give_the_shapes_and_dtypes_of_the_cpu(call):
    assert described(call(st.ones(2, 3, device="meta"))) == ("meta", *described(call(st.ones(2, 3)))[1:])


@pytest.mark.parametrize("call", [
    lambda x: x.cpu(), lambda x: x.tolist(), lambda x: x[0].item(), lambda x: bool(x[0]), lambda x: x.nonzero(), lambda x: x[x > 0],
    lambda x: st.unique(x), lambda x: st.equal(x, x), lambda x: st.ones(3) + x, lambda x: st.add(x, st.ones(3)),
    lambda x: st.ones(3).copy_(x), lambda x: st.ones(3).add_(x), lambda x: st.nn.functional.linear(st.ones(3), x[None]),
    lambda x: numpy.asarray(x), lambda x: st.topk(x, 1).values.tolist(), lambda x: setattr(st.ones(3), "data", x),
    lambda x: x.requires_grad_().sum().backward(), lambda x: st.ones(3).repeat_interleave(x.long())])
def test_elements_cannot_be_read(call):
    with pytest.raises((RuntimeError, TypeError), match="meta"):
        call(st.ones(3, device="meta"))


def test_a_meta_tensor_is_a_template_for_a_real_one():
    x = st.ones(2, 3, dtype=st.float64, requires_grad=True).to("meta")
    assert x.requires_grad and (x * 2).requires_grad and not x.detach().requires_grad
    assert st.zeros_like(x, device="cpu").tolist() == [[0] * 3] * 2
    with pytest.raises(ValueError):
        st.empty(-1, device="meta")
