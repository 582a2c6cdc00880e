# SPDX-License-Identifier: AGPL-3.0-or-later
"""Argument conversion for poincare.py, lorentz.py and zspace.py. Results are converted back to the input's array library."""
from __future__ import annotations

import itertools
import math
import operator
import sys
import typing

from .. import _engine
from .._core.downloads import warn_of_download
from .._core.dtypes import ArrayLike, float32, float64, numpy
from .._core.grad_mode import tracks_grad
from .._core.masks import unmasked_array
from .._core.untracked import check_untracked, untracked_number
from .._tensor.creation import ones
from .._tensor.fallback import on_host
from .._tensor.ops import _POINCARE_ADD, _POINCARE_DISTANCE, _POINCARE_EXP, _POINCARE_LOG, _cast, _run, _wrap
from .._tensor.tensor import Tensor

_WITH_GRADIENTS = {"poincare_add": _POINCARE_ADD, "poincare_exp": _POINCARE_EXP, "poincare_log": _POINCARE_LOG,
                   "poincare_distance": _POINCARE_DISTANCE}
_LEARN_POINTS = "to learn it, use geoopt, or give SpiralTorch's tensors to add, exp, log, distance or linear of spiraltorch.poincare"


def as_array(x: typing.Any, name: str) -> typing.Any:
    """Return x as a NumPy array of its own dtype."""
    warn_of_download(x, name, "hyperbolic geometry")
    if isinstance(x, Tensor):
        if tracks_grad(x):
            raise TypeError(f"{name}: has a gradient, which would be lost here; give {name}.detach()")
        x = on_host("hyperbolic geometry", x)._elements()
    elif type(x).__module__.partition(".")[0] == "torch":
        x = check_untracked(x, name, _LEARN_POINTS).detach().cpu().resolve_conj()
    return unmasked_array(x, name)


def _numbers(x: typing.Any, name: str) -> typing.Any:
    """Like as_array, but raises TypeError unless the elements are real numbers."""
    array = as_array(x, name)
    if array.dtype.kind not in "fiub":
        raise TypeError(f"{name}: elements of {array.dtype}; expected numbers")
    return array


def elements(x: typing.Any, name: str = "x", kind: str = "") -> typing.Any:
    """Return x as a C-contiguous NumPy array, without a copy if possible. kind is the dtype; "" chooses float32 or float64."""
    array = _numbers(x, name)
    return numpy.ascontiguousarray(array, dtype=kind or ("float64" if array.dtype.itemsize == 8 else "float32")).reshape(array.shape)


def _boundaries(shape: tuple[int, ...]) -> set[int]:
    """Return the numbers of elements after which each axis begins again: {1, 4, 24} for (6, 4)."""
    return set(itertools.accumulate(reversed(shape), operator.mul, initial=1))


def check_shape(shape: tuple[int, ...], name: str, expected: tuple[int, ...]) -> None:
    """Raise ValueError unless an array has the expected shape, or only merges or splits its axes."""
    if math.prod(shape) != math.prod(expected):
        raise ValueError(f"{name}: has shape {shape}; expected {expected}")
    if shape == expected or 0 in shape:
        return

    own, wanted = _boundaries(shape), _boundaries(expected)
    only_merges_or_splits_axes = own <= wanted or own >= wanted
    if not only_merges_or_splits_axes:
        raise ValueError(f"{name}: has shape {shape}; expected {expected}. Transpose it, or reshape it if its elements are in that order")


def matrix_elements(x: typing.Any, name: str, shape: tuple[int, ...]) -> typing.Any:
    """Return the float32 elements of an array that is read in the given shape, after check_shape."""
    array = elements(x, name, "float32")
    check_shape(array.shape, name, shape)
    return array


def row_indices(x: typing.Any, name: str) -> typing.Any:
    """Return row indices as an int64 array. Raises ValueError for a Boolean mask, and for fractions."""
    array = _numbers(x, name)
    if array.dtype.kind == "b" and array.size > 0:
        raise ValueError(f"{name}: Booleans are not row indices; for a mask, pass numpy.flatnonzero(mask)")
    if array.dtype.kind == "f" and (array != numpy.trunc(array)).any():
        raise ValueError(f"{name}: row indices must not have fractions; pass integers")
    return elements(array, name, "int64")


def curvature_of(given: typing.Any) -> typing.Any:
    """Return a curvature as the engine takes it, which cannot learn one."""
    return untracked_number(given, "curvature", "to learn it, use geoopt.PoincareBall(learnable=True)")


def alike(x: ArrayLike, made: typing.Any) -> typing.Any:
    """Convert a NumPy array to the library of x: spiraltorch, PyTorch or NumPy."""
    if isinstance(x, Tensor):
        return _wrap(made).to(x.device)
    if type(x).__module__.partition(".")[0] == "torch":
        return sys.modules["torch"].from_numpy(made)
    return made if made.ndim else made[()]


def _run_tracked(operation: int, curvature: float, inputs: typing.Sequence[typing.Any]) -> Tensor:
    """Run a map as an autograd operation. Those take equal shapes or one shared vector, so other shapes are broadcast first."""
    kind = float64 if any(isinstance(x, Tensor) and x.dtype is float64 for x in inputs) else float32
    tensors = [None if x is None else _cast(x, kind) for x in inputs]
    shapes = {x.shape for x in tensors if x is not None}
    if len(shapes) > 1 and (all(len(shape) > 1 for shape in shapes) or len({shape[-1] for shape in shapes}) > 1):
        whole = ones(numpy.broadcast_shapes(*shapes), dtype=kind, device=next(x.device for x in inputs if isinstance(x, Tensor)))
        tensors = [None if x is None else x * whole for x in tensors]
    return _run(operation, *tensors, numbers=(curvature,))


def run(name: str, curvature: float, *inputs: typing.Any, per_row: bool = False) -> typing.Any:
    """Run one of the engine's maps on broadcast inputs, with coordinates along the last axis. An input of None is the origin."""
    given, curvature = [x for x in inputs if x is not None], curvature_of(curvature)
    if name in _WITH_GRADIENTS and tracks_grad(*given):
        return _run_tracked(_WITH_GRADIENTS[name], curvature, inputs)
    arrays = [elements(x) for x in given]
    kind = "float64" if any(array.dtype == "float64" for array in arrays) else "float32"
    shape = numpy.broadcast_shapes(*(array.shape for array in arrays))
    if not shape:
        raise ValueError("x: is a number; points have an axis of coordinates")
    ready = iter([numpy.ascontiguousarray(numpy.broadcast_to(array, shape), dtype=kind) for array in arrays])
    made = numpy.empty(shape[:-1] if per_row else shape, kind)
    rows = int(numpy.prod(shape[:-1], dtype="int64"))
    _engine.geometry(name, kind == "float64", rows, shape[-1], curvature, tuple(x if x is None else next(ready) for x in inputs), made)
    return alike(given[0], made)
