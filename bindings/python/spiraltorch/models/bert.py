# SPDX-License-Identifier: AGPL-3.0-or-later
"""BERT (Devlin and others, 2019), which MiniLM is, too, with transformers' names of its weights; and vectors for sentences by it."""
from __future__ import annotations

import functools
import itertools
import typing

from .. import nn
from ..elements import numpy
from ..making import arange, cat
from ..recording import no_grad
from ..tensors import Tensor, _wrap
from .family import Config
from .source import Source
from .text_models import TextModel, activation_of, attend_by_heads, heads_of, tokens_of

_Attend = typing.Callable[..., Tensor]  # as attend_by_heads
_AT_ONCE = 1024  # tokens that embed gives a layer: enough for its products, and what lies between them stays in the caches
_POOLINGS = {"pooling_mode_mean_tokens": "mean", "pooling_mode_cls_token": "cls"}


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
        x = self.word_embeddings(tokens) + self.token_type_embeddings(_wrap(types)) + self.position_embeddings(places)
        return typing.cast(Tensor, self.dropout(self.LayerNorm(x)))


def _attend_by_runs(lengths: typing.Sequence[int], query: Tensor, key: Tensor, value: Tensor, heads: int, dropout: float) -> Tensor:
    """Of texts that lie one behind the other, 1 x tokens x numbers. Neighbours of one length are a batch, so that none is filled up."""
    found, first = [], 0
    for length, run in itertools.groupby(lengths):
        count = len(list(run))
        q, k, v = (each[:, first:first + count * length].reshape(count, length, -1) for each in (query, key, value))
        found.append(attend_by_heads(q, k, v, heads, dropout=dropout).reshape(1, count * length, -1))
        first += count * length
    return cat(found, 1)


class Bert(TextModel):
    """A model that gives a vector for each token of a text. config: the entries of its config.json.

    max_tokens: of a sentence that embed looks at. pooling: "mean" of its tokens, or "cls", the first. lowers: whether texts get small
    letters first. All are as the model's files for sentence-transformers say.
    """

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
        self.other_steps: typing.List[str] = []  # of sentence-transformers, which embed lacks

    def own_weights(self, weights: typing.Dict[str, Tensor]) -> typing.Dict[str, Tensor]:
        """Files have the layers that it was first trained with, too; the oldest call those of norms gamma and beta."""
        named = {name.removeprefix("bert.").replace("Norm.gamma", "Norm.weight").replace("Norm.beta", "Norm.bias"): each
                 for name, each in weights.items()}
        return {name: each for name, each in named.items() if not name.startswith(("cls.", "pooler.", "embeddings.position_ids"))}

    def take_companions(self, source: Source) -> None:
        super().take_companions(source)
        options = source.json("sentence_bert_config.json", is_needed=False)
        most, self.lowers = options.get("max_seq_length"), options.get("do_lower_case") is True
        if options:
            steps = source.json("modules.json", is_needed=False, kind=list)
            kinds = [str(each.get("type")).rpartition(".")[2] for each in steps if isinstance(each, dict)]
            self.other_steps = [each for each in kinds if each not in ("Transformer", "Pooling", "Normalize")]
        if type(most) is int and most > 2:
            self.max_tokens = min(most, self.max_tokens)
        pooling = source.json("1_Pooling/config.json", is_needed=False)
        modes = [_POOLINGS.get(name, name) for name, is_on in pooling.items() if name.startswith("pooling_mode_") and is_on is True]
        self.pooling = str(pooling.get("pooling_mode", " and ".join(modes) or "mean"))

    def _encode(self, tokens: Tensor, places: Tensor, types: typing.Any, attend: _Attend) -> Tensor:
        x = self.embeddings(tokens, places, types)
        for layer in self.encoder["layer"].children():
            x = layer(x, attend)
        return typing.cast(Tensor, x)

    def _tokens(self, name: str, given: typing.Any, most: int) -> Tensor:
        return tokens_of(name, given, self.embeddings.word_embeddings.num_embeddings, most)

    def forward(self, input_ids: typing.Any, attention_mask: typing.Any = None, token_type_ids: typing.Any = None) -> Tensor:
        """What transformers calls last_hidden_state: texts x tokens x numbers. All arguments are texts x tokens.

        attention_mask: 0 where a token only fills a text up. token_type_ids: 1 for the second sentence of a pair.
        """
        tokens = self._tokens("input_ids", input_ids, self.embeddings.position_embeddings.num_embeddings)
        for name, each in (("attention_mask", attention_mask), ("token_type_ids", token_type_ids)):
            if each is not None and numpy.shape(each) != tokens.shape:
                raise ValueError(f"{name}: has shape {numpy.shape(each)}; input_ids have {tokens.shape}")
        real = numpy.asarray(True if attention_mask is None else attention_mask) != 0
        seen = None if real.all() else _wrap(real | ~real.any(1, keepdims=True))  # a text without tokens would be NaN
        types = 0 if token_type_ids is None else token_type_ids
        return self._encode(tokens, arange(tokens.shape[1]), types, functools.partial(attend_by_heads, seen=seen))

    def embed(self, sentences: typing.Union[str, typing.Iterable[typing.Any]]) -> typing.Any:
        """An array of NumPy with a row of length 1 for each sentence; for a single text that row. spiraltorch.nearest searches them.

        A sentence is a text, or a list of tokens. Of a longer one the first max_tokens count. Its vector does not depend on the others.
        """
        if isinstance(sentences, str):
            return self.embed([sentences])[0]
        if self.pooling not in ("mean", "cls"):
            raise ValueError(f'pooling: the model has {self.pooling!r}; there are "mean" and "cls"')
        if self.other_steps:
            raise ValueError(f"embed: the model's modules.json has {self.other_steps[0]!r:.40} as a further step, which is not here")
        tokens = [self._tokens_of_sentence(number, each) for number, each in enumerate(sentences)]
        table = self.embeddings.word_embeddings.weight
        vectors = numpy.empty((len(tokens), table.shape[1]), table.dtype.name)
        order = sorted(range(len(tokens)), key=lambda number: len(tokens[number]))
        ends = itertools.accumulate(len(tokens[number]) for number in order)
        for _, part in itertools.groupby(zip(order, ends, strict=True), lambda pair: (pair[1] - 1) // _AT_ONCE):
            numbers = [number for number, _ in part]
            vectors[numbers] = self._pool([tokens[number] for number in numbers])
        return vectors

    def _tokens_of_sentence(self, number: int, sentence: typing.Any) -> typing.Any:
        if isinstance(sentence, str):
            sentence = self.tokenizer.encode(sentence.lower() if self.lowers else sentence).ids
        tokens = numpy.asarray(sentence)
        if tokens.ndim != 1 or len(tokens) == 0 or tokens.dtype.kind not in "iu":
            raise TypeError(f"sentences: number {number} is {sentence!r:.40}; each is a text, or a list of tokens")
        # The last token marks the end, and stays.
        return tokens if len(tokens) <= self.max_tokens else numpy.append(tokens[:self.max_tokens - 1], tokens[-1])

    def _pool(self, sentences: typing.Sequence[typing.Any]) -> typing.Any:
        lengths = [len(each) for each in sentences]
        tokens = self._tokens("sentences", numpy.concatenate(sentences)[None], sum(lengths))
        places = _wrap(numpy.concatenate([numpy.arange(length) for length in lengths]))
        with no_grad():
            found = self._encode(tokens, places, 0, functools.partial(_attend_by_runs, lengths)).numpy()[0]
        firsts = numpy.cumsum([0, *lengths[:-1]])
        sums = numpy.add.reduceat(found, firsts, dtype="float64") if self.pooling == "mean" else found[firsts].astype("float64")
        return sums / numpy.maximum(numpy.linalg.norm(sums, axis=1, keepdims=True), 1e-30)
