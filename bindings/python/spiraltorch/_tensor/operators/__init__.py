# SPDX-License-Identifier: AGPL-3.0-or-later
"""The tensor operators, one family in each module. table.py explains how they are declared.

Operators are composed of the primitives in primitives.py and of each other, never computed with NumPy. That gives them gradients of any
order without further code.
"""
