# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arrays on a device of CUDA or HIP, here one that tests/simt stands in for: ranked where they lie, as the processor ranks their copies."""
import contextlib
import ctypes
import importlib
import itertools
import sys
import types
import weakref

import numpy
import pytest
from dlpack_objects import Exporter
from emulated_arrays import STAND_IN, Driver, There
from rows_with_nans import COUNTING, rows_with_nans

import spiraltorch as st


@pytest.fixture(scope="module", params=["cuda", "hip"])
def driver(request):
    if not STAND_IN.exists():
        pytest.skip(f"{STAND_IN} (the GPU emulator) is not built")
    with pytest.MonkeyPatch.context() as patch:
        for name in ("ST_CUDA_LIBRARY", "ST_NVRTC_LIBRARY") if request.param == "cuda" else ("ST_HIP_LIBRARY",):
            patch.setenv(name, str(STAND_IN))
        st.reload()
        yield Driver(request.param)
    st.reload()


@pytest.fixture
def cupy(driver, monkeypatch):
    """As much of CuPy as is asked of it, with a stream of its own."""
    stream = driver.stream()

    class Array(There):
        __module__, device = "cupy", contextlib.nullcontext()

        def __init__(self, array):
            super().__init__(driver, array)
            getattr(self, "__cuda_array_interface__", {}).update(stream=stream.value)

        def reshape(self, *shape):
            return self

        def get(self):
            return numpy.frombuffer(ctypes.string_at(self.address, self.array.nbytes), self.array.dtype).reshape(self.array.shape)

    current = types.SimpleNamespace(ptr=stream.value, is_capturing=lambda: False)
    module = types.SimpleNamespace(asarray=Array, empty=lambda *given: Array(numpy.zeros(*given)), moveaxis=lambda x, *axes: x,
                                   cuda=types.SimpleNamespace(get_current_stream=lambda: current), stream=stream)
    monkeypatch.setitem(sys.modules, "cupy", module)
    return module


def check(driver, found, wanted):
    for one, other in zip(found, wanted, strict=True):
        assert isinstance(one, st.on_cuda.CudaArray)
        numpy.testing.assert_array_equal(driver.down(one), other)


def test_transforms(driver):
    x = numpy.random.default_rng(1).normal(size=(3, 64)).astype("f4")
    found = st.fft.fft(x, device=driver.device)
    assert found.dtype == "c8" and numpy.abs(found - numpy.fft.fft(x)).max() < 1e-5
    with pytest.raises(st.Error, match='use "cpu" for f64'):
        st.fft.fft(x.astype("f8"), device=driver.device)


@pytest.mark.parametrize("dtype", ["float32", "float16", "int64"])
def test_results_are_those_of_the_processor(driver, dtype):
    x = numpy.random.default_rng(1).integers(-99, 99, (6, 300)).astype(dtype)
    check(driver, st.topk(There(driver, x), 5), st.topk(x, 5))


METHODS = ("linear lower higher midpoint nearest inverted_cdf averaged_inverted_cdf closest_observation interpolated_inverted_cdf hazen "
           "weibull median_unbiased normal_unbiased").split()


def check_quantiles(driver, x, *arguments, **options):
    found, expected = driver.down(st.quantile(There(driver, x), *arguments, **options)), st.quantile(x, *arguments, **options)
    numpy.testing.assert_array_equal(found, expected, strict=True)
    assert found.tobytes() == numpy.asarray(expected).tobytes()


@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_quantiles_have_the_bits_of_the_cpu_by_every_method(driver, nan):
    random = numpy.random.default_rng(1)
    x = numpy.where(random.random((9, 8)) < numpy.linspace(-0.3, 1, 9)[:, None], numpy.nan, random.standard_normal((9, 8)))
    for method in METHODS:
        check_quantiles(driver, x, [0.5, 0, 1, 0.25, 0.29, 0.3125, 0.75, 0.01, 0.99, 0.4375], 1, method=method, nan=nan)


@pytest.mark.parametrize("dtype", ["f2", "f4", "f8", "i1", "u2", "i4", "i8", "u8"])
def test_quantiles_of_any_bits(driver, dtype):
    """Random bits have subnormal, huge and NaN neighbors, and integers beyond 2^53."""
    x = numpy.frombuffer(numpy.random.default_rng(2).bytes(300 * 8 * numpy.dtype(dtype).itemsize), dtype).reshape(300, 8).copy()
    if x.dtype.kind == "f":
        big, tiny = numpy.finfo(dtype).max, numpy.finfo(dtype).smallest_subnormal
        pairs = [(-numpy.inf, numpy.inf), (-numpy.inf, 1), (1, numpy.inf), (-big, big), (-0.0, 0.0), (0.0, -0.0), (-tiny, 2 * tiny)]
        x[:len(pairs)] = numpy.repeat(pairs, 4, 1)
    check_quantiles(driver, x, [0.5, 0.45, 0.55, 0.1], 1)
    check_quantiles(driver, x, 0.3, 1, method="higher")


def test_quantiles_of_no_elements(driver):
    x = numpy.zeros((3, 1), "i4")[:, :0]
    found = driver.down(st.quantile(There(driver, x), [0.1, 0.9], 1, nan="omit"))
    numpy.testing.assert_array_equal(found, numpy.full((2, 3), numpy.nan), strict=True)
    for options in {"nan": "omit", "method": "lower"}, {}:
        with pytest.raises(ValueError, match="no elements"):
            st.quantile(There(driver, x), 0.5, 1, **options)


def test_quantiles_along_any_axis(driver):
    x = numpy.random.default_rng(3).standard_normal((3, 4, 6)).astype("f4")
    check_quantiles(driver, x, 0.3)
    check_quantiles(driver, x, [0.3], keepdim=True)
    check_quantiles(driver, x, [0.1, 0.6], axis=1, keepdims=True)
    check_quantiles(driver, x[::-1, ::2, 1:], numpy.array([0.5, 0.2]), 0)
    check_quantiles(driver, x, [], 1)
    numpy.testing.assert_array_equal(driver.down(st.median(There(driver, x), -1, nan="error")), st.median(x, -1))
    x[1, 2, 3] = numpy.nan
    with pytest.raises(st.Error, match="row 6, column 3"):
        st.median(There(driver, x), -1, nan="error")
    with pytest.raises(ValueError, match="axis: 3 is not an axis"):
        st.median(There(driver, x), axis=3)


@pytest.mark.parametrize("count", [1, 9, 20])  # in separate runs, in one shared run, and from one sorted window
def test_quantiles_of_long_rows(driver, count):
    if driver.device != "cuda:0":
        pytest.skip("the emulator is slow, and HIP runs the same programs")
    x = numpy.random.default_rng(4).standard_normal((2, 40003)).astype("f4")
    x[1, 777] = numpy.nan
    check_quantiles(driver, x, numpy.arange(1, count + 1) / (count + 1.1), 1)


@pytest.fixture
def rule(driver, monkeypatch):
    """Returns a function that sets a SpiralK rule for the rest of a test on CUDA."""
    if driver.device != "cuda:0":
        pytest.skip("the emulator is slow, and HIP runs the same programs")
    yield lambda text: (monkeypatch.setenv("SPIRAL_HEUR_K", text), st.reload())
    monkeypatch.undo()
    st.reload()


@pytest.mark.parametrize("nan", ["greatest", "error"], ids=["prepared", "synchronous"])
def test_a_slow_hard_statement_warns_once(driver, rule, nan, recwarn):
    rule("mk: bitonic")
    x = There(driver, numpy.arange(8192, dtype="f4"))
    for _ in range(2):
        assert driver.down(st.topk(x, 1, nan=nan).indices).tolist() == [8191]

    (warning,) = (each for each in recwarn if each.category is st.SlowRuleWarning)
    assert "cuda/" in str(warning.message)
    assert warning.filename == __file__


@pytest.mark.parametrize("family, length, dtype", [(*family, dtype) for family in COUNTING for dtype in ("f2", "f4", "f8")
                                                   if dtype == "f4" or "use_2ce: 1" in family[0]])
def test_each_family_counts_nans_while_it_selects(driver, rule, family, length, dtype):
    rule(family)
    x = rows_with_nans(length).astype(dtype)
    check_quantiles(driver, x, 0.5, 1)
    check_quantiles(driver, x, 0.5, 1, method="lower", nan="omit")
    check_quantiles(driver, x, [0, 0.29, 1], 1, nan="omit")
    check_quantiles(driver, x, [1e-4, 0.9], 1, method="weibull", nan="omit")


def test_quantiles_share_a_bisection_that_only_one_of_them_planned(driver, rule):
    """The first rank needs no search, so bisection pays for it from fewer rows on."""
    rule("mk: sel(k > 1, 3, keep)")  # makes sorting the rows the slower way

    def family(rows, lo):
        return st.plan(rows, 37, kind="window", lo=lo, hi=lo + 1, device=driver.device).choice["mk"]

    rows = next(rows for rows in range(8, 8192, 8) if family(rows, 0) == 0 and family(rows, 18) != 0)
    check_quantiles(driver, numpy.resize(rows_with_nans(37), (rows, 37)).astype("f4"), [0.5, 0], 1)


@pytest.mark.parametrize("length", [1, 2, 3, 5, 32])
def test_the_window_of_every_method_has_its_neighbors_whatever_the_nans(driver, length):
    x = numpy.where(numpy.tri(length + 1, length, -1), numpy.arange(length) ** 2.0, numpy.nan)
    for method in METHODS:
        for q in ([0, 0.01, 0.125, 0.29, 0.5, 0.75, 0.99, 1], [1e-30]):
            check_quantiles(driver, x, q, 1, method=method, nan="omit")


def test_quantiles_run_on_the_current_stream_and_do_not_wait(driver, cupy):
    x = numpy.random.default_rng(7).standard_normal((4, 8)).astype("f4")
    st.median(cupy.asarray(x), 1)  # the first call loads the kernels
    driver.call("cuStreamSynchronize", cupy.stream)
    medians = st.median(cupy.asarray(x), 1)
    assert not medians.get().any()
    driver.call("cuStreamSynchronize", cupy.stream)
    numpy.testing.assert_array_equal(medians.get(), st.median(x, 1))


@pytest.mark.parametrize("dtype", ["f4", "f2", "i1", "u8"])
def test_bands_are_those_of_the_cpu(driver, dtype):
    x = numpy.random.default_rng(5).integers(0, 99, (4, 301)).astype(dtype)
    if x.dtype.kind == "f":
        x[1, ::3] = numpy.nan
    for lower, upper in [(20.5, 60), (-numpy.inf, numpy.inf), (7, 3)]:
        check(driver, st.band_compact(There(driver, x), lower, upper), st.band_compact(x, lower, upper))


@pytest.mark.parametrize("max_run", [1 << 28, 13])
def test_bands_along_any_axis(driver, monkeypatch, max_run):
    monkeypatch.setattr(importlib.import_module("spiraltorch._gpu.bands"), "_MAX_RUN", max_run)
    x = numpy.random.default_rng(6).standard_normal((3, 4, 6)).astype("f4")
    views = [(x, {}), (x, {"dim": None}), (x, {"axis": 1}), (x[::-1, ::2, 1:], {"dim": 0}), (x[:0], {}), (x[:, :, :0], {})]
    for view, options in [*views, (numpy.array(0.5, "f4"), {})]:
        found, expected = st.band_compact(There(driver, view), 0, 1, **options), st.band_compact(view, 0, 1, **options)
        assert [part.shape for part in found] == [numpy.shape(part) for part in expected]
        check(driver, found, expected)


def test_a_band_follows_the_current_stream(driver, cupy):
    x = numpy.random.default_rng(7).standard_normal((4, 8)).astype("f4")
    medians = st.median(cupy.asarray(x), 1, method="lower")  # not computed yet
    on_host = st.median(x, 1, method="lower")
    for found, expected in zip(st.band_compact(medians, -9, -0.01), st.band_compact(on_host, -9, -0.01), strict=True):
        assert type(found) is type(medians) and found.get().size > 0
        numpy.testing.assert_array_equal(found.get(), expected)


def test_a_band_waits_for_the_last_use_of_recycled_memory(driver, cupy):
    allocate, stale = cupy.empty, numpy.full(64, 255, "u1")

    def recycle(*given):
        array = allocate(*given)
        driver.call("cuMemcpyHtoDAsync_v2", ctypes.c_uint64(array.address), stale.ctypes.data_as(ctypes.c_void_p),
                    ctypes.c_size_t(array.array.nbytes), cupy.stream)
        return array

    cupy.empty = recycle
    found = st.band_compact(cupy.asarray(numpy.float32([[1, 5, 3]])), 2, 5)
    driver.call("cuStreamSynchronize", cupy.stream)
    assert [part.get().tolist() for part in found] == [[5, 3], [1, 2], [2]]


def test_mistakes_in_a_band_name_the_argument(driver):
    x = numpy.ones((2, 3), "f4")
    for view in (x, x[:0]):
        with pytest.raises(ValueError, match="lower"):
            st.band_compact(There(driver, view), numpy.nan, 1)
    with pytest.raises(ValueError, match="axis: 2 is not an axis"):
        st.band_compact(There(driver, x), 0, 1, axis=2)
    with pytest.raises(ValueError, match="device: x is on"):
        st.band_compact(There(driver, x), 0, 1, device="cpu")


def test_a_band_of_an_array_that_changes_between_its_passes(driver, monkeypatch):
    bands = importlib.import_module("spiraltorch._gpu.bands")
    make = bands._make
    for second in (0.5, 7):  # more and fewer elements than were counted
        x = There(driver, numpy.array([0.5, 0.5, 7], "f4"))

        def change_and_make(seen, shape, dtype, x=x, second=second):
            if dtype == "float32":
                ctypes.memmove(x.address, numpy.full(3, second, "f4").tobytes(), 12)  # the emulator's memory is the host's
            return make(seen, shape, dtype)

        monkeypatch.setattr(bands, "_make", change_and_make)
        with pytest.raises(st.Error, match="x: was changed while it was read"):
            st.band_compact(x, 0, 1)


def test_a_backends_name_means_its_first_device(driver):
    x, backend = numpy.random.default_rng(3).standard_normal((2, 64)).astype(numpy.float32), driver.device.removesuffix(":0")
    assert st.plan(2, 64, 3, device=backend).device == st.explain(x, 3, device=backend).device == driver.device
    numpy.testing.assert_array_equal(st.topk(x, 3, device=backend).indices, st.topk(x, 3).indices)
    check(driver, st.topk(There(driver, x), 3, device=backend), st.topk(x, 3))
    request = {"rows": 2, "cols": 64, "k": 3}
    assert st.kdsl.eval("wg: 64", device=backend, **request) == st.kdsl.eval("wg: 64", device=driver.device, **request)


def test_views_and_other_selections(driver):
    x = numpy.random.default_rng(2).standard_normal((2, 3, 90)).astype(numpy.float32)
    view, words = x[:, ::2, 5:77], {"largest": False, "sorted": False}
    check(driver, st.topk(There(driver, view), 3, **words), st.topk(view, 3, **words))
    check(driver, st.topk(There(driver, x), 7, dim=None), st.topk(x, 7, dim=None))
    check(driver, st.midk2d(There(driver, x[0]), 4), st.midk2d(x[0], 4))
    check(driver, st.rank_window(There(driver, x[0]), 2, 5, descending=True), st.rank_window(x[0], 2, 5, descending=True))


@pytest.mark.parametrize("dtype", ["f4", "i1", "f2", "i8"])
def test_every_axis_of_any_layout(driver, dtype):
    x = numpy.random.default_rng(2).integers(-99, 99, (3, 4, 5, 6)).astype(dtype)
    for view in (x, x.transpose(2, 0, 3, 1)[::-1, :, 1::2]):
        for dim in (None, 0, 1, 2, 3):
            check(driver, st.topk(There(driver, view), 2, dim), st.topk(view, 2, dim))


def test_more_axes_than_the_cpu_takes(driver):
    x = numpy.random.default_rng(2).standard_normal((2, 1, 3, 1, 1, 2, 1, 1, 7)).astype("f4")
    check(driver, st.topk(There(driver, x), 2), [each.reshape(*x.shape[:-1], 2) for each in st.topk(x.reshape(-1, 7), 2)])
    check(driver, st.topk(There(driver, x), 2, None), st.topk(x.ravel(), 2))
    found = driver.down(st.quantile(There(driver, x), [0.2, 0.7], 2, keepdim=True))
    numpy.testing.assert_array_equal(found, st.quantile(x.reshape(2, 3, 14), [0.2, 0.7], 1).reshape(2, 2, 1, 1, *x.shape[3:]), strict=True)
    with pytest.raises(ValueError, match="dim: 9 is not an axis of x, which has 9"):
        st.topk(There(driver, x), 1, 9)
    with pytest.raises(ValueError, match="x: has 9 axes whose strides do not let them be joined"):
        st.topk(There(driver, x[:, :, :2]), 1)
    with pytest.raises(ValueError, match="x: has over 8 axes, which out= does not take"):
        st.topk(There(driver, x), 7, out=(There(driver, x), None))


def test_out(driver):
    x = numpy.random.default_rng(3).standard_normal((3, 20, 4)).astype("f4")
    values, indices = (st.on_cuda.CudaArray(driver.device, (3, 2, 4), dtype, 0) for dtype in ("float32", "int32"))
    assert st.topk(There(driver, x), 2, 1, out=(values, indices)) == (values, indices)
    check(driver, (values, indices), st.topk(x, 2, 1))
    assert st.bottomk(There(driver, x), 2, 1, out=(None, indices)) == (None, indices)
    check(driver, (values, indices), (st.topk(x, 2, 1).values, st.bottomk(x, 2, 1).indices))
    with pytest.raises(ValueError, match=r"out\[0\]: is not on the device of x"):
        st.topk(There(driver, x), 2, 1, out=(numpy.empty((3, 2, 4), "f4"), indices))
    with pytest.raises(ValueError, match=r"out\[1\]: must have the shape"):
        st.topk(There(driver, x), 3, 1, out=(None, indices))
    if driver.device == "cuda:0":
        frozen = There(driver, numpy.zeros((3, 2, 4), "f4"))
        frozen.__cuda_array_interface__["data"] = (frozen.address, True)
        with pytest.raises(ValueError, match=r"out\[0\]: is read-only"):
            st.topk(There(driver, x), 2, 1, out=(frozen, None))


def test_the_shape_of_an_array_may_be_a_list(driver):
    x = st.on_cuda.CudaArray(driver.device, [2, 3], "int32", 0, numpy.int32([5, 9, 7, 3, 2, 1]).tobytes())
    assert driver.down(st.topk(x, 1).values).tolist() == [[9], [3]]


@pytest.mark.parametrize("size, taken", [(0, 512), (513, 1024), (16 << 20, 16 << 20), ((16 << 20) + 1, 18 << 20)])
def test_the_pool_does_not_double_large_arrays(driver, size, taken):
    st._engine._gpu_cache().clear()
    st.on_cuda.CudaArray(driver.device, (size,), "uint8", 0)
    assert list(st._engine._gpu_cache()) == [(driver.device, 0, taken)]


def test_idle_memory_is_given_up_if_the_device_is_full(driver):
    st._engine._gpu_cache().clear()
    st.on_cuda.CudaArray(driver.device, (512,), "uint8", 0)
    idle = st._engine._gpu_cache()[driver.device, 0, 512]
    assert len(idle) == 1
    driver.library.simt_fail(b"cuMemAlloc_v2:1=2")  # out of memory
    try:
        assert st.on_cuda.CudaArray(driver.device, (3 << 20,), "uint8", 0)._address != 0 and idle == []
    finally:
        driver.library.simt_fail(b"")


def peek(array):
    """Return what a CudaArray has now, without waiting."""
    data = ctypes.string_at(array._address, int(numpy.prod(array.shape)) * numpy.dtype(array.dtype).itemsize)
    return numpy.frombuffer(data, array.dtype).reshape(array.shape)


def on_stream(driver, array, stream):
    if driver.device != "cuda:0":
        pytest.skip("only the CUDA Array Interface names a stream")
    there = There(driver, array)
    there.__cuda_array_interface__["stream"] = stream.value
    return there


def test_inputs_live_until_their_kernel_has_ended(driver):
    x, stream, other = numpy.arange(80, dtype="f4").reshape(2, 40), driver.stream(), There(driver, numpy.zeros((1, 4), "f4"))
    inputs = on_stream(driver, x, stream), on_stream(driver, numpy.int32([5, 9]), stream)
    st.topk(other, 1)
    alive = [weakref.ref(each) for each in inputs]
    st.topk(inputs[0], 2, lengths=inputs[1])
    del inputs
    st.topk(other, 1)  # its one look at the event finds the kernel still queued
    assert all(each() is not None for each in alive)
    driver.call("cuStreamSynchronize", stream)
    st.topk(other, 1)
    assert all(each() is None for each in alive)


def test_cupys_stream_lives_until_its_fence_was_queried(driver, cupy):
    """CuPy destroys a stream with its last reference, and HIP reads an event's stream at every query."""
    class Stream:
        ptr, is_capturing = cupy.stream.value, staticmethod(lambda: False)

    x, other = cupy.asarray(numpy.arange(80, dtype="f4").reshape(2, 40)), There(driver, numpy.zeros((1, 4), "f4"))
    current = [Stream()]
    cupy.cuda.get_current_stream, alive = lambda: current[0], weakref.ref(current[0])
    st.topk(other, 1)
    indices = st.topk(x, 1, lengths=There(driver, numpy.int32([5, 9]))).indices
    current.clear()
    assert alive() is not None
    driver.call("cuStreamSynchronize", cupy.stream)
    st.topk(other, 1)
    assert alive() is None and indices.get().tolist() == [[4], [8]]


def test_lengths_and_out_on_other_streams(driver):
    x, streams = numpy.arange(80, dtype="f4").reshape(2, 40), [driver.stream() for _ in range(3)]
    lengths, late = on_stream(driver, numpy.int32([40, 40]), streams[1]), ctypes.c_uint64(driver.up(numpy.int32([5, 9])))
    driver.call("cuMemcpyAsync", ctypes.c_uint64(lengths.address), late, ctypes.c_size_t(8), streams[1])
    indices = st.on_cuda.CudaArray(driver.device, (2, 1), "int64", streams[2].value)
    st.topk(on_stream(driver, x, streams[0]), 1, lengths=lengths, out=(None, indices))
    driver.call("cuStreamSynchronize", streams[2])
    assert peek(indices).tolist() == [[4], [8]]


@pytest.mark.parametrize("protocol", ["dlpack", "interface"])
def test_a_result_is_reused_only_after_its_consumer(driver, protocol):
    if protocol == "interface" and driver.device != "cuda:0":
        pytest.skip("ROCm has no CUDA Array Interface")
    stream, consumer = driver.stream(), driver.stream() if protocol == "dlpack" else None
    x = st.on_cuda.CudaArray(driver.device, (1, 40), "float32", stream.value, numpy.arange(40, dtype="f4").tobytes())
    copy = st.on_cuda.CudaArray(driver.device, (1, 2), "float32", 0, bytes(8))
    values, indices = st.topk(x, 2)
    if protocol == "dlpack":
        values.__dlpack__(stream=consumer.value)
    else:
        driver.call("cuStreamSynchronize", ctypes.c_void_p(values.__cuda_array_interface__["stream"]))
    address = values._address
    driver.call("cuMemcpyAsync", ctypes.c_uint64(copy._address), ctypes.c_uint64(address), ctypes.c_size_t(8), consumer)
    del values
    later = st.bottomk(x, 2)
    driver.call("cuStreamSynchronize", stream)
    assert later.values._address == address and peek(later.values).tolist() == [[0, 1]]
    driver.call("cuStreamSynchronize", consumer)
    assert peek(copy).tolist() == [[39, 38]]


def test_memory_of_a_graph_is_not_reused(driver):
    stream, graph = driver.stream(), ctypes.c_void_p()
    x = st.on_cuda.CudaArray(driver.device, (1, 40), "float32", stream.value, numpy.arange(40, dtype="f4").tobytes())
    st.topk(x, 2)
    driver.call("cuStreamBeginCapture_v2", stream, ctypes.c_int(0))
    st.topk(x, 2)
    driver.call("cuStreamEndCapture", stream, ctypes.byref(graph))
    later = [st.bottomk(x, 2) for _ in range(3)]
    driver.call("cuGraphLaunch", graph, stream)
    driver.call("cuStreamSynchronize", stream)
    driver.call("cuGraphDestroy", graph)
    assert [[peek(part).tolist() for part in each] for each in later] == [[[[0, 1]], [[0, 1]]]] * 3


def test_what_a_capture_cannot_do_is_refused(driver):
    stream, graph = driver.stream(), ctypes.c_void_p()
    x = st.on_cuda.CudaArray(driver.device, (1, 40), "float32", stream.value, bytes(160))
    driver.call("cuStreamBeginCapture_v2", stream, ctypes.c_int(0))
    try:
        with pytest.raises(ValueError, match="x: its stream captures a graph"):
            st.band_compact(x, 0, 1)
        for call in (lambda: st.topk(x, 2, nan="error"), lambda: st.median(x, 1, nan="error")):
            with pytest.raises(st.Error, match='nan: "error" waits for the device, but the stream captures a graph'):
                call()
        with pytest.raises(BufferError, match="cannot pass to another stream"):
            x.__dlpack__(stream=driver.consumer.value)
    finally:
        driver.call("cuStreamEndCapture", stream, ctypes.byref(graph))
        driver.call("cuGraphDestroy", graph)


def test_an_array_with_dlpack_alone(driver):
    x = numpy.random.default_rng(4).standard_normal((3, 40)).astype(numpy.float32)
    place = (ctypes.c_float * x.size).from_address(driver.up(x))  # the stand-in's memory is the processor's own
    exporter = Exporter(numpy.frombuffer(place, numpy.float32).reshape(x.shape), True, device=driver.dlpack)
    check(driver, st.topk(exporter, 5), st.topk(x, 5))


@pytest.mark.parametrize("lengths", [[2**63 - 1, 2**31, 2**32 + 2, 2 - 2**32, 2], [2**32]])
def test_64_bit_lengths_are_clamped(driver, lengths):
    x, given = numpy.random.default_rng(3).standard_normal((len(lengths), 50)).astype(numpy.float32), numpy.array(lengths, numpy.int64)
    check(driver, st.topk(There(driver, x), 3, lengths=There(driver, given)), st.topk(x, 3, lengths=given.clip(0, 50)))


def test_explain_tells_of_a_copy(driver):
    x = There(driver, numpy.zeros((4, 300, 4), numpy.float32))
    assert "the device first copies x" in st.explain(x, 3, 1).advice[0] and not st.explain(x, 3, 2).advice


def test_lengths_from_both_sides(driver):
    x, lengths = numpy.random.default_rng(3).standard_normal((4, 50)).astype(numpy.float32), numpy.array([50, 0, 2, 17], numpy.int32)
    wanted = st.topk(x, 3, lengths=lengths)
    check(driver, st.topk(There(driver, x), 3, lengths=lengths.tolist()), wanted)
    check(driver, st.topk(There(driver, x), 3, lengths=There(driver, lengths)), wanted)
    check(driver, st.topk(There(driver, x), 3, lengths=There(driver, lengths.astype("i8")[::-1].copy()[::-1])), wanted)
    with pytest.raises(TypeError, match="lengths: has dtype float32"):
        st.topk(There(driver, x), 3, lengths=There(driver, lengths.astype("f4")))
    with pytest.raises(ValueError, match="one for each row, 4 in all"):
        st.topk(There(driver, x), 3, lengths=There(driver, lengths[:3]))


def test_one_result_alone(driver):
    """Kernels run late here, and memory that they come to is a fault once it is freed."""
    x = numpy.random.default_rng(5).standard_normal((4, 60)).astype(numpy.float32)
    indices = st.topk(There(driver, x), 3).indices
    values = st.topk(There(driver, x), 3).values
    st.topk(There(driver, x), 3)
    st._engine._gpu_cache().clear()  # as after many kinds of selections
    check(driver, (values, indices), st.topk(x, 3))


def test_a_captured_selection(driver, cupy):
    """What the graph uses stays, also where one result is dropped, and the plan with it."""
    x = numpy.random.default_rng(6).standard_normal((4, 60)).astype(numpy.float32)
    there, stream, graph = There(driver, x), cupy.stream, ctypes.c_void_p()
    if driver.device == "cuda:0":
        there.__cuda_array_interface__["stream"] = stream.value
    else:
        there = st.on_cuda.CudaArray(driver.device, x.shape, "float32", stream.value, x.tobytes())
    driver.call("cuStreamBeginCapture_v2", stream, ctypes.c_int(0))
    indices = st.topk(there, 3).indices
    driver.call("cuStreamEndCapture", stream, ctypes.byref(graph))
    st._engine._gpu_cache().clear()
    for _ in range(2):
        driver.call("cuGraphLaunch", graph, stream)
        driver.call("cuStreamSynchronize", stream)
        found = numpy.frombuffer(ctypes.string_at(indices._address, 96), numpy.int64).reshape(4, 3)
        numpy.testing.assert_array_equal(found, st.topk(x, 3).indices)
    driver.call("cuGraphDestroy", graph)


@pytest.mark.parametrize("case", [test_a_captured_selection, test_quantiles_run_on_the_current_stream_and_do_not_wait])
def test_a_first_use_self_check_leaves_the_callers_stream_alone(driver, cupy, tmp_path, case):
    # Earlier tests' fences keep their context alive. Closing it during the case would make the emulator finish all streams.
    importlib.import_module("spiraltorch._gpu.pool")._held.clear()
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("ST_SELF_CHECK", "1")
            patch.setenv("SPIRALTORCH_HOME", str(tmp_path))
            st.reload()
            case(driver, cupy)
    finally:
        st.reload()
    assert list(tmp_path.glob("self-check/*"))


def test_cupys_arrays_on_their_current_stream(driver, cupy):
    x = numpy.random.default_rng(7).standard_normal((4, 60)).astype(numpy.float32)
    there = cupy.asarray(x)
    indices = st.topk(there, 3).indices
    assert not indices.get().any() and there.streams == ([cupy.stream.value] if driver.device == "hip:0" else [])
    driver.call("cuStreamSynchronize", cupy.stream)
    numpy.testing.assert_array_equal(indices.get(), st.topk(x, 3).indices)


@pytest.mark.parametrize("largest", [True, False])
def test_merging_parts_that_lie_apart(driver, largest):
    x = numpy.random.default_rng(8).integers(-9, 9, (2, 3, 70)).astype(numpy.float32)
    x[0, 1, 33], edges = numpy.nan, [0, 30, 30, 32, 70]
    parts = [st.topk(x[..., a:b], min(5, b - a), largest=largest, sorted=False) for a, b in itertools.pairwise(edges)]
    there = [(There(driver, values), There(driver, indices.astype("i4" if i % 2 else "i8"))) for i, (values, indices) in enumerate(parts)]
    for k in (5, 0, 20):
        values, indices = st.merge(parts, k, largest, offsets=edges[:-1])
        check(driver, st.merge(there, k, largest, offsets=edges[:-1]), (numpy.where(indices < 0, 0, values), indices))  # a GPU pads with 0
    cut = [tuple(each[..., :3] for each in st.topk(x[..., :9].copy(), 5))] * 2  # as from an all-gather of narrower parts
    check(driver, st.merge([[There(driver, each) for each in pair] for pair in cut], 4, offsets=[0, 9]), st.merge(cut, 4, offsets=[0, 9]))
    check(driver, st.merge(there[:1], 2, largest), st.merge(parts[:1], 2, largest))
    with pytest.raises(st.Error, match="is NaN"):
        st.merge([(There(driver, x), There(driver, x.argsort()))], 2, nan="error")
    for wrong, words in (([parts[0], there[0]], "one device"), ([there[0], parts[0]], "one device"),
                         ([there[0], there[0][:1]], "item 1 .* is not a .* pair")):
        with pytest.raises((ValueError, TypeError), match=words):
            st.merge(wrong, 2, largest)


def test_plain_pairs_of_one_element_need_largest(driver):
    parts = [st.topk(numpy.array([value], "f4"), 1) for value in (1, 50)]
    there = [tuple(There(driver, each) for each in part) for part in parts]
    with pytest.raises(ValueError, match="largest: is required"):
        st.merge(there, 1, offsets=[0, 1])
    check(driver, st.merge(there, 1, largest=False, offsets=[0, 1]), st.merge(parts, 1, largest=False, offsets=[0, 1]))
    check(driver, st.merge([st.TopK(*pair) for pair in there], 1, offsets=[0, 1]), st.merge(parts, 1, offsets=[0, 1]))


def test_merging_what_was_gathered(driver):
    x = numpy.random.default_rng(9).standard_normal((3, 80)).astype(numpy.float32)
    values, indices = (There(driver, numpy.stack(each)) for each in zip(*(st.topk(part, 4) for part in numpy.split(x, 8, 1)), strict=True))
    parts, offsets = list(zip(values, indices, strict=True)), range(0, 80, 10)
    st.reload()
    check(driver, st.merge(parts, 4, offsets=offsets), st.topk(x, 4))
    assert sum("spiraltorch.merge" in repr(each) for each in st._engine._gpu_cache().values()) == 1  # and none that stages a part
    for order in ([7, 6, 5, 4, 3, 2, 1, 0], [0, 1, 3, 2, 4, 5, 6, 7]):
        check(driver, st.merge([parts[i] for i in order], 4, offsets=[offsets[i] for i in order]), st.topk(x, 4))
    sliced = zip(*(There(driver, each.array[..., :2]) for each in (values, indices)), strict=True)
    check(driver, st.merge(sliced, 2, offsets=offsets), st.topk(x, 2))


@pytest.mark.parametrize("words, message", [({"sorted": False}, "sorted: "), ({"offsets": [2**62]}, "offsets: "), ({"nan": "omit"}, "nan")])
def test_what_only_the_cpu_merges(driver, words, message):
    with pytest.raises(ValueError, match=message):
        st.merge([(There(driver, numpy.zeros(3, "f4")), There(driver, numpy.arange(3)))], 2, **words)


def test_reload_applies_to_shapes_that_were_planned_before(driver):
    def plans():
        return [plan for key, plan in st._engine._gpu_cache().items() if isinstance(key, bytes)]

    x = There(driver, numpy.arange(600, dtype="f4").reshape(2, 300))
    st.reload()
    earlier = st.topk(x, 3).values
    first = plans()
    st.topk(x, 3)
    assert len(first) == 1 and plans() == first
    st.reload()
    assert plans() == []
    assert driver.down(st.topk(x, 3).indices).tolist() == [[299, 298, 297]] * 2 and plans() != first
    assert driver.down(st.topk(earlier, 1, largest=False).values).tolist() == [[297], [597]]


def test_rows_without_elements_have_no_quantile(driver):
    for dtype, words in (("f4", {}), ("i4", {"nan": "omit", "method": "lower"})):
        with pytest.raises(ValueError, match="x: has no elements to rank"):
            st.quantile(There(driver, numpy.zeros((3, 0), dtype)), 0.5, 1, **words)


def test_nothing_to_do(driver):
    x = There(driver, numpy.zeros((3, 4), numpy.float32))
    assert st.topk(x, 0).indices.shape == (3, 0)


@pytest.mark.parametrize("words, error, message", [
    ({"k": 51}, ValueError, "k: 51"), ({"dim": 2}, ValueError, "dim: 2"), ({"lengths": [1, 2, -1]}, ValueError, "lengths: -1"),
    ({"device": "cpu"}, ValueError, "device: "), ({"lengths": [1, 2]}, ValueError, "one for each of 3 rows"),
    ({"lengths": [1, 2, 51]}, ValueError, "lengths: 51"), ({"nan": "most"}, ValueError, "nan: ")])
def test_mistakes_name_the_argument(driver, words, error, message):
    with pytest.raises(error, match=message):
        st.topk(There(driver, numpy.zeros((3, 50), numpy.float32)), **{"k": 2, **words})


def test_nan_that_is_an_error(driver):
    x = numpy.zeros((3, 50), numpy.float32)
    check(driver, st.topk(There(driver, x), 2, nan="error"), st.topk(x, 2))
    x[2, 7] = numpy.nan
    with pytest.raises(st.Error, match="row 2, column 7"):
        st.topk(There(driver, x), 2, nan="error")


def test_explanations(driver):
    x = numpy.zeros((6, 300), numpy.float32)
    found = st.explain(There(driver, x), 5)
    assert found.device == driver.device and found.kernel.startswith(driver.device[:3])
    assert found.advice == [] and found.as_dict()["rows"] == 6
    assert "loads each one separately" in st.explain(There(driver, x), 5, dim=0).advice[0]
    assert "x is in host memory" in st.explain(x, 5, device=driver.device).advice[0]
    with pytest.raises(ValueError, match="k: 301"):
        st.explain(There(driver, x), 301)
