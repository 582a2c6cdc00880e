# SPDX-License-Identifier: AGPL-3.0-or-later
"""GPU arithmetic on extreme inputs, and where WGSL allows errors. It also runs on tests/wgpu/inexact_driver.c, which makes those errors."""
import os

import extreme_inputs as checks
import numpy
import optimizer_steps
import pytest

import spiraltorch as st
from spiraltorch.nn import functional as F

pytestmark = pytest.mark.filterwarnings("ignore::RuntimeWarning")


@pytest.mark.parametrize("name", [*checks.SHIFT_INVARIANT, *checks.SHIFT_EQUIVARIANT])
def test_offsets(device, name):
    checks.check_offsets(name, "float32", device)


@pytest.mark.parametrize("name", checks.NORMS)
def test_norms(device, name):
    checks.check_norm(name, "float32", device)


@pytest.mark.parametrize("check", [checks.check_constant_rows, checks.check_running_statistics])
def test_statistics(device, check):
    check("float32", device)


@pytest.mark.parametrize("check", [checks.check_binary_losses, checks.check_elementwise_gradients, checks.check_gradient_clipping,
                                   checks.check_infinite_running_sums])
def test_extreme_scales(device, check):
    check(device)


def operands():
    """All pairs of special values, random bit patterns, and integers with exact quotients or roots."""
    random, limits = numpy.random.default_rng(0), numpy.finfo("f4")
    special = numpy.array([0, numpy.inf, numpy.nan, limits.max, limits.tiny, limits.tiny / 8, 1e-45, 3e-45, 2.0**127, 1, 2, 41], "f4")
    special = numpy.concatenate([special, -special])
    small, other = random.integers(1, 4096, (2, 4000))
    parts = [numpy.reshape(numpy.meshgrid(special, special), (2, -1)), numpy.frombuffer(random.bytes(8 * 20000), "f4").reshape(2, -1),
             [small * other, other], [small * small, small]]
    return numpy.concatenate([numpy.asarray(each, "f4") for each in parts], 1)


def assert_same_bits(tensor, expected):
    found = tensor.cpu().numpy()
    wrong = (found.view("u4") != expected.view("u4")) & ~(numpy.isnan(found) & numpy.isnan(expected))
    assert not wrong.any(), f"{wrong.sum()} differ: {found[wrong][:3]}, not {expected[wrong][:3]}"


def test_quotients_and_roots_are_correctly_rounded(device):
    a, b = operands()
    x, y = st.tensor(a).to(device), st.tensor(b).to(device)
    assert_same_bits(x / y, a / b)
    assert_same_bits(x / 41, a / numpy.float32(41))
    assert_same_bits(x.reciprocal(), 1 / a)
    assert_same_bits(x.sqrt(), numpy.sqrt(a))
    assert_same_bits(x.rsqrt(), 1 / numpy.sqrt(a))


def test_integer_quotients(device):
    n = st.arange(1.0, 1001.0).to(device)
    for found in ((7 * n / n).floor(), (7 * n) // n, (7 * n).div(n, rounding_mode="trunc"), st.addcdiv(0 * n, 7 * n, n)):
        assert found.tolist() == [7] * 1000


@pytest.mark.parametrize("count", [41, 47, 55, 9001])
def test_means_of_equal_integers_are_exact(device, count):
    x = st.arange(1.0, 9.0)[:, None].repeat(1, count).to(device)
    assert x.mean(1).tolist() == list(range(1, 9))
    assert F.mse_loss(x[0], x[1]).item() == 1
    assert F.avg_pool1d(x[:, :41], 41).flatten().tolist() == list(range(1, 9))


def test_exact_results_of_other_functions(device):
    def on_gpu(*values):
        return st.tensor(values).to(device)

    assert on_gpu(3.0, 5.0, 20.0, 3 * 2.0**125).hypot(on_gpu(4.0, 12.0, 21.0, 2.0**127)).tolist() == [5, 13, 29, 5 * 2.0**125]
    assert on_gpu(*(10.0**n for n in range(-10, 11))).log10().tolist() == list(range(-10, 11))
    assert (10 ** on_gpu(*map(float, range(11)))).tolist() == [10**n for n in range(11)]
    assert (on_gpu(-3.0) ** on_gpu(4.0, 15.0)).tolist() == [81, -(3**15)]
    assert on_gpu(0.0, -1e9).softmax(0).tolist() == [1, 0]
    assert on_gpu(-1e30, 0.0, 1e30).sigmoid().tolist() == [0, 0.5, 1]
    assert on_gpu(-3e38, 20.0, 3e38).tanh().tolist() == [-1, 1, 1]
    assert on_gpu(-3e38, 3e38).erf().tolist() == [-1, 1]
    assert on_gpu(1e38).atan2(on_gpu(2e38)).item() == pytest.approx(numpy.arctan(0.5), rel=1e-6)


@pytest.mark.parametrize("name", ["log", "log1p", "tanh", "erf", "atan", "sigmoid"])
def test_series_tolerate_inexact_quotients(device, name):
    x = st.logspace(-3, 2, 3000)
    numpy.testing.assert_allclose(getattr(x.to(device), name)().tolist(), getattr(x.double(), name)().tolist(), rtol=2e-6)


@pytest.mark.skipif("ST_TEST_INEXACT_DRIVER" not in os.environ, reason="needs tests/wgpu/inexact_driver.c")
def test_the_inexact_driver_is_in_use(device):
    """Adam uses the builtin division and root. With these settings a step is g / sqrt(g * g), which IEEE arithmetic makes exactly 1."""
    weights = st.nn.Parameter(st.zeros(1000).to(device))
    weights.grad = st.arange(1.0, 1001.0).to(device)
    st.optim.Adam([weights], lr=1, betas=(0, 0), eps=0).step()
    assert weights.tolist() == pytest.approx([-1] * 1000, rel=2e-6)
    assert len(set(weights.tolist())) > 3


@pytest.mark.parametrize("name, options", optimizer_steps.FUSED)
def test_an_infinite_parameter_stays_infinite(device, name, options):
    optimizer_steps.check_infinite_parameters(name, options, device)


@pytest.mark.parametrize("rate", optimizer_steps.DECAY_RATES)
def test_a_decay_rate_is_subtracted_before_it_is_rounded(device, rate):
    optimizer_steps.check_complements(rate, device)
