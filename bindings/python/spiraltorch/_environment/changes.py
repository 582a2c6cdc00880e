# SPDX-License-Identifier: AGPL-3.0-or-later
"""Changes several files and folders, all or none."""
from __future__ import annotations

import contextlib
import shutil
import tempfile
from collections.abc import Mapping
from pathlib import Path

Content = bytes | Mapping[str, "Content"] | None  # of a file, of a folder by name, or nothing


def _read(path: Path) -> Content:
    if path.is_dir():
        return {each.name: _read(each) for each in path.iterdir()}
    return path.read_bytes() if path.exists() else None


def _create(path: Path, content: Content) -> None:
    if isinstance(content, bytes):
        path.write_bytes(content)
    elif content is not None:
        path.mkdir()
        for name, inner in content.items():
            _create(path / name, inner)


def _replace(path: Path, content: Content) -> None:
    """Prepare the content beside `path`, and then rename it, so that no process ever sees a part of it."""
    with tempfile.TemporaryDirectory(prefix=".spiraltorch-", dir=path.parent) as staging:
        new = Path(staging, "new")
        _create(new, content)
        if isinstance(content, bytes) and path.is_file():
            shutil.copymode(path, new)
        elif path.exists():
            path.rename(Path(staging, "old"))
        if content is not None:
            new.replace(path)


def _restore(path: Path, content: Content) -> None:
    if _read(path) != content:
        _replace(path, content)


def apply(changes: Mapping[Path, Content]) -> bool:
    """Give each path its content, in order, and return whether any differed. An exception restores all of them."""
    has_changed = False
    with contextlib.ExitStack() as undo:
        for path, content in changes.items():
            if (old := _read(path)) != content:
                undo.callback(_restore, path, old)
                _replace(path, content)
                has_changed = True
        undo.pop_all()
    return has_changed
