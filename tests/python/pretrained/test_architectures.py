# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tiny random models of each architecture, written by transformers, give that library's results."""
import json
import string

import numpy as np
import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
library = pytest.importorskip("sentence_transformers", minversion="6", reason="sentence-transformers is not installed")

import torch  # noqa: E402
import transformers  # noqa: E402

WORDS = ["[CLS]", "[PAD]", "[SEP]", "[UNK]", "[MASK]", *string.ascii_lowercase, *(f"##{letter}" for letter in string.ascii_lowercase)]
SIZES = {"vocab_size": len(WORDS), "hidden_size": 48, "num_hidden_layers": 2, "num_attention_heads": 4, "intermediate_size": 56,
         "max_position_embeddings": 160, "initializer_range": 0.2}
ENCODERS = {"bert": SIZES, "roberta": SIZES, "xlm-roberta": SIZES, "camembert": SIZES, "mpnet": SIZES,
            "distilbert": {"vocab_size": len(WORDS), "dim": 48, "n_layers": 2, "n_heads": 4, "hidden_dim": 56, "initializer_range": 0.2,
                           "max_position_embeddings": 160}}
LLAMA3 = {"rope_type": "llama3", "rope_theta": 500.0, "factor": 8.0, "low_freq_factor": 1.0, "high_freq_factor": 4.0,
          "original_max_position_embeddings": 64}
DECODERS = {"llama": ("llama", {"num_key_value_heads": 2, "tie_word_embeddings": True}),
            "llama with biases": ("llama", {"attention_bias": True, "mlp_bias": True, "head_dim": 32}),
            "llama 3": ("llama", {"num_key_value_heads": 1, "rope_parameters": LLAMA3}),
            "linear rope": ("llama", {"rope_parameters": {"rope_type": "linear", "rope_theta": 100.0, "factor": 2.0}}),
            "mistral": ("mistral", {"num_key_value_heads": 2, "sliding_window": 50}),
            "qwen2": ("qwen2", {"num_key_value_heads": 2}),
            "qwen3": ("qwen3", {"num_key_value_heads": 2, "head_dim": 16})}
TEXTS = ["a cat sleeps", "", "Rates ROSE [SEP] again", "the kitten sleeps by the stove " * 12]


def saved(auto, kind, options, folder, **saving):
    torch.manual_seed(0)
    model = auto.from_config(transformers.AutoConfig.for_model(kind, **options)).eval()
    with torch.no_grad():
        for parameter in model.parameters():
            parameter += torch.randn_like(parameter) * 0.1  # biases start as 0, and scales as 1
    model.save_pretrained(folder, **saving)
    return model


def classifier(kind, folder, **options):
    tokenizer = transformers.BertTokenizer({word: number for number, word in enumerate(WORDS)}, model_max_length=151)
    tokenizer.save_pretrained(folder)
    return saved(transformers.AutoModelForSequenceClassification, kind, {**ENCODERS[kind], "pad_token_id": 1, **options}, folder), tokenizer


@pytest.mark.parametrize("kind", ENCODERS)
@torch.no_grad()
def test_an_encoder_with_a_head(kind, tmp_path):
    theirs, tokenizer = classifier(kind, tmp_path, id2label={0: "no", 1: "yes", 2: "maybe"})
    ours, inputs = st.models.load(tmp_path), tokenizer(TEXTS, padding=True, truncation=True, return_tensors="pt")
    ids, mask = inputs["input_ids"], inputs["attention_mask"]
    expected = theirs(ids, mask, output_hidden_states=True)
    hidden, weights = expected.hidden_states[-1].numpy(), mask.numpy()[..., None]
    assert ours.labels == ["no", "yes", "maybe"] and ids.shape[1] == 151
    assert set(ours.state_dict()) == {name.removeprefix(f"{theirs.base_model_prefix}.") for name in theirs.state_dict()}
    np.testing.assert_allclose(ours(ids.numpy(), mask.numpy()).numpy() * weights, hidden * weights, atol=1e-4)
    np.testing.assert_allclose(ours.logits(ids.numpy(), mask.numpy()).numpy(), expected.logits, atol=1e-4)
    np.testing.assert_allclose(ours.classify(TEXTS), expected.logits.softmax(1), atol=1e-4)
    np.testing.assert_allclose(ours.embed(TEXTS, normalize=False), (hidden * weights).sum(1) / weights.sum(1), atol=1e-4)


@pytest.mark.parametrize("options", [{}, {"activation_fn": torch.nn.Identity(), "max_length": 40},
                                     {"prompts": {"search": "find "}, "default_prompt_name": "search"}],
                         ids=["sigmoid", "logits", "prompt"])
def test_reranking_gives_the_scores_of_a_cross_encoder(options, tmp_path):
    classifier("bert", tmp_path / "base", num_labels=1)
    theirs = library.CrossEncoder(str(tmp_path / "base"), device="cpu", **options)
    theirs.save(str(tmp_path / "saved"), create_model_card=False)
    ours = st.models.load(tmp_path / "saved")
    for query in ("where is the cat", "a long question " * 6):
        np.testing.assert_allclose(ours.rerank(query, TEXTS), theirs.predict([(query, text) for text in TEXTS]), atol=1e-4)
    assert ours.rerank("a", []).shape == (0,)


def test_a_vocabulary_file_stands_in_for_tokenizer_json(tmp_path):
    classifier("distilbert", tmp_path)
    expected = st.models.load(tmp_path).classify([*TEXTS, ("a pair", "of texts")])
    (tmp_path / "tokenizer.json").unlink()
    (tmp_path / "vocab.txt").write_text("\n".join(WORDS) + "\n")
    np.testing.assert_array_equal(st.models.load(tmp_path).classify([*TEXTS, ("a pair", "of texts")]), expected)


@pytest.mark.parametrize("side", ["left", "right"])
@pytest.mark.parametrize("filler", ["ab cd ", " " * 40 + "e", "f" * 150 + " g "], ids=["words", "spaces", "unknown words"])
def test_the_part_of_a_long_text_that_is_tokenized_suffices(side, filler, tmp_path):
    _, tokenizer = classifier("bert", tmp_path)
    model, text = st.models.load(tmp_path), f"start {filler * 700} end"
    model.truncation_side = tokenizer.truncation_side = side
    np.testing.assert_array_equal(model.embed(text), model.embed([tokenizer(text, truncation=True)["input_ids"]])[0])


@pytest.mark.parametrize("variant", DECODERS)
@torch.no_grad()
def test_a_decoder(variant, tmp_path):
    kind, options = DECODERS[variant]
    theirs = saved(transformers.AutoModelForCausalLM, kind, {**SIZES, **options, "eos_token_id": None}, tmp_path, max_shard_size="60KB")
    assert (tmp_path / "model.safetensors.index.json").exists()
    ours, ids = st.models.load(tmp_path), torch.randint(len(WORDS), (2, 40))
    assert ours.context_length == options.get("sliding_window", 160)
    np.testing.assert_allclose(ours(ids.numpy()).numpy(), theirs(ids).logits, atol=2e-4)
    prompts = [ids[0, :9].tolist(), ids[1, :1].tolist()]
    assert ours.generate(prompts, 8, temperature=0) == [
        theirs.generate(torch.tensor([prompt]), max_new_tokens=8, do_sample=False)[0].tolist() for prompt in prompts]


def test_rope_settings_of_earlier_versions(tmp_path):
    saved(transformers.AutoModelForCausalLM, "llama", {**SIZES, "rope_parameters": LLAMA3}, tmp_path)
    expected, config = st.models.load(tmp_path)([[1, 2, 3]]), json.loads((tmp_path / "config.json").read_text())
    rope = config.pop("rope_parameters")
    (tmp_path / "config.json").write_text(json.dumps({**config, "rope_theta": rope.pop("rope_theta"), "rope_scaling": rope}))
    assert st.equal(st.models.load(tmp_path)([[1, 2, 3]]), expected)
    (tmp_path / "config.json").write_text(json.dumps({**config, "rope_scaling": {"type": "yarn"}}))
    with pytest.raises(ValueError, match="rope_type is 'yarn'"):
        st.models.load(tmp_path)


def test_a_chat_template_renders_as_in_transformers(tmp_path):
    saved(transformers.AutoModelForCausalLM, "llama", SIZES, tmp_path)
    tokenizer = transformers.BertTokenizer({word: number for number, word in enumerate(WORDS)}, bos_token="[CLS]")
    tokenizer.chat_template = """{{ bos_token }}{% if tools is not none %}{{ tools | tojson }}{% endif %}
    {% for message in messages %}
      {% if message.role == "system" %}{% continue %}{% endif %}
      {%- generation %}{{ message.role }}: {{ message.content | trim }}{% endgeneration %}
    {% endfor %}
    {% if add_generation_prompt %}assistant:{% endif %}"""
    tokenizer.save_pretrained(tmp_path)
    messages, tools = [{"role": "system", "content": "x"}, {"role": "user", "content": " <b> é "}], [{"name": "<é>", "a": 1}]
    expected = tokenizer.apply_chat_template(messages, tools=tools, tokenize=False, add_generation_prompt=True)
    assert st.models.load(tmp_path).chat_prompt(messages, {"tools": tools}) == expected
