# SPDX-License-Identifier: AGPL-3.0-or-later
"""NumPy's and SciPy's warnings about slices that have only NaN.

Filters match the module that a warning names. That is the caller's or one of the library's, depending on the function, the shape and the
version. So the library itself issues the warning, for a small array, in a stack frame that has the caller's module and line.
"""
from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType, FunctionType
from typing import Any

import numpy as np

from .._core.declined import bypass
from .prologue import OUTCOME

_CALL = (lambda function, arguments, options: function(*arguments, **options)).__code__  # on one line, which becomes the caller's


def hooked_frame() -> FrameType:
    """Return the frame of the function whose hook is running. For a wrapper, which has none, return that of its caller."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__", "").startswith("spiraltorch."):
        frame = frame.f_back
    return frame


def calling_frame() -> FrameType:
    """Return the frame that has called the hooked function."""
    frame = hooked_frame()
    return frame.f_back if frame.f_back and OUTCOME in frame.f_code.co_varnames else frame


def call_for(caller: FrameType, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
    """Return the result of an original function, which is called on behalf of `caller`."""
    code = _CALL.replace(co_filename=caller.f_code.co_filename, co_firstlineno=caller.f_lineno)
    with bypass:
        return FunctionType(code, caller.f_globals)(function, arguments, options)


def warn(caller: FrameType, function: Callable[..., Any], shape: tuple[int, ...], *arguments: Any) -> None:
    """Call a function of NumPy on NaNs of this shape, on behalf of `caller`."""
    call_for(caller, function, np.broadcast_to(np.nan, shape), *arguments)
