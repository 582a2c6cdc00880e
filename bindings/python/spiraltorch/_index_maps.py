# SPDX-License-Identifier: AGPL-3.0-or-later
"""The one use of ``torch.vmap`` that works: evaluating a function of indices on a grid. ``as_torch()`` installs it.

transformers builds attention masks in this way, from a function such as ``lambda batch, head, query, key: key <= query``. It nests one
``vmap`` for each index, inside ``TransformGetItemToIndex``. Here, each index gets an axis of its own, and broadcasting does the rest.
"""
from __future__ import annotations

import contextvars
import typing

from ._core.placeholders import unsupported
from ._tensor.tensor import Tensor

_CHECKED_SLICES = 8  # of each axis, evenly spaced
_is_indexing = contextvars.ContextVar("is_indexing", default=False)
_refuse = unsupported("torch.vmap")


class TransformGetItemToIndex:
    """A context in which ``vmap`` takes elementwise functions of indices."""

    def __enter__(self) -> None:
        self._token = _is_indexing.set(True)

    def __exit__(self, *error: object) -> None:
        _is_indexing.reset(self._token)


class _OnGrid(typing.NamedTuple):
    function: typing.Callable[..., Tensor]
    positions: tuple[int, ...]  # for each axis of the result, the argument that varies along it

    def __call__(self, *indices: Tensor) -> Tensor:
        if sorted(self.positions) != list(range(len(indices))) or any(each.ndim != 1 for each in indices):
            _refuse()
        shape = [len(indices[position]) for position in self.positions]
        grids = [each.reshape([len(each) if other == position else 1 for other in self.positions]) for position, each in enumerate(indices)]
        result = self._evaluate(grids, shape)
        # A function that reduces over an argument would be wrong on a grid. It then gives other values if that argument is a scalar.
        for axis, position in enumerate(self.positions) if result.numel() else ():
            last = shape[axis] - 1
            for at in {step * last // (_CHECKED_SLICES - 1) for step in range(_CHECKED_SLICES)}:
                arguments, expected = [*grids[:position], indices[position][at], *grids[position + 1:]], result.narrow(axis, at, 1)
                if not self._evaluate(arguments, expected.shape).equal(expected):
                    _refuse()
        return result

    def _evaluate(self, grids: list[Tensor], shape: typing.Sequence[int]) -> Tensor:
        result = self.function(*grids)
        if result.ndim > len(shape) or any(size not in (1, wanted) for size, wanted in zip(result.shape[::-1], shape[::-1], strict=False)):
            _refuse()
        return result.expand(*shape)


def vmap(func: typing.Any = None, in_dims: typing.Any = 0, out_dims: int = 0, **options: object) -> _OnGrid:
    """Map `func` over one vector of indices. Any other use, and any outside ``TransformGetItemToIndex``, raises NotImplementedError."""
    if not _is_indexing.get() or options or out_dims != 0 or not isinstance(in_dims, tuple) or in_dims.count(0) != 1:
        _refuse()
    function, inner = func if isinstance(func, _OnGrid) else (func, ())
    return _OnGrid(function, (in_dims.index(0), *inner))
