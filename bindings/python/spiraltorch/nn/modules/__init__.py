# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's import paths of the layers, such as ``torch.nn.modules.batchnorm``. Each is an alias of the module that has those classes."""
from __future__ import annotations

import importlib

from ..._core.exports import alias_submodules

__all__ = []

# Our module: the names that PyTorch has for its parts.
_PATHS = {
    "_sizes": "utils",
    "activations": "activation dropout",
    "containers": "container",
    "conv": "conv",
    "lazy": "lazy",
    "linear": "linear sparse",
    "losses": "distance loss",
    "module": "module",
    "normalization": "batchnorm instancenorm normalization",
    "output_layers": "adaptive",
    "padding": "padding",
    "pooling": "pooling",
    "recurrent": "rnn",
    "reshaping": "channelshuffle flatten fold pixelshuffle upsampling",
    "transformer": "transformer",
}

for _own, _aliases in _PATHS.items():
    _module = importlib.import_module(f"..{_own}", __name__)
    alias_submodules(__name__, _module, _aliases)
    _classes = {name: value for name in _module.__all__ if isinstance(value := getattr(_module, name), type)}
    globals().update(_classes)
    __all__ += [name for name in _classes if name not in __all__]
