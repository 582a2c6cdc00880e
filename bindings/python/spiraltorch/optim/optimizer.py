# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of optimizers: parameter groups, steps and optimizer state."""
from __future__ import annotations

import collections
import typing
import warnings

from .. import _engine
from .._core import torch_mode
from .._core.dtypes import numpy
from .._core.grad_mode import enable_grad
from .._tensor.creation import as_tensor_, zeros_like
from .._tensor.operators.primitives import computing_dtype
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ._halves import open_optimizer

__all__ = ["Optimizer"]

Group = typing.Dict[str, typing.Any]
Options = typing.Tuple[int, float, float, float, float, float, bool]
Params = typing.Union[typing.Iterable[Tensor], typing.Iterable[Group]]
_State = typing.Dict[Tensor, typing.Dict[str, typing.Any]]

# Options that change the update rule of some optimizer of torch.optim or transformers. Any other key of a group is the user's own.
_RULE_OPTIONS = frozenset("""
    adjust_lr_fn alpha beta1 beta2_decay betas centered clip_threshold correct_bias d decay_rate eps etas history_size
    initial_accumulator_value lambd lr_decay max_iter momentum momentum_decay nesterov ns_steps relative_step rho step_sizes t0
""".split())


def refuse(group: Group) -> None:
    """Raise ValueError for a PyTorch option that would change the results but is not implemented."""
    for name in ("amsgrad", "dampening", "maximize"):
        if group.get(name):
            raise ValueError(f"{name}: {group[name]!r}; this option is not supported, pass 0 or False")


def _array(state: typing.Any) -> typing.Any:
    return state.numpy(force=True) if isinstance(state, Tensor) else numpy.asarray(state)


def _store(entry: typing.Dict[str, typing.Any], name: str, new: Tensor) -> None:
    """Set an item of a parameter's state, in place if it is a matching tensor, so that references to that stay current."""
    old = entry.get(name)
    if isinstance(old, Tensor) and old.shape == new.shape and old.dtype is new.dtype and not old.requires_grad:
        old.copy_(new)
    else:
        entry[name] = new


def _latest(param: Tensor) -> Tensor:
    while getattr(param, "_successor", None) is not None:
        param = typing.cast(Tensor, param._successor)
    return param


class Optimizer:
    """The base class of optimizers, like ``torch.optim.Optimizer``.

    `params` is an iterable of tensors, or of dicts with the key "params" and options for that group. The dicts in ``param_groups`` can be
    changed at any time, for example to set the learning rate.

    PyTorch's `amsgrad`, `dampening` and `maximize` raise ValueError unless they are False or 0. Its `foreach`, `fused`, `capturable` and
    `differentiable` are accepted and ignored.
    """

    _words: typing.Tuple[str, ...] = ("exp_avg", "exp_avg_sq")  # PyTorch's names of the state tensors
    _exposed: typing.Optional[_State] = None  # the copy of the C library's state that ``state`` returned, which may have been edited

    def __init__(self, params: Params, **options: typing.Any) -> None:
        self.defaults = options
        self.param_groups: typing.List[Group] = []
        self._moving: typing.List[typing.Optional[_engine.Optimiser]] = []  # one for each group; None: it has no parameters
        self._opened: typing.List[typing.Tuple[Tensor, ...]] = []  # the parameters that each of these has
        given: typing.List[typing.Any] = [params] if isinstance(params, Tensor) else list(params)
        if not given:
            raise ValueError("params: is empty; pass parameters, such as model.parameters()")
        for each in given if isinstance(given[0], dict) else [{"params": given}]:
            self.add_param_group(each)

    @property
    def state(self) -> _State:
        """The state of each parameter, under PyTorch's names. Edits, in place or by assignment, apply to the next step.

        The averages are ordinary tensors on the parameter's device. After that step the returned dict is a snapshot: read ``state`` again
        to edit it. After as_torch() it stays current instead, and steps update these tensors in place.
        """
        if "state" in vars(self):
            return typing.cast(typing.Dict[Tensor, typing.Any], vars(self)["state"])
        self._follow()
        if self._exposed is None:
            self._exposed = collections.defaultdict(dict)
            self._update_exposed(self._exposed)
        return self._exposed

    @state.setter
    def state(self, state: typing.Mapping[Tensor, typing.Dict[str, Tensor]]) -> None:
        if not type(self).__module__.startswith("spiraltorch."):  # a program's own class has an attribute of this name
            vars(self)["state"] = state
            return
        self._exposed = None
        saved, by_id = self.state_dict(), {id(each): known for each, known in state.items()}
        params = (each for group in self.param_groups for each in group["params"])
        self.load_state_dict({**saved, "state": {number: by_id.get(id(each), {}) for number, each in enumerate(params)}})

    def __getstate__(self) -> typing.Dict[str, typing.Any]:
        """Return the state for copy and pickle, with the C library's optimizer state as tensors."""
        saved = self.state_dict()  # first, as it may change the groups
        return {**vars(self), "_moving": saved, "_exposed": None}

    def __setstate__(self, state: typing.Dict[str, typing.Any]) -> None:
        vars(self).update(state)
        self.load_state_dict(state["_moving"])

    def add_param_group(self, param_group: Group) -> None:
        """Add a group of parameters. Options that the dict does not set take the optimizer's defaults."""
        given = param_group["params"]
        group = {**self.defaults, **param_group, "params": [given] if isinstance(given, Tensor) else list(given)}
        known = {id(each) for other in self.param_groups for each in other["params"]}
        if any(id(each) in known for each in group["params"]):
            raise ValueError("params: a parameter is already in another group")
        self._moving.append(self._open(group))
        self._opened.append(tuple(group["params"]))
        self.param_groups.append(group)

    def _open(self, group: Group) -> typing.Optional[_engine.Optimiser]:
        options = self._options(group)
        return open_optimizer(tuple(group["params"]), options) if group["params"] else None

    def _follow(self) -> None:
        """Move the optimizer state to the current parameters, after a group's list was edited or a module changed dtype."""
        for number, (group, opened) in enumerate(zip(self.param_groups, self._opened, strict=True)):
            params = group["params"]
            if len(params) == len(opened) and all(now is then and now._successor is None for now, then in zip(params, opened, strict=True)):
                continue
            memories = {id(_latest(each)): self._memory(number, place) for place, each in enumerate(opened)}
            group["params"] = [_latest(each) for each in params]
            moving = self._open(group)
            for place, each in enumerate(group["params"]):
                self._restore(typing.cast(_engine.Optimiser, moving), place, memories.get(id(each), {}), each)
            self._moving[number], self._opened[number] = moving, tuple(group["params"])
            for each in opened:
                if self._exposed is not None and each._successor is not None and each in self._exposed:
                    self._exposed[_latest(each)] = self._exposed.pop(each)

    def _apply_exposed(self) -> None:
        """Give the dict that ``state`` returned back to the C library. Raises ValueError for an entry that does not fit."""
        if self._exposed is None:
            return
        for moving, opened in zip(self._moving, self._opened, strict=True):
            for place, param in enumerate(opened):
                entry = self._exposed.get(param, {})
                for name in [name for name in entry if name not in (*self._words, "step")]:
                    warnings.warn(f"state: {type(self).__name__} does not keep {name!r}; store it outside the optimizer", stacklevel=3)
                    del entry[name]
                self._check_entry("state", entry)
                (self._share if torch_mode.torch_meaning else self._restore)(typing.cast(_engine.Optimiser, moving), place, entry, param)

    def _update_exposed(self, exposed: _State) -> None:
        """Add the C library's state to the entries that have no tensors yet, and update the step counts of the others."""
        for number, (moving, opened) in enumerate(zip(self._moving, self._opened, strict=True)):
            for place, param in enumerate(opened):
                entry = exposed[param]
                if entry.get(self._words[0]) is None or int(entry.get("step", 1)) == 0:
                    for name, new in self._memory(number, place).items():
                        _store(entry, name, new if name == "step" else new.to(param.device))
                elif "step" in entry:
                    _store(entry, "step", _wrap(numpy.float32(typing.cast(_engine.Optimiser, moving).get_steps(place))))

    def _memory(self, number: int, place: int) -> typing.Dict[str, Tensor]:
        """Return a copy of one parameter's optimizer state, under PyTorch's names."""
        steps, *tensors = typing.cast(_engine.Optimiser, self._moving[number]).get_state(place)
        if tensors[0] is None:
            return {}
        counted = {"step": _wrap(numpy.float32(steps))} if len(self._words) > 1 else {}
        return {**counted, **dict(zip(self._words, typing.cast(typing.List[Tensor], tensors), strict=False))}

    def _options(self, group: Group) -> Options:
        """Return (kind, learning rate, momentum or beta1, beta2 or rho, epsilon, weight decay, nesterov)."""
        raise NotImplementedError

    def step(self, closure: typing.Optional[typing.Callable[[], typing.Any]] = None) -> typing.Any:
        """Update every parameter that has a gradient.

        If `closure` is given, it is called first to compute the loss and the gradients, and its result is returned.
        """
        loss = None
        if closure is not None:
            with enable_grad():
                loss = closure()
        self._follow()
        self._apply_exposed()
        options = [self._options(group) for group in self.param_groups]
        for moving, each in zip(self._moving, options, strict=True):
            if moving is not None:
                moving.step(each)
        if self._exposed is not None and torch_mode.torch_meaning:
            self._update_exposed(self._exposed)
        else:
            self._exposed = None
        return loss

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Set the gradients of all parameters to None.

        If `set_to_none` is False, existing gradients become zeros instead. A step then still applies momentum and weight decay to them.
        """
        self._follow()
        for group in self.param_groups:
            for each in group["params"]:
                each.grad = None if set_to_none or each.grad is None else zeros_like(each)

    def state_dict(self) -> typing.Dict[str, typing.Any]:
        """Return a copy of the optimizer state and options, in PyTorch's format. Parameters are identified by index."""
        self._follow()
        self._apply_exposed()
        state, groups = {}, []
        first = 0
        for number, group in enumerate(self.param_groups):
            for place in range(len(group["params"])):
                if memory := self._memory(number, place):
                    state[first + place] = memory
            groups.append({**group, "params": list(range(first, first + len(group["params"])))})
            first += len(group["params"])
        return {"state": state, "param_groups": groups}

    def load_state_dict(self, state_dict: typing.Mapping[str, typing.Any]) -> None:
        """Restore a state that ``state_dict`` returned, in SpiralTorch or in PyTorch.

        Raises ValueError, and changes nothing, if the state does not match this optimizer.
        """
        try:
            saved = list(state_dict["param_groups"])
            state = {str(number): each for number, each in dict(state_dict["state"]).items()}  # some formats store keys as strings
            memories = [[dict(state.get(str(number), {})) for number in group["params"]] for group in saved]
        except (KeyError, TypeError, ValueError):
            raise ValueError("state_dict: is not an optimizer's state_dict, which has the keys state and param_groups") from None
        self._follow()
        counts, own = [len(each) for each in memories], [len(group["params"]) for group in self.param_groups]
        if counts != own:
            raise ValueError(f"state_dict: has groups with {counts} parameters, but this optimizer's groups have {own}")
        groups = list(map(self._loaded_group, self.param_groups, saved))
        moving = [self._open(group) for group in groups]
        for group, loaded, known in zip(self.param_groups, saved, memories, strict=True):
            self._check_loaded(group, loaded, known)
        for group, mover, known in zip(groups, moving, memories, strict=True):
            for place, param in enumerate(group["params"]):
                self._restore(typing.cast(_engine.Optimiser, mover), place, known[place], param)
        self.param_groups, self._moving, self._exposed = groups, moving, None

    def _loaded_group(self, group: Group, loaded: Group) -> Group:
        """Return a copy of `group` with the options of a loaded one."""
        return {**group, **loaded, "params": group["params"]}

    def _check_loaded(self, group: Group, loaded: Group, memories: typing.List[typing.Dict[str, typing.Any]]) -> None:
        """Raise ValueError if a loaded group or its state belongs to another algorithm, whose options would be ignored."""
        kind = type(self).__name__
        foreign = sorted(_RULE_OPTIONS.intersection(loaded).difference(group))
        if foreign and not set(self.defaults) <= {*loaded, "decoupled_weight_decay"}:
            raise ValueError(f"state_dict: has the option {foreign[0]!r}, which {kind} lacks; load it into the optimizer that saved it")
        for memory in memories:
            self._check_entry("state_dict", memory)

    def _check_entry(self, argument: str, entry: typing.Mapping[str, typing.Any]) -> None:
        """Raise ValueError, naming `argument`, unless the state of one parameter is empty or complete."""
        needed = {*self._words, "step"} if len(self._words) > 1 else set(self._words)
        names = {name for name, each in entry.items() if each is not None}
        if names - {"step"} and not needed <= names <= needed | {"step"}:
            raise ValueError(f"{argument}: has {sorted(names)} for a parameter, and {type(self).__name__} keeps {sorted(needed)}; give "
                             "exactly these, or none")
        if "step" in names and int(entry["step"]) == 0 and any(_array(entry[word]).any() for word in names - {"step"}):
            raise ValueError(f"{argument}: has step 0 with nonzero averages, which is not supported; zero them too, or keep the step")

    def _restore(self, moving: _engine.Optimiser, place: int, known: typing.Mapping[str, typing.Any], param: Tensor) -> None:
        tensors = [_wrap(_array(known[word]), computing_dtype(param.dtype)) for word in self._words if known.get(word) is not None]
        if tensors:
            moving.set_state(place, int(known.get("step", 1)), tensors[0], tensors[1] if len(tensors) > 1 else None)
        else:
            moving.set_state(place, 0, None, None)

    def _share(self, moving: _engine.Optimiser, place: int, entry: typing.Dict[str, typing.Any], param: Tensor) -> None:
        """Like _restore, without copies. Items that are not contiguous tensors like the parameter are first replaced with such."""
        words = [word for word in self._words if entry.get(word) is not None]
        for word in words:
            entry[word] = as_tensor_(entry[word], computing_dtype(param.dtype), param.device).contiguous()
        first, second, *_ = *(entry[word] for word in words), None, None
        moving.share_state(place, int(entry.get("step", 1)) if words else 0, first, second)
