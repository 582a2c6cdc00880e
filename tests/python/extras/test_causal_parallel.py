# SPDX-License-Identifier: AGPL-3.0-or-later
"""Parallel graphs, overload, errors and plans. Stages wait for events, so the machine's load does not matter."""
import asyncio
import concurrent.futures
import json
import os
import shutil
import signal
import subprocess
import threading
import time
from xml.etree import ElementTree

import pytest

import spiraltorch as st
from spiraltorch import causal

LONG = 1000  # seconds: a ceiling that is never reached


@pytest.fixture(params=["thread", "loop"])
def run(request):
    """Run a plan, or a graph with a ceiling."""
    if request.param == "thread":
        return lambda it, *inputs, **named: (it.run if isinstance(it, causal.Plan) else it)(*inputs, **named)
    return lambda it, *inputs, **named: asyncio.run(it.start(*inputs, **named))


@pytest.fixture(params=[False, True], ids=["serial", "parallel"])
def parallel(request):
    return request.param


@pytest.fixture
def gate():
    event = threading.Event()
    yield event
    event.set()


def shop(parallel=True, products=lambda query: [query]):
    graph = causal.Graph("query", parallel=parallel)
    graph.stage(name="products", must=True, expected=20)(products)
    graph.stage(name="ads", effect=0.25, expected=30)(lambda query: ["ad"])
    graph.stage(name="ranked", effect=0.5, expected=40, otherwise="products")(lambda products: ["best", *products])
    graph.stage(name="page", must=True, expected=5)(lambda ranked, ads=(): [*ranked, *ads])
    return graph


@pytest.mark.parametrize("must", [False, True])
@pytest.mark.parametrize("is_async", [False, True])
def test_independent_stages_overlap(run, must, is_async):
    barrier, graph = threading.Barrier(3, timeout=900), causal.Graph("query", parallel=True)

    async def backend(query):
        return await asyncio.to_thread(barrier.wait)

    for name in "abc":
        graph.stage(name=name, must=must)(backend if is_async else lambda query: barrier.wait())
    graph.stage(name="answer", must=True)(lambda a, b, c: sorted([a, b, c]))
    assert run(graph, "tea", ceiling=LONG)[:2] == ([0, 1, 2], ("a", "b", "c", "answer"))


def test_three_backends_fit_by_their_critical_path(parallel):
    graph = causal.Graph(parallel=parallel)
    for name in "abc":
        graph.stage(name=name, effect=1, expected=0.3)(lambda: 1)
    graph.stage(name="answer", must=True, expected=0.001)(lambda a, b, c: (a, b, c))
    plan = graph.compile(0.55)
    assert (plan.expected_influence, plan.expected_latency) == (3 if parallel else 1, 0.301)


def test_a_stage_starts_before_unrelated_ones_end(run, gate):
    graph = causal.Graph(parallel=True)
    graph.stage(name="slow", must=True)(lambda: gate.wait(60))
    graph.stage(name="first")(lambda: 1)
    graph.stage(name="second", otherwise="slow")(lambda first: gate.set() or 1 / 0)
    graph.stage(name="answer", must=True)(lambda second: second)
    assert run(graph, ceiling=LONG).value is True


def test_requests_queue_for_threads(gate):
    graph = causal.Graph(parallel=True)
    graph.stage(name="profile")(lambda: gate.wait(60))
    graph.stage(name="answer", must=True)(lambda profile: profile)

    async def burst():
        plans = [graph.compile(LONG) for _ in range(40)]
        tasks = [asyncio.create_task(plan.start()) for plan in plans]
        await asyncio.sleep(0)  # every request has now asked for a thread
        gate.set()
        return [answer.value for answer in await asyncio.gather(*tasks)]

    assert asyncio.run(burst()) == [True] * 40


def test_the_wait_for_a_thread_is_not_learned(run):
    graph = causal.Graph(parallel=True, threads=1)
    graph.stage(name="first")(lambda: time.sleep(0.02))
    graph.stage(name="second")(lambda: 1)
    graph.stage(name="answer", must=True)(lambda second: second)
    assert run(plan := graph.compile(LONG)).value == 1
    first, second, _ = plan.steps
    assert second.start >= first.end and graph.look("second").median == pytest.approx(second.end - second.start, abs=1e-6)


def test_a_stuck_thread_starves_only_optional_stages(run, gate):
    graph = causal.Graph(parallel=True, threads=1)
    graph.stage(name="stuck")(lambda: gate.wait(60))
    graph.stage(name="queued")(lambda: 1 / 0)
    for name in "ab":
        graph.stage(name=name, must=True)(lambda: 1)
    graph.stage(name="answer", must=True)(lambda a, b, queued: (a, b, queued))
    answer = run(plan := graph.compile(0.3))
    assert (answer.value, answer.left_behind, plan.skipped) == ((1, 1, None), ("stuck",), {"queued": "no thread"})
    assert causal.replay(plan.record())[-1].steps == plan.steps


@pytest.mark.parametrize("parallel, options, limit", [(False, {}, 1), (False, {"max_abandoned": 3}, 3), (True, {}, 4)])
def test_stuck_calls_switch_a_stage_off_only_at_the_limit(gate, parallel, options, limit):
    graph, entered = causal.Graph("query", parallel=parallel), threading.Semaphore(0)
    graph.stage(name="profile", **options)(lambda query: query == "fine" or entered.release() or gate.wait(60))
    graph.stage(name="answer", must=True)(lambda profile: bool(profile))

    async def abandon_a_call():
        task = asyncio.create_task(graph.start("stuck", ceiling=LONG))
        assert await asyncio.to_thread(entered.acquire, timeout=900)
        task.cancel()
        await asyncio.wait([task])

    for _ in range(limit):
        assert graph("fine", ceiling=LONG).value
        asyncio.run(abandon_a_call())
    assert not graph("fine", ceiling=LONG).value and graph.compile(LONG).skipped == {"profile": "max abandoned"}


@pytest.mark.parametrize("must", [False, True])
def test_aclose_waits_for_cleanup(parallel, must):
    async def main():
        graph, entered, cleaned = causal.Graph("stuck", parallel=parallel), asyncio.Event(), []

        @graph.stage(must=must)
        async def profile(stuck):
            try:
                entered.set()
                await asyncio.sleep(LONG * stuck)
            finally:
                await asyncio.sleep(0.02)
                cleaned.append(stuck)

        graph.stage(name="other", must=True)(lambda: 0)
        task = asyncio.create_task(graph.start(True, ceiling=LONG))
        await entered.wait()
        task.cancel()
        await asyncio.wait([task])
        assert graph.compile(LONG).skipped == {}  # one canceled call does not switch an async stage off
        await graph.aclose()
        assert cleaned == [True]
        with pytest.raises(ValueError, match="closed"):
            await graph.start(False, ceiling=LONG)

    asyncio.run(main())


def test_a_required_failure_cancels_the_others():
    graph, entered, cleaned = causal.Graph(parallel=True), threading.Event(), []

    @graph.stage()
    async def waiting():
        try:
            entered.set()
            await asyncio.sleep(LONG)
        finally:
            await asyncio.sleep(0.02)
            cleaned.append(True)

    graph.stage(name="broken", must=True)(lambda: entered.wait(60) / 0)
    graph.stage(name="answer", must=True)(lambda waiting, broken: 0)
    with pytest.raises(ZeroDivisionError):
        (plan := graph.compile(LONG)).run()
    asyncio.run(graph.aclose())
    assert [step.reason or step.outcome for step in plan.steps] == ["abandoned", "failed", "canceled"]
    assert cleaned  # in the background loop


def test_a_required_stage_leaves_the_event_loop_free(gate):
    graph = causal.Graph(parallel=True)
    graph.stage(name="answer", must=True)(lambda: gate.wait(60))

    async def main():
        asyncio.get_running_loop().call_soon(gate.set)
        return await graph.start(ceiling=LONG)

    assert asyncio.run(main()).value is True


def test_many_threads_share_a_graph():
    graph = shop()
    with concurrent.futures.ThreadPoolExecutor(16) as callers:
        values = list(callers.map(lambda query: graph(query, ceiling=LONG).value, range(100)))
    assert values == [["best", query, "ad"] for query in range(100)] and graph.look("ads")[1:3] == (100, 100)


@pytest.mark.skipif(not hasattr(os, "fork") or "asan" in os.environ.get("LD_PRELOAD", ""), reason="it needs threads after a fork")
def test_a_forked_child_runs_the_graph():
    graph = shop()
    expected = graph("tea", ceiling=LONG).value
    if (child := os.fork()) == 0:
        os._exit(graph("tea", ceiling=LONG).value != expected)
    assert os.waitpid(child, 0)[1] == 0


def test_a_spent_deadline_gives_the_minimal_answer(run, parallel):
    for ceiling in (0.100 - 0.101, 0, float("-inf")):
        assert run(shop(parallel), "tea", ceiling=ceiling)[:3] == (["tea"], ("products", "page"), True)
    with pytest.raises(ValueError, match="ceiling: nan"):
        run(shop(parallel), "tea", ceiling=float("nan"))


def test_each_kind_of_error_is_logged_once(run, parallel, caplog):
    graph = causal.Graph("code", parallel=parallel)
    graph.stage(name="broken", otherwise="code")(lambda code: eval(code))
    for code in ["typo", "1 / 0"] * 5:
        assert run(graph, code, ceiling=LONG).failed == ("broken",)
    assert [record.exc_info[0] for record in caplog.records] == [NameError, ZeroDivisionError]
    assert "'broken' failed" in caplog.text and "Traceback" in caplog.text and graph.look("broken").failed == 10


def test_influence_is_aggregated(parallel):
    graph = causal.Graph("query", skip_threshold=0.05, parallel=parallel)
    graph.stage(effect=0.0, name="features")(lambda query: 1)
    graph.stage(effect=0.0, name="dispensable")(lambda query: 1)
    graph.stage(effect=0.9, name="reranked")(lambda features, dispensable=0: 2 + dispensable)
    graph.stage(must=True, name="answer")(lambda reranked: reranked)
    assert graph("tea", ceiling=LONG).value == 2 and str(graph).count("below skip_threshold") == 1
    assert [step.influence for step in graph.compile(LONG).steps] == [0.9, 0, 0.9, 0]


def test_a_guard_brings_a_stage_below_the_threshold_until_it_recovers():
    pytest.importorskip("numpy")
    topos, graph = st.zspace.Topos(saturation=8), causal.Graph("x", skip_threshold=0.5)
    graph.stage(effect=1, name="guarded", otherwise="x")(lambda x: topos.guard([x]))
    assert sum(len(graph(float("nan"), ceiling=LONG).failed) for _ in range(300)) == 14 and "below skip_threshold" in str(graph)
    assert [len(graph(1.0, ceiling=LONG).used) for _ in range(60)][32:] == [1] * 28 and "below skip_threshold" not in str(graph)


def test_adapt_reaches_a_run_in_progress():
    graph = causal.Graph(skip_threshold=0.5)
    graph.stage(name="first", must=True)(lambda: graph.adapt("second", 1))
    graph.stage(name="second", otherwise="first")(lambda: "ran")
    assert graph(ceiling=LONG).value == "ran"


def test_stepping_through_a_plan():
    plan = shop().compile(100)
    assert (plan.order, plan.expected_latency, plan.expected_influence) == (("products", "ads", "ranked", "page"), 65, 0.75)
    with pytest.raises(st.Error, match="report the end of products first"):
        plan.adapt_with_observation("ranked", seconds=1, outcome="used")
    plan.adapt_with_observation("ads", seconds=10, outcome="failed").adapt_with_observation("products", seconds=70, outcome="used")
    assert (plan.skipped, plan.expected_latency, plan.expected_influence) == ({"ranked": "no time"}, 75, 0)
    plan.adapt_with_observation(extend=30)
    assert (plan.ceiling, plan.skipped, plan.steps[2]) == (130, {}, ("ranked", "used", None, 70, 110, 0.5, False))
    assert [each.expected_latency for each in causal.replay(plan.record())] == [65, 65, 75, 115]
    with pytest.raises(st.Error, match="compile another"):
        plan.run("tea")


@pytest.mark.parametrize("ceiling, observation, value", [
    (45, None, ["tea", "ad"]), (45, {"extend": LONG}, ["best", "tea", "ad"]),
    (LONG, {"stage": "ranked", "seconds": 2 * LONG}, ["tea", "ad"]), (LONG, {"stage": "ads", "outcome": "failed"}, ["best", "tea"]),
])
def test_observations_in_the_middle_of_a_run(run, ceiling, observation, value):
    graph = causal.Graph("query", parallel=True)
    graph.stage(name="ads", effect=0.25)(lambda query: ["ad"])

    @graph.stage(must=True)
    def products(query, ads):
        if observation:
            causal.current_plan().adapt_with_observation(**observation)
        return [query]

    graph.stage(name="ranked", effect=0.5, expected=100, otherwise="products")(lambda products: ["best", *products])
    graph.stage(name="page", must=True)(lambda ranked, ads=(): [*ranked, *ads])
    plan = graph.compile(ceiling)
    assert run(graph, "tea", ceiling=ceiling).value == run(plan, "tea").value == value
    assert causal.replay(plan.record())[-1].steps == plan.steps and causal.current_plan() is None


def test_a_record_outlives_its_graph(run, parallel):
    plan = shop(parallel).compile(LONG)
    before = plan.steps
    assert len(run(plan, "tea")) == 6
    plans = causal.replay(bytearray(plan.record()))
    assert len(plans) == 6 and plans[0].steps == before and plans[-1].to_trace() == plan.to_trace() and plans[-1].record() == plan.record()
    with pytest.raises(st.Error, match="only once"):
        run(plan, "tea")
    with pytest.raises(ValueError, match=r"Graph\.compile"):
        run(plans[0], "tea")
    with pytest.raises(st.Error, match="damaged"):
        causal.replay(plan.record()[:-1])
    with pytest.raises(st.Error, match="not recorded"):
        run(shop(parallel, lambda query: causal.current_plan().record()), "tea", ceiling=LONG)


@pytest.mark.parametrize("arguments, error, text", [
    ({}, ValueError, "give a stage"), ({"stage": "ads"}, ValueError, "give a stage"),
    ({"stage": "ads", "extend": 1}, ValueError, "separate call"), ({"stage": "ads", "outcome": "ok"}, ValueError, "outcome: 'ok'"),
    ({"stage": "ads", "outcome": "used"}, ValueError, "seconds: give"), ({"stage": "ads", "seconds": -1}, ValueError, "seconds: -1"),
    ({"stage": "page", "outcome": "failed"}, ValueError, "page: is required"), ({"stage": "x", "seconds": 1}, KeyError, "not a stage"),
])
def test_invalid_observations_change_nothing(arguments, error, text):
    plan = shop().compile(100)
    before = plan.record()
    with pytest.raises(error, match=text):
        plan.adapt_with_observation(**arguments)
    assert plan.record() == before


NAMES = ['a"] --> x["b', "<b>&amp;</b> \\N", "end", "`*é*` #35;"]


def oddly_named():
    graph = causal.Graph(parallel=True)
    for name in NAMES:
        graph.stage(name=name, must=name != "end", expected=name == "end" and LONG)(lambda: 0)
    return graph


def test_a_trace_has_each_stage_on_its_own_track():
    plan = oddly_named().compile(100)
    plan.run()
    events = [event for event in json.loads(plan.to_trace())["traceEvents"] if event["ph"] != "M"][1:]
    assert [event["name"] for event in events] == NAMES and len({event["tid"] for event in events}) == 4
    assert events[2]["args"]["skipped"] == "no time"
    assert (events[0]["ts"], events[0]["ts"] + events[0]["dur"]) == pytest.approx((1e6 * plan.steps[0].start, 1e6 * plan.steps[0].end))


@pytest.mark.skipif(not shutil.which("dot"), reason="it needs Graphviz")
def test_graphviz_draws_the_names_as_they_are():
    svg = subprocess.run(["dot", "-Tsvg"], input=oddly_named().to_dot().encode(), capture_output=True, check=True, timeout=900).stdout
    texts = [text.text for text in ElementTree.fromstring(svg).iter("{http://www.w3.org/2000/svg}text")]
    assert [text for text in texts if not text.startswith("effect")] == NAMES


def two_backends(stuck, healthy):
    graph = causal.Graph("query", parallel=True, threads=4)
    graph.stage(name="stuck", effect=0.5)(stuck)
    graph.stage(name="healthy", effect=0.2)(healthy)
    graph.stage(name="page", must=True)(lambda stuck=None, healthy=None: (stuck, healthy))
    return graph


async def until(condition):
    deadline = time.monotonic() + 900
    while not condition() and time.monotonic() < deadline:
        await asyncio.sleep(0.001)


@pytest.mark.parametrize("canceled", [0, 5])
def test_a_burst_of_stuck_calls_leaves_threads_to_other_stages(gate, canceled):
    stuck, healthy = [], []
    graph = two_backends(lambda query: stuck.append(query) or (gate.wait() and query), lambda query: healthy.append(query) or query)

    async def burst():
        tasks = [asyncio.create_task(graph.start(i, ceiling=LONG)) for i in range(12)]
        await until(lambda: len(healthy) == 12 and len(stuck) >= 3)
        counts = len(stuck), len(healthy)
        waiting = [tasks.pop(3) for _ in range(canceled)]
        for task in waiting:
            task.cancel()
        await asyncio.gather(*waiting, return_exceptions=True)
        gate.set()
        return counts, await asyncio.gather(*tasks)

    counts, answers = asyncio.run(burst())
    served = [0, 1, 2, *range(3 + canceled, 12)]
    assert counts == (3, 12) and sorted(stuck) == served and [answer.value for answer in answers] == [(i, i) for i in served]
    graph.close()
    assert graph._executor.workers.calls == 0


def only_stage(function, parallel=False):
    graph = causal.Graph("query", parallel=parallel)
    graph.stage(must=True)(function)
    return graph


async def echo(query):
    return query


@pytest.mark.parametrize("error", [SystemExit, KeyboardInterrupt])
def test_the_background_loop_outlives_a_stage_that_exits(parallel, error):
    async def leave(query):
        raise error

    with pytest.raises(error):
        only_stage(leave, parallel)(1, ceiling=LONG)
    assert only_stage(echo, parallel)(2, ceiling=LONG).value == 2


def test_blocking_on_the_background_loop_is_an_error(parallel):
    inner = only_stage(echo, parallel)

    async def blocks(query):
        return inner(query, ceiling=LONG).value

    async def awaits(query):
        return (await inner.start(query, ceiling=LONG)).value

    with pytest.raises(RuntimeError, match=r"^echo: .*await graph\.start"):
        only_stage(blocks, parallel)(1, ceiling=LONG)
    assert only_stage(awaits, parallel)(2, ceiling=LONG).value == 2


@pytest.mark.skipif(not hasattr(signal, "pthread_kill"), reason="needs POSIX signals")
def test_an_interrupt_cancels_a_required_async_stage(gate):
    def interrupt(number, frame):
        if frame.f_code.co_name == "wait" and not interrupted:
            interrupted.append(True)
            raise KeyboardInterrupt

    async def endless(query):
        try:
            while True:
                signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
                await asyncio.sleep(0.01)
        finally:
            gate.set()

    interrupted, before = [], signal.signal(signal.SIGUSR1, interrupt)
    with pytest.raises(KeyboardInterrupt):
        only_stage(endless)(1, ceiling=LONG)
    assert gate.wait(60)
    signal.signal(signal.SIGUSR1, before)


def test_replay_names_its_argument():
    with pytest.raises(TypeError, match="^record: is a str"):
        causal.replay("plan.bin")
