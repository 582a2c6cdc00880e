# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operations with a custom backward pass, compatible with ``torch.autograd.Function``.

>>> import spiraltorch as st
>>> class Cube(st.autograd.Function):
...     @staticmethod
...     def forward(ctx, x):
...         ctx.save_for_backward(x)
...         return x**3
...     @staticmethod
...     def backward(ctx, gradient):
...         x, = ctx.saved_tensors
...         return 3 * x**2 * gradient
>>> x = st.tensor(2.0, requires_grad=True)
>>> Cube.apply(x).backward()
>>> x.grad.item()
12.0
"""
from .._tensor.function import Function, FunctionCtx, once_differentiable

__all__ = ["Function", "FunctionCtx", "once_differentiable"]
