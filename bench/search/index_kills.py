#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Kills a process that saves, merges and compacts an index, and checks that no acknowledged save is lost.

Until each kill, a reader refreshes from the file and loads it, and must always see one complete save. Exits with an error otherwise.
Requires Linux, and spiraltorch on PYTHONPATH.
"""
import argparse
import collections
import contextlib
import itertools
import mmap
import os
import random
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any, NoReturn

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table

import spiraltorch as st

ROWS, COLS, COMPACTION_STEPS = 1500, 384, 130
VECTORS = np.random.default_rng(0).standard_normal((2003, COLS), dtype=np.float32)


def changes(step: int) -> tuple[str, str]:
    """Return the id that a step adds or replaces, and the one that it removes."""
    return f"note {step * 7 % ROWS}", f"note {step * 11 % (5 * ROWS)}"


def write(path: Path, acknowledged: Any) -> NoReturn:
    try:
        index = st.Index.load(path)
        for step in itertools.count(int(index["step"][0]) + 1):
            added, removed = changes(step)
            index.remove(removed)
            index.add(np.stack([VECTORS[step % len(VECTORS)], np.full(COLS, step, np.float32)]), [added, "step"], replace=True)
            if step % COMPACTION_STEPS == 0:
                index.compact()
            else:
                index.save()
            acknowledged[0] = step
    except st.Error:
        traceback.print_exc()
    finally:
        os._exit(1)


class Model:
    """The contents after some step: the row of VECTORS for each id, in the order of the index."""

    def __init__(self) -> None:
        self.step, self.rows = 0, {f"note {row}": row for row in range(ROWS)}

    def check(self, index: st.Index) -> None:
        step = int(index["step"][0])
        if step < self.step:
            sys.exit(f"the index went back from save {self.step} to {step}")
        for self.step in range(self.step + 1, step + 1):  # noqa: B020
            added, removed = changes(self.step)
            self.rows.pop(removed, None)
            self.rows.pop(added, None)
            self.rows[added] = self.step % len(VECTORS)
        if list(index) != [*self.rows, "step"] or not np.array_equal(index.vectors(list(self.rows)), VECTORS[list(self.rows.values())]):
            sys.exit(f"the index does not have the contents of save {step}")


def has_unnamed_file(process: int) -> bool:
    """Whether a process is writing a new file. Its name, if it has one yet, is hidden."""
    names = []
    for link in Path(f"/proc/{process}/fd").iterdir():
        with contextlib.suppress(OSError):
            names.append(link.readlink().name)
    return any(name.startswith(("#", ".")) for name in names)


def kill_once(path: Path, reader: st.Index, model: Model, seconds: float) -> str:
    """Run a writer for some time, kill it, and return what it was doing."""
    acknowledged = np.frombuffer(mmap.mmap(-1, 8), np.int64)
    acknowledged[0] = model.step
    writer = os.fork()
    if writer == 0:
        write(path, acknowledged)
    try:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            reader.refresh()
            model.check(reader)
            model.check(st.Index.load(path))
        os.kill(writer, signal.SIGSTOP)
        if os.waitid(os.P_PID, writer, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code != os.CLD_STOPPED:  # type: ignore[union-attr]
            sys.exit("the writer has failed")
        is_rewriting = has_unnamed_file(writer)
    finally:
        os.kill(writer, signal.SIGKILL)
        os.waitpid(writer, 0)
    model.check(st.Index.load(path, check=True))
    if model.step - acknowledged[0] not in (0, 1):
        sys.exit(f"save {acknowledged[0]} was acknowledged, and the file has save {model.step}")
    return "append" if not is_rewriting else "merge" if (acknowledged[0] + 1) % COMPACTION_STEPS else "compaction"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kills", type=int, default=200)
    parser.add_argument("--seconds", type=float, default=0.1, help="the longest life of a writer")
    parser.add_argument("--folder", help="where the file is written; by default, the temporary folder")
    options = parser.parse_args()
    st.set_num_threads(1)
    delays, model = random.Random(0), Model()
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        path = Path(folder) / "notes.index"
        st.Index(np.r_[VECTORS[:ROWS], np.zeros((1, COLS), np.float32)], [*model.rows, "step"]).save(path)
        reader = st.Index.load(path)
        moments = collections.Counter(kill_once(path, reader, model, delays.uniform(0, options.seconds)) for _ in range(options.kills))
    print_table(["Kills", "In a merge", "In a compaction", "Saves", "Saves lost"],
                [(options.kills, moments["merge"], moments["compaction"], model.step, 0)])


if __name__ == "__main__":
    main()
