# SPDX-License-Identifier: AGPL-3.0-or-later
"""Grouped.to_pandas and to_polars convert the plain columns of a table in one piece, and keep their order among the others."""
from __future__ import annotations

from typing import Any
from unittest import mock

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch._results import to_frames

pd = pytest.importorskip("pandas")

KEYS = np.arange(12) % 3


def table() -> Any:
    frame = pd.DataFrame(np.random.default_rng(0).random((12, 30))).add_prefix("x")
    frame.loc[KEYS == 1, "x2"] = np.nan
    return frame.assign(x3=np.arange(12))


@pytest.mark.parametrize("nullable", [[], ["x0", "x7"]], ids=["plain", "mixed"])
def test_only_keys_and_extension_types_get_a_series(nullable: list[str]) -> None:
    frame, q = table().astype(dict.fromkeys(nullable, "Float64")), [0.0, 1.0]
    result = st.quantile(frame, q, by=KEYS, method="linear", nan="omit")
    with mock.patch.object(to_frames, "_series", wraps=to_frames._series) as convert:
        found = result.to_pandas()
    assert convert.call_count == 1 + len(q) * len(nullable)
    groups = frame.astype({"x3": "f8"}).groupby(KEYS)
    ends = {0.0: groups.min(), 1.0: groups.max()}
    expected = pd.concat({(name, each): ends[each][name] for name in frame for each in q}, axis=1)
    pd.testing.assert_frame_equal(found, expected)


@pytest.mark.parametrize("library", ["polars", "pyarrow"])
def test_polars_gets_nulls_and_names(library: str) -> None:
    pl, columns = pytest.importorskip("polars"), {name: column.to_numpy() for name, column in table().drop(columns="x3").items()}
    frame = pl.DataFrame(columns) if library == "polars" else pytest.importorskip("pyarrow").table(columns)
    result = st.quantile(frame, 0.0, by=KEYS, method="lower", nan="omit")
    with mock.patch.object(to_frames, "_series", wraps=to_frames._series) as convert:
        found = result.to_polars()
    expected = pl.DataFrame({"key": KEYS} | columns, nan_to_null=True).group_by("key", maintain_order=True).min()
    assert convert.call_count == 1 and found.equals(expected) and found.schema == expected.schema and found["x2"].null_count() == 1


def test_elements_get_the_dtypes_of_their_columns_back() -> None:
    frame = table().astype({"x3": "i4", "x5": "f4"})
    result = st.median(frame, by=KEYS, method="lower", nan="omit")
    expected = frame.groupby(KEYS).quantile(0.5, interpolation="lower").astype(frame.dtypes)
    pd.testing.assert_frame_equal(result.to_pandas(), expected, check_exact=True)


def test_a_frame_does_not_share_memory_with_its_result() -> None:
    result = st.median(table(), by=KEYS, method="linear")
    assert not np.shares_memory(result.to_pandas().to_numpy(), result.values)
