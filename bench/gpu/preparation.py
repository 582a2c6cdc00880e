# SPDX-License-Identifier: AGPL-3.0-or-later
"""What each GPU benchmark does before it measures: it reads its options, finds the GPU, and compiles its kernels."""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import datetime
import functools
import multiprocessing
import os
import re
import shlex
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TypeVar

import torch
from report import describe_processor, progress

import spiraltorch as st

Job = TypeVar("Job")
MEMORY_OF_A_PROCESS = 8 << 30  # on the GPU, for a context and the largest input


def make_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("out", nargs="?", type=Path, metavar="FILE.csv", help="for the measurements; an existing file is replaced")
    parser.add_argument("--list", action="store_true", help="print the names of the cases, and measure nothing")
    parser.add_argument("--only", default="", metavar="REGEX", help="measure only the cases whose names match")
    parser.add_argument("--commit", default="", help="the commit that the installed package was built from, for the file's description")
    return parser


def read_options(parser: argparse.ArgumentParser, names: Iterable[str]) -> tuple[argparse.Namespace, list[str]]:
    """Return the options, and the names of the cases that --only selects. With --list, print those and exit."""
    options = parser.parse_args()
    try:
        chosen = [name for name in names if re.search(options.only, name)]
    except re.error as error:
        parser.error(f"--only: {options.only} is not a regular expression: {error}")
    if not chosen:
        parser.error(f"--only: no case matches {options.only}; --list shows their names")
    if options.list:
        print(*chosen, sep="\n")
        sys.exit()
    if options.out is None:
        parser.error("name a FILE.csv for the measurements")
    return options, chosen


def our_device() -> str:
    return "hip:0" if torch.version.hip else "cuda:0"


def start_gpu(options: argparse.Namespace) -> dict[str, str]:
    """Switch to a stream that can be captured, and return the description of this run. Exit if there is no GPU."""
    if not torch.cuda.is_available():
        sys.exit("PyTorch finds no CUDA or ROCm GPU. To time another GPU, run: spiraltorch check")
    gpu = next(device for device in st.devices() if device.id == our_device())
    if not gpu.available:
        sys.exit(f"{gpu.id} cannot be used: {gpu.reason}")
    torch.cuda.set_stream(torch.cuda.Stream())
    return {"command": shlex.join(["python3", *sys.argv]), "date": str(datetime.date.today()), "gpu": gpu.name, "driver": gpu.driver,
            "cpu": f"{describe_processor()}, {len(os.sched_getaffinity(0))} cores", "commit": options.commit or "unknown",
            "SpiralTorch": st.__version__, "PyTorch": torch.__version__}


def _warm_up(run_once: Callable[[Job], None], job: Job) -> None:
    with contextlib.suppress(Exception):  # the measurement meets the same error, and reports it
        run_once(job)
        torch.cuda.synchronize()
        torch.cuda.empty_cache()


def compile_in_parallel(run_once: Callable[[Job], None], jobs: Sequence[Job]) -> None:
    """Run the jobs in other processes, which fills the kernel cache on disk. A kernel takes about two seconds to compile."""
    processes = min(len(os.sched_getaffinity(0)), torch.cuda.mem_get_info()[0] // MEMORY_OF_A_PROCESS, len(jobs))
    if processes > 1:
        progress(f"Compiling kernels in {processes} processes")
        with concurrent.futures.ProcessPoolExecutor(processes, multiprocessing.get_context("spawn")) as pool:
            list(pool.map(functools.partial(_warm_up, run_once), jobs))
