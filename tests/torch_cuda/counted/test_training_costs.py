# SPDX-License-Identifier: AGPL-3.0-or-later
"""What full-size training on GPU tensors costs the driver and the host. Each test runs a function of this file in a process of its own."""

import gc
import os
import pathlib
import random
import resource
import subprocess
import sys
from collections.abc import Callable

import pytest
from cuda_without_gpu import DRIVERS

import spiraltorch as st

F = st.nn.functional
MIB = 1 << 20


def resident_bytes() -> int:
    """The driver's memory is the host's, so what was uploaded to it is left out."""
    pages = int(pathlib.Path("/proc/self/statm").read_text().split()[1])
    return pages * resource.getpagesize() - st.accelerator.counts().uploaded_bytes


def page_faults() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt


class Block(st.nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.first_norm, self.qkv, self.out = st.nn.LayerNorm(768), st.nn.Linear(768, 3 * 768), st.nn.Linear(768, 768)
        self.feed_forward = st.nn.Sequential(st.nn.LayerNorm(768), st.nn.Linear(768, 3072), st.nn.GELU(), st.nn.Linear(3072, 768))

    def forward(self, x: st.Tensor) -> st.Tensor:
        q, k, v = (part.unflatten(2, (12, 64)).transpose(1, 2) for part in self.qkv(self.first_norm(x)).split(768, 2))
        x = x + self.out(F.scaled_dot_product_attention(q, k, v, is_causal=True).transpose(1, 2).flatten(2))
        return x + self.feed_forward(x)


def gpt2_step(batch: int) -> Callable[[], None]:
    """Return a training step of GPT-2 small on sequences of 1,024 tokens."""
    with st.device("cuda"):
        words, positions = st.nn.Parameter(st.zeros(50257, 768)), st.nn.Parameter(st.zeros(1024, 768))
        blocks = st.nn.Sequential(*(Block() for _ in range(12)), st.nn.LayerNorm(768))
    optimizer = st.optim.AdamW([words, positions, *blocks.parameters()])
    tokens = st.randint(50257, (batch, 1024)).to("cuda")

    def step() -> None:
        optimizer.zero_grad()
        logits = F.linear(blocks(F.embedding(tokens, words) + positions), words)
        loss = F.cross_entropy(logits.flatten(0, 1), tokens.flatten())
        loss.backward()
        optimizer.step()
        loss.item()

    return step


def gpt2_leaves_the_host_alone() -> None:
    step = gpt2_step(4)
    before, resident = st.accelerator.counts(), resident_bytes()
    step()
    assert (st.accelerator.counts() - before).uploaded_bytes < MIB  # the optimizer's zeros would be 950 MiB
    assert resident_bytes() - resident < 30 * MIB

    for _ in range(3):
        step()
    gc.disable()
    before, faults = st.accelerator.counts(), page_faults()
    for _ in range(5):
        step()
    counts = st.accelerator.counts() - before
    assert page_faults() - faults <= 5 * 8
    assert counts.submissions <= 5 * 100
    assert counts.buffers == 0


def logits_of_over_2_to_the_31_elements_stay_on_the_gpu() -> None:
    step = gpt2_step(42)
    with st.accelerator.allow_fallback(False):
        step()
    assert st.accelerator.counts().downloaded_bytes < MIB


def batches_of_varying_length_reuse_buffers() -> None:
    random.seed(0)
    layer = st.nn.TransformerEncoderLayer(512, 8, 2048, batch_first=True).to("cuda")
    x = st.zeros(16, 512, 512, device="cuda")

    def train(steps: int) -> None:
        for _ in range(steps):
            layer.zero_grad()
            layer(x[:, : random.randint(128, 512)]).square().mean().backward()

    train(200)
    before, faults = st.accelerator.counts(), page_faults()
    train(100)
    assert (st.accelerator.counts() - before).buffers == 0
    assert page_faults() - faults <= 100 * 8


def lasting_tensors_hold_no_surplus() -> None:
    model = st.nn.Sequential(*[st.nn.Linear(1024, 1024) for _ in range(24)]).to("cuda")
    optimizer = st.optim.AdamW(model.parameters())
    model(st.zeros(2048, 1024, device="cuda")).square().mean().backward()
    optimizer.step()
    model.to(st.bfloat16)
    st.accelerator.empty_cache()
    counts = st.accelerator.counts()
    assert counts.reserved_bytes - counts.used_bytes < MIB


def tensors_take_no_host_memory() -> None:
    host = st.zeros(1024, 768) + 1
    x = host.t().to("cuda") + 1
    resident = resident_bytes()
    kept = [(x * i, host.to("cuda"), host.t().to("cuda"), x[:100] * i) for i in range(40)]
    assert resident_bytes() - resident < 4 * MIB, len(kept)


def downloaded_tensors_count_against_the_cache() -> None:
    x = st.zeros(4 * MIB, device="cuda") + 1
    st.nextafter(x, x)
    resident = resident_bytes()
    results = [x + i for i in range(8)]
    results += [st.nextafter(each, each) for each in results]
    for each in results:
        each.add_(1)
    assert resident_bytes() - resident > 200 * MIB
    del results, each
    assert resident_bytes() - resident < 50 * MIB


def a_large_product_fills_the_gpu() -> None:
    x = st.zeros(4096, 4096, device="cuda")
    before = st.accelerator.counts()
    x @ x
    assert (st.accelerator.counts() - before).dispatches == 2  # of 512 workgroups; one would be too long for a small GPU


@pytest.mark.parametrize(
    "case",
    [
        gpt2_leaves_the_host_alone,
        logits_of_over_2_to_the_31_elements_stay_on_the_gpu,
        batches_of_varying_length_reuse_buffers,
        lasting_tensors_hold_no_surplus,
        tensors_take_no_host_memory,
        downloaded_tensors_count_against_the_cache,
        a_large_product_fills_the_gpu,
    ],
)
def test_costs(case):
    if not DRIVERS["counting"].exists():
        pytest.skip("the target counting_driver is not built")
    library = str(DRIVERS["counting"])
    settings = {"ST_CUDA_LIBRARY": library, "ST_NVRTC_LIBRARY": library, "ST_SELF_CHECK": "0", "ST_KERNEL_CACHE": "0"}
    settings |= {"ST_WGPU_LIBRARY": "none", "PYTHONPATH": os.pathsep.join(sys.path)}
    subprocess.run([sys.executable, __file__, case.__name__], env=os.environ | settings, check=True, timeout=200)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
