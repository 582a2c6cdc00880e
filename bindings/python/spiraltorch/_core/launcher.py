# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads this process's place in a job from the environment variables of ``mpiexec``, without initializing MPI."""
from __future__ import annotations

import os
import typing

from .. import _engine

# Each variable of torchrun, with its equivalents in Open MPI and in Hydra (MPICH, Intel MPI).
_EQUIVALENTS = {
    "RANK": ("OMPI_COMM_WORLD_RANK", "PMI_RANK"),
    "WORLD_SIZE": ("OMPI_COMM_WORLD_SIZE", "PMI_SIZE"),
    "LOCAL_RANK": ("OMPI_COMM_WORLD_LOCAL_RANK", "MPI_LOCALRANKID"),
    "LOCAL_WORLD_SIZE": ("OMPI_COMM_WORLD_LOCAL_SIZE", "MPI_LOCALNRANKS"),
}


def _from_mpiexec() -> typing.Dict[str, str]:
    return {name: os.environ[source] for name, sources in _EQUIVALENTS.items() for source in sources if os.environ.get(source)}


def world_size() -> int:
    """Return the number of processes that were launched: WORLD_SIZE if it is set, otherwise that of mpiexec, otherwise 1."""
    text = os.environ.get("WORLD_SIZE") or _from_mpiexec().get("WORLD_SIZE", "1")
    if not text.strip().isdecimal():
        raise ValueError(f"WORLD_SIZE: {text!r}; expected a number of processes")
    return int(text)


def imitate_torchrun() -> None:
    """Under mpiexec, set the variables that torchrun would set, and divide this machine's cores among its processes."""
    found = _from_mpiexec()
    if "RANK" not in found or "WORLD_SIZE" not in found:
        return
    os.environ.update(found)
    os.environ.setdefault("MASTER_ADDR", "127.0.0.1")  # torchrun's defaults, for scripts that read them; MPI does not
    os.environ.setdefault("MASTER_PORT", "29500")
    neighbors = int(found.get("LOCAL_WORLD_SIZE", 1))
    if neighbors > 1 and not os.environ.get("ST_NUM_THREADS"):
        _engine.set_num_threads(max(1, min(_engine.get_num_threads(), (os.cpu_count() or 1) // neighbors)))
