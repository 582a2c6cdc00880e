#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks pretrained models, convolutions and small operations against PyTorch: best CPU time of interleaved calls on one thread.

usage: PYTHONPATH=build/release/python python3 bench/inference/pretrained.py [models] [convolutions] [operations] [--rounds N]
Needs: pip install torch transformers timm. The models, 400 MB, are downloaded once.

The error is the largest absolute difference of the results, divided by their largest magnitude. serving.py times embedding and generation.
"""
from __future__ import annotations

import argparse
import importlib
import sys
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import report

import spiraltorch as st

torch: typing.Any = importlib.import_module("torch")
Call = typing.Callable[[], typing.Any]
Cases = typing.Iterator[tuple[str, Call, Call]]  # a name, ours, PyTorch's
random = numpy.random.default_rng(1)


def both(name: str, ours: typing.Any, theirs: typing.Any, *arrays: typing.Any) -> tuple[str, Call, Call]:
    own, other = [st.tensor(array) for array in arrays], [torch.tensor(array) for array in arrays]
    return name, lambda: ours(*own), lambda: theirs(*other)


def normal(*shape: int) -> typing.Any:
    return random.normal(size=shape).astype("float32")


def models() -> Cases:
    transformers, timm = importlib.import_module("transformers"), importlib.import_module("timm")
    name = "distilbert/distilgpt2"
    ours, gpt2 = st.models.load(name), transformers.AutoModelForCausalLM.from_pretrained(name).eval()
    for texts in (1, 4):
        yield both(f"distilgpt2, {texts} x 128 tokens", ours, lambda x: gpt2(x, use_cache=False).logits,
                   random.integers(0, 50000, (texts, 128)))
    name = "timm/resnet18.a1_in1k"
    ours, resnet = st.models.load(name), timm.create_model("hf-hub:" + name, pretrained=True).eval()
    for images in (1, 8):
        yield both(f"ResNet-18, {images} x 224 x 224", ours, resnet, normal(images, 3, 224, 224))


def convolutions() -> Cases:
    for images in (1, 8):
        for channels, outputs, side, size, stride in [(3, 64, 224, 7, 2), (64, 64, 56, 3, 1), (64, 128, 56, 3, 2), (128, 128, 28, 3, 1),
                                                      (256, 256, 14, 3, 1), (256, 512, 14, 3, 2), (512, 512, 7, 3, 1), (256, 64, 56, 1, 1)]:
            ours, theirs = (lambda x, w, of=of, s=stride: of.nn.functional.conv2d(x, w, None, s, w.shape[2] // 2) for of in (st, torch))
            yield both(f"{images} x {channels} x {side}² to {outputs} channels, kernel {size}, stride {stride}", ours, theirs,
                       normal(images, channels, side, side), normal(outputs, channels, size, size))


def operations() -> Cases:
    x, y = normal(1000, 1000), normal(1000, 1000)
    alike: dict[str, typing.Any] = {"x ** 3": lambda x: x ** 3, "abs": lambda x: x.abs(), "max(1)": lambda x: x.max(1).indices,
                                    "x > 0": lambda x: x > 0}
    for name, function in alike.items():
        yield both(name, function, function, x)
    yield both("where", st.where, torch.where, x > 0, x, y)
    yield both("masked_fill", lambda x, mask: x.masked_fill(mask, 0), lambda x, mask: x.masked_fill(mask, 0), x, y > 0)


def measure(name: str, calls: typing.Sequence[Call], rounds: int) -> tuple[str, float, float, float, str]:
    found, wanted = (numpy.asarray(call()).astype("float64") for call in calls)
    times: list[list[float]] = [[], []]
    while len(times[0]) < rounds or sum(times[1]) < 0.02 * rounds:
        for call, samples in zip(calls, times, strict=True):
            start = time.process_time()
            call()
            samples.append(time.process_time() - start)
    ours, theirs = map(min, times)
    error = abs(found - wanted).max() / abs(wanted).max()
    if not error < 1e-3:
        raise SystemExit(f"{name}: the result differs from PyTorch's")
    return name, ours * 1e3, theirs * 1e3, theirs / ours, f"{error:.0e}"


def main() -> None:
    tables = {"models": models, "convolutions": convolutions, "operations": operations}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="*", metavar="TABLE", help=f"{', '.join(tables)}; all by default")
    parser.add_argument("--rounds", type=int, default=7)
    given = parser.parse_args()
    if not set(given.tables) <= set(tables):
        parser.error(f"TABLE is one of {', '.join(tables)}")
    st.set_num_threads(1)
    torch.set_num_threads(1)
    chosen = given.tables or tables
    report.print_versions("torch", *(["transformers", "timm"] if "models" in chosen else []))
    for table in chosen:
        with st.no_grad(), torch.no_grad():
            rows = [measure(name, calls, given.rounds) for name, *calls in tables[table]()]
        report.print_table([table.capitalize(), "SpiralTorch (ms)", "PyTorch (ms)", "Speedup", "Error"], rows)
        report.print_summary({row[0]: row[3] for row in rows})


if __name__ == "__main__":
    main()
