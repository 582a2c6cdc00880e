# SPDX-License-Identifier: AGPL-3.0-or-later
"""A subclass may use any private name, except for PyTorch's, those that its base class had in 0.2.0, and those that start with _st_."""
import copy
import json
import pickle
from typing import Any, Generic

import pytest

from library import RELEASED

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")
from samples import evaluate, filled, grid  # noqa: E402
from spiraltorch import nn, optim  # noqa: E402
from spiraltorch.utils.data import DataLoader, TensorDataset  # noqa: E402

RELEASE = RELEASED.parent / "3"
RECORDS = {name: record for name, record in json.loads((RELEASE / "objects.json").read_text(encoding="utf-8")).items()
           if name.startswith(("nn.", "optim.", "data.", "distributions.", "models.")) and not name.endswith(".Parameter")}
OF_PYTORCH_MODULE = set("""
    _apply _backward_hooks _backward_pre_hooks _buffers _call_impl _forward_hooks _forward_hooks_always_called _forward_hooks_with_kwargs
    _forward_pre_hooks _forward_pre_hooks_with_kwargs _get_name _load_from_state_dict _load_state_dict_post_hooks _load_state_dict_pre_hooks
    _modules _named_members _non_persistent_buffers_set _parameters _register_load_state_dict_pre_hook _register_state_dict_hook
    _save_to_state_dict _state_dict_hooks _state_dict_pre_hooks _version
""".split())
OF_PYTORCH_CLASSES = set("""
    _batch_shape _check_input_dim _conv_forward _event_shape _extended_shape _fill_padding_idx_with_zero _get_checked_instance
    _get_closed_form_lr _get_lr_called_within_step _initial_step _is_initial _last_lr _num_events _num_samples _output_padding
    _qkv_same_embed_dim _reset_parameters _reversed_padding_repeated_twice _step_count _validate_args _validate_sample
""".split())
OF_0_2_0 = {"_attend", "_batches", "_encode", "_follow", "_kind", "_opened", "_options", "_pool", "_project", "_runs", "_tapes",
            "_tokenizer", "_tokenizer_file", "_tokens"}
IN_PICKLED_MODELS = {"_optional_children", "_padding_position", "_score_activation", "_special_tokens", "_tokenizer_options"}  # of 0.3.0


def private_names(it: object) -> set[str]:
    return {name for name in dir(it) if name.startswith("_") and not name.startswith("__")} - set(dir(Generic))


def exercised(model: Any) -> Any:
    """Return a copy of a model after the calls that every module supports."""
    handle = model.register_forward_hook(lambda *_: None)
    model(grid(1, 2)).sum().backward()
    handle.remove()
    model.load_state_dict(copy.deepcopy(model.double().float().state_dict()), assign=True)
    assert [model.get_parameter(name) for name, _ in model.named_parameters()] and repr(model)
    return copy.deepcopy(model.eval())


class Block(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.linear = nn.Linear(2, 2)

    def forward(self, x: Any) -> Any:
        return self.linear(x)


def test_module_has_only_the_private_names_of_pytorch() -> None:
    assert private_names(nn.Module()) == private_names(exercised(Block())) == OF_PYTORCH_MODULE


@pytest.mark.torch
def test_pytorch_has_these_names() -> None:
    torch = pytest.importorskip("torch")
    assert private_names(nn.Module()) <= private_names(torch.nn.Module())
    instances = [torch.nn.ConvTranspose2d(1, 1, 1), torch.nn.BatchNorm1d(1), torch.nn.Embedding(1, 1), torch.nn.MultiheadAttention(1, 1),
                 torch.distributions.Categorical(torch.ones(1)), torch.utils.data.RandomSampler([0]),
                 torch.optim.lr_scheduler.StepLR(torch.optim.SGD([torch.zeros(1)]), 1)]
    assert OF_PYTORCH_CLASSES <= set().union(*map(private_names, instances))


@pytest.mark.parametrize("name", RECORDS)
def test_classes_have_gained_only_reserved_names(name: str) -> None:
    it = evaluate(RECORDS[name]["make"], RELEASE)
    if RECORDS[name]["use"]:
        evaluate(RECORDS[name]["use"], RELEASE, it)
    allowed = OF_PYTORCH_MODULE | OF_PYTORCH_CLASSES | OF_0_2_0 | (IN_PICKLED_MODELS if name.startswith("models.") else set())
    assert {each for each in private_names(it) if not each.startswith("_st_")} <= allowed


@pytest.mark.parametrize("name", ["_submodules", "_optional_children", "_renamed", "_saved_tensors", "_holder_of", "_fan_in", "_like"])
@pytest.mark.parametrize("make", [Block, lambda: nn.Linear(2, 2), lambda: nn.Sequential(nn.Linear(2, 2))])
def test_a_member_may_have_a_private_name(name: str, make: Any) -> None:
    model = make()
    setattr(model, name, nn.Sequential(nn.Linear(2, 2), nn.Dropout()))
    assert not getattr(exercised(model), name)[1].training
    state = {key: value for key, value in model.state_dict().items() if not key.startswith(name)}
    assert model.load_state_dict(state, strict=False).missing_keys == [f"{name}.0.weight", f"{name}.0.bias"]


@pytest.mark.parametrize("name", ["_step", "_prompt", "_logits", "_vocabulary"])
def test_a_language_model_keeps_the_attributes_of_a_subclass(name: str) -> None:
    model = evaluate(RECORDS["models.GPT2"]["make"], RELEASE)
    expected = model.generate([1], 2, temperature=0)
    setattr(model, name, 0)
    assert model.generate([1], 2, temperature=0) == expected


@pytest.mark.parametrize("name", ["_entries", "_kernels", "_slots", "_scalars", "_step_groups", "_check_group"])
def test_an_optimizer_keeps_the_attributes_of_a_subclass(name: str) -> None:
    def trained(kind: Any) -> Any:
        optimizer = kind(filled(nn.Linear(2, 1)).parameters())
        for _ in range(2):
            optimizer = copy.deepcopy(optimizer)
            sum((x * x).sum() for x in optimizer.param_groups[0]["params"]).backward()
            optimizer.step()
        return optimizer

    class Custom(optim.Adam):
        def __init__(self, params: Any) -> None:
            setattr(self, name, ["own"])
            super().__init__(params)

    found, expected = trained(Custom), trained(optim.Adam)
    assert getattr(found, name) == ["own"] and found.param_groups[0]["params"][0].equal(expected.param_groups[0]["params"][0])


@pytest.mark.parametrize("name", ["_origin", "_retained", "_retaining", "_grad_version"])
def test_a_parameter_keeps_the_attributes_of_a_program(name: str) -> None:
    weight = nn.Parameter(st.ones(2))
    setattr(weight, name, "own")
    weight.sum().backward()
    with st.no_grad():
        weight.sub_(weight.grad)
    weight.grad = None
    assert weight.tolist() == [0, 0] and getattr(weight, name) == "own"


def test_an_autograd_context_keeps_the_attributes_of_a_function() -> None:
    class Scale(st.autograd.Function):
        @staticmethod
        def forward(ctx: Any, x: Any) -> Any:
            ctx._saved = ctx._node = ctx._dirty = 3
            ctx.save_for_backward(x)
            return x * 3

        @staticmethod
        def backward(ctx: Any, gradient: Any) -> Any:
            assert {name for name in private_names(ctx) if not name.startswith("_st_")} == {"_saved", "_node", "_dirty"}
            return gradient * ctx._saved * ctx._node / ctx._dirty

    x = st.ones(1, requires_grad=True)
    Scale.apply(x).backward()
    assert x.grad.tolist() == [3]


# ---- 0.3.0 pickled some attributes without the prefix ---------------------------------------------------------------------


def as_in_0_3_0(it: Any) -> Any:
    """Return a copy of an object, restored from the state that 0.3.0 would have pickled."""
    restored = object.__new__(type(it))
    restored.__setstate__({name.replace("_st_", "_", name.startswith("_st_")): value for name, value in it.__reduce_ex__(2)[2].items()})
    return restored


def test_a_pickled_loader_keeps_its_sampler() -> None:
    loader = as_in_0_3_0(DataLoader(TensorDataset(st.arange(3)), 2, sampler=[2, 0]))
    assert [batch[0].tolist() for batch in loader] == [[2, 0]]


def test_a_pickled_optimizer_keeps_its_state() -> None:
    optimizer = pickle.loads((RELEASED.parent / "4/pickles/optim.Adam.pickle").read_bytes())
    assert not hasattr(optimizer, "_entries") and all("exp_avg" in optimizer.state[x] for x in optimizer.param_groups[0]["params"])


def test_the_head_of_a_pickled_classifier_is_optional() -> None:
    model = pickle.loads((RELEASED.parent / "4/pickles/models.Bert.pickle").read_bytes())
    body = model.state_dict()
    model.classifier = nn.Linear(4, 2)
    vars(model).update(labels=["no", "yes"], _optional_children=["classifier"])
    model = pickle.loads(pickle.dumps(model))
    assert model.load_state_dict(body) == ([], [])
    assert model.load_state_dict({**body, "classifier.bias": st.zeros(2)}, strict=False).missing_keys == ["classifier.weight"]
