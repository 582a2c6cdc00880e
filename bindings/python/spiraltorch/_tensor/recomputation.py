# SPDX-License-Identifier: AGPL-3.0-or-later
"""What hooks and modules tell ``utils.checkpoint``, so that it can warn where running a function twice gives wrong gradients."""
from __future__ import annotations

import contextlib
import threading
import typing

from .._core.errors import warn_caller
from .._core.exports import set_module
from .._core.untracked import GradientWarning

if typing.TYPE_CHECKING:
    from .hooks import Hooks
    from .tensor import Tensor

mode_changes = 0  # how often ``Module.train`` has set the mode of any module


class CheckpointWarning(GradientWarning):
    """A gradient is missing, incomplete or wrong, because ``checkpoint`` computes it from a second call of the function."""


class Run:
    """What happened during one call of a checkpointed function."""

    def __init__(self) -> None:
        self.hooked: list[tuple[Tensor, Hooks]] = []  # one entry for each register_hook or retain_grad on an intermediate result
        self.is_repeatable = True


class _Thread(threading.local):
    runs: tuple[Run, ...] = ()  # checkpoints can be nested


_thread = _Thread()


@contextlib.contextmanager
def observe_run() -> typing.Iterator[Run]:
    """Collect what this thread reports inside the block."""
    outer, run = _thread.runs, Run()
    _thread.runs = (*outer, run)
    try:
        yield run
    finally:
        _thread.runs = outer


def note_hook(x: Tensor, hooks: Hooks) -> None:
    """Report that the program asks for the gradient of `x`."""
    for run in () if x.is_leaf else _thread.runs:
        run.hooked.append((x, hooks))


def note_iteration() -> None:
    """Report that a module refines an estimate in each call, so that a second call is meant to give slightly different results."""
    for run in _thread.runs:
        run.is_repeatable = False


def note_mode_change() -> None:
    """Report that a module may have switched between training and evaluation."""
    global mode_changes
    mode_changes += 1


def is_inner_tensor(x: Tensor) -> bool:
    """Return whether gradients bypass `x`. A lazy module creates its parameters in a first call, but later calls do reach them."""
    return x._is_checkpointed and not x._is_parameter


def warn_of_inner_tensor(method: str) -> None:
    """Warn that a tensor of a checkpoint's first call does not get the gradient that `method` asks for."""
    warn_caller(f"{method}: the tensor was computed inside checkpoint, so it gets no gradient through the checkpoint's result; "
                "use that result instead, or run this part of the model without checkpoint", CheckpointWarning)


set_module("spiraltorch.utils.checkpoint", CheckpointWarning)
