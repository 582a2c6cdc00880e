# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversions of arguments that a function cannot differentiate. They warn if that drops a gradient, of SpiralTorch or of PyTorch."""
from __future__ import annotations

import sys

from .. import _engine
from .errors import warn_caller
from .exports import set_module

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any

_COMPOSE = "to learn it, write this step with tensor operators"


class GradientWarning(UserWarning):
    """A tensor that requires a gradient was read as plain numbers, so it gets none from this call. Pass ``x.detach()`` if you mean that."""


def _is_tracked(x: Any) -> bool:
    foreign: Any = getattr(sys.modules.get("torch"), "Tensor", ())
    foreign = foreign if isinstance(foreign, type) else ()  # documentation tools replace PyTorch with a mock
    if isinstance(x, (list, tuple)):  # a long list of numbers has few types
        return any(issubclass(cls, (list, tuple, _engine.Value, foreign)) for cls in set(map(type, x))) and any(map(_is_tracked, x))
    if isinstance(x, _engine.Value):
        return x.requires_grad and _engine.is_recording()
    return isinstance(x, foreign) and bool(x.requires_grad and sys.modules["torch"].is_grad_enabled())


def untracked_array(x: Any, name: str, advice: str = _COMPOSE) -> Any:
    """Return an argument whose elements the caller reads outside the computation graph. `advice` names a way that does learn."""
    if not _is_tracked(x):
        return x
    advice = "to learn its items, join them with stack()" if isinstance(x, (list, tuple)) else advice
    warn_caller(f"{name}: requires a gradient, but gets none from this call; {advice}, or else pass it with .detach()", GradientWarning)
    return x if isinstance(x, (list, tuple)) else x.detach()


def untracked_number(x: Any, name: str, advice: str = _COMPOSE) -> Any:
    """The same for one number. A tracked tensor becomes a Python number, and anything else is left for the caller to check."""
    detached = x if type(x) in (float, int) else untracked_array(x, name, advice)
    return detached if detached is x or detached.numel() != 1 else detached.item()


set_module("spiraltorch", GradientWarning)
