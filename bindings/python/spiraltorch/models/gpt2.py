# SPDX-License-Identifier: AGPL-3.0-or-later
"""GPT-2 (Radford and others, "Language Models are Unsupervised Multitask Learners", 2019). Parameter names match transformers."""
from __future__ import annotations

import math
import typing

from .. import nn
from .._core.dtypes import ArrayLike
from .._tensor.functions import zeros
from .._tensor.ops import _MATMUL, _SLICE, _run
from .._tensor.tensor import Tensor
from .._tensor.views import view
from ..nn.linear import linear
from ..nn.parameter import uniform
from ._causal_attention import Attention, Batch, Cache, cached_length
from ._text_models import activation_of, heads_of, layer_count_of, tokens_of
from .decoder import Decoder
from .family import Config

__all__ = ["GPT2"]


class _Projection(nn.Module):
    """A linear layer whose weight has shape (inputs, outputs)."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        self.weight, self.bias = uniform((inputs, outputs), 1 / math.sqrt(inputs)), nn.Parameter(zeros(outputs))

    def forward(self, x: Tensor) -> Tensor:
        return typing.cast(Tensor, _run(_MATMUL, x, self.weight, integers=(0, 0)) + self.bias)

    def extra_repr(self) -> str:
        return f"{self.weight.shape[0]}, {self.weight.shape[1]}"


class _Block(nn.Module):
    def __init__(self, config: Config, width: int, epsilon: float) -> None:
        super().__init__()
        inner = config.count("n_inner", 4 * width, 1 << 18)
        self.heads, self.attention_dropout = heads_of(config, "n_head", width), config.share("attn_pdrop", 0.1)
        self.ln_1 = nn.LayerNorm(width, epsilon)
        self.attn = nn.ModuleDict({"c_attn": _Projection(width, 3 * width), "c_proj": _Projection(width, width)})
        self.ln_2 = nn.LayerNorm(width, epsilon)
        self.mlp = nn.ModuleDict({"c_fc": _Projection(width, inner), "act": activation_of(config, "activation_function", "gelu_new"),
                                  "c_proj": _Projection(inner, width)})
        self.dropout = nn.Dropout(config.share("resid_pdrop", 0.1))

    def forward(self, x: Tensor, attention: Attention) -> Tensor:
        fused, width = self.attn["c_attn"](self.ln_1(x)), x._shape[2]
        query, key, value = [view(_SLICE, fused, (2, first, first + width)) for first in (0, width, 2 * width)]
        found = attention.attend(query, key, value, self.heads, self.attention_dropout * self.training)
        x = x + self.dropout(self.attn["c_proj"](found))
        wide = self.mlp["act"](self.mlp["c_fc"](self.ln_2(x)))
        return typing.cast(Tensor, x + self.dropout(self.mlp["c_proj"](wide)))


class _Transformer(nn.Module):
    def __init__(self, config: Config) -> None:
        super().__init__()
        width, epsilon = config.count("n_embd", 768), config.share("layer_norm_epsilon", 1e-5)
        self.wte = nn.Embedding(config.count("vocab_size", 50257, 1 << 24), width)
        self.wpe = nn.Embedding(config.count("n_positions", 1024, 1 << 24), width)
        self.drop = nn.Dropout(config.share("embd_pdrop", 0.1))
        self.h = nn.ModuleList([_Block(config, width, epsilon) for _ in range(layer_count_of(config, "n_layer", 12))])
        self.ln_f = nn.LayerNorm(width, epsilon)

    def forward(self, input_ids: ArrayLike, cache: Cache | None = None) -> Tensor:
        tokens = tokens_of("input_ids", input_ids, self.wte.num_embeddings, self.wpe.num_embeddings - cached_length(cache))
        return self.decode(tokens, Batch(cache, tokens.shape[1]))

    def decode(self, tokens: Tensor, attention: Attention) -> Tensor:
        dtype = typing.cast(Tensor, self.ln_f.weight).dtype  # the tables may be narrower
        x = self.drop(self.wte(tokens).to(dtype) + self.wpe(attention.positions).to(dtype))
        for block in self.h:
            x = block(x, attention)
        return typing.cast(Tensor, self.ln_f(x))


class GPT2(Decoder):
    """The GPT-2 language model, for text generation. config has the entries of the model's config.json."""

    _st_default_marker = 50256
    _st_embedding_names = ("transformer.wte.weight", "wte.weight")
    _st_is_tied = True  # a subclass may have an lm_head for another purpose

    def __init__(self, config: typing.Mapping[str, typing.Any]) -> None:
        super().__init__(config)
        for name, known in (("scale_attn_weights", True), ("scale_attn_by_inverse_layer_idx", False), ("add_cross_attention", False)):
            self.config.choice(name, known)
        self.config.choice("is_causal", True, None)
        self.transformer = _Transformer(self.config)
        if not self.config.choice("tie_word_embeddings", True, False):
            vocabulary, width = self.transformer.wte.weight.shape
            self._st_set_output_layer(nn.Linear(width, vocabulary, bias=False))

    def _st_set_output_layer(self, layer: nn.Linear | None) -> None:
        super()._st_set_output_layer(layer)
        self._st_is_tied = layer is None

    def own_weights(self, weights: dict[str, Tensor]) -> dict[str, Tensor]:
        """Rename a checkpoint's weights for this module, and drop the causal masks and a tied output layer."""
        named = {name if name == "lm_head.weight" else "transformer." + name.removeprefix("transformer."): weight
                 for name, weight in weights.items() if not name.endswith((".attn.bias", ".attn.masked_bias"))}
        return self._st_tied_weights(named) if self._st_is_tied else named

    @property
    def context_length(self) -> int:
        """The most tokens that a prompt and its continuation may have together."""
        return self.transformer.wpe.num_embeddings

    @property
    def _st_vocabulary(self) -> int:
        return self.transformer.wte.num_embeddings

    def _st_decode(self, tokens: Tensor, attention: Attention) -> Tensor:
        return self.transformer.decode(tokens, attention)

    def _st_logits(self, hidden: Tensor) -> Tensor:
        if self._st_is_tied or self.lm_head is None:
            return linear(hidden, self.transformer.wte.weight)
        return typing.cast(Tensor, self.lm_head(hidden))
