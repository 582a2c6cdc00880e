# SPDX-License-Identifier: AGPL-3.0-or-later
"""Variants of a stored sample, with the mistakes and liberties of users: other dtypes, shapes, indices and options."""
import collections
import itertools
from collections.abc import Callable, Iterator
from typing import Any

import numpy
from calls import Data
from module_calls import Instance

# reference: a sample with the same values, which PyTorch may accept. It is None if the variant has no right result.
Variant = collections.namedtuple("Variant", "kind change sample reference")
Path = tuple[Any, ...]  # the keys and positions that lead to an argument

# OpInfo's values are between -9 and 9, where nothing overflows. The larger factors take them near the limit of a narrow dtype.
SCALES = [("bool", 1), ("uint8", 1), ("uint8", 28), ("int8", 14), ("int16", 3500), ("int64", 1), ("int64", 3500), ("float16", 1),
          ("complex64", 1)]
MIXED_SCALES = [("bool", 1), ("uint8", 28), ("int64", 1), ("float16", 1), ("float64", 1), ("complex64", 1)]
SHAPES: dict[str, Callable[[numpy.ndarray], Any]] = {
    "last axis shorter": lambda a: a[..., :-1], "first axis shorter": lambda a: a[:-1],
    "last axis 1": lambda a: a[..., :1], "first axis 1": lambda a: a[:1],
    "last axis longer": lambda a: numpy.concatenate([a, a[..., :1]], -1), "first axis longer": lambda a: numpy.concatenate([a, a[:1]]),
    "column": lambda a: a[..., None], "batch": lambda a: a[None], "flat": numpy.ravel,
    "transposed": lambda a: a.swapaxes(-1, -2), "first row": lambda a: a[0],
}
OPTIONS: dict[type, list[Any]] = {int: [-1, 0, -23, 23], float: [-1.5, 0.0, 2.5], str: ["misspelled"]}


def arguments_of(x: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield each argument in nested containers, with its path."""
    if isinstance(x, Instance):
        yield from arguments_of(x.args, (*path, 1))
        yield from arguments_of(x.kwargs, (*path, 2))
    elif type(x) in (tuple, list, dict):
        for key, each in x.items() if isinstance(x, dict) else enumerate(x):
            yield from arguments_of(each, (*path, key))
    else:
        yield path, x


def replaced(x: Any, changes: dict[Path, Any], path: Path = ()) -> Any:
    """Return a copy of nested containers, with other arguments at some paths."""
    if path in changes:
        return changes[path]
    if isinstance(x, dict):
        return {key: replaced(each, changes, (*path, key)) for key, each in x.items()}
    if type(x) not in (tuple, list, Instance):
        return x
    parts = [replaced(each, changes, (*path, position)) for position, each in enumerate(x)]
    return Instance(*parts) if isinstance(x, Instance) else type(x)(parts)


def with_tensors(sample: Any, arrays: dict[Path, numpy.ndarray]) -> Any:
    return replaced(sample, {path: Data(numpy.array(array), array.dtype.name, False) for path, array in arrays.items()})


def converted(array: numpy.ndarray, dtype: str, scale: int) -> numpy.ndarray:
    """Return similar values in another dtype."""
    if dtype == "bool":
        return numpy.asarray(array > 0)
    if dtype == "complex64":
        return numpy.asarray(array + 1j * numpy.cos(array * 7), dtype)
    if dtype.startswith("float"):
        return array.astype(dtype)

    limits = numpy.iinfo(dtype)
    scaled = numpy.nan_to_num(abs(array) if dtype == "uint8" else array) * scale
    return numpy.asarray(numpy.rint(scaled).clip(limits.min, min(limits.max, 1e9)), dtype)


def dtype_variants(sample: Any, floats: dict[Path, numpy.ndarray]) -> Iterator[Variant]:
    """Change the dtype of all floating-point tensors, then of one at a time, and then of all but one."""
    def variant(kind: str, change: str, changed: dict[Path, numpy.ndarray]) -> Variant:
        arrays = floats | changed
        wide = "complex128" if any(each.dtype.kind == "c" for each in arrays.values()) else "float64"
        reference = with_tensors(sample, {path: each.astype(wide) for path, each in arrays.items()})
        return Variant(kind, change, with_tensors(sample, changed), reference)

    for dtype, scale in SCALES if floats else ():
        yield variant("dtype", dtype, {path: converted(array, dtype, scale) for path, array in floats.items()})
    if len(floats) < 2:
        return

    for path, (dtype, scale) in itertools.product(list(floats)[:4], MIXED_SCALES):
        yield variant("mixed", f"{path} {dtype}", {path: converted(floats[path], dtype, scale)})
    for path, other in itertools.permutations(list(floats)[:2]):
        integers = variant("array", f"{path} int64", {path: converted(floats[path], "int64", 1)})
        yield integers._replace(sample=replaced(integers.sample, {other: floats[other]}))
    for kept in list(floats)[:4] if len(floats) > 2 else ():  # two narrow operands may wrap around before they meet a wide one
        narrow = {path: converted(array, "uint8", 28) for path, array in floats.items() if path != kept}
        yield variant("one wide", f"{kept} float32", narrow)


def value_variants(sample: Any, path: Path, array: numpy.ndarray) -> Iterator[Variant]:
    """Change the dtype of indices or of a mask, and take values out of their range."""
    if array.dtype.kind == "b":
        for dtype in "uint8", "int64", "float32":
            yield Variant("mask", f"{path} {dtype}", with_tensors(sample, {path: array.astype(dtype)}), sample)
    elif array.dtype.kind == "i" and array.size:
        for dtype in "uint8", "int8", "int32", "float32", "bool":
            if (array.astype(dtype) == array).all():
                yield Variant("indices", f"{path} {dtype}", with_tensors(sample, {path: array.astype(dtype)}), sample)
        yield Variant("fraction", f"{path}", with_tensors(sample, {path: (array + 0.6).astype("float32")}), None)
        for value in -1, -1000, 1000:
            changed = array.copy()
            changed.flat[-1] = value
            yield Variant("range", f"{path} {value}", with_tensors(sample, {path: changed}), None)
    else:
        for change, values in ("times 50", array * 50), ("negative", -abs(array) - 1):
            yield Variant("range", f"{path} {change}", with_tensors(sample, {path: values}), None)


def shape_variants(sample: Any, path: Path, array: numpy.ndarray) -> Iterator[Variant]:
    for change, reshape in SHAPES.items():
        try:
            changed = numpy.asarray(reshape(array))
        except (IndexError, ValueError):  # too few axes
            continue
        if array.size and changed.size and changed.shape != array.shape:
            yield Variant("shape", f"{path} {change}", with_tensors(sample, {path: changed}), None)


def variants_of(sample: Any) -> Iterator[Variant]:
    """Yield all variants of a sample. Only its first few tensors and options are changed."""
    arguments = dict(arguments_of(sample))
    tensors = {path: each.array for path, each in arguments.items() if isinstance(each, Data)}
    yield from dtype_variants(sample, {path: array for path, array in tensors.items() if array.dtype.kind == "f"})
    for path, array in list(tensors.items())[:5]:
        yield from value_variants(sample, path, array)
        yield from shape_variants(sample, path, array)

    options = [path for path, each in arguments.items() if type(each) in OPTIONS and path[-1] != "device"]
    for path in options[:6]:
        for value in OPTIONS[type(arguments[path])]:
            yield Variant("option", f"{path} {value}", replaced(sample, {path: value}), None)
