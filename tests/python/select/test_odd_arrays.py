# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arrays with rare layouts, dtypes and numbers of axes give the right values, and invalid ones give an error."""
from __future__ import annotations

import ctypes
import gc
import weakref
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from dlpack_objects import Exporter

import spiraltorch as st
from spiraltorch import _engine

X = np.array([[3.0, 9, 1, 5], [8, 2, 7, 4], [6, 0, 11, 10]])
NINE_AXES = (1,) * 8 + (2,)


def unaligned(x: Any) -> Any:
    copy = np.zeros(x.nbytes + 1, "u1")[1:].view(x.dtype).reshape(x.shape)
    copy[...] = x
    return copy


def fail(*_: Any) -> Any:
    raise ArithmeticError("failed")


class NoLength(list):
    __len__ = fail


class NoHash(type):
    __hash__ = fail


class Unhashed(metaclass=NoHash):
    pass


class Unexported:
    """Its DLPack export fails, and only a copy is offered instead."""

    def __dlpack_device__(self) -> tuple[int, int]:
        return 1, 0

    def __dlpack__(self, **_: Any) -> Any:
        raise BufferError("not exported")

    def __array__(self, dtype: Any = None, copy: Any = None) -> Any:
        return X[:, :1].copy()


class FloatUnion(ctypes.Union):
    """ctypes gives unions the format of a byte, whatever their size."""

    _fields_ = [("number", ctypes.c_float)]


class ThreeBytes(ctypes.Union):
    _fields_ = [("parts", ctypes.c_uint8 * 3)]


INVALID: dict[str, tuple[Callable[[], Any], type[Exception], str]] = {
    "an axis below the first": (lambda: st.quantile(X, 0.5, (0, -3)), ValueError, "axes -2 to 1"),
    "an axis beyond the last": (lambda: st.mad(X, (0, 2)), ValueError, "axes -2 to 1"),
    "no axes": (lambda: st.mad(X, ()), ValueError, "one or more"),
    "axes without a length": (lambda: st.mad(X, NoLength([0])), ArithmeticError, "failed"),
    "parts without a length": (lambda: st.merge([NoLength(st.topk(X, 1))], 1), ArithmeticError, "failed"),
    "a list of nine axes": (lambda: st.topk(np.ones(NINE_AXES).tolist(), 1), ValueError, "9 axes"),
    "a list of twenty axes": (lambda: st.topk(np.ones((1,) * 20).tolist(), 1), ValueError, "20 axes"),
    "times of nine axes": (lambda: _engine.packed(np.ones(NINE_AXES, "m8[s]")), ValueError, "9 axes"),
    "too many times": (lambda: st.mad(np.broadcast_to(np.timedelta64(1, "s"), (2**30, 2**29))), ValueError, "too many elements"),
    "too many unaligned": (lambda: st.topk(np.broadcast_to(unaligned(np.ones(1, "i2")), (2**30, 2**30)), 1), ValueError, "too many"),
    "a transform of twenty axes": (lambda: st.fft.fft(np.ones((1,) * 20)), TypeError, "20 axes"),
    "a list as a mask": (lambda: _engine.filled(X[0], [True] * 4), ValueError, "its mask"),
    "a mask of more axes": (lambda: _engine.filled(X[0], np.ones((4, 1), bool)), ValueError, "its mask"),
    "a shorter mask": (lambda: _engine.filled(X, np.ones((3, 3), bool)), ValueError, "its mask"),
    "a mask of numbers": (lambda: _engine.filled(X, X), ValueError, "its mask"),
    "a mask of a list": (lambda: _engine.filled([1.0], np.ones(1, bool)), ValueError, "its mask"),
    "a length beyond int64": (lambda: st.topk(X, 1, lengths=np.array([1, 2**64 - 1, 1], "u8")), ValueError, f"{2**63 - 1}, of row 1"),
    "a negative length": (lambda: st.topk(X, 1, lengths=np.array([1, 1, -1])), ValueError, "-1, of row 2"),
    "elements of three bytes": (lambda: st.topk((ThreeBytes * 2)(), 1), TypeError, "cannot be ranked"),
    "unions": (lambda: st.topk((FloatUnion * 2)(), 1), TypeError, "cannot be ranked"),
    "a copy as out": (lambda: st.topk(X, 1, out=(Unexported(), np.zeros((3, 1), "i8"))), BufferError, "not exported"),
    "bfloat of 32 bits": (lambda: st.topk(Exporter(X.astype("f4"), True, code=4), 1), TypeError, "code 4 of 32 bits"),
    "floats of 8 bits": (lambda: st.topk(Exporter(X.astype("u1"), True, code=2), 1), TypeError, "code 2 of 8 bits"),
    "integers of 24 bits": (lambda: st.topk(Exporter(X.astype("i4"), True, bits=24), 1), TypeError, "24 bits"),
    "an unknown dtype for a GPU": (lambda: _engine._gpu_dlpack(Exporter(X, False, code=77), 0, "x"), TypeError, "code 77"),
    "negative axes for a GPU": (lambda: _engine._gpu_dlpack(Exporter(X, False, ndim=-1), 0, "x"), ValueError, "no shape"),
    "an unhashable type": (lambda: st.topk(Unhashed(), 1), ArithmeticError, "failed"),
    "an unhashable type of lengths": (lambda: st.topk(X, 1, lengths=Unhashed()), ArithmeticError, "failed"),
    "an unhashable type, classified": (lambda: _engine.is_plain(Unhashed()), ArithmeticError, "failed"),
    "an unhashable type, read": (lambda: _engine.read_values(Unhashed()), ArithmeticError, "failed"),
    "an index before the first": (lambda: st.topk(memoryview(X), 1).values[-4], IndexError, "out of range"),
    "an index without axes": (lambda: _engine._array("float64", (), bytes(8))[0], IndexError, "out of range"),
}


@pytest.mark.parametrize("name", INVALID)
def test_invalid_inputs(name: str) -> None:
    call, error, match = INVALID[name]
    with pytest.raises(error, match=match):
        call()


@pytest.mark.parametrize("dtype", ["i1", "u1", "i2", "u2", "i4", "u4", "i8", "u8", ">u8"])
def test_lengths_of_every_integer_dtype(dtype: str) -> None:
    assert st.topk(X, 1, lengths=np.array([1, 4, 2], dtype)).values.tolist() == [[3], [8], [6]]


@pytest.mark.parametrize("device", [1, 3, 11], ids=["cpu", "pinned by CUDA", "pinned by ROCm"])
def test_host_memory_with_and_without_axes(device: int) -> None:
    assert st.topk(Exporter(X, True, device=(device, 0)), 1).values.tolist() == [[9], [8], [11]]
    assert st.topk(Exporter(np.array(7.0), True, device=(device, 0), shape=None, strides=None), 1, None).values.tolist() == [7]


def test_a_metal_array_without_a_capsule_for_the_host_needs_a_buffer() -> None:
    class Metal(Unexported):
        def __dlpack_device__(self) -> tuple[int, int]:
            return 8, 0

    class Shared(Metal, bytearray):
        pass

    assert st.topk(Shared([4, 9, 2]), 2).values.tolist() == [9, 4]
    with pytest.raises(st.Error, match="x: is on mps:0"):
        st.topk(Metal(), 1)


def test_buffers_of_pointers_and_in_fortran_order() -> None:
    buffers = pytest.importorskip("_testbuffer", reason="this Python has no _testbuffer")
    with pytest.raises(ValueError, match="buffer of pointers"):
        st.topk(buffers.ndarray(list(range(6)), shape=[2, 3], format="d", flags=buffers.ND_PIL), 1)
    empty = st.topk(memoryview(X.reshape(3, 2, 2)), 0).values
    assert buffers.ndarray(empty, getbuf=buffers.PyBUF_F_CONTIGUOUS).shape == (3, 2, 0)


def test_unaligned_elements_and_strides() -> None:
    records = np.zeros(X.shape, "f8,u1")
    records["f0"] = X
    for x in unaligned(X), records["f0"]:
        for given in x, memoryview(x):
            assert st.topk(given, 4).values.tolist() == np.sort(X)[:, ::-1].tolist()


@pytest.mark.parametrize("dtype", [">i2", ">f4", ">f8"])
def test_swapped_bytes_with_short_and_repeated_axes(dtype: str) -> None:
    x = np.arange(300).astype(dtype)
    windows = np.lib.stride_tricks.sliding_window_view(x, 2)
    for view in np.broadcast_to(x[:, None], (300, 2)), np.broadcast_to(x, (2, 300)), windows, windows.T, x.reshape(2, -1).T:
        assert np.array_equal(_engine.read_values(view), view) and np.array_equal(_engine.packed(view), view)


@pytest.mark.parametrize("dtype", ["f4", "f8", "c8", "c16"])
def test_transforms_of_rare_layouts(dtype: str) -> None:
    x = (X + 1j * X[::-1] if dtype[0] == "c" else X).astype(dtype)
    records = np.zeros(x.shape, f"{dtype},f4")
    records["f0"] = x
    for given in x, x.astype(x.dtype.newbyteorder()), unaligned(x), records["f0"], records["f0"][:1, :1]:
        np.testing.assert_allclose(st.fft.fft(given), np.fft.fft(given.astype("c16")), atol=1e-5)


def test_times_in_a_subclass() -> None:
    class Times(np.ndarray):
        pass

    x = np.array([5, "NaT", 1, 3], "m8[s]").view(Times)
    assert st.median(x, nan="omit") == st.bottomk(x, 2).values[1] == np.timedelta64(3, "s")


def test_short_and_long_masked_arrays() -> None:
    for length in 5, 9001:
        x = np.ma.masked_greater(np.arange(length + 2.0), length - 1)
        assert st.median(x) == st.quantile(x, 0.5, method="lower") == length // 2 and st.iqr(x) == length // 2


def test_a_tensor_that_requires_a_gradient_is_read_without_recording() -> None:
    x = st.tensor([1.0, 5.0, 2.0], requires_grad=True)
    with pytest.raises(ValueError, match="requires a gradient"):
        st.stream_topk([x], 1)
    with st.no_grad():
        assert st.stream_topk([x], 1).values.tolist() == [5]


def test_types_of_inputs_are_not_kept_for_ever() -> None:
    types = []
    for _ in range(300):
        kind = type("Bytes", (bytes,), {})
        types.append(weakref.ref(kind))
        assert st.topk(kind([4, 9]), 1).values.tolist() == [9]
    gc.collect()
    assert types[0]() is None


def test_long_double_weights_and_quantiles_are_converted() -> None:
    """If a long double has 8 bytes, as on Windows, NumPy converts it to float64 without a copy, and keeps its dtype."""
    weights, half = np.array([1, 5, 1, 1], np.longdouble), np.array([0.5], np.longdouble)
    assert st.quantile(X, half, 1, weights=weights).tolist() == [[9, 2, 0]]
    assert st.quantile(X[0], 0.5, weights=weights, by=[0, 0, 1, 1]).values.tolist() == [9, 1]


@pytest.mark.parametrize("container", [np.asarray, memoryview])
def test_long_doubles_are_ranked_if_they_have_8_bytes(container: Callable[[Any], Any]) -> None:
    x = X[0].astype(np.longdouble)
    if x.itemsize == 8:
        assert np.asarray(st.topk(container(x), 2).values).tolist() == [9, 5]
    else:
        with pytest.raises(TypeError, match="cannot be ranked"):
            st.topk(container(x), 2)


@pytest.mark.skipif(np.dtype(np.longdouble).itemsize != 8, reason="needs a CPU and system whose long double has 8 bytes")
@pytest.mark.parametrize("call", [st.mad, st.iqr, st.median, st.nanmedian, st.rankdata, lambda x: st.sigma_clip(x).upper])
def test_long_doubles_of_8_bytes_give_the_statistics_of_float64(call: Callable[[Any], Any]) -> None:
    assert np.array_equal(call(X.astype(np.longdouble)), call(X))
