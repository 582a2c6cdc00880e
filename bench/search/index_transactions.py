#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures the CPU time of saving one vector while four processes write one index file with string ids, and of waiting for its lock.

A process builds its table of ids in its first change, which is listed separately. Requires fork, and spiraltorch on PYTHONPATH.
"""
import argparse
import multiprocessing
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import print_table

import spiraltorch as st

WORKERS, COLS, ROUNDS = 4, 32, 200
START = multiprocessing.get_context("fork").Barrier(WORKERS)


def add_in_transaction(index: st.Index, name: str) -> None:
    with index.transaction():
        index.add(np.ones(COLS, np.float32), name)


def add_and_save(index: st.Index, name: str) -> None:
    index.add(np.ones(COLS, np.float32), name)
    index.save()


def work(path: Path, worker: int) -> list[float]:
    """Return the mean CPU milliseconds of the first transaction, of later ones, and of plain saves."""
    index = st.Index.open(path)
    means = []
    for phase, (write, rounds) in enumerate([(add_in_transaction, 1), (add_in_transaction, ROUNDS), (add_and_save, ROUNDS)]):
        START.wait(120)
        start = time.process_time()
        for step in range(rounds):
            time.sleep(0.003)  # so that the workers alternate
            write(index, f"{worker} {phase} {step}")
        means.append((time.process_time() - start) / rounds * 1e3)
    return means


def measure(path: Path, count: int) -> list[str]:
    st.Index(np.zeros((count, COLS), np.float32), [f"doc {number}" for number in range(count)]).save(path)
    with multiprocessing.get_context("fork").Pool(WORKERS) as pool:
        means = np.mean(pool.starmap(work, [(path, worker) for worker in range(WORKERS)]), axis=0)
    if len(st.Index.load(path)) != count + WORKERS * (1 + 2 * ROUNDS):
        sys.exit("saves were lost")
    return [f"{count:,}", *(f"{mean:.2f}" for mean in means)]


def waiting_load(path: Path) -> float:
    waiter = threading.Thread(target=st.Index.open(path).save)
    with st.Index.open(path).transaction():
        start = time.process_time()
        waiter.start()
        time.sleep(2)
        load = (time.process_time() - start) / 2
    waiter.join()
    return load


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ids", type=int, nargs="+", default=[200_000, 2_000_000], help="sizes of the index")
    parser.add_argument("--folder", help="where the file is written; by default, the temporary folder")
    options = parser.parse_args()
    st.set_num_threads(1)
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        rows = [measure(Path(folder) / "notes.index", count) for count in options.ids]
        print_table(["Ids", "First transaction (CPU ms)", "Later ones (CPU ms)", "`add` and `save` (CPU ms)"], rows)
        print(f"Waiting for the lock takes {waiting_load(Path(folder) / 'empty.index'):.1%} of a core.")


if __name__ == "__main__":
    main()
