# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs stages off the caller's thread: synchronous stages in a thread pool, and `async def` stages in a background event loop."""
from __future__ import annotations

import concurrent.futures
import contextvars
import os
import threading
import typing

from .runs import Call

Future = concurrent.futures.Future[typing.Any]
_loops: typing.Dict[int, typing.Any] = {}  # by process. One for all graphs and for good: clients are bound to the loop of their first use


def _background_loop() -> typing.Any:
    import asyncio

    if os.getpid() not in _loops:
        loop = asyncio.new_event_loop()
        if _loops.setdefault(os.getpid(), loop) is loop:
            threading.Thread(target=loop.run_forever, name="spiraltorch.causal loop", daemon=True).start()
        else:
            loop.close()
    return _loops[os.getpid()]


class _LoopFuture(concurrent.futures.Future[typing.Any]):
    """A call in the background loop. Unlike run_coroutine_threadsafe's future, it is done only after a canceled call's cleanup."""

    _task: typing.Any

    def __init__(self, call: Call) -> None:
        super().__init__()
        self._loop = _background_loop()
        self._loop.call_soon_threadsafe(self._begin, call)

    def _begin(self, call: Call) -> None:
        self._task = self._loop.create_task(call.awaited())
        self._task.add_done_callback(self._end)

    def _end(self, task: typing.Any) -> None:
        if task.cancelled():
            super().cancel()
        elif task.exception() is not None:
            self.set_exception(task.exception())
        else:
            self.set_result(task.result())

    def cancel(self) -> bool:
        self._loop.call_soon_threadsafe(lambda: self._task.cancel())
        return False


def begin_in_loop(call: Call) -> Future:
    return _LoopFuture(call)


class Workers:
    """A thread pool that knows whether a call would have to wait. A forked child needs its own."""

    def __init__(self, threads: int) -> None:
        self.threads, self.calls, self._lock = threads, 0, threading.Lock()  # calls: running or queued
        self.pool = concurrent.futures.ThreadPoolExecutor(threads, "spiraltorch.causal")

    def _release(self) -> None:
        with self._lock:
            self.calls -= 1

    def _serve(self, context: contextvars.Context, call: Call) -> typing.Any:
        try:
            return context.run(call.stoppably)
        finally:
            self._release()

    def _release_if_never_begun(self, future: Future) -> None:
        if future.cancelled():
            self._release()

    def _serve_alone(self, future: Future, context: contextvars.Context, call: Call) -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(self._serve(context, call))
            except BaseException as error:
                future.set_exception(error)

    def _submit(self, context: contextvars.Context, call: Call) -> Future:
        """Submit a call. Executors reject work after the main thread exits, so each call then gets its own thread."""
        if threading.main_thread().is_alive():
            return self.pool.submit(self._serve, context, call)
        future = Future()
        threading.Thread(target=self._serve_alone, args=(future, context, call), name="spiraltorch.causal").start()
        return future

    def begin(self, call: Call, may_wait: bool = False) -> typing.Optional[Future]:
        """Start a call, or queue it if all threads are busy and it may wait. Return its future, or None if it got no thread."""
        with self._lock:
            if self.calls >= self.threads and not may_wait:
                return None
            call.is_queued = self.calls >= self.threads
            self.calls += 1
        try:
            future = self._submit(contextvars.copy_context(), call)
        except RuntimeError:  # the system has no more threads. The call stays in the pool's queue, and ends at once when its turn comes
            call.is_left = True
            return None
        future.add_done_callback(self._release_if_never_begun)
        return future
