# SPDX-License-Identifier: AGPL-3.0-or-later
"""Code shared by all text models: the tokenizer, activations by their names in transformers, and multi-head attention."""
from __future__ import annotations

import math
import pathlib
import typing

from .._core.dtypes import int64, numpy
from .._tensor import ops as _ops
from .._tensor.ops import _run, _wrap
from .._tensor.tensor import Tensor
from ..nn._operators.attention import attend, fused_attention
from ..nn.activations import GELU, ReLU, SiLU
from ..nn.module import Module
from ._source import Source
from ._tokenization import read_tokenizer, tokenize
from ._tokenizer_settings import TokenizerSettings
from .family import Config, Family

_GELU_FORMULAS = {"gelu": "none", "gelu_new": "tanh", "gelu_pytorch_tanh": "tanh", "gelu_fast": "tanh"}


class TextModel(Family):
    """The base class of models that take text. It loads the tokenizer on first use."""

    _tokenizer: typing.Any = None
    _tokenizer_file: pathlib.Path | None = None
    _tokenizer_options: typing.Mapping[str, typing.Any] = {}
    _st_invalid_settings: typing.Sequence[str] = ()  # of the tokenizer
    _st_reads_wordpieces = False  # whether a vocab.txt can replace tokenizer.json
    _st_missing_files: typing.Mapping[str, typing.Sequence[str]] = {}  # for each use, the files of settings that an offline load lacked

    @property
    def _st_vocabulary(self) -> int:
        """The number of token embeddings."""
        raise NotImplementedError

    def _st_read_tokenizer(self, source: Source, warns: bool) -> TokenizerSettings:
        """Locate the model's tokenizer.json or vocab.txt, if it has one, and read its settings."""
        settings = TokenizerSettings(source, self.config, self._st_vocabulary, self._st_reads_wordpieces, warns)
        self._tokenizer_file, self._tokenizer_options, self._st_invalid_settings = settings.file, settings.options, settings.invalid
        return settings

    def _st_check_files(self, use: str) -> None:
        if files := self._st_missing_files.get(use):
            raise ConnectionError(f"{use}: the results depend on the model's {files[0]}, which is not cached, and huggingface.co did not "
                                  "deliver it; load the model once online, or pass its folder to load")

    def _st_encoding(self, *texts: str, **options: bool) -> typing.Any:
        """The tokenizer's encoding of a text or a pair."""
        return tokenize(self.tokenizer, *texts, splits_special=bool(self._tokenizer_options.get("split_special_tokens")), **options)

    def __getstate__(self) -> dict[str, typing.Any]:
        """Drop a tokenizer that was read from a file, because not every tokenizer can be pickled. The copy reads the file again."""
        return {**vars(self), "_tokenizer": None} if self._tokenizer_file is not None else vars(self)

    @property
    def tokenizer(self) -> typing.Any:
        """The tokenizer from the model's tokenizer.json and its settings, with padding and truncation disabled. You may assign another one.

        Raises FileNotFoundError if the model has no tokenizer.json, and ValueError if that or a setting is invalid. Raises
        ConnectionError if the model was loaded offline from a cache that lacks those settings.
        """
        if self._tokenizer is None:
            if self._tokenizer_file is None:
                raise FileNotFoundError("the model has no tokenizer.json; give lists of tokens, or assign to model.tokenizer")
            self._st_check_files("tokenizer")
            if self._st_invalid_settings:
                raise ValueError(f"the model's tokenizer has {self._st_invalid_settings[0]}; expected true or false")
            self._tokenizer = read_tokenizer(self._tokenizer_file, self._tokenizer_options)
        return self._tokenizer

    @tokenizer.setter
    def tokenizer(self, tokenizer: object) -> None:
        self._tokenizer, self._tokenizer_file, self._tokenizer_options = tokenizer, None, {}


def tokens_of(name: str, given: object, vocabulary: int, max_length: int) -> Tensor:
    """Validate token ids, and return an int64 tensor of shape (batch, sequence). most is the maximum sequence length."""
    if isinstance(given, str):
        raise TypeError(f"{name}: is a text; give [model.tokenizer.encode(text).ids]")
    tokens = given if isinstance(given, Tensor) else _wrap(given)
    if tokens.ndim != 2 or tokens.numel() == 0 or tokens.dtype is not int64:
        raise ValueError(f"{name}: is {tokens.dtype} of shape {tokens.shape}; expected nonempty int64 of shape (batch, sequence)")
    if tokens.shape[1] > max_length:
        raise ValueError(f"{name}: has {tokens.shape[1]} tokens per sequence; the model accepts at most {max_length}")
    numbers = tokens.numpy(force=True)
    if numbers.min() < 0 or numbers.max() >= vocabulary:
        raise ValueError(f"{name}: has the token {numbers.min() if numbers.min() < 0 else numbers.max()}; there are 0 to {vocabulary - 1}")
    return tokens


def activation_of(config: Config, name: str, usual: str) -> Module:
    kind = config.choice(name, *dict.fromkeys([usual, *_GELU_FORMULAS, "relu", "silu"]))
    return GELU(_GELU_FORMULAS[kind]) if kind in _GELU_FORMULAS else ReLU() if kind == "relu" else SiLU()


def _preferred_name(config: Config, own: str, common: str) -> str:
    """transformers accepts the common name of an entry in every family, and prefers it to the family's own."""
    return own if config.get(common) is None else common


def layer_count_of(config: Config, name: str, usual: int) -> int:
    return config.count(_preferred_name(config, name, "num_hidden_layers"), usual, 256)


def heads_of(config: Config, name: str, width: int) -> int:
    name = _preferred_name(config, name, "num_attention_heads")
    heads = config.count(name, 12)
    if width % heads:
        raise ValueError(f"{name} is {heads}; it must divide the hidden size, {width}")
    return heads


def attend_by_heads(query: Tensor, key: Tensor, value: Tensor, heads: int, *, is_causal: bool = False, seen: Tensor | None = None,
                    dropout: float = 0.0, bias: typing.Callable[[int], Tensor] | None = None) -> Tensor:
    """Compute multi-head attention on tensors of shape (batch, sequence, hidden).

    key and value may have fewer heads (grouped-query attention). With is_causal, the queries are the last tokens. seen is a bool mask of
    shape (batch, keys). bias takes the sequence length, and returns what is added to the scores, (heads, queries, keys).
    """
    texts, queries, width = query.shape
    if seen is None and dropout == 0 and bias is None and key.shape[2] == width:
        return _run(_ops._ATTENTION, query, key, value, integers=(heads, is_causal))
    keys = key.shape[1]
    mask = None if seen is None else seen.reshape(texts, 1, 1, keys)
    q, k, v = (each.unflatten(2, (-1, width // heads)).transpose(1, 2) for each in (query, key, value))
    if bias is None:
        found = fused_attention(q, k, v, mask, diagonal=keys - queries if is_causal else None, dropout_p=dropout)
    else:
        if is_causal:
            earlier = _wrap(numpy.tri(queries, keys, keys - queries, dtype=bool))
            mask = earlier if mask is None else mask & earlier
        found = attend(q, k, v, bias(keys) if mask is None else bias(keys).where(mask, -math.inf), dropout)[0]
    return found.permute(0, 2, 1, 3).reshape(texts, queries, width)
