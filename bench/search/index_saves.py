#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Saves an index after each added vector, and measures the file's size, the bytes written, and the cost of loading and refreshing it.

Loads are medians of CPU time over new processes, with the file in the page cache. Requires Linux, and spiraltorch on PYTHONPATH.
"""
import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy as np
from report import Cell, number, print_table

import spiraltorch as st

COLS, LOADS, REFRESHES = 384, 7, 21


def read_counter(file: str, name: str) -> int:
    return int(re.findall(rf"^{name}:\s*(\d+)", Path("/proc/self", file).read_text(encoding="utf-8"), re.M)[0])


def load_once(path: str) -> None:
    """Print the milliseconds and the bytes of private memory that loading takes."""
    st.Index([[1.0]])  # imports the module
    private, start = read_counter("status", "RssAnon"), time.process_time()
    index = st.Index.load(path)
    print((time.process_time() - start) * 1e3, (read_counter("status", "RssAnon") - private) * 1024)
    del index


def describe(path: Path, scratch: Path) -> list[Cell]:
    """Return a file's vectors, megabytes, ratio to its compact size, milliseconds to load, and percentage in private memory."""
    index, size = st.Index.load(path), path.stat().st_size
    index.save(scratch)
    index.compact()
    loads = [subprocess.check_output([sys.executable, __file__, "--load", path]).split() for _ in range(LOADS)]
    taken, private = (statistics.median(map(float, column)) for column in zip(*loads, strict=True))
    return [len(index), size / 1e6, size / scratch.stat().st_size, taken, 100 * private / size]


def time_refresh(writer: st.Index, path: Path) -> float:
    """Return the median milliseconds that a reader takes to follow one save."""
    reader, random, times = st.Index.load(path), np.random.default_rng(1), []
    for _ in range(REFRESHES):
        writer.add(random.standard_normal(COLS, dtype=np.float32))
        writer.save()
        start = time.process_time()
        reader.refresh()
        times.append(time.process_time() - start)
    return statistics.median(times) * 1e3


def measure(folder: Path, saves: int) -> None:
    path, index, random = folder / "notes.index", st.Index(metric="cosine"), np.random.default_rng(0)
    index.save(path)
    files = [os.open(path, os.O_RDONLY)]  # the last one that a merge has replaced, and the current one
    before = read_counter("io", "wchar")
    for _ in range(saves):
        index.add(random.standard_normal(COLS, dtype=np.float32))
        index.save()
        if os.fstat(files[-1]).st_nlink == 0:
            files.append(os.open(path, os.O_RDONLY))
            if len(files) > 2:
                os.close(files.pop(0))
    written = (read_counter("io", "wchar") - before) / path.stat().st_size
    states = {"after the last save": path, "before the last merge": Path(f"/proc/{os.getpid()}/fd/{files[0]}")}
    print_table(["File", "Vectors", "Size (MB)", "Size / compact size", "`load` (ms)", "Private memory (%)"],
                [(name, *describe(file, folder / "compact.index")) for name, file in states.items()])
    print(f"The saves wrote {number(written)} times the final size. A `refresh` after one save takes",
          f"{number(time_refresh(index, path))} ms.\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--saves", type=int, default=100_000)
    parser.add_argument("--folder", help="where the file is written; by default, the temporary folder")
    parser.add_argument("--load", metavar="FILE", help="only load this file, and print milliseconds and bytes of private memory")
    options = parser.parse_args()
    if options.saves < 100:
        parser.error("--saves: must be at least 100, so that there is a merge")
    st.set_num_threads(1)
    if options.load:
        load_once(options.load)
        return
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        measure(Path(folder), options.saves)


if __name__ == "__main__":
    main()
