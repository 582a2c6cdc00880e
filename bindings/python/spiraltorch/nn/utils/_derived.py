# SPDX-License-Identifier: AGPL-3.0-or-later
"""Weights that a forward pre-hook derives from other tensors: the mechanism of weight_norm, spectral_norm and pruning."""
from __future__ import annotations

import typing

from ..._core.grad_mode import no_grad
from ..._tensor.recomputation import note_iteration
from ..._tensor.tensor import Tensor
from ..module import Module
from ..parameter import is_lazy

_Hook = typing.TypeVar("_Hook", bound="DerivedWeight")


class DerivedWeight:
    """A hook that stores ``compute_weight(module)`` in the plain attribute `name` before each forward pass."""

    name: str

    def compute_weight(self, module: Module) -> Tensor:
        """Return the weight, computed from the module's tensors."""
        raise NotImplementedError

    def __call__(self, module: Module, inputs: typing.Any) -> None:
        self._store(module, self.compute_weight(module))

    def _store(self, module: Module, weight: Tensor) -> None:
        """Set the attribute `name` to a weight that does not keep the module from being pickled or copied."""
        weight._is_derived = True
        setattr(module, self.name, weight)

    def _install(self: _Hook, module: Module, weight: Tensor) -> _Hook:
        """Replace the parameter `name` with this hook. Until the first forward pass, the attribute is `weight`."""
        del module._parameters[self.name]
        self._store(module, weight)
        module.register_forward_pre_hook(self)
        return self

    def _uninstall(self, module: Module, weight: Tensor, *suffixes: str) -> None:
        self._restore(module, weight, *suffixes)
        self._unregister(module)

    def _restore(self, module: Module, weight: Tensor, *suffixes: str) -> None:
        """Make `weight` the parameter `name` again, and delete the tensors whose names have these suffixes."""
        for suffix in "", *suffixes:
            delattr(module, self.name + suffix)
        module.register_parameter(self.name, weight)

    def _unregister(self, module: Module) -> None:
        for key in [key for key, hook in module._forward_pre_hooks.items() if hook is self]:
            del module._forward_pre_hooks[key]


def find_hook(module: Module, name: str, kind: type[_Hook]) -> _Hook | None:
    """Return the hook of a class that derives the attribute `name`, if there is one."""
    return next((hook for hook in module._forward_pre_hooks.values() if isinstance(hook, kind) and hook.name == name), None)


def parameter_of(module: Module, name: str) -> Tensor:
    """Return a module's own parameter. Raises ValueError if there is none, as after another hook has replaced it."""
    parameter = module._parameters.get(name)
    if parameter is None or is_lazy(parameter):
        raise ValueError(f"name: {type(module).__name__} has no initialized parameter {name!r}")
    return parameter


def norm_except_dim(v: Tensor, dim: int | None) -> Tensor:
    """Return the Euclidean norm of each slice along `dim`, in a shape that broadcasts. As in PyTorch, None and -1 mean the whole tensor."""
    if dim is None or dim == -1:
        return v.norm()
    axes = tuple(axis for axis in range(v.ndim) if axis != dim % v.ndim)
    return v.norm(2, axes, True) if axes else v.abs()


def as_matrix(weight: Tensor, dim: int) -> Tensor:
    """Return a weight with one row for each index along `dim`."""
    return weight.movedim(dim, 0).reshape(weight.shape[dim], -1)


def output_axis(module: Module) -> int:
    """Return the axis of a module's weight along which its output features are."""
    return 1 if getattr(module, "transposed", False) is True else 0


def unit(vector: Tensor, eps: float) -> Tensor:
    """Return a vector divided by its norm, or by `eps` if that is larger."""
    return vector / vector.norm().clamp(min=eps)


def largest_singular_value(matrix: Tensor, u: Tensor, v: Tensor, steps: int, eps: float, starts_with_u: bool) -> Tensor:
    """Improve the singular vectors in place by power iteration, and return the differentiable estimate ``u @ matrix @ v``."""
    if steps:
        note_iteration()
    with no_grad():
        for _ in range(steps):
            for updates_u in starts_with_u, not starts_with_u:
                (u if updates_u else v).copy_(unit(matrix @ v if updates_u else u @ matrix, eps))
    return u.clone() @ (matrix @ v.clone())  # the next forward pass may come before this one's backward pass
