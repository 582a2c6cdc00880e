# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Python side of selection: groups, datetimes, masks, windows, N-d quantiles, sketches and plan explanations."""
