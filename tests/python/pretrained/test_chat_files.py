# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each way to store chat templates and special tokens gives the prompt of transformers, and each end token ends a reply."""
import json
import string

import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
transformers = pytest.importorskip("transformers", reason="transformers is not installed")

import tokenizers  # noqa: E402

WORDS = ["<|endoftext|>", "<s>", "</s>", "<unk>", "<end>", "<image>", *string.ascii_lowercase, *"<>/|:,[]{}\"_Ġ"]
CONFIG = {"hidden_size": 8, "num_attention_heads": 2, "num_hidden_layers": 1, "intermediate_size": 8, "head_dim": 4, "n_embd": 8,
          "n_head": 2, "n_layer": 1, "num_key_value_heads": 2, "vocab_size": len(WORDS) + 8, "eos_token_id": 0, "bos_token_id": 0}
FAMILIES = ["gpt2", "llama", "mistral", "qwen2", "qwen3"]
HELLO, TOOLS = [{"role": "user", "content": "hi"}], [{"name": "clock"}]
TOKENS = ("{{ bos_token }},{{ eos_token }},{{ unk_token }},{{ pad_token }},{{ image_token }},{{ additional_special_tokens }}"
          "<end><new><newer>")
NAMED = [{"name": "default", "template": "listed"}, {"name": "tool_use", "template": "listed{{ tools | tojson }}"}]
FLAGS = {"lstrip": False, "rstrip": False, "normalized": False, "single_word": False}
DECODER = {"added_tokens_decoder": {"0": {"content": "<|endoftext|>", "special": True, **FLAGS}}}
TOOL_FILE, MAP = "additional_chat_templates/tool_use.jinja", "special_tokens_map.json"

# The entries of tokenizer_config.json, and other files.
LAYOUTS = {
    "nothing declared": ({}, {}),
    "named templates": ({"chat_template": NAMED}, {}),
    "a dict of templates": ({"chat_template": {"default": "a", "tool_use": "b", "rag": "c"}}, {}),
    "a file overrides the list": ({"chat_template": NAMED}, {"chat_template.jinja": "file"}),
    "template files": ({}, {"chat_template.jinja": "file", TOOL_FILE: "file{{ tools | tojson }}"}),
    "map of strings": ({}, {MAP: {"bos_token": "<s>", "eos_token": "<end>", "image_token": "<image>"}}),
    "map of objects": ({}, {MAP: {"bos_token": {"content": "<s>", **FLAGS}, "eos_token": {"content": "<end>", **FLAGS}}}),
    "the map overrides an old config": ({"eos_token": "</s>", "pad_token": "<unk>"}, {MAP: {"eos_token": "<end>"}}),
    "a current config overrides the map": ({**DECODER, "eos_token": "</s>", "bos_token": None},
                                           {MAP: {"eos_token": "<end>", "bos_token": "<s>"}}),
    "objects in the config": ({"eos_token": {"__type": "AddedToken", "content": "<end>", **FLAGS}, "add_bos_token": False}, {}),
    "additional tokens": ({"additional_special_tokens": ["<new>", "<end>", "<newer>"]}, {}),
    "additional tokens in the map": ({}, {MAP: {"additional_special_tokens": ["<newer>", "<end>"], "eos_token": "<new>"}}),
    "additional tokens in both": ({"additional_special_tokens": ["<new>"]}, {MAP: {"additional_special_tokens": ["<newer>"]}}),
    "extra tokens in both": ({"extra_special_tokens": ["<new>"]}, {MAP: {"extra_special_tokens": [{"content": "<newer>", **FLAGS}]}}),
    "another class": ({"tokenizer_class": "GPT2TokenizerFast", "pad_token": "<unk>"}, {}),
    "extra tokens": ({"extra_special_tokens": ["<end>", "<new>"]}, {}),
    "named extra tokens": ({"extra_special_tokens": {"image_token": "<image>"}}, {}),
    "named extra tokens in the map": ({}, {MAP: {"extra_special_tokens": {"image_token": "<new>"}}}),
    "added_tokens.json": ({"eos_token": "<new>"}, {"added_tokens.json": {"<new>": len(WORDS) + 1, "<newer>": len(WORDS)}}),
    "tokens by id": ({"added_tokens_decoder": {**DECODER["added_tokens_decoder"], str(len(WORDS)): {"content": "<new>", **FLAGS}}}, {})}


def write_model(folder, family, config, files):
    model_config = {**CONFIG, "model_type": family}
    st.manual_seed(0)
    st.save((st.models.GPT2 if family == "gpt2" else st.models.Llama)(model_config).state_dict(), folder / "model.safetensors")
    tokenizer = tokenizers.Tokenizer(tokenizers.models.BPE({word: number for number, word in enumerate(WORDS)}, []))
    tokenizer.pre_tokenizer, tokenizer.decoder = tokenizers.pre_tokenizers.ByteLevel(False), tokenizers.decoders.ByteLevel()
    tokenizer.add_special_tokens(WORDS[:1])
    tokenizer.save(str(folder / "tokenizer.json"))
    for name, content in {"config.json": model_config, "tokenizer_config.json": {"chat_template": TOKENS, **config}, **files}.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return st.models.load(folder)


@pytest.mark.parametrize("family", FAMILIES)
@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.filterwarnings("ignore:tools. the model.s chat template does not use them")
def test_prompts_are_those_of_transformers(layout, family, tmp_path):
    ours, theirs = write_model(tmp_path, family, *LAYOUTS[layout]), transformers.AutoTokenizer.from_pretrained(tmp_path)
    for tools in (None, [], TOOLS):
        prompt = ours.chat_prompt(HELLO, {"tools": tools})
        assert prompt == theirs.apply_chat_template(HELLO, tools=tools, tokenize=False, add_generation_prompt=True)
        assert ours.tokenizer.encode(prompt, add_special_tokens=False).ids == theirs.encode(prompt, add_special_tokens=False)
    assert ours.end_tokens == ([] if theirs.eos_token is None else [theirs.eos_token_id])


def test_the_map_fills_in_what_a_current_config_lacks(tmp_path):
    assert write_model(tmp_path, "llama", DECODER, {MAP: {"bos_token": "<s>"}}).chat_prompt(HELLO).startswith("<s>,")


def test_an_assigned_template_replaces_all_named_ones(tmp_path):
    model = write_model(tmp_path, "llama", {"chat_template": NAMED[1:]}, {})
    assert "clock" in model.chat_prompt(HELLO, {"tools": TOOLS})
    with pytest.raises(ValueError, match="no chat template for calls without tools"):
        model.chat_prompt(HELLO)
    model.chat_template = "own"
    with pytest.warns(UserWarning, match="template does not use them"):
        assert model.chat_prompt(HELLO, {"tools": TOOLS}) == "own"


def test_a_token_that_the_model_lacks_stays_text(tmp_path):
    model = write_model(tmp_path, "llama", {"additional_special_tokens": [f"<{letter}>" for letter in "abcdefghi"]}, {})
    assert [len(model.tokenizer.encode(text).ids) for text in ("<h>", "<i>")] == [1, 3]


@pytest.mark.parametrize("family", FAMILIES)
@pytest.mark.parametrize("config, files", [({"eos_token": "<end>"}, {}), ({}, {MAP: {"eos_token": {"content": "<end>"}}}),
                                           ({}, {"generation_config.json": {"eos_token_id": 4}}),
                                           ({}, {"generation_config.json": {"eos_token_id": [2, 4]}})],
                         ids=["config", "map", "generation", "generation list"])
def test_each_end_token_ends_generation(config, files, family, tmp_path):
    model, options = write_model(tmp_path, family, config, files), {"temperature": 0, "logit_bias": {WORDS.index("<end>"): 1000}}
    reply, stream, batch = model.chat(HELLO, 3, **options), model.stream("a", 3, **options), model.generate(["a", "bc"], 3, **options)
    assert (reply, list(stream), batch, model.generate([7], 3, **options)) == ("", [], ["a", "bc"], [7])
    assert {result.finish_reason for result in (reply, stream, *batch)} == {"stop"}
