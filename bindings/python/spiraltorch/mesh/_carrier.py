# SPDX-License-Identifier: AGPL-3.0-or-later
"""The transport between agents. One ZeroMQ ROUTER socket listens, and one DEALER per neighbor connects. Connections are bidirectional.

Browser tabs connect to a WebSocket listener instead (_websockets.py).
"""
from __future__ import annotations

import collections
import contextlib
import errno
import socket as sockets
import threading
import time
import typing

from .._core.dtypes import numpy
from ._dialing import Dialing
from ._websockets import Access, Listener
from .keys import Key, is_loopback, load_zmq, own_key, public_keys, secret_key

_QUEUE = 8  # frames that may wait in a connection, each way, besides the pieces of one exchange; further ones are lost and resent
PIECE = 1 << 17  # ST_AGENT_PIECE
_LARGEST_PIECE = 4 << 20  # bytes: above any piece or manifest, which are all that browsers send
_SLACK = 1024  # bytes beyond a message: for the handshake, the cipher and a refusal's text


class Route(typing.NamedTuple):
    """A connection: the remote address if it is outgoing. Otherwise `caller` is the ROUTER's routing id or a WebSocket's number."""

    address: str | None
    caller: bytes | int = b""


def _checked(address: str, name: str, has_key: bool) -> str:
    if not isinstance(address, str) or not address.startswith(("tcp://", "ipc://")):
        raise ValueError(f'{name}: {address!r} is not an address such as "tcp://127.0.0.1:7001"')
    address = address.replace("tcp://localhost:", "tcp://127.0.0.1:")
    if address.startswith("ipc://") or is_loopback(address[6:].rpartition(":")[0]):
        return address
    if not has_key:
        raise ValueError(f"{name}: {address} is not a loopback address, so its agents need keys of their own; give `key` and "
                         "`allowed`, which `python3 -m spiraltorch.mesh key FILE` makes")
    return address


def _by_transport(listen: str | typing.Iterable[str] | None, access: Access) -> tuple[list[str], list[str]]:
    """Return the ZeroMQ addresses, and the WebSocket address if there is one."""
    given: typing.Any = () if listen is None else listen
    addresses = list(given) if isinstance(given, typing.Iterable) and not isinstance(given, (str, bytes)) else [given]
    web = [each for each in addresses if isinstance(each, str) and each.startswith(("ws://", "wss://"))]
    if len(web) > 1:
        raise ValueError(f"listen: {web}; give at most one WebSocket address")
    for name, value in vars(access).items():
        if value is not None and not web:
            raise ValueError(f'{name}: applies to WebSockets; add an address such as "ws://127.0.0.1:7002" to `listen`')
    return [each for each in addresses if each not in web], web


def _keep_freed_frames(size: int) -> None:
    """Have glibc reuse the memory of libzmq's frames, instead of returning it to the kernel and faulting it in again for each exchange.

    It keeps up to twice the size of the largest block that was freed so far, counting only blocks below 32 MiB (see M_MMAP_THRESHOLD in
    mallopt(3)). The block here is never touched, and has no effect with other allocators.
    """
    numpy.empty(min(size, 31 << 20), numpy.uint8)


def _authenticate(zmq: typing.Any, socket: typing.Any, allowed: set[bytes], rejected: collections.deque[str]) -> None:
    """Serve ZAP authentication requests (ZeroMQ RFC 27) until the context ends. Without this handler, libzmq accepts any key.

    Public keys that are not allowed are appended to `rejected`.
    """
    with socket, contextlib.suppress(zmq.ContextTerminated):
        while True:
            version, number, _, _, _, mechanism, *credentials = socket.recv_multipart()
            key = zmq.utils.z85.encode(credentials[0]) if mechanism == b"CURVE" else None
            is_allowed = key in allowed
            if key is not None and not is_allowed:
                rejected.append(key.decode())
            socket.send_multipart([version, number, b"200" if is_allowed else b"400", b"", b"", b""])


class Carrier:
    """The sockets of one agent. Only `wait` blocks. libzmq's I/O thread transfers the data, and reconnects after a failure."""

    def __init__(self, listen: str | typing.Iterable[str] | None, neighbours: typing.Mapping[str, Key | None],
                 key: Key | typing.Literal[False] | None, allowed: typing.Iterable[Key], largest: int,
                 access: Access | None = None) -> None:
        self.zmq, self.largest, self._queue = load_zmq(), largest, _QUEUE + largest // (8 * PIECE)
        _keep_freed_frames(largest // 2)
        access = access or Access()
        native, web = _by_transport(listen, access)
        __import__("zmq.utils.z85")
        has_key = key is not None and key is not False
        self.secret = None if key is None or key is False else secret_key(key)
        native = [_checked(address, "listen", has_key) for address in native]
        dialled = {_checked(address, "neighbours", has_key): [] if theirs is None else public_keys(theirs, "neighbours")
                   for address, theirs in neighbours.items()}
        known = {each for some in (*dialled.values(), *(public_keys(each, "allowed") for each in allowed)) for each in some}
        if not has_key and known:
            raise ValueError("key: is missing; an agent needs its own key to verify those of others")
        if has_key and any(len(theirs) != 1 for theirs in dialled.values()):
            raise ValueError('neighbours: with `key`, give each one\'s public key: {"tcp://host:7001": "theirs.pub"}')
        if has_key and not known:
            raise ValueError("allowed: is empty; give the public keys of the permitted agents")
        if key is None and (native or dialled):
            self.secret = own_key()
            known = {self.zmq.curve_public(self.secret)}
            dialled = dict.fromkeys(dialled, list(known))
        self.context, self.poller = self.zmq.Context(), self.zmq.Poller()
        self.sockets: dict[str | None, typing.Any] = {}  # None: the ROUTER
        self.dialings = {address: Dialing(self.zmq, next(iter(theirs), None), has_key) for address, theirs in dialled.items()}
        self.rejected_keys: collections.deque[str] = collections.deque(maxlen=1)  # the latest, from the authenticating thread
        self._web: Listener | None = None
        try:
            self.addresses = [self._listen(each, known) for each in native]
            for each in web:
                self._web = Listener(each, access, key is False, min(largest + _SLACK, _LARGEST_PIECE), self._queue)
                self.poller.register(self._web.bell, self.zmq.POLLIN)
                self.addresses.append(self._web.address)
            self.address = next(iter(self.addresses), None)
            for address in dialled:
                self._dial(address)
        except BaseException:
            self.close()
            raise

    def _open(self, address: str | None) -> typing.Any:
        socket = self.sockets[address] = self.context.socket(self.zmq.DEALER if address else self.zmq.ROUTER)
        socket.sndhwm = socket.rcvhwm = self._queue
        socket.maxmsgsize, socket.linger = self.largest + _SLACK, 0
        socket.tcp_keepalive, socket.tcp_keepalive_idle, socket.tcp_keepalive_intvl = 1, 30, 10  # a firewall may forget a connection
        self.poller.register(socket, self.zmq.POLLIN)
        return socket

    @contextlib.contextmanager
    def _naming(self, address: str, name: str) -> typing.Iterator[None]:
        try:
            yield
        except self.zmq.ZMQError as error:
            raise OSError(error.errno, f"{name}: {address}: {self.zmq.strerror(error.errno)}") from None

    def _listen(self, address: str, allowed: set[bytes]) -> str:
        if address.startswith("ipc://"):  # which libzmq would take from its owner
            with sockets.socket(sockets.AF_UNIX) as probe:
                probe.settimeout(1)
                if probe.connect_ex(address[6:]) == 0:
                    raise OSError(errno.EADDRINUSE, f"listen: {address}: Address already in use")
        with self._naming(address, "listen"):
            is_first = None not in self.sockets
            socket = self._open(None) if is_first else self.sockets[None]
            if is_first and self.secret is not None:
                judge = self.context.socket(self.zmq.REP)
                judge.bind("inproc://zeromq.zap.01")
                threading.Thread(target=_authenticate, args=(self.zmq, judge, allowed, self.rejected_keys), daemon=True).start()
                socket.curve_secretkey, socket.curve_server, socket.zap_domain = self.secret, True, b"mesh"
            socket.ipv6 = "[" in address
            socket.bind(address)
            return str(socket.last_endpoint.decode())

    def _dial(self, address: str) -> None:
        with self._naming(address, "neighbours"):
            socket = self._open(address)
            socket.ipv6 = "[" in address
            if self.secret is not None:
                socket.curve_secretkey, socket.curve_publickey = self.secret, self.zmq.curve_public(self.secret)
                socket.curve_serverkey = self.dialings[address].server_key
            self.dialings[address].watch(socket)
            socket.connect(address)

    def _close_socket(self, address: str | None, linger: int) -> None:
        socket = self.sockets.pop(address)
        self.poller.unregister(socket)
        if address:
            self.dialings[address].unwatch(socket)
        socket.close(linger)

    def maintain(self) -> list[str]:
        """Dial again where a connection has failed. Returns the current problems: failed handshakes, and rejected callers."""
        problems = []
        for address, dialing in self.dialings.items():
            if dialing.needs_new_socket(time.monotonic()):
                self._close_socket(address, 0)
                self._dial(address)
            if dialing.failure:
                problems.append(f"the handshake with {address} failed, and will be retried: {dialing.failure}")
        while self._web is not None and self._web.notices:
            problems.append(self._web.notices.popleft())
        return problems

    def take_closed(self) -> list[Route]:
        """Return the WebSocket connections that have closed since the last call."""
        return [] if self._web is None else [Route(None, number) for number in self._web.take_closed()]

    def send(self, route: Route, frame: object, envelope: typing.Sequence[bytes] = ()) -> None:
        """Send a frame, after those of `envelope`, as one multipart message. It is dropped if the queue is full."""
        if self._web is not None and isinstance(route.caller, int):
            self._web.send(route.caller, frame)
            return
        if isinstance(frame, memoryview) and isinstance(frame.obj, self.zmq.Frame) and len(frame) == len(frame.obj):
            frame = frame.obj  # libzmq already owns this memory, and sends it without a copy
        caller = [] if route.address else [route.caller]
        with contextlib.suppress(self.zmq.Again):
            self.sockets[route.address].send_multipart([*caller, *envelope, frame], self.zmq.DONTWAIT)

    def receive(self) -> typing.Iterator[tuple[Route, memoryview]]:
        """As ``receive_with_envelopes``, without the envelopes."""
        return ((route, frame) for route, frame, _ in self.receive_with_envelopes())

    def receive_with_envelopes(self) -> typing.Iterator[tuple[Route, memoryview, bytes]]:
        """Yield the route, the last frame and the joined envelope of waiting messages, a bounded number per connection."""
        for address, socket in self.sockets.items():
            for _ in range(self._queue * (2 if address else 256)):
                try:
                    frames = socket.recv_multipart(self.zmq.DONTWAIT, copy=False)
                except self.zmq.Again:
                    break
                caller = b"" if address else frames.pop(0).bytes
                yield Route(address, caller), frames[-1].buffer, b"".join(each.bytes for each in frames[:-1])
        for number, frame in self._web.receive() if self._web is not None else ():
            yield Route(None, number), memoryview(frame), b""

    def wait(self, seconds: float) -> None:
        self.poller.poll(1000 * seconds)

    def close(self) -> None:
        """Close the sockets, allowing each 200 ms to send its queued messages."""
        while self.sockets:
            self._close_socket(next(iter(self.sockets)), 200)
        self.context.term()
        if self._web is not None:
            self._web.close()
