# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arguments that work here, although PyTorch rejects them."""
import decimal
import fractions

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.utils.data import default_collate
from stored_generators import PCG_STATE_OF_SEED_5


@pytest.mark.parametrize("convert", [list, np.array, st.tensor])
def test_random_functions_take_arrays(convert):
    low, high = convert([0, 10, 20]), convert([5, 15, 25])
    st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))
    rng = np.random.default_rng(5)
    assert st.randint(low, high, (2, 3)).tolist() == rng.integers([0, 10, 20], [5, 15, 25], (2, 3)).tolist()
    assert st.randperm(high).tolist() == rng.permutation([5, 15, 25]).tolist()
    for name in "uniform", "normal":
        found = getattr(nn.init, name + "_")(st.zeros(2, 3, dtype=st.float64), low, high)
        assert found.tolist() == getattr(rng, name)([0, 10, 20], [5, 15, 25], (2, 3)).tolist()


def test_batch_norm_takes_a_shape():
    x = st.tensor([[1.0, 2.0], [3.0, 6.0]])
    assert nn.BatchNorm1d(x.shape[1:])(x).equal(nn.BatchNorm1d(2)(x))


def test_type_as_takes_an_array():
    assert st.ones(1).type_as(np.ones(2)).dtype is st.float64


def test_samples_may_be_any_numbers():
    assert default_collate([decimal.Decimal("0.5"), fractions.Fraction(1, 4)]).tolist() == [0.5, 0.25]
    assert default_collate([np.array([1, 2.5], object)] * 2).tolist() == [[1, 2.5]] * 2


def test_samples_are_not_truncated():
    with pytest.raises(ValueError, match=r"lengths \[2, 3\]"):
        default_collate([(1, 2), (3, 4, 5)])
