# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.6.0 extended still open, with the same content. Tests that write work on copies.

tests/cli/test_built_in_table.py compiles the stored table header. The other stored files are inputs of samples.
"""
import shutil
import struct

import pytest

from library import RELEASED
from stored_files import ROWS, TUNED, check_rows, needs_wgpu, record_verdict, save_over

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "7/stored"


def copied(name, folder):
    return shutil.copyfile(STORED / name, folder / name)


# ---- indexes ---------------------------------------------------------------------------------------------------------
# One process saved rows 0 to 7, then row 8, and a backup was taken. A second process added row 9, which gave shared.index. A third
# replaced row 5 by row 10 and compacted, which gave rewritten.index. Another one made the same change to the backup, but in two saves,
# and compacted, which gave diverged.index. rebuilt.index has rows 0 to 7 again, and was saved over shared.index, as was emptied.index.

@pytest.mark.parametrize(("name", "rows"), [("shared.index", [*range(10)]), ("rewritten.index", [0, 1, 2, 3, 4, 6, 7, 8, 9, 10]),
                                            ("diverged.index", [0, 1, 2, 3, 4, 6, 7, 8, 10]), ("rebuilt.index", [*range(8)])])
def test_rows(name, rows):
    check_rows(st.Index.load(STORED / name, check=True), rows)


def test_a_rewrite_lists_the_saves_that_it_contains(tmp_path):
    path = save_over(STORED / "shared.index", STORED / "rewritten.index", tmp_path)
    check_rows(st.Index.load(path, check=True), [0, 1, 2, 3, 4, 6, 7, 8, 9, 10, 11])


@pytest.mark.parametrize(("loaded", "found"), [("shared.index", "diverged.index"), ("rebuilt.index", "shared.index")])
def test_a_file_that_lacks_a_save_is_noticed(loaded, found, tmp_path):
    """Only the writers' ids tell the first pair apart, and only the salt the second."""
    with pytest.raises(st.Error, match="may lack earlier saves"):
        save_over(STORED / loaded, STORED / found, tmp_path)
    assert (tmp_path / loaded).read_bytes() == (STORED / found).read_bytes()


def test_an_index_without_vectors_has_its_salt_in_the_header(tmp_path):
    path = copied("emptied.index", tmp_path)
    assert struct.unpack_from("<Q", path.read_bytes(), 40) != (0,)
    index = st.Index.load(path, check=True)
    assert len(index) == 0
    index.add(ROWS[11], ids=["row 11"])
    index.save()
    check_rows(st.Index.load(path, check=True), [11])


# ---- verdicts on GPUs ------------------------------------------------------------------------------------------------

@needs_wgpu
def test_a_pass_names_its_driver(tmp_path, monkeypatch):
    """Tuning replaces a verdict only if that was for another driver. A failure holds for all."""
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path))
    path, failure = copied("gpus.txt", tmp_path), "failed wgpu Example GPU\n"
    record_verdict(TUNED, "cuda", "Example GPU", "550.54, CUDA 12.4")
    record_verdict(TUNED, "wgpu", "Example GPU", "560.28")
    assert path.read_text(encoding="ascii") == f"{failure}passed cuda Example GPU\t550.54, CUDA 12.4\n"
    record_verdict(TUNED, "cuda", "Example GPU", "560.28, CUDA 12.6")
    assert path.read_text(encoding="ascii") == f"tuned cuda Example GPU\t560.28, CUDA 12.6\n{failure}"
