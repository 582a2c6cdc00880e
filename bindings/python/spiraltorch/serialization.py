# SPDX-License-Identifier: AGPL-3.0-or-later
"""``save``, ``load``, and the list of further classes and functions that ``load`` may call. Compatible with ``torch.serialization``."""
from __future__ import annotations

import contextlib
import typing

from ._io.restricted_pickle import SAFE_GLOBALS
from ._io.serialization import load, save

__all__ = ["add_safe_globals", "clear_safe_globals", "get_safe_globals", "load", "safe_globals", "save"]


def add_safe_globals(safe_globals: typing.Iterable[typing.Any]) -> None:
    """Allow every later ``load`` to call these classes and functions, and to set the state of instances of the classes.

    A file chooses the arguments, so list only what is harmless with any. An item may also be a pair of an object and its name in files,
    such as "argparse.Namespace".
    """
    pairs = [item if isinstance(item, tuple) else (item, f"{item.__module__}.{item.__qualname__}") for item in safe_globals]
    SAFE_GLOBALS.update({name: value for value, name in pairs})


def get_safe_globals() -> typing.List[typing.Any]:
    """Return the classes and functions that have been allowed."""
    return list(SAFE_GLOBALS.values())


def clear_safe_globals() -> None:
    """Undo all calls of ``add_safe_globals``."""
    SAFE_GLOBALS.clear()


@contextlib.contextmanager
def safe_globals(safe_globals: typing.Iterable[typing.Any]) -> typing.Iterator[None]:
    """Like ``add_safe_globals``, for the duration of a block. It applies to all threads."""
    before = set(SAFE_GLOBALS)
    add_safe_globals(safe_globals)
    added = SAFE_GLOBALS.keys() - before
    try:
        yield
    finally:
        for name in added:
            SAFE_GLOBALS.pop(name, None)
