# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every cell of the guide's table of defaults, measured by calling the functions."""
import functools
import re

import pytest
from project_paths import ROOT

import spiraltorch as st

np = pytest.importorskip("numpy")

SECTION = (ROOT / "docs/reference/inputs.md").read_text("utf-8").partition("\n## Defaults\n")[2].partition("\n## ")[0]
CELLS = [[cell.strip() for cell in line.split("|")[1:-1]] for line in SECTION.splitlines() if line.startswith("| `")]
ROWS = {name: cells for names, *cells in CELLS for name in re.findall(r"`([\w.]+)`", names)}


def sketched(x):
    sketch = st.QuantileSketch()
    sketch.add(x)
    return sketch.quantile(0.5)


# Calls of the functions that need more arguments than x. A window has five elements, or all that there are.
CALLS = {
    "quantile": lambda x: st.quantile(x, 0.5),
    "nanquantile": lambda x: st.nanquantile(x, 0.5),
    "trimmed_mean": lambda x: st.trimmed_mean(x, 0.25),
    "sigma_clip": lambda x: sum(st.sigma_clip(x)[1:]) / 2,
    "stream_quantile": lambda x: st.stream_quantile([x], 0.5),
    "QuantileSketch": sketched,
    "rolling_median": lambda x: st.rolling_median(x, 5, min_count=1)[-1],
    "rolling_quantile": lambda x: st.rolling_quantile(x, 0.5, 5, min_count=1)[-1],
    "rolling_mad": lambda x: st.rolling_mad(x, 5, min_count=1)[-1],
    "rolling_rank": lambda x: st.rolling_rank(x, 5, min_count=1, pct=True)[-1],
    "rankdata": lambda x: st.rankdata(x)[-1],
    "median_filter": lambda x: st.median_filter(x, len(x), mode="wrap")[-1],
    "quantile_filter": lambda x: st.quantile_filter(x, 0.5, len(x), mode="wrap")[-1],
    "midk": lambda x: st.midk(x, 1).values,
    "topk": lambda x: st.topk(x, 2).values[..., 1:],
    "bottomk": lambda x: st.bottomk(x, x.shape[-1]).values[..., -2:-1],
    "rank_window": lambda x: st.rank_window(x, 1, 2, descending=True).values,
}
# A spread shows its middle only in other data. These have the spread on the right if the middle of two elements is their mean.
SPREADS = {"mad": ([0, 0, 2, 8], 1), "rolling_mad": ([0, 0, 2, 8], 1), "iqr": ([1, 2, 4], 1.5)}


def function_of(name):
    return functools.reduce(getattr, name.split("."), st)


def result(name, x):
    return np.asarray((CALLS.get(name) or function_of(name))(np.array(x, float) if isinstance(x, list) else x))


def test_every_statistic_has_a_row():
    statistic = re.compile(r"median|quantile|rank|(top|mid|bottom)k$|^(mad|iqr|trimmed_mean|sigma_clip|rolling_mad)$")
    documented_elsewhere = {"product_topk", "sparse_topk", "stream_topk"}
    assert {name for name in st.__all__ if statistic.search(name)} - set(ROWS) == documented_elsewhere


@pytest.mark.parametrize("name", [name for name, cells in ROWS.items() if cells[0]])
def test_the_middle(name):
    if name in SPREADS:
        assert ROWS[name][0] == "2.5" and result(name, SPREADS[name][0]) == SPREADS[name][1]
    else:
        assert result(name, [1, 2, 3, 4]).item() == pytest.approx(float(ROWS[name][0]))


@pytest.mark.parametrize("name", ROWS)
def test_nan(name):
    found = result(name, [np.nan, 1, 4, 8, 2]).item()
    alike = {"propagates": np.nan, "omitted": result(name, [1, 4, 8, 2]).item(), "greatest": result(name, [99, 1, 4, 8, 2]).item()}
    assert found == pytest.approx(alike[ROWS[name][1]], nan_ok=True)
    assert ROWS[name][1] == "propagates" or alike["omitted"] != alike["greatest"]


@pytest.mark.parametrize("name", ROWS)
def test_the_axis(name):
    cells = np.array([[5.0, 1, 9], [2, 30, 4], [70, 8, 3]])
    if ROWS[name][2] == "the last":
        expected = result(name, cells[-1]) if name.startswith("rolling") else [result(name, row) for row in cells]
        np.testing.assert_array_equal(result(name, cells)[-1] if name.startswith("rolling") else result(name, cells), expected)
    else:
        assert ROWS[name][2] == "all"
        np.testing.assert_array_equal(result(name, cells).ravel()[-1], 5 if "filter" in name else result(name, cells.ravel()))


@pytest.mark.parametrize("package", ["pandas", "polars"])
@pytest.mark.parametrize("name", ROWS)
def test_a_table(name, package):
    cells = np.array([[5.0, 1, 9], [2, 30, 4], [70, 8, 3]])
    table, rule = pytest.importorskip(package).DataFrame(dict(zip("abc", cells.T, strict=True))), ROWS[name][3]
    if rule == "an error":
        with pytest.raises(ValueError, match="data frame"):
            result(name, table)
    else:
        expected = {"all cells": lambda: result(name, cells.ravel()), "an image": lambda: np.full(3, np.median(cells))}[rule]()
        np.testing.assert_array_equal(result(name, table), expected)


def test_a_table_of_one_column_loses_its_axis_by_key_unless_it_is_of_pandas():
    column, keys = {"a": [1.0, 2, 3, 4]}, [0, 0, 1, 1]
    assert st.median(pytest.importorskip("pandas").DataFrame(column), by=keys).values.shape == (2, 1)
    for table in (pytest.importorskip("polars").DataFrame(column), pytest.importorskip("pyarrow").table(column)):
        assert st.median(table, by=keys).values.shape == st.median(table, offsets=[0, 2, 4]).shape == (2,)
        assert st.topk(table, 1, by=keys).values.shape == (2, 1)
