# SPDX-License-Identifier: AGPL-3.0-or-later
"""Estimates the cycles of executed AArch64 blocks with llvm-mca."""
from __future__ import annotations

import functools
import re
import shutil
import sys
from collections.abc import Sequence

from simd128.builds import execute
from simd128.measurements import INSTRUCTION_SIZE, Block

OLDEST_LLVM, NEWEST_LLVM = 19, 40  # earlier versions lack models of the recent Neoverse cores
COVERAGE = 0.98
LOOP_ITERATIONS = 100


@functools.cache
def llvm_suffix() -> str:
    for suffix in [*(f"-{version}" for version in range(NEWEST_LLVM, OLDEST_LLVM - 1, -1)), ""]:
        if shutil.which(f"llvm-mca{suffix}") and int(llvm_version(suffix).partition(".")[0]) >= OLDEST_LLVM:
            return suffix
    sys.exit(f"llvm-mca {OLDEST_LLVM} or later is missing; Debian has it in llvm-{OLDEST_LLVM}")


def llvm_version(suffix: str) -> str:
    return str(re.findall(r"LLVM version ([\d.]+)", execute(f"llvm-mca{suffix}", "--version"))[0])


def hot_blocks(blocks: Sequence[Block]) -> list[Block]:
    """Return the fewest blocks that cover nearly all executed instructions. `blocks` has the hottest first."""
    remaining = COVERAGE * sum(block.executed for block in blocks)
    hot = []
    for block in blocks:
        if remaining <= 0:
            break
        hot.append(block)
        remaining -= block.executed
    return hot


def disassemble(blocks: Sequence[Block]) -> list[list[str]]:
    code = " ".join(f"{byte:#x}" for block in blocks for byte in block.code)
    listing = execute(f"llvm-mc{llvm_suffix()}", "--disassemble", "-triple=aarch64", "-mcpu=neoverse-n1", stdin=code)
    lines = [" ".join(line.partition("//")[0].split()) for line in listing.splitlines()]
    instructions = [line for line in lines if line and not line.startswith(".")]
    if len(instructions) != sum(block.length for block in blocks):
        sys.exit("llvm-mc could not disassemble every instruction")
    unused = iter(instructions)
    return [[next(unused) for _ in range(block.length)] for block in blocks]


def is_loop(listing: Sequence[str]) -> bool:
    """Whether a block ends with a branch to its own start."""
    return bool(re.fullmatch(rf"(b|b\.\w+|[ct]bn?z) .*#-{(len(listing) - 1) * INSTRUCTION_SIZE}", listing[-1]))


def split_writeback(listing: Sequence[str]) -> list[str]:
    """Replace each pre- or post-indexed access by an access and an addition.

    llvm-mca makes the new address of a store wait for the stored value, which would add a false dependency between iterations.
    """
    text = re.sub(r"\[(x\d+|sp)\], (\S+)$", r"[\1]\nadd \1, \1, \2", "\n".join(listing), flags=re.M)
    return re.sub(r"\[(x\d+|sp), (\S+)\]!$", r"[\1, \2]\nadd \1, \1, \2", text, flags=re.M).splitlines()


def simulate(listings: Sequence[Sequence[str]], cpu: str, iterations: int, figure: str) -> list[float]:
    """Return one figure of llvm-mca's summary for each block. Calls become branches, because llvm-mca charges 100 cycles for a call."""
    source = "".join("\n".join(["# LLVM-MCA-BEGIN", *listing, "# LLVM-MCA-END\n"]) for listing in listings)
    report = execute(f"llvm-mca{llvm_suffix()}", "-mtriple=aarch64", f"-mcpu={cpu}", f"-iterations={iterations}", "-all-views=false",
                     "-summary-view", stdin=re.sub(r"^bl(r?) ", r"b\1 ", source, flags=re.M))
    return [float(value) for value in re.findall(rf"^{figure}: +([\d.]+)", report, re.M)]


def block_cycles(listings: Sequence[Sequence[str]], cpu: str) -> list[float]:
    """Return the cycles of one run of each block.

    A loop is simulated, which includes the latency of dependencies between its iterations. Other blocks overlap with their neighbors,
    so they get the bound that the core's dispatch width and pipelines set.
    """
    cycles = simulate(listings, cpu, 1, "Block RThroughput")
    loops = [position for position, listing in enumerate(listings) if is_loop(listing)]
    if loops:
        totals = simulate([split_writeback(listings[position]) for position in loops], cpu, LOOP_ITERATIONS, "Total Cycles")
        for position, total in zip(loops, totals, strict=True):
            cycles[position] = total / LOOP_ITERATIONS
    return cycles
