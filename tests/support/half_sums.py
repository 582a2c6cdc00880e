# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operators that add many terms into one element. In float16 and bfloat16, they must give the float32 result, rounded once."""
from __future__ import annotations

from collections.abc import Callable
from typing import Any

import spiraltorch as st
from spiraltorch.nn import functional as F

COUNT = 3000


def _gradient(function: Callable[[Any], Any], x: Any) -> Any:
    y = function(x.requires_grad_())
    y.backward(st.full_like(y, 0.5))
    return x.grad


# Each gets a function that makes a tensor of halves, and COUNT indices, most of which are 1. Large targets are converted only in part.
CASES: dict[str, Callable[[Any, Any], Any]] = {
    "scatter_add": lambda halves, index: halves(3).scatter_add(0, index, halves(COUNT)),
    "scatter of a number": lambda halves, index: halves(3).scatter(0, index, 0.5, reduce="add"),
    "index_add": lambda halves, index: halves(3, 3).index_add(0, index, halves(COUNT, 3)),
    "index_add_ into a large view": lambda halves, index: halves(3, 20000).t()[1:].index_add_(0, index, halves(COUNT, 3)),
    "index_put": lambda halves, index: halves(3, 3).index_put((index, -index), halves(COUNT), accumulate=True),
    "product": lambda halves, index: halves(3).scatter_reduce(0, index[:200], halves(200) * 2 + 2**-7, "prod"),
    "mean whose sum overflows": lambda halves, index: halves(3).index_reduce(0, index, halves(COUNT) * 100, "mean"),
    "gradient of gather": lambda halves, index: _gradient(lambda x: x.gather(0, index), halves(3)),
    "gradient of index_select": lambda halves, index: _gradient(lambda x: x.index_select(1, index), halves(2, 3)),
    "gradient of embedding": lambda halves, index: _gradient(lambda x: F.embedding(index, x), halves(5, 3)),
    "gradient of unfold": lambda halves, index: _gradient(lambda x: x.unfold(0, 300, 1), halves(700)),
    "gradients of two unfolds": lambda halves, index: _gradient(lambda x: x.unfold(0, 300, 1) + x.unfold(0, 300, 1), halves(700)),
}


def check(name: str, dtype: str, device: str) -> None:
    index = st.tensor([2] + [1] * (COUNT - 1))
    expected = CASES[name](lambda *shape: st.full(shape, 0.5, dtype=st.float32), index).to(getattr(st, dtype))
    found = CASES[name](lambda *shape: st.full(shape, 0.5, dtype=expected.dtype, device=device), index.to(device))
    assert found.dtype == expected.dtype and st.equal(found.cpu(), expected)
