# SPDX-License-Identifier: AGPL-3.0-or-later
"""The activation functions that are also methods of tensors. The others are in ``nn.functional``."""
from __future__ import annotations

from ..._core.errors import ArgumentError
from ..ops import Tensor
from .primitives import elementwise
from .table import op


@op()
def prelu(x: Tensor, weight: Tensor) -> Tensor:
    """Return `x` for positive elements, and ``weight * x`` for the others. `weight` has one element, or one per channel along axis 1."""
    count = weight.numel()
    if count != 1 and (count,) != x._shape[1:2]:
        raise ArgumentError(f"weight: has {count} elements; expected 1, or one for each channel of x, which has shape {x._shape}")
    return elementwise("leaky_relu", x, weight.reshape(() if count == 1 else (count, *[1] * (x.ndim - 2))))


@op()
def hardshrink(x: Tensor, lambd: float = 0.5) -> Tensor:
    """Return 0 for the elements whose magnitude is at most `lambd`, and `x` for the others."""
    return x._piecewise_linear().masked_fill(x.abs() <= lambd, 0)
