# SPDX-License-Identifier: AGPL-3.0-or-later
"""Everything that C asks of the adapter; see src/arrays/adapter.h. Importing this module does not import NumPy."""
from __future__ import annotations

import functools
import sys
from importlib import import_module

from .. import _engine
from . import kinds

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

# The calls that need NumPy, and where they are implemented: "module", or "module:function" if the name differs.
FUNCTIONS = {
    "select": "_select.ranks",
    "merge": "_select.ranks",
    "band_compact": "_select.bands",
    "quantile": "_select.quantile_nd",
    "trimmed_mean": "_select.spreads",
    "spread_of": "_select.spreads",
    "clip_input": "_select.clipping",
    "filter_input": "_select.filter_inputs",
    "read_values": "_inputs.adapter",
    "as_vector": "_inputs.adapter",
    "as_ordered_floats": "_inputs.times",
    "groups_along": "_select.groups",
    "axes_named": "_select.rows",
    "rolling_quantile": "_select.rolling",
    "stream_topk": "_select.streams",
    "stream_quantile": "_select.streams",
    "search_arguments": "_search.vectors",
    "product_arguments": "_search.vectors",
    "traced_select": "_jax:select",
    "traced_quantile": "_jax:quantile",
    "call_sharded": "_jax",
    "grouped_select": "_select.groups:select",
    "grouped_quantile": "_select.groups:quantile",
}


@functools.cache
def implementation(function: str) -> Callable[..., Any]:
    module, _, name = FUNCTIONS[function].partition(":")
    found: Callable[..., Any] = getattr(import_module(f"spiraltorch.{module}"), name or function)
    return found


def call(function: str, arguments: tuple[object, ...], options: dict[str, object] | None) -> object:
    if function in ("select", "quantile"):
        x = arguments[0] if arguments else (options or {}).get("x")
        q = arguments[1] if len(arguments) > 1 else (options or {}).get("q")
        if kinds.is_traced(type(x)) or kinds.is_traced(type(q)):
            function = f"traced_{function}"
        elif kinds.is_sharded(x):
            traced, eager = implementation(f"traced_{function}"), implementation(function)
            return implementation("call_sharded")(traced, eager, *arguments, **options or {})
    return implementation(function)(*arguments, **options or {})


def has_numpy() -> bool:
    """Import NumPy if it is installed."""
    try:
        return sys.modules.get("numpy") is not None or bool(import_module("numpy"))
    except ImportError:
        return False


def route(cls: type) -> object:
    """Return how C reads a type.

    True: by itself. None: by itself if the object is a buffer or on a GPU. False: not at all. A function: that view returns the storage
    for the reader, or None if the call must be handed over after all. A pair: the two views of a data frame.
    """
    if kinds.is_traced(cls):
        return False
    kind = kinds.kind_of(cls)
    if kind in (kinds.PLAIN, kinds.VIEWED):
        return True if kind == kinds.PLAIN else None
    lacks_numpy = not has_numpy()  # imports NumPy, whose arrays the reader then returns
    if kind == "lists":
        return kinds.itself if cls is list else list
    if lacks_numpy:
        return kinds.exports_arrow(cls) and kinds.itself
    module = import_module(f".{kind}", __package__)
    return (module.view_of(cls) if hasattr(module, "view_of") else None) or False


def as_array(x: object, name: str) -> object:
    """Convert an argument of a function that has no implementation for containers. Masked elements raise TypeError."""
    if _engine.is_plain(x):  # but C has not been able to read it
        if kinds.kind_of(type(x)) == kinds.PLAIN and not hasattr(type(x), "__array__"):
            return x
        return import_module(".viewed", __package__).read(x, name).unmasked()
    return import_module(".adapter", __package__).read(x, name).unmasked()
