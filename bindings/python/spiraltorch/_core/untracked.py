# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversions of arguments that a function cannot differentiate. None drops a gradient of SpiralTorch or of PyTorch in silence.

That is an error, except where PyTorch accepts the call too, or where a result is of use without gradients, as in a search.
"""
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
    """Return an argument whose elements are read outside the graph. Warns if it needs a gradient, and `advice` names a way to learn it."""
    if not _is_tracked(x):
        return x
    advice = "to learn its items, join them with stack()" if isinstance(x, (list, tuple)) else advice
    warn_caller(f"{name}: requires a gradient, but gets none from this call; {advice}, or else pass it with .detach()", GradientWarning)
    return x if isinstance(x, (list, tuple)) else x.detach()


def check_untracked(x: Any, name: str, advice: str = _COMPOSE) -> Any:
    """Return an argument that the caller cannot differentiate. Raises TypeError if it needs a gradient."""
    if _is_tracked(x):
        raise TypeError(f"{name}: requires a gradient, but would get none from this call; {advice}, or else pass it with .detach()")
    return x


def untracked_number(x: Any, name: str, advice: str = _COMPOSE) -> Any:
    """The same for one number, which is usually a plain one. The caller checks its type."""
    return x if type(x) in (float, int) else check_untracked(x, name, advice)


set_module("spiraltorch", GradientWarning)
