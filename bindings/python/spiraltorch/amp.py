# SPDX-License-Identifier: AGPL-3.0-or-later
"""Mixed precision by PyTorch's names. Nothing is mixed on the CPU: tensors keep their dtype, and losses need no scale."""
from __future__ import annotations

import contextlib
import typing

__all__ = ["GradScaler", "autocast"]


class autocast(contextlib.ContextDecorator):
    """Within ``with autocast("cpu"):``, or a function that it decorates, all is calculated as it is outside."""

    def __init__(self, device_type: typing.Any = "cpu", dtype: typing.Any = None, enabled: bool = True,
                 cache_enabled: typing.Any = None) -> None:
        pass

    def __enter__(self) -> "autocast":
        return self

    def __exit__(self, *_: object) -> None:
        pass


class GradScaler:
    """As PyTorch's where ``enabled`` is False: the loss stays as it is, and ``step`` is the optimiser's."""

    def __init__(self, device: typing.Any = "cpu", *scales: typing.Any, enabled: bool = True, **options: typing.Any) -> None:
        pass

    def is_enabled(self) -> bool:
        return False

    def scale(self, loss: typing.Any) -> typing.Any:
        return loss

    def unscale_(self, optimizer: typing.Any) -> None:
        pass

    def step(self, optimizer: typing.Any, *arguments: typing.Any, **words: typing.Any) -> typing.Any:
        return optimizer.step(*arguments, **words)

    def update(self, new_scale: typing.Any = None) -> None:
        pass

    def get_scale(self) -> float:
        return 1.0

    def state_dict(self) -> typing.Dict[str, typing.Any]:
        return {}

    def load_state_dict(self, state_dict: typing.Mapping[str, typing.Any]) -> None:
        pass
