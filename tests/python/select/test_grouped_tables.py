# SPDX-License-Identifier: AGPL-3.0-or-later
"""Grouped.to_pandas: the rows and columns of each function's table, and what a result remembers."""
import copy
import gc
import io
import pickle
import subprocess
import sys
import weakref

import numpy as np
import pytest

import spiraltorch as st

pd = pytest.importorskip("pandas")

LINEAR = {"method": "linear", "nan": "omit"}
DAYS = pd.Series(pd.date_range("2026-03-28", periods=3, tz="Europe/Berlin")[[2, 0, 2, 1, 0, 2]], name="day")
FRAME = pd.DataFrame({"day": DAYS, "host": list("ababab"), "ms": [5.0, 2, 9, np.nan, 7, 1], "size": [1, 2, 3, 4, 5, 6]})


def assert_same(found, expected):
    (pd.testing.assert_series_equal if expected.ndim == 1 else pd.testing.assert_frame_equal)(found, expected, check_freq=False)


def test_a_column_that_cannot_be_ranked_is_named():
    with pytest.raises(TypeError, match=r"^x: .* cannot be ranked; .* or leave out the column 'host'$"):
        st.median(FRAME[["ms", "host"]], by=FRAME.host)


def test_local_days_keep_their_labels():
    assert st.quantile(FRAME.ms, 0.5, by=FRAME.day).to_pandas().loc["2026-03-28"].tolist() == 4.5


@pytest.mark.parametrize("names", ["day", ["day"], ["day", "host"]], ids=str)
@pytest.mark.parametrize("columns", ["ms", ["ms"], ["ms", "size"]], ids=str)
@pytest.mark.parametrize("q", [0.25, [0.25], [0.25, 0.5, 1.0]], ids=str)
def test_quantiles_equal_those_of_groupby(names, columns, q):
    expected = FRAME.groupby(names)[columns].quantile(q)
    expected = expected.unstack() if isinstance(q, list) else expected
    for by in [FRAME[names], *([[FRAME[name] for name in names]] if isinstance(names, list) else [])]:
        found = st.quantile(FRAME[columns], q, by=by, **LINEAR)
        assert_same(found.to_pandas().sort_index(), expected)
        assert_same(found._replace().to_pandas(by=by, x=FRAME[columns], q=q).sort_index(), expected)


@pytest.mark.parametrize("x", [FRAME.ms, FRAME[["ms", "size"]], FRAME.ms.to_numpy()], ids=["series", "frame", "array"])
@pytest.mark.parametrize("call", [
    st.median, st.mad, st.iqr, lambda x, **options: st.trimmed_mean(x, 0.1, **options),
    lambda x, **options: st.sigma_clip(x, **options).lower, lambda x, **options: st.sigma_clip(x, **options).upper,
    lambda x, **options: st.quantile(x, 0.5, weights=np.ones(6), **options)])
def test_every_statistic_remembers(call, x):
    found = call(x, by=FRAME.day)
    table = found.to_pandas()
    assert table.index.name == "day" and table.index.tolist() == DAYS.drop_duplicates().tolist()
    assert table.columns.tolist() == ["ms", "size"] if x.ndim == 2 else table.name == getattr(x, "name", None)
    np.testing.assert_array_equal(table, found.values)


@pytest.mark.parametrize(("call", "positions"), [
    (lambda x, by: st.topk(x, 2, by=by), [5, 2, 4, 1, 3]), (lambda x, by: st.bottomk(x, 2, by=by), [0, 2, 1, 4, 3]),
    (lambda x, by: st.rank_window(x, 1, 3, by=by), [2, 5, 4]), (lambda x, by: st.topk(x, 0, by=by), [])])
def test_ranks_have_a_row_for_each_element(call, positions):
    expected = FRAME.iloc[positions].set_index("day")[["size"]].assign(position=np.array(positions, "i8"))
    assert_same(call(FRAME["size"], FRAME.day).to_pandas(), expected)


def test_ranks_of_a_table_name_their_column():
    found = st.topk(FRAME[["ms", "size"]], 1, by=FRAME.host, nan="last").to_pandas()
    assert found.columns.tolist() == ["column", "value", "position"]
    assert found.reset_index().to_numpy().tolist() == [["a", "ms", 9, 2], ["b", "ms", 2, 1], ["a", "size", 5, 4], ["b", "size", 6, 5]]
    assert st.topk(FRAME[[]], 1, by=FRAME.host).to_pandas().shape == (0, 3)
    assert st.topk(FRAME.ms.rename("position"), 1, by=FRAME.host).to_pandas().columns.tolist() == ["position", "position_"]


def test_values_keep_their_zone_and_their_nulls():
    assert_same(st.median(FRAME.day, by=FRAME.host, method="lower").to_pandas(), FRAME.iloc[[0, 3]].set_index("host").day)
    assert st.topk(FRAME[["day", "day"]], 1, by=FRAME.host).to_pandas().value.dtype == DAYS.dtype
    with pytest.raises(ValueError, match="several time zones"):
        st.topk(FRAME[["day"]].assign(utc=DAYS.dt.tz_convert("UTC")), 1, by=FRAME.host).to_pandas()
    assert st.mad(FRAME.day, by=FRAME.host).to_pandas().dtype.kind == "m"
    for large in (0, 2**60):
        counts = pd.Series([large + 1, None, large + 3, None, large + 2, None], dtype="Int64")
        assert st.topk(counts, 1, by=FRAME.host, nan="last").to_pandas().value.tolist() == [large + 3, pd.NA]
    counts -= large
    assert_same(st.median(counts, by=FRAME.host, **LINEAR).to_pandas(), counts.groupby(FRAME.host).median())
    masked = np.ma.masked_array(np.arange(6), [0, 1] * 3)
    assert st.median(masked, by=FRAME.host, method="lower").to_pandas().tolist() == [2, pd.NA]


@pytest.mark.parametrize("call", [lambda x, **options: st.quantile(x, [0, 0.5, 1], **options), st.median, st.mad,
                                  lambda x, **options: st.topk(x, 3, **options), lambda x, **options: st.rank_window(x, 0, 2, **options),
                                  lambda x, **options: st.trimmed_mean(x, 0.2, **options)])
def test_keys_along_either_axis(call):
    x, by = np.random.default_rng(0).random((9, 3)), np.arange(9) % 3  # all axes of the results have the same length
    for matrix in (x, pd.DataFrame(x, columns=list("abc"))):
        expected = call(matrix, dim=0, by=by).to_pandas()
        assert_same(call(matrix.T, dim=1, by=by).to_pandas(), expected)
        assert_same(call(matrix.T, axis=-1, by=by).to_pandas(), expected)
    last = call(x[:, 2], by=by).to_pandas()
    np.testing.assert_array_equal(expected[expected.column == "c"].iloc[:, 1:] if "column" in expected else expected["c"], last)
    with pytest.raises(ValueError, match="x: has 3 axes"):
        call(x[:, None], dim=0, by=by).to_pandas()


def test_xarray_names_the_axis_and_the_columns():
    xr = pytest.importorskip("xarray")
    x = xr.DataArray([[1.0, 2, 3, 4], [5, 6, 7, 8]], {"site": ["n", "s"], "month": ("time", [1, 2, 1, 2])}, ("site", "time"))
    assert_same(st.median(x, by=x.month, **LINEAR).to_pandas(), x.to_pandas().T.groupby(x.month.to_pandas().rename("month")).median())


def test_tensors():
    found = st.topk(st.tensor([1.0, 4, 2]).bfloat16(), 1, by=st.tensor([7, 7, 8])).to_pandas()
    assert found.reset_index().to_numpy().tolist() == [[7, 4, 1], [8, 2, 2]]


def test_a_result_holds_no_argument_and_shares_nothing_with_its_table():
    frame, q = FRAME.copy(), [0.5, 1.0]
    x, by = frame[["ms", "size"]], frame.day.copy()
    found, references = st.quantile(x, q, by=by, **LINEAR), [weakref.ref(each) for each in (x, by, by.array)]
    expected = found.to_pandas()
    q[0], by.name = 0.0, "other"
    del x, by
    gc.collect()
    assert [each() for each in references] == [None] * 3
    assert_same(found.to_pandas(), expected)
    found = st.median(np.ones(2), by=np.arange(2))
    table = found.to_pandas()
    found.keys[:] = found.values[:] = 9
    assert table.to_dict() == {0: 1, 1: 1}


def test_it_is_still_a_tuple_of_three():
    found = st.median(FRAME.ms, by=FRAME.day)
    assert len(found) == 3 and list(found._asdict()) == ["keys", "values", "indices"] and repr(found).startswith("Grouped(keys=")


def test_copies_remember():
    found = st.quantile(FRAME[["ms", "size"]], [0.5, 1], by=[FRAME.day, FRAME.host.astype("category")])
    for again in (copy.copy(found), copy.deepcopy(found), *(pickle.loads(pickle.dumps(found, protocol)) for protocol in range(6))):
        assert_same(pickle.loads(pickle.dumps(again)).to_pandas(), found.to_pandas())


def test_a_pickle_loads_without_pandas():
    program = "import pickle, sys; sys.modules['pandas'] = None; print(pickle.load(sys.stdin.buffer).values.tolist())"
    stored = pickle.dumps(st.median(FRAME[["size"]], by=FRAME.day, method="lower"))
    done = subprocess.run([sys.executable, "-c", program], input=stored, capture_output=True, check=True)
    assert done.stdout.strip() == b"[[3], [2], [4]]"


@pytest.mark.parametrize("missing", [np.nan, pd.NA], ids=["str", "string"])
def test_labels_in_arrows_memory_are_restored_without_pyarrow(missing):
    pytest.importorskip("pyarrow")

    def medians(storage):
        strings = pd.StringDtype(storage, missing)
        names, hosts = pd.Index(["ms", "size"], strings), FRAME.host.astype(strings)
        categories = hosts.astype(pd.CategoricalDtype(pd.Index(list("cba"), strings), ordered=True))
        return [st.median(FRAME[["ms", "size"]].set_axis(columns, axis=1), by=keys, **LINEAR)
                for columns, keys in ((names, hosts), (pd.MultiIndex.from_arrays([names, names]), categories))]

    program = """
import pickle, sys
sys.modules["pyarrow"] = None
import pandas as pd
for found, expected in zip(*pickle.load(sys.stdin.buffer), strict=True):
    pd.testing.assert_frame_equal(found.to_pandas(), expected.to_pandas())
"""
    subprocess.run([sys.executable, "-c", program], input=pickle.dumps((medians("pyarrow"), medians("python"))), check=True)


class OnlyNumPy(pickle.Unpickler):
    def find_class(self, module, name):
        assert module.startswith("numpy") or (module, name) == ("spiraltorch", "Grouped")
        return super().find_class(module, name)


def assert_plain_pickle(found):
    stored = pickle.dumps(found)
    assert stored.count(pickle.PROTO + bytes([pickle.DEFAULT_PROTOCOL]) + pickle.FRAME) == 1  # none is hidden from the unpickler
    assert_same(OnlyNumPy(io.BytesIO(stored)).load().to_pandas(), found.to_pandas())


def test_pandas_labels_are_pickled_as_plain_data():
    table = FRAME[["ms", "size"]]
    keys = [FRAME.day, FRAME.day.astype("category"), FRAME.host, FRAME.host.astype("string"), FRAME["size"].astype("Int8"),
            FRAME.host.astype(pd.CategoricalDtype(list("cba"), ordered=True))]
    for columns in (table.columns, pd.RangeIndex(2, name="n"), pd.MultiIndex.from_arrays([DAYS[:2], [1, 2]])):
        assert_plain_pickle(st.quantile(table.set_axis(columns, axis=1), [0.5, 1], by=keys))


def test_polars_and_arrow_labels_are_pickled_as_plain_data():
    pl, pa = pytest.importorskip("polars"), pytest.importorskip("pyarrow")
    frame = pl.from_pandas(FRAME).with_columns(kind=pl.col("host").cast(pl.Categorical), level=pl.col("host").cast(pl.Enum(["b", "a"])))
    for table in (frame, frame.to_arrow()):
        assert_plain_pickle(st.median(table["ms"], by=[table[name] for name in ("day", "size", "kind", "level")]))
    assert_plain_pickle(st.median(FRAME.ms, by=FRAME["size"].astype(pd.ArrowDtype(pa.int8()))))
    found = st.median(frame["ms"], by=pl.Series([size << 62 for size in FRAME["size"]], dtype=pl.Int128))
    assert found.to_pandas().index.tolist() == [size << 62 for size in FRAME["size"]]
    found._st_labels = False, None, None, None, [(None, {"polars": ("read_csv", "absent.csv")}, 0, False)]
    with pytest.raises(ValueError, match="not a dtype"):
        found.to_polars()


def test_rare_labels_are_pickled_as_usual():
    found = st.median(FRAME.ms.rename(DAYS[0]), by=FRAME.day.dt.tz_convert("dateutil/Asia/Tokyo"))
    assert_same(pickle.loads(pickle.dumps(found)).to_pandas(), found.to_pandas())


def test_a_name_that_cannot_be_pickled_is_dropped():
    x = FRAME["size"].copy()
    x.name = lambda: 0
    again = pickle.loads(pickle.dumps(st.median(x, by=FRAME.day, method="lower")))
    assert again.to_pandas(by=FRAME.day).tolist() == [3, 2, 4]


def test_without_labels_by_is_needed():
    found = st.median(FRAME["size"], by=FRAME.day)
    for bare in (found._replace(values=found.values), st.Grouped(*found), pickle.loads(pickle.dumps(st.Grouped(*found)))):
        with pytest.raises(ValueError, match="by: this result does not know"):
            bare.to_pandas()
        assert_same(bare.to_pandas(by=FRAME.day), found.to_pandas().rename(None))


@pytest.mark.parametrize(("call", "x"), [
    (st.median, FRAME[["ms", "size"]]), (st.median, FRAME[["ms"]]), (st.mad, FRAME[["ms", "size"]]), (st.median, FRAME.day),
    (lambda x, by: st.median(x, 0, by=by), np.eye(6, 2)), (lambda x, by: st.topk(x, 2, by=by), FRAME.ms),
    (lambda x, by: st.topk(x, 2, by=by), FRAME[["ms", "size"]])])
def test_without_labels_ranks_columns_and_zones_are_not_guessed(call, x):
    found = call(x, by=FRAME.day)
    with pytest.raises(ValueError, match="x: this result does not know"):
        found._replace().to_pandas(by=FRAME.day)
    assert_same(found._replace().to_pandas(by=FRAME.day, x=x), found.to_pandas())


def test_without_labels_quantiles_are_not_guessed():
    results = [(st.quantile(FRAME.ms, q, by=FRAME.day, method="lower"), q) for q in ([0.1, 0.9], [0.1, 0.5, 0.9])]
    for found, q in [*results, (st.topk(FRAME.ms, 3, by=FRAME.day), ())]:  # there are three groups
        with pytest.raises(ValueError, match="q: this result may have"):
            found._replace().to_pandas(by=FRAME.day, x=FRAME.ms)
        assert_same(found._replace().to_pandas(by=FRAME.day, x=FRAME.ms, q=q), found.to_pandas())


def test_arguments_that_do_not_fit():
    one, two = st.quantile(FRAME[["ms", "size"]], [0, 1], by=FRAME.day), st.median(FRAME.ms, by=[FRAME.day, FRAME.host])
    for found, options, message in [(two, {"by": FRAME.day}, "a list of 2"), (one, {"by": FRAME[["day", "host"]]}, "by: has 2 columns"),
                                    (one, {"q": [0.5]}, "does not fit"), (one, {"x": FRAME}, "x: has 4 columns"),
                                    (one, {"by": [FRAME.day, FRAME.host]}, "one key column")]:
        with pytest.raises(ValueError, match=message):
            found.to_pandas(**options)
    with pytest.raises(TypeError, match="not its name"):
        one.to_pandas(by="day")


@pytest.mark.parametrize("keys", [
    FRAME.host, FRAME.host.astype("category"), FRAME.host.astype(object), FRAME["size"] % 2, FRAME.ms > 4, FRAME.ms, DAYS, DAYS - DAYS[0],
    pd.Series([1, None, 2, 1, None, 2], dtype="Int64", name="code")], ids=lambda keys: str(keys.dtype))
def test_a_multi_index_of_one_level_labels_as_its_column_does(keys):
    x, index = np.arange(6.0), pd.MultiIndex.from_arrays([keys])
    found, expected = st.median(x, by=index), st.median(x, by=keys.to_frame()).to_pandas()
    assert all(type(key) is tuple for key in found.keys)
    for table in (found.to_pandas(), pickle.loads(pickle.dumps(found)).to_pandas(), found._replace().to_pandas(by=index),
                  st.median(x, by=[index]).to_pandas()):
        assert_same(table, expected)


def test_a_multi_index_of_one_level_in_polars():
    pytest.importorskip("polars")
    pytest.importorskip("pyarrow")
    for keys, rows in ((FRAME.host.astype("category"), [("a", 2), ("b", 3)]), (FRAME["size"] % 2, [(1, 2), (0, 3)])):
        table = st.median(np.arange(6.0), by=pd.MultiIndex.from_arrays([keys])).to_polars()
        assert table.columns == [keys.name, "value"] and table.rows() == rows


def test_tuples_in_a_frame_of_one_column_stay_tuples():
    frame = pd.DataFrame({"path": [("a",), ("b",), ("a",)]})
    assert st.median(np.arange(3.0), by=frame).to_pandas().index.tolist() == [("a",), ("b",)]
