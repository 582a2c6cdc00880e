# SPDX-License-Identifier: AGPL-3.0-or-later
"""Evaluation mode for the duration of a call, on a model that threads may share."""
from __future__ import annotations

import contextlib
import dataclasses
import threading
from collections.abc import Iterator

from ..nn.module import Module


@dataclasses.dataclass
class _Suspension:
    """The running calls on one model, and the modules that they have taken out of training mode."""

    calls: int = 0
    modules: list[Module] = dataclasses.field(default_factory=list)


_suspensions: dict[int, _Suspension] = {}  # by the id of the model, which a running call keeps alive
_lock = threading.Lock()


@contextlib.contextmanager
def eval_mode(model: Module) -> Iterator[None]:
    """Put a model in evaluation mode. Each of its modules gets its own mode back when the last such block of any thread ends."""
    modules = list(model.modules())
    with _lock:
        suspension = _suspensions.setdefault(id(model), _Suspension())
        suspension.calls += 1
        for module in modules:
            if module.training:
                suspension.modules.append(module)
                module.training = False
    try:
        yield
    finally:
        with _lock:
            suspension.calls -= 1
            if suspension.calls == 0:
                del _suspensions[id(model)]
                for module in suspension.modules:
                    module.training = True
