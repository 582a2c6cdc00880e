# SPDX-License-Identifier: AGPL-3.0-or-later
"""Quantiles and top-k of columns with chunks and nulls have the dtypes and the bits of the joined column, with NaN for the nulls.

tests/unit/algorithms/test_columns.c has the kinds of data, the instruction sets and the fallbacks.
"""
from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

np = pytest.importorskip("numpy")

import random_columns as draw  # noqa: E402

import spiraltorch as st  # noqa: E402
from spiraltorch import _engine  # noqa: E402

LONG = 40_000
SAME_SCALARS = {np.intc: np.int32, np.uintc: np.uint32}  # on Windows, one dtype has two classes


def outcome(call: Callable[[], Any]) -> Any:
    try:
        result = call()
    except (st.Error, ValueError, IndexError, TypeError) as error:
        return type(error), str(error)
    parts = result if isinstance(result, tuple) else [result]
    return [(SAME_SCALARS.get(type(part), type(part)), part.dtype, part.shape, part.tobytes()) for part in parts]


def paths_of(call: Callable[[], Any]) -> list[str]:
    return _engine.trace(call)["paths"].split()


def drawn(random: Any, dtype: str, rows: int) -> tuple[Any, Any, Any]:
    """Return values, their nulls, and both as one array."""
    values = (draw.pick(random, [0.6, 40]) * random.standard_normal(rows)).round().astype("i8" if dtype[0] == "u" else dtype).astype(dtype)
    values = values >> 12 if dtype == "u8" else values  # floats have both zeros
    if dtype[0] == "f" and random.integers(3) == 0:
        values[random.integers(rows, size=3)] = np.nan
    nulls = draw.nulls_of(random, rows)
    return values, nulls, np.where(nulls, np.array(np.nan, dtype if dtype[0] == "f" else "f8"), values) if nulls.any() else values


def calls_of(random: Any, rows: int) -> list[Callable[..., Any]]:
    nan, method = draw.pick(random, ["omit", "omit", "propagate", "error"]), draw.pick(random, ["linear", "lower", "hazen"])
    q, k = draw.pick(random, [0.9, [0, 0.5, 1], np.linspace(0, 1, 21), []]), min(rows, draw.pick(random, [0, 1, 30, 1000, rows]))
    rule = draw.pick(random, ["greatest", "least", "last", "error"])
    return [partial(st.median, nan=nan), partial(st.quantile, q=q, method=method, nan=nan, keepdim=bool(random.integers(2))),
            partial(st.topk, k=k, nan=rule), partial(st.bottomk, k=k, sorted=False, nan=rule, device="cpu")]


class Undeclared(draw.ArrowColumn):
    """Like the result of a query, it may be exported only once, so Python decodes it."""


@pytest.mark.parametrize("dtype", draw.NUMBERS)
@pytest.mark.parametrize("container", ["Arrow", "query", "pandas"])
def test_results_are_those_of_the_joined_column(container: str, dtype: str) -> None:
    random = np.random.default_rng([len(container), draw.NUMBERS.index(dtype)])
    for rows in [1, 9, 70, 1025, 3000, *[LONG + 13] * 4]:
        values, nulls, joined = drawn(random, dtype, rows)
        if container == "pandas":
            x = draw.pandas_column(random, pytest.importorskip("pandas"), values, nulls)
        else:
            x = draw.arrow_column(random, values, nulls)
            x = Undeclared(x.nodes) if container == "query" else x
        for call in calls_of(random, rows):
            assert outcome(partial(call, x)) == outcome(partial(call, joined)), (rows, call)


def long_column(dtype: str = "i4", offset: int = 0) -> Any:
    values = (np.random.default_rng(0).permutation(LONG) + offset).astype(dtype)
    return draw.arrow_column(np.random.default_rng(0), values, values == offset)


@pytest.mark.parametrize("kind", [draw.ArrowColumn, Undeclared])
def test_long_columns_are_not_copied(kind: type) -> None:
    x = kind(long_column().nodes)
    for device in ("auto", "cpu", "".join(["au", "to"])):
        assert "column/filter" in paths_of(partial(st.median, x, nan="omit", device=device))
        assert "column/filter" in paths_of(partial(st.quantile, x, [0.1, 0.9], -1, nan="omit", device=device))
        assert "column/threshold" in paths_of(partial(st.top_k, x, 5, axis=0))
        assert "column/threshold" in paths_of(partial(st.topk, x, 5, None, device=device))


def test_other_options_still_apply() -> None:
    x, out = long_column(), (np.empty(2), np.empty(2, "i8"))
    joined = np.random.default_rng(0).permutation(LONG).astype("f8")
    joined[joined == 0] = np.nan
    for call in [partial(st.topk, k=2, out=out, nan="greatest"), partial(st.topk, k=2, lengths=np.array(5)),
                 partial(st.midk, k=3, nan="greatest"), partial(st.topk2d, k=1),
                 partial(st.rank_window, lo=5, hi=9), partial(st.topk, k=1, dim=1), partial(st.topk, k=LONG + 1), partial(st.median, dim=1),
                 partial(st.topk, k=1, device="nowhere"), partial(st.median, device="nowhere"), partial(st.topk, k=1, nan="omit"),
                 partial(st.quantile, q=0.5, weights=np.arange(LONG), nan="omit")]:
        assert outcome(partial(call, x)) == outcome(partial(call, joined)), call
    assert st.topk(x, 2, out=out).values is out[0]


@pytest.mark.parametrize("kind", [draw.ArrowColumn, Undeclared])
@pytest.mark.parametrize(("dtype", "offset"), [("i8", 2**53 - LONG + 1), ("i8", -2**53 - 1), ("u8", 2**62)])
def test_selected_integers_are_never_rounded(kind: type, dtype: str, offset: int) -> None:
    x, is_top = kind(long_column(dtype, offset).nodes), offset > 0
    extreme = offset + (LONG - 1 if is_top else 1)
    one = st.quantile(x, int(is_top), method="lower", nan="omit")
    assert (one.dtype, int(one)) == (dtype, extreme)
    assert st.quantile(x, [int(is_top)], method="lower", nan="omit").tolist() == [extreme]
    best = st.topk(x, 2, largest=is_top, nan="greatest" if is_top else "least").values
    assert (best.dtype, best.tolist()) == (dtype, [None, extreme])
    assert np.isnan(st.median(x, method="lower", nan="propagate"))
    if offset < 2**53:  # the other end fits
        assert st.topk(x, 1, largest=not is_top, nan="last").values.dtype == "f8"


def test_small_integers_of_polars_give_float32() -> None:
    pl = pytest.importorskip("polars")
    x = pl.Series([3, None, 9], dtype=pl.Int16)
    assert outcome(lambda: st.topk(x, 2, nan="greatest")) == outcome(lambda: st.topk(np.array([3, np.nan, 9], "f4"), 2, nan="greatest"))
    assert st.median(x, nan="omit").dtype == st.topk(x.cast(pl.Int32), 2, nan="greatest").values.dtype == "f8"


@pytest.mark.parametrize("dtypes", ["f4 f4", "f2 f2", "i4 i4 i4", "i2 i8", "u1 f8 f4", "i8 f4 f2", "u2 i1", "i2 f4"])
def test_the_columns_of_a_frame(dtypes: str) -> None:
    random = np.random.default_rng(len(dtypes))
    for _ in range(5):
        values, nulls, joined = zip(*(drawn(random, dtype, LONG) for dtype in dtypes.split()), strict=True)
        frame, matrix = draw.arrow_table(random, list(zip(values, nulls, strict=True))), np.stack(values, 1)
        if np.any(nulls):
            matrix = np.stack(joined, 1).astype(matrix.dtype if matrix.dtype.kind == "f" else "f8")
        for call in calls_of(random, LONG):
            assert outcome(partial(call, frame, dim=0)) == outcome(partial(call, matrix, dim=0)), call


def test_a_frame_is_not_joined_and_rounds_no_integer() -> None:
    random, rows = np.random.default_rng(0), np.arange(LONG)
    frame = draw.arrow_table(random, [(rows, rows == 5), (rows.astype("f4"), rows < 0)])
    assert {"reader/long_frame", "column/filter"} <= set(paths_of(lambda: st.median(frame, 0, nan="omit")))
    assert {"reader/long_frame_topk", "column/threshold"} <= set(paths_of(lambda: st.topk(frame, 9, 0)))
    frame = draw.arrow_table(random, [(rows + 2**53, rows == 5), (rows.astype("f4"), rows < 0)])
    for call in (partial(st.median, frame, 0, nan="omit"), partial(st.topk, frame, 9, 0)):
        with pytest.raises(ValueError, match="rounds integers"):
            call()


@pytest.mark.parametrize("dtype", ["Float64", "Int32", "Int64", "float32[pyarrow]", "int64[pyarrow]"])
def test_the_flag_reads_nullable_columns_in_place(dtype: str) -> None:
    pd = pytest.importorskip("pandas")
    if "pyarrow" in dtype:
        pytest.importorskip("pyarrow")
    x = pd.Series(np.random.default_rng(0).integers(1000, size=LONG + 1), dtype=dtype)
    x[[5, 700, LONG]] = None
    median, largest, smallest = x.median(), x.nlargest(9), x.nsmallest(9)
    with st.accelerate():
        assert (type(x.median()), x.median()) == (type(median), median)
        pd.testing.assert_series_equal(x.nlargest(9), largest)
        pd.testing.assert_series_equal(x.nsmallest(9), smallest)
        assert "column/filter" in paths_of(x.median)
        assert "column/threshold" in paths_of(lambda: x.nlargest(9))


def test_the_flag_leaves_nan_that_is_not_null_to_pandas() -> None:
    pd = pytest.importorskip("pandas")
    values = np.arange(LONG, dtype="f8")
    values[9] = np.nan
    x = pd.Series(pd.arrays.FloatingArray(values, np.arange(LONG) == 5))
    median, largest = x.median(), x.nlargest(3)
    with st.accelerate():
        assert repr(x.median()) == repr(median)
        pd.testing.assert_series_equal(x.nlargest(3), largest)
        assert "column/threshold" not in paths_of(lambda: x.nlargest(3))


def test_a_lazy_frame_is_told_to_collect():
    polars = pytest.importorskip("polars")
    with pytest.raises(TypeError, match=r"x: is a lazy frame.*collect\(\) first"):
        st.median(polars.LazyFrame({"a": [1, 2]}))
