# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the backward pass reads in the graph of a checkpointed call, and whether a second call gives it the same to read.

The results of the two calls do not tell whether the gradient is right:

    x + noise                                   other results, but the derivative reads nothing, so the gradient is right
    x * scale + (x * (1 - scale)).detach()      the same result for any scale, but the derivative reads it

So each operation is described by its inputs, and by a list of items:

    int, str          a hash of the operation and its settings, or what a callback keeps; these must be equal
    float             a number, which may differ by rounding
    (dtype, bytes)    evenly spaced elements of a tensor on the CPU, likewise
    Tensor            the same on a GPU, where comparing them means waiting
    None              elements that need no comparison
    BackwardReads     the description of a nested checkpoint
    _Attribute        that of a mutable attribute of a Function's context
"""
from __future__ import annotations

import functools
import itertools
import math
import sys
import typing
import weakref
from collections.abc import Callable, Container, Iterator, Sequence

from .. import _engine
from .._core.dtypes import DTYPES, dtype, finfo, numpy
from . import views
from .ops import Tensor
from .recomputation import Run

_SAMPLE_SIZE = 251  # about how many elements of a tensor are compared; a prime, so that the step is seldom near a multiple of a width
_SCALE_QUANTILE = 0.9  # which of their distinct magnitudes sets the absolute tolerance
_NUMBER_TOLERANCE = 1e-5  # relative; a number may come from a sum of float32
_MAX_DEPTH = 8  # of the containers that a callback keeps, which may have cycles
_OWN_REFERENCES = 2  # to an attribute that is passed to getrefcount
_DTYPES_BY_CODE = {each._code: each for each in DTYPES.values()}


def _step_of(total: int) -> int:
    """Return the distance between samples. It shares no factor with the number of elements, so they visit all columns in turn."""
    return next(step for step in itertools.count(total // _SAMPLE_SIZE | 1, 2) if math.gcd(total, step) == 1)


def _sample_on_gpu(x: _engine.Value) -> Tensor:
    """Return a copy of evenly spaced elements."""
    elements = views.distinct(x._share()).reshape(-1)
    return elements[::_step_of(len(elements))].clone()


def _items_of(kept: object, samples_gpus: bool, depth: int = 0) -> Iterator[object]:
    """Describe what a callback keeps. Objects other than tensors, arrays, numbers, strings and containers of these are left out."""
    if isinstance(kept, _engine.Value):
        yield str(kept._shape)
        if kept._device is None:
            yield _engine.sample_elements(kept, _SAMPLE_SIZE)
        else:
            yield _sample_on_gpu(kept) if samples_gpus and kept._device != "meta" else None
    elif isinstance(kept, (int, float, str, BackwardReads)):
        yield kept
    elif isinstance(kept, complex):
        yield from (kept.real, kept.imag)
    elif kept is None or isinstance(kept, (dtype, slice, range)):
        yield repr(kept)
    elif depth < _MAX_DEPTH and isinstance(kept, (numpy.ndarray, numpy.generic)):
        yield from _items_of(kept.flat[::_step_of(kept.size)].tolist(), samples_gpus, depth + 1)
    elif depth < _MAX_DEPTH and isinstance(kept, (tuple, list, dict)):
        yield len(kept)
        for each in itertools.islice(kept.values() if isinstance(kept, dict) else kept, 0, None, len(kept) // _SAMPLE_SIZE | 1):
            yield from _items_of(each, samples_gpus, depth + 1)


class _Attribute:
    """The description of a tensor, array, list or dict in a Function's context, such as a log that ``backward`` appends to.

    If the object outlives the first call, a backward pass without a checkpoint would read its later contents. So it is described again.
    """

    def __init__(self, value: object, samples_gpus: bool) -> None:
        self.items = list(_items_of(value, samples_gpus))
        self._container = value if isinstance(value, (list, dict)) else None  # these have no weak references
        self._weak = weakref.ref(value) if self._container is None else None

    def release_if_unused(self) -> None:
        """Let go of a container that nothing else holds, because it may hold activations."""
        if sys.getrefcount(self._container) <= _OWN_REFERENCES:
            self._container = None

    def refresh(self, samples_gpus: bool) -> None:
        value = self._container if self._weak is None else self._weak()
        if value is not None:
            self.items = list(_items_of(value, samples_gpus))


def _kept_by(callback: typing.Any) -> object:
    """Return what the function of a callback node reads: the arguments of a partial call, or the result of its method ``reads``."""
    if isinstance(callback, functools.partial):
        return callback.args
    return callback.reads() if hasattr(callback, "reads") else None


def _are_close(first: Tensor, second: Tensor) -> bool:
    """Return whether two samples differ by no more than rounding, as sums in another order do on a GPU."""
    if first.dtype is not second.dtype or first._shape != second._shape or first._device != second._device:
        return False
    if first.equal(second):
        return True
    if not (first.is_floating_point() or first.is_complex()):
        return False

    # The maximum would be no measure of the rounding errors: it may be an outlier, or a mask such as -1e9.
    magnitudes = sorted(set(first.abs().nan_to_num(0, 0).tolist()))
    scale = magnitudes[int(_SCALE_QUANTILE * (len(magnitudes) - 1))]
    tolerance = finfo(first.dtype).eps**(2 / 3)
    return bool(first.isclose(second, tolerance, scale * tolerance, equal_nan=True).all())


def _as_tensor(sample: tuple[int, bytes]) -> Tensor:
    kind, elements = _DTYPES_BY_CODE[sample[0]], sample[1]
    return _engine.value(kind.name, (len(elements) // kind.itemsize,), elements, False)._share()


def _is_same_item(first: typing.Any, second: typing.Any) -> bool:
    if first is None or second is None:
        return True
    if isinstance(first, float) and isinstance(second, float):
        return math.isclose(first, second, rel_tol=_NUMBER_TOLERANCE) or (math.isnan(first) and math.isnan(second))
    if isinstance(first, tuple) and isinstance(second, tuple):
        return first == second or _are_close(_as_tensor(first), _as_tensor(second))
    if isinstance(first, Tensor) or isinstance(second, Tensor):
        return isinstance(first, Tensor) and isinstance(second, Tensor) and _are_close(first, second)
    return bool(first == second)


class BackwardReads:
    """The description of the operations that are newer than `start`, and that the outputs depend on. It keeps none of their values.

    A reference is the index of a node, the complement ``~index`` of that of a source, or None for an input that gets no gradient.
    Without `samples_gpus`, the elements on GPUs are left out.
    """

    def __init__(self, start: _engine.Value, outputs: list[Tensor], run: Run, samples_gpus: bool) -> None:
        self._roots, self._nodes, self._keys, self._sources, others = _engine.backward_reads(start, outputs, run.nested, _SAMPLE_SIZE)
        self._compares_gpus = samples_gpus

        # Items that `==` may be unable to compare, by the index of their node.
        self._other_items: dict[int, list[object]] = {}
        self._attributes: dict[int, _Attribute] = {}  # by the id of the object
        for index, other in others:
            items = self._other_items.setdefault(index, [])
            if other is None or isinstance(other, _engine.Value):
                items.append(_sample_on_gpu(other) if samples_gpus and other is not None else None)
            else:
                items += _items_of(_kept_by(other), samples_gpus)
                for value in other.attributes() if hasattr(other, "attributes") else ():
                    items += self._items_of_attribute(value, samples_gpus)

    def _items_of_attribute(self, value: object, samples_gpus: bool) -> list[object]:
        if not isinstance(value, (Tensor, numpy.ndarray, list, dict)):
            return list(_items_of(value, samples_gpus))
        if id(value) not in self._attributes:
            self._attributes[id(value)] = _Attribute(value, samples_gpus)
        return [self._attributes[id(value)]]

    def _all_attributes(self) -> Iterator[_Attribute]:
        """Yield the mutable attributes, with those in nested checkpoints."""
        yield from self._attributes.values()
        for item in itertools.chain.from_iterable(self._other_items.values()):
            if isinstance(item, BackwardReads):
                yield from item._all_attributes()

    def release_unused(self) -> None:
        """Call this once the graph has been freed."""
        for attribute in self._all_attributes():
            attribute.release_if_unused()

    def refresh(self, samples_gpus: bool) -> None:
        """Call this just before the second call."""
        for attribute in self._all_attributes():
            attribute.refresh(samples_gpus)

    def is_repeated_by(self, second: BackwardReads, gradients: Sequence[Tensor | None], survivors: Container[int] | None) -> bool:
        """Return whether a second call gives the same gradients. Its outputs that have no gradient do not count.

        `survivors` has the keys of the values from which the backward pass goes on in the first call's graph (see call_graph). Unless it is
        None, the caller has already matched the sources.
        """
        is_identical = (self._roots, self._nodes, self._sources) == (second._roots, second._nodes, second._sources)
        if is_identical and not (self._other_items or second._other_items):
            return True

        def is_same_source(own: int, other: int) -> bool:
            return survivors is not None or self._sources[own] == second._sources[other]

        roots = [(own, other) for own, other, gradient in zip(self._roots, second._roots, gradients, strict=True) if gradient is not None]
        return self._matches(second, roots, is_same_source, survivors or (), second._compares_gpus)

    def _matches(self, second: BackwardReads, roots: list[tuple[int, int]], is_same_source: Callable[[int, int], bool],
                 survivors: Container[int], compares_gpus: bool) -> bool:
        """Walk both graphs together, from pairs of references."""
        waiting, seen = list(roots), set(roots)
        while waiting:
            own, other = waiting.pop()
            if own >= 0 and self._keys[own] in survivors:
                continue
            if own < 0 or other < 0:
                if own >= 0 or other >= 0 or not is_same_source(~own, ~other):
                    return False
                continue
            (inputs, items), (other_inputs, other_items) = self._nodes[own], second._nodes[other]
            if [each is None for each in inputs] != [each is None for each in other_inputs]:
                return False
            if not _are_same(items + self._other_items.get(own, []), other_items + second._other_items.get(other, []), compares_gpus):
                return False
            pairs = {pair for pair in zip(inputs, other_inputs, strict=True) if pair[0] is not None} - seen
            seen |= pairs
            waiting += pairs
        return True

    def _matches_nested(self, second: BackwardReads, compares_gpus: bool) -> bool:
        """The sources of a nested checkpoint are the inputs of its node, which the outer walk matches by position."""
        if len(self._roots) != len(second._roots):
            return False
        return self._matches(second, list(zip(self._roots, second._roots, strict=True)), int.__eq__, (), compares_gpus)


def _are_same(first: list[object], second: list[object], compares_gpus: bool) -> bool:
    """Return whether two lists of items agree."""
    if len(first) != len(second):
        return False
    for own, other in zip(first, second, strict=True):
        if isinstance(own, BackwardReads) and isinstance(other, BackwardReads):
            if not own._matches_nested(other, compares_gpus):
                return False
        elif isinstance(own, _Attribute) and isinstance(other, _Attribute):
            if not _are_same(own.items, other.items, compares_gpus):
                return False
        elif (compares_gpus or not isinstance(own, Tensor)) and not _is_same_item(own, other):
            return False
    return True
