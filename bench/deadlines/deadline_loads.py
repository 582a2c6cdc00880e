# SPDX-License-Identifier: AGPL-3.0-or-later
"""Causal graphs under the loads of a web service, compared with asyncio.wait_for.

    deadline_loads.py stuck       10 requests a second with a 1 s ceiling; every 50th call of a 50 ms stage takes 4 s (25 seconds)
    deadline_loads.py burst       40 simultaneous requests with a 2 s ceiling, for a 50 ms stage
    deadline_loads.py overhead    the time per empty stage of a serial run
"""
import asyncio
import functools
import sys
import time
import timeit
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report

from spiraltorch import causal

Service = typing.Callable[[float], typing.Awaitable[bool]]


def backend(seconds: float) -> bool:
    time.sleep(seconds)
    return True


def by_hand(ceiling: float) -> Service:
    async def serve(seconds: float) -> bool:
        try:
            return await asyncio.wait_for(asyncio.to_thread(backend, seconds), ceiling)
        except TimeoutError:
            return False

    return serve


def by_graph(ceiling: float, parallel: bool, max_abandoned: typing.Optional[int] = None) -> Service:
    graph = causal.Graph("seconds", parallel=parallel)
    graph.stage(effect=1, max_abandoned=max_abandoned)(backend)
    graph.stage(must=True, name="answer")(lambda backend: bool(backend))

    async def serve(seconds: float) -> bool:
        return bool((await graph.start(seconds, ceiling=ceiling)).value)

    return serve


async def compare(ceiling: float, latencies: typing.Sequence[float], interval: float) -> None:
    """Send each request to all services at once, and count the answers that include the stage."""
    services = {"`asyncio.wait_for(asyncio.to_thread(...))`": by_hand(ceiling), "Parallel graph": by_graph(ceiling, True),
                "Serial graph": by_graph(ceiling, False), "Serial graph, `max_abandoned=4`": by_graph(ceiling, False, 4)}
    requests = []
    for seconds in latencies:
        requests.append(asyncio.gather(*(serve(seconds) for serve in services.values())))
        if interval:
            await asyncio.sleep(interval)
    counts = [sum(answers) for answers in zip(*await asyncio.gather(*requests), strict=True)]
    report.print_table(["Service", f"Complete answers, of {len(requests)}"], zip(services, counts, strict=True))
    behind = [name.lower() for name, count in zip(services, counts, strict=True) if count < counts[0]]
    print(f"asyncio completes more answers than: {'; '.join(behind)}." if behind else "asyncio completes no more answers than any graph.")


def overhead() -> None:
    rows = []
    for kind, must, effect, runs in (("Required", True, 0, 1000), ("Skipped", False, 0, 1000), ("Optional, and run", False, 1, 100)):
        graph = causal.Graph("x", skip_threshold=0.5)
        for number in range(7):
            graph.stage(name=f"stage{number}", must=must, effect=effect, otherwise=None if must else "x")(lambda x: x)
        seconds = min(timeit.repeat(functools.partial(graph, 0, ceiling=100), number=runs, repeat=9))
        rows.append((kind, 1e6 * seconds / runs / 7))
    report.print_table(["Stage in Python", "Time per stage (µs)"], rows)


if __name__ == "__main__":
    if sys.argv[1:] == ["stuck"]:
        asyncio.run(compare(1, [4 if number % 50 == 0 else 0.05 for number in range(1, 201)], 0.1))
    elif sys.argv[1:] == ["burst"]:
        asyncio.run(compare(2, [0.05] * 40, 0))
    elif sys.argv[1:] == ["overhead"]:
        overhead()
    else:
        sys.exit(__doc__)
