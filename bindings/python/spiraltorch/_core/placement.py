# SPDX-License-Identifier: AGPL-3.0-or-later
"""The GPUs that tensors live on: their names, and the count and warning of operations that fall back to the host.

The engine knows a GPU by an id such as "wgpu:0". Programs may use other names for it: PyTorch calls AMD's GPUs "cuda" and Apple's "mps",
and ``as_torch(cuda=...)`` gives any GPU the name "cuda". Tensors report the name that the program knows.
"""
from __future__ import annotations

import functools
import sys
import typing

from .. import _engine
from .devices import CPU, META, DeviceLike, device
from .errors import ArgumentError, warn_caller
from .exports import set_module

opened: dict[str, device] = {}  # the name of each id that is in use
aliases: dict[str, str] = {}  # the id of a name such as "cuda:0"
on_first_gpu: list[typing.Callable[[], None]] = []  # prepares higher layers; threads may call one twice
default_index: dict[str, int] = {}  # by the device's type; see cuda.set_device
allows_fallback = True
fallbacks = 0  # those of Python code; the engine counts its own
_is_cuda_renamed = False  # see call_it_cuda
_warned: set[str] = set()
HOST_DTYPES = ("float64", "complex128")  # GPUs store these, but have no kernels for them


class FallbackWarning(RuntimeWarning):
    """An operation on GPU tensors has no GPU kernel, and ran on the CPU. It is issued once for each operation."""


class DownloadWarning(UserWarning):
    """An operation that always computes on the CPU downloaded a GPU tensor. It is issued once for each operation, and is no fallback."""


def find(type: str) -> list[dict[str, typing.Any]]:
    """Return the GPUs that PyTorch's name `type` stands for, or for any other name those of that backend."""
    gpus = [each for each in _engine.devices() if each["id"] != "cpu" and each["available"]]
    for backend in ("cuda", "hip") if type == "cuda" else ("mps", "wgpu") if type == "mps" and sys.platform == "darwin" else (type,):
        if found := [each for each in gpus if each["id"].partition(":")[0] == backend]:
            return found
    return []


def resolve(given: DeviceLike, argument: str = "device") -> str | None:
    """Return the id of the GPU that a name stands for, and open it. Returns None for the CPU, and "meta" for the meta device.

    Raises ValueError for unknown names.
    """
    if given is None or given is CPU or given == "cpu":
        return None
    kind, _, number = (f"cuda:{given}" if type(given) is int else str(given)).partition(":")
    if kind in ("cpu", "meta"):
        return None if kind == "cpu" else kind
    if kind == "cuda" and _is_cuda_renamed and number.isdecimal():  # each rank of a job asks for cuda:LOCAL_RANK
        number = "0"
    name = f"{kind}:{number or default_index.get(kind, 0)}"
    if aliases.get(name) in opened:
        return aliases[name]
    index = name.partition(":")[2]
    found = aliases.get(name) or next((each["id"] for each in find(kind) if each["id"].partition(":")[2] == index), None)
    if found is None:
        known = ", ".join(each["id"] for each in _engine.devices() if each["available"])
        reason = next((f" ({each['reason']})" for each in _engine.devices() if each["id"] == name and each["reason"]), "")
        raise ArgumentError(f"{argument}: {given!r} is not available; the devices are {known}{reason}")
    _engine.use_gpus(warn_of_fallback)
    _engine.device_counts(found)
    for prepare in on_first_gpu[:]:
        prepare()
    on_first_gpu.clear()  # not earlier, or another thread could go on unprepared
    opened.setdefault(found, device(next((alias for alias, each in aliases.items() if each == found), name)))
    aliases[name] = found
    return found


def resolve_for_tensor(given: DeviceLike) -> str | None:
    """Like `resolve`. But on a machine without a CUDA device, a bare number means the CPU, with a warning."""
    if type(given) is int and "cuda:0" not in aliases and not find("cuda"):
        warn_caller(f"device: {given} means cuda:{given}, which is not available, so the tensor is on the CPU", FallbackWarning)
        return None
    return resolve(given)


def name_of(found: str | None) -> device:
    """Return the name that the program knows for a result of `resolve`."""
    return CPU if found is None else META if found == "meta" else opened[found]


def call_it_cuda(given: DeviceLike) -> None:
    """Make "cuda", with any index, the name of a GPU."""
    global _is_cuda_renamed
    found = resolve(given, "cuda")
    if found is None or found == "meta":
        raise ValueError(f'cuda: {given!r} is not a GPU; give a name such as "wgpu", or None')
    if aliases.setdefault("cuda:0", found) != found:
        raise RuntimeError(f'cuda: {given!r}; "cuda" already stands for {aliases["cuda:0"]}')
    opened[found], _is_cuda_renamed = device("cuda:0"), True


def _warn_once(message: str, category: type[Warning]) -> None:
    if message not in _warned:
        _warned.add(message)
        warn_caller(message, category)


def warn_of_fallback(operation: str) -> None:
    """Warn that an operation runs on the CPU, unless that has been done for this operation."""
    _warn_once(f"{operation}: there is no GPU kernel for these operands, so it runs on the CPU", FallbackWarning)


def count_fallback(operation: str) -> None:
    """Call this before computing on the host with downloaded tensors. Raises Error if fallbacks are not allowed."""
    global fallbacks
    if not allows_fallback:
        error = _engine.Error(f"{operation}: there is no GPU kernel for these operands, and host fallbacks are not allowed")
        error.status, error.message = "ST_E_UNSUPPORTED", error.args[0]
        raise error
    fallbacks += 1
    warn_of_fallback(operation)


def warn_of_host_work(operation: str) -> None:
    """Declare the download of an operation that always computes on the CPU. It is no fallback, so ``allow_fallback(False)`` allows it."""
    _warn_once(f"{operation}: computes on the CPU, so it downloads a tensor and waits for the GPU; give CPU tensors", DownloadWarning)


def on_host(operation: str, x: typing.Any, declare: typing.Callable[[str], None] = count_fallback) -> typing.Any:
    """Download a GPU tensor for an operation that computes on the CPU, and declare that. Anything else is returned as it is."""
    if not isinstance(x, _engine.Value) or x._device is None:
        return x
    copy = x._to("cpu")
    declare(operation)  # after the download, which raises the real error if the GPU is unusable
    return copy


downloaded = functools.partial(on_host, declare=warn_of_host_work)
set_module("spiraltorch.accelerator", DownloadWarning, FallbackWarning)
