# SPDX-License-Identifier: AGPL-3.0-or-later
"""Connects an agent of mesh.h to the transport: peer discovery, retransmission and timeouts.

A frame is a message of mesh.h, or one of three control frames, which examples/mesh_agent.c also implements:

    (empty)             a request for the peer's id; the dialer sends it first
    "id", 8 bytes       the answer, little-endian; optionally followed by a 4-byte checksum of the model's shapes and 4 random bytes
    "no", UTF-8         the reason why a message was rejected

Agents whose tensors have names also match them (_layout.py). What that needs goes in an envelope: frames before the last one of a
multipart message. Python agents that do not know envelopes skip them, and C agents read the first kind as a repeated answer.

    "id", 8 bytes, "names", digests    before the answer: the listener's layout
    (empty), tag                       before each message to such a listener: the layout that the message is in. A listener that
                                       has restarted with another layout drops the message, and repeats its answer
"""
from __future__ import annotations

import dataclasses
import os
import time
import typing

from .. import _engine
from .._core.dtypes import numpy
from .._core.errors import warn_caller
from .._core.exports import set_module
from ._carrier import Carrier, Route
from ._layout import Layout, Permutation

_NAMES = b"names"
_FIRST_PAUSE, _LONGEST_TEXT = 0.25, 300  # seconds before something is said again, which double; bytes of a refusal
_LARGE_FRAME = 1 << 16  # bytes from which a request is answered at once, and in its own memory
_PIECE_REQUEST = b"\x03\x05"  # bytes 4 and 5 of such a message: its version and kind
_MOST_PROBLEMS = 100  # that are reported, since any website can cause new ones

UNRELATED = ("started from other weights than this agent, and one of them has trained, so their mean would be useless. Initialize all "
             "models with the same seed, or give joins=True to the agent that is to adopt the other's model, or joins=False to average "
             "them")


class RejectedKeyWarning(UserWarning):
    """A listening agent has rejected a caller whose public key is not in `allowed`. Each agent warns only of the first one."""


set_module("spiraltorch.mesh", RejectedKeyWarning)


class LinkStatus(typing.NamedTuple):
    """As st_neighbour_info."""

    id: int
    awaits: bool
    is_settled: bool
    exchanges: int
    residual: float
    is_refused: bool


class Status(typing.NamedTuple):
    """As st_agent_info, with the size of the largest message, and the links by id."""

    largest: int
    is_settled: bool
    is_joining: bool
    has_rejoined: bool
    progress: float
    must_wait: bool
    is_rejected: bool
    has_uneven_finish: bool
    links: dict[int, LinkStatus]

    @property
    def accepted(self) -> list[LinkStatus]:
        return [link for link in self.links.values() if not link.is_refused]


def status_of(core: object) -> Status:
    info = _engine.agent_info(core)
    return Status(*info[:-1], {link[0]: LinkStatus(*link) for link in info[-1]})


@dataclasses.dataclass
class _Other:
    """A neighbor, or an address that has not answered yet."""

    route: Route
    life: int | None = None
    heard_at: float = 0.0
    silence: float = 0.0
    due: float = 0.0
    pause: float = _FIRST_PAUSE


class Links:
    def __init__(self, core: object, own_id: int, checksum: int, carrier: Carrier, patience: float, take_back: bool,
                 layout: Layout | None = None) -> None:
        self.core, self.id, self.carrier, self.patience, self.take_back = core, own_id, carrier, patience, take_back
        self.greeting = b"id" + own_id.to_bytes(8, "little") + checksum.to_bytes(4, "little") + os.urandom(4)
        self._layout = layout  # None: tensors are matched by position
        self._permutations: dict[str | None, Permutation] = {}  # by the dialed address
        self.lost: set[int] = set()  # who was given up, and has not come back
        self.unrelated: set[int] = set()  # who was refused for its initial weights, and has not come back with others
        self.others: dict[int, _Other] = {}
        self.unanswered = {address: _Other(Route(address)) for address in carrier.sockets if address}
        self.found: dict[str, int] = {}  # who answered where
        self.former: dict[int, tuple[int | None, float]] = {}  # each one's life before, and when it ended
        self.message = memoryview(numpy.empty(carrier.largest, numpy.uint8))  # pieces touch only its start
        self._problems: set[str] = set()
        self._has_reported_key = False
        self.now, self.alone = time.monotonic(), 0.0 if carrier.address else patience
        self.has_had_tabs = False  # that were closed, which is no failure
        self.refused, self.refusal = 0, ""
        self.fatal = ""  # the latest exchange's refusal on a link that was dialled, which thus never comes to rest

    def exchange(self) -> None:
        """Process received messages, and send those that are due. The agent must be inside a step."""
        # What this agent slept through is not the others' silence: their answers may not have had time to come.
        before, self.now = self.now, time.monotonic()
        passed = min(self.now - before, self.patience / 8)
        self.alone, self.fatal = self.alone + passed, ""
        for other in (*self.others.values(), *self.unanswered.values()):
            other.silence += passed
        for problem in self.carrier.maintain():
            if problem not in self._problems and len(self._problems) < _MOST_PROBLEMS:
                self._problems.add(problem)
                warn_caller(f"agent {self.id}: {problem}", RuntimeWarning)
        self._report_rejected_key()
        for route, frame, envelope in self.carrier.receive_with_envelopes():
            self._take(route, frame, envelope)
        closed = self.carrier.take_closed()
        for each, other in list(self.others.items()):
            if other.silence > self.patience:
                if not status_of(self.core).links[each].is_refused:
                    self.lost.add(each)
                self._drop(each)
            elif other.route in closed:
                self._drop(each)
                self.has_had_tabs = True
        self.greet()
        links = status_of(self.core).links
        for each, other in self.others.items():
            if not links[each].awaits:
                other.due, other.pause = 0.0, _FIRST_PAUSE
            if self._is_due(other):
                self._flush(each, other.route)
            if size := _engine.agent_write_progress(self.core, each, self.message):
                self._send_message(other.route, self.message[:size])

    def _report_rejected_key(self) -> None:
        if self.carrier.rejected_keys and not self._has_reported_key:
            self._has_reported_key = True
            warn_caller(f"agent {self.id} rejected a caller with the public key {self.carrier.rejected_keys[0]}; if that is the key of "
                        "an agent that you trust, add it to `allowed`", RejectedKeyWarning)

    def greet(self) -> None:
        """Ask for the id of each dialed address that has not answered."""
        for other in self.unanswered.values():
            if self._is_due(other):
                self.carrier.send(other.route, b"")

    def _flush(self, neighbour: int, route: Route, spare: memoryview | None = None) -> None:
        """Send what the agent has for a neighbor. `spare` is a received frame, whose memory may carry one message of the same size."""
        while size := _engine.agent_write(self.core, neighbour, self.message):
            message = self.message[:size]
            if spare is not None and len(spare) == size and not spare.readonly:
                spare[:] = message
                message, spare = spare, None
            self._send_message(route, message)
            if status_of(self.core).links[neighbour].awaits:
                break

    def expects_someone(self) -> bool:
        """Return whether the agent is still waiting, within its patience, for an address to answer or for a first caller."""
        return self.alone < self.patience or any(other.silence < self.patience for other in self.unanswered.values())

    def _send_message(self, route: Route, message: memoryview) -> None:
        permutation = self._permutations.get(route.address)
        if permutation is None:
            self.carrier.send(route, message)
        else:
            self.carrier.send(route, permutation.outgoing(message), [b"", permutation.tag])

    def _is_due(self, other: _Other) -> bool:
        if self.now < other.due:
            return False
        other.due, other.pause = self.now + min(other.pause, self.patience / 4), min(2 * other.pause, 8.0)
        return True

    def _drop(self, neighbour: int) -> list[str]:
        """Remove a neighbor, and return the addresses at which it was dialed."""
        _engine.agent_drop(self.core, neighbour, self.take_back)
        del self.others[neighbour]
        addresses = [address for address, each in self.found.items() if each == neighbour]
        for address in addresses:
            del self.found[address]
            self.unanswered[address] = _Other(Route(address), silence=self.patience)
        return addresses

    def _take(self, route: Route, frame: memoryview, envelope: bytes) -> None:
        layout = self._layout
        is_for_another_layout = route.address is None and envelope != b"" and (layout is None or envelope != layout.tag)
        try:
            if len(frame) == 0 or is_for_another_layout:
                self.carrier.send(route, self.greeting, [] if layout is None else [self.greeting[:10] + _NAMES + layout.digests])
            elif bytes(frame[:2]) == b"id" and len(frame) in (10, len(self.greeting)):
                self._hear_greeting(route, bytes(frame), envelope)
            elif bytes(frame[:2]) == b"no":
                self._complain(route, f"rejected this agent: {bytes(frame[2:_LONGEST_TEXT]).decode(errors='replace')!r}")
            else:
                self._read(route, frame)
        except (_engine.Error, ValueError) as error:
            self.refused += 1
            self.carrier.send(route, b"no" + str(error).encode())
            self._complain(route, f"was rejected: {error}")

    def _reconnect(self, neighbour: int) -> None:
        for address in self._drop(neighbour):
            self._greet(Route(address), neighbour)
            self.carrier.send(Route(address), b"")  # its layout may be another one now

    def _complain(self, route: Route, reason: str) -> None:
        text = f"{route.address or 'a caller'} {reason}"
        self.fatal = text if route.address else self.fatal
        if text != self.refusal:
            warn_caller(f"agent {self.id}: {text}", RuntimeWarning)
        self.refusal = text

    def _hear_greeting(self, route: Route, frame: bytes, envelope: bytes) -> None:
        neighbour = int.from_bytes(frame[2:10], "little")
        if frame == self.greeting:  # its own address, in one list for all
            self.unanswered.pop(route.address or "", None)
        elif self._layout is not None and route.address and envelope.startswith(_NAMES, 10):
            try:
                self._permutations[route.address] = self._layout.match(envelope[10 + len(_NAMES):])
            except ValueError as error:
                raise ValueError(f"agents {self.id} and {neighbour} have different shapes or names: agent {neighbour} has {error}; give "
                                 "all the same model, or lists to match by position") from None
            self._greet(route, neighbour)
        elif frame[10:14] not in (b"", self.greeting[10:14]):
            raise ValueError(f"the numbers of agents {self.id} and {neighbour} have different shapes; give all the same model")
        else:
            self._permutations.pop(route.address, None)
            self._greet(route, neighbour)

    def _greet(self, route: Route, neighbour: int) -> None:
        if route.address in self.unanswered:
            _engine.agent_connect(self.core, neighbour)
            del self.unanswered[route.address]
            self.found[route.address], self.alone = neighbour, self.patience
            self.others.setdefault(neighbour, _Other(route))

    def _read(self, route: Route, message: memoryview) -> None:
        neighbour, life = _engine.agent_sender(message)
        former, ended = self.former.get(neighbour, (None, 0.0))
        if life == former and self.now <= ended + 1:  # the last words of one that died
            return
        # If the later life has gone silent, it was the one that had ended: messages of two connections arrive in any order.
        if life == former and neighbour in self.others and self.others[neighbour].heard_at > ended + 1:
            raise ValueError(f"two agents have the id {neighbour}; give each one of its own")
        if life == former:
            del self.former[neighbour]
        if neighbour in self.others and self.others[neighbour].life not in (None, life):  # it has started again, so it died
            self.former[neighbour] = self.others[neighbour].life, self.now
            self._reconnect(neighbour)
        permutation = self._permutations.get(route.address)
        try:
            _engine.agent_read(self.core, message if permutation is None else permutation.incoming(message))
        except _engine.Error:
            link = status_of(self.core).links.get(neighbour)
            if link is None or not link.is_refused:
                raise
            self.refused += 1  # the agents tell each other of this refusal themselves
            warn_caller(f"agent {self.id}: agent {neighbour} was rejected: it {UNRELATED}", RuntimeWarning)
        if link := status_of(self.core).links.get(neighbour):
            if link.is_refused:
                self.unrelated.add(neighbour)
            else:
                self.unrelated.discard(neighbour)
            other = self.others.setdefault(neighbour, _Other(route))
            self.lost.discard(neighbour)
            other.route, other.life, other.heard_at, other.silence, self.alone = route, life, self.now, 0.0, self.patience
            if len(message) >= _LARGE_FRAME and message[4:6] == _PIECE_REQUEST:
                self._flush(neighbour, route, spare=message)
