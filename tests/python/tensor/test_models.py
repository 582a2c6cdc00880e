# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.models with small models that are made here. tests/python/pretrained has real ones."""
import copy
import json
import re
import subprocess
import sys
import types

import numpy
import pytest

import spiraltorch as st
from spiraltorch.models import GPT2, Bert, ResNet
from spiraltorch.nn.parameter import unset_parameters

SMALL_GPT2 = {"model_type": "gpt2", "n_embd": 16, "n_head": 2, "n_layer": 2, "n_positions": 40, "vocab_size": 50, "bos_token_id": 0,
              "eos_token_id": 50}
SMALL_BERT = {"model_type": "bert", "hidden_size": 16, "num_attention_heads": 2, "num_hidden_layers": 2, "intermediate_size": 24,
              "max_position_embeddings": 12, "vocab_size": 50}


def waves(name, shape):
    """Weights that any library can make again."""
    return numpy.sin(numpy.arange(numpy.prod(shape)) ** 1.5 + sum(name.encode())).reshape(shape).astype("float32") * 0.7


def small(family, config):
    model = family(config).eval()
    model.load_state_dict({name: waves(name, each.shape) for name, each in model.state_dict().items()})
    return model


def folder_of(path, config, weights, file="model.safetensors"):
    (path / "config.json").write_text(json.dumps(config))
    st.save(weights, path / file, format="pt" if file.endswith(".bin") else None)
    return path


def test_the_numbers_of_transformers():
    """As GPT2LMHeadModel and BertModel of transformers 5.27 gave them for these weights."""
    logits = small(GPT2, SMALL_GPT2)([[3, 1, 4, 1, 5]]).numpy()
    numpy.testing.assert_allclose(logits[0, :, 7], [-0.628563, 0.119829, 0.154019, 0.200227, 0.080791], atol=2e-5)
    found = small(Bert, SMALL_BERT)([[3, 1, 4, 0], [1, 5, 9, 2]], [[1, 1, 1, 0], [1, 1, 1, 1]], [[0, 0, 1, 0], [0, 1, 1, 1]]).numpy()
    numpy.testing.assert_allclose(found[:, :3, 7], [[-0.351602, -0.351716, -0.351904], [-0.349184, -0.349346, -0.349067]], atol=2e-5)


@pytest.mark.parametrize("options", [{"temperature": 0}, {"seed": 1}, {"seed": 2, "top_p": 0.9, "repetition_penalty": 1.5}])
def test_kept_keys_and_values_give_the_same_tokens(options):
    model = small(GPT2, SMALL_GPT2)
    tokens = model.generate([3, 1, 4], 30, **options)
    assert tokens == model.generate([3, 1, 4], 30, use_cache=False, **options) and tokens[:3] == [3, 1, 4] and len(tokens) == 33
    assert "seed" not in options or len(set(tokens)) > 8


def test_a_token_goes_through_the_model_once():
    model, lengths = small(GPT2, SMALL_GPT2), []
    first = model.transformer.h[0].ln_1
    first.forward = lambda x, forward=first.forward: (lengths.append(x.shape[1]), forward(x))[1]
    model.generate([3, 1, 4], 5, seed=1)
    assert lengths == [3, 1, 1, 1, 1]
    cache = {}
    parts = [model(part, cache) for part in ([[3, 1]], [[4, 1, 5]])]
    numpy.testing.assert_allclose(st.cat(parts, 1).numpy(), model([[3, 1, 4, 1, 5]]).numpy(), atol=1e-5)


def test_where_a_text_ends():
    model = small(GPT2, SMALL_GPT2)
    tokens = model.generate([], 10, seed=1)
    assert len(tokens) == 10 and [0, *tokens] == model.generate([0], 10, seed=1)
    model.config["eos_token_id"] = tokens[4]
    assert model.generate([], 10, seed=1) == tokens[:tokens.index(tokens[4])]
    for arguments, error, words in [(([1], 40), ValueError, "context length is 40"), (([50], 1), ValueError, "the token 50"),
                                    (([1.5],), TypeError, "list of token ids"), (("a",), FileNotFoundError, "tokenizer.json")]:
        with pytest.raises(error, match=words):
            model.generate(*arguments)


def test_a_sentences_vector_is_the_mean_of_its_tokens():
    model, random = small(Bert, SMALL_BERT), numpy.random.default_rng(1)
    sentences = [random.integers(0, 50, random.integers(1, 16)).tolist() for _ in range(200)]  # in two batches
    vectors = model.embed(sentences)
    assert vectors.shape == (200, 16) and vectors.dtype == "float32" and model.embed([]).shape == (0, 16)
    for sentence, vector in list(zip(sentences, vectors, strict=True))[::7]:
        mean = model([sentence if len(sentence) <= 12 else sentence[:11] + sentence[-1:]]).numpy()[0].mean(0)
        numpy.testing.assert_allclose(vector, mean / numpy.linalg.norm(mean), atol=1e-6)
    with pytest.raises(TypeError, match="number 1 is nan"):
        model.embed([[1], float("nan")])


@pytest.mark.parametrize("family, config, x", [(GPT2, SMALL_GPT2, [[3, 1, 4]]), (Bert, SMALL_BERT, [[3, 1, 4]]),
                                               (ResNet, {"architecture": "resnet18", "num_classes": 3}, waves("x", (2, 3, 20, 24)))])
def test_a_folder_gives_a_model_that_learns(family, config, x, tmp_path):
    st.manual_seed(1)
    made = family(config).eval()
    model = st.models.load(folder_of(tmp_path, config, made.state_dict()))
    assert type(model) is family and not model.training and model(x).tolist() == made(x).tolist()
    model.train()(x).sin().sum().backward()
    assert all(each.grad is not None for each in model.parameters())


def test_weights_under_the_names_of_early_files(tmp_path):
    made = small(Bert, SMALL_BERT)
    weights = {"bert." + name.replace("Norm.weight", "Norm.gamma").replace("Norm.bias", "Norm.beta"): each
               for name, each in made.state_dict().items()}
    folder_of(tmp_path, SMALL_BERT, {**weights, "cls.bias": st.ones(1), "classifier.weight": st.ones(1)}, "pytorch_model.bin")
    (tmp_path / "1_Pooling").mkdir()
    (tmp_path / "1_Pooling/config.json").write_text('{"pooling_mode_cls_token": true, "pooling_mode_mean_tokens": false}')
    (tmp_path / "sentence_bert_config.json").write_text('{"max_seq_length": 3}')
    with pytest.warns(UserWarning, match="no parameter for classifier.weight, which"):
        model = copy.deepcopy(st.models.load(str(tmp_path)))
    first = made([[3, 1, 5]]).numpy()[0, 0]
    numpy.testing.assert_allclose(model.embed([[3, 1, 4, 1, 5]])[0], first / numpy.linalg.norm(first), atol=1e-6)
    (tmp_path / "modules.json").write_text('[{"type": "sentence_transformers.models.Pooling"}, {"type": "models.Dense"}]')
    with pytest.warns(UserWarning), pytest.raises(ValueError, match="'Dense' as a further step"):
        st.models.load(tmp_path).embed([[1]])


def bert_folder(path, files):
    for name, content in files.items():
        (path / name).parent.mkdir(exist_ok=True)
        (path / name).write_text(json.dumps(content))
    return folder_of(path, SMALL_BERT, small(Bert, SMALL_BERT).state_dict())


def pipeline(*modules):
    return {"modules.json": [{"type": name if "." in name else f"sentence_transformers.models.{name}", "path": path}
                             for name, path in modules]}


def test_the_settings_of_sentence_transformers(tmp_path):
    model = st.models.load(bert_folder(tmp_path, {
        **pipeline(("Transformer", ""), ("Pooling", "pool")), "pool/config.json": {"pooling_mode": "max", "include_prompt": False},
        "tokenizer_config.json": {"model_max_length": 6},
        "config_sentence_transformers.json": {"prompts": {"query": "7 8 "}, "default_prompt_name": "query", "truncate_dim": 5}}))
    model.tokenizer = types.SimpleNamespace(encode=lambda text: types.SimpleNamespace(ids=[1, *map(int, text.split()), 2]))
    pooled = model([[1, 7, 8, 3, 4, 2]]).numpy()[0, 3:, :5].max(0)
    numpy.testing.assert_allclose(model.embed("3 4 5 6"), pooled / numpy.linalg.norm(pooled), atol=1e-6)


@pytest.mark.parametrize("files, words", [
    ({"config_sentence_transformers.json": {"default_prompt_name": "query"}}, "default_prompt_name='query'"),
    ({"config_sentence_transformers.json": {"model_type": "CrossEncoder"}}, "model_type='CrossEncoder'"),
    ({"config_sentence_transformers.json": {"truncate_dim": 0}}, "truncate_dim=0"),
    ({"sentence_bert_config.json": {"max_seq_length": "8"}}, "max_seq_length='8' in sentence_bert_config.json"),
    ({"sentence_bert_config.json": {"tokenizer_args": {"model_max_length": 4}}}, "tokenizer_args"),
    ({"tokenizer_config.json": {"truncation_side": "both"}}, "truncation_side"),
    ({"1_Pooling/config.json": {"pooling_mode": ["cls", "median"]}}, "median"),
    ({"1_Pooling/config.json": {"pooling_mode_median_tokens": True}}, "pooling_mode_median_tokens"),
    (pipeline(("Transformer", ""), ("Pooling", "1_Pooling")), "1_Pooling/config.json is missing"),
    (pipeline(("Transformer", ""), ("Pooling", "../1_Pooling")), "path='../1_Pooling'"),
    (pipeline(("Transformer", ""), ("Normalize", ""), ("Pooling", "2_Pooling")), "order="),
    (pipeline(("custom.Transformer", "")), "custom.Transformer")])
def test_embed_names_a_setting_that_it_cannot_follow(files, words, tmp_path):
    model = st.models.load(bert_folder(tmp_path, files))
    assert model([[1, 2]]).shape == (1, 2, 16)
    with pytest.raises(ValueError, match=words):
        model.embed([[1, 2]])


def test_the_token_that_fills_texts_up_learns_nothing():
    model = small(Bert, SMALL_BERT)
    model([[3, 0]]).sin().sum().backward()
    assert [bool(row.any()) for row in model.embeddings.word_embeddings.weight.grad.numpy()[:4]] == [False, False, False, True]


def test_pictures_of_16_bits():
    image = pytest.importorskip("PIL.Image")
    with unset_parameters():
        model = ResNet({"architecture": "resnet18", "pretrained_cfg": {"input_size": [3, 8, 8]}})
    grey = numpy.arange(120, dtype="uint8").reshape(10, 12) * 2
    assert model.prepare(image.fromarray(grey.astype("uint16") * 257)).tolist() == model.prepare([grey]).tolist()
    with pytest.raises(ValueError, match=r"shape \(3, 10, 12\)"):
        model.prepare(numpy.stack([grey] * 3))


@pytest.mark.parametrize("change, words", [
    ({"model_type": "t5"}, r"family 't5'; there are bert, .*as_torch\(\) and use the transformers"),
    ({"model_type": None, "architecture": "vit_tiny"}, "'vit_tiny'"),
    ({"n_layer": 3}, r"h\.2\.ln_1\.weight: is missing"), ({"n_layer": 10**9}, "n_layer is 1000000000"),
    ({"n_head": 3}, "n_head is 3"), ({"vocab_size": 51}, r"wte.weight: has shape \(50, 16\)"),
    ({"activation_function": "swish"}, "'swish'"),
    ({"scale_attn_by_inverse_layer_idx": True}, "scale_attn_by_inverse_layer_idx is True")])
def test_what_does_not_fit_is_named(change, words, tmp_path):
    with pytest.raises(ValueError, match=f"{re.escape(str(tmp_path))}: .*{words}"):
        st.models.load(folder_of(tmp_path, SMALL_GPT2 | change, GPT2(SMALL_GPT2).state_dict()))


def test_what_is_missing_is_named(tmp_path):
    for name, words in [(tmp_path, "has no config.json"), (tmp_path / "nowhere", "is not a folder"), ("./nowhere", "is not a folder")]:
        with pytest.raises(FileNotFoundError, match=words):
            st.models.load(name)
    program = "import sys, spiraltorch; sys.modules['huggingface_hub'] = None; spiraltorch.models.load('distilbert/distilgpt2')"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900)
    assert "pip install huggingface_hub" in done.stderr
