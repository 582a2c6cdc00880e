# SPDX-License-Identifier: AGPL-3.0-or-later
"""Whom a mesh agent admits: only the owner of its default key, and only models that started from the same weights."""
import contextlib
import os
import stat
import sys
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
from patience import HANG_SECONDS, wait_until

import spiraltorch as st
from spiraltorch.mesh import Agent, keys

pytest.importorskip("zmq")
ANY = "tcp://127.0.0.1:*"
posix_only = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX permissions")


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path / "home"))
    return tmp_path / "home"


def relay_until(condition, *agents):
    wait_until(lambda: [agent.step(0) for agent in agents] and condition(), 0.001)


def have_exchanged(agent):
    return any(each.exchanges > 2 for each in agent.neighbours)


@posix_only
def test_agents_that_create_the_key_at_once_get_one_key(home, monkeypatch):
    barrier, link = threading.Barrier(4), os.link
    monkeypatch.setattr(os, "link", lambda *paths: (barrier.wait(HANG_SECONDS), link(*paths)))
    with ThreadPoolExecutor(4) as pool:
        found = set(pool.map(lambda _: keys.own_key(), range(4)))
    assert found == {keys.own_key()} and os.listdir(home) == ["mesh.key"]
    assert stat.S_IMODE((home / "mesh.key").stat().st_mode) == 0o600


@pytest.mark.parametrize("listener, caller", [("owner", "other"), ("owner", "open"), ("open", "owner")])
def test_only_the_same_home_is_admitted(make, tmp_path, monkeypatch, listener, caller):
    def create(who, *arguments):
        monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path / who))
        return make(*arguments, key=False if who == "open" else None)

    values = numpy.array([[2.0], [4.0], [100.0]])
    hub = create(listener, [values[0]], 0, ANY)
    friend, stranger = create(listener, [values[1]], 1, None, [hub.address]), create(caller, [values[2]], 2, None, [hub.address])
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        relay_until(lambda: have_exchanged(friend) and any("key=False" in str(each.message) for each in caught), hub, friend, stranger)
    assert values[:, 0].tolist() == [3, 3, 100] and not (tmp_path / "open").exists()


def test_a_caller_that_knows_only_the_public_key_is_rejected(make, home, tmp_path):
    values = numpy.array([[2.0], [100.0]])
    hub = make([values[0]], 0, ANY)
    keys.make_key(tmp_path / "other")
    public = keys.load_zmq().curve_public(keys.own_key()).decode()
    stranger = make([values[1]], 1, None, {hub.address: public}, key=tmp_path / "other")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        relay_until(lambda: any(each.category is st.mesh.RejectedKeyWarning for each in caught), hub, stranger)
    assert values[:, 0].tolist() == [2, 100]


@posix_only
def test_a_key_that_cannot_be_used_names_the_way_out(home):
    home.write_text("not a folder")
    Agent([numpy.zeros(1)], 0).close()  # it has no sockets
    with pytest.raises(OSError, match="key: cannot create .*SPIRALTORCH_HOME.*key=False"):
        Agent([numpy.zeros(1)], 0, ANY)
    home.unlink()
    keys.own_key()
    (home / "mesh.key").chmod(0o640)
    with pytest.raises(PermissionError, match="other accounts have access .*key=False"):
        Agent([numpy.zeros(1)], 0, ANY)
    (home / "mesh.key").chmod(0o600)
    (home / "mesh.key").write_text("")
    with pytest.raises(ValueError, match="mesh.key is damaged"):
        Agent([numpy.zeros(1)], 0, ANY)


def weights(seed):
    return numpy.random.default_rng(seed).normal(size=500)


@pytest.mark.parametrize("newcomer_listens", [False, True])
def test_a_newcomer_from_other_weights_raises_and_the_mesh_goes_on(make, tmp_path, newcomer_listens):
    models, address = [weights(0), weights(0), weights(1)], f"ipc://{tmp_path}/a"
    hub = make([models[0]], 0, ANY, [address] if newcomer_listens else [], share=1)
    member = make([models[1]], 1, None, [hub.address], share=1)
    models[0] += 2
    relay_until(lambda: have_exchanged(member), hub, member)

    newcomer = make([models[2]], 2, address, [] if newcomer_listens else [hub.address], share=1)
    with pytest.warns(RuntimeWarning, match="was rejected: it started from other weights"):
        with pytest.raises(ConnectionError, match="^agent 2: agent 0 started from other weights.*same seed.*joins=True"):
            relay_until(lambda: False, hub, member, newcomer)
        relay_until(lambda: hub.refused, hub, member)
    with pytest.warns(RuntimeWarning, match="settled without some peers.*agent 2 started from other"), ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda agent: agent.settle(timeout=HANG_SECONDS), (hub, member)))
    assert [each.id for each in hub.neighbours] == [1]
    numpy.testing.assert_allclose(models, [weights(0) + 1, weights(0) + 1, weights(1)], atol=1e-6)


@pytest.mark.filterwarnings("ignore:.*was rejected")
def test_settle_names_a_refused_caller_that_has_left(make):
    model = weights(0)
    hub = make([model], 0, ANY, share=1, patience=HANG_SECONDS)
    model += 2
    newcomer = make([weights(1)], 1, None, [hub.address])
    with pytest.raises(ConnectionError):
        relay_until(lambda: False, hub, newcomer)
    relay_until(lambda: hub.refused, hub)
    newcomer.close()
    hub._links.patience = 0.05
    relay_until(lambda: not hub._links.others, hub)
    with pytest.warns(RuntimeWarning, match="found no peers: agent 1 started from other weights"):
        hub.settle(timeout=HANG_SECONDS)


def test_a_first_step_raises_for_another_shape(make):
    value, hub = numpy.zeros(2), make([numpy.zeros(3)], 0, ANY)
    caller = make([value], 1, None, [hub.address], share=1, patience=HANG_SECONDS)
    value += 1
    with pytest.warns(RuntimeWarning), ThreadPoolExecutor(1) as pool:
        stepping = pool.submit(caller.step)
        relay_until(stepping.done, hub)
    with pytest.raises(ConnectionError, match="different shapes"):
        stepping.result()


def test_order_precision_and_frozen_parameters_make_no_model_unrelated(make):
    models = [st.nn.Module(), st.nn.Module()]
    for model, names, dtype in zip(models, ("abc", "cba"), (st.float32, st.bfloat16), strict=True):
        for name in names:
            setattr(model, name, st.nn.Parameter(st.tensor(weights(ord(name))).to(dtype)))
    models[0].a.requires_grad_(False)
    hub = make(models[0], 0, ANY)
    caller = make(models[1], 1, None, [hub.address])
    with st.no_grad():
        models[0].b += 2
    relay_until(lambda: have_exchanged(caller) or hub.refused, hub, caller)
    numpy.testing.assert_allclose(models[0].b.tolist(), weights(ord("b")) + 1, atol=0.02)


@pytest.mark.filterwarnings("ignore:.*was rejected")
@pytest.mark.parametrize("large", range(3))
@pytest.mark.parametrize(("difference", "is_admitted"), [(0.003, True), (0.03, False)])
def test_initial_weights_may_differ_by_a_hundredth_of_the_whole_model(make, large, difference, is_admitted):
    ours = [weights(number) * (1 if number == large else 0.001) for number in range(3)]
    theirs = [each + difference * weights(9) * (number == large) for number, each in enumerate(ours)]
    hub = make(ours, 0, ANY, share=1)
    ours[0] += 2
    caller = make(theirs, 1, None, [hub.address])
    with contextlib.nullcontext() if is_admitted else pytest.raises(ConnectionError, match="started from other weights"):
        relay_until(lambda: have_exchanged(caller), hub, caller)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("options, expected", [({}, 40), ({"joins": False}, 20), ({"take_back": True}, 20)])
def test_a_newcomer_adopts_a_model_that_is_further_on(make, options, expected):
    values = numpy.zeros((2, 1))
    hub = make([values[0]], 0, ANY, waits=False)
    for _ in range(40):
        values[0] += 1
        hub.step()
    newcomer = make([values[1]], 1, None, [hub.address], waits=False, **options)
    relay_until(lambda: have_exchanged(newcomer), hub, newcomer)
    assert values[:, 0].tolist() == [expected, expected]
