# SPDX-License-Identifier: AGPL-3.0-or-later
"""What an array's library says about its stream, dtype and device is believed, and the driver is asked for what it does not say."""

import ctypes
import sys
import types

import numpy
import pytest
from emulated_arrays import STAND_IN, Driver, OfJax, OfNumba, There

import spiraltorch as st

pytestmark = [pytest.mark.gpu_sim, pytest.mark.skipif(not STAND_IN.exists(), reason="needs the target simt")]
X = numpy.random.default_rng(1).permutation(1800).reshape(6, 300).astype("float32")


@pytest.fixture
def start():
    """A function that returns the driver of a GPU, with some settings of the emulator."""
    drivers = []

    def make(backend="cuda", ordinal=0, **settings):
        libraries = ["ST_CUDA_LIBRARY", "ST_NVRTC_LIBRARY"] if backend == "cuda" else ["ST_HIP_LIBRARY"]
        for name, value in (dict.fromkeys(libraries, STAND_IN) | settings).items():
            patch.setenv(name, str(value))
        st.reload()
        drivers.append(Driver(backend, ordinal))
        return drivers[-1]

    with pytest.MonkeyPatch.context() as patch:
        yield make
        st._gpu.pool._held.clear()  # the devices close while the emulator still has them
        st.reload()
        for driver in drivers:
            driver.call("cuCtxPopCurrent_v2", None)
    st.reload()


@pytest.mark.parametrize("early", [0, 1])
@pytest.mark.parametrize("backend", ["cuda", "hip"])
def test_a_call_waits_for_an_array_that_names_no_stream(start, backend, early):
    driver = start(backend, ST_SIMT_EARLY=early)
    for shape in [(6, 300), (6, 1, 1, 1, 1, 1, 1, 1, 300)]:
        found = driver.down(st.topk(OfJax(driver, X.reshape(shape)), 5).values)
        assert found.shape == (*shape[:-1], 5) and found.reshape(6, 5).tolist() == st.topk(X, 5).values.tolist()


def test_an_early_kernel_overtakes_a_stream_that_it_does_not_wait_for(start):
    driver = start(ST_SIMT_EARLY=1)
    x = OfJax(driver, X)
    values = st.topk(types.SimpleNamespace(__cuda_array_interface__=x.__cuda_array_interface__), 5).values
    driver.call("cuEventSynchronize", x.written)
    assert not driver.down(values).any()


@pytest.mark.parametrize("backend", ["cuda", "hip"])
def test_an_array_of_jax_is_read_only(start, monkeypatch, backend):
    driver = start(backend)
    if backend == "hip":  # where only its type tells
        monkeypatch.setitem(sys.modules, "jax", types.SimpleNamespace(Array=OfJax))
    with pytest.raises(ValueError, match=r"out\[0\]: is read-only"):
        st.topk(There(driver, X), 5, out=(OfJax(driver, X[:, :5].copy()), None))


def test_bfloat16_whose_interface_has_opaque_bytes(start):
    driver = start()
    x = There(driver, (numpy.float32([1, -7, 3, 2]).view("u4") >> 16).astype("u2"))
    x.__cuda_array_interface__["typestr"], x.exporter.code = "<V2", 4
    values, indices = st.topk(x, 2)
    assert values.dtype == "bfloat16" and driver.down(indices).tolist() == [2, 3]


def test_jax_takes_a_result_through_dlpack(start, monkeypatch):
    values = st.topk(There(start(), X), 5).values
    monkeypatch.setitem(sys.modules, "jax.dlpack", types.SimpleNamespace(from_dlpack=lambda array: ("viewed", array)))
    assert values.__jax_array__() == ("viewed", values)


def test_numpy_does_not_take_a_result_for_an_object(start):
    with pytest.raises(TypeError, match="a CudaArray is on the GPU; convert it first"):
        numpy.asarray(st.topk(There(start(), X), 5).values)


def test_results_can_be_kept_in_an_array_of_objects(start):
    values, indices = st.topk(There(start(), X), 5)
    first, second = numpy.array([values, indices], dtype=object)
    assert first is values and second is indices and numpy.asarray(values, object).item() is values


@pytest.mark.parametrize("library", [There, OfNumba])
def test_an_array_is_ranked_on_its_own_gpu_and_no_other_is_opened(start, library):
    driver = start("cuda", 2, ST_SIMT_DEVICES=3, ST_SIMT_REVERSED=1)
    x, empty = library(driver, X), library(driver, X[:, :0].copy())
    values = st.topk(x, 5).values
    assert st.topk(x, 0, out=(empty, None)).values is empty
    assert driver.library.cuDevicePrimaryCtxRelease_v2(1) != 0  # nothing has retained it
    assert values.device == "cuda:2" and driver.down(values).tolist() == st.topk(X, 5).values.tolist()


def test_an_array_without_a_device_must_be_within_reach(start):
    driver = start(ST_SIMT_DEVICES=2)
    x, context = OfNumba(driver, X), ctypes.c_void_p()
    st.topk(x, 5)
    x.__cuda_array_interface__["data"] = X.ctypes.data, False
    with pytest.raises(ValueError, match="does not belong to a CUDA or HIP device"):
        st.topk(x, 5)
    driver.call("cuCtxCreate_v2", ctypes.byref(context), ctypes.c_uint(0), ctypes.c_int(0))  # as PyCUDA does
    x = OfNumba(driver, X)
    driver.call("cuCtxPopCurrent_v2", None)
    with pytest.raises(ValueError, match="a CUDA context that the program made for itself"):
        st.topk(x, 5)


def test_a_full_gpu_is_not_mistaken_for_another_ones_array(start):
    driver = start(ST_SIMT_DEVICES=2)
    x = OfNumba(driver, X)
    driver.library.simt_fail(b"cuStreamCreate=2")
    with pytest.raises(MemoryError):
        st.topk(x, 5)
    driver.library.simt_fail(b"")
    assert st.topk(x, 5).values.device == "cuda:0"
