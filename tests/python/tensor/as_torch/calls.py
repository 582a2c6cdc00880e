# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls that programs make in passing, in PyTorch's words: it passes with a current PyTorch as well (python3 -m pytest calls.py).

tests/python/tensor/test_as_torch.py runs it after as_torch().
"""
import math

import numpy
import pytest
import torch
import torch.nn.functional as F
from torch import nn, optim
from torch.distributions.categorical import Categorical
from torch.utils.data import DataLoader, TensorDataset

REFUSED = (RuntimeError, ValueError, IndexError)


def waves(*shape):
    return (torch.arange(math.prod(shape)) * 1.7).sin().reshape(shape)


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64])
def test_dropout_follows_the_seed(dtype):
    def masks(seed):
        torch.manual_seed(seed)
        ones = torch.ones(1, 64, 1, 1, dtype=dtype)
        return [drop(ones).tolist() for drop in (F.dropout, F.dropout, F.dropout2d)]

    first = masks(1)
    assert first == masks(1) and first[0] != first[1]
    assert all(one != other for one, other in zip(first, masks(2), strict=True))


@pytest.mark.parametrize("draw", [
    lambda generator: next(iter(DataLoader(range(30), 30, True, generator=generator))),
    *(lambda generator, fill=fill: fill(torch.empty(3, 4), generator=generator) for fill in (
        nn.init.normal_, nn.init.uniform_, nn.init.xavier_normal_, nn.init.xavier_uniform_, nn.init.kaiming_normal_,
        nn.init.kaiming_uniform_, nn.init.orthogonal_))])
def test_a_generator_is_drawn_from(draw):
    assert draw(torch.Generator().manual_seed(1)).equal(draw(torch.Generator().manual_seed(1)))
    assert not draw(torch.manual_seed(1)).equal(draw(torch.manual_seed(2)))


def test_decorators_without_brackets():
    x = torch.ones(1, requires_grad=True)
    assert not torch.no_grad(lambda: x * 2)().requires_grad and not torch.inference_mode(lambda: x * 2)().requires_grad
    with torch.no_grad():
        assert torch.enable_grad(lambda: x * 2)().requires_grad


def test_masks_stay_masks():
    x, mask = torch.tensor([5, 6, 7, 8]), torch.tensor([True, False])
    assert x[torch.cat([mask, ~mask])].tolist() == [5, 8]
    square = torch.stack([mask, mask])
    assert {each.dtype for each in (square, square.tril(), square.triu(), mask.diag(), mask.gather(0, torch.tensor([1])))} == {torch.bool}
    assert mask.copy_(torch.tensor([0.0, 0.5])).tolist() == [False, True]


def test_any_tensors_are_joined():
    assert torch.stack([torch.tensor([i]) for i in range(2500)]).reshape(-1).tolist() == list(range(2500))
    x = torch.ones(1, 2, requires_grad=True)
    joined = torch.cat([torch.tensor([]), x, torch.tensor([[2, 3]]), x.double()])
    joined.sum().backward()
    assert joined.dtype == torch.float64 and joined.tolist() == [[1, 1], [2, 3], [1, 1]] and x.grad.tolist() == [[2, 2]]


def test_all_operators_write_in_place():
    x = torch.tensor([3, 4])
    same = x
    same **= 2
    same //= 2
    same %= 5
    same |= 8
    same &= 14
    assert x.tolist() == [12, 10]


def test_sizes():
    x = torch.zeros(size=(2, 3))
    assert torch.FloatTensor(x.size()).shape == torch.Tensor(x.shape).shape == torch.Size([2, 3]) and x.shape.numel() == 6
    assert torch.FloatTensor((2, 3)).tolist() == [2, 3] and torch.full((1,), numpy.int64(2)).dtype == torch.int64
    assert {make(size=(4, 1)).shape for make in (torch.ones, torch.rand, torch.randn, x.new_zeros, x.new_ones)} == {(4, 1)}
    assert x.permute(dims=(1, 0)).shape == x.reshape(shape=(3, 2)).shape == (3, 2)


def test_arguments_of_methods():
    x = torch.tensor([[1, -2], [3, 4]])
    assert x.mm(x).tolist() == [[-5, -10], [15, 10]] and x.flip(dims=[0])[0].tolist() == [3, 4] and x.pow(exponent=2)[1, 1] == 16
    assert x.mean(dtype=torch.double).item() == 1.5 and x.sum(1, dtype=torch.float).dtype == torch.float32
    assert x.float().norm(math.inf, (0, 1)) == 4 and x.float().norm(-math.inf, 1).tolist() == [1, 3] and f"{x[0, 1]}" == "-2"
    assert x.gather(1, torch.tensor([[1]])).tolist() == [[-2]]
    with pytest.raises(REFUSED):
        x.gather(1, torch.tensor([[-2], [0]]))
    low = torch.tensor(0.0, requires_grad=True)
    bounded = x.float().clamp(low, torch.tensor([2.0, 5.0]))
    bounded.sum().backward()
    assert bounded.tolist() == [[1, 0], [2, 4]] and low.grad == 1


def test_a_module_is_told_by_its_own_train():
    class Frozen(nn.Module):
        def train(self, mode=True):
            return super().train(False)

    layers = nn.ModuleList(None)
    layers += [Frozen(), nn.ReLU()]
    assert [each.training for each in layers.train()] == [False, True]


def test_an_optimiser_follows_its_parameters():
    model, late = nn.Linear(1, 1, bias=False), torch.zeros(1, requires_grad=True)
    nn.init.zeros_(model.weight)
    optimiser = optim.SGD(model.parameters(), 1, momentum=0.5)
    for change in (model.float, lambda: optimiser.param_groups[0]["params"].append(late), model.float):
        change()
        optimiser.zero_grad()
        (model.weight.sum() + late.sum()).backward()
        optimiser.step()
        late.grad = None
    assert model.weight.item() == -4.25 and late.item() == -2.5
    optimiser = optim.SGD(model.parameters(), 1)
    model.double().zero_grad()
    model.weight.sum().backward()
    optimiser.step()
    assert model.weight.item() == -5.25


def test_batches_by_the_callers_own_classes():
    class Sums(TensorDataset):
        def __getitem__(self, index):
            return self.tensors[0][index].sum()

    rows = Sums(torch.tensor([[1, 2], [3, 4]]))
    assert [each.tolist() for each in DataLoader(rows, 2, sampler=numpy.array([1, 0]))] == [[7, 3]]
    assert list(DataLoader(rows, sampler=[])) == []


@pytest.mark.parametrize("reduction", ["sum", "none"])
def test_logits_of_zero_have_a_slope(reduction):
    x = torch.zeros(2, requires_grad=True)
    F.binary_cross_entropy_with_logits(x, torch.tensor([1.0, 0.0]), reduction=reduction).sum().backward()
    assert x.grad.tolist() == [-0.5, 0.5]


@pytest.mark.parametrize("mask", [[[False, False], [False, True]], [[-math.inf, -math.inf], [-math.inf, 0.0]]])
def test_a_query_that_sees_no_key(mask):
    query, values = waves(2, 3, 2, 2).requires_grad_(), waves(2, 1, 2, 2)
    found = F.scaled_dot_product_attention(query, values, values, torch.tensor(mask))
    found.sum().backward()
    assert not found[:, :, 0].any() and found[:, 2, 1].allclose(values[:, 0, 1]) and query.grad.abs().max() < 1e-6


@pytest.mark.parametrize("call", [
    lambda: nn.GRU(3, 2)(waves(4, 2, 3), waves(2, 2, 2)), lambda: Categorical(torch.zeros(2)), lambda: nn.BatchNorm1d(3)(waves(1, 3)),
    lambda: F.binary_cross_entropy(torch.tensor([2.0]), torch.ones(1), reduction="none")])
def test_what_has_no_answer_is_refused(call):
    with pytest.raises(REFUSED):
        call()


def test_median_along_an_axis_has_indices():
    x = torch.tensor([[1.0, 5.0, 3.0], [9.0, 8.0, 7.0]], requires_grad=True)
    for values, indices in (torch.median(x, dim=1), torch.median(x, axis=-1), x.median(1)):
        assert values.tolist() == [3, 8] and indices.tolist() == [2, 1] and values.requires_grad
    assert torch.median(x, 0, True).indices.tolist() == [[0, 0, 0]] and torch.median(x).item() == 5


def test_max_and_min_of_two_tensors_are_elementwise():
    x = torch.tensor([-1.0, 5.0])
    for zero in (torch.tensor(0.0), torch.tensor(0), torch.zeros(2)):
        assert x.max(zero).tolist() == x.max(other=zero).tolist() == torch.max(x, other=zero).tolist() == [0, 5]
        assert x.min(zero).tolist() == torch.min(x, other=zero).tolist() == [-1, 0]


def test_one_element_tensors_in_a_list_are_scalars():
    one = torch.tensor([1.0])
    assert torch.tensor([one, one * 2]).tolist() == [1, 2] and torch.tensor([(one, 3), [4, one[None]]]).tolist() == [[1, 3], [4, 1]]
    assert [torch.tensor([each]).dtype for each in (one.double(), one.long(), one > 0)] == [torch.float64, torch.int64, torch.bool]


def test_a_child_adds_to_the_state_dict():
    class Counting(nn.Module):
        def state_dict(self, *arguments, **keywords):
            state = super().state_dict(*arguments, **keywords)
            state[keywords.get("prefix", "") + "seen"] = torch.tensor(7)
            return state

    model = nn.Sequential(Counting(), nn.Linear(1, 1, bias=False))
    assert list(model.state_dict()) == ["0.seen", "1.weight"] and model.state_dict(keep_vars=True)["1.weight"] is model[1].weight


def test_division_in_place_has_a_gradient():
    x = torch.ones(1, requires_grad=True)
    y = x * 41
    y /= 41
    y += 1
    y.backward()
    assert y.item() == 2 and x.grad.item() == pytest.approx(1)
