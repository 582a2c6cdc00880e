# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arrays on the GPU emulator, as other libraries make and describe them. tests/gpu_libraries has the real ones."""
import ctypes

import numpy
from dlpack_objects import Exporter, Plain
from project_paths import BUILD

STAND_IN = BUILD / "tests/simt/libsimt.so"
pointer_of = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)(("PyCapsule_GetPointer", ctypes.pythonapi))


class Driver:
    """The few calls of CUDA's driver that a library of arrays would make."""

    def __init__(self, backend, ordinal=0):
        self.device, self.dlpack = f"{backend}:{ordinal}", (2 if backend == "cuda" else 10, ordinal)
        self.library = ctypes.CDLL(str(STAND_IN))
        context = ctypes.c_void_p()
        self.call("cuInit", ctypes.c_uint(0))
        self.call("cuDevicePrimaryCtxRetain", ctypes.byref(context), ctypes.c_int(ordinal))
        self.call("cuCtxPushCurrent_v2", context)
        self.consumer = self.stream()

    def stream(self):
        """Return a new non-blocking stream. The emulator runs its work only when somebody waits for it."""
        stream = ctypes.c_void_p()
        self.call("cuStreamCreate", ctypes.byref(stream), ctypes.c_uint(1))
        return stream

    def call(self, name, *arguments):
        assert getattr(self.library, name)(*arguments) == 0, name

    def up(self, array):
        address = ctypes.c_uint64()
        self.call("cuMemAlloc_v2", ctypes.byref(address), ctypes.c_size_t(max(array.nbytes, 1)))
        self.call("cuMemcpyHtoDAsync_v2", address, array.ctypes.data_as(ctypes.c_void_p), ctypes.c_size_t(array.nbytes), None)
        self.call("cuStreamSynchronize", None)
        return address.value

    def down(self, array):
        """What a result holds, once its stream has come to it."""
        if self.device == "hip:0":
            assert not hasattr(array, "__cuda_array_interface__") and array.__dlpack_device__() == self.dlpack
            capsule = array.__dlpack__(stream=self.consumer.value)
            self.call("cuStreamSynchronize", self.consumer)
            tensor = Plain.from_address(pointer_of(capsule, b"dltensor")).tensor
            assert (tensor.device_type, tensor.bits) == (10, 8 * numpy.dtype(array.dtype).itemsize)
            shape = tensor.shape[:tensor.ndim]  # the stand-in's memory is the processor's own
            return numpy.frombuffer(ctypes.string_at(tensor.data, int(numpy.prod(shape)) * tensor.bits // 8), array.dtype).reshape(shape)
        interface = array.__cuda_array_interface__
        assert interface["strides"] is None
        copy = numpy.empty(interface["shape"], interface["typestr"])
        assert interface["stream"] == 1  # the default one, which CUDA calls NULL
        address = ctypes.c_uint64(interface["data"][0])
        self.call("cuMemcpyDtoHAsync_v2", copy.ctypes.data_as(ctypes.c_void_p), address, ctypes.c_size_t(copy.nbytes), None)
        self.call("cuStreamSynchronize", None)
        return copy


class There:
    """A copy of a NumPy array on the device, with the same shape and strides, described as CuPy does. On ROCm it has DLPack alone."""

    def __init__(self, driver, array, base=None, address=None):
        whole = array if array.base is None else array.base
        self.address = address or driver.up(whole) + array.ctypes.data - whole.ctypes.data
        self.driver, self.array, self.base, self.streams = driver, array, base, []
        if driver.device.startswith("cuda"):
            self.__cuda_array_interface__ = {"shape": array.shape, "typestr": array.dtype.str, "data": (self.address, False),
                                             "strides": array.strides, "version": 3, "stream": 1}
        self.exporter = Exporter(array, False, device=driver.dlpack, data=self.address)
        # A real library's deleter is never freed. This one belongs to the exporter, and results may call it as late as at exit.
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(self.exporter))

    def __dlpack_device__(self):
        return self.driver.dlpack

    def __dlpack__(self, *, stream=None):
        assert stream != (0 if self.driver.device.startswith("cuda") else 1)
        self.streams.append(stream)
        return self.exporter.__dlpack__()

    def __iter__(self):
        return (There(self.driver, each, self, self.address + i * self.array.strides[0]) for i, each in enumerate(self.array))


class OfNumba:
    """It names its stream, but has no DLPack, and so no device."""

    def __init__(self, driver, array):
        self.__cuda_array_interface__ = There(driver, array).__cuda_array_interface__ | {"stream": None}


class OfJax(There):
    """It is read-only, and still being written on a non-blocking stream, which its interface does not name. Only DLPack waits for that."""

    def __init__(self, driver, array):
        super().__init__(driver, numpy.zeros_like(array))
        if driver.device.startswith("cuda"):
            self.__cuda_array_interface__ = {"shape": array.shape, "typestr": array.dtype.str, "data": (self.address, True), "version": 2}
        self.written, producer = ctypes.c_void_p(), driver.stream()
        addresses = ctypes.c_uint64(self.address), ctypes.c_uint64(driver.up(array.copy()))
        driver.call("cuMemcpyAsync", *addresses, ctypes.c_size_t(array.nbytes), producer)
        driver.call("cuEventCreate", ctypes.byref(self.written), ctypes.c_uint(2))
        driver.call("cuEventRecord", self.written, producer)

    def __dlpack__(self, *, stream=None):
        self.driver.call("cuStreamWaitEvent", ctypes.c_void_p(stream), self.written, ctypes.c_uint(0))
        return super().__dlpack__(stream=stream)
