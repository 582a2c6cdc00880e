#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Has four processes add, remove, save and compact in one index file, kills some, and checks the file against their acknowledged saves.

Also reports the most saves that others made while one worker was saving. Requires fork, and spiraltorch on PYTHONPATH.
"""
import argparse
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

WORKERS, IDS, COLS, COMPACTION_ROUNDS = 4, 200, 32, 37


def changes(worker: int, step: int) -> tuple[str, str]:
    """Return the id that a round adds or replaces, and the one that it removes first."""
    return f"{worker} note {step * 7 % IDS}", f"{worker} note {step * 11 % (2 * IDS)}"


def work(path: Path, worker: int, rounds: int, acknowledged: Any, overtaken: Any) -> NoReturn:
    try:
        index = st.Index.load(path)
        for step in range(int(index[f"{worker} step"][0]) + 1, rounds + 1):
            added, removed = changes(worker, step)
            index.remove(removed)
            index.add(np.full((2, COLS), step, np.float32), [added, f"{worker} step"], replace=True)
            before = acknowledged.sum()
            if step % COMPACTION_ROUNDS == 0:
                index.compact()
            else:
                index.save()
            overtaken[worker] = max(overtaken[worker], acknowledged.sum() - before)
            acknowledged[worker] = step
        os._exit(0)
    except st.Error:
        traceback.print_exc()
    finally:
        os._exit(1)


def check(path: Path, worker: int, acknowledged: int) -> int:
    """Compare the ids of a worker that is not running with a model, and return its last saved round."""
    index = st.Index.load(path, check=True)
    saved = int(index[f"{worker} step"][0])
    model = {f"{worker} step": saved}
    for step in range(1, saved + 1):
        added, removed = changes(worker, step)
        model.pop(removed, None)
        model[added] = step
    found = [(name, int(index[name][0])) for name in index if name.startswith(f"{worker} ")]
    if saved - acknowledged not in (0, 1) or sorted(found) != sorted(model.items()):
        sys.exit(f"the file does not have round {acknowledged} of worker {worker}")
    return saved


def run(path: Path, rounds: int) -> tuple[int, int]:
    """Return the number of kills, and the most saves of others during one save."""
    acknowledged, overtaken = np.frombuffer(mmap.mmap(-1, 16 * WORKERS), np.int64).reshape(2, WORKERS)
    running: dict[int, int] = {}
    rng, kills = random.Random(0), 0
    while acknowledged.min() < rounds or running:
        for worker in range(WORKERS):
            if worker not in running and acknowledged[worker] < rounds:
                running[worker] = os.fork() or work(path, worker, rounds, acknowledged, overtaken)
        time.sleep(rng.uniform(0, 0.05))
        victim = rng.choice(list(running))
        os.kill(running[victim], signal.SIGKILL)
        status = os.waitpid(running.pop(victim), 0)[1]
        if os.WIFEXITED(status) and os.WEXITSTATUS(status) != 0:
            for process in running.values():
                os.kill(process, signal.SIGKILL)
            sys.exit(f"worker {victim} has failed")
        kills += os.WIFSIGNALED(status)
        acknowledged[victim] = check(path, victim, acknowledged[victim])
    for worker in range(WORKERS):
        check(path, worker, rounds)
    return kills, int(overtaken.max())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=1000, help="saves per worker")
    parser.add_argument("--folder", help="where the file is written; by default, the temporary folder")
    options = parser.parse_args()
    st.set_num_threads(1)
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        path = Path(folder) / "notes.index"
        st.Index(np.zeros((WORKERS, COLS), np.float32), [f"{worker} step" for worker in range(WORKERS)]).save(path)
        kills, overtaken = run(path, options.rounds)
    print_table(["Saves", "Kills", "Saves lost", "Most saves of others during one"], [(WORKERS * options.rounds, kills, 0, overtaken)])


if __name__ == "__main__":
    main()
