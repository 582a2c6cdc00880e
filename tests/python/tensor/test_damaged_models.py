# SPDX-License-Identifier: AGPL-3.0-or-later
"""Randomly damaged checkpoints and model directories either load, or raise a documented error."""
import contextlib
import importlib.util
import io
import json

import pytest
from damage import damaged_bytes, damaged_json, generators

import spiraltorch as st

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning", "ignore::RuntimeWarning")
SIZES = {"hidden_size": 4, "num_attention_heads": 2, "num_hidden_layers": 1, "intermediate_size": 4, "vocab_size": 8,
         "max_position_embeddings": 12, "pad_token_id": 1, "eos_token_id": [2]}
ENCODER = {**SIZES, "hidden_act": "gelu", "layer_norm_eps": 1e-5, "architectures": ["Model"], "id2label": {"0": "no"}}
CONFIGS = {
    "Bert": {"model_type": "bert", **ENCODER, "type_vocab_size": 2, "tokenizer_class": "BertTokenizer"},
    "Roberta": {"model_type": "roberta", **ENCODER},
    "MPNet": {"model_type": "mpnet", **ENCODER, "relative_attention_num_buckets": 32},
    "DistilBert": {"model_type": "distilbert", "dim": 4, "n_heads": 2, "n_layers": 1, "hidden_dim": 4, "vocab_size": 8},
    "Llama": {"model_type": "qwen3", **SIZES, "bos_token_id": 1, "num_key_value_heads": 1, "head_dim": 2, "rms_norm_eps": 1e-6,
              "tie_word_embeddings": True, "use_sliding_window": True, "sliding_window": 10,
              "rope_scaling": {"rope_type": "llama3", "rope_theta": 100, "factor": 8, "low_freq_factor": 1, "high_freq_factor": 4}},
}
WORDS = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", "a", "b"]
TOKENIZER = {"version": "1.0", "truncation": None, "padding": None, "added_tokens": [], "pre_tokenizer": {"type": "BertPreTokenizer"},
             "normalizer": {"type": "Sequence", "normalizers": [{"type": "BertNormalizer", "clean_text": True, "lowercase": True,
                                                                 "handle_chinese_chars": True, "strip_accents": None}]},
             "model": {"type": "WordPiece", "vocab": {word: number for number, word in enumerate(WORDS)}, "unk_token": "[UNK]",
                       "continuing_subword_prefix": "##", "max_input_chars_per_word": 100}}
COMPANIONS = {
    "tokenizer.json": TOKENIZER,
    "added_tokens.json": {"c": 7},
    "tokenizer_config.json": {"model_max_length": 10, "do_lower_case": True, "truncation_side": "right", "padding_side": "right",
                              "tokenizer_class": "BertTokenizer", "cls_token": {"content": "[CLS]"}, "eos_token": "[SEP]",
                              "chat_template": [{"name": "default", "template": "{{ messages[0].content + eos_token }}"}]},
    "generation_config.json": {"eos_token_id": [2, 3]},
    "modules.json": [{"path": "", "type": "sentence_transformers.models.Transformer"},
                     {"path": "1_Pooling", "type": "sentence_transformers.models.Pooling"}],
    "1_Pooling/config.json": {"pooling_mode": "mean", "pooling_mode_cls_token": False, "include_prompt": False},
    "sentence_bert_config.json": {"max_seq_length": 8, "do_lower_case": False, "backend": "torch"},
    "config_sentence_transformers.json": {"prompts": {"query": "b "}, "default_prompt_name": "query", "truncate_dim": 2},
}
HAS_TEXT_PACKAGES = all(map(importlib.util.find_spec, ("tokenizers", "jinja2")))


def rejections(count, attempt, errors):
    """Return the fraction of cases in which attempt(generator) raises one of the errors."""
    results = []
    for generator in generators(count):
        results.append(True)
        with contextlib.suppress(*errors):
            attempt(generator)
            results[-1] = False
    return sum(results) / len(results)


def test_index_of_shards(tmp_path):
    index = {"metadata": {"total_size": 12}, "weight_map": {"a": "1.safetensors", "b": "2.pt", "c": "2.pt"}}
    st.save({"a": st.ones(1)}, tmp_path / "1.safetensors")
    st.save({"b": st.ones(1), "c": st.ones(1)}, tmp_path / "2.pt", format="pt")

    def attempt(generator):
        text = json.dumps(damaged_json(index, generator)).encode()
        (tmp_path / "index.json").write_bytes(damaged_bytes(text, generator) if generator.random() < 0.3 else text)
        assert all(tensor.tolist() == [1] for tensor in st.load(tmp_path / "index.json").values())

    assert 0.5 < rejections(100, attempt, [ValueError, OSError]) < 1


def test_safetensors_header():
    header = {"__metadata__": {"format": "pt"}, "a": {"dtype": "F8_E4M3", "shape": [2, 2], "data_offsets": [0, 4]},
              "b": {"dtype": "C64", "shape": [1], "data_offsets": [4, 12]},
              "c": {"dtype": "BF16", "shape": [0, 3], "data_offsets": [12, 12]}}

    def attempt(generator):
        text = json.dumps(damaged_json(header, generator)).encode()
        tensors, metadata = st.load(io.BytesIO(len(text).to_bytes(8, "little") + text + generator.randbytes(12)), return_metadata=True)
        assert tensors["a"].numel() == 4 and isinstance(metadata, dict)

    assert 0.5 < rejections(200, attempt, [ValueError]) < 1


def test_appended_checkpoints():
    file = io.BytesIO()
    for step in range(3):
        st.save({"step": step, "bytes": bytearray(b"x"), "w": st.full((2,), step, dtype=st.complex64)}, file)

    def attempt(generator):
        damaged = io.BytesIO(damaged_bytes(file.getvalue(), generator, [b"PK\5\6", b"PK\1\2", b"\xff" * 4, bytes(4)]))
        for _ in range(3):
            loaded = st.load(damaged)
            assert not loaded or loaded["w"].tolist() == [loaded["step"]] * 2

    assert 0.3 < rejections(100, attempt, [ValueError]) < 1


@pytest.mark.parametrize(("family", "has_wordpieces"), [*((name, False) for name in CONFIGS), ("Bert", True)])
def test_model_directories(family, has_wordpieces, tmp_path):
    files = {"config.json": CONFIGS[family], **COMPANIONS}
    if has_wordpieces:
        del files["tokenizer.json"]
        (tmp_path / "vocab.txt").write_text("\n".join(WORDS))
    (tmp_path / "1_Pooling").mkdir()
    for name, document in files.items():
        (tmp_path / name).write_text(json.dumps(document))
    st.save(getattr(st.models, family)(CONFIGS[family]).state_dict(), tmp_path / "model.safetensors")

    def use():
        model = st.models.load(tmp_path)
        if family != "Llama":
            assert model.embed(["a b c"] if HAS_TEXT_PACKAGES else [[2, 5, 3]]).shape[0] == 1
        elif HAS_TEXT_PACKAGES:
            assert isinstance(model.chat([{"role": "user", "content": "a"}], 1, temperature=0), str)
        else:
            assert model.generate([5], 1, temperature=0)[0] == 5

    def attempt(generator):
        name = generator.choice([*files, *["config.json"] * 4, "tokenizer_config.json"])
        document = damaged_json(files[name], generator)
        if name == "config.json" and isinstance(document, dict):  # a missing size would build a model of gigabytes
            document = {**files[name], **{key: value for key, value in document.items() if value is not None}}
        (tmp_path / name).write_text(json.dumps(document))
        try:
            use()
        finally:
            (tmp_path / name).write_text(json.dumps(files[name]))

    use()
    assert 0 < rejections(25, attempt, [ValueError, OSError]) < 1


@pytest.mark.skipif(not HAS_TEXT_PACKAGES, reason="tokenizers or jinja2 is not installed")
@pytest.mark.parametrize("change", [{"normalizer": {"normalizers": 0.5}}, {"normalizer": {"normalizers": [None, {"type": []}]}},
                                    {"model": {**TOKENIZER["model"], "vocab": {"a": 0}}}])
def test_a_damaged_tokenizer_is_reported_on_first_use(change, tmp_path):
    files = {"config.json": CONFIGS["Bert"], "tokenizer_config.json": {"do_lower_case": True}, "tokenizer.json": TOKENIZER | change}
    for name, document in files.items():
        (tmp_path / name).write_text(json.dumps(document))
    st.save(st.models.Bert(CONFIGS["Bert"]).state_dict(), tmp_path / "model.safetensors")
    model = st.models.load(tmp_path)
    with pytest.raises(ValueError, match="tokenizer"):
        model.embed("unknown")
