# SPDX-License-Identifier: AGPL-3.0-or-later
"""accelerate() picks the elements that the installed library picks, also if that computes ranks in float32."""
import functools

import numpy as np
import pytest

import spiraltorch as st
import spiraltorch.numpy
from spiraltorch._core.declined import Declined
from spiraltorch._select import numpy_functions, quantile_rules

METHODS = ["linear", "lower", "higher", "midpoint", "nearest"]
QUANTILES = [0.999, 0.9985, 0.29, 0.573, 0.001, 0.0, 1.0]


@pytest.mark.torch
@pytest.mark.parametrize("method", METHODS)
def test_the_quantile_kernel_has_the_ranks_of_pytorch(method):
    torch = pytest.importorskip("torch")
    from spiraltorch._accelerate import torch_patch

    for q in QUANTILES:
        x = (torch.arange(1001.0) - round(q * 1000)).repeat(3, 1)  # near 0, so that all digits of the rank's fraction show
        x[1, 5] = torch.nan
        for args in ((x[0], q), (x.T, torch.tensor(q), 0, True), (x, torch.tensor([q, q]), -1)):
            torch.testing.assert_close(torch_patch._quantile(*args, interpolation=method), torch.quantile(*args, interpolation=method),
                                       rtol=0, atol=1.2e-7, equal_nan=True)


@pytest.mark.parametrize("q", [50, 50.0, [10, 30, 50]])
@pytest.mark.parametrize("method", [*METHODS, "closest_observation", "inverted_cdf", "averaged_inverted_cdf"])
def test_a_rank_between_two_elements_is_rounded_as_by_the_installed_numpy(method, q):
    for count in range(3, 8):
        a = np.arange(float(count))
        np.testing.assert_allclose(st.numpy.percentile(a, q, method=method), np.percentile(a, q, method=method))


@pytest.fixture
def replace_nanquantile(monkeypatch):
    """Make a function stand for the installed NumPy's."""
    def forget():
        for each in (quantile_rules.model, quantile_rules.has_same_ranks):
            each.cache_clear()
        st.numpy._FUNCTIONS["nanquantile"].rules.clear()

    forget()
    yield functools.partial(monkeypatch.setitem, quantile_rules.ORIGINALS, "nanquantile")
    forget()


@pytest.mark.parametrize("method", METHODS)
def test_a_numpy_that_rounds_q_to_the_dtype_gets_the_call(method, replace_nanquantile):
    def rounding(a, q, *args, **kwargs):
        return np.nanquantile(a, np.array([q], a.dtype), *args, **kwargs)[0].astype(a.dtype)

    replace_nanquantile(rounding)
    with pytest.raises(Declined):
        numpy_functions.Function("nanquantile").answer(np.arange(1001, dtype="f4"), 0.999, None, None, method, False)


def test_a_numpy_with_unknown_ranks_gets_the_call(replace_nanquantile):
    def shifted(a, q, *args, **kwargs):
        return np.nanquantile(a, q * (1 - 1e-6), *args, **kwargs)

    replace_nanquantile(shifted)
    a = np.arange(1001, dtype="f4")
    assert st.numpy.nanquantile(a, 0.5, method="lower") == 499
