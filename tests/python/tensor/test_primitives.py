# SPDX-License-Identifier: AGPL-3.0-or-later
"""The primitives of the extension module, compared with NumPy for many dtypes and layouts, and their gradients with finite differences."""
import itertools
import math

import numpy
import pytest

import spiraltorch as st
from spiraltorch import _engine as engine

pytestmark = pytest.mark.filterwarnings("ignore::RuntimeWarning", "ignore:Casting complex")
OP, KIND = engine.ELEMENTWISE, engine.REDUCTIONS
CODES = {"float32": 1, "float64": 2, "float16": 3, "int8": 5, "uint8": 6, "int16": 7, "int32": 9, "int64": 11, "bool": 13, "complex64": 14,
         "complex128": 15}
BFLOAT16 = 4
REAL = [name for name in CODES if "complex" not in name]


@pytest.fixture(autouse=True)
def random():
    assert st.Tensor  # registers the type of results
    return numpy.random.default_rng(0)


def wrap(array):
    return engine.borrow(array) if isinstance(array, numpy.ndarray) else array


def read(tensor):
    with st.no_grad():
        return numpy.array(memoryview(engine.cast(tensor, tensor._code)))


def apply(name, *operands):
    return engine.map(OP[name], *map(wrap, operands))


def draw(random, shape, dtype):
    numbers = random.normal(size=shape) * 4
    if "complex" in dtype:
        numbers = numbers + 1j * random.normal(size=shape)
    return numpy.array(numbers > 0 if dtype == "bool" else abs(numbers) if dtype == "uint8" else numbers).astype(dtype)


def layouts(random, shape, dtype="float32"):
    """Arrays of one shape: contiguous, transposed, strided and reversed, and broadcast."""
    yield draw(random, shape, dtype)
    yield draw(random, shape[::-1], dtype).T
    yield draw(random, [2 * size for size in shape], dtype)[(slice(None, None, -2),) * len(shape)]
    row = draw(random, shape[-1:], dtype)
    yield numpy.lib.stride_tricks.as_strided(row, shape, (0,) * (len(shape) - 1) + row.strides)


def check(tensor, expected, rtol=0.0, atol=0.0):
    found, expected = read(tensor), numpy.asarray(expected)
    assert (found.dtype, found.shape) == (expected.dtype, expected.shape)
    if rtol:
        numpy.testing.assert_allclose(found, expected, rtol=rtol, atol=atol)
    else:
        numpy.testing.assert_array_equal(found, expected)


# ---- elementwise ----

UNARY = {name: getattr(numpy, name) for name in "sign floor ceil trunc square sqrt reciprocal exp exp2 expm1 log log2 log10 log1p sin cos "
         "tan sinh cosh tanh abs".split()}
UNARY |= {name: getattr(numpy, "arc" + name[1:]) for name in "asin acos atan asinh acosh atanh".split()}
UNARY |= {"round": numpy.rint, "erf": numpy.vectorize(math.erf), "erfc": numpy.vectorize(math.erfc),
          "log_sigmoid": lambda x: -numpy.logaddexp(0, -x)}
BINARY = {name: getattr(numpy, name) for name in "maximum minimum fmax fmin fmod remainder floor_divide hypot copysign logaddexp".split()}
BINARY |= {"atan2": numpy.arctan2, "pow": numpy.power}
CORNERS = [0.0, -0.0, 1, -1, 0.5, -2.5, 3, 1e-20, -1e-6, 88.9, -89.3, 1e10, 1e30, -1e30, numpy.inf, -numpy.inf, numpy.nan]


@pytest.mark.parametrize("dtype, rtol", [("float32", 1e-6), ("float64", 1e-14)])
def test_functions_are_accurate(random, dtype, rtol):
    x = numpy.concatenate([CORNERS, random.normal(size=500) * 10 ** random.uniform(-3, 2, 500)]).astype(dtype)
    for name, function in UNARY.items():
        expected = function(x.astype("float64")).astype(dtype)
        check(apply(name, x), numpy.nan_to_num(expected) if name == "sign" else expected, rtol, 1e-37)
    a, b = x[:60, None], x[:60]
    for name, function in BINARY.items():
        wide = dtype if name == "floor_divide" else "float64"
        check(apply(name, a, b), function(a.astype(wide), b.astype(wide)).astype(dtype), rtol, rtol if name == "logaddexp" else 1e-37)


def test_special_functions():
    x = numpy.array([1e-8, 0.5, 1, 2, 3.7, 40, 1e9, -0.3, -7.5])
    check(apply("lgamma", x), [math.lgamma(each) for each in x], 1e-13)
    y = numpy.array([-0.999999, -0.6, 0, 1e-30, 0.009, 0.3, 1 - 1e-15])
    check(apply("erf", apply("erfinv", y)), y, 1e-15)
    check(apply("digamma", numpy.array([1, 0.5, -0.5])), -numpy.euler_gamma - numpy.array([0, 2 * math.log(2), 2 * math.log(2) - 2]), 1e-13)
    check(apply("polygamma", numpy.array([1, 0.5, -0.5]), 1), [math.pi**2 / 6, math.pi**2 / 2, math.pi**2 / 2 + 4], 1e-14)


@pytest.mark.parametrize("dtype", ["int8", "uint8", "int16", "int32", "int64"])
def test_integers_wrap_around(dtype):
    limits = numpy.iinfo(dtype)
    a = numpy.array([0, 1, 2, 7, 100, limits.max, limits.min, -1, -7]).astype(dtype)
    for name in "add subtract multiply floor_divide remainder fmod maximum bitwise_and bitwise_xor".split():
        check(apply({"subtract": "sub", "multiply": "mul"}.get(name, name), a[:, None], a), getattr(numpy, name)(a[:, None], a))
    check(apply("pow", a, 5), a**5)
    check(apply("bitwise_not", a), ~a)
    check(apply("shift_left", a, 3), a << 3)
    check(apply("shift_right", a, 70), a >> 7 >> 7 >> 7 >> 7 >> 7 >> 7 >> 7 >> 7 >> 7)


@pytest.mark.parametrize("a, b, expected", [
    ("int8", "uint8", "int16"), ("bool", "int32", "int32"), ("int64", "float16", "float16"), ("float64", "complex64", "complex128"),
    ("uint8", 10, "uint8"), ("bool", 1, "int64"), ("bool", True, "bool"), ("int32", 2.5, "float32"), ("float16", 2.5, "float16"),
    ("float64", 1j, "complex128"), ("int8", 1j, "complex64"), ("float32", numpy.array(1.0), "float32"),
    ("int8", numpy.array(1.0), "float64"), ("int8", numpy.array(1), "int8"), ("float32", numpy.array(1j), "complex64")])
def test_promotion(a, b, expected):
    """These are PyTorch's rules."""
    a, b = (numpy.ones(2, each) if isinstance(each, str) else each for each in (a, b))
    assert apply("mul", a, b)._code == apply("mul", b, a)._code == engine.result_type(wrap(a), wrap(b)) == CODES[expected]


def test_conditions_are_tested_in_their_own_dtype():
    check(apply("where", numpy.array([0.5, 0, 256]), numpy.ones(3, "uint8"), 7), numpy.array([1, 7, 1], "uint8"))
    check(apply("logical_and", numpy.array([256, 0]), 1e-60), [True, False])
    check(apply("eq", numpy.array([0.1], "float16"), 0.1), [True])
    mask = numpy.array([True, False])
    check(apply("bitwise_not", mask), ~mask)
    for name in ["bitwise_and", "bitwise_or", "bitwise_xor"]:
        check(apply(name, mask[:, None], mask), getattr(numpy, name)(mask[:, None], mask))


def test_casts_between_all_dtypes(random):
    for source, target in itertools.product(CODES, CODES):
        for x in layouts(random, (3, 200), source):
            x = abs(x).astype(source) if target == "uint8" else x
            single = x.real.astype("float32") if target == "float16" else x
            check(engine.cast(wrap(x), CODES[target]), single.astype(target))


def test_halves_round_to_nearest_even():
    halves = numpy.arange(2**16).astype("uint16").view("float16")
    singles = halves.astype("float32")
    check(engine.cast(wrap(halves), CODES["float32"]), singles)
    between = singles[:-1] / 2 + singles[1:] / 2
    x = numpy.concatenate([between, numpy.nextafter(between, numpy.float32(0)), numpy.float32([65519.9, 65520, 1e30])])
    check(engine.cast(wrap(x), CODES["float16"]), x.astype("float16"))
    rounded = engine.cast(wrap(numpy.float32([257, 259, 258.9, numpy.nan, 3.4e38])), BFLOAT16)
    check(engine.cast(rounded, CODES["float32"]), numpy.float32([256, 260, 258, numpy.nan, numpy.inf]))


@pytest.mark.parametrize("shape", [(0, 3), (5, 3), (3, 70), (2, 1500), (40, 3, 2), (70, 1, 131), (1500, 3)])
def test_broadcasting_and_strides(random, shape):
    for a, b in itertools.product(layouts(random, shape), layouts(random, shape, "int16")):
        for other in (b, b[..., :1], b[:1]):
            check(apply("add", a, other), a + other)
    for out in list(layouts(random, shape, "float16"))[:3]:
        check(engine.cast(wrap(out), CODES["float16"]), out)
        expected = (out.astype("float32") * a).astype("float16")
        check(engine.map_into(wrap(out), OP["mul"], wrap(out), wrap(a)), expected)
        numpy.testing.assert_array_equal(out, expected)


def test_operands_may_overlap_the_destination():
    x = numpy.arange(5000.0)
    engine.map_into(wrap(x[1:]), OP["add"], wrap(x[1:]), wrap(x[:-1]))
    numpy.testing.assert_array_equal(x[1:], 2 * numpy.arange(4999.0) + 1)
    x = numpy.array([2, 0, 1])
    engine.put(wrap(x), 0, (wrap(x),), wrap(x), KIND["set"], True)
    assert x.tolist() == [0, 1, 2]


def test_fills():
    check(engine.full((2, 3), CODES["complex64"], 1 + 2j), numpy.full((2, 3), 1 + 2j, "complex64"))
    check(engine.full((), CODES["int64"], 2**62 + 1), numpy.int64(2**62 + 1))
    check(engine.arange(1200, CODES["int64"], 2**60, -3), 2**60 - 3 * numpy.arange(1200))
    check(engine.arange(1200, CODES["float32"], 1, 0.1), (1 + 0.1 * numpy.arange(1200)).astype("float32"))


# ---- reductions and scans ----


@pytest.mark.parametrize("dtype", ["float32", "float64", "float16", "int8", "uint8", "int64", "bool"])
@pytest.mark.parametrize("shape", [(3, 20, 9), (2, 3, 1100)])
def test_reductions(random, dtype, shape):
    for x, axes in itertools.product(layouts(random, shape, dtype), [0, 1, -1, (0, 2), (1, 2), (), None]):
        total = x.sum(axes, dtype="float64", keepdims=True).astype(dtype if "float" in dtype else "int64")
        check(engine.reduce(KIND["sum"], wrap(x), axes, True), total, 1e-6, 1e-11)
        for name in ["max", "min", "any", "all"] + ([] if isinstance(axes, tuple) else ["argmax", "argmin"]):
            check(engine.reduce(KIND[name], wrap(x), axes, False), getattr(x, name)(axes))


def test_reductions_of_nan_and_of_nothing(random):
    x = draw(random, (40, 600), "float32")
    x[random.random(x.shape) < 0.003] = numpy.nan
    for name, axis in itertools.product(["max", "min", "argmax", "argmin"], [0, 1, None]):
        check(engine.reduce(KIND[name], wrap(x), axis, False), getattr(x, name)(axis))
    for name in ["sum", "prod", "mean", "any", "all"]:
        check(engine.reduce(KIND[name], wrap(x[:0]), 0, False), getattr(x[:0], name)(0))


@pytest.mark.parametrize("dtype", ["float64", "int16", "complex128"])
def test_scans(random, dtype):
    functions = {"sum": numpy.add, "prod": numpy.multiply}
    functions |= {} if dtype == "complex128" else {"max": numpy.maximum, "min": numpy.minimum}
    functions |= {"logsumexp": numpy.logaddexp} if dtype == "float64" else {}
    for x, axis, (name, function) in itertools.product(layouts(random, (7, 90), dtype), [0, -1], functions.items()):
        check(engine.scan(KIND[name], wrap(x), axis, False), function.accumulate(x, axis), 1e-12)
        check(engine.scan(KIND[name], wrap(x), axis, True), numpy.flip(function.accumulate(numpy.flip(x, axis), axis), axis), 1e-12)
    check(engine.scan(KIND["argmax"], wrap(numpy.array([1, 1, 0, numpy.nan, 5])), 0, False), [0, 1, 1, 3, 3])


# ---- indexing and order ----


@pytest.mark.parametrize("dtype", ["float32", "float64", "int64", "int8", "float16", "complex128"])
def test_take_and_put(random, dtype):
    rows, columns = random.integers(-5, 5, (4, 1)), random.integers(-6, 6, 7).astype("int16")
    functions = {"sum": numpy.add} | ({} if "complex" in dtype else {"max": numpy.maximum, "min": numpy.minimum})
    for x in layouts(random, (5, 5, 6), dtype):
        for axis, indices in [(0, (rows,)), (2, (columns,)), (1, (rows, columns)), (1, (numpy.array(2),)), (0, (rows[:0],))]:
            key, wrapped = (slice(None),) * axis + indices, tuple(map(wrap, indices))
            check(engine.take(wrap(x), axis, wrapped), x[key])
            values, expected = draw(random, x[key].shape, dtype), x.copy()
            expected[key] = 3
            check(engine.put(wrap(x), axis, wrapped, 3, KIND["set"], False), expected)
            for name, function in functions.items():
                expected = x.astype("float32" if dtype == "float16" else dtype)  # which is rounded once
                function.at(expected, key, values)
                check(engine.put(wrap(x), axis, wrapped, wrap(values), KIND[name], False), expected.astype(dtype))
        index = random.integers(0, 5, (4, 9, 6))
        check(engine.take_along(wrap(x), 1, wrap(index)), numpy.take_along_axis(x[:4], index, 1))


@pytest.mark.parametrize("dtype", REAL)
def test_sort_search_and_nonzero(random, dtype):
    for x, axis in itertools.product(layouts(random, (4, 30, 5), dtype), range(3)):
        order = numpy.argsort(x, axis, kind="stable").take(range(1, 4), axis)
        values, indices = engine.sort(wrap(x), axis, False, 1, 4)
        check(indices, order)
        check(values, numpy.take_along_axis(x, order, axis))
        check(engine.nonzero(wrap(x)), numpy.argwhere(x))
        check(engine.concatenate((wrap(x), wrap(x.astype("bool"))), axis), numpy.concatenate([x, x.astype("bool")], axis))
    rows, queries = numpy.sort(draw(random, (3, 11), dtype)), draw(random, (3, 20), dtype)
    if "float" in dtype:
        rows[:, -1] = queries[:, 0] = numpy.nan
    for right, side in enumerate(["left", "right"]):
        check(engine.searchsorted(wrap(rows[0]), wrap(queries), right), rows[0].searchsorted(queries, side))
        expected = [row.searchsorted(each, side) for row, each in zip(rows, queries, strict=True)]
        check(engine.searchsorted(wrap(rows), wrap(queries), right), expected)


@pytest.mark.parametrize("call, error, message", [
    (lambda x: apply("add", x, numpy.ones(2)), ValueError, "cannot be broadcast"),
    (lambda x: apply("add", x, "1"), TypeError, "a tensor or a number"),
    (lambda x: apply("lt", x, 1j), ValueError, "c128 is not supported"),
    (lambda x: engine.map_into(wrap(numpy.ones(3, "int64")), OP["mul"], x, 1), ValueError, "cannot be stored in i64"),
    (lambda x: engine.map_into(wrap(numpy.ones(1)), OP["neg"], x), ValueError, "destination's shape"),
    (lambda x: engine.take(x, 0, (wrap(numpy.array([-4])),)), IndexError, "index -4 is out of range"),
    (lambda x: engine.take_along(x, 0, wrap(numpy.array([-1]))), IndexError, "index -1 is out of range"),
    (lambda x: engine.take(x, 0, (x,)), ValueError, "integer dtype"),
    (lambda x: engine.reduce(KIND["max"], x, 2**40, False), ValueError, "axis"),
    (lambda x: engine.sort(x, 0, False, 2, 4), ValueError, "ranks"),
    (lambda x: engine.concatenate((x, wrap(numpy.ones((1, 1)))), 0), ValueError, "only axis 0 may differ")])
def test_errors(call, error, message):
    with pytest.raises(error, match=message):
        call(wrap(numpy.ones(3)))


# ---- gradients ----

INDEX = numpy.array([[0, 2, 2], [1, -1, 0]])


def total(x):
    return engine.reduce(KIND["sum"], x, None, False)


def with_zeros(x):
    """Shift x so that three elements of POINT, two of them in one row, become exactly 0."""
    return apply("sub", x, POINT * numpy.array([[1, 1, 0], [0, 1, 0], [0, 0, 0]]))


def as_complex(x):
    return apply("add", x, apply("mul", apply("sin", x), 1j))


POINT = numpy.random.default_rng(1).normal(size=(3, 3))
FUNCTIONS = {
    "broadcast": lambda x: apply("mul", engine.reduce(KIND["mean"], x, 0, True), engine.reduce(KIND["sum"], x, 1, True)),
    "powers": lambda x: apply("add", apply("pow", x, 3), apply("pow", apply("abs", x), -0.5)),
    "prod": lambda x: engine.reduce(KIND["prod"], x, 0, False),
    "prod with zeros": lambda x: engine.reduce(KIND["prod"], with_zeros(x), 1, False),
    "max": lambda x: engine.reduce(KIND["max"], x, 0, False),
    **{f"scan {name} {reverse}": lambda x, name=name, reverse=reverse: engine.scan(KIND[name], x, 0, reverse)
       for name in ["sum", "prod", "min", "logsumexp"] for reverse in [False, True]},
    "scan with zeros": lambda x: engine.scan(KIND["prod"], with_zeros(x), 1, False),
    "take rows": lambda x: engine.take(x, 0, (wrap(INDEX),)),
    "take elements": lambda x: engine.take(x, 0, (wrap(INDEX), wrap(INDEX[0]))),
    **{f"put {name}": lambda x, name=name: engine.put_along(x, 1, wrap(abs(INDEX[:, 1:])), apply("sin", x[1:, 1:]), KIND[name], False)
       for name in ["sum", "max"]},
    "put set": lambda x: engine.put(x, 1, (wrap(INDEX[1, :2]),), apply("sin", x[0, 1:]), KIND["set"], False),
    "sort": lambda x: engine.sort(x, 0, True, 0, 2)[0],
    "concatenate": lambda x: engine.concatenate((x, wrap(INDEX), apply("exp", x)), 0),
    "complex": lambda x: apply("div", apply("exp", as_complex(x)), apply("conj", apply("pow", as_complex(x), 1.5 - 1j))),
    "complex products": lambda x: engine.reduce(KIND["prod"], engine.scan(KIND["prod"], as_complex(x), 1, False), 0, False),
}


@pytest.mark.parametrize("name", FUNCTIONS)
def test_first_and_second_derivatives(name):
    def loss(x):
        return total(apply("sin", apply("add", engine.cast(FUNCTIONS[name](x), CODES["float64"]), 0.3)))

    def gradient(point, create_graph=False):
        x = st.tensor(point, dtype="float64", requires_grad=True)
        return x, st.autograd.grad(loss(x), x, create_graph=create_graph)[0]

    steps = numpy.eye(9).reshape(9, 3, 3) * 1e-6
    x, first = gradient(POINT, create_graph=True)
    differences = [(loss(wrap(POINT + step)).item() - loss(wrap(POINT - step)).item()) / 2e-6 for step in steps]
    check(first, numpy.reshape(differences, (3, 3)), 1e-6, 1e-7)
    check(gradient(POINT)[1], read(first), 1e-12, 1e-13)
    step = POINT[::-1] * 1e-6
    second = st.autograd.grad(total(apply("mul", first, step * 1e6)), x)[0]
    check(second, (read(gradient(POINT + step)[1]) - read(gradient(POINT - step)[1])) / 2e-6, 1e-5, 1e-6)


def test_broadcast_gradients_of_halves_are_summed_in_float32():
    x = st.tensor([1.0], requires_grad=True)
    total(apply("mul", engine.cast(x, CODES["float16"]), numpy.ones(6000, "float16"))).backward()
    assert x.grad.item() == 6000


def test_ties_share_the_gradient():
    x = st.tensor([2.0, 1.0, 2.0], requires_grad=True)
    engine.reduce(KIND["max"], x, None, False).backward()
    assert x.grad.tolist() == [0.5, 0, 0.5]
    for name in ["maximum", "fmax"]:
        assert st.autograd.grad(total(apply(name, x, 2)), x)[0].tolist() == [0.5, 0, 0.5]


def test_recorded_writes():
    x = st.tensor([1.0, 2.0, 3.0], requires_grad=True)
    y = apply("mul", x, 2)
    assert engine.map_into(y, OP["mul"], y, x) is y
    assert engine.put(y, 0, (wrap(numpy.array([1])),), 5, KIND["set"], True) is y
    total(y).backward()
    assert (y.tolist(), x.grad.tolist()) == ([2, 5, 18], [4, 0, 12])


def test_only_elements_that_the_gradient_reads_must_stay_unchanged():
    x, factor = st.tensor([1.0], requires_grad=True), st.tensor([3.0])
    shifted, scaled = apply("add", x, factor), apply("mul", x, factor)
    engine.map_into(factor, OP["copy"], 4)
    shifted.backward()
    with pytest.raises(RuntimeError, match="changed in place"):
        scaled.backward()
