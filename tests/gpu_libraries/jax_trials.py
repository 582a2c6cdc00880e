# SPDX-License-Identifier: AGPL-3.0-or-later
"""JAX's CUDA plugin; see conftest.py. It computes on non-blocking streams, which only DLPack orders with ours."""

import contextlib
import ctypes
import itertools

import jax
import jax.numpy as jnp
import numpy
import pytest
from jax._src import hardware_utils

import spiraltorch as st

hardware_utils.has_visible_nvidia_gpu = lambda: True  # it looks in /dev
DRIVER = ctypes.CDLL("libcuda.so.1")
OFFSETS = itertools.count()  # no two arrays are alike, so that stale memory cannot pass


def new_values(dtype="float32"):
    return (numpy.random.default_rng(0).permutation(200) + next(OFFSETS)).astype(dtype)


@contextlib.contextmanager
def busy_gpu():
    """Inside, JAX's work runs only if one of our streams waits for it."""
    is_busy = ctypes.c_int.in_dll(DRIVER, "is_busy")
    is_busy.value = 1
    try:
        yield
    finally:
        is_busy.value = 0


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
@pytest.mark.parametrize("call", [lambda x: st.topk(x, 3).values, lambda x: st.quantile(x, 0.5, method="lower")], ids=["topk", "quantile"])
def test_a_call_waits_for_its_input(call, dtype):
    call(jax.device_put(new_values(dtype)).block_until_ready())  # the first call compiles
    for _ in range(3):
        host = new_values(dtype)
        with busy_gpu():
            x = jax.device_put(host)
            assert not x.is_ready() and x.device.platform == "gpu"
            found = call(x)
        assert isinstance(found, st.on_cuda.CudaArray)
        assert jnp.asarray(found).tolist() == call(host.astype("float32")).tolist()


def test_jax_keeps_the_memory_of_a_result():
    first, later = new_values(), jax.device_put(new_values() + 1000)
    kept = [jnp.asarray(each) for each in st.topk(jax.device_put(first), 3)]
    for _ in range(3):
        jnp.asarray(st.topk(later, 3).values).block_until_ready()
    assert [each.tolist() for each in kept] == [each.tolist() for each in st.topk(first, 3)]


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
def test_nine_axes(dtype):
    host = new_values(dtype).reshape(1, 2, 1, 1, 1, 1, 1, 1, 100)
    found = numpy.asarray(jnp.asarray(st.topk(jax.device_put(host), 3).values))
    assert found.tolist() == numpy.sort(host.astype("float32"))[..., :-4:-1].tolist()


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
def test_its_arrays_are_read_only(dtype):
    with pytest.raises(ValueError, match=r"out\[0\]: is read-only"):
        st.topk(jax.device_put(new_values(dtype)), 3, out=(jax.device_put(numpy.zeros(3, dtype)), None))
