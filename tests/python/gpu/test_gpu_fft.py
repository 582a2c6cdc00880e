# SPDX-License-Identifier: AGPL-3.0-or-later
"""FFTs of GPU tensors are queued on their GPU, with their gradients, and can be replayed."""

from collections.abc import Callable
from typing import Any

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
counts = st.accelerator.counts


def real(*shape: int) -> Any:
    return numpy.random.default_rng(0).standard_normal(shape, dtype="f4")


def pairs(*shape: int) -> Any:
    return real(*shape, 2).view("c8")[..., 0]


def assert_close(found: Any, wanted: Any) -> None:
    found, wanted = (each.numpy(force=True) if isinstance(each, st.Tensor) else each for each in (found, wanted))
    assert found.shape == wanted.shape
    assert abs(found - wanted).max() <= 1e-5 * abs(wanted).max()


def result_and_gradient(call: Callable[..., Any], data: Any, device: str) -> tuple[Any, Any]:
    x = st.tensor(data).to(device).requires_grad_()
    y = call(x)
    ((st.view_as_real(y) if y.is_complex() else y) + 1).square().sum().backward()
    return y.detach(), x.grad


CALLS = {
    "rfft, padded to an odd length": (lambda x: st.fft.rfft(x, 45, norm="ortho"), real(3, 30)),
    "rfft2 at an odd offset": (lambda x: st.fft.rfft2(x.flatten()[1:65].view(4, 16)), real(5, 16)),
    "fft of real numbers": (st.fft.fft, real(3, 16)),
    "ifft of a prime length, strided": (lambda x: st.fft.ifft(x[:, 1::2], dim=0, norm="forward"), pairs(11, 6)),
    "irfft2 of a spectrum that is not Hermitian": (st.fft.irfft2, pairs(4, 9)),
    "hfft": (st.fft.hfft, pairs(3, 9)),
    "stft": (lambda x: st.stft(x, 16, window=st.hann_window(16, device=x.device)), real(2, 100)),
}


@pytest.mark.parametrize("name", CALLS)
def test_a_transform_and_its_gradient_do_not_wait(device: str, name: str) -> None:
    before = counts()
    results = result_and_gradient(*CALLS[name], device)
    assert (counts() - before).waits == 0
    for found, wanted in zip(results, result_and_gradient(*CALLS[name], "cpu"), strict=True):
        assert found.device == device
        assert_close(found, wanted)


@pytest.mark.parametrize("length", [2, 8, 9, 12, 22, 1 << 14])
def test_rfft_along_a_broadcast_axis(device: str, length: int) -> None:
    column = real(3, 1)
    signals = st.tensor(column).to(device).expand(3, length)
    assert signals.stride(1) == 0
    assert_close(st.fft.rfft(signals), numpy.fft.rfft(column.repeat(length, 1)))


def test_istft_waits_once(device: str) -> None:
    signal, window = st.tensor(real(2, 100)).to(device), st.hann_window(16, device=device)
    before = counts()
    back = st.istft(st.stft(signal, 16, window=window), 16, window=window, length=100)
    assert (counts() - before).waits == 1
    assert_close(back, signal)


def test_eight_axes_and_empty_batches(device: str) -> None:
    deep = pairs(*[2] * 8)
    assert_close(st.fft.fft(st.tensor(deep).to(device)), numpy.fft.fft(deep))
    assert st.fft.rfft(st.ones(0, 8, device=device)).shape == (0, 5)


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_device_and_out_keep_their_meaning(device: str) -> None:
    data = real(3, 16)
    x, out = st.tensor(data).to(device), numpy.empty((3, 9), "c8")
    assert st.fft.rfft(x, device=device, workers=2, out=out) is out
    assert_close(out, numpy.fft.rfft(data))

    before = counts()
    with st.accelerator.allow_fallback(True):
        on_cpu, wide = st.fft.rfft(x, device="cpu"), st.fft.rfft(st.tensor(data, dtype=st.float64).to(device))
    assert (counts() - before).fallbacks == 2
    assert on_cpu.device == device and on_cpu.tolist() == st.fft.rfft(data, device="cpu").tolist()
    numpy.testing.assert_allclose(wide.numpy(force=True), numpy.fft.rfft(data.astype("f8")), atol=1e-12)


def test_a_spectral_loss_is_replayed(device: str) -> None:
    calls = []

    def loss_of(signal: Any, gains: Any) -> Any:
        calls.append(signal.device)
        return st.stft(signal * gains, 16, window=st.hann_window(16, device=signal.device)).abs().mean()

    gains = st.ones(100, device=device, requires_grad=True)
    step = st.accelerator.Replay(lambda signal: loss_of(signal, gains), [gains])
    for signal in st.tensor(real(8, 100)).unbind():
        calls.clear()
        loss = step(signal.to(device))
    assert not calls

    reference = st.ones(100, requires_grad=True)
    wanted = loss_of(signal, reference)
    wanted.backward()
    assert_close(loss, wanted)
    assert_close(gains.grad, reference.grad)
