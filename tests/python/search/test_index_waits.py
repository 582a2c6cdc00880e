# SPDX-License-Identifier: AGPL-3.0-or-later
"""Event loops, greenlets and process pools beside a transaction, and the waits for another process's lock."""

import asyncio
import contextlib
import contextvars
import importlib.util
import multiprocessing
import os
import subprocess
import sys
import threading
import time
import types
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest

import spiraltorch as st
from spiraltorch._search import transactions

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
PATIENCE = 300
shared = None  # the index that forked workers inherit


@pytest.fixture(name="path")
def index_path(tmp_path):
    return tmp_path / "a.index"


@pytest.mark.parametrize("fails", [False, True])
def test_a_loop_that_the_block_runs_joins(path, fails):
    async def add(name):
        await asyncio.sleep(0)
        index.add([1.0], name)

    index, loop = st.Index.open(path), asyncio.new_event_loop()
    loop.call_soon(index.add, [1.0], "callback")
    earlier = loop.create_task(add("earlier task"))
    with asyncio.Runner() as runner, pytest.raises(KeyError) if fails else contextlib.nullcontext(), index.transaction():
        runner.run(add("runner"))
        loop.run_until_complete(earlier)
        if fails:
            raise KeyError
    loop.close()
    assert list(index) == list(st.Index.load(path)) == ([] if fails else ["runner", "callback", "earlier task"])


def test_a_loop_joins_below_a_coroutine_that_is_stepped_as_in_ipython(path):
    async def add():
        index.add([1.0], "row")

    async def cell():
        with asyncio.Runner() as runner, index.transaction():
            runner.run(add())

    index = st.Index.open(path)
    with pytest.raises(StopIteration):
        cell().send(None)
    assert list(st.Index.load(path)) == ["row"]


@pytest.fixture(name="advance")
def manual_clock(monkeypatch):
    """Return a function that advances the clock, and returns when a waiting thread has acted on the new time."""
    now, polled, acquire = [0.0], threading.Event(), transactions._acquire_soon
    monkeypatch.setattr(transactions, "time", types.SimpleNamespace(monotonic=lambda: now[0]))
    monkeypatch.setattr(transactions, "POLL_SECONDS", 0.001)
    monkeypatch.setattr(transactions, "_acquire_soon", lambda lock: polled.set() or acquire(lock))

    def advance(seconds):
        now[0] += seconds
        for _ in range(2):
            polled.clear()
            assert polled.wait(PATIENCE)

    return advance


def test_a_wait_warns_once_when_the_transaction_has_been_idle_for_a_minute(path, advance):
    index = st.Index.open(path)
    with warnings.catch_warnings(record=True, action="always") as caught, ThreadPoolExecutor(1) as pool, index.transaction():
        line = sys._getframe().f_lineno - 1
        pool.submit(contextvars.Context().run, lambda: index.add([1.0], "theirs"))
        advance(0)
        advance(59)
        index.add([1.0], "ours")
        advance(59)
        assert not caught
        advance(2)
        assert len(caught) == 1
        advance(1000)
    assert [(each.category, each.filename) for each in caught] == [(st.TransactionWarning, __file__)]
    assert f"began at {__file__}:{line}," in str(caught[0].message) and "`with` statement yields" in str(caught[0].message)
    assert list(index) == ["ours", "theirs"]


def test_a_long_change_or_commit_is_not_idleness(path, advance, monkeypatch):
    index, commit = st.Index.open(path), st._engine.index_commit
    monkeypatch.setattr(st._engine, "index_commit", lambda handle: advance(100) or commit(handle))
    with warnings.catch_warnings(record=True, action="always") as caught, ThreadPoolExecutor(1) as pool, index.transaction():
        pool.submit(contextvars.Context().run, index.add, [1.0], "theirs")
        advance(0)
        transactions.writers_of(index).change(index, advance, 100)
        advance(59)
    assert not caught and list(index) == ["theirs"]


def test_the_warning_as_an_error_ends_the_deadlock_of_a_pool(path, monkeypatch):
    index = st.Index.open(path)
    monkeypatch.setattr(transactions, "TIMEOUT_SECONDS", 0)
    with warnings.catch_warnings(action="error"), ThreadPoolExecutor(2) as pool, index.transaction():
        for future in [pool.submit(contextvars.Context().run, index.add, [1.0], name) for name in "ab"]:
            assert isinstance(future.exception(PATIENCE), st.TransactionWarning)
    assert not list(index)


def test_a_thread_that_the_block_s_loop_awaits_does_not_wait_forever(path, monkeypatch):
    async def add():
        await asyncio.wait_for(asyncio.to_thread(index.add, [1.0], "late"), PATIENCE)

    index, loop = st.Index.open(path), asyncio.new_event_loop()
    earlier = loop.create_task(add())
    monkeypatch.setattr(transactions, "TIMEOUT_SECONDS", 0)
    with contextlib.closing(loop), index.transaction(), pytest.raises(st.Error, match="has not ended within a minute"):
        loop.run_until_complete(earlier)


def test_a_loop_in_a_pool_thread_s_next_job_does_not_join(path):
    async def add():
        index.add([1.0], "theirs")

    index = st.Index.open(path)
    block = index.transaction()
    contextvars.Context().run(block.__enter__)
    with pytest.raises(st.Error, match="would block the event loop"):
        asyncio.run(add())
    block.__exit__(None, None, None)


GREENLETS = """
import sys
if sys.argv[2] == "patched":
    from gevent import monkey
    monkey.patch_all()
import asyncio, threading, unittest.mock, gevent, gevent.event, gevent.pool, spiraltorch as st

index, is_open = st.Index.open(sys.argv[1]), gevent.event.Event()

def add(name):
    index.add([1.0], name)

def add_when_open(name):
    is_open.wait()
    add(name)

def request(fails):
    others = [gevent.spawn(add_when_open, f"spawned before {fails}")]
    try:
        with index.transaction():
            is_open.set()
            if sys.argv[2] == "patched":
                others.append(threading.Thread(target=add, args=(f"thread {fails}",)))
                others[-1].start()
            gevent.spawn(lambda: gevent.spawn(add, f"grandchild {fails}").get()).get()
            gevent.pool.Pool(2).map(add, [f"a {fails}", f"b {fails}"])
            gevent.sleep(0.05)
            assert len(index) == before + 3, list(index)
            if fails:
                raise KeyError
    except KeyError:
        pass
    for other in others:
        other.join()
    is_open.clear()

for fails in False, True:
    before = len(index)
    gevent.spawn(request, fails).get()
outsiders = ["spawned before"] + ["thread"] * (sys.argv[2] == "patched")
expected = [f"{name} {fails}" for name in outsiders for fails in (False, True)] + ["grandchild False", "a False", "b False"]
assert sorted(index) == sorted(expected), list(index)

def hold(opened, name):
    with opened.transaction():
        opened.add([1.0], name)
        is_open.set()
        gevent.sleep(0.05)

for opened in index, st.Index.open(sys.argv[1]):  # the main greenlet lets the holder of either lock run
    holder = gevent.spawn(hold, opened, f"holder {opened is index}")
    is_open.wait()
    index.save()
    assert f"holder {opened is index}" in index
    holder.get()
    is_open.clear()

def add_raw():
    try:
        add("raw")
    except st.Error:
        has_failed.set()

has_failed, transactions = gevent.event.Event(), sys.modules["spiraltorch._search.transactions"]
with index.transaction(), unittest.mock.patch.object(transactions, "TIMEOUT_SECONDS", 0):
    gevent.spawn_raw(add_raw)
    assert has_failed.wait(60)

async def add_in_loop():
    add("another request's loop")

other = gevent.spawn(lambda: is_open.wait() and add_in_loop().send(None))
with index.transaction():
    is_open.set()
    other.join(0.2)
    assert "another request's loop" not in index
"""


@pytest.mark.skipif(importlib.util.find_spec("gevent") is None, reason="needs gevent; tools/get_python_peers.sh installs it")
@pytest.mark.parametrize(("mode", "variables"), [("patched", {}), ("patched", {"PURE_PYTHON": "1"}), ("plain", {})])
def test_only_greenlets_that_are_spawned_in_the_block_join(path, mode, variables):
    environment = {**os.environ, **variables, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
    done = subprocess.run([sys.executable, "-c", GREENLETS, path, mode], env=environment, timeout=PATIENCE, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def look(_=None):
    return sorted(shared), "kept" in shared, shared.search([1.0], 1).ids[0]


def open_shared(path):
    global shared
    shared = st.Index.open(path)
    with shared.transaction():
        shared.add([5.0], "kept")


@needs_fork
def test_a_pool_that_another_thread_forks_has_the_state_from_before(path):
    def look_from_pool():
        with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as pool:
            return pool.map_async(look, range(3), 1).get(PATIENCE)

    open_shared(path)
    with shared.transaction(), ThreadPoolExecutor(1) as other:
        shared.add([1.0], "undone")
        shared.remove("kept")
        assert other.submit(look_from_pool).result(PATIENCE) == [(["kept"], True, "kept")] * 3


def accepted_columns():
    """The sets of column labels that a query of the shared index may have."""
    import pandas as pd

    accepted = []
    for label in ("undone", "other"):
        with contextlib.suppress(ValueError):
            shared.search(pd.DataFrame({label: [1.0]}), 1)
            accepted.append(label)
    return accepted


@needs_fork
def test_a_pool_that_another_thread_forks_has_no_uncommitted_labels(path):
    def ask_pool():
        with multiprocessing.get_context("fork").Pool(1) as pool:
            return pool.apply_async(accepted_columns).get(PATIENCE)

    pd = pytest.importorskip("pandas")
    open_shared(path)
    with shared.transaction(), ThreadPoolExecutor(1) as other:
        shared.add(pd.DataFrame({"undone": [1.0]}), ["new"])
        assert accepted_columns() == ask_pool() == ["undone"]
        assert other.submit(ask_pool).result(PATIENCE) == ["undone", "other"]


@needs_fork
def test_the_block_s_own_pool_has_its_rows_also_in_replaced_workers(path):
    open_shared(path)
    with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as earlier, shared.transaction():
        shared.add([1.0], "new")
        with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as own:
            assert own.map_async(look, range(3), 1).get(PATIENCE) == [(["kept", "new"], True, "new")] * 3
        assert earlier.map_async(look, range(3), 1).get(PATIENCE) == [(["kept"], True, "kept")] * 3


def test_waits_for_the_file_do_not_add_up_or_hold_a_refresh_up(path, monkeypatch):
    """The clock is the test's. Each writer is known to wait once it has slept, and the minute then passes for all at once."""

    class Clock:
        now, sleepers = 0.0, set()

        def monotonic(self):
            return self.now

        def sleep(self, seconds):
            self.sleepers.add(threading.get_ident())
            if len(self.sleepers) == 3:
                all_wait.set()
            time.sleep(seconds)

    index, all_wait, clock = st.Index.open(path), threading.Event(), Clock()
    with st.Index.open(path).transaction(), ThreadPoolExecutor(3) as threads:
        monkeypatch.setattr(transactions, "time", clock)
        writers = [threads.submit(call) for call in (index.save, index.compact, index.transaction().__enter__)]
        try:
            assert all_wait.wait(PATIENCE)
            assert not index.refresh() and index.add([1.0], "unsaved") == ["unsaved"]
            clock.now = 59
            time.sleep(0.05)
            assert not any(writer.done() for writer in writers)
        finally:
            clock.now = 60
        for writer in writers:
            assert writer.exception(PATIENCE).message.endswith("a.index: another program is writing to it; try again")
