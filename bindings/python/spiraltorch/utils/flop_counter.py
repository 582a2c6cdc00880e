# SPDX-License-Identifier: AGPL-3.0-or-later
"""Counts the floating-point operations of a forward pass, like ``torch.utils.flop_counter``.

>>> import spiraltorch as st
>>> with FlopCounterMode(display=False) as counter:
...     _ = st.nn.Linear(4, 3)(st.ones(2, 4))
>>> counter.get_total_flops()
48
"""
from __future__ import annotations

import collections
import contextlib
import math
import threading
import typing
from collections.abc import Callable, Sequence

from .. import _engine
from .._tensor import ops
from .._tensor.tensor import Tensor
from ..nn._hooks import register_module_forward_hook, register_module_forward_pre_hook
from ..nn._operators import convolution
from ..nn.module import Module

__all__ = ["FlopCounterMode"]

_Count = Callable[[Tensor, Sequence[typing.Any], Sequence[int]], int]

# For each fused operation: its name, and its number of multiplications, given the result, the operands and the integer options.
_PRODUCTS: dict[int, tuple[str, _Count]] = {
    ops._MATMUL: ("matmul", lambda result, operands, transposes: result.numel() * operands[0]._shape[-2 if transposes[0] else -1]),
    ops._LINEAR: ("linear", lambda result, operands, _: result.numel() * operands[0]._shape[-1]),
    ops._EXPERT_LINEAR: ("linear", lambda result, operands, _: result.numel() * operands[0]._shape[-1]),
    ops._CONV2D: ("convolution", lambda result, operands, _: result.numel() * math.prod(operands[1]._shape[1:])),
    ops._CONV_TRANSPOSE2D: ("convolution", lambda _, operands, __: operands[0].numel() * math.prod(operands[1]._shape[1:])),
    ops._ATTENTION: ("attention", lambda result, operands, _: (operands[0].numel() + result.numel()) * operands[1]._shape[-2]),
    ops._RECURRENT: ("recurrent", lambda _, operands, __: operands[0].numel() * operands[1]._shape[1]),
}
_PRODUCTS[ops._SCALED_ATTENTION] = _PRODUCTS[ops._ATTENTION]
_BACKWARD_PASSES = ("_backward", "_backward_recorded", "_differentiate", "_differentiate_since")

_open: list[FlopCounterMode] = []  # the counters of all threads, which share one set of wrappers
_wrappers = contextlib.ExitStack()
_lock = threading.Lock()


class FlopCounterMode:
    """A context manager that counts two operations for each multiplication in matrix products, convolutions and attention.

    It counts in the calling thread, for each module and in total. On exit, `display` prints the modules down to `depth`. `mods` is
    unnecessary, as in PyTorch. A backward pass within the block raises NotImplementedError, and so does `custom_mapping`.
    """

    def __init__(self, mods: object = None, depth: int | None = 2, display: bool = True, custom_mapping: object = None) -> None:
        if custom_mapping:
            raise NotImplementedError("custom_mapping: SpiralTorch has no ATen operators to map; leave it None")
        self.depth, self.display = depth, display
        self.flop_counts: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)

    def get_total_flops(self) -> int:
        """Return the count of the last block."""
        return sum(self.flop_counts.get("Global", {}).values())

    def get_flop_counts(self) -> dict[str, dict[str, int]]:
        """Return the counts by kind of operation, for "Global" and for each module, under a name such as "Net.layers.0"."""
        return {name: dict(counts) for name, counts in self.flop_counts.items()}

    def get_table(self, depth: int | None = None) -> str:
        """Return a line for each module down to `depth`, by default the constructor's."""
        depth = self.depth if depth is None else depth
        totals = {name: sum(counts.values()) for name, counts in self.flop_counts.items() if depth is None or name.count(".") < depth}
        return "\n".join(f"{name:{max(map(len, totals))}}  {total:>18,} FLOP" for name, total in totals.items())

    def __enter__(self) -> FlopCounterMode:
        self.flop_counts.clear()
        self._thread, self._is_paused = threading.get_ident(), False
        self._names: dict[int, str] = {}
        self._running: list[tuple[Module, str]] = []
        self._hooks = [register_module_forward_pre_hook(self._enter_module),
                       register_module_forward_hook(self._leave_module, always_call=True)]
        with _lock:
            if not _open:
                _install_wrappers()
            _open.append(self)
        return self

    def __exit__(self, *_: object) -> None:
        while self._hooks:
            self._hooks.pop().remove()
        with _lock:
            _open.remove(self)
            if not _open:
                _wrappers.close()
        if self.display:
            print(self.get_table())

    def _is_counting(self) -> bool:
        return threading.get_ident() == self._thread and not self._is_paused

    def _enter_module(self, module: Module, args: object) -> None:
        if self._is_counting():
            if id(module) not in self._names:
                for name, each in module.named_modules(prefix=type(module).__name__):
                    self._names.setdefault(id(each), name)
            self._running.append((module, self._names[id(module)]))

    def _leave_module(self, module: Module, args: object, result: object) -> None:
        if self._is_counting() and self._running and self._running[-1][0] is module:
            self._running.pop()

    def _add(self, operation: int, result: Tensor, operands: Sequence[object], integers: Sequence[int]) -> None:
        kind, count = _PRODUCTS[operation]
        for name in dict.fromkeys(["Global", *(name for _, name in self._running)]):
            self.flop_counts[name][kind] += 2 * count(result, operands, integers)


def _counters() -> list[FlopCounterMode]:
    """Return the counters of the calling thread."""
    return [counter for counter in _open.copy() if counter._is_counting()]


def _counted_operation(operate: Callable[..., Tensor], operation: int, operands: typing.Any, integers: typing.Any,
                       *options: typing.Any) -> Tensor:
    result = operate(operation, operands, integers, *options)
    for counter in _counters() if operation in _PRODUCTS else ():
        counter._add(operation, result, operands, integers)
    return result


def _counted_convolution(convolve: Callable[..., Tensor], x: Tensor, weight: Tensor, *options: typing.Any) -> Tensor:
    """Count the outputs that are kept: for some strides and dilations, the kernel computes more."""
    counters = _counters()
    for counter in counters:
        counter._is_paused = True
    try:
        result = convolve(x, weight, *options)
    finally:
        for counter in counters:
            counter._is_paused = False
    for counter in counters:
        counter._add(ops._CONV2D, result, (x, weight), ())
    return result


def _rejected_backward(backward: Callable[..., object], *arguments: object) -> object:
    if _counters():
        raise NotImplementedError("FlopCounterMode: SpiralTorch cannot count a backward pass; run it after the block")
    return backward(*arguments)


def _wrap(owner: object, name: str, wrapper: Callable[..., object]) -> None:
    original = getattr(owner, name)
    _wrappers.callback(setattr, owner, name, original)
    setattr(owner, name, lambda *arguments: wrapper(original, *arguments))


def _install_wrappers() -> None:
    """Replacing these functions only while a counter is open keeps the operators free of any cost at other times."""
    _wrap(_engine, "operate", _counted_operation)
    _wrap(convolution, "_fused", _counted_convolution)
    for name in _BACKWARD_PASSES:
        _wrap(Tensor, name, _rejected_backward)
