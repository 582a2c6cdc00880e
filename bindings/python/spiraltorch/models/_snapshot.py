# SPDX-License-Identifier: AGPL-3.0-or-later
"""Detects whether a model still computes the same function, so that what was computed or recorded with it is still valid."""
from __future__ import annotations

import itertools
import operator
import weakref
from typing import Any, Iterator, Sequence

from .. import _engine
from .._core.dtypes import numpy
from .._tensor import replay
from .._tensor.tensor import Tensor
from ..nn import _hooks
from ..nn.module import Module

_PACKAGE = __name__.partition(".")[0] + "."
_FORWARD_HOOKS = operator.itemgetter("_forward_hooks", "_forward_pre_hooks")
_MODEL_METHODS = ("_st_positions", "_st_decode", "_st_logits")


def _is_builtin(module: Module, method: str) -> bool:
    """Whether a method is this package's. Other code may depend on any state. ``functools.wraps`` copies __module__, but not this."""
    function = getattr(type(module), method)
    return method not in vars(module) and getattr(function, "__globals__", {}).get("__name__", "").startswith(_PACKAGE)


def _is_predictable(module: Module) -> bool:
    return (type(module).__module__.startswith(_PACKAGE) and _is_builtin(module, "forward") and _is_builtin(module, "__call__")
            and not module._buffers)


def _has_hooks(modules: Sequence[Module]) -> bool:
    tables = itertools.chain.from_iterable(map(_FORWARD_HOOKS, map(vars, modules)))
    return bool(_hooks._global_forward_hooks or _hooks._global_forward_pre_hooks) or any(tables)


def _attributes(modules: Sequence[Module]) -> Iterator[Any]:
    return itertools.chain.from_iterable(map(dict.values, map(vars, modules)))


def _writes(tensors: list[Tensor]) -> tuple[int, int]:
    return _engine.fingerprint(tensors, False), replay.writing_replays


class Snapshot:
    """The identities of a model's modules and their attributes, and the fingerprints of its tensors. It keeps no weight alive."""

    def __init__(self, modules: Sequence[Module]) -> None:
        attributes = list(_attributes(modules))
        tensors = [each for each in attributes if isinstance(each, Tensor)]
        self._modules, self._tensors = ([weakref.ref(each) for each in objects] for objects in (modules, tensors))
        self._ids = list(map(id, attributes))
        self._settings = [each for each in attributes if isinstance(each, (int, float, str, tuple, numpy.ndarray))]  # pins their ids
        self._writes = _writes(tensors)
        self._contents = (_engine.fingerprint(tensors, True), [(type(each), type(each).forward) for each in modules])

    @classmethod
    def of(cls, model: Module) -> Snapshot | None:
        """Return None if the model's results may depend on more than a snapshot has: on hooks, other code or dropout."""
        modules = list(model.modules())
        is_plain = all(_is_builtin(model, name) for name in _MODEL_METHODS) and all(map(_is_predictable, modules[1:]))
        return cls(modules) if is_plain and not _has_hooks(modules) and not any(each.training for each in modules) else None

    def is_current(self) -> bool:
        """Whether nothing was assigned, hooked or written. This is fast enough for each token, but misses writes by other libraries."""
        modules: list[Any] = [reference() for reference in self._modules]
        tensors: list[Any] = [reference() for reference in self._tensors]
        if any(map(operator.is_, modules + tensors, itertools.repeat(None))) or list(map(id, _attributes(modules))) != self._ids:
            return False
        return not _has_hooks(modules) and _writes(tensors) == self._writes

    def matches(self, later: Snapshot | None) -> bool:
        """Whether a snapshot that was just taken is of the same model, down to the bytes that other libraries can write to."""
        return later is not None and (self._ids, self._contents) == (later._ids, later._contents) and self.is_current()
