# SPDX-License-Identifier: AGPL-3.0-or-later
"""Empty lists and tensors as the dim of a reduction."""
import numpy as np
import pytest

import spiraltorch as st

X = st.tensor([[1.0, 5.0], [-3.0, 0.0]])


@pytest.mark.parametrize("name, pytorch", [("sum", 3), ("mean", 0.75), ("var", 10.9167), ("std", 3.3040), ("norm", 5.9161)])
def test_an_empty_dim_means_all_axes(name, pytorch):
    assert getattr(X, name)(dim=[]).item() == pytest.approx(pytorch, abs=1e-4)
    assert getattr(st, name)(X, dim=(), keepdim=True).shape == (1, 1)


def test_an_empty_dim_means_no_axis_for_numpy():
    assert np.sum(X, axis=()).equal(X) and np.mean(X, axis=()).equal(X)


def test_a_scalar_accepts_any_dim():
    assert st.tensor(2.0).sum(1).item() == st.tensor(2.0).max(1).values.item() == 2


def test_a_tensor_given_as_dim_by_keyword_is_an_axis():
    assert [each.tolist() for each in X.max(dim=st.tensor(1))] == [[5, 0], [1, 1]]
    assert (X.all(st.tensor(1)).tolist(), X.amax(st.tensor(1)).tolist()) == ([True, False], [5, 0])
    assert X.median(st.tensor(1)).values.tolist() == [1, -3]
    assert [each.tolist() for each in st.min(X, dim=st.tensor(1))] == [[1, -3], [0, 0]]
