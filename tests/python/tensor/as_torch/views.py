# SPDX-License-Identifier: AGPL-3.0-or-later
"""How tensors share memory, in PyTorch's words: it passes with PyTorch as well (python3 views.py).

tests/python/tensor/test_as_torch.py runs it by python -m spiraltorch.
"""
import sys

import numpy
import pytest
import torch


def grid(**words):
    return torch.arange(12).float().reshape(3, 4).requires_grad_(**words) if words else torch.arange(12).float().reshape(3, 4)


@pytest.mark.parametrize("take", [
    lambda x: x[1:3], lambda x: x[1], lambda x: x[:, 1], lambda x: x[::2, 1::2], lambda x: x.T, lambda x: x.transpose(0, 1)[1:],
    lambda x: x.view(2, 6)[:, 2:4], lambda x: x.permute(1, 0).unsqueeze(0), lambda x: x[None, ..., 2], lambda x: x.detach(),
    lambda x: x.data, lambda x: x.T.reshape(2, 2, 3), lambda x: x[:, 1:3].reshape(3, 2, 1), lambda x: x[torch.tensor(1)]])
def test_a_part_shares_its_memory(take):
    x = grid()
    part = take(x)
    same = numpy.asarray(part.numpy())
    assert numpy.shares_memory(same, x.numpy())
    part += 100
    assert (x.numpy() >= 100).sum() == part.numel() and part.tolist() == same.tolist()
    x.zero_()
    assert part.sum() == 0
    part[...] = 1
    assert x.sum() == part.numel()


def test_what_copies():
    x = grid()
    for copy in (x[[0, 1]], x[x > 3], x.clone(), x.T.contiguous(), x[:, 1:3].reshape(-1), torch.tensor(x.numpy()), x + 0, x.double()):
        copy.zero_()
    assert x.tolist() == grid().tolist()


def test_places_after_numbers():
    x = torch.arange(24).reshape(2, 3, 4)
    assert x[0, :, [1, 2]].tolist() == [[1, 2], [5, 6], [9, 10]]
    x[1, :, [0]] = torch.tensor([[-1], [-2], [-3]])
    assert x[1, :, 0].tolist() == [-1, -2, -3]
    mask = torch.tensor([[True, False, False], [False, False, True]])
    assert x[mask].tolist() == [[0, 1, 2, 3], [-3, 21, 22, 23]]
    assert x[..., None].shape == (2, 3, 4, 1) and x[1, ..., 1].tolist() == [13, 17, 21] and x[None, 0, 0, ::3].tolist() == [[0, 3]]
    flags = torch.tensor([True, False, True])
    flags[1:] = False
    assert flags.tolist() == [True, False, False] and flags[:1].dtype == torch.bool


def test_where_elements_lie():
    x = grid()
    assert (x.stride(), x.T.stride(), x[:, 1::2].stride(), x[:, 1].stride(0)) == ((4, 1), (1, 4), (4, 2), 4)
    assert x.is_contiguous() and x[1:].is_contiguous() and not x[:, 1:].is_contiguous()
    y = grid(requires_grad=True) * 2
    assert y.detach_() is y and not y.requires_grad and y[0, 1] == 2


def test_arrays_are_borrowed():
    array = numpy.arange(6.0).reshape(2, 3)
    x, turned = torch.from_numpy(array), torch.from_numpy(array.T)
    array[0, 1] = 7
    turned[2, 1] = -1
    assert x.tolist() == [[0, 7, 2], [3, 4, -1]] and turned[1, 0] == 7 and array[1, 2] == -1
    del array
    assert (x * 2)[0, 1] == 14
    assert torch.from_numpy(numpy.arange(3)).dtype == torch.int64


def test_gradients_are_written_to():
    weight = grid(requires_grad=True)
    (weight * weight).sum().backward()
    gradient = weight.grad
    gradient[0] = 0
    weight.grad.data.clamp_(max=10)
    weight.grad.mul_(2)
    assert weight.grad.tolist() == [[0] * 4, [16, 20, 20, 20], [20] * 4]
    weight.sum().backward()
    assert gradient[0, 0] == 1
    weight.grad = None
    assert weight.grad is None and gradient[0, 0] == 1


def test_data_is_written_to_while_gradients_are_recorded():
    weight = grid(requires_grad=True)
    weight.data -= 1
    weight.data[0].fill_(5)
    weight.data = weight.data * 2
    assert weight[0].tolist() == [10] * 4 and weight[1, 0] == 6 and weight.requires_grad and weight.is_leaf
    with torch.no_grad():
        weight[1:] = 0
    assert weight.sum() == 40


def test_assigned_data_leaves_the_old_elements_alone():
    weight, average = grid(requires_grad=True), torch.ones(3, 4)
    optimiser = torch.optim.SGD([weight], 1)
    before, row, array = weight.data, weight.data[1], weight.detach().numpy()
    weight.data = average
    average += 1
    assert weight.sum() == 24 and before.tolist() == array.tolist() == grid().tolist() and row.tolist() == [4, 5, 6, 7]
    weight.data = before
    weight.sum().backward()
    weight.grad.data = weight.grad * 2
    optimiser.step()
    assert weight.tolist() == array.tolist() == (grid() - 2).tolist() and average.sum() == 24


@pytest.mark.parametrize("take", [lambda x: x.T, lambda x: x[:, 1], lambda x: x[::2, 1:]])
def test_a_parameter_with_gaps_learns(take):
    whole, expected = grid(), grid()
    weight = torch.nn.Parameter(take(whole))
    optimiser = torch.optim.SGD([weight], 0.25)
    for _ in range(2):
        optimiser.zero_grad()
        (weight * weight).sum().backward()
        optimiser.step()
    take(expected).mul_(0.25)
    assert whole.tolist() == expected.tolist()


def test_statistics_with_gaps_move():
    norm, both = torch.nn.BatchNorm1d(4, momentum=1), torch.zeros(4, 2)
    norm.running_mean, norm.running_var = both[:, 0], both[:, 1]
    norm(grid())
    assert both.tolist() == [[4, 16], [5, 16], [6, 16], [7, 16]]


def test_a_state_is_written_to():
    layer = torch.nn.Linear(2, 1)
    layer.state_dict()["weight"].fill_(3)
    assert layer.weight.tolist() == [[3, 3]] and layer.weight.requires_grad


def test_a_view_that_changed_gives_no_wrong_gradient():
    weight = torch.ones(3, requires_grad=True)
    buffer = torch.ones(2, 3)
    loss = (buffer[0] * weight).sum()
    buffer[1] = 2  # PyTorch counts changes of the whole, too
    with pytest.raises(RuntimeError):
        loss.backward()


def test_recorded_changes_in_place():
    weight = torch.tensor([1.0, 2.0, 3.0], requires_grad=True)
    out = torch.zeros(2, 3)
    out[0] = weight * 2
    out[1, 1:] = weight[:2] ** 2
    out[1, 0] += weight[2]
    out[:, 2] *= 10
    assert out.tolist() == [[2, 4, 60], [3, 1, 40]] and out.requires_grad
    out.sum().backward()
    assert weight.grad.tolist() == [2 + 2, 2 + 40, 20 + 1]
    weight.grad = None
    scores = weight * 1
    scores[scores > 2] = 0
    same = scores
    same += weight
    scores.mul_(2)
    scores.sum().backward()
    assert scores.tolist() == [4, 8, 6] and weight.grad.tolist() == [4, 4, 2]
    weight.grad = None
    scores = weight * 1
    scores.zero_()
    (scores * 3 + weight).sum().backward()
    assert weight.grad.tolist() == [1, 1, 1]
    with pytest.raises(RuntimeError):
        weight[0] = 1
    with pytest.raises(RuntimeError):
        weight += 1


def test_recorded_changes_through_views():
    weight = grid(requires_grad=True)
    whole = weight * 1
    turned = whole.T
    column = turned[1]
    column.mul_(2).add_(weight[:, 0])
    assert whole[:, 1].tolist() == turned[1].tolist() == column.tolist() == [2, 14, 26]
    turned[2] *= 3
    turned[3, 1:].zero_()
    turned[0].mul_(torch.tensor([5.0], dtype=torch.float64))
    assert whole.dtype == torch.float32 and whole.tolist() == [[0, 2, 6, 3], [20, 14, 18, 0], [40, 26, 30, 0]]
    copy = turned.reshape(-1)
    copy[:2].fill_(-1)
    assert copy[:3].tolist() == [-1, -1, 40] and whole[0, 0] == 0
    whole.sum().backward()
    assert weight.grad.tolist() == [[6, 2, 3, 1], [6, 2, 3, 0], [6, 2, 3, 0]]
    parameter = torch.nn.Parameter(grid())
    with pytest.raises(RuntimeError):
        parameter[0].mul_(2)
    assert torch.zeros(4, dtype=torch.int64).copy_(weight[1]).tolist() == [4, 5, 6, 7]


def test_a_view_stays_usable_after_a_write_elsewhere():
    x, out = torch.tensor([1.0, 2.0], requires_grad=True), torch.zeros(3, 2)
    last = out[2]
    out[0] = x
    first = out[0]
    out[1] = first * 2
    out[2] = first + out[1]
    assert last.tolist() == [3, 6]
    (out.sum() + last.sum()).backward()
    assert x.grad.tolist() == [9, 9]


def test_ties_share_the_gradient():
    x = torch.tensor([[3.0, 1.0], [3.0, 3.0]], requires_grad=True)
    (x.max() * 6).backward()
    assert x.grad.tolist() == [[2, 0], [2, 2]]
    x.grad = None
    (x.min() + x.max(1).values.sum()).backward()
    assert x.grad.tolist() == [[1, 1], [1, 0]]


if __name__ == "__main__":
    sys.exit(pytest.main([__file__, "-q", "-p", "no:cacheprovider", *sys.argv[1:]]))
