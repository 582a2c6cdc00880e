#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes FOLDER a copy of the given files and folders, without touching the files whose contents are already right.

usage: tools/mirror_files.py FOLDER RELATIVE_PATH...
"""
import sys
from pathlib import Path


def files_in(path: Path) -> list[Path]:
    return [each for each in (path, *path.rglob("*")) if each.is_file()]


def mirror(folder: Path, paths: list[Path]) -> None:
    sources = {folder / source: source for path in paths for source in files_in(path)}
    for stale in set(files_in(folder)) - set(sources):
        stale.unlink()
    for copy, source in sources.items():
        contents = source.read_bytes()
        if not copy.is_file() or copy.read_bytes() != contents:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(contents)


if __name__ == "__main__":
    if len(sys.argv) < 3 or any(Path(word).is_absolute() for word in sys.argv[2:]):
        sys.exit(__doc__)
    mirror(Path(sys.argv[1]), [Path(word) for word in sys.argv[2:]])
