# SPDX-License-Identifier: AGPL-3.0-or-later
"""The private path from which many PyTorch programs import ``default_collate``."""
from . import collate as collate
