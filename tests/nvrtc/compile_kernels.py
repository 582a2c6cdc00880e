#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compiles kernels with NVIDIA's own compiler, which needs no GPU, and prints what they take.

    python3 tests/nvrtc/compile_kernels.py [--texts build/release/tests/nvrtc/kernel_texts] [--nvrtc FOLDER] [--count 300] [--seed 1]
                                           [--only hand] [--architectures sm_90 ...]
    python3 tests/nvrtc/compile_kernels.py --kinds --nvrtc ~/.cache/spiraltorch/nvrtc-12 --architectures sm_52 sm_61 sm_70

The kernels are those that random requests need on a CUDA device; the architectures take turns. With --kinds there is one of each kind,
for every architecture. For each kernel: the most registers of a thread, the most bytes that a thread had to spill, and of the
filter's sweep the instructions for each element that it passes over. The exit status is 1 where one does not compile, or one written by
hand spills or takes more than 64 registers.
"""
import argparse
import collections
import concurrent.futures
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import nvrtc

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "spiraltorch"
ARCHITECTURES = ["sm_75", "sm_80", "sm_86", "sm_89", "sm_90", "sm_100", "sm_120"]
MOST_REGISTERS = 64  # with more, fewer than 1024 threads find room on a multiprocessor


def instructions_of(compiler, kernel, bits):
    """Instructions of a sweep for each element; None: the kernel has no loop that it can be seen by."""
    sweep = nvrtc.sweep_of(compiler.instructions(kernel)) if compiler.disassembler else None
    return sweep and sweep[0] / (sweep[1] * 32 / bits)


def compile_one(compiler, path, architecture):
    """(kernel's name, bits, architecture), and what it takes: registers, spilled bytes, instructions; None where it is refused."""
    _, name, bits, *hand = path.stem.split("-")
    who = name + "-hand" * bool(hand), int(bits), architecture
    try:
        kernel = compiler.compile(path.read_text(encoding="utf-8"), architecture)
    except ValueError as error:
        print(f"{path.name}, {architecture}: {error}", file=sys.stderr)
        return who, None
    return who, (kernel.registers, kernel.spilled, (instructions_of(compiler, kernel, int(bits)) if name == "filter" else None) or 0)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--texts", type=pathlib.Path, default=ROOT / "build/release/tests/nvrtc/kernel_texts",
                        help="the program that writes the texts")
    parser.add_argument("--nvrtc", type=pathlib.Path, default=CACHE / "nvrtc", help="where tools/get_nvrtc.sh puts the compiler")
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", default="", metavar="WORD", help="those whose name has it: hand, for the sweeps that are written by hand")
    parser.add_argument("--kinds", action="store_true", help="one kernel of each kind, for every architecture")
    parser.add_argument("--architectures", nargs="+", default=ARCHITECTURES, metavar="sm_NN")
    parser.add_argument("--jobs", type=int, default=2, help="kernels that are compiled at a time")
    parser.add_argument("--seconds", type=int, default=3600, help="begin no more of them after so long")
    given = parser.parse_args()
    compiler, begun = nvrtc.Compiler(given.nvrtc), time.monotonic()
    rows, failed = collections.defaultdict(list), 0

    def compile_in_time(asked):
        return compile_one(compiler, *asked) if time.monotonic() - begun < given.seconds else None

    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(given.jobs) as pool:
        subprocess.run([given.texts.resolve(), folder, "kinds" if given.kinds else str(given.count), str(given.seed)], check=True)
        texts = sorted(path for path in pathlib.Path(folder).iterdir() if given.only in path.stem)
        asked = itertools.product(texts, given.architectures) if given.kinds else zip(texts, itertools.cycle(given.architectures))
        for who, took in filter(None, pool.map(compile_in_time, asked)):
            name, bits, _ = who
            by_hand = name.endswith("-hand")
            if took is None or (by_hand and (took[1] > 0 or took[0] > MOST_REGISTERS)):
                print(who, took, file=sys.stderr, flush=True)
                failed += 1
            if took:
                rows[name, str(bits) if by_hand or name == "filter" else ""].append(took)
    done = sum(map(len, rows.values()))
    turns = "" if given.kinds else " in turn"
    print(f"NVRTC {compiler.version} compiled {done} kernels for {', '.join(given.architectures)}{turns}, with seed {given.seed};",
          f"{failed} failed.\n")
    print(f"| {'Kernel':20} | Bits | Variants | Registers | Spilled bytes | Instructions |\n|---|--:|--:|--:|--:|--:|")
    for (name, bits), found in sorted(rows.items()):
        registers, spilled, instructions = (max(column) for column in zip(*found, strict=True))
        per_element = f"{instructions:.1f}" if instructions else ""
        print(f"| {name:20} | {bits:>4} | {len(found):>8} | {registers:>9} | {spilled:>13} | {per_element:>12} |")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
