# SPDX-License-Identifier: AGPL-3.0-or-later
"""What subclasses and libraries rely on in nn.Module: its registries, hooks, conversions and containers."""
import copy
import gc
import pickle
import subprocess
import sys
import weakref

import pytest

import spiraltorch as st
from spiraltorch import nn
from stored_generators import pcg_generator


def names(module):
    return list(module.state_dict())


# ---- registries ---------------------------------------------------------------------------------------------------------


def test_members_live_in_the_three_dicts():
    model = nn.Module()
    model.scale, model.count, model.inner = nn.Parameter(st.ones(1)), nn.Buffer(st.zeros(1)), nn.Linear(1, 1, bias=False)
    model.cache, model.plain = nn.Buffer(st.zeros(1), persistent=False), st.ones(1)
    assert [list(table) for table in (model._parameters, model._buffers, model._modules)] == [["scale"], ["count", "cache"], ["inner"]]
    assert names(model) == ["scale", "count", "inner.weight"] and {"scale", "count", "inner"} <= set(dir(model))
    model.inner._parameters["weight"] = model._buffers["count"] = model.cache = replacement = st.full((1, 1), 3.0)
    assert model.inner(st.ones(1)).item() == 3 and model.count is replacement and model.get_buffer("cache") is replacement
    del model.scale, model.inner
    assert names(model) == ["count"] and not hasattr(model, "scale")


@pytest.mark.parametrize("duplicate", [copy.deepcopy, lambda x: pickle.loads(pickle.dumps(x))], ids=["deepcopy", "pickle"])
def test_a_copied_buffer_is_still_a_buffer(duplicate):
    model = nn.Module()
    model.saved, model.cache = duplicate(nn.Buffer(st.ones(1))), duplicate(nn.Buffer(st.ones(1), persistent=False))
    assert list(dict(model.named_buffers())) == ["saved", "cache"] and list(model.state_dict()) == ["saved"]


def test_dotted_names():
    model = nn.Sequential(nn.Sequential(nn.BatchNorm1d(1)))
    assert model.get_submodule("0.0") is model[0][0] and model.get_submodule("") is model
    assert model.get_parameter("0.0.bias") is model[0][0].bias
    for find, target in (model.get_submodule, "0.0.bias"), (model.get_parameter, "0.0.running_var"), (model.get_buffer, "1.x"):
        with pytest.raises(AttributeError):
            find(target)
    model.set_submodule("0.0", nn.Tanh(), strict=True)
    assert isinstance(model[0][0], nn.Tanh)
    with pytest.raises(AttributeError):
        model.set_submodule("0.1", nn.Tanh(), strict=True)


class Careless(nn.Module):
    head = None

    def __init__(self, calls_init):
        self.head, self.type, self.scale = nn.Linear(1, 1, bias=False), nn.Tanh(), nn.Parameter(st.ones(1))
        if calls_init:
            super().__init__()

    def forward(self, x):
        return self.type(self.head(x) * self.scale)


@pytest.mark.parametrize("calls_init", [False, True])
def test_members_may_precede_the_constructor_and_shadow_class_attributes(calls_init):
    for model in Careless(calls_init), pickle.loads(pickle.dumps(Careless(calls_init))):
        assert names(model) == ["scale", "head.weight"]
        assert model.double()(st.ones(1, dtype=st.float64)).equal(model.head.weight.tanh()[0])


def test_a_plain_tensor_may_stand_in_for_a_deleted_parameter():
    layer = nn.Linear(1, 1)
    weight = layer.weight
    del layer.weight
    layer.weight = st.zeros(1, 1)
    assert layer(st.ones(1)).equal(layer.bias) and names(layer) == ["bias"]
    layer.weight = weight
    assert names(layer) == ["bias", "weight"] and layer.weight is weight


def test_members_in_the_instance_dict_are_adopted():
    """This is what a subclass's own __setstate__ does with a pickle of release 3."""
    model = nn.Module.__new__(nn.Module)
    vars(model).update(_buffers={"kept": True, "cache": False}, kept=st.ones(1), cache=st.ones(1), inner=nn.Linear(1, 1, bias=False))
    assert [name for name, _ in model.named_buffers()] == ["kept", "cache"] and names(model) == ["kept", "inner.weight"]


def test_an_error_inside_a_property_is_not_hidden():
    with pytest.raises(AttributeError, match="'misspelled'"):
        type("Model", (nn.Module,), {"width": property(lambda model: model.misspelled)})().width  # noqa: B018


def test_a_shallow_copy_has_its_own_members():
    layer = nn.Linear(1, 1)
    other = copy.copy(layer)
    other.bias = None
    assert other.weight is layer.weight and layer.bias is not None


def test_subclasses_of_parameter():
    class Frozen(nn.Parameter):
        pass

    for device in "cpu", "meta":
        frozen = Frozen(st.ones(2, device=device), requires_grad=False)
        assert isinstance(frozen, Frozen) and isinstance(frozen, nn.Parameter) and (frozen * 2).device == device
    assert not isinstance(nn.Parameter(st.ones(1)), Frozen)


# ---- hooks --------------------------------------------------------------------------------------------------------------


def test_forward_hooks_change_arguments_and_results_in_order():
    layer, x = nn.Identity(), st.ones(())
    handles = [layer.register_forward_pre_hook(lambda module, args: args[0] + 1),
               layer.register_forward_pre_hook(lambda module, args, kwargs: ((), {"x": args[0] * 2}), with_kwargs=True),
               layer.register_forward_hook(lambda module, args, kwargs, result: result + kwargs["x"], with_kwargs=True),
               layer.register_forward_hook(lambda module, args, result: result * 10, prepend=True)]
    with nn.modules.module.register_module_forward_hook(lambda module, args, result: result + 1):
        assert layer(x).item() == 54
    assert layer(x).item() == copy.deepcopy(layer)(x).item() == 44
    for handle in handles:
        handle.remove()
    assert layer(x) is x and not layer._forward_hooks_with_kwargs


def test_a_hook_can_run_after_an_error():
    layer, results = nn.Module(), []
    layer.register_forward_hook(lambda module, args, result: results.append("skipped"))
    layer.register_forward_hook(lambda module, args, result: results.append(result), always_call=True)
    with pytest.raises(NotImplementedError):
        layer()
    assert results == [None]


def test_hooks_see_a_relu_before_its_pooling():
    model, shapes = nn.Sequential(nn.ReLU(), nn.MaxPool2d(2)), []
    model[0].register_forward_hook(lambda module, args, result: shapes.append(result.shape))
    model(st.ones(1, 1, 4, 4))
    assert shapes == [(1, 1, 4, 4)]


@pytest.mark.parametrize("before", [(), (nn.Identity(),), (nn.Dropout(0.0, inplace=True),)], ids=["first", "identity", "dropout"])
def test_a_relu_before_its_pooling_changes_the_callers_tensor(before):
    """The skip connections of a sliced VGG depend on it."""
    x = st.tensor([[[[-1.0, 2.0], [-3.0, -4.0]]]])
    assert nn.Sequential(*before, nn.ReLU(inplace=True), nn.MaxPool2d(2))(x).item() == 2
    assert x.flatten().tolist() == [0, 2, 0, 0]


def test_a_relu_before_its_pooling_changes_what_a_hook_kept():
    model, kept = nn.Sequential(nn.BatchNorm2d(1), nn.ReLU(inplace=True), nn.MaxPool2d(2)), []
    model[0].register_forward_hook(lambda module, args, result: kept.append(result))
    model(st.arange(4.0).reshape(1, 1, 2, 2))
    assert kept[0].min().item() == 0


@pytest.mark.parametrize("keeper", ["function", "forward", "_conv_forward", "hook that removes itself"])
def test_a_relu_before_its_pooling_changes_what_a_patch_kept(keeper, monkeypatch):
    model, kept = nn.Sequential(nn.Conv2d(1, 1, 1, bias=False), nn.ReLU(inplace=True), nn.MaxPool2d(2)), []
    nn.init.ones_(model[0].weight)
    if keeper == "hook that removes itself":
        handle = model[0].register_forward_hook(lambda module, args, result: kept.append(result) or handle.remove())
    else:
        owner, name = (nn.functional, "conv2d") if keeper == "function" else (model[0], keeper)
        original = getattr(owner, name)
        monkeypatch.setattr(owner, name, lambda *arguments: kept.append(original(*arguments)) or kept[0])
    model(st.tensor([[[[-1.0, 2.0], [-3.0, -4.0]]]]))
    assert kept[0].flatten().tolist() == [0, 2, 0, 0]


@pytest.mark.parametrize("on_class", [False, True])
@pytest.mark.parametrize(("position", "forward", "expected"), [(0, abs, 4), (1, lambda x: x.sum(), 2)], ids=["relu", "pooling"])
def test_a_replaced_forward_keeps_its_place(position, forward, expected, on_class, monkeypatch):
    model = nn.Sequential(nn.ReLU(), nn.MaxPool2d(2))
    monkeypatch.setattr(type(model[position]) if on_class else model[position], "forward", staticmethod(forward) if on_class else forward)
    assert model(st.tensor([[[[-1.0, 2.0], [-3.0, -4.0]]]])).item() == expected


def test_a_subclass_of_tensor_sees_a_relu_before_its_pooling():
    class Traced(st.Tensor):
        @classmethod
        def __torch_function__(cls, function, types, args=(), kwargs=None):
            calls.append(function.__name__)
            return super().__torch_function__(function, types, args, kwargs)

    calls = []
    nn.Sequential(nn.ReLU(), nn.MaxPool2d(2))(st.ones(1, 1, 2, 2).as_subclass(Traced))
    assert calls.index("relu") < calls.index("max_pool2d")


def test_a_mode_that_precedes_the_constructor():
    class Frozen(nn.Dropout):
        training = False

    class Early(nn.Dropout):
        def __init__(self):
            self.training = False
            super().__init__()

    assert Frozen().training is Early().training is True


def test_the_mode_can_be_deleted_and_delegated():
    class Wrapper(nn.Module):
        def __getattr__(self, name):
            return super().__getattr__(name) if name == "model" or name.startswith("_") else getattr(self.model, name)

    plain, wrapper = nn.Module(), Wrapper()
    assert vars(plain)["training"] is True
    wrapper.model = nn.Identity().eval()
    del plain.training, wrapper.training
    assert not hasattr(plain, "training") and wrapper.training is False and copy.deepcopy(wrapper).training is False
    assert plain.eval().training is False and nn.Module.__new__(nn.Module).training is True


@pytest.mark.parametrize("requires_grad", [False, True])
def test_backward_hooks(requires_grad):
    layer, x, seen = nn.Linear(1, 1, bias=False), st.ones(1, requires_grad=requires_grad), []
    nn.init.constant_(layer.weight, 3)

    def hook(module, grad_input, grad_output):
        seen.append([None if gradient is None else gradient.item() for gradient in (*grad_input, *grad_output)])
        return (-grad_input[0],) if requires_grad else None

    layer.register_full_backward_pre_hook(lambda module, grad_output: (grad_output[0] * 2,))
    layer.register_full_backward_hook(hook)
    (layer(x) * 5).backward()
    assert seen == [[30 if requires_grad else None, 10]] and layer.weight.grad.item() == 10
    assert not requires_grad or x.grad.item() == -30


def test_state_hooks():
    model, calls = nn.Sequential(nn.Linear(1, 1, bias=False)), []
    model[0].register_state_dict_pre_hook(lambda module, prefix, keep_vars: calls.append(prefix))
    model[0].register_state_dict_post_hook(lambda module, state, prefix, _: state.update({prefix + "w": state.pop(prefix + "weight")}))
    model[0].register_load_state_dict_pre_hook(lambda module, state, prefix, *_: state.update({prefix + "weight": state.pop(prefix + "w")}))
    model.register_load_state_dict_post_hook(lambda module, keys: keys.unexpected_keys.clear())
    assert names(model) == ["0.w"] and calls == ["0."]
    state, other = {"0.w": st.full((1, 1), 7.0), "ignored": st.ones(1)}, copy.deepcopy(model)
    other.load_state_dict(state_dict=state)
    assert other[0].weight.item() == 7 != model[0].weight.item() and list(state) == ["0.w", "ignored"]


def test_a_model_is_freed_without_the_collector():
    model = nn.Sequential(nn.LazyLinear(2), nn.utils.spectral_norm(nn.Linear(2, 2)), nn.LSTM(2, 2))
    model(st.ones(1, 2))
    references = [weakref.ref(module) for module in model.modules()]
    gc.disable()
    try:
        del model
        assert not any(reference() is not None for reference in references)
    finally:
        gc.enable()


# ---- states and conversions ---------------------------------------------------------------------------------------------


def test_a_state_that_does_not_fit_changes_nothing():
    model = nn.Sequential(nn.Linear(1, 1, bias=False), nn.Linear(1, 1, bias=False))
    before = model[0].weight.item()
    for rest, message in [({"1.weight": st.ones(2)}, "has shape"), ({"1.weight": 3}, "expected a tensor"), ({}, "not in the state"),
                          ({"1.weight": st.ones(1, 1), "1.weight.x": 0, 5: 0}, "5: is not in the module; neither are 1.weight.x")]:
        with pytest.raises(RuntimeError, match=message):
            model.load_state_dict({"0.weight": st.full((1, 1), 9.0), **rest})
    assert model[0].weight.item() == before


def tied():
    model = nn.Sequential(nn.Embedding(3, 2), nn.Linear(2, 3, bias=False))
    model[1].weight = model[0].weight
    return model


def test_conversions_keep_ties_and_gradients():
    model = tied()
    model(st.tensor([1])).sum().backward()
    gradient, model[0].weight.no_decay = model[0].weight.grad, True
    assert model.double()[0].weight is model[1].weight and model[0].weight.grad.equal(gradient.double()) and model[0].weight.no_decay
    assert [name for name, _ in model.named_parameters(remove_duplicate=False)] == ["0.weight", "1.weight"]


def everything(**options):
    return nn.ModuleList([nn.Conv1d(2, 2, 1, **options), nn.BatchNorm3d(2, **options), nn.GRU(2, 2, **options), nn.PReLU(**options),
                          nn.EmbeddingBag(2, 2, padding_idx=0, **options), nn.Transformer(2, 1, 1, 1, 2, **options)])


def test_models_on_the_meta_device():
    before = st.get_rng_state()
    with st.device("meta"):
        model, shared = everything(), tied()
    assert st.get_rng_state().equal(before) and all(x.is_meta for x in model.state_dict().values())
    assert all(x.is_cpu for x in everything(device="meta").to_empty(device="cpu").state_dict().values())
    with pytest.warns(UserWarning, match="assign=True"):
        model.load_state_dict(state := everything().state_dict())
    model.load_state_dict(state, assign=True)
    assert all(x.equal(state[name]) and x.requires_grad for name, x in model.named_parameters())
    shared.load_state_dict({"0.weight": st.ones(3, 2)}, strict=False, assign=True)
    assert shared[1].weight is shared[0].weight and shared[1].weight.is_cpu


@pytest.mark.parametrize("new_generator", [st.Generator, pcg_generator])
@pytest.mark.parametrize(("name", "arguments"), [("uniform_", ()), ("normal_", ()), ("uniform_", ([0, 1], 2)), ("normal_", ([0, 1], 2)),
                                                 ("trunc_normal_", ()), ("orthogonal_", ()), ("sparse_", (0.5,))])
def test_initializers_draw_nothing_for_the_meta_device(name, arguments, new_generator):
    before = (generator := new_generator()).get_state()
    assert getattr(nn.init, name)(st.empty(2, 2, device="meta"), *arguments, generator=generator).is_meta
    assert generator.get_state().equal(before)


def test_a_lazy_layer_trains_and_loads():
    model = nn.Sequential(nn.LazyConv1d(3, 2), nn.LazyBatchNorm1d(), nn.Flatten(), nn.LazyLinear(1)).double()
    fresh, weight, x = pickle.loads(pickle.dumps(model)), model[3].weight, st.randn(4, 2, 5, dtype=st.float64)
    with pytest.raises(RuntimeError, match="forward pass"):
        weight.shape  # noqa: B018
    model(x).sum().backward()
    assert type(model[3]) is nn.Linear and model[3].weight is weight and weight.grad.shape == (1, 12) and weight.dtype is st.float64
    fresh.load_state_dict(model.state_dict())
    assert fresh(x).equal(model(x)) and repr(fresh) == repr(model)


# ---- containers ---------------------------------------------------------------------------------------------------------


def test_lists_of_modules():
    a, b, c = nn.Tanh(), nn.ReLU(), nn.Linear(1, 1, bias=False)
    chain = (nn.Sequential(a) + nn.Sequential(b)).insert(0, c) * 2
    assert list(chain) == [c, a, b, c, a, b] and chain.pop(0) is c
    del chain[:2]
    assert names(chain) == ["0.weight"] and list(chain) == [c, a, b]
    with pytest.raises(TypeError, match="got int"):
        nn.Sequential(1)


def test_a_stored_key_may_be_the_name_of_a_method():
    heads = nn.ModuleDict()
    with pytest.raises(KeyError, match="already an attribute"):
        heads["type"] = nn.Tanh()
    heads._modules["type"] = nn.Tanh()
    assert isinstance(pickle.loads(pickle.dumps(heads))["type"], nn.Tanh)


def test_containers_of_parameters():
    listed, named = nn.ParameterList([st.ones(1), "text"]), nn.ParameterDict({"b": st.ones(1), "a": nn.Parameter(st.ones(2))})
    listed += [st.zeros(3)]
    named["c"] = listed[-1]
    assert names(listed) == ["0", "2"] and list(listed)[1] == "text" and len(listed[1:]) == 2 and "of size 3" in repr(listed)
    assert named.pop("b").requires_grad and names(named) == list(named.copy()) == ["a", "c"] and named.get("c") is listed[2]


def test_pytorch_programs_find_their_paths_and_attributes():
    program = """
import spiraltorch; spiraltorch.as_torch()
import warnings, torch
from torch import nn
from torch.nn.modules import Module
from torch.nn.modules.activation import MultiheadAttention
from torch.nn.modules.batchnorm import _BatchNorm
from torch.nn.modules.conv import _ConvNd
from torch.nn.modules.utils import _pair
from torch.nn.utils.weight_norm import WeightNorm
assert callable(nn.utils.weight_norm) and issubclass(nn.BatchNorm2d, _BatchNorm) and _pair(2) == (2, 2)
assert nn.Conv2d(1, 1, 3, 2).stride == (2, 2) and nn.MaxPool2d(2).stride == 2
assert _ConvNd(2, 4, (3,), (1,), (0,), (1,), False, (0,), 2, True, "zeros").weight.shape == (4, 1, 3)
class Zero(nn.Linear):
    def reset_parameters(self):
        self.weight.data.zero_()
model = nn.Sequential(nn.Tanh(), Zero(2, 2, bias=False))
assert not model[1].weight.any() and list(model[1:].state_dict()) == ["1.weight"]
assert nn.BatchNorm1d(1).state_dict()._metadata == {"": {"version": 2}}
assert nn.MSELoss()(input=torch.ones(1), target=torch.zeros(1)) == 1
with warnings.catch_warnings(record=True) as caught:
    assert nn.Softmax()(torch.zeros(1, 4)).tolist() == [[0.25] * 4] and len(caught) == 1
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr
