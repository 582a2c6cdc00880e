# SPDX-License-Identifier: AGPL-3.0-or-later
"""Index.open, transactions, and waiting for the lock of a file."""
import multiprocessing
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest

import spiraltorch as st

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork and POSIX signals")


@pytest.fixture(name="path")
def index_path(tmp_path):
    return tmp_path / "a.index"


def count_up(index):
    for _ in range(10):
        with index.transaction():
            index.add(index["count"] + 1 if "count" in index else [1.0], "count", replace=True)


def test_open_never_replaces_a_file(path):
    assert st.Index.open(path, "cosine").metric == st.Index.open(path).metric == "cosine"
    with pytest.raises(ValueError, match="metric: is dot, and .* has cosine"):
        st.Index.open(path, "dot")
    with pytest.raises(ValueError, match="metric"):
        st.Index.open(path.with_name("b.index"), "none")
    path.write_bytes(b"notes")
    with pytest.raises(st.Error, match="is not an index"):
        st.Index.open(path, "l2")
    assert path.read_bytes() == b"notes" and os.listdir(path.parent) == [path.name]


@needs_fork
def test_processes_create_one_file_and_take_turns(path):
    def work():
        barrier.wait()
        count_up(st.Index.open(path))

    context = multiprocessing.get_context("fork")
    barrier, workers = context.Barrier(4), [context.Process(target=work) for _ in range(4)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    assert st.Index.load(path)["count"].tolist() == [40] and os.listdir(path.parent) == [path.name]


def test_threads_take_turns(path):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(count_up, [st.Index.open(path)] * 4))
    assert st.Index.load(path)["count"].tolist() == [40]


@pytest.mark.parametrize("count", [0, 20, 9000], ids=["empty", "copied", "mapped"])
def test_an_exception_undoes_the_block(path, count):
    rows = np.random.default_rng(0).standard_normal((count + 3, 32), dtype="f4")
    st.Index(rows[:count]).save(path)
    index, before = st.Index.load(path), path.read_bytes()
    for _ in range(2):
        with pytest.raises(ValueError, match="cols"), index.transaction():
            index.remove(range(count // 2))
            index.add(rows[-1])
            index.add([1.0])
        assert path.read_bytes() == before and list(index) == list(range(count))
    with index.transaction():
        index.add(rows[count:-1])
    assert rows[-1].tobytes() not in path.read_bytes()
    for one in (index, st.Index.load(path, check=True)):
        assert np.array_equal(one.vectors(list(one)), rows[:-1]) and one.search(rows[1], 1).ids.tolist() == [1]


def test_a_rollback_of_the_first_vectors_resets_the_shape(path):
    index = st.Index.open(path)
    with pytest.raises(KeyError), index.transaction():
        index.add(np.ones(64, "f4"), "undone")
        raise KeyError
    assert (index.dim, index.dtype) == (None, None)
    with index.transaction():
        index.add(np.array([3, 4], "i1"), [7])
    assert st.Index.load(path, check=True)[7].tolist() == [3, 4]


def test_a_rollback_spares_the_changes_of_other_threads(path):
    index = st.Index.open(path)
    adding = threading.Thread(target=index.add, args=([2.0], "theirs"))
    with pytest.raises(KeyError), index.transaction():
        index.add([1.0], "ours")
        adding.start()
        adding.join(0.05)
        raise KeyError
    adding.join()
    assert list(index) == ["theirs"]


def test_nothing_is_saved_before_the_end(path):
    with pytest.raises(st.Error, match="has no file"):
        st.Index().transaction().__enter__()
    with st.Index.open(path).transaction() as index:
        index.add([1.0], "a")
        for call in (index.save, index.compact, index.transaction().__enter__):
            with pytest.raises(st.Error, match="is in a transaction"):
                call()
        assert not index.refresh() and len(st.Index.load(path)) == 0
    assert list(st.Index.load(path)) == ["a"]


@needs_fork
def test_a_worker_can_go_on_after_its_file_was_deleted(path):
    index = st.Index.open(path)
    count_up(index)
    with pytest.raises(st.Error, match="changed it during the save"), index.transaction():
        index.remove("count")
        path.unlink()
    with pytest.raises(st.Error, match="is missing"):
        count_up(index)
    st.Index.open(path)
    with pytest.raises(st.Error, match="may lack earlier saves"):
        count_up(index)
    assert list(index) == ["count"] and index.refresh(keep="theirs")
    count_up(index)
    assert st.Index.load(path)["count"].tolist() == [10]


@needs_fork
@pytest.mark.parametrize("call", [st.Index.save, st.Index.compact, count_up])
def test_a_signal_ends_the_wait_for_the_lock(path, call):
    def interrupt(*_):
        if isinstance(sys.exc_info()[1], BlockingIOError):  # it came between two waits for the lock, so send another
            threading.Timer(0.01, os.kill, (os.getpid(), signal.SIGUSR1)).start()
            return
        index.add([1.0], "from the handler")
        raise KeyboardInterrupt

    index, previous = st.Index.open(path), signal.signal(signal.SIGUSR1, interrupt)
    try:
        with st.Index.open(path).transaction(), pytest.raises(KeyboardInterrupt) as caught:
            threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGUSR1)).start()
            call(index)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert caught.value.__context__ is None  # it did not wait for the timeout
    index.save()
    assert list(st.Index.load(path)) == ["from the handler"]


@needs_fork
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_child_that_is_forked_during_a_wait_can_roll_back(path):
    def roll_back():
        with pytest.raises(KeyError), index.transaction():
            index.add([1.0], "undone")
            raise KeyError
        assert "undone" not in index

    def fork(*_):
        child.start()
        raise KeyboardInterrupt

    index, child = st.Index.open(path), multiprocessing.get_context("fork").Process(target=roll_back)
    previous = signal.signal(signal.SIGUSR1, fork)
    try:
        with st.Index.open(path).transaction(), pytest.raises(KeyboardInterrupt):
            threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGUSR1)).start()
            count_up(index)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    child.join()
    assert child.exitcode == 0


def test_open_takes_the_metric_of_a_faster_creator(path, monkeypatch):
    def create_after_the_check(_):
        monkeypatch.undo()
        st.Index.open(path, "cosine")
        return False

    monkeypatch.setattr(os.path, "exists", create_after_the_check)
    assert st.Index.open(path).metric == "cosine"
