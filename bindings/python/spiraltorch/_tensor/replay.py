# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records the GPU work of a function, and runs that in place of later calls. include/spiraltorch/recording.h has the mechanism."""
from __future__ import annotations

import threading
import warnings
from typing import Any, Callable, Iterable, Sequence

from .. import _engine
from .._core.exports import set_module
from .._core.grad_mode import enable_grad, no_grad, tracks_grad
from . import hooks, random
from .backward import grad
from .tensor import Tensor

_MAX_RECORDINGS = 5  # without a replay; the first ones may upload weights or fill caches
writing_replays = 0  # the calls of a Replay that wrote to existing tensors, whose versions do not show it


class _Thread(threading.local):
    is_recording = False


_thread = _Thread()


def is_recording() -> bool:
    """Return whether this thread's GPU work is being recorded."""
    return _thread.is_recording


def _next_shift() -> int:
    """Return the shift of a replay's dropout draws. Seeds may be consecutive, and would give a layer the last mask of the next one."""
    return (random.next_dropout_seed() + 1) * 0x9E3779B97F4A7C15 % 2**63


def _upload(x: Tensor) -> None:
    """Put the elements on the GPU. It cannot hold some dtypes, or a huge complex tensor; operations on those fall back."""
    try:
        _engine.upload(x)
    except _engine.Error as error:
        if error.status != "ST_E_UNSUPPORTED":
            raise


class Recorder:
    """Runs a function of tensors whose shapes never change. Once two calls in a row have done the same work, later ones replay that.

    The function gets copies of the arguments on `device`, a GPU's id. A replay overwrites the tensors that it returned last.
    obstacle: None, or why the function will never be replayed.
    writes_older: whether it writes to tensors that existed before it ran.
    """

    def __init__(self, function: Callable[..., Any], device: str) -> None:
        self._function, self._device = function, device
        self._inputs: list[Tensor] = []
        self._recording: object = None
        self._hash: int | None = None
        self._result: Any = None
        self._attempts = self.writes_older = self._has_dropout = 0
        self._is_confirmed = False
        self.obstacle: str | None = None

    def __call__(self, arguments: Sequence[Tensor]) -> Any:
        if not self._inputs:
            self._inputs = [each._share()._to(self._device) for each in arguments]
        with no_grad():
            for own, argument in zip(self._inputs, arguments, strict=True):
                own.copy_(argument)
        if self.obstacle is not None or _thread.is_recording:
            return self._function(*self._inputs)
        for own in self._inputs:
            _upload(own)
        if not self._is_confirmed or not _engine.replay_recording(self._recording, self._has_dropout and _next_shift()):
            return self._record()
        self._attempts = 0
        return self._result

    def _record(self) -> Any:
        self._recording = self._result = None  # frees its memory for the next one
        earlier, self._hash, self._is_confirmed = self._hash, None, False
        if self._attempts == _MAX_RECORDINGS:  # the last one was outdated at once
            self.obstacle = "it replaces a tensor that it reads; write to that in place"
            return self._function(*self._inputs)
        passes, recording = hooks.count_passes(), _engine.begin_recording(self._device)
        try:
            _thread.is_recording = True
            result = self._function(*self._inputs)
        finally:
            _thread.is_recording, outcome = False, _engine.end_recording(recording)
        self._attempts += 1
        if hooks.count_passes() != passes:
            outcome = "it calls backward(); return the loss, and pass `parameters`"
        if not isinstance(outcome, str):
            self._hash, self.writes_older, self._has_dropout = outcome
            self._is_confirmed = self._hash == earlier
        if self._is_confirmed:
            self._recording, self._result = recording, result
        elif self._attempts == _MAX_RECORDINGS:
            self.obstacle = outcome if isinstance(outcome, str) else "its work differs from call to call; pass what changes as a tensor"
        return result


def _is_results(results: object) -> bool:
    return type(results) is tuple and len(results) > 0 and all(isinstance(each, Tensor) for each in results)


class Replay:
    """Wrap a function of GPU tensors, so that its dispatches are recorded and then replayed without running Python, like a CUDA graph.

    function: takes tensors, and returns a tensor or a tuple of them. It gets copies of the arguments, and the results are detached.
    parameters: if given, the first result is a loss, and each call replaces their ``grad`` by its gradient. Step the optimizer afterward.
        A frozen or unused parameter gets None. Without parameters, the function runs under ``no_grad``.

    Replays begin at about the fourth call with the same shapes. They see in-place changes of GPU tensors, such as weights, and draw new
    dropout masks. They do not see changes of Python objects or CPU tensors: after ``model.eval()``, for example, use another Replay.
    The memory of intermediate results stays reserved. Calls from several threads take turns, unless they are replayed as a part of another
    Replay. A backward pass does not notice if a replay has overwritten a tensor that it saved.

    If no argument is on a GPU, the function just runs. So does one that reads a result, falls back to the CPU, or does different work in
    each call, as with ``randn``; that causes a RuntimeWarning. Raises TypeError for arguments or results that are not tensors, and
    ValueError for an argument that requires a gradient.
    """

    def __init__(self, function: Callable[..., Any], parameters: Iterable[Tensor] = ()) -> None:
        self._function, self._parameters = function, list(parameters)
        if isinstance(parameters, Tensor) or not all(isinstance(each, Tensor) for each in self._parameters):
            raise TypeError("parameters: expected an iterable of tensors, such as model.parameters()")
        self._lock = threading.RLock()
        self._recorder: Recorder | None = None
        self._layout: object = None  # what the recorder is for
        self._last_layout: object = None

    def __call__(self, *arguments: Tensor) -> Any:
        """Return the function's results for these arguments."""
        global writing_replays
        for number, each in enumerate(arguments):
            if not isinstance(each, Tensor):
                raise TypeError(f"argument {number}: is {type(each).__name__}; a replay takes only tensors")
            if tracks_grad(each):
                raise ValueError(f"argument {number}: requires a gradient, which a replay does not pass back; detach it")
        trained = [each for each in self._parameters if each.requires_grad]
        with self._lock:
            recorder = self._recorder_for(arguments, trained)
            if recorder is None:
                results, gradients = _differentiate(self._function, trained, [each._share().clone() for each in arguments])
            else:
                results, gradients = recorder(arguments)
                gradients = [None if each is None else each.clone() for each in gradients]  # the next replay overwrites them
                writing_replays += recorder.writes_older
                if recorder.obstacle is not None:
                    warnings.warn(f"the function runs without a replay, because {recorder.obstacle}", RuntimeWarning, stacklevel=2)
            for parameter in self._parameters:
                if not parameter.requires_grad:
                    parameter.grad = None  # or else the optimizer would keep applying the last one
            for parameter, gradient in zip(trained, gradients, strict=True):
                parameter.grad = gradient
            return tuple(each.clone() for each in results) if isinstance(results, tuple) else results.clone()

    def _recorder_for(self, arguments: Sequence[Tensor], trained: Sequence[Tensor]) -> Recorder | None:
        """A single call with other shapes, such as the last batch of an epoch, does not cost the recording."""
        if _thread.is_recording:  # the outer function's replays would write to the recorder's inputs, without holding the lock
            return None
        device = next((each._device for each in arguments if each._device is not None), None)
        layout = ([(each._shape, each._kind, each._device) for each in arguments], list(map(id, trained)))
        is_repeated, self._last_layout = layout == self._last_layout, layout
        if device is not None and is_repeated and layout != self._layout:
            function = self._function  # a reference to self would delay freeing the memory
            self._layout, self._recorder = layout, Recorder(lambda *inputs: _differentiate(function, trained, inputs), device)
        return self._recorder if layout == self._layout and self._recorder is not None and self._recorder.obstacle is None else None


def _differentiate(function: Callable[..., Any], trained: Sequence[Tensor], arguments: Sequence[Tensor]) -> tuple[Any, Sequence[Any]]:
    """Return a function's detached results, and the gradients of the first."""
    with enable_grad() if trained else no_grad():
        returned = function(*arguments)
    results = (returned,) if isinstance(returned, Tensor) else returned
    if not _is_results(results):
        raise TypeError(f"function: returned {type(returned).__name__}; expected a tensor, or a tuple of tensors")
    gradients = grad(results[0], trained, allow_unused=True) if trained else ()
    return returned._share() if isinstance(returned, Tensor) else tuple(each._share() for each in results), gradients


set_module("spiraltorch.accelerator", Replay)
