# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks of fused kernels on inputs with a large offset or scale, for any device.

An input is (k + offset) * 2**exponent for small integers k, which is exact. Softmax and the norms do not depend on the offset, and norms
depend on the scale only through epsilon. So the reference is computed in float64 from k itself, where nothing is extreme.
"""
import math
from functools import partial

import numpy

import spiraltorch as st
from spiraltorch.nn import functional as F

SHAPE = (6, 40)
LABELS = [0, 39, 7, -100, 12, 12]

SHIFT_INVARIANT = {
    "softmax": lambda x: x.softmax(-1),
    "log_softmax": lambda x: x.log_softmax(-1),
    "log_softmax of columns": lambda x: x.log_softmax(0),
    "cross_entropy": lambda x: F.cross_entropy(x, st.tensor(LABELS).to(x.device)),
    "smoothed cross_entropy": lambda x: F.cross_entropy(x, st.tensor(LABELS).to(x.device), label_smoothing=0.1),
    "attention": lambda x: F.scaled_dot_product_attention(x.new_ones(6, 1, 1), x.unsqueeze(2), st.arange(240.0).reshape(6, 40, 1).to(x)),
    "cov": lambda x: x.cov(),
}
# Their results move with the offset, so only their gradients are compared.
SHIFT_EQUIVARIANT = {"logsumexp": lambda x: x.logsumexp(-1), "logcumsumexp": lambda x: x.logcumsumexp(-1)}

NORMS = {
    "layer_norm": lambda x, weight, eps: F.layer_norm(x, 40, weight, weight, eps),
    "rms_norm": lambda x, weight, eps: F.rms_norm(x, 40, weight, eps),
    "group_norm": lambda x, weight, eps: F.group_norm(x.reshape(3, 4, 20), 2, weight[:4], None, eps),
    "batch_norm": lambda x, weight, eps: F.batch_norm(x.reshape(3, 4, 20), None, None, weight[:4], weight[4:8], True, eps=eps),
}


def integers(spread):
    return numpy.random.default_rng(0).integers(-spread, spread + 1, SHAPE).astype("f8")


def evaluate(function, arrays, dtype, device, create_graph=False):
    """Return the result and the gradients of a fixed weighted sum of it, in float64."""
    inputs = [st.tensor(each, dtype=dtype).to(device).requires_grad_() for each in arrays]
    result = function(*inputs)
    weights = st.tensor(numpy.random.default_rng(1).integers(1, 9, tuple(result.shape)), dtype=dtype).to(device)
    with st.accelerator.allow_fallback(create_graph):
        gradients = st.autograd.grad(result, inputs, weights, create_graph=create_graph)
    return [each.detach().cpu().numpy().astype("f8") for each in (result, *gradients)]


def assert_close(found, expected, dtype):
    tolerance = 1e-5 if dtype == "float32" else 1e-13
    for own, right in zip(found, expected, strict=True):
        numpy.testing.assert_allclose(own, right, rtol=0, atol=tolerance * (abs(right).max() or 1), equal_nan=False)


def check_offsets(name, dtype, device):
    function, skipped = SHIFT_INVARIANT.get(name) or SHIFT_EQUIVARIANT[name], int(name in SHIFT_EQUIVARIANT)
    exact = 2.0 ** (numpy.finfo(dtype).nmant - 1)
    cases = [(integers(4), exact), (integers(4), -exact), (integers(0), -1e9)]
    for k, offset in cases + [(integers(0), float(numpy.finfo(dtype).min))] * (name != "cov"):
        expected = evaluate(function, [k], "float64", "cpu")
        for create_graph in (False, True):
            assert_close(evaluate(function, [k + offset], dtype, device, create_graph)[skipped:], expected[skipped:], dtype)


def check_norm(name, dtype, device):
    limits, weight = numpy.finfo(dtype), numpy.linspace(-1, 2, 40).astype("f4")
    offset = 0 if name == "rms_norm" else 2.0 ** (limits.nmant - 1)
    large = limits.maxexp * 3 // 4
    for spread, shift, exponent, eps in [(7, offset, 0, 1e-5), (7, 0, large, 1e-5), (7, offset, large, 0), (7, 0, limits.maxexp - 5, 1e-5),
                                         (7, 0, -large, 0), (0, offset, 0, 1e-5)]:
        k = integers(spread)
        expected = evaluate(partial(NORMS[name], eps=math.ldexp(eps, -2 * exponent)), [k, weight], "float64", "cpu")
        for create_graph in (False, True):
            found = evaluate(partial(NORMS[name], eps=eps), [numpy.ldexp(k + shift, exponent), weight], dtype, device, create_graph)
            if exponent == limits.maxexp - 5:  # the gradient of x is subnormal
                found[1] = expected[1]
            else:
                found[1] = numpy.ldexp(found[1], exponent)
            assert_close(found, expected, dtype)


def check_constant_rows(dtype, device):
    """A constant row is normalized to exactly 0, whatever its sum rounds to."""
    for value in (0.1, -1e9, 1.1e30, float(numpy.finfo(dtype).max)):
        x = st.full((3, 1001), value, dtype=dtype).to(device)
        assert not F.layer_norm(x, 1001).any().item()
        assert not F.batch_norm(x.t(), None, None, training=True).any().item()


def check_running_statistics(dtype, device):
    k, mean, variance = integers(7), st.zeros(40, dtype=dtype).to(device), st.ones(40, dtype=dtype).to(device)
    F.batch_norm(st.tensor(k + 2**22, dtype=dtype).to(device), mean, variance, training=True, momentum=0.5)
    numpy.testing.assert_allclose(mean.tolist(), (k.mean(0) + 2**22) / 2, rtol=2e-7)
    numpy.testing.assert_allclose(variance.tolist(), (1 + k.var(0, ddof=1)) / 2, rtol=1e-5)


def check_binary_losses(device):
    """The loss of a confident prediction is tiny, but not 0."""
    def loss(function, x, target):
        return function(st.tensor([x]).to(device), st.tensor([target]).to(device)).item()

    assert math.isclose(loss(F.binary_cross_entropy_with_logits, -30.0, 0.0), math.exp(-30), rel_tol=1e-5)
    assert math.isclose(loss(F.binary_cross_entropy_with_logits, 10001.0, 1 - 2**-24), 10001 * 2**-24, rel_tol=1e-5)
    assert math.isclose(loss(F.binary_cross_entropy, 1e-12, 0.0), 1e-12, rel_tol=1e-5)


def check_elementwise_gradients(device):
    x = numpy.array([1e25, 3e30])
    for function, expected in [(st.asinh, 1 / x), (st.acosh, 1 / x), (lambda a: a.atan2(a.detach()), 0.5 / x),
                               (lambda a: (-a).acosh(), -1 / x),  # as in PyTorch, so that masking the NaN result keeps gradients finite
                               (lambda a: F.gelu(a, approximate="tanh"), [1, 1]), (lambda a: F.gelu(-a, approximate="tanh"), [0, 0])]:
        given = st.tensor(x, dtype="float32").to(device).requires_grad_()
        function(given).sum().backward()
        numpy.testing.assert_allclose(given.grad.tolist(), expected, rtol=1e-5)


def check_infinite_running_sums(device):
    """As in PyTorch, the gradient of logcumsumexp is NaN only at an element that makes it infinite."""
    for x, expected in [([0, 0, math.inf, 0], [1.5, 0.5, math.nan, 0]), ([-math.inf, 0, -math.inf, 0], [math.nan, 2.5, 0, 0.5])]:
        given = st.tensor(x, dtype="float32").to(device).requires_grad_()
        with st.accelerator.allow_fallback(True):
            given.logcumsumexp(0).sum().backward()
        numpy.testing.assert_allclose(given.grad.tolist(), expected, rtol=1e-5, equal_nan=True)


def check_gradient_clipping(device):
    for size in (1e-30, 1e30):
        parameters = [st.nn.Parameter(st.zeros(count).to(device)) for count in (9000, 1000)]
        for each in parameters:
            each.grad = st.full_like(each, size)
        assert math.isclose(st.nn.utils.clip_grad_norm_(parameters, 1).item(), 100 * size, rel_tol=1e-5)
        assert math.isclose(parameters[0].grad[0].item(), min(size, 0.01), rel_tol=1e-5)
