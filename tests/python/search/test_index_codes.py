# SPDX-License-Identifier: AGPL-3.0-or-later
"""The int8 codes of an index, and the two versions of its file format. tests/property/test_first_pass.c tests the pass itself."""
import shutil
import struct
from pathlib import Path

import numpy as np
import pytest

import spiraltorch as st

# Commit 6afb9912 wrote these rows to a cosine index, in two saves.
VERSION_1 = Path(__file__).with_name("version_1.index")
OLD_ROWS = (np.arange(16 * 32).reshape(16, 32) ** 2 % 101 - 50).astype("float32")
ROWS = np.random.default_rng(0).normal(size=(8192, 40)).astype("float32")


def header_of(path):
    """Return the version, and whether the file has codes."""
    return struct.unpack_from("<8xI20xq", path.read_bytes())


def assert_finds(index, rows, metric):
    for queries in (rows[0] + 1, rows[:9] + 1):
        found, wanted = index.search(queries, 5), st.nearest(queries, rows, 5, metric)
        assert found.ids.tolist() == wanted.indices.tolist() and found.values.tobytes() == wanted.values.tobytes()


def test_an_old_file_is_appended_to_and_upgraded_by_a_rewrite(tmp_path):
    old, new = shutil.copyfile(VERSION_1, tmp_path / "old.index"), tmp_path / "new.index"
    rows = np.concatenate([OLD_ROWS, ROWS[:, :32]])
    index = st.Index.load(old, check=True)
    assert_finds(index, OLD_ROWS, "cosine")
    index.add(rows[16:])
    index.save()
    assert header_of(old) == (1, 0) and old.read_bytes().startswith(VERSION_1.read_bytes())
    assert old.stat().st_size - VERSION_1.stat().st_size == 64 + len(ROWS) * (4 * 32 + 8 + 8) + 64
    assert_finds(index, rows, "cosine")
    index = st.Index.load(old, check=True)
    assert_finds(index, rows, "cosine")
    index.save(new)
    assert header_of(new) == (2, 1)
    assert_finds(index, rows, "cosine")
    assert_finds(st.Index.load(new, check=True), rows, "cosine")


def test_the_codes_are_as_documented(tmp_path):
    path, (count, cols) = tmp_path / "a.index", ROWS.shape
    st.Index(ROWS + 5, metric="dot").save(path)
    data = path.read_bytes()
    assert struct.unpack_from("<i", data, 64 + 44) == (1,)
    at = 128 + count * (4 * cols + 8)
    codes = np.frombuffer(data, [("bytes", "u1", 48), ("scale", "<f4"), ("length", "<f4"), ("error", "<f4"), ("offset", "<f4")], count, at)
    assert struct.unpack_from("<q", data, at + codes.nbytes) == (0,)
    center = np.frombuffer(data, "<f4", cols, at + codes.nbytes + 64).astype("float64")
    assert np.abs(center - 5).max() < 0.5 and (codes["bytes"][:, cols:] == 128).all()
    centered, rounded = (ROWS + 5) - center, (codes["bytes"][:, :cols] - 128.0) * codes["scale"][:, None].astype("float64")
    for name, norms in (("length", np.linalg.norm(rounded, axis=1)), ("error", np.linalg.norm(centered - rounded, axis=1))):
        assert (norms < codes[name]).all() and (codes[name] < 1.00001 * norms).all()
    np.testing.assert_allclose(codes["offset"], centered @ center, rtol=1e-6)


@pytest.mark.parametrize(("from_end", "needs_check"), [(5000, True), (200, True), (320, False)], ids=["code", "center", "start"])
def test_corrupt_codes_are_detected(tmp_path, from_end, needs_check):
    path = tmp_path / "a.index"
    st.Index(ROWS).save(path)
    data = bytearray(path.read_bytes())
    data[-from_end] ^= 1
    path.write_bytes(data)
    with pytest.raises(st.Error, match="damaged"):
        st.Index.load(path, check=needs_check)


@pytest.mark.parametrize("seed", range(4))
def test_unchecked_random_codes_give_real_rows_with_their_exact_values(tmp_path, seed):
    path, code_bytes = tmp_path / "a.index", len(ROWS) * 64
    st.Index(ROWS).save(path)
    with path.open("r+b") as file:
        file.seek(128 + ROWS.nbytes + 8 * len(ROWS))
        file.write(np.random.default_rng(seed).bytes(code_bytes))
    queries = ROWS[:1 + 3 * seed]
    for query, values, ids in zip(queries, *st.Index.load(path).search(queries, 5), strict=True):
        assert values.tolist() == st.nearest(query, ROWS[ids], 5).values.tolist()


def test_ids_that_version_1_cannot_store_upgrade_the_file(tmp_path):
    path = shutil.copyfile(VERSION_1, tmp_path / "old.index")
    index = st.Index.load(path)
    index.add(ROWS[:2, :32], ids=[-7, 2**63 - 1])
    index.save()
    assert header_of(path) == (2, 1)
    assert st.Index.load(path, check=True).search(ROWS[:2, :32], 1).ids.tolist() == [[-7], [2**63 - 1]]


def test_each_query_excludes_its_own_ids():
    sparse = pytest.importorskip("scipy.sparse")
    index, queries = st.Index(ROWS), ROWS[:9]
    first = index.search(queries, 8).ids
    excluded = sparse.csr_matrix((np.ones(36), first[:, :4].ravel(), np.arange(0, 37, 4)), shape=(9, len(ROWS)))
    assert index.search(queries, 4, leave_out=excluded).ids.tolist() == first[:, 4:].tolist()


@pytest.mark.parametrize(("rows", "first_pass"), [(ROWS, False), (ROWS[:, :31], True), (ROWS.astype("float16"), True)])
def test_indexes_without_codes(tmp_path, rows, first_pass):
    path = tmp_path / "a.index"
    st.Index(rows, first_pass=first_pass).save(path)
    assert header_of(path) == (2, 0) and path.stat().st_size == 192 + rows.nbytes + 8 * len(rows)
    assert_finds(st.Index.load(path, check=True), rows, "l2")


@pytest.mark.parametrize("first_pass", [True, False])
def test_many_small_saves_keep_the_codes(tmp_path, first_pass):
    path = tmp_path / "a.index"
    st.Index(ROWS[:2000]).save(path)
    for first in range(2000, len(ROWS), 1000):
        index = st.Index.load(path, first_pass=first_pass)
        index.add(ROWS[first:first + 1000])
        index.save()
    assert header_of(path) == (2, 1)
    assert_finds(st.Index.load(path, check=True), ROWS, "l2")
