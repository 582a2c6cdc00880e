# SPDX-License-Identifier: AGPL-3.0-or-later
"""The index files that a worker of release 0.5.0 and one that stamps its saves wrote in turns.

Each of the STAGES added one id, and then saved or compacted. beside_0_5 has a copy of the file after each.
"""
import os
import shutil
from pathlib import Path

import pytest

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STAGES = ["old_created", "new_appended", "new_compacted", "old_appended", "new_compacted_again", "old_compacted"]


def check(copies, ids, folder):
    """A worker of any stage can save to a later one, unless it has seen a stamp and 0.5.0 has dropped that."""
    path = folder / "a.index"
    for known, first in enumerate(copies):
        for found, second in enumerate(copies):
            index = st.Index.load(shutil.copyfile(first, path), check=True)
            index.add([9.0, 1.0], [ids[-1]])
            os.replace(shutil.copyfile(second, folder / "b.index"), path)
            if found < known or (0 < known < found and STAGES[found] == "old_compacted"):
                with pytest.raises(st.Error, match="may lack earlier saves"):
                    index.save()
                assert path.read_bytes() == second.read_bytes()
                index.refresh(keep="ours")
            index.save()
            saved = st.Index.load(path, check=True)
            assert list(saved) == [*ids[:found + 1], ids[-1]] and [saved[key][0] for key in saved] == [*range(found + 1), 9]


def test_recorded_files(tmp_path):
    check([Path(__file__).with_name("beside_0_5") / f"{stage}.index" for stage in STAGES], list("abcdefg"), tmp_path)
