# SPDX-License-Identifier: AGPL-3.0-or-later
"""Uniform and normal random numbers. They are always those of NumPy's generator, but random_numbers.c computes long runs of them."""
from __future__ import annotations

import dataclasses
import functools
import math
import typing

from .. import _engine
from .._core.dtypes import numpy

MIN_NATIVE = 1 << 11  # numbers for which it pays to convert the generator's state
_CHECKED = 1 << 15  # numbers that are compared with NumPy's; about 500 lie in a wedge of the ziggurat, and 8 in its tail


def _measure_layers() -> typing.Any:
    """Return the ziggurat of random_numbers.c. Its widths must be NumPy's to the last bit, so NumPy's generator is made to reveal them.

    From the state 0, PCG64 next outputs its increment. The word ``1 << 9 | layer`` selects position 1 of a layer, which is its unit.
    """
    rng, units = numpy.random.default_rng(0), numpy.empty(256)
    for layer in range(256):
        rng.bit_generator.state = {"bit_generator": "PCG64", "state": {"state": 0, "inc": 1 << 9 | layer}, "has_uint32": 0, "uinteger": 0}
        units[layer] = rng.standard_normal()
    heights, inner = numpy.exp(-0.5 * (units * 2.0**52)**2), numpy.roll(units, 1) / units * 2.0**52
    heights[0], inner[1] = 1, 0
    return numpy.concatenate([units, -units, heights, inner.astype("int64").view("float64")])


@functools.lru_cache(maxsize=None)
def _layers() -> typing.Any:
    """Return the ziggurat, or None if the native streams differ from those of the installed NumPy."""
    with numpy.errstate(all="ignore"):
        layers = _measure_layers()
    if not ((layers[:256] > 0) & (layers[:256] < 2.0**-49)).all():
        return None
    for is_normal in (False, True):
        ours, theirs = (Stream(numpy.random.default_rng(0), is_normal, 0.1, 0.3) for _ in range(2))
        found = numpy.empty(_CHECKED)
        ours._fill_natively(found, layers)
        if not numpy.array_equal(found, theirs._from_numpy(_CHECKED)):
            return None
    return layers


@dataclasses.dataclass
class Stream:
    """The numbers ``min(offset + scale * x, limit)`` in float64, where `rng` draws x: standard normal, or uniform in [0, 1)."""

    rng: typing.Any
    is_normal: bool
    offset: float = 0
    scale: float = 1
    limit: float = math.inf

    def __call__(self, count: int) -> typing.Any:
        """Return the next `count` numbers."""
        if count >= MIN_NATIVE and self.fill(numbers := numpy.empty(count)):
            return numbers
        return self._from_numpy(count)

    def fill(self, array: typing.Any) -> bool:
        """Fill a float32 or float64 array natively, and return True. Return False, and draw nothing, if that is not possible."""
        if not array.flags.carray or _layers() is None:
            return False
        self._fill_natively(array, _layers())
        return True

    def _from_numpy(self, count: int) -> typing.Any:
        numbers = self.rng.standard_normal(count) if self.is_normal else self.rng.random(count)
        numbers = numbers if (self.offset, self.scale) == (0, 1) else self.offset + self.scale * numbers
        return numbers if self.limit == math.inf else numpy.minimum(numbers, self.limit)

    def _fill_natively(self, array: typing.Any, layers: typing.Any) -> None:
        generator = self.rng.bit_generator
        with generator.lock:
            state = generator.state
            words = numpy.array([state["state"][name] >> shift & 2**64 - 1 for name in ("state", "inc") for shift in (0, 64)], "uint64")
            _engine.draw(array, array.size, array.itemsize == 8, words, layers if self.is_normal else None, self.offset, self.scale,
                         self.limit)
            state["state"]["state"] = int(words[1]) << 64 | int(words[0])
            generator.state = state
