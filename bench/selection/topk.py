#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times sorted top-k with indices, and prints Markdown tables, such as those of docs/benchmarks/topk.md.

`spiraltorch bench` does the timing: it interleaves the implementations, verifies their results, and lets each peer use the fastest of its
methods. `spiraltorch` must be on the PATH, and $ST_BENCH_WORKER must name the peers' worker. `sh bench/update_pages.sh topk` sets up both.
"""
import argparse
import functools
import json
import subprocess
import sys
import timeit
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

from report import Cell, number, print_slower, print_summary, print_table, print_versions, progress
from results import APART, OURS, Case, group_by_case

Record = dict[str, Any]  # one result of `spiraltorch bench --json`
Cases = dict[Case, dict[str, Record]]

PEERS = {"vqsort": "Highway", "numpy": "NumPy", "torch": "PyTorch", "faiss": "Faiss", "jax": "JAX"}
DATA = {"asc": "ascending", "desc": "descending", "equal": "constant", "few": "four values", "neginf": "90% -inf", "narrow": "narrow range"}


def run_bench(arguments: str, *more: str) -> Any:
    """Return the JSON output of `spiraltorch bench`. Exit if a peer is missing or a result is wrong."""
    command = ["spiraltorch", "bench", "--json", "--device", "cpu", *arguments.split(), *more]
    progress(" ".join(command))
    try:
        return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"{error}\n`sh bench/update_pages.sh PAGE` builds spiraltorch and installs the peers.")


def against_peers(arguments: str) -> Cases:
    cases: Cases = group_by_case(run_bench(f"--threads 1 --reps 11 --give-up 1 --against {','.join(PEERS)} {arguments}"))
    return cases


def milliseconds(records: dict[str, Record]) -> dict[str, float]:
    return {name: record["ns"] / 1e6 for name, record in records.items() if record["ns"] is not None}


def peer_versions(records: Iterable[Record]) -> list[str]:
    """The binary heap is part of the benchmark, and has no version of its own."""
    return sorted({record["version"] for record in records if record["impl"] not in (OURS, "heap") and record["version"]}, key=str.lower)


def describe(case: Case) -> str:
    return f"{case.rows}x{case.cols}, k = {case.k}"


def print_comparison(cases: Cases, name_of: Callable[[Case], str] = describe) -> None:
    rows, speedups = [], {}
    for case, records in cases.items():
        times = milliseconds(records)
        ours = times.pop(OURS)
        speedup = min(times.values()) / ours if times else None
        rows.append([name_of(case), float(records[OURS]["ratio"]), ours, *map(times.get, PEERS), speedup])
        if speedup:
            speedups[name_of(case)] = speedup
    print_table(["Case", "Relative time", "SpiralTorch, ms", *(f"{peer}, ms" for peer in PEERS.values()), "Speedup"], rows)
    print_summary(speedups)
    print(f"Noise was at most {number(max(records[OURS]['noise'] for records in cases.values()))}.")
    print_versions(others=peer_versions(record for records in cases.values() for record in records.values()))


def shapes() -> None:
    print_comparison(against_peers("--shapes 16384x128 -k 1,8,32,64")
                     | against_peers("--shapes 1024x4096,8x65536,1x1048576,1x16777216 -k 1,8,64,1024")
                     | against_peers("--shapes 8x65536 -k 16384"))


def common() -> None:
    cases = (against_peers("--shapes 4096x256 -k 8 --dtypes f32,f64") | against_peers("--shapes 4096x257,1024x1024,1024x1025 -k 8")
             | against_peers("--shapes 64x128256 -k 50")
             | against_peers("--shapes 256x4096 -k 1024,4096") | against_peers("--shapes 256x4097 -k 1025,4097"))
    print_comparison(cases, lambda case: f"{case.dtype}, {describe(case)}")


def data() -> None:
    cases = against_peers(f"--shapes 256x4096,8x65536 -k 64,1024 --data {','.join(DATA)}")
    print_comparison(cases, lambda case: f"{DATA[case.data]}, {describe(case)}")


def dtypes() -> None:
    cases = against_peers("--shapes 32x65536 -k 64 --dtypes f16,bf16,f32,f64,u8,i16,i32,i64")
    print_comparison(cases, lambda case: f"{case.dtype}, {describe(case)}")


def threads() -> None:
    sizes = "--shapes 100000x128,1024x4096,8x65536,1x1048576,1x16777216 -k 8,64"
    cases = group_by_case(run_bench(f"{sizes} --threads 1,2 --reps 15 --against {APART}", "--worker", ""))
    rows: list[list[Cell]] = []
    for case in (case for case in cases if case.threads == 2):
        one, two = milliseconds(cases[case._replace(threads=1)]), milliseconds(cases[case])
        rows.append([describe(case), one[OURS], two[OURS], one[OURS] / two[OURS], two[APART] / two[OURS]])
    print_table(["Case", "One thread, ms", "Two threads, ms", "Speedup", "Parallel efficiency"], rows)


def plans() -> None:
    found = run_bench("--regret --with fallback --points 100 --dtypes f32,f16,i64,u8 --threads 1,2 --reps 10 --seed 101")
    summaries = {"Regret": found, "Noise": found["noise"]}
    rows = [(name, float(ratios["geomean"]), float(ratios["p95"]), float(ratios["worst"])) for name, ratios in summaries.items()]
    print_table([f"{found['points']} requests", "Geometric mean", "95th percentile", "Worst"], rows)
    worst = max(found["cases"], key=lambda case: case["bound"])
    print("The largest lower bound is {}, for {kind} of {rows}x{cols} {dtype} with k = {k} and threads = {threads}."
          .format(number(worst["bound"]), **worst))


def overhead() -> None:
    import numpy as np
    import torch

    import spiraltorch as st

    array = np.random.default_rng(0).standard_normal(8, dtype=np.float32)
    tensor = torch.from_numpy(array)

    def sort_and_take() -> tuple[Any, Any]:
        indices = array.argsort()[:-4:-1]
        return array[indices], indices

    calls: dict[tuple[str, str], Callable[[], Any]] = {
        ("NumPy array", OURS): functools.partial(st.topk, array, 3), ("NumPy array", "peer"): sort_and_take,
        ("PyTorch tensor", OURS): functools.partial(st.topk, tensor, 3),
        ("PyTorch tensor", "peer"): functools.partial(torch.topk, tensor, 3)}
    if len({tuple(call()[1].tolist()) for call in calls.values()}) != 1:
        sys.exit("the results differ")
    times = dict.fromkeys(calls, float("inf"))
    for _ in range(60):
        times = {name: min(times[name], timeit.timeit(call, number=2000) / 2000 * 1e6) for name, call in calls.items()}
    peers = {"NumPy array": "`argsort` and indexing", "PyTorch tensor": "`torch.topk`"}
    speedups = {kind: times[kind, "peer"] / times[kind, OURS] for kind in peers}
    print_table(["Input", "`st.topk`, µs", "Peer", "Peer, µs", "Speedup"],
                [[kind, times[kind, OURS], peer, times[kind, "peer"], speedups[kind]] for kind, peer in peers.items()])
    print_slower(speedups)
    print_versions("numpy", "torch")


def main() -> None:
    parts = {part.__name__: part for part in (shapes, common, data, dtypes, threads, plans, overhead)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=parts)
    parts[parser.parse_args().part]()


if __name__ == "__main__":
    main()
