# SPDX-License-Identifier: AGPL-3.0-or-later
"""Columns and tables that the extension must not read in place. Each gives the result of its plain values, or an error."""
import ctypes
import errno
import os
import struct
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from random_columns import ArrowColumn, ArrowTable, Node

import spiraltorch as st
from spiraltorch import _engine

VALUES, KEYS = np.array([300.0, 2, 41, 7, 1000, 5]), np.arange(6) % 2
NULLS = VALUES == 41
DOUBLES = Node("g", 6, 0, 0, [None, VALUES])
CALLS = [lambda x: st.median(x, 0), lambda x: st.mad(x, 0), lambda x: st.median(x, 0, by=KEYS), lambda x: st.topk(x, 1, 0, by=KEYS)]


def unaligned(values):
    return np.frombuffer(b"\0" + values.tobytes(), values.dtype, offset=1)


def check_medians(x, expected):
    """Read x as one array, and by key. NaN marks the nulls of `expected`."""
    np.testing.assert_array_equal(st.median(x, 0, nan="omit", method="linear"), np.nanmedian(expected, 0))
    np.testing.assert_array_equal(st.median(x, 0, by=KEYS, nan="omit", method="linear").values,
                                  [np.nanmedian(expected[key::2], 0) for key in range(2)])


def check_rejected(x, error, text):
    for call in CALLS:
        with pytest.raises(error, match=text):
            call(x)


# ---- Arrow ----


def table_of(*fields, **members):
    return ArrowTable([Node("+s", 6, 0, 0, [None], fields)._replace(**members)])


@pytest.mark.parametrize(("field", "error", "text"), [
    (DOUBLES._replace(length=5), ValueError, "in a child of 5 rows"),
    (DOUBLES._replace(length=-1), ValueError, "does not match its schema"),
    (DOUBLES._replace(offset=-1), ValueError, "does not match its schema"),
    (DOUBLES._replace(buffers=[None]), ValueError, "buffer 1 is missing"),
    (DOUBLES._replace(buffers=[None, None]), ValueError, "buffer 1 is missing"),
    (DOUBLES._replace(dictionary=DOUBLES), ValueError, "dictionary has indices of format 'g'"),
    *((Node(form, 6, 0, 0, [None, VALUES.astype("i8")]), TypeError, "columns of") for form in ("tsu:", "tDs")),
    *((DOUBLES._replace(format=form), TypeError, f"format '{form}'") for form in ("", "gg", "ts", "tsx:")),
])
def test_a_table_with_a_bad_field(field, error, text):
    for fields in (field, DOUBLES), (DOUBLES, field):
        check_rejected(table_of(*fields), error, f"^x: .*{text}")


def test_the_offset_and_the_nulls_of_a_table_are_checked():
    check_rejected(table_of(DOUBLES, DOUBLES, offset=1), ValueError, "^x: .*rows 1 to 7 in a child of 6 rows")
    for null_count in 1, -1:
        table = table_of(DOUBLES, DOUBLES, null_count=null_count, buffers=[np.packbits(~NULLS, bitorder="little")])
        check_rejected(table, TypeError, "^x: has null structs")


def test_an_unaligned_buffer():
    node = DOUBLES._replace(buffers=[None, unaligned(VALUES)])
    check_medians(ArrowColumn([node]), VALUES)
    check_medians(table_of(DOUBLES, node), np.stack([VALUES, VALUES], 1))


def test_a_table_without_fields():
    assert st.median(table_of(), 0).shape == (0,)
    assert st.median(table_of(), 0, by=KEYS).values.shape == (2, 0)


@pytest.mark.parametrize("member", ["length", "offset"])
def test_rows_beyond_any_address_space_are_declined(member):
    column = ArrowColumn([DOUBLES._replace(**{member: 2**61})])
    assert _engine.read_values(column) is None
    assert _engine.table_quantiles(column, 0, KEYS.astype("i4"), 2, 0.5, "linear", "omit") is None


def test_a_type_has_at_most_32_levels():
    node = DOUBLES
    for _ in range(33):
        node = Node("+w:1", 6, 0, 0, [None], [node])
    check_rejected(ArrowColumn([node]), ValueError, "^x: .*more than 32 levels")
    assert len(_engine.arrow_import(ArrowColumn(node.children), "x")[1]) == 1


class Annotated(ArrowColumn):
    """Doubles whose metadata has these keys, each with the value 'money'."""

    __module__ = "nanoarrow"

    def __init__(self, *keys):
        super().__init__([DOUBLES])
        texts = [struct.pack("i", len(text)) + text for key in keys for text in (key, b"money")]
        self.metadata = struct.pack("i", len(keys)) + b"".join(texts)

    def schema(self, node):
        form, name, _, *others = super().schema(node)
        return form, name, self.address(ctypes.c_char_p(self.metadata)), *others


def test_only_the_whole_key_marks_an_extension_type():
    similar = b"", b"ARROW:extension", b"ARROW:extension:namE", b"ARROW:extension:names"
    check_medians(Annotated(*similar), VALUES)
    check_rejected(Annotated(*similar, b"ARROW:extension:name"), TypeError, "^x: .*extension type 'money'")


def test_a_stream_without_a_schema_is_not_read():
    column = ArrowColumn([DOUBLES])
    column.get_schema = lambda _stream, _schema: errno.EIO
    check_rejected(column, OSError, f"^x: its Arrow stream failed: {os.strerror(errno.EIO)}")
    assert column.sent == column.open == 0


def test_only_columns_of_numbers_are_read_without_numpy():
    program = """
import ctypes, sys
sys.modules["numpy"] = None
import spiraltorch as st
from arrow_streams import Stream

class Times(Stream):
    def get_schema(self, _stream, schema):
        return self.export(schema, self.text(b"tDs"), 0, 0, 0, 0, 0, 0)

    def text(self, text):
        return self.address(ctypes.c_char_p(text))

class Table(Times):
    def words(self, *words):
        return self.address((ctypes.c_int64 * len(words))(*words))

    def get_schema(self, _stream, schema):
        field = self.words(self.text(b"g"), 0, 0, 0, 0, 0, 0, 1, 0)
        return self.export(schema, self.text(b"+s"), 0, 0, 0, 2, self.words(field, field), 0)

    def get_next(self, stream, array):
        if self.sent == self.chunks:
            return super().get_next(stream, array)
        self.sent += 1
        field = self.words(2, 0, 0, 2, 0, self.words(0, self.words(0, 0)), 0, 0, 1, 0)
        return self.export(array, 2, 0, 0, 1, 2, self.words(0), self.words(field, field), 0)

for stream in Stream(1), Times(2), Table(1):
    try:
        print(st.median(stream, 0))
    except ImportError as error:
        print(error.name, stream.open)
"""
    folders = os.pathsep.join(map(str, (Path(__file__).parents[1], Path(st.__file__).parents[1])))
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, env={**os.environ, "PYTHONPATH": folders})
    assert done.stdout.split() == ["0.0", "numpy", "0", "numpy", "0"], done.stderr


# ---- NumPy and pandas ----


def swapped(values):
    return values.astype(values.dtype.newbyteorder())


def frame_with(column):
    """Return a frame that keeps the memory of its second column."""
    return pytest.importorskip("pandas").DataFrame({"a": VALUES.astype("f4"), "b": column}, copy=False)


def nullable(values, nulls):
    """pandas checks these parts only in the constructor."""
    pd = pytest.importorskip("pandas")
    column = pd.Series(pd.arrays.FloatingArray(VALUES, NULLS), copy=False)
    frame = frame_with(column.array)
    for array in column.array, frame["b"].array:
        array._data, array._mask = values, nulls
    return column, frame


@pytest.mark.parametrize("dtype", ["f8", "i4", "u2"])
@pytest.mark.parametrize("stored", [unaligned, swapped])
def test_columns_that_are_unaligned_or_swapped(stored, dtype):
    check_medians(frame_with(stored(VALUES.astype(dtype))), np.stack([VALUES, VALUES], 1))


@pytest.mark.parametrize(("values", "nulls"), [(unaligned(VALUES), NULLS), (swapped(VALUES), NULLS), (VALUES.view(np.recarray), NULLS),
                                               (VALUES, NULLS.view(np.recarray))])
def test_nullable_columns_with_unusual_parts(values, nulls):
    column, frame = nullable(values, nulls)
    expected = np.where(NULLS, np.nan, VALUES)
    check_medians(column, expected)
    check_medians(frame, np.stack([VALUES, expected], 1))


@pytest.mark.parametrize(("values", "nulls"), [(VALUES, NULLS[:5]), (VALUES, np.stack([NULLS, NULLS], 1)), (VALUES[:5], NULLS[:5]),
                                               (np.stack([VALUES, VALUES], 1), NULLS), (VALUES, NULLS.tolist()),
                                               (VALUES, NULLS.view("u1")), (VALUES.astype("m8[s]"), VALUES < 0),
                                               (np.ma.array(VALUES, mask=KEYS), NULLS)])
def test_nullable_columns_whose_parts_do_not_match_are_declined(values, nulls):
    assert _engine.read_values(nullable(values, nulls)[1]) is None


@pytest.mark.parametrize("dtype", ["M8[ns]", "m8[ns]", "c16", "O"])
def test_a_frame_with_a_column_of_other_elements(dtype):
    check_rejected(frame_with(VALUES.astype("i8").astype(dtype)), TypeError, "^x: ")


@pytest.mark.parametrize("dtype", ["c16", "?", "O"])
def test_a_frame_of_one_block_of_other_elements(dtype):
    frame = pytest.importorskip("pandas").DataFrame(np.ones((6, 2), dtype))
    check_rejected(frame, TypeError, "^x: .*cannot be ranked")


def test_a_column_of_booleans_is_promoted_with_the_others():
    assert st.median(frame_with(NULLS), 0, method="linear").tolist() == [24, 0]
    with pytest.raises(TypeError, match="^x: elements of bool"):  # by key, each column is ranked alone
        st.median(frame_with(NULLS), 0, by=KEYS)


@pytest.mark.parametrize("dim", [2**64, -2**64, 2**32, -2 - 2**32, 2, -3])
def test_an_axis_out_of_range_by_key(dim):
    matrix = np.stack([VALUES] * 6)
    for x in VALUES, matrix, ArrowColumn([DOUBLES]), table_of(*[DOUBLES] * 6):
        with pytest.raises((ValueError, IndexError, OverflowError), match="dim"):
            st.median(x, dim, by=KEYS)
