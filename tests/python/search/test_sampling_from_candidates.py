# SPDX-License-Identifier: AGPL-3.0-or-later
"""The sampling path of GPU arrays, run with the CPU arrays of PyTorch, and with NumPy, whose interface CuPy has."""

import types

import numpy
import pytest

import spiraltorch as st
from spiraltorch._gpu import sampling


def random_case(random):
    rows, vocabulary = random.integers(1, 4), random.integers(200, 3000)
    logits = random.standard_normal((rows, vocabulary)) * random.choice([0.5, 3, 6, 30])
    logits = logits.round() if random.random() < 0.3 else logits
    logits[random.random(logits.shape) < random.choice([0, 0, 0.5, 0.97])] = -numpy.inf
    logits[:, :2] = [0, random.choice([1, 1, 1, numpy.inf])]
    heavy, own = logits[0].argsort()[-8:].tolist(), logits.argsort(1)[:, -12:]
    mask = random.random(logits.shape) < random.choice([0.1, 0.995])
    mask[:, 0] = False
    own[own == 0] = -1  # padding; and token 0 is never banned
    bans = [[token for token in heavy[-1:] if token > 0], own[:, ::2], mask, mask[0], [numpy.flatnonzero(row) for row in mask]]
    biases = [{heavy[-2]: -20.0, 150: 9.0}, [{int(row[-1]) % vocabulary: -9.0, 3: 9.0} for row in own[1:]] + [None]]
    texts = [[*heavy[2:], 77], numpy.tile(own, 2), [row[:number * 5] for number, row in enumerate(own)]]
    choices = {
        "temperature": random.choice([0, 0.3, 1, 1.5], rows),
        "top_k": random.choice([0, 0, 5, 40], rows),
        "min_p": random.choice([0, 1e-6, 0.05], rows),
        "min_p_last": True,
        "temperature_last": True,
        "leave_out": bans[random.integers(len(bans))],
        "logit_bias": biases[random.integers(len(biases))],
        "generated": texts[random.integers(len(texts))],
        "prompt": texts[random.integers(len(texts))],
        "presence_penalty": 3.0,
        "frequency_penalty": random.choice([0, -2, 0.5], rows),
        "repetition_penalty": random.choice([0.5, 1, 1.5], rows),
    }
    options = {name: each for name, each in choices.items() if random.random() < 0.3}
    options.update(top_p=random.choice([0, 0.5, 0.9, 0.99, 1], rows), seed=int(random.integers(99)))
    return logits.astype(random.choice(["f2", "f4", "f8"])), options


def check_cases(library, convert, count):
    random, sizes, whole = numpy.random.default_rng(1), [], 0
    counting = library._replace(download=lambda x: (sizes.append(numpy.prod(x.shape)), library.download(x))[1])
    for _ in range(count):
        logits, options = random_case(random)
        sizes.clear()
        found, expected = sampling.sample_with(counting, convert(logits), (), options), st.sample(logits, **options)
        assert [each.tolist() for each in found] == [each.tolist() for each in expected], options
        whole += sum(sizes) >= logits.size
    assert whole < count / 2


def numpy_library():
    return sampling.cupy_library(types.SimpleNamespace(**vars(numpy), asnumpy=numpy.asarray))


@pytest.mark.filterwarnings("ignore:invalid value:RuntimeWarning")
def test_numpy_arrays():
    check_cases(numpy_library(), numpy.asarray, 600)


def test_pytorch_tensors():
    torch = pytest.importorskip("torch")
    check_cases(sampling.torch_library("cpu"), torch.from_numpy, 100)


@pytest.mark.parametrize(
    "form", [frozenset, numpy.array, lambda tokens: [tokens] * 8, lambda tokens: numpy.isin(range(2000), tokens), "csr"]
)
def test_every_form_of_banned_tokens(form):
    logits = (3 * numpy.random.default_rng(3).standard_normal((8, 2000))).astype("f4")
    tokens = (-logits).argsort(1)[:, [0, 1, 249]].ravel().tolist()
    if form == "csr":
        banned = pytest.importorskip("scipy.sparse").csr_array(numpy.tile(numpy.isin(range(2000), tokens), (8, 1)))
    else:
        banned = form(tokens)
    for options in ({"top_p": 0.9}, {"top_k": 2}):
        options.update(seed=1, leave_out=banned)
        numpy.testing.assert_array_equal(sampling.sample_with(numpy_library(), logits, (), options), st.sample(logits, **options))


@pytest.mark.filterwarnings("ignore:invalid value:RuntimeWarning")
def test_few_allowed_tokens_need_no_whole_row():
    sizes = []
    library = numpy_library()._replace(owns=lambda x: False, download=lambda x: (sizes.append(x.size), x)[1])
    for biased in range(200):  # one of these is also the last candidate, as a hidden token
        allowed = numpy.isin(range(800), [biased, 700, 799])
        sampling.sample_with(library, numpy.zeros(800), (), {"top_p": 0.9, "leave_out": ~allowed, "logit_bias": {biased: 1.0}})
    assert len(sizes) == 200 and max(sizes) < 400


def test_the_logits_are_not_changed():
    logits = numpy.arange(999.0)
    sampling.sample_with(numpy_library(), logits, (), {"top_k": 2, "leave_out": [5], "logit_bias": {7: 1.0}})
    assert (logits == numpy.arange(999.0)).all()


def test_options_that_pytorch_could_not_upload_or_tell_apart():
    torch = pytest.importorskip("torch")
    logits = torch.arange(2000.0).reshape(2, 1000) % 7
    twice = {torch.tensor(3): 2.0, torch.tensor(3): 2.0}
    for options in ({"leave_out": numpy.broadcast_to(numpy.arange(1000)[::-1] > 500, (2, 1000))}, {"logit_bias": twice}):
        found = sampling.sample_with(sampling.torch_library("cpu"), logits, (0,), options)
        assert found.tokens.equal(st.sample(logits, 0, **options).tokens)


WRONG = [{"repetition_penalty": "a"}, {"min_p": 2}, {"leave_out": [True, [1, 2]]}, {"leave_out": [999]}, {"leave_out": [-1]},
         {"leave_out": numpy.zeros(998, bool)}, {"leave_out": numpy.zeros((2, 999), bool)}, {"prompt": [999]}, {"generated": [-2]},
         {"logit_bias": {-1: 1.0}}, {"logit_bias": {1: numpy.nan}}, {"logit_bias": [{}, {}]}, {"logit_bias": []}, {"logit_bias": [3]}]


@pytest.mark.parametrize("wrong", WRONG)
def test_the_engine_names_an_invalid_option(wrong):
    with pytest.raises((TypeError, ValueError), match=next(iter(wrong))):
        sampling.sample_with(numpy_library(), numpy.arange(999.0), (), {"top_p": 0.9, **wrong})


@pytest.mark.parametrize("offset", [-1e-9, 1e-9])
def test_a_nucleus_that_ends_within_the_rounding_error(offset):
    logits = (4 * numpy.random.default_rng(2).standard_normal(5000)).astype("f4")
    top_p = st.candidates(logits).probabilities[:20].sum() + offset
    assert tuple(sampling.sample_with(numpy_library(), logits, (1, 0, top_p, 0, 5), {})) == tuple(st.sample(logits, 1, 0, top_p, 0, 5))
