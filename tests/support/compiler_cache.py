# SPDX-License-Identifier: AGPL-3.0-or-later
"""Keeps the results of other projects' compilers in the cache directory, for those that ccache does not support."""
import hashlib
import os
import pickle

from project_paths import CACHE


def entry(tool, *inputs):
    """The file for a result. `inputs` must hold everything that it depends on, including the tool's version."""
    return CACHE / "compiled" / tool / hashlib.sha256(repr(inputs).encode()).hexdigest()


def store(path, result):
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(f".{os.getpid()}")
    partial.write_bytes(pickle.dumps(result))
    partial.replace(path)


def cached(path, compute):
    if not path.exists():
        store(path, compute())
    return pickle.loads(path.read_bytes())
