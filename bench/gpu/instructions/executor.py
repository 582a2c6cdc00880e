# SPDX-License-Identifier: AGPL-3.0-or-later
"""Executes sm_90 machine code on the CPU. The C++ in the folder `interpreter` is compiled at the first use, and cached."""

from __future__ import annotations

import ctypes
import functools
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from compiler_cache import entry

ARCHITECTURE = "sm_90"
LANES = 32
SOURCES = Path(__file__).with_name("interpreter")
COMPILER = ["g++", "-std=c++26", "-O2", "-shared", "-fPIC", "-static-libstdc++", "-Wl,--exclude-libs,ALL"]


class ExecutionError(Exception):
    """The code has an unknown instruction, a bad address or a deadlock."""


class Counts(NamedTuple):
    """Warp instructions, and two kinds among them."""

    instructions: int
    integer_pipe: int
    spill_accesses: int


class Buffer(ctypes.Structure):
    """Host memory that a kernel may access."""

    _fields_ = [("address", ctypes.c_uint64), ("bytes", ctypes.c_uint64)]


class _Launch(ctypes.Structure):
    _fields_ = [("listing", ctypes.c_char_p), ("arguments", ctypes.c_char_p), ("buffers", ctypes.POINTER(Buffer)),
                *((name, ctypes.c_uint32) for name in "argument_bytes buffer_count grid_x grid_y threads executed_workgroups".split())]


@functools.cache
def _library() -> ctypes.CDLL:
    path = entry("sass_interpreter", COMPILER, [source.read_bytes() for source in sorted(SOURCES.iterdir())])
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        partial = path.with_suffix(f".{os.getpid()}")
        subprocess.run([*COMPILER, SOURCES / "interpreter.cpp", "-o", partial], check=True)
        partial.replace(path)

    library = ctypes.CDLL(str(path))
    library.execute.restype = ctypes.c_char_p
    return library


def execute(listing: str, arguments: bytes, buffers: Sequence[Buffer], grid: tuple[int, int], threads: int, workgroups: int) -> Counts:
    """Execute the first `workgroups` of the grid, one after another. `arguments` are the kernel's, laid out as a C struct."""
    array = (Buffer * len(buffers))(*buffers)
    launch = _Launch(listing.encode(), arguments, array, len(arguments), len(buffers), *grid, threads, workgroups)
    counts = (ctypes.c_uint64 * len(Counts._fields))()
    if message := _library().execute(ctypes.byref(launch), counts):
        raise ExecutionError(message.decode())
    return Counts(*counts)
