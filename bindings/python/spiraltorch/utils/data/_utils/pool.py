# SPDX-License-Identifier: AGPL-3.0-or-later
"""The worker processes of a loader, seen from the process that trains.

Each worker has a socket, with one thread that writes to it and one that reads. The caller never touches a socket, so a worker that
stops in the middle of a message cannot block it, and batches arrive while it computes.
"""
from __future__ import annotations

import contextlib
import multiprocessing
import multiprocessing.util
import os
import queue
import signal
import socket
import threading
import time
import typing

from . import messages, worker_loop
from .worker_loop import GRACE_SECONDS, RESTART, SETUP, EndOfStream, Failure, Job

_POLL_SECONDS = 0.5  # between checks for a worker that died without closing its socket
_EXIT_GRACE_SECONDS = 0.5  # at the interpreter's exit
_Outbox = queue.SimpleQueue[tuple[int, messages.Parts] | None]  # None ends it


class _Worker:
    """One process, with its socket and threads."""

    def __init__(self, context: typing.Any, job: Job, worker_id: int, arrivals: queue.SimpleQueue[None]) -> None:
        self.id, self.is_connected, self.error = worker_id, True, ""
        self.replies: dict[int, messages.Parts] = {}
        self.outbox = _Outbox()
        self._arrivals, self._threads = arrivals, list[threading.Thread]()
        self._end, theirs = socket.socketpair()
        with theirs, contextlib.ExitStack() as on_error:
            on_error.enter_context(self._end)
            messages.adopt(self._end)
            passed = job if context.get_start_method() == "fork" else _SentLater(job, self.outbox)
            self.process = context.Process(target=worker_loop.run, args=(theirs, passed, worker_id), daemon=True,
                                           name=f"DataLoader worker {worker_id}")
            self.process.start()
            on_error.pop_all()

    def start_threads(self) -> None:
        for target in (self._write, self._read):
            thread = threading.Thread(target=target, name=self.process.name, daemon=True)
            thread.start()
            self._threads.append(thread)

    def _write(self) -> None:
        with contextlib.suppress(OSError):  # the reading thread reports it
            while message := self.outbox.get():
                messages.send(self._end, *message)
                del message  # a dataset's pickle can be large

    def _read(self) -> None:
        try:
            while True:
                self.replies.update([messages.receive(self._end)])
                self._arrivals.put(None)
        except (OSError, MemoryError) as error:
            self.is_connected, self.error = False, repr(error)
            self._arrivals.put(None)

    def disconnect(self) -> None:
        """Tell the process to exit after its current batch."""
        self.outbox.put(None)
        with contextlib.suppress(OSError):
            self._end.shutdown(socket.SHUT_RDWR)

    def release(self) -> None:
        """Kill the process if it still runs, and free everything."""
        self.process.kill()
        self.process.join()
        for thread in self._threads:
            if thread is not threading.current_thread():  # the garbage collector may run in any thread
                thread.join(_POLL_SECONDS)
        self._end.close()
        self.replies.clear()

    def describe_loss(self) -> str:
        self.process.join(_POLL_SECONDS)
        name, status = f"DataLoader worker {self.id} (pid {self.process.pid})", self.process.exitcode
        if status is None:
            return f"{name} cannot be read from: {self.error}"
        if status >= 0:
            return f"{name} exited unexpectedly with exit code {status}; num_workers=0 may show the cause"
        hint = "the system may be out of memory" if -status == signal.SIGKILL else "num_workers=0 may show the cause"
        return f"{name} exited unexpectedly, killed by signal {-status} ({signal.strsignal(-status)}); {hint}"


class _SentLater:
    """An argument of a process that arrives as None, while its value goes through the socket.

    ``Process.start`` would write a dataset into a pipe itself: for one worker at a time, and forever if the worker dies first. The value
    must still be pickled during that call, because locks and shared memory allow it only then.
    """

    def __init__(self, value: object, outbox: _Outbox) -> None:
        self._value, self._outbox = value, outbox

    def __reduce__(self) -> tuple[object, ...]:
        self._outbox.put((SETUP, messages.encode(self._value)))
        return {}.get, (None,)


def _stop(workers: list[_Worker], grace: float = GRACE_SECONDS) -> None:
    with contextlib.ExitStack() as finish:  # also after Ctrl-C
        for worker in workers:
            finish.callback(worker.release)
            worker.disconnect()
        deadline = time.monotonic() + (min(grace, _EXIT_GRACE_SECONDS) if multiprocessing.util.is_exiting() else grace)
        for worker in workers:
            worker.process.join(max(deadline - time.monotonic(), 0))


class Pool:
    """Worker processes that load batches ahead of their use. They end with ``close``, or when the pool is dropped."""

    def __init__(self, job: Job, context: typing.Any, prefetch_factor: int, in_order: bool, timeout: float) -> None:
        self._prefetch_factor, self._in_order, self._timeout = prefetch_factor, in_order, timeout
        self._pid, self._loss = os.getpid(), ""
        self._arrivals: queue.SimpleQueue[None] = queue.SimpleQueue()  # only wakes the caller, so an interrupt loses no reply
        self._workers: list[_Worker] = []
        self._active: list[_Worker] = []  # those whose stream has not ended, starting with the next in turn
        self._pending: dict[int, _Worker] = {}  # by the number of the request, oldest first
        self._keys: typing.Iterator[object] = iter(())
        self._count = 0
        # Unlike weakref.finalize, this does nothing in a forked child, and runs before multiprocessing waits for its children.
        self._finalizer = multiprocessing.util.Finalize(self, _stop, (self._workers,), exitpriority=0)
        try:
            self._start(job, context or multiprocessing.get_context())
        except BaseException:
            self._kill()
            raise

    def _start(self, job: Job, context: typing.Any) -> None:
        for worker_id in range(job.num_workers):
            self._workers.append(_Worker(context, job, worker_id, self._arrivals))
        for worker in self._workers:  # only now, so that no fork copies these threads' locks
            worker.start_threads()
        for worker in self._workers:
            self._wait([(SETUP, worker)], 0)
            if failure := messages.decode(worker.replies.pop(SETUP)):
                failure.reraise()

    @property
    def is_running(self) -> bool:
        """Whether this process can use the workers."""
        return self._finalizer.still_active() and os.getpid() == self._pid

    def close(self) -> None:
        """End the workers, and with them the current pass."""
        self._pending.clear()
        self._finalizer()

    def _kill(self) -> None:
        if self.is_running:
            self._finalizer.cancel()
            _stop(self._workers, 0)

    def restart(self, keys: typing.Iterator[object]) -> None:
        """Begin a pass over `keys`. The batches of an unfinished pass are dropped."""
        self._keys, self._active = keys, list(self._workers)
        self._pending.clear()
        for worker in self._workers:
            worker.outbox.put((RESTART, []))
        for _ in range(self._prefetch_factor * len(self._workers)):
            self._request()

    def _request(self) -> None:
        """Ask for one more batch. In order, the workers take turns, which makes their random numbers reproducible."""
        try:
            key = next(self._keys)
        except StopIteration:
            return
        if self._active:
            worker = self._active[0] if self._in_order else min(self._active, key=list(self._pending.values()).count)
            self._active.remove(worker)
            self._active.append(worker)
            number, self._count = self._count, self._count + 1
            worker.outbox.put((number, messages.encode(key, copy=True)))
            self._pending[number] = worker

    def _wait(self, requests: list[tuple[int, _Worker]], timeout: float) -> tuple[int, _Worker]:
        """Return the first of the requests that has its reply. Raises RuntimeError after `timeout` seconds, or if a worker is lost."""
        deadline = time.monotonic() + (timeout or float("inf"))
        while True:
            for worker in self._workers:
                if not worker.is_connected or worker.process.exitcode is not None:
                    self._loss = worker.describe_loss()
                    self._kill()
                    raise RuntimeError(self._loss)
            for number, worker in requests:
                if number in worker.replies:
                    return number, worker
            if (left := deadline - time.monotonic()) <= 0:
                raise RuntimeError(f"DataLoader timed out after {timeout} seconds")
            with contextlib.suppress(queue.Empty):
                self._arrivals.get(timeout=min(left, _POLL_SECONDS))

    def _drop_stale(self) -> None:
        """Forget the replies that nobody will take, and the signals of those that have arrived."""
        while not self._arrivals.empty():
            self._arrivals.get()
        for worker in self._workers:
            for number in worker.replies.copy().keys() - self._pending.keys():
                del worker.replies[number]

    def take(self, default: object) -> object:
        """Return the next batch, or `default` at the end of the pass. Raises the error of a worker, or RuntimeError if one has died."""
        if os.getpid() != self._pid:
            raise RuntimeError("the workers of this DataLoader iterator belong to the parent process; call iter(loader) again")
        if self._loss:
            raise RuntimeError(self._loss)
        while self._pending:
            self._drop_stale()
            number, worker = self._wait(list(self._pending.items())[:1 if self._in_order else None], self._timeout)
            del self._pending[number]
            try:
                reply = messages.decode(worker.replies.pop(number))
                if isinstance(reply, EndOfStream) and worker in self._active:
                    self._active.remove(worker)
            finally:
                self._request()
            if isinstance(reply, Failure):
                reply.reraise()
            if not isinstance(reply, EndOfStream):
                return reply
        return default
