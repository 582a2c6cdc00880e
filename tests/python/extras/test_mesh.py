# SPDX-License-Identifier: AGPL-3.0-or-later
"""Agents over ZeroMQ on loopback: in threads, and in processes that die, stop, come late or only dial."""
import json
import signal
import stat
import subprocess
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest

import spiraltorch as st
from spiraltorch.mesh import Agent, make_key

zmq = pytest.importorskip("zmq")
ANY = "tcp://127.0.0.1:*"


def settle(*agents):
    with ThreadPoolExecutor(len(agents)) as pool:
        list(pool.map(lambda agent: agent.settle(1e-8, timeout=900), agents))


def step_until(is_there, *agents, seconds=900):
    end = time.monotonic() + seconds
    while not is_there() and time.monotonic() < end:
        for agent in agents:
            agent.step(0)
        time.sleep(0.002)
    return is_there()


def chain(make, models, **options):
    agents = []
    for number, model in enumerate(models):
        agents.append(make(model, number, ANY, [each.address for each in agents[-1:]], **options))
    return agents


@pytest.mark.parametrize("part", [1, 0.2])
def test_arrays_come_to_their_mean_again_after_more_changes(make, part):
    numbers = numpy.random.default_rng(1).normal(size=(3, 4, 5))
    mean, agents = numbers.mean(0), chain(make, [{"all": each.T} for each in numbers], part=part)
    settle(*agents)
    assert abs(numbers - mean).max() < 1e-7
    numbers[0] += 3
    settle(*agents)
    assert abs(numbers - mean - 1).max() < 1e-7 and [each.id for each in agents[1].neighbours] in ([0, 2], [2, 0])


@pytest.mark.parametrize("name", ["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_modules_train_one_model(make, name):
    library, models = pytest.importorskip(name), []
    for _ in range(2):
        library.manual_seed(0)
        models.append(library.nn.Sequential(library.nn.BatchNorm1d(2), library.nn.Linear(2, 1)))
        models[-1].register_buffer("mask", library.tensor([-float("inf"), 1e-20]))
    agents, optimisers = chain(make, models, share=1), [library.optim.SGD(each.parameters(), lr=0.02) for each in models]
    assert step_until(lambda: agents[0].neighbours, *agents)
    for _ in range(300):
        for model, optimiser, agent, goal in zip(models, optimisers, agents, (1, 3), strict=True):
            optimiser.zero_grad()
            ((model(library.randn(16, 2) + goal) - goal) ** 2).mean().backward()
            optimiser.step()
            agent.step()
    settle(*agents)
    first, second = (each.state_dict() for each in models)
    assert all(numpy.allclose(first[key].numpy(), second[key].numpy(), rtol=1e-6, atol=1e-7) for key in first)
    assert abs(first["1.bias"].item() + (first["1.weight"] * first["0.bias"]).sum().item() - 2) < 0.3
    assert abs(first["0.running_mean"][0].item() - 2) < 0.5 and first["mask"][1].item() > 0


def test_dicts_in_any_order_and_one_list_of_addresses_for_all(make, tmp_path):
    addresses = [f"ipc://{tmp_path}/{each}" for each in "ab"]
    models = [{"w": numpy.ones(1), "b": numpy.zeros(1)}, {"b": numpy.zeros(1), "w": numpy.ones(1)}]
    settle(*(make(models[i], i, addresses[i], addresses) for i in range(2)))
    assert [(each["w"][0], each["b"][0]) for each in models] == [(1, 0), (1, 0)]
    with pytest.raises(OSError, match="already in use"):
        Agent(models[0], 5, addresses[0])


def heads(order, shift=0):
    model = st.nn.Module()
    for name in order:
        values = {"cat": [1.0, 2.0], "dog": [-1.0, -2.0], "eel": [10.0, 20.0, 30.0]}[name]
        setattr(model, name, st.nn.Parameter(st.tensor(values, dtype=st.float64) + shift))
    return model


def assert_heads(model, shift):
    for name, each in model.named_parameters():
        numpy.testing.assert_allclose(each.tolist(), getattr(heads([name], shift), name).tolist(), atol=1e-6)


@pytest.mark.parametrize("part", [1, 0.3])
def test_modules_are_matched_by_name(make, part):
    models = [heads(["cat", "dog", "eel"]), heads(["dog", "eel", "cat"], 3), heads(["dog", "cat", "eel"], 6)]
    compiled = {"_orig_mod." + name: each for name, each in models[2].named_parameters()}
    settle(*chain(make, [models[0], st.nn.parallel.DataParallel(models[1]), compiled], part=part))
    for model in models:
        assert_heads(model, 3)


def test_agents_that_dial_each_other_and_join_are_matched_by_name(make, tmp_path):
    addresses, models = [f"ipc://{tmp_path}/{each}" for each in "ab"], [heads(["cat", "dog", "eel"]), heads(["dog", "eel", "cat"], 3)]
    settle(*(make(models[i], i, addresses[i], addresses, joins=i == 1) for i in range(2)))
    for model in models:
        assert_heads(model, 0)


def test_a_listener_may_restart_in_another_order(make, tmp_path):
    address, models = f"ipc://{tmp_path}/a", [heads(["cat", "dog"]), heads(["cat", "dog"]), heads(["dog", "cat"], 2)]
    dialer, first = make(models[0], 1, None, [address]), make(models[1], 2, address)
    assert step_until(lambda: any(each.exchanges for each in dialer.neighbours), dialer, first)
    first.close()
    settle(dialer, make(models[2], 2, address))
    assert_heads(models[0], 1)
    assert_heads(models[2], 1)


def test_other_names_are_rejected(make):
    models = [heads(["cat"]), heads(["dog"])]
    first, second = chain(make, models)
    with pytest.warns(RuntimeWarning, match="agent 0 has no tensor 'dog' of shape"):
        assert step_until(lambda: second.refused, first, second)
    assert not first.neighbours and not second.neighbours


def test_lists_are_matched_by_position(make):
    models = [heads(["dog", "cat"], shift) for shift in (0, 3, 6)]
    settle(*chain(make, [models[0], list(models[1].parameters()), models[2]]))
    for model in models:
        assert_heads(model, 3)


def test_a_parameter_that_is_registered_again_keeps_its_position(make):
    models = [heads(["cat", "dog"]), heads(["cat", "dog"], 2)]
    agents = chain(make, models)
    models[0].cat = models[0]._parameters.pop("cat")
    settle(*agents)
    assert_heads(models[1], 1)


def test_a_peer_that_knows_no_names_gets_no_envelope(make):
    with zmq.Context() as context, context.socket(zmq.ROUTER) as socket:
        socket.linger = 0
        socket.bind(ANY)
        dialer = make(heads(["dog", "eel"]), 2, None, [socket.last_endpoint.decode()], key=False)
        assert step_until(lambda: socket.poll(0), dialer)
        caller, question = socket.recv_multipart()
        socket.send_multipart([caller, b"id" + (7).to_bytes(8, "little") + zlib.crc32(b"[[2], [3]]").to_bytes(4, "little") + bytes(4)])
        frames, deadline = [question], time.monotonic() + 900
        while frames == [b""]:
            assert time.monotonic() < deadline and step_until(lambda: socket.poll(0), dialer)
            frames = socket.recv_multipart()[1:]
    assert len(frames) == 1 and frames[0].startswith(b"STgm")


def test_a_late_move_makes_no_variance_negative(make):
    models = [{"running_var": numpy.array([each])} for each in (0.0, 1.0)]
    first, second = chain(make, models)
    assert step_until(lambda: models[0]["running_var"][0] > 0, second, first)
    models[1]["running_var"][0] = 2**-7  # exact, even if a step rounds it before the move arrives
    assert step_until(lambda: second.neighbours[0].exchanges, second) and models[1]["running_var"][0] == 2**-7


def test_one_id_twice_is_named(make):
    hub = make([numpy.zeros(1)], 1, ANY)
    twins = [make([numpy.zeros(1)], 2, None, [hub.address]) for _ in range(2)]
    with pytest.warns(RuntimeWarning, match="two agents have the id 2"):
        assert step_until(lambda: hub.refused, hub, *twins)


@pytest.mark.filterwarnings("ignore:agent . found no peers")
def test_where_all_join_none_waits_for_ever(make):
    with pytest.raises(ConnectionError, match="without `joins`"):
        agents = chain(make, [[numpy.zeros(1)], [numpy.ones(1)]], joins=True, patience=1)
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(agents[0].settle)
            step_until(waiting.done, agents[1])
        waiting.result()


def test_who_joins_begins_with_a_neighbours_numbers(make):
    old, new = numpy.full(3, 5.0), numpy.zeros(3, "f4")
    first = make([old], 1, ANY)
    settle(first, make([new], 2, None, first.address, joins=True))
    assert old.tolist() == new.tolist() == [5, 5, 5]


def test_who_starts_again_is_a_new_neighbour(make, tmp_path):
    numbers, address = [numpy.array([each]) for each in (0.0, 100.0, 10.0)], f"ipc://{tmp_path}/a"
    caller, first = make([numbers[0]], 1, None, [address], take_back=True), make([numbers[1]], 2, address)
    assert step_until(lambda: numbers[0][0] > 40, caller, first)
    first.close()
    settle(caller, make([numbers[2]], 2, address))
    assert abs(numbers[0][0] - 5) < 1e-7 and abs(numbers[2][0] - 5) < 1e-7


MEMBER = """
import json, sys, numpy, spiraltorch.mesh
number, listen, neighbours = json.loads(sys.argv[1])
value = numpy.arange(50.0) * number
agent = spiraltorch.mesh.Agent([value], number, listen, neighbours, patience=3, take_back=True)
print(agent.address, flush=True)
import select
has_said = False
while not select.select([sys.stdin], [], [], 0.005)[0]:
    agent.step()
    if not has_said and sum(each.exchanges > 3 for each in agent.neighbours) >= max(len(neighbours), 1):
        has_said = not print("linked", flush=True)
agent.settle(1e-8, timeout=900)
print(json.dumps(value.tolist()))
"""


def test_five_processes_one_killed_one_stopped_one_late_one_that_only_dials():
    processes, addresses = {}, {}

    def start(number, listen, neighbours):
        settings = json.dumps([number, listen, [addresses[each] for each in neighbours]])
        processes[number] = subprocess.Popen([sys.executable, "-c", MEMBER, settings], stdin=subprocess.PIPE,
                                             stdout=subprocess.PIPE, text=True)
        addresses[number] = processes[number].stdout.readline().strip()

    try:
        for settings in [(1, ANY, []), (2, ANY, [1]), (40, ANY, [1, 2]), (4, None, [1, 2, 40])]:
            start(*settings)
        assert [each.stdout.readline() for each in processes.values()] == ["linked\n"] * 4
        processes[40].kill()
        processes[2].send_signal(signal.SIGSTOP)
        time.sleep(5)
        processes[2].send_signal(signal.SIGCONT)
        start(9, ANY, [1, 2])
        assert processes[9].stdout.readline() == "linked\n"
        remaining = [processes[each] for each in (1, 2, 4, 9)]
        for each in remaining:
            print(file=each.stdin, flush=True)
        for each in remaining:
            assert abs(numpy.array(json.loads(each.stdout.readline())) - numpy.arange(50) * 4).max() < 1e-6
    finally:
        for each in processes.values():
            each.kill()
            each.communicate()


def test_a_strangers_key_gets_nothing(make, tmp_path):
    public = {name: make_key(tmp_path / name) for name in ("own", "friend", "stranger")}
    (tmp_path / "all").write_text(f"# who takes part\r\n\r\n{public['friend']} a friend\r\n", encoding="utf-16")
    numbers = numpy.array([[2.0], [4.0], [100.0], [200.0]])
    own = make([numbers[0]], 1, ANY, key=tmp_path / "own", allowed=tmp_path / "all")
    friend = make([numbers[1]], 2, None, {own.address: tmp_path / "own.pub"}, key=tmp_path / "friend")
    others = [make([numbers[2]], 3, None, {own.address: public["own"]}, key=tmp_path / "stranger", patience=0.2),
              make([numbers[3]], 4, None, [own.address])]
    assert not step_until(lambda: any(each.neighbours for each in others), own, friend, *others, seconds=1)
    settle(own, friend)
    with pytest.warns(RuntimeWarning, match="found no peers.*keys"):
        others[0].settle()
    assert numpy.allclose(numbers[:, 0], [3, 3, 100, 200])


def test_keys_are_made_once_and_never_mixed_up(tmp_path):
    command = [sys.executable, "-m", "spiraltorch.mesh", "key", tmp_path / "k"]
    made, again = (subprocess.run(command, capture_output=True, text=True) for _ in range(2))
    assert made.stdout == (tmp_path / "k.pub").read_text() and stat.S_IMODE((tmp_path / "k").stat().st_mode) == 0o600
    assert again.returncode == 1 and "already exists" in again.stderr
    for options, text in [({"key": tmp_path / "k.pub"}, "no secret key"), ({"key": tmp_path / "k"}, "allowed: is empty"),
                          ({"key": tmp_path / "k", "allowed": tmp_path / "k"}, "is a secret key"),
                          ({"allowed": tmp_path / "k.pub"}, "key: is")]:
        with pytest.raises(ValueError, match=text):
            Agent([numpy.zeros(1)], 1, ANY, **options)


@pytest.mark.parametrize("size, options, text", [(4, {}, "different shapes"), (3, {"run": 7}, "of run 7"), (3, {"id": 1}, "own id")])
def test_another_model_or_run_is_named(make, size, options, text):
    first = make([numpy.zeros(3)], 1, ANY)
    second = make([numpy.ones(size)], **{"id": 2, **options}, neighbours=[first.address])
    with pytest.warns(RuntimeWarning, match=text), ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(second.settle, timeout=900)
        step_until(waiting.done, first)
    with pytest.raises(ConnectionError, match=text):
        waiting.result()
    assert first.refused + second.refused > 0


def test_rubbish_is_counted_and_changes_nothing(make):
    numbers = numpy.ones(3)
    agent = make([numbers], 1, ANY, key=False)
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket, pytest.warns(RuntimeWarning, match="was rejected"):
        socket.linger = 0
        socket.connect(agent.address)
        for frame in (b"x", b"STgm" * 30, b"id"):
            socket.send(frame)
        assert step_until(lambda: agent.refused == 3, agent)
    assert numbers.tolist() == [1, 1, 1] and not agent.neighbours


def test_what_is_not_finite_is_named_and_not_shared(make):
    models = [{"w": numpy.zeros(2)}, {"w": numpy.zeros(2)}]
    agents = chain(make, models)
    models[0]["w"][1] = numpy.nan
    with pytest.raises(ValueError, match="'w' has nan"):
        agents[0].step()
    models[0]["w"][1] = 2
    with pytest.raises(TimeoutError, match="a first caller|agent 1"):
        agents[0].settle(timeout=0.1)
    settle(*agents)
    assert numpy.allclose(models[1]["w"], [0, 1])


@pytest.mark.parametrize("options, error, text", [
    ({"listen": "tcp://0.0.0.0:7001"}, ValueError, "listen: .*give `key`"), ({"neighbours": ["7001"]}, ValueError, "neighbours: '7001'"),
    ({"id": -1}, ValueError, "id: -1"), ({"part": 0}, ValueError, "part"), ({"patience": 0}, ValueError, "patience"),
    ({"model": [numpy.arange(3)]}, TypeError, "int64"), ({"model": [[1.0]]}, TypeError, "list"), ({"model": []}, ValueError, "no numbers"),
    ({"model": [st.tensor([1e12])]}, ValueError, "below 2\\^28"), ({"listen": "tcp://127.0.0.1:x"}, OSError, "listen"),
])
def test_refusals(options, error, text):
    with pytest.raises(error, match=text):
        Agent(**{"model": [numpy.zeros(2)], "id": 1, **options})
