# SPDX-License-Identifier: AGPL-3.0-or-later
"""Optimizers of earlier releases.

SGD has no `dampening` among its positional arguments. A fused optimizer's state is a snapshot, and it rounds beta before ``1 - beta``.
"""
from __future__ import annotations

import collections

from .._core.overrides import replace, replace_method
from .._tensor.legacy_args import legacy_order
from ..optim import _fused
from ..optim._fused import FusedOptimizer
from ..optim.optimizer import State
from ..optim.optimizers import SGD

_STATE = vars(FusedOptimizer)["state"]


def _get_state(self: FusedOptimizer) -> State:
    state: State = vars(self)["state"] if "state" in vars(self) else _STATE.fget(self)
    self._st_is_exposed = False  # so the next step drops it
    return state


def _set_state(self: FusedOptimizer, state: State) -> None:
    if not type(self).__module__.startswith("spiraltorch."):  # a subclass's own attribute
        vars(self)["state"] = state
        return
    groups = {id(param): group for group in self.param_groups for param in group["params"]}
    copies = {key: self._st_loaded_entry(entry, key, groups[id(key)]) if id(key) in groups else entry for key, entry in state.items()}
    self._st_entries, self._st_is_exposed = collections.defaultdict(dict, copies), False


replace(_fused, "_HAS_EXACT_DECAY", False)
replace(FusedOptimizer, "state", property(_get_state, _set_state, doc=_STATE.__doc__))
replace_method(SGD, "__init__",
               legacy_order(4, "weight_decay nesterov", lambda given: not isinstance(given[-1], float) or len(given) == 1)(SGD.__init__))
