# SPDX-License-Identifier: AGPL-3.0-or-later
"""DistilBERT (Sanh and others, 2019). Parameter names match those of transformers."""
from __future__ import annotations

from typing import Any, Mapping, cast

from .. import nn
from .._tensor.tensor import Tensor
from ._text_models import activation_of, heads_of, layer_count_of
from .bert import _Embeddings
from .encoder import Attend, Encoder
from .family import Config

__all__ = ["DistilBert"]


class _Block(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        inner = config.count("hidden_dim", 3072, 1 << 18)
        self.heads, self.attention_dropout = heads_of(config, "n_heads", width), config.share("attention_dropout", 0.1)
        self.attention = nn.ModuleDict({name: nn.Linear(width, width) for name in ("q_lin", "k_lin", "v_lin", "out_lin")})
        self.sa_layer_norm = nn.LayerNorm(width, 1e-12)
        self.ffn = nn.ModuleDict({"lin1": nn.Linear(width, inner), "activation": activation_of(config, "activation", "gelu"),
                                  "lin2": nn.Linear(inner, width), "dropout": nn.Dropout(config.share("dropout", 0.1))})
        self.output_layer_norm = nn.LayerNorm(width, 1e-12)

    def forward(self, x: Tensor, attend: Attend) -> Tensor:
        *inputs, output = self.attention.children()
        mixed = attend(*(project(x) for project in inputs), self.heads, dropout=self.attention_dropout * self.training)
        x = update = self.sa_layer_norm(output(mixed) + x)
        for layer in self.ffn.children():
            update = layer(update)
        return cast(Tensor, self.output_layer_norm(update + x))


class DistilBert(Encoder):
    """The DistilBERT encoder: BERT without token types. config has the entries of the model's config.json."""

    _st_prefix = "distilbert."
    _st_reads_wordpieces = True

    def __init__(self, config: Mapping[str, Any]) -> None:
        super().__init__(config)
        self.config.choice("is_causal", False, None)
        width = self.config.count("dim", 768)
        renamed = Config(self.config, layer_norm_eps=1e-12, hidden_dropout_prob=self.config.share("dropout", 0.1))
        self.embeddings = _Embeddings(renamed, width, has_types=False)
        layers = [_Block(self.config, width) for _ in range(layer_count_of(self.config, "n_layers", 6))]
        self.transformer = nn.ModuleDict({"layer": nn.ModuleList(layers)})
        self._st_set_defaults()

    def _encode(self, tokens: Tensor, positions: Tensor, types: object, attend: Attend) -> Tensor:
        x = self.embeddings(tokens, positions, None)
        for layer in self.transformer["layer"].children():
            x = layer(x, attend)
        return cast(Tensor, x)

    def _st_add_head(self, width: int, labels: int) -> None:
        self.pre_classifier, self.classifier = nn.Linear(width, width), nn.Linear(width, labels)
        self.dropout = nn.Dropout(self.config.share("seq_classif_dropout", 0.2))

    def _st_head(self, first: Tensor) -> Tensor:
        return cast(Tensor, self.classifier(self.dropout(self.pre_classifier(first).relu())))
