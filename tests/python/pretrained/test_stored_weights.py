# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each tensor of a checkpoint is used, is redundant, or gets the checkpoint refused, and the file is the one that transformers reads."""
import json
import pickle

import numpy as np
import pytest

import spiraltorch as st

pytestmark = [pytest.mark.torch, pytest.mark.filterwarnings("error::UserWarning:spiraltorch")]
transformers = pytest.importorskip("transformers", reason="transformers is not installed")

import torch  # noqa: E402
from safetensors.torch import save_file  # noqa: E402

SIZES = {"vocab_size": 30, "hidden_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2, "num_key_value_heads": 2, "head_dim": 8,
         "intermediate_size": 24, "max_position_embeddings": 32, "initializer_range": 0.3, "bos_token_id": 1, "eos_token_id": None}
DECODERS = ["gpt2", "llama", "mistral", "qwen2", "qwen3"]
IDS = torch.arange(3, 15)[None]
LAYER = "model.layers.0.mlp.up_proj"
QUANTIZED = {"quantization_config": {"quant_method": "fp8"}}
ADVICE = "load the checkpoint that is not quantized"


def made(family="llama", **options):
    torch.manual_seed(0)
    return transformers.AutoModelForCausalLM.from_config(transformers.AutoConfig.for_model(family, **SIZES, **options)).eval()


def write(folder, model, changes=None, file="model.safetensors", **entries):
    """Save a model's config and all of its tensors. A change to None removes a tensor."""
    weights = {name: weight.clone() for name, weight in {**model.state_dict(), **(changes or {})}.items() if weight is not None}
    (folder / "config.json").write_text(json.dumps({**model.config.to_diff_dict(), **entries}))
    if file.endswith(".index.json"):
        shards = {name: f"{number}-{file.removesuffix('.index.json')}" for number, name in enumerate(weights)}
        (folder / file).write_text(json.dumps({"metadata": {}, "weight_map": shards}))
    else:
        shards = dict.fromkeys(weights, file)
    for shard in set(shards.values()):
        save = torch.save if shard.endswith(".bin") else save_file
        save({name: weight for name, weight in weights.items() if shards[name] == shard}, folder / shard)
    return folder


def assert_same_logits(ours, theirs):
    np.testing.assert_allclose(ours(IDS.numpy()).numpy(force=True), theirs(IDS).logits.detach(), atol=1e-4)


def from_pretrained(folder):
    return transformers.AutoModelForCausalLM.from_pretrained(folder)


# ---- the output layer ----


@pytest.mark.parametrize("family", DECODERS)
@pytest.mark.parametrize("says_tied", [True, False])
def test_a_trained_output_layer_is_used(family, says_tied, tmp_path):
    write(tmp_path, made(family, tie_word_embeddings=says_tied), {"lm_head.weight": torch.randn(30, 16)})
    ours, theirs = st.models.load(tmp_path), from_pretrained(tmp_path)
    assert ours.generate([3, 4], 6, temperature=0) == theirs.generate(IDS[:, :2], max_new_tokens=6, do_sample=False)[0].tolist()
    rebuilt = type(ours)(ours.config).eval()
    rebuilt.load_state_dict(ours.state_dict())
    for model in (ours, rebuilt, pickle.loads(pickle.dumps(ours))):
        assert_same_logits(model, theirs)


@pytest.mark.parametrize("family", DECODERS)
@pytest.mark.parametrize("stored", ["both", "embeddings", "output layer"])
def test_a_tied_output_layer_is_stored_once(family, stored, tmp_path):
    theirs = made(family, tie_word_embeddings=True)
    table = next(iter(theirs.state_dict()))
    write(tmp_path, theirs, {"both": {}, "embeddings": {"lm_head.weight": None}, "output layer": {table: None}}[stored])
    assert_same_logits(st.models.load(tmp_path), theirs)
    for dtype in ("float32", "bfloat16"):
        assert "lm_head.weight" not in st.models.load(tmp_path, dtype=dtype).state_dict()


@pytest.mark.parametrize("family", ["gpt2", "llama"])
@pytest.mark.parametrize("row", [1, 14, 29])
def test_an_output_layer_that_differs_in_one_element_is_used(family, row, tmp_path):
    """Fine-tuning may train only the rows of added tokens."""
    tied = made(family, tie_word_embeddings=True)
    head = tied.lm_head.weight.detach().clone()
    head[row, row % 16] += 1
    rebuilt = st.models.load(write(tmp_path, tied))
    ours, theirs = st.models.load(write(tmp_path, tied, {"lm_head.weight": head})), from_pretrained(tmp_path)
    assert torch.equal(theirs.lm_head.weight, head)
    assert_same_logits(ours, theirs)
    rebuilt.load_state_dict(ours.state_dict())
    assert_same_logits(rebuilt, theirs)


def test_an_output_layer_of_another_shape_is_refused(tmp_path):
    with pytest.raises(ValueError, match=r"lm_head.weight: has shape \(31, 16\)"):
        st.models.load(write(tmp_path, made(tie_word_embeddings=True), {"lm_head.weight": torch.randn(31, 16)}))


def tied_and_untied(family, folder):
    """Two models from one tied config.json. The second checkpoint has a trained output layer, which releases up to 0.10.0 dropped."""
    theirs = made(family, tie_word_embeddings=True)
    return st.models.load(write(folder, theirs)), st.models.load(write(folder, theirs, {"lm_head.weight": torch.randn(30, 16)}))


def logits(model):
    return model(IDS.numpy()).numpy(force=True)


def train_step(model, optimizer):
    optimizer.zero_grad()
    model(IDS.numpy()).square().mean().backward()
    optimizer.step()


@pytest.mark.parametrize("family", DECODERS)
@pytest.mark.parametrize("strict", [True, False])
def test_training_resumes_from_a_state_with_a_tied_output_layer(family, strict, tmp_path):
    tied, resumed = tied_and_untied(family, tmp_path)
    optimizers = [st.optim.Adam(model.parameters(), 0.01) for model in (tied, resumed)]
    train_step(tied, optimizers[0])
    st.save([tied.state_dict(), optimizers[0].state_dict()], tmp_path / "saved.pt")

    weights, moments = st.load(tmp_path / "saved.pt")
    assert not any(resumed.load_state_dict(weights, strict))
    optimizers[1].load_state_dict(moments)
    train_step(tied, optimizers[0])
    train_step(resumed, optimizers[1])
    np.testing.assert_array_equal(logits(resumed), logits(tied))


@pytest.mark.parametrize("family", ["gpt2", "llama"])
@pytest.mark.parametrize("assign", [False, True])
def test_the_output_layer_follows_each_state_inside_another_module(family, assign, tmp_path):
    models = tied_and_untied(family, tmp_path)
    rebuilt = type(models[1])(models[1].config).eval()
    for model in (*models, *models):
        state = {f"inner.{name}": weight.numpy().copy() for name, weight in model.state_dict().items()}
        st.nn.ModuleDict({"inner": rebuilt}).load_state_dict(state, assign=assign)
        np.testing.assert_array_equal(logits(rebuilt), logits(model))
        assert not any(module.training for module in rebuilt.modules())


@pytest.mark.parametrize("family", ["gpt2", "llama"])
def test_a_refused_or_partial_state_leaves_the_output_layer(family, tmp_path):
    tied, untied = tied_and_untied(family, tmp_path)
    for model, other in ((tied, untied), (untied, tied)):
        before = logits(model)
        with pytest.raises(ValueError, match="extra: is not in the module"):
            model.load_state_dict({**other.state_dict(), "extra": st.ones(1)})
        np.testing.assert_array_equal(logits(model), before)

    embeddings = dict(list(tied.state_dict().items())[:1])
    assert "lm_head.weight" in untied.load_state_dict(embeddings, strict=False).missing_keys
    np.testing.assert_array_equal(logits(untied), before)


@pytest.mark.parametrize("family", ["gpt2", "llama"])
def test_an_output_layer_of_the_config_or_the_caller_is_required(family, tmp_path):
    tied, replaced = tied_and_untied(family, tmp_path)
    replaced.lm_head = st.nn.Linear(16, 30, bias=False)
    for model in (replaced, type(tied)({**tied.config, "tie_word_embeddings": False})):
        with pytest.raises(ValueError, match="lm_head.weight: is not in the state"):
            model.load_state_dict(tied.state_dict())


@pytest.mark.parametrize("device", ["cpu", "meta"])
def test_a_state_with_the_shared_matrix_under_both_names_stays_tied(device, tmp_path):
    tied = tied_and_untied("llama", tmp_path)[0].to(device)
    state = {**tied.state_dict(), "lm_head.weight": tied.state_dict()["model.embed_tokens.weight"].clone()}
    assert tied.load_state_dict(state, strict=False).unexpected_keys == ["lm_head.weight"]


# ---- quantization ----


def codes(dtype):
    return torch.linspace(-100, 100, 24 * 16).reshape(24, 16).to(dtype)


@pytest.mark.parametrize("file", ["model.safetensors", "model.safetensors.index.json", "pytorch_model.bin"])
@pytest.mark.parametrize("tensors, entries", [
    ({"weight": codes(torch.float8_e4m3fn), "weight_scale_inv": torch.ones(1, 1)}, QUANTIZED),
    ({"weight": codes(torch.float8_e5m2), "weight_scale": torch.ones(())}, {}),
    ({"weight": codes(torch.float8_e4m3fn), "weight.scale": torch.ones(())}, {}),
    ({"weight": codes(torch.float8_e4m3fn), "quantizer.scale.weight": torch.ones(24)}, {}),
    ({"weight": codes(torch.int8), "SCB": torch.ones(24)}, {}),
    ({"weight": torch.ones(192, 1, dtype=torch.uint8), "weight.absmax": torch.ones(6)}, QUANTIZED),
    ({"weight": None, "qweight": torch.ones(2, 24, dtype=torch.int32), "scales": torch.ones(1, 24)}, {}),
    ({"weight": None, "weight_packed": torch.ones(24, 2, dtype=torch.int32)}, QUANTIZED),
    ({"weight_scale": torch.ones(24, 1)}, QUANTIZED)],
    ids=["FP8", "undeclared FP8", "below the weight", "below a child", "int8", "4 bits", "GPTQ", "packed", "quantized when loaded"])
def test_a_quantized_checkpoint_is_refused(tensors, entries, file, tmp_path):
    write(tmp_path, made(), {f"{LAYER}.{name}": tensor for name, tensor in tensors.items()}, file, **entries)
    for dtype in ("float32", "bfloat16"):
        with pytest.raises(ValueError, match=f"{LAYER}.*{ADVICE}"):
            st.models.load(tmp_path, dtype=dtype)


def test_the_first_quantized_shard_ends_loading(tmp_path):
    model = made()
    write(tmp_path, model, {f"{LAYER}.weight": codes(torch.int8)}, "model.safetensors.index.json")
    (tmp_path / f"{len(model.state_dict()) - 1}-model.safetensors").unlink()
    with pytest.raises(ValueError, match=ADVICE):
        st.models.load(tmp_path)


def test_a_dequantized_checkpoint_loads(tmp_path):
    theirs = made()
    assert_same_logits(st.models.load(write(tmp_path, theirs, **QUANTIZED)), theirs)


def test_fp8_without_scales_loads(tmp_path):
    theirs = made()
    weight = theirs.get_parameter(f"{LAYER}.weight")
    weight.data = weight.data.to(torch.float8_e4m3fn).float()
    assert_same_logits(st.models.load(write(tmp_path, theirs, {f"{LAYER}.weight": weight.data.to(torch.float8_e4m3fn)})), theirs)


@pytest.mark.parametrize("name", ["score.weight", "lm_head.bias", f"{LAYER}.bias", f"{LAYER}.weight_mask", f"{LAYER}.total_ops",
                                  f"{LAYER}.weight_scale", "model.layers.1.mlp.up_proj.weight"])
def test_a_tensor_that_transformers_leaves_out_gives_a_warning(name, tmp_path):
    write(tmp_path, made(), {name: torch.ones(24)})
    with pytest.warns(UserWarning, match=f"no parameter for {name}, which"):
        assert_same_logits(st.models.load(tmp_path), from_pretrained(tmp_path))


# ---- files ----


def test_the_files_have_the_precedence_of_transformers(tmp_path):
    model = made()
    for file in ("pytorch_model.bin.index.json", "pytorch_model.bin", "model.safetensors.index.json", "model.safetensors"):
        model.lm_head.weight.data += 1
        ours = st.models.load(write(tmp_path, model, file=file))
        assert_same_logits(ours, model)
        assert_same_logits(ours, from_pretrained(tmp_path))


def test_the_config_may_name_the_file(tmp_path):
    model = made()
    write(tmp_path, model, {"lm_head.weight": torch.zeros(30, 16)})
    write(tmp_path, model, file="tuned.safetensors", transformers_weights="tuned.safetensors")
    assert_same_logits(st.models.load(tmp_path), from_pretrained(tmp_path))
    with pytest.raises(ValueError, match="transformers_weights is '../model.safetensors'"):
        st.models.load(write(tmp_path, model, transformers_weights="../model.safetensors"))
    with pytest.raises(FileNotFoundError, match="has no absent.safetensors"):
        st.models.load(write(tmp_path, model, transformers_weights="absent.safetensors"))
