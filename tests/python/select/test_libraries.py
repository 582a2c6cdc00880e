# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arrays of other libraries: what goes in comes out, without a copy, and without an import that the caller did not make."""
import array
import copy
import ctypes
import importlib
import mmap
import os
import pickle
import subprocess
import sys
import types

import numpy
import pytest
from dlpack_objects import Exporter, Versioned
from order_reference import DTYPES, random_view, same_bits, window
from peak_memory import needs_memory_use, peak_growth

import spiraltorch as st


def test_no_library_is_imported():
    code = ("import sys; before = set(sys.modules); import array, spiraltorch as st\n"
            "assert st.topk(array.array('f', [1, 3, 2]), 2).indices.tolist() == [1, 2]\n"
            "found = {name.split('.')[0] for name in set(sys.modules) - before}\n"
            "print(sorted(found - set(sys.stdlib_module_names)))\n")
    done = subprocess.run([sys.executable, "-S", "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    assert done.stdout.strip() == "['spiraltorch']", done.stderr


def test_the_import_loads_few_modules():
    code = "import sys, spiraltorch; print(*sorted(name.partition('.')[2] for name in sys.modules if name.startswith('spiraltorch.')))"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900)
    assert done.stdout.split() == ["_core", "_core.dynamo", "_core.import_hooks", "_core.thread_limits", "_engine", "_moved", "_results",
                                   "_results.grouped", "kdsl", "planning", "statistics", "tuning"], done.stderr


# ---- buffers ------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("code", "bBhHiIlLqQfd")
def test_array_array(code):
    found = st.topk(array.array(code, [3, 1, 4, 1, 5]), 3)
    assert found.indices.tolist() == [4, 2, 0] and list(found.values) == [5, 4, 3]
    assert memoryview(found.values).format in "bBhHiIqQfd" and memoryview(found.indices).format == "q"
    assert numpy.asarray(found.values).dtype.itemsize == array.array(code).itemsize


def test_other_buffers():
    assert st.topk(b"spiraltorch", 3).values.tolist() == sorted(b"spiraltorch", reverse=True)[:3]
    assert st.topk(memoryview(bytearray(b"abcd"))[::-2], 1).indices.tolist() == [0]
    assert st.topk((ctypes.c_double * 3)(1, 3, 2), 1).values.tolist() == [3.0]
    assert st.topk(memoryview(bytes(12)).cast("B", (3, 4)), 1, 0).values.shape == (1, 4)
    with mmap.mmap(-1, 4096) as pages:
        pages[7] = 9
        assert st.topk(pages, 1).indices.tolist() == [7]
        with pytest.raises(TypeError, match="format"):
            st.topk(memoryview(bytes(8)).cast("c"), 1)
    view = memoryview(array.array("d", [1, 2]))
    view.release()
    with pytest.raises(ValueError, match="released"):
        st.topk(view, 1)


def test_a_buffer_is_let_go():
    numbers = bytearray(8)
    st.topk(numbers, 2)
    numbers.append(1)  # a buffer that is still shown could not grow
    with pytest.raises(ValueError):
        st.topk(numbers, 99)
    numbers.append(1)


def test_out_of_buffers():
    values, indices = array.array("d", [0, 0]), array.array("q", [0, 0])
    found = st.topk(array.array("d", [3, 9, 4]), 2, out=(values, indices))
    assert found.values is values and values.tolist() == [9, 4] and indices.tolist() == [1, 2]
    with pytest.raises(ValueError, match=r"out\[0\]: is read-only"):
        st.topk(array.array("d", [3, 9, 4]), 2, out=(bytes(16), indices))


def test_our_own_arrays():
    own = st.topk(numpy.arange(6, dtype="float16").reshape(2, 3).data, 2).values
    assert repr(own) == "spiraltorch.Array(shape=(2, 2), dtype='float16')" and len(own) == 2 and own[1] == [5, 4]
    assert numpy.asarray(own).tolist() == own.tolist() == [[2, 1], [5, 4]]
    assert st.topk(own, 1).values.tolist() == [[2], [5]]
    with pytest.raises(IndexError):
        own[2]
    with pytest.raises(TypeError):
        st.Array()
    with pytest.raises(BufferError):
        own.__dlpack__(stream=1)
    with pytest.raises(BufferError):
        own.__dlpack__(dl_device=(2, 0))
    for words, error in (({"dl_device": [1, 0]}, TypeError), ({"dl_device": 1}, TypeError), ({"copy": numpy.zeros(2)}, ValueError)):
        with pytest.raises(error):
            own.__dlpack__(**words)


@pytest.mark.parametrize("dtype", DTYPES)
def test_our_own_arrays_can_be_pickled_and_copied(dtype):
    for shape in ((2, 3), (0, 3), (4,)):
        x = numpy.arange(numpy.prod(shape)).astype(dtype).reshape(shape)
        own = st.topk(Exporter(x, True), shape[-1]).values
        for other in (*(pickle.loads(pickle.dumps(own, protocol)) for protocol in range(2, 6)), copy.copy(own), copy.deepcopy(own)):
            assert type(other) is st.Array and other is not own and (other.shape, other.dtype) == (own.shape, own.dtype)
            assert other.tolist() == own.tolist()
    assert pickle.loads(pickle.dumps(st.topk(b"abc", 2))).indices.tolist() == [2, 1]


def test_pickles_that_lie():
    remake, (dtype, shape, data) = st.topk(array.array("f", [3, 9, 4]), 2).values.__reduce__()
    assert remake(dtype, shape, data).tolist() == [9, 4]
    for words, error, match in (((dtype, (3,), data), ValueError, "data: 8 bytes"), ((dtype, (2**62, 2**62), data), ValueError, "shape"),
                                ((dtype, (-2, -1), data), ValueError, "shape"), ((dtype, (1,) * 9, data), ValueError, "9 axes"),
                                (("f32?", shape, data), ValueError, "dtype"), ((dtype, [2], data), TypeError, "tuple"),
                                ((dtype, ("2",), data), TypeError, "shape")):
        with pytest.raises(error, match=match):
            remake(*words)


def test_a_copy_by_dlpack_says_so():
    own = st.topk(array.array("f", [3, 9, 4]), 2).values
    get = ctypes.pythonapi.PyCapsule_GetPointer
    get.restype, get.argtypes = ctypes.c_void_p, [ctypes.py_object, ctypes.c_char_p]
    for words, flags in (({}, 0), ({"copy": False}, 0), ({"copy": True}, 2)):  # DLPACK_FLAG_BITMASK_IS_COPIED
        capsule = own.__dlpack__(max_version=(1, 0), **words)
        struct = Versioned.from_address(get(capsule, b"dltensor_versioned"))
        assert struct.flags == flags and (struct.tensor.data == numpy.asarray(own).ctypes.data) == (flags == 0)


def test_our_own_arrays_are_in_c_order():
    flags = {"SIMPLE": 0, "C": 0x20 | 0x18, "F": 0x40 | 0x18, "ANY": 0x80 | 0x18}  # PyBUF_*_CONTIGUOUS
    take, release = ctypes.pythonapi.PyObject_GetBuffer, ctypes.pythonapi.PyBuffer_Release
    for shape, granted in (((2, 3), {"SIMPLE", "C", "ANY"}), ((1, 3), set(flags)), ((3, 1), set(flags)), ((0, 3), set(flags))):
        own = st.topk(numpy.zeros(shape).data, shape[1]).values
        found = set()
        for name, flag in flags.items():
            view = ctypes.create_string_buffer(256)  # a Py_buffer, with room to spare
            try:
                take(ctypes.py_object(own), view, flag)
            except BufferError:
                continue
            release(view)
            found.add(name)
        assert found == granted, shape


# ---- NumPy --------------------------------------------------------------------------------------------------------------


def test_numpy_gives_numpy():
    for x in (numpy.arange(6.0), numpy.arange(4.0).view(numpy.recarray)):
        found = st.topk(x, 2)
        assert type(found.values) is numpy.ndarray and found.values.flags.owndata and found.values.flags.writeable
        assert found.indices.dtype == numpy.int64


@needs_memory_use
def test_nothing_is_copied_on_the_way_in():
    """A process that ranks an array in place never holds it twice."""
    setup = ("import numpy, spiraltorch as st\n"
             "x = numpy.ones(100_000_000, dtype='uint8'); x[7] = 2\n"
             "class Theirs:\n"
             "    def __dlpack__(self, **words): return x.__dlpack__()\n"
             "    def __dlpack_device__(self): return (1, 0)")
    assert peak_growth(setup, "for view in (x, x.data, Theirs()): assert numpy.asarray(st.topk(view, 1).indices)[0] == 7") < 40e6


def test_nothing_is_copied_on_the_way_out(torch):
    own = st.topk(array.array("f", [3, 9, 4]), 2).values
    address = numpy.asarray(own).ctypes.data
    assert torch.from_dlpack(own).data_ptr() == numpy.from_dlpack(own).ctypes.data == address
    memory = numpy.zeros(2, "float32")
    found = st.topk(numpy.float32([3, 9, 4]), 2, out=(memory, numpy.zeros(2, "int64")))
    assert found.values.ctypes.data == memory.ctypes.data and memory.tolist() == [9, 4]


def test_strides_that_overlap():
    assert st.topk(numpy.lib.stride_tricks.as_strided(numpy.arange(8.0), (4, 5), (8, 8)), 1).values.tolist() == [[4], [5], [6], [7]]


@pytest.mark.parametrize("dtype", [dtype for dtype in DTYPES if numpy.dtype(dtype).itemsize > 1])
def test_elements_that_are_not_aligned_are_copied(dtype):
    """As in records, and in files after a head of odd length."""
    random = numpy.random.default_rng(6)
    elements = random.integers(0, 99, size=(7, 6)).astype(dtype)
    record = numpy.zeros((7, 6), dtype=[("a", "i1"), ("b", dtype)])
    record["b"] = elements
    behind = numpy.frombuffer(b"?" + elements.tobytes(), dtype=dtype, offset=1).reshape(7, 6)
    for x in (record["b"], record["b"][::-2, 1::2].T, behind, behind[:, ::-1]):
        for given in (x, x.data):
            found, expected = st.topk(given, 2, 0), st.topk(numpy.ascontiguousarray(x), 2, 0)
            assert same_bits(numpy.asarray(found.values), expected.values) and same_bits(numpy.asarray(found.indices), expected.indices)
        assert type(st.topk(x, 2, 0).values) is numpy.ndarray
        assert st.median(x) == st.median(x.copy()) and st.stream_topk([x[0], x[1]], 2).values[0] == x[:2].max()
    place = numpy.zeros(7, dtype=[("a", "i1"), ("b", dtype)])["b"]
    with pytest.raises(ValueError, match=r"out\[0\]: is not aligned.*cannot be written to"):
        st.topk(elements, 1, out=(place[:, None], numpy.zeros((7, 1), "int64")))


# ---- what NumPy can view ------------------------------------------------------------------------------------------------


class ByMethod:
    """As a Series of pandas or polars, or a DataArray of xarray."""

    def __init__(self, elements):
        self.elements = elements

    def __array__(self, dtype=None, copy=None):
        return numpy.asarray(self.elements, dtype)


class ByInterface:
    def __init__(self, elements):
        self.elements = elements

    @property
    def __array_interface__(self):
        return self.elements.__array_interface__


@pytest.mark.parametrize("kind", [ByMethod, ByInterface])
def test_what_numpy_can_view(kind):
    x = numpy.array([[3.0, 1, 4], [1, 5, 9]])
    found = st.topk(kind(x), 2)
    assert type(found.values) is numpy.ndarray and found.values.tolist() == [[4, 3], [9, 5]] and found.indices.tolist() == [[2, 0], [2, 1]]
    assert st.median(kind(x), axis=1).tolist() == [3, 5] and st.band_compact(kind(x), 4, 9).counts.tolist() == [1, 2]
    assert st.stream_topk([kind(x[0]), kind(x[1])], 2).values.tolist() == [9, 5]
    assert st.topk(x, 2, lengths=kind(numpy.array([1, 2]))).indices.tolist() == [[0, -1], [1, 0]]
    assert st.quantile(x, 0.5, nan="omit") == st.quantile(kind(x), 0.5)
    with pytest.raises(TypeError, match="x: elements of object"):
        st.topk(ByMethod(numpy.array([None, 1])), 1)
    with pytest.raises(TypeError, match=r"out\[0\]: expected an array"):  # asarray may copy, and what is written be lost
        st.topk(x, 1, out=(kind(numpy.zeros((2, 1))), numpy.zeros((2, 1), "int64")))


@pytest.mark.parametrize("library, make", [("pandas", "Series"), ("polars", "Series"), ("xarray", "DataArray")])
def test_tables(library, make):
    module = pytest.importorskip(library, reason=f"{library} is not installed")
    found = st.topk(getattr(module, make)([3.0, 1.0, 4.0]), 2)
    assert type(found.values) is numpy.ndarray and found.values.tolist() == [4, 3] and found.indices.tolist() == [2, 0]


class Column(ByMethod):
    """Integers with gaps, which libraries of tables give NumPy as floats."""

    def __init__(self, elements, dtype):
        super().__init__(elements)
        self.dtype = dtype


LARGE = 1_700_000_000_000_000_000


@pytest.mark.parametrize("dtype, view, most", [("Int64", "f8", 2**53), ("UInt64", "f8", 2**53), ("int64[pyarrow]", "f8", 2**53),
                                               ("Int32", "f4", 2**24)])
def test_integers_that_were_rounded_are_refused(dtype, view, most):
    small = st.topk(Column(numpy.array([1, numpy.nan, most - 1], view), dtype), 1, nan="least")
    assert small.values.tolist() == [most - 1] and small.indices.tolist() == [2]
    for large in (most, -most):
        with pytest.raises(ValueError, match=r"x: its .*nt.* became float.*missing values.*drop or fill the missing values"):
            st.topk(Column(numpy.array([1, numpy.nan, large], view), dtype), 1)
    with pytest.raises(ValueError, match="lengths: its"):
        st.topk(numpy.zeros(1), 1, lengths=Column(numpy.array([most], view), dtype))
    assert st.topk(Column(numpy.array([1, numpy.nan, most], view), "Float64"), 1, nan="least").values.tolist() == [most]


def test_integers_with_gaps_of_pandas():
    pandas = pytest.importorskip("pandas", reason="pandas is not installed")
    for dtype in ("Int64", "UInt64"):
        assert st.topk(pandas.Series([LARGE + 1, LARGE + 2], dtype=dtype), 1, nan="greatest").indices.tolist() == [1]
    assert st.topk(pandas.Series([4, None, 7], dtype="Int64"), 1, nan="least").indices.tolist() == [2]
    assert st.topk(pandas.DataFrame({"a": [4, None], "b": [7.5, 2]}, dtype="Float64"), 1, 0, nan="least").indices.tolist() == [[0, 0]]
    assert st.topk(pandas.Series([LARGE + 1, LARGE + 2, None], dtype="Int64"), 2, nan="greatest").values.tolist() == [None, LARGE + 2]
    with pytest.raises(ValueError, match="x: its Int64 became float64"):
        st.band_compact(pandas.Series([LARGE + 1, LARGE + 2, None], dtype="Int64"), 0, 1)
    with pytest.raises(ValueError, match="x: its int64 became float64.*columns of one dtype"):
        st.topk(pandas.DataFrame({"a": [LARGE + 1, LARGE + 2], "b": [0.5, 1]}), 1, 0, nan="greatest")
    assert st.topk(pandas.DataFrame({"a": [3, 4], "b": [1e300, 1]}), 1, 0, nan="greatest").indices.tolist() == [[1, 0]]


def test_integers_with_gaps_of_polars_and_pyarrow():
    polars = pytest.importorskip("polars", reason="polars is not installed")
    pyarrow = pytest.importorskip("pyarrow", reason="pyarrow is not installed")
    for make in (polars.Series, pyarrow.array, lambda numbers: pyarrow.chunked_array([numbers])):
        assert st.topk(make([LARGE + 1, LARGE + 2]), 1, nan="greatest").indices.tolist() == [1]
        assert st.topk(make([4, None, 7]), 1, nan="least").indices.tolist() == [2]
        assert st.topk(make([LARGE + 1, LARGE + 2, None]), 2, nan="greatest").values.tolist() == [None, LARGE + 2]
        with pytest.raises(ValueError, match="x: its [Ii]nt64 became float64"):
            st.band_compact(make([LARGE + 1, LARGE + 2, None]), 0, 1)


def test_what_has_no_capsule_today_may_have_a_view():
    """As arrays of pyarrow with gaps."""

    class TheirTypeError(TypeError):
        pass

    class Gaps(ByMethod):
        asked = 0

        def __dlpack_device__(self):
            return 1, 0

        def __dlpack__(self, **words):
            self.asked += 1
            raise TheirTypeError("Can only use DLPack on arrays with no nulls.")

    gaps = Gaps(numpy.array([4, numpy.nan, 7]))
    assert st.topk(gaps, 1, nan="least").indices.tolist() == [2]
    assert gaps.asked == 1  # pyarrow warns of a second time, without max_version


def test_what_stumbles_while_numpy_views_it():
    class Stumbling:
        def __array__(self, dtype=None, copy=None):
            raise ArithmeticError("stumbled")

    with pytest.raises(ArithmeticError):
        st.topk(Stumbling(), 1)


# ---- DLPack -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("versioned", [False, True])
@pytest.mark.parametrize("dtype", DTYPES)
def test_dlpack(dtype, versioned):
    random = numpy.random.default_rng(1)
    for _ in range(20):
        x = random_view(random, dtype, int(random.integers(1, 4)))
        axis = int(random.integers(x.ndim))
        exporter = Exporter(x, versioned)
        found = st.topk(exporter, 1 if x.shape[axis] else 0, axis)
        values, indices = window(x, 0, found.indices.shape[axis], axis, True)
        assert same_bits(numpy.asarray(found.values), values) and same_bits(numpy.asarray(found.indices), indices)
        assert exporter.given == exporter.freed == 1


def test_bfloat16():
    x = numpy.array([1.5, -2, 300, 0.25], dtype="float32")
    exporter = Exporter((x.view("uint32") >> 16).astype("uint16"), True, code=4)
    found = st.topk(exporter, 3)
    assert found.values.dtype == "bfloat16" and found.values.tolist() == [300, 1.5, 0.25]
    with pytest.raises(BufferError):
        memoryview(found.values)


def test_a_library_with_a_namespace_gets_its_own_arrays_back():
    class Library:
        @staticmethod
        def from_dlpack(array):
            return "taken", numpy.asarray(array).tolist()

    class Theirs(Exporter):
        def __array_namespace__(self):
            return Library

    found = st.topk(Theirs(numpy.arange(4.0), True), 2)
    assert found.values == ("taken", [3, 2]) and found.indices == ("taken", [3, 2])


def test_read_only_is_respected():
    values, indices = Exporter(numpy.zeros(2), True, flags=1), numpy.zeros(2, "int64")
    with pytest.raises(ValueError, match=r"out\[0\]: is read-only"):
        st.topk(numpy.arange(4.0), 2, out=(values, indices))
    assert values.freed == 1
    assert st.topk(Exporter(numpy.arange(4.0), True, flags=1), 1).values.tolist() == [3]


def test_our_memory_is_taken_without_a_copy():
    own = st.topk(array.array("d", [3, 9, 4]), 2).values
    numpy_view = numpy.from_dlpack(own)
    numpy.asarray(own)[0] = 7
    assert numpy_view.tolist() == [7, 4]
    del own
    assert numpy_view.tolist() == [7, 4]
    for version in (None, (0, 8), (1, 0)):
        st.topk(array.array("d", [3, 9, 4]), 2).values.__dlpack__(max_version=version)  # nobody takes it
    copied = st.topk(Capsuled(st.topk(array.array("d", [3, 9, 4]), 2).values, copy=True), 1)
    assert copied.values.tolist() == [9]


def test_a_taker_may_be_done_after_the_interpreter():
    """As a library that frees what it holds from an exit handler of its own, in C."""
    code = ("import array, ctypes, spiraltorch as st\n"
            "api = ctypes.pythonapi\n"
            "api.PyCapsule_GetPointer.restype = ctypes.c_void_p\n"
            "capsule = st.topk(array.array('d', [3, 9, 4]), 2).values.__dlpack__()\n"
            "tensor = api.PyCapsule_GetPointer(ctypes.py_object(capsule), b'dltensor')\n"
            "name = ctypes.create_string_buffer(b'used_dltensor')\n"
            "api.PyCapsule_SetName(ctypes.py_object(capsule), name)\n"
            "deleter = ctypes.c_void_p.from_address(tensor + 56)\n"
            "ctypes.CDLL(None).__cxa_atexit(deleter, ctypes.c_void_p(tensor), None)\n")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    assert done.returncode == 0, done.stderr


class Capsuled:
    def __init__(self, array, **words):
        self.array, self.words = array, words

    def __dlpack__(self, **words):
        return self.array.__dlpack__(**words, **self.words)

    def __dlpack_device__(self):
        return self.array.__dlpack_device__()


# ---- devices that are not the host's ------------------------------------------------------------------------------------


@pytest.mark.parametrize("device, name", [((2, 1), "cuda:1"), ((8, 0), "mps:0"), ((10, 3), "hip:3"), ((15, 0), "wgpu:0"), ((99, 0), "device:0")])
def test_memory_of_a_device_is_refused_before_anything_is_asked_of_it(device, name):
    exporter = Exporter(numpy.zeros(3), True, device=device)
    with pytest.raises(st.Error, match=f"x: is on {name}.*device=.*copy on the host") as caught:
        st.topk(exporter, 1)
    assert caught.value.status == "ST_E_DEVICE" and exporter.given == (name == "mps:0")  # Metal's is asked whether the host shares it


def test_memory_that_a_driver_pinned_is_the_hosts():
    assert st.topk(Exporter(numpy.arange(3.0), True, device=(3, 0)), 1).values.tolist() == [2]


class Cuda:
    __cuda_array_interface__ = {"shape": (3, 4), "typestr": "<f4", "data": (0x7000, False), "version": 3}


def test_the_cuda_array_interface_is_refused():
    with pytest.raises(st.Error, match="x: is on a CUDA device.*copy_to_host") as caught:
        st.topk(Cuda(), 1)
    assert caught.value.status == "ST_E_DEVICE"


# ---- torch --------------------------------------------------------------------------------------------------------------


@pytest.fixture
def torch():
    return pytest.importorskip("torch", reason="torch is not installed")


def test_torch_gives_torch(torch):
    x = torch.randn(5, 6, 7)
    for view, axis in ((x, -1), (x.transpose(0, 2), 1), (x[:, ::2], 0), (x[1], 0)):
        found, expected = st.topk(view, 2, axis), torch.topk(view, 2, axis)
        assert type(found.values) is torch.Tensor and found.indices.dtype == torch.int64
        assert torch.equal(found.values, expected.values) and torch.equal(found.indices, expected.indices)
    half = x.to(torch.bfloat16)
    assert st.topk(half, 3).values.dtype == torch.bfloat16
    assert torch.equal(st.topk(half, 3).values, torch.topk(half, 3).values)
    assert torch.equal(st.quantile(x.double(), 0.3, 1), torch.quantile(x.double(), 0.3, 1))
    assert torch.equal(st.median(x, 1), torch.median(x, 1).values) and st.median(x).shape == ()


def test_torch_owns_what_it_is_given(torch):
    """Memory of ours, which torch gives back when the last view of it goes; on any thread, and without axes or elements."""
    view = st.topk(torch.arange(6.0), 3).values[1:]
    st.topk(torch.arange(6.0), 3)
    assert view.tolist() == [4, 3] and view.storage_offset() == 1
    assert view.data_ptr() % 64 == 4 and view.add_(1).tolist() == [5, 4]
    assert st.median(torch.tensor([3.0, 1, 2])).tolist() == 2 and st.topk(torch.zeros(3, 0), 0).values.shape == (3, 0)
    for dtype in (torch.float16, torch.bfloat16, torch.uint8, torch.int64, *(getattr(torch, name) for name in ("uint16", "uint64") if hasattr(torch, name))):
        assert st.topk(torch.tensor([3, 1, 2]).to(dtype), 2).values.dtype == dtype


def test_torch_subclasses_stay_what_they_are(torch):
    class Theirs(torch.Tensor):
        pass

    x = torch.arange(4.0).as_subclass(Theirs)
    found = st.topk(x, 2)
    assert type(found.values) is type(found.indices) is Theirs and found.values.tolist() == [3, 2]


def test_torch_out(torch):
    x = torch.randn(4, 6)
    values, indices = torch.zeros(2, 4).t(), torch.zeros(4, 2, dtype=torch.int64)
    address = values.data_ptr()
    found = st.topk(x, 2, out=(values, indices))
    assert found.values is values and values.data_ptr() == address and torch.equal(values, torch.topk(x, 2).values)


def test_torch_is_told_of_what_out_writes(torch):
    """A gradient that needs what was there before is refused, not wrong."""
    for place, dtype in ((0, torch.float64), (1, torch.int64)):
        x = torch.arange(4.0, dtype=torch.float64, requires_grad=True)
        saved = torch.ones(4, dtype=dtype)
        product = (x * saved).sum()
        out = [torch.zeros(4, dtype=torch.float64), torch.zeros(4, dtype=torch.int64)]
        out[place] = saved
        st.topk(torch.randn(9, dtype=torch.float64), 4, out=out)
        with pytest.raises(RuntimeError, match="modified by an inplace operation"):
            product.backward()


def test_a_torch_that_is_half_imported(torch):
    """Its tensors are known once the whole of it is there."""
    code = ("import sys, types, torch, array, spiraltorch as st\n"
            "half = types.ModuleType('torch')\n"
            "half.Tensor, half.is_grad_enabled = torch.Tensor, torch.is_grad_enabled\n"
            "sys.modules['torch'] = half\n"
            "st.topk(array.array('f', [1, 2]), 1)\n"
            "sys.modules['torch'] = torch\n"
            "print(type(st.topk(torch.ones(3), 1).values) is torch.Tensor)\n")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    assert done.stdout.strip() == "True", done.stderr


def test_torch_gradients_are_not_lost_silently(torch):
    x = torch.randn(4, requires_grad=True)
    with pytest.raises(ValueError, match=r"x: requires a gradient.*spiraltorch\.torch\.topk.*detach"):
        st.topk(x, 1)
    with torch.no_grad():
        assert st.topk(x, 1).values.requires_grad is False
    assert st.topk(x.detach(), 1).values.shape == (1,)


def test_torch_tangents_are_not_lost_silently(torch):
    with torch.autograd.forward_ad.dual_level():
        x = torch.autograd.forward_ad.make_dual(torch.randn(4), torch.ones(4))
        with pytest.raises(ValueError, match=r"x: has a tangent.*detach"):
            st.topk(x, 1)
        assert st.topk(x.detach(), 1).values.shape == (1,)
        assert st.topk(torch.randn(4), 1).values.shape == (1,)


def test_torch_views_that_negate(torch):
    x = torch.tensor([1 + 2j, 3 - 4j]).conj().imag
    assert x.is_neg()
    with pytest.raises(ValueError, match=r"resolve_neg\(\)"):
        st.topk(x, 1)
    assert st.topk(x.resolve_neg(), 1).values.tolist() == [4]


def test_torch_layouts_are_named_with_the_way_out(torch):
    x = torch.tensor([[3.0, 1, 2], [0, 0, 4]])
    calls = {"x": [lambda x: st.topk(x, 1), st.median, lambda x: st.band_compact(x, 0, 1), lambda x: st.torch.topk(x, 1),
                   lambda x: st.torch.midk(x, 1)],
             "lengths": [lambda given: st.topk(x, 1, lengths=given)], r"out\[0\]": [lambda given: st.topk(x, 1, out=(given, given))]}
    others = x.to_sparse(), x.to_sparse_csr(), x.to_mkldnn(), x.clone().requires_grad_().to_sparse()
    for name, call, given in ((name, call, given) for name in calls for call in calls[name] for given in others):
        with pytest.raises(ValueError, match=rf"^{name}: has the layout torch\..*; give {name}\.to_dense\(\)"):
            call(given)
    assert st.topk(x.to_sparse().to_dense(), 1).indices.tolist() == [[0], [2]]
    nested = torch.nested.nested_tensor([x[0], x[1, :2]])
    for call in calls["x"]:
        with pytest.raises(ValueError, match=r"^x: is a nested tensor; give torch\.nested\.to_padded_tensor\(x, 0\)"):
            call(nested)
    assert st.topk(torch.nested.to_padded_tensor(nested, 0), 3, lengths=[3, 2]).indices.tolist() == [[0, 2, 1], [0, 1, -1]]


def test_torch_subclasses_and_others(torch):
    assert type(st.topk(torch.nn.Parameter(torch.randn(4), requires_grad=False), 1).values) is torch.Tensor
    with pytest.raises(Exception, match=".+"):
        st.topk(torch.randn(3, 3).to_sparse(), 1)
    with pytest.raises(TypeError, match="x: elements of"):
        st.topk(torch.zeros(3, dtype=torch.complex64), 1)


@pytest.mark.parametrize(("library", "maker"), [("pandas", "DataFrame"), ("polars", "DataFrame"), ("pyarrow", "table")])
def test_errors_about_a_table_say_what_to_do_with_its_columns(library, maker):
    make = getattr(pytest.importorskip(library), maker)
    with pytest.raises(TypeError, match="The first column without numbers is 'name'"):
        st.median(make({"x": [1.0, 2.0], "name": ["a", "b"]}), dim=0)
    if library != "pandas":  # which makes floats of them itself
        with pytest.raises(ValueError, match="or pass one column at a time"):
            st.median(make({"a": [2**60 + 1, None, 2**60 + 3], "b": [1, 2, 3]}), dim=0, nan="omit")


@pytest.mark.parametrize("buffer_type", [object, bytearray, bytes])
def test_a_capsule_without_a_version_is_writable_unless_the_buffer_is_not(buffer_type):
    exporter = Exporter(numpy.zeros(2), False)

    class Theirs(buffer_type):
        __dlpack__, __dlpack_device__ = exporter.__dlpack__, exporter.__dlpack_device__

    if buffer_type is bytes:  # as JAX's arrays are
        with pytest.raises(ValueError, match=r"out\[0\]: is read-only; omit out="):
            st.topk(numpy.arange(4.0), 2, out=(Theirs(), numpy.zeros(2, "int64")))
        assert exporter.array.tolist() == [0, 0] and exporter.freed == 1
        assert st.topk(Theirs(), 1).values.tolist() == [0]
    else:
        st.topk(numpy.arange(4.0), 2, out=(Theirs(), numpy.zeros(2, "int64")))
        assert exporter.array.tolist() == [3, 2]
