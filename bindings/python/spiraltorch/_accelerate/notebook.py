# SPDX-License-Identifier: AGPL-3.0-or-later
"""The IPython extension: ``%load_ext spiraltorch`` and ``%unload_ext spiraltorch``."""
from __future__ import annotations

import sys

from .switch import Acceleration

_handles: list[Acceleration] = []


def load_ipython_extension(shell: object) -> None:
    """Start `accelerate`, also for the functions that earlier cells have imported. IPython calls this for ``%load_ext spiraltorch``."""
    handle = Acceleration(report=True)
    handle._prints_report = False  # a notebook shows standard error as if something had failed
    _handles.append(handle)
    if "numpy" in sys.modules:
        from .hooks import rebind_imported_names

        rebind_imported_names()


def unload_ipython_extension(shell: object) -> None:
    """Stop the acceleration, and print its report, with reasons. IPython calls this for ``%unload_ext spiraltorch``."""
    while _handles:
        handle = _handles.pop()
        handle.stop()
        print(handle.report())
