# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of Tensor: shape, dtype, and conversions to Python numbers, NumPy and DLPack."""
from __future__ import annotations

import math
import typing

from .. import _engine
from .._core import devices, placement, torch_mode
from .._core.dtypes import DTYPES, DTypeLike, dtype as dtype, float32, numpy
from .._core.errors import BoundsError
from .._core.exports import set_module
from .._core.printing import format_elements
from .._supported_versions import require_supported

require_supported("numpy")

# DLPack's type codes. NumPy cannot exchange bfloat16, so that passes through it as unsigned integers.
DLPACK_UNSIGNED, DLPACK_BFLOAT = 1, 4
_item = tuple.__getitem__


class Size(tuple[int, ...]):
    """A tuple subclass that represents a tensor's shape.

    ``FloatTensor(Size((2, 3)))`` has the shape (2, 3), whereas ``FloatTensor((2, 3))`` has the elements 2 and 3.
    """

    __slots__ = ()

    def numel(self) -> int:
        """Return the number of elements of a tensor with this shape."""
        return math.prod(self)

    def __getitem__(self, index: typing.Any) -> typing.Any:
        return Size(_item(self, index)) if type(index) is slice else _item(self, index)

    def __add__(self, other: typing.Any) -> typing.Any:
        return Size((*self, *other)) if isinstance(other, tuple) else NotImplemented

    def __repr__(self) -> str:
        return f"torch.Size({list(self)})" if torch_mode.has_torch_name else repr(tuple(self))


class TensorBase(_engine.Value):
    """Shape, dtype and conversions."""

    is_meta = False
    is_mps = property(lambda self: self.device.type == "mps", doc="Whether the device's type is \"mps\".")
    is_ipu = is_maia = is_mtia = is_vulkan = is_xla = is_xpu = False  # PyTorch's other types of device
    is_nested = is_quantized = False

    @property
    def shape(self) -> Size:
        """The size of each axis."""
        return Size(self._shape)

    @property
    def dtype(self) -> dtype:
        """The element type, such as float32 or int64."""
        return DTYPES[self._kind]

    @property
    def ndim(self) -> int:
        """The number of axes."""
        return len(self._shape)

    @property
    def device(self) -> devices.device:
        """The device that stores the tensor."""
        return devices.CPU if self._device is None else placement.opened[self._device]

    @property
    def layout(self) -> devices.layout:
        """The way in which elements are stored, which is always ``strided``."""
        return devices.strided

    @property
    def is_cuda(self) -> bool:
        """Whether the device's type is "cuda"."""
        return self.device.type == "cuda"

    @property
    def is_cpu(self) -> bool:
        """Whether the tensor is on the CPU."""
        return self._device is None

    @property
    def is_sparse(self) -> bool:
        """Always False. A ``sparse.SparseTensor`` is not a Tensor."""
        return False

    @property
    def itemsize(self) -> int:
        """The size of an element in bytes."""
        return self.dtype.itemsize

    @property
    def nbytes(self) -> int:
        """The number of elements, times their size in bytes."""
        return math.prod(self._shape) * self.itemsize

    def get_device(self) -> int:
        """Return the index of the tensor's GPU, or -1 on the CPU."""
        return -1 if self._device is None else self.device.index or 0

    def element_size(self) -> int:
        """Return the size of an element in bytes."""
        return self.dtype.itemsize

    def size(self, dim: int | None = None) -> typing.Any:
        """Return the shape, or the size of axis `dim`."""
        return self.shape if dim is None else self._shape[dim]

    def dim(self) -> int:
        """Return the number of axes."""
        return len(self._shape)

    ndimension = dim

    def stride(self, dim: int | None = None) -> typing.Any:
        """Return the strides in elements, or the stride of axis `dim`."""
        return self._strides if dim is None else self._strides[dim]

    def storage_offset(self) -> int:
        """Return the position of the first element in the memory that this tensor is a view of."""
        return self._storage_offset

    def data_ptr(self) -> int:
        """Return the address of the first element, or 0 if there is none.

        For a tensor on a GPU, the number only shows which tensors share memory. It is not an address on the device.
        """
        if self.is_meta or not all(self._shape):
            return 0
        return int(self._stored().ctypes.data) if self.is_cpu else self._storage_span[0] + self._storage_offset * self.itemsize

    def is_contiguous(self, memory_format: object = None) -> bool:
        """Return whether the elements are contiguous in row-major order, or with axis 1 last for ``channels_last``."""
        devices.check_memory_format(memory_format)
        if memory_format is devices.channels_last or memory_format is devices.channels_last_3d:
            axes = 4 if memory_format is devices.channels_last else 5
            if self.ndim != axes:
                return False
            order = (0, *range(2, axes), 1)
            shape, strides = (tuple(each[axis] for axis in order) for each in (self._shape, self._strides))
            return self._share()._as_strided(shape, strides, self._storage_offset)._is_dense
        return self._is_dense

    def _axis(self, dim: typing.Any, more: int = 0) -> int:
        """Return `dim` as a non-negative axis of a tensor with `more` additional axes. A scalar counts as having one axis."""
        axes = len(self._shape) + more or 1
        if not -axes <= dim < axes:
            raise BoundsError(f"dim: {dim} is out of range; expected {-axes} to {axes - 1}")
        return int(dim % axes)

    def __bool__(self) -> bool:
        return bool(self.item())

    def __float__(self) -> float:
        return float(self.item())

    def __int__(self) -> int:
        return int(self.item())

    def __complex__(self) -> complex:
        return complex(self.item())

    def __index__(self) -> int:
        if self._shape or self.dtype._category != 1:
            raise TypeError(f"an index must be a scalar integer, not {self.dtype} of shape {self._shape}")
        return int(self.item())

    def __format__(self, how: str) -> str:
        return format(self.item(), how) if not self._shape else format(str(self), how)

    def __repr__(self) -> str:
        text = format_elements(self.numpy(force=True))
        more = "" if self._device is None else f", device='{self.device}'"
        more += "" if self._kind in ("float32", "float64", "int64", "bool") else f", dtype={self.dtype}"
        more += ", requires_grad=True" if self.requires_grad else ""
        return f"tensor({text}{more})"

    def numpy(self, *, force: bool = False) -> typing.Any:
        """Return the elements as a NumPy array that shares the tensor's memory. NumPy has no bfloat16, so that gives a float32 copy.

        A tensor on a GPU raises TypeError, unless `force` is True, which returns a copy. Unlike in PyTorch, the tensor may always require a
        gradient. Autograd does not detect writes through the array.
        """
        if self._device is None:
            return self._elements()
        if not force:
            raise TypeError(f"a tensor on {self.device} cannot be converted to NumPy; call x.cpu() first")
        return self._share()._to("cpu")._elements()

    def _elements(self) -> typing.Any:
        """Return the elements as an array. It is zero-copy, except for bfloat16."""
        return numpy.asarray((_engine.cast(self._share(), float32._code) if self._kind == "bfloat16" else self)._memory())

    def _stored(self) -> typing.Any:
        """Return a zero-copy array of the stored elements. For bfloat16, it has their bits as uint16."""
        return numpy.asarray(self._memory())

    def __array__(self, dtype: DTypeLike = None, copy: bool | None = None) -> typing.Any:
        if copy is False and (self._kind == "bfloat16" or (dtype is not None and numpy.dtype(dtype) != self._kind)):
            raise ValueError(f"copy: is False, but this conversion of a tensor of {self.dtype} needs a copy")
        return (numpy.array if copy else numpy.asarray)(self.numpy(), dtype=dtype)

    def __dlpack__(self, **words: typing.Any) -> typing.Any:
        """Export the tensor through DLPack. This is zero-copy."""
        if self.requires_grad:
            raise BufferError("a tensor with requires_grad cannot be exported; pass x.detach()")
        if self._device is not None:
            raise BufferError(f"a tensor on {self.device} cannot be exported; pass x.cpu()")
        if self._kind != "bfloat16":
            return self._stored().__dlpack__(**words)
        capsule = self._stored().view("uint16").__dlpack__(**words)
        _engine.relabel_capsule(capsule, DLPACK_UNSIGNED, DLPACK_BFLOAT)
        return capsule

    def __dlpack_device__(self) -> tuple[int, int]:
        return 1, 0

    def tolist(self) -> typing.Any:
        """Return the elements as nested lists, or as a Python number if the tensor is a scalar."""
        return self.numpy(force=True).tolist()


set_module("spiraltorch", Size)
