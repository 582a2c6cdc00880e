# SPDX-License-Identifier: AGPL-3.0-or-later
"""complex64 on a GPU, and what else programs on spectra need. The reference is the CPU, which computes complex numbers in double."""

import os

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
counts = st.accelerator.counts
falls_back = pytest.mark.filterwarnings("ignore::spiraltorch.accelerator.FallbackWarning")


def random_complex(*shape):
    return st.view_as_complex(st.randn(*shape, 2))


def resident(x, device):
    """Return a copy whose elements only the GPU has."""
    return x.to(device).clone()


def assert_close(found, expected):
    assert (found.dtype, found.shape) == (expected.dtype, expected.shape)
    expected = expected.numpy(force=True)
    numpy.testing.assert_allclose(found.numpy(force=True), expected, 0, 2e-6 * abs(expected).max(initial=0))


def assigned(z, w):
    result = st.full((5, 6), 2 - 1j, device=z.device)
    result[1:, :3] = z[:, 3:]
    result[0] = w.real
    result.imag[4, 3:] = w.imag[:3]
    result[result.real < -1] = 3j
    return result


def multiplied_in_place(z, w):
    result, factor = z.clone(), w.detach().clone()
    factor *= factor
    factor[1:] /= factor[:-1].clone()
    factor.add_(factor.imag)
    result *= factor
    return result


# Functions of a 4 x 6 matrix and a vector of 6.
CALLS = {
    "copy": lambda z, w: z.mT.contiguous()[1:] + w[2],
    "convert": lambda z, w: z.real.half().to(st.complex64).detach() + w.real.cfloat() + z.bool() + z.detach().long(),
    "assign": assigned,
    "join": lambda z, w: st.cat([z, w[None], w.real[None]]).roll(2, 1),
    "index": lambda z, w: z.mT[st.tensor([3, 0, 3])] + z[st.tensor([1, -1, 1, 0]), st.tensor([5, 0, 5, 2])],
    "index_add": lambda z, w: z.index_add(0, st.tensor([1, 1]), z[2:]).index_fill(1, st.tensor([4]), 3j),
    "sum and mean": lambda z, w: z.sum(0) + z.mT.mean(1) + w.mean(),
    "add, sub, neg and conj": lambda z, w: 1j - (-z.conj()).add(w, alpha=2 + 1j),
    "mul": lambda z, w: z * w * w.real * (2 - 1j),
    "mul in place": multiplied_in_place,
    "square": lambda z, w: z**2,
    "div": lambda z, w: z / w + w.real / z + z.reciprocal() / w.imag,
    "exp": lambda z, w: z.exp(),
    "where": lambda z, w: st.where((z == z[0]) | (z.real > 0), z, w).masked_fill(z != z[:, :1], 2j) + z.where(z.imag > 0, w.real),
    "abs and angle": lambda z, w: st.polar(z.abs(), w.angle()),
    "unfold": lambda z, w: z.unfold(1, 3, 1) * w[:3],
    "no axes": lambda z, w: z[1, 2] * w[0] * st.tensor(1 + 2j),
    "empty": lambda z, w: (z[:0] * w).detach().sum(0) + w,
}


@pytest.mark.parametrize("name", CALLS)
def test_an_operator_and_its_gradients_never_wait(device, name):
    def run(z, w):
        result = CALLS[name](z.requires_grad_(), w.requires_grad_())
        result.backward(st.complex(result.real + 1, result.imag * 2).detach())
        return [result, *(each.grad for each in (z, w) if each.grad is not None)]

    inputs = random_complex(4, 6), random_complex(6)
    before = counts()
    found = run(*(resident(each, device) for each in inputs))
    cost = counts() - before
    assert (cost.waits, cost.downloaded_bytes) == (0, 0)

    for ours, theirs in zip(found, run(*inputs), strict=True):
        assert ours.device == device
        assert_close(ours, theirs)


def test_second_derivatives(device):
    def second(z):
        (first,) = st.autograd.grad((z.requires_grad_()[1:] * z[:-1]).exp().real.sum(), z, create_graph=True)
        return st.autograd.grad(first.imag.sum(), z)[0]

    z = random_complex(5)
    assert_close(second(resident(z, device)), second(z))


def test_comparisons_test_both_parts(device):
    z = resident(st.tensor([0.1 + 1j, 0.1, 1j, 0, complex(0.1, numpy.nan)]), device)
    assert (z == 0.1 + 1j).tolist() == [True, False, False, False, False]
    assert (z != z[1]).tolist() == [True, False, True, True, True]
    assert z.bool().tolist() == [True, True, True, False, True]


def test_division_keeps_its_range(device):
    pairs = [(1e30 + 1e30j, 1e30 - 1e30j), (1e-30 + 2e-30j, 1e-30j), (0, 1e-30), (3e-25j, -1e-25), (3e38 + 3e38j, 3e38 - 2e38j)]
    pairs += [(3e38 - 3e38j, 4 + 4j), (1e10, 3e38 + 3e38j), (2e-38 + 3e-38j, 5e-38 + 2e-38j), (1e30 + 1e-20j, 2), (1 - 2j, 0)]
    pairs += [(0, 0), (1 + 1j, complex(numpy.inf, -numpy.inf))]
    top, bottom = (st.tensor(each, dtype=st.complex64) for each in zip(*pairs, strict=True))
    found = resident(top, device) / resident(bottom, device)
    numpy.testing.assert_allclose(st.view_as_real(found).tolist(), st.view_as_real(top / bottom).tolist(), 1e-6)


def test_exp_overflows_only_where_a_part_does(device):
    z = st.tensor([89 + 0.8j, 100, -200 - 1j, 1 - 1e6j])
    numpy.testing.assert_allclose(st.view_as_real(resident(z, device).exp()).tolist(), st.view_as_real(z.exp()).tolist(), 1e-6)


def test_reading_a_part_downloads_only_that(device):
    z = random_complex(64, 64)
    there, before = resident(z, device), counts()
    assert st.equal(there[3:5, ::8].cpu(), z[3:5, ::8])
    assert (counts() - before).downloaded_bytes == 16 * 8


@falls_back
@pytest.mark.parametrize(
    "call",
    [
        lambda z: z * 1e-30 * 1e60,
        lambda z: z * 1e30 / 1e60j,
        lambda z: z * 1e30 * 1e-60,
        lambda z: z[0] * st.tensor(1 / 3 + 0j, dtype=st.complex128).to(z.device),
        lambda z: z[0] == z[0].cpu().cdouble() + 1e-12,
        lambda z: (z[0].cdouble() * 1e-60).bool(),
        lambda z: z.reshape([1] * 7 + [4]) * 1j,
        lambda z: st.cat([z.reshape([1] * 7 + [4])] * 2).sum(0),
        lambda z: z.reshape([1] * 6 + [4])[..., st.tensor([[0, 3]])],
        lambda z: z.prod(),
        lambda z: z.scatter_reduce(0, st.tensor([1, 1]), z[:2], "prod"),
    ],
)
def test_what_pairs_cannot_do_falls_back(device, call):
    z = random_complex(4)
    there, before = resident(z, device), counts()
    with st.accelerator.allow_fallback(True):
        found = call(there)
    assert (counts() - before).fallbacks > 0 and found.device == device
    numpy.testing.assert_allclose(found.tolist(), call(z).tolist(), 1e-6)


@falls_back
@pytest.mark.filterwarnings("ignore:the function runs without a replay")
def test_a_tensor_beyond_the_largest_buffer_falls_back(device):
    if not device.startswith("wgpu") or os.environ.get("ST_WGPU_LIMITS") != "floor":
        pytest.skip("needs the 256 MiB buffers of ST_WGPU_LIMITS=floor")

    with st.accelerator.allow_fallback(True):
        z = st.zeros(2**25 + 1, dtype=st.complex64, device=device)
        z[-2:] += 1j
        step = st.accelerator.Replay(lambda x: x[-3:] * 2)
        assert [step(z).tolist() for _ in range(2)] == [[0, 2j, 2j]] * 2


def test_a_replay_takes_complex_arguments_and_parameters(device):
    def loss_of(z, weights):
        runs.append(z.device)
        return (z * weights / (z.abs() + 1e-30)).sum(0).abs().mean()

    runs, weights = [], random_complex(6).requires_grad_()
    there = weights.detach().to(device).requires_grad_()
    step = st.accelerator.Replay(lambda z, scale: loss_of(z * scale, there), [there])
    for _ in range(8):
        z, scale, weights.grad = random_complex(4, 6), random_complex(1), None
        expected = loss_of(z * scale, weights)
        expected.backward()
        assert_close(step(z.to(device), scale.to(device)), expected)
        assert_close(there.grad, weights.grad)
    assert runs.count(there.device) <= 5


@pytest.mark.parametrize("norm_type", [2, 1, numpy.inf])
def test_clipping_waits_once(device, norm_type):
    def clip(gradients):
        parameters = [st.zeros_like(each).requires_grad_() for each in gradients]
        for parameter, gradient in zip(parameters, gradients, strict=True):
            parameter.grad = gradient
        return [st.nn.utils.clip_grad_norm_(parameters, 0.5, norm_type), *(each.grad for each in parameters)]

    gradients = random_complex(8, 4), st.randn(3)
    before = counts()
    found = clip([resident(each, device) for each in gradients])
    cost = counts() - before
    assert (cost.waits, cost.downloaded_bytes) == (1, 4)

    for ours, theirs in zip(found, clip(gradients), strict=True):
        assert_close(ours, theirs)


@pytest.mark.parametrize("name", ["hann_window", "hamming_window", "blackman_window", "bartlett_window"])
def test_a_window_has_the_cpus_bits(device, name):
    make = getattr(st, name)
    with st.device(device):
        by_default = make(40)
    for window in make(40, device=device, requires_grad=True), by_default:
        assert window.device == device and window.is_leaf and window.tolist() == make(40).tolist()


@pytest.mark.parametrize(
    "shape, view, pieces",
    [
        ((4412,), lambda x: x.unfold(0, 16, 4), 4),
        ((2, 47), lambda x: x.unfold(1, 7, 3), 3),
        ((30,), lambda x: x.unfold(0, 25, 2), 3),
        ((30,), lambda x: x.unfold(0, 4, 5), 1),
        ((11, 12), lambda x: x.unfold(0, 3, 2).unfold(1, 3, 1), 6),
        ((40,), lambda x: x.as_strided((3, 4, 2, 5), (7, 0, 3, 2), 1), 6),
    ],
)
def test_the_gradient_of_windows_adds_those_that_do_not_overlap_together(device, shape, view, pieces):
    x = st.zeros(shape, requires_grad=True)
    there = x.detach().to(device).requires_grad_()
    seed = st.randint(-99, 99, view(x).shape).float()  # so that sums are exact in any order
    view(x).backward(seed)

    windows, seed, before = view(there), seed.to(device), counts()
    windows.backward(seed)
    assert (counts() - before).dispatches <= pieces + 3  # the seed is copied, and the gradient is cleared and stored
    assert there.grad.tolist() == x.grad.tolist()
