# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors on a GPU: placement, views and writes, gradients, fallbacks and errors. tests/opinfo checks the operators' values."""
import concurrent.futures
import copy
import os
import pickle
import subprocess
import sys
import textwrap
import warnings

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
from stored_generators import PCG_STATE_OF_SEED_5  # noqa: E402

F, counts = st.nn.functional, st.accelerator.counts
DTYPES = "float32 float64 float16 bfloat16 int8 uint8 int16 int32 int64 bool complex64".split()


def run_python(*arguments):
    done = subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.split()


def assert_as_on_cpu(device, function, *tensors):
    """Compare a function's results, which may be gradients."""
    found, expected = (function(*(each.detach().to(where).requires_grad_(each.requires_grad) for each in tensors))
                       for where in (device, "cpu"))
    for ours, theirs in zip(found, expected, strict=True):
        assert ours.device == device and ours.dtype == theirs.dtype
        numpy.testing.assert_allclose(ours.numpy(force=True), theirs.numpy(), 2e-5, 2e-6)


@pytest.mark.parametrize("dtype", DTYPES)
def test_every_dtype_makes_the_round_trip(device, dtype):
    x = (st.arange(12).reshape(3, 4) * 7 % 5).to(dtype)
    there = x.to(device)
    assert (there.device, there.dtype, there.is_cpu) == (device, x.dtype, False) and there.to(device) is there
    assert there.tolist() == x.tolist() and st.equal(there.cpu(), x)
    assert pickle.loads(pickle.dumps(there)).device == copy.deepcopy(there).device == device


@pytest.mark.parametrize("dtype", ["float32", "float16", "bfloat16"])
@pytest.mark.parametrize("name", ["pow", "div", "copysign", "fmod", "atan2", "expm1", "tanh", "asinh", "atanh", "sin", "erf"])
def test_operators_that_transfer_a_sign(device, name, dtype):
    """With AVX-512, the lavapipe of Debian 12 has miscompiled such bit operations on bfloat16."""
    values = st.tensor([-33, -9, -2, -1.25, -1, -0.25, -0.0, 0, 0.25, 1, 1.25, 2, 9, 33]).to(dtype)
    operands = st.meshgrid(values, values, indexing="ij") if name in ("pow", "div", "copysign", "fmod", "atan2") else [values]
    found, expected = (getattr(st, name)(*(each.to(where) for each in operands)).float().numpy(force=True) for where in (device, "cpu"))
    numpy.testing.assert_allclose(found, expected, 1e-5 if dtype == "float32" else 1e-2, 1e-37)
    assert (numpy.signbit(found) == numpy.signbit(expected))[~numpy.isnan(expected)].all()


def test_creation_functions_take_a_device(device):
    x = st.zeros(2, 3, device=device)
    made = [st.tensor([1.0], device=device), st.as_tensor(numpy.ones(2), device=device), st.ones(2, device=device),
            st.eye(2, device=device), st.empty(0, device=device),
            st.full((2,), 3, device=device), st.arange(3, device=device), st.linspace(0, 1, 3, device=device), st.rand(2, device=device),
            st.randn(2, device=device), st.randint(5, (2,), device=device), st.randperm(3, device=device), st.normal(x, 1.0),
            st.zeros_like(x), st.rand_like(x), st.randint_like(x, 3), x.new_ones(2), x.new_tensor([1]), x.new_full((1,), 2), st.tensor(x),
            st.ones(2).type_as(x), st.nn.Linear(2, 2, device=device).weight, st.nn.Parameter(x), x.clone().uniform_()]
    assert [each.device for each in made] == [device] * len(made)
    assert st.zeros_like(x, device="cpu").is_cpu and st.ones(1, device=device, requires_grad=True).is_leaf
    assert repr(st.ones(2, device=device)) == f"tensor([1., 1.], device='{device}')"


def test_random_numbers_are_those_of_the_cpu(device):
    def drawn(where):
        st.manual_seed(3)
        normal = st.randn(5, device=where)
        st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))  # with such a state, the CPU draws dropout's mask as a GPU does
        return normal.tolist(), F.dropout(st.ones(300, device=where), 0.5).tolist()

    assert drawn(device) == drawn("cpu")


def test_mixed_devices_are_refused_except_for_numbers_and_indices(device):
    x = st.arange(3.0, device=device)
    for call in (lambda: x + st.ones(3), lambda: st.cat([x, st.ones(3)]), lambda: st.ones(3).add_(x), lambda: st.ones(2, 3) @ x):
        with pytest.raises(RuntimeError, match=f"two devices, ({device} and cpu|cpu and {device})"):
            call()
    assert (x * st.tensor(2.0)).tolist() == [0, 2, 4] and x[st.tensor([2, 0])].tolist() == [2, 0]
    assert st.zeros(3).copy_(x).tolist() == [0, 1, 2] and x.copy_(st.ones(3)).tolist() == [1, 1, 1]
    with pytest.raises(TypeError, match=r"x\.cpu\(\)"):
        x.numpy()
    with pytest.raises(ValueError, match="'wgpu:99' is not available; the devices are cpu"):
        x.to("wgpu:99")


def test_gradients_cross_devices(device):
    x, scale = st.tensor([1.0, 2.0], requires_grad=True), st.tensor(3.0, requires_grad=True)
    (x.to(device).square() * scale).cpu().sum().backward()
    assert (x.grad.device, x.grad.tolist(), scale.grad.device, scale.grad.item()) == ("cpu", [6, 12], "cpu", 5)


def test_an_upload_does_not_overtake_queued_work(device):
    sums = [st.full((8,), float(number)).to(device) + 1 for number in range(20)]  # each upload's buffer is free again at once
    assert [each[0].item() for each in sums] == list(range(1, 21))


def test_writes_reach_the_device(device):
    def written(x):
        x[1:, ::2] = -x[:2, 1::2]
        x += x.flip(0)
        x[x > 4] = 0
        x[st.tensor([0, 2]), 1] = 7
        return [x.mul_(2), (x != 0) & (x < 5)]

    assert_as_on_cpu(device, written, st.arange(12.0).reshape(3, 4))


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_second_derivatives(device):
    def penalty(x, weight):
        hidden = F.batch_norm(F.conv2d(x, weight, padding=1), x.new_zeros(3), x.new_ones(3))
        scores = F.layer_norm(F.max_pool2d(hidden, 2).flatten(1).tanh(), (12,))
        (gradient,) = st.autograd.grad(F.cross_entropy(scores, st.tensor([1, 5])), x, create_graph=True)
        return st.autograd.grad(gradient.square().sum(), (x, weight))

    with st.accelerator.allow_fallback(True):
        assert_as_on_cpu(device, penalty, st.randn(2, 1, 4, 4, requires_grad=True), st.randn(3, 1, 3, 3, requires_grad=True))


def test_labels_and_indices_that_only_the_device_has(device):
    def loss(x):
        result = F.cross_entropy(x, (x[:, 0] > 0).long() * 2 - 1, ignore_index=-1) + x[:, x.argmax(1)].sum()
        return result, *st.autograd.grad(result, x)

    assert_as_on_cpu(device, loss, st.randn(9, 4, requires_grad=True))


def test_a_bad_index_is_reported_at_once_or_at_the_next_wait(device):
    x = st.ones(3, device=device)
    with pytest.raises(IndexError, match="index 3 is out of range"):
        x[st.tensor([3], device=device)]
    x[(x * 5).long()]
    with pytest.raises(st.Error, match="out of range"):
        st.synchronize()
    assert x.sum().item() == 3


@pytest.mark.parametrize("options", [
    {"top_k": 50}, {"temperature": 0}, {"top_k": 5, "top_p": 0.9, "repetition_penalty": 9, "prompt": [3, 7], "logit_bias": {11: 9.0}}, {}])
def test_sampling_gives_the_token_of_the_cpu(device, options):
    logits = (st.randn(3000) * 4).round() / 2  # with ties
    logits[3] = logits[7] = 20
    there = logits.to(device) + 0
    for seed in range(3):
        before = counts()
        found, expected = ([each.item() for each in st.sample(x, seed=seed, **options)] for x in (there, logits))
        assert found == expected
        cost = counts() - before
        assert cost.waits == 1 and (cost.downloaded_bytes < 1024 or not options)


def test_sampling_takes_and_returns_tensors_on_the_device(device):
    logits, prompt = st.randn(2, 90), st.tensor([[3, 7], [1, 2]])
    options = {"top_k": 3, "seed": 1, "repetition_penalty": 2}
    found, expected = st.sample(logits.to(device), prompt=prompt.to(device), **options), st.sample(logits, prompt=prompt, **options)
    assert [(each.device, each.dtype, each.tolist()) for each in found] == [(device, each.dtype, each.tolist()) for each in expected]


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
@pytest.mark.parametrize("function", [
    lambda x: (st.rolling_median(x, 3), st.rolling_quantile(x.T, 0.25, 2)),
    lambda x: st.candidates(x, top_k=2),
    lambda x: (st.logprobs(x, x.argmax(-1)),),
    lambda x: st.within(x, x[:2], 20.0),
    lambda x: st.stream_topk(iter(x), 2),
    lambda x: st.merge([st.topk(x, 2), st.topk(-x, 2)], 3, offsets=[0, 8]),
], ids="rolling candidates logprobs within stream_topk merge".split())
def test_functions_for_arrays_fall_back(device, function, dtype):
    x = st.randn(3, 8).to(dtype)
    with pytest.raises(st.Error, match="not allowed"):
        function(x.to(device))
    before = counts()
    with st.accelerator.allow_fallback(True):
        found = function(x.to(device))
    assert (counts() - before).fallbacks > 0
    for ours, theirs in zip(found, function(x), strict=True):
        assert ours.device == device and ours.dtype == theirs.dtype
        numpy.testing.assert_array_equal(ours.tolist(), theirs.tolist())


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_matrix_exp_is_one_fallback(device):
    def exponential(x):
        result = x.matrix_exp()
        return result, *st.autograd.grad(result.sum(), x)

    before = counts()
    with st.accelerator.allow_fallback(True):
        assert_as_on_cpu(device, exponential, st.randn(2, 3, 3, requires_grad=True))
    assert (counts() - before).fallbacks == 1


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
@pytest.mark.parametrize("name, arguments", [
    ("rfft", ()), ("ifft2", ()), ("fftshift", ()), ("frft", (0.5,)), ("dfrft", (0.5,)), ("differint", (0.5,))])
def test_transforms_stay_on_the_device(device, name, arguments):
    x, transform = st.randn(2, 8), getattr(st.fft, name)
    with st.accelerator.allow_fallback(True):
        found = transform(x.to(device), *arguments)
    assert found.device == device
    numpy.testing.assert_allclose(found.numpy(force=True), transform(x.numpy(), *arguments), 2e-5, 2e-6)


@pytest.mark.parametrize("name", ["qr", "svd", "eigh", "eigvalsh"])
def test_a_factorization_that_falls_back_is_named(device, name):
    with pytest.raises(st.Error, match=f"^{name}: there is no GPU kernel"):
        getattr(st.linalg, name)(st.eye(2, device=device))


def test_legacy_types_have_a_device(device):
    x = st.ones(2, device=device)
    assert [each.device for each in (x.new(), x.new(3), x.new([1, 2]), st.ones(2).type(x.type()), x.type(st.int64))] == [device] * 5
    assert x.type(st.LongTensor).type() == x.type("torch.LongTensor").type() == "torch.LongTensor"
    assert (x.get_device(), x.cpu().get_device()) == (x.device.index, -1)
    assert run_python("-c", textwrap.dedent(f"""
        import spiraltorch as st
        st.as_torch(cuda={device!r})
        x = st.cuda.LongTensor([1, 2])
        print(x.type(), st.ones(2).type(st.cuda.HalfTensor).type(), *(isinstance(each, st.cuda.LongTensor) for each in (x, x.cpu())))
    """)) == "torch.cuda.LongTensor torch.cuda.HalfTensor True False".split()


def test_topk_runs_on_the_device(device):
    def selected(x):
        values, indices = st.topk(x, 3, 0)
        return values, indices, x.sort().indices, *st.autograd.grad(values.square().sum(), x)

    assert_as_on_cpu(device, selected, (st.randn(40, 5) * 3).round().requires_grad_())


def test_fallbacks_are_counted_and_warn_once(device):
    x = st.tensor([3.0, 1.0, 2.0], device=device) + 0
    with pytest.raises(st.Error, match="searchsorted: .* not allowed"):
        st.searchsorted(x, x)
    with st.accelerator.allow_fallback(True), warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        before = counts()
        results = [st.nextafter(x, x + 1) for _ in range(2)]
        assert (counts() - before).fallbacks == 2 and results[0].device == device and (results[1] > x).all()
    assert [(each.category, each.filename) for each in caught] == [(st.accelerator.FallbackWarning, __file__)]


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_operations_without_kernels_work(device):
    lstm = st.nn.LSTM(3, 2)

    def compute(x):
        wide = x.double().exp().sum(0).float()
        states = lstm.to(x.device)(x)[0]
        total = wide.sum() + states.sum() + st.linalg.inv(x[0] + 3 * st.eye(3, device=x.device)).sum() + st.fft.fft(x).abs().sum()
        return total, *st.autograd.grad(total, x), x.detach().sort().indices

    with st.accelerator.allow_fallback(True):
        assert_as_on_cpu(device, compute, st.randn(2, 3, 3, requires_grad=True))


def test_memory_is_returned_and_a_lack_of_it_is_an_error(device):
    before = counts(device).used_bytes
    x = st.ones(1000, device=device, requires_grad=True)
    F.layer_norm(x * 2, (1000,)).sum().backward()
    assert counts(device).used_bytes > before
    del x
    assert counts(device).used_bytes == before
    with pytest.raises(MemoryError):
        st.zeros(2**42, device=device)
    assert (st.ones(2, device=device) + 1).tolist() == (st.ones(2) + 1).tolist()


def test_threads_share_a_parameter(device):
    weight = st.ones(4, 4, device=device, requires_grad=True)

    def work(number):
        for _ in range(10):
            F.linear(st.full((2, 4), float(number)).to(device), weight).sum().backward()

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    assert weight.grad.tolist() == [[120] * 4] * 4


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_forked_child_gets_an_error(device):
    assert run_python("-c", textwrap.dedent(f"""
        import os, spiraltorch as st
        x = st.ones(2, device={device!r})
        if os.fork() == 0:
            st.accelerator.allow_fallback(False)  # the error is not about a missing kernel
            try:
                x + 1
            except st.Error as error:
                print("fork" in str(error), st.ones(2).sum().item(), flush=True)
            os._exit(0)
        os.wait()
        print(x.sum().item())""")) == ["True", "2.0", "2.0"]


def test_an_unchanged_script_runs_with_the_cuda_option(device, tmp_path):
    script = tmp_path / "main.py"
    script.write_text(textwrap.dedent("""
        import sys, torch
        device = "cuda" if torch.cuda.is_available() else "cpu"
        x = torch.ones(3, 3).cuda().requires_grad_()
        y = x * 2
        row = y[1]
        row.mul_(row)
        y.t()[0] += 1
        y[2] = 0
        y.sum().backward()
        torch.cuda.synchronize()
        print(device, y.device, y.is_cuda, torch.accelerator.current_accelerator(), y[1, 0].item(), x.grad[:, 0].sum().item(), sys.argv[1])
    """), encoding="utf-8")
    assert run_python("-W", "error", "-m", "spiraltorch", "--cuda", device, script, "-x") == "cuda cuda:0 True cuda 5.0 10.0 -x".split()


def test_software_adapters_and_faulty_drivers_leave_a_script_on_the_cpu(device):
    is_software = next(each.software for each in st.devices() if each.id == device)
    assert run_python("-c", textwrap.dedent(f"""
        import warnings, spiraltorch as st
        st.as_torch()
        print(st.accelerator.is_available() == {not is_software})
        st.as_torch(cuda={device!r})
        from spiraltorch._tensor import self_check
        self_check.passes.cache_clear()
        tanh = st.Tensor.tanh
        st.Tensor.tanh = lambda x: tanh(x) if x.is_cpu else ((2 * x).exp() - 1) / ((2 * x).exp() + 1)  # as some drivers compute it
        with warnings.catch_warnings(record=True) as caught:
            print(st.cuda.is_available(), st.cuda.is_available(), len(caught), "tanh" in str(caught[0].message))
    """)) == "True False False 1 True".split()
