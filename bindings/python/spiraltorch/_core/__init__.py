# SPDX-License-Identifier: AGPL-3.0-or-later
"""The lowest layer of the package: dtypes, devices, the gradient mode, ``as_torch``, and small helpers."""
