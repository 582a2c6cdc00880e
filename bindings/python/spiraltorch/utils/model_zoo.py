# SPDX-License-Identifier: AGPL-3.0-or-later
"""Older names for parts of ``hub``, compatible with ``torch.utils.model_zoo``."""
from ..hub import load_state_dict_from_url as load_url, tqdm as tqdm  # torchvision imports tqdm from here

__all__ = ["load_url"]
