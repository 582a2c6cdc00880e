# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Agent class, which a training loop uses to exchange parameter updates with its neighbors."""
from __future__ import annotations

import contextlib
import enum
import math
import numbers
import operator
import os
import time
import typing
import warnings
import weakref

from .. import _engine
from .._core.exports import set_module
from ._carrier import Carrier
from ._layout import Layout
from ._links import Links, Status, status_of
from ._websockets import Access, Certificate
from ._weights import Weights
from .keys import Key

__all__ = ["Agent", "Neighbour", "UnevenFinishWarning"]

_FINEST, _FAREWELL = 1e-8, 2.0  # of tolerances, some units of 2^-32; seconds that a settled agent stays for those who do not know yet
_UNEQUAL_PACES = 3.0  # the ratio from which agents without a share warn
_MAX_CLOCK_LAG = 1 / 256  # in settle, as a fraction of the agent's age
_clock = time.monotonic  # for paces, and the ages of models


class UnevenFinishWarning(UserWarning):
    """An agent stopped training while another went on, so the model may have forgotten its data. This is harmless with IID data."""


set_module("spiraltorch.mesh", UnevenFinishWarning)


class _Joins(enum.Enum):
    IF_RESTARTED = None  # the default, which means the same as None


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


def _close(carrier: Carrier, process: int) -> None:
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
    key: the file with this agent's secret key. Required for addresses outside this machine.
    allowed: the public keys of other agents that may connect. Each is a 40-character string, or a file of such keys. The first
        caller with another key causes a RejectedKeyWarning.
    run: identifies the training run. Agents with a different value are rejected.
    part: the fraction of the parameters in each message. Below 1, those that differ most are sent.
    damping: below 1, each model is only pulled toward nearby models, and the models stay different.
    joins: True starts from the parameters of the first neighbor, and False never does. By default, or with None, the agent adopts a
        neighbor's parameters, with a RuntimeWarning, if that neighbor has trained, uses neither `take_back` nor `damping`, and either knew
        its id before a restart or was restarted itself.
    patience: the seconds after which a silent neighbor times out. It rejoins with its next message.
    take_back: undo the contribution of a neighbor that times out. Use this to average fixed values, not to train models.
    share: this agent's weight in the joint objective, such as its number of examples. Give it to all agents. Local changes are then scaled
        down so that a fast agent does not outweigh a slow one, and learning follows the slowest. All must also stop at the same time; see
        `settle`.
    topos: a zspace.Topos that bounds each local change, except to running statistics. A change that is not finite is then discarded
        instead of raising. No tensor may have more than its `max_volume` elements.
    origins: the websites whose pages may connect over WebSockets, such as ["http://127.0.0.1:8400"]. Required with such an address.
    tokens: the file of `make_token`. WebSocket callers must present one of its tokens. Required outside this machine, and with `key`.
    certificate: for "wss://", a PEM file with the certificate chain and its private key, a pair of such files, or an ssl.SSLContext.

    Raises ValueError or TypeError for an invalid argument, OSError if an address is in use, and ImportError if pyzmq is not installed, or
    websockets is needed and not installed.
    """

    def __init__(self, model: object, id: int, listen: str | typing.Iterable[str] | None = None,
                 neighbours: typing.Iterable[str] | typing.Mapping[str, Key] = (), *, key: Key | None = None,
                 allowed: Key | typing.Iterable[Key] = (), run: int = 0, part: float = 1.0, damping: float = 1.0,
                 joins: bool | _Joins | None = _Joins.IF_RESTARTED, patience: float = 60.0, take_back: bool = False,
                 share: float | None = None, topos: typing.Any = None, origins: str | typing.Iterable[str] | None = None,
                 tokens: Key | None = None, certificate: Certificate | None = None) -> None:
        if not patience > 0:
            raise ValueError(f"patience: {patience}; give seconds above 0")
        if share is not None and not (isinstance(share, numbers.Real) and 1e-30 <= float(share) <= 1e30):
            raise ValueError(f"share: {share!r}; give a positive number, such as this agent's number of examples")
        if origins is not None and part < 1:
            raise ValueError(f"part: {part}; browser tabs exchange all values, so leave it out with a WebSocket address")
        if topos is not None and not hasattr(topos, "_held"):
            raise TypeError(f"topos: expected a spiraltorch.zspace.Topos, but got {type(topos).__name__}")
        for name, flag in (("joins", joins), ("take_back", take_back)):
            if isinstance(flag, (str, bytes)):  # only a warning, because earlier releases accepted any object
                warnings.warn(f"{name}: the string {flag!r} counts as {bool(flag)}; pass True or False", RuntimeWarning, stacklevel=2)
        self.id, self._weights, self._has_share = _number(id, "id"), Weights(model), share is not None
        self._warned: set[str] = set()
        self._created = time.monotonic()
        rejoins = joins is None or joins is _Joins.IF_RESTARTED
        buffers = self._weights.read(self._weights.tensors())
        with self._naming(buffers):
            self._core = _engine.agent_create(self._weights.describe(), buffers, self.id, _number(run, "run"), damping, part,
                                              not rejoins and bool(joins), rejoins, take_back, float(share or 0), topos and topos._held)
        dialled = neighbours if isinstance(neighbours, typing.Mapping) else dict.fromkeys(
            [neighbours] if isinstance(neighbours, str) else neighbours)
        carrier = Carrier(listen, dialled, key, [allowed] if isinstance(allowed, (str, os.PathLike)) else allowed,
                          status_of(self._core).largest, Access(origins, tokens, certificate))
        self._end = weakref.finalize(self, _close, carrier, os.getpid())
        layout = Layout(self._weights.shapes) if self._weights.has_names else None
        self._links = Links(self._core, self.id, self._weights.checksum, carrier, min(patience, 1e9), take_back, layout)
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
    def scale(self) -> float:
        """The factor by which `share` currently multiplies local changes, at most 1."""
        return status_of(self._core).scale

    @property
    def neighbours(self) -> list[Neighbour]:
        """The currently connected neighbors."""
        return [Neighbour(link.id, link.exchanges, link.residual) for link in status_of(self._core).links.values()]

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

    def _warn_once(self, topic: str, text: str, stacklevel: int = 4, category: type[Warning] = RuntimeWarning) -> None:
        if topic not in self._warned:
            self._warned.add(topic)
            warnings.warn(f"agent {self.id} {text}", category, stacklevel=stacklevel)

    @contextlib.contextmanager
    def _stepping(self, updates: int, checks_frozen: bool = False) -> typing.Iterator[None]:
        """Add the model's changes to the agent's value on entry, and write that value to the model on exit."""
        if not self._end.alive:
            raise ValueError("the agent is closed")
        tensors = self._weights.tensors()
        for name in self._weights.thaw(tensors, lambda index: _engine.agent_wants(self._core, index), checks_frozen):
            self._warn_once(f"frozen {name}", f"and a neighbor differ in {name!r}, which holds no floats and stays local", 5)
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
        for link in status.links.values():
            slower, faster = sorted((status.pace, link.pace))
            if link.has_share and not self._has_share:
                self._warn_once("share", f"has no `share`, unlike agent {link.id}, so its changes are not scaled; give one to all agents")
            elif not self._has_share and faster > _UNEQUAL_PACES * slower > 0:
                self._warn_once("share", f"makes {status.pace:.3g} updates per second and agent {link.id} makes {link.pace:.3g}, so the "
                                "faster one's data weighs more; give all agents `share`, such as their numbers of examples")

    def step(self, updates: int = 1) -> None:
        """Apply received updates to the model, and send the local changes. Call it after each optimizer step. It never blocks.

        updates: the number of optimizer steps since the last call, which gives the agent's pace.

        Raises ValueError if a parameter is not finite or too large. Nothing is sent in that case, and training can continue once the
        parameter is fixed.
        """
        if not hasattr(updates, "__index__") or not 0 <= operator.index(updates) < 1 << 63:
            raise ValueError(f"updates: {updates!r}; give the number of optimizer steps since the last call")
        with self._stepping(updates):
            self._links.exchange()
        self._review(status_of(self._core))

    def settle(self, tolerance: float = 1e-6, timeout: float | None = None) -> None:
        """Wait until all agents have called settle, and no parameter differs between neighbors by more than tolerance.

        Silent or unreachable neighbors are awaited for `patience` seconds, and then named in a RuntimeWarning. Training may continue
        afterward.

        If this agent or a neighbor stopped training while another went on, the first such call gives an UnevenFinishWarning. Unless their
        data is IID, the model has then forgotten the data of the one that stopped. So train all agents until one deadline, with `share`
        and a learning rate that decays toward it.

        Raises TimeoutError after `timeout` seconds. Raises ConnectionError if a neighbor is rejected, or if all agents have joins=True.
        """
        if not tolerance >= _FINEST:
            raise ValueError(f"tolerance: {tolerance}; give {_FINEST} at least, since numbers are multiples of 2^-32")
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        patient_until = time.monotonic() + self._links.patience if status_of(self._core).is_joining else math.inf
        has_announced, is_done, checks_frozen = False, False, True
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
            others = status.links.values()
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
        for address in links.unanswered:
            why = links.carrier.dialings[address].failure
            missed.append(f"no response from {address} (is it running, and are address and keys right?){why and ': ' + why}")
        has_company = bool(links.others or links.has_had_tabs)
        if missed or not has_company:
            how = "has settled without some peers, whose models may differ" if has_company else "found no peers"
            no_caller = "it rejected a key that is not in `allowed`" if links.carrier.rejected_keys else "nobody has called"
            warnings.warn(f"agent {self.id} {how}: {'; '.join(missed) or no_caller}", RuntimeWarning, stacklevel=3)

    def _report_uneven_finish(self) -> None:
        if status_of(self._core).has_uneven_finish:
            self._warn_once("uneven finish", "saw an agent stop training while another went on, so the model may have forgotten the data "
                            "of the one that stopped. This is harmless with IID data. Otherwise, train all agents until one deadline, "
                            "with `share` and a learning rate that decays toward it", category=UnevenFinishWarning)

    def close(self) -> None:
        """Close the connections. Each neighbor drops this agent after its `patience` has elapsed."""
        self._end()

    def __enter__(self) -> Agent:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
