# SPDX-License-Identifier: AGPL-3.0-or-later
"""Weight normalization, spectral normalization and orthogonal weights, compatible with ``torch.nn.utils.parametrizations``."""
from __future__ import annotations

import typing

from ... import linalg
from ..._tensor.functions import cat, eye
from ..._tensor.tensor import Tensor
from .._operators.arguments import one_of
from ..module import Module, _Layer
from ._derived import as_matrix, largest_singular_value, norm_except_dim, output_axis, unit
from .parametrize import register_parametrization

__all__ = ["orthogonal", "spectral_norm", "weight_norm"]

_INITIAL_POWER_ITERATIONS = 15


def _tensor_of(module: Module, name: str) -> Tensor:
    tensor = getattr(module, name, None)
    if not isinstance(tensor, Tensor):
        raise ValueError(f"name: {type(module).__name__} has no parameter or buffer {name!r}")
    return tensor


class _WeightNorm(Module):
    def __init__(self, dim: int | None = 0) -> None:
        super().__init__()
        self.dim = dim

    def forward(self, weight_g: Tensor, weight_v: Tensor) -> Tensor:
        return weight_v * (weight_g / norm_except_dim(weight_v, self.dim))

    def right_inverse(self, weight: Tensor) -> tuple[Tensor, Tensor]:
        return norm_except_dim(weight, self.dim), weight


class _HookKeys:
    """A loading hook that renames the entries of ``nn.utils.weight_norm``."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __call__(self, state_dict: dict[str, typing.Any], prefix: str, *_: typing.Any) -> None:
        for number, suffix in enumerate(("_g", "_v")):
            if prefix + self.name + suffix in state_dict:
                state_dict[f"{prefix}parametrizations.{self.name}.original{number}"] = state_dict.pop(prefix + self.name + suffix)


def weight_norm(module: _Layer, name: str = "weight", dim: int | None = 0) -> _Layer:
    """Parametrize a weight by its magnitude and direction. See ``nn.utils.weight_norm``, whose states can be loaded too."""
    register_parametrization(module, name, _WeightNorm(dim), unsafe=True)
    module._register_load_state_dict_pre_hook(_HookKeys(name))
    return module


class _SpectralNorm(Module):
    def __init__(self, weight: Tensor, n_power_iterations: int = 1, dim: int = 0, eps: float = 1e-12) -> None:
        super().__init__()
        if n_power_iterations < 1:
            raise ValueError(f"n_power_iterations: {n_power_iterations}; it must be at least 1")
        self.n_power_iterations, self.dim, self.eps = n_power_iterations, dim, eps
        if weight.ndim > 1:
            matrix = as_matrix(weight.data, dim)
            for name, size in zip(("_u", "_v"), matrix.shape, strict=True):
                self.register_buffer(name, unit(matrix.new_empty(size).normal_(), eps))
            largest_singular_value(matrix, self._u, self._v, _INITIAL_POWER_ITERATIONS, eps, True)

    def forward(self, weight: Tensor) -> Tensor:
        if weight.ndim == 1:
            return unit(weight, self.eps)
        steps = self.n_power_iterations if self.training else 0
        return weight / largest_singular_value(as_matrix(weight, self.dim), self._u, self._v, steps, self.eps, True)

    def right_inverse(self, value: Tensor) -> Tensor:
        return value


def spectral_norm(module: _Layer, name: str = "weight", n_power_iterations: int = 1, eps: float = 1e-12, dim: int | None = None) -> _Layer:
    """Parametrize a weight so that its largest singular value is 1. See ``nn.utils.spectral_norm``."""
    norm = _SpectralNorm(_tensor_of(module, name), n_power_iterations, output_axis(module) if dim is None else dim, eps)
    return register_parametrization(module, name, norm)


def _orthonormal(x: Tensor) -> Tensor:
    """Return the Q of the QR decomposition in which R has no negative number on its diagonal."""
    q, r = linalg.qr(x)
    return typing.cast(Tensor, q.where(r.diagonal(0, -2, -1).unsqueeze(-2) >= 0, -q))


class _Orthogonal(Module):
    """Maps the part of a tall matrix below its diagonal to orthonormal columns. A wide matrix is transposed first.

    With trivialization (Lezcano-Casado, 2019), the result is multiplied by the orthogonal matrix ``base``, so training starts where the
    map is well conditioned.
    """

    def __init__(self, orthogonal_map: str, use_trivialization: bool) -> None:
        super().__init__()
        self.orthogonal_map, self.use_trivialization = orthogonal_map, use_trivialization
        self.register_buffer("base", None)

    def forward(self, x: Tensor) -> Tensor:
        if x.shape[-2] < x.shape[-1]:
            return self.forward(x.mT).mT
        rows, columns = x.shape[-2:]
        identity = eye(rows, dtype=x.dtype, device=x.device)
        if self.orthogonal_map == "householder":
            q = identity[:, :columns] * x.diagonal(0, -2, -1).data.trunc().unsqueeze(-2)  # the diagonal stores the signs
            for v in (x.tril(-1) + identity[:, :columns]).split(1, -1)[::-1]:
                q = q - v * (2 / v.square().sum(-2, True)) @ (v.mT @ q)
        else:
            lower = cat([x.tril(), x.new_zeros((*x.shape[:-1], rows - columns))], -1)
            skew = lower - lower.mT
            q = linalg.matrix_exp(skew) if self.orthogonal_map == "matrix_exp" else linalg.solve(identity - skew / 2, identity + skew / 2)
            q = q[..., :columns]
        return q if self.base is None else self.base @ q

    def right_inverse(self, q: Tensor) -> Tensor:
        if not self.use_trivialization:
            raise NotImplementedError("only an orthogonal weight with use_trivialization=True can be assigned")
        if q.shape[-2] < q.shape[-1]:
            return self.right_inverse(q.mT).mT.contiguous()
        rows, columns = q.shape[-2:]
        self.base = _orthonormal(cat([q, q.new_empty((*q.shape[:-1], rows - columns)).normal_()], -1))
        return (-eye(rows, columns, dtype=q.dtype, device=q.device)).expand(q.shape).contiguous()


def orthogonal(module: _Layer, name: str = "weight", orthogonal_map: str | None = None, *, use_trivialization: bool = True) -> _Layer:
    """Parametrize a real matrix, or a batch of them, so that its columns are orthonormal, or its rows if there are fewer of those.

    `orthogonal_map` is "matrix_exp", "cayley" or "householder". The default is the first for square matrices and otherwise the last, which
    needs `use_trivialization`. Returns `module`.
    """
    weight = _tensor_of(module, name)
    if weight.ndim < 2 or weight.dtype.is_complex:
        raise ValueError(f"name: {name!r} is {weight.dtype} of shape {tuple(weight.shape)}; expected a real matrix")
    chosen = orthogonal_map or ("matrix_exp" if weight.shape[-2] == weight.shape[-1] else "householder")
    one_of("orthogonal_map", chosen, "matrix_exp", "cayley", "householder")
    if chosen == "householder" and not use_trivialization:
        raise ValueError('use_trivialization: the map "householder" needs it; pass True, or choose another orthogonal_map')
    return register_parametrization(module, name, _Orthogonal(chosen, use_trivialization), unsafe=True)
