# SPDX-License-Identifier: AGPL-3.0-or-later
"""Functions and methods by PyTorch's names: what random calls beside PyTorch (interop/random_calls.py) do not see."""
import numpy
import pytest

import spiraltorch as torch
from stored_generators import pcg_generator


def test_what_is_written_in_place_must_fit():
    x, w = torch.ones(2), torch.ones(2, requires_grad=True)
    with pytest.raises(RuntimeError, match="do it under no_grad"):
        w.mul_(2)
    with torch.no_grad():
        assert w.mul_(2).sub_(0.5) is w and w.tolist() == [1.5, 1.5]
    assert x.add_(w) is x and x.requires_grad and x.tolist() == [2.5, 2.5]
    with pytest.raises(TypeError, match="int64 cannot become .*float32 in place"):
        torch.arange(3).div_(2)


def test_axes_that_are_not_there():
    x = torch.ones(2, 3)
    for call in (x.sum, x.mean, x.argmax, x.squeeze, x.flatten, x.flip, lambda dim: x.narrow(dim, 0, 1), lambda dim: x.transpose(0, dim),
                 lambda dim: x.split(1, dim), lambda dim: x.unsqueeze(dim + (dim > 0))):
        for dim in (2, -4):
            with pytest.raises(IndexError, match="is out of range; expected"):
                call(dim)


def test_parts():
    x = torch.arange(7)
    assert [len(part) for part in x.split(3)] == [3, 3, 1] and [part.tolist() for part in x.split([5, 2])] == [[0, 1, 2, 3, 4], [5, 6]]
    assert [len(part) for part in x.chunk(4)] == [2, 2, 2, 1] and [len(part) for part in x[:0].chunk(2)] == [0, 0]
    for wrong, message in ((lambda: x.split([5, 1]), "add up to 6; the axis has 7"), (lambda: x.split(0), "must be at least 1"),
                           (lambda: x.chunk(0), "at least 1"), (lambda: x.narrow(0, 5, 3), "length 3 at start 5 .* of size 7"),
                           (lambda: x.expand(3, 2), "cannot get shape"), (lambda: x.reshape(7, 1).repeat(2), "a non-negative count")):
        with pytest.raises((ValueError, IndexError), match=message):
            wrong()


def test_signs_of_zero_and_infinities_are_repeated():
    x = torch.tensor([[-0.0], [numpy.inf], [numpy.nan]], requires_grad=True)
    wide = x.expand(3, 2)
    assert numpy.signbit(wide[0].tolist()).all() and wide[1].tolist() == [numpy.inf] * 2
    wide.sum().backward()
    assert x.grad.tolist() == [[2], [2], [2]]


def test_tensors_by_the_names_of_their_types():
    whole, real = torch.LongTensor([1, 2]), torch.FloatTensor([1, 2])
    assert isinstance(whole, torch.LongTensor) and isinstance(real, torch.FloatTensor) and not isinstance(whole, torch.FloatTensor)
    assert (whole.dtype, real.dtype, torch.Tensor([3]).tolist(), torch.Tensor(2, 3).shape) == (torch.long, torch.float, [3], (2, 3))
    assert (real.type(), real.type(torch.LongTensor).dtype, whole.type_as(real).dtype) == ("torch.FloatTensor", torch.long, torch.float)
    assert torch.full((2,), 3).dtype is torch.long and torch.full((2,), True).dtype is torch.bool and torch.full((), 0.5).item() == 0.5


def test_small_numbers_keep_their_digits_in_log1p():
    x = torch.tensor([1e-10, 3.0], requires_grad=True)
    y = x.log1p()
    numpy.testing.assert_allclose(y.detach().numpy(), [1e-10, numpy.log(4)], rtol=1e-6)
    y.sum().backward()
    assert x.grad.tolist() == [1, 0.25] and torch.tensor([-1.0]).log1p().item() == -numpy.inf


def test_deviations_have_a_gradient_where_all_are_equal():
    x = torch.ones(3, requires_grad=True)
    (x.std() + (x - 1).norm()).backward()
    assert x.grad.tolist() == [0, 0, 0]


def test_numpys_functions_see_arrays():
    x = torch.tensor([[1.0, 2.0], [3.0, 5.0]])
    assert numpy.std(x) == numpy.std(x.numpy()) and numpy.var(x, axis=0, ddof=1).tolist() == [2, 4.5]
    assert numpy.repeat(x, 2).tolist() == [1, 1, 2, 2, 3, 3, 5, 5]


def test_a_generator_has_numbers_of_its_own():
    own = torch.Generator().manual_seed(5)
    first = torch.randperm(9, generator=own).tolist(), torch.rand(2, generator=own).tolist()
    torch.manual_seed(1)
    torch.rand(3)
    assert own.initial_seed() == 5 and sorted(first[0]) == list(range(9))
    own.manual_seed(5)
    assert first == (torch.randperm(9, generator=own).tolist(), torch.rand(2, generator=own).tolist())
    assert own.seed() == own.initial_seed() != 5
    torch.manual_seed(-3)  # PyTorch takes it, too
    x = torch.randint(4, (50,))
    assert 0 <= x.min().item() and x.max().item() == 3 and torch.randint(5, size=(2,), dtype=torch.float).dtype is torch.float
    assert torch.randn_like(x.float()).shape == (50,) and torch.zeros(40).uniform_(2, 3).min().item() >= 2
    assert abs(torch.zeros(900).normal_(7, 0.1).mean().item() - 7) < 0.02


def test_rand_stays_below_one(monkeypatch):
    from spiraltorch._tensor import random

    class Ones:
        def random(self, size):
            return numpy.full(size, 1 - 2.0**-53)

    generator = pcg_generator()
    monkeypatch.setattr(random.source_of(generator), "numbers", Ones())
    assert torch.rand(1, generator=generator).item() < 1 and torch.rand(1, dtype=torch.double, generator=generator).item() == 1 - 2.0**-53


def test_indices_are_drawn_by_their_weights():
    own = torch.Generator().manual_seed(4)
    weights = torch.tensor([[0.0, 3.0, 1.0, 0.0], [5.0, 0.0, 0.0, 5.0]])
    drawn = torch.multinomial(weights, 3000, replacement=True, generator=own)
    shares = [[(row == index).float().mean().item() for index in range(4)] for row in drawn]
    numpy.testing.assert_allclose(shares, [[0, 0.75, 0.25, 0], [0.5, 0, 0, 0.5]], atol=0.03)
    assert [sorted(row) for row in torch.multinomial(weights, 2).tolist()] == [[1, 2], [0, 3]]
    assert torch.multinomial(weights[0], 1).shape == (1,)
    for wrong in ([0.0, 0.0], [1.0, -1.0], [numpy.nan, 1.0], [numpy.inf, 1.0]):
        with pytest.raises(ValueError, match="weights: has a row with NaN"):
            torch.multinomial(torch.tensor(wrong), 1)


def test_classes_are_drawn_by_their_weights():
    torch.manual_seed(2)
    weights = torch.tensor([[1.0, 3.0, 0.0], [0.0, 0.0, 2.0]], requires_grad=True)
    chosen = torch.distributions.Categorical(weights)
    drawn = chosen.sample((4000,))
    assert drawn.shape == (4000, 2) and drawn.dtype is torch.long and (drawn[:, 1] == 2).all()
    assert abs((drawn[:, 0] == 1).float().mean().item() - 0.75) < 0.03 and chosen.sample().shape == (2,)
    chosen.log_prob(torch.tensor([1, 2])).sum().backward()
    numpy.testing.assert_allclose(weights.grad.numpy(), [[-0.25, 1 / 12, -0.25], [0, 0, 0]], atol=1e-6)
    same = torch.distributions.Categorical(logits=torch.tensor([1.0, 1.0]))
    numpy.testing.assert_allclose([same.entropy().item(), same.log_prob(torch.tensor(0)).item()], [numpy.log(2), -numpy.log(2)], rtol=1e-6)
    for wrong, message in ((lambda: torch.distributions.Categorical(), "either probs or logits"),
                           (lambda: torch.distributions.Categorical(torch.tensor([-1.0, 2.0])), "numbers below 0"),
                           (lambda: same.log_prob(torch.tensor(2)), "integers from 0 to 1")):
        with pytest.raises(ValueError, match=message):
            wrong()


def test_max_takes_another_tensor_or_an_axis():
    x = torch.tensor([-1.0, 5.0])
    assert x.max(torch.tensor(0.0)).tolist() == [0, 5] and x.min(torch.zeros(2)).tolist() == [-1, 0]
    assert x.max(torch.tensor(0)).tolist() == [0, 5] and x.max(0).indices.item() == 1
    with pytest.raises(TypeError, match="neither dim nor keepdim"):
        x.max(0, other=x)
