# SPDX-License-Identifier: AGPL-3.0-or-later
"""Sparse tensors in coordinate (COO) format, composed of operators on their dense indices and values.

A product with a dense matrix uses the fused kernel of embedding bags, which sums weighted rows for a rectangle of indices. So the sparse
rows are grouped by their number of entries, rounded up to a power of two, and each group is padded to a rectangle. Rows with 1, 3, 0 and 4
entries give the rectangles 2 x 1 and 2 x 4. No product of an entry and a dense row is ever stored.
"""
from __future__ import annotations

import math
import typing

from .._core import devices
from .._core.dtypes import dtype, int64, numpy
from .._core.errors import ArgumentError, BoundsError
from .._core.exports import set_module
from . import ops
from .creation import as_tensor_
from .operators.joining import cat, stack
from .operators.table import op
from .ops import Tensor, _wrap

_Shape = tuple[int, ...]
_Plan = tuple[list[tuple[Tensor, Tensor]], Tensor]


def _plan_product(indices: Tensor, rows: int) -> _Plan:
    """Return each rectangle's column indices (-1 pads) and entry numbers, and each row's position among the rows of all rectangles."""
    row_of, column_of = indices.numpy(force=True)
    by_row, counts = row_of.argsort(kind="stable"), numpy.bincount(row_of, minlength=rows)
    starts, exponents = counts.cumsum() - counts, numpy.frexp(numpy.maximum(counts - 1, 0))[1]
    rectangles = []
    for exponent in numpy.unique(exponents).tolist():
        members, steps = (exponents == exponent).nonzero()[0][:, None], numpy.arange(1 << exponent)
        entries = by_row.take(starts[members] + steps, mode="clip")
        columns = numpy.where(steps < counts[members], column_of[entries], -1)
        rectangles.append((_wrap(columns).to(indices.device), _wrap(entries).to(indices.device)))
    return rectangles, _wrap(exponents.argsort(kind="stable").argsort()).to(indices.device)


class SparseTensor:
    """A tensor that stores only some elements, as coordinates and values. Create it with ``sparse_coo_tensor`` or ``Tensor.to_sparse``.

    The other elements are 0, and entries with equal coordinates add up. Gradients flow to the values. Unlike in PyTorch, this is not a
    subclass of ``Tensor``: for an operator that is not a method here, call ``to_dense`` first.
    """

    layout, is_sparse = devices.sparse_coo, True
    __array_ufunc__ = None

    def __init__(self, indices: Tensor, values: Tensor, shape: _Shape, is_coalesced: bool = False) -> None:
        self._coordinates, self._entries, self._shape, self._is_coalesced = indices, values, tuple(shape), is_coalesced
        self._plans: dict[str, tuple[Tensor, _Plan]] = {}  # shared by the tensors with these coordinates

    def _with(self, values: Tensor) -> SparseTensor:
        result = SparseTensor(self._coordinates.to(values.device), values, self._shape, self._is_coalesced)
        if result._coordinates is self._coordinates:
            result._plans = self._plans
        return result

    def __repr__(self) -> str:
        return f"tensor(indices={self._coordinates}, values={self._entries}, size={self._shape}, nnz={self._nnz()}, layout={self.layout})"

    def __array__(self, *args: typing.Any, **options: typing.Any) -> typing.NoReturn:
        raise TypeError("this operation does not support sparse tensors; call to_dense() first")

    def __getattr__(self, name: str) -> typing.Any:
        if name in ("dtype", "device", "is_floating_point", "is_complex", "requires_grad", "is_leaf", "_device", "element_size", "itemsize",
                    "is_cpu", "is_cuda", "is_ipu", "is_maia", "is_meta", "is_mps", "is_mtia", "is_vulkan", "is_xla", "is_xpu"):
            return getattr(self._entries, name)
        if name in ("bfloat16", "clone", "cpu", "cuda", "detach", "double", "float", "half", "long", "neg", "to", "type", "type_as"):
            return lambda *args, **options: self._with(getattr(self._entries, name)(*args, **options))
        if name in ("abs", "relu", "sign", "sqrt", "square", "tanh"):  # they keep 0, but are not additive
            return lambda: (unique := self.coalesce())._with(getattr(unique._entries, name)())
        raise AttributeError(f"SpiralTorch's sparse tensors have no attribute {name!r}; call to_dense() first")

    def __getitem__(self, index: object) -> typing.NoReturn:
        # Rows alone would not do for SparseEncoder: it silently returns an empty result unless its embeddings are a Tensor.
        raise TypeError("SpiralTorch cannot index or iterate over a sparse tensor; call to_dense() first, or pass "
                        "convert_to_sparse_tensor=False to SparseEncoder.encode")

    @property
    def shape(self) -> _Shape:
        """The size of each axis."""
        return self._shape

    @property
    def ndim(self) -> int:
        """The number of axes."""
        return len(self._shape)

    @property
    def data(self) -> SparseTensor:
        """This tensor, detached from the computation graph."""
        return self._with(self._entries._share())

    @property
    def grad(self) -> SparseTensor | None:
        """The gradient of the stored elements, or None."""
        return None if (gradient := self._entries.grad) is None else self._with(gradient)

    def requires_grad_(self, requires_grad: bool = True) -> SparseTensor:
        """Set whether the values require a gradient, and return this tensor."""
        self._entries = self._entries.data.requires_grad_(requires_grad) if self._entries.is_leaf else self._entries
        return self

    def copy_(self, src: typing.Any, non_blocking: bool = False) -> SparseTensor:
        """Replace the entries with copies of those of a sparse tensor of the same shape, and return this tensor."""
        if not isinstance(src, SparseTensor) or src._shape != self._shape:
            raise ArgumentError(f"src: expected a sparse tensor of shape {self._shape}; convert a dense one with to_sparse()")
        entries = src._entries.to(self.device, self.dtype, copy=True)
        self._coordinates, self._is_coalesced, self._plans = src._coordinates.to(self.device, copy=True), src._is_coalesced, {}
        self._entries = entries.requires_grad_() if self.requires_grad else entries
        return self

    def __len__(self) -> int:
        return self._shape[0]

    def size(self, dim: int | None = None) -> typing.Any:
        """Return the shape, or the size of axis `dim`."""
        return self._shape if dim is None else self._shape[dim]

    def dim(self) -> int:
        """Return the number of axes."""
        return len(self._shape)

    def numel(self) -> int:
        """Return the number of elements, including those that are not stored."""
        return math.prod(self._shape)

    ndimension, nelement = dim, numel

    def sparse_dim(self) -> int:
        """Return the number of leading axes that the coordinates index."""
        return len(self._coordinates)

    def dense_dim(self) -> int:
        """Return the number of axes of each value."""
        return self._entries.ndim - 1

    def _nnz(self) -> int:
        return len(self._entries)

    def _indices(self) -> Tensor:
        return self._coordinates

    def _values(self) -> Tensor:
        return self._entries._share()

    def is_coalesced(self) -> bool:
        """Return whether the coordinates are known to be unique and sorted."""
        return self._is_coalesced

    def _require_coalesced(self) -> SparseTensor:
        if not self._is_coalesced:
            raise RuntimeError("the sparse tensor may have duplicate coordinates; call coalesce() first")
        return self

    def indices(self) -> Tensor:
        """Return the coordinates of a coalesced tensor, with one column per entry."""
        return self._require_coalesced()._coordinates

    def values(self) -> Tensor:
        """Return the values of a coalesced tensor."""
        return self._require_coalesced()._entries

    def _positions(self) -> Tensor:
        """Return the row-major position of each entry."""
        positions = self._coordinates.new_zeros(self._nnz())
        for coordinates, size in zip(self._coordinates, self._shape, strict=False):
            positions = positions * size + coordinates
        return positions

    def _summed(self, slots: Tensor, count: int) -> Tensor:
        return self._entries.new_zeros(count, *self._entries.shape[1:]).index_add(0, slots, self._entries)

    def coalesce(self) -> SparseTensor:
        """Return this tensor with unique coordinates in row-major order. The values of duplicates are added."""
        if self._is_coalesced:
            return self
        _, first, slots = numpy.unique(self._coordinates.numpy(force=True) if self.numel() >> 63 else self._positions().numpy(force=True),
                                       return_index=True, return_inverse=True, axis=1 if self.numel() >> 63 else None)
        coordinates = self._coordinates.index_select(1, _wrap(first).to(self.device))
        return SparseTensor(coordinates, self._summed(_wrap(slots.ravel()).to(self.device), len(first)), self._shape, True)

    def to_dense(self) -> Tensor:
        """Return an ordinary tensor with the same elements."""
        return self._summed(self._positions(), math.prod(self._shape[:self.sparse_dim()])).reshape(self._shape)

    def to_sparse(self) -> SparseTensor:
        """Return this tensor."""
        return self

    def _axis(self, dim: int) -> int:
        if not -self.ndim <= dim < self.ndim or dim % self.ndim >= self.sparse_dim():
            raise BoundsError(f"dim: {dim} is not one of the {self.sparse_dim()} sparse axes")
        return dim % self.ndim

    def _with_axes(self, axes: list[int]) -> SparseTensor:
        shape = (*(self._shape[axis] for axis in axes), *self._entries.shape[1:])
        return SparseTensor(stack([self._coordinates[axis] for axis in axes]), self._entries, shape)

    def transpose(self, dim0: int, dim1: int) -> SparseTensor:
        """Return this tensor with two sparse axes exchanged."""
        axes, a, b = list(range(self.sparse_dim())), self._axis(dim0), self._axis(dim1)
        axes[a], axes[b] = b, a
        return self._with_axes(axes)

    def t(self) -> SparseTensor:
        """Return the transpose of a matrix."""
        if self.ndim > 2:
            raise ArgumentError(f"t: needs a matrix, but the shape is {self._shape}; use transpose")
        return self.transpose(0, -1)

    T = property(t, doc="The transpose of a matrix.")

    def sum(self, dim: typing.Any = None, *, dtype: dtype | None = None) -> typing.Any:
        """Return the sum over the sparse axes `dim`, or of all elements. The result is dense only if no sparse axis remains."""
        x = self if dtype is None else self.to(dtype)
        if dim is None:
            return x._entries.sum()
        summed = set(map(x._axis, dim if isinstance(dim, (tuple, list)) else [dim]))
        kept = [axis for axis in range(x.sparse_dim()) if axis not in summed]
        return x._with_axes(kept).coalesce() if kept else x._entries.sum(0)

    def softmax(self, dim: int, *, dtype: dtype | None = None) -> SparseTensor:
        """Return the softmax of the stored elements along a sparse axis. The others count as minus infinity, and stay 0."""
        x = (self if dtype is None else self.to(dtype)).coalesce()
        others = [axis for axis in range(x.sparse_dim()) if axis != x._axis(dim)]
        if not others:
            return x._with(x._entries.softmax(0))
        lines, slots = x._with_axes(others)._positions().unique(return_inverse=True)
        values = x._entries.data
        spread = slots.reshape(-1, *[1] * x.dense_dim()).expand(values.shape)
        largest = values.new_zeros(len(lines), *values.shape[1:]).scatter_reduce(0, spread, values, "amax", include_self=False)
        weights = x._with((x._entries - largest[slots]).exp())
        return x._with(weights._entries / weights._summed(slots, len(lines))[slots])

    def mul(self, other: typing.Any) -> SparseTensor:
        """Return the product with a number, or with a dense tensor that broadcasts to this shape."""
        if isinstance(other, SparseTensor):
            raise TypeError("other: the product of two sparse tensors is not supported; call to_dense() on one")
        if isinstance(other, Tensor) and other.ndim:
            other = other._expand(self._shape)[tuple(self._coordinates)]
        return self._with(self._entries * other)

    def div(self, other: typing.Any) -> SparseTensor:
        """Return the quotient by a number."""
        if getattr(other, "ndim", 0):
            raise ArgumentError("other: a sparse tensor can be divided only by a number; multiply by the reciprocals instead")
        return self._with(self._entries / other)

    def pow(self, exponent: float) -> SparseTensor:
        """Return the elements to a positive power."""
        if not exponent > 0:
            raise ArgumentError(f"exponent: {exponent}; it must be positive, or the result would not be sparse")
        unique = self.coalesce()
        return unique._with(unique._entries**exponent)

    def add(self, other: typing.Any, *, alpha: float = 1) -> typing.Any:
        """Return ``self + alpha * other``, which is sparse if `other` is."""
        if not isinstance(other, SparseTensor):
            return self.to_dense().add(other, alpha=alpha)
        if (other._shape, other.sparse_dim()) != (self._shape, self.sparse_dim()):
            raise ArgumentError(f"other: has the shape {other._shape} with {other.sparse_dim()} sparse axes; expected {self._shape} with "
                                f"{self.sparse_dim()}")
        return SparseTensor(cat([self._coordinates, other._coordinates], 1), cat([self._entries, other._entries * alpha]), self._shape)

    def sub(self, other: typing.Any, *, alpha: float = 1) -> typing.Any:
        """Return ``self - alpha * other``, which is sparse if `other` is."""
        return self.add(other, alpha=-alpha)

    def __rsub__(self, other: Tensor) -> Tensor:
        return other - self.to_dense()

    def __neg__(self) -> SparseTensor:
        return self._with(-self._entries)

    def matmul(self, other: typing.Any) -> typing.Any:
        """Return the product of this matrix and a vector, a matrix or a stack of matrices. It is sparse if `other` is."""
        if self.ndim != 2 or self.dense_dim() or not other.ndim or other.shape[max(other.ndim - 2, 0)] != self._shape[1]:
            raise ArgumentError(f"matmul: the shapes {self._shape} and {tuple(other.shape)} do not match, or the first is no sparse matrix")
        if isinstance(other, SparseTensor):
            return self._times_sparse(other.coalesce())
        if other.ndim != 2:
            moved = other.movedim(max(other.ndim - 2, 0), 0)
            product = self.matmul(moved.reshape(len(moved), math.prod(moved.shape[1:])))
            return product.reshape(len(self), *moved.shape[1:]).movedim(0, max(other.ndim - 2, 0))
        if not (self._nnz() and other.numel() and self.dtype is other.dtype and other.is_floating_point()):
            rows, columns = self._coordinates
            return self._with(self._entries.unsqueeze(1) * other[columns])._summed(rows, len(self))
        planned = self._plans.get("product")
        if planned is None or not planned[0].equal(self._coordinates):  # writes through data or an array leave _version unchanged
            planned = self._plans["product"] = self._coordinates.clone(), _plan_product(self._coordinates, len(self))
        rectangles, positions = planned[1]
        sums = [ops._run(ops._WEIGHTED_ROWS, other, columns, self._entries.take(entries)) for columns, entries in rectangles]
        return cat(sums).index_select(0, positions)

    def linear(self, weight: Tensor, bias: Tensor | None = None) -> Tensor:
        """Return ``self @ weight.T + bias``. With this method, ``nn.Linear`` takes sparse features."""
        product: Tensor = self.matmul(weight.t().contiguous())
        return product if bias is None else product + bias

    def _times_sparse(self, other: SparseTensor) -> SparseTensor:
        """Pair each entry with all entries in the matching row of `other`, which is coalesced."""
        if other.ndim != 2 or other.dense_dim():
            raise ArgumentError(f"matmul: needs a sparse matrix, but the shape is {other._shape}")
        inner, rows = self._coordinates.numpy(force=True)[1], other._coordinates.numpy(force=True)[0]
        starts = rows.searchsorted(inner)
        counts = rows.searchsorted(inner, "right") - starts
        own = numpy.arange(len(inner)).repeat(counts)
        left, right = (_wrap(x).to(self.device) for x in (own, numpy.arange(len(own)) + (starts + counts - counts.cumsum())[own]))
        coordinates = stack([self._coordinates[0][left], other._coordinates[1][right]])
        return SparseTensor(coordinates, self._entries[left] * other._entries[right], (len(self), other._shape[1])).coalesce()

    def __rmatmul__(self, other: Tensor) -> Tensor:
        return typing.cast(Tensor, self.t().matmul(other) if other.ndim < 2 else self.t().matmul(other.mT).mT)

    mm = mv = spmm = __matmul__ = matmul
    __mul__ = __rmul__ = mul
    __add__ = __radd__ = add
    __sub__, __truediv__, __pow__ = sub, div, pow


@op(method=False)
def sparse_coo_tensor(indices: typing.Any, values: typing.Any, size: typing.Any = None, *, dtype: typing.Any = None,
                      device: typing.Any = None, requires_grad: bool = False, check_invariants: bool | None = None,
                      is_coalesced: bool | None = None) -> typing.Any:
    """Return a ``sparse.SparseTensor`` with ``values[i]`` at the coordinates ``indices[:, i]``. `size` defaults to the smallest that fits.

    Raises ValueError for coordinates outside `size`, whatever `check_invariants` says.
    """
    entries = as_tensor_(values, dtype, device)
    coordinates = as_tensor_(indices, int64, entries.device)
    if coordinates.ndim != 2 or not len(coordinates) or entries.shape[:1] != coordinates.shape[1:]:
        raise ArgumentError(f"indices: has shape {coordinates.shape}, and values {entries.shape}; expected (axes, n) and (n, ...)")
    min_shape = [end + 1 for end in coordinates.amax(1).tolist()] if len(entries) else [0] * len(coordinates)
    shape = (*min_shape, *entries.shape[1:]) if size is None else tuple(map(int, size))
    if len(shape) < len(min_shape) or shape[len(min_shape):] != entries.shape[1:]:
        raise ArgumentError(f"size: {shape}; expected {len(min_shape)} sizes for the indices, "
                            f"followed by {entries.shape[1:]} for the values")
    if any(map(int.__gt__, min_shape, shape)) or (coordinates < 0).any():
        raise ArgumentError(f"indices: has coordinates that are negative or outside the size {shape}")
    result = SparseTensor(coordinates, entries, shape, bool(is_coalesced) or len(entries) < 2)
    return result.requires_grad_() if requires_grad else result


@op("to_sparse to_sparse_coo", function=False)
def to_sparse(x: Tensor, sparse_dim: int | None = None) -> typing.Any:
    """Return the nonzero elements as a ``sparse.SparseTensor``. With `sparse_dim`, only that many leading axes are sparse."""
    axes = x.ndim if sparse_dim is None else sparse_dim
    if not 1 <= axes <= x.ndim:
        raise ArgumentError(f"sparse_dim: {axes}; it must be from 1 to the number of axes, which is {x.ndim}")
    coordinates = (x if axes == x.ndim else x.flatten(axes).any(-1)).nonzero().t().contiguous()
    return SparseTensor(coordinates, x[tuple(coordinates)], x._shape, True)


@op(function=False)
def to_dense(x: Tensor) -> Tensor:
    """Return this tensor, which is dense already."""
    return x


@op("spmm dsmm", method=False)
def spmm(x: typing.Any, mat2: typing.Any) -> Tensor:
    """Return the matrix product. Either operand may be sparse."""
    return typing.cast(Tensor, x @ mat2)


set_module("spiraltorch.sparse", SparseTensor)
