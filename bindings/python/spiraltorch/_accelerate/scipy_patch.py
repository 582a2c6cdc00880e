# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for SciPy, which has one file for each kind of function."""
from __future__ import annotations

import functools

from . import scipy_filters, scipy_groups, scipy_sample_quantiles, scipy_stats  # noqa: F401 - they declare their hooks
from .hooks import install_hooks

install = functools.partial(install_hooks, "scipy")
