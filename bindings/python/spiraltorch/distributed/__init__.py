# SPDX-License-Identifier: AGPL-3.0-or-later
"""Collective operations over MPI, compatible with ``torch.distributed``.

Start the processes with ``mpiexec -n 4 python -m spiraltorch train.py``. More than one process needs mpi4py. There is one group, which has
all processes. They must make the same calls in the same order, from one thread each; otherwise the call raises RuntimeError. So does a call
after another rank has exited.

Tensors may be on any device, and pass through host memory. Autograd does not track the operations. With `async_op`, an operation still
finishes before it returns, and gives a completed ``Work``.
"""
from __future__ import annotations

import datetime
import enum
import pickle
import typing

from .._core import launcher
from .._core.dtypes import bfloat16, float16, int16, numpy
from .._core.grad_mode import no_grad
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ._mpi import Communicator

__all__ = [
    "ReduceOp", "Work", "all_gather", "all_gather_object", "all_reduce", "barrier", "broadcast", "destroy_process_group", "get_rank",
    "get_world_size", "init_process_group", "is_available", "is_initialized",
]

_DEFAULT_TIMEOUT = datetime.timedelta(minutes=30)

_is_initialized = False
_world: Communicator | None = None  # None for a group of one process


class ReduceOp(enum.Enum):
    """The reductions of ``all_reduce``. For bools, SUM and MAX mean "or", and PRODUCT and MIN mean "and"."""

    SUM, AVG, PRODUCT, MIN, MAX, BAND, BOR, BXOR = range(8)


ReduceOp.RedOpType = ReduceOp  # type: ignore[attr-defined] # PyTorch's name for the type of the members
# The MPI operation for each reduction, by NumPy's kind of dtype.
_INTEGER_OPERATIONS = {"SUM": "SUM", "PRODUCT": "PROD", "MIN": "MIN", "MAX": "MAX", "BAND": "BAND", "BOR": "BOR", "BXOR": "BXOR"}
_OPERATIONS = {
    "b": {"SUM": "LOR", "PRODUCT": "LAND", "MIN": "LAND", "MAX": "LOR", "BAND": "LAND", "BOR": "LOR", "BXOR": "LXOR"},
    "i": _INTEGER_OPERATIONS,
    "u": _INTEGER_OPERATIONS,
    "f": {"SUM": "SUM", "AVG": "SUM", "PRODUCT": "PROD", "MIN": "MIN", "MAX": "MAX"},
    "c": {"SUM": "SUM", "AVG": "SUM", "PRODUCT": "PROD"},
}


class Work:
    """The result of a call with ``async_op=True``. The operation has already finished."""

    def wait(self, timeout: datetime.timedelta | None = None) -> bool:
        """Return True at once."""
        return True

    def is_completed(self) -> bool:
        """Return True."""
        return True


# ---- the group ----------------------------------------------------------------------------------------------------------


def is_available() -> bool:
    """Return True. A group of one process works even without mpi4py."""
    return True


def is_initialized() -> bool:
    """Return whether ``init_process_group`` has been called, and the group has not been destroyed since."""
    return _is_initialized


def init_process_group(backend: str | None = None, init_method: str | None = None, timeout: typing.Any = None,
                       world_size: int = -1, rank: int = -1, **options: typing.Any) -> None:
    """Join the processes that mpiexec has started.

    MPI connects them, whatever `backend`, `init_method` and the option `device_id` say. `timeout`, a ``datetime.timedelta``, limits how
    long an operation waits for the other ranks; the default is 30 minutes. `world_size` defaults to the environment variable WORLD_SIZE,
    then to the number of processes of mpiexec, then to 1.

    For a world size above 1, raises RuntimeError if mpi4py is missing, or if `world_size` or `rank` differs from MPI's.
    """
    global _is_initialized, _world
    if _world is not None:
        raise RuntimeError("the process group is already initialized; call destroy_process_group first")
    size = launcher.world_size() if world_size < 0 else world_size
    if size != 1:
        if unknown := [name for name, value in options.items() if name != "device_id" and value is not None]:
            raise TypeError(f"{unknown[0]}: this option is not supported; leave it out")
        if not isinstance(timeout, (datetime.timedelta, type(None))):
            raise TypeError(f"timeout: expected a datetime.timedelta, but got {type(timeout).__name__}")
        _world = Communicator(size, rank, (_DEFAULT_TIMEOUT if timeout is None else timeout).total_seconds())
    _is_initialized = True


def destroy_process_group(group: object = None) -> None:
    """Leave the group, and wait for the other ranks to do so. This also happens when the process exits."""
    global _is_initialized, _world
    world = _communicator(group) if _is_initialized else None
    _is_initialized, _world = False, None
    if world is not None:
        world.close()


def _communicator(group: object) -> Communicator | None:
    """Return the group's communicator, or None if there is only one process."""
    if not _is_initialized and (size := launcher.world_size()) > 1:
        raise RuntimeError(f"this is one of {size} processes, but there is no process group; call init_process_group first")
    if _world is not None and group is not None:
        raise ValueError(f"group: {group!r}; only the group of all processes is supported, pass None")
    return _world


def get_rank(group: object = None) -> int:
    """Return the number of this process, from 0 to the world size minus 1."""
    world = _communicator(group)
    return 0 if world is None else world.rank


def get_world_size(group: object = None) -> int:
    """Return the number of processes."""
    world = _communicator(group)
    return 1 if world is None else world.size


# ---- collective operations ----------------------------------------------------------------------------------------------


def _described(tensor: Tensor, argument: str = "tensor") -> str:
    if not isinstance(tensor, Tensor):
        raise TypeError(f"{argument}: expected a spiraltorch tensor, but got {type(tensor).__name__}")
    return f"{tensor.numel()} {tensor.dtype}"


def _download(tensor: Tensor, as_bits: bool = False, divisor: int = 1) -> typing.Any:
    """Return a contiguous copy, divided by `divisor`. MPI has no 16-bit floats, so those become float32, or int16 with `as_bits`."""
    host = tensor.data.cpu()
    if host.dtype in (float16, bfloat16):
        host = host.view(int16) if as_bits else host.float()
    if divisor == 1:
        return numpy.array(host.numpy(), order="C")
    array = numpy.ascontiguousarray(host.numpy()).reshape(-1)
    with numpy.errstate(all="ignore"):  # a complex division would turn an infinity into NaN, so the parts are divided
        return (array.view(array.real.dtype) / divisor).view(array.dtype)


def _upload(tensor: Tensor, array: typing.Any) -> None:
    """Overwrite the tensor with an array of the dtype that `_download` returned."""
    array = array.reshape(tensor.shape)
    if tensor.dtype not in (float16, bfloat16):
        host = _wrap(array, tensor.dtype)
    elif array.dtype.kind == "i":
        host = _wrap(array, int16).view(tensor.dtype)
    else:
        host = _wrap(array).to(tensor.dtype)
    with no_grad():
        tensor.copy_(host.to(tensor.device))


def barrier(group: object = None, async_op: bool = False, device_ids: typing.Any = None) -> Work | None:
    """Wait until all ranks have called this function. `device_ids` has no effect."""
    if (world := _communicator(group)) is not None:
        world.agree("barrier")
    return Work() if async_op else None


def all_reduce(tensor: Tensor, op: ReduceOp | None = None, group: object = None, async_op: bool = False) -> Work | None:
    """Overwrite `tensor` with the elementwise reduction over all ranks. `op` defaults to ``ReduceOp.SUM``.

    The result is bit-identical on all ranks. MIN and MAX give NaN if any rank has one, and order -0 below +0. 16-bit floats are reduced in
    float32. Raises TypeError if the dtype does not support `op`.
    """
    if (world := _communicator(group)) is not None:
        op = ReduceOp.SUM if op is None else op
        if not isinstance(op, ReduceOp):
            raise TypeError(f"op: {op!r}; expected a ReduceOp, such as ReduceOp.SUM")
        description = _described(tensor)
        divides = op is ReduceOp.AVG and (tensor.dtype.is_floating_point or tensor.dtype.is_complex)
        array = _download(tensor, divisor=world.size if divides else 1)  # before the sum, which could overflow
        operations = _OPERATIONS[array.dtype.kind]
        if op.name not in operations:
            raise TypeError(f"op: {tensor.dtype} does not support {op.name}; use one of {', '.join(operations)}, or convert the tensor")
        world.agree(f"all_reduce({description}, {op.name})")
        world.all_reduce(array, operations[op.name])
        _upload(tensor, array)
    return Work() if async_op else None


def broadcast(tensor: Tensor, src: int, group: object = None, async_op: bool = False) -> Work | None:
    """Overwrite `tensor` with that of rank `src`."""
    description, world, size = _described(tensor), _communicator(group), get_world_size(group)
    if not 0 <= src < size:
        raise ValueError(f"src: {src}; expected a rank from 0 to {size - 1}")
    if world is not None:
        array = _download(tensor, as_bits=True)
        world.agree(f"broadcast({description}, src={src})")
        world.broadcast(array, src)
        if world.rank != src:
            _upload(tensor, array)
    return Work() if async_op else None


def all_gather(tensor_list: typing.Sequence[Tensor], tensor: Tensor, group: object = None, async_op: bool = False) -> Work | None:
    """Overwrite ``tensor_list[r]`` with the `tensor` of rank r. All tensors must have the same size and dtype."""
    description, world, size = _described(tensor), _communicator(group), get_world_size(group)
    if [_described(each, "tensor_list") for each in tensor_list] != [description] * size:
        raise ValueError(f"tensor_list: expected {size} tensors of {description} each, one for each rank")
    arrays = _download(tensor, as_bits=True)[None]
    if world is not None:
        world.agree(f"all_gather({description})")
        arrays = world.all_gather(arrays)
    for each, array in zip(tensor_list, arrays, strict=True):
        _upload(each, array)
    return Work() if async_op else None


def all_gather_object(object_list: list[typing.Any], obj: typing.Any, group: object = None) -> None:
    """Set ``object_list[r]`` to the `obj` of rank r. The objects are sent with pickle."""
    world, size = _communicator(group), get_world_size(group)
    if len(object_list) != size:
        raise ValueError(f"object_list: has {len(object_list)} entries; expected {size}, one for each rank")
    pickles = [pickle.dumps(obj)]  # first, because a failure after the agreement would leave the other ranks waiting
    if world is not None:
        world.agree("all_gather_object")
        pickles = world.all_gather_bytes(pickles[0])
    object_list[:] = map(pickle.loads, pickles)
