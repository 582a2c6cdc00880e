# SPDX-License-Identifier: AGPL-3.0-or-later
"""Z-space, the hyperbolic learning stack: a text encoder, a Riemannian optimizer, numeric guards, ranking losses and patch queues.

Inputs are arrays of any library, and results have the library of the input. Functions without an array input return a Tensor. An invalid
argument raises ValueError. A value that is not finite or is out of bounds raises spiraltorch.Error.

A matrix may also be flat, or have its axes split. Any other shape of the right size, such as the transposed one, is invalid.
So are Booleans and fractions as row indices.
"""
from __future__ import annotations

import importlib
import math
import os
import typing

from . import _engine
from ._core.dtypes import ArrayLike, numpy
from ._core.masks import unmasked_array
from ._core.untracked import untracked_number
from ._hyperbolic.arguments import alike, as_array, check_shape, curvature_of, elements, matrix_elements, row_indices
from ._tensor.ops import _wrap
from ._tensor.tensor import Tensor

__all__ = [
    "Canvas", "Counts", "FractalScheduler", "Hypergrad", "Patch", "Quality", "Ranking", "Solution", "Topos", "WaveEncoder",
    "conjugate_gradient", "ranking_loss", "ranking_quality",
]

# Rounding a solution to float32 adds about 1e-7 to the relative residual, unless the system is ill-conditioned.
_HARMLESS_ROUNDING = 1e-5


class Topos:
    """A guard that enforces numeric and size limits on a computation.

    saturation: the largest allowed absolute value.
    max_depth: the largest allowed recursion depth.
    max_volume: the largest allowed number of elements.

    >>> from spiraltorch.zspace import Topos
    >>> topos = Topos(saturation=8)
    >>> topos.rewrite([1.0, float("nan"), -20.0]).tolist()
    [1.0, 0.0, -8.0]
    >>> topos.guard([1.0, -20.0], "weights")
    Traceback (most recent call last):
        ...
    spiraltorch.Error: ST_E_RANGE: weights: element 1 is -20, beyond the topos's saturation, 8
    """

    def __init__(self, curvature: float = -1.0, saturation: float = 1e6, tolerance: float = 1e-6, max_depth: int = 64,
                 max_volume: int = 2**40) -> None:
        self.curvature, self.saturation, self.tolerance = curvature, saturation, tolerance
        self.max_depth, self.max_volume = max_depth, max_volume
        self._held = _engine.topos(curvature_of(curvature), tolerance, untracked_number(saturation, "saturation"), max_depth, max_volume)

    def guard(self, x: typing.Any, label: str = "x") -> None:
        """Raise spiraltorch.Error if x has too many elements, or one that is not finite or exceeds saturation. label names x in it."""
        array = elements(x, label, "float32")
        _engine.topos_check(self._held, label, array, array.size, False)

    def rewrite(self, x: typing.Any, label: str = "x") -> typing.Any:
        """Return a float32 copy of x with NaNs and infinities replaced by 0, and other values clamped to [-saturation, saturation]."""
        array = numpy.array(elements(x, label, "float32"))
        _engine.topos_check(self._held, label, array, array.size, True)
        return alike(x, array)

    def allows(self, depth: int = 0, volume: int = 0, label: str = "recursion") -> None:
        """Raise spiraltorch.Error if a recursion depth or an element count exceeds its limit."""
        _engine.topos_allows(self._held, label, depth, volume)


class WaveEncoder:
    """Encodes text in any script as a spectrum (a "wave") or as a point in the Poincare ball, without a tokenizer.

    Each character is one sample of a signal, computed from its code point and position and scaled by the temperature. The wave is the
    discrete Fourier transform of that signal.

    >>> from spiraltorch.zspace import WaveEncoder
    >>> encoder = WaveEncoder(temperature=0.5)
    >>> encoder.encode("wave").shape, encoder.encode_z_space("wave").shape, encoder.encode_fixed("wave", 3).shape
    ((4, 2), (8,), (3,))
    """

    def __init__(self, curvature: float = -1.0, temperature: float = 1.0) -> None:
        self.curvature, self.temperature = curvature, temperature
        self._held = _engine.wave_encoder(curvature_of(curvature), untracked_number(temperature, "temperature"))

    def _encode(self, text: str, what: int) -> typing.Any:
        return numpy.asarray(memoryview(_engine.wave_encode(self._held, text, what)))

    def encode(self, text: str) -> Tensor:
        """Return the wave of a text of N characters: shape (N, 2), with real and imaginary parts."""
        return _wrap(self._encode(text, 0).reshape(-1, 2))

    def encode_z_space(self, text: str) -> Tensor:
        """Return the wave of a text of N characters as a point in the ball, with shape (2 N,)."""
        return _wrap(self._encode(text, 1))

    def encode_fixed(self, text: str, dim: int) -> Tensor:
        """Return a point of shape (dim,), so that texts of any length can be compared. Raises ValueError if dim < 1."""
        if dim < 1:
            raise ValueError(f"dim: {dim}; a point has at least one coordinate")
        return _wrap(self._encode(text, dim + 1))


class Hypergrad:
    """A Riemannian optimizer for a (rows, cols) weight matrix whose rows are points in the Poincare ball.

    Accumulate gradients, call apply, then call reset. Updates are sparse: only rows that received a gradient move or cost time.

    curvature: the curvature of the ball; negative.
    lr: the learning rate.
    optimiser: "plain" (SGD), "momentum" or "adam" (Becigneul and Ganea, Riemannian Adaptive Optimization Methods, 2019).
    step: "geodesic" (the exponential map) or "retraction" (x + v).
    momentum, memory: the decay rates of the first and second moments (Adam's beta1 and beta2).
    topos: a Topos. If given, invalid values are rewritten instead of raising an error.

    >>> import numpy
    >>> from spiraltorch.zspace import Hypergrad
    >>> tape = Hypergrad(1, 2, lr=0.5)
    >>> weights = numpy.zeros((1, 2), "float32")
    >>> for _ in range(100):
    ...     tape.accumulate_pair(weights, [[0.3, -0.2]])
    ...     _ = tape.apply_and_reset(weights)
    >>> weights.round(4).tolist()[0] == numpy.array([0.3, -0.2], "float32").round(4).tolist()
    True
    """

    def __init__(self, rows: int, cols: int, curvature: float = -1.0, lr: float = 0.01, optimiser: str = "plain", step: str = "geodesic",
                 momentum: float = 0.9, memory: float = 0.999, topos: Topos | None = None) -> None:
        kinds, steps = ("plain", "momentum", "adam"), ("geodesic", "retraction")
        if optimiser not in kinds:
            raise ValueError(f"optimiser: {optimiser!r}; there are {', '.join(kinds)}")
        if step not in steps:
            raise ValueError(f"step: {step!r}; there are {' and '.join(steps)}")
        self.shape = (rows, cols)
        curvature, lr = curvature_of(curvature), untracked_number(lr, "lr")
        momentum, memory = untracked_number(momentum, "momentum"), untracked_number(memory, "memory")
        self._held = _engine.hypergrad(rows, cols, curvature, lr, kinds.index(optimiser), steps.index(step), momentum, memory,
                                       None if topos is None else topos._held)

    def set_lr(self, lr: float) -> None:
        """Set the learning rate for the following steps."""
        _engine.hypergrad_set(self._held, untracked_number(lr, "lr"))

    def reset(self) -> None:
        """Clear the accumulated gradient. The optimizer state is kept."""
        _engine.hypergrad_set(self._held, None)

    def accumulate_wave(self, wave: ArrayLike) -> None:
        """Add a (rows, cols) array to the gradient. A complex64 array, (rows, cols / 2), is read as interleaved real and imaginary parts.
        """
        name = "wave"
        array = as_array(wave, name)
        if array.dtype == "complex64":
            # Without its axes of length 1, a column stays flat when its parts are interleaved.
            array = numpy.ascontiguousarray(array.squeeze()).view("float32")
            name = "wave, as real and imaginary parts"
        _engine.hypergrad_run(self._held, 0, matrix_elements(array, name, self.shape), None)

    def accumulate_pair(self, prediction: ArrayLike, target: ArrayLike) -> None:
        """Add prediction - target, the gradient of half their squared distance. Both have shape (rows, cols)."""
        prediction, target = matrix_elements(prediction, "prediction", self.shape), matrix_elements(target, "target", self.shape)
        _engine.hypergrad_run(self._held, 1, prediction, target)

    def accumulate_rows(self, rows: ArrayLike, gradients: ArrayLike) -> None:
        """Add gradients, (n, cols), to the rows with the n given indices. An index may repeat."""
        numbers = row_indices(rows, "rows")
        gradients = matrix_elements(gradients, "gradients", (*numbers.shape, self.shape[1]))
        _engine.hypergrad_add_rows(self._held, numbers.size, numbers, gradients)

    def absorb_text(self, encoder: WaveEncoder, text: str) -> None:
        """Add the wave of a text, folded to the shape (rows, cols), to the gradient."""
        _engine.hypergrad_add_text(self._held, encoder._held, text)

    def gradient(self) -> Tensor:
        """Return a copy of the gradient accumulated since the last reset, with shape (rows, cols)."""
        made = numpy.empty(self.shape, "float32")
        _engine.hypergrad_run(self._held, 4, made, None)
        return _wrap(made)

    def apply(self, weights: object) -> typing.Any:
        """Update the weights in place by one step, and return them. The gradient stays until `reset`.

        Raises ValueError unless weights is a writable, C-contiguous float32 array of shape (rows, cols).
        """
        return self._step(weights, 3)

    def apply_and_reset(self, weights: object) -> typing.Any:
        """Like `apply`, but also clear the gradient, as a training loop needs. After an error, the gradient stays."""
        return self._step(weights, 5)

    def _step(self, weights: object, operation: int) -> typing.Any:
        array = unmasked_array(weights, "weights")
        if array.dtype != "float32" or not array.flags.c_contiguous or not array.flags.writeable:
            raise ValueError("weights: are updated in place; give a writable, C-contiguous float32 array")
        check_shape(array.shape, "weights", self.shape)
        _engine.hypergrad_run(self._held, 2, array, None)
        _engine.hypergrad_run(self._held, operation, array, None)
        if isinstance(weights, Tensor):
            weights._changed()
        return weights


class Solution(typing.NamedTuple):
    """The result of conjugate_gradient. residual is |b - A x| / |b|, recomputed from x; converged says if it meets the tolerance.

    Both describe x in float64. If x is then rounded to float32, and that adds over 1e-5 to the residual, both describe the rounded x.
    """

    x: typing.Any
    iterations: int
    residual: float
    converged: bool


class _LinearMap:
    """A matrix or a function, which the engine calls with the memory of two vectors of `size` doubles."""

    def __init__(self, given: typing.Any, name: str, size: int) -> None:
        self._name, self._size = name, size
        self._function = given
        if not callable(given):
            table = elements(given, name, "float64")
            if table.shape != (size, size):
                raise ValueError(f"{name}: has shape {table.shape}; b has {size} numbers")
            self._function = table.__matmul__

    def __call__(self, source: typing.Any, to: typing.Any) -> None:
        vector = numpy.frombuffer(source).copy()  # the function may keep its argument, but `source` is valid only during this call
        product = elements(self._function(vector), self._name, "float64")
        if product.size == 1 < self._size:
            raise ValueError(f"{self._name}: the function returned one number; return a vector of shape ({self._size},)")
        numpy.frombuffer(to)[:] = product


def _residual(multiply: _LinearMap, b: typing.Any, x: typing.Any) -> float:
    """Return |b - A x| / |b|, in double precision."""
    if not numpy.isfinite(x).all():
        return math.inf

    product = numpy.empty(b.size)
    multiply(x.astype("float64"), product)
    return float(numpy.linalg.norm(b - product) / numpy.linalg.norm(b))


def conjugate_gradient(matrix: object, b: ArrayLike, x: typing.Any = None, *, tolerance: float = 1e-8,
                       max_iterations: int | None = None, preconditioner: object = None) -> Solution:
    """Solve A x = b for a symmetric positive definite A, in double precision.

    matrix: A, with shape (n, n), or a function that returns A v for a vector v of shape (n,).
    x: the initial guess.
    tolerance: the target relative residual.
    max_iterations: 10 n by default.
    preconditioner: an approximate inverse of A, as a matrix or a function.

    Returns a Solution. Unless b has a 64-bit dtype or is a list of Python numbers, its x is rounded to float32. If that adds over 1e-5 to
    the residual, `residual` and `converged` describe the rounded x. For an ill-conditioned A, pass b as float64.

    Raises ValueError if A is not positive definite. Method: R. Barrett and others, Templates for the Solution of Linear Systems, 1994.

    >>> from spiraltorch.zspace import conjugate_gradient
    >>> conjugate_gradient([[4.0, 1.0], [1.0, 3.0]], [1.0, 2.0]).x.round(6).tolist()
    [0.090909, 0.636364]
    """
    target = elements(b, "b", "float64")
    if target.ndim != 1:
        raise ValueError(f"b: has {target.ndim} axes; expected a vector")
    found = numpy.zeros(target.size) if x is None else numpy.array(elements(x, "x", "float64"))

    multiply = _LinearMap(matrix, "matrix", target.size)
    precondition = None if preconditioner is None else _LinearMap(preconditioner, "preconditioner", target.size)
    iterations, residual, converged = _engine.solve(multiply, precondition, target, found, target.size, tolerance,
                                                    max_iterations or 10 * target.size)

    rounded = found.astype(elements(b).dtype)
    rounded_residual = residual if numpy.array_equal(rounded, found) else _residual(multiply, target, rounded)
    if rounded_residual > residual + _HARMLESS_ROUNDING:
        residual, converged = rounded_residual, rounded_residual <= tolerance
    return Solution(alike(b, rounded), iterations, residual, converged)


class Ranking(typing.NamedTuple):
    """The result of ranking_loss: one loss per list, the n concatenated row indices of all lists, and their gradients, (n, cols)."""

    losses: typing.Any
    rows: typing.Any
    gradients: typing.Any


class Quality(typing.NamedTuple):
    """The result of ranking_quality: the mean rank of the positives among all points, and the mean average precision. 1 is best."""

    mean_rank: float
    mean_average_precision: float


Lists = typing.Iterable[tuple[int, typing.Sequence[int], typing.Sequence[int]]]


def _check_indices(rows: list[typing.Any]) -> None:
    """Check the indices type by type, because an array of all of them would hide Booleans among the integers."""
    if all(kind is int or issubclass(kind, numpy.integer) for kind in set(map(type, rows))):
        return

    values = [each.item() if hasattr(each, "item") else each for each in rows]
    for kind in (bool, float):
        row_indices([value for value in values if isinstance(value, kind)], "lists")


def flattened(lists: Lists) -> tuple[typing.Any, typing.Any, typing.Any]:
    """Return the lists in CSR form: their offsets, the number of positives in each, and the concatenated row indices."""
    starts, positives, rows = [0], [], []
    for anchor, near, far in lists:
        rows += [anchor, *near, *far]
        starts.append(len(rows))
        positives.append(len(near))
    numbers = numpy.array(rows, "int64")
    _check_indices(rows)
    return numpy.array(starts, "int64"), numpy.array(positives, "int64"), numbers


def _rank(points: ArrayLike, lists: Lists, curvature: float, differentiates: bool) -> typing.Any:
    array, curvature = elements(points, "points", "float32"), curvature_of(curvature)
    if array.ndim != 2:
        raise ValueError(f"points: has {array.ndim} axes; expected rows of coordinates")
    starts, positives, numbers = flattened(lists)
    gradients = numpy.empty((len(numbers), array.shape[1]), "float32") if differentiates else None
    losses = numpy.empty(len(positives), "float32") if differentiates else None
    quality = _engine.ranking(array, array.shape[0], array.shape[1], curvature, len(positives), len(numbers), starts, positives, numbers,
                              gradients, losses)
    return Ranking(alike(points, losses), alike(points, numbers), alike(points, gradients)) if quality is None else Quality(*quality)


def ranking_loss(points: ArrayLike, lists: Lists, curvature: float = -1.0) -> Ranking:
    """Compute a ranking loss and its gradient for points in the Poincare ball, with shape (rows, cols).

    lists: tuples of row indices, (anchor, positives, negatives). Positives should be closer to the anchor than negatives.

    The loss is the softmax cross-entropy over negative distances from Nickel and Kiela, Poincare Embeddings for Learning Hierarchical
    Representations, 2017.

    Returns a Ranking, whose rows and gradients can be passed to Hypergrad.accumulate_rows.

    >>> import numpy
    >>> from spiraltorch.zspace import Hypergrad, ranking_loss, ranking_quality
    >>> points = numpy.array([[0.1, 0.0], [-0.4, 0.1], [0.2, 0.1]], "float32")
    >>> lists, tape = [(0, [1], [2])], Hypergrad(3, 2, lr=0.3)
    >>> for _ in range(30):
    ...     tape.accumulate_rows(*ranking_loss(points, lists)[1:])
    ...     _ = tape.apply_and_reset(points)
    >>> ranking_quality(points, lists)
    Quality(mean_rank=1.0, mean_average_precision=1.0)
    """
    return typing.cast(Ranking, _rank(points, lists, curvature, True))


def ranking_quality(points: ArrayLike, lists: Lists, curvature: float = -1.0) -> Quality:
    """Rank each anchor's positives among all points, and return a Quality. Arguments are as for ranking_loss; negatives are ignored."""
    return typing.cast(Quality, _rank(points, lists, curvature, False))


class Patch(typing.NamedTuple):
    """A relation matrix, (rows, cols), with its coherence (its weight in a fold), its tension, and its recursion depth from 0."""

    relation: Tensor
    coherence: float
    tension: float
    depth: int


class Counts(typing.NamedTuple):
    """The numbers of patches pushed, popped, evicted by newer ones (recycled), and currently stored (resident)."""

    pushed: int
    popped: int
    recycled: int
    resident: int


class FractalScheduler:
    """A thread-safe ring buffer of the newest `capacity` patches, with relations of shape (rows, cols).

    A push to a full buffer evicts the oldest patch.

    >>> from spiraltorch.zspace import FractalScheduler
    >>> ring = FractalScheduler(2, 1, 2)
    >>> for value in (1.0, 2.0, 4.0):
    ...     ring.push([[value, 0.0]], coherence=value)
    >>> round(ring.fold().relation[0, 0].item(), 4), ring.counts()
    (3.3333, Counts(pushed=3, popped=0, recycled=1, resident=2))
    """

    def __init__(self, capacity: int, rows: int, cols: int) -> None:
        self.shape = (rows, cols)
        self._held = _engine.fractal_scheduler(capacity, rows, cols)

    def push(self, relation: ArrayLike, coherence: float = 1.0, tension: float = 0.0, depth: int = 0) -> None:
        """Copy a patch into the buffer. relation has shape (rows, cols). Raises ValueError unless 0 <= depth < 2**32."""
        if not 0 <= depth < 2**32:
            raise ValueError(f"depth: {depth}; it is at least 0, and has 32 bits")
        coherence, tension = untracked_number(coherence, "coherence"), untracked_number(tension, "tension")
        _engine.fractal_push(self._held, matrix_elements(relation, "relation", self.shape), coherence, tension, depth)

    async def push_async(self, relation: ArrayLike, coherence: float = 1.0, tension: float = 0.0, depth: int = 0, *,
                         cooperative: bool = False) -> None:
        """Awaitable form of push. A full buffer evicts its oldest patch, so by default this never suspends, and works in any event loop.

        cooperative: yield to asyncio's event loop after the push. Without it, a producer that awaits nothing else starves its consumer.
        """
        self.push(relation, coherence, tension, depth)
        if cooperative:
            await importlib.import_module("asyncio").sleep(0)  # importing asyncio with this module would slow down every other user

    def push_file(self, path: str | os.PathLike[str]) -> int:
        """Push all patches of a float32 .npy file, and return their number. Each row has coherence, tension, depth, then the relation.

        Stops at the first invalid patch, and raises spiraltorch.Error with its number. The patches before it have been pushed.
        """
        return _engine.fractal_push_file(self._held, path)

    def _take(self, folds: bool) -> Patch | None:
        relation = numpy.empty(self.shape, "float32")
        found = _engine.fractal_take(self._held, relation, folds)
        return None if found is None else Patch(_wrap(relation), *found)

    def pop(self) -> Patch | None:
        """Remove and return the oldest patch, or return None if the buffer is empty."""
        return self._take(False)

    def fold(self) -> Patch | None:
        """Combine all patches into one, with coherence-weighted means and the greatest depth. Returns None if the buffer is empty."""
        return self._take(True)

    def counts(self) -> Counts:
        """Return the numbers of patches pushed, popped, evicted and currently stored."""
        return Counts(*_engine.fractal_counts(self._held))


class Canvas:
    """Renders the fold of a FractalScheduler as an image of width x height pixels.

    palette: "grey", "aurora", "ember", or "phase" for cyclic values.
    low, high: the values that map to the first and last color. By default, the minimum and maximum of each fold.

    >>> from spiraltorch.zspace import Canvas, FractalScheduler
    >>> ring = FractalScheduler(1, 1, 2)
    >>> ring.push([[0.0, 1.0]])
    >>> Canvas(ring, 2, 1, "grey").draw().tolist()
    [[[0, 0, 0, 255], [255, 255, 255, 255]]]
    """

    def __init__(self, scheduler: FractalScheduler, width: int, height: int, palette: str = "aurora", low: float | None = None,
                 high: float | None = None) -> None:
        if (low is None) != (high is None) or (low is not None and high is not None and not low < high):
            raise ValueError(f"low, high: {low}, {high}; give both, the lower one first, or neither")
        self.size, self._range = (width, height), (1.0, 0.0) if low is None or high is None else (low, high)
        self._held = _engine.canvas(scheduler._held, width, height, palette)

    def draw(self) -> typing.Any:
        """Return an RGBA image: a uint8 NumPy array of shape (height, width, 4). Raises spiraltorch.Error if the scheduler is empty."""
        pixels = numpy.empty((self.size[1], self.size[0], 4), "uint8")
        _engine.canvas_draw(self._held, pixels, *self._range)
        return pixels
