# SPDX-License-Identifier: AGPL-3.0-or-later
"""A seed gives PyTorch's random numbers, and each call leaves the generator in PyTorch's state."""
import pickle

import numpy
import pytest
from seeded_calls import CLOSE, EXACT, evaluate
from stored_generators import PCG_STATE_OF_SEED_5

import spiraltorch as st


SEEDS = (0, 2**40 + 7)
TOLERANCES = {"float16": 2e-3, "bfloat16": 2e-2, "float32": 1e-5, "complex64": 1e-5, "float64": 1e-12, "complex128": 1e-12}


@pytest.fixture(scope="module")
def torch():
    return pytest.importorskip("torch", "2.16", reason="older releases of PyTorch draw some numbers differently")


def results(torch, text):
    """Yield the dtype and both libraries' values for each seed, after comparing the shapes, the dtypes and the generators' states."""
    for seed in SEEDS:
        (found, state), (expected, expected_state) = evaluate(st, text, seed), evaluate(torch, text, seed)
        kind = str(expected.dtype).removeprefix("torch.")
        assert (tuple(found.shape), found.dtype) == (tuple(expected.shape), getattr(st, kind))
        assert bytes(state.tolist())[:5016] == bytes(expected_state.tolist())[:5016]  # the rest is a spare normal number, which is rounded
        yield kind, numpy.array(found.tolist()), numpy.array(expected.tolist())


@pytest.mark.torch
@pytest.mark.parametrize("text", EXACT)
def test_the_same_bits(torch, text):
    for _, found, expected in results(torch, text):
        numpy.testing.assert_array_equal(found, expected)


@pytest.mark.torch
@pytest.mark.filterwarnings("ignore:enable_nested_tensor")
@pytest.mark.parametrize("text", CLOSE)
def test_the_same_numbers_up_to_rounding(torch, text):
    for kind, found, expected in results(torch, text):
        numpy.testing.assert_allclose(found, expected, rtol=TOLERANCES[kind], atol=TOLERANCES[kind])


@pytest.mark.torch
@pytest.mark.parametrize("count", [0, 3, 156, 700])
def test_each_library_continues_from_the_state_of_the_other(torch, count):
    for source, target in (st, torch), (torch, st):
        first = source.Generator().manual_seed(11)
        for _ in range(count):  # an odd count leaves a spare normal number
            source.randn(1, generator=first)
        second = target.Generator().set_state(target.tensor(first.get_state().tolist(), dtype=target.uint8))
        assert second.initial_seed() == 11
        assert target.randn(3, generator=second).tolist() == pytest.approx(source.randn(3, generator=first).tolist(), abs=1e-6)
        assert target.randperm(700, generator=second).tolist() == source.randperm(700, generator=first).tolist()


def test_known_numbers():
    """These need no PyTorch."""
    st.manual_seed(0)
    assert st.rand(3).tolist() == [0.49625658988952637, 0.7682217955589294, 0.08847743272781372]
    st.manual_seed(0)
    assert st.randn(3).tolist() == pytest.approx([1.5409961, -0.2934289, -2.1787894], abs=1e-6)
    st.manual_seed(0)
    assert st.randperm(10).tolist() == [4, 1, 7, 5, 3, 9, 0, 8, 6, 2]


def test_a_pickled_generator_continues_its_stream():
    generator = st.Generator().manual_seed(3)
    st.randn(1, generator=generator)
    copy = pickle.loads(pickle.dumps(generator))
    assert st.randn(5, generator=copy).tolist() == st.randn(5, generator=generator).tolist()


def test_a_state_that_was_widened_is_restored():
    state = st.Generator().manual_seed(0).get_state().long()
    assert st.randperm(10, generator=st.Generator().set_state(state)).tolist() == [4, 1, 7, 5, 3, 9, 0, 8, 6, 2]
    with pytest.raises(ValueError, match="new_state"):
        st.Generator().set_state(state + 256)


def test_a_stored_pcg_state_continues_its_stream():
    numbers = numpy.random.default_rng(5)
    st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))
    assert st.randint(9, (1,)).item() == numbers.integers(0, 9)  # this leaves half a word in the generator
    state = st.get_rng_state()
    assert (state.shape, state.dtype) == ((14,), st.int64)
    st.manual_seed(0)
    st.set_rng_state(state)
    assert st.initial_seed() == 5 and st.get_rng_state().equal(state)
    assert st.randint(9, (20,)).tolist() == numbers.integers(0, 9, 20).tolist()
    assert st.randn(20, dtype=st.float64).tolist() == numbers.standard_normal(20).tolist()
    assert st.randperm(20).tolist() == numbers.permutation(20).tolist()
    st.manual_seed(0)
    assert st.rand(1).item() == 0.49625658988952637


@pytest.mark.parametrize("replacement", [False, True])
@pytest.mark.parametrize("is_default", [False, True])
def test_a_sampler_follows_a_generator_that_is_restored_during_a_pass(replacement, is_default):
    """Gradient checkpointing and fork_rng restore the generator in every step."""
    def two_passes(is_restored):
        generator = (st.default_generator if is_default else st.Generator()).manual_seed(1)
        sampler = st.utils.data.RandomSampler(range(100), replacement, 1100, None if is_default else generator)
        indices = iter(sampler)
        first = next(indices)
        if is_restored:
            generator.set_state(generator.get_state())
        return [first, *indices, *sampler]

    assert two_passes(True) == two_passes(False)


@pytest.mark.parametrize(("kind", "low", "high"), [("float32", 0, float("inf")), ("float32", -3e38, 3e38), ("float16", 0, 1e6)])
def test_uniform_bounds_that_overflow_are_an_error(kind, low, high):
    with pytest.raises(ValueError, match="must be finite"):
        st.empty(3, dtype=getattr(st, kind)).uniform_(low, high)


def test_an_upper_bound_of_none():
    x = st.empty(5000, dtype=st.int8)
    st.manual_seed(0)
    assert set(x.random_(5, None).tolist()) == set(range(5, 128))
    assert set(x.random_(5).tolist()) == set(x.random_(to=5).tolist()) == set(range(5))


def test_a_permutation_must_fit_its_dtype():
    assert sorted(st.randperm(256, dtype=st.uint8).tolist()) == list(range(256))
    with pytest.raises(OverflowError):
        st.randperm(257, dtype=st.uint8)


def test_tensors_as_parameters_are_broadcast():
    """Earlier releases accepted them."""
    centers = st.tensor([0.0, 100.0])
    assert (st.empty(50, 2).normal_(centers, 1) - centers).abs().max() < 6
    assert (st.empty(50, 2).uniform_(centers - 1, centers + 1) - centers).abs().max() <= 1
