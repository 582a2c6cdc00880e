# SPDX-License-Identifier: AGPL-3.0-or-later
"""Watches an outgoing ZeroMQ connection. libzmq reconnects after a network error, but gives up for good after a failed handshake."""
from __future__ import annotations

import itertools
import struct
import typing

from .keys import OPEN_LOOPBACK

_FIRST_PAUSE, _LONGEST_PAUSE = 0.5, 8.0  # seconds before dialing again; they double
_HANGUPS = 3  # handshakes in a row that break off before that is reported: a listener that stops causes one, too
_numbers = itertools.count()


class Dialing:
    """The state of one dialed address. `failure` says why the last handshake failed, and is empty after one succeeds."""

    def __init__(self, zmq: typing.Any, server_key: bytes | None, has_given_key: bool) -> None:
        self._zmq, self.server_key, self._has_given_key = zmq, server_key, has_given_key
        self.failure = ""
        self._monitor: typing.Any = None
        self._due: float | None = None
        self._pause, self._hangups = _FIRST_PAUSE, 0

    def watch(self, socket: typing.Any) -> None:
        zmq, address = self._zmq, f"inproc://monitor-{next(_numbers)}"
        socket.monitor(address, zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_HANDSHAKE_FAILED_AUTH | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL |
                       zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL | zmq.EVENT_DISCONNECTED)
        self._monitor = socket.context.socket(zmq.PAIR)
        self._monitor.rcvhwm = 0  # a full queue would block libzmq's I/O thread
        self._monitor.connect(address)

    def unwatch(self, socket: typing.Any) -> None:
        if self._monitor is not None:
            socket.monitor(None, 0)
            self._monitor.close(0)
        self._monitor = None

    def needs_new_socket(self, now: float) -> bool:
        """Process the socket's events, and return whether it is time to replace it."""
        while self._monitor.getsockopt(self._zmq.EVENTS) & self._zmq.POLLIN:
            self._hear(now, *struct.unpack("=HI", self._monitor.recv_multipart()[0]))
        if self._due is None or now < self._due:
            return False
        self._due, self._pause = None, min(2 * self._pause, _LONGEST_PAUSE)
        return True

    def _hear(self, now: float, event: int, detail: int) -> None:
        zmq = self._zmq
        if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            self.failure, self._due, self._pause, self._hangups = "", None, _FIRST_PAUSE, 0
            return
        if self._due is None:
            self._due = now + self._pause
        self._hangups += event == zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
        if event == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
            self._fail("it rejected this agent's key", "add the public key to its `allowed`")
        elif event == zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL and detail == zmq.PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH:
            self._fail("only one side uses keys", "give `key` to both")
        elif event == zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL:
            self._fail(f"ZeroMQ protocol error {detail:#x}", "check the address and the keys")
        elif self._hangups >= _HANGUPS and not self.failure:
            self._fail("it closed the connection", "check its public key in `neighbours`, and that both sides use keys or neither")

    def _fail(self, what: str, advice: str) -> None:
        if not self._has_given_key:
            advice = ("without `key`, both agents need the same release and the same SpiralTorch home. For a container, a tunnel or a C "
                      f"agent, give keys to both, or give every Python agent {OPEN_LOOPBACK}")
        self.failure = f"{what}; {advice}"
