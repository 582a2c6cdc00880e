# SPDX-License-Identifier: AGPL-3.0-or-later
"""Numba's CUDA arrays; see conftest.py. They name their stream, but not their device."""

import gc

import numpy
import pytest
from numba import cuda

import spiraltorch as st

HOST = numpy.random.default_rng(0).permutation(200).astype("float32")


def read(result):
    array = cuda.as_cuda_array(result)
    copy = array.copy_to_host()  # on the result's stream
    array.stream.synchronize()
    return copy.tolist()


@pytest.mark.parametrize("make_stream", [int, cuda.stream, cuda.per_thread_default_stream])
def test_the_array_and_its_stream_may_be_dropped(make_stream):
    values = st.topk(cuda.to_device(HOST, stream=make_stream()), 3).values
    gc.collect()
    assert read(values) == [199, 198, 197]


def test_layouts_and_outputs():
    columns = numpy.asfortranarray(HOST.reshape(100, 2))
    assert read(st.topk(cuda.to_device(columns), 1, 0).values) == [columns.max(0).tolist()]
    assert read(st.median(cuda.to_device(HOST), 0, True)) == st.median(HOST, 0, True).tolist()
    assert st.topk(cuda.device_array((0, 5), "float32"), 3).values.shape == (0, 3)
    values = cuda.device_array(3, "float32")
    st.topk(cuda.to_device(HOST), 3, out=(values, None))
    assert values.copy_to_host().tolist() == [199, 198, 197]


@pytest.mark.parametrize("device", ["auto", "cuda:1"])
def test_the_second_gpu(device):
    on_first = cuda.device_array(3, "float32")
    with cuda.gpus[1]:
        x = cuda.to_device(HOST)
        values = st.topk(x, 3, device=device).values
        assert values.device == "cuda:1" and read(values) == [199, 198, 197]
        with pytest.raises(ValueError, match=r"out\[0\]: is not on the device of x, cuda:1"):
            st.topk(x, 3, out=(on_first, None))
