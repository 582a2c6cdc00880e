# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimizers whose update rule is composed of tensor operators, and the validation of options and loaded states."""
from __future__ import annotations

import math
import typing

from .._core.dtypes import dtype, numpy
from .._core.grad_mode import enable_grad, no_grad
from .._tensor.creation import as_tensor_
from .._tensor.operators.complex_numbers import view_as_real
from .._tensor.operators.primitives import computing_dtype
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from .optimizer import Closure, Entry, Group, Optimizer, Params

# Options that change the update rule of some optimizer of torch.optim or transformers. Any other key of a group is the user's own.
_RULE_OPTIONS = frozenset("""
    adjust_lr_fn alpha beta1 beta2_decay betas centered clip_threshold correct_bias d decay_rate eps etas history_size
    initial_accumulator_value lambd lr_decay max_iter momentum momentum_decay nesterov ns_steps relative_step rho step_sizes t0
""".split())

Range = tuple[typing.Callable[[typing.Any], bool], str]  # a test, and what it requires
NOT_NEGATIVE: Range = (lambda x: x >= 0, "at least 0")
FRACTION: Range = (lambda x: 0 <= x <= 1, "in [0, 1]")
_RANGES: dict[str, Range] = {
    "lr": (lambda x: 0 <= x < math.inf, "finite and at least 0"),
    "betas": (lambda pair: len(pair) == 2 and all(0 <= beta < 1 for beta in pair), "two numbers in [0, 1)"),
    **dict.fromkeys("eps initial_accumulator_value lambd lr_decay momentum momentum_decay weight_decay".split(), NOT_NEGATIVE),
    **dict.fromkeys(("alpha", "dampening", "rho"), FRACTION),
}


def scalar(value: float) -> Tensor:
    """Return a number as PyTorch keeps it in an optimizer's state: a float32 scalar on the CPU."""
    return _wrap(numpy.float32(value))


def with_decay(grad: Tensor, x: Tensor, group: Group) -> Tensor:
    """Return the gradient with the L2 term of `group`. If the weight decay is decoupled, apply it to `x` instead."""
    decay = group.get("weight_decay")
    if decay and group.get("decoupled_weight_decay"):
        x.mul_(1 - group["lr"] * decay)
        return grad
    return grad.add(x, alpha=decay) if decay else grad


class BuiltinOptimizer(Optimizer):
    """The base class of this package's optimizers, which validate their options and the states that they load."""

    _st_ranges: typing.ClassVar[dict[str, Range]] = {}  # in addition to, or in place of, _RANGES

    def __init__(self, params: Params, *, differentiable: bool = False, **defaults: typing.Any) -> None:
        if differentiable:
            defaults["differentiable"] = True
        super().__init__(params, defaults)

    def _st_check_group(self, group: Group) -> None:
        super()._st_check_group(group)
        for name in self.defaults:
            value = group[name]
            if isinstance(value, Tensor) and value.numel() != 1:
                raise ValueError(f"{name}: has shape {value.shape}; a tensor must have one element")
            is_valid, requirement = self._st_ranges.get(name) or _RANGES.get(name) or (None, "")
            try:
                if is_valid is not None and not is_valid(value):
                    raise ValueError(f"{name}: {value!r}; it must be {requirement}")
            except TypeError:
                raise TypeError(f"{name}: {value!r}; it must be {requirement}") from None

    def _st_loaded_group(self, group: Group, loaded: Group) -> Group:
        """Raise ValueError if a loaded group belongs to another algorithm, whose options would be ignored."""
        foreign = sorted(_RULE_OPTIONS.intersection(loaded).difference(group))
        if foreign and not set(self.defaults) <= {*loaded, "decoupled_weight_decay", "maximize"}:
            raise ValueError(f"state_dict: has the option {foreign[0]!r}, which {type(self).__name__} lacks; load it into the optimizer "
                             "that saved it")
        merged = super()._st_loaded_group(group, loaded)
        if "maximize" in merged and "maximize" not in loaded:  # the state is older than that option
            merged["maximize"] = False
        self._st_check_group(merged)
        return merged


class ComposedOptimizer(BuiltinOptimizer):
    """An optimizer that updates each parameter on its own. A subclass defines ``_st_buffer_names`` and ``_st_apply_rule``.

    This class does the rest: `maximize`, counting steps, and creating the state. It computes halves in float32, and treats a complex
    number as two real ones.
    """

    _st_counts_steps = True
    _st_buffers: tuple[str, ...] = ()  # PyTorch's names of the state tensors, in the order of the kernel if there is one
    _st_scalars: tuple[str, ...] = ()  # the other items of the state that do not have the parameter's shape

    def _st_buffer_names(self, group: Group) -> tuple[str, ...]:
        """Return the names of the state tensors with the parameter's shape. Override it if they depend on the options."""
        return self._st_buffers

    def _st_apply_rule(self, x: Tensor, grad: Tensor, state: Entry, step: int, group: Group) -> None:
        """Update the real tensor `x` and the tensors in `state` in place, but not `grad`. `step` counts from 1."""
        raise NotImplementedError

    def _st_initial_value(self, name: str, group: Group) -> float:
        return 0

    def _st_state_dtype(self, param: Tensor) -> dtype:
        return computing_dtype(param.dtype)

    def step(self, closure: Closure = None) -> typing.Any:
        """Update every parameter that has a gradient.

        If `closure` is given, it is called first to compute the loss and the gradients, and its result is returned.
        Raises NotImplementedError if the optimizer was created with ``differentiable=True``.
        """
        if self.defaults.get("differentiable"):
            raise NotImplementedError("differentiable: steps are not tracked by autograd; pass differentiable=False, or use "
                                      "spiraltorch.bilevel to differentiate through training")
        loss = None
        if closure is not None:
            with enable_grad():
                loss = closure()
        self._follow()
        self._st_step_groups()
        return loss

    @no_grad()
    def _st_step_groups(self) -> None:
        state = self._st_own_state()
        for group in self.param_groups:
            options = {**group, "lr": float(group["lr"])}
            if "betas" in self.defaults:
                options["betas"] = tuple(map(float, group["betas"]))
            for param in group["params"]:
                if (grad := param.grad) is not None:
                    self._st_step_parameter(param, -grad if group.get("maximize") else grad, state.setdefault(param, {}), options)

    def _st_prepare_entry(self, param: Tensor, entry: Entry, group: Group) -> None:
        """Create the missing items of a parameter's state, and convert the others if the parameter has changed its device or dtype."""
        kind = self._st_state_dtype(param)
        if self._st_counts_steps and not isinstance(entry.get("step"), Tensor):
            entry["step"] = scalar(entry.get("step", 0))
        for name in self._st_scalars:
            if not isinstance(entry.get(name), Tensor):
                entry[name] = scalar(entry.get(name, self._st_initial_value(name, group)))
        for name in self._st_buffer_names(group):
            buffer = entry.get(name)
            if buffer is None:
                entry[name] = param.new_zeros(param.shape, dtype=kind)
                if value := self._st_initial_value(name, group):
                    entry[name].fill_(complex(value, value) if kind.is_complex else value)
            elif not isinstance(buffer, Tensor) or buffer.dtype is not kind or buffer._device != param._device:
                entry[name] = as_tensor_(buffer, kind, param.device)

    def _st_step_parameter(self, param: Tensor, grad: Tensor, entry: Entry, group: Group) -> None:
        is_new = not any(entry.get(name) is not None for name in self._st_buffer_names(group))
        self._st_prepare_entry(param, entry, group)
        step = int(entry["step"].add_(1)) if self._st_counts_steps else 1 if is_new else 2
        if param.is_complex():
            parts = {**entry, **{name: view_as_real(entry[name]) for name in self._st_buffer_names(group)}}
            self._st_apply_rule(view_as_real(param), view_as_real(grad), parts, step, group)
        elif (kind := self._st_state_dtype(param)) is param.dtype:
            self._st_apply_rule(param, grad, entry, step, group)
        else:
            wide = param.to(kind)
            self._st_apply_rule(wide, grad.to(kind), entry, step, group)
            param.copy_(wide)

    def _st_loaded_entry(self, entry: Entry, param: Tensor, group: Group) -> Entry:
        entry = super()._st_loaded_entry(entry, param, group)
        self._st_check_entry("state_dict", entry, group)
        for name in self._st_buffer_names(group):
            if entry.get(name) is not None and (shape := tuple(numpy.shape(entry[name]))) != param._shape:
                raise ValueError(f"state_dict: {name} has shape {shape}, but its parameter has {param._shape}")
        return entry

    def _st_check_entry(self, argument: str, entry: Entry, group: Group) -> None:
        """Raise ValueError, naming `argument`, if a parameter has only a part of its state."""
        needed = {*self._st_buffer_names(group), *self._st_scalars}
        names = {name for name, value in entry.items() if value is not None}
        has_step = "step" in names or not self._st_counts_steps
        if names & needed and not (needed <= names and has_step):
            raise ValueError(f"{argument}: has {sorted(names)} for a parameter, and {type(self).__name__} keeps "
                             f"{sorted(needed | ({'step'} if self._st_counts_steps else set()))}; give all of these, or none")
