# SPDX-License-Identifier: AGPL-3.0-or-later
"""The multi-head attention module."""
from __future__ import annotations

import math
import typing

from .._core import torch_mode
from .._core.dtypes import bool_
from .._tensor import ops as _ops
from .._tensor.creation import zeros
from .._tensor.legacy_args import legacy_order
from .._tensor.ops import _run
from .._tensor.tensor import Tensor
from ._operators.attention import attend, causal_mask, score_mask, split_heads
from .linear import Linear, linear
from .module import Module
from .parameter import Parameter, uniform

__all__ = ["MultiheadAttention"]


class MultiheadAttention(Module):
    """Multi-head attention with input and output projections. `embed_dim` must be divisible by `num_heads`.

    Unlike in PyTorch, inputs must have a batch axis. `add_bias_kv`, `add_zero_attn`, and a `kdim` or `vdim` other than `embed_dim` raise
    ValueError. Without ``as_torch()``, a call with exactly four positional arguments takes the last one as `batch_first`.
    """

    _renamed = {"heads": "num_heads", "width": "embed_dim"}
    heads: int
    width: int
    dropout, batch_first = 0.0, True  # defaults for pickles of earlier releases
    add_zero_attn, bias_k, bias_v = False, None, None  # forward rejects other values

    @legacy_order(4, "batch_first")
    def __init__(self, embed_dim: int, num_heads: int, dropout: float = 0.0, bias: bool = True, add_bias_kv: bool = False,
                 add_zero_attn: bool = False, kdim: typing.Optional[int] = None, vdim: typing.Optional[int] = None,
                 batch_first: bool = False, device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        for name, given in (("add_bias_kv", add_bias_kv), ("add_zero_attn", add_zero_attn), ("kdim", kdim not in (None, embed_dim)),
                            ("vdim", vdim not in (None, embed_dim))):
            if given:
                raise ValueError(f"{name}: is not supported here")
        if embed_dim % num_heads:
            raise ValueError(f"num_heads: {num_heads}; it must divide embed_dim, which is {embed_dim}")
        self.num_heads, self.embed_dim, self.dropout, self.batch_first = num_heads, embed_dim, dropout, batch_first
        self.in_proj_weight = uniform((3 * embed_dim, embed_dim), math.sqrt(6 / (4 * embed_dim)), dtype)
        self.in_proj_bias = Parameter(zeros(3 * embed_dim, dtype=dtype)) if bias else None
        self.out_proj = Linear(embed_dim, embed_dim, bias, dtype=dtype)
        if bias:
            self.out_proj.bias = Parameter(zeros(embed_dim, dtype=dtype))
        self._place(device)

    @legacy_order(4, "attn_mask need_weights is_causal")
    def forward(self, query: Tensor, key: Tensor, value: Tensor, key_padding_mask: typing.Optional[Tensor] = None,
                need_weights: typing.Optional[bool] = None, attn_mask: typing.Optional[Tensor] = None, average_attn_weights: bool = True,
                is_causal: bool = False) -> typing.Tuple[Tensor, typing.Optional[Tensor]]:
        """Return the attention output, and the attention weights or None.

        The inputs have the shape (sequence, batch, embed_dim), or (batch, sequence, embed_dim) with `batch_first`. `need_weights` defaults
        to False, or to True after ``as_torch()``. The weights are averaged over the heads unless `average_attn_weights` is False.

        A bool mask is True for the keys to ignore, and a float mask is added to the scores. `key_padding_mask` has the shape (batch, keys).
        `is_causal` declares that `attn_mask` is the causal mask, which can then be omitted.

        Without ``as_torch()``, up to three positional arguments after `value` mean `attn_mask`, `need_weights` and `is_causal`. Pass these
        by keyword to get the same behavior in both modes.
        """
        if query.ndim != 3:
            raise ValueError(f"query: has {query.ndim} axes; expected 3: sequence, batch and features")
        if self.add_zero_attn:
            raise ValueError("add_zero_attn: is not supported here; set it to False")
        if self.bias_k is not None or self.bias_v is not None:
            raise ValueError("bias_k, bias_v: are not supported here; set them to None")
        is_one = query is key and key is value
        if not self.batch_first:
            query, key, value = (each.transpose(0, 1) for each in (query, key, value))
        parts = self._project(query, key, value, is_one)
        queries, keys = parts[0].shape[1], parts[1].shape[1]
        if attn_mask is not None and not is_causal and attn_mask.ndim == 2 and queries == keys:
            unseen = ~causal_mask(queries, keys)
            is_causal = attn_mask.equal(unseen if attn_mask.dtype is bool_ else attn_mask.new_zeros(()).where(~unseen, -math.inf))
        if key_padding_mask is not None and tuple(key_padding_mask.shape) != (len(parts[1]), keys):
            raise ValueError(f"key_padding_mask: has shape {tuple(key_padding_mask.shape)}; expected {(len(parts[1]), keys)}")
        needs_shares = torch_mode.torch_meaning if need_weights is None else need_weights
        is_plain = key_padding_mask is None and not needs_shares and not (self.dropout and self.training)
        if is_plain and (attn_mask is None or is_causal) and not (is_causal and queries != keys and torch_mode.torch_meaning):
            found, shares = _run(_ops._ATTENTION, *parts, integers=(self.num_heads, is_causal)), None
        else:
            if is_causal and attn_mask is None:
                attn_mask = ~causal_mask(queries, keys)
            found, shares = self._attend(parts, attn_mask, key_padding_mask)
        found = self.out_proj(found)
        if shares is not None and average_attn_weights:
            shares = shares.mean(1)
        return found if self.batch_first else found.transpose(0, 1), shares if needs_shares else None

    def _project(self, query: Tensor, key: Tensor, value: Tensor, is_one: bool) -> typing.List[Tensor]:
        width, weight, bias = self.embed_dim, self.in_proj_weight, self.in_proj_bias
        if is_one:
            all_three = linear(query, weight, bias)
            return [_run(_ops._SLICE, all_three, integers=(-1, i * width, (i + 1) * width)) for i in range(3)]
        return [linear(x, weight[i * width:(i + 1) * width], None if bias is None else bias[i * width:(i + 1) * width])
                for i, x in enumerate((query, key, value))]

    def _attend(self, parts: typing.Sequence[Tensor], attn_mask: typing.Optional[Tensor],
                key_padding_mask: typing.Optional[Tensor]) -> typing.Tuple[Tensor, Tensor]:
        """Compute attention from the full (batch, heads, queries, keys) score matrix, with the masks added to it."""
        q, k, v = (split_heads(each, self.num_heads) for each in parts)
        found, shares = attend(q, k, v, score_mask(q, attn_mask, key_padding_mask), self.dropout if self.training else 0.0)
        return found.transpose(1, 2).flatten(2), shares
