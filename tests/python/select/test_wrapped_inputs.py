# SPDX-License-Identifier: AGPL-3.0-or-later
"""Wrappers whose exports say more or less than they hold: narwhals adds pandas' row labels, and pint drops a mask."""
import numpy as np
import pytest

import spiraltorch as st


@pytest.mark.parametrize("index", [[7, 5, 9], list("xyz"), [[1, 1, 2], [30, 40, 50]]], ids=["integers", "strings", "two levels"])
def test_row_labels_are_no_column(index):
    narwhals, pd = pytest.importorskip("narwhals"), pytest.importorskip("pandas", minversion="2.2")
    pa = pytest.importorskip("pyarrow")
    table = pd.DataFrame({"k": [0, 1, 0], "a": [0.1, 0.2, 0.5]}, index=index)
    frame = narwhals.from_native(table)
    assert st.quantile(frame.select("a"), 1.0) == 0.5 and st.topk(frame, 1, dim=0).values.tolist() == [[1, 0.5]]
    assert st.quantile(frame["a"], 1.0, by=frame.select("k")).to_pandas().to_dict() == {0: 0.5, 1: 0.2}
    if index == [7, 5, 9]:  # PyArrow makes them one
        assert st.topk(pa.table(table), 1, dim=0).values.tolist() == [[1, 0.5, 9]]


class Quantity:
    """Converts itself as pint's does."""

    magnitude, units = np.ma.array([1.0, 2, 3, 100, 200], mask=[0, 0, 0, 1, 1]), "m"

    def __array__(self, dtype=None, copy=None):
        return np.asarray(self.magnitude)


def test_a_quantity_keeps_its_mask():
    lengths = Quantity()
    assert st.topk(lengths, 1).values.tolist() == [3] and st.median(lengths) == 2
    with pytest.raises(TypeError, match=r"give numpy.ma.filled\(weights.magnitude, "):
        st.quantile(np.ones(5), 0.5, weights=lengths)
