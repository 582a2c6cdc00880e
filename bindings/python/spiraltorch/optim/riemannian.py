# SPDX-License-Identifier: AGPL-3.0-or-later
"""Riemannian optimization in hyperbolic space."""
from __future__ import annotations

import collections
import typing

from .. import _engine
from .._core.dtypes import float32, float64, numpy
from .._core.grad_mode import enable_grad
from .._tensor.fallback import on_host
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ..zspace import Hypergrad as Tape
from .optimizer import Closure, Entry, Group, Optimizer, Params, State

__all__ = ["Hypergrad"]

# The parts of each algorithm's state, in the order of ST_HYPERGRAD_... in hypergrad.h.
_PARTS = {"plain": ("residual",), "momentum": ("residual", "exp_avg"), "adam": ("residual", "exp_avg", "row_moments")}
_FIXED = ("curvature", "optimiser", "momentum", "memory")  # the options that a tape is created with


def _shape(name: str, param: Tensor) -> tuple[int, ...]:
    return len(param), 3 if name == "row_moments" else param.shape[1]


def _check_points(param: Tensor) -> None:
    if param.ndim != 2 or param.dtype not in (float32, float64):  # rounding to 16 bits would move points out of the ball
        raise ValueError(f"params: one has shape {param.shape} and {param.dtype}; points are rows x cols in float32 or float64")


def _open(param: Tensor, group: Group, entry: Entry) -> Tape:
    """Return a tape for `param`, with the options of `group` and the state in `entry`, which may be empty."""
    _check_points(param)
    tape = Tape(len(param), param.shape[1], lr=float(group["lr"]), **{name: group[name] for name in _FIXED})
    for part, name in enumerate(_PARTS[group["optimiser"]]):
        if name in entry:
            values = entry[name].to("cpu", float32).contiguous()
            _engine.hypergrad_state(tape._held, part, values.numel(), values.numpy(), True)
    return tape


def _read(tape: Tape, param: Tensor, optimiser: str) -> Entry:
    arrays = {name: numpy.empty(_shape(name, param), "float32") for name in _PARTS[optimiser]}
    for part, array in enumerate(arrays.values()):
        _engine.hypergrad_state(tape._held, part, array.size, array, False)
    return {name: _wrap(array) for name, array in arrays.items()}


class Hypergrad(Optimizer):
    """A Riemannian optimizer for points of the Poincare ball (Amega Hypergrad).

    Each parameter is a float32 or float64 matrix with one point per row. Steps are computed in float32, on the CPU. Rows whose gradient is
    zero do not move. The options are those of ``zspace.Hypergrad``: `curvature` is negative, and `optimiser` is "plain", "momentum" or
    "adam". The C library keeps the state, so ``state`` is empty: use ``state_dict`` and ``load_state_dict``.
    """

    def __init__(self, params: Params, lr: float = 0.01, curvature: float = -1.0, optimiser: str = "plain", momentum: float = 0.9,
                 memory: float = 0.999) -> None:
        self._tapes: State = collections.defaultdict(dict)  # for each parameter, its tape and the options that this was created with
        given: typing.Any = params if isinstance(params, Tensor) else list(params) or [{"params": []}]  # it may have no parameters
        super().__init__(given, lr=lr, curvature=curvature, optimiser=optimiser, momentum=momentum, memory=memory)

    def _st_own_state(self) -> State:
        return self._tapes

    def _st_check_group(self, group: Group) -> None:
        super()._st_check_group(group)
        for param in group["params"]:
            self._st_tape(param, group)

    def _st_tape(self, param: Tensor, group: Group) -> Tape:
        """Return the tape of a parameter. If the options have changed, the state moves to a new one."""
        options, known = {name: {**self.defaults, **group}[name] for name in _FIXED}, self._tapes.get(param)
        if known is None or known["options"] != options:
            entry = {} if known is None else _read(known["tape"], param, known["options"]["optimiser"])
            known = self._tapes[param] = {"tape": _open(param, {**group, **options}, entry), "options": options}
        return typing.cast(Tape, known["tape"])

    def step(self, closure: Closure = None) -> typing.Any:
        """Move every point that has a nonzero gradient along a geodesic. `closure`, if given, is called first, and its result returned."""
        loss = None if closure is None else enable_grad()(closure)()
        self._follow()
        pairs = [(param, group) for group in self.param_groups for param in group["params"]]
        for param, _ in pairs:
            _check_points(param)
        for param, group in pairs:
            if (gradient := param.grad) is None:
                continue
            tape, numbers = self._st_tape(param, group), on_host("Hypergrad", gradient).float().numpy()
            rows = numbers.any(1).nonzero()[0]
            tape.set_lr(float(group["lr"]))
            tape.reset()
            tape.accumulate_rows(rows, numbers[rows])
            if param.dtype is float32 and param.is_cpu and param.is_contiguous():
                tape.apply(param)
            else:
                param._write(rows, tape.apply(on_host("Hypergrad", param.data).float().contiguous()).numpy()[rows])
        return loss

    def _st_copy_state(self) -> State:
        return {param: _read(known["tape"], param, known["options"]["optimiser"]) for param, known in self._tapes.items()}

    def _st_loaded_group(self, group: Group, loaded: Group) -> Group:
        if loaded.get("optimiser") not in _PARTS:
            raise ValueError("state_dict: lacks the options of Hypergrad; load it into the optimizer that saved it")
        return super()._st_loaded_group(group, loaded)

    def _st_loaded_entry(self, entry: Entry, param: Tensor, group: Group) -> Entry:
        entry = super()._st_loaded_entry(entry, param, group)
        expected = {name: _shape(name, param) for name in _PARTS[group["optimiser"]]}
        if (found := {name: getattr(value, "shape", None) for name, value in entry.items()}) != expected:
            raise ValueError(f"state_dict: has the shapes {found} for a parameter; expected {expected}")
        return entry

    def __getstate__(self) -> dict[str, typing.Any]:
        return {**super().__getstate__(), "_tapes": None, "state": self._st_copy_state()}

    def __setstate__(self, state: dict[str, typing.Any]) -> None:
        tapes = {param: {"tape": _open(param, group, state["state"].get(param, {})), "options": {name: group[name] for name in _FIXED}}
                 for group in state["param_groups"] for param in group["params"]}
        super().__setstate__({**state, "state": collections.defaultdict(dict), "_tapes": tapes})
