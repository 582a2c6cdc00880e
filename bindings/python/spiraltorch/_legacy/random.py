# SPDX-License-Identifier: AGPL-3.0-or-later
"""A seed gives the numbers of earlier releases."""
from .._core.overrides import replace
from .._tensor import random
from .._tensor.pcg import Pcg

replace(random, "_seeded", Pcg.seeded)
