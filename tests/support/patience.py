# SPDX-License-Identifier: AGPL-3.0-or-later
"""For tests of real deadlines, which need the machine to respond in time."""

import contextlib
import functools
from collections.abc import Callable


def with_growing_patience(test: Callable[..., None]) -> Callable[..., None]:
    """Repeat a failing test with a larger argument `patience`, by which it multiplies its time limits. That must default to 1."""

    @functools.wraps(test)
    def repeated(**fixtures: object) -> None:
        for patience in (1, 4, 16):
            with contextlib.suppress(AssertionError):
                return test(**fixtures, patience=patience)
        return test(**fixtures, patience=64)

    return repeated
