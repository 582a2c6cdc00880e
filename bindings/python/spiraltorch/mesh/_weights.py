# SPDX-License-Identifier: AGPL-3.0-or-later
"""Presents the tensors of a PyTorch or spiraltorch.nn module, or a collection of arrays, as the buffers of st_agent_begin_step.

A contiguous float32 or float64 tensor on the CPU is its own buffer. Any other is staged in a copy. The agent expects to find in a buffer
what it wrote there, plus the local change, so whatever the tensor could not hold (rounding to 16 bits, for example) is added back.
"""
from __future__ import annotations

import dataclasses
import hashlib
import math
import sys
import time
import typing
import zlib

from .._core.dtypes import numpy
from .._core.parameter_names import canonical

LIMIT, _STATISTIC_LIMIT = 2.0**28, 2.0**80  # of mesh.h
_PARAMETER, _STATISTIC, _FROZEN = range(3)  # ST_SHARED_*
_CHECKSUM_SHARE = 0.02  # of the elapsed time that may go into checking that frozen parameters have not changed


def _kind(tensor: object) -> str:
    return str(getattr(tensor, "dtype", type(tensor).__name__)).rpartition(".")[2]


def _is_statistic(name: str) -> bool:
    return str(name).rpartition(".")[2].startswith("running_")


def _library(tensor: object) -> typing.Any:
    packages = (kind.__module__.partition(".")[0] for kind in type(tensor).__mro__)
    return sys.modules[next(each for each in packages if each in ("torch", "spiraltorch"))]


def _to_numpy(tensor: typing.Any) -> typing.Any:
    if isinstance(tensor, numpy.ndarray):
        return tensor
    plain = tensor.detach().cpu()
    return (plain.float() if _kind(tensor).startswith(("bfloat", "float8")) else plain).numpy()


def _view(tensor: typing.Any) -> typing.Any:
    """Return a NumPy array on the tensor's own memory, or None."""
    if isinstance(tensor, numpy.ndarray):
        return tensor
    if str(tensor.device) != "cpu" or _kind(tensor) not in ("float16", "float32", "float64"):
        return None
    if hasattr(tensor, "_follow_source") and tensor._follow_source():  # a copy that ``view`` made: writes must also reach its source
        return None
    view = tensor.detach().numpy()
    return view if view.flags.writeable and numpy.may_share_memory(view, tensor.detach().numpy()) else None


def _bounds(view: typing.Any) -> tuple[int, int]:
    reaches = [(size - 1) * stride for size, stride in zip(view.shape, view.strides, strict=True)]
    address = view.ctypes.data
    return address + sum(min(each, 0) for each in reaches), address + sum(max(each, 0) for each in reaches) + view.itemsize


def _checksum(tensor: object) -> int:
    return int.from_bytes(hashlib.sha256(numpy.ascontiguousarray(_to_numpy(tensor))).digest()[:8], "little")


@dataclasses.dataclass
class Slot:
    """One array of the agent. A frozen tensor that does not hold floats has count 0: it is only compared."""

    name: typing.Any
    count: int
    dtype: typing.Any
    role: int
    checksum: int = 0
    must_stage: bool = False
    stage: typing.Any = None
    remainder: typing.Any = None  # what the stage held beyond the tensor, after the last step


class Weights:
    def __init__(self, model: typing.Any) -> None:
        if not hasattr(model, "named_parameters") and not isinstance(model, typing.Mapping):
            is_one = hasattr(model, "shape") or not isinstance(model, typing.Iterable)
            model = dict(enumerate([model] if is_one else model))
        self.model = model
        named = self.named()
        self._all_shapes = {name: tuple(getattr(each, "shape", ())) for name, each in named.items()}
        self.slots = [slot for name, each in named.items() if (slot := self._slot_for(name, each)) is not None]
        self.shapes = {name: shape for name, shape in self._all_shapes.items() if "float" in _kind(named[name])}
        self.checksum = zlib.crc32(repr([[int(size) for size in shape] for shape in self.shapes.values()]).encode())
        self.count = sum(slot.count for slot in self.slots)
        if named and not self.shapes:
            raise TypeError(f"model: has only {', '.join(sorted(set(map(_kind, named.values()))))}; only floats can be averaged")
        if self.count == 0:
            raise ValueError("model: has no numbers")
        self._stage_aliases(named)
        self._next_check = 0.0

    def _slot_for(self, name: str, tensor: typing.Any) -> Slot | None:
        kind, is_module = _kind(tensor), not isinstance(self.model, typing.Mapping)
        if is_module and not _is_statistic(name) and not tensor.requires_grad:
            role, checksum = _FROZEN, _checksum(tensor)
        elif kind.startswith(("int", "uint", "bool")):
            return None
        elif "float" in kind and (hasattr(tensor, "copy_") or (isinstance(tensor, numpy.ndarray) and tensor.flags.writeable)):
            role, checksum = _STATISTIC if _is_statistic(name) else _PARAMETER, 0
        else:
            raise TypeError(f"model: {name!r} is a {type(tensor).__name__} of {kind}; give a module, or tensors or writable NumPy "
                            "arrays of floats")
        count = math.prod(tensor.shape)
        dtype = numpy.dtype("f8" if role == _STATISTIC or kind in ("float64", "float128") else "f4")
        return Slot(name, count if "float" in kind else 0, dtype, role, checksum, must_stage=role == _STATISTIC) if count else None

    def _stage_aliases(self, named: typing.Mapping[typing.Any, typing.Any]) -> None:
        """Stage tensors that overlap, such as tied weights in a state_dict, so that writing one is not taken for a change of another."""
        views = [(slot, _view(named[slot.name])) for slot in self.slots if slot.count]
        furthest, end = self.slots[0], 0
        for (start, stop), slot in sorted(((_bounds(view), slot) for slot, view in views if view is not None), key=lambda each: each[0]):
            if start < end:
                slot.must_stage = furthest.must_stage = True
            if stop > end:
                furthest, end = slot, stop

    @property
    def has_names(self) -> bool:
        return not all(isinstance(name, int) for name in self.shapes)

    def describe(self) -> list[tuple[str | None, int, bool, int, int]]:
        """Return the fields of st_shared_array for each slot."""
        names = [ascii(name) if not isinstance(name, str) else name for name in canonical(slot.name for slot in self.slots)]
        has_names = self.has_names
        return [(name if has_names else None, slot.count, slot.dtype.itemsize == 8, slot.role, slot.checksum)
                for name, slot in zip(names, self.slots, strict=True)]

    def named(self) -> typing.Mapping[typing.Any, typing.Any]:
        """Return the tensors by name. This is not cached, because a module may move to another device.

        Of the buffers, only running statistics are included. Others are masks and lookup tables, which must stay exact.
        """
        if isinstance(self.model, typing.Mapping):
            return dict(sorted(self.model.items(), key=lambda item: (0, item[0]) if isinstance(item[0], int) else (1, str(item[0]))))
        statistics = {name: each for name, each in self.model.named_buffers() if _is_statistic(name)}
        return {**dict(self.model.named_parameters()), **statistics}

    def tensors(self) -> list[typing.Any]:
        """Return the current tensor of each slot."""
        named = self.named()
        shapes = {name: tuple(getattr(each, "shape", ())) for name, each in named.items()}
        if shapes == self._all_shapes:  # in any order: a parameter that was registered again has moved to the end
            return [named[slot.name] for slot in self.slots]
        if list(shapes.values()) != list(self._all_shapes.values()):
            raise RuntimeError("model: has other parameters than when the agent was made; make a new agent")
        renamed = dict(zip(self._all_shapes, named.values(), strict=True))
        return [renamed[slot.name] for slot in self.slots]

    def frozen(self) -> list[int]:
        """Return the indices of the frozen slots that could be shared."""
        return [index for index, slot in enumerate(self.slots) if slot.role == _FROZEN and slot.count]

    def thaw(self, tensors: typing.Sequence[typing.Any], is_wanted: typing.Callable[[int], bool], checks_now: bool) -> list[str]:
        """Start sharing the frozen parameters that a neighbor wants, that are trainable now, or that have changed.

        Returns the names of those that a neighbor wants, but that hold no floats.
        """
        start, different = time.monotonic(), []
        checks = checks_now or start >= self._next_check
        for index, (slot, tensor) in enumerate(zip(self.slots, tensors, strict=True)):
            if slot.role != _FROZEN:
                continue
            if slot.count == 0:
                different += [slot.name] if is_wanted(index) else []
            elif is_wanted(index) or tensor.requires_grad or (checks and _checksum(tensor) != slot.checksum):
                slot.role = _PARAMETER
        if checks:
            self._next_check = start + (time.monotonic() - start) / _CHECKSUM_SHARE
        return different

    def read(self, tensors: typing.Sequence[typing.Any]) -> list[typing.Any]:
        """Return the buffer of each slot, or None if it is frozen."""
        return [None if slot.role == _FROZEN else _buffer(slot, tensor) for slot, tensor in zip(self.slots, tensors, strict=True)]

    def write(self, tensors: typing.Sequence[typing.Any]) -> None:
        """Copy the staged buffers back to their tensors."""
        shared = [(slot, tensor) for slot, tensor in zip(self.slots, tensors, strict=True) if slot.role != _FROZEN]
        for slot, tensor in shared:
            if slot.stage is None:
                _mark_as_modified(tensor)  # first, since it may be the source of a staged tensor
        for slot, tensor in shared:
            if slot.stage is not None:
                _unstage(slot, tensor)
        for slot, tensor in shared:
            if slot.stage is not None:
                slot.remainder = numpy.subtract(slot.stage, _to_numpy(tensor), out=slot.remainder)

    def name_of_worst(self, buffers: typing.Sequence[typing.Any]) -> str | None:
        """Describe a value that is out of range, for an error message. Returns None if there is none."""
        for is_strict in (False, True):
            for slot, buffer in zip(self.slots, buffers, strict=True):
                limit = _STATISTIC_LIMIT if slot.role == _STATISTIC and not is_strict else LIMIT
                if buffer is not None and (outside := buffer[~(abs(buffer) <= limit)]).size:
                    why = ", with `part` or a neighbor that uses protocol version 1" if is_strict else ""
                    return f"{slot.name!r} has {outside.flat[0]}; values must be finite and below 2^{math.log2(limit):.0f}{why}"
        return None


def _buffer(slot: Slot, tensor: typing.Any) -> typing.Any:
    view = None if slot.must_stage or slot.stage is not None else _view(tensor)
    if view is not None and view.dtype == slot.dtype and view.flags.c_contiguous and view.flags.aligned:
        return view
    if slot.stage is None:
        slot.stage, slot.remainder = (numpy.zeros(tuple(tensor.shape), slot.dtype) for _ in range(2))
    return numpy.add(_to_numpy(tensor), slot.remainder, out=slot.stage)


def _unstage(slot: Slot, tensor: typing.Any) -> None:
    values = slot.stage
    if str(slot.name).endswith("running_var"):  # a move that arrives late can be larger than a variance that has shrunk since
        values = numpy.where(values < 0, _to_numpy(tensor), values)
    if isinstance(tensor, numpy.ndarray):
        tensor[...] = values
        return
    library = _library(tensor)
    with library.no_grad():
        tensor.copy_(library.from_numpy(values))


def _mark_as_modified(tensor: typing.Any) -> None:
    """Tell autograd about a write through NumPy, so that a backward pass that needs the old values raises."""
    if isinstance(tensor, numpy.ndarray):
        return
    if hasattr(tensor, "_changed"):
        tensor._changed()
        return
    with _library(tensor).no_grad():
        (tensor[:0] if tensor.shape else tensor).mul_(1)
