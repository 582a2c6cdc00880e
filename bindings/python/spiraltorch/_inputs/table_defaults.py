# SPDX-License-Identifier: AGPL-3.0-or-later
"""The warning for a table that meets one of PyTorch's defaults. The extension imports this module, so it must load quickly.

A function tells an argument that was left out from an explicit one by identity: its defaults are the objects below, which print as
"lower", "propagate" and None. src/select/table_defaults.h does the same for the functions that are written in C.
"""
from __future__ import annotations

import sys

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any, TypeVar

    _Result = TypeVar("_Result")


class DefaultsWarning(UserWarning):
    """A column or table of pandas, polars, Arrow or xarray has met a default of `method`, `dim` or `nan` that differs from pandas'.

    The message names the keywords to pass. Any explicit value silences it, also the default one.
    """

    __module__ = "spiraltorch"


# Decoding makes a new string, which equals the caller's but is never the same object.
LOWER: Any = b"lower".decode()
PROPAGATE: Any = b"propagate".decode()
# Replace it by None before passing it on. Its copies are itself, and it has no class statement, which stubtest would compare with `int`.
ALL_AXES: Any = type("AllAxes", (), {"__repr__": lambda self: "None", "__reduce__": lambda self: "ALL_AXES"})()

NO_TABLE, COLUMN, FRAME = range(3)

# The modules whose frames lie between a public function and its caller.
_RELAYS = ("spiraltorch._tensor.operators.table", "spiraltorch._inputs.entry")
_SELECTIONS = ("topk", "bottomk", "top_k", "topk2d", "stream_topk", "rank_window")
_MAX_REMEMBERED = 4096
_MAX_TYPES = 256  # a cache keeps its types alive

# For each call that has warned, the warning filters of that time.
_shown: dict[tuple[object, ...], list[object]] = {}
# For each type, the attribute with a frame's column names, or "". A missing attribute of a polars class takes longer than a small call.
_names_attributes: dict[type, str] = {}


def _names_attribute(cls: type) -> str:
    name = _names_attributes.get(cls)
    if name is None:
        name = "columns" if hasattr(cls, "columns") else ""
        if hasattr(cls, "read_next_batch"):
            name = "schema"
        if len(_names_attributes) >= _MAX_TYPES:
            _names_attributes.clear()
        _names_attributes[cls] = name
    return name


def table_kind(cls: type) -> int:
    """Return NO_TABLE, COLUMN or FRAME. An xarray DataArray is no frame, because xarray pools its axes too. The extension caches this."""
    from .kinds import kind_of

    if kind_of(cls) not in ("pandas_inputs", "polars_inputs", "arrow_inputs", "xarray_inputs"):
        return NO_TABLE
    return FRAME if _names_attribute(cls) else COLUMN


def _column_count(x: Any) -> int:
    """Return 0 for what is no frame."""
    attribute = _names_attribute(type(x))
    names = getattr(x, attribute) if attribute else ()
    return len(names) if hasattr(names, "__len__") else 0


def _has_missing(result: Any) -> bool:
    """Return whether a result in host memory has NaN or NaT. Large integers have a mask instead."""
    values = result.values if isinstance(result, tuple) else result  # type: ignore[attr-defined] # TopK or Grouped
    if isinstance(values, float):
        return values != values
    numpy = sys.modules.get("numpy")
    if numpy is None:  # then it is an integer, or a vector from an Arrow column
        return hasattr(values, "tolist") and any(each != each for each in values.tolist())
    if isinstance(values, numpy.generic):  # comparing it with itself would take as long as a small call
        item = values.item()
        return item is None or item != item  # NaT gives None
    if not isinstance(values, numpy.ndarray):
        return False
    return bool(numpy.count_nonzero(values.mask if hasattr(values, "mask") else values != values))


def _message(function: str, of_method: bool, of_dim: bool, of_nan: bool) -> str:
    found = []  # what the function did, the keyword for a table's usual result, and the default
    if of_method:
        found.append(("used the lower median", "method='linear'", "method='lower'"))
    if of_dim and function in _SELECTIONS:
        name = "axis" if function == "top_k" else "dim"
        found.append(("ranked each row instead of each column", f"{name}=0", f"{name}=-1"))
    elif of_dim:
        found.append(("pooled all columns", "dim=0", "dim=None"))
    if of_nan and function in _SELECTIONS:
        found.append(("ranked missing values first", "nan='last'" if function == "rank_window" else "nan='omit'", "nan='greatest'"))
    elif of_nan:
        found.append(("propagated missing values", "nan='omit'", "nan='propagate'"))
    effects, usual, defaults = zip(*found, strict=True)
    listed = " and ".join(filter(None, (", ".join(effects[:-1]), effects[-1])))
    return (f"spiraltorch.{function} {listed}. For the usual result of a data frame library, pass {', '.join(usual)}. "
            f"To keep this one without a warning, pass {', '.join(defaults)}.")


def _warn_once(frame: FrameType, level: int, call: tuple[object, ...], message: str) -> None:
    """Python forgets the lines that have warned at each catch_warnings, which pandas enters all the time. So they are also kept here."""
    import warnings

    warnings.warn(message, DefaultsWarning, stacklevel=level + 2)
    if (message, DefaultsWarning, frame.f_lineno) in frame.f_globals.get("__warningregistry__", ()):  # not under the action "always"
        if len(_shown) >= _MAX_REMEMBERED:
            _shown.clear()
        _shown[call] = list(warnings.filters)


def warn_of_defaults(function: str, x: object, result: _Result, lacks_method: bool, lacks_dim: bool, lacks_nan: bool,
                     level: int = 2) -> _Result:
    """Return the result of a call on the table x, after warning of the arguments that were left out and that matter.

    A call from a module of this package never warns. level is that of the caller's frame: 2 from a public function in Python, 1 from C.
    """
    try:
        while (module := (frame := sys._getframe(level)).f_globals.get("__name__")) in _RELAYS:
            level += 1
    except ValueError:  # C has called it, as in a thread of _thread
        return result

    # This comes first, because a look at the input and the result takes longer than a small call.
    call = frame.f_code.co_filename, frame.f_lineno, function, lacks_method, lacks_dim, lacks_nan
    if call in _shown and _shown[call] == sys.modules["warnings"].filters:
        return result

    # Pooling a single column gives the usual result, but a selection along each row returns all of that column.
    of_dim = lacks_dim and _column_count(x) >= (1 if function in _SELECTIONS else 2)
    of_nan = lacks_nan and _has_missing(result)
    if (lacks_method or of_dim or of_nan) and str(module).partition(".")[0] != "spiraltorch":
        _warn_once(frame, level, call, _message(function, lacks_method, of_dim, of_nan))
    return result
