# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads a file of weights, with its matrices in a given dtype, and recognizes quantized weights."""
from __future__ import annotations

import functools
import pathlib
from typing import Any, BinaryIO, Mapping

from .. import _engine
from .._core.dtypes import dtype, float32
from .._io import safetensors, serialization
from .._io.expansion import max_expansion
from .._tensor.ops import _empty
from .._tensor.tensor import Tensor

_PIECE = 1 << 18  # elements
_BEYOND_FLOAT8 = (1 << 20) - 1  # the bits of a float32's mantissa that no FP8 format has
UNQUANTIZED_ADVICE = "quantized checkpoints are not supported; load the checkpoint that is not quantized"


def _converted(tensor: Tensor, matrices: dtype) -> Tensor:
    """Vectors, such as biases and the scales of normalizations, are small, and stay float32."""
    if not tensor.dtype.is_floating_point or (matrices is float32 and tensor.dtype.name == "float64"):
        return tensor
    return tensor.to(matrices if tensor.ndim == 2 else float32)


def _private(tensor: Tensor, matrices: dtype) -> Tensor:
    """Convert a weight, into memory that no array has shared. Otherwise a KV cache could be reused only after reading the whole weight."""
    converted = _converted(tensor, matrices).contiguous()
    is_lent = _engine.fingerprint([converted], True) != _engine.fingerprint([converted], False)
    return converted.clone() if is_lent else converted


def _read_narrow(matrices: dtype, file: BinaryIO, kind: str, shape: tuple[int, ...]) -> Tensor:
    """Convert a matrix in pieces, so that its float32 form never takes up memory."""
    if len(shape) != 2 or kind not in ("F32", "F16", "BF16") or 0 in shape:
        return safetensors.read_tensor(file, kind, shape)
    matrix, step = _empty(shape, matrices), max(_PIECE // shape[1], 1)
    for first in range(0, shape[0], step):
        matrix[first:first + step] = safetensors.read_tensor(file, kind, (min(step, shape[0] - first), shape[1])).to(matrices)
    return matrix


def _fits_float8(weight: Tensor) -> bool:
    """Reading widens FP8 to float32, so only the values show how a weight was stored."""
    return not (weight.detach().to(float32).numpy().view("u4") & _BEYOND_FLOAT8).any()


def refuse_quantized(weights: Mapping[str, Tensor], is_declared: bool) -> None:
    """Raise ValueError if a layer's matrix has codes instead of weights. is_declared: whether config.json has a quantization_config.

    That entry is no proof, because it often stays in the config of a model that was dequantized. Nor is an extra tensor anywhere below
    a layer, such as a mask or a profiler's counter. Either of them counts only together with other evidence.
    """
    for name, tensor in weights.items():
        if name.rpartition(".")[2] in ("weight", "qweight") and tensor.ndim >= 2 and not tensor.dtype.is_floating_point:
            raise ValueError(f"{name} has integers: {UNQUANTIZED_ADVICE}")
        parts = name.split(".")
        for depth in range(1, len(parts)):
            layer, role = ".".join(parts[:depth]), ".".join(parts[depth:])
            matrix = weights.get(f"{layer}.weight")
            if role in ("weight", "bias") or matrix is None or matrix.ndim < 2:
                continue
            if (is_declared and "scale" in role) or (matrix.dtype.is_floating_point and _fits_float8(matrix)):
                raise ValueError(f"{layer}.weight needs {name}: {UNQUANTIZED_ADVICE}")


def read_weights(path: pathlib.Path, matrices: dtype) -> dict[str, Tensor]:
    """Return the tensors of a .safetensors or PyTorch file by name."""
    weights: Any
    with path.open("rb") as file:
        if matrices is not float32 and file.read(9)[8:] == b"{":
            file.seek(0)
            try:
                weights = safetensors.read(file, path.stat().st_size, reader=functools.partial(_read_narrow, matrices))
            except ValueError as error:
                raise ValueError(f"{path}: is not a readable .safetensors file: {error}") from None
        else:
            weights = serialization.load(path, "cpu", weights_only=True)
    if not isinstance(weights, dict) or not all(isinstance(name, str) and isinstance(item, Tensor) for name, item in weights.items()):
        raise ValueError(f"{path}: is not a dict of tensors by name")
    if sum(tensor.numel() for tensor in weights.values()) > max_expansion(path.stat().st_size):
        raise ValueError(f"{path}: has views with far more elements than the file has bytes; save x.contiguous() for each weight")
    return {name: _private(weights.pop(name), matrices) for name in list(weights)}
