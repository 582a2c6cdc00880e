# SPDX-License-Identifier: AGPL-3.0-or-later
"""The kernel of torch_patch.py for sort.stable, which PyTorch's sort, argsort and msort call. The results are exactly PyTorch's.

A stable order is unique, and so is any order of a row without ties. An unstable sort leaves the rows that have ties to PyTorch, because
programs depend on the order that it happens to give them.
"""
from __future__ import annotations

import importlib
import math
from collections.abc import Callable
from typing import Any

from .. import _engine
from .._core.declined import DECLINING_ERRORS, TOO_SMALL, reason_of, require
from . import counts

torch: Any = importlib.import_module("torch")

NAME = "torch.sort"

# From these sizes on, the engine makes up for the way through Python, and for the search for ties. Shorter rows need more elements, and so
# do rows that are already in order. From bench/acceleration/thresholds.py, on an AMD EPYC with AVX2.
MIN_STABLE, MIN_UNSTABLE, MIN_PRESORTED = 512, 4096, 16384
MIN_UNSTABLE_LENGTH, MIN_PRESORTED_LENGTH = 8, 128

# An unstable sort of longer rows is not tried: even random numbers of this precision would have ties in about half of them or more.
_MAX_UNSTABLE_LENGTHS = {torch.float16: 96, torch.bfloat16: 32, torch.float32: 8192, torch.float64: 1 << 26}
_MIN_DEPTH = math.log2(MIN_UNSTABLE)
_PROBED_PART = 16  # one in so many elements is searched for ties first
_NOT_FLOAT = "the dtype is not a float"  # PyTorch has a radix sort for integers
_TIES = "the rows have ties, or are long enough to; stable=True would be accelerated"


def _tied_rows(values: Any) -> Any:
    """Return which of the sorted rows have equal elements, or several NaN. Those are at one end."""
    has_equals = (values[..., 1:] == values[..., :-1]).view(torch.uint8).amax(-1).bool()  # faster than any()
    return has_equals | values[..., 1].isnan() | values[..., -2].isnan()


def _sample_of(rows: Any) -> Any:
    """Return some of the rows, or else their beginnings."""
    length = rows.shape[-1]
    if rows.numel() // length < _PROBED_PART:
        return rows.narrow(-1, 0, max(length // _PROBED_PART, 2))
    while rows.dim() > 2 and len(rows) < _PROBED_PART:
        rows = rows[len(rows) // 2]
    return rows[::_PROBED_PART]


def _probe(rows: Any) -> None:
    """Decline if a sample is in order or mostly has ties, so that little is wasted on masked or rounded scores."""
    sample, length = _sample_of(rows), rows.shape[-1]
    if length > _MAX_UNSTABLE_LENGTHS[torch.float32]:
        require(not torch.equal(sample.float().double(), sample), _TIES)  # widened from float32
    ordered = _engine.topk(sample, sample.shape[-1], -1, False, device="cpu").values
    if rows.numel() < MIN_PRESORTED or length < MIN_PRESORTED_LENGTH:
        require(not torch.equal(ordered, sample), "the input is sorted")

    # This takes half the operations of _tied_rows. It skips the last element, because a single NaN is no tie.
    pairs = sample.shape[-1] - 2
    is_distinct = ordered.narrow(-1, 0, pairs).lt(ordered.narrow(-1, 1, pairs)).all(-1)
    require(2 * is_distinct.count_nonzero().item() >= is_distinct.numel(), _TIES)


def _sorted(x: Any, dim: int, descending: bool) -> tuple[Any, Any]:
    values, indices = torch.empty_like(x), torch.empty_like(x, dtype=torch.int64)  # with the strides of PyTorch's results
    _engine.topk(x, x.shape[dim], dim, descending, device="cpu", out=(values, indices))
    return values, indices


def _sorted_unstably(original: Callable[..., Any], x: Any, dim: int, descending: bool) -> tuple[Any, Any]:
    length = x.shape[dim]
    require(length >= MIN_UNSTABLE_LENGTH, "the rows are too short to gain")
    require(x.numel() * math.log2(length) >= MIN_UNSTABLE * _MIN_DEPTH, TOO_SMALL)  # about the number of comparisons
    require(length <= _MAX_UNSTABLE_LENGTHS[x.dtype], _TIES)
    rows = x.movedim(dim, -1)
    _probe(rows)

    results = _sorted(x, dim, descending)
    values, indices = (each.movedim(dim, -1) for each in results)
    is_tied = _tied_rows(values)
    tied_count = is_tied.count_nonzero().item()
    require(2 * tied_count <= is_tied.numel(), _TIES)
    if tied_count:
        tied = is_tied.nonzero(as_tuple=True)
        values[tied], indices[tied] = original(rows[tied], stable=False, descending=descending)
    return results


def _on_engine(original: Callable[..., Any], x: Any, stable: bool | None, dim: int = -1, descending: bool = False) -> tuple[Any, Any]:
    require(x.shape[dim] > 1 and x.stride(dim) != 0, "the rows have only one element each")  # PyTorch then just copies
    return _sorted(x.detach(), dim, descending) if stable else _sorted_unstably(original, x.detach(), dim, descending)


def kernel_for(original: Callable[..., Any]) -> Callable[..., Any]:
    """Return the kernel. It is flat, since many of PyTorch's own operators sort small tensors."""
    tallies = {reason: counts.tally_of(NAME, reason) for reason in (TOO_SMALL, _NOT_FLOAT)}

    def kernel(x: Any, **options: Any) -> Any:
        size = x.numel()
        # Comparing a symbolic size would specialize a compiled graph.
        if type(size) is not int or size < (MIN_STABLE if options["stable"] else MIN_UNSTABLE):
            reason = TOO_SMALL
        elif x.dtype not in _MAX_UNSTABLE_LENGTHS:
            reason = _NOT_FLOAT
        else:
            try:
                results = _on_engine(original, x, **options)
            except DECLINING_ERRORS as error:
                reason = reason_of(error)
            else:
                counts.add(NAME)
                return results
        if reason in tallies and not counts.is_timing and counts.on_change is None:
            tallies[reason][0] += 1  # saves two Python calls
            return original(x, **options)
        finish = counts.pass_on(NAME, reason)
        try:
            return original(x, **options)
        finally:
            if finish is not None:
                finish()

    return kernel
