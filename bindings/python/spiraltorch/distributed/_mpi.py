# SPDX-License-Identifier: AGPL-3.0-or-later
"""Collective operations on NumPy arrays, over mpi4py.

MPI does not detect mismatched calls: they hang or corrupt data. So before each operation, the ranks exchange a short description of it, and
compare. A rank that exits describes that too, which turns the others' next operation into an error instead of a deadlock. This exchange is
also the only place where a rank waits for a slower one, so it alone sleeps and has a timeout.

A rank may merely propose to average gradients. It withdraws if another rank has gone past that point, and the others repeat the exchange.
"""
from __future__ import annotations

import atexit
import importlib
import math
import os
import re
import time
import typing

from .._core.dtypes import numpy

_DESCRIPTION_BYTES = 128
_LEAVING = "exit or destroy_process_group"
_AVERAGE = re.compile(r"the (required|proposed) average of gradients in backward pass (\d+)")
_SPIN_SECONDS, _LONGEST_SLEEP_SECONDS = 2e-4, 2e-3


def _load(size: int) -> typing.Any:
    try:
        return importlib.import_module("mpi4py.MPI")
    except (ImportError, RuntimeError) as error:  # RuntimeError: mpi4py found no MPI library
        raise RuntimeError(f"world_size: {size}; several processes need mpi4py and an MPI library, which did not load ({error}); "
                           "pip install mpi4py mpich") from error


def _flip_negatives(bits: typing.Any) -> None:
    """Convert in place between the bits of floats and signed integers that are in the same order, with -0 below +0."""
    bits ^= (bits >> (8 * bits.itemsize - 1)) & numpy.iinfo(bits.dtype).max


def _bytes_of(array: typing.Any) -> typing.Any:
    return array.reshape(-1).view(numpy.uint8)


def _withdrawn(descriptions: list[str]) -> list[bool]:
    """Return for each rank whether it proposes an average, while another rank is in a later backward pass or in another operation."""
    averages = [_AVERAGE.fullmatch(each) for each in descriptions]
    latest = max(int(each[2]) if each else math.inf for each in averages)
    return [each is not None and each[1] == "proposed" and int(each[2]) < latest for each in averages]


class Communicator:
    """A private copy of MPI_COMM_WORLD. All arrays must be C-contiguous."""

    def __init__(self, size: int, rank: int, timeout: float) -> None:
        """Raises RuntimeError unless MPI agrees with `size`, and with `rank` if that is not negative. `timeout` is in seconds."""
        self._mpi = _load(size)
        world = self._mpi.COMM_WORLD
        if world.size != size:
            raise RuntimeError(f"world_size: {size}, but the MPI job has a size of {world.size}; start the script with mpiexec -n {size}, "
                               "from the MPI installation that mpi4py uses")
        self._comm, self._timeout, self._process = world.Dup(), timeout, os.getpid()
        self.size, self.rank = size, int(world.rank)
        self._failure: str | None = None  # why no further operation is possible
        self._pending: typing.Any = None  # the latest exchange, whose buffers must outlive a timeout or Ctrl-C
        atexit.register(self.close)
        if rank >= 0 and rank != self.rank:
            raise RuntimeError(f"rank: {rank}, but this is rank {self.rank} of the MPI job; leave the argument out")

    def _exchange(self, description: str, timeout: float) -> list[str]:
        """Wait for all ranks, and return their descriptions."""
        own = description.encode()[:_DESCRIPTION_BYTES].ljust(_DESCRIPTION_BYTES)
        gathered, start = bytearray(_DESCRIPTION_BYTES * self.size), time.monotonic()
        request = self._comm.Iallgather(own, gathered)
        self._pending = request, own, gathered
        try:
            while not request.Test():
                waited = time.monotonic() - start
                if waited > timeout:
                    raise RuntimeError(f"{description}: not all ranks called it within the timeout of {timeout:g} s")
                if waited > _SPIN_SECONDS:
                    time.sleep(min(waited / 16, _LONGEST_SLEEP_SECONDS))
        except BaseException:
            self._failure = "an earlier operation timed out or was interrupted"
            importlib.import_module("mpi4py.run").set_abort_status(1)  # collectives cannot be canceled, so MPI_Finalize could hang
            raise
        return [gathered[first:first + _DESCRIPTION_BYTES].decode().rstrip() for first in range(0, len(gathered), _DESCRIPTION_BYTES)]

    def _meet(self, description: str, timeout: float) -> list[str] | None:
        """Like `_exchange`, but skip the proposals that other ranks withdraw. Returns None if this rank withdraws its own."""
        while any(withdrawn := _withdrawn(found := self._exchange(description, timeout))):
            if withdrawn[self.rank]:
                return None
        return found

    def agree_to_average(self, backward_pass: int, is_required: bool) -> bool:
        """Wait for all ranks, and return whether they average their gradients now. `backward_pass` counts from the previous average."""
        return self.agree(f"the {'required' if is_required else 'proposed'} average of gradients in backward pass {backward_pass}")

    def agree(self, description: str) -> bool:
        """Wait for all ranks. Raises RuntimeError on each unless all describe the same operation. Returns False to withdraw a proposal."""
        if self._failure is None:
            if (found := self._meet(description, self._timeout)) is None:
                return False
            if _LEAVING in found:
                self._failure = f"rank {found.index(_LEAVING)} has exited or destroyed its process group"
            elif all(map(_AVERAGE.fullmatch, found)):  # ranks may accumulate different numbers of batches
                return True
            elif others := [rank for rank, each in enumerate(found) if each != found[self.rank]]:
                raise RuntimeError(f"rank {self.rank} called {description}, but rank {others[0]} called {found[others[0]]}; all ranks must "
                                   "make the same calls in the same order")
        if self._failure is not None:
            raise RuntimeError(f"{description}: {self._failure}")
        return True

    def close(self) -> None:
        """Leave the group. Waits until every other rank has left, or has learned of it."""
        atexit.unregister(self.close)
        if self._failure is None and os.getpid() == self._process and not self._mpi.Is_finalized():
            self._meet(_LEAVING, math.inf)
            self._comm.Free()
        self._failure = "the process group has been destroyed"

    def all_reduce(self, array: typing.Any, operation: str) -> None:
        """Reduce in place with the MPI operation of that name, such as "SUM". The result is bit-identical on all ranks.

        In MPI_Allreduce, each rank may combine the operands in its own order, so it is used only for integers and bools.
        """
        flat, reduction = array.reshape(-1), getattr(self._mpi, operation)
        if flat.dtype.kind == "u" and operation in ("MIN", "MAX"):  # MPICH 4.0 compares uint8 as signed
            flat ^= 0x80
            self._comm.Allreduce(self._mpi.IN_PLACE, flat.view("int8"), reduction)
            flat ^= 0x80
        elif flat.dtype.kind not in "fc":
            self._comm.Allreduce(self._mpi.IN_PLACE, flat, reduction)
        elif operation in ("MIN", "MAX"):
            flat[numpy.isnan(flat)] = math.copysign(math.nan, 1 if operation == "MAX" else -1)  # beyond the infinity of that sign
            keys = flat.view(f"i{flat.itemsize}")
            _flip_negatives(keys)
            self._comm.Allreduce(self._mpi.IN_PLACE, keys, reduction)
            _flip_negatives(keys)
        else:
            self._reduce_once(flat, reduction)

    def _reduce_once(self, flat: typing.Any, reduction: typing.Any) -> None:
        """Reduce each element on one rank, which then sends the result to the others."""
        quotient, remainder = divmod(len(flat), self.size)
        counts = [quotient + (rank < remainder) for rank in range(self.size)]
        first, count = sum(counts[:self.rank]), counts[self.rank]
        self._comm.Reduce_scatter(self._mpi.IN_PLACE, flat, counts, reduction)
        flat[first:first + count] = flat[:count]  # MPI leaves each rank's part at the start
        self._comm.Allgatherv(self._mpi.IN_PLACE, [flat, counts])

    def broadcast(self, array: object, source: int) -> None:
        """Overwrite the array with that of rank `source`."""
        self._comm.Bcast(_bytes_of(array), source)

    def all_gather(self, array: typing.Any) -> typing.Any:
        """Return the arrays of all ranks, stacked."""
        gathered = numpy.empty((self.size, *array.shape), array.dtype)
        self._comm.Allgather(_bytes_of(array), _bytes_of(gathered))
        return gathered

    def all_gather_bytes(self, value: bytes) -> list[bytes]:
        """Return the values of all ranks, which may differ in length."""
        return list(self._comm.allgather(value))
