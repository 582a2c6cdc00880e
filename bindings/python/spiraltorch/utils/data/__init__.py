# SPDX-License-Identifier: AGPL-3.0-or-later
"""Datasets, samplers and batch loading, compatible with ``torch.utils.data``."""
from .dataloader import DataLoader, default_collate
from .dataset import Dataset, TensorDataset
from .distributed import DistributedSampler
from .sampler import RandomSampler, Sampler, SequentialSampler

__all__ = [
    "DataLoader", "Dataset", "DistributedSampler", "RandomSampler", "Sampler", "SequentialSampler", "TensorDataset", "default_collate",
]
