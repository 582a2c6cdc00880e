# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reader for the format of torch.save (see torch/serialization.py in PyTorch): a pickle whose tensors are views of storages.

Since PyTorch 1.6, the file is a zip archive with NAME/data.pkl and one NAME/data/KEY per storage. The legacy format has five consecutive
pickles: a magic number, a version, system information, the data, and the storage keys. The storages follow, each with an 8-byte length.

Tensors are allocated uninitialized while the pickle is read. Each storage is then read once, and fills all tensors that refer to it.

A trusted file goes through Python's unpickler, which runs the code that it names. That code may use tensors, so they are filled at once.
"""
from __future__ import annotations

import functools
import io
import pickle
import typing
import zipfile

from .._core import devices, torch_mode
from .._core.dtypes import DTYPES, NAME_ONLY, dtype, int64, numpy
from .._tensor.base import Size
from .._tensor.copying import attribute_dicts, is_internal, overrides, set_state
from .._tensor.sparse import SparseTensor, sparse_coo_tensor
from .._tensor.subclasses import with_class
from .._tensor.tensor import Tensor
from . import restricted_pickle, stored_dtypes, zip_reader
from .expansion import MAX_PER_BYTE, Budget
from .restricted_pickle import Maker, Part
from .torch_storage import Storage, View

STORAGES = {"F32": "FloatStorage", "F64": "DoubleStorage", "F16": "HalfStorage", "BF16": "BFloat16Storage", "BOOL": "BoolStorage",
            "I64": "LongStorage", "I32": "IntStorage", "I16": "ShortStorage", "I8": "CharStorage", "U8": "ByteStorage",
            "C64": "ComplexFloatStorage", "C128": "ComplexDoubleStorage"}
_LATER_DTYPES = {  # in storages of bytes
    "uint16": "U16", "uint32": "U32", "uint64": "U64", "complex32": "C32", "float8_e4m3fn": "F8_E4M3", "float8_e4m3fnuz": "F8_E4M3FNUZ",
    "float8_e5m2": "F8_E5M2", "float8_e5m2fnuz": "F8_E5M2FNUZ", "float8_e8m0fnu": "F8_E8M0"}
_MAGIC = 0x1950A86A20F9469CFC6C
_TENSOR_BYTES = 1024  # the engine's record of a tensor and its View, which sys.getsizeof does not see
_PICKLE_ALLOWANCE = 1 << 20  # bytes; far less than for tensors, as each byte of a pickle can create an object


class Options(typing.NamedTuple):
    """How to load a file."""

    budget: Budget  # if the file is trusted, its code may run
    encoding: str = "utf-8"  # of the strings that Python 2 wrote into a trusted file
    device_for: typing.Callable[[str], str | None] = lambda location: None  # see locations.py


class _Kind(Part):
    def __init__(self, name: str, kind: str) -> None:
        self.name, self.kind = name, kind


class _NumPyType(Part):
    """The dtype of a pickled NumPy scalar, such as the best accuracy in a checkpoint. The scalar loads as a Python number."""

    name = "numpy.dtype"

    def __init__(self, code: object, *ignored: object) -> None:
        if type(code) is not str or code not in ("b1", "f2", "f4", "f8", "i1", "i2", "i4", "i8", "u1", "u2", "u4", "u8"):
            raise ValueError("has a NumPy dtype that is not a real number type")
        self.code, self.order = code, "<"

    def set_state(self, state: object) -> None:
        self.order = ">" if type(state) is tuple and type(state[1]) is str and state[1] == ">" else "<"

    def number(self, content: object) -> typing.Any:
        if not isinstance(self, (_NumPyType, numpy.dtype)) or type(content) is not bytes:  # the latter if it was declared safe
            raise ValueError("has a NumPy scalar that is damaged")
        return numpy.frombuffer(content, self.order + self.code if isinstance(self, _NumPyType) else self).item()


def _parameter(tensor: object, requires_grad: object, *hooks_and_attributes: object) -> Tensor:
    if not isinstance(tensor, Tensor):
        raise ValueError("has a parameter that is not a tensor")
    tensor._is_parameter = True
    return tensor.requires_grad_(requires_grad is True and tensor.dtype._category > 1)


def _is_attributes(state: object) -> bool:
    return all(type(each) is dict and all(type(name) is str and not is_internal(name) for name in each) for each in attribute_dicts(state))


def _text(version: object) -> str:
    if type(version) is not str:
        raise ValueError("has a version that is not a string")
    return version


def _size(sizes: object) -> Size:
    return Size(stored_dtypes.counts("size", sizes))


def _device(name: object, index: object = None) -> devices.device:
    if type(name) is not str or not (index is None or type(index) is int):
        raise ValueError("has a device without a name")
    try:
        return devices.device(name, index)
    except RuntimeError as mistake:
        raise ValueError(str(mistake)) from None


def _layout(name: object) -> devices.layout:
    if type(name) is not str or name != "torch.sparse_coo":
        raise ValueError("has a sparse tensor whose layout is not COO; convert it with to_sparse_coo() before saving it")
    return devices.sparse_coo


def _check_sparse(x: SparseTensor) -> None:
    """Raise ValueError unless the coordinates of a filled tensor fit its values, its shape and its claim to be coalesced."""
    checked = sparse_coo_tensor(x._coordinates, x._values(), x.shape, device="cpu")
    if x.is_coalesced() and not checked.coalesce()._coordinates.equal(x._coordinates):
        raise ValueError("has a sparse tensor that is marked as coalesced, but is not")


class _TrustedUnpickler(pickle.Unpickler):
    """Python's unpickler, with the checkpoint's substitutes for the names that rebuild PyTorch's tensors."""

    def __init__(self, file: typing.IO[bytes], names: typing.Mapping[str, object], checkpoint: _Checkpoint) -> None:
        super().__init__(file, encoding=checkpoint.options.encoding)
        self.names, self.checkpoint = names, checkpoint

    def find_class(self, module: str, name: str) -> typing.Any:
        path = f"{module}.{name}"
        is_substituted = path in self.names and path.startswith("torch.") and path != "torch.Tensor"
        if is_substituted:
            return self.names[path]
        restricted_pickle.reject_other_tensors(path)
        is_own = module.partition(".")[0] == "torch" and not torch_mode.has_torch_name  # PyTorch's classes cannot use these tensors
        return super().find_class(f"spiral{module}" if is_own else module, name)

    def persistent_load(self, given: object) -> typing.Any:
        return self.checkpoint.storage(given)


class _Checkpoint:
    def __init__(self, options: Options, max_storage: typing.Callable[[str], int]) -> None:
        """max_storage: returns the maximum number of bytes that the file can have for the storage with a key."""
        self.options, self.max_storage = options, max_storage
        self.fill: typing.Callable[[Storage], None] = lambda storage: None  # called for a storage with new tensors
        self.storages: dict[str, Storage] = {}
        self.sparse_tensors: list[SparseTensor] = []

    def storage(self, given: typing.Any) -> typing.Any:
        """Return the object for a persistent ID."""
        tag = given[0] if type(given) is tuple and given and type(given[0]) is str else None
        if tag == "module" and len(given) == 4:  # the legacy format stores the source of a module's class with it
            return given[1]
        if tag != "storage" or len(given) not in (5, 6) or (len(given) == 6 and given[5] is not None):
            raise ValueError("has a persistent ID that is not a storage")
        _, kind, key, location, count = given[:5]
        if not isinstance(kind, _Kind) or not kind.kind or type(key) is not str or type(count) is not int or count < 0:
            raise ValueError("has a storage that is damaged")
        if key not in self.storages:
            device = self.options.device_for(location if type(location) is str else "cpu")
            storage = self.storages[key] = Storage(key, kind.kind, count, device)
            if storage.size > (size := self.max_storage(key)):
                raise ValueError(f"storage {key!r:.40} has {size} bytes at most, but the pickle says {storage.size}")
        return self.storages[key]

    def tensor(self, storage: object, offset: object, shape: object, strides: object, requires_grad: object = False,
               hooks: object = None, marks: object = None, kind: str | None = None) -> Tensor:
        if not isinstance(storage, Storage):
            raise ValueError("has a tensor without a storage")
        view = View(kind or storage.kind, stored_dtypes.counts("offset", [offset])[0], stored_dtypes.counts("shape", shape),
                    stored_dtypes.counts("stride", strides),
                    *(isinstance(marks, dict) and marks.get(each) is True for each in ("neg", "conj")))
        self.options.budget.take_objects(_TENSOR_BYTES)
        made = storage.tensor(view, self.options.budget)
        if storage.unfilled:
            self.fill(storage)
        if storage.device == "meta":  # a tensor cannot move there in place
            made = made._to_meta()
        return made.requires_grad_(requires_grad is True and made.dtype._category > 1)

    def sparse_tensor(self, layout: object, data: object) -> SparseTensor:
        """Implement _rebuild_sparse_tensor. The coordinates may not be filled yet, so ``finish`` checks them."""
        if layout is not devices.sparse_coo or type(data) is not tuple or len(data) not in (3, 4):
            raise ValueError("has a sparse tensor that is damaged")
        indices, values, shape = data[:3]
        if not (isinstance(indices, Tensor) and isinstance(values, Tensor)) or indices.dtype is not int64:
            raise ValueError("has a sparse tensor without int64 indices or without values")
        self.options.budget.take_elements(indices.numel() + values.numel())  # expanded views would make the check slow
        is_coalesced = len(data) == 4 and data[3] is True
        self.sparse_tensors.append(SparseTensor(indices, values, stored_dtypes.counts("size", shape), is_coalesced))
        return self.sparse_tensors[-1]

    def finish(self) -> None:
        """Check the filled tensors, and move them to their GPUs."""
        for each in self.sparse_tensors:
            if not (each.is_meta or each._coordinates.is_meta):
                _check_sparse(each)
        for storage in self.storages.values():
            if storage.device is not None and storage.device != "meta":
                storage.move_to(storage.device)

    def tensor_of_bytes(self, *given: object) -> Tensor:
        """Implement _rebuild_tensor_v3, whose seventh argument is the dtype."""
        name = given[6].name.removeprefix("torch.") if isinstance(given[6], (dtype, _Kind)) else ""
        kind = _LATER_DTYPES.get(name) or (stored_dtypes.WRITTEN[DTYPES[name]] if name in DTYPES else None)
        if kind is None:
            raise ValueError("has a tensor without a dtype")
        return self.tensor(given[0], given[1], given[2], given[3], given[4], None, given[7] if given[7:] else None, kind)

    def tensor_with_attributes(self, maker: object, kind: object, arguments: object, state: object) -> typing.Any:
        """Rebuild a tensor that has Python attributes, as module buffers do. Only a subclass of Tensor keeps them."""
        if not isinstance(maker, Maker) or not maker.name.startswith("torch._utils._rebuild_tensor") or \
                type(arguments) is not tuple or len(arguments) > 8:
            raise ValueError("has a tensor that is damaged")
        tensor = maker.make(*arguments)
        if not isinstance(kind, type) or kind is Tensor or not issubclass(kind, Tensor):
            return tensor
        if not overrides(kind, "__setstate__") and not _is_attributes(state):
            raise ValueError(f"has a {kind.__name__} whose attributes are not a dict of names")
        restricted_pickle.reject_parts(state)
        with restricted_pickle.running(kind):
            set_state(with_class(tensor, kind), state)
        return tensor

    def read_pickle(self, file: typing.IO[bytes], end: int) -> typing.Any:
        makers: dict[str, typing.Callable[..., typing.Any]] = {
            "torch._utils._rebuild_tensor": functools.partial(self.tensor, kind=None),
            "torch._utils._rebuild_tensor_v2": functools.partial(self.tensor, kind=None),
            "torch._utils._rebuild_tensor_v3": self.tensor_of_bytes,
            "torch._utils._rebuild_parameter": _parameter, "torch._utils._rebuild_parameter_with_state": _parameter,
            "torch._tensor._rebuild_from_type_v2": self.tensor_with_attributes, "torch.torch_version.TorchVersion": _text,
            "torch._utils._rebuild_sparse_tensor": self.sparse_tensor, "torch.serialization._get_layout": _layout,
            "torch.Size": _size, "torch.device": _device, "numpy.dtype": _NumPyType,
            "numpy.core.multiarray.scalar": _NumPyType.number, "numpy._core.multiarray.scalar": _NumPyType.number}
        kinds = {**{name: kind for kind, name in STORAGES.items()}, "complex32": "C32", "storage.UntypedStorage": "U8"}
        names = {**{name: Maker(name, make) for name, make in makers.items()},
                 **{f"torch.{name}": _Kind(f"torch.{name}", kind) for name, kind in kinds.items()},
                 "torch.Tensor": _Kind("torch.Tensor", ""),
                 **{f"torch.{each.name}": each for each in (*DTYPES.values(), *NAME_ONLY.values())}}
        if not self.options.budget.is_trusted:
            return restricted_pickle.read(file, end, names, self.storage, self.options.budget)
        try:
            result = _TrustedUnpickler(file, names, self).load()
        except (pickle.UnpicklingError, EOFError) as error:
            raise ValueError(f"its pickle is damaged: {error}") from None
        restricted_pickle.reject_parts(result)
        return result


def pickle_of(archive: zipfile.ZipFile) -> str | None:
    """Return the name of the pickle in an archive, or None if it is not a PyTorch archive."""
    return next((name for name in archive.namelist() if name.partition("/")[2] == "data.pkl"), None)


def _entry(archive: zipfile.ZipFile, name: str) -> zipfile.ZipInfo:
    try:
        return archive.getinfo(name)
    except KeyError:
        raise ValueError(f"lacks {name!r:.100}") from None


def _open(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> typing.ContextManager[typing.IO[bytes]]:
    if getattr(entry, "CRC", None) == 0:  # PyTorch can be told to write none
        del entry.CRC
    return zip_reader.open_member(archive, entry)


def read_archive(archive: zipfile.ZipFile, size: int, options: Options) -> typing.Any:
    """Load a zip archive of `size` bytes with a checked layout. Raises ValueError or BadZipFile if it is invalid."""
    name, budget = typing.cast(str, pickle_of(archive)), options.budget
    folder, order, runs_code = name.removesuffix("data.pkl"), "<", budget.is_trusted or bool(restricted_pickle.SAFE_GLOBALS)
    budget.take_bytes(sum(entry.file_size for entry in archive.infolist()))
    program = _entry(archive, name)
    if program.file_size > MAX_PER_BYTE * size + _PICKLE_ALLOWANCE and not budget.is_trusted:
        raise ValueError(f"its pickle would expand to more than {MAX_PER_BYTE} times the file's size")
    checkpoint = _Checkpoint(options, lambda key: _entry(archive, f"{folder}data/{key}").file_size)
    if folder + "byteorder" in archive.namelist():
        with _open(archive, _entry(archive, folder + "byteorder")) as file:
            order = ">" if file.read(16) == b"big" else "<"

    def read_storage(storage: Storage) -> None:
        entry = _entry(archive, f"{folder}data/{storage.key}")
        if entry.file_size != storage.size:
            raise ValueError(f"storage {storage.key!r:.40} has {entry.file_size} bytes, but the pickle says {storage.size}")
        with _open(archive, entry) as file:
            storage.read(file, order, runs_code)

    if runs_code:
        checkpoint.fill = lambda storage: read_storage(storage) if storage.content is None else storage.fill(order)
    with _open(archive, program) as file:
        result = checkpoint.read_pickle(io.BytesIO(file.read(program.file_size)), program.file_size)
    for storage in checkpoint.storages.values():
        if runs_code:
            storage.content = None
        else:
            read_storage(storage)
    checkpoint.finish()
    return result


def read_pickles(file: typing.BinaryIO, size: int, options: Options) -> typing.Any:
    """Load the next `size` bytes of a file in the legacy format (before PyTorch 1.6). Raises ValueError if they are invalid."""
    checkpoint, end = _Checkpoint(options, lambda key: size), file.tell() + size
    magic = checkpoint.read_pickle(file, end)
    if type(magic) is not int or magic != _MAGIC:
        raise ValueError("it is a pickle, but it was not written by torch.save")
    _, _, result, keys = (checkpoint.read_pickle(file, end) for _ in range(4))
    if type(keys) is not list or not all(type(key) is str for key in keys) or sorted(keys) != sorted(checkpoint.storages):
        raise ValueError("its list of storages does not match its tensors")
    for key in keys:
        storage, count = checkpoint.storages[key], int.from_bytes(file.read(8), "little")
        if count * stored_dtypes.size_of(storage.kind) != storage.size or storage.size > end - file.tell():
            raise ValueError(f"storage {key!r:.40} is truncated, or its length differs from the one in the pickle")
        storage.read(file, "<")
    checkpoint.finish()
    return result
