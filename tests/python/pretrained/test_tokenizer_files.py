# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each setting of a tokenizer's files reaches embed, classify, rerank, generate and chat, as it does in transformers."""
import json
import pickle
import string

import numpy as np
import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
transformers = pytest.importorskip("transformers", reason="transformers is not installed")

import tokenizers  # noqa: E402
import torch  # noqa: E402

CHARACTERS = [*string.ascii_letters, *"é東京[]<>/1"]
PIECES = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", "[Q]", "<s>", "<pad>", "</s>", "<mask>", *CHARACTERS,
          *(f"##{character}" for character in CHARACTERS)]
MARKERS = ["<s>", "<pad>", "</s>", "<unk>", "<mask>", "<|endoftext|>", "[Q]"]
BYTES = [*MARKERS, *sorted(tokenizers.pre_tokenizers.ByteLevel.alphabet())]
UNIGRAMS = [*MARKERS, "▁", *CHARACTERS]
SIZES = {"vocab_size": len(BYTES) + 4, "hidden_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2, "intermediate_size": 16,
         "max_position_embeddings": 200, "initializer_range": 0.5}
QUERY, TEXTS = "[Q] Where is Café", ["in 東京 [SEP] or</s>not", " <new> and? more", "Long " * 30]
CONFIG, MAP, FILE = "tokenizer_config.json", "special_tokens_map.json", "tokenizer.json"
FLAGS = {"lstrip": False, "rstrip": False, "normalized": False, "single_word": False, "special": True}


def numbered(words):
    return {word: number for number, word in enumerate(words)}


def tokenizer_of(family):
    unigrams = [(word, -1.0) for word in UNIGRAMS]
    pieces, byte_level = numbered(PIECES), numbered(BYTES)
    name, vocabulary = {"bert": ("Bert", pieces), "distilbert": ("DistilBert", pieces), "mpnet": ("MPNet", pieces),
                        "roberta": ("Roberta", byte_level), "xlm-roberta": ("XLMRoberta", unigrams), "camembert": ("Camembert", unigrams),
                        "gpt2": ("GPT2", byte_level), "qwen2": ("Qwen2", byte_level), "llama": ("Llama", numbered(UNIGRAMS))}[family]
    return getattr(transformers, f"{name}Tokenizer")(vocab=vocabulary, model_max_length=64)


def write_model(folder, family, files, auto=transformers.AutoModelForSequenceClassification, tokenizer=None):
    """files: the entries to add to each file. A vocab.txt replaces tokenizer.json."""
    torch.manual_seed(0)
    options = {**SIZES, "num_labels": 1, "num_key_value_heads": 2, "bos_token_id": 0, "eos_token_id": None}
    model = auto.from_config(transformers.AutoConfig.for_model(family, **options)).eval()
    model.save_pretrained(folder)
    tokenizer_of(tokenizer or family).save_pretrained(folder)
    for name, entries in files.items():
        path = folder / name
        if name == "vocab.txt":
            path.write_text("\n".join(entries) + "\n", encoding="utf-8")
            (folder / FILE).unlink()
        else:
            path.write_text(json.dumps({**(json.loads(path.read_bytes()) if path.exists() else {}), **entries}))
    return model


def by_id(words):
    special = {str(number): {"content": word, **FLAGS} for number, word in enumerate(words[:5])}
    return {"added_tokens_decoder": {**special, str(len(words)): {"content": "<new>", **FLAGS}}}


VOCABULARY = {"vocab.txt": PIECES}
ANY_ENCODER = {"special tokens": {CONFIG: {"extra_special_tokens": ["[Q]", "<new>"]}},
               "special tokens in the map": {MAP: {"mask_token": "[Q]"}},
               "split_special_tokens": {CONFIG: {"split_special_tokens": True}},
               "another first marker": {CONFIG: {"cls_token": "[Q]", "bos_token": "[Q]"}},
               "no markers in tokenizer.json": {FILE: {"post_processor": None}},
               "left truncation": {CONFIG: {"truncation_side": "left"}}}
WORDPIECE = {"do_lower_case": {CONFIG: {"do_lower_case": False}},
             "strip_accents": {CONFIG: {"strip_accents": False}},
             "tokenize_chinese_chars": {CONFIG: {"tokenize_chinese_chars": False}},
             "unk_token": {CONFIG: {"unk_token": "[Q]"}},
             "tokens by id": {CONFIG: by_id(PIECES)},
             "added_tokens.json": {"added_tokens.json": {"<new>": len(PIECES)}}}
ENCODER_CASES = {
    **{f"{family}, {name}": (family, files) for name, files in ANY_ENCODER.items() for family in ("bert", "roberta", "xlm-roberta")},
    **{f"{family}, {name}": (family, files) for name, files in WORDPIECE.items() for family in ("bert", "mpnet")},
    **{f"vocab.txt, {name}": ("distilbert", {**files, **VOCABULARY}) for name, files in (WORDPIECE | ANY_ENCODER).items()
       if FILE not in files},
    **{f"{family}, add_prefix_space": (family, {CONFIG: {"add_prefix_space": family == "roberta"}})
       for family in ("roberta", "xlm-roberta", "camembert")},
    **{name: ("bert", {CONFIG: {"tokenizer_class": name}}) for name in ("PreTrainedTokenizerFast", "DistilBertTokenizer")},
    "a generic class ignores the settings": ("bert", {CONFIG: {"tokenizer_class": "TokenizersBackend", "do_lower_case": False}}),
    "no token types": ("bert", {CONFIG: {"model_input_names": ["input_ids", "attention_mask"]}}),
    "token types": ("bert", {CONFIG: {"tokenizer_class": "TokenizersBackend",
                                      "model_input_names": ["input_ids", "token_type_ids", "attention_mask"]}})}


@torch.no_grad()
def assert_same_results(folder, theirs):
    ours, tokenizer = st.models.load(folder), transformers.AutoTokenizer.from_pretrained(folder)

    def run(*texts):
        return theirs(**tokenizer(*([text] for text in texts), truncation=True, return_tensors="pt"), output_hidden_states=True)

    singles, scores = [run(text) for text in (QUERY, *TEXTS)], [run(QUERY, text).logits.sigmoid().item() for text in TEXTS]
    vectors = [single.hidden_states[-1][0].mean(0) for single in singles]
    np.testing.assert_allclose(ours.embed([QUERY, *TEXTS], normalize=False), vectors, atol=1e-4)
    np.testing.assert_allclose(ours.classify([QUERY, *TEXTS]), [single.logits[0].sigmoid() for single in singles], rtol=1e-3)
    np.testing.assert_allclose(ours.classify([(QUERY, text) for text in TEXTS])[:, 0], scores, rtol=1e-3)
    np.testing.assert_allclose(pickle.loads(pickle.dumps(ours)).rerank(QUERY, TEXTS), scores, rtol=1e-3)


@pytest.mark.parametrize("case", ENCODER_CASES)
def test_an_encoder_follows_a_setting(case, tmp_path):
    assert_same_results(tmp_path, write_model(tmp_path, *ENCODER_CASES[case]))


def test_roberta_gets_the_token_types_of_a_bert_tokenizer(tmp_path):
    assert_same_results(tmp_path, write_model(tmp_path, "roberta", {}, tokenizer="bert"))


OLD_LLAMA = {"pre_tokenizer": None, "normalizer": {"type": "Sequence", "normalizers": [
    {"type": "Prepend", "prepend": "▁"}, {"type": "Replace", "pattern": {"String": " "}, "content": "▁"}]}}
DECODER_CASES = {
    **{f"{family}, add_prefix_space": (family, {CONFIG: {"add_prefix_space": family != "llama"}}) for family in ("gpt2", "qwen2", "llama")},
    **{f"{family}, split_special_tokens": (family, {CONFIG: {"split_special_tokens": True, "pad_token": "</s>"}})
       for family in ("gpt2", "llama")},
    "legacy": ("llama", {CONFIG: {"legacy": True}}),
    "an old file": ("llama", {FILE: OLD_LLAMA}),
    "an old file, legacy": ("llama", {FILE: OLD_LLAMA, CONFIG: {"legacy": True}}),
    "add_bos_token does not count": ("llama", {CONFIG: {"add_bos_token": True}}),
    "a byte-level file": ("gpt2", {CONFIG: {"tokenizer_class": "LlamaTokenizerFast"}})}


@pytest.mark.parametrize("case", DECODER_CASES)
def test_a_decoder_follows_a_setting(case, tmp_path):
    write_model(tmp_path, *DECODER_CASES[case], transformers.AutoModelForCausalLM)
    ours, theirs, seen = st.models.load(tmp_path), transformers.AutoTokenizer.from_pretrained(tmp_path), []
    ours.chat_template = theirs.chat_template = "{{ messages[0].content }}"
    embeddings = next(module for module in ours.modules() if isinstance(module, st.nn.Embedding))
    embeddings.register_forward_pre_hook(lambda _, inputs: seen.append(inputs[0][0].tolist()))
    for text in (QUERY, "one</s>two", " a space"):
        messages = [{"role": "user", "content": text}]
        ours.generate(text, 1)
        ours.chat(messages, 1)
        assert seen[-2:] == [theirs.encode(text), theirs.apply_chat_template(messages)["input_ids"]]


def test_a_damaged_map_is_an_error_only_if_transformers_reads_it(tmp_path):
    theirs = write_model(tmp_path / "current", "bert", {CONFIG: by_id(PIECES)})
    write_model(tmp_path / "older", "bert", {})
    for folder in tmp_path.iterdir():
        (folder / MAP).write_text("")
    assert_same_results(tmp_path / "current", theirs)
    with pytest.raises(ValueError, match=f"{MAP} is not valid JSON"):
        st.models.load(tmp_path / "older")


def test_without_a_config_the_tokenizer_stays_as_it_is(tmp_path):
    write_model(tmp_path, "bert", {FILE: {"normalizer": None}})
    (tmp_path / CONFIG).unlink()
    assert st.models.load(tmp_path).tokenizer.encode("W").tokens == ["[CLS]", "W", "[SEP]"]


def test_a_class_for_another_vocabulary_changes_nothing(tmp_path):
    write_model(tmp_path, "bert", {CONFIG: {"tokenizer_class": "BertTokenizer"}}, tokenizer="xlm-roberta")
    assert st.models.load(tmp_path).tokenizer.encode("W").tokens == ["<s>", "▁", "W", "</s>"]


def text_methods(model):
    return {"embed": lambda: model.embed(TEXTS), "classify": lambda: model.classify(TEXTS), "rerank": lambda: model.rerank(QUERY, TEXTS)}


@pytest.mark.parametrize("file, entries, refusing", [
    (CONFIG, {"do_lower_case": "no"}, ["embed", "classify", "rerank"]),
    (CONFIG, {"truncation_side": "both"}, ["embed", "classify", "rerank"]),
    ("sentence_bert_config.json", {"processing_kwargs": {"text": {"max_length": 8}}}, ["embed", "rerank"]),
    ("sentence_bert_config.json", {"tokenizer_args": {"do_lower_case": False}}, ["embed", "rerank"]),
    ("sentence_bert_config.json", {"transformer_task": "sequence-classification"}, ["embed"]),
    ("config_sentence_transformers.json", {"model_type": "CrossEncoder"}, ["embed"]),
    (CONFIG, {"padding_side": "left"}, ["embed"])])
def test_a_setting_stops_only_the_methods_that_it_would_change(file, entries, refusing, tmp_path):
    write_model(tmp_path / "plain", "bert", {})
    write_model(tmp_path / "edited", "bert", {file: entries})
    plain, edited = (text_methods(st.models.load(tmp_path / name)) for name in ("plain", "edited"))
    for name, method in edited.items():
        if name in refusing:
            with pytest.raises(ValueError, match=next(iter(entries))):
                method()
        else:
            np.testing.assert_array_equal(method(), plain[name]())


class CompiledTokenizer:
    """The interface of tokenizers 1.0, which transformers cannot use yet: a pair is one argument, and has no sequence_ids."""

    def __init__(self, tokenizer):
        self.tokenizer = tokenizer

    def encode(self, texts, /):
        encoding = self.tokenizer.encode(*[texts] if isinstance(texts, str) else texts)
        return type("Encoding", (), {"ids": encoding.ids, "type_ids": encoding.type_ids})


@pytest.mark.parametrize("side", ["left", "right"])
@pytest.mark.parametrize("pair", ["[CLS] $A [SEP] $B:1 [SEP]:1", "[CLS] $A [SEP] [SEP] $B", "$B [SEP] $A:1 [SEP]"])
def test_pairs_are_truncated_alike_with_tokenizers_1(side, pair, tmp_path):
    write_model(tmp_path, "bert", {CONFIG: {"truncation_side": side}})
    model, queries = st.models.load(tmp_path), ("", QUERY, "[SEP] query " * 20)
    model.tokenizer.post_processor = tokenizers.processors.TemplateProcessing("[CLS] $A [SEP]", pair, [("[CLS]", 2), ("[SEP]", 3)])
    expected = [model.rerank(query, [*TEXTS, ""]) for query in queries]
    model.tokenizer = CompiledTokenizer(model.tokenizer)
    np.testing.assert_array_equal([model.rerank(query, [*TEXTS, ""]) for query in queries], expected)
