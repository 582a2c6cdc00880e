# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensor hooks: functions that the backward pass calls with a tensor's gradient."""
from __future__ import annotations

import collections
import itertools
import threading
import typing
import weakref

from .._core.exports import set_module
from . import linked_grads
from .memory_order import row_major_copy
from .ops import Tensor

_Table = typing.OrderedDict[int, typing.Callable[..., typing.Any]]  # unlike a plain dict, it can be weakly referenced
_ids = itertools.count()


class RemovableHandle:
    """The key ``id`` of a hook in `hooks_dict`. ``remove()``, or the end of a ``with`` block, unregisters the hook.

    `extra_dict` is a dict, or a list of dicts, from which the key is removed too. All must be instances of ``OrderedDict``.
    """

    def __init__(self, hooks_dict: typing.Any, *, extra_dict: typing.Any = None) -> None:
        others = [] if extra_dict is None else [extra_dict] if isinstance(extra_dict, dict) else extra_dict
        self._tables = [weakref.ref(table) for table in (hooks_dict, *others)]
        self.id = next(key for key in _ids if key not in hooks_dict)  # an unpickled module has the keys of another process

    def remove(self) -> None:
        """Unregister the hook. Further calls do nothing."""
        for reference in self._tables:
            if (table := reference()) is not None:
                table.pop(self.id, None)

    def __getstate__(self) -> tuple[int, list[typing.Any]]:
        return self.id, [table for reference in self._tables if (table := reference()) is not None]

    def __setstate__(self, state: tuple[int, list[typing.Any]]) -> None:
        self.id, self._tables = state[0], [weakref.ref(table) for table in state[1]]

    def __enter__(self) -> RemovableHandle:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()


def add_hook(table: _Table, hook: typing.Callable[..., typing.Any], prepend: bool = False,
             flags: typing.Sequence[dict[int, bool]] = ()) -> RemovableHandle:
    """Enter a hook in a table, and its key in the tables of its options."""
    if not callable(hook):
        raise TypeError(f"hook: expected a function, but got {type(hook).__name__}")
    handle = RemovableHandle(table, extra_dict=flags)
    table[handle.id] = hook
    table.move_to_end(handle.id, last=not prepend)
    for flagged in flags:
        flagged[handle.id] = True
    return handle


class Hooks:
    """All hooks of one value in the computation graph, which owns this object. It refers to the tensor only weakly."""

    def __init__(self) -> None:
        self.on_gradient: _Table = collections.OrderedDict()
        self.after_accumulation: _Table = collections.OrderedDict()
        self.tensor: typing.Callable[[], Tensor | None] = lambda: None
        self.twin: Hooks | None = None  # those of the same tensor in a checkpoint's second call
        self.is_replaced = False  # these are such a twin

    def __call__(self, gradient: Tensor | None) -> Tensor | None:
        """Return the gradient after all hooks. None means that the gradient has been accumulated in a leaf."""
        if self.is_replaced:
            return gradient
        if gradient is None:
            x = self.tensor()
            if linked_grads.entries and x is not None:
                linked_grads.write_back(x)
            for hook in list(self.after_accumulation.values()) if x is not None else ():
                hook(x)
            return None
        for hook in list(self.on_gradient.values()):
            gradient = _replacement(gradient, hook(gradient))
        self._retain(gradient)
        if linked_grads.entries and (x := self.tensor()) is not None:
            linked_grads.refresh(x)
        return gradient

    def _retain(self, gradient: Tensor) -> None:
        x = self.tensor()
        if x is not None and x._st_retaining is self:
            x._st_retained = row_major_copy(gradient) if x._st_retained is None else x._st_retained + gradient
        if self.twin is not None:
            self.twin._retain(gradient)

    def replace_twin(self, twin: Hooks) -> None:
        """Run instead of `twin`, which would see only a part of the gradient. If its tensor retains the gradient, it gets the whole."""
        self.twin, twin.is_replaced = twin, True


def _replacement(gradient: Tensor, found: object) -> Tensor:
    if found is None:
        return gradient
    if not isinstance(found, Tensor):
        raise TypeError(f"a hook must return a tensor or None, but returned {type(found).__name__}")
    if found._shape != gradient._shape or found.dtype is not gradient.dtype:
        raise RuntimeError(f"a hook returned {found.dtype} of shape {found._shape} for {gradient.dtype} of shape {gradient._shape}")
    return found


def hooks_of(x: Tensor, method: str) -> Hooks:
    """Return the hooks of a tensor. Raises RuntimeError, which names the method, if it does not require a gradient."""
    if not x.requires_grad:
        raise RuntimeError(f"{method}: the tensor does not require a gradient; call requires_grad_() first")

    hooks = typing.cast(Hooks, x._hooks(Hooks))
    hooks.tensor = weakref.ref(x)
    return hooks


class _Pass(threading.local):
    callbacks: list[typing.Callable[[], None]] | None = None  # None outside a backward pass
    count = 0


_pass = _Pass()


def run_pass(backward: typing.Callable[..., None], *arguments: typing.Any) -> None:
    """Call `backward`, and then the functions that its hooks gave to ``after_pass``. A nested pass leaves those to the outermost."""
    for leaf in linked_grads.refresh_all() if linked_grads.entries else ():
        if leaf.requires_grad:
            hooks_of(leaf, "backward")  # they exchange its gradient with the source, before and after it is accumulated
    if _pass.callbacks is not None:
        backward(*arguments)
        return
    callbacks: list[typing.Callable[[], None]] = []
    _pass.callbacks = callbacks
    _pass.count += 1
    try:
        backward(*arguments)
    finally:
        _pass.callbacks = None
    for callback in callbacks:
        callback()


def count_passes() -> int:
    """Return how many backward passes of this thread have accumulated gradients in leaves."""
    return _pass.count


def after_pass(callback: typing.Callable[[], None]) -> None:
    """From a hook: call `callback` once, when the current backward pass has accumulated all gradients."""
    if _pass.callbacks is not None and callback not in _pass.callbacks:
        _pass.callbacks.append(callback)


set_module("spiraltorch.utils.hooks", RemovableHandle)
