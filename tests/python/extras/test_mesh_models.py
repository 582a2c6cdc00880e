# SPDX-License-Identifier: AGPL-3.0-or-later
"""Mesh agents with real models: frozen and integer tensors, large statistics, 16-bit and tied weights, pieces and restarts."""
import collections
import threading
import time
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest

import spiraltorch as st
from spiraltorch.mesh import Agent, make_key
from spiraltorch.mesh._carrier import PIECE, Carrier

pytest.importorskip("zmq")
ANY = "tcp://127.0.0.1:*"


@pytest.fixture(params=["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def library(request):
    return pytest.importorskip(request.param)


@pytest.fixture
def sent(monkeypatch):
    """The sizes of all frames that are sent."""
    sizes, send = [], Carrier.send
    monkeypatch.setattr(Carrier, "send", lambda self, route, frame, *rest: (sizes.append(len(frame)), send(self, route, frame, *rest)))
    return sizes


def pair(make, models, **options):
    first = make(models[0], 0, ANY, **options)
    return first, make(models[1], 1, None, [first.address], **options)


def settle(*agents):
    with ThreadPoolExecutor(len(agents)) as pool:
        list(pool.map(lambda agent: agent.settle(1e-8, timeout=900), agents))


def step_until(is_there, *agents):
    end = time.monotonic() + 900
    while not is_there():
        assert time.monotonic() < end
        for agent in agents:
            agent.step(updates=0)
        time.sleep(0.0005)


def exchange(*agents, times=1):
    goal = sum(each.exchanges for each in agents[-1].neighbours) + times
    step_until(lambda: sum(each.exchanges for each in agents[-1].neighbours) >= goal, *agents)


def adapted(library, adapter, base=1.0):
    model = library.nn.Module()
    model.base = library.nn.Parameter(library.full((5000,), base), requires_grad=False)
    model.adapter = library.nn.Parameter(library.full((3,), adapter))
    return model


def test_frozen_parameters_are_not_sent_while_they_are_equal(make, library, sent):
    models = [adapted(library, each, base=1e-20) for each in (0.0, 2.0)]
    settle(*pair(make, models))
    assert max(sent) < 300 and models[0].adapter.tolist() == [1, 1, 1] and models[0].base[0].item() == numpy.float32(1e-20)


@pytest.mark.parametrize("reason", ["differs", "unfrozen", "changed"])
def test_frozen_parameters_are_averaged_when_needed(make, library, reason):
    models = [adapted(library, 0.0, base=3.0 if reason == "differs" else 1.0), adapted(library, 2.0)]
    agents = pair(make, models)
    if reason != "differs":
        exchange(*agents)
        with library.no_grad():
            models[0].base.fill_(3.0)
        models[0].base.requires_grad_(reason == "unfrozen")
    settle(*agents)
    assert {value for model in models for value in model.base.tolist()} == {2.0}


def test_floats_in_dicts_are_shared_even_if_frozen_and_counters_stay_local(make, library):
    models = [library.nn.BatchNorm1d(1).requires_grad_(False) for _ in range(2)]
    models[0].weight.fill_(3.0)
    models[0].num_batches_tracked.fill_(7)
    settle(*pair(make, [{**each.state_dict(), "epoch": 4} for each in models]))
    assert [(each.weight.item(), each.num_batches_tracked.item()) for each in models] == [(2, 7), (2, 0)]


def test_frozen_integers_that_differ_are_named(make, library):
    models = [adapted(library, each) for each in (0.0, 2.0)]
    for number, model in enumerate(models):
        model.codes = library.nn.Parameter(library.full((4,), number, dtype=library.int64), requires_grad=False)
    agents = pair(make, models)
    with pytest.warns(RuntimeWarning, match="differ in 'codes', which holds no floats"):
        exchange(*agents, times=2)
    assert [(each.adapter[0].item(), each.codes[0].item()) for each in models] == [(1, 0), (1, 1)]


def test_running_statistics_may_be_huge(make, library):
    models = [library.nn.BatchNorm1d(2) for _ in range(2)]
    agents = pair(make, models)
    for model, variances in zip(models, ([9e8, 1e18], [3e8, 3e18]), strict=True):
        model.running_var.copy_(library.tensor(variances))
    settle(*agents)
    for model in models:
        numpy.testing.assert_allclose(model.running_var.tolist(), [6e8, 2e18], rtol=1e-6)


def test_sparse_messages_say_why_they_cannot_hold_a_statistic():
    with pytest.raises(ValueError, match="'running_var' has 1000000000.0.*with `part`"):
        Agent({"running_var": numpy.full(9, 1e9)}, 0, part=0.1)


def test_a_write_between_forward_and_backward_is_detected(make, library):
    weight = library.ones(2, requires_grad=True)
    agent, loss = make([weight], 0), (weight * weight).sum()
    agent.step()
    with pytest.raises(RuntimeError, match="modified by an inplace operation|in place"):
        loss.backward()


@pytest.mark.parametrize("shared", ["source", "copy"])
def test_an_update_crosses_between_a_copy_that_view_made_and_its_source(make, shared):
    source = st.zeros(2, 2)
    tensors = {"source": source, "copy": source.t().view(4)}
    agents = pair(make, [[tensors[shared]], [st.full(tensors[shared].shape, 2.0)]])
    exchange(*agents, times=2)
    settle(*agents)
    assert source.flatten().tolist() == tensors["copy"].tolist() == [1] * 4


def test_rounding_to_16_bits_is_no_local_change(make):
    half, double = numpy.ones(1, "f2"), numpy.full(1, 1.0004)
    agents = pair(make, [[half], [double]])
    exchange(*agents, times=10)
    settle(*agents)
    assert half[0] == 1 and abs(double[0] - 1.0002) < 1e-7


def test_tied_weights_are_averaged_once(make):
    tied = numpy.array([[0.0], [4.0]], "f4").repeat(PIECE, 1)
    agents = pair(make, [{"embedding": each, "head": each} for each in tied])
    exchange(*agents, times=2)
    tied[0] += 2
    settle(*agents)
    assert (tied == 3).all()


def test_large_models_travel_as_float32_in_pieces(make, sent):
    weights = numpy.random.default_rng(0).normal(size=(2, 6 * PIECE + 5)).astype("f4")
    mean = weights.mean(0)
    exchange(*pair(make, [[each] for each in weights]))
    assert 4 * PIECE < max(sent) < 4 * PIECE + 300
    numpy.testing.assert_allclose(weights, [mean, mean], atol=1e-6)


def test_a_topos_absorbs_nan_and_bounds_changes(make):
    values = numpy.ones(3, "f4")
    agent = make([values], 0, share=1, topos=st.zspace.Topos(-1.0, saturation=10.0))
    values[:] = numpy.nan, 1e30, 1.5
    agent.step()
    assert values.tolist() == [1, 11, 1.5]


def test_a_topos_limits_the_size_of_each_tensor(make):
    model = {"bias": numpy.ones(2), "weight": numpy.ones((2, 3))}
    make(model, 0, topos=st.zspace.Topos(max_volume=6)).step()
    with pytest.raises(ValueError, match="weight: .*6.* 5"):
        make(model, 1, topos=st.zspace.Topos(max_volume=5))


@pytest.mark.parametrize("option", ["joins", "take_back", "waits"])
def test_a_string_is_no_flag(make, option):
    with pytest.raises(TypeError, match=f"{option}: 'no' is a string"):
        make([numpy.ones(2)], 0, **{option: "no"})


def test_a_topos_does_not_clip_running_statistics(make):
    model = st.nn.BatchNorm1d(3)
    agent = make(model, 0, share=1, topos=st.zspace.Topos(saturation=10.0))
    model.running_var[:] = st.tensor([9e8, numpy.nan, 1e30])
    agent.step()
    assert model.running_var.tolist() == [9e8, 1, 1]


@pytest.mark.parametrize("restarted", [0, 1])
@pytest.mark.parametrize("options, expected", [({}, 8), ({"joins": None}, 8), ({"joins": False}, 4)])
def test_a_restarted_worker_keeps_what_was_learned(make, tmp_path, restarted, options, expected):
    values, address = numpy.zeros((2, 3)), f"ipc://{tmp_path}/a"
    commands = [([values[0]], 0, address), ([values[1]], 1, None, [address])]
    agents = [make(*each, **options) for each in commands]
    values += 8
    exchange(*agents)
    agents[restarted].close()
    values[restarted] = 0
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        agents[restarted] = make(*commands[restarted], **options)
        step_until(lambda: values[restarted].any(), *agents)
        settle(*agents)
    assert numpy.allclose(values, expected) and sum("was restarted" in str(each.message) for each in caught) == (expected == 8)


def ring_worker(make, folder, values, id):
    """Each worker of the ring dials the one before it."""
    return make([values[id]], id, f"ipc://{folder}/{id}", [f"ipc://{folder}/{(id - 1) % len(values)}"])


def have_exchanged(*agents, links=2, times=8):
    return all(sum(each.exchanges >= times for each in agent.neighbours) >= links for agent in agents)


def test_workers_that_restart_together_adopt_the_model_of_a_slow_survivor(make, tmp_path):
    values = numpy.zeros((4, 3))
    agents = [ring_worker(make, tmp_path, values, id) for id in range(4)]
    for agent in agents:
        agent.step()
    values += 8
    step_until(lambda: have_exchanged(*agents), *agents)
    for id in (1, 2, 3):
        agents[id].close()
    values[1:] = 0
    agents[1:] = [ring_worker(make, tmp_path, values, id) for id in (1, 2, 3)]
    values[2] += 1
    step_until(lambda: have_exchanged(agents[2]), *agents[1:])
    with pytest.warns(RuntimeWarning, match="was restarted") as caught:
        step_until(lambda: have_exchanged(*agents), *agents)
    assert (values == 8).all()
    assert sorted(str(each.message)[:7] for each in caught if "adopted" in str(each.message)) == ["agent 1", "agent 2", "agent 3"]


def test_a_settling_agent_takes_steps_only_while_a_link_is_new(make, monkeypatch):
    """Steps are costly, but without any its model would look younger than that of a worker that has restarted since."""
    steps = collections.Counter()
    monkeypatch.setattr("spiraltorch.mesh.agent._clock", lambda: steps.update([threading.get_ident()]) or time.monotonic())
    monkeypatch.setattr("spiraltorch.mesh.agent._MAX_CLOCK_LAG", 0)
    agent, peer = pair(make, [[numpy.zeros(1)], [numpy.zeros(1)]])
    with ThreadPoolExecutor(1) as pool:
        thread, settling = pool.submit(threading.get_ident).result(), pool.submit(agent.settle, timeout=900)
        exchange(peer, times=2)
        while_new = steps[thread]
        exchange(peer, times=5)
        in_all = steps[thread]
        peer.settle(timeout=900)
        settling.result()
    assert in_all == while_new > 1


@pytest.mark.filterwarnings("ignore:agent 1 was restarted")
def test_a_late_message_of_an_ended_life_does_not_lock_out_the_current_one(make):
    values = numpy.zeros((3, 1))
    hub, current = pair(make, [[values[0]], [values[1]]])
    exchange(hub, current)
    ended = make([values[2]], 1, None, [hub.address])
    step_until(lambda: hub._links.former, ended, hub)  # no longer: two lives that overlap for a second count as two agents with one id
    ended.close()
    values[0] = 8
    step_until(lambda: values[1, 0] > 0 or hub.refused, hub, current)
    assert hub.refused == 0


def test_a_rejected_key_is_explained_and_tried_again(make, tmp_path):
    public = {name: make_key(tmp_path / name) for name in ("hub", "late", "other")}
    hub = make([numpy.zeros(1)], 0, ANY, key=tmp_path / "hub", allowed=public["other"])
    late = make([numpy.ones(1)], 1, None, {hub.address: public["hub"]}, key=tmp_path / "late")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        step_until(lambda: any("rejected this agent's key" in str(each.message) for each in caught), hub, late)
        hub.close()
        values = numpy.zeros(1)
        exchange(make([values], 0, hub.address, key=tmp_path / "hub", allowed=public["late"]), late)
    assert values[0] == 0.5


def test_a_listener_warns_once_of_rejected_keys(make, tmp_path):
    public = {name: make_key(tmp_path / name) for name in ("hub", "friend", "first", "second")}
    hub = make([numpy.zeros(1)], 0, ANY, key=tmp_path / "hub", allowed=public["friend"], patience=0.01)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for number, name in enumerate(("first", "second"), 1):
            caller = make([numpy.ones(1)], number, None, {hub.address: public["hub"]}, key=tmp_path / name)
            step_until(lambda number=number: any(str(each.message).startswith(f"agent {number}: ") for each in caught), hub, caller)
            hub.step()
        hub.settle(timeout=900)

    rejected, alone = (each for each in caught if str(each.message).startswith("agent 0"))
    assert rejected.category is st.mesh.RejectedKeyWarning and not issubclass(rejected.category, RuntimeWarning)
    assert public["first"] in str(rejected.message) and rejected.filename == __file__
    assert "found no peers: it rejected a key" in str(alone.message)


@pytest.mark.parametrize("options, error, text", [
    ({"share": 0}, ValueError, "share: 0"), ({"share": "1"}, ValueError, "share: '1'"), ({"topos": 1}, TypeError, "topos: .* got int"),
    ({"key": True}, TypeError, "key: True"), ({"model": [numpy.zeros(1), numpy.zeros(1, complex)]}, TypeError, "complex128"),
])
def test_invalid_options(options, error, text):
    with pytest.raises(error, match=text):
        Agent(**{"model": [numpy.zeros(2)], "id": 1, **options})


@pytest.mark.parametrize("updates", [-1, 0.5])
def test_invalid_updates(make, updates):
    with pytest.raises(ValueError, match="updates: "):
        make([numpy.zeros(1)], 0).step(updates)
