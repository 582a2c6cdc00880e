# SPDX-License-Identifier: AGPL-3.0-or-later
"""A folder written by sentence-transformers gives the embeddings of that library, or embed names the setting that it rejects.

The model is a tiny random BERT. Set ST_TEST_SENTENCE_MODEL to the name or folder of a real one to use that instead.
"""
import json
import os
import string

import numpy as np
import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
library = pytest.importorskip("sentence_transformers", minversion="6", reason="sentence-transformers is not installed")

import torch  # noqa: E402
import transformers  # noqa: E402
from sentence_transformers.sentence_transformer import modules  # noqa: E402

TEXTS = ["list open files", "", "  The Café in 東京 is OPEN [SEP] today ",
         "The kitten sleeps on a warm blanket by the stove. " * 24 + "Interest rates rose again in March. " * 50]
PROMPT = {"prompts": {"query": "Query: ", "document": "passage: "}, "default_prompt_name": "query"}
ALL_MODES = ("lasttoken", "max", "weightedmean", "cls", "mean_sqrt_len_tokens", "mean")


@pytest.fixture(scope="module")
def base(tmp_path_factory):
    if os.environ.get("ST_TEST_SENTENCE_MODEL"):
        return os.environ["ST_TEST_SENTENCE_MODEL"]
    folder = tmp_path_factory.mktemp("bert")
    characters = string.ascii_letters + ".:é東京"
    words = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", *characters, *(f"##{each}" for each in characters)]
    transformers.BertTokenizer({word: number for number, word in enumerate(words)}).save_pretrained(folder)
    torch.manual_seed(0)
    config = transformers.BertConfig(vocab_size=len(words), hidden_size=32, num_hidden_layers=2, num_attention_heads=2,
                                     intermediate_size=48, max_position_embeddings=96, initializer_range=0.2)
    transformers.BertModel(config).save_pretrained(folder)
    return str(folder)


def save(base, folder, transformer=None, pooling=None, steps=lambda width: [], edit=None, **options):
    """edit: file name -> a function of its content, for what older versions or people write."""
    encoder = modules.Transformer(base, **(transformer or {}))
    width = encoder.get_embedding_dimension()
    model = library.SentenceTransformer(modules=[encoder, modules.Pooling(width, **(pooling or {})), *steps(width)], device="cpu",
                                        **options)
    model.save(str(folder), create_model_card=False)
    for file, change in (edit or {}).items():
        (folder / file).write_text(json.dumps(change(json.loads((folder / file).read_text(encoding="utf-8")))))
    return folder


LEFT = {"direction": "Left", "max_length": 40, "strategy": "LongestFirst", "stride": 0}
FOLLOWED = {
    "defaults": {},
    "Normalize": {"steps": lambda width: [modules.Normalize()]},
    "token limit": {"transformer": {"max_seq_length": 24}},
    "old token limit": {"transformer": {"max_seq_length": 24}, "edit": {"sentence_bert_config.json": lambda _: {"max_seq_length": 50}}},
    "left truncation": {"transformer": {"max_seq_length": 24, "processor_kwargs": {"truncation_side": "left"}}},
    "left truncation in tokenizer.json": {"edit": {
        "tokenizer.json": lambda old: old | {"truncation": LEFT},
        "tokenizer_config.json": lambda old: {name: each for name, each in old.items() if name != "truncation_side"}}},
    "no markers": {"transformer": {"max_seq_length": 24}, "pooling": {"include_prompt": False}, **PROMPT, "edit": {
        "tokenizer.json": lambda old: old | {"post_processor": {"type": "Sequence", "processors": []}},
        "tokenizer_config.json": lambda old: old | {"tokenizer_class": "PreTrainedTokenizerFast"}}, "texts": TEXTS[::3]},
    "cased": {"transformer": {"processor_kwargs": {"do_lower_case": False}}},
    "old do_lower_case": {"transformer": {"processor_kwargs": {"do_lower_case": False}},
                          "edit": {"sentence_bert_config.json": lambda old: old | {"do_lower_case": True}}},
    "old do_lower_case, split tokens": {"transformer": {"processor_kwargs": {"do_lower_case": False, "split_special_tokens": True}},
                                        "edit": {"sentence_bert_config.json": lambda old: old | {"do_lower_case": True}}},
    "contradicted do_lower_case": {"transformer": {"do_lower_case": True, "processor_kwargs": {"do_lower_case": False}}},
    "split_special_tokens": {"transformer": {"processor_kwargs": {"split_special_tokens": True}}},
    "default prompt": PROMPT,
    "prompts without a default": {"prompts": PROMPT["prompts"]},
    "excluded prompt": {**PROMPT, "pooling": {"include_prompt": False}},
    "excluded prompt in every mode": {**PROMPT, "pooling": {"include_prompt": False, "pooling_mode": ALL_MODES}},
    "truncate_dim": {"truncate_dim": 12, "steps": lambda width: [modules.Normalize()]},
    "query_length": {"transformer": {"query_length": 8}},
    **{mode: {"pooling": {"pooling_mode": mode}} for mode in ALL_MODES},
    "concatenated modes": {"pooling": {"pooling_mode": ALL_MODES}},
    "old pooling flags": {"edit": {"1_Pooling/config.json": lambda old: {
        "word_embedding_dimension": old["embedding_dimension"], "pooling_mode_mean_tokens": True, "pooling_mode_cls_token": False,
        "pooling_mode_max_tokens": True}}},
}
REJECTED = {
    "Dense": {"steps": lambda width: [modules.Dense(width, 8)]},
    "LayerNorm": {"steps": lambda width: [modules.LayerNorm(width)]},
    "processing_kwargs": {"transformer": {"processing_kwargs": {"text": {"max_length": 8}}}},
    "padding_side": {"transformer": {"processor_kwargs": {"padding_side": "left"}}},
    "modality_config": {"transformer": {"modality_config": {"text": {"method": "forward", "method_output_name": "pooler_output"}},
                                        "module_output_name": "sentence_embedding"}},
}


@pytest.mark.parametrize("variant", FOLLOWED)
def test_a_setting_is_followed(variant, base, tmp_path, record_property):
    options = dict(FOLLOWED[variant])
    texts = options.pop("texts", TEXTS)
    folder = save(base, tmp_path, **options)
    expected = library.SentenceTransformer(str(folder), device="cpu").encode(texts, normalize_embeddings=True)
    actual = st.models.load(folder).embed(texts)
    cosine = (actual.astype("f8") * expected).sum(1).min()
    record_property("cosine", cosine)
    assert cosine >= 0.9999
    np.testing.assert_allclose(actual, expected, atol=1e-5)


@pytest.mark.parametrize("name", REJECTED)
def test_a_setting_is_rejected_by_name(name, base, tmp_path):
    model = st.models.load(save(base, tmp_path, **REJECTED[name]))
    with pytest.raises(ValueError, match=name):
        model.embed(TEXTS)
