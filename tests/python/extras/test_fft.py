# SPDX-License-Identifier: AGPL-3.0-or-later
"""Fourier transforms beside NumPy's: lengths, axes, norms, dtypes and strides, what is refused, threads, and the helpers."""
import doctest
import itertools
import sys
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st
from spiraltorch import fft

LINES = ("fft", "ifft", "rfft", "irfft", "hfft", "ihfft")
REAL = ("rfft", "ihfft")


def numbers(shape, dtype="f8", seed=1):
    draw = numpy.random.default_rng(seed)
    x = draw.normal(size=shape) * 8
    return (x + 1j * draw.normal(size=shape) if numpy.dtype(dtype).kind == "c" else x).astype(dtype)


def check(made, expected, dtype):
    single = numpy.dtype(dtype).newbyteorder("=") in ("f2", "f4", "c8")
    kind = numpy.asarray(expected).dtype.kind
    assert made.dtype == {"c": "c8" if single else "c16", "f": "f4" if single else "f8"}[kind]
    assert made.shape == expected.shape and made.flags.c_contiguous
    assert abs(made - expected).max(initial=0) <= (2e-6 if single else 4e-15) * abs(expected).max(initial=0)


def inverse_norm(norm):
    return {None: "forward", "backward": "forward", "forward": "backward"}.get(norm, norm)


def expected_axes(name, x, s, axes, norm):
    """NumPy has no hfftn and ihfftn."""
    if name == "hfft":
        return numpy.fft.irfftn(numpy.conj(x), s, axes, inverse_norm(norm))
    if name == "ihfft":
        return numpy.conj(numpy.fft.rfftn(x, s, axes, inverse_norm(norm)))
    return getattr(numpy.fft, name + "n")(x, s, axes, norm)


def test_examples_hold():
    found = doctest.testmod(fft)
    assert found.failed == 0 and found.attempted > 2


@pytest.mark.parametrize("name", LINES)
@pytest.mark.parametrize("dtype", ["f4", "f8", "c8", "c16", "f2", "i4", "?", ">f8", ">c8"])
def test_lines(name, dtype):
    x = numbers((3, 7, 6), dtype)
    if name in REAL and x.dtype.kind == "c":
        with pytest.raises(TypeError, match="must be a real sequence"):
            getattr(fft, name)(x)
        return
    for n, axis, norm in itertools.product((None, 1, 5, 12), (-1, 0, 1), (None, "ortho", "forward")):
        for given in (x, x.T, x[:, ::-2]):
            wide = given.astype("c16" if given.dtype.kind == "c" else "f8")
            check(getattr(fft, name)(given, n, axis, norm), getattr(numpy.fft, name)(wide, n, axis, norm), dtype)


@pytest.mark.parametrize("name", LINES)
def test_axes(name):
    for dtype, norm in itertools.product(("f8", "c16"), ("backward", "ortho", "forward")):
        x = numbers((4, 6, 5), dtype)
        if name in REAL and dtype == "c16":
            continue
        for s, axes in [(None, (0, 1, 2)), (None, (2, 0)), ((4, 9), (0, 2)), ((7, 3), (1, 0)), ((3, 3, 8), (2, 0, 1)), ((4,), (1,))]:
            check(getattr(fft, name + "n")(x, s, axes, norm), expected_axes(name, x, s, axes, norm), dtype)
        check(getattr(fft, name + "2")(x, norm=norm), expected_axes(name, x, None, (-2, -1), norm), dtype)
        check(getattr(fft, name + "n")(x, (3, 8), norm=norm), expected_axes(name, x, (3, 8), (1, 2), norm), dtype)
        check(getattr(fft, name + "n")(x, (-1, 8), norm=norm), expected_axes(name, x, (6, 8), (1, 2), norm), dtype)


def test_lengths_with_and_without_small_factors():
    for n in (1, 2, 3, 16, 17, 120, 121, 1009, 4096, 30030):
        x = numbers(n, "c16")
        check(fft.fft(x), numpy.fft.fft(x), "c16")
        assert abs(fft.ifft(fft.fft(x)) - x).max() < 1e-13
        assert abs(fft.irfft(fft.rfft(x.real), n) - x.real).max() < 1e-13


def test_memory():
    x = numbers((50, 60), "c16")
    kept = x.copy()
    assert fft.fft(x) is not x and (x == kept).all()
    made = fft.fft(x, overwrite_x=True)
    assert made is x and numpy.array_equal(made, fft.fft(kept))
    fixed = kept[:, ::2]
    assert fft.fft(fixed, overwrite_x=True) is not fixed
    assert fft.fft(numpy.zeros((0, 4))).shape == (0, 4) and fft.rfft(numpy.zeros((0, 4))).shape == (0, 3)
    assert (fft.fft(numpy.zeros((2, 0)), 3) == 0).all()
    packed = numpy.zeros(9, [("flag", "u1"), ("x", "f8")])
    packed["x"] = numpy.arange(9)
    assert numpy.array_equal(fft.rfft(packed["x"]), fft.rfft(numpy.arange(9)))
    with numpy.errstate(all="ignore"):
        assert not numpy.isfinite(fft.fft(numpy.full(64, 1e308))).all()


@pytest.mark.parametrize("arguments, error, text", [
    (([],), ValueError, "invalid number of data points"),
    (([1.0], 0), ValueError, "invalid number of data points"),
    (([1.0], -1), ValueError, "invalid number of data points"),
    ((5.0,), ValueError, "0 axes"),
    (([1.0], None, 1), ValueError, "exceeds dimensionality"),
    (([1.0], None, -1, "odd"), ValueError, "Invalid norm value 'odd'"),
    (([1.0], 2.5), TypeError, "expected an integer"),
    (([1.0], None, -1, None, False, 0), ValueError, "must not be zero"),
    (([1.0], None, -1, None, False, -10**6), ValueError, "out of range"),
    ((["a"],), ValueError, "could not convert string"),
    ((numpy.ma.masked_array([1.0], [True]),), TypeError, "x.filled"),
    *[((numpy.zeros(3, dtype),), TypeError, rf"x.astype\('{narrower}'\)")
      for dtype, narrower in [("longdouble", "float64"), ("clongdouble", "complex128")] if numpy.dtype(dtype) != narrower],
])
def test_refusals(arguments, error, text):
    with pytest.raises(error, match=text):
        fft.fft(*arguments)


def test_devices():
    x = numbers((4, 30), "c8")
    assert numpy.array_equal(fft.fft(x, device="cpu"), fft.fft(x, device=None)) and len(fft.rfft2(x.real, device="auto")) == 4
    for device, error, text in [("nowhere", st.Error, "nowhere"), (1, TypeError, "device: expected a string")]:
        with pytest.raises(error, match=text):
            fft.fft(x, device=device)


@pytest.mark.torch
def test_tensors_of_pytorch():
    torch = pytest.importorskip("torch")
    x = torch.from_numpy(numbers(30, "c16"))
    assert torch.equal(fft.ifft(x.conj()), fft.ifft(x.conj().resolve_conj())) and isinstance(fft.fft(x), torch.Tensor)
    assert fft.rfft(x.real.bfloat16()).dtype == torch.complex64
    with pytest.raises(RuntimeError, match="requires grad"):
        fft.fft(x.real.clone().requires_grad_())


def test_gradients_are_not_lost():
    x = st.tensor([1.0, 2.0]).requires_grad_()
    assert fft.rfft(x).requires_grad and fft.fftn(x).requires_grad
    for call in (lambda given: fft.frft(given, 0.5), lambda given: fft.differint(given, 0.5)):
        with pytest.raises(TypeError, match="x.detach"):
            call(x)
        assert len(call(x.detach())) == 2


def test_refusals_of_one_axis():
    for arguments, says in (({"n": "a"}, "n: "), ({"axis": None}, "axis: "), ({"axis": (0, 1)}, "axis: ")):
        with pytest.raises(TypeError, match=says):
            fft.fft(numpy.eye(3), **arguments)
    assert fft.fft([1, 2, 3], numpy.int64(2), numpy.int8(0)).shape == (2,)


def test_refusals_of_axes():
    x = numbers((4, 4))
    for s, axes, text in [((2, 2, 2), None, "more axes than"), ((2,), (0, 1), "same length"), (None, (1, 1), "unique"),
                          (None, (0, 2), "exceeds"), ((0, 1), None, "invalid number"), (None, "ab", "iterable of integers")]:
        with pytest.raises(ValueError, match=text):
            fft.fftn(x, s, axes)
    with pytest.raises(ValueError, match="at least 1 axis"):
        fft.rfftn(x, axes=())
    with pytest.raises(NotImplementedError, match="precomputed plan"):
        fft.fft(x, plan=1)


def test_threads():
    """Of callers, beside each other and changes of the engine's; and of one transform, which change no bit."""
    arrays = [numbers((8, 100 + i), "c16", i) for i in range(40)]
    expected = [fft.fft(x, workers=1) for x in arrays]
    with ThreadPoolExecutor(4) as pool:
        found = [pool.submit(lambda x: [fft.fft(x) for _ in range(4)][-1], x) for x in arrays * 2]
        for threads in (1, 2, 3, 2):
            st.set_num_threads(threads)
        assert all(numpy.array_equal(made.result(), expected[i % 40]) for i, made in enumerate(found))
    large = numbers((200, 400))
    assert numpy.array_equal(fft.fft2(large, workers=1), fft.fft2(large, workers=2))


@pytest.mark.parametrize("n", [8, 101, 128])
def test_fractional(n):
    """Orders undo each other, for noise too; order 1 is the transform of a centred grid; dfrft's orders add up."""
    x = numbers((2, n), "c16")
    for turn in (fft.frft, fft.dfrft):
        assert abs(turn(turn(x, 0.3), -0.3) - x).max() < 2e-13
        assert turn(x.real.astype("f4"), 0.5).dtype == "c8" and turn(x.T, 0.5, 0).shape == (n, 2)
    centred = numpy.roll(fft.fft(numpy.roll(x, -(n // 2), 1), norm="ortho"), n // 2, 1)
    numpy.testing.assert_allclose(fft.frft(x, 1), centred, atol=1e-12)
    numpy.testing.assert_allclose(fft.dfrft(fft.dfrft(x, 0.7), 0.5), fft.dfrft(x, 1.2), atol=1e-11)
    with pytest.raises(ValueError, match="order"):
        fft.frft(x, numpy.inf)


def test_the_changelog_inverts_a_stored_transform():
    assert run_examples(page_examples("frft")) == (0, 4)


def test_derivatives():
    x = numpy.cumsum(numbers((3, 200)), 1)
    numpy.testing.assert_allclose(fft.differint(x, 1, 0.5)[:, 1:], numpy.diff(x) / 0.5, atol=1e-11)
    numpy.testing.assert_allclose(fft.differint(x, -1, 0.5), numpy.cumsum(x, 1) * 0.5, atol=1e-10)
    numpy.testing.assert_allclose(fft.differint(fft.differint(x, 0.5), 0.5), fft.differint(x, 1), atol=1e-10)
    wave = x[0] + 1j * x[1]
    numpy.testing.assert_allclose(fft.differint(wave, 0.5), fft.differint(x[0], 0.5) + 1j * fft.differint(x[1], 0.5))
    numpy.testing.assert_allclose(fft.differint(x.T, 0.5, axis=0).T, fft.differint(x, 0.5))
    with pytest.raises(ValueError, match="step"):
        fft.differint(x, 1, 0)


def test_helpers():
    for n in (1, 2, 7, 10):
        assert numpy.array_equal(fft.fftfreq(n, 0.1), numpy.fft.fftfreq(n, 0.1))
        assert numpy.array_equal(fft.rfftfreq(n, 0.1), numpy.fft.rfftfreq(n, 0.1))
    x = numbers((3, 4, 5))
    for axes in (None, 0, -1, (1, 2)):
        assert numpy.array_equal(fft.fftshift(x, axes), numpy.fft.fftshift(x, axes))
        assert numpy.array_equal(fft.ifftshift(x, axes), numpy.fft.ifftshift(x, axes))
    for real, factors in ((False, (2, 3, 5, 7, 11)), (True, (2, 3, 5))):
        for target in (1, 13, 127, 1009, 99991):
            length = fft.next_fast_len(target, real)
            rests = []
            for number in range(target, length + 1):
                for factor in factors:
                    while number % factor == 0:
                        number //= factor
                rests.append(number)
            assert rests[-1] == 1 and 1 not in rests[:-1]


@pytest.mark.parametrize("name", LINES)
def test_out(name):
    function, x = getattr(fft, name), numbers((5, 12), "f8" if name in REAL or name == "fft" else "c16")
    expected = function(x)
    for out in (numpy.empty_like(expected), numpy.empty(expected.shape, expected.dtype, "F")[::-1], numpy.empty(expected.shape, "c8")):
        assert function(x, out=out) is out and function(x.tolist(), out=out) is out
        numpy.testing.assert_allclose(out, expected, rtol=1e-6 if out.dtype == "c8" else 0, atol=1e-13)
    expected = getattr(fft, name + "2")(x)
    assert numpy.array_equal(getattr(fft, name + "n")(x, out=numpy.empty_like(expected)), expected)


def test_out_over_the_input_and_what_is_refused():
    x = numbers(65, "c16")
    expected = fft.fft(x[:64])
    assert numpy.array_equal(fft.fft(x[:64], out=x[1:]), expected)
    again = fft.fft(x)
    assert fft.fft(x, out=x) is x and numpy.array_equal(x, again)
    for out, error, text in ((numpy.empty(3, "c16"), ValueError, "wrong shape"), (numpy.empty(65), TypeError, "cannot hold"),
                             ([0] * 65, TypeError, "out: expected"), (numpy.broadcast_to(0j, 65), ValueError, "read-only")):
        with pytest.raises(error, match=text):
            fft.fft(x, out=out)


def test_a_halved_axis_of_one_number():
    x = numbers((3, 1), "c16")
    for name in ("irfftn", "irfft2", "hfftn", "hfft2"):
        check(getattr(fft, name)(x), (numpy.fft.ifft if name[0] == "i" else numpy.fft.fft)(x, axis=0).real, "c16")
    with pytest.raises(ValueError, match="invalid number of data points"):
        fft.irfft(x)


@pytest.mark.parametrize("n", [1, 200, 101])
def test_spectral_derivatives(n):
    x = numbers((2, n))
    for order in (1, -1, 0.5, 2):
        factors = numpy.r_[0, (2j * numpy.pi * numpy.fft.rfftfreq(n, 0.1)[1:]) ** order]
        expected = numpy.fft.irfft(numpy.fft.rfft(x) * factors, n)
        numpy.testing.assert_allclose(fft.differint(x, order, 0.1, method="spectral"), expected, atol=1e-12 * abs(expected).max())
    assert fft.differint(x.astype("f4"), 1, axis=0, method="spectral").dtype == "f4"
    with pytest.raises(ValueError, match="method: 'fast'"):
        fft.differint(x, 1, method="fast")


def test_cosine_transforms_name_scipy_where_it_lacks(monkeypatch):
    monkeypatch.setitem(sys.modules, "scipy.fft", None)
    with pytest.raises(ImportError, match="dct needs SciPy.*pip install scipy"):
        fft.dct([1.0])


def test_set_workers(monkeypatch):
    monkeypatch.setattr(st._engine, "fourier", lambda *arguments: arguments[6])
    with fft.set_workers(3):
        assert (fft.get_workers(), fft.fft([1]), fft.fft([1], workers=2)) == (3, 3, 2)
    assert (fft.get_workers(), fft.fft([1])) == (st.get_num_threads(), 0)
