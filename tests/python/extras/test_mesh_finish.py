# SPDX-License-Identifier: AGPL-3.0-or-later
"""How mesh training ends: the guide's loop with a common deadline, and the warning when one agent trains on alone."""
import heapq
import random
import threading
import types
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
from doc_examples import python_blocks
from patience import HANG_SECONDS, until
from project_paths import ROOT

from spiraltorch.mesh import UnevenFinishWarning

pytest.importorskip("zmq")
ANY = "tcp://127.0.0.1:*"


@pytest.fixture
def clock(monkeypatch):
    """Simulated time, so that no pace depends on the machine's load. Nor does a settled agent leave before a stalled neighbor knows."""
    simulated = types.SimpleNamespace(now=0.0)
    monkeypatch.setattr("spiraltorch.mesh.agent._clock", lambda: simulated.now)
    monkeypatch.setattr("spiraltorch.mesh.agent._FAREWELL", HANG_SECONDS)
    return simulated


def exchanges(agents):
    return [link.exchanges for agent in agents for link in agent.neighbours]


def exchange_on_all_links(agents, links):
    """Step without training until both ends of each link have heard the other's present pace.

    That takes two exchanges, because the first may have been under way already.
    """
    before = exchanges(agents)
    before += [0] * (2 * links - len(before))

    def is_done():
        for agent in agents:
            agent.step(updates=0)
        after = exchanges(agents)
        return len(after) == len(before) and all(new >= old + 2 for new, old in zip(after, before, strict=True))

    for _ in until(is_done):
        pass


class Turns:
    """Runs threads one at a time, in the order of simulated time. They all begin at time 0."""

    def __init__(self, clock, count):
        self._clock, self._lock = clock, threading.Lock()
        self._running, self._waiting = count, []

    def sleep(self, seconds):
        event = threading.Event()
        with self._lock:
            heapq.heappush(self._waiting, (self._clock.now + seconds, event))
        self.leave()
        assert event.wait(900)

    def leave(self):
        with self._lock:
            self._running -= 1
            if self._running == 0 and self._waiting:
                self._clock.now, event = heapq.heappop(self._waiting)
                self._running = 1
                event.set()


@pytest.mark.parametrize("name", ["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_the_guides_loop_learns_all_classes_at_unequal_speeds(make, clock, name):
    """Each agent has one class and the same input, so the joint optimum gives each class its share of the examples."""
    library = pytest.importorskip(name)
    (block,) = python_blocks(ROOT / "docs/guide/research.md", "Decentralized training")
    setup, loop = block.text.split("\nfor ")
    loop, ending = f"for {loop}".split("\nagent.settle")
    examples, seconds_per_step, duration = (16, 16, 32), (0.02, 0.06, 0.03), 6

    agents, sites = [], []
    for label, count in enumerate(examples):
        library.manual_seed(0)
        model = library.nn.Linear(1, 3)
        data = library.utils.data.TensorDataset(library.full((count, 1), 2.0), library.full((count,), label, dtype=library.int64))
        network = {"id": label, "listen": ANY, "neighbours": [each.address for each in agents[-1:]]}
        site = {"model": model, "loader": library.utils.data.DataLoader(data, 4), "optimizer": library.optim.SGD(model.parameters(), lr=1),
                "loss_fn": library.nn.CrossEntropyLoss(), "deadline": duration, "duration": duration}
        site["st"] = types.SimpleNamespace(mesh=types.SimpleNamespace(Agent=lambda model, network=network, **options: make(
            model, **options | network)))
        exec(setup, site)
        agents.append(site["agent"])
        sites.append(site)
    turns = Turns(clock, len(sites))

    def train(site, seconds):
        jitter = random.Random(seconds)

        def read_clock():
            turns.sleep(seconds * jitter.uniform(0.9, 1.1))
            exchange_on_all_links(agents, 2)  # the network is fast, however busy this machine is
            return clock.now

        try:
            exec(loop, site | {"time": types.SimpleNamespace(time=read_clock)})
        finally:
            turns.leave()

    with warnings.catch_warnings(), ThreadPoolExecutor(len(sites)) as pool:
        warnings.simplefilter("error")
        list(pool.map(train, sites, seconds_per_step))
        list(pool.map(lambda site: exec(f"agent.settle{ending}", site), sites))
    for site in sites:
        assert site["model"](library.tensor([2.0])).softmax(0).tolist() == pytest.approx([0.25, 0.25, 0.5], abs=0.05)


@pytest.mark.parametrize("steps, warned", [
    ((60, 100), {0, 1}), ((100, 60), {0, 1}), ((60, 65), set()), ((0, 60, 100), {0}), ((0, 60, 60), set()), ((0, 100), set())])
def test_settle_warns_once_if_an_agent_trained_on_alone(make, clock, steps, warned):
    """The others dial agent 0, which may be a relay. An agent that has finished repeats its last pace, as in settle."""
    values, jitter = numpy.zeros((len(steps), 1)), random.Random(1)
    agents = [make([values[0]], 0, ANY)]
    agents += [make([values[number]], number, None, [agents[0].address]) for number in range(1, len(steps))]
    for step in range(max(steps)):
        clock.now += jitter.uniform(1e-4, 2e-4)  # so little that no pace expires
        for agent, value, count in zip(agents, values, steps, strict=True):
            value += step < count
            agent.step(updates=int(step < count))
        exchange_on_all_links(agents, len(steps) - 1)

    with warnings.catch_warnings(record=True) as caught, ThreadPoolExecutor(len(agents)) as pool:
        warnings.simplefilter("always")
        for _ in range(2):
            list(pool.map(lambda agent: agent.settle(timeout=900), agents))

    assert sorted(str(each.message)[:7] for each in caught) == [f"agent {number}" for number in sorted(warned)]
    assert all(each.category is UnevenFinishWarning and each.filename == __file__ for each in caught)
    assert all("harmless with IID data" in str(each.message) for each in caught) and not issubclass(UnevenFinishWarning, RuntimeWarning)
    assert values.sum() == pytest.approx(sum(steps))
