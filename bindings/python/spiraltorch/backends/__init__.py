# SPDX-License-Identifier: AGPL-3.0-or-later
"""The modules of ``torch.backends``. Their flags can be set, but have no effect."""
from . import cpu as cpu, cuda as cuda, cudnn as cudnn, mps as mps

__all__ = ["cpu", "cuda", "cudnn", "mps"]
