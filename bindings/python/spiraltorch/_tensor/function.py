# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operations with a custom backward pass. They are public as ``autograd.Function``, and some operators are written with them."""
from __future__ import annotations

import functools
import inspect
import typing

from .. import _engine
from .._core.exports import set_module
from .._core.grad_mode import is_grad_enabled, no_grad
from .backward import SavedTensor
from .ops import Tensor

_Backward = typing.TypeVar("_Backward", bound=typing.Callable[..., typing.Any])
_signature = functools.lru_cache(maxsize=256)(inspect.signature)


class FunctionCtx:
    """The context that a Function's ``forward`` passes to its ``backward``. Other data may be stored in attributes of your own.

    ``needs_input_grad`` has a bool for each argument of ``apply``, which tells whether it needs a gradient.
    """

    needs_input_grad: tuple[bool, ...] = ()
    _st_to_save: tuple[Tensor | None, ...] = ()
    _st_dirty: tuple[Tensor, ...] = ()
    _st_non_differentiable: tuple[Tensor, ...] = ()
    _st_materializes_grads = True
    # Each saved tensor with its output number, or -1. An output is saved without its graph, which would refer back to this context.
    _st_saved: tuple[tuple[SavedTensor | None, int], ...] = ()
    _st_node: _engine.Value | None = None  # only during the backward pass

    def save_for_backward(self, *tensors: Tensor | None) -> None:
        """Save tensors, or None, for ``saved_tensors``. A second call replaces those of the first."""
        for number, each in enumerate(tensors):
            if each is not None and not isinstance(each, Tensor):
                raise TypeError(f"save_for_backward: argument {number} is {type(each).__name__}; store other objects as attributes of ctx")
        self._st_to_save = tensors

    @property
    def saved_tensors(self) -> tuple[typing.Any, ...]:
        """The tensors from ``save_for_backward``. Raises RuntimeError if one has been modified in place since."""
        node = self._st_node if is_grad_enabled() else None
        found = [(None if saved is None else saved.unpack(), number) for saved, number in self._st_saved]
        return tuple(each if node is None or each is None or number < 0 else node._output(number, each) for each, number in found)

    def mark_dirty(self, *tensors: Tensor) -> None:
        """Declare the inputs that ``forward`` modifies in place. It must also return them."""
        self._st_dirty = tensors

    def mark_non_differentiable(self, *tensors: Tensor) -> None:
        """Declare the outputs that have no gradient. ``backward`` still takes an argument for each."""
        self._st_non_differentiable = tensors

    def set_materialize_grads(self, value: bool) -> None:
        """Set whether ``backward`` receives zeros (the default) or None for the outputs that got no gradient."""
        self._st_materializes_grads = value


def _is_among(x: object, others: typing.Iterable[object]) -> bool:
    return any(x is other for other in others)


class _Backpropagation:
    """The callable that the backward pass calls for one application of a Function. It keeps only the layouts of inputs and outputs."""

    def __init__(self, function: type[Function], ctx: FunctionCtx, inputs: typing.Sequence[typing.Any],
                 outputs: typing.Sequence[typing.Any]) -> None:
        self.function, self.ctx = function, ctx
        self.inputs = [(x._shape, x.dtype) if isinstance(x, Tensor) else None for x in inputs]
        self.outputs = [(x._shape, x._code, 0, x._device) if isinstance(x, Tensor) else None for x in outputs]  # to fill with zeros

    def __call__(self, node: _engine.Value, given: tuple[Tensor | None, ...], needed: bytes) -> tuple[typing.Any, ...]:
        ctx, function = self.ctx, self.function
        if ctx._st_materializes_grads:
            given = tuple(_engine.full(*like) if each is None and like is not None else each
                          for each, like in zip(given, self.outputs, strict=True))
        outer, ctx._st_node = ctx._st_node, node
        try:
            found = (function.backward if function.vjp is Function.vjp else function.vjp)(ctx, *given)
        finally:
            ctx._st_node = outer
        gradients, count = tuple(found) if isinstance(found, (tuple, list)) else (found,), len(self.inputs)
        if len(gradients) < count or any(each is not None for each in gradients[count:]):
            raise RuntimeError(f"{function.__name__}.backward returned an incorrect number of gradients (expected {count}, got "
                               f"{len(gradients)}); return one for each argument of apply, or None")
        return tuple(self._checked(number, each, bool(needed[number])) for number, each in enumerate(gradients[:count]))

    def reads(self) -> object:
        """Return what ``backward`` can read besides the attributes, for ``checkpoint`` to compare."""
        return self.function.__qualname__, [None if saved is None else saved.tensor for saved, _ in self.ctx._st_saved]

    def attributes(self) -> list[object]:
        """Return the values of the context's attributes. Unlike saved tensors, they may be modified before ``backward``."""
        return [value for name, value in vars(self.ctx).items() if not name.startswith("_st_")]

    def _checked(self, number: int, gradient: typing.Any, is_needed: bool) -> Tensor | None:
        like, name = self.inputs[number], f"{self.function.__name__}.backward: gradient {number}"
        if gradient is not None and like is None:
            raise RuntimeError(f"{name} must be None, because that argument of apply is not a tensor")
        if gradient is None or like is None or not is_needed:
            return None
        if not isinstance(gradient, Tensor):
            raise TypeError(f"{name} is {type(gradient).__name__}; expected a tensor or None")
        shape, dtype = like
        sizes = gradient._shape
        if len(sizes) < len(shape) or any(own not in (1, size) for own, size in zip(shape[::-1], sizes[::-1], strict=False)):
            raise RuntimeError(f"{name} has the shape {sizes}, but its input has {shape}")
        return gradient if gradient.dtype is dtype else gradient.to(dtype)


def _record(function: type[Function], ctx: FunctionCtx, inputs: tuple[typing.Any, ...],
            results: tuple[typing.Any, ...]) -> tuple[typing.Any, ...]:
    """Connect the results of ``forward`` to its inputs in the computation graph, and return them."""
    if not all(_is_among(each, results) and _is_among(each, inputs) for each in ctx._st_dirty):
        raise RuntimeError(f"{function.__name__}.forward: each tensor given to mark_dirty must be an input, and must be returned")
    node = _engine.callback(_Backpropagation(function, ctx, inputs, results), inputs, len(results))
    outputs, numbers = list(results), {}
    for number, result in enumerate(results):
        if not isinstance(result, Tensor):
            continue
        if _is_among(result, ctx._st_non_differentiable) or not (output := node._output(number, result)).requires_grad:
            outputs[number] = result._share() if result.requires_grad else result
            continue
        is_dirty = _is_among(result, ctx._st_dirty)
        outputs[number] = result._store_result(output) if is_dirty else output
        if is_dirty or not _is_among(result, inputs):
            numbers[id(result)] = number
    ctx._st_saved = tuple((None if each is None else SavedTensor(each._share() if id(each) in numbers else each), numbers.get(id(each), -1))
                          for each in ctx._st_to_save)
    ctx._st_to_save = ctx._st_dirty = ctx._st_non_differentiable = ()
    return tuple(outputs)


class Function(FunctionCtx):
    """The base class of operations with a custom gradient. Define static ``forward`` and ``backward`` methods, and call ``apply``.

    ``forward(ctx, *args)`` runs without gradient tracking, and returns a tensor or a tuple. If the class also defines
    ``setup_context(ctx, inputs, output)``, then ``forward`` takes no context. ``backward(ctx, *gradients)`` receives one gradient per
    output, and returns one per argument, or None. If it uses tensor operations, the function has higher-order gradients too.
    """

    @staticmethod
    def forward(*args: typing.Any, **kwargs: typing.Any) -> typing.Any:
        """Compute the outputs. Subclasses must override this."""
        raise NotImplementedError("a subclass of autograd.Function must define forward")

    @staticmethod
    def setup_context(ctx: typing.Any, inputs: tuple[typing.Any, ...], output: typing.Any) -> None:
        """Save what ``backward`` needs, given the arguments and the result of a ``forward`` that takes no context."""
        raise NotImplementedError("setup_context is not defined; forward receives the context instead")

    @staticmethod
    def backward(ctx: typing.Any, *grad_outputs: typing.Any) -> typing.Any:
        """Return the gradients of the arguments, given those of the outputs. Subclasses must override this or its alias ``vjp``."""
        raise NotImplementedError("a subclass of autograd.Function must define backward or vjp to be differentiated")

    vjp = backward

    @classmethod
    def apply(cls, *args: typing.Any, **kwargs: typing.Any) -> typing.Any:
        """Run ``forward``, and record it for the backward pass. Only tensors that are arguments themselves get a gradient."""
        takes_context = cls.setup_context is Function.setup_context
        if kwargs and takes_context:
            raise TypeError(f"{cls.__name__}.apply takes no keyword arguments, unless the class defines setup_context")
        if not takes_context:
            bound = _signature(cls.forward).bind(*args, **kwargs)
            bound.apply_defaults()
            args, kwargs = bound.args, bound.kwargs
        ctx = FunctionCtx()
        ctx.needs_input_grad = tuple(isinstance(each, Tensor) and each.requires_grad for each in args)
        with no_grad():
            found = cls.forward(ctx, *args) if takes_context else cls.forward(*args, **kwargs)
            if not takes_context:
                cls.setup_context(ctx, args, found)
        results = found if isinstance(found, tuple) else (found,)
        if not (results and is_grad_enabled() and any(ctx.needs_input_grad)):
            outputs = tuple(x._share() if isinstance(x, Tensor) and x.requires_grad and not _is_among(x, ctx._st_dirty) else x
                            for x in results)
        else:
            outputs = _record(cls, ctx, args, results)
        return outputs if isinstance(found, tuple) else outputs[0]


class _NoSecondDerivative(Function):
    """Return the first `count` values, with a graph that raises an error if it is differentiated."""

    @staticmethod
    def forward(ctx: FunctionCtx, count: int, *values: typing.Any) -> typing.Any:
        return values[:count]

    @staticmethod
    def backward(ctx: FunctionCtx, *gradients: typing.Any) -> typing.Any:
        raise RuntimeError("trying to differentiate twice a function that was marked with @once_differentiable")


def once_differentiable(fn: _Backward) -> _Backward:
    """Decorate a ``backward`` that is not differentiable itself. It runs under ``no_grad``, and a second derivative raises RuntimeError."""

    @functools.wraps(fn)
    def backward(ctx: FunctionCtx, *gradients: typing.Any) -> typing.Any:
        with no_grad():
            found = fn(ctx, *gradients)
        if not is_grad_enabled():
            return found
        results = tuple(found) if isinstance(found, (tuple, list)) else (found,)
        return _NoSecondDerivative.apply(len(results), *results, *gradients, *ctx.saved_tensors)

    return typing.cast(_Backward, backward)


set_module("spiraltorch.autograd.function", Function, FunctionCtx, once_differentiable)
