# SPDX-License-Identifier: AGPL-3.0-or-later
"""The two ways to time a call: CPU time on one thread, or with --all-cores, wall time with every library at its default thread count.

Importing this module sets the libraries' environment variables, so import it before them.
"""
import os
import resource
import sys
import time
from collections.abc import Callable
from typing import TypeVar

OPTION = "--all-cores"
ALL_CORES = OPTION in sys.argv
COUNT = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1

_Result = TypeVar("_Result")

for _name in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "POLARS_MAX_THREADS", "RAYON_NUM_THREADS"):
    if ALL_CORES:
        os.environ.pop(_name, None)
    else:
        os.environ[_name] = "1"


def _cpu_seconds() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


def _wait_for_spinning_threads() -> None:
    """The workers of OpenMP and OpenBLAS spin after a call, and would take cores from the next library."""
    for _ in range(100):
        start = time.process_time()
        time.sleep(0.005)
        if time.process_time() - start < 0.001:
            return


def timed(call: Callable[[], _Result]) -> tuple[float, _Result]:
    """Return the seconds of one call, and its result. CPU time includes child processes."""
    clock = time.perf_counter if ALL_CORES else _cpu_seconds
    if ALL_CORES:
        _wait_for_spinning_threads()
    start = clock()
    result = call()
    return clock() - start, result
