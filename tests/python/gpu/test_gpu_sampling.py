# SPDX-License-Identifier: AGPL-3.0-or-later
"""Top-p sampling and multinomial on a GPU give the CPU's draws, and download little."""

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
from stored_generators import pcg_generator  # noqa: E402

counts = st.accelerator.counts


def logits_of(rows, vocabulary, spread):
    return st.tensor(spread * numpy.random.default_rng(vocabulary).standard_normal((rows, vocabulary)).astype("float32"))


def downloaded(function, x, device):
    """Return the share of x that a function downloads, after checking that its results equal the CPU's."""
    there = x.to(device) + 0
    before = counts()
    found = function(there)
    share = (counts() - before).downloaded_bytes / (4 * x.numel())
    assert [(each.device, each.dtype, each.tolist()) for each in found] == [(device, each.dtype, each.tolist()) for each in function(x)]
    return share


@pytest.mark.parametrize(
    "options",
    [{"top_p": 0.9}, {"min_p": 0.01}, {"top_p": [0.95, 1], "top_k": [0, 7], "temperature": 0.7, "prompt": [5], "repetition_penalty": 2}],
)
def test_a_nucleus_needs_only_its_candidates(device, options):
    assert downloaded(lambda x: st.sample(x, seed=3, **options), logits_of(2, 30011, 4), device) < 0.1


@pytest.mark.parametrize("filters", [{"top_k": 20}, {"top_p": 0.9}])
def test_penalties_and_masks_are_those_of_each_row(device, filters):
    logits = logits_of(4, 30011, 4)
    tokens, mask = logits.topk(300).indices[:, ::2], logits.flip(0) > 0

    def sample(x):
        return st.sample(x, seed=3, generated=tokens.to(x.device), presence_penalty=1, leave_out=mask.to(x.device), **filters)

    assert downloaded(sample, logits, device) < 0.1


def test_only_a_flat_row_is_downloaded(device):
    logits = logits_of(4, 30011, 4)
    logits[2] /= 8
    assert 0.25 < downloaded(lambda x: st.sample(x, top_p=0.9, seed=1), logits, device) < 0.35


def test_float64_logits_are_downloaded_without_a_fallback(device):
    logits = logits_of(2, 999, 4).double()
    assert st.sample(logits.to(device), top_p=0.9, seed=1)[0].tolist() == st.sample(logits, top_p=0.9, seed=1)[0].tolist()


def draws(*arguments, is_stored=False):
    """Return a function that draws, and then shows the state of its generator."""

    def function(weights):
        generator = pcg_generator() if is_stored else st.Generator().manual_seed(4)
        return st.multinomial(weights, *arguments, generator=generator), st.randint(1 << 20, (2,), generator=generator).to(weights.device)

    return function


@pytest.mark.parametrize("arguments", [(1,), (2, True)])
@pytest.mark.parametrize("length", [4096, 5003])
@pytest.mark.parametrize("is_stored", [False, True])
def test_multinomial_downloads_sums_and_blocks(device, arguments, length, is_stored):
    assert downloaded(draws(*arguments, is_stored=is_stored), logits_of(6, length, 3).softmax(1), device) < 0.1


@pytest.mark.parametrize("is_stored", [False, True])
def test_multinomial_without_replacement(device, is_stored):
    weights = logits_of(2, 70001, 8).softmax(1)  # so peaked that draws collide, and need more rounds
    assert downloaded(draws(4, is_stored=is_stored), weights, device) < 0.3


def test_the_cpu_decides_a_draw_at_the_edge_of_an_index(device):
    weights = st.zeros(4, 640)
    weights[:, 100], weights[:, 600] = 0.5, 0.5
    uniforms = numpy.random.default_rng(5).random(4)  # those of draws()
    weights[1, 100], weights[1, 600] = uniforms[1], 1 - uniforms[1]
    assert 0.25 < downloaded(draws(1, is_stored=True), weights, device) < 0.5


def test_short_rows_are_no_fallback(device):
    assert downloaded(draws(2, True), logits_of(3, 6, 1).exp(), device) >= 1


@pytest.mark.parametrize("wrong", [-1, numpy.nan, numpy.inf])
@pytest.mark.filterwarnings("ignore::spiraltorch.accelerator.FallbackWarning")
def test_invalid_weights_raise(device, wrong):
    weights = st.ones(2, 999)
    weights[1, 998] = wrong
    with st.accelerator.allow_fallback(True), pytest.raises(ValueError, match="weights: has a row with"):
        st.multinomial(weights.to(device), 1)
