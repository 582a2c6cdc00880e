# SPDX-License-Identifier: AGPL-3.0-or-later
"""Stochastic weight averaging (Izmailov and others, 2018) and moving averages of weights, compatible with ``torch.optim.swa_utils``."""
from __future__ import annotations

import copy
import math
import typing

from .._core.devices import DeviceLike
from .._core.grad_mode import no_grad
from .._tensor.functions import tensor
from .._tensor.tensor import Tensor
from ..nn.module import Module
from ..nn.normalization import _BatchNorm
from ..nn.parameter import is_lazy
from ._arguments import per_group, require
from .lr_scheduler import LRScheduler
from .optimizer import Optimizer

__all__ = ["AveragedModel", "SWALR", "get_ema_avg_fn", "get_ema_multi_avg_fn", "get_swa_avg_fn", "get_swa_multi_avg_fn", "update_bn"]

_Average = typing.Callable[[Tensor, Tensor, typing.Any], Tensor]
_MultiAverage = typing.Callable[[list[Tensor], list[Tensor], typing.Any], None]


def _in_place(average: _Average) -> _MultiAverage:
    @no_grad()
    def update(averages: list[Tensor], values: list[Tensor], count: typing.Any) -> None:
        for old, new in zip(averages, values, strict=True):
            old.copy_(average(old, new, count))

    return update


def get_swa_avg_fn() -> _Average:
    """Return the `avg_fn` of an arithmetic mean."""
    return lambda average, value, count: average + (value - average) / (int(count) + 1)


def get_ema_avg_fn(decay: float = 0.999) -> _Average:
    """Return the `avg_fn` of an exponential moving average."""
    require(0 <= decay <= 1, "decay", decay, "in [0, 1]")
    return lambda average, value, count: decay * average + (1 - decay) * value


def get_swa_multi_avg_fn() -> _MultiAverage:
    """Return the `multi_avg_fn` of an arithmetic mean."""
    return _in_place(get_swa_avg_fn())


def get_ema_multi_avg_fn(decay: float = 0.999) -> _MultiAverage:
    """Return the `multi_avg_fn` of an exponential moving average."""
    return _in_place(get_ema_avg_fn(decay))


class AveragedModel(Module):
    """A copy of `model`, in ``module``, whose parameters are averages over the calls of ``update_parameters``.

    The default is the arithmetic mean. ``avg_fn(average, value, count)`` returns another average of one tensor, and `multi_avg_fn` updates
    a list of them in place. Buffers are copied from the model, or with `use_buffers` the dense ones are averaged too.
    """

    def __init__(self, model: Module, device: DeviceLike = None, avg_fn: _Average | None = None,
                 multi_avg_fn: _MultiAverage | None = None, use_buffers: bool = False) -> None:
        super().__init__()
        if avg_fn is not None and multi_avg_fn is not None:
            raise ValueError("avg_fn: cannot be combined with multi_avg_fn; give one of them")
        self.module = copy.deepcopy(model) if device is None else copy.deepcopy(model).to(device)
        self.avg_fn, self.multi_avg_fn, self.use_buffers = avg_fn, multi_avg_fn, use_buffers
        self.register_buffer("n_averaged", tensor(0, device=device))

    def forward(self, *args: typing.Any, **kwargs: typing.Any) -> typing.Any:
        """Call the averaged model."""
        return self.module(*args, **kwargs)

    @no_grad()
    def update_parameters(self, model: Module) -> None:
        """Add the current parameters of `model` to the averages."""
        averages, values = ([*source.parameters(), *sorted(source.buffers(), key=lambda each: each.is_sparse)]
                            for source in (self.module, model))
        values = [new.data.to(old.device) for old, new in zip(averages, values, strict=True)]
        count: Tensor = self.n_averaged
        averaged = sum(not each.is_sparse for each in averages) if self.use_buffers else len(list(model.parameters()))
        if count == 0:
            averaged = 0
        if averaged:
            (self.multi_avg_fn or _in_place(self.avg_fn or get_swa_avg_fn()))(averages[:averaged], values[:averaged], count)
        for old, new in zip(averages[averaged:], values[averaged:], strict=True):
            old.copy_(new)
        count.add_(1)


def _updates_statistics(norm: _BatchNorm) -> bool:
    return norm.training and norm.track_running_stats and norm.running_mean is not None and norm.num_batches_tracked is not None


@no_grad()
def update_bn(loader: typing.Iterable[typing.Any], model: Module, device: DeviceLike = None) -> None:
    """Recompute the batch norm statistics of `model` in one pass over `loader`. Of a list or tuple, the first item is the input.

    Each batch norm gets the average over all its calls. A frozen one keeps its statistics: one that does not track them, or that
    ``model.train()`` leaves in evaluation mode. Afterward, every module is in the mode that it had before.
    """
    momentums = {module: module.momentum for module in model.modules() if isinstance(module, _BatchNorm)}
    if not momentums:
        return

    modes = [(module, module.training) for module in model.modules()]
    model.train()
    try:
        for norm in filter(_updates_statistics, momentums):
            norm.momentum = None  # the cumulative average
            if not is_lazy(norm.running_mean):
                norm.reset_running_stats()
        for batch in loader:
            x = batch[0] if isinstance(batch, (list, tuple)) else batch
            model(x if device is None else x.to(device))
    finally:
        for norm, momentum in momentums.items():
            norm.momentum = momentum
        _restore_modes(modes)


def _restore_modes(modes: list[tuple[Module, bool]]) -> None:
    """Call ``train``, which modules may override, from the root down."""
    for module, was_training in modes:
        if module.training != was_training:
            module.train(was_training)

    # A second parent may have switched a shared module again.
    for module, was_training in modes:
        module.training = was_training


class SWALR(LRScheduler):
    """Move the learning rates to `swa_lr` in `anneal_epochs` epochs, and keep them there. `anneal_strategy` is "cos" or "linear"."""

    _st_state_key = "anneal_epochs"

    def __init__(self, optimizer: Optimizer, swa_lr: float | typing.Sequence[float], anneal_epochs: int = 10,
                 anneal_strategy: str = "cos", last_epoch: int = -1) -> None:
        require(anneal_strategy in ("cos", "linear"), "anneal_strategy", anneal_strategy, "cos or linear")
        require(anneal_epochs >= 0, "anneal_epochs", anneal_epochs, "at least 0")
        for rate, group in zip(per_group("swa_lr", swa_lr, optimizer), optimizer.param_groups, strict=True):
            group["swa_lr"] = rate
        self.anneal_epochs, self._anneal_strategy = anneal_epochs, anneal_strategy
        super().__init__(optimizer, last_epoch)

    def _remaining(self, step: int) -> float:
        fraction = min(max(step / self.anneal_epochs, 0), 1) if self.anneal_epochs else 1
        return (1 + math.cos(math.pi * fraction)) / 2 if self._anneal_strategy == "cos" else 1 - fraction

    def get_lr(self) -> list[float]:
        """Return the current learning rates, with their distance from ``swa_lr`` reduced."""
        now, before = self._remaining(self._step_count - 1), self._remaining(self._step_count - 2)
        return [group["swa_lr"] + (group["lr"] - group["swa_lr"]) * (now / before if now else 0) for group in self.optimizer.param_groups]
