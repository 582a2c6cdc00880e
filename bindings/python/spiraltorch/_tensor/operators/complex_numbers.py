# SPDX-License-Identifier: AGPL-3.0-or-later
"""Complex tensors, as pairs of real numbers."""
from __future__ import annotations

import math

from ..._core.errors import DtypeError
from .. import views
from ..ops import Tensor
from .joining import stack
from .primitives import COMPLEX, elementwise, float_dtype
from .shapes import broadcast_tensors
from .table import op

_PARTS = {"complex64": "float32", "complex128": "float64"}
_WHOLES = {part: whole for whole, part in _PARTS.items()}


@op(method=False)
def view_as_real(x: Tensor) -> Tensor:
    """Return a view of a complex tensor, with a new last axis for the real and imaginary parts."""
    if x._kind not in COMPLEX:
        raise DtypeError(f"view_as_real: needs a complex tensor, not {x.dtype}")
    return x._reinterpret(_PARTS[x._kind])


@op(method=False)
def view_as_complex(x: Tensor) -> Tensor:
    """Return a complex view of a float32 or float64 tensor whose last axis has the real and imaginary parts."""
    if x._kind not in _WHOLES or x._shape[-1:] != (2,):
        raise DtypeError(f"view_as_complex: needs float32 or float64 with a last axis of size 2, not {x.dtype} of shape {x._shape}")
    is_paired = x._strides[-1] == 1 and not any(stride % 2 for stride in (*x._strides[:-1], x._storage_offset))
    return (x if is_paired else views.dense(x))._reinterpret(_WHOLES[x._kind])


@op(method=False)
def real(x: Tensor) -> Tensor:
    """Return the real parts. For a real tensor, this is the tensor itself."""
    return view_as_real(x).select(-1, 0) if x._kind in COMPLEX else x


@op(method=False)
def imag(x: Tensor) -> Tensor:
    """Return the imaginary parts of a complex tensor."""
    return view_as_real(x).select(-1, 1)


@op("complex", method=False)
def complex_(real: Tensor, imag: Tensor) -> Tensor:
    """Return the complex numbers with these real and imaginary parts."""
    return view_as_complex(stack(broadcast_tensors(real, imag), -1))


@op(method=False)
def polar(abs: Tensor, angle: Tensor) -> Tensor:
    """Return the complex numbers with these magnitudes and these angles in radians."""
    return complex_(abs * angle.cos(), abs * angle.sin())


@op()
def angle(x: Tensor) -> Tensor:
    """Return the angle of each element in the complex plane, in radians. It is pi for negative real numbers."""
    if x._kind in COMPLEX:
        return x.imag.atan2(x.real)
    x = x.to(float_dtype(x))
    return x.where(x.isnan(), (x < 0).to(x.dtype) * math.pi)


@op(inplace=True)
def conj_physical(x: Tensor) -> Tensor:
    """Return the complex conjugates, or a real tensor itself."""
    return elementwise("conj", x) if x._kind in COMPLEX else x


@op()
def conj(x: Tensor) -> Tensor:
    """Return the complex conjugates, or a real tensor itself. Unlike in PyTorch, a complex result is a copy."""
    return conj_physical(x)


@op("resolve_conj resolve_neg")
def resolve(x: Tensor) -> Tensor:
    """Return `x` itself: conjugation and negation are never deferred."""
    return x
