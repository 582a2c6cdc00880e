# SPDX-License-Identifier: AGPL-3.0-or-later
"""A seed gives the numbers of earlier releases, and ``random_(n, None)`` has the upper bound n."""
from .._core.overrides import replace
from .._tensor import random
from .._tensor.pcg import Pcg

replace(random, "_seeded", Pcg.seeded)
replace(random, "_is_omitted", lambda bound: bound is random._OMITTED or bound is None)
