# SPDX-License-Identifier: AGPL-3.0-or-later
"""A DataLoader with two workers that decode and augment JPEG images with torchvision, compared with PyTorch.

    python bench/tensors/data_loading.py [--images N] [--repeats N]

The same program runs in one process for each library, and they take turns. Prints images per second, as the median over the passes.
A pass includes the start of its workers. The CPU time is that of the main process and the workers.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import PIL.Image
import report

CASES = ("v1 transforms", "v2 transforms", "CIFAR size")


def write_images(folder: Path, count: int) -> None:
    generator = numpy.random.default_rng(0)
    for name, size in (("large", (500, 375)), ("small", (32, 32))):
        (folder / name / "class").mkdir(parents=True)
        for number in range(count):
            coarse = generator.integers(0, 256, (24, 32, 3), "uint8")
            PIL.Image.fromarray(coarse).resize(size).save(folder / name / "class" / f"{number}.jpg", quality=90)


def serve(folder: Path) -> None:
    """For each case named on stdin, run one pass, and print its images per second of elapsed time and of CPU time."""
    import torch
    from torchvision import datasets, io, transforms
    from torchvision.transforms import v2

    moments, flip = ([0.485, 0.456, 0.406], [0.229, 0.224, 0.225]), transforms.RandomHorizontalFlip()
    last = [flip, transforms.ToTensor(), transforms.Normalize(*moments)]
    tensors = [v2.RandomResizedCrop(224), v2.RandomHorizontalFlip(), v2.ToDtype(torch.float32, scale=True), v2.Normalize(*moments)]
    small = datasets.ImageFolder(folder / "small", transforms.Compose([transforms.RandomCrop(32, 4), *last]))
    sets: list[typing.Any] = [
        datasets.ImageFolder(folder / "large", transforms.Compose([transforms.RandomResizedCrop(224), *last])),
        datasets.ImageFolder(folder / "large", v2.Compose(tensors), loader=io.decode_image), torch.utils.data.ConcatDataset([small] * 8)]
    for line in sys.stdin:
        start, used = time.perf_counter(), sum(os.times()[:4])
        count = sum(len(x) for x, _ in torch.utils.data.DataLoader(sets[CASES.index(line.strip())], 32, shuffle=True, num_workers=2))
        print(count / (time.perf_counter() - start), count / (sum(os.times()[:4]) - used), flush=True)


def measure(process: typing.Any, case: str) -> list[float]:
    print(case, file=process.stdin, flush=True)
    return [float(word) for word in process.stdout.readline().split()] or sys.exit(f"the case {case!r} failed")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--images", type=int, default=512)
    parser.add_argument("--repeats", type=int, default=5)
    parser.add_argument("--serve", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        serve(options.serve)
        return
    report.print_versions("torch", "torchvision", "pillow")
    rows: list[tuple[typing.Any, ...]] = []
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        write_images(Path(folder), options.images)
        processes = [stack.enter_context(subprocess.Popen([sys.executable, *switch, __file__, "--serve", folder], text=True,
                                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                     for switch in (["-m", "spiraltorch"], [])]
        for case in CASES:
            passes = numpy.array([[measure(process, case) for process in processes] for _ in range(options.repeats + 1)])[1:]
            elapsed, cpu = (statistics.median(passes[:, 0, clock] / passes[:, 1, clock]) for clock in range(2))
            rows.append((case, *numpy.median(passes[:, :, 0], 0).tolist(), elapsed, cpu))
    report.print_table(["Case", "SpiralTorch (images/s)", "PyTorch (images/s)", "Speedup", "Speedup in CPU time"], rows)
    report.print_slower({row[0]: row[3] for row in rows})


if __name__ == "__main__":
    main()
