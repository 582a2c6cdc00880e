# SPDX-License-Identifier: AGPL-3.0-or-later
"""Batches, streams, chat, narrow weights and odd input, with small models that are made here."""
import concurrent.futures
import copy
import inspect
import json
import pickle
import threading
import types

import numpy
import pytest

import spiraltorch as st
from spiraltorch.models import GPT2, Bert, Llama, MPNet
from spiraltorch.models._tokenization import Detokenizer
from spiraltorch.models.encoder import _Input

SIZES = {"hidden_size": 32, "num_attention_heads": 4, "num_hidden_layers": 2, "intermediate_size": 48, "vocab_size": 256}
CONFIGS = {GPT2: {"model_type": "gpt2", "n_embd": 32, "n_head": 2, "n_layer": 2, "n_positions": 600, "vocab_size": 256},
           Llama: {"model_type": "llama", **SIZES, "num_key_value_heads": 2, "max_position_embeddings": 600},
           Bert: {"model_type": "bert", **SIZES, "max_position_embeddings": 20},
           MPNet: {"model_type": "mpnet", **SIZES, "max_position_embeddings": 20}}
DECODERS = pytest.mark.parametrize("family", [GPT2, Llama])
HELLO = [{"role": "user", "content": "Hello"}]


class Bytes:
    """A tokenizer whose tokens are the bytes of UTF-8. Like a real one, it rejects lone surrogates."""

    def __init__(self):
        self.characters = 0

    def encode(self, text, add_special_tokens=True):
        self.characters += len(text)
        return types.SimpleNamespace(ids=list(text.encode()))

    def decode(self, tokens, skip_special_tokens):
        return bytes(tokens).decode(errors="replace")


def small(family):
    st.manual_seed(3)
    model = family(CONFIGS[family]).eval()
    model.tokenizer = Bytes()
    return model


def count_passes(model):
    """Return a list that receives the number of tokens of each forward pass."""
    passes, table = [], model.transformer.wte if isinstance(model, GPT2) else model.model["embed_tokens"]
    table.register_forward_hook(lambda module, inputs, output: passes.append(inputs[0].numel()))
    return passes


@DECODERS
def test_a_batch_gives_each_prompt_its_own_continuation(family):
    model, prompts, seeds = small(family), [[5], [1, 2, 3, 4], [9, 8]], [4, 5, 6]
    options = {"temperature": 20, "repetition_penalty": 1.3}
    model.config["eos_token_id"] = [model.generate(prompts[1], 12, seed=[5], **options)[7]]
    alone = [model.generate(prompt, 12, seed=[seed], **options) for prompt, seed in zip(prompts, seeds, strict=True)]
    passes = count_passes(model)
    assert model.generate(prompts, 12, seed=seeds, **options) == alone and list(map(len, alone)) == [13, 7, 14]
    assert passes == [1, 4, 2] + [3] * 3 + [2] * 8
    assert model.generate(prompts, 12, seed=seeds, use_cache=False, **options) == alone


@DECODERS
def test_a_long_prompt_is_read_in_chunks(family):
    model, prompt = small(family), numpy.random.default_rng(0).integers(0, 256, 530).tolist()
    expected = int(model([prompt])[0, -1].argmax())
    passes = count_passes(model)
    assert model.generate(prompt, 1, temperature=0)[-1] == expected and passes == [512, 18]


@DECODERS
def test_a_stream_is_the_generated_text_and_stops_with_its_caller(family):
    model, options = small(family), {"seed": 1, "temperature": 20}
    pieces = list(model.stream("é", 60, **options))
    assert all(pieces) and "é" + "".join(pieces) == model.generate("é", 60, **options)
    assert "".join(pieces) == bytes(model.generate(list("é".encode()), 60, **options)[2:]).decode(errors="replace")
    passes = count_passes(model)
    stream = model.stream("a", 500, temperature=0, logit_bias={ord("x"): 1000})
    assert passes == [] and [next(stream), next(stream)] == ["x", "x"] and st.is_grad_enabled()
    stream.close()
    assert passes == [1, 1]


def test_stop_strings_end_each_text():
    model, options = small(Llama), {"seed": [1, 2], "temperature": 20, "logit_bias": {ord(letter): 1000 for letter in "abc"}}
    texts = model.generate(["ab", "c"], 40, **options)
    assert model.generate(["ab", "c"], 40, stop="ab", **options) == ["ab" + texts[0][2:].split("ab")[0], "c" + texts[1][1:].split("ab")[0]]


def test_pieces_have_complete_characters_and_no_part_of_a_stop_string():
    random = numpy.random.default_rng(2)
    for _ in range(300):
        text, *stops = ("".join(random.choice(list("aé東🙂"), size)) for size in (12, 2, 3))
        decoder, pieces = Detokenizer(Bytes(), list("🙂".encode()), stops), []
        for byte in text.encode():
            pieces.append("" if decoder.is_stopped else decoder.add(byte))
        matches = sorted((text.find(stop) + len(stop), text.find(stop)) for stop in stops if stop in text)
        assert "".join(pieces) + decoder.finish() == (text[:matches[0][1]] if matches else text)


@pytest.mark.parametrize("arguments, options, error, words", [
    ((None,), {}, TypeError, "text: is None"), ((["a", "b"],), {}, TypeError, "one prompt"),
    ((HELLO,), {}, TypeError, "use chat"), (("",), {}, ValueError, "no bos_token_id"), (("a", 2.0), {}, TypeError, "tokens: is 2.0"),
    (("a" * 10**6,), {}, ValueError, "has at least"), (([256],), {}, ValueError, "the token 256"),
    (("a",), {"stop": ""}, TypeError, "stop: is ''"), (("a",), {"top_q": 1}, TypeError, "top_q"),
    (("a",), {"max_tokens": 1}, TypeError, "use tokens="), (("a",), {"enable_thinking": False}, TypeError, "variables="),
    (("a", -1), {}, ValueError, "at least 0")])
def test_a_stream_rejects_arguments_before_its_first_piece(arguments, options, error, words):
    with pytest.raises(error, match=words):
        small(Llama).stream(*arguments, **options)


def test_chat():
    pytest.importorskip("jinja2")
    model, options = small(Llama), {"seed": 1, "temperature": 20}
    with pytest.raises(ValueError, match="no chat template"):
        model.chat(HELLO)
    model.chat_template = "{% for m in messages %}{{ m.role }}: {{ m.content }}{% endfor %}{{ suffix }}"
    reply = model.chat(HELLO, 9, variables={"suffix": "!"}, **options)
    assert "user: Hello!" + reply == model.generate("user: Hello!", 9, **options)
    assert "".join(model.chat(HELLO, 9, stream=True, variables={"suffix": "!"}, **options)) == reply
    for messages, words in [("Hello", "nonempty list"), ([{"content": "a"}], "number 0"), ([{"role": "user", "content": model}], "JSON")]:
        with pytest.raises(TypeError, match=words):
            model.chat(messages)


@DECODERS
def test_finish_reasons(family):
    model, options = small(family), {"temperature": 0, "logit_bias": {ord("x"): 1000}}
    for tokens, stop, text, reason in [(0, None, "", "length"), (3, None, "xxx", "length"), (3, "xxx", "", "stop"),
                                       (2, "xxx", "xx", "length")]:
        reply, stream = model.generate("a", tokens, stop=stop, **options), model.stream("a", tokens, stop=stop, **options)
        assert (reply, reply.finish_reason, stream.finish_reason) == ("a" + text, reason, None)
        assert ("".join(stream), list(stream), stream.finish_reason) == (text, [], reason)
    assert model.generate("a", 1, stop="\ufffd", temperature=0, logit_bias={0xE6: 1000}).finish_reason == "stop"
    options = {"seed": [1, 2], "temperature": 20, "logit_bias": {ord(letter): 1000 for letter in "abcdefgh"}}
    first, second = (text[1:] for text in model.generate(["a", "b"], 4, **options))
    model.end_tokens = [ord(next(letter for letter in second if letter not in first))]
    assert [text.finish_reason for text in model.generate(["a", "b"], 4, **options)] == ["length", "stop"]
    stream = model.stream("a", 9, temperature=0, logit_bias={ord("x"): 1000})
    next(stream)
    stream.close()
    assert list(stream) == [] and stream.finish_reason is None


def test_a_stream_is_a_generator():
    stream = small(Llama).stream("a", 9, temperature=0, logit_bias={ord("x"): 1000})
    assert inspect.isgenerator(stream) and isinstance(stream, st.models.ReplyStream)
    assert (inspect.getgeneratorstate(stream), stream.send(None), next(stream)) == (inspect.GEN_CREATED, "x", "x")
    with pytest.raises(KeyError):
        stream.throw(KeyError())
    assert inspect.getgeneratorstate(stream) == inspect.GEN_CLOSED and list(stream) == []


def test_a_reply_is_a_string():
    pytest.importorskip("jinja2")
    model = small(Llama)
    model.chat_template = "{{ messages[0].content }}"
    reply = model.chat(HELLO, 2, temperature=0, logit_bias={ord("x"): 1000})
    assert isinstance(reply, str) and json.dumps(reply) == '"xx"' and repr(reply) == "'xx'" and {"xx": 1}[reply] == 1
    for same in (copy.copy(reply), copy.deepcopy(reply), *(pickle.loads(pickle.dumps(reply, protocol)) for protocol in range(6))):
        assert (same, same.finish_reason) == ("xx", "length")
    assert model.chat_prompt([{"role": "assistant", "content": reply}]) == "xx"


@pytest.mark.parametrize("template, words", [("{{ messages.__class__.__mro__ }}", "unsafe"), ("{{ messages.append(1) }}", "unsafe"),
                                             ("{{ raise_exception('roles must alternate') }}", "must alternate"), ("{% if", "failed")])
def test_a_template_runs_in_the_sandbox(template, words):
    pytest.importorskip("jinja2")
    model = small(Llama)
    model.chat_template = template
    with pytest.raises(ValueError, match=words):
        model.chat(HELLO)


@pytest.mark.parametrize("family", CONFIGS)
@pytest.mark.parametrize("dtype, file", [(st.bfloat16, "model.safetensors"), (st.float16, "pytorch_model.bin")], ids=str)
def test_narrow_matrices_compute_in_float32(family, dtype, file, tmp_path):
    made = small(family)
    (tmp_path / "config.json").write_text(json.dumps(CONFIGS[family]))
    st.save(made.state_dict(), tmp_path / file, format="pt" if file.endswith(".bin") else None)
    model = pickle.loads(pickle.dumps(st.models.load(tmp_path, dtype=dtype)))
    assert all(weight.dtype is (dtype if weight.ndim == 2 else st.float32) for weight in model.parameters())
    made.load_state_dict({name: weight.float() for name, weight in model.state_dict().items()})
    with st.no_grad():
        result = model([[3, 2, 4]])
    assert result.dtype is st.float32
    numpy.testing.assert_allclose(result.numpy(), made([[3, 2, 4]]).numpy(), atol=2e-5, rtol=1e-5)
    with pytest.raises(ValueError, match="dtype: is .*int8"):
        st.models.load(tmp_path, dtype=st.int8)


def test_options_of_embed(capsys):
    model = small(Bert)
    raw = model.embed(["cat", "a dog"], normalize=False, prompt="q: ", progress=True)
    numpy.testing.assert_allclose(raw / numpy.linalg.norm(raw, axis=1, keepdims=True), model.embed(["q: cat", "q: a dog"]), atol=1e-6)
    assert abs(numpy.linalg.norm(raw[0]) - 1) > 0.1 and capsys.readouterr().err.endswith("] 2/2\n")
    with pytest.raises(ValueError, match="no classification head"):
        model.rerank("cat", ["dog"])


def test_odd_texts():
    model = small(Bert)
    numpy.testing.assert_array_equal(model.embed(["cut \ud83d", "\ud83d\ude42"]), model.embed(["cut \ufffd", "🙂"]))
    numpy.testing.assert_array_equal(model.embed("ab " * 10**6), model.embed("ab " * 10))
    assert model.tokenizer.characters < 2000


def test_threads_share_a_model():
    encoder, decoder, texts = small(Bert), small(Llama), [f"text number {i}" * (i % 3 + 1) for i in range(8)]

    def work(text):
        return encoder.embed(text).tolist(), decoder.generate(text, 5, seed=1, temperature=20)

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(work, texts)) == list(map(work, texts))


def test_an_embedding_has_the_same_bits_in_any_batch():
    st.manual_seed(3)
    model = Bert({**CONFIGS[Bert], "hidden_size": 64, "intermediate_size": 96}).eval()
    sentences = [list(range(1, length + 1)) for length in (1, 1, 2, 3, 4, 5, 17, 19)]
    together = model.embed(sentences)
    numpy.testing.assert_array_equal([model.embed([sentence])[0] for sentence in sentences], together)
    numpy.testing.assert_array_equal(model.embed(sentences[:3]), together[:3])


RERANKER = {**CONFIGS[Bert], "architectures": ["BertForSequenceClassification"]}


@pytest.fixture(name="reranker")
def load_reranker(tmp_path):
    head = {"pooler.dense.weight": st.randn(32, 32), "pooler.dense.bias": st.randn(32), "classifier.weight": st.randn(1, 32),
            "classifier.bias": st.randn(1)}
    (tmp_path / "config.json").write_text(json.dumps(RERANKER))
    st.save({**small(Bert).state_dict(), **head}, tmp_path / "model.safetensors")
    return st.models.load(tmp_path)


@pytest.mark.parametrize("wrap", [lambda model: model, lambda model: st.nn.Sequential(model, st.nn.Linear(32, 2))], ids=["alone", "nested"])
def test_a_checkpoint_without_the_head_resumes(reranker, wrap):
    """Earlier releases loaded a classifier without its head, so their checkpoints lack it."""
    def step(model, optimizer):
        optimizer.zero_grad()
        model([[3, 2, 4]])[..., 0].sum().backward()
        optimizer.step()

    old, new, head = wrap(Bert(RERANKER).eval()), wrap(reranker), reranker.classifier.weight.tolist()
    optimizers = [st.optim.Adam(model.parameters()) for model in (old, new)]
    step(old, optimizers[0])
    assert new.load_state_dict(old.state_dict()) == ([], [])
    optimizers[1].load_state_dict(optimizers[0].state_dict())
    for model, optimizer in zip((old, new), optimizers, strict=True):
        step(model, optimizer)
    assert all(new.state_dict()[name].tolist() == weight.tolist() for name, weight in old.state_dict().items())
    assert reranker.classifier.weight.tolist() == head


def test_a_part_of_a_head_is_an_error_and_changes_nothing(reranker):
    state, before = {name: weight * 2 for name, weight in reranker.state_dict().items()}, reranker.classify([[3, 2]])
    del state["pooler.dense.weight"], state["pooler.dense.bias"]
    headless = Bert(RERANKER)
    for model in (reranker, headless):
        with pytest.raises(ValueError, match="pooler.dense.weight: is not in the state"):
            model.load_state_dict(state)
    assert reranker.classify([[3, 2]]) == before and not headless.labels and not hasattr(headless, "pooler")


def test_a_model_from_a_config_gets_the_head_of_a_state(reranker):
    model = Bert(reranker.config).eval()
    model.load_state_dict(reranker.state_dict())
    assert model.classify([[3, 2]]) == reranker.classify([[3, 2]])


def test_containers_whose_items_are_not_the_texts(reranker):
    class Table(list):
        columns = ["text"]

    for call, words in [(lambda: reranker.embed(Table(["text"])), "sentences: is a table"),
                        (lambda: reranker.rerank("cat", {"id": "text"}), "documents: is a dict"),
                        (lambda: small(Llama).generate(Table(["text"])), "expected a string"),
                        (lambda: small(Llama).generate(b"text"), "expected a string")]:
        with pytest.raises(TypeError, match=words):
            call()


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("trained", ["", "embeddings", "encoder"])
@pytest.mark.parametrize(("method", "arguments"), [("embed", ["cat"]), ("classify", ["cat"]), ("rerank", ["cat", ["dog"]])])
def test_texts_are_encoded_in_eval_mode(reranker, method, arguments, trained):
    reranker._st_pair = lambda first, second: _Input(numpy.array(list((first + second).encode())))
    reranker.tokenizer = Bytes()
    expected = getattr(reranker, method)(*arguments)
    reranker.get_submodule(trained).train()
    modes = [module.training for module in reranker.modules()]
    numpy.testing.assert_array_equal(getattr(reranker, method)(*arguments), expected)
    assert [module.training for module in reranker.modules()] == modes


def test_the_mode_is_restored_after_an_error():
    model = small(Bert).train()
    with pytest.raises(ValueError, match="sentences"):
        model.embed([[1, 1000]])
    assert all(module.training for module in model.modules())


def test_the_call_that_ends_last_restores_the_mode():
    model = small(Bert)
    expected, second_has_begun, first_has_ended, later = model.embed("cat"), threading.Event(), threading.Event(), []

    def overlap(module, arguments):
        if threading.current_thread() is threading.main_thread():
            later.append(pool.submit(model.embed, "cat"))
            second_has_begun.wait(60)
        else:
            second_has_begun.set()
            first_has_ended.wait(60)

    model.train().embeddings.word_embeddings.register_forward_pre_hook(overlap)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        model.embed("cat")
        first_has_ended.set()
    numpy.testing.assert_array_equal(later[0].result(), expected)
    assert all(module.training for module in model.modules())
