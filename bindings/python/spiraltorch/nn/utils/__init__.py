# SPDX-License-Identifier: AGPL-3.0-or-later
"""Utilities that act on the parameters of a model, compatible with ``torch.nn.utils``."""
import sys
import types

from . import parametrizations, parametrize, prune, rnn
from .clipping import clip_grad_norm_, clip_grad_value_, clip_grads_with_norm_, get_total_norm
from .convert_parameters import parameters_to_vector, skip_init, vector_to_parameters
from .fusion import fuse_conv_bn_eval, fuse_linear_bn_eval
from .spectral_norm import remove_spectral_norm, spectral_norm
from .weight_norm import remove_weight_norm, weight_norm

__all__ = [
    "clip_grad_norm", "clip_grad_norm_", "clip_grad_value_", "clip_grads_with_norm_", "fuse_conv_bn_eval", "fuse_linear_bn_eval",
    "get_total_norm", "parameters_to_vector", "parametrizations", "parametrize", "prune", "remove_spectral_norm", "remove_weight_norm",
    "rnn", "skip_init", "spectral_norm", "vector_to_parameters", "weight_norm",
]

clip_grad_norm = clip_grad_norm_  # PyTorch's deprecated name


class _Package(types.ModuleType):
    """Keeps ``import torch.nn.utils.weight_norm`` from replacing the function of that name with its module."""

    def __setattr__(self, name: str, value: object) -> None:
        if not (name in ("spectral_norm", "weight_norm") and isinstance(value, types.ModuleType)):
            super().__setattr__(name, value)


sys.modules[__name__].__class__ = _Package
