# SPDX-License-Identifier: AGPL-3.0-or-later
"""The WebSocket listener, which browser tabs dial (web/src/mesh.js). It runs the websockets package in a thread of its own.

The first message of a connection is text: "token ", followed by the token if there is one. Each later message is binary, and holds one
frame of _links.py. A connection without a valid token is closed with code 1008, also when its token is revoked.
"""
from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
import http
import importlib
import itertools
import logging
import os
import re
import socket as sockets
import ssl
import threading
import typing

from .keys import OPEN_LOOPBACK, Key, is_loopback, normalized_origins, token_digest, token_digests

Certificate = typing.Union[ssl.SSLContext, Key, tuple[Key, Key]]

_ADDRESS = re.compile(r"(wss?)://(\[[0-9a-fA-F:.]+\]|[\w.*-]+):(\*|\d{1,5})/?")
_POLICY_VIOLATION, _TRY_LATER = 1008, 1013  # close codes of RFC 6455 and its registry
_MOST_CONNECTIONS = 512
_TOKEN_TIMEOUT, _TOKEN_CHECK = 10.0, 0.5  # seconds to wait for the first message; between readings of the token file


@dataclasses.dataclass
class Access:
    """Who may connect over WebSockets; see Agent."""

    origins: str | typing.Iterable[str] | None = None
    tokens: Key | None = None
    certificate: Certificate | None = None


@dataclasses.dataclass
class _Connection:
    outgoing: asyncio.Queue[bytes]
    incoming: collections.deque[bytes] = dataclasses.field(default_factory=collections.deque)
    is_closed: bool = False


def _tls(certificate: Certificate) -> ssl.SSLContext:
    if isinstance(certificate, ssl.SSLContext):
        return certificate
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    try:
        context.load_cert_chain(*(certificate if isinstance(certificate, (tuple, list)) else (certificate,)))
    except OSError as error:
        raise ValueError(f"certificate: {certificate!r} is not a PEM certificate chain with its private key: {error}") from None
    return context


def _check_security(address: str, is_secure: bool, is_local: bool, access: Access, is_open: bool) -> None:
    if not is_local and not (is_secure and access.tokens is not None):
        raise ValueError(f"listen: {address} is not a loopback address, so it needs wss://, `certificate` and `tokens`")
    if not is_open and access.tokens is None:
        raise ValueError("tokens: is missing, and WebSocket callers have no key; give the FILE of `python3 -m spiraltorch.mesh token "
                         f"FILE`, or {OPEN_LOOPBACK}")
    if is_secure != (access.certificate is not None):
        raise ValueError("certificate: is required for wss://, and has no use with ws://")
    if access.tokens is not None:
        token_digests(access.tokens)


class Listener:
    """Accepts WebSocket connections, which are identified by numbers. `bell` is a socket that becomes readable when something arrives."""

    def __init__(self, address: str, access: Access, is_open: bool, largest: int, queue: int) -> None:
        parts = _ADDRESS.fullmatch(address)
        if parts is None or (parts[3] != "*" and int(parts[3]) > 65535):
            raise ValueError(f'listen: {address!r} is not an address such as "ws://127.0.0.1:7002"')
        scheme, host, port = parts[1], "127.0.0.1" if parts[2] == "localhost" else parts[2], 0 if parts[3] == "*" else int(parts[3])
        _check_security(address, scheme == "wss", is_loopback(host), access, is_open)
        self._origins = normalized_origins(access.origins)
        self._tokens = None if access.tokens is None else os.path.abspath(access.tokens)
        tls = None if access.certificate is None else _tls(access.certificate)
        try:
            serve = importlib.import_module("websockets.asyncio.server").serve
        except ImportError as error:
            raise ImportError("listening on ws:// needs websockets 13 or later: pip install websockets") from error
        self._closed_error = importlib.import_module("websockets.exceptions").ConnectionClosed
        try:
            socket = sockets.create_server((host.strip("[]*"), port), family=sockets.AF_INET6 if "[" in host else sockets.AF_INET)
        except OSError as error:
            raise OSError(error.errno, f"listen: {address}: {error.strerror}") from None
        self.address = f"{scheme}://{host}:{socket.getsockname()[1]}"
        self.notices: collections.deque[str] = collections.deque(maxlen=16)
        self._connections: dict[int, _Connection] = {}
        self._numbers, self._queue, self._handlers = itertools.count(), queue, 0
        self.bell, self._clapper = sockets.socketpair()
        self.bell.setblocking(False)
        self._clapper.setblocking(False)
        self._loop, self._stop = asyncio.new_event_loop(), asyncio.Event()
        quiet = logging.Logger(__name__, logging.CRITICAL)  # rejections are reported as notices
        options = {"sock": socket, "ssl": tls, "process_request": self._check_origin, "compression": None, "max_size": largest,
                   "close_timeout": 0.2, "server_header": None, "logger": quiet}
        self._thread = threading.Thread(target=self._loop.run_until_complete, args=(self._run(serve, options),), daemon=True)
        self._thread.start()

    # ---- the listener's thread ----

    async def _run(self, serve: typing.Any, options: dict[str, typing.Any]) -> None:
        server = await serve(self._handle, **options)
        await self._stop.wait()
        server.close()
        with contextlib.suppress(TimeoutError):  # a caller that stalls in its handshake must not delay close()
            await asyncio.wait_for(server.wait_closed(), 1)
        unfinished = asyncio.all_tasks() - {asyncio.current_task()}
        for task in unfinished:
            task.cancel()
        await asyncio.gather(*unfinished, return_exceptions=True)

    def _check_origin(self, connection: typing.Any, request: typing.Any) -> typing.Any:
        """Reject pages of other sites. Browsers always send Origin; other programs, which could send any, need not."""
        for origin in request.headers.get_all("Origin"):
            if origin not in self._origins:
                self.notices.append(f"a page of {origin[:100]!r} was rejected, because it is not in `origins`")
                return connection.respond(http.HTTPStatus.FORBIDDEN, "This origin is not allowed.\n")
        return None

    def _is_valid(self, digest: str) -> bool:
        try:
            return self._tokens is None or digest in token_digests(self._tokens)
        except ValueError as error:
            self.notices.append(str(error))
            return False

    async def _handle(self, socket: typing.Any) -> None:
        self._handlers += 1
        try:
            if self._handlers > _MOST_CONNECTIONS:
                await socket.close(_TRY_LATER, "too many connections")
                return
            first = await asyncio.wait_for(socket.recv(), _TOKEN_TIMEOUT)
            digest = token_digest(first[6:]) if isinstance(first, str) and first.startswith("token ") else None
            if digest is not None and self._is_valid(digest):
                await self._carry(socket, digest)
            else:
                self.notices.append("a WebSocket caller was rejected, because it sent no valid token")
                await socket.close(_POLICY_VIOLATION, "the token is missing or not valid")
        except (self._closed_error, TimeoutError):
            pass
        finally:
            self._handlers -= 1

    async def _carry(self, socket: typing.Any, digest: str) -> None:
        connection = self._connections[next(self._numbers)] = _Connection(asyncio.Queue(self._queue))
        jobs = self._read(socket, connection), self._write(socket, connection), self._watch(digest)
        tasks = [asyncio.create_task(job) for job in jobs]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            connection.is_closed = True
            self._ring()
        if tasks[-1] in done:
            connection.incoming.clear()
            await socket.close(_POLICY_VIOLATION, "the token was revoked")

    async def _read(self, socket: typing.Any, connection: _Connection) -> None:
        async for frame in socket:
            if len(connection.incoming) < self._queue:
                connection.incoming.append(frame.encode() if isinstance(frame, str) else frame)
                self._ring()

    async def _write(self, socket: typing.Any, connection: _Connection) -> None:
        while True:
            await socket.send(await connection.outgoing.get())

    async def _watch(self, digest: str) -> None:
        while self._is_valid(digest):
            await asyncio.sleep(_TOKEN_CHECK)

    def _ring(self) -> None:
        with contextlib.suppress(BlockingIOError):
            self._clapper.send(b"!")

    # ---- the agent's thread ----

    def send(self, number: int, frame: typing.Any) -> None:
        """Send a frame. It is dropped if the queue is full, or the connection has closed."""
        def put(queue: asyncio.Queue[bytes], data: bytes) -> None:
            if not queue.full():
                queue.put_nowait(data)

        if (connection := self._connections.get(number)) is not None:
            self._loop.call_soon_threadsafe(put, connection.outgoing, bytes(frame))

    def receive(self) -> typing.Iterator[tuple[int, bytes]]:
        """Yield the waiting frames, with the numbers of their connections."""
        with contextlib.suppress(BlockingIOError):
            self.bell.recv(1 << 16)
        for number, connection in self._connections.copy().items():
            with contextlib.suppress(IndexError):  # cleared on revocation
                for _ in range(len(connection.incoming)):
                    yield number, connection.incoming.popleft()

    def take_closed(self) -> list[int]:
        """Return the connections that have closed and whose frames have all been received, each only once."""
        closed = [number for number, each in self._connections.copy().items() if each.is_closed and not each.incoming]
        for number in closed:
            del self._connections[number]
        return closed

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._stop.set)
        if threading.current_thread() is self._thread:  # the garbage collector may close an agent from any thread
            return
        self._thread.join()
        self._loop.close()
        self.bell.close()
        self._clapper.close()
