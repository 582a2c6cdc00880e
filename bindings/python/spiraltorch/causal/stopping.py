# SPDX-License-Identifier: AGPL-3.0-or-later
"""Raises LeftBehind in another thread, at a point where it cannot leak a lock or interrupt cleanup code."""
from __future__ import annotations

import contextlib
import dis
import functools
import sys
import threading
import time
import types

from .. import _engine

__all__ = ["LeftBehind"]


class LeftBehind(BaseException):
    """Raised in a synchronous stage that has been abandoned. ``except Exception`` does not catch it."""


def _look_at(code: types.CodeType, at: int) -> bool:
    """Return whether it is safe to raise at this bytecode offset.

    A function with `try` or `with` acquires and releases resources outside their bodies. It is safe only inside a body, or at the back edge
    of a loop.
    """
    instructions = dis.Bytecode(code)
    bodies = getattr(instructions, "exception_entries", ())
    return (not bodies or any(body.start <= at < body.end for body in bodies)
            or any(each.offset == at and "BACKWARD" in each.opname for each in instructions))


_is_ready_for_it = functools.lru_cache(maxsize=256)(_look_at)


def _is_safe(frame: types.FrameType | None, caller: types.CodeType) -> bool:
    """Return whether every frame of the stage is safe. Standard library frames never are: they may hold logging, queue or import locks."""
    while frame is not None and frame.f_code is not caller:
        is_standard = str(frame.f_globals.get("__name__")).partition(".")[0] in sys.stdlib_module_names
        if is_standard or not _is_ready_for_it(frame.f_code, frame.f_lasti):
            return False
        frame = frame.f_back
    return frame is not None


def _try(running: set[int], caller: types.CodeType) -> bool:
    """Try to stop the stage. Returns False if it is not at a safe point yet."""
    for thread in tuple(running):
        frame = _engine.call_without_gc(sys._current_frames).get(thread)
        at = frame.f_lasti if frame is not None else -1
        if frame is None or not _is_safe(frame, caller) or frame.f_lasti != at:  # no thread gets a turn between the last look and the call
            return False
        _engine.stop_call(running, LeftBehind)
    return True


def _keep_trying(running: set[int], caller: types.CodeType) -> None:
    pause = 0.001
    while not _try(running, caller):
        time.sleep(pause)
        pause = min(1.1 * pause, 0.05)


def stop(running: set[int], caller: types.CodeType) -> None:
    """Stop a stage without waiting. `running` contains the ID of the thread executing it. `caller` is the code object that called it."""
    if not _try(running, caller):
        with contextlib.suppress(RuntimeError):  # no thread can be had: the stage goes on to its end
            threading.Thread(target=_keep_trying, args=(running, caller), name="spiraltorch.causal stop", daemon=True).start()
