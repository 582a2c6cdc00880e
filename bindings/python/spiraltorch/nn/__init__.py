# SPDX-License-Identifier: AGPL-3.0-or-later
"""Neural network layers and losses, compatible with ``torch.nn``.

Parameters have PyTorch's names, shapes and initial distributions, so a ``state_dict`` can be loaded in either library.
"""
from __future__ import annotations

from .. import _moved
from . import functional as functional, init as init, modules as modules, utils as utils
from .activations import Dropout, Dropout2d, GELU, Identity, LeakyReLU, LogSoftmax, ReLU, SiLU, Sigmoid, Softmax, Tanh
from .multihead import MultiheadAttention
from .containers import ModuleDict, ModuleList, ParameterDict, ParameterList, Sequential
from .conv import AdaptiveAvgPool2d, Conv2d, ConvTranspose2d, Flatten, MaxPool2d, PixelShuffle
from .linear import Bilinear, Embedding, EmbeddingBag, Experts, Linear
from .losses import BCELoss, BCEWithLogitsLoss, CrossEntropyLoss, L1Loss, MSELoss, NLLLoss, SmoothL1Loss
from .module import Module
from .normalization import BatchNorm1d, BatchNorm2d, GroupNorm, LayerNorm, RMSNorm
from .parallel import DataParallel
from .parameter import Buffer, Parameter
from .recurrent import GRU, LSTM, LSTMCell, RNN

__all__ = [
    "AdaptiveAvgPool2d",
    "BCELoss", "BCEWithLogitsLoss", "BatchNorm1d", "BatchNorm2d", "Conv2d", "ConvTranspose2d", "CrossEntropyLoss", "DataParallel",
    "Dropout", "Dropout2d", "Embedding", "Experts", "Flatten", "GELU", "GRU", "Identity", "L1Loss", "LSTM", "LSTMCell", "LayerNorm",
    "LeakyReLU", "Linear", "LogSoftmax", "MSELoss", "MaxPool2d", "Module", "ModuleDict", "ModuleList", "MultiheadAttention", "NLLLoss",
    "Parameter", "PixelShuffle", "RMSNorm", "RNN", "ReLU", "Sequential", "SiLU", "Sigmoid", "SmoothL1Loss", "Softmax", "Tanh",
    "GroupNorm", "Bilinear", "EmbeddingBag", "Buffer", "ParameterDict", "ParameterList", "functional", "init", "modules", "utils",
]

_moved.bind_old_submodules(__name__)
