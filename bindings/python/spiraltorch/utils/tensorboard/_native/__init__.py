# SPDX-License-Identifier: AGPL-3.0-or-later
"""The part of tensorboardX's interface that the public writer calls, built on the package tensorboard. It takes arrays, not tensors."""
from . import summary
from .writer import SummaryWriter

__all__ = ["SummaryWriter", "summary"]
