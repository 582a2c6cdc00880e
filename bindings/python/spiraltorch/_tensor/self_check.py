# SPDX-License-Identifier: AGPL-3.0-or-later
"""Decides which GPUs a PyTorch script is told about: hardware that gives the CPU's results in a short training step."""
from __future__ import annotations

import functools
import typing
import warnings

from .. import _engine
from .._core import gpu_presence, placement, torch_mode
from .._core.dtypes import float32, numpy
from .._core.grad_mode import enable_grad
from . import ops
from .fallback import to_device
from .tensor import Tensor

_TOTALS = 7  # the first counts of a device, which only grow

own_counts: dict[str, list[int]] = {}  # what checking has added to each device's totals


def _results(device: str | None) -> dict[str, Tensor]:
    """Compute with each kind of kernel, and with the inputs that drivers are known to get wrong."""
    numbers = numpy.random.default_rng(0)
    table, weight = (to_device(ops._wrap(numbers.normal(size=shape), float32), device).requires_grad_() for shape in ((11, 24), (7, 24)))
    tokens, labels = (to_device(ops._wrap(numbers.integers(0, count, 37)), device) for count in (11, 7))
    edges = to_device(ops._wrap([-200.0, -2.0, 0.0, 200.0, numpy.nan], float32), device)
    with enable_grad():
        hidden = ops._run(ops._LAYER_NORM, table[tokens].tanh(), numbers=(1e-5,))
        loss = ops._run(ops._CROSS_ENTROPY, ops._run(ops._LINEAR, hidden, weight), labels)
        loss.backward()
    ones = edges.new_ones(1, 70000)
    return {"a loss": loss.data, "a gradient": typing.cast(Tensor, table.grad), "tanh of large numbers": edges.tanh(),
            "a maximum with NaN": edges.clamp(min=0), "a long dot product": ops._run(ops._LINEAR, ones, ones),
            "a selection": table.data.topk(3)[1]}


def _compare(device: str) -> list[str]:
    """Return how a GPU's results differ from the CPU's."""
    before = _engine.device_counts(device)
    found = {what: each.numpy(force=True) for what, each in _results(device).items()}
    earlier = own_counts.get(device, [0] * _TOTALS)
    after = _engine.device_counts(device)
    own_counts[device] = [earlier[i] + after[i] - before[i] for i in range(_TOTALS)]
    return [f"it gives another result than the CPU for {what}" for what, each in _results(None).items()
            if not numpy.allclose(found[what], each.numpy(), 1e-4, 1e-5, equal_nan=True)]


@functools.lru_cache(maxsize=None)
def passes(name: str) -> bool:
    """Return whether a GPU agrees with the CPU. If it does not, warn once."""
    try:
        faults = _compare(typing.cast(str, placement.resolve(name)))
    except (_engine.Error, MemoryError) as error:
        faults = [str(error)]
    if faults:
        warnings.warn(f"{name} is not used, because it failed a self-check: {faults[0]}", RuntimeWarning, stacklevel=2)
    return not faults


def _is_ruled_out(gpu: dict[str, typing.Any]) -> bool:
    """Return whether a GPU is not even tried. One that failed ``spiraltorch check`` might hang again."""
    return bool(gpu["software"] or gpu["reason"].startswith("its last check failed"))


def usable(type: str) -> int:
    """Return how many GPUs of a type, from number 0 on, a script can use. Without as_torch(), there are none."""
    if not torch_mode.has_torch_name:
        return 0
    if type == "cuda" and torch_mode.has_cuda_alias:
        return int(passes("cuda:0"))
    gpus = placement.find(type) if gpu_presence.may_have_gpu() else []
    return next((number for number, each in enumerate(gpus) if _is_ruled_out(each) or not passes(f"{type}:{number}")), len(gpus))
