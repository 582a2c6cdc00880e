# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gets the verdict on a later version of a library from a child interpreter, since a trial catches all exceptions and warnings.

The process that creates the verdict's file starts the child, and the others only read it. The child writes JSON: an object with each
hook's objection or null, or a string that says why there was no trial. Anything but an object is replaced after TRIAL_SECONDS.
"""
from __future__ import annotations

import contextlib
import functools
import json
import mmap
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import IO

from .._supported_versions import version_text
from . import counts

TRIAL_SECONDS = 300
_MAX_BYTES = 1 << 16
_MARK = "spiraltorch_trial"  # keeps the child from starting another, if sitecustomize calls accelerate()
# This one exits at once. It leaves the child an orphan, which the program's os.wait() cannot return.
_LAUNCHER = "import subprocess, sys; subprocess.Popen(sys.argv[1:], stdin=0, stdout=1, stderr=2)"
# Only the folders of three packages precede Python's own. In the program's other folders, a script could hide a module and be run.
_CHILD = ("import sys; sys.path[:0] = [each for each in sys.argv[3:6] if each not in sys.path]; sys.path += sys.argv[6:]; "
          f"import numpy; from {__package__}.trial_process import main; main(*sys.argv[1:3])")


@contextlib.contextmanager
def _system_errors() -> Iterator[list[OSError]]:
    """Catch the error of a system call. A TimeoutError from the program's signal handler is an OSError too, and must pass."""
    caught: list[OSError] = []
    try:
        yield caught
    except OSError as error:
        if error.errno is None or isinstance(error, TimeoutError):
            raise
        caught.append(error)


def _unnamed_file() -> IO[bytes]:
    return open(os.memfd_create(_MARK), "r+b") if hasattr(os, "memfd_create") else tempfile.TemporaryFile()


def _launch(library: str, file: IO[bytes]) -> str | None:
    """Start the child, or return why that failed. The file is its standard input, because Windows passes no other descriptors."""
    python = [sys.executable, "-I" if sys.flags.ignore_environment else "-P", "-B", "-Wignore", f"-X{_MARK}"]
    paths = [os.path.dirname(sys.modules[name].__path__[0]) for name in (library, "numpy", "spiraltorch")] + list(map(str, sys.path))
    with _system_errors() as errors:
        status = subprocess.call([*python, "-S", "-c", _LAUNCHER, *python, "-c", _CHILD, library, version_text(library), *paths],
                                 stdin=file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True, cwd=os.sep,
                                 creationflags=0x08000000 if sys.platform == "win32" else 0)  # CREATE_NO_WINDOW
        return f"could not start: {sys.executable} exited with status {status}" if status else None
    return f"could not start: {errors[0]}"


class Verdict:
    """The outcome of the trial of one library, which may still be running."""

    def __init__(self, library: str) -> None:
        self._library, self._deadline = library, time.monotonic() + TRIAL_SECONDS
        folder = os.environ.get("SPIRALTORCH_HOME") or os.path.expanduser("~/.spiraltorch")
        extra = "-pyarrow" if library == "pandas" and "pyarrow" in sys.modules else ""  # which adds samples
        name = f"trial-{version_text('spiraltorch')}-{library}-{version_text(library)}{extra}.json"
        self._path = os.path.join(folder, re.sub(r"[^\w.+-]", "_", name))
        self._memory: mmap.mmap | None = None  # in place of the file, if that cannot be created
        self._outcome = self._read()
        if not isinstance(self._outcome, dict):
            self._outcome = self._start()

    def _read(self) -> object:
        with _system_errors(), contextlib.suppress(json.JSONDecodeError):  # the child has not finished
            if self._memory is not None:
                return json.loads(self._memory[:self._memory.find(b"\0")])
            with open(self._path, encoding="latin-1") as file:
                return json.load(file)
        return None

    def _start(self) -> str | None:
        """Start the child unless another process has, or return why none can start."""
        is_interpreter = sys.orig_argv and "python" in os.path.basename(sys.executable or "").lower()
        if getattr(sys, "frozen", False) or "__compiled__" in globals() or not is_interpreter or _MARK in sys._xoptions:
            return "cannot start from a frozen or embedded Python"
        with _system_errors():
            self._path = os.path.abspath(self._path)  # the program may change its directory
            os.mkdir(os.path.dirname(self._path), 0o700)
        with _system_errors():
            with contextlib.suppress(FileNotFoundError):
                if abs(time.time() - os.stat(self._path).st_mtime) > TRIAL_SECONDS:
                    os.remove(self._path)
            failure = None
            with contextlib.suppress(FileExistsError), open(self._path, "xb") as claimed:
                failure = _launch(self._library, claimed)
            if failure is not None:
                os.remove(self._path)
            return failure
        if counts.is_worker:  # each one of a pool would start its own
            return "cannot be shared with workers; set SPIRALTORCH_HOME to a writable directory"
        with _system_errors() as errors, _unnamed_file() as file:
            file.truncate(_MAX_BYTES)
            self._memory = mmap.mmap(file.fileno(), _MAX_BYTES)  # unlike a pipe, forked processes can all read it
            return _launch(self._library, file)
        return f"could not start: {errors[0]}"

    def is_ready(self) -> bool:
        """Return whether the trial has ended, without waiting."""
        if self._outcome is None and (outcome := self._read()) is not None:
            self._outcome = outcome
        return self._outcome is not None or time.monotonic() > self._deadline

    def objection_to(self, attribute: str) -> str | None:
        """Return why the hook for this attribute must stay off, or None."""
        if isinstance(self._outcome, dict):
            objection: str | None = self._outcome.get(attribute, f"{attribute} has had no trial; delete {self._path}")
            return objection
        return f"the trial of {self._library} {version_text(self._library)} {self._outcome or 'did not finish'}"


verdict_on = functools.cache(Verdict)
