# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversions of the parameters of distributions, compatible with ``torch.distributions.utils``."""
from __future__ import annotations

import functools
import math
import typing

from .._core import dtypes
from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._core.grad_mode import enable_grad
from .._core.placement import downloaded, on_host
from .._core.untracked import untracked_number
from .._tensor.functions import broadcast_tensors, randn, stack, tensor
from .._tensor.ops import _wrap
from .._tensor.random import source_of
from .._tensor.tensor import Tensor

__all__ = ["broadcast_all", "clamp_probs", "lazy_property", "logits_to_probs", "probs_to_logits"]

Operand = typing.Union[Tensor, float]
Shape = typing.Sequence[int]
_Result = typing.TypeVar("_Result")


def lazy_property(wrapped: typing.Callable[[typing.Any], _Result]) -> functools.cached_property[_Result]:
    """Decorate a property that is computed at its first use. Autograd tracks it even then, because later uses may need the gradient."""
    return functools.cached_property(enable_grad()(wrapped))


def _known_parameter(distribution: typing.Any) -> Tensor:
    """Return ``probs`` or ``logits`` for their shape, dtype and device, without deriving the one that the program has not used yet."""
    return typing.cast(Tensor, distribution.probs if "probs" in vars(distribution) else distribution.logits)


def broadcast_all(*values: Operand) -> tuple[Tensor, ...]:
    """Broadcast tensors and numbers to one shape. Numbers take the device and the floating-point type of the first tensor."""
    like = next((value for value in values if isinstance(value, Tensor)), None)
    kind = like.dtype if like is not None and like.is_floating_point() else dtypes.default_float
    try:
        new = functools.partial(tensor, dtype=kind, device=getattr(like, "device", None))
        tensors = [x if isinstance(x, Tensor) else new(float(untracked_number(x, "a parameter"))) for x in values]
    except TypeError:
        raise ValueError(f"expected tensors or numbers, but got {[type(x).__name__ for x in values]}; use tensor(...)") from None
    return tuple(tensors if len({x._shape for x in tensors}) == 1 else broadcast_tensors(*tensors))


def clamp_probs(probs: Tensor) -> Tensor:
    """Move probabilities away from 0 and 1 by the dtype's epsilon, so that their logarithms and gradients are finite."""
    eps = dtypes.finfo(probs.dtype).eps
    return probs.clamp(eps, 1 - eps)


def _inside_unit_interval(y: Tensor) -> Tensor:
    """Move numbers away from 0 and 1. Unlike ``clamp_probs``, this keeps small ones, down to the dtype's smallest normal number."""
    limits = dtypes.finfo(y.dtype)
    return y.clamp(limits.tiny, 1 - limits.eps)


def logits_to_probs(logits: Tensor, is_binary: bool = False) -> Tensor:
    """Return the probabilities for log-odds if `is_binary`, and else for the unnormalized log-probabilities along the last axis."""
    return logits.sigmoid() if is_binary else logits.softmax(-1)


def probs_to_logits(probs: Tensor, is_binary: bool = False) -> Tensor:
    """Return the log-odds if `is_binary`, and else the logarithms, of clamped probabilities."""
    probs = clamp_probs(probs)
    return probs.log() - (-probs).log1p() if is_binary else probs.log()


def softplus(x: Tensor) -> Tensor:
    """Return log(1 + exp(x)) without overflow."""
    return x.logaddexp(x.new_zeros(()))


def _sum_rightmost(value: Tensor, dim: int) -> Tensor:
    return value.sum(tuple(range(-dim, 0))) if dim else value


def _standard_normal(shape: Shape, dtype: DTypeLike, device: DeviceLike) -> Tensor:
    return randn(tuple(shape), dtype=dtype, device=device)


def draw(name: str, like: Tensor, *parameters: Tensor) -> Tensor:
    """Return samples of the distribution `name` for parameters of one shape, with the dtype and device of `like`."""
    arrays = [on_host(name, x.data).numpy() for x in parameters]
    return _wrap(dtypes.numpy.asarray(source_of().sample(name, *arrays)), like.dtype).to(like.device)


def gamma_tail(a: Tensor, x: Tensor, is_lower: Tensor) -> Tensor:
    """Return the regularized incomplete gamma function P(a, x) where `is_lower`, and 1 - P(a, x) elsewhere, for finite x > 0.

    The first is a power series, for x up to about a + 1. The second is a continued fraction, for larger x (Abramowitz and Stegun, 6.5.29
    and 6.5.31). Both take O(sqrt(a)) terms, and are evaluated from the last one.
    """
    below, above = x.where(is_lower, 0), x.where(~is_lower, a + 2) - a
    series = fraction = x.new_zeros(())
    largest = float(a.data.nan_to_num(0, 0).max()) if a.numel() else 0
    for n in range(60 + int(9 * math.sqrt(largest)), 0, -1):
        series = (series + 1) * below / (a + n)
        fraction = n * (a - n) / (above + (2 * n + 1) + fraction)
    return (a * x.log() - x - a.lgamma()).exp() * ((1 + series) / a).where(is_lower, 1 / (above + 1 + fraction))


def standard_gamma(concentration: Tensor) -> Tensor:
    """Return gamma samples with the rate 1, as float64 on the CPU, with a gradient.

    This is implicit reparameterization (Figurnov and others, 2018): a sample x keeps its quantile P(a, x) when the concentration a changes,
    so dx/da is -(dP/da) / pdf(x). dP/da is a central difference.
    """
    tracked: Tensor = downloaded("sampling from Gamma", concentration).double()
    a = tracked.data
    x = draw("standard_gamma", a, a).clamp(min=dtypes.finfo(a.dtype).tiny)
    if not tracked.requires_grad:
        return x
    h = 1e-4 * (a / (1 - x.log().clamp(max=0))).minimum(a.sqrt())
    before, after = gamma_tail(stack([a - h, a + h]), x, x < a + 1)
    change = (before - after).abs()
    return x + (tracked - a) * (change / (2 * h) * (a.lgamma() + x - (a - 1) * x.log()).exp())
