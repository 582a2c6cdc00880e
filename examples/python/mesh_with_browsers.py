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
import os
import sys
import tempfile
import threading
import time
import urllib.parse

import numpy
from websockets.exceptions import ConnectionClosed
from websockets.sync.server import ServerConnection, serve

import spiraltorch as st
from spiraltorch.mesh import Agent, make_token
from spiraltorch.mesh.keys import token_digest, token_digests

CLASSES, HIDDEN, POINTS, BATCH, LEARNING_RATE = 3, 32, 200, 32, 0.1  # as in web/mesh
COLORS = {1: "orange", 2: "purple"}  # the tabs' classes, which are also their agents' ids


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


class Lobby:
    """Gives each tab a free class, and tells all tabs when to train. The agents themselves exchange only parameters.

    A tab sends {token, label}, and later perhaps "finish". It gets {refusal}, or {label, address, state, reason} after each change.
    """

    def __init__(self, listen: urllib.parse.SplitResult, origin: str, tokens: str, agent: Agent) -> None:
        self.origin, self.tokens, self.agent_address = origin, tokens, agent.address
        self.tabs: dict[int, ServerConnection] = {}
        self.told: dict[ServerConnection, tuple[str, str]] = {}
        self.pause_reason = self.finish_reason = ""
        server = serve(self.attend, listen.hostname, listen.port)
        self.address = f"ws://{listen.hostname}:{server.socket.getsockname()[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def admit(self, tab: ServerConnection) -> int:
        """Return the class that the tab asks for, or else a free one. Raises PermissionError with a message for the visitor."""
        request, origin = json.loads(tab.recv(timeout=10)), tab.request and tab.request.headers.get("Origin")
        if origin != self.origin:  # checked after the handshake, because a page cannot see why a handshake failed
            raise PermissionError(f"Python does not accept pages from this address. Start it with --origin {origin}")
        if token_digest(request["token"]) not in token_digests(self.tokens):
            raise PermissionError("The token is missing or not valid. Enter the one that Python printed.")
        for label in sorted(COLORS, key=lambda each: each != request["label"]):
            if self.tabs.setdefault(label, tab) is tab:  # atomic, so two newcomers cannot get one class
                return label
        raise PermissionError("Two other tabs have both classes. Close one of them to train here.")

    def attend(self, tab: ServerConnection) -> None:
        """Serve one tab until it leaves, in a thread of its own."""
        with contextlib.suppress(ConnectionClosed):
            try:
                label = self.admit(tab)
            except PermissionError as refusal:
                tab.send(json.dumps({"refusal": str(refusal)}))
                return
            try:
                for _ in tab:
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
                    tab.send(json.dumps({"label": label, "address": self.agent_address, "state": state, "reason": reason}))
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
    if address.scheme != "ws" or address.port is None or address.hostname not in ("127.0.0.1", "localhost"):
        raise argparse.ArgumentTypeError(f"{text} is not a loopback address such as ws://127.0.0.1:7002")
    return address


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--listen", type=loopback_address, default="ws://127.0.0.1:7002",
                        help="the address that tabs connect to (default: %(default)s)")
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
