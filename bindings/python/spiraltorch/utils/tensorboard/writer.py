# SPDX-License-Identifier: AGPL-3.0-or-later
"""Another import path of ``SummaryWriter``, compatible with ``torch.utils.tensorboard.writer``."""
from . import SummaryWriter

__all__ = ["SummaryWriter"]
