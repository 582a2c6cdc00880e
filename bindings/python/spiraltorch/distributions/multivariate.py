# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions over real vectors."""
from __future__ import annotations

import math
import typing

from .._core.dtypes import finfo
from .._tensor.functions import broadcast_shapes, eye
from .._tensor.tensor import Tensor
from ..linalg import cholesky, solve_triangular
from . import constraints
from .distribution import Constraints, Distribution, Validate
from .parameters import Shape, _standard_normal, lazy_property, standard_gamma

__all__ = ["Dirichlet", "LowRankMultivariateNormal", "MultivariateNormal"]

_Optional = typing.Optional[Tensor]


def sample_dirichlet(concentration: Tensor) -> Tensor:
    """Return one differentiable sample for each vector of concentrations, strictly inside the simplex."""
    gammas, limits = standard_gamma(concentration), finfo(concentration.dtype)
    return gammas.log().softmax(-1).to(concentration).clamp(limits.tiny, 1 - limits.eps / 2)


class Dirichlet(Distribution):
    """The Dirichlet distribution over probability vectors, with the concentrations along the last axis. Samples are drawn on the CPU."""

    arg_constraints: Constraints = {"concentration": constraints.independent(constraints.positive, 1)}
    support, has_rsample = constraints.simplex, True

    def __init__(self, concentration: Tensor, validate_args: Validate = None) -> None:
        if concentration.ndim < 1:
            raise ValueError("concentration: must have at least one axis")
        self.concentration = concentration
        super().__init__(concentration.shape[:-1], concentration.shape[-1:], validate_args)

    def _log_normalizer(self) -> Tensor:
        return self.concentration.lgamma().sum(-1) - self.concentration.sum(-1).lgamma()

    def _mean_logarithm(self) -> Tensor:
        return self.concentration.digamma() - self.concentration.sum(-1, keepdim=True).digamma()

    @property
    def mean(self) -> Tensor:
        return self.concentration / self.concentration.sum(-1, keepdim=True)

    @property
    def mode(self) -> Tensor:
        excess = (self.concentration - 1).clamp(min=0)
        return excess / excess.sum(-1, keepdim=True)

    @property
    def variance(self) -> Tensor:
        return self.mean * (1 - self.mean) / (self.concentration.sum(-1, keepdim=True) + 1)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        return sample_dirichlet(self.concentration.expand(self._extended_shape(sample_shape)))

    def log_prob(self, value: Tensor) -> Tensor:
        return (self.concentration - 1).xlogy(self._st_checked(value)).sum(-1) - self._log_normalizer()

    def entropy(self) -> Tensor:
        return self._log_normalizer() - ((self.concentration - 1) * self._mean_logarithm()).sum(-1)


def _by_columns(function: typing.Callable[[Tensor], Tensor], vectors: Tensor, batch_axes: int) -> Tensor:
    """Apply a function of matrices with `batch_axes` batch axes to vectors. Further leading axes become columns, which copies no matrix."""
    columns = vectors.reshape(-1, *vectors.shape[vectors.ndim - 1 - batch_axes:]).movedim(0, -1)
    result = function(columns).movedim(-1, 0)
    return result.reshape(*vectors.shape[:-1], result.shape[-1])


def _half_log_determinant(factor: Tensor) -> Tensor:
    return factor.diagonal(0, -2, -1).log().sum(-1)


class _Gaussian(Distribution):
    """A normal distribution over vectors. A subclass defines its covariance through the two methods below, and ``_factor``."""

    support, has_rsample = constraints.real_vector, True
    loc: Tensor
    _factor: Tensor  # the Cholesky factor of the covariance, not broadcast to the batch shape

    def _squared_distance(self, offset: Tensor) -> Tensor:
        """Return the squared Mahalanobis norms of vectors that have the batch shape."""
        whitened = _by_columns(lambda x: solve_triangular(self._factor, x, upper=False), offset, self._factor.ndim - 2)
        return whitened.square().sum(-1)

    def _log_volume(self) -> Tensor:
        """Return half the log-determinant of the covariance."""
        return _half_log_determinant(self._factor)

    def _batched(self, matrix: Tensor) -> Tensor:
        return matrix.expand(*self.batch_shape, *matrix.shape[-2:])

    @lazy_property
    def scale_tril(self) -> Tensor:
        """The lower triangular Cholesky factor of the covariance matrix."""
        return self._batched(self._factor)

    @lazy_property
    def covariance_matrix(self) -> Tensor:
        """The covariance matrix."""
        return self._batched(self._factor @ self._factor.mT)

    @lazy_property
    def precision_matrix(self) -> Tensor:
        """The inverse of the covariance matrix."""
        return self._batched(self._factor.cholesky_inverse())

    @property
    def mean(self) -> Tensor:
        return self.loc

    @property
    def mode(self) -> Tensor:
        return self.loc

    def log_prob(self, value: Tensor) -> Tensor:
        distance = self._squared_distance(self._st_checked(value) - self.loc)
        return -(distance + int(self.event_shape[0]) * math.log(math.tau)) / 2 - self._log_volume()

    def entropy(self) -> Tensor:
        return (self._log_volume() + int(self.event_shape[0]) * (1 + math.log(math.tau)) / 2).expand(self.batch_shape)


class MultivariateNormal(_Gaussian):
    """The normal distribution over vectors with the mean `loc`.

    Give one of `covariance_matrix`, its inverse `precision_matrix`, or its Cholesky factor `scale_tril`, which needs no factorization.
    """

    arg_constraints: Constraints = {"loc": constraints.real_vector, "covariance_matrix": constraints.positive_definite,
                                    "precision_matrix": constraints.positive_definite, "scale_tril": constraints.lower_cholesky}

    def __init__(self, loc: Tensor, covariance_matrix: _Optional = None, precision_matrix: _Optional = None, scale_tril: _Optional = None,
                 validate_args: Validate = None) -> None:
        matrices = {"covariance_matrix": covariance_matrix, "precision_matrix": precision_matrix, "scale_tril": scale_tril}
        given = [(name, matrix) for name, matrix in matrices.items() if matrix is not None]
        if len(given) != 1:
            raise ValueError("MultivariateNormal: give one of covariance_matrix, precision_matrix and scale_tril")
        (name, matrix), = given
        if loc.ndim < 1 or matrix.shape[-2:] != loc.shape[-1:] * 2:
            raise ValueError(f"{name}: has shape {matrix.shape}, but loc has {loc.shape}; expected (..., n, n) and (..., n)")
        batch_shape = broadcast_shapes(loc.shape[:-1], matrix.shape[:-2])
        self.loc, vars(self)[name] = loc.expand(*batch_shape, -1), matrix
        super().__init__(batch_shape, loc.shape[-1:], validate_args)
        vars(self)[name] = self._batched(matrix)
        if name == "precision_matrix":  # with both axes reversed, its factorization is U @ U.mT, and the inverse of U.mT is the factor
            identity = eye(loc.shape[-1]).to(matrix)
            self._factor = solve_triangular(cholesky(matrix.flip(-2, -1)).flip(-2, -1).mT, identity, upper=False)
        else:
            self._factor = matrix if name == "scale_tril" else cholesky(matrix)

    @property
    def variance(self) -> Tensor:
        return self._factor.square().sum(-1).expand(self.loc.shape)

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        noise = _standard_normal(self._extended_shape(sample_shape), self.loc.dtype, self.loc.device)
        return self.loc + _by_columns(self._factor.matmul, noise, self._factor.ndim - 2)


class LowRankMultivariateNormal(_Gaussian):
    """The normal distribution with the covariance ``cov_factor @ cov_factor.mT + diag(cov_diag)``.

    `cov_factor` has the shape (..., n, rank). By the Woodbury identity, sampling and ``log_prob`` need no n x n matrix.
    """

    arg_constraints: Constraints = {"loc": constraints.real_vector, "cov_factor": constraints.independent(constraints.real, 2),
                                    "cov_diag": constraints.independent(constraints.positive, 1)}

    def __init__(self, loc: Tensor, cov_factor: Tensor, cov_diag: Tensor, validate_args: Validate = None) -> None:
        if loc.ndim < 1 or not loc.shape[-1:] == cov_factor.shape[-2:-1] == cov_diag.shape[-1:]:
            raise ValueError(f"cov_factor: has shape {cov_factor.shape}, with loc {loc.shape} and cov_diag {cov_diag.shape}; expected "
                             "(..., n, rank), (..., n) and (..., n)")
        batch = broadcast_shapes(loc.shape[:-1], cov_factor.shape[:-2], cov_diag.shape[:-1])
        self.loc, self.cov_factor, self.cov_diag = loc.expand(*batch, -1), cov_factor.expand(*batch, -1, -1), cov_diag.expand(*batch, -1)
        super().__init__(batch, loc.shape[-1:], validate_args)
        scaled = cov_factor.mT / cov_diag.unsqueeze(-2)
        self._capacitance = cholesky(scaled @ cov_factor + eye(cov_factor.shape[-1]).to(scaled))
        self._projection = solve_triangular(self._capacitance, scaled, upper=False)

    @lazy_property
    def _factor(self) -> Tensor:
        return cholesky(self.cov_factor @ self.cov_factor.mT + self.cov_diag.diag_embed())

    def _squared_distance(self, offset: Tensor) -> Tensor:
        projected = _by_columns(self._projection.matmul, offset, self._projection.ndim - 2)
        return (offset.square() / self.cov_diag).sum(-1) - projected.square().sum(-1)

    def _log_volume(self) -> Tensor:
        return _half_log_determinant(self._capacitance) + self.cov_diag.log().sum(-1) / 2

    @property
    def variance(self) -> Tensor:
        return self.cov_factor.square().sum(-1) + self.cov_diag

    def rsample(self, sample_shape: Shape = ()) -> Tensor:
        shape, loc = self._extended_shape(sample_shape), self.loc
        shared, own = (_standard_normal((*shape[:-1], size), loc.dtype, loc.device) for size in (self.cov_factor.shape[-1], shape[-1]))
        return loc + _by_columns(self.cov_factor.matmul, shared, len(self.batch_shape)) + self.cov_diag.sqrt() * own
