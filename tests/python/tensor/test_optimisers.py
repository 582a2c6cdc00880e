# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimisers that are stopped and go on, by PyTorch's state_dict, and options that change on the way."""
import copy
import pickle

import numpy
import optimizer_steps
import pytest

import spiraltorch as torch
from spiraltorch import nn, optim

KINDS = {
    "SGD": lambda params: optim.SGD(params, lr=0.1),
    "momentum": lambda params: optim.SGD(params, lr=0.1, momentum=0.9, weight_decay=0.01, nesterov=True),
    "Adam": lambda params: optim.Adam(params, lr=0.1, betas=(0.8, 0.9)),
    "AdamW": lambda params: optim.AdamW(params, lr=0.1),
    "SparseAdam": lambda params: optim.SparseAdam(params, lr=0.1),
}


def begin(kind):
    torch.manual_seed(3)
    model = nn.Sequential(nn.Linear(3, 4), nn.Tanh(), nn.Linear(4, 1))
    return model, KINDS[kind](model.parameters())


def train(model, optimiser, steps):
    for step in steps:
        x = torch.tensor([[step % 5 - 2.0, step % 3 - 1.0, 0.5]])
        loss = (model(x) - 1) ** 2
        optimiser.zero_grad()
        loss.sum().backward()
        optimiser.step()


@pytest.mark.parametrize("kind", KINDS)
def test_a_training_goes_on(kind):
    whole, stopped, later = (begin(kind) for _ in range(3))
    train(*whole, range(9))
    train(*stopped, range(4))
    saved = pickle.loads(pickle.dumps((stopped[0].state_dict(), stopped[1].state_dict())))
    train(*stopped, range(2))  # what was saved is a copy
    later[1].param_groups[0]["lr"] = 7
    for each, state in zip(later, saved, strict=True):
        each.load_state_dict(state)
    train(*later, range(4, 9))
    for ours, theirs in zip(whole[0].parameters(), later[0].parameters(), strict=True):
        numpy.testing.assert_array_equal(ours.detach().numpy(), theirs.detach().numpy())


def test_the_layout_is_pytorchs():
    model, optimiser = begin("Adam")
    assert optimiser.state_dict()["state"] == {}
    train(model, optimiser, range(3))
    found = optimiser.state_dict()
    options = {"lr": 0.1, "betas": (0.8, 0.9), "eps": 1e-8, "weight_decay": 0, "amsgrad": False, "decoupled_weight_decay": False,
               "maximize": False}
    assert found["param_groups"] == [{**options, "params": [0, 1, 2, 3]}]
    assert list(found["state"]) == [0, 1, 2, 3] and list(found["state"][0]) == ["step", "exp_avg", "exp_avg_sq"]
    assert found["state"][0]["step"].item() == 3 and found["state"][0]["exp_avg"].shape == (4, 3)
    # Arrays of others, in double precision, and parameters by other numbers.
    other = {"state": {7 + number: {name: numpy.asarray(each, "float64") for name, each in state.items()}
                       for number, state in found["state"].items()},
             "param_groups": [{**found["param_groups"][0], "params": [7, 8, 9, 10], "foreach": None}]}
    optimiser.load_state_dict(other)
    numpy.testing.assert_array_equal(optimiser.state_dict()["state"][2]["exp_avg_sq"].numpy(), found["state"][2]["exp_avg_sq"].numpy())
    model, optimiser = begin("momentum")
    train(model, optimiser, range(1))
    assert list(optimiser.state_dict()["state"][0]) == ["momentum_buffer"]


def test_what_does_not_fit_is_refused_whole():
    model, optimiser = begin("Adam")
    train(model, optimiser, range(2))
    before = optimiser.state_dict()
    wrong = copy.deepcopy(before)
    wrong["state"][3]["exp_avg"] = torch.ones(5)
    fewer = {"state": {}, "param_groups": [{**before["param_groups"][0], "params": [0]}]}
    strict = {"state": before["state"], "param_groups": [{**before["param_groups"][0], "amsgrad": True}]}
    for state, words in [({}, "not an optimizer's"), ({"state": 7, "param_groups": [7]}, "not an optimizer's"),
                         (fewer, r"with \[1\] param"),
                         (wrong, r"exp_avg has shape \(5,\), but its parameter has \(1,\)"), (strict, "max_exp_avg_sq")]:
        with pytest.raises(ValueError, match=words):
            optimiser.load_state_dict(state)
    after = optimiser.state_dict()
    assert after["param_groups"] == before["param_groups"]
    for number, state in before["state"].items():
        for name, each in state.items():
            numpy.testing.assert_array_equal(each.numpy(), after["state"][number][name].numpy())


def test_options_may_change():
    """Those of a group count from the next step on, momentum where there was none included."""
    for kind, changes in {"SGD": {"momentum": 0.9, "weight_decay": 0.1}, "AdamW": {"betas": (0.5, 0.6), "weight_decay": 0.3}}.items():
        first, second = begin(kind), begin(kind)
        second[1].param_groups[0].update(changes)
        train(*first, range(3))
        train(*second, range(3))
        assert (first[0][0].weight != second[0][0].weight).all()
    with pytest.raises(ValueError, match="options.weight_decay: -1"):
        second[1].param_groups[0]["weight_decay"] = -1
        second[1].step()


def test_models_in_c_count_no_batches():
    norm = nn.BatchNorm2d(2)
    state = norm.state_dict()
    del state["num_batches_tracked"]
    norm.load_state_dict(state)
    with pytest.raises(ValueError, match="running_var: is not in the state"):
        norm.load_state_dict({name: each for name, each in state.items() if name != "running_var"})


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64])
@pytest.mark.parametrize("name, options", [
    *optimizer_steps.FUSED, ("Adam", {"amsgrad": True}),
    *((name, {}) for name in "SparseAdam RMSprop Adagrad Adamax NAdam RAdam ASGD Rprop Muon".split())])
def test_an_infinite_parameter_stays_infinite(name, options, dtype):
    optimizer_steps.check_infinite_parameters(name, options, "cpu", dtype)


@pytest.mark.parametrize("rate", optimizer_steps.DECAY_RATES)
def test_a_decay_rate_is_subtracted_before_it_is_rounded(rate):
    optimizer_steps.check_complements(rate, "cpu")
