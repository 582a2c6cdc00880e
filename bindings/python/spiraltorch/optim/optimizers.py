# SPDX-License-Identifier: AGPL-3.0-or-later
"""The optimizers with fused kernels: SGD, Adam and its variants, and Adadelta.

`maximize`, `amsgrad`, `dampening` and complex parameters use tensor operators instead, which is slower. PyTorch's `foreach`, `fused` and
`capturable` only select an implementation, and have no effect.
"""
from __future__ import annotations

import math
import warnings

from .._tensor.tensor import Tensor
from ._composed import with_decay
from ._fused import FusedOptimizer, Options
from .optimizer import Entry, Group, Params

__all__ = ["Adadelta", "Adam", "AdamW", "SGD", "SparseAdam"]

_PLAIN, _MOMENTUM, _ADAM, _ADAMW, _SPARSE_ADAM, _ADADELTA = range(6)  # as ST_OPTIMISER_... of model.h
_Betas = tuple[float, float]


class SGD(FusedOptimizer):
    """Stochastic gradient descent, with optional momentum, Nesterov momentum and weight decay."""

    _st_counts_steps, _st_buffers = False, ("momentum_buffer",)

    def __init__(self, params: Params, lr: float = 1e-3, momentum: float = 0, dampening: float = 0, weight_decay: float = 0,
                 nesterov: bool = False, *, maximize: bool = False, foreach: bool | None = None, differentiable: bool = False,
                 fused: bool | None = None) -> None:
        if nesterov and dampening:
            raise ValueError(f"dampening: {dampening}; Nesterov momentum requires 0")
        super().__init__(params, lr=lr, momentum=momentum, dampening=dampening, weight_decay=weight_decay, nesterov=nesterov,
                         maximize=maximize, differentiable=differentiable)

    def _options(self, group: Group) -> Options | None:
        momentum = group["momentum"]
        if group.get("maximize") or (momentum and group["dampening"]) or momentum >= 1:
            return None
        return _MOMENTUM if momentum else _PLAIN, group["lr"], momentum, 0, 0, group["weight_decay"], group["nesterov"]

    def _st_buffer_names(self, group: Group) -> tuple[str, ...]:
        return self._st_buffers if group["momentum"] else ()

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad = with_decay(grad, x, group)
        if momentum := group["momentum"]:
            velocity = state["momentum_buffer"].mul_(momentum).add_(grad, alpha=1 if step == 1 else 1 - group["dampening"])
            grad = grad.add(velocity, alpha=momentum) if group["nesterov"] else velocity
        x.add_(grad, alpha=-group["lr"])


class Adam(FusedOptimizer):
    """The Adam optimizer (Kingma and Ba, 2015).

    `weight_decay` adds an L2 term to the gradient. With `decoupled_weight_decay`, it decays the weights directly, as ``AdamW`` does.
    `amsgrad` divides by the largest second moment so far (Reddi and others, 2018).
    """

    _kind, _st_buffers = _ADAM, ("exp_avg", "exp_avg_sq")

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 0,
                 amsgrad: bool = False, *, foreach: bool | None = None, maximize: bool = False, capturable: bool = False,
                 differentiable: bool = False, fused: bool | None = None, decoupled_weight_decay: bool = False) -> None:
        super().__init__(params, lr=lr, betas=betas, eps=eps, weight_decay=weight_decay, amsgrad=amsgrad, maximize=maximize,
                         decoupled_weight_decay=decoupled_weight_decay, differentiable=differentiable)

    def _options(self, group: Group) -> Options | None:
        beta1, beta2 = group["betas"]
        decay, is_decoupled = group.get("weight_decay", 0), group.get("decoupled_weight_decay", self._kind == _ADAMW)
        if decay and self._kind != _ADAM and bool(is_decoupled) != (self._kind == _ADAMW):
            raise ValueError(f"decoupled_weight_decay: {type(self).__name__} does not support {is_decoupled!r}; use Adam")
        if group.get("amsgrad") or group.get("maximize"):
            return None
        return _ADAMW if is_decoupled and self._kind == _ADAM else self._kind, group["lr"], beta1, beta2, group["eps"], decay, False

    def _st_buffer_names(self, group: Group) -> tuple[str, ...]:
        return (*self._st_buffers, "max_exp_avg_sq") if group.get("amsgrad") else self._st_buffers

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, (beta1, beta2) = with_decay(grad, x, group), group["betas"]
        mean = state["exp_avg"].lerp_(grad, 1 - beta1)
        square = state["exp_avg_sq"].mul_(beta2).addcmul_(grad, grad, value=1 - beta2)
        if group.get("amsgrad"):
            square = state["max_exp_avg_sq"].clamp_(min=square)
        x.addcdiv_(mean, square.sqrt().div_(math.sqrt(1 - beta2**step)).add_(group["eps"]), value=-group["lr"] / (1 - beta1**step))

    def _st_loaded_group(self, group: Group, loaded: Group) -> Group:
        """RAdam and AdamW keep the same tensors as Adam, so only their options can identify them."""
        merged = super()._st_loaded_group(group, loaded)
        if "weight_decay" in loaded and "amsgrad" not in loaded and ("foreach" in loaded or "maximize" in loaded):
            raise ValueError("state_dict: lacks the option 'amsgrad', so it is from an optimizer such as RAdam; load it into the "
                             "optimizer that saved it")
        is_l2 = self._kind == _ADAM and not group.get("decoupled_weight_decay")
        decay = loaded.get("weight_decay")
        if is_l2 and decay and decay != group["weight_decay"] and "decoupled_weight_decay" not in loaded:
            warnings.warn(f"state_dict: has weight_decay={decay}, but does not say whether Adam or AdamW saved it; Adam applies it as an "
                          f"L2 term. Load it into AdamW, or confirm with Adam(weight_decay={decay})", stacklevel=3)
        return merged


class AdamW(Adam):
    """Adam with decoupled weight decay (Loshchilov and Hutter, 2019)."""

    _kind = _ADAMW

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 1e-2,
                 amsgrad: bool = False, *, maximize: bool = False, foreach: bool | None = None, capturable: bool = False,
                 differentiable: bool = False, fused: bool | None = None) -> None:
        super().__init__(params, lr, betas, eps, weight_decay, amsgrad, maximize=maximize, differentiable=differentiable,
                         decoupled_weight_decay=True)

    def _st_loaded_group(self, group: Group, loaded: Group) -> Group:
        """As in PyTorch, the weight decay stays decoupled. Warns if the state is that of an Adam with an L2 term."""
        merged = super()._st_loaded_group(group, loaded)
        if loaded.get("weight_decay") and not loaded.get("decoupled_weight_decay", True):
            warnings.warn("state_dict: has decoupled_weight_decay=False, but AdamW decouples the weight decay; load it into Adam to "
                          "continue with the same algorithm", stacklevel=3)
        return {**merged, "decoupled_weight_decay": True}


class SparseAdam(Adam):
    """Adam for embedding tables. A step updates only the rows that were used, and skips the others.

    Unlike in PyTorch, the embedding does not need ``sparse=True``.
    """

    _kind = _SPARSE_ADAM

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, maximize: bool = False) -> None:
        super().__init__(params, lr, betas, eps, maximize=maximize)

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        if x.ndim < 2:
            super()._st_apply_rule(x, grad, state, step, group)
            return
        rows = grad.flatten(1).any(1).nonzero().flatten()
        part, moments = x[rows], {name: state[name][rows] for name in self._st_buffer_names(group)}
        super()._st_apply_rule(part, grad[rows], moments, step, group)
        x[rows] = part
        for name, moment in moments.items():
            state[name][rows] = moment


class Adadelta(FusedOptimizer):
    """The Adadelta optimizer (Zeiler, 2012).

    It scales each gradient by the ratio of the RMS of recent updates to the RMS of recent gradients.
    """

    _st_buffers = ("square_avg", "acc_delta")

    def __init__(self, params: Params, lr: float = 1.0, rho: float = 0.9, eps: float = 1e-6, weight_decay: float = 0,
                 foreach: bool | None = None, *, capturable: bool = False, maximize: bool = False, differentiable: bool = False) -> None:
        super().__init__(params, lr=lr, rho=rho, eps=eps, weight_decay=weight_decay, maximize=maximize, differentiable=differentiable)

    def _options(self, group: Group) -> Options | None:
        if group.get("maximize") or group["rho"] == 1:
            return None
        return _ADADELTA, group["lr"], 0, group["rho"], group["eps"], group["weight_decay"], False

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, rho, eps = with_decay(grad, x, group), group["rho"], group["eps"]
        square = state["square_avg"].mul_(rho).addcmul_(grad, grad, value=1 - rho)
        delta = (state["acc_delta"] + eps).div_(square + eps).sqrt_().mul_(grad)
        state["acc_delta"].mul_(rho).addcmul_(delta, delta, value=1 - rho)
        x.add_(delta, alpha=-group["lr"])
