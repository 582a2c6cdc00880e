# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each change to a scalar of config.json gives the result of transformers, or is refused.

The scalars are those that the installed transformers writes, so a setting that a new version adds is tested too.
"""
import copy
import json

import numpy as np
import pytest

import spiraltorch as st

pytestmark = [pytest.mark.torch, pytest.mark.filterwarnings("ignore:.*which are left out")]
transformers = pytest.importorskip("transformers", reason="transformers is not installed")

import torch  # noqa: E402

SIZES = {"vocab_size": 30, "hidden_size": 16, "num_hidden_layers": 2, "num_attention_heads": 4, "intermediate_size": 24,
         "max_position_embeddings": 64}
DECODER = {**SIZES, "num_key_value_heads": 2, "head_dim": 8, "bos_token_id": 1, "eos_token_id": 2}
LLAMA3 = {"rope_type": "llama3", "rope_theta": 500.0, "factor": 8.0, "low_freq_factor": 1.0, "high_freq_factor": 4.0,
          "original_max_position_embeddings": 32}
DECODERS = {**{kind: (kind, DECODER) for kind in ("llama", "mistral", "qwen2", "qwen3")},
            "llama 3": ("llama", {**DECODER, "rope_parameters": LLAMA3}),
            "gpt2": ("gpt2", {"vocab_size": 30, "n_embd": 16, "n_layer": 2, "n_head": 4, "n_positions": 64, "bos_token_id": 1,
                              "eos_token_id": 2})}
ENCODERS = {**{kind: (kind, SIZES) for kind in ("bert", "roberta", "xlm-roberta", "camembert", "mpnet")},
            "distilbert": ("distilbert", {"vocab_size": 30, "dim": 16, "n_layers": 2, "n_heads": 4, "hidden_dim": 24,
                                          "max_position_embeddings": 64})}
IDS = torch.tensor([[0, 1, 2, *range(3, 29, 2), *range(4, 20, 2)]])
OTHER_STRINGS = {"hidden_act": "relu", "activation": "relu", "activation_function": "relu", "rope_type": "linear", "dtype": "float16"}
ABSENT = object()


def other_values(name, value):
    """Values to try in place of one that transformers wrote."""
    if isinstance(value, bool):
        return [not value, ABSENT]
    if isinstance(value, int):
        is_size = name in (*DECODER, "dim", "n_embd", "n_layer", "n_layers", "hidden_dim")  # its default would take gigabytes
        return [value // 2 if value > 1 else value + 1, *([] if is_size else [ABSENT])]
    if isinstance(value, float):
        return [value * 2 if value >= 1 else value + 0.3, ABSENT]
    if value is None:
        return [3, True]
    return [OTHER_STRINGS.get(name, "other")] if isinstance(value, str) and name != "model_type" else []


def changes(config):
    """Yield the path of a scalar and its new value."""
    for name, value in config.items():
        if isinstance(value, dict):
            yield from (((name, *path), other) for path, other in changes(value))
        else:
            yield from (((name,), other) for other in other_values(name, value))


def changed(config, path, value):
    result = owner = copy.deepcopy(config)
    for name in path[:-1]:
        owner = owner[name]
    if value is ABSENT:
        del owner[path[-1]]
    else:
        owner[path[-1]] = value
    if "layer_types" in result:  # transformers requires one for each layer
        del result["layer_types"][result["num_hidden_layers"]:]
    return result


class Checkpoint:
    """A tiny random model in a folder, with a head if it is an encoder."""

    def __init__(self, family, folder):
        kind, options = {**DECODERS, **ENCODERS}[family]
        self.folder = folder
        self.auto = transformers.AutoModelForCausalLM if family in DECODERS else transformers.AutoModelForSequenceClassification
        torch.manual_seed(0)
        model = self.auto.from_config(transformers.AutoConfig.for_model(kind, **copy.deepcopy(options)))
        for parameter in model.parameters():
            parameter.data += torch.randn_like(parameter) * 0.3
        model.save_pretrained(folder)
        self.config = json.loads((folder / "config.json").read_text())

    def ours(self, config):
        (self.folder / "config.json").write_text(json.dumps(config))
        model = st.models.load(self.folder)
        return getattr(model, "logits", model)(IDS.numpy()).numpy(force=True)

    def theirs(self):
        return self.auto.from_pretrained(self.folder, dtype=torch.float32)(IDS).logits.detach().numpy()

    def outcome(self, config):
        try:
            found = self.ours(config)
        except ValueError:
            return "refused"
        try:
            expected = self.theirs()
        except Exception:  # its checks raise errors of many classes
            # There is no result to compare with, so the entry must at least be without effect.
            return "invalid" if np.array_equal(found, self.ours(self.config)) else "wrong"
        return "equal" if found.shape == expected.shape and abs(found - expected).max() < 1e-4 else "wrong"


@pytest.mark.parametrize("family", [*DECODERS, *ENCODERS])
def test_each_scalar_is_followed_or_refused(family, tmp_path, record_property):
    checkpoint = Checkpoint(family, tmp_path)
    assert checkpoint.outcome(checkpoint.config) == "equal"
    trials = [*changes(checkpoint.config), *((("is_causal",), value) for value in (True, False, None))]
    outcomes = [checkpoint.outcome(changed(checkpoint.config, *trial)) for trial in trials]
    record_property("outcomes", {outcome: outcomes.count(outcome) for outcome in set(outcomes)})
    assert [trial for trial, outcome in zip(trials, outcomes, strict=True) if outcome == "wrong"] == []
    assert outcomes.count("equal") > len(trials) / 2


@pytest.mark.parametrize("family", [*DECODERS, *ENCODERS])
def test_is_causal_is_refused_only_if_it_matters(family, tmp_path):
    checkpoint, is_causal = Checkpoint(family, tmp_path), family in DECODERS
    usual = checkpoint.ours({**checkpoint.config, "is_causal": is_causal})
    if family == "mpnet":  # transformers ignores the setting
        assert checkpoint.outcome({**checkpoint.config, "is_causal": True}) == "equal"
        return
    with pytest.raises(ValueError, match=f"is_causal is {not is_causal}"):
        checkpoint.ours({**checkpoint.config, "is_causal": not is_causal})
    assert abs(checkpoint.theirs() - usual).max() > 1e-3


@pytest.mark.parametrize("family", ["gpt2", "distilbert"])
@pytest.mark.parametrize("name, value", [("num_attention_heads", 2), ("num_hidden_layers", 1)])
def test_the_common_name_of_a_size_is_followed(family, name, value, tmp_path):
    checkpoint = Checkpoint(family, tmp_path)
    assert checkpoint.outcome({**checkpoint.config, name: value}) == "equal"


@pytest.mark.parametrize("family", ["llama", "mistral", "qwen2", "qwen3"])
@pytest.mark.parametrize("inner, outer", [({}, {}), ({}, {"max_position_embeddings": ABSENT}),
                                          ({"original_max_position_embeddings": 32}, {"original_max_position_embeddings": 8}),
                                          ({"low_freq_factor": 4.0, "high_freq_factor": 0.25}, {})],
                         ids=["max_position_embeddings", "its default", "outer entry", "no transition"])
def test_the_settings_of_llama3_rope(family, inner, outer, tmp_path):
    checkpoint = Checkpoint(family, tmp_path)
    rope = {**changed(LLAMA3, ["original_max_position_embeddings"], ABSENT), "rope_theta": 1e5, **inner}
    config = {name: value for name, value in {**checkpoint.config, **outer}.items() if value is not ABSENT}
    assert checkpoint.outcome({**config, "rope_parameters": rope}) == "equal"
