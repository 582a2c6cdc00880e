# SPDX-License-Identifier: AGPL-3.0-or-later
"""Graphs of stages from threads and event loops. Times are far apart, so that a busy machine changes nothing."""
import asyncio
import contextvars
import functools
import io
import logging
import os
import random
import re
import subprocess
import sys
import threading
import time

import pytest
from doc_examples import page_examples, run_docstring, run_examples
from patience import require_in_time, wait_until, with_growing_patience

from spiraltorch import causal

WHO = contextvars.ContextVar("who")


@pytest.fixture(params=["thread", "loop"])
def ask(request):
    if request.param == "thread":
        return causal.Graph.__call__
    return lambda graph, *inputs, **named: asyncio.run(graph.start(*inputs, **named))


def graph_with(function, **options):
    graph = causal.Graph("x")
    graph.stage(name="better", otherwise="x", **options)(function)
    return graph


def test_examples_hold():
    page, module = run_examples(page_examples("causal")), run_docstring(causal)
    assert page.attempted + module.attempted > 8 and page.failed == module.failed == 0


def test_arguments_threads_and_context(ask):
    graph = causal.Graph("a", "b", skip_threshold=0.01)
    graph.stage(name="never", effect=0.001)(lambda a: 1 / 0)
    graph.stage(name="slow", effect=1, expected=1000)(lambda a: 1 / 0)
    graph.stage(name="needs", effect=1)(lambda slow: 1 / 0)
    graph.stage(name="copes", effect=1)(lambda b, never=5, other=7: (b + never + other, WHO.get(), threading.get_ident()))

    @graph.stage(effect=1)
    async def waited(a):
        await asyncio.sleep(0)
        return a, WHO.get()

    graph.stage(name="last", must=True)(lambda copes, waited, needs: (copes, waited, needs, threading.get_ident()))
    WHO.set("me")
    answer = ask(graph, 1, b=2, ceiling=100)
    copes, both, needs, thread = answer.value
    assert copes[:2] == (14, "me") and both == (1, "me") and needs is None and copes[2] != thread == threading.get_ident()
    assert answer.used == ("copes", "waited", "last") and not answer.late and not answer.failed
    assert re.search(r"never .* below skip_threshold\n(.*\n)*1 answers, 0 of them late", str(graph))


@pytest.mark.parametrize("is_async", [False, True])
@with_growing_patience
def test_what_is_left_behind_is_ended(ask, is_async, patience=1):
    began, ended = threading.Event(), threading.Event()

    def plain(x):
        try:
            began.set()
            while True:
                time.sleep(0.001)
        except causal.LeftBehind:
            ended.set()

    async def waiting(x):
        try:
            began.set()
            await asyncio.sleep(100)
        except asyncio.CancelledError:
            ended.set()
            raise

    graph = graph_with(waiting) if is_async else graph_with(plain, stops=True)
    answer = ask(graph, 1, ceiling=patience)
    require_in_time(began.is_set() and not answer.late)
    assert (answer.value, answer.used, answer.left_behind) == (1, (), ("better",)) and ended.wait(600)


@with_growing_patience
def test_an_abandoned_stage_runs_to_its_end_by_default(ask, patience=1):
    began, free, ended = threading.Event(), [], threading.Event()

    def plain(x):
        began.set()
        wait_until(lambda: free, 0.001)
        ended.set()

    answer = ask(graph_with(plain), 1, ceiling=0.2 * patience)
    was_running = began.is_set()
    time.sleep(0.1)
    free.append(True)
    require_in_time(was_running)
    assert answer.left_behind == ("better",) and ended.wait(60)


@with_growing_patience
def test_a_call_that_still_runs_keeps_its_stage_out_but_not_in_a_child(ask, patience=1):
    began, free, ended = threading.Event(), threading.Event(), []
    graph = graph_with(lambda x: began.set() or ended.append(free.wait(600)) if x else "quick")
    answer = ask(graph, 1, ceiling=0.5 * patience)
    if not began.is_set():
        free.set()
    require_in_time(not free.is_set())
    assert answer.left_behind and ask(graph, 0, ceiling=100).value == 0
    if "asan" not in os.environ.get("LD_PRELOAD", ""):
        child = os.fork()
        if child == 0:
            os._exit(graph(0, ceiling=100).value != "quick")
        assert os.waitpid(child, 0)[1] == 0
    threading.Timer(0.1, free.set).start()
    graph.close()
    assert ended == [True]
    with pytest.raises(ValueError, match="closed"):
        ask(graph, 0, ceiling=1)


def test_exceptions_reach_nothing_but_the_stage():
    def busy(x):
        while causal.time_left() > x:
            pass
        return "done"

    for _ in range(100):
        graph = graph_with(busy)
        assert graph(random.choice([0, 1e-4]), ceiling=0.006).value in ("done", 0, 1e-4)
        assert graph._executor.workers.pool.submit(sum, range(10000)).result() == 49995000
        graph.close()
        assert graph._executor.workers.calls == 0


@with_growing_patience
def test_time_left_and_more_of_it(ask, patience=1):
    def slow(x):
        before = causal.time_left()
        causal.extend(100)
        extended.append(time.monotonic())
        time.sleep(0.7 * patience)
        return before, causal.time_left()

    extended, start = [], time.monotonic()
    answer = ask(graph_with(slow), 0, ceiling=0.6 * patience)
    require_in_time(extended and extended[0] - start < 0.3 * patience)
    assert answer.used and answer.value[0] < 0.6 * patience and answer.value[1] > 100 - (time.monotonic() - start) and not answer.late
    assert causal.time_left() == 86400


def test_failures(ask):
    graph = graph_with(lambda x: int(x))
    graph.stage(name="last", must=True)(lambda better: {"a\n": 1}[better])
    assert ask(graph, "a\n", ceiling=100)[:2] == (1, ("last",)) and graph.look("better").message.startswith("ValueError: invalid literal")
    with pytest.raises(KeyError):
        ask(graph, "3", ceiling=100)
    assert graph.look("last")[1:5] == (2, 1, 0, 1) and len(str(graph).splitlines()) == 4


def test_stages_that_were_thought_slow_are_tried_again():
    graph = causal.Graph()
    graph.stage(name="fails", effect=2, expected=1000)(lambda: 1 / 0)
    graph.stage(name="works", effect=1, expected=1000)(lambda: 1)
    graph.stage(name="last", must=True)(lambda works: works)
    values = [graph(ceiling=10).value for _ in range(60)]
    assert values[0] is None and values[-1] == 1 and graph.look("fails").failed > 0


def test_measured_effects_count_once():
    graph = causal.Graph("x")
    graph.stage(name="features")(lambda x: x)
    graph.stage(name="rerank")(lambda features: features)
    graph.stage(name="last", must=True)(lambda features, rerank: (features is not None) + (rerank or 0))
    for compare in (lambda best, other: best - other, lambda best, other: 1 - abs(best - other)):
        effects = graph.measure([2, 4], compare)
        assert effects["features"] == (1, 1, 1, 2) and effects["rerank"] == pytest.approx((3, 0, 15.706, 2))
    assert graph.look("rerank").effect == 3 and "3 (0 to 15.7)" in str(graph)
    with pytest.raises(RuntimeError, match="better: ran for 0 of 2"):
        graph_with(lambda x: 1 / 0).measure([1, 2], compare)


def test_intervals_hold_the_true_effect():
    draw, graph = random.Random(1), graph_with(lambda x: 0)
    effects = [graph.measure([draw.gauss(0.3, 0.2) for _ in range(12)], lambda best, other: other)["better"] for _ in range(1000)]
    assert 930 <= sum(each.low <= 0.3 <= each.high for each in effects) <= 970


@pytest.mark.parametrize("function, options, text", [
    (lambda later: 0, {}, "new: its argument 'later' is not defined yet"), (lambda: 0, {"name": "x"}, "x: the name is taken"),
    (lambda: 0, {"effect": -1}, "new: its effect"), (lambda: 0, {"effect": float("nan")}, "new: its effect"),
    (lambda: 0, {"otherwise": "maybe"}, "always has a value: x"), (lambda: 0, {"expected": -1}, "expected"),
    (lambda: 0, {"max_abandoned": 0}, "max_abandoned: 0"), (lambda: 0, {"max_abandoned": 2, "must": True}, "never abandoned"),
])
def test_refusals(function, options, text):
    graph = causal.Graph("x")
    graph.stage(name="maybe")(lambda: 0)
    with pytest.raises(ValueError, match=text):
        graph.stage(**{"name": "new", **options})(function)
    with pytest.raises(ValueError, match="maybe gives the answer"):
        graph(1, ceiling=1)
    with pytest.raises(TypeError, match=r"\(x, ceiling=seconds\)"):
        graph(1, 2, ceiling=1)


def test_no_lock_stays_held():
    """Neither that of logging, nor one that is taken before `try`; and `finally` goes to its end."""
    lock, log, given_back = threading.Lock(), logging.Logger("stages"), []
    log.addHandler(logging.StreamHandler(io.StringIO()))

    def careful(x):
        for i in range(300):
            log.info("candidate %d", i)
            lock.acquire()
            try:
                x += 1
            finally:
                time.sleep(0.0001)
                lock.release()
        given_back.append(x)

    for _ in range(15):
        graph = graph_with(careful)
        graph(0, ceiling=0.012)
        graph.close()
        assert not lock.locked() and log.handlers[0].lock.acquire(blocking=False)
        log.handlers[0].lock.release()


def test_stopping_a_stage_collects_no_garbage_under_the_lock_of_the_thread_list():
    """The callback needs that lock, as the end of a thread or of a threading.local does. A collection under it would never return."""
    script = """if True:
        import gc, sys
        from spiraltorch.causal import stopping

        gc.callbacks.append(lambda *_: sys._current_frames())
        for threshold in range(1, 20):
            gc.set_threshold(threshold)
            kept = [[stopping._try({0}, None)] for _ in range(50)]
        assert gc.isenabled()
        gc.disable()
        assert not stopping._try({0}, None) and not gc.isenabled()
    """
    subprocess.run([sys.executable, "-c", script], check=True, timeout=300)


@with_growing_patience
def test_a_closed_loop_keeps_no_stage_out(patience=1):
    async def waiting(x):
        began.set()
        await asyncio.sleep(x)
        return "better"

    began, graph, loop = threading.Event(), graph_with(waiting, max_abandoned=1), asyncio.new_event_loop()
    answer = loop.run_until_complete(graph.start(100, ceiling=0.2 * patience))
    loop.close()
    require_in_time(began.is_set())
    assert answer.left_behind == ("better",) and graph(0, ceiling=600).value == "better"


def test_stages_run_after_the_main_thread_has_returned():
    program = """if True:
        import threading, spiraltorch as st
        graph = st.causal.Graph("x")
        graph.stage(name="twice", otherwise="x")(lambda x: 2 * x)
        threading.Thread(target=lambda: (threading.main_thread().join(), print(graph(4, ceiling=10).value))).start()"""
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900, check=True).stdout == "8\n"


def test_a_graph_within_a_stage_has_its_time():
    inner = graph_with(lambda x: causal.time_left())
    assert 0 < graph_with(lambda x: inner(x, ceiling=1000).value)(0, ceiling=10).value < 10


def test_what_partial_has_bound_stays():
    assert graph_with(functools.partial(lambda x: x, x="bound"))("given", ceiling=10).value == "bound"
    with pytest.raises(TypeError, match="with parentheses"):
        causal.Graph("x").stage(abs)
    with pytest.raises(ValueError, match="is a generator"):
        graph_with(lambda x: (yield x))
