# SPDX-License-Identifier: AGPL-3.0-or-later
"""Columns of timestamps and durations are read in place, and give what a matrix of the same times gives."""
import tracemalloc

import pytest

import spiraltorch as st
from spiraltorch import _engine

np = pytest.importorskip("numpy")
pa = pytest.importorskip("pyarrow")

NAT, LONG = -2**63, 40_013


def drawn(rows, nulls, nats, unit):
    """Return an Arrow column with chunks at odd bits, in which NaT may also be valid, and the same times in NumPy."""
    random = np.random.default_rng(rows)
    ticks = random.integers(-2**62, 2**62, rows) if unit == "M8[ns]" else random.integers(-50, 50, rows)
    is_null = random.random(rows) < nulls
    ticks[{"none": [], "late": [rows - 1], "many": random.random(rows) < 0.3, "hidden": is_null}[nats]] = NAT
    whole = pa.array(ticks, mask=is_null).view(pa.from_numpy_dtype(np.dtype(unit)))
    cuts = [0, rows // 7, rows // 7, rows // 2 + 1, rows]
    chunks = [whole[start:end] for start, end in zip(cuts, cuts[1:], strict=False)]
    return pa.chunked_array(chunks), np.where(is_null, NAT, ticks).view(unit)


def outcome(function, x, *arguments, **words):
    try:
        result = function(x, *arguments, **words)
    except st.Error as error:
        return error.status, str(error).partition(" is ")[0]
    return [(part.dtype, part.tobytes()) for part in (result if isinstance(result, tuple) else [result])]


@pytest.mark.parametrize("nats", ["none", "late", "many", "hidden"])
@pytest.mark.parametrize("nulls", [0, 0.001, 0.4, 1])
@pytest.mark.parametrize(("rows", "unit"), [(1, "m8[s]"), (203, "M8[ns]"), (LONG, "M8[ns]"), (LONG, "m8[ms]")])
def test_results_are_those_of_a_matrix(rows, unit, nulls, nats):
    column, times = drawn(rows, nulls, nats, unit)
    for nan in ("greatest", "least", "last", "omit", "error"):
        for largest, k in ((True, min(rows, 100)), (False, min(rows, 100)), (True, min(rows, 203))):
            words = {"k": k, "largest": largest, "sorted": k != 203, "nan": nan}
            wanted = outcome(st.topk, times[None], **words)
            for x in (column, times, np.repeat(times, 2)[::2]):
                assert outcome(st.topk, x, **words) == wanted, words
    for nan in ("propagate", "omit", "error"):
        for q, method in ((0.5, "lower"), ([0, 0.3, 1], "linear"), (0.77, "hazen"), (0.5, "midpoint"), ([], "linear")):
            words = {"method": method, "nan": nan}
            assert outcome(st.quantile, column, q, **words) == outcome(st.quantile, times, q, **words), (q, words)


@pytest.mark.parametrize("negative", [None, 70, LONG - 1])  # in a whole word of the search, and in its tail
def test_the_earliest_times_beside_nat(negative):
    times = np.arange(LONG)[::-1].astype("M8[s]")
    times[1::10] = "NaT"
    times[[] if negative is None else negative] = np.datetime64(-5, "s")
    assert outcome(st.bottomk, times, 3) == outcome(st.bottomk, times[None], 3)


def test_the_shape_of_quantiles():
    column, times = drawn(203, 0.1, "none", "M8[ns]")
    assert type(st.median(column, method="lower", nan="omit")) is np.datetime64
    assert st.quantile(column, [0.1, 0.2], keepdim=True, nan="omit").shape == (2, 1)


class Query:
    """It may be exported only once, so Python decodes it."""

    def __init__(self, column):
        self.__arrow_c_stream__ = column.__arrow_c_stream__

    def __arrow_c_stream__(self, requested_schema=None):
        raise AssertionError("the instance has its own")


@pytest.mark.parametrize("container", ["pyarrow", "query", "polars", "pandas with Arrow", "pandas"])
def test_nothing_is_copied(container):
    column, times = drawn(10 * LONG, 0.03, "none", "M8[ns]")
    x = {"pyarrow": lambda: column, "query": lambda: Query(column),
         "polars": lambda: pytest.importorskip("polars").from_arrow(column, rechunk=False),
         "pandas with Arrow": lambda: pytest.importorskip("pandas").Series(column, dtype="timestamp[ns][pyarrow]"),
         "pandas": lambda: pytest.importorskip("pandas").Series(times).dt.tz_localize("UTC")}[container]()
    calls = [(lambda x: st.topk(x, 1000, nan="omit"), "column/threshold"), (lambda x: st.bottomk(x, 1000), "column/threshold"),
             (lambda x: st.median(x, method="linear", nan="omit"), "column/filter")]
    for call, path in calls[:2] if container == "pandas" else calls:
        assert outcome(call, x) == outcome(call, times[None] if path == "column/threshold" else times)
        tracemalloc.start()  # which sees NumPy's arrays
        paths = _engine.trace(lambda call=call: call(x))["paths"].split()
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        assert path in paths and not any("copy" in each for each in paths) and peak < times.nbytes / 8
