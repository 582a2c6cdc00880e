# SPDX-License-Identifier: AGPL-3.0-or-later
"""Warns when an index rounds numbers to float32 so coarsely that it may find wrong neighbors."""
from __future__ import annotations

from .. import _engine
from .._core.errors import warn_caller
from .._core.exports import set_module

# float32 moves only numbers above 32,768 by this much. Embeddings stay far below that, but coordinates, dates and counts do not.
_TOLERANCE = 0.001
_ADVICE = {"vectors": "create the index from a float64 array, such as numpy.array(vectors, 'float64')",
           "queries": "pass a float64 array, such as numpy.array(queries, 'float64')"}


class PrecisionWarning(UserWarning):
    """Rounding to float32 may have spoiled a result. Pass float64 arrays, which are not rounded.

    An Index warns if it rounds a number by more than 0.001, and zspace.conjugate_gradient if rounding adds over 1e-5 to its residual.
    """


def is_float32_too_coarse(vectors: object) -> bool:
    """Return whether float32 would move a number of an array by more than the tolerance, or make it infinite."""
    return _engine.is_moved_by_float32(vectors, _TOLERANCE, True)


def warn_of_rounding(vectors: object, name: str) -> None:
    """Warn if float32 is too coarse for an array of "vectors" or "queries"."""
    # The text names no number, so that Python shows it only once for a loop that adds vectors one by one.
    if _engine.is_moved_by_float32(vectors, _TOLERANCE, False):  # an index rejects numbers that overflow
        warn_caller(f"{name}: the index rounds them to float32, which moves a number by more than {_TOLERANCE}, so it may find wrong "
                    f"neighbors; {_ADVICE[name]}; from integers beyond 2**53, first subtract a common offset", PrecisionWarning)


set_module("spiraltorch", PrecisionWarning)
