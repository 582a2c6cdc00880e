# SPDX-License-Identifier: AGPL-3.0-or-later
"""CuPy's arrays; see conftest.py. Its results are its own arrays, on its current stream."""

import ctypes
import importlib

import ml_dtypes
import numpy
import pytest
from cuda.bindings import cyruntime

import spiraltorch as st

# CuPy calls the runtime through this table, which has a copy of NVIDIA's linked in.
SHIM = ctypes.CDLL("libcudart.so.13")
for name, capsule in cyruntime.__pyx_capi__.items():
    if hasattr(SHIM, name):
        ctypes.pythonapi.PyCapsule_SetPointer(ctypes.py_object(capsule), getattr(SHIM, name))
cupy = importlib.import_module("cupy")
HOST = numpy.random.default_rng(0).permutation(200).astype("float32")


@pytest.mark.parametrize("dtype", [numpy.float32, ml_dtypes.bfloat16])
@pytest.mark.parametrize("stream", ["null", "ptds", "own"])
def test_streams(stream, dtype):
    with cupy.cuda.Stream(non_blocking=True) if stream == "own" else getattr(cupy.cuda.Stream, stream):
        values = st.topk(cupy.asarray(HOST.astype(dtype)), 3).values
        assert values.dtype == dtype and values.get().tolist() == [199, 198, 197]


@pytest.mark.parametrize("dtype", [numpy.float32, ml_dtypes.bfloat16])
@pytest.mark.parametrize("current", [0, 1])
def test_the_second_gpu(current, dtype):
    with cupy.cuda.Device(1):
        x = cupy.asarray(HOST.astype(dtype))
    with cupy.cuda.Device(current):
        values = st.topk(x, 3).values
    assert values.device.id == 1 and values.get().tolist() == [199, 198, 197]


def test_views_lengths_and_quantiles():
    x, rows = cupy.asarray(HOST), HOST.reshape(2, 100)
    assert st.topk(x[::-1], 3).indices.get().tolist() == st.topk(HOST[::-1], 3).indices.tolist()
    for lengths in [2, 100], cupy.asarray(numpy.array([2, 100])):
        assert st.topk(x.reshape(2, 100), 3, lengths=lengths).values.get().tolist() == st.topk(rows, 3, lengths=[2, 100]).values.tolist()
    assert st.quantile(x, [0.5, 0.9]).get().tolist() == st.quantile(HOST, [0.5, 0.9]).tolist()


@pytest.mark.parametrize("dtype", [numpy.float32, ml_dtypes.bfloat16])
def test_a_graph(dtype):
    with cupy.cuda.Stream(non_blocking=True) as stream:
        x = cupy.asarray(HOST.astype(dtype))
        stream.begin_capture()
        values = st.topk(x, 3).values
        graph = stream.end_capture()
        x.set((-HOST).astype(dtype))
        graph.launch(stream)
        assert values.get().tolist() == [0, -1, -2]
