# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which changes join a transaction, wait for it or raise, when threads and tasks share an index."""
import asyncio
import contextvars
import gc
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import Future

import pytest
from patience import until

import spiraltorch as st
from spiraltorch._search import transactions

CHANGES = [lambda index: index.add([2.0], "other"), lambda index: index.remove("ours"), st.Index.save, st.Index.compact, st.Index.refresh,
           lambda index: index.transaction().__enter__()]


@pytest.fixture(name="path")
def index_path(tmp_path):
    return tmp_path / "a.index"


def start(call, *arguments):
    """Make a call in a new thread, which cannot keep the tests from exiting."""
    def run():
        try:
            future.set_result(call(*arguments))
        except BaseException as error:
            future.set_exception(error)

    future = Future()
    threading.Thread(target=run, daemon=True).start()
    return future


def saved(path):
    """Return the ids in a file, whose lock must be free."""
    with st.Index.open(path).transaction() as index:
        return list(index)


@pytest.mark.parametrize("fails", [False, True])
def test_any_thread_may_use_and_end_a_transaction(path, fails):
    index = st.Index.open(path)
    block = index.transaction()
    transaction = start(block.__enter__).result(10)
    for adding in [start(transaction.add, [1.0], [number]) for number in range(8)]:
        adding.result(10)
    assert type(transaction) is st.Index and transaction.remove(0) == 1 and not transaction.refresh() and len(index) == 7
    start(block.__exit__, *((KeyError, KeyError(), None) if fails else (None, None, None))).result(10)
    assert sorted(index) == sorted(saved(path)) == ([] if fails else list(range(1, 8)))


def test_a_dropped_transaction_rolls_back(path):
    index = st.Index.open(path)
    blocks = [index.transaction()]
    transaction = start(blocks[0].__enter__).result(10)
    transaction.add([1.0], "undone")
    adding = start(index.add, [2.0], "kept")
    blocks.clear()
    adding.result(10)
    assert list(index) == ["kept"] and saved(path) == []
    with pytest.raises(st.Error, match="has been rolled back"):
        transaction.remove("kept")


def test_a_waiting_change_collects_an_abandoned_transaction(path, monkeypatch):
    monkeypatch.setattr(transactions, "COLLECTION_SECONDS", 0.01)
    index = st.Index.open(path)
    cycle = [index.transaction()]
    cycle.append(cycle)
    start(contextvars.Context().run, cycle[0].__enter__).result(10).add([1.0], "undone")  # as a dependency of FastAPI is
    gc.disable()
    try:
        adding = start(index.add, [2.0], "kept")
        time.sleep(0.15)  # so that the first collection finds nothing
        del cycle
        adding.result(10)
    finally:
        gc.enable()
    assert list(index) == ["kept"] and saved(path) == []


@pytest.mark.parametrize("other_thread", ["used it", "began it", "did nothing"])
def test_a_transaction_refuses_changes_after_its_rollback(path, other_thread):
    index = st.Index.open(path)
    block = index.transaction()
    transaction = start(block.__enter__).result(10) if other_thread == "began it" else block.__enter__()
    if other_thread == "used it":
        start(transaction.add, [1.0], "first half").result(10)
    block.__exit__(KeyError, KeyError(), None)
    late = start(transaction.add, [2.0], "late").exception(10)
    assert "has been rolled back" in late.message and "through the index itself" in late.message
    with pytest.raises(st.Error, match="has been rolled back"):
        transaction.save()
    assert list(index) == []
    del block, transaction, late
    gc.collect()
    assert not transactions.writers_of(index)._undone  # another object may get its id


@pytest.mark.parametrize("runs_in", ["thread", "task"])
def test_work_that_outlasts_a_canceled_block_is_refused(path, runs_in):
    def add_late(transaction):
        assert has_ended.wait(10)
        transaction.add([2.0], "second half")

    async def in_task(transaction):
        add_late(transaction)

    async def main():
        with pytest.raises(asyncio.CancelledError), index.transaction() as transaction:
            transaction.add([1.0], "first half")
            late = asyncio.create_task(asyncio.to_thread(add_late, transaction) if runs_in == "thread" else in_task(transaction))
            raise asyncio.CancelledError
        has_ended.set()
        with pytest.raises(st.Error, match="has been rolled back"):
            await late
        await asyncio.to_thread(index.add, [3.0], "started afterward")

    index, has_ended = st.Index.open(path), threading.Event()
    asyncio.run(main())
    assert list(index) == ["started afterward"]


@pytest.mark.parametrize("outsider", ["copied context", "earlier alias", "event loop"])
def test_a_change_in_another_thread_waits(path, outsider):
    async def add():
        index.add([2.0], "theirs")

    index = st.Index.open(path)
    with index.transaction() as earlier:
        pass
    with pytest.raises(KeyError), index.transaction():
        index.add([1.0], "ours")
        calls = {"copied context": (contextvars.copy_context().run, index.add, [2.0], "theirs"),
                 "earlier alias": (earlier.add, [2.0], "theirs"), "event loop": (lambda: asyncio.run(add()),)}
        adding = start(*calls[outsider])
        time.sleep(0.05)
        assert not adding.done()
        raise KeyError
    adding.result(10)
    assert list(index) == ["theirs"]


def test_a_pool_thread_waits_for_the_transaction_of_its_last_job(path):
    def run_two_jobs():
        contextvars.copy_context().run(block.__enter__)
        has_begun.set()
        contextvars.copy_context().run(index.add, [2.0], "theirs")

    index, has_begun = st.Index.open(path), threading.Event()
    block = index.transaction()
    jobs = start(run_two_jobs)
    assert has_begun.wait(10)
    time.sleep(0.05)
    block.__exit__(KeyError, KeyError(), None)
    jobs.result(10)
    assert list(index) == ["theirs"]


@pytest.mark.filterwarnings("ignore::spiraltorch.TransactionWarning")  # of the wait without a limit
def test_a_wait_that_may_be_a_deadlock_times_out(path, monkeypatch):
    async def add():
        index.add([2.0], "theirs")

    monkeypatch.setattr(transactions, "TIMEOUT_SECONDS", 0)
    index = st.Index.open(path)
    with index.transaction():
        waiting = start(index.add, [1.0], "patient")
        with pytest.raises(st.Error, match="has not ended within"):
            contextvars.Context().run(index.add, [2.0], "theirs")
        with pytest.raises(st.Error, match="has not ended within"):
            start(lambda: asyncio.run(add())).result(10)
        with pytest.raises(st.Error, match="has not ended within"):  # as `await asyncio.to_thread(index.add, ...)` does
            start(contextvars.copy_context().run, index.add, [2.0], "theirs").result(10)
    waiting.result(10)
    block = index.transaction()
    start(contextvars.Context().run, block.__enter__).result(10)  # as a dependency of FastAPI is
    with pytest.raises(st.Error, match="has not ended within"):
        start(index.save).result(10)
    block.__exit__(None, None, None)
    assert saved(path) == ["patient"]


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("begins_in", ["task", "worker thread"])
def test_another_task_raises_instead_of_blocking_the_loop(path, change, begins_in):
    async def begin():
        return block.__enter__() if begins_in == "task" else await asyncio.to_thread(block.__enter__)

    async def main():
        (await asyncio.create_task(begin())).add([1.0], "ours")
        with pytest.raises(st.Error, match="would block the event loop") as caught:
            change(index)
        assert caught.value.status == "ST_E_STATE"
        block.__exit__(None, None, None)

    index = st.Index.open(path)
    block = index.transaction()
    asyncio.run(main())
    assert list(index) == saved(path) == ["ours"]


def test_callbacks_and_other_event_loops_raise_too(path):
    async def add():
        index.add([2.0], "theirs")

    async def block():
        with index.transaction():
            await asyncio.sleep(0)
            with pytest.raises(st.Error, match="would block the event loop"):
                contextvars.Context().run(add().send, None)

    index, loop, errors = st.Index.open(path), asyncio.new_event_loop(), []
    loop.set_exception_handler(lambda _, context: errors.append(context["exception"]))
    task = loop.create_task(block())
    loop.call_soon(index.add, [2.0], "theirs")
    loop.run_until_complete(task)
    loop.close()
    assert len(errors) == 1 and "would block the event loop" in errors[0].message and len(index) == 0


def test_a_task_joins_only_the_transaction_that_it_was_created_in(path):
    async def add(name):
        index.add([1.0], name)

    async def main():
        with index.transaction():
            await asyncio.create_task(add("joined"))
            late = asyncio.create_task(add("late"))
        with index.transaction(), pytest.raises(st.Error, match="another task's transaction"):
            await late

    index = st.Index.open(path)
    asyncio.run(main())
    assert saved(path) == ["joined"]


def test_transactions_of_two_indexes_nest(path):
    first, second = st.Index.open(path), st.Index.open(path.with_name("b.index"))
    for name in "abc":
        with first.transaction(), second.transaction():
            first.add([1.0], name)
            second.add([1.0], name)
    assert saved(path) == saved(path.with_name("b.index")) == ["a", "b", "c"]
    assert len(transactions._memberships.get()) == 1  # the context does not collect finished ones


def test_a_waiting_change_precedes_the_next_transaction(path):
    index = st.Index.open(path)
    with index.transaction():
        adding = start(index.add, [1.0], "waited")
        for _ in until(lambda: not transactions.writers_of(index)._outside.acquire(False)):
            transactions.writers_of(index)._outside.release()
            time.sleep(0.001)
    with index.transaction():
        assert "waited" in index
    adding.result(10)


@pytest.mark.skipif(not hasattr(signal, "SIGUSR1"), reason="needs POSIX signals")
def test_a_signal_ends_the_wait_for_another_thread(path):
    index, previous = st.Index.open(path), signal.signal(signal.SIGUSR1, signal.default_int_handler)
    block = index.transaction()
    start(block.__enter__).result(10).add([1.0], "theirs")
    try:
        with pytest.raises(KeyboardInterrupt):
            threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGUSR1)).start()
            index.transaction().__enter__()
    finally:
        signal.signal(signal.SIGUSR1, previous)
    block.__exit__(None, None, None)
    start(index.save).result(10)
    assert saved(path) == ["theirs"]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_can_neither_join_nor_end_a_transaction(path):
    index = st.Index.open(path)
    block = index.transaction()
    transaction = block.__enter__()
    transaction.add([1.0], "ours")
    child = os.fork()
    if child == 0:
        try:
            signal.alarm(10)
            for call in (lambda: start(index.save).result(), lambda: transaction.remove("ours"), lambda: block.__exit__(None, None, None)):
                with pytest.raises(st.Error, match="forked|has no transaction"):
                    call()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0 and len(st.Index.load(path)) == 0
    block.__exit__(None, None, None)
    assert saved(path) == ["ours"]


def test_python_exits_while_a_daemon_thread_is_in_a_transaction(path):
    program = """if True:
        import sys, threading, types, spiraltorch as st
        def endless_ids():
            is_inside.set()
            yield threading.Event().wait()
        sys.modules["app"] = types.ModuleType("app")  # which the thread does not keep alive
        sys.modules["app"].block = st.Index.open(sys.argv[1]).transaction()
        transaction, is_inside = sys.modules["app"].block.__enter__(), threading.Event()
        transaction.add([1.0], "undone")
        threading.Thread(target=transaction.remove, args=(endless_ids(),), daemon=True).start()
        assert is_inside.wait(10)
    """
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
    done = subprocess.run([sys.executable, "-c", program, path], env=environment, timeout=10, capture_output=True, check=True)
    assert done.stderr == b"" and saved(path) == []


class Counting(st.Index):
    def put(self, name):
        self.add([1.0], name)
        self.count += 1


class WithSlots(Counting):
    __slots__ = ("count",)


class WithFinalizer(Counting):
    def __del__(self):
        self.closed.append(True)


@pytest.mark.parametrize("kind", [Counting, WithSlots, WithFinalizer])
def test_the_yielded_index_has_the_methods_and_attributes_of_a_subclass(path, kind):
    index, closed = kind.open(path), []
    index.count, index.closed = 0, closed
    transaction = index
    for name in "ab":
        with transaction.transaction() as transaction:
            start(transaction.put, name).result(10)
    assert isinstance(transaction, kind) and index.count == 2 and saved(path) == ["a", "b"]
    del transaction
    assert not closed


def test_a_subclass_of_a_container_yields_itself(path):
    index = type("Notes", (st.Index, dict), {}).open(path)
    with pytest.raises(KeyError), index.transaction() as transaction:
        transaction.add([1.0], "ours")
        adding = start(index.add, [2.0], "theirs")
        time.sleep(0.05)
        raise KeyError
    adding.result(10)
    assert transaction is index and list(index) == ["theirs"]
    block = index.transaction()
    start(block.__enter__).result(10)
    block.__exit__(KeyError, KeyError(), None)
    assert index.remove("theirs") == 1  # a rollback cannot make it refuse changes
