# SPDX-License-Identifier: AGPL-3.0-or-later
"""Helpers for functions that subclasses of Tensor can intercept through ``__torch_function__``, like ``torch.overrides``."""
from __future__ import annotations

import typing
from collections.abc import Callable, Iterable

from ._tensor import subclasses
from ._tensor.tensor import Tensor

__all__ = ["handle_torch_function", "has_torch_function", "has_torch_function_unary", "has_torch_function_variadic", "is_tensor_like"]


def has_torch_function(relevant_args: Iterable[object]) -> bool:
    """Return whether one of the arguments is an instance of a subclass that intercepts operators."""
    return bool(subclasses.intercepting(relevant_args))


def has_torch_function_variadic(*args: object) -> bool:
    """``has_torch_function`` for separate arguments."""
    return has_torch_function(args)


has_torch_function_unary = has_torch_function_variadic


def handle_torch_function(public_api: Callable[..., object], relevant_args: Iterable[object], *args: object,
                          **kwargs: object) -> typing.Any:
    """Pass a call of `public_api` to the ``__torch_function__`` of `relevant_args`. Raises TypeError if none of them handles it."""
    return subclasses.dispatch(public_api, subclasses.intercepting(relevant_args), args, kwargs)


def is_tensor_like(inp: object) -> bool:
    """Return whether `inp` is a tensor. No other class can intercept operators."""
    return isinstance(inp, Tensor)
