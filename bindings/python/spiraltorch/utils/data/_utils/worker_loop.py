# SPDX-License-Identifier: AGPL-3.0-or-later
"""The program of a worker process: it answers each request of its loader with a batch, an error, or the end of its stream."""
from __future__ import annotations

import contextlib
import dataclasses
import os
import pickle
import queue
import random
import signal
import socket
import threading
import time
import traceback
import typing

from .... import _engine
from ...._core.dtypes import numpy
from ...._tensor.random import manual_seed
from ..dataset import IterableDataset
from . import messages, worker
from .fetch import Fetcher

# The numbers of messages. Requests for batches, and their replies, count from 0.
SETUP = -1  # to a worker that was not forked, its Job; from any worker, that it has its Job
RESTART = -2  # a pass begins; there is no reply
GRACE_SECONDS = 5  # for finishing the current batch once the loader is gone


@dataclasses.dataclass
class Job:
    """What all workers of a loader share."""

    fetcher: Fetcher
    init_fn: typing.Callable[[int], object] | None
    num_workers: int
    base_seed: int


class EndOfStream:
    """The reply of a worker whose copy of an ``IterableDataset`` is exhausted."""


class _Verbatim(str):
    """KeyError shows the repr of its argument, which would put a traceback on one line."""

    def __repr__(self) -> str:
        return str(self)


def _can_pickle(value: object) -> bool:
    try:
        pickle.dumps(value)
    except (pickle.PicklingError, AttributeError):
        return False
    return True


class Failure:
    """An exception of a worker. Only its class and its text are sent, because the object may not survive pickling."""

    def __init__(self, error: Exception, worker_id: int) -> None:
        self._type = next(filter(_can_pickle, type(error).__mro__))
        self._text = (f"Caught {type(error).__name__} in DataLoader worker process {worker_id}.\n"
                      f"Original {''.join(traceback.format_exception(error))}")

    def reraise(self) -> typing.NoReturn:
        """Raise an exception of the same class, or a RuntimeError if that class needs more than a message."""
        try:
            error = self._type(_Verbatim(self._text) if issubclass(self._type, KeyError) else self._text)
        except Exception:  # a constructor may raise anything
            error = RuntimeError(self._text)
        try:
            raise error
        finally:
            del error  # a cycle through this frame would keep the iterator, and so its workers, alive


class _Requests:
    """Receives requests in a thread, which also ends the process if the loader is gone and the dataset does not return."""

    def __init__(self, end: socket.socket) -> None:
        self._queue: queue.SimpleQueue[tuple[int, messages.Parts] | None] = queue.SimpleQueue()
        self._is_closed = False
        threading.Thread(target=self._receive, args=(end,), name="DataLoader requests", daemon=True).start()

    def _receive(self, end: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                self._queue.put(messages.receive(end))
        self._is_closed = True
        self._queue.put(None)
        time.sleep(GRACE_SECONDS)
        os._exit(1)

    def __iter__(self) -> typing.Iterator[tuple[int, messages.Parts]]:
        while (request := self._queue.get()) is not None and not self._is_closed:
            yield request


def _initialize(job: Job, worker_id: int) -> None:
    """Seed the three global generators as PyTorch does, and call the user's function."""
    seed = job.base_seed + worker_id
    _engine.set_num_threads(1)
    random.seed(seed)
    manual_seed(seed)
    numpy.random.seed(numpy.random.SeedSequence([worker_id, job.base_seed & 0xFFFFFFFF, job.base_seed >> 32, 0]).generate_state(4))
    worker._worker_info = worker.WorkerInfo(worker_id, job.num_workers, seed, job.fetcher.dataset)
    if job.init_fn is not None:
        job.init_fn(worker_id)


def _failure_of(worker_id: int, function: typing.Callable[..., None], *args: object) -> Failure | None:
    try:
        function(*args)
    except Exception as error:
        return Failure(error, worker_id)
    return None


def _reply(fetcher: Fetcher, request: messages.Parts, worker_id: int) -> messages.Parts:
    try:
        return messages.encode(fetcher.fetch(messages.decode(request)))
    except Exception as error:
        has_ended = isinstance(error, StopIteration) and isinstance(fetcher.dataset, IterableDataset)
        return messages.encode(EndOfStream() if has_ended else Failure(error, worker_id))


def _serve(end: socket.socket, job: Job | None, worker_id: int) -> None:
    requests = iter(_Requests(end))
    if job is None:
        try:
            job = typing.cast(Job, messages.decode(next(requests)[1]))
        except Exception as error:
            messages.send(end, SETUP, messages.encode(Failure(error, worker_id)))
            list(requests)  # wait, so that the loader does not report a dead worker instead
            return
    messages.send(end, SETUP, messages.encode(None))
    failure = init_failure = _failure_of(worker_id, _initialize, job, worker_id)
    with contextlib.closing(job.fetcher):  # a forked process exits without destroying its objects
        for number, request in requests:
            if number == RESTART:
                failure = init_failure or _failure_of(worker_id, job.fetcher.restart)
            else:
                messages.send(end, number, messages.encode(failure) if failure else _reply(job.fetcher, request, worker_id))


def run(end: socket.socket, job: Job | None, worker_id: int) -> None:
    """Serve the loader at the other end of the socket until it is gone. If `job` is None, it is the first message."""
    signal.signal(signal.SIGINT, lambda number, frame: None)  # Ctrl-C reaches all processes, but only the loader's may act on it
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # a trainer's handler would save a checkpoint from here
    messages.adopt(end)
    with contextlib.suppress(OSError):
        _serve(end, job, worker_id)
