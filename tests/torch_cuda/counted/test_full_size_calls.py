# SPDX-License-Identifier: AGPL-3.0-or-later
"""What sample, merge and band_compact ask of the driver at the sizes of a real service."""

import contextlib
import sys

import numpy
import pytest
from cuda_without_gpu import counts_of, waits

import spiraltorch as st

ROWS, VOCABULARY = 64, 151936
TOKENS = numpy.random.default_rng(0).integers(0, VOCABULARY, (ROWS, 200))
MASK = numpy.arange(ROWS * VOCABULARY).reshape(ROWS, VOCABULARY) % 10 != 0
SAMPLING = {
    "repetition": lambda there: {"repetition_penalty": 1.1, "generated": there(TOKENS)},
    "frequency": lambda there: {"frequency_penalty": 0.5, "presence_penalty": 0.5, "generated": TOKENS.tolist()},
    "one_long_prompt": lambda there: {"repetition_penalty": 1.1, "prompt": [range(30000), *TOKENS[1:]]},
    "repetitive_prompts": lambda there: {"repetition_penalty": 1.1, "prompt": numpy.tile(TOKENS, 40)},
    "biases": lambda there: {"logit_bias": [dict.fromkeys(row, 2.0) for row in TOKENS.tolist()]},
    "bans": lambda there: {"leave_out": there(TOKENS)},
    "shared_bans": lambda there: {"leave_out": range(100000)},
    "mask": lambda there: {"leave_out": there(MASK)},
    "shared_mask": lambda there: {"leave_out": MASK[0]},
}


def allocations(counts):
    return sum(count for name, count in counts.items() if name.startswith(("cuMemAlloc", "cuMemFree")))


@pytest.mark.filterwarnings("ignore:invalid value:RuntimeWarning")
@pytest.mark.parametrize("name", SAMPLING)
def test_sample_transfers_only_candidates_and_named_tokens(torch, name):
    logits, options = torch.empty(ROWS, VOCABULARY, device="cuda"), SAMPLING[name](lambda array: torch.from_numpy(array).cuda())

    def call():
        with contextlib.suppress(st.Error, IndexError):  # no kernel writes what is downloaded, so its logits and tokens are arbitrary
            st.sample(logits, top_k=50, seed=1, **options)

    counts = counts_of(call)
    assert counts["bytes_downloaded"] < 250_000 and counts["bytes_uploaded"] < 400_000
    assert 1 <= counts["cuLaunchKernel"] <= 2 and counts["torch_launch"] <= 8 and allocations(counts) == 0


def parts_of(torch, count):
    return torch.empty(count, ROWS, 100, device="cuda"), torch.empty(count, ROWS, 100, dtype=torch.int64, device="cuda")


@pytest.mark.parametrize("count", [8, 300])
def test_merge_launches_once_for_each_part_that_lies_apart(torch, count):
    gathered = list(zip(*parts_of(torch, count), strict=True))
    apart = [tuple(map(torch.empty_like, pair)) for pair in gathered]
    sliced = [(values[:, :50], indices[:, :50]) for values, indices in apart]
    for parts, launches in ((gathered, 1), (apart, count + 1), (sliced, count + 1)):
        counts = counts_of(lambda parts=parts: st.merge(parts, 100, offsets=range(0, 1000 * count, 1000)))
        assert counts["cuLaunchKernel"] == launches
        assert counts["torch_launch"] == counts["bytes_uploaded"] == counts["bytes_downloaded"] == allocations(counts) == waits(counts) == 0


def test_merge_runs_no_python_for_plain_tensors(torch):
    """Reading the parts in Python takes ten times as long as the whole call."""
    parts, called = [tuple(map(torch.empty_like, pair)) for pair in zip(*parts_of(torch, 8), strict=True)], []
    st.merge(parts, 100)
    sys.setprofile(lambda frame, event, _: event == "call" and called.append(frame.f_code.co_name))
    try:
        st.merge(parts, 100)
    finally:
        sys.setprofile(None)
    assert called == []


class OfNumba:
    def __init__(self, tensor):
        self.tensor, self.__cuda_array_interface__ = tensor, tensor.__cuda_array_interface__


@pytest.mark.parametrize("library", [lambda tensor: tensor, OfNumba], ids=["torch", "numba"])
@pytest.mark.parametrize("dim", [-1, None])
def test_a_repeated_band_does_not_allocate(torch, library, dim):
    torch.cuda.empty_cache()
    x = library(torch.empty(ROWS, 1 << 18, device="cuda"))
    counts = counts_of(lambda: st.band_compact(x, 2, 9, dim))
    assert 1 <= counts["cuLaunchKernel"] <= 4 and counts["bytes_downloaded"] < 1000 and allocations(counts) == 0
