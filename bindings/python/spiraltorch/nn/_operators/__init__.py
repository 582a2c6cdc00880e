# SPDX-License-Identifier: AGPL-3.0-or-later
"""The operators of ``nn.functional``, one family per file.

An operator calls a fused kernel where one fits its arguments. Otherwise it is composed of tensor operators, which gives it all options,
dtypes and higher derivatives.
"""
