# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a classifier of three spiral arms together with browser tabs. This process sees only the first arm, and each tab another.

    sh tools/build_web.sh && node web/serve.mjs &
    python3 examples/python/mesh_with_browsers.py

Open http://127.0.0.1:8400/mesh/ in two tabs, and enter the token that is printed here. To finish, press Enter here.
Needs NumPy, pyzmq and websockets.
"""
from __future__ import annotations

import argparse
import os
import sys
import tempfile
import threading
import time

import numpy

import spiraltorch as st
from spiraltorch.mesh import Agent, make_token

CLASSES, HIDDEN, POINTS, BATCH, LEARNING_RATE = 3, 32, 200, 32, 0.1  # as in web/mesh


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


def train_with_tabs(site: Learner, agent: Agent, keyboard: threading.Thread) -> None:
    """Train only while a tab is there: a model that trains on one class by itself forgets the others."""
    while keyboard.is_alive():
        tabs = sorted(each.id for each in agent.neighbours if each.exchanges > 0)
        if tabs:
            site.train()
            if site.steps % 500 == 0:
                print(f"step {site.steps}: {site.accuracy():.1%} accuracy, with tabs {tabs}", flush=True)
        agent.step(updates=1 if tabs else 0)  # waits for the slowest tab
        time.sleep(0.002)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--listen", default="ws://127.0.0.1:7002", help="the address that tabs connect to (default: %(default)s)")
    parser.add_argument("--origin", default="http://127.0.0.1:8400", help="the site that serves the page (default: %(default)s)")
    parser.add_argument("--tokens", metavar="FILE", help="admit the tokens of this file, instead of a new one")
    options, site, central = parser.parse_args(), Learner(1), Learner(CLASSES)
    keyboard = threading.Thread(target=input, daemon=True)
    with tempfile.TemporaryDirectory() as folder:
        tokens = options.tokens or os.path.join(folder, "tokens")
        if not options.tokens:
            print("token:", make_token(tokens))
        with Agent(site.model, 0, options.listen, share=POINTS, origins=options.origin, tokens=tokens) as agent:
            print(f"listening on {agent.address}", flush=True)
            keyboard.start()
            train_with_tabs(site, agent, keyboard)
            # The tabs wait while this agent makes no progress. During settle they would go on training, and forget the first arm.
            print("paused: click Finish in each tab, then press Enter again", flush=True)
            sys.stdin.readline()
            agent.settle()
    while central.steps < site.steps:
        central.train()
    print(f"after {site.steps} steps: {site.accuracy():.1%} accuracy; central training on all classes: {central.accuracy():.1%}")
    print("output biases:", *site.model[2].bias.tolist())


if __name__ == "__main__":
    main()
