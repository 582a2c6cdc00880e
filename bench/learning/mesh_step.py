# SPDX-License-Identifier: AGPL-3.0-or-later
"""CPU time and memory of one mesh exchange between two processes on the loopback, compared with an all-reduce by PyTorch's gloo backend.

Every parameter changes before each exchange, and by default no keys are used. CPU time is the sum over both processes and all their
threads, with the whole of ``Agent.step()``, less the time of changing the parameters. Memory is the growth of the peak resident set
(Linux).
"""
from __future__ import annotations

import argparse
import multiprocessing
import os
import re
import statistics
import sys
import tempfile
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report
import torch
import torch.distributed

from spiraltorch.mesh import Agent

_TRANSFER = 0.1  # seconds for messages to arrive while the other side would be training


def megabytes(field: str) -> float:
    found = re.search(rf"{field}:\s+(\d+) kB", Path("/proc/self/status").read_text(encoding="ascii"))
    return int(found[1]) * 1024 / 1e6 if found else float("nan")


def mesh_seconds(rank: int, agent: Agent, weights: torch.Tensor, barrier: typing.Any, exchanges: int) -> float:
    """Step the two agents in turns, and return this process's CPU time per completed exchange."""
    start, done, training = time.process_time(), sum(each.exchanges for each in agent.neighbours), 0.0
    for turn in range(2 * exchanges):
        if turn % 2 == rank:
            before = time.thread_time()
            weights.add_(0.001 * (1 + rank))
            training += time.thread_time() - before
            agent.step()
            time.sleep(_TRANSFER)
        barrier.wait()
    return (time.process_time() - start - training) / max(sum(each.exchanges for each in agent.neighbours) - done, 1)


def gloo_seconds(weights: torch.Tensor, exchanges: int) -> float:
    start = time.process_time()
    for _ in range(exchanges):
        torch.distributed.all_reduce(weights)
    return (time.process_time() - start) / exchanges


def work(rank: int, options: argparse.Namespace, folder: str, barrier: typing.Any, addresses: typing.Any, results: typing.Any) -> None:
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    torch.set_num_threads(1)
    torch.manual_seed(rank)
    torch.distributed.init_process_group("gloo", init_method=f"file://{folder}/store", rank=rank, world_size=2)
    weights, others = torch.randn(options.parameters), torch.randn(options.parameters)
    gloo_seconds(others, 2)
    resident = megabytes("VmRSS")
    listen, neighbours = (None, [addresses.get()]) if rank else ("tcp://127.0.0.1:*", [])
    with Agent([weights], rank, listen, neighbours, key=None if options.encrypt else False, joins=False, waits=False) as agent:
        if rank == 0:
            addresses.put(agent.address)
        mesh_seconds(rank, agent, weights, barrier, 7)
        times = [(mesh_seconds(rank, agent, weights, barrier, 4), gloo_seconds(others, 4)) for _ in range(options.repeats)]
        memory = megabytes("VmHWM") - resident
        agent.settle(timeout=60)
    results.put((times, memory, weights[:1000].tolist()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parameters", type=int, default=10_000_000)
    parser.add_argument("--repeats", type=int, default=5)
    parser.add_argument("--encrypt", action="store_true", help="use the default key; gloo never encrypts")
    options, context = parser.parse_args(), multiprocessing.get_context("fork")
    barrier, addresses, results = context.Barrier(2), context.Queue(), context.Queue()
    with tempfile.TemporaryDirectory() as folder:
        workers = [context.Process(target=work, args=(rank, options, folder, barrier, addresses, results), daemon=True) for rank in (0, 1)]
        for worker in workers:
            worker.start()
        times, memory, samples = zip(*(results.get(timeout=600) for _ in workers), strict=True)
    if not torch.allclose(torch.tensor(samples[0]), torch.tensor(samples[1]), atol=2e-6):
        raise SystemExit("the agents have not reached one model")
    mesh, gloo = (statistics.median(a[i] + b[i] for a, b in zip(*times, strict=True)) for i in (0, 1))
    case = f"{options.parameters:,} float32 parameters"
    report.print_versions("torch")
    report.print_table(["Model", "Mesh (CPU ms)", "gloo (CPU ms)", "Speedup", "Added peak memory of an agent (MB)"],
                       [(case, mesh * 1e3, gloo * 1e3, gloo / mesh, max(memory))])
    report.print_slower({case: gloo / mesh})


if __name__ == "__main__":
    main()
