# SPDX-License-Identifier: AGPL-3.0-or-later
"""Writer for PyTorch's format (see torch_load.py). It uses only the pickle features that torch.load accepts with weights_only=True."""
from __future__ import annotations

import collections
import io
import math
import pickle
import struct
import typing
import zipfile

from .._core import devices
from .._core.dtypes import dtype, numpy
from .._tensor.tensor import Tensor
from . import restricted_pickle, stored_dtypes
from .torch_load import STORAGES

_ALIGNMENT = 64  # of storages in the file, so that torch.load(mmap=True) can use them in place
_LOCAL_HEADER, _ZIP64_FIELD = 30, 20  # bytes before a file's name, and of the field for large sizes (PKWARE's APPNOTE.TXT, 4.3.7, 4.5.3)


def _name(module: str, name: str) -> bytes:
    return pickle.GLOBAL + f"{module}\n{name}\n".encode()


def _call(module: str, name: str, *arguments: bytes) -> bytes:
    return b"".join([_name(module, name), _tuple(arguments), pickle.REDUCE])


def _tuple(items: typing.Iterable[bytes]) -> bytes:
    return b"".join([pickle.MARK, *items, pickle.TUPLE])


def _text(text: str) -> bytes:
    content = text.encode("utf-8", "surrogatepass")
    return pickle.BINUNICODE + struct.pack("<I", len(content)) + content


def _whole(number: int) -> bytes:
    if -2**31 <= number < 2**31:
        return pickle.BININT + struct.pack("<i", number)
    length = number.bit_length() // 8 + 1
    head = pickle.LONG1 + bytes([length]) if length < 256 else pickle.LONG4 + struct.pack("<i", length)
    return head + number.to_bytes(length, "little", signed=True)


def _truth(truth: bool) -> bytes:
    return pickle.NEWTRUE if truth else pickle.NEWFALSE


def _single(each: typing.Any) -> typing.Optional[bytes]:
    """Return the pickle opcodes for a scalar, string, dtype or device, or None for any other object."""
    if isinstance(each, numpy.timedelta64):  # NumPy counts it among the integers, but its unit would be lost
        return None
    each = each.item() if isinstance(each, (numpy.bool_, numpy.integer, numpy.floating)) else each
    if each is None or isinstance(each, bool):
        return pickle.NONE if each is None else _truth(each)
    if isinstance(each, int):
        return _whole(each)
    if isinstance(each, float):
        return pickle.BINFLOAT + struct.pack(">d", each)
    if isinstance(each, complex):
        return _call("builtins", "complex", *(pickle.BINFLOAT + struct.pack(">d", part) for part in (each.real, each.imag)))
    if isinstance(each, devices.device):
        return _call("torch", "device", _text(each))
    if isinstance(each, str):
        return _text(each)
    if isinstance(each, bytes):
        return _call("_codecs", "encode", _text(each.decode("latin1")), _text("latin1"))
    return _name("torch", each.name) if isinstance(each, dtype) else None


class _Pickler:
    def __init__(self) -> None:
        self.storages: typing.List[memoryview] = []
        self.keys: typing.Dict[typing.Any, int] = {}  # storage keys, by address, layout and dtype
        self.memo: typing.Dict[int, int] = {}  # by the id of what is written already
        self.written: typing.List[typing.Any] = []  # keeps ids and addresses unique, if a container creates its items on demand

    def tensor(self, tensor: Tensor) -> bytes:
        elements, shape = tensor.cpu()._stored(), tensor.shape
        key = self.keys.setdefault((elements.ctypes.data, elements.shape, elements.strides, tensor.dtype), len(self.storages))
        if key == len(self.storages):
            self.storages.append(stored_dtypes.bytes_of(tensor))
        storage = _tuple([_text("storage"), _name("torch", STORAGES[stored_dtypes.WRITTEN[tensor.dtype]]), _text(str(key)), _text("cpu"),
                          _whole(elements.size)]) + pickle.BINPERSID
        strides = [math.prod(max(size, 1) for size in shape[axis + 1:]) for axis in range(len(shape))]
        no_hooks = _call("collections", "OrderedDict")
        made = _call("torch._utils", "_rebuild_tensor_v2", storage, _whole(0), _tuple(map(_whole, shape)), _tuple(map(_whole, strides)),
                     _truth(tensor.requires_grad and not tensor._is_parameter), no_hooks)
        return _call("torch._utils", "_rebuild_parameter", made, _truth(tensor.requires_grad), no_hooks) if tensor._is_parameter else made

    def remembered(self, each: typing.Any) -> bytes:
        self.written.append(each)
        return pickle.LONG_BINPUT + struct.pack("<I", self.memo.setdefault(id(each), len(self.memo)))

    def items(self, each: typing.Iterable[typing.Any], place: str) -> typing.List[bytes]:
        return [self.any(item, f"{place}[{number}]") for number, item in enumerate(each)]

    def key(self, each: typing.Any, place: str) -> bytes:
        """A dict key or set element. A frozenset cannot be one, as it is written as a set."""
        if not restricted_pickle.is_valid_key(each, (tuple,)):
            raise ValueError(f"save: {place} could not be loaded again; keys and set elements cannot have a frozenset, an integer of more "
                             "than 64 bits, or tuples of more than 63 items in all: use a string in its place")
        return self.any(each, place)

    def any(self, each: typing.Any, place: str) -> bytes:
        """Return the pickle opcodes for any supported object. `place` is its path in the saved object, for error messages."""
        if id(each) in self.memo:
            return pickle.LONG_BINGET + struct.pack("<I", self.memo[id(each)])
        if isinstance(each, Tensor):
            return self.tensor(each) + self.remembered(each)
        if isinstance(each, list):
            return b"".join([pickle.EMPTY_LIST, self.remembered(each), pickle.MARK, *self.items(each, place), pickle.APPENDS])
        if isinstance(each, tuple):
            return _tuple(self.items(each, place))
        if isinstance(each, (set, frozenset)):
            elements = [self.key(item, f"an element of {place}") for item in each]
            return _call("builtins", "set", b"".join([pickle.EMPTY_LIST, pickle.MARK, *elements, pickle.APPENDS]))
        if isinstance(each, dict):
            empty = _call("collections", "OrderedDict") if isinstance(each, collections.OrderedDict) else pickle.EMPTY_DICT
            head = empty + self.remembered(each)
            pairs = [self.key(key, f"a key of {place}") + self.any(item, f"{place}[{key!r}]") for key, item in each.items()]
            return b"".join([head, pickle.MARK, *pairs, pickle.SETITEMS])
        single = _single(each)
        if single is None:
            instead = "its state_dict()" if hasattr(each, "state_dict") else "from_numpy(array)" if isinstance(each, numpy.ndarray) else \
                "vars(namespace)" if type(each).__name__ == "Namespace" else "one of these types"
            raise TypeError(f"save: {place} is a {type(each).__name__}; only tensors, numbers, strings, and lists, tuples and dicts of "
                            f"them can be saved: pass {instead}")
        return single


def content(saved: typing.Any) -> bytes:
    """Return the bytes of the file. Raises TypeError or ValueError, naming the object that cannot be stored."""
    pickler, file = _Pickler(), io.BytesIO()
    try:
        program = pickle.PROTO + b"\x02" + pickler.any(saved, "obj") + pickle.STOP
    except RecursionError:
        raise ValueError("save: obj is nested too deeply; flatten it") from None
    members: typing.Dict[str, typing.Union[bytes, memoryview]] = {
        "data.pkl": program, "byteorder": b"little", **{f"data/{key}": each for key, each in enumerate(pickler.storages)},
        "version": b"3\n"}
    with zipfile.ZipFile(file, "w") as archive:
        for name, each in members.items():
            entry, is_large = zipfile.ZipInfo("archive/" + name), len(each) > 1 << 30
            fill = -(file.tell() + _LOCAL_HEADER + len(entry.filename) + 4 + _ZIP64_FIELD * is_large) % _ALIGNMENT
            entry.extra = b"FB" + struct.pack("<H", fill) + bytes(fill)
            with archive.open(entry, "w", force_zip64=is_large) as member:
                member.write(each)
    return file.getvalue()
