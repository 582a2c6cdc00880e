# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradients in the memory of a copy that ``view`` made, as after ``p.grad = buffer.t().view(-1)``.

Such a copy exchanges its elements with its source whenever a tensor uses it. But the engine reads and accumulates a gradient without a
tensor, so the exchange is triggered from here.
"""
from __future__ import annotations

import typing
import weakref

from .copying import layout_of
from .ops import Tensor

# By the id of a leaf: the leaf, and a private alias of its gradient. Nearly always empty, which callers test first.
entries: dict[int, tuple[weakref.ref[Tensor], Tensor]] = {}


def note_assignment(leaf: Tensor, gradient: Tensor) -> None:
    """Remember the tensor that has become the gradient of `leaf`, if it is linked to a source."""
    if gradient._follow_source():
        key, forget = id(leaf), entries.pop
        entries[key] = weakref.ref(leaf, lambda _: forget(key, None)), gradient._share()


def refresh(leaf: Tensor) -> Tensor | None:
    """If the gradient of `leaf` is linked to a source, bring it up to date, and return an alias that has the link."""
    if (entry := entries.get(id(leaf))) is None:
        return None
    alias, gradient = entry[1], typing.cast("Tensor | None", leaf._share_gradient())
    if gradient is not None and layout_of(gradient) == layout_of(alias) and alias._follow_source():
        return alias
    entries.pop(id(leaf), None)
    return None


def refresh_all() -> list[Tensor]:
    """Bring all linked gradients up to date, and return their leaves."""
    leaves = [reference() for reference, _ in entries.copy().values()]
    return [leaf for leaf in leaves if leaf is not None and refresh(leaf) is not None]


def write_back(leaf: Tensor) -> None:
    """Pass on to the source what the engine has accumulated in the gradient of `leaf`."""
    if (alias := refresh(leaf)) is not None:
        alias.copy_(alias.clone())  # an ordinary write, which raises if it cannot reach the source
