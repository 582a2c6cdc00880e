# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimizers that are composed of tensor operators. Their options, update rules and state names are those of ``torch.optim``.

PyTorch's `foreach`, `fused` and `capturable` only select an implementation, and have no effect.
"""
from __future__ import annotations

import math
import typing

from .._core.dtypes import finfo
from .._tensor.tensor import Tensor
from ._composed import NOT_NEGATIVE, ComposedOptimizer, Range, with_decay
from .optimizer import Entry, Group, Params

__all__ = ["ASGD", "Adafactor", "Adagrad", "Adamax", "Muon", "NAdam", "RAdam", "RMSprop", "Rprop"]

_Pair = tuple[float, float]
_Ranges = dict[str, Range]


def _update_moments(grad: Tensor, state: Entry, group: Group) -> tuple[Tensor, Tensor]:
    """Update Adam's moving averages of the gradient and its square, and return them."""
    beta1, beta2 = group["betas"]
    return state["exp_avg"].lerp_(grad, 1 - beta1), state["exp_avg_sq"].mul_(beta2).addcmul_(grad, grad, value=1 - beta2)


def _check_real(optimizer: ComposedOptimizer, group: Group) -> None:
    if any(param.is_complex() for param in group["params"]):
        raise TypeError(f"params: {type(optimizer).__name__} does not support complex parameters; use Adam")


class RMSprop(ComposedOptimizer):
    """RMSprop (Hinton, 2012): divide the gradient by a moving RMS with the decay rate `alpha`.

    With `centered`, divide by the moving standard deviation instead (Graves, 2013).
    """

    def __init__(self, params: Params, lr: float = 1e-2, alpha: float = 0.99, eps: float = 1e-8, weight_decay: float = 0,
                 momentum: float = 0, centered: bool = False, capturable: bool = False, foreach: bool | None = None,
                 maximize: bool = False, differentiable: bool = False) -> None:
        super().__init__(params, lr=lr, momentum=momentum, alpha=alpha, eps=eps, centered=centered, weight_decay=weight_decay,
                         maximize=maximize, differentiable=differentiable)

    def _st_buffer_names(self, group: Group) -> tuple[str, ...]:
        return ("square_avg", *["momentum_buffer"] * (group["momentum"] > 0), *["grad_avg"] * bool(group["centered"]))

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, alpha = with_decay(grad, x, group), group["alpha"]
        square = state["square_avg"].mul_(alpha).addcmul_(grad, grad, value=1 - alpha)
        if group["centered"]:
            mean = state["grad_avg"].lerp_(grad, 1 - alpha)
            square = square.addcmul(mean, mean, value=-1)
        scale = square.sqrt().add_(group["eps"])
        if group["momentum"] > 0:
            x.add_(state["momentum_buffer"].mul_(group["momentum"]).addcdiv_(grad, scale), alpha=-group["lr"])
        else:
            x.addcdiv_(grad, scale, value=-group["lr"])


class Adagrad(ComposedOptimizer):
    """Adagrad (Duchi and others, 2011): divide the gradient by the root of the sum of all squared gradients so far."""

    _st_buffers = ("sum",)

    def __init__(self, params: Params, lr: float = 1e-2, lr_decay: float = 0, weight_decay: float = 0, initial_accumulator_value: float = 0,
                 eps: float = 1e-10, foreach: bool | None = None, *, maximize: bool = False, differentiable: bool = False,
                 fused: bool | None = None) -> None:
        super().__init__(params, lr=lr, lr_decay=lr_decay, eps=eps, weight_decay=weight_decay,
                         initial_accumulator_value=initial_accumulator_value, maximize=maximize, differentiable=differentiable)
        for group in self.param_groups:  # as in PyTorch, the state exists before the first step
            for param in group["params"]:
                self._st_prepare_entry(param, self.state[param], group)

    def _st_initial_value(self, name: str, group: Group) -> float:
        return float(group["initial_accumulator_value"])

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad = with_decay(grad, x, group)
        scale = state["sum"].addcmul_(grad, grad).sqrt().add_(group["eps"])
        x.addcdiv_(grad, scale, value=-group["lr"] / (1 + (step - 1) * group["lr_decay"]))


class Adamax(ComposedOptimizer):
    """Adam with the maximum norm in place of the RMS (Kingma and Ba, 2015)."""

    _st_buffers = ("exp_avg", "exp_inf")

    def __init__(self, params: Params, lr: float = 2e-3, betas: _Pair = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 0,
                 foreach: bool | None = None, *, maximize: bool = False, differentiable: bool = False, capturable: bool = False) -> None:
        super().__init__(params, lr=lr, betas=betas, eps=eps, weight_decay=weight_decay, maximize=maximize, differentiable=differentiable)

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, (beta1, beta2) = with_decay(grad, x, group), group["betas"]
        largest = state["exp_inf"].mul_(beta2).clamp_(min=grad.abs().add_(group["eps"]))
        x.addcdiv_(state["exp_avg"].lerp_(grad, 1 - beta1), largest, value=-group["lr"] / (1 - beta1**step))


class NAdam(ComposedOptimizer):
    """Adam with Nesterov momentum (Dozat, 2016). `momentum_decay` sets how fast the momentum rises from half of ``betas[0]``."""

    _st_buffers = ("exp_avg", "exp_avg_sq")
    _st_scalars = ("mu_product",)

    def __init__(self, params: Params, lr: float = 2e-3, betas: _Pair = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 0,
                 momentum_decay: float = 4e-3, decoupled_weight_decay: bool = False, *, foreach: bool | None = None,
                 maximize: bool = False, capturable: bool = False, differentiable: bool = False) -> None:
        super().__init__(params, lr=lr, betas=betas, eps=eps, weight_decay=weight_decay, momentum_decay=momentum_decay,
                         decoupled_weight_decay=decoupled_weight_decay, maximize=maximize, differentiable=differentiable)

    def _st_initial_value(self, name: str, group: Group) -> float:
        return name == "mu_product"

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, (beta1, beta2) = with_decay(grad, x, group), group["betas"]
        mean, square = _update_moments(grad, state, group)
        now, following = (beta1 * (1 - 0.96**(t * group["momentum_decay"]) / 2) for t in (step, step + 1))
        product = float(state["mu_product"].mul_(now))
        scale = (square / (1 - beta2**step)).sqrt_().add_(group["eps"])
        x.addcdiv_(grad, scale, value=-group["lr"] * (1 - now) / (1 - product))
        x.addcdiv_(mean, scale, value=-group["lr"] * following / (1 - product * following))


class RAdam(ComposedOptimizer):
    """Rectified Adam (Liu and others, 2020). It takes momentum steps until the variance of the adaptive learning rate is finite."""

    _st_buffers = ("exp_avg", "exp_avg_sq")

    def __init__(self, params: Params, lr: float = 1e-3, betas: _Pair = (0.9, 0.999), eps: float = 1e-8, weight_decay: float = 0,
                 decoupled_weight_decay: bool = False, *, foreach: bool | None = None, maximize: bool = False,
                 capturable: bool = False, differentiable: bool = False) -> None:
        super().__init__(params, lr=lr, betas=betas, eps=eps, weight_decay=weight_decay, maximize=maximize,
                         decoupled_weight_decay=decoupled_weight_decay, differentiable=differentiable)

    def _st_loaded_group(self, group: Group, loaded: Group) -> Group:
        for name in {"amsgrad", "momentum_decay"}.intersection(loaded):  # Adam and NAdam have all options of RAdam, too
            raise ValueError(f"state_dict: has the option {name!r}, which RAdam lacks; load it into the optimizer that saved it")
        return super()._st_loaded_group(group, loaded)

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        beta1, beta2 = group["betas"]
        mean, square = _update_moments(with_decay(grad, x, group), state, group)
        size, correction = group["lr"] / (1 - beta1**step), 1 - beta2**step
        limit = 2 / (1 - beta2) - 1
        length = limit - 2 * step * beta2**step / correction  # of the simple moving average that approximates the exponential one
        if length > 5:
            size *= math.sqrt(correction * (length - 4) * (length - 2) * limit / ((limit - 4) * (limit - 2) * length))
            x.addcdiv_(mean, square.sqrt().add_(group["eps"]), value=-size)
        else:
            x.add_(mean, alpha=-size)


class ASGD(ComposedOptimizer):
    """Averaged SGD (Polyak and Juditsky, 1992). ``state[parameter]["ax"]`` is the mean of the parameter over the steps after `t0`."""

    _st_buffers = ("ax",)
    _st_scalars = ("eta", "mu")
    _st_ranges: typing.ClassVar[_Ranges] = {"alpha": NOT_NEGATIVE}

    def __init__(self, params: Params, lr: float = 1e-2, lambd: float = 1e-4, alpha: float = 0.75, t0: float = 1e6, weight_decay: float = 0,
                 foreach: bool | None = None, maximize: bool = False, differentiable: bool = False, capturable: bool = False) -> None:
        super().__init__(params, lr=lr, lambd=lambd, alpha=alpha, t0=t0, weight_decay=weight_decay, maximize=maximize,
                         differentiable=differentiable)

    def _st_initial_value(self, name: str, group: Group) -> float:
        return float({"eta": group["lr"], "mu": 1}.get(name, 0))

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        grad, size = with_decay(grad, x, group), float(state["eta"])
        x.mul_(1 - group["lambd"] * size).add_(grad, alpha=-size)
        if (weight := float(state["mu"])) == 1:  # interpolating would turn an infinity into NaN
            state["ax"].copy_(x)
        else:
            state["ax"].lerp_(x, weight)
        state["eta"].fill_(group["lr"] / (1 + group["lambd"] * group["lr"] * step)**group["alpha"])
        state["mu"].fill_(1 / max(1, step - group["t0"]))


class Rprop(ComposedOptimizer):
    """Resilient backpropagation (Riedmiller and Braun, 1993), which uses only the sign of the gradient.

    Each element has a step size within `step_sizes`. It is multiplied by ``etas[0]`` when the sign changes, and else by ``etas[1]``.
    """

    _st_buffers = ("prev", "step_size")
    _st_ranges: typing.ClassVar[_Ranges] = {"etas": (lambda pair: 0 < pair[0] < 1 < pair[1], "a number in (0, 1) and one above 1"),
                                            "step_sizes": (lambda pair: 0 <= pair[0] <= pair[1], "two ascending numbers, at least 0")}

    def __init__(self, params: Params, lr: float = 1e-2, etas: _Pair = (0.5, 1.2), step_sizes: _Pair = (1e-6, 50), *,
                 capturable: bool = False, foreach: bool | None = None, maximize: bool = False, differentiable: bool = False) -> None:
        super().__init__(params, lr=lr, etas=etas, step_sizes=step_sizes, maximize=maximize, differentiable=differentiable)

    def _st_initial_value(self, name: str, group: Group) -> float:
        return group["lr"] if name == "step_size" else 0

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        agreement, (shrink, grow) = grad * state["prev"], group["etas"]
        has_flipped = agreement < 0
        factor = agreement.new_ones(agreement.shape).masked_fill_(has_flipped, shrink).masked_fill_(agreement > 0, grow)
        size = state["step_size"].mul_(factor).clamp_(*group["step_sizes"])
        x.addcmul_(state["prev"].copy_(grad).masked_fill_(has_flipped, 0).sign(), size, value=-1)


class Adafactor(ComposedOptimizer):
    """Adafactor (Shazeer and Stern, 2018). For a matrix, it keeps the second moments of the rows and columns only.

    `lr` bounds the step relative to the RMS of the parameter, which counts as at least ``eps[1]``. `d` bounds the RMS of the update.
    """

    _st_ranges: typing.ClassVar[_Ranges] = {
        "eps": (lambda pair: (pair[0] is None or pair[0] >= 0) and pair[1] >= 0, "two numbers that are at least 0; the first may be None"),
        "beta2_decay": (lambda x: x <= 0, "at most 0"), "d": (lambda x: x >= 1, "at least 1")}

    def __init__(self, params: Params, lr: float = 1e-2, beta2_decay: float = -0.8, eps: tuple[float | None, float] = (None, 1e-3),
                 d: float = 1.0, weight_decay: float = 0.0, *, foreach: bool | None = None, maximize: bool = False) -> None:
        super().__init__(params, lr=lr, beta2_decay=beta2_decay, eps=eps, d=d, weight_decay=weight_decay, maximize=maximize)

    def _st_check_group(self, group: Group) -> None:
        super()._st_check_group(group)
        _check_real(self, group)

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        def average(name: str, new: Tensor) -> Tensor:
            state[name] = state[name].to(new).lerp_(new, step**group["beta2_decay"]) if name in state else new
            return typing.cast(Tensor, state[name])

        def rms(values: Tensor) -> Tensor:
            return values.norm() / math.sqrt(max(1, values.numel()))

        tiny, least_rms = group["eps"]
        tiny, square = finfo(x.dtype).eps if tiny is None else tiny, grad * grad
        if x.ndim > 1:
            rows, columns = average("row_var", square.mean(-1, keepdim=True)), average("col_var", square.mean(-2, keepdim=True))
            square = rows * columns / rows.mean(-2, keepdim=True).clamp(min=tiny)
        else:
            square = average("variance", square)
        update = square.clamp(min=tiny * tiny).rsqrt_().mul_(grad)
        size = rms(x).clamp(min=least_rms) * min(group["lr"], step**-0.5) / (rms(update) / group["d"]).clamp(min=1)
        x.mul_(1 - group["lr"] * group["weight_decay"]).addcmul_(update, size, value=-1)


_MUON_SCALES: dict[str | None, typing.Callable[[int, int], float]] = {
    **dict.fromkeys((None, "original"), lambda rows, columns: math.sqrt(max(1, rows / columns))),
    "match_rms_adamw": lambda rows, columns: 0.2 * math.sqrt(max(rows, columns)),
    "spectral_unclamped": lambda rows, columns: math.sqrt(rows / columns),
}


class Muon(ComposedOptimizer):
    """Muon (Jordan and others, 2024): momentum steps for matrices, orthogonalized by `ns_steps` Newton-Schulz iterations.

    Use another optimizer for biases and embeddings. `adjust_lr_fn` scales the learning rate by the shape: it is None or "original",
    "match_rms_adamw" or "spectral_unclamped". PyTorch iterates in bfloat16, so its updates differ from these by a few percent.
    """

    _st_buffers = ("momentum_buffer",)
    _st_counts_steps = False
    _st_ranges: typing.ClassVar[_Ranges] = {"adjust_lr_fn": (_MUON_SCALES.__contains__, f"one of {list(_MUON_SCALES)}"),
                                            "ns_coefficients": (lambda x: len(x) == 3, "three numbers"), "ns_steps": NOT_NEGATIVE}

    def __init__(self, params: Params, lr: float = 1e-3, weight_decay: float = 0.1, momentum: float = 0.95, nesterov: bool = True,
                 ns_coefficients: tuple[float, float, float] = (3.4445, -4.775, 2.0315), eps: float = 1e-7, ns_steps: int = 5,
                 adjust_lr_fn: str | None = None) -> None:
        super().__init__(params, lr=lr, weight_decay=weight_decay, momentum=momentum, nesterov=nesterov, ns_coefficients=ns_coefficients,
                         eps=eps, ns_steps=ns_steps, adjust_lr_fn=adjust_lr_fn)

    def _st_check_group(self, group: Group) -> None:
        super()._st_check_group(group)
        _check_real(self, group)
        for param in group["params"]:
            if param.ndim != 2:
                raise ValueError(f"params: one has shape {param.shape}, but Muon updates only matrices; use AdamW for the others")

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        (rows, columns), (a, b, c) = x.shape, group["ns_coefficients"]
        update = state["momentum_buffer"].lerp_(grad, 1 - group["momentum"])
        update = grad.lerp(update, group["momentum"]) if group["nesterov"] else update
        update = update / update.norm().clamp(min=group["eps"])
        wide = update.T if rows > columns else update  # its Gram matrix is the smaller one
        for _ in range(group["ns_steps"]):
            gram = wide @ wide.T
            wide = wide.addmm(gram.addmm(gram, gram, beta=b, alpha=c), wide, beta=a)
        size = group["lr"] * _MUON_SCALES[group["adjust_lr_fn"]](rows, columns)
        x.mul_(1 - group["lr"] * group["weight_decay"]).add_(wide.T if rows > columns else wide, alpha=-size)
