#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times top-k and medians on a CUDA or ROCm GPU, beside PyTorch, a pure read of the input, and the other peers that are installed.

It needs only the installed package and PyTorch. Every answer is compared with a stable sort, and the exit status is 1 if one of
SpiralTorch's differs. At the end it prints tables in Markdown, which summary.py can make again from the file.

examples:
  python3 bench/gpu/run.py selection.csv
  python3 bench/gpu/run.py selection.csv --only 'sampling/(1|64)x'     --list shows the names
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import torch
from report import progress

from gpu import contenders, preparation, summary, workloads
from gpu.inputs import make_inputs, make_lengths
from gpu.reference import Reference
from gpu.result_files import EXACT, OURS, READ, open_results
from gpu.timing import Captured, Clock, count_inputs
from gpu.workloads import Workload

COLUMNS = ["workload", "library", "setting", "deterministic", "check", "kernel_us", "eager_us"]


def run_once(workload: Workload) -> None:
    for setting in contenders.ours(workload, make_lengths(workload, "cuda")):
        setting.call(make_inputs(workload, 1, "cuda")[0])


@contextlib.contextmanager
def leaving_out_failures(library: str, setting: str) -> Iterator[None]:
    """Each peer has its own errors for a request that it does not take. SpiralTorch must take all."""
    try:
        yield
    except Exception as error:
        if library == OURS:
            raise
        progress(f"  {library}, {setting}: left out: {' '.join(str(error).split())[:200]}")


def measure(workload: Workload, libraries: Sequence[contenders.Library], clock: Clock, write_row: Callable[..., None]) -> bool:
    """Write a row for each setting of each library. Return whether SpiralTorch's answer was exact."""
    inputs, lengths = make_inputs(workload, count_inputs(workload.bytes), "cuda"), make_lengths(workload, "cuda")
    reference = Reference(workload, inputs[0], lengths)
    rows, graphs = [], []
    for library in libraries:
        with leaving_out_failures(library.name, "all further settings"):
            for setting in library.settings(workload, lengths):
                with leaving_out_failures(library.name, setting.name):
                    graph = Captured(setting.call, inputs)
                    check = "" if library.name == READ else reference.check(*graph.answer())
                    rows.append((workload.name, library.name, setting.name, int(setting.is_deterministic), check))
                    graphs.append(graph)

    for row, kernel_us, eager_us in zip(rows, clock.kernel_us(graphs), clock.eager_us(graphs), strict=True):
        write_row(*row, kernel_us, eager_us)
    return all(check == EXACT for _, library, *_, check in rows if library == OURS)


def main() -> int:
    parser = preparation.make_parser(__doc__)
    parser.add_argument("--without", action="append", default=[], choices=[library.name for library in contenders.OPTIONAL],
                        help="leave out a library that is installed, as one that crashes or hangs")
    options, names = preparation.read_options(parser, (workload.name for workload in workloads.ALL))
    chosen = [Workload.from_name(name) for name in names]
    description, libraries = preparation.start_gpu(options), contenders.installed_libraries(options.without)
    description |= {library.name: library.version() for library in libraries if library.name != READ}
    preparation.compile_in_parallel(run_once, chosen)
    clock, wrong = Clock(), []
    with open_results(options.out, description, COLUMNS) as write_row:
        for number, workload in enumerate(chosen, 1):
            progress(f"[{number}/{len(chosen)}] {workload.name}")
            try:
                if not measure(workload, libraries, clock, write_row):
                    wrong.append(workload.name)
            except torch.OutOfMemoryError:
                progress("  left out: this GPU has too little memory")
            torch.cuda.empty_cache()

    if wrong:
        progress(f"SpiralTorch's answer is WRONG for: {', '.join(wrong)}")
        return 1
    summary.print_page(options.out)
    return 0


if __name__ == "__main__":
    sys.exit(main())
