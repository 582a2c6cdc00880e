# SPDX-License-Identifier: AGPL-3.0-or-later
"""A few elements that are spread over many gigabytes, of which the emulator touches only their pages, give the CPU's results."""

import ctypes

import numpy as np
import pytest
from cuda_without_gpu import DRIVERS

import spiraltorch as st

CALLS = {
    "topk": lambda x: st.topk(x, 2, 0),
    "quantile": lambda x: [st.quantile(x, [0.3, 0.5], 0, nan="omit")],
    "band_compact": lambda x: st.band_compact(x, 30, 90, 0),
}


class CudaArray:
    """PyTorch has no negative strides."""

    def __init__(self, array):
        self.__cuda_array_interface__ = array.__array_interface__ | {"strides": array.strides}


@pytest.fixture(scope="module")
def memory(torch):
    torch.empty(1, device="cuda")  # which makes a context current
    driver, address, size = ctypes.CDLL(str(DRIVERS["emulator"])), ctypes.c_uint64(), 40 << 30
    assert driver.cuMemAlloc_v2(ctypes.byref(address), ctypes.c_size_t(size)) == 0
    yield np.frombuffer((ctypes.c_char * size).from_address(address.value), np.uint8)
    assert driver.cuMemFree_v2(address) == 0


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.parametrize(
    ("dtype", "shape", "strides"),
    [("u1", (5, 4), (2**32 + 1, 2**32 + 3)), ("f4", (300, 5), (2**24 + 2**23, 1)), ("f8", (3, 70), (2**31 + 5, 2))],
    ids=["strides beyond 32 bits", "long rows", "8 bytes"],
)
def test_rows_that_span_more_than_4_gib(torch, memory, name, dtype, shape, strides):
    elements = memory.view(dtype)[3:]
    x = np.lib.stride_tricks.as_strided(elements, shape, [each * elements.itemsize for each in strides])
    x[...] = np.random.default_rng(0).integers(0, 120, shape)
    for view in (x, x[::-1], x[:, ::-1]):
        for found, expected in zip(CALLS[name](CudaArray(view)), CALLS[name](view.copy()), strict=True):
            assert np.array_equal(torch.from_dlpack(found).cpu(), expected)
