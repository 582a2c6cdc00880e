# SPDX-License-Identifier: AGPL-3.0-or-later
"""Decides whether a hook that relies on a library's internals may be used with the installed version.

A known version needs no trial. A later minor version needs the parameters and defaults of the newest known one, and trial calls with
every option, dtype and mask that the hook accepts, with ties, NaN, infinities and empty groups. verdicts.py says where those run.
"""
from __future__ import annotations

import inspect
import itertools
import pkgutil
import platform
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np

from .._core.declined import Declined, bypass
from .._select.accepted_arrays import NDArray
from .._supported_versions import Version, version_of, version_text

Samples = Iterator[tuple[Any, ...]]  # the positional arguments of calls; a dictionary at the end has keyword arguments

DTYPES = ("f8", "f4", "i8", "i4", "i2", "i1", "u8", "u4", "u2", "u1")
ROWS = 48


class Private(NamedTuple):
    """The conditions for replacing a function that its library may change without notice."""

    newest: Version  # inclusive
    parameters: str  # of the newest version, as parameters_of gives them
    samples: Callable[[], Iterable[tuple[Any, ...]]]  # arguments for which the hook must return, and write, what the original does


def parameters_of(function: Callable[..., Any]) -> str:
    """Return the parameters and their defaults, without annotations: "a, axis=0, *, out=None"."""
    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return "unknown"
    return str(inspect.Signature([each.replace(annotation=each.empty) for each in parameters]))[1:-1]


def objection_to_version(private: Private, library: str, attribute: str, original: Callable[..., Any]) -> str | None:
    """Return why the installed version's function must not be replaced, whatever its trial calls give, or None."""
    version, installed = version_of(library), f"{library} {version_text(library)}"
    if not version or version[0] > private.newest[0]:
        return f"{installed} is not among the supported versions, which end with {private.newest[0]}.x"
    if version > private.newest and parameters_of(original) != private.parameters:
        return f"{attribute} has other parameters in {installed}"
    return None


# ---- Comparing ----


def _is_same_index(ours: Any, theirs: Any) -> bool:
    levels = zip(getattr(ours, "levels", ()), getattr(theirs, "levels", ()), strict=True)
    return bool(ours.identical(theirs)) and all(mine.dtype == other.dtype and mine.equals(other) for mine, other in levels)


def _memory_order(result: Any) -> list[int]:
    return list(np.argsort(np.abs(np.asarray(result).squeeze().strides))) if getattr(result, "ndim", 0) > 1 else []


def _is_same(ours: Any, theirs: Any) -> bool:
    if type(ours) is not type(theirs) or _memory_order(ours) != _memory_order(theirs):  # the order decides how later sums round
        return False
    if isinstance(ours, tuple):
        return len(ours) == len(theirs) and all(map(_is_same, ours, theirs))
    if hasattr(ours, "equals"):  # an array or a table of pandas. This compares the dtypes too.
        has_labels = not hasattr(ours, "axes") or all(map(_is_same_index, ours.axes, theirs.axes))
        has_metadata = all(getattr(ours, each, None) == getattr(theirs, each, None) for each in ("name", "attrs", "flags"))
        return bool(ours.equals(theirs)) and has_labels and has_metadata
    if isinstance(ours, np.ndarray) and not np.array_equal(getattr(ours, "mask", False), getattr(theirs, "mask", False)):
        return False
    ours, theirs = np.asarray(ours), np.asarray(theirs)
    return ours.dtype == theirs.dtype and np.array_equal(ours, theirs, equal_nan=ours.dtype.kind == "f")


def _outcome(function: Callable[..., Any], sample: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return the result of a trial call, and the arrays that it may have written to."""
    arguments = [each.copy("K") if isinstance(each, np.ndarray) else each for each in sample]
    keywords: Any = arguments.pop() if type(arguments[-1]) is dict else {}
    return function(*arguments, **keywords), *(each for each in arguments if isinstance(each, np.ndarray))


def _difference(hook: Callable[..., Any], original: Callable[..., Any], samples: Iterable[tuple[Any, ...]],
                caught: list[warnings.WarningMessage]) -> str | None:
    is_answered = False
    for sample in samples:
        caught.clear()
        try:
            ours = _outcome(hook, sample)
        except (Declined, FloatingPointError):  # the original would get this call
            continue
        is_answered, our_count = True, len(caught)
        if not _is_same(ours, _outcome(original, sample)):
            return "gave another result than the original"
        kinds = [each.category for each in caught]
        if set(kinds[:our_count]) != set(kinds[our_count:]):
            return "gave other warnings than the original"
    return None if is_answered else "was declined"


def objection_from_trial(private: Private, module: str, attribute: str, hook: Callable[..., Any]) -> str | None:
    """Return how the hook differs from the original in trial calls, or None."""
    try:
        original = pkgutil.resolve_name(f"{module}:{attribute}")
        with bypass, warnings.catch_warnings(record=True, action="always") as caught, np.errstate(all="warn", under="ignore"):
            difference = _difference(hook, original, private.samples(), caught)
    except MemoryError:  # which says nothing about the version
        raise
    except Exception as error:
        difference = f"raised {type(error).__name__}: {error}"
    return None if difference is None else f"a trial call of {attribute} {difference}"


# ---- Inputs of trials ----


def scattered(size: int, below: int) -> NDArray:
    """Return integers from 0 to below - 1 without a pattern. They do not depend on NumPy's generators."""
    digits: NDArray = (np.sqrt(np.arange(2, size + 2) * 1009.0 + below) * 10007).astype("i8")
    return digits % below


def columns(dtypes: Sequence[str] = DTYPES, size: int = ROWS) -> Iterator[NDArray]:
    """Yield arrays with ties. Floats also come with NaN, infinities and both zeros, and integers with their limits."""
    ties, places = scattered(size, 13), scattered(size, 11)
    for dtype in map(np.dtype, dtypes):
        if dtype.kind != "f":
            limits = np.iinfo(dtype)
            yield ties.astype(dtype)
            yield np.array([limits.min, limits.max, limits.max - 1, limits.min + 1, 5], dtype)[ties % 5]
            continue
        # Elsewhere, compilers fuse the multiplication and the addition of an interpolation, so only exact results can be compared.
        divisor = 7 if platform.machine() in ("x86_64", "AMD64") else 4
        finite = ((scattered(size, 29) - 9) / divisor).astype(dtype)
        yield np.where(places < 2, np.nan, finite).astype(dtype)
        yield np.where(places < 6, np.array([np.nan, np.inf, -np.inf, 0.0, -0.0])[ties % 5], finite).astype(dtype)
        yield finite
        yield np.where(places < 10, np.nan, finite).astype(dtype)


def crossed(inputs: Iterable[Any], *options: Sequence[Any], in_full: int = 2) -> Samples:
    """Yield (input, option, ...): every combination of the options for the first `in_full` inputs, and a few for each of the others.

    Those few have every value of every option.
    """
    for position, each in enumerate(inputs):
        if position < in_full:
            yield from itertools.product([each], *options)
            continue
        for turn in range(max(map(len, options))):
            yield each, *(values[(turn + (position >> index)) % len(values)] for index, values in enumerate(options))
