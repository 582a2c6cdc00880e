# SPDX-License-Identifier: AGPL-3.0-or-later
"""Grouped, the result of calls with by=, and its conversion to data frames."""
