# SPDX-License-Identifier: AGPL-3.0-or-later
"""A stored PCG64 state continues its stream: the numbers are bit-identical to NumPy's."""
import copy
import pickle

import numpy
import pytest

import spiraltorch as st
from spiraltorch._tensor import random
from stored_generators import PCG_STATE_OF_SEED_5, pcg_generator

COUNT = 300_001
CALLS = {
    "randn": (lambda x: st.randn(x.shape, dtype=x.dtype), lambda rng, kind: rng.standard_normal(COUNT)),
    "rand": (lambda x: st.rand(x.shape, dtype=x.dtype),
             lambda rng, kind: numpy.minimum(rng.random(COUNT), 1 - float(numpy.finfo(kind).eps) / 2)),
    "normal_": (lambda x: x.normal_(0.5, 0.25), lambda rng, kind: rng.standard_normal(COUNT).astype(kind) * kind(0.25) + kind(0.5)),
}


@pytest.mark.parametrize("kind", [numpy.float16, numpy.float32, numpy.float64])
@pytest.mark.parametrize("name", CALLS)
def test_the_numbers_and_the_state_are_numpys(name, kind):
    call, expected = CALLS[name]
    rng = numpy.random.default_rng(5)
    st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))
    assert st.randint(9, (1,)).item() == rng.integers(0, 9)  # this leaves half a word in the generator
    numpy.testing.assert_array_equal(call(st.zeros(COUNT, dtype=getattr(st, kind.__name__))).numpy(), expected(rng, kind).astype(kind))
    assert st.randint(9, (20,)).tolist() == rng.integers(0, 9, 20).tolist()


def test_autograd_notices_the_write():
    x, noise = st.ones(5000, requires_grad=True), st.ones(5000)
    y = (x * noise).sum()
    noise.normal_()
    with pytest.raises((RuntimeError, ValueError, st.Error), match="changed"):
        y.backward()


def test_a_pickled_generator_continues_both_of_its_sequences():
    """Python 3.14 cannot pickle the counter of dropout's seeds as it is."""
    generator = pcg_generator()
    st.rand(2, generator=generator)
    random.source_of(generator).dropout_seed()
    content = pickle.dumps(generator)
    assert b"itertools" not in content
    found = [(st.rand(3, generator=each).tolist(), random.source_of(each).dropout_seed(), each.get_state().tolist())
             for each in (pickle.loads(content), copy.deepcopy(generator), generator)]
    assert found[0] == found[1] == found[2]
