# SPDX-License-Identifier: AGPL-3.0-or-later
"""The encoder-decoder Transformer (Vaswani et al., 2017) and its parts.

Inputs have the shape (sequence, batch, d_model), or (batch, sequence, d_model) with `batch_first`. The batch axis is optional. Masks are
those of ``MultiheadAttention``. An argument such as `is_causal` declares that its mask is the causal one, which can then be omitted.
"""
from __future__ import annotations

import copy
import math
import typing

from .._core.devices import DeviceLike, or_default
from .._core.dtypes import DTypeLike
from .._core.errors import ArgumentError
from .._tensor.creation import full
from .._tensor.tensor import Tensor
from . import functional as F, init
from ._operators.arguments import OptionalTensor, one_of
from .activations import Dropout
from .containers import ModuleList
from .linear import Linear
from .module import Module
from .multihead import MultiheadAttention
from .normalization import LayerNorm

__all__ = ["Transformer", "TransformerDecoder", "TransformerDecoderLayer", "TransformerEncoder", "TransformerEncoderLayer"]

_Activation = typing.Union[str, typing.Callable[[Tensor], Tensor]]


def _get_activation_fn(activation: str) -> typing.Callable[[Tensor], Tensor]:
    one_of("activation", activation, "relu", "gelu")
    return F.relu if activation == "relu" else F.gelu


def _get_clones(module: Module, N: int) -> ModuleList:
    return ModuleList(copy.deepcopy(module) for _ in range(N))


class _Layer(Module):
    """Attention blocks and a feedforward block, each with a residual connection and a layer norm."""

    _attentions: tuple[str, ...]

    def __init__(self, d_model: int, nhead: int, dim_feedforward: int = 2048, dropout: float = 0.1, activation: _Activation = F.relu,
                 layer_norm_eps: float = 1e-5, batch_first: bool = False, norm_first: bool = False, bias: bool = True,
                 device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__()
        for name in self._attentions:
            setattr(self, name, MultiheadAttention(d_model, nhead, dropout, bias=bias, batch_first=batch_first, device=device, dtype=dtype))
        self.linear1 = Linear(d_model, dim_feedforward, bias, device, dtype)
        self.dropout = Dropout(dropout)
        self.linear2 = Linear(dim_feedforward, d_model, bias, device, dtype)
        blocks = range(1, len(self._attentions) + 2)
        for block in blocks:
            setattr(self, f"norm{block}", LayerNorm(d_model, layer_norm_eps, True, bias, device, dtype))
        for block in blocks:
            setattr(self, f"dropout{block}", Dropout(dropout))
        self.norm_first, self.activation = norm_first, _get_activation_fn(activation) if isinstance(activation, str) else activation

    def _residual(self, x: Tensor, norm: Module, block: typing.Callable[..., Tensor], *args: typing.Any) -> Tensor:
        return typing.cast(Tensor, x + block(norm(x), *args) if self.norm_first else norm(x + block(x, *args)))

    def _sa_block(self, x: Tensor, attn_mask: OptionalTensor, key_padding_mask: OptionalTensor, is_causal: bool = False) -> typing.Any:
        return self.dropout1(self.self_attn(x, x, x, attn_mask=attn_mask, key_padding_mask=key_padding_mask, need_weights=False,
                                            is_causal=is_causal)[0])

    def _ff_block(self, x: Tensor) -> typing.Any:
        return getattr(self, f"dropout{len(self._attentions) + 1}")(self.linear2(self.dropout(self.activation(self.linear1(x)))))


class TransformerEncoderLayer(_Layer):
    """Self-attention and a feedforward network. `activation` is "relu", "gelu" or a function.

    With `norm_first`, each block normalizes its input instead of its result.
    """

    _attentions = ("self_attn",)

    def forward(self, src: Tensor, src_mask: OptionalTensor = None, src_key_padding_mask: OptionalTensor = None,
                is_causal: bool = False) -> Tensor:
        x = self._residual(src, self.norm1, self._sa_block, src_mask, src_key_padding_mask, is_causal)
        return self._residual(x, self.norm2, self._ff_block)


class TransformerDecoderLayer(_Layer):
    """Self-attention, attention to the encoder's output `memory`, and a feedforward network. See ``TransformerEncoderLayer``."""

    _attentions = ("self_attn", "multihead_attn")

    def _mha_block(self, x: Tensor, mem: Tensor, attn_mask: OptionalTensor, key_padding_mask: OptionalTensor,
                   is_causal: bool = False) -> typing.Any:
        return self.dropout2(self.multihead_attn(x, mem, mem, attn_mask=attn_mask, key_padding_mask=key_padding_mask, need_weights=False,
                                                 is_causal=is_causal)[0])

    def forward(self, tgt: Tensor, memory: Tensor, tgt_mask: OptionalTensor = None, memory_mask: OptionalTensor = None,
                tgt_key_padding_mask: OptionalTensor = None, memory_key_padding_mask: OptionalTensor = None, tgt_is_causal: bool = False,
                memory_is_causal: bool = False) -> Tensor:
        x = self._residual(tgt, self.norm1, self._sa_block, tgt_mask, tgt_key_padding_mask, tgt_is_causal)
        x = self._residual(x, self.norm2, self._mha_block, memory, memory_mask, memory_key_padding_mask, memory_is_causal)
        return self._residual(x, self.norm3, self._ff_block)


class TransformerEncoder(Module):
    """A stack of `num_layers` copies of `encoder_layer`, and an optional final `norm`.

    `enable_nested_tensor` and `mask_check` select a fast path of PyTorch, and have no effect. That path returns zeros at padded positions.
    """

    def __init__(self, encoder_layer: Module, num_layers: int, norm: Module | None = None, enable_nested_tensor: bool = True,
                 mask_check: bool = True) -> None:
        super().__init__()
        self.layers, self.num_layers, self.norm = _get_clones(encoder_layer, num_layers), num_layers, norm
        self.enable_nested_tensor, self.mask_check = enable_nested_tensor, mask_check

    def forward(self, src: Tensor, mask: OptionalTensor = None, src_key_padding_mask: OptionalTensor = None,
                is_causal: bool | None = None) -> Tensor:
        for layer in self.layers:
            src = layer(src, src_mask=mask, src_key_padding_mask=src_key_padding_mask, is_causal=bool(is_causal))
        return src if self.norm is None else typing.cast(Tensor, self.norm(src))


class TransformerDecoder(Module):
    """A stack of `num_layers` copies of `decoder_layer`, and an optional final `norm`."""

    def __init__(self, decoder_layer: Module, num_layers: int, norm: Module | None = None) -> None:
        super().__init__()
        self.layers, self.num_layers, self.norm = _get_clones(decoder_layer, num_layers), num_layers, norm

    def forward(self, tgt: Tensor, memory: Tensor, tgt_mask: OptionalTensor = None, memory_mask: OptionalTensor = None,
                tgt_key_padding_mask: OptionalTensor = None, memory_key_padding_mask: OptionalTensor = None,
                tgt_is_causal: bool | None = None, memory_is_causal: bool = False) -> Tensor:
        for layer in self.layers:
            tgt = layer(tgt, memory, tgt_mask=tgt_mask, memory_mask=memory_mask, tgt_key_padding_mask=tgt_key_padding_mask,
                        memory_key_padding_mask=memory_key_padding_mask, tgt_is_causal=bool(tgt_is_causal),
                        memory_is_causal=memory_is_causal)
        return tgt if self.norm is None else typing.cast(Tensor, self.norm(tgt))


class Transformer(Module):
    """An encoder and a decoder, each with a final layer norm. All matrices start with Xavier's uniform initialization."""

    def __init__(self, d_model: int = 512, nhead: int = 8, num_encoder_layers: int = 6, num_decoder_layers: int = 6,
                 dim_feedforward: int = 2048, dropout: float = 0.1, activation: _Activation = F.relu, custom_encoder: typing.Any = None,
                 custom_decoder: typing.Any = None, layer_norm_eps: float = 1e-5, batch_first: bool = False, norm_first: bool = False,
                 bias: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__()

        def stack(kind: typing.Any, layer_kind: typing.Any, count: int) -> typing.Any:
            layer = layer_kind(d_model, nhead, dim_feedforward, dropout, activation, layer_norm_eps, batch_first, norm_first, bias, device,
                               dtype)
            return kind(layer, count, LayerNorm(d_model, layer_norm_eps, True, bias, device, dtype))

        self.encoder = stack(TransformerEncoder, TransformerEncoderLayer, num_encoder_layers) if custom_encoder is None else custom_encoder
        self.decoder = stack(TransformerDecoder, TransformerDecoderLayer, num_decoder_layers) if custom_decoder is None else custom_decoder
        self.d_model, self.nhead, self.batch_first = d_model, nhead, batch_first
        self._reset_parameters()

    def _reset_parameters(self) -> None:
        for parameter in self.parameters():
            if parameter.ndim > 1:
                init.xavier_uniform_(parameter)

    def forward(self, src: Tensor, tgt: Tensor, src_mask: OptionalTensor = None, tgt_mask: OptionalTensor = None,
                memory_mask: OptionalTensor = None, src_key_padding_mask: OptionalTensor = None,
                tgt_key_padding_mask: OptionalTensor = None, memory_key_padding_mask: OptionalTensor = None,
                src_is_causal: bool | None = None, tgt_is_causal: bool | None = None, memory_is_causal: bool = False) -> Tensor:
        batch = 0 if self.batch_first else 1
        if (src.ndim == 3 and src.shape[batch] != tgt.shape[batch]) or not src.shape[-1] == tgt.shape[-1] == self.d_model:
            raise ArgumentError(f"src, tgt: have the shapes {tuple(src.shape)} and {tuple(tgt.shape)}; expected the same batch size along "
                                f"axis {batch}, and {self.d_model} features")
        memory = self.encoder(src, mask=src_mask, src_key_padding_mask=src_key_padding_mask, is_causal=src_is_causal)
        return typing.cast(Tensor, self.decoder(
            tgt, memory, tgt_mask=tgt_mask, memory_mask=memory_mask, tgt_key_padding_mask=tgt_key_padding_mask,
            memory_key_padding_mask=memory_key_padding_mask, tgt_is_causal=tgt_is_causal, memory_is_causal=memory_is_causal))

    @staticmethod
    def generate_square_subsequent_mask(sz: int, device: DeviceLike = None, dtype: DTypeLike = None) -> Tensor:
        """Return the causal mask for `sz` positions: negative infinity above the diagonal, and 0 elsewhere."""
        return full((sz, sz), -math.inf, dtype=dtype, device=or_default(device)).triu(1)
