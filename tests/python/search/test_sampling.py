# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tokens drawn from logits: what is kept equals a sorted reference with exact sums, and draws have the frequencies that they should."""
import math

import numpy as np
import pytest

import spiraltorch as st

DTYPES = ("float16", "float32", "float64")
REACHED = 1 - 2.0**-44


def reference(logits, temperature=1.0, top_k=0, top_p=1.0, min_p=0.0, leave_out=(), min_p_last=False):
    """The kept tokens by rank and their probabilities, from sorted weights that are summed by math.fsum."""
    logits = logits.astype(float)
    logits[list(leave_out)] = -math.inf
    order = [int(i) for i in np.argsort(-logits, kind="stable") if logits[i] > -math.inf]
    if temperature == 0:
        return order[:1], [1.0]
    weights = [math.exp((logits[i] - logits[order[0]]) / temperature) for i in order]
    likely = sum(weight >= min_p * REACHED for weight in weights)
    count = min(len(order), top_k or len(order), len(order) if min_p_last else likely)
    if top_p < 1:
        needed, few = top_p * REACHED * math.fsum(weights[:count]), 0
        while count - few > 1:
            middle = (few + count) // 2
            few, count = (few, middle) if math.fsum(weights[:middle]) >= needed else (middle, count)
    count = min(count, likely)
    total = math.fsum(weights[:count])
    return order[:count], [weight / total for weight in weights[:count]]


def random_case(random):
    cols = int(random.choice([1, 2, 5, 50, 64, 65, 500, 1025, 3000, 9000]))
    logits = random.normal(0, random.choice([0.01, 1, 3, 8]), cols)
    if random.random() < 0.2:
        logits = np.round(logits)
    if random.random() < 0.2:
        logits[1:][random.random(cols - 1) < 0.5] = -math.inf
    options = {"temperature": float(random.choice([0, 0.3, 1, 1, 1.7])), "min_p_last": bool(random.integers(2)),
               "top_p": float(random.choice([1, 0.9, 0.5, 0.999999, 0, random.random()])),
               "min_p": float(random.choice([0, 0, 0.1, random.random()])),
               "top_k": int(random.choice([0, 0, 1, 10, 100, cols, cols // 2 + 1]))}
    if random.random() < 0.2 and cols > 5:
        options["leave_out"] = random.integers(1, cols, size=random.integers(1, min(cols - 1, 200))).tolist()
    return logits.astype(random.choice(DTYPES)), options


def test_what_is_kept_equals_a_sorted_reference():
    random = np.random.default_rng(5)
    for case in range(400):
        logits, options = random_case(random)
        tokens, probabilities = reference(logits, **options)
        kept = st.candidates(logits, **options)
        assert kept.tokens.tolist() == tokens and kept.counts == len(tokens), (case, options)
        np.testing.assert_allclose(kept.probabilities, probabilities, rtol=1e-9, atol=1e-15)
        token, logprob = st.sample(logits, **options, seed=case)
        assert math.isclose(logprob, math.log(probabilities[tokens.index(token)]), rel_tol=1e-9, abs_tol=1e-9)


def test_what_is_kept_equals_the_definitions_on_many_rows():
    random = np.random.default_rng(6)
    rows, cols = 10_000, 60
    logits = random.normal(0, random.choice([0.1, 1, 4], (rows, 1)), (rows, cols))
    top_p, min_p = random.random(rows), random.choice([0, 0.02, 0.3], rows)
    top_k, temperature = random.integers(1, cols + 1, rows), random.choice([0.5, 1, 1.3], rows)
    for dtype in DTYPES:
        given = logits.astype(dtype)
        kept = st.candidates(given, temperature=temperature, top_k=top_k, top_p=top_p, min_p=min_p)
        order = np.argsort(-given.astype(float), axis=1, kind="stable")
        ranked = np.take_along_axis(given.astype(float), order, 1)
        weights = np.exp((ranked - ranked[:, :1]) / temperature[:, None])
        weights[(weights < min_p[:, None] * REACHED) | (np.arange(cols) >= top_k[:, None])] = 0
        before = np.cumsum(weights, axis=1) - weights
        is_kept = (weights > 0) & (before < (top_p * REACHED * weights.sum(1))[:, None])
        assert (kept.counts == is_kept.sum(1)).all() and (kept.tokens == order[is_kept]).all()


def test_shares_that_are_just_reached():
    random = np.random.default_rng(7)
    for _ in range(2000):
        parts = np.sort(random.integers(1, 10, random.integers(2, 12)))[::-1]
        last = int(random.integers(len(parts)))
        logits = np.log(parts / parts.sum()) + random.choice([0, 3, -20])
        assert st.candidates(logits, top_p=parts[:last + 1].sum() / parts.sum()).counts == last + 1
        assert st.candidates(logits, min_p=parts[last] / parts[0]).counts == (parts >= parts[last]).sum()


def test_frequencies_fit():
    """Chi-square with 9 and 29 degrees of freedom: beyond these limits lies one seed in a million."""
    random = np.random.default_rng(3)
    for cols, options, limit in ((10, {}, 46), (100, {"top_k": 30, "temperature": 0.8}, 80)):
        logits = random.normal(0, 1, cols).astype("float32")
        kept = st.candidates(logits, **options)
        drawn = [st.sample(np.broadcast_to(logits, (50_000, cols)), seed=4, step=step, **options).tokens for step in range(2)]
        counts = np.bincount(np.concatenate(drawn), minlength=cols)[kept.tokens]
        assert counts.sum() == 100_000
        expected = kept.probabilities * 100_000
        assert ((counts - expected) ** 2 / expected).sum() < limit


def test_seeds_and_steps():
    logits = np.random.default_rng(1).normal(size=(6, 300)).astype("float32")
    shared = st.sample(logits, seed=9).tokens
    assert (st.sample(logits, seed=9).tokens == shared).all()
    assert (st.sample(logits, seed=9, step=1).tokens != shared).any() and (st.sample(logits, seed=10).tokens != shared).any()
    assert any((st.sample(logits).tokens != st.sample(logits).tokens).any() for _ in range(3))
    own = st.sample(logits, seed=np.arange(6), step=[3, 0, 0, 2, 0, 0]).tokens
    turned = st.sample(logits[::-1], seed=np.arange(6)[::-1], step=(0, 0, 2, 0, 0, 3)).tokens
    assert turned[::-1].tolist() == own.tolist()
    assert st.sample(logits[3], seed=3, step=2).tokens == own[3]
    assert len(set(st.sample(np.zeros((64, 1000)), seed=5).tokens.tolist())) > 50


def test_layouts_and_options_for_each_row():
    random = np.random.default_rng(2)
    logits = random.normal(0, 2, (3, 40, 4)).astype("float32").transpose(0, 2, 1)
    top_p, top_k = random.random((3, 4)), random.integers(1, 40, (3, 4))
    kept = st.candidates(logits, top_p=top_p, top_k=top_k, leave_out=[[row] for row in range(12)])
    assert kept.counts.shape == (3, 4)
    pieces = np.split(kept.tokens, np.cumsum(kept.counts.ravel())[:-1])
    for row, piece in enumerate(pieces):
        at = np.unravel_index(row, (3, 4))
        assert piece.tolist() == reference(logits[at].copy(), top_p=top_p[at], top_k=int(top_k[at]), leave_out=[row])[0]
    assert st.sample(logits, seed=1, top_p=top_p).tokens.shape == (3, 4)
    assert st.sample(logits[:0]).tokens.shape == (0, 4)


def penalised(logits, prompt, generated, bias, repetition, frequency, presence):
    logits = logits.astype(float)
    for token, b in bias.items():
        logits[token] += b
    for token in {*prompt, *generated} - {-1}:
        logits[token] = logits[token] / repetition if logits[token] > 0 else logits[token] * repetition
    for token in set(generated) - {-1}:
        logits[token] -= frequency * generated.count(token) + presence
    return logits


def test_penalties_are_those_of_the_definition():
    random = np.random.default_rng(11)
    for case in range(150):
        rows, cols = int(random.integers(1, 4)), int(random.choice([5, 300, 5000]))
        logits = random.normal(0, 3, (rows, cols)).astype(random.choice(DTYPES))
        prompt, generated = (random.integers(-1, cols, (rows, int(random.integers(0, 40)))) for _ in range(2))
        biased = random.integers(0, cols, (rows, int(random.integers(0, 4)))).tolist()
        bias = [{token: float(random.normal(0, 5)) for token in tokens} for tokens in biased]
        words = {"repetition_penalty": random.choice([1, 1.3, 0.8], rows), "frequency_penalty": random.choice([0, 0.4, -0.2], rows),
                 "presence_penalty": random.choice([0, 0.7], rows)}
        text = [(prompt[row].tolist(), generated[row].tolist(), bias[row]) for row in range(rows)]
        changed = np.stack([penalised(logits[row], *text[row], *(word[row] for word in words.values())) for row in range(rows)])
        filters = [{}, {"top_p": 0.7}, {"top_k": 3}, {"min_p": 0.05}, {"temperature": 0}][case % 5]
        if case % 2:
            prompt, generated = prompt.tolist(), generated.tolist()
        ours = st.candidates(logits, prompt=prompt, generated=generated, logit_bias=bias, **words, **filters)
        for found, wanted in zip(ours, st.candidates(changed, **filters), strict=True):
            assert found.tolist() == wanted.tolist(), case
    banned = st.candidates(np.zeros(4), logit_bias={1: -math.inf, 2: 1}, generated=[0, 0], frequency_penalty=1, leave_out=[3])
    assert banned.tokens.tolist() == [2, 0] and math.isclose(banned.probabilities[0], 1 / (1 + math.exp(-3)))


def test_temperature_may_come_last():
    logits = np.log(np.array([0.5, 0.3, 0.15, 0.05]))
    last = st.candidates(logits, temperature=2, top_p=0.8, temperature_last=True)
    assert last.tokens.tolist() == [0, 1] and st.candidates(logits, temperature=2, top_p=0.8).counts == 3
    np.testing.assert_allclose(last.probabilities, np.sqrt([0.5, 0.3]) / np.sqrt([0.5, 0.3]).sum())
    assert st.candidates(logits, temperature=0.1, min_p=0.25, temperature_last=True).counts == 3
    assert st.sample(logits, temperature=0, temperature_last=True).tokens == 0


def test_a_text_has_the_same_tokens_in_any_batch():
    logits = np.tile(np.random.default_rng(2).normal(size=20_000).astype("float32"), (5, 1))
    threads = st.get_num_threads()
    try:
        for count in (1, 2):
            st.set_num_threads(count)
            for step in range(20):
                tokens = st.sample(logits, seed=[1, 2, 1, None, 1], step=step, top_p=0.95).tokens
                assert tokens[0] == tokens[2] == tokens[4] == st.sample(logits[:2], seed=[1, 1], step=step, top_p=0.95).tokens[1]
                assert tokens[0] == st.sample(logits[0], seed=[1], step=step, top_p=0.95).tokens
    finally:
        st.set_num_threads(threads)
    assert len({int(st.sample(logits[0], seed=[None]).tokens) for _ in range(20)}) > 10


def test_what_the_model_itself_says():
    random = np.random.default_rng(3)
    for dtype in DTYPES:
        logits = random.normal(0, 3, (2, 3, 2000)).astype(dtype)
        wide = logits.astype(float)
        wanted = wide - np.log(np.exp(wide - wide.max(-1, keepdims=True)).sum(-1, keepdims=True)) - wide.max(-1, keepdims=True)
        one, several = random.integers(0, 2000, (2, 3)), random.integers(0, 2000, (2, 3, 7))
        np.testing.assert_allclose(st.logprobs(logits, one), np.take_along_axis(wanted, one[..., None], -1)[..., 0], rtol=1e-11)
        np.testing.assert_allclose(st.logprobs(logits, several), np.take_along_axis(wanted, several, -1), rtol=1e-11)
        assert math.isclose(st.logprobs(logits[0, 0], 5), wanted[0, 0, 5], rel_tol=1e-11)
        assert st.logprobs(logits[0], [1, 2, -1]).shape == (3,) and st.logprobs(logits[0], [[1, 2]] * 3).shape == (3, 2)
        assert np.isnan(st.logprobs(logits[0, 0], [3, -1])).tolist() == [False, True]
    assert st.logprobs(np.array([1.0, -math.inf]), [0, 1]).tolist() == [0, -math.inf]
    for tokens, error, words in (([1], ValueError, "one for each row"), ([1, 5], ValueError, "token 5"), ([0.5, 1], TypeError, "tokens"),
                                 ([[1], [1, 2]], ValueError, "several lengths")):
        with pytest.raises(error, match=words):
            st.logprobs(np.zeros((2, 5)), tokens)


def test_booleans_are_a_mask():
    logits = np.random.default_rng(8).normal(0, 2, (4, 700)).astype("float32")
    masks = np.random.default_rng(9).random((4, 700)) < 0.6
    layouts = [masks, masks[0], np.asfortranarray(masks), np.repeat(masks, 2, axis=1)[:, ::2]]
    for mask in (*layouts, list(masks), masks.tolist(), masks[1].tolist()):
        for dtype in DTYPES:
            wanted = np.where(mask, -np.inf, logits.astype(dtype)).astype(dtype)
            for options in ({}, {"top_p": 0.9}, {"top_k": 30}, {"temperature": 0}):
                found = st.candidates(logits.astype(dtype), leave_out=mask, **options)
                for ours, theirs in zip(found, st.candidates(wanted, **options), strict=True):
                    assert (ours == theirs).all()
    deep = st.candidates(logits.reshape(2, 2, 700), leave_out=masks.reshape(2, 2, 700))
    assert deep.counts.ravel().tolist() == (~masks).sum(1).tolist()
    assert st.sample(np.array([3.0, 2.0, 1.0]), temperature=0, leave_out=[True, False, False]).tokens == 1
    assert st.sample(np.array([3.0, 2.0, 1.0]), temperature=0, leave_out=range(2)).tokens == 2
    for wrong in (masks[:, 1:], masks[:3], masks[0, 1:], [True, False], [[True]] * 4):
        with pytest.raises(ValueError, match="leave_out: .* expected one for each"):
            st.sample(logits, leave_out=wrong)


def test_many_tokens_may_be_left_out():
    logits = np.random.default_rng(4).normal(size=5000).astype("float32")
    banned = np.argsort(-logits)[:4900]
    kept = st.candidates(logits, leave_out=banned, top_k=50)
    assert kept.tokens.tolist() == np.argsort(-logits)[4900:4950].tolist()


def test_infinities():
    assert st.candidates(np.array([-math.inf, math.inf, 3, math.inf])).tokens.tolist() == [1, 3]
    assert st.candidates(np.array([1.0, -math.inf, 2])).tokens.tolist() == [2, 0]
    with pytest.raises(st.Error, match="row 1 has no token"):
        st.sample(np.array([[1.0, 2], [-math.inf, -math.inf]]))
    with pytest.raises(st.Error, match="row 0 .*NaN"):
        st.sample(np.array([1.0, math.nan]))
    assert st.sample(np.array([1.0, math.nan]), leave_out=[1]).tokens == 0


@pytest.mark.parametrize(("options", "error", "words"), [
    ({"top_p": 1.5}, ValueError, "top_p is 1.5"), ({"temperature": -1}, ValueError, "temperature"), ({"min_p": "a"}, TypeError, "min_p"),
    ({"top_k": [1, 2, 3]}, ValueError, "top_k: got 3 numbers"), ({"seed": 1.5}, TypeError, "seed"), ({"step": "x"}, TypeError, "step"),
    ({"leave_out": [99]}, ValueError, "token 99"),
    ({"repetition_penalty": 0, "prompt": [1]}, ValueError, "repetition_penalty"), ({"prompt": [5]}, ValueError, "prompt names token 5"),
    ({"logit_bias": {9: 1}}, ValueError, "logit_bias names token 9"), ({"logit_bias": [1, 2]}, TypeError, "logit_bias: expected a dict"),
    ({"logit_bias": [{}]}, ValueError, "1 dicts"), ({"frequency_penalty": math.nan}, ValueError, "frequency_penalty"),
    ({"leave_out": 4}, TypeError, "leave_out"), ({"leave_out": [[1]]}, ValueError, "1 lists"),
])
def test_wrong_options_are_named(options, error, words):
    with pytest.raises(error, match=words):
        st.sample(np.zeros((2, 5)), **options)


def test_logits_are_floats():
    for call in (st.sample, st.candidates, lambda logits: st.logprobs(logits, 0)):
        with pytest.raises(ValueError, match="logits: have dtype int64; convert them to a float"):
            call(np.arange(5))


def test_each_row_may_have_an_array_to_leave_out():
    logits = np.tile([3.0, 2.0, 1.0], (3, 1))
    assert st.sample(logits, temperature=0, leave_out=[np.array([0, 1]), np.array([]), np.array([0], "u1")]).tokens.tolist() == [2, 0, 1]


def test_minus_one_keeps_all():
    assert st.candidates(np.zeros(7), top_k=-1).counts == 7
    with pytest.raises(ValueError, match="top_k is -2"):
        st.sample(np.zeros(7), top_k=-2)


def test_tokens_of_logprobs_are_integers():
    logits = np.log([[0.25, 0.75], [0.5, 0.5]])
    assert np.exp(st.logprobs(logits, np.array([1, 0], "uint64"))).tolist() == pytest.approx([0.75, 0.5])
    with pytest.raises(TypeError, match="tokens: expected integers, got booleans"):
        st.logprobs(logits, [True, False])


def test_an_option_that_contains_itself_is_an_error():
    endless = []
    endless.append(endless)
    with pytest.raises(RecursionError, match="sampling option"):
        st.sample(np.zeros((1, 4)), temperature=endless)
