# SPDX-License-Identifier: AGPL-3.0-or-later
"""Overrides of state_dict in child modules, and the options in a loaded optimizer or scheduler state."""
import pytest

import spiraltorch as st
from spiraltorch import nn, optim


class Forwarding(nn.Linear):
    def state_dict(self, destination=None, prefix="", keep_vars=False):
        state = super().state_dict(destination, prefix, keep_vars)
        state[prefix + "seen"] = st.tensor(7)
        return state


class WithoutArguments(nn.Linear):
    def state_dict(self):
        return {**{name: each.detach().clone() for name, each in super().state_dict().items()}, "seen": st.tensor(7)}


class IgnoringArguments(nn.Linear):
    def state_dict(self, *_, **__):
        return {**super().state_dict(), "seen": 7}


class Counting(WithoutArguments):
    seen = 0

    def load_state_dict(self, state, strict=True):
        state = dict(state)
        self.seen = int(state.pop("seen"))
        return super().load_state_dict(state, strict)


def nested(kind):
    return nn.Sequential(nn.Linear(1, 1, bias=False), nn.Sequential(kind(2, 2, bias=False)))


@pytest.mark.parametrize("assign", [False, True])
@pytest.mark.parametrize("kind", [Forwarding, WithoutArguments, IgnoringArguments, Counting])
def test_the_override_of_a_child_is_called(kind, assign):
    state = nested(kind).state_dict()
    assert list(state) == ["0.weight", "1.0.weight", "1.0.seen"]
    for saved in (state, nested(nn.Linear).state_dict()):  # the second is a checkpoint written without the override
        model = nested(kind)
        assert not any(model.load_state_dict(saved, assign=assign))
        assert model[0].weight.equal(saved["0.weight"]) and model[1][0].weight.equal(saved["1.0.weight"])


class WithTable(nn.Linear):
    """Saves a tensor that is neither a parameter nor a buffer."""

    def state_dict(self):
        return {**super().state_dict(), "table": self.table}


@pytest.mark.parametrize("convert", [st.Tensor.clone, st.Tensor.to_sparse], ids=["dense", "sparse"])
def test_a_tensor_that_an_override_adds_is_loaded(convert):
    source, target = nested(WithTable), nested(WithTable)
    source[1][0].table, target[1][0].table = convert(st.tensor([[0.0, 2], [3, 4]])), convert(st.eye(2))
    assert not any(target.load_state_dict(source.state_dict()))
    assert target[1][0].table.to_dense().tolist() == [[0, 2], [3, 4]]
    with pytest.raises(ValueError, match="table: has shape"):
        target.load_state_dict({**source.state_dict(), "1.0.table": convert(st.eye(3))})


def test_a_child_loads_its_own_format():
    model, state = nested(Counting), nested(Counting).state_dict()
    with pytest.raises(ValueError, match="other: is not in the module"):
        model.load_state_dict({**state, "other": st.ones(1)})
    assert model[1][0].seen == 0
    assert model.load_state_dict({**state, "1.0.other": st.ones(1)}, strict=False).unexpected_keys == ["1.0.other"]
    assert model[1][0].seen == 7
    assert model.load_state_dict({}, strict=False).missing_keys == list(state)


class Extra(nn.Linear):
    def get_extra_state(self):
        return self.count

    def set_extra_state(self, state):
        self.count = state


@pytest.mark.parametrize("count", [{"seen": 7}, st.ones(3)])
def test_extra_state(count):
    saved, model = nested(Extra), nested(Extra)
    saved[1][0].count = count
    state = saved.state_dict()
    assert list(state) == ["0.weight", "1.0.weight", "1.0._extra_state"]
    assert not any(model.load_state_dict(state)) and model[1][0].count is count
    with pytest.raises(ValueError, match="_extra_state: is not in the module"):
        nested(nn.Linear).load_state_dict(state)


def test_a_checkpoint_without_extra_state_needs_strict_off():
    model, state = nested(Extra), nested(nn.Linear).state_dict()
    with pytest.raises(RuntimeError, match="1.0._extra_state: .*\n.*strict=False"):
        model.load_state_dict(state)
    assert not model[1][0].weight.equal(state["1.0.weight"])
    assert model.load_state_dict(state, strict=False).missing_keys == ["1.0._extra_state"]
    assert model[1][0].weight.equal(state["1.0.weight"])


class Renaming(nn.Linear):
    def _save_to_state_dict(self, destination, prefix, keep_vars):
        destination[prefix + "kernel"] = self.weight.T

    def _load_from_state_dict(self, state_dict, prefix, *others):
        state_dict[prefix + "weight"] = state_dict.pop(prefix + "kernel").T
        super()._load_from_state_dict(state_dict, prefix, *others)


def test_private_serialization_methods_are_called():
    saved, model = nested(Renaming), nested(Renaming)
    state = saved.state_dict()
    assert not any(model.load_state_dict(state)) and model[1][0].weight.equal(saved[1][0].weight)
    assert list(state) == ["0.weight", "1.0.kernel"]


def stepped(kind, **options):
    weight = st.ones(1, requires_grad=True)
    optimizer = kind([weight], lr=0.1, **options)
    weight.sum().backward()
    optimizer.step()
    return weight, optimizer


def test_decoupled_weight_decay_is_applied():
    assert stepped(optim.Adam, weight_decay=0.5, decoupled_weight_decay=True)[0].item() == pytest.approx(0.85, abs=1e-5)
    weight, optimizer = stepped(optim.Adam, weight_decay=0.5)
    state = optimizer.state_dict()
    state["param_groups"][0]["decoupled_weight_decay"] = True
    optimizer.load_state_dict({**state, "state": {}})
    optimizer.step()
    assert weight.item() == pytest.approx(0.9 * 0.95 - 0.1, abs=1e-5)
    state["param_groups"][0]["decoupled_weight_decay"] = False
    optimizer = stepped(optim.AdamW)[1]
    with pytest.warns(UserWarning, match="decoupled_weight_decay"):
        optimizer.load_state_dict(state)
    optimizer.param_groups[0]["decoupled_weight_decay"] = False
    with pytest.raises(ValueError, match="decoupled_weight_decay"):
        optimizer.step()


@pytest.mark.filterwarnings("ignore:state_dict. has decoupled")
@pytest.mark.parametrize("saver, loader, pytorch", [(optim.AdamW, optim.Adam, 0.7075), (optim.Adam, optim.AdamW, 0.7579647)])
def test_a_state_moves_between_adam_and_adamw(saver, loader, pytorch):
    weight, first = stepped(saver, weight_decay=0.5)
    second = loader([weight])
    second.load_state_dict(first.state_dict())
    second.step()
    assert weight.item() == pytest.approx(pytorch, abs=1e-5) and second.param_groups[0]["decoupled_weight_decay"]


def test_the_state_of_another_optimizer_is_rejected():
    adam, sgd = stepped(optim.Adam)[1], stepped(optim.SGD, momentum=0.9)[1]
    state = adam.state_dict()
    nadam = {"state": {}, "param_groups": [{"params": [0], "lr": 1, "betas": (0.9, 0.99), "eps": 1e-8, "momentum_decay": 0.004}]}
    incomplete = {**state, "state": {0: {"step": 1, "exp_avg_sq": st.ones(1)}}}
    for optimizer, loaded, message in [(sgd, state, "'betas'"), (adam, sgd.state_dict(), "'momentum'"), (adam, nadam, "'momentum_decay'"),
                                       (adam, incomplete, "'exp_avg'")]:
        with pytest.raises(ValueError, match=message):
            optimizer.load_state_dict(loaded)
    assert adam.state_dict()["param_groups"] == state["param_groups"]


def test_custom_keys_and_parameter_numbers_stored_as_strings_are_loaded():
    state, optimizer = stepped(optim.Adam)[1].state_dict(), optim.Adam([st.ones(1, requires_grad=True)])
    state["param_groups"][0].update(name="head", alpha=2)
    optimizer.load_state_dict({**state, "state": {"0": state["state"][0]}})
    assert optimizer.state_dict()["state"][0]["exp_avg"].item() == pytest.approx(0.1) and optimizer.param_groups[0]["name"] == "head"


def test_the_state_of_another_scheduler_is_rejected():
    scheduler = optim.lr_scheduler.StepLR(stepped(optim.SGD)[1], 2)
    state = scheduler.state_dict()
    for loaded in ({"gamma": 0.5, "base_lrs": [1], "last_epoch": 3}, {"patience": 10, "last_epoch": 3}, {**state, "step_size": 0}):
        with pytest.raises(ValueError, match="step_size"):
            scheduler.load_state_dict(loaded)
    assert scheduler.state_dict() == state
    scheduler.load_state_dict({**state, "step_size": 5, "verbose": False, "_step_count": 1})
    assert scheduler.step_size == 5


@pytest.mark.parametrize("kind", [optim.Adam, optim.AdamW])
@pytest.mark.parametrize("more", [{}, {"maximize": False, "capturable": False, "decoupled_weight_decay": False, "differentiable": False}],
                         ids=["PyTorch 1.13", "PyTorch 2.16"])
def test_the_state_of_radam_is_rejected(kind, more):
    optimizer = stepped(kind)[1]
    group = {"params": [0], "lr": 1, "betas": (0.9, 0.999), "eps": 1e-8, "weight_decay": 0, "foreach": None, **more}
    with pytest.raises(ValueError, match="RAdam"):
        optimizer.load_state_dict({**optimizer.state_dict(), "param_groups": [group]})
    assert optimizer.param_groups[0]["lr"] == 0.1


@pytest.mark.filterwarnings("error")
def test_an_older_state_that_may_be_adamws_warns():
    state = stepped(optim.AdamW, weight_decay=0.5)[1].state_dict()
    del state["param_groups"][0]["decoupled_weight_decay"]
    with pytest.warns(UserWarning, match="whether Adam or AdamW saved it"):
        stepped(optim.Adam)[1].load_state_dict(state)
    for kind, options in [(optim.AdamW, {}), (optim.Adam, {"decoupled_weight_decay": True}), (optim.Adam, {"weight_decay": 0.5})]:
        stepped(kind, **options)[1].load_state_dict(state)
