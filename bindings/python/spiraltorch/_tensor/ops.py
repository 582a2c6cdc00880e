# SPDX-License-Identifier: AGPL-3.0-or-later
"""The engine's fused operations, and the conversion of arrays to tensors."""
from __future__ import annotations

import typing

from .. import _engine
from .._core import dtypes
from .._core.dtypes import DTYPES, bfloat16, dtype, numpy, real_array, widened_dtype
from .._core.grad_mode import no_grad, tracks_grad

if typing.TYPE_CHECKING:
    from .tensor import Tensor as Tensor
else:  # the class comes after the modules that its methods call, so these use its base class with isinstance
    from .._engine import Value as Tensor

Sizes = typing.Union[typing.SupportsIndex, typing.Sequence[typing.SupportsIndex]]

# The opcodes of _engine.operate.
_RESHAPE = _engine.FUSED["reshape"]
_PERMUTE = _engine.FUSED["permute"]
_SLICE = _engine.FUSED["slice"]
_EVERY = _engine.FUSED["every"]
_ROWS = _engine.FUSED["rows"]
_MATMUL = _engine.FUSED["matmul"]
_LINEAR = _engine.FUSED["linear"]
_CONV2D = _engine.FUSED["conv2d"]
_CONV_TRANSPOSE2D = _engine.FUSED["conv_transpose2d"]
_MAX_POOL2D = _engine.FUSED["max_pool2d"]
_ATTENTION = _engine.FUSED["attention"]
_SCALED_ATTENTION = _engine.FUSED["scaled_attention"]
_CACHE_TOKENS = _engine.FUSED["cache_tokens"]
_GATED_LINEAR = _engine.FUSED["gated_linear"]
_RECURRENT = _engine.FUSED["recurrent"]
_SOFTMAX = _engine.FUSED["softmax"]
_LAYER_NORM = _engine.FUSED["layer_norm"]
_RMS_NORM = _engine.FUSED["rms_norm"]
_BATCH_NORM = _engine.FUSED["batch_norm"]
_DROPOUT = _engine.FUSED["dropout"]
_CROSS_ENTROPY = _engine.FUSED["cross_entropy"]
_BINARY_CROSS_ENTROPY = _engine.FUSED["binary_cross_entropy"]
_PROBABILITY_CROSS_ENTROPY = _engine.FUSED["probability_cross_entropy"]
_MEAN_SQUARED_ERROR = _engine.FUSED["mean_squared_error"]
_SOFT_TOPK = _engine.FUSED["soft_topk"]
_LINEAR_TOPK = _engine.FUSED["linear_topk"]
_WEIGHTED_ROWS = _engine.FUSED["weighted_rows"]
_EXPERT_LINEAR = _engine.FUSED["expert_linear"]
_POINCARE_ADD = _engine.FUSED["poincare_add"]
_POINCARE_EXP = _engine.FUSED["poincare_exp"]
_POINCARE_LOG = _engine.FUSED["poincare_log"]
_POINCARE_DISTANCE = _engine.FUSED["poincare_distance"]
_POINCARE_LINEAR = _engine.FUSED["poincare_linear"]
_RANKING_LOSS = _engine.FUSED["ranking_loss"]

_HALVES = ("float16", "bfloat16")
_UP_TO_FLOAT32 = (*_HALVES, "float32")
_NARROW = (*_HALVES, "bool", "int8", "uint8", "int16", "int32")


def _run(operation: int, *tensors: Tensor | int | float | None, integers: tuple[int, ...] = (),
         numbers: tuple[float, ...] = (), training: bool = False) -> Tensor:
    """Run a fused operation. These compute in float32 or float64 with int64 indices, so narrower operands are widened."""
    for each in tensors:
        if getattr(each, "_kind", "") in _NARROW:
            return _run_widened(operation, tensors, integers, numbers, training)
    return _engine.operate(operation, tensors, integers, numbers, training)  # type: ignore[return-value] # a Tensor


def _reads_half_weight(operation: int, tensors: tuple[typing.Any, ...], transposes: tuple[int, ...]) -> bool:
    """Whether an operation is a product whose kernel widens the second operand in registers, so that it needs no float32 copy."""
    if operation != _LINEAR and (operation != _MATMUL or transposes[0]):
        return False
    x, weight = tensors[:2]
    return (getattr(weight, "_kind", "") in _HALVES and getattr(x, "_kind", "") in _UP_TO_FLOAT32
            and not (_engine.is_recording() and tracks_grad(*tensors)))


def _run_widened(operation: int, tensors: tuple[typing.Any, ...], *arguments: typing.Any) -> Tensor:
    """The result is a half again if all floating-point operands were."""
    keeps_weight = _reads_half_weight(operation, tensors, arguments[0])
    if keeps_weight and tensors[0]._kind == "float32" and (len(tensors) == 2 or getattr(tensors[2], "_kind", "float32") == "float32"):
        return _engine.operate(operation, tensors, *arguments)  # type: ignore[return-value] # a Tensor
    floats = {each._kind for each in tensors if isinstance(each, Tensor) and DTYPES[each._kind].is_floating_point}
    wide_float = "float64" if "float64" in floats else "float32"
    wider = {kind: wide_float if kind in _HALVES else "int64" for kind in _NARROW}
    kept = 1 if wide_float == "float32" and keeps_weight else None
    wide = [each.to(wider[each._kind]) if i != kept and getattr(each, "_kind", "") in wider else each for i, each in enumerate(tensors)]
    result = typing.cast(Tensor, _engine.operate(operation, tuple(wide), *arguments))
    if operation == _BATCH_NORM:  # it updates the running statistics
        with no_grad():
            for own, widened in zip(tensors[3:], wide[3:], strict=True):
                if own is not widened:
                    own.copy_(widened)
    return result.to(floats.pop()) if len(floats) == 1 and isinstance(result, Tensor) and result._kind == wide_float else result


def _wrap(array: typing.Any, kind: dtype | None = None, requires_grad: bool = False) -> Tensor:
    """Return a tensor with a copy of an array's elements. The default dtype is float32, float64, int64 or bool."""
    if type(array) is not numpy.ndarray or array.dtype.kind not in "fib":
        array = real_array(array, kind is not None and kind.is_complex)
    kind = kind or widened_dtype(array)
    if kind is bfloat16:  # which NumPy lacks
        return _wrap(array).to(kind).requires_grad_(requires_grad)
    elements = numpy.ascontiguousarray(array, dtype=kind.name).reshape(-1)
    return _engine.value(kind.name, array.shape, elements, requires_grad)  # type: ignore[return-value] # a Tensor


def _empty(shape: tuple[int, ...], kind: dtype) -> Tensor:
    """Return a tensor with uninitialized elements."""
    return _engine.value(kind.name, shape, None, False)  # type: ignore[return-value] # a Tensor


def _sizes(given: tuple[typing.Any, ...]) -> tuple[typing.Any, ...]:
    """Return a shape that was passed either as separate arguments or as one sequence."""
    return tuple(given[0]) if len(given) == 1 and isinstance(given[0], (tuple, list)) else given


def _cast(x: typing.Any, kind: dtype) -> Tensor:
    """Convert a number, array or tensor to a tensor of dtype `kind`. Raises TypeError if that would drop a gradient."""
    if not isinstance(x, Tensor):
        return _wrap(x, kind)
    if x._kind == kind.name:
        return x
    if kind._category < 2 and tracks_grad(x):
        raise TypeError(f"{DTYPES[x._kind]} would become {kind}, and lose its gradient; give x.detach()")
    return _engine.cast(x, kind._code)


def _as_float(x: Tensor) -> Tensor:
    """Convert integers and bools to the default floating-point dtype."""
    return x if DTYPES[x._kind]._category >= 2 else _engine.cast(x, dtypes.default_float._code)
