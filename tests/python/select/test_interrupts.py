# SPDX-License-Identifier: AGPL-3.0-or-later
"""Ctrl-C, and other signals that Python functions handle, while the engine works: each call here would take from ten seconds to minutes."""

import signal
import threading
import time

import numpy
import pytest

import spiraltorch as st

ROW = numpy.random.default_rng(1).standard_normal(1 << 20, dtype=numpy.float32)
MANY = numpy.broadcast_to(ROW, (200_000, ROW.size))  # rows that share their memory
POINTS = ROW.reshape(-1, 16)

CALLS = {
    "nearest": lambda: st.nearest(numpy.broadcast_to(POINTS, (16, *POINTS.shape)).reshape(-1, 16), POINTS, 10),
    "nearest by a tree": lambda: st.nearest(*[numpy.lib.stride_tricks.sliding_window_view(ROW, 9)] * 2, 10),
    "topk": lambda: st.topk(MANY, 5),
    "median": lambda: st.median(MANY, 1),
    "fft.dfrft": lambda: st.fft.dfrft(numpy.zeros((8000, 2048), numpy.complex64), 0.5),
    "sample": lambda: st.sample(MANY, top_p=0.9),
    "short calls": lambda: st.median(numpy.broadcast_to(ROW[:4096].reshape(2, 2048), (20_000, 300, 2, 2048)).transpose(0, 2, 1, 3), 3),
    "stream_quantile": lambda: st.stream_quantile([ROW] * 5000, 0.5),
    "stream_topk": lambda: st.stream_topk([ROW] * 100_000, 5),
}


class Signalled(Exception):
    pass


@pytest.fixture
def handler():
    """What the handler of SIGALRM does, and when the signal came, in CPU time of the main thread."""
    did = {"raises": None, "at": []}

    def handle(number, frame):
        did["at"].append(time.thread_time())
        if did["raises"] is not None:
            raise did["raises"]

    before = signal.signal(signal.SIGALRM, handle)
    yield did
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, before)


@pytest.fixture
def ctrl_c():
    """Makes SIGINT raise KeyboardInterrupt. A shell starts background jobs with the signal ignored."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.parametrize("name", CALLS)
def test_an_exception_of_a_handler_ends_the_call(name, handler):
    handler["raises"] = Signalled("yes")
    start = time.thread_time()
    with pytest.raises(Signalled, match="yes"):
        signal.setitimer(signal.ITIMER_REAL, 0.3)
        CALLS[name]()
    assert time.thread_time() - start < 0.3 + 2
    assert st.topk(numpy.array([1.0, 3.0, 2.0]), 1).indices.tolist() == [1]


def test_ctrl_c(ctrl_c):
    with pytest.raises(KeyboardInterrupt):
        threading.Timer(0.3, signal.raise_signal, [signal.SIGINT]).start()
        CALLS["nearest"]()


def test_a_handler_that_raises_nothing(handler):
    """It runs in the middle of a call, may call the engine itself, and the call goes on."""
    rows = MANY[:4000]
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    start = time.thread_time()
    found = st.topk(rows, 3)
    end = time.thread_time()
    signal.setitimer(signal.ITIMER_REAL, 0)
    assert (found.values == numpy.sort(ROW)[:-4:-1]).all()
    if end - start > 0.5:
        assert [at for at in handler["at"] if start < at < end - 0.1]


def test_on_another_thread(ctrl_c):
    """Only the main thread runs handlers: a call elsewhere goes on."""
    answers = []
    thread = threading.Thread(target=lambda: answers.append(st.topk(MANY[:4000], 1).values))
    thread.start()
    with pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)
        thread.join()
    thread.join()
    assert (answers[0] == ROW.max()).all()
