# SPDX-License-Identifier: AGPL-3.0-or-later
"""``torch.amp`` without mixed precision: tensors keep their dtype, so losses need no scaling."""
from __future__ import annotations

import contextlib
import types
import typing
import warnings

from ._core.dtypes import float32

if typing.TYPE_CHECKING:
    from .optim import Optimizer

__all__ = ["GradScaler", "autocast"]

_Loss = typing.TypeVar("_Loss")
_SETTINGS = ("growth_factor", "backoff_factor", "growth_interval")


class autocast(contextlib.ContextDecorator):
    """A context manager and decorator that does nothing. Unlike in PyTorch, operations inside it keep their dtypes.

    The first one in a process that requests a lower precision issues a UserWarning.
    """

    _has_warned = False

    def __init__(self, device_type: str | bool = "cpu", dtype: object = None, enabled: bool = True,
                 cache_enabled: bool | None = None) -> None:
        # The first argument of cuda.amp.autocast is `enabled`.
        if device_type and enabled and dtype is not float32 and not autocast._has_warned:
            autocast._has_warned = True
            warnings.warn("autocast has no effect in SpiralTorch: operations keep their dtypes. Pass enabled=False to silence this "
                          "warning, and use model.to(dtype) to save memory", stacklevel=2)

    def __enter__(self) -> autocast:
        return self

    def __exit__(self, *_: object) -> None:
        pass


class GradScaler:
    """A gradient scaler whose scale is always 1. Unless `enabled` is False, it skips steps whose gradients are not finite.

    PyTorch's arguments about the scale, such as `init_scale`, have no effect.
    """

    _enabled = False  # for a pickle without this attribute
    _growth_factor, _backoff_factor, _growth_interval = 2.0, 0.5, 2000  # only stored
    # For the id of an optimizer and a device, whether the gradients that unscale_ has seen are finite. Only step waits for these tensors.
    _are_finite: typing.Mapping[int, dict[object, typing.Any]] = types.MappingProxyType({})

    def __init__(self, device: object = "cpu", *scales: float, enabled: bool = True, **options: float) -> None:
        position = 3 if isinstance(device, (int, float)) else 4  # cuda.amp.GradScaler has no `device`
        self._enabled = bool(scales[position] if len(scales) > position else enabled)
        GradScaler.load_state_dict(self, dict(zip(_SETTINGS, scales[position - 3:], strict=False), **options))

    def is_enabled(self) -> bool:
        """Return whether ``step`` checks the gradients."""
        return self._enabled

    def scale(self, loss: _Loss) -> _Loss:
        """Return `loss` unchanged."""
        return loss

    def unscale_(self, optimizer: Optimizer) -> None:
        """Check the gradients for the next ``step`` now, before they are clipped. They stay unchanged."""
        if not self._enabled:
            return
        flags = self._are_finite.get(id(optimizer), {})
        for gradient in (each.grad for group in getattr(optimizer, "param_groups", ()) for each in group["params"]):
            if gradient is not None:
                is_finite, device = gradient.isfinite().all(), gradient.device
                flags[device] = flags[device] & is_finite if device in flags else is_finite
        self._are_finite = {**self._are_finite, id(optimizer): flags}

    def step(self, optimizer: Optimizer, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        """Return ``optimizer.step(*arguments, **words)``, or None without calling it if a gradient is infinite or NaN.

        The gradients that a closure computes are not checked.
        """
        if not any(map(callable, (*arguments, words.get("closure")))):
            self.unscale_(optimizer)
        pending = self._are_finite = dict(self._are_finite)
        flags = pending.pop(id(optimizer), {})
        return optimizer.step(*arguments, **words) if all(flags.values()) else None

    def update(self, new_scale: object = None) -> None:
        """End an iteration. The scale stays 1."""
        self._are_finite = {}

    def get_scale(self) -> float:
        """Return 1.0, even after a skipped step."""
        return 1.0

    def get_growth_factor(self) -> float:
        """Return the stored `growth_factor`."""
        return self._growth_factor

    def set_growth_factor(self, new_factor: float) -> None:
        """Store `growth_factor`, which has no effect."""
        self._growth_factor = new_factor

    def get_backoff_factor(self) -> float:
        """Return the stored `backoff_factor`."""
        return self._backoff_factor

    def set_backoff_factor(self, new_factor: float) -> None:
        """Store `backoff_factor`, which has no effect."""
        self._backoff_factor = new_factor

    def get_growth_interval(self) -> int:
        """Return the stored `growth_interval`."""
        return self._growth_interval

    def set_growth_interval(self, new_interval: int) -> None:
        """Store `growth_interval`, which has no effect."""
        self._growth_interval = new_interval

    def state_dict(self) -> dict[str, object]:
        """Return a state that PyTorch's scaler can load. It is empty if the scaler is disabled."""
        return {"scale": 1.0, **{name: getattr(self, f"_{name}") for name in _SETTINGS}, "_growth_tracker": 0} if self._enabled else {}

    def load_state_dict(self, state_dict: typing.Mapping[str, object]) -> None:
        """Store the factors and the interval. The scale stays 1."""
        vars(self).update({f"_{name}": state_dict[name] for name in _SETTINGS if name in state_dict})
