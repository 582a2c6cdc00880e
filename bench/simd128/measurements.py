# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the benchmark program, natively or under QEMU, and parses and verifies its output."""
from __future__ import annotations

import collections
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from simd128.builds import execute
from simd128.workloads import Workload, recorded_hashes

INSTRUCTION_SIZE = 4


@dataclass(frozen=True)
class Block:
    """A basic block, and how often it ran."""

    runs: int
    function: str
    code: bytes

    @property
    def length(self) -> int:
        return len(self.code) // INSTRUCTION_SIZE

    @property
    def executed(self) -> int:
        return self.runs * self.length


@dataclass
class Result:
    """One method of one contender on one workload. Only Highway has named methods, and only runs under QEMU have blocks."""

    contender: int
    description: str
    method: str
    elements: int
    value_hash: str
    index_hash: str
    nanoseconds: int
    blocks: list[Block] = field(default_factory=list)

    @property
    def instruction_set(self) -> str:
        return self.description.rpartition("(")[2].removesuffix(")")

    @property
    def executed(self) -> int:
        return sum(block.executed for block in self.blocks)

    def hottest_functions(self, count: int) -> list[tuple[str, float]]:
        """Return functions with their instructions per element."""
        totals: collections.Counter[str] = collections.Counter()
        for block in self.blocks:
            totals[block.function] += block.executed
        return [(function, total / self.elements) for function, total in totals.most_common(count)]


def parse_results(output: str) -> list[Result]:
    rows = (line.split("\t") for line in output.splitlines())
    return [Result(int(contender), description, method, int(elements), value_hash, index_hash, int(nanoseconds))
            for contender, description, method, elements, value_hash, index_hash, nanoseconds in rows]


def parse_regions(log: str) -> list[list[Block]]:
    """Return the blocks of each region in the plugin's log, hottest first."""
    regions: list[list[Block]] = []
    blocks: list[Block] = []
    for line in log.splitlines():
        if line == "end":
            regions.append(sorted(blocks, key=lambda block: -block.executed))
            blocks = []
        else:
            runs, function, code = line.split()
            blocks.append(Block(int(runs), function, bytes.fromhex(code)))
    return regions


def verify(workload: Workload, results: Sequence[Result]) -> None:
    """Exit if a result is wrong. Highway may order ties differently, so the program itself checks its indices."""
    value_hash, index_hash = recorded_hashes()[workload.arguments]
    for result in results:
        if result.value_hash != value_hash or (not result.method and result.index_hash != index_hash):
            sys.exit(f"{workload.name}: wrong result from {result.description} {result.method}".rstrip() +
                     f": the hashes are {result.value_hash} {result.index_hash}, and should be {value_hash} {index_hash}")


def run_natively(program: Path, workload: Workload, rounds: int, contenders: Sequence[str]) -> list[Result]:
    results = parse_results(execute(program, str(rounds), *workload.arguments, *contenders))
    verify(workload, results)
    return results


def run_emulated(program: Path, plugin: Path, workload: Workload, contender: str) -> Result | None:
    """Return the contender's method that executes the fewest instructions, or None if it has none for this workload."""
    log = program.with_name("blocks.log")
    # The Neoverse N1 has no SVE, which the C library would use.
    results = parse_results(execute("qemu-aarch64", "-cpu", "neoverse-n1", "-L", "/usr/aarch64-linux-gnu", "-plugin", f"{plugin},log={log}",
                                    program, "1", *workload.arguments, contender))
    verify(workload, results)
    for result, blocks in zip(results, parse_regions(log.read_text(encoding="utf-8")), strict=True):
        result.blocks = blocks
    return min(results, key=lambda result: result.executed, default=None)
