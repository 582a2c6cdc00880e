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


class _ReflectionPadNd(_PadNd):
    _mode = "reflect"


class ReflectionPad1d(_ReflectionPadNd):
    """Pad the last axis with the mirror image, which does not repeat the edge."""

    _dims = 1


class ReflectionPad2d(_ReflectionPadNd):
    """Pad the last two axes with the mirror image, which does not repeat the edge."""

    _dims = 2


class ReflectionPad3d(_ReflectionPadNd):
    """Pad the last three axes with the mirror image, which does not repeat the edge."""

    _dims = 3


class _ReplicationPadNd(_PadNd):
    _mode = "replicate"


class ReplicationPad1d(_ReplicationPadNd):
    """Pad the last axis with copies of the edge."""

    _dims = 1


class ReplicationPad2d(_ReplicationPadNd):
    """Pad the last two axes with copies of the edge."""

    _dims = 2


class ReplicationPad3d(_ReplicationPadNd):
    """Pad the last three axes with copies of the edge."""

    _dims = 3


class _CircularPadNd(_PadNd):
    _mode = "circular"


class CircularPad1d(_CircularPadNd):
    """Pad the last axis with the elements of the opposite end."""

    _dims = 1


class CircularPad2d(_CircularPadNd):
    """Pad the last two axes with the elements of the opposite end."""

    _dims = 2


class CircularPad3d(_CircularPadNd):
    """Pad the last three axes with the elements of the opposite end."""

    _dims = 3
