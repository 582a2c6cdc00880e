# SPDX-License-Identifier: AGPL-3.0-or-later
"""Pruning: masking elements of a parameter, compatible with ``torch.nn.utils.prune``.

The parameter becomes ``name_orig`` and the mask the buffer ``name_mask``. Before each forward pass, their product is stored as `name`.
Pruning again selects among what is left. `amount` is a number of elements or channels if it is an integer, and otherwise their fraction.
"""
from __future__ import annotations

import numbers
import typing

from ..._core.grad_mode import no_grad
from ..._tensor.functions import cat, ones_like, rand_like
from ..._tensor.tensor import Tensor
from .._operators.arguments import OptionalTensor
from ..module import Module, _Layer
from ._derived import DerivedWeight, as_matrix, find_hook, parameter_of

__all__ = ["BasePruningMethod", "CustomFromMask", "Identity", "L1Unstructured", "LnStructured", "RandomStructured", "RandomUnstructured",
           "custom_from_mask", "global_unstructured", "identity", "is_pruned", "l1_unstructured", "ln_structured", "random_structured",
           "random_unstructured", "remove"]


class BasePruningMethod(DerivedWeight):
    """The base class of pruning methods. A subclass defines ``compute_mask``, and ``PRUNING_TYPE`` to say what that receives.

    After earlier pruning, an "unstructured" method gets a vector of the remaining elements, a "structured" one the remaining channels along
    its attribute ``dim``, and a "global" one the whole tensor.
    """

    PRUNING_TYPE = "global"
    dim: int

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        """Return `default_mask` with zeros for the elements to prune, given their importance `t`."""
        raise NotImplementedError(f"{type(self).__name__} has no compute_mask")

    def _narrowed(self, scores: Tensor, mask: Tensor) -> Tensor:
        """Return `mask` after this method has pruned what it leaves."""
        if self.PRUNING_TYPE == "global" or mask.all():
            return self.compute_mask(scores, mask.clone())
        if self.PRUNING_TYPE == "unstructured":
            return mask.masked_scatter(mask != 0, self.compute_mask(scores[mask != 0], mask[mask != 0]).to(mask.dtype))
        left = as_matrix(mask, self.dim).any(1).nonzero().squeeze(1)
        narrowed = self.compute_mask(scores.index_select(self.dim, left), mask.index_select(self.dim, left))
        return mask.index_copy(self.dim, left, narrowed.to(mask.dtype))

    def compute_weight(self, module: Module) -> Tensor:
        original = getattr(module, self.name + "_orig")
        return typing.cast(Tensor, original * getattr(module, self.name + "_mask").to(original.dtype))

    def remove(self, module: Module) -> None:
        """Store the zeros in the parameter, and delete the mask. As in PyTorch, the caller must delete this hook from the module."""
        original = getattr(module, self.name + "_orig")
        original._write(Ellipsis, self.compute_weight(module).data)
        self._restore(module, original, "_orig", "_mask")

    def prune(self, t: Tensor, default_mask: OptionalTensor = None, importance_scores: OptionalTensor = None) -> Tensor:
        """Return a pruned copy of a tensor."""
        return t * self.compute_mask(_scores(t, importance_scores), ones_like(t) if default_mask is None else default_mask)

    @classmethod
    def apply(cls, module: Module, name: str, *args: typing.Any, importance_scores: OptionalTensor = None,
              **kwargs: typing.Any) -> BasePruningMethod:
        """Prune a parameter with the method ``cls(*args, **kwargs)``, and return the module's hook."""
        method, hook = cls(*args, **kwargs), find_hook(module, name, BasePruningMethod)
        weight = parameter_of(module, name) if hook is None else hook.compute_weight(module)
        with no_grad():
            mask = method._narrowed(_scores(weight, importance_scores), _mask_of(module, name))
        module.register_buffer(name + "_mask", mask)
        if hook is not None:
            hook(module, ())
            return hook
        method.name = name
        module.register_parameter(name + "_orig", weight)
        return method._install(module, method.compute_weight(module))


def _scores(weight: Tensor, given: OptionalTensor) -> Tensor:
    if given is not None and given.shape != weight.shape:
        raise ValueError(f"importance_scores: has shape {tuple(given.shape)}; expected the parameter's, {tuple(weight.shape)}")
    return (weight if given is None else given).data


def _mask_of(module: Module, name: str) -> Tensor:
    mask = module._buffers.get(name + "_mask")
    return ones_like(getattr(module, name)) if mask is None else mask


def _least(scores: Tensor, amount: float) -> Tensor:
    """Return the indices of the smallest scores in a vector."""
    is_count = isinstance(amount, numbers.Integral)
    if not 0 <= amount <= (len(scores) if is_count else 1):
        raise ValueError(f"amount: {amount}; expected a fraction from 0.0 to 1.0, or an integer from 0 to {len(scores)}")
    count = int(amount) if is_count else round(amount * len(scores))
    return typing.cast(Tensor, scores.topk(count, largest=False, sorted=False).indices)


class Identity(BasePruningMethod):
    """Prune nothing."""

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        return default_mask


class CustomFromMask(BasePruningMethod):
    """Prune the elements for which `mask` is 0."""

    def __init__(self, mask: Tensor) -> None:
        self.mask = mask

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        if self.mask.shape != t.shape:
            raise ValueError(f"mask: has shape {tuple(self.mask.shape)}; expected the parameter's, {tuple(t.shape)}")
        return default_mask * self.mask.to(default_mask)


class L1Unstructured(BasePruningMethod):
    """Prune the elements of the smallest magnitude."""

    PRUNING_TYPE = "unstructured"

    def __init__(self, amount: float) -> None:
        self.amount = amount

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        return default_mask.reshape(-1).index_fill(0, _least(t.abs().reshape(-1), self.amount), 0).reshape(t.shape)


class RandomUnstructured(L1Unstructured):
    """Prune random elements."""

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        return super().compute_mask(1 - rand_like(t, dtype="float32"), default_mask)  # PyTorch prunes the largest numbers


class LnStructured(BasePruningMethod):
    """Prune the channels along `dim` that have the smallest `n`-norm."""

    PRUNING_TYPE = "structured"

    def __init__(self, amount: float, n: typing.Any, dim: int = -1) -> None:
        self.amount, self.n, self.dim = amount, n, dim

    def _importance(self, channels: Tensor) -> Tensor:
        return channels.norm(2 if self.n == "fro" else self.n, 1)

    def compute_mask(self, t: Tensor, default_mask: Tensor) -> Tensor:
        if t.ndim < 2:
            raise ValueError(f"t: has {t.ndim} axes; structured pruning needs at least 2")
        return default_mask.index_fill(self.dim, _least(self._importance(as_matrix(t, self.dim)), self.amount), 0)


class RandomStructured(LnStructured):
    """Prune random channels along `dim`."""

    def __init__(self, amount: float, dim: int = -1) -> None:
        super().__init__(amount, None, dim)

    def _importance(self, channels: Tensor) -> Tensor:
        return rand_like(channels[:, 0], dtype="float32")


def identity(module: _Layer, name: str) -> _Layer:
    """Add a mask of ones, as is needed to load a pruned state. Returns `module`."""
    Identity.apply(module, name)
    return module


def custom_from_mask(module: _Layer, name: str, mask: Tensor) -> _Layer:
    """Prune the elements for which `mask` is 0. Returns `module`."""
    CustomFromMask.apply(module, name, mask)
    return module


def l1_unstructured(module: _Layer, name: str, amount: float, importance_scores: OptionalTensor = None) -> _Layer:
    """Prune the elements of the smallest magnitude, or with the smallest magnitude of `importance_scores`. Returns `module`."""
    L1Unstructured.apply(module, name, amount, importance_scores=importance_scores)
    return module


def random_unstructured(module: _Layer, name: str, amount: float) -> _Layer:
    """Prune random elements. Returns `module`."""
    RandomUnstructured.apply(module, name, amount)
    return module


def ln_structured(module: _Layer, name: str, amount: float, n: typing.Any, dim: int, importance_scores: OptionalTensor = None) -> _Layer:
    """Prune the channels along `dim` that have the smallest `n`-norm. Returns `module`."""
    LnStructured.apply(module, name, amount, n, dim, importance_scores=importance_scores)
    return module


def random_structured(module: _Layer, name: str, amount: float, dim: int) -> _Layer:
    """Prune random channels along `dim`. Returns `module`."""
    RandomStructured.apply(module, name, amount, dim)
    return module


def global_unstructured(parameters: typing.Iterable[tuple[Module, str]], pruning_method: type[BasePruningMethod],
                        importance_scores: typing.Mapping[typing.Any, Tensor] | None = None, **kwargs: typing.Any) -> None:
    """Prune the parameters, given as (module, name) pairs, as if they were one vector. `kwargs` are the arguments of the method."""
    pairs, method = list(parameters), pruning_method(**kwargs)
    if method.PRUNING_TYPE != "unstructured":
        raise TypeError(f"pruning_method: {pruning_method.__name__} is not unstructured")
    scores = [_scores(getattr(*pair), importance_scores.get(tuple(pair)) if importance_scores else None) for pair in pairs]
    mask = method._narrowed(cat([part.reshape(-1) for part in scores]), cat([_mask_of(*pair).reshape(-1) for pair in pairs]))
    for (module, name), like, part in zip(pairs, scores, mask.split([part.numel() for part in scores]), strict=True):
        custom_from_mask(module, name, part.reshape(like.shape))


def remove(module: _Layer, name: str) -> _Layer:
    """Make the pruning permanent: store the zeros in the parameter, and delete the mask. Returns `module`."""
    hook = find_hook(module, name, BasePruningMethod)
    if hook is None:
        raise ValueError(f"name: {name!r} of {type(module).__name__} is not pruned")
    hook.remove(module)
    hook._unregister(module)
    return module


def is_pruned(module: Module) -> bool:
    """Return whether the module or one of its descendants has a pruned parameter."""
    return any(isinstance(hook, BasePruningMethod) for part in module.modules() for hook in part._forward_pre_hooks.values())
