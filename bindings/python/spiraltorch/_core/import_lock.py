# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes threads take turns at the imports behind attributes such as ``spiraltorch.nn``.

Python locks each module separately. If two threads import modules that need each other, one of them gets a partly initialized module.
"""
from __future__ import annotations

import _thread
import os
import sys

TYPE_CHECKING = False  # importing typing takes milliseconds
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

_lock = _thread.RLock()  # the same as threading's, which is slow to import


def _is_importing() -> bool:
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame.f_code.co_name != "_find_and_load":
        frame = frame.f_back
    return frame is not None


def load_attribute(load: Callable[[str], object], name: str) -> object:
    """Return load(name). A thread that is within an import does not wait, because the lock's owner may be waiting for that module."""
    if _is_importing():
        return load(name)
    with _lock:
        return load(name)


def _replace_lock() -> None:
    global _lock
    _lock = type(_lock)()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_replace_lock)
