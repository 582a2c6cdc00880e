# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exchanges the contents of two tensor objects."""
from __future__ import annotations

from .._core.exports import set_module
from .tensor import Tensor


def swap_tensors(t1: Tensor, t2: Tensor) -> None:
    """Exchange the elements, gradients, classes and attributes of two tensors. Each object keeps its identity, and its hooks.

    Raises RuntimeError for a tensor with a computation graph, and if only one of the two is on the meta device.
    """
    if not (t1.is_leaf and t2.is_leaf) or t1.is_meta != t2.is_meta:
        raise RuntimeError("t1, t2: both must be leaves, and on the meta device either both or neither; assign a new tensor instead")
    contents = [(x._share_unchecked(), x.requires_grad, x._st_own_grad(), type(x), dict(vars(x))) for x in (t2, t1)]
    for x, (elements, requires_grad, gradient, cls, attributes) in zip((t1, t2), contents, strict=True):
        vars(x).clear()
        x.grad, x.requires_grad = None, False
        x.data = elements
        x.requires_grad, x.__class__ = requires_grad, cls
        if gradient is None or gradient.shape == elements.shape:  # one of another shape is among the attributes
            x.grad = gradient
        vars(x).update(attributes)


set_module("spiraltorch.utils", swap_tensors)
