# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls at full size, just below and just above the 4 GiB that 32-bit offsets reach."""

import resource

import pytest
from cuda_without_gpu import counts_of

import spiraltorch as st

DECILES = [each / 10 for each in range(1, 10)]
PERCENTILES = [each / 100 for each in range(1, 100)]
CALLS = {
    "topk": lambda x, dim: st.topk(x, 5, dim),
    "midk": lambda x, dim: st.midk(x, 3, dim),
    "median": st.median,
    "deciles without NaN": lambda x, dim: st.quantile(x, DECILES, dim, nan="omit"),
    "percentiles": lambda x, dim: st.quantile(x, PERCENTILES, dim),
    "band_compact": lambda x, dim: st.band_compact(x, 0, 1, dim),
}
SHAPES = {
    "stack": ((1020, 1024, 1024), (1030, 1024, 1024), 0),
    "short stack": ((63, 1 << 24), (65, 1 << 24), 0),
    "columns": ((250_000, 4096), (270_000, 4096), 0),
    "rows": ((8000, 131072), (8300, 131072), 1),
    "one row": ((2**30 - 1000,), (2**30 + 1000,), 0),
}


def peak_bytes():
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss << 10


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.parametrize("layout", SHAPES)
def test_launches_do_not_jump_at_4_gib(torch, layout, name):
    *shapes, dim = SHAPES[layout]
    before = peak_bytes()
    below, above = (counts_of(lambda x=torch.empty(shape, device="cuda"): CALLS[name](x, dim), 1) for shape in shapes)  # noqa: B008
    assert 0 < above["cuLaunchKernel"] <= min(3 * below["cuLaunchKernel"], 150)
    assert above["cuMemAlloc_v2"] == 0
    assert peak_bytes() - before < 512 << 20  # of which band_compact's counts take most, since device memory is the host's here


def test_quantiles_whose_sort_would_not_fit(torch):
    x = torch.empty(2 * 10**9, device="cuda")
    assert counts_of(lambda: st.quantile(x[:300_000_000], PERCENTILES))["cuLaunchKernel"] <= 100
    assert counts_of(lambda: st.quantile(x, DECILES, nan="omit"))["cuLaunchKernel"] <= 40


@pytest.mark.parametrize("length", [1625**3, 2**32 - 2])
def test_a_row_of_nearly_2_to_the_32_bytes(torch, length):
    x = torch.empty(length, dtype=torch.uint8, device="cuda")
    assert 0 < counts_of(lambda: st.median(x))["cuLaunchKernel"] <= 12


def test_the_limits_are_named(torch):
    x = torch.empty(2**32, dtype=torch.uint8, device="cuda")
    with pytest.raises(st.Error, match=r"fewer than 2\^32 - 1 .* elements per row, not 1 x 4294967296; pass parts"):
        st.topk(x, 2)
    with pytest.raises(st.Error, match=r"scratch memory for the result would take \d+ bytes.*select fewer elements"):
        st.topk(x.view(torch.float32)[:300_000_000], 300_000_000)
