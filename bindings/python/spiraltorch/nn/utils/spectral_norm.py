# SPDX-License-Identifier: AGPL-3.0-or-later
"""Spectral normalization with a hook. ``parametrizations.spectral_norm`` is the newer form."""
from __future__ import annotations

import typing

from ..._tensor.tensor import Tensor
from ..module import Module, _Layer
from ..parameter import Parameter
from ._derived import DerivedWeight, as_matrix, find_hook, largest_singular_value, output_axis, parameter_of, unit

__all__ = ["SpectralNorm", "remove_spectral_norm", "spectral_norm"]


class SpectralNorm(DerivedWeight):
    """The hook of ``spectral_norm``."""

    def __init__(self, name: str = "weight", n_power_iterations: int = 1, dim: int = 0, eps: float = 1e-12) -> None:
        if n_power_iterations < 1:
            raise ValueError(f"n_power_iterations: {n_power_iterations}; it must be at least 1")
        self.name, self.n_power_iterations, self.dim, self.eps = name, n_power_iterations, dim, eps

    @staticmethod
    def apply(module: Module, name: str, n_power_iterations: int, dim: int, eps: float) -> SpectralNorm:
        """Install a hook in `module`, and return it."""
        hook, weight = SpectralNorm(name, n_power_iterations, dim, eps), parameter_of(module, name)
        module.register_parameter(name + "_orig", weight)
        for suffix, size in zip(("_u", "_v"), as_matrix(weight.data, dim).shape, strict=True):
            module.register_buffer(name + suffix, unit(weight.new_empty(size).normal_(), eps))
        module._register_state_dict_hook(hook._record_version)
        return hook._install(module, weight.data)  # which initializers can write to

    def _record_version(self, module: Module, state: typing.Any, prefix: str, metadata: dict[str, typing.Any]) -> None:
        """Without this entry, PyTorch expects the state of its earliest releases."""
        metadata.setdefault("spectral_norm", {})[self.name + ".version"] = 1

    def compute_weight(self, module: Module, do_power_iteration: bool | None = None) -> Tensor:
        weight, u, v = (getattr(module, self.name + suffix) for suffix in ("_orig", "_u", "_v"))
        steps = self.n_power_iterations if (module.training if do_power_iteration is None else do_power_iteration) else 0
        return typing.cast(Tensor, weight / largest_singular_value(as_matrix(weight, self.dim), u, v, steps, self.eps, False))


def spectral_norm(module: _Layer, name: str = "weight", n_power_iterations: int = 1, eps: float = 1e-12, dim: int | None = None) -> _Layer:
    """Divide a parameter by its largest singular value (Miyato et al., 2018). Returns `module`.

    The parameter becomes ``name_orig``. Each forward pass in training mode improves the singular vectors ``name_u`` and ``name_v`` by power
    iteration. `dim` is the axis of the output features: by default 0, or 1 for a transposed convolution.
    """
    SpectralNorm.apply(module, name, n_power_iterations, output_axis(module) if dim is None else dim, eps)
    return module


def remove_spectral_norm(module: _Layer, name: str = "weight") -> _Layer:
    """Undo ``spectral_norm``, keeping the normalized weight. Returns `module`."""
    hook = find_hook(module, name, SpectralNorm)
    if hook is None:
        raise ValueError(f"name: {type(module).__name__} has no spectral_norm of {name!r}")
    hook._uninstall(module, Parameter(hook.compute_weight(module, False)), "_orig", "_u", "_v")
    for key in [key for key, other in module._state_dict_hooks.items() if other == hook._record_version]:
        del module._state_dict_hooks[key]
    return module
