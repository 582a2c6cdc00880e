#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks the overheads of text generation with SmolLM2-135M: a chat turn on the CPU, and the host's work for a token on a GPU.

usage: PYTHONPATH=build/release/python python3 bench/inference/decoding.py [turn] [host] [--rounds N]

`host` needs no GPU, but lavapipe and a C compiler for tests/wgpu/idle_driver.c. That driver has a discrete GPU's plans, and dispatches no
workgroups, so the time is that of Python, SpiralTorch, wgpu and Vulkan. The model, 270 MB, is downloaded once.
"""

from __future__ import annotations

import argparse
import ctypes
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import report

import spiraltorch as st

SMOLLM2 = "HuggingFaceTB/SmolLM2-135M-Instruct"
HISTORY, TURN, REPEATS = 512, 24, 8


def cpu_time(call: Callable[..., Any], *arguments: Any, **options: Any) -> tuple[float, Any]:
    start = time.process_time()
    result = call(*arguments, **options)
    return time.process_time() - start, result


def turn(rounds: int) -> None:
    model, random = st.models.load(SMOLLM2, dtype="bfloat16"), numpy.random.default_rng(0)
    history, times = random.integers(100, 40_000, HISTORY).tolist(), []
    model.generate(history, 1)
    for _ in range(rounds):
        prompt = history + random.integers(100, 40_000, TURN).tolist()
        runs = [cpu_time(model.generate, prompt, 1, temperature=0, use_cache=reuses) for reuses in (True, False)]
        if runs[0][1] != runs[1][1]:
            raise SystemExit("the generated tokens differ")
        times.append([seconds for seconds, _ in runs])
    reused, recomputed = numpy.min(times, 0).tolist()
    report.print_table(
        ["First token, on one CPU thread", "Prefix reused (ms)", "Recomputed (ms)", "Ratio"],
        [(f"{TURN} tokens after {HISTORY}", reused * 1e3, recomputed * 1e3, reused / recomputed)],
    )


def tokens_of(model: Any, count: int) -> Callable[[], Any]:
    """Return a function that generates the next of `count` tokens."""
    bias = {model.tokenizer.encode(" the").ids[0]: 1000}  # so that the text does not end
    stream: Iterator[str] = model.stream([100] * HISTORY, count + 1, temperature=0, logit_bias=bias)
    next(stream)
    return stream.__next__


def training_steps() -> dict[str, Callable[[], Any]]:
    """Return steps of AdamW for a small transformer, on 64 tokens."""
    layers = [st.nn.TransformerEncoderLayer(64, 4, 256, batch_first=True) for _ in range(4)]
    model = st.nn.Sequential(st.nn.Embedding(64, 64), *layers, st.nn.Linear(64, 64)).to("wgpu")
    optimizer, labels = st.optim.AdamW(model.parameters()), st.arange(64, device="wgpu")

    def loss_of(tokens: Any) -> Any:
        return st.nn.functional.cross_entropy(model(tokens[None])[0], tokens)

    def step(differentiate: Callable[[Any], Any]) -> None:
        optimizer.zero_grad()
        differentiate(labels)
        optimizer.step()
        st.synchronize()

    replay = st.accelerator.Replay(loss_of, model.parameters())
    return {"A training step": lambda: step(lambda x: loss_of(x).backward()), "The same with `Replay`": lambda: step(replay)}


def use_idle_driver(folder: str) -> None:
    """Compile the driver into a folder, and select it for this process."""
    wgpu = Path(subprocess.check_output(["sh", "tools/get_wgpu.sh"], cwd=report.ROOT, text=True).strip())
    driver = os.path.join(folder, "libidle_driver.so")
    source, libraries = report.ROOT / "tests/wgpu/idle_driver.c", ["-Wl,--no-as-needed", f"-Wl,-rpath,{wgpu.parent}", str(wgpu), "-ldl"]
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", f"-I{wgpu.parent}", str(source), *libraries, "-o", driver], check=True)
    os.environ["ST_WGPU_LIBRARY"], os.environ["ST_SELF_CHECK"] = driver, "0"
    ctypes.c_int.in_dll(ctypes.CDLL(driver), "st_test_is_idle").value = 1


def host(rounds: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        use_idle_driver(folder)
        model, count = st.models.load(SMOLLM2, device="wgpu", dtype="bfloat16"), (rounds + 1) * REPEATS
    tasks = {"A token after 512": tokens_of(model, count), **training_steps()}
    costs: dict[str, list[tuple[float, float, float]]] = {name: [] for name in tasks}
    for _ in range(rounds + 1):
        for name, task in tasks.items():
            before = st.accelerator.counts()
            seconds = sum(cpu_time(task)[0] for _ in range(REPEATS))
            spent = st.accelerator.counts() - before
            costs[name].append((seconds * 1e3 / REPEATS, spent.dispatches / REPEATS, spent.waits / REPEATS))
    report.print_table(
        ["With empty kernels", "Host time (ms)", "Dispatches", "Waits"], [(name, *min(each)) for name, each in costs.items()]
    )


def main() -> None:
    tables = {table.__name__: table for table in (host, turn)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="*", metavar="TABLE", help=f"{', '.join(tables)}; both by default")
    parser.add_argument("--rounds", type=int, default=3, choices=range(1, 31), metavar="N")
    given = parser.parse_args()
    if not set(given.tables) <= set(tables):
        parser.error(f"TABLE is one of {', '.join(tables)}")
    st.set_num_threads(1)
    for name, table in tables.items():
        if name in (given.tables or tables):
            table(given.rounds)


if __name__ == "__main__":
    main()
