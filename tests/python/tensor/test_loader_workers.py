# SPDX-License-Identifier: AGPL-3.0-or-later
"""The worker processes of DataLoader. interop/test_loader_numbers.py compares their seeds and order with PyTorch's."""
import contextlib
import copy
import itertools
import multiprocessing
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading
import time

import numpy as np
import pytest
from patience import until

import spiraltorch as st
from spiraltorch.utils import data
from spiraltorch.utils.data._utils import messages

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="forks, and reads /proc")
SCRIPT = pathlib.Path(__file__).with_name("as_torch") / "loader_workers.py"


class Calls(data.Dataset):
    def __init__(self, function, length=6):
        self.function, self.length = function, length

    def __len__(self):
        return self.length

    def __getitem__(self, index):
        return self.function(index)


def loader(dataset, num_workers=2, batch_size=None, **options):
    """A function stands for a dataset of its values."""
    return data.DataLoader(Calls(dataset) if callable(dataset) else dataset, batch_size, num_workers=num_workers,
                           multiprocessing_context="fork" if num_workers else None, **options)


@pytest.fixture(autouse=True)
def nothing_is_left():
    def resources():
        return set(multiprocessing.active_children()), {each for each in threading.enumerate() if each.name.startswith("DataLoader")}

    before = resources()
    yield
    assert resources() == before


def test_workers_take_turns_and_know_themselves():
    def describe(index):
        info = data.get_worker_info()
        return index, info.id, info.num_workers, info.dataset.mark, info.seed == st.initial_seed(), st.get_num_threads(), os.getpid()

    found = list(loader(describe, worker_init_fn=lambda number: setattr(data.get_worker_info().dataset, "mark", 10 + number)))
    assert [each[:-1] for each in found] == [[index, index % 2, 2, 10 + index % 2, True, 1] for index in range(6)]
    assert len({os.getpid(), *(each[-1] for each in found)}) == 3 and data.get_worker_info() is None


def test_each_pass_has_a_fresh_copy_unless_workers_persist():
    pixels = st.full((6, 3), 8.0)
    for is_persistent, expected in ((False, [4, 4, 4]), (True, [4, 2, 1])):
        batches = loader(lambda index: pixels[index].div_(2), persistent_workers=is_persistent)
        assert [st.stack(list(batches)).mean().item() for _ in range(3)] == expected
    assert pixels.min() == 8


def test_persistent_workers_drop_an_unfinished_pass():
    batches = loader(lambda index: index, persistent_workers=True)
    assert next(iter(batches)) == 0 and list(batches) == list(copy.copy(batches)) == list(range(6))
    batches._iterator._shutdown_workers()  # as Lightning does
    assert list(batches) == list(range(6))


def test_values_arrive_unchanged():
    large = st.arange(300_000.0).view(500, 600)
    tagged = st.ones(2)
    tagged.note = "kept"
    tensors = [large, large.t(), large[::2, 5], large.bfloat16(), large.half(), large > 7, st.tensor(3), st.zeros(0, 2), tagged,
               st.tensor([1j]), st.ones(3).expand(2, 3), st.ones(2, dtype=st.uint8), st.nn.Parameter(st.ones(1))]
    (found, array), = loader([(tensors, np.asfortranarray(large.numpy()))], 1, collate_fn=lambda sample: sample)
    for ours, original in zip(found, tensors, strict=True):
        assert type(ours) is type(original) and ours.dtype is original.dtype and st.equal(ours, original)
    assert found[8].note == "kept" and found[0].add_(1)[0, 0] == 1 and found[1][0, 0] == 0
    assert np.array_equal(array, large.numpy()) and array.flags.writeable


def test_buffers_may_be_reused():
    buffer, key = st.zeros(100_000), np.zeros(100_000, "int64")
    keys = (np.add(key, 1, out=key) for _ in range(6))
    batches = loader(lambda index: buffer.fill_(int(index[-1])), sampler=keys)
    assert [each.mean().item() for each in list(batches)] == [1, 2, 3, 4, 5, 6]


@pytest.mark.parametrize("factor", [1, 3])
def test_prefetch_factor(factor):
    drawn = []
    batches = iter(loader(int, sampler=(drawn.append(index) or index for index in itertools.count()), prefetch_factor=factor))
    assert len(drawn) == 2 * factor and next(batches) == 0 and len(drawn) == 2 * factor + 1


def test_out_of_order_batches_pass_a_slow_one():
    go = multiprocessing.get_context("fork").Event()
    batches = iter(loader(lambda index: index if index or go.wait(60) else None, in_order=False, prefetch_factor=1))
    assert list(itertools.islice(batches, 5)) == [1, 2, 3, 4, 5]
    go.set()
    assert list(batches) == [0]


class Shards(data.IterableDataset):
    def __iter__(self):
        number = data.get_worker_info().id
        return iter(range(10 * number, 10 * number + (1, 5, 4)[number]))


@pytest.mark.parametrize("is_persistent", [False, True])
def test_streams_of_different_lengths(is_persistent):
    whole = [[10, 11], [20, 21], [12, 13], [22, 23]]
    for drop_last, expected in ((False, [[0], *whole, [14]]), (True, whole)):
        batches = loader(Shards(), 3, 2, drop_last=drop_last, persistent_workers=is_persistent)
        assert [each.tolist() for each in batches] == [each.tolist() for each in batches] == expected
    assert sorted(loader(Shards(), 3, in_order=False)) == [0, 10, 11, 12, 13, 14, 20, 21, 22, 23]


@pytest.mark.parametrize("num_workers", [0, 2])
def test_a_pass_continues_after_an_exception(num_workers):
    batches = iter(loader(lambda index: 60 // (index - 1), num_workers))
    assert len(batches) == 6 and next(batches) == -60
    with pytest.raises(ZeroDivisionError, match="(?s)worker process 1.*Original Traceback.*60 //" if num_workers else "zero"):
        next(batches)
    assert list(batches) == [60, 30, 20, 15]


def test_errors_that_are_hard_to_send():
    class Local(OSError):
        pass

    def fail(index):
        if index == 0:
            raise Local("damaged")
        return {}["key"] if index == 1 else b"\xff".decode() if index == 2 else threading.Lock()

    batches = iter(loader(fail))
    for kind, text in ((OSError, "Caught Local"), (KeyError, "\nKeyError: 'key'"), (RuntimeError, "UnicodeDecode"), (TypeError, "pickle")):
        with pytest.raises(kind, match=text):
            next(batches)
    with pytest.raises(ZeroDivisionError, match="worker process 0"):
        next(iter(loader(int, worker_init_fn=lambda number: 1 / number)))


def stop_in_a_reply(how):
    """Return a worker_init_fn after which the worker sends only the start of a reply."""
    def send(end, number, parts):
        end.sendall(messages._HEADER.pack(number, 1) + (1000).to_bytes(8, sys.byteorder) + bytes(10))
        how()

    return lambda number: setattr(messages, "send", send)


@pytest.mark.parametrize("options, text", [
    ({"dataset": lambda index: os._exit(3)}, "exit code 3"),
    ({"dataset": lambda index: sys.exit()}, "exit code 0"),
    ({"dataset": int, "worker_init_fn": stop_in_a_reply(lambda: os.kill(os.getpid(), signal.SIGKILL))}, "signal 9.*out of memory"),
], ids=["_exit", "exit", "in_a_reply"])
def test_a_dead_worker_is_an_error(options, text):
    batches = iter(loader(**options))
    for _ in range(2):
        with pytest.raises(RuntimeError, match=f"worker . .pid .* exited unexpectedly.*{text}"):
            next(batches)
    assert not multiprocessing.active_children()


def test_dead_persistent_workers_are_replaced():
    batches = loader(lambda index: os.getpid(), persistent_workers=True)
    os.kill(list(batches)[0], signal.SIGKILL)
    with pytest.raises(RuntimeError, match="exited unexpectedly"):
        list(batches)
    assert len(list(batches)) == 6


def test_a_timeout_loses_no_batch():
    go = multiprocessing.get_context("fork").Event()
    batches = iter(loader(lambda index: go.wait(60) and index, timeout=0.05))
    with pytest.raises(RuntimeError, match="timed out after 0.05 seconds"):
        next(batches)
    go.set()
    found = []
    for _ in until(lambda: len(found) == 6):
        with contextlib.suppress(RuntimeError):
            found.append(next(batches))
    assert found == list(range(6))


def test_the_timeout_covers_half_sent_messages():
    """The worker is frozen in the middle of its reply, and reads no more of the large requests."""
    batches = iter(loader(len, 1, sampler=[bytes(8 << 20)] * 4, timeout=0.5,
                          worker_init_fn=stop_in_a_reply(lambda: os.kill(os.getpid(), signal.SIGSTOP))))
    with pytest.raises(RuntimeError, match="timed out"):
        next(batches)
    multiprocessing.active_children()[0].kill()


def test_a_default_socket_timeout_does_not_apply():
    socket.setdefaulttimeout(0.01)
    try:
        assert list(loader(lambda index: time.sleep(0.03) or index)) == list(range(6))
    finally:
        socket.setdefaulttimeout(None)


def test_forking_while_the_thread_pool_works():
    x, is_done, threads = st.ones(300, 300), threading.Event(), st.get_num_threads()
    st.set_num_threads(3)

    def multiply():
        while not is_done.is_set():
            x @ x

    thread = threading.Thread(target=multiply)
    thread.start()
    try:
        for _ in range(3):
            assert list(loader(lambda index: (x @ x)[0, 0].item(), timeout=900)) == [300] * 6
    finally:
        is_done.set()
        thread.join()
        st.set_num_threads(threads)


@pytest.mark.parametrize("name, value", [("num_workers", -1), ("timeout", -1), ("prefetch_factor", 0), ("multiprocessing_context", "")])
def test_invalid_options(name, value):
    with pytest.raises(ValueError, match=name):
        data.DataLoader([1], **{"num_workers": 1, name: value})


def test_attributes_from_which_libraries_rebuild_a_loader():
    first = data.DataLoader(range(5), 2, num_workers=1)
    assert (list(first.batch_sampler), first.collate_fn, first.prefetch_factor) == ([[0, 1], [2, 3], [4]], data.default_collate, 2)
    assert first.batch_sampler is first.batch_sampler and data.DataLoader(range(5), batch_sampler=first.batch_sampler).batch_size is None
    first.batch_size = 3
    assert len(first) == len(first.batch_sampler) == 2


def start(*arguments):
    return subprocess.Popen([sys.executable, "-m", "spiraltorch", SCRIPT, *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            text=True, start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))


@pytest.mark.parametrize("method", ["spawn", "forkserver"])
def test_start_methods(method):
    with start("load", method) as process:
        assert process.communicate(timeout=900) == ("", "") and process.returncode == 0


@pytest.mark.parametrize("method, number", [("fork", signal.SIGINT), ("fork", signal.SIGKILL), ("forkserver", signal.SIGKILL)])
def test_no_worker_outlives_its_parent(method, number):
    """One worker is idle, and the other never returns from the dataset. Both have the parent's pipes, which end when they do."""
    with start("hang", method) as process:
        try:
            assert process.stdout.readline() == "stuck\n"
            (os.killpg if number == signal.SIGINT else os.kill)(process.pid, number)
            errors = process.communicate(timeout=900)[1]
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    assert errors.count("Traceback") == (number == signal.SIGINT), errors


@pytest.mark.parametrize("rows", [2, 20000], ids=["in the pickle", "separate"])
def test_read_only_arrays_arrive_writable(rows):
    array = np.frombuffer(np.arange(2.0 * rows).tobytes()).reshape(rows, 2)
    (found,) = loader(Calls(lambda index: (array, array.T, array[::2]), 1), 1, collate_fn=tuple)
    assert all(each.flags.writeable for each in found) and all(map(np.array_equal, found, (array, array.T, array[::2])))


@pytest.mark.parametrize("persistent", [False, True])
def test_an_unfinished_stream_runs_its_finally_block(persistent, tmp_path):
    class Stream(data.IterableDataset):
        def __iter__(self):
            try:
                yield from itertools.count()
            finally:
                (tmp_path / str(data.get_worker_info().id)).touch()

    assert list(itertools.islice(loader(Stream(), persistent_workers=persistent), 2)) == [0, 0]
    assert sorted(each.name for each in tmp_path.iterdir()) == ["0", "1"]
