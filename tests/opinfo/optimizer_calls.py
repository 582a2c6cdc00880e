# SPDX-License-Identifier: AGPL-3.0-or-later
"""A short training run that PyTorch and SpiralTorch both execute, given as the argument `torch`."""
import collections

import numpy

STEPS = 8  # RAdam rectifies from step 6 on
SHAPES = [(4, 3), (2, 5), (3,), (), (2, 3, 2), (2, 2)]  # the last parameter never has a gradient

Sample = collections.namedtuple("Sample", "name options dtype")
# `halfway` and `end` have the parameters and the optimizer's state_dict at those times, with arrays for tensors.
Run = collections.namedtuple("Run", "halfway end")


def convert(value, kind, function):
    """Return nested containers with `function` applied to the instances of `kind`."""
    if isinstance(value, kind):
        return function(value)
    if isinstance(value, dict):
        return {key: convert(item, kind, function) for key, item in value.items()}
    return type(value)(convert(item, kind, function) for item in value) if isinstance(value, (list, tuple)) else value


def to_arrays(torch, value):
    return convert(value, torch.Tensor, lambda x: x.detach().cpu().numpy().copy())


def to_tensors(torch, value, device="cpu"):
    return convert(value, numpy.ndarray, lambda array: torch.tensor(array, device=device))


def random_arrays(sample, seed):
    rng = numpy.random.default_rng(seed)
    shapes = [shape for shape in SHAPES if len(shape) == 2 or sample.name not in ("Muon", "SparseAdam")]
    arrays = [rng.standard_normal(shape) + (1j * rng.standard_normal(shape) if "complex" in sample.dtype else 0) for shape in shapes]
    return [numpy.asarray(array, sample.dtype) for array in arrays]


def create(torch, sample, params):
    """Return the optimizer. If it supports groups, the second one has a learning rate of its own."""
    groups = params if sample.name == "LBFGS" else [{"params": params[:1]}, {"params": params[1:], "lr": 0.03}]
    return getattr(torch.optim, sample.name)(groups, **to_tensors(torch, sample.options))


def train(torch, sample, resumed=None, device="cpu", convert_gradient=None):
    """Train from the start, or from the `halfway` of another run."""
    params = [x.requires_grad_() for x in to_tensors(torch, resumed[0] if resumed else random_arrays(sample, 0), device)]
    optimizer, targets = create(torch, sample, params), to_tensors(torch, random_arrays(sample, 1), device)
    if resumed:
        optimizer.load_state_dict(to_tensors(torch, resumed[1]))

    def closure():
        optimizer.zero_grad()
        errors = [(x - target).abs() for x, target in zip(params[:-1], targets, strict=False)]
        loss = sum((error**2 * (1 + place) + 0.1 * error**4).sum() for place, error in enumerate(errors))
        loss = -loss if sample.options.get("maximize") else loss
        loss.backward()
        for x in params[:-1] if convert_gradient else ():
            x.grad = convert_gradient(x.grad)
        return loss.detach()

    snapshots = [resumed] if resumed else []
    while len(snapshots) < 2:
        for _ in range(1 if sample.name == "LBFGS" else STEPS // 2):
            optimizer.step(closure)
        snapshots.append(to_arrays(torch, (params, optimizer.state_dict())))
    return Run(*snapshots)
