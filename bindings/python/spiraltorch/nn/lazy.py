# SPDX-License-Identifier: AGPL-3.0-or-later
"""Lazy layers, which take the number of their input features from the first input, or from a loaded state."""
from __future__ import annotations

import typing

from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._core.grad_mode import no_grad
from .._tensor.tensor import Tensor
from ._operators.arguments import Sizes, check_axes
from ._state_dict import saved_tensors
from .conv import Conv1d, Conv2d, Conv3d, ConvTranspose1d, ConvTranspose2d, ConvTranspose3d, _ConvNd
from .linear import Linear
from .module import Module
from .normalization import BatchNorm1d, BatchNorm2d, BatchNorm3d, InstanceNorm1d, InstanceNorm2d, InstanceNorm3d, _NormBase
from .parameter import UninitializedBuffer, UninitializedParameter, is_lazy, unset_parameters

__all__ = ["LazyBatchNorm1d", "LazyBatchNorm2d", "LazyBatchNorm3d", "LazyConv1d", "LazyConv2d", "LazyConv3d", "LazyConvTranspose1d",
           "LazyConvTranspose2d", "LazyConvTranspose3d", "LazyInstanceNorm1d", "LazyInstanceNorm2d", "LazyInstanceNorm3d", "LazyLinear",
           "LazyModuleMixin"]


class LazyModuleMixin(Module):
    """The first base class of a lazy module, which holds uninitialized parameters and defines ``initialize_parameters``.

    That method receives the arguments of the first call, and must ``materialize`` them. The module then turns into an instance of
    ``cls_to_become``, unless that is None.
    """

    cls_to_become: type | None = None

    def __init__(self, *args: typing.Any, **kwargs: typing.Any) -> None:
        super().__init__(*args, **kwargs)
        self._initialize_hook = self.register_forward_pre_hook(_infer_parameters, with_kwargs=True)
        self._load_hook = self.register_load_state_dict_pre_hook(_take_shapes)

    def initialize_parameters(self, *args: typing.Any, **kwargs: typing.Any) -> None:
        """Give the uninitialized parameters and buffers their shapes and values. Each subclass defines this method."""
        raise NotImplementedError(f"{type(self).__name__} has no initialize_parameters")

    def has_uninitialized_params(self) -> bool:
        """Return whether one of this module's own parameters or buffers has no shape yet."""
        return any(map(is_lazy, (*self._parameters.values(), *self._buffers.values())))


def _infer_parameters(module: LazyModuleMixin, args: typing.Any, kwargs: typing.Any) -> None:
    with no_grad():
        module.initialize_parameters(*args, **kwargs)
    if module.has_uninitialized_params():
        raise RuntimeError(f"{type(module).__name__}.initialize_parameters has left a parameter or buffer uninitialized")
    for name in "_initialize_hook", "_load_hook":
        vars(module).pop(name).remove()
    if module.cls_to_become is not None:
        module.__class__ = module.cls_to_become


def _take_shapes(module: Module, state_dict: typing.Mapping[str, typing.Any], prefix: str, *_: typing.Any) -> None:
    for name, tensor in saved_tensors(module).items():
        source = state_dict.get(prefix + name)
        if is_lazy(tensor) and source is not None and not is_lazy(source):
            typing.cast(UninitializedParameter, tensor).materialize(tuple(source.shape))


class _LazyLayer(LazyModuleMixin):
    """A layer that is constructed for zero input features, and whose tensors are then replaced."""

    def __init__(self, *args: typing.Any, **kwargs: typing.Any) -> None:
        with unset_parameters():
            super().__init__(*args, **kwargs)
        for name, tensor in saved_tensors(self).items():
            if tensor.ndim:
                kind = UninitializedParameter if name in self._parameters else UninitializedBuffer
                setattr(self, name, kind(device=tensor.device, dtype=tensor.dtype))

    def _materialize(self, weight_shape: tuple[int, ...], features: int) -> None:
        """Initialize the tensors, unless a state was loaded. All but the weight are vectors of `features` elements."""
        if self.has_uninitialized_params():
            for name, tensor in saved_tensors(self).items():
                if is_lazy(tensor):
                    typing.cast(UninitializedParameter, tensor).materialize(weight_shape if name == "weight" else (features,))
            self.reset_parameters()

    def reset_parameters(self) -> None:
        """Initialize the parameters again, once they have shapes."""
        if not self.has_uninitialized_params():
            super().reset_parameters()  # type: ignore[misc] # the layer that follows in the MRO


class LazyLinear(_LazyLayer, Linear):
    """A ``Linear`` that infers `in_features`."""

    cls_to_become = Linear

    def __init__(self, out_features: int, bias: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__(0, out_features, bias, device, dtype)

    def initialize_parameters(self, x: Tensor) -> None:
        self._materialize((self.out_features, x.shape[-1]), self.out_features)
        self.in_features = self.weight.shape[1]


class _LazyConvNd(_LazyLayer, _ConvNd):
    def initialize_parameters(self, x: Tensor, *_: typing.Any, **__: typing.Any) -> None:
        dims = len(self.kernel_size)
        check_axes("x", x, dims + 1, dims + 2)
        if x.shape[-dims - 1] % self.groups:
            raise ValueError(f"x: has {x.shape[-dims - 1]} channels, which is not a multiple of groups={self.groups}")
        self.in_channels = x.shape[-dims - 1]
        self._materialize(self._st_weight_shape(), self.out_channels)


class _LazyConvolution(_LazyConvNd):
    def __init__(self, out_channels: int, kernel_size: Sizes, stride: Sizes = 1, padding: typing.Any = 0, dilation: Sizes = 1,
                 groups: int = 1, bias: bool = True, padding_mode: str = "zeros", device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__(0, out_channels, kernel_size, stride, padding, dilation, groups, bias, padding_mode, device, dtype)


class _LazyConvTranspose(_LazyConvNd):
    def __init__(self, out_channels: int, kernel_size: Sizes, stride: Sizes = 1, padding: Sizes = 0, output_padding: Sizes = 0,
                 groups: int = 1, bias: bool = True, dilation: Sizes = 1, padding_mode: str = "zeros", device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__(0, out_channels, kernel_size, stride, padding, output_padding, groups, bias, dilation, padding_mode, device, dtype)


class _LazyNormBase(_LazyLayer, _NormBase):
    def __init__(self, eps: float = 1e-5, momentum: float | None = 0.1, affine: bool = True, track_running_stats: bool = True,
                 device: DeviceLike = None, dtype: DTypeLike = None, *, bias: bool = True) -> None:
        super().__init__(0, eps, momentum, affine, track_running_stats, device, dtype, bias=bias)

    def initialize_parameters(self, x: Tensor) -> None:
        self.num_features = x.shape[-self._dims - 1 if hasattr(self, "_dims") else 1]  # instance norms need no batch axis
        self._materialize((self.num_features,), self.num_features)


class LazyConv1d(_LazyConvolution, Conv1d):
    """A ``Conv1d`` that infers `in_channels`."""

    cls_to_become = Conv1d


class LazyConv2d(_LazyConvolution, Conv2d):
    """A ``Conv2d`` that infers `in_channels`."""

    cls_to_become = Conv2d


class LazyConv3d(_LazyConvolution, Conv3d):
    """A ``Conv3d`` that infers `in_channels`."""

    cls_to_become = Conv3d


class LazyConvTranspose1d(_LazyConvTranspose, ConvTranspose1d):
    """A ``ConvTranspose1d`` that infers `in_channels`."""

    cls_to_become = ConvTranspose1d


class LazyConvTranspose2d(_LazyConvTranspose, ConvTranspose2d):
    """A ``ConvTranspose2d`` that infers `in_channels`."""

    cls_to_become = ConvTranspose2d


class LazyConvTranspose3d(_LazyConvTranspose, ConvTranspose3d):
    """A ``ConvTranspose3d`` that infers `in_channels`."""

    cls_to_become = ConvTranspose3d


class LazyBatchNorm1d(_LazyNormBase, BatchNorm1d):
    """A ``BatchNorm1d`` that infers `num_features`."""

    cls_to_become = BatchNorm1d


class LazyBatchNorm2d(_LazyNormBase, BatchNorm2d):
    """A ``BatchNorm2d`` that infers `num_features`."""

    cls_to_become = BatchNorm2d


class LazyBatchNorm3d(_LazyNormBase, BatchNorm3d):
    """A ``BatchNorm3d`` that infers `num_features`."""

    cls_to_become = BatchNorm3d


class LazyInstanceNorm1d(_LazyNormBase, InstanceNorm1d):
    """An ``InstanceNorm1d`` that infers `num_features`."""

    cls_to_become = InstanceNorm1d


class LazyInstanceNorm2d(_LazyNormBase, InstanceNorm2d):
    """An ``InstanceNorm2d`` that infers `num_features`."""

    cls_to_become = InstanceNorm2d


class LazyInstanceNorm3d(_LazyNormBase, InstanceNorm3d):
    """An ``InstanceNorm3d`` that infers `num_features`."""

    cls_to_become = InstanceNorm3d
