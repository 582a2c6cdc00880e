#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks training steps against PyTorch. The same program runs in interleaved processes, and only its imports differ.

usage: PYTHONPATH=build/release/python "$(sh tools/get_python_peers.sh)/bin/python" bench/tensors/training.py [options]
"""
from __future__ import annotations

import argparse
import importlib
import json
import os
import resource
import statistics
import subprocess
import sys
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report
from tensors import sparse_models, vision_models

WARM_UP = 3


def mlp(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    nn = torch.nn
    return nn.Sequential(nn.Linear(784, 256), nn.ReLU(), nn.Linear(256, 10)), (64, 784), 10


def cnn(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    nn = torch.nn
    layers = [nn.Conv2d(1, 16, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2), nn.Conv2d(16, 32, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2)]
    return nn.Sequential(*layers, nn.Flatten(), nn.Linear(32 * 49, 10)), (64, 1, 28, 28), 10


def mobilenet(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    nn = torch.nn
    module: typing.Any = nn.Module

    def unit(inputs: int, outputs: int, size: int, stride: int = 1, groups: int = 1) -> list[typing.Any]:
        return [nn.Conv2d(inputs, outputs, size, stride, size // 2, groups=groups, bias=False), nn.BatchNorm2d(outputs), nn.ReLU6()]

    class InvertedResidual(module):  # type: ignore[misc]
        def __init__(self, inputs: int, outputs: int, stride: int) -> None:
            super().__init__()
            wide, self.is_residual = 6 * inputs, inputs == outputs and stride == 1
            self.layers = nn.Sequential(*unit(inputs, wide, 1), *unit(wide, wide, 3, stride, wide), *unit(wide, outputs, 1)[:2])

        def forward(self, x: typing.Any) -> typing.Any:
            return x + self.layers(x) if self.is_residual else self.layers(x)

    blocks = [InvertedResidual(*sizes) for sizes in ((16, 16, 1), (16, 24, 2), (24, 24, 1), (24, 32, 2), (32, 32, 1))]
    return nn.Sequential(*unit(3, 16, 3, 2), *blocks, nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(32, 10)), (32, 3, 32, 32), 10


def gpt(torch: typing.Any) -> tuple[typing.Any, tuple[int, ...], int]:
    nn, functional = torch.nn, torch.nn.functional
    module: typing.Any = nn.Module

    class Block(module):  # type: ignore[misc]
        def __init__(self) -> None:
            super().__init__()
            self.ln1, self.ln2 = nn.LayerNorm(128), nn.LayerNorm(128)
            self.attention = nn.MultiheadAttention(128, 4, batch_first=True)
            self.wide, self.narrow = nn.Linear(128, 512), nn.Linear(512, 128)
            self.register_buffer("unseen", torch.triu(torch.ones(64, 64), 1) > 0)

        def forward(self, x: typing.Any) -> typing.Any:
            h = self.ln1(x)
            x = x + self.attention(h, h, h, attn_mask=self.unseen, need_weights=False)[0]
            return x + self.narrow(functional.gelu(self.wide(self.ln2(x))))

    class Letters(module):  # type: ignore[misc]
        def __init__(self) -> None:
            super().__init__()
            self.letter, self.position = nn.Embedding(80, 128), nn.Embedding(64, 128)
            self.blocks = nn.Sequential(*[Block() for _ in range(4)])
            self.ln, self.head = nn.LayerNorm(128), nn.Linear(128, 80)

        def forward(self, x: typing.Any) -> typing.Any:
            return self.head(self.ln(self.blocks(self.letter(x) + self.position(torch.arange(64))))).reshape(-1, 80)

    return Letters(), (12, 64), 80


DENSE = {"mlp": mlp, "cnn": cnn, "mobilenet": mobilenet, "resnet": vision_models.resnet, "unet": vision_models.unet, "gpt": gpt}
MODELS = {
    "mlp": "MLP 784-256-10, batch 64",
    "cnn": "CNN with 16 and 32 channels, batch 64",
    "mobilenet": "5 MobileNetV2 blocks, batch 32 of 32 x 32",
    "resnet": "ResNet-18, batch 4 of 224 x 224",
    "unet": "U-Net with 64 to 1,024 channels, one image of 96 x 96",
    "gpt": "GPT with 4 layers of width 128, batch 12 x 64",
    "experts": "Mixture of experts, 2 of 16 active, batch 256",
    "autoencoder": "Sparse autoencoder, 32 of 8,192 features active, batch 256",
    "autoencoder by rows": "Sparse autoencoder, with `embedding_bag` in PyTorch",
}


def prepare(torch: typing.Any, model: str) -> typing.Callable[[], None]:
    """Return a function that runs one training step on fixed random data."""
    if model not in DENSE:
        step = sparse_models.MODELS[model](torch)[1]
        images, labels = torch.rand(256, sparse_models.PIXELS), torch.randint(0, sparse_models.CLASSES, (256,))
        return lambda: (step(images, labels), None)[1]
    network, shape, classes = DENSE[model](torch)
    x = torch.randint(0, 80, shape) if model == "gpt" else torch.rand(*shape)
    y = torch.randint(0, classes, {"gpt": (shape[0] * 64,), "unet": (shape[0], *shape[2:])}.get(model, shape[:1]))
    optimiser = sparse_models.adam(torch, network)

    def dense_step() -> None:
        loss = torch.nn.functional.cross_entropy(network(x), y)
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()

    return dense_step


def work(library: str, model: str, steps: int, threads: int, cpu: bool) -> None:
    """Print the milliseconds per step, and the megabytes used beyond the library's imports. Runs in a separate process."""
    clock, typical = (time.thread_time, min) if cpu else (time.perf_counter, statistics.median)
    torch = importlib.import_module(library)
    for part in ("nn", "optim"):
        importlib.import_module(f"{library}.{part}")  # NumPy, too, which PyTorch imports at once
    torch.set_num_threads(threads)
    torch.optim.Adam([torch.zeros(1, requires_grad=True)]).step()  # PyTorch's first optimizer imports much of the library
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    step = prepare(torch, model)
    times = []
    for _ in range(WARM_UP + steps):
        start = clock()
        step()
        times.append((clock() - start) * 1e3)
    print(json.dumps([typical(times[WARM_UP:]), (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) / 1024]))


def run(library: str, model: str, given: argparse.Namespace) -> tuple[float, float]:
    words = [sys.executable, __file__, "--worker", library, "--models", model, "--steps", str(given.steps), "--threads", str(given.threads),
             *(["--cpu"] if given.cpu else [])]
    done = subprocess.run(words, capture_output=True, text=True, check=True, env=dict(os.environ, OMP_NUM_THREADS=str(given.threads)))
    milliseconds, megabytes = json.loads(done.stdout)
    return milliseconds, megabytes


def main() -> None:
    parser = argparse.ArgumentParser(description="Times training steps in SpiralTorch and PyTorch, in interleaved processes.")
    parser.add_argument("--models", nargs="+", default=list(MODELS), choices=list(MODELS))
    parser.add_argument("--steps", type=int, default=30)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--threads", type=int, default=2)
    parser.add_argument("--cpu", action="store_true",
                        help="use one thread, and report the CPU time of the fastest step")
    parser.add_argument("--worker", help=argparse.SUPPRESS)
    given = parser.parse_args()
    if given.cpu:
        given.threads = 1
    if given.worker:
        work(given.worker, given.models[0], given.steps, given.threads, given.cpu)
        return
    rows = []
    for model in given.models:
        found: dict[str, list[tuple[float, float]]] = {"spiraltorch": [], "torch": []}
        for _ in range(given.repeats):
            for library, results in found.items():
                results.append(run(library, model, given))
        ours, theirs = ([statistics.median(column) for column in zip(*results, strict=True)] for results in found.values())
        rows.append((MODELS[model], ours[0], theirs[0], theirs[0] / ours[0], round(ours[1]), round(theirs[1])))
    report.print_versions("torch")
    report.print_table(["Model", "SpiralTorch (ms)", "PyTorch (ms)", "Speedup", "SpiralTorch (MiB)", "PyTorch (MiB)"], rows)
    report.print_summary({row[0]: row[3] for row in rows})


if __name__ == "__main__":
    main()
