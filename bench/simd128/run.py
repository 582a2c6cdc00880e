#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the 128-bit SIMD kernels, compared with Highway. bench/simd128/README.md describes the method.

  time    times SSE4.2 and AVX2 on x86-64, or NEON and the portable kernels on ARM
  count   counts executed AArch64 instructions under QEMU
  mca     estimates the cycles of those instructions on ARM cores with llvm-mca

Without --library, each mode first builds the library in build/simd128, which takes a few minutes. A wrong result stops the run.
"""
from __future__ import annotations

import argparse
import os
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import Cell, geometric_mean, number, print_slower, print_table, print_versions
from simd128 import builds, cycles
from simd128.measurements import Result, run_emulated, run_natively
from simd128.workloads import FULL, SMALL

HIGHWAY = "Highway"
COMPILERS = ("clang", "zig")
CORES = "apple-m1,neoverse-n1,neoverse-v1,neoverse-v2"
Column = dict[str, Result]  # by workload


def highway_prefix(option: str | None, cross: bool) -> Path | None:
    if option is None:
        return builds.install_highway(cross)
    if option != "none" and not Path(option, "include/hwy").is_dir():
        sys.exit(f"--highway: {option} has no include/hwy; give the prefix of an installed Highway, or none")
    return None if option == "none" else Path(option).resolve()


def ratios(numerators: Mapping[str, float], denominators: Mapping[str, float]) -> dict[str, float]:
    return {name: value / denominators[name] for name, value in numerators.items()}


def print_comparison(workloads: Sequence[str], figures: Mapping[str, Mapping[str, float]], pairs: Sequence[tuple[str, str]]) -> None:
    """Print a column for each contender's figures, and one for the ratio of each pair, with its geometric mean."""
    quotients = {f"{above} / {below}": ratios(figures[above], figures[below]) for above, below in pairs}
    columns = [*figures.values(), *quotients.values()]
    rows: list[list[Cell]] = [[f"`{name}`", *(column.get(name) for column in columns)] for name in workloads]
    if quotients:
        rows.append(["geometric mean", *[None] * len(figures), *(geometric_mean(column.values()) for column in quotients.values())])
    print_table(["workload", *figures, *quotients], rows)


def print_highway(column: Column) -> None:
    print_table(["workload", "Highway's best method"], [[f"`{name}`", result.method] for name, result in column.items()])
    print_versions(others={result.description for result in column.values()})


def time_workloads(options: argparse.Namespace, folder: Path) -> None:
    library = options.library or builds.build_native_library()
    highway = highway_prefix(options.highway, cross=False)
    program = builds.build_program(folder, highway=highway)
    disabled = ("", "neon") if builds.ON_ARM else ("avx512,avx2", "avx512")  # for the 128-bit kernels, and for those compared with them
    contenders = [f"{sets}:{path}" for path in (library, options.baseline) if path for sets in disabled]
    columns: dict[str, Column] = {}
    for name in options.workloads:
        workload = (SMALL if options.small else FULL)[name]
        results = run_natively(program, workload, options.rounds, [*contenders, *["highway"] * bool(highway)])
        if results[0].instruction_set == results[1].instruction_set:
            sys.exit(f"only the {results[0].instruction_set} kernels of {library} run here; the benchmark compares two instruction sets")
        for result in sorted(results, key=lambda result: (result.contender, result.nanoseconds)):
            label = HIGHWAY if result.method else ("baseline " if result.contender >= len(disabled) else "") + result.instruction_set
            columns.setdefault(label, {}).setdefault(name, result)
    times = {label: {name: result.nanoseconds / result.elements for name, result in column.items()} for label, column in columns.items()}
    narrow, other = list(columns)[:2]
    pairs = [(narrow, other), *((label, f"baseline {label}") for label in (narrow, other) if f"baseline {label}" in columns)]
    print("Nanoseconds per element:\n")
    print_comparison(options.workloads, times, [*pairs, *[(HIGHWAY, narrow)] * (HIGHWAY in columns)])
    if HIGHWAY in columns:
        print_slower(ratios(times[HIGHWAY], times[narrow]))
        print_highway(columns[HIGHWAY])


def emulate(options: argparse.Namespace, folder: Path) -> dict[str, Column]:
    """Return the executed blocks of each library, and of Highway."""
    libraries = dict(options.library or [(compiler, builds.build_aarch64_library(compiler)) for compiler in options.compiler or COMPILERS])
    plugin = builds.build_plugin(folder)

    def run_all(program: Path, contender: str) -> Column:
        return {name: result for name in options.workloads if (result := run_emulated(program, plugin, SMALL[name], contender))}

    columns = {label: run_all(builds.build_program(folder, cross=True, static_library=path), ":") for label, path in libraries.items()}
    for label, column in columns.items():
        if any(result.instruction_set != "neon" for result in column.values()):
            sys.exit(f"{libraries[label]} did not run NEON kernels; build it with -DST_ISAS=neon")
    highway = highway_prefix(options.highway, cross=True)
    if highway and (column := run_all(builds.build_program(folder, cross=True, highway=highway), "highway")):
        columns[HIGHWAY] = column
    return columns


def count_instructions(options: argparse.Namespace, folder: Path) -> None:
    columns = emulate(options, folder)
    counts = {label: {name: result.executed / result.elements for name, result in column.items()} for label, column in columns.items()}
    ours = [label for label in columns if label != HIGHWAY]
    print("Executed AArch64 instructions per element:\n")
    print_comparison(options.workloads, counts, [(HIGHWAY, label) for label in ours if HIGHWAY in columns])
    if HIGHWAY in columns:
        print_highway(columns[HIGHWAY])
    if options.functions:
        print_table(["workload", "library", "hottest functions, with their instructions per element"],
                    [[f"`{name}`", label, ", ".join(f"`{function}` {number(count)}" for function, count in
                                                    columns[label][name].hottest_functions(options.functions))]
                     for name in options.workloads for label in ours])


def estimate_cycles(options: argparse.Namespace, folder: Path) -> None:
    cycles.llvm_suffix()  # a missing tool is reported before the builds
    columns = emulate(options, folder)
    cores = options.cores.split(",")
    rows: list[list[Cell]] = []
    details = []
    for name in options.workloads:
        for label, result in ((label, column[name]) for label, column in columns.items() if name in column):
            blocks = cycles.hot_blocks(result.blocks)
            listings = cycles.disassemble(blocks)
            by_core = {core: cycles.block_cycles(listings, core) for core in cores}
            scale = result.executed / sum(block.executed for block in blocks) / result.elements
            rows.append([f"`{name}`", label, *(scale * sum(block.runs * each for block, each in zip(blocks, by_core[core], strict=True))
                                               for core in cores)])
            for position, block in enumerate(blocks[:options.blocks]):
                estimates = ", ".join(f"{core} {number(by_core[core][position])}" for core in cores)
                details += [f"`{name}`, {label}: {block.length} instructions in `{block.function}`, {block.executed / result.executed:.0%} "
                            f"of those executed. Cycles: {estimates}.\n", "```", *listings[position], "```\n"]
    print(f"Cycles per element, as estimated by llvm-mca {cycles.llvm_version(cycles.llvm_suffix())}:\n")
    print_table(["workload", "library", *cores], rows)
    if HIGHWAY in columns:
        print_versions(others={result.description for result in columns[HIGHWAY].values()})
    for line in details:
        print(line)


def existing_file(text: str) -> Path:
    if not Path(text).is_file():
        raise argparse.ArgumentTypeError(f"{text} is not a file")
    return Path(text).resolve()


def labeled_library(text: str) -> tuple[str, Path]:
    """Parse [LABEL=]PATH. The default label is the name of the library's folder."""
    label, _, path = text.rpartition("=")
    library = existing_file(path)
    return label or library.parent.name, library


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is not a positive integer")
    return int(text)


def workload_names(text: str) -> list[str]:
    if unknown := [name for name in text.split(",") if name not in FULL]:
        raise argparse.ArgumentTypeError(f"{unknown[0]} is not a workload; choose from {', '.join(FULL)}")
    return text.split(",")


def parse_arguments() -> argparse.Namespace:
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--workloads", type=workload_names, default=list(FULL), metavar="NAME,...", help="the default is all")
    common.add_argument("--highway", metavar="PREFIX", help="an installed Highway, or none; the default is conda-forge's, by micromamba")
    emulated = argparse.ArgumentParser(add_help=False, parents=[common])
    source = emulated.add_mutually_exclusive_group()
    source.add_argument("--library", type=labeled_library, action="append", metavar="[LABEL=]PATH",
                        help="an AArch64 libspiraltorch.a; may be repeated")
    source.add_argument("--compiler", choices=COMPILERS, action="append", help="what builds the library; the default is both")

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    modes = parser.add_subparsers(required=True)
    timing = modes.add_parser("time", parents=[common])
    timing.add_argument("--library", type=existing_file, metavar="PATH", help="the shared library to measure")
    timing.add_argument("--baseline", type=existing_file, metavar="PATH", help="a second shared library to compare it with")
    timing.add_argument("--rounds", type=positive, default=7, help="the best of this many calls counts (default: %(default)s)")
    timing.add_argument("--small", action="store_true", help="use the small sizes of the other modes")
    timing.set_defaults(mode=time_workloads)
    counting = modes.add_parser("count", parents=[emulated])
    counting.add_argument("--functions", type=positive, default=0, metavar="N", help="also list the N hottest functions")
    counting.set_defaults(mode=count_instructions)
    estimating = modes.add_parser("mca", parents=[emulated])
    estimating.add_argument("--cores", default=CORES, metavar="NAME,...", help="LLVM's names of cores (default: %(default)s)")
    estimating.add_argument("--blocks", type=positive, default=0, metavar="N", help="also print the N hottest blocks, with their cycles")
    estimating.set_defaults(mode=estimate_cycles)
    options = parser.parse_args()
    labels = [label for label, _ in options.library or []] if options.mode != time_workloads else []
    if len({*labels, HIGHWAY}) <= len(labels):
        parser.error(f"--library: the labels must differ from each other and from {HIGHWAY}; write LABEL=PATH")
    return options


def main() -> None:
    options = parse_arguments()
    with tempfile.TemporaryDirectory() as folder:
        os.environ["SPIRALTORCH_HOME"] = folder  # without the user's tuning results
        options.mode(options, Path(folder))


if __name__ == "__main__":
    main()
