# SPDX-License-Identifier: AGPL-3.0-or-later
"""For tests of real deadlines, which need the machine to respond in time."""

import contextlib
import functools
from collections.abc import Callable


class MissedDeadline(AssertionError):
    """The machine was too slow for the test's time limits."""


def require_in_time(condition: object) -> None:
    """Assert something that holds unless a deadline was missed."""
    if not condition:
        raise MissedDeadline


def with_growing_patience(test: Callable[..., None]) -> Callable[..., None]:
    """Repeat a test that fails `require_in_time` with a larger argument `patience`, by which it multiplies its time limits.

    That must default to 1. Any other failure counts at once, since it may be a race.
    """

    @functools.wraps(test)
    def repeated(**fixtures: object) -> None:
        for patience in (1, 4, 16):
            with contextlib.suppress(MissedDeadline):
                return test(**fixtures, patience=patience)
        return test(**fixtures, patience=64)

    return repeated
