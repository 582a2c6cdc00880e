# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradient clipping."""
from __future__ import annotations

import math
import typing

from ... import _engine
from ..._core.dtypes import float32, float64
from ..._tensor.ops import _wrap
from ..._tensor.tensor import Tensor

__all__ = ["clip_grad_norm_"]


def clip_grad_norm_(parameters: typing.Union[Tensor, typing.Iterable[Tensor]], max_norm: float, norm_type: float = 2.0,
                    error_if_nonfinite: bool = False, foreach: typing.Optional[bool] = None) -> Tensor:
    """Scale the gradients in place so that their total norm is at most `max_norm`. Returns the norm before clipping.

    The norm is that of all gradients concatenated into one vector. With `error_if_nonfinite`, a NaN or infinite norm raises RuntimeError
    and leaves the gradients unchanged. `foreach` is ignored.
    """
    params = (parameters,) if isinstance(parameters, Tensor) else tuple(parameters)
    max_norm, norm_type = float(max_norm), float(norm_type)
    if norm_type == 2 and not error_if_nonfinite and all(getattr(each, "itemsize", 4) > 2 for each in params):  # it takes no halves
        return _wrap(_engine.limit_gradients(params, max_norm), float32)
    gradients = [(each, each.grad) for each in params if each.grad is not None]
    norms = [_wrap(gradient.numpy(force=True), float64).norm(norm_type).item() for _, gradient in gradients]
    norm = _wrap(norms, float64).norm(norm_type).item() if norms else 0.0
    if error_if_nonfinite and not math.isfinite(norm):
        raise RuntimeError(f"parameters: the norm of their gradients is {norm}; nothing was changed")
    factor = max_norm / (norm + 1e-6)
    for each, gradient in gradients if not factor >= 1 else ():
        each.grad = gradient * factor
    return _wrap(norm, float32)
