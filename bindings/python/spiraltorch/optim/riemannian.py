# SPDX-License-Identifier: AGPL-3.0-or-later
"""Riemannian optimization in hyperbolic space."""
from __future__ import annotations

import typing

from .._core.dtypes import float32, float64
from .._tensor.fallback import on_host
from .._tensor.tensor import Tensor
from .optimizer import _latest

__all__ = ["Hypergrad"]


class Hypergrad:
    """A Riemannian optimizer for points of the Poincare ball (Amega Hypergrad).

    Each parameter is a float32 or float64 matrix with one point per row. Steps are computed in float32, on the CPU. Rows whose gradient is
    zero do not move. The options are those of ``zspace.Hypergrad``: `curvature` is negative, and `optimiser` is "plain", "momentum" or
    "adam".

    This class is not a subclass of ``Optimizer``, and has no ``state_dict``.
    """

    def __init__(self, params: typing.Iterable[Tensor], lr: float = 0.01, curvature: float = -1.0, optimiser: str = "plain",
                 momentum: float = 0.9, memory: float = 0.999) -> None:
        from ..zspace import Hypergrad as Tape

        self._params = tuple(params)
        self.param_groups = [{"params": list(self._params), "lr": lr}]
        self._check()
        self._tapes = [Tape(len(each), each.shape[1], curvature, lr, optimiser, momentum=momentum, memory=memory) for each in self._params]

    def _check(self) -> None:
        for each in self._params:  # rounding to 16 bits would move points out of the ball
            if each.ndim != 2 or each.dtype not in (float32, float64):
                raise ValueError(f"params: one has shape {each.shape} and {each.dtype}; points are rows x cols in float32 or float64")

    def _follow(self) -> None:
        """Switch to the parameters that ``Module.to`` has put in place of the given ones."""
        self._params = tuple(map(_latest, self._params))
        self.param_groups[0]["params"] = list(self._params)

    def step(self) -> None:
        """Move every point that has a nonzero gradient along a geodesic."""
        self._follow()
        self._check()
        for each, tape in zip(self._params, self._tapes, strict=True):
            gradient = each.grad
            if gradient is None:
                continue
            numbers = on_host("Hypergrad", gradient).float().numpy()
            rows = numbers.any(1).nonzero()[0]
            tape.set_lr(float(typing.cast(float, self.param_groups[0]["lr"])))
            tape.reset()
            tape.accumulate_rows(rows, numbers[rows])
            if each.dtype is float32 and each.is_cpu:
                tape.apply(each)
            else:
                each._write(rows, tape.apply(each.data.cpu().float().contiguous()).numpy()[rows])

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Set the gradients of all parameters to None. `set_to_none` is ignored."""
        self._follow()
        for each in self._params:
            each.grad = None
