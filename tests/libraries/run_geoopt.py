# SPDX-License-Identifier: AGPL-3.0-or-later
"""Riemannian optimization with geoopt: move points toward targets on four manifolds, and learn a curvature."""

import torch
from results import save

if "spiraltorch" not in torch.__version__:  # PyTorch has removed this hint, which geoopt still uses
    torch.jit.script = lambda function: function

import geoopt


def train(optimizer, loss_of):
    losses = []
    for _ in range(10):
        optimizer.zero_grad()
        losses.append(loss_of())
        losses[-1].backward()
        optimizer.step()
    return torch.stack(losses)


def fit(manifold, optimizer_class):
    start, target = (manifold.projx(0.3 * torch.randn(6, 3)) for _ in range(2))
    points = geoopt.ManifoldParameter(start, manifold=manifold)
    distance = torch.sub if isinstance(manifold, geoopt.Stiefel) else manifold.dist  # which has no closed form there
    return train(optimizer_class([points], lr=0.08), lambda: distance(points, target).square().mean()), points


torch.manual_seed(0)
results = {}
for manifold in geoopt.PoincareBall(), geoopt.Lorentz(), geoopt.Sphere(), geoopt.Stiefel():
    for optimizer_class in geoopt.optim.RiemannianAdam, geoopt.optim.RiemannianSGD:
        name = f"{manifold.name}, {optimizer_class.__name__}"
        results[f"{name}: losses"], results[f"{name}: points"] = fit(manifold, optimizer_class)

ball, (x, y) = geoopt.PoincareBall(learnable=True), 0.2 * torch.randn(2, 8, 3)
results["learned curvature"] = train(torch.optim.Adam(ball.parameters(), lr=0.1), lambda: ball.dist(x, y).mean())
save(results)
