# SPDX-License-Identifier: AGPL-3.0-or-later
"""No-op compatibility stubs for ``torch.amp`` (mixed precision). Tensors keep their dtype, so losses need no scaling."""
from __future__ import annotations

import contextlib
import typing
import warnings

from ._core.dtypes import float32

__all__ = ["GradScaler", "autocast"]


class autocast(contextlib.ContextDecorator):
    """A context manager and decorator that does nothing. Unlike in PyTorch, operations inside it keep their dtypes.

    The first one in a process that requests a lower precision issues a UserWarning.
    """

    _has_warned = False

    def __init__(self, device_type: typing.Any = "cpu", dtype: typing.Any = None, enabled: bool = True,
                 cache_enabled: typing.Any = None) -> None:
        # The first argument of cuda.amp.autocast is `enabled`.
        if device_type and enabled and dtype is not float32 and not autocast._has_warned:
            autocast._has_warned = True
            warnings.warn("autocast has no effect in SpiralTorch: operations keep their dtypes. Pass enabled=False to silence this "
                          "warning, and use model.to(dtype) to save memory", stacklevel=2)

    def __enter__(self) -> "autocast":
        return self

    def __exit__(self, *_: object) -> None:
        pass


class GradScaler:
    """A gradient scaler that is always disabled, like PyTorch's with ``enabled=False``."""

    def __init__(self, device: typing.Any = "cpu", *scales: typing.Any, enabled: bool = True, **options: typing.Any) -> None:
        pass

    def is_enabled(self) -> bool:
        """Return False."""
        return False

    def scale(self, loss: typing.Any) -> typing.Any:
        """Return `loss` unchanged."""
        return loss

    def unscale_(self, optimizer: typing.Any) -> None:
        """Do nothing: gradients are never scaled."""

    def step(self, optimizer: typing.Any, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        """Call ``optimizer.step`` with the remaining arguments, and return its result."""
        return optimizer.step(*arguments, **words)

    def update(self, new_scale: typing.Any = None) -> None:
        """Do nothing: the scale is always 1."""

    def get_scale(self) -> float:
        """Return 1.0."""
        return 1.0

    def state_dict(self) -> typing.Dict[str, typing.Any]:
        """Return an empty dict."""
        return {}

    def load_state_dict(self, state_dict: typing.Mapping[str, typing.Any]) -> None:
        """Do nothing: a disabled scaler has no state."""
