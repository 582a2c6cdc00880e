# SPDX-License-Identifier: AGPL-3.0-or-later
"""The numbers of PyTorch's CPU generator, a Mersenne Twister. twister.c computes them.

Each method takes as many words as PyTorch's does, and fills a tensor in the order of its memory, so the two streams stay in step.
"""
from __future__ import annotations

import itertools
import math
import threading
import typing

from .. import _engine
from .._core.dtypes import dtype, finfo, float32, float64, int64, numpy, uint8
from .._core.errors import ArgumentError
from .._core.grad_mode import tracks_grad
from . import gpu_multinomial
from .memory_order import made_in_order
from .operators.primitives import Number, Operand
from .ops import Tensor, _empty, _wrap
from .source import Array, Draw, Shape, fill_in_blocks, untracked_parameters

_UNIFORM, _NORMAL_IN_GROUPS, _NORMAL, _EXPONENTIAL, _BERNOULLI, _GAMMA, _POISSON, _BINOMIAL = range(8)  # as in twister.c
_BY_NAME = {"standard_gamma": _GAMMA, "poisson": _POISSON, "binomial": _BINOMIAL}
_WORDS, _GROUP = 624, 16
_UNUSED = _WORDS + 1  # the count of used words right after seeding
_MIN_WIDE_SPAN = 1 << 28  # from this range on, an integer takes two words
_INDICES_AT_ONCE = 32
_NATIVE, _HALVES = ("float32", "float64"), ("float16", "bfloat16")

_STATE = numpy.dtype([("words", "u4", _WORDS), ("used", "u4"), ("has_spare", "u4"), ("spare", "f8")])  # st_py_twister
_STORED = numpy.dtype({"names": ["seed", "left", "is_seeded", "next", "words", "spare", "has_spare"], "itemsize": 5056,  # PyTorch's state
                       "formats": ["<u8", "<i4", "<i4", "<u8", ("<u8", _WORDS), "<f8", "<i4"], "offsets": [0, 8, 12, 16, 24, 5024, 5040]})


def empty_in_order_of(x: Tensor, kind: dtype) -> Tensor:
    """Return an uninitialized CPU tensor without gaps, whose axes lie in memory in the same order as those of x."""
    return made_in_order(x._shape, x._order, lambda shape: _empty(shape, kind))


def _flat(x: Tensor) -> Tensor:
    """Return the memory of a result of ``empty_in_order_of`` as a vector."""
    return x._as_strided((math.prod(x._shape),), (1,), 0)


def _refill(x: Tensor, fill: typing.Callable[[Tensor], object]) -> Tensor:
    """Give x the numbers that `fill` writes to a contiguous CPU tensor of the same dtype."""
    if x._device == "meta":
        return x
    if x._device is None and x._kind in _NATIVE and x.is_contiguous() and not tracks_grad(x) and not x._follow_source():
        fill(x)
        x._changed()
        return x
    result = empty_in_order_of(x, x.dtype)
    fill(_flat(result))
    return x.fill_(result)


def _has_axes(*parameters: typing.Any) -> bool:
    """Whether a parameter is an array. PyTorch takes only numbers; here, an array is broadcast."""
    return any(getattr(each, "ndim", 0) for each in parameters)


def _parts(x: Tensor) -> Tensor:
    """Return the real and imaginary parts of a contiguous complex tensor as a vector that shares its memory."""
    return typing.cast(Tensor, _engine.borrow(x._stored().reshape(-1).view("float32" if x._kind == "complex64" else "float64")))


class Twister:
    """A ``Source`` with the numbers of PyTorch."""

    def __init__(self, seed: int, words: typing.Iterable[int], used: int, spare: float | None) -> None:
        self.seed, self._lock = seed, threading.Lock()
        self._state = numpy.array([(list(words), used, spare is not None, spare or 0)], _STATE).view("uint8")

    @classmethod
    def seeded(cls, seed: int) -> Twister:
        """As in PyTorch, only the low 32 bits of the seed matter."""
        words = itertools.accumulate(range(1, _WORDS), lambda word, i: (1812433253 * (word ^ word >> 30) + i) % 2**32, initial=seed % 2**32)
        return cls(seed % 2**64, words, _UNUSED, None)

    @classmethod
    def restored(cls, given: Array) -> Twister | None:
        """Return the source with this result of ``state``, or None for any other array. A stored state may have been widened to int64."""
        if given.shape != (_STORED.itemsize,) or given.dtype not in ("uint8", "int64") or (given != given.astype("uint8")).any():
            return None
        stored = numpy.frombuffer(given.astype("uint8").tobytes(), _STORED)[0]
        left, following, words = int(stored["left"]), int(stored["next"]), stored["words"].astype("uint32")
        used = _UNUSED if (left, following) == (1, 0) else _UNUSED - left
        if not (stored["is_seeded"] and 0 < left <= _WORDS and following == used % _UNUSED and words[1:].any()):
            return None
        return cls(int(stored["seed"]), words.tolist(), used, float(stored["spare"]) if stored["has_spare"] else None)

    def state(self) -> Tensor:
        with self._lock:
            words, used, has_spare, spare = self._state.copy().view(_STATE)[0].item()
        stored = numpy.zeros(_STORED.itemsize, "uint8")
        stored.view(_STORED)[0] = self.seed, max(_UNUSED - used, 1), 1, used % _UNUSED, words, spare if has_spare else 0, has_spare
        return _wrap(stored, uint8)

    # ---- arrays ---------------------------------------------------------------------------------------------------------

    def _fill_array(self, array: Array, distribution: int, a: float, b: float, *parameters: Array) -> Array:
        with self._lock:
            _engine.twister_floats(self._state, array, array.size, array.itemsize == 8, distribution, a, b, *parameters)
        return array

    def _floats(self, distribution: int, a: float = 0, b: float = 1, kind: str = "float64") -> Draw:
        return lambda count: self._fill_array(numpy.empty(count, kind), distribution, a, b)

    def _integers(self, count: int, low: int, high: int, is_wide: bool | None = None) -> Array:
        array, span = numpy.empty(count, "int64"), high - low
        with self._lock:
            _engine.twister_integers(self._state, array, count, low, span, span >= _MIN_WIDE_SPAN if is_wide is None else is_wide)
        return array

    def permutation(self, count: int) -> Array:
        array = numpy.empty(count, "int64")
        with self._lock:
            _engine.twister_integers(self._state, array, count)
        return array

    def _next_seed(self) -> int:
        return int(self._integers(1, 0, 2**63)[0])

    def numpy_rng(self) -> typing.Any:
        return numpy.random.default_rng(self._next_seed())

    def sample(self, name: str, *parameters: Array) -> Array:
        arrays = [numpy.array(each, "float64", order="C") for each in numpy.broadcast_arrays(*parameters)]
        if not all((each >= 0).all() for each in arrays):
            raise ArgumentError(f"{name}: a parameter is negative or NaN")
        return self._fill_array(numpy.empty(arrays[0].shape), _BY_NAME[name], 0, 0, *arrays)

    def sampler_seed(self) -> int:
        return self._next_seed()

    def sampler_pieces(self, count: int, wanted: int, replacement: bool) -> typing.Iterator[int]:
        """Like PyTorch, this ends with a short piece even if it is empty, which still takes a permutation."""
        size = _INDICES_AT_ONCE if replacement else count
        return (min(left, size) for left in range(wanted, -1, -size))

    # ---- contiguous CPU tensors -----------------------------------------------------------------------------------------

    def _write(self, x: Tensor, distribution: int, a: float, b: float = 1) -> Tensor:
        if x._kind in _NATIVE:
            self._fill_array(x._stored(), distribution, a, b)
            return x
        return fill_in_blocks(x, self._floats(distribution, a, b, "float32" if x._kind in _HALVES else "float64"))

    def _write_uniform(self, x: Tensor, low: float, high: float) -> Tensor:
        self._write(_parts(x) if x.dtype.is_complex else x, _UNIFORM, low, high)
        return x.masked_fill_(x == x.new_tensor(high), low) if x._kind in _HALVES else x

    def _write_normal(self, x: Tensor, mean: float, std: float, is_contiguous: bool = True) -> Tensor:
        count = math.prod(x._shape)
        if x.dtype.is_complex:
            self._write_normal(_parts(x), mean, std / math.sqrt(2), is_contiguous)
        elif count < _GROUP or not is_contiguous:
            self._write(x, _NORMAL, mean, std)
        elif x._kind in _NATIVE or count % _GROUP == 0:
            self._write(x, _NORMAL_IN_GROUPS, mean, std)
        else:
            for first, size in (0, count - count % _GROUP), (count - _GROUP, _GROUP):
                self._write(x._as_strided((size,), (1,), first), _NORMAL_IN_GROUPS, mean, std)
        return x

    def uniform(self, shape: Shape, kind: dtype) -> Tensor:
        return self._write_uniform(_empty(shape, kind), 0, 1)

    def normal(self, shape: Shape, kind: dtype) -> Tensor:
        return self._write_normal(_empty(shape, kind), 0, 1)

    def integers(self, shape: Shape, kind: dtype, low: int, high: int) -> Tensor:
        return fill_in_blocks(_empty(shape, kind), lambda count: self._integers(count, low, high))

    # ---- any tensors ----------------------------------------------------------------------------------------------------

    def fill_uniform(self, x: Tensor, low: Number, high: Number) -> Tensor:
        if _has_axes(low, high):
            return x.fill_(self.uniform(x._shape, x.dtype).to(x.device) * (high - low) + low)
        low, high = map(float, untracked_parameters(a=low, b=high))
        if not max(abs(high - low), abs(low), abs(high)) <= finfo(x.dtype).max:
            raise ArgumentError(f"a, b: are {low} and {high}; both, and their difference, must be finite in {x.dtype}")
        return _refill(x, lambda to: self._write_uniform(to, low, high))

    def fill_normal(self, x: Tensor, mean: Number, std: Number) -> Tensor:
        if _has_axes(mean, std):
            return x.fill_(self.normal(x._shape, x.dtype).to(x.device) * std + mean)
        mean, std = untracked_parameters(mean=mean, std=std)
        return _refill(x, lambda to: self._write_normal(to, float(mean), float(std), x.is_contiguous()))

    def fill_integers(self, x: Tensor, low: int, high: int, has_bounds: bool) -> Tensor:
        if high - low == 2**64:  # PyTorch adds no offset to the full range
            low, high = 0, 2**64
        is_wide = None if has_bounds else x.dtype.itemsize == 8
        return _refill(x, lambda to: fill_in_blocks(to, lambda count: self._integers(count, low, high, is_wide)))

    def fill_bernoulli(self, x: Tensor, p: Operand) -> Tensor:
        if not isinstance(p, Tensor) and not numpy.ndim(p):
            return _refill(x, lambda to: self._write(to, _BERNOULLI, float(typing.cast(float, p))))
        probabilities = p if isinstance(p, Tensor) else _wrap(p)
        uniforms = empty_in_order_of(x, float64 if probabilities.dtype is float64 else float32)
        self._write(_flat(uniforms), _UNIFORM, 0)
        return x.fill_(uniforms.to(probabilities.device) < probabilities.to(uniforms.dtype))

    def fill_exponential(self, x: Tensor, rate: Number) -> Tensor:
        return _refill(x, lambda to: self._write(to, _EXPONENTIAL, 1 / float(rate)))

    def _fill_transformed(self, x: Tensor, draw: Draw, transform: typing.Callable[[Array], Array]) -> Tensor:
        with numpy.errstate(all="ignore"):
            return _refill(x, lambda to: fill_in_blocks(to, lambda count: transform(draw(count))))

    def fill_geometric(self, x: Tensor, p: float) -> Tensor:
        return self._fill_transformed(x, self._floats(_UNIFORM), lambda u: numpy.ceil(numpy.log(u) / numpy.log1p(-p)).clip(min=1))

    def fill_log_normal(self, x: Tensor, mean: Number, std: Number) -> Tensor:
        return self._fill_transformed(x, self._floats(_NORMAL, float(mean), float(std)), numpy.exp)

    def fill_cauchy(self, x: Tensor, median: Number, sigma: Number) -> Tensor:
        return self._fill_transformed(x, self._floats(_UNIFORM), lambda u: float(median) + float(sigma) * numpy.tan(math.pi * (u - 0.5)))

    def dropout_seed(self) -> int:
        return self._next_seed() >> 1

    def is_dropout_fused(self, x: Tensor) -> bool:
        """A GPU would wait for the CPU's mask, so it draws its own, as it does in PyTorch."""
        return x._device is not None or x.dtype._category < 2

    def dropout_factors(self, x: Tensor, p: float) -> Tensor | None:
        if self.is_dropout_fused(x):
            return None
        if p == 1:
            return x.new_zeros(x._shape)
        factors = empty_in_order_of(x, x.dtype)
        self._write(_flat(factors), _BERNOULLI, 1 - p, 1 / (1 - p if x.dtype is float64 else float(numpy.float32(1 - p))))
        return factors

    def multinomial(self, weights: Tensor, count: int, replacement: bool) -> Tensor:
        rows = weights.data if weights.ndim == 2 else weights.data.reshape(1, -1)
        rows = rows if rows.dtype._category == 2 else rows.float()
        if not len(rows) or not count:
            return _empty((len(rows), count), int64)
        return self._invert(rows, count) if replacement and count > 1 else self._race(rows, count)

    def _race(self, rows: Tensor, count: int) -> Tensor:
        """Each index arrives after an exponential time with its weight as the rate, and the first ones win."""
        if not rows._shape[1] or not ((rows.amin(1) >= 0) & (rows.amax(1) > 0) & (rows.amax(1) < math.inf)).all():
            raise ArgumentError(gpu_multinomial.INVALID_WEIGHTS)
        if count > rows._shape[1]:
            raise ArgumentError(f"num_samples: is {count}, but a row has {rows._shape[1]} weights; draw fewer or pass replacement=True")
        times = empty_in_order_of(rows, rows.dtype)
        self._write(_flat(times), _EXPONENTIAL, 1)
        speeds = (rows / times.to(rows.device)).where(rows > 0, -1)  # a short time may be rounded to 0
        return speeds.argmax(1, True) if count == 1 else speeds.topk(count)[1]

    def _invert(self, rows: Tensor, count: int) -> Tensor:
        """Search the cumulative weights, which are summed in the weights' own precision as in PyTorch, but at least in float32."""
        def uniforms() -> Array:
            return self._floats(_UNIFORM)(len(rows) * count).reshape(-1, count)

        if gpu_multinomial.has_block_sums(rows, count, True) and (sums := gpu_multinomial.block_sums(rows.float())) is not None:
            return _wrap(gpu_multinomial.draw(rows.float(), sums, uniforms()))
        weights = gpu_multinomial.downloaded(rows, count)._elements()
        with numpy.errstate(all="ignore"):
            shares = weights.cumsum(1, "float64" if rows.dtype is float64 else "float32")
        if not (weights.size and (weights >= 0).all() and (shares[:, -1] > 0).all() and (shares[:, -1] < math.inf).all()):
            return _wrap(numpy.array(gpu_multinomial.invert(gpu_multinomial.probabilities_of(rows), uniforms())))  # raises, or overflowed
        return _wrap(numpy.array(gpu_multinomial.search(shares, uniforms())))
