# SPDX-License-Identifier: AGPL-3.0-or-later
"""Attention, as a function and as a module."""
from ._operators.attention import attend as attend, scaled_dot_product_attention
from .multihead import MultiheadAttention

__all__ = ["MultiheadAttention", "scaled_dot_product_attention"]
