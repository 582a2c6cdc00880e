# SPDX-License-Identifier: AGPL-3.0-or-later
"""Llama-style decoders (Touvron and others, 2023): Llama, SmolLM2, Mistral, Qwen2 and Qwen3. Parameter names match transformers."""
from __future__ import annotations

import math
from typing import Any, Mapping, cast

from .. import _engine, nn
from .._core.dtypes import numpy
from .._tensor.ops import _GATED_LINEAR, _wrap
from .._tensor.tensor import Tensor
from ..nn.linear import linear
from ._causal_attention import Attention, Rotation
from ._text_models import activation_of
from .decoder import Decoder
from .family import Config

__all__ = ["Llama"]

_DEFAULT_POSITIONS = {"llama": 2048, "mistral": 131072, "qwen2": 32768, "qwen3": 32768}


def _head_width(config: Config) -> int:
    usual = 128 if config.get("model_type") == "qwen3" else config.count("hidden_size", 4096) // config.count("num_attention_heads", 32)
    width = config.count("head_dim", usual)
    if width % 2:
        raise ValueError(f"head_dim is {width}; rotary embeddings need an even number")
    return width


def _frequencies(config: Config, max_positions: int) -> Any:
    """The angle per position of each pair of features in rotary position embeddings (Su and others, 2021)."""
    given = config.get("rope_scaling") or config.get("rope_parameters") or {}
    if not isinstance(given, dict):
        raise ValueError(f"rope_parameters is {given!r:.40}; expected an object")
    rope = Config({**config, "rope_type": given.get("type", "default"), **given})
    rope.choice("partial_rotary_factor", 1.0, None)
    width = _head_width(config)
    frequencies = rope.positive("rope_theta", 10000) ** (-numpy.arange(0, width, 2) / width)
    kind = rope.choice("rope_type", "default", "linear", "llama3")
    if kind == "linear":
        frequencies /= rope.positive("factor", 1)
    elif kind == "llama3":  # slows the features that complete few turns in the original context, with a linear transition
        inner = rope.count("original_max_position_embeddings", max_positions, 1 << 24)
        original = config.count("original_max_position_embeddings", inner, 1 << 24)  # in transformers, the outer entry takes precedence
        turns = frequencies * original / (2 * math.pi)
        low = rope.positive("low_freq_factor", 1)
        kept = numpy.interp(turns, [low, max(low, rope.positive("high_freq_factor", 4))], [0, 1])
        frequencies *= kept + (1 - kept) / rope.positive("factor", 8)
    return frequencies.astype("float32")


def _is_plain(layer: nn.Module) -> bool:
    return type(layer) is nn.Linear and layer.bias is None


def _add_projection(residual: Tensor, layer: nn.Linear, x: Tensor) -> Tensor:
    """Return ``residual + layer(x)``. A single row is a bias, which the product's kernel adds."""
    if residual._shape[1] == 1 and _is_plain(layer):
        return linear(x, layer.weight, residual.reshape(-1))
    return cast(Tensor, residual + layer(x))


class _SelfAttention(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        self.heads, self.dropout = config.count("num_attention_heads", 32), config.share("attention_dropout", 0)
        kind, head_width = config.get("model_type"), _head_width(config)
        shared_heads = config.count("num_key_value_heads", self.heads)
        if self.heads % shared_heads:
            raise ValueError(f"num_key_value_heads is {shared_heads}; it must divide num_attention_heads, {self.heads}")
        has_bias = kind in ("llama", "qwen3", None) and config.choice("attention_bias", False, True)
        self.q_proj, self.k_proj, self.v_proj = (nn.Linear(width, heads * head_width, has_bias or kind == "qwen2")
                                                 for heads in (self.heads, shared_heads, shared_heads))
        self.o_proj = nn.Linear(self.heads * head_width, width, has_bias)
        self.q_norm, self.k_norm = (nn.RMSNorm(head_width, config.share("rms_norm_eps", 1e-6)) if kind == "qwen3" else None for _ in "qk")

    def forward(self, x: Tensor, rotate: Rotation, attention: Attention) -> Tensor:
        return cast(Tensor, self.o_proj(self._st_mix(x, rotate, attention)))

    def _st_mix(self, x: Tensor, rotate: Rotation, attention: Attention) -> Tensor:
        query, key = self.q_proj(x), self.k_proj(x)
        if self.q_norm is not None and self.k_norm is not None:
            by_heads = (*x._shape[:2], -1, query._shape[2] // self.heads)
            query, key = self.q_norm(query.reshape(by_heads)).flatten(2), self.k_norm(key.reshape(by_heads)).flatten(2)
        return attention.attend(query, key, self.v_proj(x), self.heads, self.dropout * self.training, rotate)


class _GatedMLP(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        inner, has_bias = config.count("intermediate_size", 11008, 1 << 18), config.choice("mlp_bias", False, True)
        self.gate_proj, self.up_proj = nn.Linear(width, inner, has_bias), nn.Linear(width, inner, has_bias)
        self.down_proj, self.act_fn = nn.Linear(inner, width, has_bias), activation_of(config, "hidden_act", "silu")

    def forward(self, x: Tensor) -> Tensor:
        return cast(Tensor, self.down_proj(self.act_fn(self.gate_proj(x)) * self.up_proj(x)))

    def _st_fused_inner(self, x: Tensor) -> Tensor:
        gate, up = self.gate_proj, self.up_proj
        if type(self.act_fn) is nn.SiLU and _is_plain(gate) and _is_plain(up):
            return cast(Tensor, _engine.operate(_GATED_LINEAR, (x, gate.weight, up.weight), (), (), False))
        return cast(Tensor, self.act_fn(gate(x)) * up(x))


class _Layer(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        self.self_attn, self.mlp = _SelfAttention(config, width), _GatedMLP(config, width)
        self.input_layernorm, self.post_attention_layernorm = (nn.RMSNorm(width, config.share("rms_norm_eps", 1e-6)) for _ in range(2))

    def forward(self, x: Tensor, rotate: Rotation, attention: Attention) -> Tensor:
        if attention.may_fuse and type(self.self_attn) is _SelfAttention and type(self.mlp) is _GatedMLP:
            x = _add_projection(x, self.self_attn.o_proj, self.self_attn._st_mix(self.input_layernorm(x), rotate, attention))
            return _add_projection(x, self.mlp.down_proj, self.mlp._st_fused_inner(self.post_attention_layernorm(x)))
        x = x + self.self_attn(self.input_layernorm(x), rotate, attention)
        return cast(Tensor, x + self.mlp(self.post_attention_layernorm(x)))


class Llama(Decoder):
    """A decoder with RMS normalization, rotary positions, grouped-query attention and gated MLPs. config has the entries of config.json.

    Sliding-window attention is not implemented, so the context length of a model that has it is its window.
    """

    _st_embedding_names = ("model.embed_tokens.weight", "embed_tokens.weight")

    def __init__(self, config: Mapping[str, Any]) -> None:
        super().__init__(config)
        config = self.config
        kind = config.choice("model_type", "llama", "mistral", "qwen2", "qwen3")
        config.choice("is_causal", True, None)
        width, vocabulary = config.count("hidden_size", 4096), config.count("vocab_size", 32000, 1 << 24)
        self._context_length = config.count("max_position_embeddings", _DEFAULT_POSITIONS[kind], 1 << 24)
        self._frequencies = _frequencies(config, self._context_length)
        if (kind == "mistral" or config.get("use_sliding_window")) and config.get("sliding_window", 4096) is not None:
            self._context_length = min(self._context_length, config.count("sliding_window", 4096, 1 << 24))
        layers = [_Layer(config, width) for _ in range(config.count("num_hidden_layers", 32, 256))]
        self.model = nn.ModuleDict({"embed_tokens": nn.Embedding(vocabulary, width), "layers": nn.ModuleList(layers),
                                    "norm": nn.RMSNorm(width, config.share("rms_norm_eps", 1e-6))})
        self.lm_head = None if config.choice("tie_word_embeddings", False, True) else nn.Linear(width, vocabulary, bias=False)

    @property
    def context_length(self) -> int:
        """The most tokens that a prompt and its continuation may have together."""
        return self._context_length

    @property
    def _st_vocabulary(self) -> int:
        return int(self.model["embed_tokens"].num_embeddings)

    def own_weights(self, weights: dict[str, Tensor]) -> dict[str, Tensor]:
        """Rename a checkpoint's weights for this module, and drop the rotary frequencies and a tied output layer."""
        named = {f"model.{name}" if name.startswith(("embed_tokens.", "layers.", "norm.")) else name: weight
                 for name, weight in weights.items() if not name.endswith("rotary_emb.inv_freq")}
        return self._st_tied_weights(named) if self.lm_head is None else named

    def _st_positions(self, positions: Any) -> Tensor:
        angles = positions.astype("float32")[:, None] * self._frequencies
        return _wrap(numpy.concatenate((numpy.cos(angles), numpy.sin(angles)), 1))

    def _st_decode(self, tokens: Tensor, attention: Attention) -> Tensor:
        norm = self.model["norm"]
        x = self.model["embed_tokens"](tokens).to(norm.weight.dtype)
        rotate = Rotation(attention.positions.to(x))
        for layer in self.model["layers"].children():
            x = layer(x, rotate, attention)
        return cast(Tensor, norm(x))

    def _st_logits(self, hidden: Tensor) -> Tensor:
        return linear(hidden, self.model["embed_tokens"].weight) if self.lm_head is None else cast(Tensor, self.lm_head(hidden))
