# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimizers for float16 and bfloat16 parameters, which the C library's optimizers do not take."""
from __future__ import annotations

import typing

from .. import _engine
from .._core.devices import contiguous_format
from .._core.dtypes import bfloat16, float16
from .._tensor.tensor import Tensor

Options = tuple[int, float, float, float, float, float, bool]


def _widened(x: Tensor) -> Tensor:
    """Return a float32 copy, which is row-major for the kernels."""
    return x.float(memory_format=contiguous_format)


class _WideningOptimizer:
    """Takes each step with float32 copies of the halves, and rounds the results. The optimizer state stays float32."""

    def __init__(self, params: tuple[Tensor, ...], options: Options) -> None:
        self._wide = tuple(_widened(each.data).requires_grad_() if _is_half(each) else each for each in params)
        self._pairs = [(own, wide) for own, wide in zip(params, self._wide, strict=True) if own is not wide]
        self._engine = _engine.Optimiser(self._wide, options)
        self.get_state, self.get_steps = self._engine.get_state, self._engine.get_steps
        self.set_state, self.share_state = self._engine.set_state, self._engine.share_state

    def step(self, options: Options) -> None:
        for own, wide in self._pairs:
            wide.data, wide.grad = _widened(own.data), None
            if (gradient := own._st_own_grad()) is not None:
                wide._assign_gradient(_widened(gradient))
        self._engine.step(options)
        for own, wide in self._pairs:
            if own._st_own_grad() is not None:
                own._write(Ellipsis, wide.data)


def _is_half(param: object) -> bool:
    return isinstance(param, Tensor) and param.dtype in (float16, bfloat16)


def open_optimizer(params: tuple[Tensor, ...], options: Options) -> _engine.Optimiser:
    """Return the C library's optimizer for these parameters, or an object with the same methods if some of them are halves."""
    if any(map(_is_half, params)):
        return typing.cast(_engine.Optimiser, _WideningOptimizer(params, options))
    return _engine.Optimiser(params, options)
