# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradient descent optimizers: SGD, Adam and its variants, and Adadelta."""
from __future__ import annotations

import typing
import warnings

from .._tensor.legacy_args import legacy_order
from .optimizer import Group, Optimizer, Options, Params, refuse

__all__ = ["Adadelta", "Adam", "AdamW", "SGD", "SparseAdam"]

_PLAIN, _MOMENTUM, _ADAM, _ADAMW, _SPARSE_ADAM, _ADADELTA = range(6)  # as ST_OPTIMISER_... of model.h
_Betas = typing.Tuple[float, float]


class SGD(Optimizer):
    """Stochastic gradient descent, with optional momentum, Nesterov momentum and weight decay.

    `dampening` and `maximize` are not supported. For backward compatibility, a call with exactly four positional arguments takes the last
    one as `weight_decay`, unless ``as_torch()`` was called. Pass `weight_decay` and `nesterov` by keyword.
    """

    _words = ("momentum_buffer",)

    @legacy_order(4, "weight_decay nesterov", lambda given: not isinstance(given[-1], float) or len(given) == 1)
    def __init__(self, params: Params, lr: float = 1e-3, momentum: float = 0, dampening: float = 0, weight_decay: float = 0,
                 nesterov: bool = False, *, maximize: bool = False, foreach: typing.Optional[bool] = None, differentiable: bool = False,
                 fused: typing.Optional[bool] = None) -> None:
        refuse({"maximize": maximize})
        super().__init__(params, lr=lr, momentum=momentum, dampening=dampening, weight_decay=weight_decay, nesterov=nesterov)

    def _options(self, group: Group) -> Options:
        refuse(group)
        kind = _MOMENTUM if group["momentum"] else _PLAIN
        return kind, group["lr"], group["momentum"], 0, 0, group["weight_decay"], group["nesterov"]


class Adam(Optimizer):
    """The Adam optimizer (Kingma and Ba, 2015). `amsgrad` and `maximize` are not supported.

    `weight_decay` adds an L2 term to the gradient. With `decoupled_weight_decay`, it decays the weights directly, as ``AdamW`` does.
    """

    _kind = _ADAM

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 0,
                 amsgrad: bool = False, *, foreach: typing.Optional[bool] = None, maximize: bool = False, capturable: bool = False,
                 differentiable: bool = False, fused: typing.Optional[bool] = None, decoupled_weight_decay: bool = False) -> None:
        refuse({"maximize": maximize})
        super().__init__(params, lr=lr, betas=betas, eps=eps, weight_decay=weight_decay, amsgrad=amsgrad,
                         decoupled_weight_decay=decoupled_weight_decay)

    def _options(self, group: Group) -> Options:
        refuse(group)
        momentum, memory = group["betas"]
        decay, is_decoupled = group.get("weight_decay", 0), group.get("decoupled_weight_decay", self._kind == _ADAMW)
        if decay and self._kind != _ADAM and bool(is_decoupled) != (self._kind == _ADAMW):
            raise ValueError(f"decoupled_weight_decay: {type(self).__name__} does not support {is_decoupled!r}; use Adam")
        kind = _ADAMW if is_decoupled and self._kind == _ADAM else self._kind
        return kind, group["lr"], momentum, memory, group["eps"], decay, False

    def _check_loaded(self, group: Group, loaded: Group, memories: typing.List[typing.Dict[str, typing.Any]]) -> None:
        """RAdam and AdamW keep the same tensors as Adam, so only their options can identify them."""
        super()._check_loaded(group, loaded, memories)
        if "foreach" in loaded and "weight_decay" in loaded and "amsgrad" not in loaded:
            raise ValueError("state_dict: lacks the option 'amsgrad', so it is from an optimizer such as RAdam; load it into the "
                             "optimizer that saved it")
        is_l2 = self._kind == _ADAM and not group.get("decoupled_weight_decay")
        decay = loaded.get("weight_decay")
        if is_l2 and decay and decay != group["weight_decay"] and "decoupled_weight_decay" not in loaded:
            warnings.warn(f"state_dict: has weight_decay={decay}, but does not say whether Adam or AdamW saved it; Adam applies it as an "
                          f"L2 term. Load it into AdamW, or confirm with Adam(weight_decay={decay})", stacklevel=3)


class AdamW(Adam):
    """Adam with decoupled weight decay (Loshchilov and Hutter, 2019). `amsgrad` and `maximize` are not supported."""

    _kind = _ADAMW

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 1e-2,
                 amsgrad: bool = False, *, maximize: bool = False, foreach: typing.Optional[bool] = None, capturable: bool = False,
                 differentiable: bool = False, fused: typing.Optional[bool] = None) -> None:
        super().__init__(params, lr, betas, eps, weight_decay, amsgrad, maximize=maximize, decoupled_weight_decay=True)

    def _loaded_group(self, group: Group, loaded: Group) -> Group:
        """As in PyTorch, the weight decay stays decoupled. Warns if the state is that of an Adam with an L2 term."""
        if loaded.get("weight_decay") and not loaded.get("decoupled_weight_decay", True):
            warnings.warn("state_dict: has decoupled_weight_decay=False, but AdamW decouples the weight decay; load it into Adam to "
                          "continue with the same algorithm", stacklevel=3)
        return {**super()._loaded_group(group, loaded), "decoupled_weight_decay": True}


class SparseAdam(Adam):
    """Adam for embedding tables. A step updates only the rows that were used, and skips the others.

    Unlike in PyTorch, the embedding does not need ``sparse=True``. `maximize` is not supported.
    """

    _kind = _SPARSE_ADAM

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Betas = (0.9, 0.999), eps: float = 1e-8, maximize: bool = False) -> None:
        super().__init__(params, lr, betas, eps, maximize=maximize)


class Adadelta(Optimizer):
    """The Adadelta optimizer (Zeiler, 2012). `maximize` is not supported.

    It scales each gradient by the ratio of the RMS of recent updates to the RMS of recent gradients.
    """

    _words = ("square_avg", "acc_delta")

    def __init__(self, params: Params, lr: float = 1.0, rho: float = 0.9, eps: float = 1e-6, weight_decay: float = 0,
                 foreach: typing.Optional[bool] = None, *, capturable: bool = False, maximize: bool = False,
                 differentiable: bool = False) -> None:
        refuse({"maximize": maximize})
        super().__init__(params, lr=lr, rho=rho, eps=eps, weight_decay=weight_decay)

    def _options(self, group: Group) -> Options:
        refuse(group)
        return _ADADELTA, group["lr"], 0, group["rho"], group["eps"], group["weight_decay"], False
