# SPDX-License-Identifier: AGPL-3.0-or-later
"""How far a floating-point result may be from PyTorch's.

As in ``torch.testing.assert_close``, each element must satisfy ``|ours - theirs| <= atol + rtol * |theirs|``, with the defaults of its
dtype or the override in PyTorch's database. An error is measured in multiples of that bound, so 1 is the largest that passes.
tolerance_exceptions.py lists the results that exceed it. They may reach MARGIN times their listed error.
"""
import collections
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy
from tolerance_exceptions import EXCEPTIONS, GPU_EXCEPTIONS

# rtol and atol of torch.testing. A test compares them with those of the installed PyTorch.
DEFAULTS = {"float16": (1e-3, 1e-5), "bfloat16": (1.6e-2, 1e-5), "float32": (1.3e-6, 1e-5), "float64": (1e-7, 1e-7),
            "complex64": (1.3e-6, 1e-5), "complex128": (1e-7, 1e-7)}
MARGIN = 2  # rounding errors depend on the instruction set, in both libraries
# Some of PyTorch's overrides are very loose. These limits always hold: rtol, and atol per largest expected magnitude (at least 1).
LIMITS = {**dict.fromkeys(DEFAULTS, (1e-3, 1e-4)), "float16": (1e-2, 1e-2), "bfloat16": (5e-2, 5e-2)}


class Tolerances:
    """The tolerances of one operator, module or optimizer. `overrides` has the rows of record_tolerances.py."""

    def __init__(self, label: str, overrides: Iterable[Sequence[Any]] = (), device: str = "cpu",
                 limits: Mapping[str, tuple[float, float]] = LIMITS) -> None:
        self.bounds, self.limits = dict(DEFAULTS), limits
        for other, device_type, dtype, rtol, atol in overrides:
            if other == label and device_type in (None, "cpu", device) and dtype in self.bounds:
                self.bounds[dtype] = max(rtol, self.bounds[dtype][0]), max(atol, self.bounds[dtype][1])
        self.allowed = dict.fromkeys(DEFAULTS, 1.0)
        for errors in (*EXCEPTIONS.values(), *(GPU_EXCEPTIONS.values() if device != "cpu" else ())):
            for dtype, error in errors.get(label, {}).items():
                self.allowed[dtype] = max(self.allowed[dtype], MARGIN * error)
        self.largest: dict[str, float] = collections.defaultdict(float)  # the largest error so far, by dtype

    def are_close(self, ours: numpy.ndarray, theirs: numpy.ndarray, dtype: str) -> numpy.ndarray:
        """Return which elements are close enough. Infinities and NaN must be the same."""
        ours, theirs = (numpy.asarray(each, "complex128" if theirs.dtype.kind == "c" else "float64") for each in (ours, theirs))
        is_finite = numpy.isfinite(ours) & numpy.isfinite(theirs)
        is_close = numpy.array((ours == theirs) | (numpy.isnan(ours) & numpy.isnan(theirs)))
        distance, magnitude = abs(ours[is_finite] - theirs[is_finite]), abs(theirs[is_finite])
        (rtol, atol), (max_rtol, max_atol) = self.bounds[dtype], self.limits[dtype]
        errors = distance / (atol + rtol * magnitude)
        self.largest[dtype] = max(self.largest[dtype], float(errors.max(initial=0)))
        is_close[is_finite] = (errors <= self.allowed[dtype]) & (distance <= max_atol * magnitude.max(initial=1) + max_rtol * magnitude)
        return is_close

    def notes(self) -> list[str]:
        """Describe the largest error of each dtype, if it is more than allowed."""
        return [f"largest error in {dtype}: {error:.2g} times PyTorch's tolerance; {self.allowed[dtype]:g} is allowed"
                for dtype, error in self.largest.items() if error > self.allowed[dtype]]
