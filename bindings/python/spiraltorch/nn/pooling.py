# SPDX-License-Identifier: AGPL-3.0-or-later
"""Pooling layers. A size argument is one integer, or one for each spatial axis."""
from __future__ import annotations

import typing

from .._tensor.tensor import Tensor
from . import functional as F
from ._operators.arguments import OptionalTensor, Sizes
from ._options import WithOptions
from ._sizes import _single
from ._registry import former_names
from .module import Module

__all__ = [
    "AdaptiveAvgPool1d", "AdaptiveAvgPool2d", "AdaptiveAvgPool3d", "AdaptiveMaxPool1d", "AdaptiveMaxPool2d", "AdaptiveMaxPool3d",
    "AvgPool1d", "AvgPool2d", "AvgPool3d", "FractionalMaxPool2d", "FractionalMaxPool3d", "LPPool1d", "LPPool2d", "LPPool3d", "MaxPool1d",
    "MaxPool2d", "MaxPool3d", "MaxUnpool1d", "MaxUnpool2d", "MaxUnpool3d",
]


class _MaxPoolNd(Module):
    padding: Sizes = 0
    dilation: Sizes = 1
    ceil_mode = return_indices = False

    def __init__(self, kernel_size: Sizes, stride: Sizes | None = None, padding: Sizes = 0, dilation: Sizes = 1,
                 return_indices: bool = False, ceil_mode: bool = False) -> None:
        super().__init__()
        stride = kernel_size if stride is None else stride
        self.kernel_size, self.stride, self.padding, self.dilation, self.ceil_mode = kernel_size, stride, padding, dilation, ceil_mode
        self.return_indices = return_indices

    def extra_repr(self) -> str:
        return (f"kernel_size={self.kernel_size}, stride={self.stride or self.kernel_size}, padding={self.padding}, "
                f"dilation={self.dilation}, ceil_mode={self.ceil_mode}")


class MaxPool1d(_MaxPoolNd):
    """Max-pool the last axis. See ``functional.max_pool1d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.max_pool1d(x, self.kernel_size, self.stride, self.padding, self.dilation, ceil_mode=self.ceil_mode,
                            return_indices=self.return_indices)


@former_names(size="kernel_size")
class MaxPool2d(_MaxPoolNd):
    """Max-pool the last two axes. See ``functional.max_pool2d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.max_pool2d(x, self.kernel_size, self.stride, self.padding, self.dilation, ceil_mode=self.ceil_mode,
                            return_indices=self.return_indices)


class MaxPool3d(_MaxPoolNd):
    """Max-pool the last three axes. See ``functional.max_pool3d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.max_pool3d(x, self.kernel_size, self.stride, self.padding, self.dilation, ceil_mode=self.ceil_mode,
                            return_indices=self.return_indices)


class _MaxUnpoolNd(WithOptions):
    def __init__(self, kernel_size: Sizes, stride: Sizes | None = None, padding: Sizes = 0) -> None:
        super().__init__()
        stride = kernel_size if stride is None else stride
        self.kernel_size, self.stride, self.padding = kernel_size, stride, padding


class MaxUnpool1d(_MaxUnpoolNd):
    """Put the maxima of ``MaxPool1d`` back at their indices. See ``functional.max_unpool1d``."""

    def forward(self, x: Tensor, indices: Tensor, output_size: typing.Sequence[int] | None = None) -> Tensor:
        return F.max_unpool1d(x, indices, self.kernel_size, self.stride, self.padding, output_size)


class MaxUnpool2d(_MaxUnpoolNd):
    """Put the maxima of ``MaxPool2d`` back at their indices. See ``functional.max_unpool2d``."""

    def forward(self, x: Tensor, indices: Tensor, output_size: typing.Sequence[int] | None = None) -> Tensor:
        return F.max_unpool2d(x, indices, self.kernel_size, self.stride, self.padding, output_size)


class MaxUnpool3d(_MaxUnpoolNd):
    """Put the maxima of ``MaxPool3d`` back at their indices. See ``functional.max_unpool3d``."""

    def forward(self, x: Tensor, indices: Tensor, output_size: typing.Sequence[int] | None = None) -> Tensor:
        return F.max_unpool3d(x, indices, self.kernel_size, self.stride, self.padding, output_size)


class _AvgPoolNd(WithOptions):
    def __init__(self, kernel_size: Sizes, stride: Sizes | None = None, padding: Sizes = 0, ceil_mode: bool = False,
                 count_include_pad: bool = True, divisor_override: int | None = None) -> None:
        super().__init__()
        stride = kernel_size if stride is None else stride
        self.kernel_size, self.stride, self.padding = kernel_size, stride, padding
        self.ceil_mode, self.count_include_pad, self.divisor_override = ceil_mode, count_include_pad, divisor_override


class AvgPool1d(_AvgPoolNd):
    """Average-pool the last axis. See ``functional.avg_pool1d``."""

    def __init__(self, kernel_size: Sizes, stride: Sizes | None = None, padding: Sizes = 0, ceil_mode: bool = False,
                 count_include_pad: bool = True) -> None:
        super().__init__(_single(kernel_size), None if stride is None else _single(stride), _single(padding), ceil_mode, count_include_pad)

    def forward(self, x: Tensor) -> Tensor:
        return F.avg_pool1d(x, self.kernel_size, self.stride, self.padding, self.ceil_mode, self.count_include_pad)


class AvgPool2d(_AvgPoolNd):
    """Average-pool the last two axes. See ``functional.avg_pool2d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.avg_pool2d(x, self.kernel_size, self.stride, self.padding, self.ceil_mode, self.count_include_pad, self.divisor_override)


class AvgPool3d(_AvgPoolNd):
    """Average-pool the last three axes. See ``functional.avg_pool3d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.avg_pool3d(x, self.kernel_size, self.stride, self.padding, self.ceil_mode, self.count_include_pad, self.divisor_override)


class _LPPoolNd(WithOptions):
    def __init__(self, norm_type: float, kernel_size: Sizes, stride: Sizes | None = None, ceil_mode: bool = False) -> None:
        super().__init__()
        self.norm_type, self.kernel_size, self.stride, self.ceil_mode = norm_type, kernel_size, stride, ceil_mode


class LPPool1d(_LPPoolNd):
    """Power-average-pool the last axis. See ``functional.lp_pool1d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.lp_pool1d(x, self.norm_type, self.kernel_size, self.stride, self.ceil_mode)


class LPPool2d(_LPPoolNd):
    """Power-average-pool the last two axes. See ``functional.lp_pool2d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.lp_pool2d(x, self.norm_type, self.kernel_size, self.stride, self.ceil_mode)


class LPPool3d(_LPPoolNd):
    """Power-average-pool the last three axes. See ``functional.lp_pool3d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.lp_pool3d(x, self.norm_type, self.kernel_size, self.stride, self.ceil_mode)


class _AdaptiveAvgPoolNd(WithOptions):
    def __init__(self, output_size: int | typing.Sequence[int | None] | None) -> None:
        super().__init__()
        self.output_size = output_size


class AdaptiveAvgPool1d(_AdaptiveAvgPoolNd):
    """Average-pool the last axis to `output_size`. See ``functional.adaptive_avg_pool1d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.adaptive_avg_pool1d(x, self.output_size)


class AdaptiveAvgPool2d(_AdaptiveAvgPoolNd):
    """Average-pool the last two axes to `output_size`. See ``functional.adaptive_avg_pool2d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.adaptive_avg_pool2d(x, self.output_size)


class AdaptiveAvgPool3d(_AdaptiveAvgPoolNd):
    """Average-pool the last three axes to `output_size`. See ``functional.adaptive_avg_pool3d``."""

    def forward(self, x: Tensor) -> Tensor:
        return F.adaptive_avg_pool3d(x, self.output_size)


class _AdaptiveMaxPoolNd(WithOptions):
    def __init__(self, output_size: int | typing.Sequence[int | None] | None, return_indices: bool = False) -> None:
        super().__init__()
        self.output_size, self.return_indices = output_size, return_indices


class AdaptiveMaxPool1d(_AdaptiveMaxPoolNd):
    """Max-pool the last axis to `output_size`. See ``functional.adaptive_max_pool1d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.adaptive_max_pool1d(x, self.output_size, self.return_indices)


class AdaptiveMaxPool2d(_AdaptiveMaxPoolNd):
    """Max-pool the last two axes to `output_size`. See ``functional.adaptive_max_pool2d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.adaptive_max_pool2d(x, self.output_size, self.return_indices)


class AdaptiveMaxPool3d(_AdaptiveMaxPoolNd):
    """Max-pool the last three axes to `output_size`. See ``functional.adaptive_max_pool3d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.adaptive_max_pool3d(x, self.output_size, self.return_indices)


class _FractionalMaxPoolNd(WithOptions):
    def __init__(self, kernel_size: Sizes, output_size: Sizes | None = None, output_ratio: float | typing.Sequence[float] | None = None,
                 return_indices: bool = False, _random_samples: OptionalTensor = None) -> None:
        super().__init__()
        if (output_size is None) == (output_ratio is None):
            raise ValueError("output_size, output_ratio: give exactly one of them")
        self.kernel_size, self.output_size, self.output_ratio, self.return_indices = kernel_size, output_size, output_ratio, return_indices
        self.register_buffer("_random_samples", _random_samples)


class FractionalMaxPool2d(_FractionalMaxPoolNd):
    """Max-pool the last two axes with randomly spaced windows. See ``functional.fractional_max_pool2d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.fractional_max_pool2d(x, self.kernel_size, self.output_size, self.output_ratio, self.return_indices, self._random_samples)


class FractionalMaxPool3d(_FractionalMaxPoolNd):
    """Max-pool the last three axes with randomly spaced windows. See ``functional.fractional_max_pool3d``."""

    def forward(self, x: Tensor) -> typing.Any:
        return F.fractional_max_pool3d(x, self.kernel_size, self.output_size, self.output_ratio, self.return_indices, self._random_samples)
