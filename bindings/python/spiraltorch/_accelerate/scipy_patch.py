# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for SciPy, which has one file for each kind of function."""
from __future__ import annotations

from collections.abc import Callable

from . import scipy_filters, scipy_groups, scipy_sample_quantiles, scipy_stats
from .hooks import install_all


def install() -> Callable[[], None]:
    """Install the hooks, and return the function that removes them."""
    return install_all(scipy_filters.library, scipy_groups.library, scipy_sample_quantiles.library, scipy_stats.library)
