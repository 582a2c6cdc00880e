# SPDX-License-Identifier: AGPL-3.0-or-later
"""Converts results to a form that needs neither PyTorch nor SpiralTorch to be unpickled."""
import numpy
import torch


def plain(result):
    """Return nested lists. A tensor becomes the name of its type and an array, and an object that is not data the name of its type."""
    if isinstance(result, torch.Tensor):
        return [type(result).__name__, result.detach().numpy().copy()]
    if isinstance(result, (dict, list, tuple)):
        return [plain(each) for each in (result.items() if isinstance(result, dict) else result)]
    return result if result is None or type(result) in (bool, int, float, str, numpy.ndarray) else type(result).__name__
