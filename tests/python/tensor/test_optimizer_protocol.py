# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimizers that programs define, hooks, groups, and what tests/opinfo does not reach. It compares the update rules with PyTorch's."""
import collections
import copy
import pickle

import pytest

import spiraltorch as st
from spiraltorch import nn, optim
from spiraltorch.optim.optimizer import required

KINDS = [name for name in optim.__all__ if name[0].isupper() and name != "Optimizer"]


class Signs(optim.Optimizer):
    def __init__(self, params, lr=required):
        super().__init__(params, {"lr": lr})

    def __setstate__(self, state):
        super().__setstate__(state)
        for group in self.param_groups:
            group.setdefault("upgraded", True)

    @st.no_grad()
    def step(self, closure=None):
        self.state["calls"] = self.state.get("calls", 0) + 1
        for group in self.param_groups:
            for param in group["params"]:
                state = self.state[param]
                state["sum"] = state.get("sum", 0) + param.grad
                param.add_(state["sum"].sign(), alpha=-group["lr"])


def weight(dtype=st.float32):
    return st.tensor([[0.1, -0.2], [0.3, 0.05]], dtype=dtype, requires_grad=True)


def train(optimizer, steps):
    x, = optimizer.param_groups[0]["params"]

    def closure():
        optimizer.zero_grad()
        loss = ((x - 0.2)**2 * st.tensor([1.0, 3.0])).sum()
        loss.backward()
        return loss

    for _ in range(steps):
        optimizer.step(closure)
    return x.tolist()


def test_a_subclass_by_pytorchs_protocol():
    x = st.ones(1, requires_grad=True)
    optimizer = Signs([x], 0.25)
    x.grad = st.tensor([3.0])
    optimizer.step()
    assert x.item() == 0.75 and optimizer.defaults == {"lr": 0.25} and "lr: 0.25" in repr(optimizer)
    y = st.ones(1, dtype=st.float64, requires_grad=True)
    other = Signs([y], 1)
    other.load_state_dict(optimizer.state_dict())
    assert other.state[y]["sum"].dtype is st.float64 and other.state["calls"] == 1
    assert other.param_groups == [{"lr": 0.25, "params": [y], "upgraded": True}]
    clone = pickle.loads(pickle.dumps(optimizer))
    assert clone.state[clone.param_groups[0]["params"][0]]["sum"].item() == 3
    with pytest.raises(ValueError, match="lr: is required"):
        Signs([x])
    assert Signs([{"params": x, "lr": 2}]).param_groups[0]["lr"] == 2


def test_a_wrapper_that_never_calls_the_constructor():
    class Wrapper(optim.Optimizer):
        def __init__(self, inner):
            self.inner, self.param_groups, self.state = inner, inner.param_groups, collections.defaultdict(dict)

        def step(self, closure=None):
            return self.inner.step(closure)

    wrapper = Wrapper(optim.SGD([weight()], 0.1))
    assert train(wrapper, 2) == train(optim.SGD([weight()], 0.1), 2) and wrapper.state_dict()["state"] == {}


def test_a_subclass_of_a_fused_optimizer_keeps_its_own_state():
    class Counting(optim.Adam):
        def step(self, closure=None):
            super().step(closure)
            state = self.state[self.param_groups[0]["params"][0]]
            state["count"] = state.get("count", 0) + 1

    optimizer, calls = Counting([weight()]), []
    optimizer.register_step_post_hook(lambda *_: calls.append(1))
    assert train(optimizer, 3) == train(optim.Adam([weight()]), 3) and len(calls) == 3
    state = optimizer.state_dict()["state"][0]
    assert state["count"] == state["step"] == 3


def test_common_private_names_are_free_for_subclasses():
    optimizer = optim.AdamW([weight()], amsgrad=True)
    scheduler = optim.lr_scheduler.StepLR(optimizer, 1, 0.5)
    for name in "_step _state _update _hooks _buffers _index _rates _factor _ratio".split():
        setattr(optimizer, name, 7)
        setattr(scheduler, name, 7)
    scheduler.step()
    assert train(optimizer, 2) == train(optim.AdamW([weight()], 5e-4, amsgrad=True), 2)


def test_hooks():
    optimizer, calls = optim.SGD([weight()], 0.1), []
    with optimizer.register_step_pre_hook(lambda _, args, kwargs: (args, {"closure": lambda: 7})):
        assert optimizer.step() == 7
    assert optimizer.step() is None
    optimizer.register_state_dict_pre_hook(lambda _: calls.append("second"))
    optimizer.register_state_dict_pre_hook(lambda _: calls.append("first"), prepend=True)
    optimizer.register_state_dict_post_hook(lambda _, state: {"wrapped": state})
    optimizer.register_load_state_dict_pre_hook(lambda _, state: state["wrapped"])
    optimizer.register_load_state_dict_post_hook(lambda _: calls.append("loaded"))
    optimizer.load_state_dict(optimizer.state_dict())
    assert calls == ["first", "second", "loaded"] and "state" in copy.deepcopy(optimizer).state_dict()


def test_groups():
    model = nn.Linear(2, 1)
    optimizer = optim.Adam(model.named_parameters())
    assert optimizer.state_dict()["param_groups"][0]["param_names"] == ["weight", "bias"]
    for params, error, message in [([weight()], ValueError, "named"), ([("bias", model.bias)], ValueError, "another group"),
                                   ([("x", 1)], TypeError, "expected tensors"), ([("x", weight() * 2)], ValueError, "leaf")]:
        with pytest.raises(error, match=message):
            optimizer.add_param_group({"params": params})
    optimizer.param_groups[0]["params"].pop()
    optimizer.add_param_group({"params": [("bias", model.bias)]})
    with pytest.warns(UserWarning, match="twice"):
        optim.SGD([model.bias, model.bias])
    with pytest.raises(TypeError, match="lr: '1e-3'"):
        optim.RMSprop([weight()], lr="1e-3")


def test_adding_a_group_does_not_read_the_others():
    class Unreadable(list):
        def __iter__(self):
            raise AssertionError("this takes quadratic time")

    optimizer = optim.SGD([weight()])
    optimizer.param_groups[0]["params"] = Unreadable(optimizer.param_groups[0]["params"])
    for _ in range(3):
        optimizer.add_param_group({"params": weight()})
    assert len(optimizer.param_groups) == 4


@pytest.mark.parametrize("kind, options", [*((kind, {}) for kind in KINDS if kind != "LBFGS"), ("LBFGS", {"max_iter": 2, "lr": 0.5}),
                                           ("Hypergrad", {"optimiser": "adam"}), ("Hypergrad", {"optimiser": "momentum"}),
                                           ("AdamW", {"amsgrad": True})])
def test_training_resumes_from_a_file_and_from_a_pickle(kind, options, tmp_path):
    original = getattr(optim, kind)([weight()], **options)
    halfway = train(original, 3)
    st.save(original.state_dict(), tmp_path / "optimizer.pt")
    pickled, loaded = pickle.loads(pickle.dumps(original)), getattr(optim, kind)([st.tensor(halfway, requires_grad=True)])
    loaded.load_state_dict(st.load(tmp_path / "optimizer.pt"))
    assert train(original, 3) == train(pickled, 3) == train(loaded, 3) != halfway


@pytest.mark.parametrize("kind", ["SGD", "Adam", "Adadelta", "SparseAdam"])
def test_the_state_moves_between_the_kernel_and_the_composed_rule(kind):
    fused, switching = (getattr(optim, kind)([weight(st.float64)], 0.01, *[0.9] * (kind == "SGD")) for _ in range(2))
    group = switching.param_groups[0]
    train(switching, 2)
    x, = group["params"]
    group["maximize"], x.grad = True, -2 * (x.detach() - 0.2) * st.tensor([1.0, 3.0])
    switching.step()
    group["maximize"] = False
    assert sum(train(switching, 2), []) == pytest.approx(sum(train(fused, 5), []), abs=1e-12)


def test_halves_have_float32_state():
    optimizer = optim.RMSprop([weight(st.bfloat16)])
    assert sum(train(optimizer, 2), []) == pytest.approx(sum(train(optim.RMSprop([weight()]), 2), []), abs=0.01)
    assert optimizer.state_dict()["state"][0]["square_avg"].dtype is st.float32


def test_the_state_follows_a_converted_module():
    model = nn.Linear(2, 2, bias=False)
    optimizer = optim.Adagrad(model.parameters())
    train(optimizer, 1)
    model.double()
    optimizer.zero_grad()
    train(optimizer, 1)
    assert optimizer.state[model.weight]["step"] == 2 and optimizer.state[model.weight]["sum"].dtype is st.float64


@pytest.mark.parametrize("saver, loader", [("RAdam", "Adam"), ("Adam", "RAdam"), ("Adam", "Adamax"), ("RAdam", "NAdam"), ("SGD", "LBFGS"),
                                           ("RMSprop", "Adadelta"), ("SGD", "Hypergrad"), ("Adam", "Adafactor")])
def test_the_state_of_another_algorithm_is_rejected(saver, loader):
    optimizer = getattr(optim, saver)([weight()])
    train(optimizer, 1)
    with pytest.raises(ValueError, match="state_dict"):
        getattr(optim, loader)([weight()]).load_state_dict(optimizer.state_dict())


def test_hypergrad_follows_a_converted_module():
    converted, kept = (nn.ParameterList([nn.Parameter(weight().detach())]) for _ in range(2))
    following, reference = (optim.Hypergrad(model.parameters(), optimiser="adam") for model in (converted, kept))
    train(following, 2)
    converted.to(st.float64)
    following.zero_grad()
    train(following, 2)
    assert converted[0].dtype is st.float64
    assert converted[0].flatten().tolist() == pytest.approx(sum(train(reference, 4), []), abs=1e-6)


def test_hypergrad_rejects_a_damaged_state():
    optimizer = optim.Hypergrad([weight()], optimiser="adam")
    for value, message in [(st.zeros(2, 2), "shapes"), (st.full((2, 3), float("nan")), "not finite")]:
        state = optimizer.state_dict()
        state["state"][0]["row_moments"], state["param_groups"][0]["lr"] = value, 5
        with pytest.raises(ValueError, match=message):
            optimizer.load_state_dict(state)
    assert optimizer.param_groups[0]["lr"] == 0.01


def test_lbfgs_minimizes_the_rosenbrock_function():
    x = st.tensor([-1.2, 1.0], dtype=st.float64, requires_grad=True)
    optimizer = optim.LBFGS([x], max_iter=100, line_search_fn="strong_wolfe")

    def closure():
        optimizer.zero_grad()
        loss = (1 - x[0])**2 + 100 * (x[1] - x[0]**2)**2
        loss.backward()
        return loss

    assert optimizer.step(closure).item() == pytest.approx(24.2) and x.tolist() == pytest.approx([1, 1], abs=1e-4)


def test_muon_orthogonalizes():
    x = st.zeros(3, 2, requires_grad=True)
    x.grad = st.tensor([[3.0, 0], [0, -0.5], [0, 0]])
    optim.Muon([x], lr=1, ns_coefficients=(1.5, -0.5, 0), ns_steps=20).step()  # these coefficients converge
    assert x.flatten().tolist() == pytest.approx([-1.5**0.5, 0, 0, 1.5**0.5, 0, 0], abs=1e-5)


@pytest.mark.parametrize("name", ["SGD", "AdamW", "Adadelta", "RMSprop", "Rprop"])
def test_a_step_is_not_differentiable(name):
    kind, weight = getattr(st.optim, name), st.ones(1, requires_grad=True)
    optimizer, weight.grad = kind([weight], lr=0.5, differentiable=True), st.ones(1)
    with pytest.raises(NotImplementedError, match="differentiable=False"):
        optimizer.step()
    assert weight.item() == 1
    plain = kind([weight], lr=0.5)
    plain.load_state_dict(optimizer.state_dict())
    plain.step()
    assert weight.item() < 1
