# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch-compatible switches for gradient tracking. The mode is thread-local, and a new thread starts with tracking enabled."""
from __future__ import annotations

import functools
import inspect
import threading
import typing

from .. import _engine
from .exports import set_module

_Function = typing.TypeVar("_Function", bound=typing.Callable[..., typing.Any])


def is_grad_enabled() -> bool:
    """Return whether autograd tracks operations in the current thread."""
    return _engine.is_recording()


class _Inference(threading.local):
    is_enabled = False


_inference = _Inference()


def is_inference_mode_enabled() -> bool:
    """Return whether the current thread is inside ``inference_mode()``."""
    return _inference.is_enabled


def tracks_grad(*operands: object) -> bool:
    """Return whether gradient tracking is enabled and at least one operand is a tensor that requires a gradient."""
    for each in operands:  # a generator would take three times as long
        if isinstance(each, _engine.Value) and each.requires_grad:
            return _engine.is_recording()
    return False


class _GradMode:
    """A context manager that enables or disables gradient tracking. It also decorates functions and generators."""

    def __new__(cls, *given: typing.Any, **words: object) -> typing.Any:
        """Allow use as a decorator without parentheses: ``@no_grad`` is ``@no_grad()``."""
        return typing.cast(typing.Any, cls)()(given[0]) if given and callable(given[0]) else super().__new__(cls)

    def __init__(self, mode: bool) -> None:
        self.mode = mode

    def __enter__(self) -> None:
        self.before = _engine.set_recording(self.mode)

    def __exit__(self, *_: object) -> None:
        _engine.set_recording(self.before)

    def __call__(self, function: _Function) -> _Function:
        is_inference = isinstance(self, inference_mode)
        context = functools.partial(inference_mode if is_inference else _GradMode, not self.mode if is_inference else self.mode)

        @functools.wraps(function)
        def call(*arguments: object, **words: object) -> typing.Any:
            with context():
                return function(*arguments, **words)

        @functools.wraps(function)
        def generate(*arguments: object, **words: object) -> typing.Any:
            """Apply the mode only while the generator runs, and restore the caller's mode at each yield."""
            steps = function(*arguments, **words)
            resume, given = steps.send, None
            while True:
                try:
                    with context():
                        item = resume(given)
                except StopIteration as end:
                    return end.value
                try:
                    resume, given = steps.send, (yield item)
                except BaseException as error:  # forward throw() and close() to the generator
                    resume, given = steps.throw, error

        return typing.cast(_Function, generate if inspect.isgeneratorfunction(function) else call)


class no_grad(_GradMode):
    """Context manager and decorator that disables gradient tracking in the current thread."""

    def __init__(self) -> None:
        super().__init__(False)


class enable_grad(_GradMode):
    """Context manager and decorator that enables gradient tracking in the current thread, even inside ``no_grad``."""

    def __init__(self) -> None:
        super().__init__(True)


class inference_mode(_GradMode):
    """Context manager and decorator that is equivalent to ``no_grad``, or to ``enable_grad`` if `mode` is False.

    Unlike in PyTorch, tensors created inside it are ordinary tensors.
    """

    def __init__(self, mode: bool = True) -> None:
        super().__init__(not mode)

    def __enter__(self) -> None:
        super().__enter__()
        self._was_enabled, _inference.is_enabled = _inference.is_enabled, not self.mode

    def __exit__(self, *_: object) -> None:
        _inference.is_enabled = self._was_enabled
        super().__exit__()


class set_grad_enabled(_GradMode):
    """Enable or disable gradient tracking in the current thread.

    A plain call takes effect immediately. As a context manager or decorator, it restores the previous mode on exit.
    """

    def __init__(self, mode: bool) -> None:
        super().__init__(mode)
        self.before = _engine.set_recording(mode)

    def __enter__(self) -> None:
        """Do nothing: the constructor has already set the mode."""

    def __call__(self, function: _Function) -> _Function:
        _engine.set_recording(self.before)
        return super().__call__(function)


set_module("spiraltorch", is_grad_enabled, no_grad, enable_grad, inference_mode, set_grad_enabled)
