# SPDX-License-Identifier: AGPL-3.0-or-later
"""Padding layers. `padding` is one amount for all sides, or the amounts of ``functional.pad``, which start with the last axis."""
from __future__ import annotations


from .._tensor.tensor import Tensor
from . import functional as F
from ._operators.arguments import Sizes
from ._options import WithOptions
from ._sizes import _ntuple

__all__ = [
    "CircularPad1d", "CircularPad2d", "CircularPad3d", "ConstantPad1d", "ConstantPad2d", "ConstantPad3d", "ReflectionPad1d",
    "ReflectionPad2d", "ReflectionPad3d", "ReplicationPad1d", "ReplicationPad2d", "ReplicationPad3d", "ZeroPad1d", "ZeroPad2d", "ZeroPad3d",
]


class _PadNd(WithOptions):
    _mode: str
    _dims: int
    value: float | None = None

    def __init__(self, padding: Sizes) -> None:
        super().__init__()
        self.padding = _ntuple(2 * self._dims)(padding)

    def forward(self, x: Tensor) -> Tensor:
        return F.pad(x, self.padding, self._mode, self.value)


class _ConstantPadNd(_PadNd):
    _mode = "constant"

    def __init__(self, padding: Sizes, value: float) -> None:
        super().__init__(padding)
        self.value = value


class ConstantPad1d(_ConstantPadNd):
    """Pad the last axis with `value`."""

    _dims = 1


class ConstantPad2d(_ConstantPadNd):
    """Pad the last two axes with `value`."""

    _dims = 2


class ConstantPad3d(_ConstantPadNd):
    """Pad the last three axes with `value`."""

    _dims = 3


class ZeroPad1d(ConstantPad1d):
    """Pad the last axis with zeros."""

    def __init__(self, padding: Sizes) -> None:
        super().__init__(padding, 0.0)


class ZeroPad2d(ConstantPad2d):
    """Pad the last two axes with zeros."""

    def __init__(self, padding: Sizes) -> None:
        super().__init__(padding, 0.0)


class ZeroPad3d(ConstantPad3d):
    """Pad the last three axes with zeros."""

    def __init__(self, padding: Sizes) -> None:
        super().__init__(padding, 0.0)


class ReflectionPad1d(_PadNd):
    """Pad the last axis with the mirror image, which does not repeat the edge."""

    _mode, _dims = "reflect", 1


class ReflectionPad2d(_PadNd):
    """Pad the last two axes with the mirror image, which does not repeat the edge."""

    _mode, _dims = "reflect", 2


class ReflectionPad3d(_PadNd):
    """Pad the last three axes with the mirror image, which does not repeat the edge."""

    _mode, _dims = "reflect", 3


class ReplicationPad1d(_PadNd):
    """Pad the last axis with copies of the edge."""

    _mode, _dims = "replicate", 1


class ReplicationPad2d(_PadNd):
    """Pad the last two axes with copies of the edge."""

    _mode, _dims = "replicate", 2


class ReplicationPad3d(_PadNd):
    """Pad the last three axes with copies of the edge."""

    _mode, _dims = "replicate", 3


class CircularPad1d(_PadNd):
    """Pad the last axis with the elements of the opposite end."""

    _mode, _dims = "circular", 1


class CircularPad2d(_PadNd):
    """Pad the last two axes with the elements of the opposite end."""

    _mode, _dims = "circular", 2


class CircularPad3d(_PadNd):
    """Pad the last three axes with the elements of the opposite end."""

    _mode, _dims = "circular", 3
