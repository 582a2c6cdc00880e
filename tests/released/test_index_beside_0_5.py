# SPDX-License-Identifier: AGPL-3.0-or-later
"""A worker of release 0.5.0 shares an index file with workers that stamp their saves.

beside_0_5 has the files that `share` returned in one such run. Running it again needs that release: see ST_TEST_RELEASE_0_5.
"""
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

RELEASE = os.environ.get("ST_TEST_RELEASE_0_5")
STAGES = ["old_created", "new_appended", "new_compacted", "old_appended", "new_compacted_again", "old_compacted"]
OLD_WORKER = """
import sys, spiraltorch as st
assert not hasattr(st.Index, "transaction")
for line in sys.stdin:
    exec(line)
    print(list(index), flush=True)
"""


def share(folder, ids):
    """Add one id in each stage, and return a copy of the file after each."""
    path, index, copies = folder / "shared.index", None, []
    with subprocess.Popen([sys.executable, "-c", OLD_WORKER, path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "PYTHONPATH": RELEASE}) as old:
        for number, stage in enumerate(STAGES):
            call = "compact" if "compacted" in stage else "save"
            if stage.startswith("new"):
                index = index or st.Index.load(path)
                index.add([number, 1.0], [ids[number]])
                getattr(index, call)()
            else:
                start, end = ("index = st.Index(); ", "save(sys.argv[1])") if number == 0 else ("", f"{call}()")
                print(f"{start}index.add([{number}, 1.0], [{ids[number]!r}]); index.{end}", file=old.stdin, flush=True)
                assert old.stdout.readline().strip() == str(ids[:number + 1])
            copies.append(shutil.copy(path, folder / f"{stage}.index"))
    return copies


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


@pytest.mark.skipif(not RELEASE, reason="ST_TEST_RELEASE_0_5 does not name a folder with the Python package of 0.5.0")
@pytest.mark.parametrize("ids", [list("abcdefg"), list(range(7)), [-3, -5, -2, -4, 0, 1, 2]], ids=["strings", "ascending", "like stamps"])
def test_running_worker(tmp_path, ids):
    check(share(tmp_path, ids), ids, tmp_path)
