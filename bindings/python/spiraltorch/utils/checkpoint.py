# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradient checkpointing, compatible with ``torch.utils.checkpoint``: it saves memory by computing activations twice.

>>> import spiraltorch as st
>>> x = st.tensor([1.0, 2.0], requires_grad=True)
>>> st.utils.checkpoint.checkpoint(lambda x: (x * x * x).sum(), x).backward()
>>> x.grad.tolist()
[3.0, 12.0]
"""
from __future__ import annotations

import contextlib
import functools
import typing

from .. import _engine
from .._core.grad_mode import enable_grad, is_grad_enabled
from .._tensor.backward import SavedTensor, joined
from .._tensor.random import get_rng_state, set_rng_state
from .._tensor.tensor import Tensor

__all__ = ["checkpoint", "checkpoint_sequential"]

_Contexts = tuple[typing.ContextManager[typing.Any], typing.ContextManager[typing.Any]]


def _map_tensors(change: typing.Callable[[Tensor], typing.Any], tree: typing.Any) -> typing.Any:
    """Apply a function to the tensors in nested tuples, lists and dicts. Other objects are kept as they are."""
    if isinstance(tree, Tensor):
        return change(tree)
    if type(tree) in (tuple, list):
        return type(tree)(_map_tensors(change, each) for each in tree)
    if isinstance(tree, tuple) and hasattr(tree, "_make"):
        return tree._make(_map_tensors(change, each) for each in tree)
    return {key: _map_tensors(change, each) for key, each in tree.items()} if type(tree) is dict else tree


def _tensors_in(tree: object) -> list[Tensor]:
    found: list[Tensor] = []
    _map_tensors(found.append, tree)
    return found


@contextlib.contextmanager
def _random_state(state: Tensor | None) -> typing.Iterator[None]:
    if state is None:
        yield
        return
    present = get_rng_state()
    set_rng_state(state)
    try:
        yield
    finally:
        set_rng_state(present)


class _Segment:
    """One checkpointed call. Its sources are the older tensors that it reads and that require a gradient: arguments and parameters."""

    def __init__(self, call: functools.partial[typing.Any], preserves_rng_state: bool, context: typing.ContextManager[typing.Any]) -> None:
        self.call, self.context = call, context
        self.random_state = get_rng_state() if preserves_rng_state else None
        self.saved = [SavedTensor(each) for each in _tensors_in((call.args, call.keywords))]
        self.sources: list[int] = []
        self.shapes: list[tuple[int, ...]] = []

    def run(self) -> tuple[_engine.Value, typing.Any, list[Tensor]]:
        """Return a value that is older than the call's graph, the call's result, and its tensors that require a gradient."""
        start = _engine.value("float32", (0,), None, False)
        result = self.call()
        return start, result, [each for each in _tensors_in(result) if each.requires_grad]

    def record(self) -> typing.Any:
        """Run the call, and replace its graph with one node that depends on its sources."""
        start, result, outputs = self.run()
        found = joined(outputs, outputs)._differentiate_since(start, False) if outputs else []
        if not found:
            return result
        self.sources, self.shapes = [key for key, _, _ in found], [each._shape for each in outputs]
        self.saved += [SavedTensor(source) for _, source, _ in found]
        node, numbers = _engine.callback(self, tuple(source for _, source, _ in found), len(outputs)), iter(range(len(outputs)))
        return _map_tensors(lambda each: node._output(next(numbers), each) if each.requires_grad else each, result)

    def __call__(self, node: _engine.Value, gradients: tuple[Tensor | None, ...], needed: bytes) -> tuple[typing.Any, ...]:
        """Run the call again, and return the gradients of its sources."""
        for each in self.saved:
            each.unpack()
        with _random_state(self.random_state), enable_grad(), self.context:
            start, _, outputs = self.run()
        if [each._shape for each in outputs] == self.shapes:
            found = {key: gradient for key, _, gradient in joined(outputs, gradients)._differentiate_since(start, True)}
            if found.keys() == set(self.sources):
                return tuple(found[key] for key in self.sources)
        raise RuntimeError("checkpoint: the function used or returned other tensors when it ran again; it must compute the same both times")


def checkpoint(function: typing.Callable[..., typing.Any], *args: object, use_reentrant: bool | None = None,
               preserve_rng_state: bool = True, context_fn: typing.Callable[[], _Contexts] | None = None, **kwargs: object) -> typing.Any:
    """Return ``function(*args, **kwargs)`` without keeping its intermediate results. The backward pass calls the function again.

    The result may be a tensor, or nested tuples, lists and dicts. Gradients reach the arguments and all other tensors that the function
    reads, such as parameters. None of these may change in place before the backward pass.

    With `preserve_rng_state`, both calls draw the same random numbers, which dropout needs, unless another thread draws from the default
    generator meanwhile. `context_fn` returns two context managers, one for each call. Either value of `use_reentrant` behaves like
    PyTorch's False: ``autograd.grad`` and ``create_graph`` work.
    """
    first, second = context_fn() if context_fn is not None else (contextlib.nullcontext(), contextlib.nullcontext())
    call = functools.partial(function, *args, **kwargs)
    with first:
        return _Segment(call, preserve_rng_state, second).record() if is_grad_enabled() else call()


def checkpoint_sequential(functions: typing.Iterable[typing.Callable[[typing.Any], typing.Any]], segments: int, input: object,
                          use_reentrant: bool | None = None, preserve_rng_state: bool = True) -> typing.Any:
    """Apply a ``Sequential`` or a list of functions to `input`, in `segments` equal parts. All parts but the last are checkpointed."""
    steps = list(functions)
    if not 1 <= segments <= len(steps):
        raise ValueError(f"segments: is {segments}; expected 1 to {len(steps)}, the number of functions")
    size = len(steps) // segments

    def run(part: list[typing.Callable[[typing.Any], typing.Any]], x: object) -> typing.Any:
        for step in part:
            x = step(x)
        return x

    for first in range(0, size * (segments - 1), size):
        input = checkpoint(run, steps[first:first + size], input, preserve_rng_state=preserve_rng_state)
    return run(steps[size * (segments - 1):], input)
