# SPDX-License-Identifier: AGPL-3.0-or-later
"""A statistic over several axes has the bits and the layout of the same statistic of contiguous rows, whatever the input's layout."""
import itertools

import numpy as np
import pytest

import spiraltorch as st

STATISTICS = {
    "median": st.median,
    "quantiles": lambda x, dim: st.quantile(x, [0.45, 0.5, 0.9], dim, nan="omit"),
    "mad": st.mad,
    "iqr": lambda x, dim: st.iqr(x, dim, q=(0.45, 0.55), method="lower"),
    "sigma_clip": lambda x, dim: st.sigma_clip(x, 2, dim).upper,
}


def layouts(x):
    for order in itertools.permutations(range(3)):
        yield x.transpose(order)
    yield from (x[::-1, :, ::-1], x[:, 1:, ::2].T, x[:, :1].T, np.broadcast_to(x[0], x.shape).T, x.astype(x.dtype.newbyteorder()).T)


def contiguous_rows(x, axes):
    moved = np.moveaxis(x, axes, range(-len(axes), 0))
    return np.ascontiguousarray(moved, x.dtype.newbyteorder("=")).reshape(*moved.shape[:-len(axes)], -1)


@pytest.mark.parametrize("name", STATISTICS)
@pytest.mark.parametrize(("dtype", "shape"), [("f8", (4, 5, 6)), ("f2", (9, 3, 20)), ("f4", (210, 3, 230)), ("i1", (40, 50, 7))])
def test_layouts_do_not_change_the_bits(name, dtype, shape):
    normal = np.random.default_rng(0).standard_normal(shape)
    for values in (normal * 20, normal.round(), np.maximum(normal - 1, 0)):  # rounding gives zeros of both signs
        for x, axes in itertools.product(layouts(values.astype(dtype)), [None, (0, 1), (0, 2), (1, 2)]):
            found, expected = STATISTICS[name](x, axes), STATISTICS[name](contiguous_rows(x, axes or (0, 1, 2)), -1)
            assert (found.dtype, found.shape, found.tobytes()) == (expected.dtype, expected.shape, expected.tobytes())
            assert found.flags.c_contiguous


@pytest.mark.parametrize("dtype", ["f8", "i8"])
def test_sums_and_positions_follow_c_order(dtype):
    for x in layouts((np.random.default_rng(1).standard_normal((30, 20, 50)) * 1e17).astype(dtype)):
        assert st.trimmed_mean(x, 0.1) == st.trimmed_mean(x.ravel(), 0.1)
        assert np.array_equal(st.rankdata(x, method="ordinal").ravel(), st.rankdata(x.ravel(), method="ordinal"))


def test_the_error_for_nan_names_the_first_in_c_order():
    x = np.ones((3, 4))
    x[0, 3] = x[2, 0] = np.nan
    with pytest.raises(st.Error, match="column 2 "):
        st.median(x.T, nan="error")


@pytest.mark.parametrize("name", STATISTICS)
def test_more_than_eight_axes(name):
    x = np.random.default_rng(2).random((2,) * 10)
    assert np.array_equal(STATISTICS[name](x, (0, 3, 4, 9)), STATISTICS[name](contiguous_rows(x, (0, 3, 4, 9)), -1))
