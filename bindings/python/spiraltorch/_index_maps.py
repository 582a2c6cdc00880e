# SPDX-License-Identifier: AGPL-3.0-or-later
"""The one use of ``torch.vmap`` that works: evaluating a function of indices on a grid. ``as_torch()`` installs it.

transformers builds attention masks in this way, from a function such as ``lambda batch, head, query, key: key <= query``. It nests one
``vmap`` for each index, inside ``TransformGetItemToIndex``. Here, the nested calls become one grid, with an axis for each index.
"""
from __future__ import annotations

import contextvars
import typing

from ._core.placeholders import unsupported
from ._tensor import batched
from ._tensor.tensor import Tensor

_is_indexing = contextvars.ContextVar("is_indexing", default=False)
_refuse = unsupported("torch.vmap")


class TransformGetItemToIndex:
    """A context in which ``vmap`` takes functions of indices."""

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
        arguments = [batched.along(each, self.positions.index(position), len(indices)) for position, each in enumerate(indices)]
        return batched.evaluate(self.function, arguments, [len(indices[position]) for position in self.positions])


def vmap(func: typing.Any = None, in_dims: typing.Any = 0, out_dims: int = 0, **options: object) -> _OnGrid:
    """Map `func` over one vector of indices. Any other use, and any outside ``TransformGetItemToIndex``, raises NotImplementedError."""
    maps_one_argument = isinstance(in_dims, tuple) and [dim for dim in in_dims if dim is not None] == [0]
    if not _is_indexing.get() or options or out_dims != 0 or not maps_one_argument:
        _refuse()
    function, inner = func if isinstance(func, _OnGrid) else (func, ())
    return _OnGrid(function, (in_dims.index(0), *inner))
