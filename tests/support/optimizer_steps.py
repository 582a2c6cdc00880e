# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks of optimizer steps that run on the CPU and on GPUs."""
from __future__ import annotations

import math

import numpy

import spiraltorch as st

FUSED: list[tuple[str, dict[str, object]]] = [
    ("SGD", {}), ("SGD", {"momentum": 0.9}), ("SGD", {"momentum": 0.9, "nesterov": True}), ("Adam", {}), ("AdamW", {}),
    ("AdamW", {"weight_decay": 0}), ("Adadelta", {})]
DECAY_RATES = [0.9, 0.999, 0.999999, 0.99999999]


def check_infinite_parameters(name: str, options: dict[str, object], device: str, dtype: st.dtype = st.float32) -> None:
    """Infinite weights stay as they are, the others move, and the state has no NaN."""
    weight = st.nn.Parameter(st.tensor([[1, -math.inf, math.inf] * 11], dtype=dtype, device=device))
    optimizer = getattr(st.optim, name)([weight], lr=0.1, **options)
    for _ in range(2):
        weight.grad = st.tensor([[1, 0, 0] * 11], dtype=dtype, device=device)
        optimizer.step()
    assert all(first < 1 and rest == [-math.inf, math.inf] for first, *rest in weight.reshape(11, 3).tolist())
    assert not any(each.cpu().isnan().any() for each in optimizer.state[weight].values())


def check_complements(rate: float, device: str) -> None:
    """After a first step with a gradient of 1, each moving average is 1 - rate."""
    expected = numpy.float32(1 - rate)
    for name, options, keys in ("Adam", {"betas": (rate, rate)}, ["exp_avg", "exp_avg_sq"]), ("Adadelta", {"rho": rate}, ["square_avg"]):
        weight = st.nn.Parameter(st.zeros(1, device=device))
        weight.grad = st.ones(1, device=device)
        optimizer = getattr(st.optim, name)([weight], lr=1, **options)
        optimizer.step()
        state = optimizer.state[weight]
        assert [state[key].item() for key in keys] == [expected] * len(keys)
        if name == "Adadelta":
            assert math.isclose(state["acc_delta"].item(), expected * weight.item() ** 2, rel_tol=1e-5)
        else:
            assert math.isclose(weight.item(), -1, rel_tol=1e-6)
