# SPDX-License-Identifier: AGPL-3.0-or-later
"""BERT (Devlin and others, 2019), including MiniLM, and sentence embeddings. Parameter names match those of transformers."""
from __future__ import annotations

import functools
import itertools
import typing

from .. import nn
from .._core.dtypes import numpy
from .._core.grad_mode import no_grad
from .._tensor.functions import arange, cat
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ._sentence_settings import SentenceSettings
from ._source import Source
from ._text_models import TextModel, activation_of, attend_by_heads, heads_of, tokens_of
from .family import Config

__all__ = ["Bert"]

_Attend = typing.Callable[..., Tensor]  # as attend_by_heads
_AT_ONCE = 1024  # tokens per batch in embed: enough for efficient matrix products, while the activations stay in cache
# The pooling modes of sentence-transformers. Each gets the hidden states of a sentence (tokens x width) and their positions, from 1.
_POOLINGS: typing.Dict[str, typing.Callable[[typing.Any, typing.Any], typing.Any]] = {
    "mean": lambda states, _: states.mean(0, dtype="float64"),
    "cls": lambda states, _: states[0],
    "max": lambda states, _: states.max(0),
    "mean_sqrt_len_tokens": lambda states, _: states.sum(0, dtype="float64") / len(states) ** 0.5,
    "weightedmean": lambda states, positions: positions @ states / positions.sum(),
    "lasttoken": lambda states, _: states[-1],
}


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

    def forward(self, x: Tensor, attend: _Attend) -> Tensor:
        found = attend(*(each(x) for each in self.attention["self"].children()), self.heads, dropout=self.attention_dropout * self.training)
        x = self.attention["output"](found, x)
        return typing.cast(Tensor, self.output(self.intermediate["act"](self.intermediate["dense"](x)), x))


class _Embeddings(nn.Module):
    def __init__(self, config: Config, width: int) -> None:
        super().__init__()
        self.word_embeddings = nn.Embedding(config.count("vocab_size", 30522, 1 << 24), width, config.count("pad_token_id", 0, 1 << 24, 0))
        self.position_embeddings = nn.Embedding(config.count("max_position_embeddings", 512, 1 << 24), width)
        self.token_type_embeddings = nn.Embedding(config.count("type_vocab_size", 2), width)
        self.LayerNorm = nn.LayerNorm(width, config.share("layer_norm_eps", 1e-12))
        self.dropout = nn.Dropout(config.share("hidden_dropout_prob", 0.1))

    def forward(self, tokens: Tensor, places: Tensor, types: typing.Any) -> Tensor:
        types = types.long() if isinstance(types, Tensor) else _wrap(types)
        x = self.word_embeddings(tokens) + self.token_type_embeddings(types) + self.position_embeddings(places)
        return typing.cast(Tensor, self.dropout(self.LayerNorm(x)))


def _attend_by_runs(lengths: typing.Sequence[int], query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float) -> Tensor:
    """Compute attention on concatenated sequences, (1, tokens, hidden). Adjacent ones of equal length form a batch, without padding."""
    found, first = [], 0
    for length, run in itertools.groupby(lengths):
        count = len(list(run))
        q, k, v = (each[:, first:first + count * length].reshape(count, length, -1) for each in (query, key, value))
        found.append(attend_by_heads(q, k, v, heads, dropout=dropout).reshape(1, count * length, -1))
        first += count * length
    return cat(found, 1)


class Bert(TextModel):
    """The BERT encoder, which computes one vector per token. config has the entries of the model's config.json.

    These attributes control embed. spiraltorch.models.load sets them from the model's sentence-transformers files.

    max_tokens: the token limit of a sentence.
    truncation_side: "right" drops the end of a longer sentence, "left" its beginning.
    lowers: whether texts are lowercased first.
    prompt: a string that is prepended to every text.
    include_prompt: whether the prompt's tokens take part in pooling.
    pooling: "mean", "cls", "max", "mean_sqrt_len_tokens", "weightedmean" or "lasttoken". Several, as in "cls and max", are concatenated.
    truncate_dim: the number of leading dimensions to keep, or None for all.
    other_steps, unsupported_settings: the modules and settings of the model that are not implemented. embed raises if there are any.
    """

    # Defaults are class attributes because older pickles lack these.
    truncation_side = "right"
    prompt = ""
    include_prompt = True
    truncate_dim: typing.Optional[int] = None
    unsupported_settings: typing.Sequence[str] = ()

    def __init__(self, config: typing.Mapping[str, typing.Any]) -> None:
        super().__init__(config)
        self.config.choice("position_embedding_type", "absolute", None)
        self.config.choice("is_decoder", False)
        width = self.config.count("hidden_size", 768)
        self.embeddings = _Embeddings(self.config, width)
        layers = [_Layer(self.config, width) for _ in range(self.config.count("num_hidden_layers", 12, 256))]
        self.encoder = nn.ModuleDict({"layer": nn.ModuleList(layers)})
        self.max_tokens, self.pooling = self.embeddings.position_embeddings.num_embeddings, "mean"
        self.lowers = False
        self.other_steps: typing.List[str] = []

    def own_weights(self, weights: typing.Dict[str, Tensor]) -> typing.Dict[str, Tensor]:
        """Rename a checkpoint's weights for this module, including legacy gamma and beta, and drop the pretraining heads."""
        named = {name.removeprefix("bert.").replace("Norm.gamma", "Norm.weight").replace("Norm.beta", "Norm.bias"): each
                 for name, each in weights.items()}
        return {name: each for name, each in named.items() if not name.startswith(("cls.", "pooler.", "embeddings.position_ids"))}

    def take_companions(self, source: Source) -> None:
        """Locate the tokenizer, and read the model's sentence-transformers settings."""
        super().take_companions(source)
        settings = SentenceSettings(source)
        self.max_tokens = min(settings.max_tokens or self.max_tokens, self.max_tokens)
        self.truncation_side, self.lowers = settings.truncation_side, settings.lowers
        self.prompt, self.include_prompt = settings.prompt, settings.include_prompt
        self.pooling, self.truncate_dim = settings.pooling, settings.truncate_dim
        self.other_steps, self.unsupported_settings = settings.other_steps, settings.unsupported

    def _encode(self, tokens: Tensor, places: Tensor, types: typing.Any, attend: _Attend) -> Tensor:
        x = self.embeddings(tokens, places, types)
        for layer in self.encoder["layer"].children():
            x = layer(x, attend)
        return typing.cast(Tensor, x)

    def _tokens(self, name: str, given: typing.Any, most: int) -> Tensor:
        return tokens_of(name, given, self.embeddings.word_embeddings.num_embeddings, most)

    def forward(self, input_ids: typing.Any, attention_mask: typing.Any = None, token_type_ids: typing.Any = None) -> Tensor:
        """Return the last hidden state, with shape (batch, sequence, hidden). All arguments have shape (batch, sequence).

        attention_mask: 0 for padding tokens.
        token_type_ids: 1 for the second sentence of a pair.

        Raises ValueError for mismatched shapes, an unknown token id, or a sequence that is too long.
        """
        tokens = self._tokens("input_ids", input_ids, self.embeddings.position_embeddings.num_embeddings)
        for name, each in (("attention_mask", attention_mask), ("token_type_ids", token_type_ids)):
            if each is not None and numpy.shape(each) != tokens.shape:
                raise ValueError(f"{name}: has shape {numpy.shape(each)}; input_ids have {tokens.shape}")
        attention_mask = attention_mask.cpu() if isinstance(attention_mask, Tensor) else attention_mask
        real = numpy.asarray(True if attention_mask is None else attention_mask) != 0
        seen = None if real.all() else _wrap(real | ~real.any(1, keepdims=True))  # a text without tokens would be NaN
        types = 0 if token_type_ids is None else token_type_ids
        return self._encode(tokens, arange(tokens.shape[1]), types, functools.partial(attend_by_heads, seen=seen))

    def embed(self, sentences: typing.Union[str, typing.Iterable[typing.Any]]) -> typing.Any:
        """Return unit-norm sentence embeddings: a NumPy array of shape (sentences, dim), or (dim,) for a single string.

        A sentence is a string or a list of token ids; the prompt is prepended only to strings. Sentences are truncated to max_tokens, and
        each embedding is independent of the other sentences. Search the embeddings with spiraltorch.nearest.

        Raises ValueError if the model has a setting that is not implemented.
        """
        if isinstance(sentences, str):
            return self.embed([sentences])[0]
        self._check_settings()
        sentences = list(sentences)
        tokens = [self._tokens_of_sentence(number, each) for number, each in enumerate(sentences)]
        is_text = [isinstance(each, str) for each in sentences]
        excluded = self._prompt_length() if self.prompt and not self.include_prompt and any(is_text) else 0
        table = self.embeddings.word_embeddings.weight
        width = table.shape[1] * len(self.pooling.split(" and "))
        vectors = numpy.empty((len(tokens), min(width, self.truncate_dim or width)), table.dtype.name)
        order = sorted(range(len(tokens)), key=lambda number: len(tokens[number]))
        ends = itertools.accumulate(len(tokens[number]) for number in order)
        for _, part in itertools.groupby(zip(order, ends, strict=True), lambda pair: (pair[1] - 1) // _AT_ONCE):
            numbers = [number for number, _ in part]
            for number, states in zip(numbers, self._hidden_states([tokens[number] for number in numbers]), strict=True):
                vectors[number] = self._pool(states, excluded if is_text[number] else 0)
        return vectors

    def _check_settings(self) -> None:
        if self.other_steps:
            raise ValueError(f"embed: the model's modules.json has {self.other_steps[0]!r:.80} as a further step, which is not supported")
        if self.unsupported_settings:
            raise ValueError(f"embed: does not support {'; '.join(self.unsupported_settings)}; use sentence-transformers for this model")
        if not set(str(self.pooling).split(" and ")) <= set(_POOLINGS):
            raise ValueError(f"pooling: the model has {self.pooling!r}; the supported pooling modes are {', '.join(_POOLINGS)}")
        if self.truncation_side not in ("left", "right"):
            raise ValueError(f'truncation_side: the model has {self.truncation_side!r}; expected "left" or "right"')
        if self.truncate_dim is not None and self.truncate_dim < 1:
            raise ValueError(f"truncate_dim: the model has {self.truncate_dim!r}; expected a positive integer or None")

    def _tokenize(self, text: str) -> typing.Any:
        return self.tokenizer.encode(text.lower() if self.lowers else text).ids

    def _markers(self) -> int:
        """1 if the tokenizer encloses each text in markers, such as [CLS] and [SEP], and else 0."""
        return int(len(self._tokenize("")) > 0)

    def _prompt_length(self) -> int:
        """The number of tokens at the start of a text that belong to the prompt, with [CLS]."""
        return min(len(self._tokenize(self.prompt)), self.max_tokens) - self._markers()

    def _tokens_of_sentence(self, number: int, sentence: typing.Any) -> typing.Any:
        tokens = numpy.asarray(self._tokenize(self.prompt + sentence) if isinstance(sentence, str) else sentence)
        if tokens.ndim != 1 or len(tokens) == 0 or tokens.dtype.kind not in "iu":
            raise TypeError(f"sentences: number {number} is {sentence!r:.40}; each is a text, or a list of tokens")
        excess = len(tokens) - self.max_tokens
        if excess <= 0:
            return tokens
        kept = self._markers() if isinstance(sentence, str) else 1  # the marker on the truncated side stays
        start = kept if self.truncation_side == "left" else self.max_tokens - kept
        return numpy.delete(tokens, slice(start, start + excess))

    def _hidden_states(self, sentences: typing.Sequence[typing.Any]) -> typing.Any:
        """One array of tokens x width per sentence."""
        lengths = [len(each) for each in sentences]
        tokens = self._tokens("sentences", numpy.concatenate(sentences)[None], sum(lengths))
        places = _wrap(numpy.concatenate([numpy.arange(length) for length in lengths]))
        with no_grad():
            found = self._encode(tokens, places, 0, functools.partial(_attend_by_runs, lengths)).numpy(force=True)[0]
        return numpy.split(found, numpy.cumsum(lengths[:-1], dtype="int64"))

    def _pool(self, states: typing.Any, excluded: int) -> typing.Any:
        """The normalized embedding of one sentence, without its first `excluded` tokens."""
        first = min(excluded, len(states) - 1)
        positions = numpy.arange(first + 1.0, len(states) + 1.0)
        pooled = [_POOLINGS[mode](states[first:], positions) for mode in self.pooling.split(" and ")]
        vector = numpy.concatenate(pooled, dtype="float64")[:self.truncate_dim]
        return vector / max(numpy.linalg.norm(vector), 1e-30)
