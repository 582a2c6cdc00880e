# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a classifier of three spiral arms together with browser tabs. This process sees only the first arm, and each tab another.

    sh tools/build_web.sh && node web/serve.mjs &
    python3 examples/python/mesh_with_browsers.py

Open http://127.0.0.1:8400/mesh/ in two tabs, and enter the token that is printed here. To finish, click Finish in either tab. Or
press Enter here to pause, and again to finish.
Needs NumPy, pyzmq and websockets.
"""
from __future__ import annotations

import argparse
import contextlib
import json
import logging
import os
import socket
import sys
import tempfile
import threading
import time
import urllib.parse

import numpy
from websockets.exceptions import ConnectionClosed, WebSocketException
from websockets.frames import CloseCode
from websockets.sync.client import connect
from websockets.sync.connection import Connection
from websockets.sync.server import ServerConnection, serve

import spiraltorch as st
from spiraltorch.mesh import Agent, make_token
from spiraltorch.mesh.keys import is_loopback, normalized_origins, token_digest, token_digests

CLASSES, HIDDEN, POINTS, BATCH, LEARNING_RATE = 3, 32, 200, 32, 0.1  # as in web/mesh
COLORS = {1: "orange", 2: "purple"}  # the tabs' classes, which are also their agents' ids
FIRST_MESSAGE_TIMEOUT, TOKEN_CHECK_INTERVAL = 10.0, 0.5  # seconds
INVALID_TOKEN = "The token is missing or not valid. Enter the one that Python printed."


def points_of(labels: numpy.ndarray, indices: numpy.ndarray) -> st.Tensor:
    """Return points of the arms. Half-integer indices give test points."""
    t = indices / POINTS
    radius, angle = 0.3 + 1.7 * t, 2 * numpy.pi * labels / CLASSES + 3 * t + 1.2 * (indices * 0.618034 % 1 - 0.5)
    return st.tensor(numpy.stack([radius * numpy.cos(angle), radius * numpy.sin(angle)], 1), dtype=st.float32)


class Learner:
    """A network, and SGD on the first `classes` arms."""

    def __init__(self, classes: int) -> None:
        st.manual_seed(0)
        self.model = st.nn.Sequential(st.nn.Linear(2, HIDDEN), st.nn.Tanh(), st.nn.Linear(HIDDEN, CLASSES))
        self.optimizer = st.optim.SGD(self.model.parameters(), lr=LEARNING_RATE)
        self.classes, self.random, self.steps = classes, numpy.random.default_rng(0), 0

    def train(self) -> None:
        labels, indices = (self.random.integers(count, size=BATCH * self.classes) for count in (self.classes, POINTS))
        self.optimizer.zero_grad()
        st.nn.functional.cross_entropy(self.model(points_of(labels, indices)), st.tensor(labels)).backward()
        self.optimizer.step()
        self.steps += 1

    def accuracy(self) -> float:
        labels, indices = numpy.divmod(numpy.arange(CLASSES * POINTS), POINTS)
        with st.no_grad():
            return float((self.model(points_of(labels, indices + 0.5)).numpy().argmax(1) == labels).mean())


def parse_request(message: str | bytes) -> tuple[str, int] | None:
    """Return the token and the class in a tab's first message, or None if it is malformed."""
    with contextlib.suppress(ValueError, RecursionError):
        match json.loads(message):
            case {"token": str(token), "label": int(label)}:
                return token, label
    return None


def forward(source: Connection, target: Connection) -> None:
    """Copy messages until either connection closes. A rejection is passed on, so that the tab does not reconnect."""
    with contextlib.suppress(ConnectionClosed):
        for message in source:
            target.send(message)
    if source.close_code == CloseCode.POLICY_VIOLATION:
        target.close(CloseCode.POLICY_VIOLATION, source.close_reason or "")
    else:
        target.close()


class Lobby:
    """Gives each tab a free class, and tells all tabs when to train. The agents themselves exchange only parameters.

    A tab sends {token, label}, and later perhaps "finish". It gets {label, state, reason} after each change, or a final {refusal}.
    The tab's agent connects to the same address, and is relayed to the Python agent. So one tunnel or proxy carries everything.
    """

    def __init__(self, listen: urllib.parse.SplitResult, origin: str, tokens: str, agent: Agent) -> None:
        self.origins, self.tokens, self.agent_address = normalized_origins(origin), tokens, str(agent.address)
        self.tabs: dict[int, ServerConnection] = {}
        self.told: dict[ServerConnection, tuple[str, str]] = {}
        self.pause_reason = self.finish_reason = ""
        family = socket.AF_INET6 if "[" in listen.netloc else socket.AF_INET
        listener = socket.create_server((listen.hostname, listen.port), family=family)
        self.address = f"ws://{listen.netloc.rpartition(':')[0]}:{listener.getsockname()[1]}"
        logger = logging.getLogger("lobby")
        logger.addFilter(lambda record: record.msg != "opening handshake failed")  # websockets 16 logs a client's error
        server = serve(self.handle, sock=listener, compression=None, logger=logger)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def handle(self, client: ServerConnection) -> None:
        """Serve one connection until it closes, in a thread of its own. A malformed or silent one is just closed."""
        with contextlib.suppress(WebSocketException, ConnectionError, TimeoutError):
            try:
                self.check_origin(client)
                first = client.recv(timeout=FIRST_MESSAGE_TIMEOUT)
                if isinstance(first, str) and first.startswith("token "):  # how an agent begins
                    self.relay(client, first)
                elif request := parse_request(first):
                    self.attend(client, *request)
            except PermissionError as refusal:
                client.send(json.dumps({"refusal": str(refusal)}))
                client.close(CloseCode.POLICY_VIOLATION, "the origin or the token is not accepted, or no class is free")

    def check_origin(self, client: ServerConnection) -> None:
        """Reject pages of other sites, after the handshake, because a page cannot see why a handshake failed.

        Browsers always send Origin. As with Agent, other programs need only a token.
        """
        assert client.request is not None
        for origin in client.request.headers.get_all("Origin"):
            if origin not in self.origins:
                raise PermissionError(f"Python does not accept pages from this address. Start it with --origin {origin}")

    def check_token(self, token: str, refusal: str) -> None:
        """Raise PermissionError unless the token is in the file now. As with Agent, an unreadable file admits nobody."""
        with contextlib.suppress(ValueError):
            if token_digest(token) in token_digests(self.tokens):
                return
        raise PermissionError(refusal)

    def relay(self, client: ServerConnection, first: str) -> None:
        """Connect a tab's agent with the Python agent, which itself notices a revoked token."""
        with connect(self.agent_address, proxy=None, compression=None, ping_interval=None) as agent:
            # Only now: once the agent has closed, the token file may be gone, and a tab that is still settling would report a refusal.
            self.check_token(first.removeprefix("token "), INVALID_TOKEN)
            agent.send(first)
            threading.Thread(target=forward, args=(agent, client), daemon=True).start()
            forward(client, agent)

    def assign_class(self, tab: ServerConnection, wanted: int) -> int:
        """Return the class that the tab asks for, or else a free one."""
        for label in sorted(COLORS, key=lambda each: each != wanted):
            if self.tabs.setdefault(label, tab) is tab:  # atomic, so two newcomers cannot get one class
                return label
        raise PermissionError("Two other tabs have both classes. Close one of them to train here.")

    def attend(self, tab: ServerConnection, token: str, wanted: int) -> None:
        """Reserve a class for a tab until it leaves, or its token is revoked. Raises PermissionError with a message for the visitor."""
        self.check_token(token, INVALID_TOKEN)
        label = self.assign_class(tab, wanted)
        try:
            while True:
                try:
                    message = tab.recv(timeout=TOKEN_CHECK_INTERVAL)
                except TimeoutError:
                    message = ""
                if not self.finish_reason:  # afterward, a temporary token file is deleted
                    self.check_token(token, "The token was revoked.")
                if message == "finish":
                    self.finish(f"Finish was clicked in the {COLORS[label]} tab.")
        finally:
            del self.tabs[label]

    def finish(self, reason: str) -> None:
        self.finish_reason = self.finish_reason or reason

    def read_keyboard(self) -> None:
        with open(sys.stdin.fileno(), "rb", buffering=0, closefd=False) as keyboard:  # a read of sys.stdin would block the exit
            keyboard.readline()
            self.pause_reason = "Python has paused. Click Finish, or press Enter there again."
            keyboard.readline()
        self.finish("Enter was pressed in Python.")

    def decide(self, present: set[int], expected: set[int]) -> tuple[str, str]:
        """Return the state of the training, and its reason. A model that trains without one of its classes forgets that class."""
        if self.finish_reason:
            return "finishing", self.finish_reason
        if self.pause_reason:
            return "paused", self.pause_reason
        if absent := expected - present:
            return "paused", f"The {COLORS[min(absent)]} tab has left. Training goes on when a tab takes its class."
        return ("training", "") if present else ("paused", "No tab has joined yet.")

    def announce(self, state: str, reason: str) -> None:
        """Send the state to each tab that does not know it yet."""
        tabs = self.tabs.copy()
        for label, tab in tabs.items():
            if self.told.get(tab) != (state, reason):
                with contextlib.suppress(ConnectionClosed):
                    tab.send(json.dumps({"label": label, "state": state, "reason": reason}))
        self.told = dict.fromkeys(tabs.values(), (state, reason))


def train_with_tabs(site: Learner, agent: Agent, lobby: Lobby) -> None:
    """Train whenever the lobby says so, until someone finishes."""
    expected: set[int] = set()
    printed = ""
    while True:
        present = {each.id for each in agent.neighbours if each.exchanges > 0 and each.id in lobby.tabs}
        expected |= present
        state, reason = lobby.decide(present, expected)
        lobby.announce(state, reason)
        if reason and reason != printed:
            print(f"{state}: {reason}", flush=True)
        printed = reason
        if state == "finishing":
            return
        if state == "training":
            site.train()
            if site.steps % 500 == 0:
                print(f"step {site.steps}: {site.accuracy():.1%} accuracy, with tabs {sorted(present)}", flush=True)
        agent.step(updates=int(state == "training"))  # waits for the slowest tab
        time.sleep(0.002)


def loopback_address(text: str) -> urllib.parse.SplitResult:
    """Parse --listen. The token is sent unencrypted, so it must stay on this machine."""
    address = urllib.parse.urlsplit(text.replace(":*", ":0"))
    is_local = address.hostname == "localhost" or is_loopback(address.hostname or "")
    if address.scheme != "ws" or address.port is None or not is_local:
        raise argparse.ArgumentTypeError(f"{text} is not a loopback address such as ws://127.0.0.1:7002")
    return address


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--listen", type=loopback_address, default="ws://127.0.0.1:7002",
                        help="the only address that tabs connect to, directly or through a tunnel (default: %(default)s)")
    parser.add_argument("--origin", default="http://127.0.0.1:8400", help="the site that serves the page (default: %(default)s)")
    parser.add_argument("--tokens", metavar="FILE", help="admit the tokens of this file, instead of a new one")
    options, site, central = parser.parse_args(), Learner(1), Learner(CLASSES)
    with tempfile.TemporaryDirectory() as folder:
        tokens = options.tokens or os.path.join(folder, "tokens")
        if not options.tokens:
            print("token:", make_token(tokens))
        with Agent(site.model, 0, "ws://127.0.0.1:*", share=POINTS, origins=options.origin, tokens=tokens) as agent:
            lobby = Lobby(options.listen, options.origin, tokens, agent)
            print(f"listening on {lobby.address}", flush=True)
            threading.Thread(target=lobby.read_keyboard, daemon=True).start()
            train_with_tabs(site, agent, lobby)
            if agent.neighbours:
                agent.settle()
    while central.steps < site.steps:
        central.train()
    print(f"after {site.steps} steps: {site.accuracy():.1%} accuracy; central training on all classes: {central.accuracy():.1%}")
    print("output biases:", *site.model[2].bias.tolist())


if __name__ == "__main__":
    main()
