# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors that are points of the Poincare ball: maps with gradients, a loss, and an optimiser that keeps them there."""
import numpy
import pytest
from peak_memory import needs_memory_use, resident_bytes

import spiraltorch as torch
import spiraltorch.nn.functional as F
from spiraltorch import optim, poincare, zspace

MAPS = {
    "add": lambda x, y: poincare.add(x, y, -0.5),
    "exp": lambda x, y: poincare.exp(y, x, -0.5),
    "exp from the origin": lambda x, y: poincare.exp(x) + poincare.exp(y),
    "log": lambda x, y: poincare.log(y, x, -0.5),
    "distance": lambda x, y: poincare.distance(x, y, -0.5),
    "distances of all": lambda x, y: poincare.distance(x[:, None], y[None] * 1.0),
}


@pytest.mark.parametrize("name", MAPS)
def test_gradients(name):
    ends = numpy.random.default_rng(2).uniform(-0.5, 0.5, (2, 4, 3))
    tensors = [torch.tensor(each, requires_grad=True) for each in ends]
    found = MAPS[name](*tensors)
    numpy.testing.assert_allclose(found.detach().numpy(), MAPS[name](*ends), rtol=1e-12)
    found.sum().backward()
    for i, tensor in enumerate(tensors):
        moved = ends.copy()
        moved[i, 1, 2] += 1e-6
        slope = (MAPS[name](*moved).sum() - MAPS[name](*ends).sum()) / 1e-6
        assert abs(slope - tensor.grad.numpy()[1, 2]) < 1e-4


def test_a_tree_is_learned():
    parents = {1: 0, 2: 0, 3: 1, 4: 1, 5: 2, 6: 2}
    lists = [(node, [parent], [other for other in range(7) if other not in (node, parent)]) for node, parent in parents.items()]
    points = torch.tensor(numpy.random.default_rng(1).uniform(-0.01, 0.01, (7, 2)).astype("float32"), requires_grad=True)
    optimiser, losses = optim.Hypergrad([points], lr=0.3), []
    for _ in range(200):
        loss = F.ranking_loss(points, lists)
        losses.append(loss.item())
        assert abs(losses[-1] - zspace.ranking_loss(points.detach(), lists).losses.numpy().mean()) < 1e-5
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
    assert losses[0] > 1.5 and losses[-1] < 0.8
    assert 0.3 < numpy.linalg.norm(points.detach().numpy(), axis=1).max() < 1
    assert zspace.ranking_quality(points.detach(), lists).mean_rank < 1.5


def test_a_layer_between_balls():
    x, weight = torch.tensor([[0.1, 0.2]]), torch.tensor([[1.0, 0.0], [0.0, 1.0]], requires_grad=True)
    found = poincare.linear(x, weight, torch.tensor([0.3, 0.0]))
    numpy.testing.assert_allclose(found.detach().numpy(), poincare.add([[0.1, 0.2]], [0.3, 0.0]), rtol=1e-5)
    with pytest.raises(ValueError, match="rows x cols in float32"):
        optim.Hypergrad([torch.zeros(3, requires_grad=True)])


@needs_memory_use
def test_what_fails_leaves_nothing():
    """Each refusal would leave half a megabyte otherwise."""
    x = torch.ones(1 << 16, 2) * 0.1
    x[1 << 15, 1] = numpy.nan
    x = x.detach().requires_grad_()
    used = []
    for _ in range(60):
        with pytest.raises(torch.Error, match="poincare_exp: v: row 32768, column 1"):
            poincare.exp(x)
        used.append(resident_bytes())
    assert used[-1] - used[9] < 8e6


def test_hypergrad_follows_a_conversion_of_the_module():
    def trained(dtypes):
        model = torch.nn.Module()
        model.points = torch.nn.Parameter(torch.tensor([[0.1, 0.2], [0.3, 0.0]]))
        optimizer = optim.Hypergrad(model.parameters(), lr=0.1, optimiser="adam")
        for dtype in dtypes:
            model.to(dtype)
            optimizer.zero_grad()
            (model.points[0] - 0.5).square().sum().backward()
            optimizer.step()
        assert optimizer.param_groups[0]["params"][0] is model.points
        return model.points.tolist()

    numpy.testing.assert_allclose(trained([torch.float32, torch.float64, torch.float64, torch.float32]), trained([torch.float32] * 4), 1e-6)
    with pytest.raises(ValueError, match="float16; points are rows x cols in float32 or float64"):
        trained([torch.float16])
