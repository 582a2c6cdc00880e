# SPDX-License-Identifier: AGPL-3.0-or-later
"""Batches of sequences with different lengths, compatible with ``torch.nn.utils.rnn``."""
from __future__ import annotations

import collections
import typing

from ..._core.devices import DeviceLike
from ..._core.dtypes import numpy
from ..._core.errors import ArgumentError
from ..._tensor.functions import cat, stack
from ..._tensor.ops import _wrap
from ..._tensor.tensor import Tensor
from .._operators.arguments import OptionalTensor, one_of
from .._operators.padding import padded

__all__ = ["PackedSequence", "invert_permutation", "pack_padded_sequence", "pack_sequence", "pad_packed_sequence", "pad_sequence",
           "unpack_sequence", "unpad_sequence"]


class PackedSequence(collections.namedtuple("PackedSequence", "data batch_sizes sorted_indices unsorted_indices")):
    """Sequences without padding, which recurrent layers accept. Create one with ``pack_padded_sequence`` or ``pack_sequence``.

    With the sequences sorted from the longest to the shortest, ``data`` has the first element of all of them, then the second, and so on.
    ``batch_sizes`` counts the elements of each step. ``sorted_indices`` is the order of the sequences, or None if they came sorted.
    """

    __slots__ = ()

    def __new__(cls, data: Tensor, batch_sizes: OptionalTensor = None, sorted_indices: OptionalTensor = None,
                unsorted_indices: OptionalTensor = None) -> PackedSequence:
        if batch_sizes is None:
            raise TypeError("batch_sizes: is required; use pack_padded_sequence or pack_sequence")
        return super().__new__(cls, data, batch_sizes, sorted_indices,
                               invert_permutation(sorted_indices) if unsorted_indices is None else unsorted_indices)

    def to(self, *args: typing.Any, **keywords: typing.Any) -> PackedSequence:
        """Convert ``data`` as ``Tensor.to`` does. The orders follow it to its device, and ``batch_sizes`` stays on the CPU."""
        data = self.data.to(*args, **keywords)
        return type(self)(data, self.batch_sizes, *(None if order is None else order.to(data.device) for order in self[2:]))

    def cpu(self) -> PackedSequence:
        """Return the sequences on the CPU."""
        return self.to("cpu")

    def cuda(self) -> PackedSequence:
        """Return the sequences on the CUDA device."""
        return self.to("cuda")

    def float(self) -> PackedSequence:
        """Return the sequences as float32."""
        return self.to(dtype="float32")

    def double(self) -> PackedSequence:
        """Return the sequences as float64."""
        return self.to(dtype="float64")

    @property
    def is_cuda(self) -> bool:
        """Whether ``data`` is on a CUDA device."""
        return bool(self.data.is_cuda)


class _Layout:
    """The positions of packed elements in a padded tensor of shape (sequence, batch, ...), whose sequences are sorted by length."""

    def __init__(self, batch_sizes: Tensor, device: DeviceLike) -> None:
        sizes = batch_sizes.numpy(force=True)
        self._is_element, self._device = numpy.arange(sizes[0]) < sizes[:, None], device
        self.lengths = self._is_element.sum(0)

    def _rows(self, x: Tensor, rows: typing.Any) -> Tensor:
        """Return the rows of `x` in the shape of the array of indices `rows`."""
        return x.index_select(0, _wrap(rows.reshape(-1)).to(self._device)).unflatten(0, rows.shape)

    def packed(self, steps: Tensor) -> Tensor:
        return self._rows(steps.flatten(0, 1), numpy.flatnonzero(self._is_element))

    def padded(self, data: Tensor, value: typing.Any = 0) -> Tensor:
        counts = self._is_element.cumsum().reshape(self._is_element.shape)
        if counts[-1, -1] != len(data):
            raise ArgumentError(f"batch_sizes: add up to {counts[-1, -1]}, but data has {len(data)} elements")
        return self._rows(cat([data.new_full((1, *data.shape[1:]), value), data]), counts * self._is_element)

    def reversed(self, steps: Tensor) -> Tensor:
        """Reverse each sequence, and leave its padding at the end."""
        count, batch = self._is_element.shape
        return self._rows(steps.flatten(0, 1), (self.lengths - 1 - numpy.arange(count)[:, None]) % count * batch + numpy.arange(batch))

    def last(self, steps: Tensor) -> Tensor:
        """Return the last element of each sequence."""
        batch = len(self.lengths)
        return self._rows(steps.flatten(0, 1), (self.lengths - 1) * batch + numpy.arange(batch))


def invert_permutation(permutation: OptionalTensor) -> OptionalTensor:
    """Return the indices that undo a permutation, or None for None."""
    return None if permutation is None else permutation.argsort()


def pack_padded_sequence(input: Tensor, lengths: typing.Any, batch_first: bool = False, enforce_sorted: bool = True) -> PackedSequence:
    """Pack the first `lengths` elements of each sequence of `input`, which has the shape (sequence, batch, ...).

    Raises ValueError for an empty sequence. With `enforce_sorted`, so do lengths that are not in decreasing order.
    """
    steps = input.transpose(0, 1) if batch_first else input
    counts = numpy.array(lengths.tolist() if isinstance(lengths, Tensor) else [int(length) for length in lengths], "int64")
    if counts.shape != steps.shape[1:2] or not counts.size or counts.min() < 1 or counts.max() > len(steps):
        raise ArgumentError(f"lengths: {counts.tolist()}; expected a number from 1 to {len(steps)} for each of {steps.shape[1]} sequences")
    if enforce_sorted and (counts[:-1] < counts[1:]).any():
        raise ArgumentError("lengths: are not in decreasing order; pass enforce_sorted=False")
    order = None if enforce_sorted else _wrap(numpy.argsort(-counts, kind="stable")).to(input.device)
    batch_sizes = _wrap((counts > numpy.arange(counts.max())[:, None]).sum(1))
    return PackedSequence(_Layout(batch_sizes, input.device).packed(steps if order is None else steps.index_select(1, order)), batch_sizes,
                          order)


def pad_packed_sequence(sequence: PackedSequence, batch_first: bool = False, padding_value: float = 0.0,
                        total_length: int | None = None) -> tuple[Tensor, Tensor]:
    """Return the sequences in their original order, padded to the longest or to `total_length`, and their lengths on the CPU."""
    layout = _Layout(sequence.batch_sizes, sequence.data.device)
    steps, lengths = layout.padded(sequence.data, padding_value), _wrap(layout.lengths)
    if total_length is not None:
        if total_length < len(steps):
            raise ArgumentError(f"total_length: {total_length}; the longest sequence has {len(steps)} elements")
        steps = _extended(steps, 0, total_length - len(steps), padding_value)
    steps = steps.transpose(0, 1) if batch_first else steps  # PyTorch's strides, which a dropout mask follows
    if sequence.unsorted_indices is not None:
        steps, lengths = steps.index_select(0 if batch_first else 1, sequence.unsorted_indices), lengths[sequence.unsorted_indices.cpu()]
    return steps, lengths


def _extended(x: Tensor, before: int, after: int, value: float) -> Tensor:
    return padded(x, [(before, after)] + [(0, 0)] * (x.ndim - 1), value)


def pad_sequence(sequences: typing.Iterable[Tensor], batch_first: bool = False, padding_value: float = 0.0,
                 padding_side: str = "right") -> Tensor:
    """Stack tensors of shape (length, ...), padded to the longest. The result is (sequence, batch, ...) unless `batch_first` is set."""
    one_of("padding_side", padding_side, "right", "left")
    tensors = list(sequences)
    if not tensors or not all(isinstance(x, Tensor) and x.ndim for x in tensors):
        raise ArgumentError("sequences: expected one or more tensors, each with at least one axis")
    longest, is_left = max(map(len, tensors)), padding_side == "left"
    return stack([_extended(x.to(tensors[0].dtype), (longest - len(x)) * is_left, (longest - len(x)) * (not is_left), padding_value)
                  for x in tensors], 0 if batch_first else 1)


def unpad_sequence(padded_sequences: Tensor, lengths: typing.Any, batch_first: bool = False) -> list[Tensor]:
    """Return the list of sequences in the result of ``pad_sequence``."""
    return [x[:int(length)] for x, length in zip(padded_sequences.unbind(0 if batch_first else 1), lengths, strict=True)]


def pack_sequence(sequences: typing.Sequence[Tensor], enforce_sorted: bool = True) -> PackedSequence:
    """Pack tensors of shape (length, ...). See ``pack_padded_sequence``."""
    return pack_padded_sequence(pad_sequence(sequences), [len(x) for x in sequences], enforce_sorted=enforce_sorted)


def unpack_sequence(packed_sequences: PackedSequence) -> list[Tensor]:
    """Return the list of sequences, in their original order."""
    return unpad_sequence(*pad_packed_sequence(packed_sequences))
