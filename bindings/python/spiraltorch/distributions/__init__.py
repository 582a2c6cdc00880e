# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions that a program draws from, and learns by, with PyTorch's names."""
from .categorical import Categorical

__all__ = ["Categorical"]
