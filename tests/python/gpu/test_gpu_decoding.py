# SPDX-License-Identifier: AGPL-3.0-or-later
"""Generation on a GPU: its fused operations, its replays, and their cost."""
import copy
import types

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

LLAMA = {"model_type": "llama", "hidden_size": 32, "num_attention_heads": 4, "num_key_value_heads": 2, "num_hidden_layers": 2,
         "intermediate_size": 48, "vocab_size": 64, "max_position_embeddings": 300}
CONFIGS = {"llama": LLAMA, "qwen2": {**LLAMA, "model_type": "qwen2"}, "qwen3": {**LLAMA, "model_type": "qwen3", "head_dim": 8},
           "gpt2": {"model_type": "gpt2", "n_embd": 18, "n_head": 2, "n_layer": 2, "n_positions": 300, "vocab_size": 64}}


def twins(name, device):
    model = (st.models.GPT2 if name == "gpt2" else st.models.Llama)(CONFIGS[name]).eval()
    model.tokenizer = types.SimpleNamespace(decode=lambda tokens, skip_special_tokens: "x" * len(tokens))
    return model, copy.deepcopy(model).to(device)


@pytest.fixture(name="logits")
def fixture_logits(monkeypatch):
    """A list that receives the logits of each step."""
    found, sample = [], st.sample
    monkeypatch.setattr("spiraltorch.models.decoder.sample", lambda rows, **given: (found.append(rows.copy()), sample(rows, **given))[1])
    return found


def assert_halves_agree(logits):
    numpy.testing.assert_allclose(logits[len(logits) // 2:], logits[:len(logits) // 2], atol=1e-4)
    logits.clear()


@pytest.mark.parametrize("name", CONFIGS)
def test_logits_are_those_of_the_cpu(device, name, logits):
    models = twins(name, device)
    for prompts in ([1, 2, 3], list(range(20)), list(range(18)) + [5, 5]):  # the last one has a known prefix
        expected, found = (model.generate(prompts, 7, seed=1) for model in models)
        assert found == expected
        assert_halves_agree(logits)
    prompts = [[1], [2, 3], [4, 5, 6]]
    end = models[0].generate(prompts, 10, seed=1)[1][6]
    logits.clear()
    for model in models:
        model.end_tokens = [end]
    expected, found = (model.generate(prompts, 10, seed=1) for model in models)
    assert found == expected and len({len(text) - len(prompt) for text, prompt in zip(found, prompts, strict=True)}) > 1
    assert_halves_agree(logits)


def test_the_cost_of_a_token(device, monkeypatch):
    stream = twins("llama", device)[1].stream([1, 2, 3], 200, seed=1)
    for _ in range(4):
        next(stream)
    monkeypatch.setattr(st.nn.RMSNorm, "forward", None)  # a replay runs no module
    before = st.accelerator.counts()
    next(stream)
    cost = st.accelerator.counts() - before
    assert cost.dispatches <= 11 * LLAMA["num_hidden_layers"] + 6 and (cost.waits, cost.buffers) == (1, 0) and cost.uploaded_bytes < 100


@pytest.mark.parametrize("change", [
    lambda mlp: mlp.up_proj.weight.data.mul_(3), lambda mlp: setattr(mlp, "act_fn", st.nn.ReLU()),
    lambda mlp: mlp.down_proj.register_forward_hook(lambda module, inputs, output: output * 3)], ids=["weight", "module", "hook"])
def test_a_stream_follows_a_change_of_its_model(device, change, logits):
    for model in twins("llama", device):
        stream = model.stream([1, 2, 3], 8, seed=1)
        for _ in range(5):
            next(stream)
        change(model.model["layers"][1].mlp)
        assert len(list(stream)) == 3
    assert_halves_agree(logits)


def test_a_prefix_is_not_reused_after_a_write_on_the_gpu(device, logits):
    models = twins("llama", device)
    for model in models:
        weight = model.model["layers"][0].self_attn.v_proj.weight
        scale = st.accelerator.Replay(lambda factor, weight=weight: weight.data.mul_(factor))
        for _ in range(5):
            scale(st.full((1,), 1.5, device=weight.device))
            model.generate(list(range(20)), 1, seed=1)
    assert_halves_agree(logits)
    assert models[1].to("cpu").generate(list(range(20)), 3, seed=1) == models[0].generate(list(range(20)), 3, seed=1)


def operate(name, *tensors):
    return st._engine.operate(st._engine.FUSED[name], tensors, (), (), False)


@pytest.mark.parametrize("length, first", [(5, 2), (-1, 0), (2**40, 4)])
def test_caching_tokens(device, length, first):
    packed, angles = st.randn(48, 3), st.randn(3, 3)
    heads, turns = packed.numpy().T.reshape(3, 8, 2, 3), numpy.exp(1j * angles.numpy())[:, None]
    rotated = (heads[:, :, 0] + 1j * heads[:, :, 1]) * turns
    rotated = numpy.concatenate((rotated.real, rotated.imag), 2)
    expected = numpy.ones((2, 2, 7, 6))
    expected[:, :, first:first + 3] = numpy.stack((rotated[:, 4:6], heads[:, 6:].reshape(3, 2, 6))).transpose(2, 0, 1, 3)
    for where in ("cpu", device):
        cache, rows = st.ones(2, 2, 7, 6, device=where), packed.to(where)
        q, k, v = (rows._as_strided((3, count), (1, 3), 3 * start) for start, count in ((0, 24), (24, 12), (36, 12)))
        rotation, count = st.cat((angles.cos(), angles.sin()), 1).to(where), st.tensor(length, device=where)
        found = operate("cache_tokens", cache, q, k, v, count, rotation)
        numpy.testing.assert_allclose(found.cpu().numpy(), rotated[:, :4].reshape(3, 24), atol=1e-5)
        numpy.testing.assert_allclose(cache.cpu().numpy(), expected, atol=1e-5)
        for tensors, words in [((cache[:, :, :2].contiguous(), q, k, v, count), "capacity"), ((cache, k, q, q, count), "key heads x width"),
                               ((cache, q, k, v, count, k), "rotation must"), ((cache, q, k, v, count.float()), "one i64"),
                               ((cache, q.clone().requires_grad_(), k, v, count), "no gradient")]:
            with pytest.raises(ValueError, match=words):
                operate("cache_tokens", *tensors)


@pytest.mark.parametrize("rows, outputs, inputs, dtype, dispatches", [
    (1, 70, 36, st.float32, 1), (1, 18, 516, st.bfloat16, 1), (1, 33, 4, st.float16, 1), (2, 16, 16, st.float32, 4),
    (1, 20, 18, st.float32, 4)])
def test_a_gated_product(device, rows, outputs, inputs, dtype, dispatches):
    x, gate, weight = st.randn(1, rows, inputs) * 4, st.randn(outputs, inputs).to(dtype), st.randn(outputs, inputs).to(dtype)
    expected = (st.nn.functional.silu(x @ gate.float().T) * (x @ weight.float().T)).numpy()
    there, before = [each.to(device) for each in (x, gate, weight)], st.accelerator.counts()
    found = operate("gated_linear", *there)
    assert (st.accelerator.counts() - before).dispatches == dispatches
    for result in (found.cpu(), operate("gated_linear", x, gate, weight)):
        numpy.testing.assert_allclose(result.numpy(), expected, atol=1e-5 * abs(expected).max())
