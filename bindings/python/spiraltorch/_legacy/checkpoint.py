# SPDX-License-Identifier: AGPL-3.0-or-later
"""``checkpoint`` of earlier releases passed `determinism_check`, `debug` and `early_stop` to the function, also as ``**kwargs``."""
from __future__ import annotations

import inspect

from .._core.overrides import override
from ..utils import checkpoint


@override(checkpoint)
def _receives(parameter: inspect.Parameter, name: str) -> bool:
    return parameter.kind is parameter.VAR_KEYWORD or _receives.__wrapped__(parameter, name)
