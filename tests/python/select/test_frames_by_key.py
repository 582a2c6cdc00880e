# SPDX-License-Identifier: AGPL-3.0-or-later
"""Data frames and lists of keys that the extension reads in place: their results, their Python calls and their memory."""
import itertools
import sys
import tracemalloc
from pathlib import Path

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch._inputs import polars_inputs

pd = pytest.importorskip("pandas")

DTYPES = ["f8", "f4", "f2", "i8", "i4", "i2", "i1", "u8", "u4", "u2", "u1"]
CALLS = {"median": lambda x, by: st.median(x, 0, by=by, nan="omit", method="lower"),
         "quantiles": lambda x, by: st.quantile(x, [0.9, 0.5], 0, by=by, nan="omit"),
         "topk": lambda x, by: st.topk(x, 2, 0, by=by, nan="greatest"),
         "iqr": lambda x, by: st.iqr(x, 0, by=by, nan="propagate"),
         "mad": lambda x, by: st.mad(x, 0, by=by, scale=3, nan="propagate"),
         "trimmed_mean": lambda x, by: st.trimmed_mean(x, 0.2, 0, by=by, nan="propagate")}


def python_calls(call):
    """Return the names of the package's Python functions that a call runs, after a first call has filled the caches."""
    package, names = str(Path(st.__file__).parent), []
    call()
    sys.setprofile(lambda frame, event, _: event == "call" and frame.f_code.co_filename.startswith(package)
                   and names.append(frame.f_code.co_name))
    try:
        call()
    finally:
        sys.setprofile(None)
    return names


def in_library(library, frame):
    if library == "pandas":
        return frame
    table = pytest.importorskip("pyarrow").Table.from_pandas(frame)
    table = sys.modules["pyarrow"].concat_tables([table[:5], table[5:]])
    return table if library == "pyarrow" else pytest.importorskip("polars").from_arrow(table, rechunk=False)


def check_columns(call, table, columns, by):
    found, alone = call(table, by), [call(column, by) for column in columns]
    expected = np.stack([each.values for each in alone], -1)
    assert found.values.dtype == expected.dtype
    np.testing.assert_array_equal(found.values, expected)
    if alone[0].indices is not None:
        np.testing.assert_array_equal(found.indices, np.stack([each.indices for each in alone], -1))


@pytest.mark.parametrize("name", CALLS)
def test_every_pair_of_dtypes(name):
    random = np.random.default_rng(0)
    by = random.integers(0, 4, 40)
    for dtypes in [*itertools.combinations_with_replacement(DTYPES, 2), *itertools.combinations(DTYPES[::-2], 2),
                   ("i2", "u2", "f4", "i1")]:
        columns = [(random.random(40) * 200 - 100 * (dtype[0] != "u")).astype(dtype) for dtype in dtypes]
        check_columns(CALLS[name], pd.DataFrame(dict(enumerate(columns))), columns, by)


def test_a_frame_is_joined_as_numpy_promotes_its_columns():
    for dtypes in [*itertools.permutations(DTYPES, 2), *itertools.permutations(["i1", "u1", "f2"]), ("i2", "u2", "f4")]:
        columns = [np.array([100, 3, 0 if dtype[0] == "u" else -7], dtype) for dtype in dtypes]
        found = st._engine.read_values(pd.DataFrame(dict(enumerate(columns)))[::-1])
        assert found.dtype == np.result_type(*dtypes) and found.tolist() == np.stack(columns, 1)[::-1].tolist()
    frame = pd.DataFrame({"a": pd.array([1, None], "Float32"), "b": np.array([4, 3], "i2"), "c": pd.array([None, 2], "Int8"), "d": 0.5})
    for names, row, dtype in ("ab", [np.nan, 3], "f4"), ("ad", [np.nan, 0.5], "f8"), ("bc", [3, np.nan], "f8"):
        found = st.median(frame[list(names)], 0, method="lower", nan="propagate")
        assert found.dtype == dtype and np.array_equal(found, row, equal_nan=True)


@pytest.mark.parametrize("library", ["numpy", "pandas", "polars", "pyarrow"])
@pytest.mark.parametrize("name", CALLS)
def test_many_short_columns(library, name):
    random = np.random.default_rng(3)
    matrix, by = random.integers(0, 99, (9, 300)), random.integers(0, 3, 9)
    matrix[:, 5] = matrix[:, 5] * 3**28 + 2**60  # the IQR of such a column is rounded in another way
    table = matrix if library == "numpy" else in_library(library, pd.DataFrame(matrix).rename(columns=str))
    check_columns(CALLS[name], table, matrix.T, by)


@pytest.mark.parametrize("ndim", [7, 8, 9])
def test_more_axes_than_the_extension_takes(ndim):
    matrix, by = np.random.default_rng(4).random((6, 2)), np.arange(6) % 2
    array = matrix.reshape(6, *[1] * (ndim - 2), 2)
    for name in ("quantiles", "topk"):
        assert CALLS[name](array, by).values.ravel().tolist() == CALLS[name](matrix, by).values.ravel().tolist()
    assert (st._engine.read_values(array) is None) == (ndim > 8)


def test_the_error_for_nan_names_a_row_of_its_column():
    matrix = np.ones((6, 5))
    matrix[4, 2] = matrix[1, 3] = np.nan
    for call in (st.median, st.mad, lambda x, **options: st.topk(x, 1, **options)):
        with pytest.raises(st.Error, match="row 4 is NaN"):
            call(matrix, dim=0, by=np.arange(6) % 2, nan="error")


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow"])
@pytest.mark.parametrize("name", ["quantiles", "iqr", "mad"])
def test_columns_with_nulls(library, name):
    random = np.random.default_rng(1)
    numbers = np.where(random.random((4, 203)) < [[0.1], [0.01], [0], [0.5]], np.nan, random.integers(0, 99, (4, 203)))
    frame = pd.DataFrame(dict(zip("abcd", numbers, strict=True))).astype({"a": "Int64", "b": "UInt8", "c": "Int32", "d": "Float64"})
    check_columns(CALLS[name], in_library(library, frame[3:].reset_index(drop=True)), numbers[:, 3:], random.integers(0, 9, 200))


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow"])
@pytest.mark.parametrize("name", CALLS)
def test_a_frame_by_two_keys_takes_few_python_calls(library, name):
    codes = np.arange(60) % 7
    keys = pd.DataFrame({"int": codes, "float": np.where(codes == 3, np.nan, codes), "text": codes.astype(str),
                         "time": pd.to_datetime(codes, unit="D", utc=True), "category": pd.Categorical(codes.astype(str)),
                         "bool": codes > 2, "nullable": pd.Series(codes, dtype="Int64").mask(codes == 3)})
    keys = in_library(library, keys)
    table = in_library(library, pd.DataFrame({"a": np.arange(60.0), "b": np.arange(60), "c": np.arange(60, dtype="f4")}))
    for kind in ("int", "float", "text", "time", "category", "bool", "nullable"):
        by = [keys[kind], keys["category"]]
        names = python_calls(lambda: CALLS[name](table, by))  # noqa: B023 # it is called at once
        assert len(names) <= 10, (kind, names)


def test_equal_keys_with_other_bytes_are_one_key():
    floats = np.array([-0.0, np.nan, 1, 0.0, -np.nan, 1])
    nullable = pd.Series(pd.arrays.FloatingArray(floats, np.array([0, 0, 0, 0, 0, 1], bool)))
    truth = np.array([2, 0, 1, 3, 0, 0], "u1").view(bool)
    (first, second), values, _ = st.topk(np.arange(6), 1, by=[floats, truth])
    assert str(first.tolist()) == "[0.0, nan, 1.0, 1.0]" and second.tolist() == [True, False, True, False]
    assert values.ravel().tolist() == [3, 4, 2, 5]
    keys, values, _ = st.topk(np.arange(6), 1, by=nullable)
    assert str(keys.tolist()) == "[0.0, nan, 1.0]" and values.ravel().tolist() == [3, 5, 2]


@pytest.mark.parametrize("unused", [0, 1000])
@pytest.mark.parametrize("dtype", ["i8", "f8", object])
def test_categories_with_a_null(unused, dtype):
    by = pd.Categorical.from_codes([2, -1, 0, 2, -1], pd.Index(np.arange(3 + unused)[::-1] - unused, dtype=dtype))
    keys, values, _ = st.topk(np.arange(5), 1, by=by)
    assert keys[[0, 2]].tolist() == [0, 2] and pd.isna(keys[1]) and values.ravel().tolist() == [3, 4, 2]


@pytest.mark.parametrize("entries", [["a", "b", None, "c"], [1.5, -0.0, np.nan, 3], [4, 5, None, 6]])
def test_each_chunk_may_have_its_own_dictionary(entries):
    pa = pytest.importorskip("pyarrow")
    first, second = pa.array(entries[:3]), pa.array(entries[::-1])
    chunks = [pa.DictionaryArray.from_arrays(pa.array(indices, pa.int8()), dictionary, safe=False)
              for indices, dictionary in (([1, None], first), ([0, 2], first), ([], second), ([2, 0, 1, 3], second), ([4], second))]
    keys, values, _ = st.topk(np.arange(8), 1, by=pa.chunked_array(chunks[:-1]))
    assert keys[[0, 2, 3]].tolist() == [entries[i] for i in (1, 0, 3)] and pd.isna(keys[1]) and values.ravel().tolist() == [4, 6, 7, 5]
    with pytest.raises(ValueError, match="an index outside its dictionary"):
        st.topk(np.arange(9), 1, by=pa.chunked_array(chunks))


def test_the_labels_and_lengths_of_all_keys_are_compared():
    frame, key = pd.DataFrame(np.ones((4, 2))), pd.Series([0, 1, 0, 1])
    for x in (frame, frame.to_numpy()):
        with pytest.raises(ValueError, match=r"by\[2\]: has other labels"):
            st.median(x, 0, by=[key, key.to_numpy(), key[::-1]])
    with pytest.raises(ValueError, match=r"by\[1\]: has 3 keys"):
        st.median(frame, by=[key, np.arange(3)])


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow"])
@pytest.mark.parametrize("method", ["linear", "lower", "hazen"])
def test_long_columns_give_the_quantiles_of_their_matrix(library, method):
    random, rows = np.random.default_rng(2), 20_000
    frame = pd.DataFrame({"a": random.normal(size=rows), "b": random.integers(-2**52, 2**52, rows), "c": random.random(rows, "f4"),
                          "d": random.integers(0, 9, rows, "i1"), "e": np.full(rows, np.nan, "f4")})
    frame.loc[::7, "c"] = np.nan
    table, matrix = in_library(library, frame), frame.to_numpy()
    for q, nan in itertools.product([0.5, [0.9, 0.1], [0, 0.3, 1]], ["omit", "propagate"]):
        np.testing.assert_array_equal(st.quantile(table, q, 0, method=method, nan=nan), st.quantile(matrix, q, 0, method=method, nan=nan))
    with pytest.raises(ValueError, match="rounds integers"):
        st.median(in_library(library, frame.assign(b=-2**53 - 1)), 0, method=method)


@pytest.mark.parametrize("columns", [2, 400])
def test_wide_frames_of_few_blocks_are_joined_exactly(columns):
    integers = pd.DataFrame(np.arange(3 * columns).reshape(3, -1))
    frame = pd.concat([integers, integers.astype("f4") / 2], axis=1, ignore_index=True)
    np.testing.assert_array_equal(st.median(frame, 1), st.median(frame.to_numpy(), 1), strict=True)
    frame.iloc[1, 1] = 2**53 + 1
    with pytest.raises(ValueError, match="rounds integers"):
        st.median(frame, 1)


def test_long_columns_are_not_joined():
    frame = pd.DataFrame({"a": np.arange(100_000.0), "b": np.arange(100_000)})
    st.median(frame, 0, method="lower")
    tracemalloc.start()
    try:
        assert st.median(frame, 0, method="lower").tolist() == [49_999] * 2
        assert tracemalloc.get_traced_memory()[1] < 100_000
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(("rows", "is_merged"), [(10, True), (1000, False)])
def test_polars_merges_short_chunks_in_a_copy(rows, is_merged):
    pl = pytest.importorskip("polars")
    matrix = np.random.default_rng(0).random((40 * rows, 2))
    frame, by = pl.concat([pl.DataFrame(part, orient="row") for part in np.split(matrix, 40)], rechunk=False), np.arange(40 * rows) % 7
    assert isinstance(polars_inputs.view_of(pl.DataFrame)[1](frame), pl.DataFrame) == is_merged
    np.testing.assert_array_equal(st.median(frame, by=by).values, st.median(matrix, 0, by=by).values, strict=True)
    assert frame.n_chunks() == 40
