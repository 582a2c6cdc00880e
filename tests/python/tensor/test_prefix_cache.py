# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reuse of the KV cache of a known prefix: when it happens, and that it never outlives a change of the model."""
import concurrent.futures
import copy
import functools
import gc
import json
import pickle
import types
import weakref

import numpy
import pytest

import spiraltorch as st
from spiraltorch.models import GPT2, Llama, decoder
from spiraltorch.models._generation import Generation

CONFIGS = {GPT2: {"model_type": "gpt2", "n_embd": 32, "n_head": 2, "n_layer": 2, "n_positions": 200, "vocab_size": 256},
           Llama: {"model_type": "llama", "hidden_size": 32, "num_attention_heads": 4, "num_key_value_heads": 2, "num_hidden_layers": 2,
                   "intermediate_size": 48, "vocab_size": 256, "max_position_embeddings": 200}}
TOKEN_BYTES = 2 * 2 * 16 * 4  # of the Llama: layers, keys and values, features, float32
PROMPT = list(range(40))


def small(family=Llama):
    st.manual_seed(3)
    model = family(CONFIGS[family]).eval()
    model.tokenizer = types.SimpleNamespace(decode=lambda tokens, skip_special_tokens: "x" * len(tokens))
    return model


@pytest.fixture(name="run")
def fixture_run(monkeypatch):
    """A function that continues a prompt, and returns the number of its tokens that were computed, its logits and the result."""
    counts, logits, inputs, sample = [], [], Generation._inputs, decoder.sample
    monkeypatch.setattr(Generation, "_inputs", lambda self, caches, new: (counts.append(len(new[0])), inputs(self, caches, new))[1])
    monkeypatch.setattr(decoder, "sample", lambda rows, **options: (logits.append(rows.copy()), sample(rows, **options))[1])

    def run(model, prompt, tokens=1, **options):
        counts.clear()
        result = model.generate(prompt, tokens, seed=1, **options)
        return counts[0], logits[-tokens], result

    return run


@pytest.mark.parametrize("family", CONFIGS)
def test_a_turn_costs_its_new_tokens_and_gives_the_same_text(family, run):
    model, text = small(family), PROMPT
    for turn, new in enumerate([40, 6, 6]):  # the last generated token has not been through the model
        count, logits, result = run(model, text, 10)
        _, expected_logits, expected = run(model, text, 10, use_cache=False)
        assert (count, result) == (new, expected)
        numpy.testing.assert_allclose(logits, expected_logits, atol=2e-5)
        text = result + [turn] * 5
    for prompt, new in [(PROMPT, 1), (PROMPT[:30] + [7, 7], 2), (PROMPT[:15] + [7, 7], 17), ([7] + PROMPT, 41), (text, 6)]:
        count, _, result = run(model, prompt, 5)
        assert (count, result) == (new, model.generate(prompt, 5, seed=1, use_cache=False))
    prompts = [PROMPT, text, [3], PROMPT[:20] + [9] * 4]
    assert model.generate(prompts, 5, seed=1) == model.generate(prompts, 5, seed=1, use_cache=False)


def values(model):
    return model.model["layers"][0].self_attn.v_proj


def optimize(kind, model):
    optimizer = kind(model.parameters(), lr=0.1)
    model([PROMPT]).square().mean().backward()
    optimizer.step()


def replace_data_twice(model):
    """The second tensor can get the address of the original."""
    for factor in (2, 3):
        values(model).weight.data = values(model).weight.data * factor


def swap_rows_in_numpy(model):
    array = values(model).weight.data.numpy()
    array[[0, 1]] = array[[1, 0]]


def scale_first_norm(model, **attributes):
    for name, value in attributes.items():
        setattr(model.model["layers"][0].input_layernorm, name, value)


CHANGES = {
    "in place": st.no_grad()(lambda model: values(model).weight.mul_(2)),
    "an element": st.no_grad()(lambda model: values(model).weight.__setitem__((0, 0), 5.0)),
    "through data": lambda model: values(model).weight.data.mul_(2),
    "a row of data": lambda model: values(model).weight.data.__setitem__(1, 1.0),
    "data": replace_data_twice,
    "init": lambda model: st.nn.init.normal_(values(model).weight),
    "numpy": swap_rows_in_numpy,
    **{kind: functools.partial(optimize, getattr(st.optim, kind)) for kind in ("SGD", "AdamW", "RMSprop")},
    "state": lambda model: model.load_state_dict({name: 2 * each for name, each in model.state_dict().items()}),
    "assigned state": lambda model: model.load_state_dict({name: 2 * each for name, each in model.state_dict().items()}, assign=True),
    "dtype": lambda model: model.to(st.float16),
    "dtype and back": lambda model: model.to(st.bfloat16).to(st.float32),
    "parameter": lambda model: setattr(values(model), "bias", st.nn.Parameter(st.ones(16))),
    "module": lambda model: setattr(model.model["layers"][0].self_attn, "v_proj", st.nn.Linear(32, 16).eval()),
    "fewer layers": lambda model: model.model["layers"].pop(0),
    "setting": functools.partial(scale_first_norm, eps=0.5),
    "forward": functools.partial(scale_first_norm, forward=lambda x: x),
    "hook": lambda model: values(model).register_forward_hook(lambda module, inputs, output: output * 2),
    "pre-hook": lambda model: values(model).register_forward_pre_hook(lambda module, inputs: inputs[0] * 2),
}


@pytest.mark.parametrize("change", CHANGES)
def test_nothing_is_reused_after_a_change(change, run):
    model = small()
    before = run(model, PROMPT)[1]
    assert run(model, PROMPT)[0] == 1
    CHANGES[change](model)
    count, logits, _ = run(model, PROMPT)
    assert count == 40 and abs(logits - before).max() > 1e-4
    numpy.testing.assert_array_equal(logits, run(model, PROMPT, use_cache=False)[1])


def test_an_array_that_shares_a_weight_is_watched(run):
    model = small()
    array = values(model).weight.data.numpy()
    assert [run(model, PROMPT)[0] for _ in range(2)] == [40, 1]
    array[15, 31] = 2
    assert [run(model, PROMPT)[0] for _ in range(2)] == [40, 1]


def test_models_with_unknown_behavior_reuse_nothing(run, monkeypatch):
    class Steered(st.nn.Linear):
        pass

    def counts(model):
        return [run(model, PROMPT)[0] for _ in range(2)]

    model = small()
    with st.nn.modules.module.register_module_forward_hook(lambda *_: None):
        assert counts(model) == [40, 40]
    assert counts(model.train()) == [40, 40] and counts(model.eval()) == [40, 1]
    model.model["layers"][1].mlp.up_proj = Steered(32, 48).eval()
    assert counts(model) == [40, 40]
    forward = st.nn.Linear.forward
    monkeypatch.setattr(st.nn.Linear, "forward", functools.wraps(forward)(lambda self, x: forward(self, x)))
    assert counts(small()) == [40, 40]


def test_a_stream_that_saw_a_change_is_not_kept(run):
    model = small()
    stream = model.stream(PROMPT, 4, seed=1)
    next(stream)
    with values(model).register_forward_hook(lambda module, inputs, output: output * 2):
        next(stream)
    assert len(list(stream)) == 2 and run(model, PROMPT)[0] == 40


def test_memory_is_bounded(run):
    model, texts = small(), [[number] * 39 for number in range(3)]
    model.prefix_cache_bytes = 100 * TOKEN_BYTES
    assert [run(model, texts[number])[0] for number in (0, 1, 0, 2, 0, 1)] == [39, 39, 1, 39, 1, 39]
    assert [run(model, [9] * 150)[0] for _ in range(2)] == [150, 50] and model._st_prefix_cache().nbytes == 100 * TOKEN_BYTES
    model.prefix_cache_bytes = 0
    assert model._st_prefix_cache().nbytes == 0 and [run(model, PROMPT)[0] for _ in range(2)] == [40, 40]
    for limit, error in [(-1, ValueError), (None, TypeError)]:
        with pytest.raises(error, match="prefix_cache_bytes"):
            model.prefix_cache_bytes = limit


def test_the_cache_is_not_copied_and_keeps_nothing_alive(run):
    model = small()
    model.tokenizer = None
    size = len(pickle.dumps(model))
    run(model, PROMPT)
    assert len(pickle.dumps(model)) == size and run(copy.deepcopy(model), PROMPT)[0] == 40 and run(model, PROMPT)[0] == 1
    weight = weakref.ref(values(model).weight)
    values(model).weight = st.nn.Parameter(st.ones(16, 32))
    gc.collect()
    assert weight() is None


def test_loaded_weights_need_not_be_read(tmp_path):
    (tmp_path / "config.json").write_text(json.dumps(CONFIGS[Llama]))
    st.save(small().state_dict(), tmp_path / "model.safetensors")
    weights = list(st.models.load(tmp_path).parameters())
    assert st._engine.fingerprint(weights, True) == st._engine.fingerprint(weights, False)


def test_threads_branch_from_one_prefix():
    model, prompts = small(), [PROMPT + [number % 5] * (number + 1) for number in range(24)]
    model.prefix_cache_bytes = 300 * TOKEN_BYTES
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        found = list(pool.map(lambda prompt: model.generate(prompt, 6, seed=1), prompts))
    assert found == [model.generate(prompt, 6, seed=1, use_cache=False) for prompt in prompts]
    assert 0 < model._st_prefix_cache().nbytes <= model.prefix_cache_bytes


@pytest.mark.parametrize("family", CONFIGS)
@pytest.mark.parametrize("order", [(1,), (0, 1, 1)], ids=["pruned", "repeated"])
def test_each_use_of_a_layer_has_its_own_cache(family, order, run):
    model, cache = small(family), {}
    run(model, PROMPT)
    layers = next(each for each in model.modules() if isinstance(each, st.nn.ModuleList))
    layers.extend([layers[number] for number in order])
    del layers[:2]
    expected = model([PROMPT]).detach().numpy()[:, -1]
    model([PROMPT[:-1]], cache)
    numpy.testing.assert_allclose(model([PROMPT[-1:]], cache).detach().numpy()[:, -1], expected, atol=1e-5)
    for computed in (len(PROMPT), 1):
        count, logits, _ = run(model, PROMPT)
        assert count == computed
        numpy.testing.assert_allclose(logits, expected, atol=1e-5)
