# SPDX-License-Identifier: AGPL-3.0-or-later
"""Counts the instructions that SpiralTorch's CUDA kernels execute on an H100 or H200, without a GPU.

The package plans each call on a driver that runs nothing. NVRTC compiles the call's kernels for sm_90, and an interpreter executes their
machine code on the first rows of the batch. It needs g++, PyTorch, a build with the tests, and `sh tools/get_nvrtc.sh`.

examples, where `count` stands for `python tests/support/cuda_without_gpu.py counting bench/gpu/instructions/run.py`:
  count                                          the default workloads
  count --data all                               each of them on every kind of data
  count medians/4096x600/k0 --data rounded       any shape
  count --only 'routing/4096x'                   workloads of bench/gpu/run.py

It prints CSV. The counts are warp instructions times 32, per element of the input. After the workload, the columns are:
  kernels, launches   what runs; the launch that interpolates a median is left out
  instructions        all that are issued, even if their lanes are idle
  integer_pipe        those among them that need the integer pipe, which runs at half the rate
  spill_accesses      those among them that load or store local memory
  registers           per thread, in the kernel that needs the most
  check               `exact` if the results equal a stable sort's

The exit status is 1 if a result is not exact, or if a kernel cannot be executed.

kinds of data, which bench/gpu/inputs.py defines:
  normal                  normally distributed
  rounded, constant       many ties, and only ties
  ascending, descending   sorted
  masked                  99% are minus infinity
  low-bits                near 1, and different only in their last bits
  sigmoid                 the float32 sigmoid of bfloat16, as in a router
  logits, softmax         as in a language model
"""

from __future__ import annotations

import argparse
import csv
import dataclasses
import os
import re
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[2]))
sys.path.insert(1, str(Path(__file__).resolve().parents[3] / "tests/support"))
sys.path.insert(1, str(Path(__file__).resolve().parents[3] / "tests/nvrtc"))

import cuda_without_gpu
from caching_compiler import installed_compiler

from gpu import workloads
from gpu.inputs import GENERATORS
from gpu.instructions.executor import ARCHITECTURE, LANES, Counts, ExecutionError
from gpu.instructions.launches import Launch, Recorder
from gpu.instructions.sample import Sample
from gpu.result_files import EXACT
from gpu.workloads import Workload

COLUMNS = ["use", "rows", "cols", "k", "dtype", "data", "kernels", "launches", *Counts._fields, "registers", "check"]
NAME_FORM = "USE/ROWSxCOLS/kK[/DTYPE[/DATA]]"


def parse_workload(name: str) -> Workload:
    try:
        workload = Workload.from_name(name)
    except (TypeError, ValueError):
        raise argparse.ArgumentTypeError(f"{name} does not have the form {NAME_FORM}") from None

    requirements = {"at least one row and one column": min(workload.rows, workload.cols) > 0,
                    "k from 0 to COLS": 0 <= workload.k <= workload.cols,
                    f"a dtype among {', '.join(workloads.ELEMENT_BYTES)}": workload.dtype in workloads.ELEMENT_BYTES,
                    f"data among {', '.join(GENERATORS)}": workload.data in GENERATORS,
                    "the dense layout": workload.layout == "dense"}
    for requirement, is_met in requirements.items():
        if not is_met:
            raise argparse.ArgumentTypeError(f"{name} needs {requirement}")
    return workload


def match_workloads(pattern: str) -> list[Workload]:
    try:
        found = [workload for workload in workloads.ALL if workload.layout == "dense" and re.search(pattern, workload.name)]
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{pattern} is not a regular expression: {error}") from None
    if not found:
        raise argparse.ArgumentTypeError(f"no workload matches {pattern}; --only . --list shows their names")
    return found


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("named", nargs="*", type=parse_workload, metavar="WORKLOAD",
                        help=f"{NAME_FORM}; k0 means interpolated medians, and the uses prefill and decoding mean unsorted int32 indices")
    parser.add_argument("--only", type=match_workloads, default=[], metavar="REGEX", help="the dense workloads of the list that match")
    parser.add_argument("--data", nargs="+", choices=[*GENERATORS, "all"], default=[], metavar="KIND",
                        help="kinds of data, or all (default: its own)")
    parser.add_argument("--elements", type=int, default=1 << 18, metavar="N",
                        help="execute whole rows with at least N elements in total (default: %(default)s)")
    parser.add_argument("--list", action="store_true", help="print the names of the chosen workloads, and count nothing")
    return parser


def count(workload: Workload, launches: Sequence[Launch], compiler: Any, min_elements: int) -> dict[str, object]:
    """Return a line of the table."""
    sample = Sample(workload, launches, min_elements)
    kernels = [compiler.compile(launch.source, ARCHITECTURE) for launch in launches]
    counts = [sample.run(launch, compiler.listing(kernel)) for launch, kernel in zip(launches, kernels, strict=True)]

    scale = LANES / (sample.workload.rows * workload.cols)
    per_element = {name: f"{scale * sum(getattr(each, name) for each in counts):.2f}" for name in Counts._fields}
    return {**dataclasses.asdict(workload), "kernels": "+".join(launch.kernel for launch in launches), "launches": len(launches),
            **per_element, "registers": max(kernel.registers for kernel in kernels), "check": sample.check()}


def print_table(chosen: Sequence[Workload], kinds: Sequence[str], compiler: Any, recorder: Recorder, min_elements: int) -> bool:
    """Return whether every result is exact."""
    table = csv.DictWriter(sys.stdout, COLUMNS, extrasaction="ignore", lineterminator="\n")
    table.writeheader()
    is_exact = True
    for shape in chosen:
        launches = recorder.launches(shape)
        for workload in [dataclasses.replace(shape, data=kind) for kind in kinds or [shape.data]]:
            try:
                line = count(workload, launches, compiler, min_elements)
            except ExecutionError as error:
                print(f"{workload.name}: {error}", file=sys.stderr)
                is_exact = False
                continue
            table.writerow(line)
            sys.stdout.flush()
            is_exact &= line["check"] == EXACT
    return is_exact


def main() -> int:
    parser = make_parser()
    options = parser.parse_args()
    chosen = options.named + options.only or workloads.COUNTED
    if options.elements < 1:
        parser.error("--elements must be positive")
    if options.list:
        print(*(workload.name for workload in chosen), sep="\n")
        return 0

    if os.environ.get("ST_CUDA_LIBRARY") != str(cuda_without_gpu.DRIVERS["counting"]):
        sys.exit(f"this needs the counting driver: python tests/support/cuda_without_gpu.py counting {sys.argv[0]}")
    if reason := cuda_without_gpu.obstacle("counting"):
        sys.exit(reason)
    try:
        compiler = installed_compiler()
    except FileNotFoundError as error:
        sys.exit(str(error))
    if compiler.disassembler is None:
        sys.exit("nvdisasm is missing: tools/get_nvrtc.sh installs it")

    kinds = list(GENERATORS) if "all" in options.data else options.data
    with tempfile.TemporaryDirectory() as folder:
        return 0 if print_table(chosen, kinds, compiler, Recorder(Path(folder)), options.elements) else 1


if __name__ == "__main__":
    sys.exit(main())
