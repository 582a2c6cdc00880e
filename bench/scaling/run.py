#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Models the speedup of each selection function on 16 and 64 cores, on a machine with any number of them.

Work items run one at a time, and their CPU times are scheduled on simulated workers (pool_model.h). Memory bandwidth and the time to wake
threads are ignored, so the speedups are upper bounds. The program is compiled against the static library in ST_BUILD (default:
build/release). It needs a linker with --wrap.
"""
import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import ROOT, Cell, print_table


class Work(NamedTuple):
    total: int
    serial: int
    busiest: int

    @property
    def elapsed(self) -> int:
        return self.serial + self.busiest


def compile_model(build: Path, program: Path, arguments: Sequence[str | Path]) -> Path:
    """Compile sources that include the model, and link them with the static library of a build."""
    cache = (build / "CMakeCache.txt").read_text(encoding="utf-8").splitlines()
    source, compiler = (next(line.partition("=")[2] for line in cache if line.startswith(name))
                        for name in ("CMAKE_HOME_DIRECTORY:", "CMAKE_C_COMPILER:"))
    optional = [f"-l{name}" for name in ("jansson", "hiredis") if f"{name.upper()}_FOUND:INTERNAL=1" in cache]
    subprocess.run([compiler, "-std=gnu23", "-O2", *arguments, f"-I{source}/include", build / "libspiraltorch.a",
                    *optional, "-lm", "-lpthread", "-ldl", "-Wl,-S,--wrap=st_pool_run,--wrap=st_pool_run_stoppable", "-o", program],
                   check=True)
    return program


def parse_work(output: str) -> dict[str, dict[int, Work]]:
    """Return the work of each case by thread count."""
    cases: dict[str, dict[int, Work]] = {}
    for line in output.splitlines():
        name, threads, *work = line.split("\t")
        cases.setdefault(name, {})[int(threads)] = Work(*map(int, work))
    return cases


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help="run only these cases; a part of a name selects all that contain it")
    parser.add_argument("--baseline", type=Path, metavar="BUILD", help="another build folder, whose one thread the speedups refer to")
    parser.add_argument("--repeats", type=int, default=3)
    arguments = parser.parse_args()

    def measure(build: Path, defines: Sequence[str] = ()) -> dict[str, dict[int, Work]]:
        with tempfile.TemporaryDirectory() as folder:
            program = compile_model(build, Path(folder, "scaling_model"), [*defines, *sorted(ROOT.glob("bench/scaling/*.c"))])
            return parse_work(subprocess.check_output([program, "time", str(arguments.repeats), *arguments.names], text=True))

    cases = measure(Path(os.environ.get("ST_BUILD", ROOT / "build/release")))
    if not cases:
        parser.error("no case has such a name")
    baseline = measure(arguments.baseline, ["-DST_SCALING_BASELINE"]) if arguments.baseline else cases
    rows: list[list[Cell]] = []
    for name, work in cases.items():
        one, reference = work[1].total, baseline.get(name, work)[1].total
        against_baseline = [reference / one] if arguments.baseline else []
        rows.append([name, one / 1e6, *against_baseline, reference / work[16].elapsed, reference / work[64].elapsed,
                     100 * work[16].serial / work[16].total, work[16].total / one, work[64].total / one])
    print_table(["Call", "1 thread (ms)", *["Speedup, 1 thread"] * bool(arguments.baseline), "Upper bound of speedup, 16 cores", "64 cores",
                 "Serial part (%)", "Total CPU time over 1 thread's, 16 threads", "64 threads"], rows)


if __name__ == "__main__":
    main()
