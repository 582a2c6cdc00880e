# SPDX-License-Identifier: AGPL-3.0-or-later
"""Jacobians, Hessians and their products with vectors, compatible with ``torch.autograd.functional``.

`inputs` is a tensor or a tuple of tensors, which `func` receives as separate arguments. `func` returns a tensor or a tuple, and the results
follow the same structure.

With `create_graph`, the results are differentiable. If an output does not depend on an input, the derivative is zero, or RuntimeError is
raised if `strict` is True.

>>> import spiraltorch as st
>>> st.autograd.functional.hessian(lambda x: (x**3).sum(), st.tensor([1.0, 2.0])).tolist()
[[6.0, 0.0], [0.0, 12.0]]
"""
from __future__ import annotations

import typing

from .._core.grad_mode import enable_grad
from .._tensor.backward import grad, listed
from .._tensor.functions import ones_like, stack, zeros_like
from .._tensor.tensor import Tensor

__all__ = ["hessian", "hvp", "jacobian", "jvp", "vhp", "vjp"]

_Tuple = tuple[Tensor, ...]
_Function = typing.Callable[..., typing.Any]


def _own(inputs: Tensor | typing.Sequence[Tensor], create_graph: bool) -> _Tuple:
    """Return fresh tensors for the inputs, so that a tensor that is passed twice counts as two independent inputs."""
    given = listed(inputs, "inputs")
    return tuple(each.clone() if create_graph and each.requires_grad else each.detach().requires_grad_() for each in given)


def _like(given: Tensor | typing.Sequence[Tensor], found: typing.Sequence[Tensor], create_graph: bool) -> typing.Any:
    made = tuple(each if create_graph else each.detach() for each in found)
    return made[0] if isinstance(given, Tensor) else made


def _vectors(v: Tensor | typing.Sequence[Tensor] | None, beside: _Tuple) -> _Tuple:
    if v is None and (len(beside) != 1 or beside[0].numel() != 1):
        raise RuntimeError("v: can be omitted only if it would have a single element")
    vectors = (ones_like(beside[0]),) if v is None else listed(v, "v")
    if [each.shape for each in vectors] != [each.shape for each in beside]:
        raise RuntimeError(f"v: has the shapes {[tuple(x.shape) for x in vectors]}; expected {[tuple(x.shape) for x in beside]}")
    return vectors


def _back(outputs: _Tuple, inputs: _Tuple, vectors: _Tuple, create_graph: bool, strict: bool) -> _Tuple:
    """Return the vector-Jacobian product, and retain the computation graph."""
    used = [number for number, each in enumerate(outputs) if each.requires_grad]
    found = (grad([outputs[i] for i in used], inputs, [vectors[i] for i in used], True, create_graph, allow_unused=True)
             if used else (None,) * len(inputs))
    if strict and any(each is None for each in found):
        raise RuntimeError(f"the output is independent of input {[each is None for each in found].index(True)}, which strict forbids")
    return tuple(inputs[number].new_zeros(inputs[number].shape) if each is None else each for number, each in enumerate(found))


def _forward(outputs: _Tuple, inputs: _Tuple, vectors: _Tuple, create_graph: bool, strict: bool) -> _Tuple:
    """Return the Jacobian-vector product, by differentiating the vector-Jacobian product with respect to its vector."""
    left = tuple(zeros_like(each).requires_grad_() for each in outputs)
    return _back(_back(outputs, inputs, left, True, strict), left, vectors, create_graph, strict)


def _single(func: _Function, inputs: _Tuple) -> Tensor:
    output = func(*inputs)
    if not isinstance(output, Tensor) or output.numel() != 1:
        raise RuntimeError("func: should return a Tensor with a single element")
    return output


@enable_grad()
def vjp(func: _Function, inputs: Tensor | typing.Sequence[Tensor], v: Tensor | typing.Sequence[Tensor] | None = None,
        create_graph: bool = False, strict: bool = False) -> typing.Any:
    """Return the output of `func` and the vector-Jacobian product. `v` has the shapes of the outputs."""
    own = _own(inputs, create_graph)
    output = func(*own)
    outputs = listed(output, "func's output")
    found = _back(outputs, own, _vectors(v, outputs), create_graph, strict)
    return _like(output, outputs, create_graph), _like(inputs, found, create_graph)


@enable_grad()
def jvp(func: _Function, inputs: Tensor | typing.Sequence[Tensor], v: Tensor | typing.Sequence[Tensor] | None = None,
        create_graph: bool = False, strict: bool = False) -> typing.Any:
    """Return the output of `func` and the Jacobian-vector product. `v` has the shapes of the inputs."""
    own = _own(inputs, create_graph)
    output = func(*own)
    outputs = listed(output, "func's output")
    return _like(output, outputs, create_graph), _like(output, _forward(outputs, own, _vectors(v, own), create_graph, strict), create_graph)


@enable_grad()
def hvp(func: _Function, inputs: Tensor | typing.Sequence[Tensor], v: Tensor | typing.Sequence[Tensor] | None = None,
        create_graph: bool = False, strict: bool = False) -> typing.Any:
    """Return the scalar output of `func` and the Hessian-vector product. `v` has the shapes of the inputs.

    ``vhp`` is an alias, because the Hessian is symmetric.
    """
    own = _own(inputs, create_graph)
    output = _single(func, own)
    slopes = _back((output,), own, (ones_like(output),), True, strict)
    return _like(output, (output,), create_graph), _like(inputs, _back(slopes, own, _vectors(v, own), create_graph, strict), create_graph)


vhp = hvp


def _rows(output: Tensor, inputs: _Tuple, create_graph: bool, strict: bool) -> _Tuple:
    """Return the Jacobian of one output with respect to each input, using one backward pass per output element."""
    flat, rows = output.reshape(-1), []
    for place in range(output.numel()):
        unit = zeros_like(flat)
        unit[place] = 1
        rows.append(_back((flat,), inputs, (unit,), create_graph, strict))
    return tuple(stack([row[number] for row in rows]).reshape((*output.shape, *each.shape)) if rows
                 else each.new_zeros((*output.shape, *each.shape)) for number, each in enumerate(inputs))


@enable_grad()
def jacobian(func: _Function, inputs: Tensor | typing.Sequence[Tensor], create_graph: bool = False, strict: bool = False,
             vectorize: bool = False, strategy: str = "reverse-mode") -> typing.Any:
    """Return the Jacobian of `func`. ``result[i][j]`` has the axes of output i, followed by those of input j.

    It takes one backward pass per output element. `vectorize` and `strategy` are ignored.
    """
    own = _own(inputs, create_graph)
    output = func(*own)
    found = tuple(_like(inputs, _rows(each, own, create_graph, strict), create_graph) for each in listed(output, "func's output"))
    return found[0] if isinstance(output, Tensor) else found


def hessian(func: _Function, inputs: Tensor | typing.Sequence[Tensor], create_graph: bool = False, strict: bool = False,
            vectorize: bool = False, outer_jacobian_strategy: str = "reverse-mode") -> typing.Any:
    """Return the Hessian of the scalar function `func`. ``result[i][j]`` has the axes of input i, followed by those of input j.

    `vectorize` and `outer_jacobian_strategy` are ignored.
    """

    def slopes(*own: Tensor) -> typing.Any:
        output = _single(func, own)
        return _like(inputs, _back((output,), own, (ones_like(output),), True, strict), True)

    return jacobian(slopes, inputs, create_graph, strict)
