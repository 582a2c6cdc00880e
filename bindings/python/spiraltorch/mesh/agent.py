# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Agent class, which a training loop uses to exchange parameter updates with its neighbors."""
from __future__ import annotations

import contextlib
import math
import numbers
import operator
import os
import threading
import time
import typing
import weakref

from .. import _engine
from .._core.errors import warn_caller
from .._core.exports import set_module
from ._carrier import Carrier
from ._layout import Layout
from ._links import UNRELATED, Links, Status, status_of
from ._websockets import Access, Certificate
from ._weights import Weights
from .keys import Key

__all__ = ["Agent", "Neighbour", "UnevenFinishWarning"]

_FINEST, _FAREWELL = 1e-8, 2.0  # of tolerances, some units of 2^-32; seconds that a settled agent stays for those who do not know yet
_MAX_CLOCK_LAG = 1 / 256  # while waiting or settling, as a fraction of the agent's age
_SHORTEST_PAUSE, _LONGEST_PAUSE = 0.001, 0.05  # seconds between the exchanges of a wait
_clock = time.monotonic  # for waits, and the ages of models
_agents: list[weakref.ref[Agent]] = []  # of this process; threads may copy and append to a list without a lock


class UnevenFinishWarning(UserWarning):
    """An agent stopped training while another went on, so the model may have forgotten its data. This is harmless with IID data."""


set_module("spiraltorch.mesh", UnevenFinishWarning)


class Neighbour(typing.NamedTuple):
    """The state of the link to one neighbor.

    id: the neighbor's id.
    exchanges: the number of completed exchanges.
    residual: the largest parameter difference in the latest exchange; infinite before the first.
    """

    id: int
    exchanges: int
    residual: float


def _number(given: int, name: str) -> int:
    if not hasattr(given, "__index__") or not 0 <= operator.index(given) < 1 << 64:
        raise ValueError(f"{name}: {given!r}; give an integer from 0 to below 2^64")
    return operator.index(given)


def _living_agents() -> list[Agent]:
    """Return the open agents of this process. A forked child also inherits its parent's, which it does not step."""
    return [agent for entry in _agents.copy() if (agent := entry()) is not None and agent._process == os.getpid()]


def _close(carrier: Carrier, process: int, entry: weakref.ref[Agent]) -> None:
    _agents.remove(entry)
    if os.getpid() == process:  # a forked child, such as a loader's worker, has none of libzmq's threads
        carrier.close()


class Agent:
    """One peer in a gossip network. It is not thread-safe. It is closed by ``close()``, by leaving a ``with`` block, or at exit.

    model: a PyTorch or spiraltorch.nn module, whose parameters and running statistics are shared, or a list or dict of tensors or NumPy
        arrays. They are updated in place, to multiples of 2^-32. Parameters must be below 2^28 in magnitude, and running statistics below
        2^80. Integers, other buffers and the optimizer's state stay local. A module's frozen parameters are sent only if they differ from a
        neighbor's, change, or are unfrozen.
        Modules and dicts are matched with a neighbor's by name, ignoring ``module.`` and ``_orig_mod.``; lists are matched by position.
    id: an integer that differs from the ids of the neighbors.
    listen: an address to listen on, such as "tcp://127.0.0.1:7003", or a list of them. One may be "ws://..." or "wss://...", for browser
        tabs. With the port "*", ``addresses`` gives the chosen port. With None, the agent makes only outgoing connections.
    neighbours: the addresses to connect to. Only one side of a link needs to list the other. With `key`, a dict from address to public key.
    key: the file with this agent's secret key. Required for addresses outside this machine. By default, the agent uses the file mesh.key
        in the SpiralTorch home, which it creates if necessary, and admits only agents that have the same file. False uses no key, so every
        account on this machine can read and change the model. That suits containers, tunnels and examples/mesh_agent.c.
    allowed: the public keys of other agents that may connect. Each is a 40-character string, or a file of such keys. The first
        caller with another key causes a RejectedKeyWarning.
    run: identifies the training run. Agents with a different value are rejected.
    part: the fraction of the parameters in each message. Below 1, those that differ most are sent.
    damping: below 1, each model is only pulled toward nearby models, and the models stay different.
    joins: True starts from the parameters and the progress of the first neighbor. False keeps this agent's parameters, and averages them
        with any others. By default, a neighbor is rejected if the two started from weights that differ by over 1% and either has trained.
        With the same initial weights, the agent adopts a model that has had over twice its own updates. It also adopts a neighbor's trained
        model and progress, with a RuntimeWarning, if that neighbor knew its id before a restart or was restarted itself. By default, no
        model is adopted from an agent with `take_back` or `damping`.
    patience: the seconds after which a silent neighbor times out, and the longest wait for one that makes no progress. It rejoins with its
        next message.
    take_back: undo the contribution of a neighbor that times out. Use this to average fixed values, not to train models.
    share: the optimizer steps in one of this agent's epochs, such as len(loader). Neighbors keep their `progress`, steps / share, in step,
        so this is also the agent's weight in the joint objective. An agent that trains needs it, or waits=False.
    waits: False never waits, so a faster agent's data weighs more. Without `share`, nobody waits for this agent either.
    topos: a zspace.Topos that bounds each local change, except to running statistics. A change that is not finite is then discarded
        instead of raising. No tensor may have more than its `max_volume` elements.
    origins: the websites whose pages may connect over WebSockets, such as ["http://127.0.0.1:8400"]. Required with such an address.
    tokens: the file of `make_token`. WebSocket callers must present one of its tokens. Required, except on the loopback with
        key=False.
    certificate: for "wss://", a PEM file with the certificate chain and its private key, a pair of such files, or an ssl.SSLContext.

    Raises ValueError or TypeError for an invalid argument, OSError if an address is in use or the default key cannot be created, and
    ImportError if pyzmq is not installed, or websockets is needed and not installed.
    """

    def __init__(self, model: object, id: int, listen: str | typing.Iterable[str] | None = None,
                 neighbours: typing.Iterable[str] | typing.Mapping[str, Key] = (), *, key: Key | typing.Literal[False] | None = None,
                 allowed: Key | typing.Iterable[Key] = (), run: int = 0, part: float = 1.0, damping: float = 1.0,
                 joins: bool | None = None, patience: float = 60.0, take_back: bool = False, share: float | None = None,
                 waits: bool = True, topos: typing.Any = None, origins: str | typing.Iterable[str] | None = None,
                 tokens: Key | None = None, certificate: Certificate | None = None) -> None:
        if not patience > 0:
            raise ValueError(f"patience: {patience}; give seconds above 0")
        if share is not None and not (isinstance(share, numbers.Real) and 1e-30 <= float(share) <= 1e30):
            raise ValueError(f"share: {share!r}; give a positive number, such as len(loader)")
        if origins is not None and part < 1:
            raise ValueError(f"part: {part}; browser tabs exchange all values, so leave it out with a WebSocket address")
        if topos is not None and not hasattr(topos, "_held"):
            raise TypeError(f"topos: expected a spiraltorch.zspace.Topos, but got {type(topos).__name__}")
        for name, flag in (("joins", joins), ("take_back", take_back), ("waits", waits)):
            if isinstance(flag, (str, bytes)):
                raise TypeError(f"{name}: {flag!r} is a string; give True or False")
        if not (key is None or key is False or isinstance(key, (str, bytes, os.PathLike))):
            raise TypeError(f"key: {key!r}; give the file of a secret key, None for this account's own, or False for no key")
        self.id, self._weights, self._run = _number(id, "id"), Weights(model), _number(run, "run")
        self._warned: set[str] = set()
        self._created, self._process = time.monotonic(), os.getpid()
        self._mesh = self._run, self._weights.count  # the same in all its processes
        self._thread: threading.Thread | None = None  # of the latest step
        self._may_wait = bool(waits and share)
        self._trained_at = -math.inf  # when the latest training step ended, unless the agent has settled since
        patience, always_averages = min(patience, 1e9), joins is not None and not joins
        buffers = self._weights.read(self._weights.tensors())
        with self._naming(buffers):
            self._core = _engine.agent_create(self._weights.describe(), buffers, self.id, self._run, damping, part, bool(joins),
                                              joins is None, always_averages, take_back, float(share or 0), patience, not waits,
                                              topos and topos._held)
        dialled = neighbours if isinstance(neighbours, typing.Mapping) else dict.fromkeys(
            [neighbours] if isinstance(neighbours, str) else neighbours)
        carrier = Carrier(listen, dialled, key, [allowed] if isinstance(allowed, (str, os.PathLike)) else allowed,
                          status_of(self._core).largest, Access(origins, tokens, certificate))
        entry = weakref.ref(self)
        _agents.append(entry)
        self._end = weakref.finalize(self, _close, carrier, self._process, entry)
        layout = Layout(self._weights.shapes) if self._weights.has_names else None
        self._links = Links(self._core, self.id, self._weights.checksum, carrier, patience, take_back, layout)
        self._links.greet()

    @property
    def address(self) -> str | None:
        """The first of ``addresses``, or None."""
        return self._links.carrier.address

    @property
    def addresses(self) -> list[str]:
        """The addresses that the agent listens on. A WebSocket address comes last."""
        return list(self._links.carrier.addresses)

    @property
    def progress(self) -> float:
        """The steps so far divided by `share`, which counts epochs if that is len(loader).

        An agent that joins or was restarted takes over its neighbor's progress during its first training step, so its loop can resume
        there. While an agent does not train, its progress follows that of its neighbors.
        """
        return status_of(self._core).progress

    @property
    def neighbours(self) -> list[Neighbour]:
        """The currently connected neighbors."""
        return [Neighbour(link.id, link.exchanges, link.residual) for link in status_of(self._core).accepted]

    @property
    def refused(self) -> int:
        """The number of messages rejected as corrupt or from another model or run. Each new reason is a RuntimeWarning on both sides."""
        return self._links.refused

    @contextlib.contextmanager
    def _naming(self, buffers: typing.Sequence[typing.Any]) -> typing.Iterator[None]:
        try:
            yield
        except _engine.Error as error:
            raise ValueError(f"model: {self._weights.name_of_worst(buffers) or error}. Nothing was shared") from None
        except ValueError as error:
            if not str(error).startswith("sharing.share: is 0"):
                raise
            raise ValueError("share: is missing, but the model has changed. Give Agent the optimizer steps of one epoch, such as "
                             "share=len(loader), so that agents keep in step. Or give waits=False, and a faster agent's data weighs "
                             "more") from None

    def _warn_once(self, topic: str, text: str, category: type[Warning] = RuntimeWarning) -> None:
        if topic not in self._warned:
            self._warned.add(topic)
            warn_caller(f"agent {self.id} {text}", category)

    @contextlib.contextmanager
    def _stepping(self, updates: int, checks_frozen: bool = False) -> typing.Iterator[None]:
        """Add the model's changes to the agent's value on entry, and write that value to the model on exit."""
        if not self._end.alive:
            raise ValueError("the agent is closed")
        self._thread, tensors = threading.current_thread(), self._weights.tensors()
        for name in self._weights.thaw(tensors, lambda index: _engine.agent_wants(self._core, index), checks_frozen):
            self._warn_once(f"frozen {name}", f"and a neighbor differ in {name!r}, which holds no floats and stays local")
        buffers = self._weights.read(tensors)
        with self._naming(buffers):
            _engine.agent_begin_step(self._core, buffers, updates, _clock())
        try:
            yield
        finally:
            _engine.agent_end_step(self._core, buffers)
            self._weights.write(tensors)

    def _review(self, status: Status) -> None:
        if status.has_rejoined:
            self._warn_once("rejoined", "was restarted, and has adopted a neighbor's model (or it is new, and that neighbor was "
                            "restarted); give joins=False to average its own instead")

    def _check_admitted(self, status: Status) -> None:
        """Raise if this agent was rejected as a newcomer, and no other neighbor can bring it a model after a restart."""
        if status.is_rejected and not self._links.expects_someone():
            other = next(link.id for link in status.links.values() if link.is_refused)
            raise ConnectionError(f"agent {self.id}: agent {other} {UNRELATED}")

    def _takes_turns(self) -> bool:
        """Return whether this thread may also have to step another agent of this mesh, which would stand still during a wait."""
        return any(each._mesh == self._mesh and each.id != self.id and each._thread in (None, self._thread) for each in _living_agents())

    def _is_paced_by_another_mesh(self) -> bool:
        """Return whether this thread also trains an agent of another mesh, which does the waiting for both.

        An agent reports its progress only during its own steps. So two processes that waited in different meshes could wait for each other.
        """
        recently = time.monotonic() - self._links.patience
        agents = sorted(_living_agents(), key=lambda each: each._mesh)  # stable, so twin models stay in the order of their creation
        return any(each._may_wait and each._thread is self._thread and each._trained_at > recently for each in agents[:agents.index(self)])

    def step(self, updates: int = 1) -> None:
        """Apply received updates to the model, and send the local changes. Call it after each optimizer step.

        It waits, and keeps exchanging, while this agent is about two exchanges ahead of a neighbor. The first training step also waits for
        the neighbors to answer, and for a first caller. No wait outlasts `patience` without progress. Agents of one mesh that are stepped
        by the same thread never wait. If a thread trains several models, only one agent waits: that with the lowest `run`, then the
        smallest model, then the one created first. Between steps, agents may also meet at a barrier, if they have the same
        `progress` there.

        updates: the number of optimizer steps since the last call. With 0, the agent only relays, and holds up nobody.

        Raises ValueError if a parameter is not finite or too large, or the agent trains with neither `share` nor waits=False. Nothing is
        sent in that case, and training can continue once the parameter is fixed. Raises ConnectionError if the agent is new, and its
        neighbor has another model or started from other weights.
        """
        if not hasattr(updates, "__index__") or not 0 <= operator.index(updates) < 1 << 63:
            raise ValueError(f"updates: {updates!r}; give the number of optimizer steps since the last call")
        began, is_done, trains = time.monotonic(), False, updates > 0
        _engine.agent_expect(self._core, self._links.expects_someone())
        try:
            while not is_done:
                with self._stepping(updates):
                    is_done = self._keep_in_step(began)
                updates = 0
        finally:
            _engine.agent_end_wait(self._core)
        if trains:
            self._trained_at = time.monotonic()

    def _keep_in_step(self, began: float) -> bool:
        """Exchange once, and then until the wait is over or a new step must advance the clock. Returns whether the wait is over."""
        links = self._links
        step_ends = time.monotonic() + min(_MAX_CLOCK_LAG * (time.monotonic() - self._created), links.patience / 16)
        if status_of(self._core).must_wait and (self._takes_turns() or self._is_paced_by_another_mesh()):
            _engine.agent_end_wait(self._core)
        while True:
            links.exchange()
            _engine.agent_expect(self._core, links.expects_someone())
            status = status_of(self._core)
            self._check_admitted(status)
            self._review(status)
            if not status.must_wait:
                return True
            if links.fatal and not any(link.exchanges for link in status.links.values()):
                raise ConnectionError(f"agent {self.id}: {links.fatal}")
            # Two agents that wait for a third answer each other at once, which must not keep a processor busy.
            time.sleep(min(_SHORTEST_PAUSE + (links.now - began) / 4, _LONGEST_PAUSE))
            links.carrier.wait(_LONGEST_PAUSE)
            if time.monotonic() > step_ends:
                return False

    def settle(self, tolerance: float = 1e-6, timeout: float | None = None) -> None:
        """Wait until all agents have called settle, and no parameter differs between neighbors by more than tolerance.

        Silent or unreachable neighbors are awaited for `patience` seconds, and then named in a RuntimeWarning. Training may continue
        afterward.

        If this agent or a neighbor stopped training while another went on, the first such call gives an UnevenFinishWarning. Unless their
        data is IID, the model has then forgotten the data of the one that stopped. So train all agents for the same number of
        epochs, or until one deadline.

        Raises TimeoutError after `timeout` seconds. Raises ConnectionError if this agent is rejected, or if all agents have joins=True.
        """
        if not tolerance >= _FINEST:
            raise ValueError(f"tolerance: {tolerance}; give {_FINEST} at least, since numbers are multiples of 2^-32")
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        patient_until = time.monotonic() + self._links.patience if status_of(self._core).is_joining else math.inf
        has_announced, is_done, checks_frozen = False, False, True
        self._trained_at = -math.inf
        try:
            while not is_done:
                with self._stepping(0, checks_frozen):
                    has_announced, is_done = self._come_to_rest(tolerance, deadline, patient_until, has_announced)
                checks_frozen = False
        finally:
            _engine.agent_settle(self._core, -1.0)
        self._review(status_of(self._core))
        self._report_missing()
        self._report_uneven_finish()

    def _come_to_rest(self, tolerance: float, deadline: float, patient_until: float, has_announced: bool) -> tuple[bool, bool]:
        """Exchange until settled, or until a new step must begin. Returns the new has_announced, and whether it has settled.

        Only a new step shares a frozen parameter that a neighbor wants, and advances the clock by which the ages of models are compared.
        That happens before the first exchange of a link, so the cost of a step is paid only then.
        """
        links, farewell, frozen = self._links, math.inf, self._weights.frozen()
        step_ends = time.monotonic() + _MAX_CLOCK_LAG * (time.monotonic() - self._created)
        while not any(_engine.agent_wants(self._core, index) for index in frozen):
            if not has_announced and not links.expects_someone():
                _engine.agent_settle(self._core, tolerance)
                has_announced = True
            links.exchange()
            status = status_of(self._core)
            self._check_admitted(status)
            others = status.accepted
            farewell = min(farewell, links.now + _FAREWELL) if status.is_settled else math.inf
            if status.is_settled and (links.now > farewell or all(other.is_settled for other in others)):
                return has_announced, True
            if status.is_joining and links.now > patient_until and others and not any(other.exchanges for other in others):
                raise ConnectionError(f"agent {self.id} joins, and no neighbor has a model to begin with; start one without `joins`")
            if links.fatal:
                raise ConnectionError(f"agent {self.id}: {links.fatal}")
            if links.now > deadline:
                waited = [f"agent {other.id} (difference {other.residual:.3g})" for other in others if not other.is_settled]
                raise TimeoutError(f"agent {self.id} still waits for {', '.join([*waited, *links.unanswered]) or 'a first caller'}")
            links.carrier.wait(0.05)
            if has_announced and not status.is_settled and any(other.residual <= tolerance for other in others):
                time.sleep(0.002)  # some still train, perhaps for hours: no need to keep a processor busy
            if not status.is_settled and time.monotonic() > step_ends and not all(other.exchanges for other in others):
                break
        return has_announced, False

    def _report_missing(self) -> None:
        links = self._links
        missed = [f"agent {each} timed out" for each in sorted(links.lost)]
        missed += [f"agent {each} started from other weights" for each in sorted(links.unrelated)]
        for address in links.unanswered:
            why = links.carrier.dialings[address].failure
            missed.append(f"no response from {address} (is it running, and are address and keys right?){why and ': ' + why}")
        has_company = bool(links.others or links.has_had_tabs)
        if missed or not has_company:
            how = "has settled without some peers, whose models may differ" if has_company else "found no peers"
            no_caller = "it rejected a key that is not in `allowed`" if links.carrier.rejected_keys else "nobody has called"
            warn_caller(f"agent {self.id} {how}: {'; '.join(missed) or no_caller}", RuntimeWarning)

    def _report_uneven_finish(self) -> None:
        if status_of(self._core).has_uneven_finish:
            self._warn_once("uneven finish", "saw an agent stop training while another went on, so the model may have forgotten the data "
                            "of the one that stopped. This is harmless with IID data. Otherwise, train all agents for the same number "
                            "of epochs, with share=len(loader)", UnevenFinishWarning)

    def close(self) -> None:
        """Close the connections. Each neighbor drops this agent after its `patience` has elapsed."""
        self._end()

    def __enter__(self) -> Agent:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
