# SPDX-License-Identifier: AGPL-3.0-or-later
"""Weight normalization with a hook. ``parametrizations.weight_norm`` is the newer form."""
from __future__ import annotations

import typing

from ..._tensor.tensor import Tensor
from ..module import Module, _Layer
from ..parameter import Parameter
from ._derived import DerivedWeight, find_hook, norm_except_dim, parameter_of

__all__ = ["WeightNorm", "remove_weight_norm", "weight_norm"]


class WeightNorm(DerivedWeight):
    """The hook of ``weight_norm``."""

    def __init__(self, name: str, dim: int | None) -> None:
        self.name, self.dim = name, dim

    @staticmethod
    def apply(module: Module, name: str, dim: int | None) -> WeightNorm:
        """Install a hook in `module`, and return it."""
        weight = parameter_of(module, name).data
        module.register_parameter(name + "_g", Parameter(norm_except_dim(weight, dim)))
        module.register_parameter(name + "_v", Parameter(weight))
        hook = WeightNorm(name, dim)
        return hook._install(module, hook.compute_weight(module))

    def compute_weight(self, module: Module) -> Tensor:
        g, v = getattr(module, self.name + "_g"), getattr(module, self.name + "_v")
        return typing.cast(Tensor, v * (g / norm_except_dim(v, self.dim)))


def weight_norm(module: _Layer, name: str = "weight", dim: int | None = 0) -> _Layer:
    """Replace a parameter with its magnitude ``name_g`` and its direction ``name_v`` (Salimans and Kingma, 2016). Returns `module`.

    Each slice along `dim` has its own magnitude. With None, there is only one.
    """
    WeightNorm.apply(module, name, dim)
    return module


def remove_weight_norm(module: _Layer, name: str = "weight") -> _Layer:
    """Undo ``weight_norm``, keeping the current value of the weight. Returns `module`."""
    hook = find_hook(module, name, WeightNorm)
    if hook is None:
        raise ValueError(f"name: {type(module).__name__} has no weight_norm of {name!r}")
    hook._uninstall(module, Parameter(hook.compute_weight(module)), "_g", "_v")
    return module
