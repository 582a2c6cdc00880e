# SPDX-License-Identifier: AGPL-3.0-or-later
"""The extension's readers on random containers, against NumPy. Python would hide a reader that declines, so that is checked too."""
import numpy as np
import pytest
import random_columns as draw
from random_columns import pick

import spiraltorch as st
from spiraltorch import _engine

LIBRARIES = ["arrow", "pandas"]


def cases(library, count):
    """Yield a generator, a number of rows, and pandas or None."""
    pd = pytest.importorskip("pandas") if library == "pandas" else None
    for seed in range(count):
        yield np.random.default_rng(seed), draw.LENGTHS[seed % len(draw.LENGTHS)], pd


def assert_same(found, expected):
    assert found.dtype == expected.dtype and np.array_equal(found, expected, equal_nan=True)


def with_nan(values, nulls):
    return np.where(nulls, np.array("NaT" if values.dtype.kind in "Mm" else np.nan, values.dtype if values.dtype.kind in "fMm" else "f8"),
                    values) if nulls.any() else values


def is_large(values, nulls):
    return values.dtype.kind in "iu" and bool((np.abs(values[~nulls].astype("f8")) >= 2.0**53).any())


def lower_medians(values, nulls, codes):
    """Return the median of each group as a Python number, or None if it has only nulls. The codes are 0, 1 and so on."""
    groups = [np.sort(values[(codes == code) & ~nulls]) for code in range(codes.max() + 1)]
    return [group[(len(group) - 1) // 2].item() if len(group) else None for group in groups]


def listed(values):
    return [None if each != each else each for each in values.tolist()]


@pytest.mark.parametrize("library", LIBRARIES)
def test_columns(library):
    for random, rows, pd in cases(library, 240):
        dtype = pick(random, draw.NUMBERS + ["i8", "u8", "f8"] + ["M8[us]", "m8[s]"] * (pd is None))
        values, nulls, codes = draw.numbers_of(random, dtype, rows), draw.nulls_of(random, rows), np.arange(rows) % 3
        column = draw.pandas_column(random, pd, values, nulls) if pd else draw.arrow_column(random, values, nulls)
        is_narrow = pd is None and dtype[0] in "iu" and values.itemsize < 4
        if nulls.any() and (is_narrow or is_large(values, nulls)):
            assert _engine.read_values(column) is None
        else:
            assert_same(_engine.read_values(column), with_nan(values, nulls))
        if nulls.any() and dtype[0] in "iu":
            assert _engine.read_values(column, True) is None
        assert listed(st.median(column, by=codes, nan="omit", method="lower").values) == lower_medians(values, nulls, codes)


def test_other_layouts_and_masks():
    for random, rows, _ in cases("numpy", 64):
        dtype, rows = pick(random, [*draw.NUMBERS, "M8[us]"]), 25_001 if random.integers(16) == 0 else rows
        values, nulls = draw.numbers_of(random, dtype, 6 * rows), draw.nulls_of(random, 6 * rows)
        assert_same(_engine.read_values(draw.strided(random, values.astype(values.dtype.newbyteorder()))), values)
        shape = pick(random, [(-1,), (3, -1), (3, 1, -1), (3, 2, -1), (3, 2, -1)])
        axes = random.permutation(len(shape))
        array, mask = (draw.strided(random, each).reshape(shape).transpose(axes) for each in (values, nulls))
        mask = mask.copy(pick(random, "CK"))
        assert_same(_engine.packed(array), array)
        found = _engine.filled(array, mask)
        assert_same(found, with_nan(array, mask).astype("f8" if dtype[0] in "iu" else dtype))
        assert found.flags.c_contiguous == np.where(mask, array, array).flags.c_contiguous or not array.flags.aligned


@pytest.mark.parametrize("library", LIBRARIES)
def test_tables(library):
    for random, rows, pd in cases(library, 96):
        dtypes = [pick(random, ["f8", "i8", "f4", pick(random, draw.NUMBERS)]) for _ in range(3)]
        dtypes, codes = dtypes[:1] * 2 if random.integers(3) == 0 else dtypes, np.arange(rows) % 3
        columns = [(draw.numbers_of(random, dtype, rows), draw.nulls_of(random, rows) & (dtype[0] == "f" or random.integers(3) == 0))
                   for dtype in dtypes]
        table = (pd.DataFrame({number: draw.pandas_column(random, pd, *column) for number, column in enumerate(columns)}) if pd else
                 draw.arrow_table(random, columns))
        expected = np.stack([st.mad(np.ma.array(values, mask=nulls), by=codes).values.filled(np.nan) for values, nulls in columns], 1)
        assert_same(st.mad(table, by=codes, nan="omit").values, expected)
        common, has_nulls = np.result_type(*dtypes), any(nulls.any() for _, nulls in columns)
        if (common.kind == "f" or has_nulls) and any(is_large(*column) for column in columns):
            with pytest.raises(ValueError, match="rounds integers"):
                st.median(table, 0)
            continue
        matrix = with_nan(*(np.stack(each, 1) for each in zip(*columns, strict=True)))
        has_null_integers = any(nulls.any() for values, nulls in columns if values.dtype.kind != "f")
        if pd is None and "f8" in dtypes and "f2" not in dtypes and not has_null_integers:
            assert_same(_engine.read_values(table), matrix)
        assert_same(st.topk(table, 1, 1, nan="greatest").values, st.topk(matrix, 1, 1, nan="greatest").values)
        q, options = pick(random, [0.5, [0, 1], [0.9, 0.1, 0.5]]), {"method": pick(random, ["lower", "linear"]), "nan": "omit"}
        assert_same(st.quantile(table, q, 0, **options), st.quantile(matrix, q, 0, **options))


def draw_keys(random, rows, pd):
    """Return a column, its keys and its nulls."""
    kind, count = pick(random, ["u", "U", "vu", *draw.FORMATS]), pick(random, [1, 2, 5, 100, 300])
    numbers, form = np.arange(count + 1), draw.FORMATS.get(kind, kind)
    positions, nulls = random.integers(0, pick(random, [count, 2]), rows) % count, draw.nulls_of(random, rows)
    entries = (numbers.astype(kind) if kind in draw.FORMATS else np.array([str(each) * (each % 15) for each in numbers], object))
    if kind[0] == "f":
        entries[1:4] = [-0.0, np.nan, -np.nan][:count]
    is_encoded = random.integers(3) == 0
    if pd and is_encoded and kind != "f2":
        codes, categories = pd.factorize(entries)
        column = pd.Series(pd.Categorical.from_codes(np.where(nulls, -1, codes[positions]), categories))
    elif pd and entries.dtype.kind in "OMm":
        column = pd.Series(entries[positions]).mask(nulls)
    elif pd:
        column = draw.pandas_column(random, pd, entries[positions], nulls)
    elif is_encoded and kind != "b1":
        is_entry = nulls & (random.random(rows) < 0.5)
        column = draw.arrow_dictionary(random, entries, np.where(is_entry, count, positions), nulls & ~is_entry, form)
    else:
        column = draw.arrow_column(random, entries[positions], nulls, form)
    return column, entries[positions], nulls


@pytest.mark.parametrize("library", LIBRARIES)
def test_keys(library):
    for random, rows, pd in cases(library, 192):
        rows = rows % 2000
        columns = [draw_keys(random, rows, pd) for _ in range(pick(random, [1, 1, 2, 3]))]
        objects = [listed(np.ma.array(keys, mask=nulls)) for _, keys, nulls in columns]
        numbers = {}
        expected = [numbers.setdefault(row, len(numbers)) for row in zip(*objects, strict=True)]
        keys, codes = _engine.read_groups(None, [column for column, _, _ in columns])
        assert codes.tolist() == expected
        keys = [own.astype(given.dtype) if given.dtype.kind in "Mm" else own for own, (_, given, _) in zip(keys, columns, strict=True)]
        assert list(zip(*map(listed, keys), strict=True)) == list(numbers)
        if pd is None and len(columns) > 1 and all(len(column.nodes) == 1 for column, _, _ in columns):
            struct = draw.Node("+s", rows, 0, 0, [None], [column.nodes[0] for column, _, _ in columns])
            assert st.rankdata(np.zeros(rows), method="max", by=draw.ArrowTable([struct])).tolist() == np.bincount(codes)[codes].tolist()
