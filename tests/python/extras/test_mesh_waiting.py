# SPDX-License-Identifier: AGPL-3.0-or-later
"""Mesh agents keep in step over real sockets. tests/unit/ml/test_mesh_waiting.c checks the rule itself, on a simulated clock."""
import threading
import time
import types
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
from doc_examples import python_blocks
from patience import HANG_SECONDS, wait_until
from project_paths import ROOT

from spiraltorch.mesh import UnevenFinishWarning

pytest.importorskip("zmq")
ANY = "tcp://127.0.0.1:*"
pytestmark = pytest.mark.filterwarnings("error")


@pytest.fixture(autouse=True)
def long_farewell(monkeypatch):
    """A settled agent must not leave before a stalled neighbor knows."""
    monkeypatch.setattr("spiraltorch.mesh.agent._FAREWELL", HANG_SECONDS)


def star(make, values, shares, **options):
    """The others dial agent 0."""
    options = {"patience": HANG_SECONDS, **options}
    hub = make([values[0]], 0, ANY, share=shares[0], **options)
    return [hub, *(make([values[id]], id, None, [hub.address], share=shares[id], **options) for id in range(1, len(shares)))]


def in_threads(work, agents):
    """Each agent first steps once in its thread, since others do not wait for one that may turn out to share theirs."""
    barrier = threading.Barrier(len(agents))

    def run(agent):
        agent.step(0)
        barrier.wait()
        return work(agent)

    with ThreadPoolExecutor(len(agents)) as pool:
        return list(pool.map(run, agents))


@pytest.mark.parametrize("name", ["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_the_guides_loop_learns_all_classes_at_unequal_speeds(make, name):
    """Each agent has one class and the same input, so the joint optimum gives each class its share of the examples."""
    library = pytest.importorskip(name)
    (block,) = python_blocks(ROOT / "docs/guide/research.md", "Decentralized training")
    setup, loop = block.text.split("\nfor ", 1)
    agents, sites = [], []
    for label, count in enumerate((16, 16, 32)):
        library.manual_seed(0)
        model = library.nn.Linear(1, 3)
        data = library.utils.data.TensorDataset(library.full((count, 1), 2.0), library.full((count,), label, dtype=library.int64))
        network = {"id": label, "listen": ANY, "neighbours": [each.address for each in agents[-1:]], "patience": HANG_SECONDS}
        site = {"model": model, "loader": library.utils.data.DataLoader(data, 4), "optimizer": library.optim.SGD(model.parameters(), lr=1),
                "epochs": 60, "loss_fn": lambda *both, slow=label == 1: time.sleep(0.01 * slow) or library.nn.CrossEntropyLoss()(*both)}
        site["st"] = types.SimpleNamespace(mesh=types.SimpleNamespace(Agent=lambda model, network=network, **options: make(
            model, **options | network)))
        exec(setup, site)
        agents.append(site["agent"])
        sites.append(site)

    in_threads(lambda agent: exec(f"for {loop}", sites[agent.id]), agents)
    for site in sites:
        assert site["model"](library.tensor([2.0])).softmax(0).tolist() == pytest.approx([0.25, 0.25, 0.5], abs=0.05)


def test_a_fast_agent_waits_until_its_neighbor_advances_or_relays(make):
    values = numpy.zeros((2, 1))
    fast, slow = star(make, values, (10, 10))

    def train(agent, steps):
        for _ in range(steps):
            values[agent.id] += 1
            agent.step()

    slow.step(0)
    with ThreadPoolExecutor(1) as pool:
        training = pool.submit(train, fast, 100)
        wait_until(lambda: fast.progress > 0)
        time.sleep(0.1)
        assert fast.progress == 0.1  # its first step waits for the handshake
        train(slow, 1)
        time.sleep(0.3)
        assert fast.progress < 0.5
        wait_until(lambda: slow.step(0) or training.done(), 0.001)
        training.result()
    assert fast.progress == 10


@pytest.mark.parametrize("listen", [True, False])
def test_the_first_step_waits_for_the_patience(make, tmp_path, listen):
    value, address, began = numpy.zeros(1), f"ipc://{tmp_path}/a", time.monotonic()
    agent = make([value], 0, address if listen else None, [] if listen else [address], share=4, patience=0.5)
    for _ in range(200):
        value += 1
        agent.step()
    assert 0.45 < time.monotonic() - began < 60 and agent.progress == 50


def test_an_interrupted_wait_loses_nothing(make, monkeypatch):
    def interrupt(seconds):
        raise KeyboardInterrupt

    value = numpy.zeros(1)
    agent = make([value], 0, ANY, share=1)
    monkeypatch.setattr(agent._links.carrier, "wait", interrupt)
    for _ in range(2):
        value += 1
        with pytest.raises(KeyboardInterrupt):
            agent.step()
    assert value[0] == agent.progress == 2


@pytest.mark.parametrize("part", [1, 0.5])
def test_a_barrier_between_steps_stalls_nobody_and_loses_no_update(make, part):
    values, barrier = numpy.zeros((2, 2)), threading.Barrier(2, timeout=HANG_SECONDS / 2)

    def train(agent):
        pauses = numpy.random.default_rng(agent.id)
        for _ in range(40):
            for _ in range(10):
                time.sleep(pauses.uniform(0, 0.0005) * (1 + agent.id))
                values[agent.id, agent.id] += 1
                agent.step()
            barrier.wait()
        agent.settle()

    in_threads(train, star(make, values, [10, 10], part=part))
    assert 2 * values == pytest.approx(400, abs=1e-3)


def test_agents_in_one_thread_never_wait(make):
    values = numpy.zeros((3, 1))
    agents = star(make, values, (1, 1, 1), joins=False)
    for agent in 3 * agents:
        for _ in range(20):
            values[agent.id] += 1
            agent.step()
    assert [each.progress for each in agents] == [60, 60, 60]


@pytest.mark.parametrize("other", [{"run": 1}, {"model": [numpy.zeros(2)]}, {"id": 0}])
def test_an_agent_of_another_mesh_in_the_thread_does_not_end_the_wait(make, other):
    make(**{"model": [numpy.zeros(1)], "id": 1, **other})
    value, began = numpy.zeros(1), time.monotonic()
    agent = make([value], 0, ANY, share=1, patience=0.3)
    value += 1
    agent.step()
    assert time.monotonic() - began > 0.25


@pytest.mark.parametrize("run", [1, 0], ids=["another run", "twins"])
@pytest.mark.parametrize("has_settled", [False, True])
def test_a_thread_that_trains_two_models_waits_in_only_one_mesh(make, monkeypatch, has_settled, run):
    """Otherwise two processes can each wait in another mesh, for an agent that the other one is not stepping."""
    def interrupt(seconds):
        raise KeyboardInterrupt

    values = numpy.zeros((2, 1))
    first, second = make([values[0]], 0, share=1), make([values[1]], 0, ANY, run=run, share=1, patience=HANG_SECONDS)
    monkeypatch.setattr(second._links.carrier, "wait", interrupt)
    values += 1
    first.step()
    if has_settled:
        with pytest.warns(RuntimeWarning, match="found no peers"):
            first.settle()
    try:
        second.step()
        has_waited = False
    except KeyboardInterrupt:
        has_waited = True
    assert has_waited == has_settled


@pytest.mark.parametrize("dtype", ["f4", "f8"])
def test_training_needs_a_share_or_no_waiting(make, dtype):
    value = numpy.full(3, 1e-3, dtype)
    agent = make([value], 0)
    agent.step()
    value[2] = 1
    with pytest.raises(ValueError, match="^share: is missing.*waits=False"):
        agent.step()
    agent.step(0)
    free = make([value], 0, ANY, waits=False, patience=HANG_SECONDS)
    value[2] = 2
    free.step()
    assert value[2] == 2 and free.progress == 0


@pytest.mark.parametrize("steps, warned", [
    ((60, 100), {0, 1}), ((100, 60), {0, 1}), ((60, 65), set()), ((0, 60, 100), {0}), ((0, 60, 60), set()), ((0, 100), set())])
def test_settle_warns_once_if_an_agent_trained_on_alone(make, steps, warned):
    values = numpy.zeros((len(steps), 1))

    def work(agent):
        for _ in range(steps[agent.id]):
            values[agent.id] += 1
            agent.step()
            time.sleep(0.002)
        for _ in range(2):
            agent.settle(timeout=HANG_SECONDS)

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        in_threads(work, star(make, values, [10] * len(steps), joins=False))

    assert sorted(str(each.message)[:7] for each in caught) == [f"agent {number}" for number in sorted(warned)]
    assert all(each.category is UnevenFinishWarning and each.filename == __file__ for each in caught)
    assert all("harmless with IID data" in str(each.message) for each in caught) and not issubclass(UnevenFinishWarning, RuntimeWarning)
    assert values.sum() == pytest.approx(sum(steps))
