# SPDX-License-Identifier: AGPL-3.0-or-later
"""`accelerate` and its handle. The patches are installed while at least one handle is active."""
from __future__ import annotations

import atexit
import contextlib
import importlib
import sys
import threading

from .._core.exports import set_module
from .._core.import_hooks import AfterImport
from .._supported_versions import objection_to_age
from . import counts

_LIBRARIES = ("numpy", "torch", "bottleneck", "pandas", "scipy", "astropy", "numbagg", "skimage")  # each has a file here

_lock = threading.RLock()
_active: list[Acceleration] = []
_undo = contextlib.ExitStack()
_undo_on_gpus = contextlib.ExitStack()


def _patch_after_import(library: str, file: str, undo: contextlib.ExitStack) -> None:
    def patch() -> None:
        if library == "torch" and sys.modules["torch"] is sys.modules["spiraltorch"]:  # as it is after as_torch()
            return
        # The patches give the answers of current versions. Those of all libraries but PyTorch depend on NumPy's rounding too.
        needed = [library, "numpy"] if library != "torch" and "numpy" in sys.modules else [library]
        if objection := next(filter(None, map(objection_to_age, needed)), None):
            counts.stay_off(library, library, objection)
        else:
            undo.callback(importlib.import_module(f".{file}_patch", __package__).install())

    undo.callback(AfterImport(library, patch).cancel)


def _uses_gpus() -> bool:
    return any(handle._gpu for handle in _active)


class Acceleration:
    """The handle that `accelerate` returns. As a context manager, it stops on exit."""

    def __init__(self, report: bool = False, gpu: bool = False) -> None:
        self._gpu = gpu
        self._prints_report = self._gives_reasons = report
        self._earlier = counts.since({})
        self._final: counts.Tallies | None = None
        with _lock:
            if not _active:
                counts.objections = {}
                for library in _LIBRARIES:
                    _patch_after_import(library, library, _undo)
            if gpu and not _uses_gpus():
                _patch_after_import("torch", "torch_gpu", _undo_on_gpus)
            self._objections = counts.objections
            _active.append(self)
            if report:
                counts.is_timing = True
        atexit.register(self.stop)

    def _tallies(self) -> counts.Tallies:
        return counts.since(self._earlier) if self._final is None else self._final

    @property
    def calls(self) -> dict[str, counts.Calls]:
        """For each function that was called, such as "numpy.median", the named tuple (accelerated, passed_on). All threads count."""
        return counts.by_function(self._tallies())

    def report(self) -> str:
        """Return `calls` as lines of text, followed by the functions that could not be patched, with the reasons.

        After accelerate(report=True), it also says why calls were passed on, how long they took, and how long GPU kernels took to
        compile, the longest time first.
        """
        lines = [f"{name}: {calls.accelerated:,} of {sum(calls):,} calls accelerated" for name, calls in self.calls.items()]
        reasons = counts.describe_times(self._tallies()) if self._gives_reasons else []
        objections = [f"{name}: not accelerated: {reason}" for name, reason in sorted(self._objections.items())]
        return "\n".join((lines or ["no calls to accelerate"]) + reasons + objections)

    def stop(self) -> None:
        """Restore the original functions, unless another handle is still active. Calling it again does nothing."""
        with _lock:
            if self._final is not None:
                return
            self._final = self._tallies()
            _active.remove(self)
            if self._gives_reasons:
                counts.is_timing = any(handle._gives_reasons for handle in _active)
            if not _uses_gpus():
                _undo_on_gpus.close()
            if not _active:
                _undo.close()
        atexit.unregister(self.stop)
        if self._prints_report:
            print(*(f"spiraltorch: {line}" for line in self.report().splitlines()), sep="\n", file=sys.stderr)

    def __enter__(self) -> Acceleration:
        """Return this handle, which has been active since it was made."""
        if self._final is not None:
            raise RuntimeError("this handle has been stopped; call accelerate() again")
        return self

    def __exit__(self, *exception: object) -> None:
        """Call `stop`."""
        self.stop()


def accelerate(*, report: bool = False, gpu: bool = False) -> Acceleration:
    """Route selection functions of other libraries to the engine, in all threads of this process, until the handle is stopped.

    NumPy: median, quantile, percentile and their nan variants, with NumPy's rounding, and the stable argsort. Python
    functions keep their identity, so a name that was bound earlier by ``from numpy import median`` is accelerated too.

    PyTorch: topk, kthvalue, median and quantile of CPU tensors with more than 256 elements, and the methods of these names.
    Where PyTorch's order is unspecified, topk is sorted, and equal values come lowest index first. Quantiles that need a gradient
    stay with PyTorch. Smaller tensors do too, and take a few microseconds longer per call. sort and argsort of large float tensors give
    exactly PyTorch's results: unless stable=True, it keeps the rows that have ties. After as_torch(), PyTorch is not patched.

    pandas, SciPy, scikit-image, astropy, Bottleneck and numbagg: medians, quantiles, ranks, nlargest, rolling statistics, rank filters and
    sigma clipping. The guide lists them. A private function is accelerated in known versions, and in a later minor version once a
    background process has compared the two. If it stays off, one line on standard error says so, and the report has the reasons.

    No library is imported: each is patched when the program imports it. One that is older than the manual's minimum, such as NumPy 2.4,
    pandas 3, SciPy 1.17 or PyTorch 2.11, is left as it is, and one line on standard error says so.

    report: time the calls that are passed on, and print the report to standard error when the handle stops or the program exits.
    gpu: also take PyTorch's topk, kthvalue, median and quantile for CUDA and ROCm tensors whose rows have 8,192 elements or more. PyTorch
        keeps a k over 2,048, quantiles whose q is a tensor, layouts that would need a copy, GPUs that have failed ``spiraltorch check``,
        and each function, shape, dtype and k whose first call runs out of memory.

    Returns an Acceleration, which is also a context manager. The patched functions raise the errors of the originals.

    >>> import numpy, spiraltorch
    >>> with spiraltorch.accelerate() as handle:
    ...     numpy.median([1, 2, 3, 4]).item()
    2.5
    >>> print(handle.report())
    numpy.median: 1 of 1 calls accelerated
    """
    return Acceleration(report, gpu)


set_module("spiraltorch", Acceleration, accelerate)
