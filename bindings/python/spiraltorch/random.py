# SPDX-License-Identifier: AGPL-3.0-or-later
"""The state of the default random number generator, compatible with ``torch.random``."""
from __future__ import annotations

import contextlib
import typing

from ._core.devices import DeviceLike
from ._tensor import tensor as _tensor  # noqa: F401  (it registers the class that the functions return)
from ._tensor.random import default_generator, get_rng_state, initial_seed, manual_seed, seed, set_rng_state

__all__ = ["default_generator", "fork_rng", "get_rng_state", "initial_seed", "manual_seed", "seed", "set_rng_state"]


@contextlib.contextmanager
def fork_rng(devices: typing.Iterable[DeviceLike] | None = None, enabled: bool = True, *,
             device_type: str | None = None) -> typing.Iterator[None]:
    """Restore the default generator's state when the block ends. That generator serves all devices, so none needs to be named."""
    state = get_rng_state()
    try:
        yield
    finally:
        if enabled:
            set_rng_state(state)
