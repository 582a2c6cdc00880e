# SPDX-License-Identifier: AGPL-3.0-or-later
"""How a substitute for another library's function leaves a call to the original, and says why."""
from __future__ import annotations

import re
import threading

from .. import _engine

TOO_SMALL = "the input is too small to gain"


class Declined(Exception):
    """The original has to answer this call. The message is the reason for the report, so it must not vary with the data."""


# After these, the original takes the call, and raises its own error if the arguments are invalid. So a substitute changes its input
# only after its last large allocation. It may leave a separate output half written, since the original fills all of that.
DECLINING_ERRORS = (Declined, TypeError, ValueError, IndexError, ArithmeticError, MemoryError, _engine.Error)


class _Bypass(threading.local):
    """Inside `with bypass:`, this thread's calls go straight to the originals, and are not counted."""

    depth = 0

    def __enter__(self) -> None:
        self.depth += 1

    def __exit__(self, *exception: object) -> None:
        self.depth -= 1


bypass = _Bypass()


def require(condition: object, reason: str) -> None:
    """Decline the call unless the condition holds."""
    if not condition:
        raise Declined(reason)


def reason_of(error: BaseException) -> str:
    """Return the reason for one of DECLINING_ERRORS. The engine's messages start with the name of an argument."""
    message = str(error)
    if isinstance(error, Declined):
        return message
    if isinstance(error, MemoryError):
        return "there was not enough memory"
    if isinstance(error, ArithmeticError):
        return "the arithmetic overflows, or has infinities"
    if isinstance(error, _engine.Error) and error.status == "ST_E_NAN":
        return "the input has NaN"
    named = re.search(r"^(?!x:)(\w+): |unexpected keyword argument '(\w+)'", message)
    return f"this {named[1] or named[2]}= is not supported" if named else "these arguments are not supported"
