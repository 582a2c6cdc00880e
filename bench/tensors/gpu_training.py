#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks training steps on a GPU, compared with PyTorch or tinygrad on the same GPU. All losses must match the CPU's.

usage: PYTHONPATH=build/release/python python3 bench/tensors/gpu_training.py --device cuda:0 --peers torch
       PYTHONPATH=build/release/python python3 bench/tensors/gpu_training.py --device wgpu:0 --peers tinygrad --models mlp gpt

tinygrad runs on WebGPU through the package dawn-python. The libraries take turns step by step. A step includes the upload of its batch and
the download of its loss. The exit status is 1 if a loss is wrong.
"""

from __future__ import annotations

import argparse
import importlib
import importlib.util
import os
import pathlib
import platform
import sys
import time
import types
from collections.abc import Callable
from typing import Any

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import numpy
import report

import spiraltorch

# batch, positions, width, heads, vocabulary, layers
GPTS = {"gpt": (8, 32, 64, 4, 256, 2), "large-gpt": (16, 256, 384, 6, 4096, 6)}
TOLERANCE = 1e-3

Step = Callable[[Any, Any], float]


def make_problem(name: str, steps: int) -> tuple[list[Any], list[tuple[Any, Any]]]:
    """Return a model's first weights and its batches."""
    random = numpy.random.default_rng(0)
    if name == "mlp":
        shapes: list[tuple[int, ...]] = [(256, 784), (256,), (10, 256), (10,)]
        batches = [(random.standard_normal((64, 784), numpy.float32), random.integers(10, size=64)) for _ in range(steps)]
    else:
        batch, positions, width, _, words, layers = GPTS[name]
        shapes = [(words, width), (positions, width), (width,), (width,)]
        for outputs, inputs in [(3, 1), (1, 1), (4, 1), (1, 4)] * layers:
            shapes += [(width,), (width,)] * (outputs > 1) + [(outputs * width, inputs * width), (outputs * width,)]
        tokens = random.integers(words, size=(steps, batch, positions + 1))
        batches = [(each[:, :-1].copy(), each[:, 1:].flatten()) for each in tokens]
    return [0.05 * random.standard_normal(shape, numpy.float32) for shape in shapes], batches


def loss_of(name: str, layers: Any, weights: list[Any], x: Any, y: Any) -> Any:
    if name == "mlp":
        return layers.cross_entropy(layers.linear(layers.linear(x, *weights[:2]).relu(), *weights[2:]), y)
    batch, positions, width, heads, words, _ = GPTS[name]
    x = layers.embedding(x, weights[0]) + weights[1]
    for first in range(4, len(weights), 12):
        block = weights[first : first + 12]
        parts = layers.linear(layers.norm(x, *block[:2]), *block[2:4]).chunk(3, 2)
        mixed = layers.attention(*(part.reshape(batch, positions, heads, -1).transpose(1, 2) for part in parts))
        x = x + layers.linear(mixed.transpose(1, 2).reshape(batch, positions, width), *block[4:6])
        x = x + layers.linear(layers.gelu(layers.linear(layers.norm(x, *block[6:8]), *block[8:10])), *block[10:])
    return layers.cross_entropy(layers.linear(layers.norm(x, *weights[2:4]), weights[0]).reshape(-1, words), y)


def in_torch_style(torch: Any, device: str, name: str, first_weights: list[Any], **adam_options: bool) -> Step:
    functional = torch.nn.functional
    layers = types.SimpleNamespace(
        linear=functional.linear,
        embedding=functional.embedding,
        cross_entropy=functional.cross_entropy,
        gelu=lambda x: functional.gelu(x, approximate="tanh"),
        norm=lambda x, weight, bias: functional.layer_norm(x, weight.shape, weight, bias),
        attention=lambda *parts: functional.scaled_dot_product_attention(*parts, is_causal=True),
    )
    weights = [torch.tensor(each, device=device, requires_grad=True) for each in first_weights]
    optimizer = torch.optim.AdamW(weights, **adam_options)

    def step(x: Any, y: Any) -> float:
        optimizer.zero_grad()
        loss = loss_of(name, layers, weights, torch.tensor(x, device=device), torch.tensor(y, device=device))
        loss.backward()
        optimizer.step()
        return float(loss.item())

    return step


def in_torch(device: str, name: str, first_weights: list[Any]) -> Step:
    torch = importlib.import_module("torch")
    where = "mps" if torch.backends.mps.is_available() else f"cuda:{device.partition(':')[2] or 0}"
    return in_torch_style(torch, where, name, first_weights, fused=True)


def in_tinygrad(_device: str, name: str, first_weights: list[Any]) -> Step:
    dawn = importlib.util.find_spec("pydawn")
    if dawn is None or dawn.origin is None:
        sys.exit("tinygrad needs the package dawn-python")
    os.environ.setdefault("DEV", "WEBGPU")
    pattern = f"lib/*{platform.machine()}.{'dylib' if sys.platform == 'darwin' else 'so'}"
    os.environ.setdefault("WEBGPU_PATH", str(next(pathlib.Path(dawn.origin).parent.glob(pattern))))
    tinygrad = importlib.import_module("tinygrad")
    # It builds and frees a pipeline for each dispatch. If they are kept, Dawn finds them in its cache.
    vars(importlib.import_module("tinygrad.runtime.autogen.webgpu"))["wgpuComputePipelineRelease"] = lambda _: None
    layers = types.SimpleNamespace(
        linear=lambda x, weight, bias=None: x.linear(weight.T, bias),
        embedding=lambda tokens, table: table[tokens],
        cross_entropy=tinygrad.Tensor.sparse_categorical_crossentropy,
        gelu=tinygrad.Tensor.gelu,
        norm=lambda x, weight, bias: x.layernorm() * weight + bias,
        attention=lambda query, key, value: query.scaled_dot_product_attention(key, value, is_causal=True),
    )
    weights = [tinygrad.Tensor(each).realize() for each in first_weights]
    optimizer = tinygrad.nn.optim.AdamW(weights, weight_decay=0.01)

    def traced(x: Any, y: Any) -> Any:
        optimizer.zero_grad()
        loss = loss_of(name, layers, weights, x, y)
        loss.backward()
        return loss.realize(*optimizer.schedule_step())

    replayed = tinygrad.TinyJit(traced)

    def step(*batch: Any) -> float:
        with tinygrad.Context(TRAINING=1):
            narrowed = (each if each.dtype.kind == "f" else each.astype(numpy.int32) for each in batch)
            return float(replayed(*(tinygrad.Tensor(each).realize() for each in narrowed)).item())

    return step


PEERS = {"torch": in_torch, "tinygrad": in_tinygrad}


def compare(name: str, device: str, peers: list[str], steps: int) -> bool:
    """Print a table with a row per library, and return whether all losses were right."""
    weights, batches = make_problem(name, steps)
    runners = {"cpu": in_torch_style(spiraltorch, "cpu", name, weights), device: in_torch_style(spiraltorch, device, name, weights)}
    runners |= {peer: PEERS[peer](device, name, weights) for peer in peers}
    losses: dict[str, list[float]] = {who: [] for who in runners}
    seconds: dict[str, list[float]] = {who: [] for who in runners}
    for batch in batches:
        before = spiraltorch.accelerator.counts(device)
        for who, step in runners.items():
            start = time.perf_counter()
            losses[who].append(step(*batch))
            seconds[who].append(time.perf_counter() - start)
    cost = spiraltorch.accelerator.counts(device) - before
    errors = {who: float(numpy.abs(numpy.divide(losses[who], losses["cpu"]) - 1).max()) for who in runners}
    labels = {"cpu": "SpiralTorch on the CPU", device: f"SpiralTorch on {device}"}
    report.print_table(
        [f"Model `{name}`", "Best step (ms)", "First step (s)", "Relative error of the loss"],
        [(labels.get(who, who), min(times) * 1e3, times[0], f"{errors[who]:.0e}") for who, times in seconds.items()],
    )
    print(f"Per step on {device}: dispatches {cost.dispatches}, submissions {cost.submissions}, waits {cost.waits}.\n")
    if peers:
        report.print_slower({f"{name}, {peer}": min(seconds[peer]) / min(seconds[device]) for peer in peers})
    return all(error <= TOLERANCE for error in errors.values())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--device", default="wgpu:0")
    parser.add_argument("--peers", nargs="*", choices=sorted(PEERS), default=[])
    parser.add_argument("--models", nargs="+", choices=["mlp", *GPTS], default=["mlp", *GPTS])
    parser.add_argument("--steps", type=int, default=8)
    given = parser.parse_args()
    spiraltorch.accelerator.allow_fallback(False)
    if given.peers:
        report.print_versions(*given.peers)
    results = [compare(name, given.device, given.peers, given.steps) for name in given.models]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
