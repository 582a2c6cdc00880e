# SPDX-License-Identifier: AGPL-3.0-or-later
"""Initializers and layers draw the random numbers of earlier releases, in their order."""
from __future__ import annotations

import contextlib
import math

from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike, numpy
from .._core.overrides import override, replace
from .._tensor import functions, pcg
from .._tensor.random import Generator, source_of
from .._tensor.source import of_parts
from .._tensor.streams import Stream
from .._tensor.tensor import Tensor
from ..nn import init, lazy, recurrent
from ..nn._operators import activations
from ..nn._operators.dropout import dropout
from ..nn.linear import Linear
from ..nn.multihead import MultiheadAttention
from ..nn.utils import prune

replace(init, "_by_rejection", lambda *arguments: None)
replace(init, "_tall_normal_matrix",
        lambda like, rows, cols, generator: source_of(generator).numpy_rng().standard_normal((max(rows, cols), min(rows, cols))))
replace(activations, "_random_slopes", lambda x, lower, upper: functions.empty_like(x).uniform_(lower, upper))
replace(lazy, "_without_draws", contextlib.nullcontext)
replace(prune, "_random_scores", lambda t: functions.rand_like(t, dtype="float32"))
replace(recurrent, "_between_layers", lambda module, steps, layout: dropout(steps, module.dropout, module.training))


@override(init)
def _sampled(tensor: Tensor, is_normal: bool, a: float, b: float, generator: Generator | None) -> Tensor:
    """The numbers are scaled in float64."""
    if tensor.is_meta:
        return tensor
    scale = b * (math.sqrt(0.5) if tensor.dtype.is_complex else 1) if is_normal else b - a
    draw = Stream(source_of(generator).numpy_rng(), is_normal, a, scale)
    if pcg.draw_into(tensor, draw):
        return tensor
    return init._filled(tensor, pcg.drawn(tensor._shape, tensor.dtype, of_parts(tensor.dtype, draw)))


@override(init)
def _sparse(tensor: Tensor, zeros: int, std: float, generator: Generator | None) -> Tensor:
    numbers = source_of(generator).numpy_rng()
    is_kept = numbers.random(tensor.shape).argsort(0) >= zeros
    return init._filled(tensor, numpy.where(is_kept, numbers.normal(0, std, tensor.shape), 0))


@override(MultiheadAttention)
def _st_add_output(self: MultiheadAttention, bias: bool, device: DeviceLike, dtype: DTypeLike) -> None:
    self._st_reset_inputs()
    self.out_proj = Linear(self.embed_dim, self.embed_dim, bias, device, dtype)


@override(MultiheadAttention)
def _st_output(self: MultiheadAttention, found: Tensor) -> Tensor:
    """The other layout would round the gradients differently."""
    output: Tensor = self.out_proj(found)
    return output if self.batch_first else output.transpose(0, 1)
