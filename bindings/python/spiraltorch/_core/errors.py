# SPDX-License-Identifier: AGPL-3.0-or-later
"""Errors and warnings. Each error is the specific built-in exception, and also the RuntimeError that programs for PyTorch catch."""
import sys
import warnings


def warn_caller(message: str, category: type[Warning] = UserWarning) -> None:
    """Issue a warning at the line that called into this package."""
    frame, level = sys._getframe(), 1
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith("spiraltorch."):
        frame, level = frame.f_back, level + 1
    warnings.warn(message, category, stacklevel=level)


class ArgumentError(ValueError, RuntimeError):
    """An argument has an invalid value or shape."""


class OverlapError(ArgumentError):
    """A write would give several values to elements that share memory."""


class DtypeError(TypeError, RuntimeError):
    """An operator does not support a tensor's dtype or kind."""


class BoundsError(IndexError, RuntimeError):
    """An index or an axis is out of range."""


class ArgumentBoundsError(BoundsError, ArgumentError):
    """An index, a label or an axis is out of range. It is a ValueError too, like the engine's error for a label."""


class NumberOverflowError(OverflowError, RuntimeError):
    """A number does not fit in a tensor's dtype."""


class IntegerDivisionError(ZeroDivisionError, RuntimeError):
    """An integer is divided by zero."""


class OutOfMemoryError(MemoryError, RuntimeError):
    """A tensor's memory could not be allocated."""
