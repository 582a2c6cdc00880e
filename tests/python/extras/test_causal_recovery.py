# SPDX-License-Identifier: AGPL-3.0-or-later
"""Speculative calls in the Python executors. tests/unit/algorithms/test_causal_recovery.c covers the timing, with a simulated clock."""
import asyncio
import threading
import typing

import pytest

from spiraltorch import _engine, causal

CEILING = 1000  # seconds; never reached
RETURNED = 3  # st_causal_outcome


def teach_outage(graph: causal.Graph, number: int) -> None:
    """Record a full window of calls that took far longer than the ceiling."""
    for _ in range(64):
        _engine.causal_record(graph._core, number, RETURNED, 100 * CEILING * 10**9)


async def echo(query: str) -> str:
    return query


@pytest.mark.parametrize("parallel", [False, True])
@pytest.mark.parametrize("in_loop", [False, True])
@pytest.mark.parametrize("function", [echo, lambda query: query], ids=["async", "thread"])
def test_fast_requests_are_served_despite_a_slow_median(parallel: bool, in_loop: bool, function: typing.Any) -> None:
    graph = causal.Graph("query", parallel=parallel)
    graph.stage(name="backend", effect=1)(function)
    graph.stage(name="answer", must=True)(lambda backend: backend)
    teach_outage(graph, 0)
    for _ in range(3):
        answer = asyncio.run(graph.start("tea", ceiling=CEILING)) if in_loop else graph("tea", ceiling=CEILING)
        assert answer.value == "tea" and graph.look("backend").median > CEILING
    plan = graph.compile(CEILING)
    assert plan.steps[0].outcome == "abandoned" and plan.expected_latency < 0.91 * CEILING
    assert plan.run("tea").value == "tea" and causal.replay(plan.record())[-1].steps == plan.steps
    assert graph.compile(CEILING).adapt_with_observation("backend", seconds=2 * CEILING).skipped == {"backend": "no time"}


@pytest.mark.parametrize("parallel", [False, True])
@pytest.mark.parametrize("has_rival, speculative_calls", [(False, 4), (True, 2)])
def test_speculative_calls_take_only_spare_threads(parallel: bool, has_rival: bool, speculative_calls: int) -> None:
    graph, gate = causal.Graph("stuck", parallel=parallel, threads=4), threading.Event()
    graph.stage(name="slow", effect=1)(lambda stuck: gate.wait())
    if has_rival:
        graph.stage(name="healthy", effect=1)(lambda slow=None: True)
    graph.stage(name="answer", must=True)(lambda slow, healthy=True: (slow, healthy))
    teach_outage(graph, 0)

    async def burst() -> None:
        tasks = [asyncio.create_task(graph.start(True, ceiling=CEILING)) for _ in range(speculative_calls)]
        await asyncio.sleep(0)  # each has now taken a thread
        try:
            answer = await asyncio.wait_for((plan := graph.compile(CEILING)).start(True), 60)
        finally:
            gate.set()
        assert plan.skipped == {"slow": "no thread"} and ("healthy" in answer.used) == has_rival
        assert all("slow" in each.used for each in await asyncio.gather(*tasks))

    asyncio.run(burst())
    graph.close()
    assert graph._executor.workers.calls == 0
