# SPDX-License-Identifier: AGPL-3.0-or-later
"""BERT (Devlin and others, 2019), including MiniLM, and RoBERTa (Liu and others, 2019). Parameter names match those of transformers."""
from __future__ import annotations

import typing

from .. import nn
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ._text_models import activation_of, heads_of
from .encoder import Attend, Encoder
from .family import Config

__all__ = ["Bert", "Roberta"]


class _Output(nn.Module):
    def __init__(self, config: Config, inputs: int, width: int) -> None:
        super().__init__()
        self.dense, self.dropout = nn.Linear(inputs, width), nn.Dropout(config.share("hidden_dropout_prob", 0.1))
        self.LayerNorm = nn.LayerNorm(width, config.share("layer_norm_eps", 1e-12))

    def forward(self, found: Tensor, x: Tensor) -> Tensor:
        return typing.cast(Tensor, self.LayerNorm(self.dropout(self.dense(found)) + x))


class _Layer(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        inner = config.count("intermediate_size", 3072, 1 << 18)
        self.heads = heads_of(config, "num_attention_heads", width)
        self.attention_dropout = config.share("attention_probs_dropout_prob", 0.1)
        self.attention = nn.ModuleDict({"self": nn.ModuleDict({name: nn.Linear(width, width) for name in ("query", "key", "value")}),
                                        "output": _Output(config, width, width)})
        self.intermediate = nn.ModuleDict({"dense": nn.Linear(width, inner), "act": activation_of(config, "hidden_act", "gelu")})
        self.output = _Output(config, inner, width)

    def forward(self, x: Tensor, attend: Attend) -> Tensor:
        found = attend(*(each(x) for each in self.attention["self"].children()), self.heads, dropout=self.attention_dropout * self.training)
        x = self.attention["output"](found, x)
        return typing.cast(Tensor, self.output(self.intermediate["act"](self.intermediate["dense"](x)), x))


class _Embeddings(nn.Module):
    def __init__(self, config: Config, width: int, has_types: bool = True) -> None:
        super().__init__()
        self.word_embeddings = nn.Embedding(config.count("vocab_size", 30522, 1 << 24), width, config.count("pad_token_id", 0, 1 << 24, 0))
        self.position_embeddings = nn.Embedding(config.count("max_position_embeddings", 512, 1 << 24), width)
        if has_types:
            self.token_type_embeddings = nn.Embedding(config.count("type_vocab_size", 2), width)
        self.LayerNorm = nn.LayerNorm(width, config.share("layer_norm_eps", 1e-12))
        self.dropout = nn.Dropout(config.share("hidden_dropout_prob", 0.1))

    def forward(self, tokens: Tensor, positions: Tensor, types: Tensor | None) -> Tensor:
        dtype = typing.cast(Tensor, self.LayerNorm.weight).dtype  # the tables may be narrower
        x = self.word_embeddings(tokens).to(dtype)
        if types is not None:
            x = x + self.token_type_embeddings(types.long() if isinstance(types, Tensor) else _wrap(types)).to(dtype)
        return typing.cast(Tensor, self.dropout(self.LayerNorm(x + self.position_embeddings(positions).to(dtype))))


def _head_dropout(config: Config) -> nn.Module:
    return nn.Dropout(config.share("classifier_dropout", config.share("hidden_dropout_prob", 0.1)))


class _TanhHead(nn.Module):
    """The classification head of RoBERTa and MPNet."""

    def __init__(self, config: Config, width: int, labels: int) -> None:
        super().__init__()
        self.dense, self.dropout, self.out_proj = nn.Linear(width, width), _head_dropout(config), nn.Linear(width, labels)

    def forward(self, x: Tensor) -> Tensor:
        return typing.cast(Tensor, self.out_proj(self.dropout(self.dense(self.dropout(x)).tanh())))


class Bert(Encoder):
    """The BERT encoder. config has the entries of the model's config.json. See Encoder for the methods and attributes."""

    _st_prefix = "bert."
    _st_has_token_types = _st_reads_wordpieces = True

    def __init__(self, config: typing.Mapping[str, typing.Any]) -> None:
        super().__init__(config)
        self.config.choice("position_embedding_type", "absolute", None)
        self.config.choice("is_decoder", False)
        self.config.choice("is_causal", False, None)
        width = self.config.count("hidden_size", 768)
        self.embeddings = _Embeddings(self.config, width)
        layers = [_Layer(self.config, width) for _ in range(self.config.count("num_hidden_layers", 12, 256))]
        self.encoder = nn.ModuleDict({"layer": nn.ModuleList(layers)})
        self._st_set_defaults()

    def _encode(self, tokens: Tensor, positions: Tensor, types: object, attend: Attend) -> Tensor:
        x = self.embeddings(tokens, positions, types)
        for layer in self.encoder["layer"].children():
            x = layer(x, attend)
        return typing.cast(Tensor, x)

    def _st_add_head(self, width: int, labels: int) -> None:
        self.pooler = nn.ModuleDict({"dense": nn.Linear(width, width)})
        self.dropout = _head_dropout(self.config)
        self.classifier: nn.Module = nn.Linear(width, labels)

    def _st_head(self, first: Tensor) -> Tensor:
        return typing.cast(Tensor, self.classifier(self.dropout(self.pooler["dense"](first).tanh())))


class Roberta(Bert):
    """RoBERTa, XLM-RoBERTa and CamemBERT: BERT with positions that start after the padding token's id, and with another head."""

    _st_prefix = "roberta."
    _st_head_weight = "classifier.out_proj.weight"
    _st_has_token_types = _st_reads_wordpieces = False

    def __init__(self, config: typing.Mapping[str, typing.Any]) -> None:
        super().__init__({"pad_token_id": 1, "vocab_size": 50265, **config})
        self._padding_position = self.config.count("pad_token_id", 1, self.max_tokens - 2, 0)
        self._st_set_defaults()

    def _st_add_head(self, width: int, labels: int) -> None:
        self.classifier = _TanhHead(self.config, width, labels)

    def _st_head(self, first: Tensor) -> Tensor:
        return typing.cast(Tensor, self.classifier(first))
