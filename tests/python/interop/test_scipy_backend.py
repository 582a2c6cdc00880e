# SPDX-License-Identifier: AGPL-3.0-or-later
"""SciPy's functions on spiraltorch.fft as their backend, and the page's examples, which need SciPy."""
import contextlib
import subprocess
import sys

import numpy
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st

scipy_fft = pytest.importorskip("scipy.fft")
signal = pytest.importorskip("scipy.signal")


@pytest.fixture(name="calls")
def record_calls(monkeypatch):
    """The names of the functions that SpiralTorch calculated."""
    calls = []

    def recorded(name, function):
        def call(*args, **kwargs):
            made = function(*args, **kwargs)
            calls.append(name)
            return made

        return call

    monkeypatch.setattr(st.fft, "_BACKEND", {name: recorded(name, function) for name, function in st.fft._BACKEND.items()})
    return calls


def test_the_examples_of_the_page_hold():
    try:
        found = run_examples(page_examples("fft"))
    finally:
        scipy_fft.set_global_backend("scipy")
    assert found.failed == 0 and found.attempted > 11


def test_functions_of_scipy_use_it(calls):
    x = numpy.random.default_rng(1).normal(size=(3, 1000))
    uses = {
        "fftconvolve": lambda: signal.fftconvolve(x, x[:, :99], axes=1),
        "welch": lambda: signal.welch(x)[1],
        "stft": lambda: signal.stft(x)[2],
        "czt": lambda: signal.czt(x, 77),
        "hilbert": lambda: signal.hilbert(x),
        "resample": lambda: signal.resample(x, 300, axis=1),
    }
    expected = {name: use() for name, use in uses.items()}
    assert calls == []
    with scipy_fft.set_backend(st.fft):
        for name, use in uses.items():
            before = len(calls)
            numpy.testing.assert_allclose(use(), expected[name], atol=1e-12, err_msg=name)
            assert len(calls) > before, name


@pytest.mark.parametrize("is_global", [False, True])
def test_what_it_lacks_stays_with_scipy(calls, is_global):
    x = numpy.random.default_rng(1).normal(size=100)
    expected = scipy_fft.dct(x)
    try:
        if is_global:
            scipy_fft.set_global_backend(st.fft)
        with scipy_fft.set_backend(st.fft, only=True) if not is_global else contextlib.nullcontext():
            assert numpy.array_equal(scipy_fft.dct(x), expected)
            if numpy.dtype("longdouble").itemsize > 8:
                assert scipy_fft.fft(x.astype("longdouble")).dtype == numpy.clongdouble
            assert scipy_fft.fft(numpy.ones((1,) * 9 + (2,))).shape == (1,) * 9 + (2,)
            assert calls == []
            assert scipy_fft.rfft(x.astype("f4")).dtype == "c8" and calls == ["rfft"]
            with pytest.raises(TypeError, match="must be a real sequence"):
                scipy_fft.rfft(x + 1j)
    finally:
        scipy_fft.set_global_backend("scipy")


@pytest.mark.torch
def test_python_ends_well_beside_pytorch():
    pytest.importorskip("torch")
    program = "import torch, scipy.fft, spiraltorch as st; scipy.fft.set_global_backend(st.fft); print(scipy.fft.fft([1, 2])[0].real)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900)
    assert (done.returncode, done.stdout) == (0, "3.0\n"), done


def test_threads_are_those_of_scipy(monkeypatch):
    asked = []
    monkeypatch.setattr(st.fft, "_BACKEND", {"fft": lambda *args, **kwargs: asked.append(args[5] if args[5:] else kwargs["workers"])})
    with scipy_fft.set_backend(st.fft):
        scipy_fft.fft([1.0])
        scipy_fft.fft([1.0], None, -1, None, False, None)
        with scipy_fft.set_workers(3):
            scipy_fft.fft([1.0])
            scipy_fft.fft([1.0], workers=2)
            scipy_fft.fft([1.0], None, -1, None, False, 4)
    assert asked == [1, 1, 3, 2, 4]


def test_what_is_handed_to_scipy():
    x = numpy.random.default_rng(1).normal(size=(4, 8))
    for name in ("dct", "idct", "dctn", "idctn", "dst", "idst", "dstn", "idstn"):
        assert numpy.array_equal(getattr(st.fft, name)(x, 3, norm="ortho"), getattr(scipy_fft, name)(x, 3, norm="ortho"))
    numpy.testing.assert_allclose(st.fft.ifht(st.fft.fht(x, 0.1, 0, st.fft.fhtoffset(0.1, 0)), 0.1, 0, scipy_fft.fhtoffset(0.1, 0)), x)
