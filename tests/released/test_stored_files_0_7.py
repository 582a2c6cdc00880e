# SPDX-License-Identifier: AGPL-3.0-or-later
"""The copies of indexes that version 0.7.0 writes still open, and keep their history. Tests that write work on copies.

A worker saved rows 0 to 7, then row 8, which gave original.index. A job loaded that, added row 9, and saved to copy.index. The worker then
saved row 10, which gave later.index.
"""
import pytest

from library import RELEASED
from stored_files import check_rows, save_over

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "8/stored"


def test_a_worker_goes_on_with_a_copy_that_has_its_saves(tmp_path):
    path = save_over(STORED / "original.index", STORED / "copy.index", tmp_path)
    check_rows(st.Index.load(path, check=True), [*range(10), 11])


def test_a_copy_that_lacks_a_save_is_noticed(tmp_path):
    with pytest.raises(st.Error, match="may lack earlier saves"):
        save_over(STORED / "later.index", STORED / "copy.index", tmp_path)
    check_rows(st.Index.load(tmp_path / "later.index", check=True), [*range(10)])
