# SPDX-License-Identifier: AGPL-3.0-or-later
"""What modules and nested checkpoints tell ``utils.checkpoint`` about a call of its function."""
from __future__ import annotations

import contextlib
import threading
import typing

if typing.TYPE_CHECKING:
    from .._engine import Value

mode_changes = 0  # how often ``Module.train`` has set the mode of any module


class Run:
    """What happened during one call of a checkpointed function."""

    def __init__(self) -> None:
        self.nested: dict[int, tuple[Value, int]] = {}  # the arguments of note_nested, by the key of the node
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


def note_nested(node: Value, source_count: int) -> None:
    """Report a checkpoint that has survivors or hooks. A second call could not restore those, so an outer checkpoint keeps its node."""
    for run in _thread.runs[-1:]:
        run.nested[node._key] = node, source_count


def note_iteration() -> None:
    """Report that a module refines an estimate in each call, so that a second call is meant to give slightly different results."""
    for run in _thread.runs:
        run.is_repeatable = False


def note_mode_change() -> None:
    """Report that a module may have switched between training and evaluation."""
    global mode_changes
    mode_changes += 1
