# SPDX-License-Identifier: AGPL-3.0-or-later
"""A wrapper whose export says more than it holds: narwhals adds pandas' row labels."""
import pytest

import spiraltorch as st


@pytest.mark.parametrize("index", [[7, 5, 9], list("xyz"), [[1, 1, 2], [30, 40, 50]]], ids=["integers", "strings", "two levels"])
def test_row_labels_are_no_column(index):
    narwhals, pd = pytest.importorskip("narwhals"), pytest.importorskip("pandas")
    pa = pytest.importorskip("pyarrow")
    table = pd.DataFrame({"k": [0, 1, 0], "a": [0.1, 0.2, 0.5]}, index=index)
    frame = narwhals.from_native(table)
    assert st.quantile(frame.select("a"), 1.0) == 0.5 and st.topk(frame, 1, dim=0).values.tolist() == [[1, 0.5]]
    assert st.quantile(frame["a"], 1.0, by=frame.select("k")).to_pandas().to_dict() == {0: 0.5, 1: 0.2}
    if index == [7, 5, 9]:  # PyArrow makes them one
        assert st.topk(pa.table(table), 1, dim=0).values.tolist() == [[1, 0.5, 9]]
