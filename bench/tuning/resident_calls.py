# SPDX-License-Identifier: AGPL-3.0-or-later
"""Host CPU time of a top-k call on a CUDA tensor, with Self-Rewrite off and on. Only the calling thread counts.

usage: python bench/tuning/resident_calls.py
       python tests/support/cuda_without_gpu.py counting bench/tuning/resident_calls.py

The second needs no GPU. Its driver runs nothing, so no candidate passes its check, and no trial is timed.
"""

import os
import tempfile
import time
import timeit
import warnings

import torch

import spiraltorch as st

ROUNDS, CALLS = 9, 20000


def microseconds(x: torch.Tensor, self_rewrite: str) -> float:
    """Return the mean over the first calls of a new context, in which its trials fall."""
    with tempfile.TemporaryDirectory() as home:
        os.environ.update(SPIRALTORCH_HOME=home, ST_SELF_REWRITE=self_rewrite)
        st.reload()
        st.topk(x, 50)
        seconds = timeit.timeit(lambda: st.topk(x, 50), timer=time.thread_time, number=CALLS)
        st.reload()  # ends the learner, which writes to the directory
    return seconds / CALLS * 1e6


def main() -> None:
    warnings.simplefilter("ignore", RuntimeWarning)
    x = torch.empty(1, 131072, device="cuda")
    off, on = map(min, zip(*[(microseconds(x, "0"), microseconds(x, "1")) for _ in range(ROUNDS)], strict=True))
    print(f"Self-Rewrite off: {off:.1f} µs per call; on: {on:.1f} µs")


if __name__ == "__main__":
    main()
