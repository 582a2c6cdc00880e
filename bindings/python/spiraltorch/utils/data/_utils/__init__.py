# SPDX-License-Identifier: AGPL-3.0-or-later
"""The parts of ``DataLoader``. Many PyTorch programs import ``collate`` and ``worker`` from this private path."""
from . import collate as collate, worker as worker
