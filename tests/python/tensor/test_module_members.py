# SPDX-License-Identifier: AGPL-3.0-or-later
"""A module's members are in its __dict__, no assignment loses one, and its containers accept functions."""
import contextlib
import copy
import gc
import pickle
import sys
import weakref

import pytest

import spiraltorch as st
from spiraltorch import nn


def names(module):
    return list(module.state_dict())


def assert_consistent(model):
    for module in model.modules():
        for name, member in {**module._parameters, **module._buffers, **module._modules}.items():
            assert vars(module)[name] is getattr(module, name) is member


class Restored(nn.Linear):
    def __setstate__(self, state):
        self.__dict__.update(state)


def with_copied_dict(layer):
    other = object.__new__(type(layer))
    other.__dict__.update(layer.__dict__)
    return other


def test_members_are_in_the_instance_dict():
    model = nn.Sequential(nn.Linear(2, 2, bias=False), nn.BatchNorm1d(2))
    assert vars(model)["0"] is model[0] and model[0].__dict__["weight"] is model[0].weight and vars(model[0])["bias"] is None
    assert vars(model.double()[1])["running_mean"].dtype is st.float64
    model.load_state_dict(copy.deepcopy(model.state_dict()), assign=True)
    assert_consistent(model)
    del model[0].weight
    assert "weight" not in vars(model[0]) and not hasattr(model[0], "weight")


@pytest.mark.parametrize("kind", [nn.Linear, Restored])
@pytest.mark.parametrize("duplicate", [copy.copy, copy.deepcopy, lambda layer: pickle.loads(pickle.dumps(layer)), with_copied_dict])
def test_a_copy_follows_its_own_registries(kind, duplicate):
    layer, new = kind(1, 1), nn.Parameter(st.ones(1, 1))
    other = duplicate(layer)
    assert vars(other)["weight"].equal(layer.weight)
    other._parameters["weight"] = new
    del other._parameters["bias"]
    assert other.weight is new and not hasattr(other, "bias") and names(other) == ["weight"]
    assert layer.weight is not new and names(layer) == ["weight", "bias"]


@pytest.mark.parametrize(("edit", "left"), [
    ("layer._parameters.update(weight=new)", "weight bias"), ("layer._parameters |= {'weight': new}", "weight bias"),
    ("layer._parameters.setdefault('extra', new)", "weight bias extra"), ("layer._parameters.pop('weight')", "bias"),
    ("layer._parameters.popitem()", "weight"), ("layer._parameters.clear()", ""), ("layer._parameters = {'extra': new}", "extra"),
])
def test_the_dict_of_parameters_may_be_edited(edit, left):
    layer, new = nn.Linear(1, 1), nn.Parameter(st.ones(1, 1))
    exec(edit, {"layer": layer, "new": new})
    assert names(layer) == left.split() == [name for name in ("weight", "bias", "extra") if hasattr(layer, name)]
    assert any(parameter is new for parameter in layer.parameters()) == ("new" in edit)
    assert_consistent(layer)


@pytest.mark.parametrize("edit", ["del state['teacher']", "state['teacher'] = None", "state['_modules'] = {'student': self.student}"])
def test_getstate_may_leave_out_a_submodule(edit):
    class Pair(nn.Module):
        def __getstate__(self):
            state = vars(self).copy()
            exec(edit, {"state": state, "self": self})
            return state

    pair = Pair()
    pair.student, pair.teacher = nn.Linear(1, 1, bias=False), nn.Linear(1, 1, bias=False)
    other = copy.deepcopy(pair)
    assert names(other) == ["student.weight"] and getattr(other, "teacher", None) is None and len(names(pair)) == 2


def test_a_parametrized_tensor_leaves_the_instance_dict():
    layer = nn.Linear(1, 1)
    nn.utils.parametrize.register_parametrization(layer, "weight", nn.Tanh())
    assert "weight" not in vars(layer) and layer.weight.equal(layer.parametrizations.weight.original.tanh())
    assert_consistent(nn.utils.parametrize.remove_parametrizations(pickle.loads(pickle.dumps(layer)), "weight"))


def test_a_module_is_freed_without_the_garbage_collector():
    gc.disable()
    try:
        weight = weakref.ref(nn.Sequential(nn.Linear(1, 1))[0].weight)
        assert weight() is None
    finally:
        gc.enable()


@pytest.mark.parametrize("method", ["_assign", "_create", "_initialize", "_register"])
def test_a_subclass_may_have_its_own_private_methods(method):
    assert names(type("Layer", (nn.Linear,), {method: lambda self: None})(1, 1)) == ["weight", "bias"]


# ---- refused members ----------------------------------------------------------------------------------------------------

EDITS = [
    ("m.weight = m.weight * 0.5", TypeError), ("m.weight = m.weight.data", TypeError), ("m.bias = 0", TypeError),
    ("m.weight = nn.Tanh()", TypeError), ("m.weight = nn.Buffer(x)", TypeError), ("m.child = abs", TypeError), ("m.child = x", TypeError),
    ("m.child = nn.Buffer(x)", TypeError), ("m.scale = x.numpy()", TypeError), ("m.scale = 2.0", TypeError),
    ("m.register_buffer('new', x.numpy())", TypeError), ("m.register_parameter('new', x)", TypeError),
    ("m.add_module('new', abs)", TypeError), ("m.register_module('new', nn.Parameter(x))", TypeError), ("m.add_module(1, None)", TypeError),
    ("m.register_buffer('weight', x)", KeyError), ("m.register_parameter('scale', None)", KeyError),
    ("m.register_buffer('in_features', x)", KeyError), ("m.register_buffer('type', x)", KeyError),
    ("m.add_module('bias', None)", KeyError), ("m.register_buffer('a.b', x)", KeyError),
    ("m.add_module('', None)", KeyError), ("m.to = nn.Parameter(x)", KeyError), ("m.in_features = nn.Buffer(x)", KeyError),
    ("m.new = nn.Parameter(x, False).add_(m.bias)", ValueError),
    ("m.weight = None", None), ("m.child = None", None), ("m.scale = None", None), ("m.scale = x", None),
    ("m.scale = x.to_sparse()", None), ("m.scale = nn.Parameter(x)", None), ("m.scale = nn.Tanh()", None),
    ("m.child = nn.Parameter(x)", None), ("m.in_features = nn.Parameter(x)", None), ("m.in_features = nn.Tanh()", None),
    ("del m.weight; m.weight = x", None), ("m.register_buffer('scale', x, False)", None), ("m.weight = m.weight.float()", None),
    ("m.register_buffer('new', nn.Parameter(x))", None), ("m.new = None; m.new = nn.Parameter(x)", None),
]


def edited(library, edit, error):
    module = library.nn.Linear(1, 1)
    module.child = library.nn.Linear(1, 1)
    module.register_buffer("scale", library.ones(1))
    before = dict(module.state_dict(keep_vars=True))
    with pytest.raises(error) if error else contextlib.nullcontext():
        exec(edit, {"m": module, "nn": library.nn, "x": library.ones(1)})
    return module, before


@pytest.mark.parametrize(("edit", "error"), EDITS)
def test_a_refused_edit_changes_nothing(edit, error):
    module, before = edited(st, edit, error)
    assert_consistent(module)
    if error:
        assert list(map(id, module.state_dict(keep_vars=True).values())) == list(map(id, before.values()))


@pytest.mark.torch
def test_pytorch_refuses_the_same_edits():
    torch = pytest.importorskip("torch")
    for edit, error in EDITS:
        assert names(edited(st, edit, error)[0]) == names(edited(torch, edit, error)[0]), edit


def test_the_error_names_the_ways_out():
    with pytest.raises(TypeError, match=r"^weight: .*nn\.Parameter\(.*no_grad.*del module\.weight"):
        nn.Linear(1, 1).weight = st.ones(1, 1)


def test_a_member_may_hide_a_default_of_its_class():
    layer = nn.MultiheadAttention(2, 1)
    layer.dropout = layer.bias_k = nn.Parameter(st.ones(1))
    assert {"dropout", "bias_k"} < set(names(layer))


# ---- containers ---------------------------------------------------------------------------------------------------------


def test_none_takes_a_number():
    first, last, x = nn.Linear(2, 2, bias=False), nn.Linear(2, 1, bias=False), st.randn(1, 2)
    for container in nn.ModuleList([first, None, last]), nn.Sequential(first, None, last):
        assert list(container) == [first, None, last] and names(container) == ["0.weight", "2.weight"]
    assert container(x).equal(last(first(x)))


@pytest.mark.parametrize("kind", [nn.ModuleList, lambda layers: nn.Sequential(*layers)])
@pytest.mark.parametrize("edit", ["container.append(entry)", "container.insert(0, entry)", "container[0] = entry", "kind([entry])"])
@pytest.mark.parametrize(("entry", "words"), [(nn.Parameter(st.ones(1)), "nn.ParameterList"), (False, "or None, but got bool")])
def test_a_list_refuses_other_entries(kind, edit, entry, words):
    layers = [nn.Linear(1, 1), nn.Tanh()]
    container = kind(layers)
    with pytest.raises(TypeError, match=words):
        exec(edit, {"container": container, "entry": entry, "kind": kind})
    assert list(container) == layers and names(container) == ["0.weight", "0.bias"]


@pytest.mark.parametrize("entry", [nn.Identity(), st.sin])
def test_building_a_list_takes_linear_time(entry):
    def count_calls(length):
        events = []
        sys.setprofile(lambda *_: events.append(None))
        try:
            nn.ModuleList([entry] * length).extend([entry] * length)
        finally:
            sys.setprofile(None)
        return len(events)

    assert count_calls(200) < 2.1 * count_calls(100)


@pytest.mark.parametrize(("edit", "keys"), [
    ("del container[0]", "0 1 2"), ("delattr(container, '2')", "0 1 2"),
    ("container[2] = None", "0 1 3"), ("container.head = layer", "0 1 2 head 4"),
    ("container.append(abs)", "0 1 2 function0 3"), ("container.width = 4", "0 1 2 3"),
])
def test_append_follows_edits(edit, keys):
    container = nn.ModuleList(nn.Identity() for _ in range(3))
    exec(edit, {"container": container, "layer": nn.Identity()})
    assert [name for name, _ in container.append(nn.ReLU()).named_children()] == keys.split()


def test_a_function_is_applied_and_changes_no_key():
    """Stored state dicts count only the modules."""
    first, last, x = nn.Linear(2, 2, bias=False), nn.Linear(2, 1, bias=False), st.randn(3, 2)
    model = nn.Sequential(first, st.sin, last, st.cos)
    assert names(model) == ["0.weight", "1.weight"] and model[:2](x).equal(first(x).sin())
    assert model(x).equal(last(first(x).sin()).cos()) and copy.deepcopy(model)(x).equal(model(x))
    with pytest.raises(TypeError, match=r"write ReLU\(\.\.\.\)"):
        nn.Sequential(first, nn.ReLU)
    with pytest.raises(TypeError, match="got list"):
        nn.Sequential([first, last])


@pytest.mark.parametrize("edit", ["m.insert(0, new)", "m.insert(2, new)", "m.insert(1, st.cos)", "m[1] = new", "m.pop(-1)", "del m[0]",
                                  "m[-1] = None; m.append(new)", "m.append(st.cos); m[-2] = None; m.append(new)"])
def test_an_edited_list_has_the_keys_of_a_new_one(edit):
    entries, new = [nn.Linear(1, 1), st.sin, nn.Linear(1, 1), nn.Linear(1, 1)], nn.Linear(1, 1)
    model = nn.Sequential(*entries)
    for edited in model, entries:
        exec(edit, {"m": edited, "new": new, "st": st})
    expected = nn.Sequential(*entries)
    assert names(model) == names(expected) and model(st.ones(2, 1)).equal(expected(st.ones(2, 1)))


@pytest.mark.parametrize("kind", [nn.ModuleDict, nn.Sequential])
def test_named_entries_are_modules_functions_or_none(kind):
    container = kind({"layer": nn.Tanh(), "absent": None, "function": abs})
    assert (len(container), container.absent, container.function(-3)) == (3, None, 3)
    for value in 3, nn.Parameter(st.ones(1)):
        with pytest.raises(TypeError, match="expected an nn.Module"):
            kind({"other": value})
