# SPDX-License-Identifier: AGPL-3.0-or-later
"""The labels of keys, weights, lengths, times and filters must agree with each other, also if the values have none."""
import numpy as np
import pytest

import spiraltorch as st

pd = pytest.importorskip("pandas")
ROWS, VALUES = list("abcd"), np.array([1.0, 2.0, 3.0, 4.0])
MATRIX = np.arange(8.0).reshape(4, 2)


def column(values):
    return pd.Series(values, ROWS)


KEYS = column([1, 1, 2, 2])
# A call, the argument whose rows are then reordered, and the result.
CALLS = {
    "keys and weights": (lambda x, w: st.median(x, by=KEYS, weights=w).values, column([9.0, 1, 1, 9]), [1, 4]),
    "listed keys and weights": (lambda x, w: st.quantile(x, 0.5, by=[np.zeros(4), KEYS], weights=w).values, column([9.0, 1, 1, 9]), [1, 4]),
    "table of keys": (lambda x, w: st.median(x, by=KEYS.to_frame(), weights=w).values, column([9.0, 1, 1, 9]), [1, 4]),
    "two keys": (lambda x, k: st.median(x, by=[KEYS, k], method="lower").values, KEYS, [1, 3]),
    "times and keys": (lambda x, k: st.rolling_median(x, 2, times=column([0, 1, 2, 3]), by=k), KEYS, [1, 1.5, 3, 3.5]),
    "times and listed keys": (lambda x, k: st.rolling_median(x, 2, times=column([0, 1, 2, 3]), by=[np.zeros(4), k]), KEYS,
                              [1, 1.5, 3, 3.5]),
    "the same for a spread": (lambda x, k: st.rolling_mad(x, 2, times=column([0, 1, 2, 3]), by=k), KEYS, [0, 0.5, 0, 0.5]),
    "starts and ends": (lambda x, e: st.rolling_median(x, (column([0, 0, 0, 0]), e)), column([1, 2, 3, 4]), [1, 1.5, 2, 2.5]),
    "weights and lengths": (lambda x, n: st.median(MATRIX, 1, weights=pd.DataFrame([[1, 9]] * 4, ROWS), lengths=n), column([1, 2, 1, 2]),
                            [0, 3, 4, 7]),
    "two lists for each query": (lambda x, o: st.nearest(MATRIX, MATRIX, 1, metric="l2", search=column([[0, 1]] * 4), leave_out=o)[1][:, 0],
                                 column([[0], [1], [0], [1]]), [1, 0, 1, 0]),
    "two masks": (lambda x, m: st.nearest(MATRIX[:1], MATRIX, 1, metric="l2", search=column([True, True, True, False]), leave_out=m)[1][0],
                  column([True, False, False, False]), [1]),
}


@pytest.mark.parametrize("container", [np.asarray, list, st.from_numpy])
@pytest.mark.parametrize(("call", "argument", "expected"), CALLS.values(), ids=CALLS)
def test_another_order_is_an_error(container, call, argument, expected):
    x = container(VALUES)
    assert call(x, argument).tolist() == call(x, argument.to_numpy()).tolist() == expected
    with pytest.raises(ValueError, match="has other labels than"):
        call(x, argument.loc[list("badc")])


@pytest.mark.parametrize("container", [np.asarray, np.ndarray.tolist])
def test_the_filters_of_an_index_are_compared_with_each_other(container):
    index = st.Index(MATRIX, metric="l2")
    search, leave_out = column([[0, 1], [1, 2], [2, 3], [3, 0]]), column([[0], [1], [2], [3]])
    assert index.search(container(MATRIX), 1, search, leave_out)[1].tolist() == [[1], [2], [3], [0]]
    with pytest.raises(ValueError, match="leave_out: has other labels than search"):
        index.search(container(MATRIX), 1, search, leave_out.loc[list("badc")])


def test_unrelated_labels_are_an_error():
    for x, partner in (VALUES, "by"), (column(VALUES), "x"):
        with pytest.raises(ValueError, match=f"weights: has other labels than {partner}"):
            st.median(x, by=KEYS, weights=pd.Series([9.0, 1, 1, 9]))
    with pytest.raises(ValueError, match=r"window\[1\]: has other labels than window\[0\]"):
        st.rolling_median(VALUES, (column([0, 0, 0, 0]), pd.Series([1, 2, 3, 4])))


def test_dimensions_of_xarray():
    xr = pytest.importorskip("xarray")
    with pytest.raises(ValueError, match="has the dimensions"):
        st.median(VALUES, by=xr.DataArray([1, 1, 2, 2], dims="site"), weights=xr.DataArray(VALUES, dims="time"))
