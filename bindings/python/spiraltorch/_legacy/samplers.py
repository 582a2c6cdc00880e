# SPDX-License-Identifier: AGPL-3.0-or-later
"""``SubsetRandomSampler`` draws its order as soon as a pass is created."""
from .._core.overrides import override
from ..utils.data import sampler

_shuffled = sampler._shuffled
override(sampler, "_shuffled")(lambda items, generator: map(items.__getitem__, list(_shuffled(range(len(items)), generator))))
