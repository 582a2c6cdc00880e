# SPDX-License-Identifier: AGPL-3.0-or-later
"""All parameters of a model as one vector, and models without initial values."""
from __future__ import annotations

import typing

from ..._core.devices import or_default
from ..._tensor.functions import cat
from ..._tensor.tensor import Tensor
from ..module import _Layer

__all__ = ["parameters_to_vector", "skip_init", "vector_to_parameters"]


def parameters_to_vector(parameters: typing.Iterable[Tensor]) -> Tensor:
    """Return the elements of all parameters in one differentiable vector."""
    return cat([parameter.reshape(-1) for parameter in parameters])


def vector_to_parameters(vec: Tensor, parameters: typing.Iterable[Tensor]) -> None:
    """Make the parameters share the elements of a vector. Raises ValueError, before any change, if their number differs."""
    if not isinstance(vec, Tensor):
        raise TypeError(f"vec: expected a tensor, but got {type(vec).__name__}")
    targets = list(parameters)
    counts = [parameter.numel() for parameter in targets]
    if vec.numel() != sum(counts):
        raise ValueError(f"vec: has {vec.numel()} elements, but the parameters have {sum(counts)}")
    for parameter, part in zip(targets, vec.data.reshape(-1).split(counts), strict=True):
        parameter.data = part.reshape(parameter.shape)


def skip_init(module_cls: typing.Callable[..., _Layer], *args: object, **kwargs: typing.Any) -> _Layer:
    """Construct a module without drawing initial values: its tensors are zeros. The class must take the argument `device`."""
    device = or_default(kwargs.pop("device", None)) or "cpu"
    return module_cls(*args, **kwargs, device="meta").to_empty(device=device)
