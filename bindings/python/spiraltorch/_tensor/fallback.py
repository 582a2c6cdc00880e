# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs Python code that needs the CPU on GPU tensors.

The engine falls back to the host by itself where it has no GPU kernel. An operator that is written in Python can fail in two further ways:
it reads elements with NumPy, or it combines its input with a floating-point tensor that it created on the CPU. Both raise ST_E_DEVICE,
and the operator table then calls `retry`. So a new operator works on GPUs before it is ported.
"""
from __future__ import annotations

import contextvars
import functools
import typing

from .. import _engine
from .._core import placement
from .._core.placement import on_host as on_host
from .._engine import Value

_Function = typing.Callable[..., typing.Any]
is_on_stand_ins = contextvars.ContextVar("an operator runs on zeros that stand for meta tensors", default=False)


def map_tensors(function: _Function, nested: typing.Any) -> typing.Any:
    """Apply a function to the tensors in nested tuples, lists and dicts. Containers without tensors are not copied."""
    if isinstance(nested, Value):
        return function(nested)
    if not isinstance(nested, (tuple, list, dict)):
        return nested
    old = list(nested.values() if isinstance(nested, dict) else nested)
    new = [map_tensors(function, each) for each in old]
    if all(a is b for a, b in zip(old, new, strict=True)):
        return nested
    if isinstance(nested, dict):
        copy = nested.copy()
        copy.update(zip(nested, new, strict=True))
        return copy
    return type(nested)(*new) if hasattr(nested, "_fields") else type(nested)(new)


def to_device(x: typing.Any, device: str | None) -> typing.Any:
    """Return a tensor on the device with this id, or on the CPU for None. It is not copied if it is already there."""
    return x if x._device == device else x._to_meta() if device == "meta" else x._to(device or "cpu")


def is_in_place(name: str) -> bool:
    """Whether the operator with this name writes to its first argument."""
    if name.startswith("__"):
        return name == "__setitem__" or (name.startswith("__i") and name != "__invert__")
    return name.endswith("_")


def retry(error: _engine.Error, name: str, function: _Function, args: typing.Any, keywords: typing.Any) -> typing.Any:
    """Call a function again on copies on the CPU, and move its results and writes back. Raises `error` if the arguments are to blame."""
    tensors: dict[int, typing.Any] = {}
    map_tensors(lambda each: tensors.setdefault(id(each), each), (args, keywords))
    target = args[0] if is_in_place(name) and args else None
    devices = {each._device for each in tensors.values() if each._device or each is target or (each._shape and each.dtype._category > 1)}
    if getattr(error, "status", "") != "ST_E_DEVICE" or len(devices) != 1 or None in devices:
        raise error
    if devices == {"meta"}:
        outer = is_on_stand_ins.set(True)
        try:
            return next(each for each in tensors.values() if each.is_meta)._infer(name, function, args, keywords)
        finally:
            is_on_stand_ins.reset(outer)
    device, copies = devices.pop(), {key: to_device(each, None) for key, each in tensors.items()}
    public_name = name if name.startswith("__") else name.removeprefix("_")
    placement.count_fallback(public_name)  # after the download, which raises the real error if the GPU is unusable
    versions = {key: each._version for key, each in copies.items()}
    args, keywords = map_tensors(lambda each: copies[id(each)], (args, keywords))
    result = function(*args, **keywords)
    originals = {id(copy): tensors[key] for key, copy in copies.items()}
    for key, copy in copies.items():
        if copy is not tensors[key] and (tensors[key] is target or copy._version != versions[key]):
            (tensors[key].copy_ if tensors[key]._shape == copy._shape else tensors[key]._become)(to_device(copy, device))
    return map_tensors(lambda each: originals[id(each)] if id(each) in originals else to_device(each, device), result)


def with_retry(function: _Function) -> _Function:
    """Return a function that calls `retry` after an error."""
    @functools.wraps(function)
    def call(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        try:
            return function(*args, **keywords)
        except _engine.Error as error:
            return retry(error, function.__name__, function, args, keywords)

    return call
