# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arithmetic and its gradients are correctly rounded: seeded random operands, compared with NumPy bit for bit."""
import operator

import numpy
import pytest

import spiraltorch as st
from spiraltorch.nn import functional

pytestmark = [pytest.mark.parametrize("dtype", ["float32", "float64"]), pytest.mark.filterwarnings("ignore::RuntimeWarning")]
COUNT = 1003  # not a multiple of any SIMD width


def operands(seed, dtype, count=COUNT):
    """Random bit patterns, ordinary values, small integers and special values, shuffled."""
    random, limits = numpy.random.default_rng(seed), numpy.finfo(dtype)
    special = [0.0, -0.0, numpy.inf, -numpy.inf, numpy.nan, limits.max, limits.tiny, limits.tiny / 8, 41, 255]
    parts = [numpy.frombuffer(random.bytes(count * limits.bits // 8), dtype), random.normal(size=count), random.integers(-256, 256, count)]
    mixed = random.choice(numpy.concatenate([each.astype(dtype) for each in parts]), count - len(special))
    return random.permutation(numpy.concatenate([mixed, numpy.array(special, dtype)]))


def assert_same_bits(tensor, expected):
    """All NaNs count as equal: IEEE 754 does not define their sign and payload."""
    found, expected = tensor.detach().numpy(), numpy.asarray(expected)
    assert (found.dtype, found.shape) == (expected.dtype, expected.shape)
    same = ((found == expected) & (numpy.signbit(found) == numpy.signbit(expected))) | (numpy.isnan(found) & numpy.isnan(expected))
    assert same.all(), f"{(~same).sum()} differ: {found[~same][:3]}, not {expected[~same][:3]}"


@pytest.mark.parametrize("name, method", [("add", "add"), ("sub", "sub"), ("mul", "mul"), ("truediv", "div")])
def test_operators_in_every_form(dtype, name, method):
    plain, in_place = getattr(operator, name), getattr(operator, "i" + name)
    a, scalars = operands(1, dtype), operands(2, dtype, 40)
    cases = [(wrap(b), b) for b in (operands(3, dtype), *map(numpy.array, scalars)) for wrap in (st.tensor, numpy.array)]
    cases += [(c, numpy.array(c, dtype)) for c in (*scalars, *scalars.tolist(), 0.1, 1e-3, 3, 41, 255, 0, True, numpy.int64(49))]
    for given, b in cases:
        for found in (plain(st.tensor(a), given), in_place(st.tensor(a), given), getattr(st, method)(st.tensor(a), given),
                      getattr(st.tensor(a), method + "_")(given), plain(st.tensor(a, requires_grad=True), given)):
            assert_same_bits(found, plain(a, b))
        assert_same_bits(plain(given, st.tensor(a)), plain(b, a))
    assert_same_bits(plain(st.tensor(a[:50, None]), st.tensor(scalars)), plain(a[:50, None], scalars))


def test_square_roots(dtype):
    a = operands(4, dtype)
    for found in (st.tensor(a).sqrt(), st.sqrt(st.tensor(a)), st.tensor(a) ** 0.5):
        assert_same_bits(found, numpy.sqrt(a))
    assert_same_bits(st.tensor(a).rsqrt(), 1 / numpy.sqrt(a))


def test_pixels_divided_by_255(dtype):
    assert_same_bits(st.arange(256, dtype=dtype) / 255, numpy.arange(256, dtype=dtype) / 255)
    assert_same_bits(st.arange(256) / 255, numpy.arange(256, dtype="float32") / 255)
    assert (st.arange(1000, dtype=dtype) * 41 / 41).long().tolist() == list(range(1000))


@pytest.mark.parametrize("create_graph", [False, True])
def test_gradients_that_divide(dtype, create_graph):
    a, b, dy = (operands(seed, dtype) for seed in (5, 6, 7))
    for function, expected in [(lambda x: x / 41, dy / 41), (lambda x: x / st.tensor(b), dy / b), (st.log, dy / a),
                               (lambda x: st.tensor(b) / x, -dy * (b / a / a)), (lambda x: 41 / x, -dy * (41 / a / a)),
                               (st.sqrt, dy / (2 * numpy.sqrt(a)))]:
        x = st.tensor(a, requires_grad=True)
        found, = st.autograd.grad(function(x), x, st.tensor(dy), create_graph=create_graph)
        assert_same_bits(found + 0.0, expected + 0.0)  # accumulation may turn -0 into 0


def test_a_quotient_by_a_constant_may_be_modified_before_the_backward_pass(dtype):
    x = st.ones(2, dtype=dtype, requires_grad=True)
    y = x / 4
    with st.no_grad():
        x += 1
        y += 1
    y.sum().backward()
    assert x.grad.tolist() == [0.25, 0.25]


@pytest.mark.parametrize("create_graph", [False, True])
@pytest.mark.parametrize("dim", [None, 0, 1])
def test_means_divide(dtype, dim, create_graph):
    random = numpy.random.default_rng(8)
    for shape in [(41, 300), (49, 49), (3, 107), (1, 5)]:
        a = random.integers(-99, 99, shape).astype(dtype)  # the sums are exact
        count, x = a.size if dim is None else shape[dim], st.tensor(a, requires_grad=True)
        assert_same_bits(x.mean(dim), a.sum(dim) / numpy.array(count, dtype))
        dy = random.normal(size=x.mean(dim, keepdim=True).shape).astype(dtype)
        found, = st.autograd.grad(x.mean(dim, keepdim=True), x, st.tensor(dy), create_graph=create_graph)
        assert_same_bits(found, numpy.broadcast_to(dy / numpy.array(count, dtype), shape))


def test_the_mean_of_equal_losses_is_that_loss(dtype):
    for count in (41, 49):
        assert functional.nll_loss(-st.ones(count, 2, dtype=dtype), st.zeros(count, dtype=st.int64)).item() == 1


@pytest.mark.parametrize("name", "sin tan sinh tanh asin atan asinh atanh erf erfinv expm1 log1p sqrt".split())
def test_functions_through_the_origin_keep_the_sign_of_zero(dtype, name):
    zeros = numpy.resize(numpy.array([-0.0, 0.0], dtype), COUNT)
    assert_same_bits(getattr(st, name)(st.tensor(zeros)), zeros)
