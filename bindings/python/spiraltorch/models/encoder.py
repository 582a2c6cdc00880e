# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of text encoders: sentence embeddings, classification and reranking."""
from __future__ import annotations

import functools
import itertools
import operator
import sys
from typing import Any, Callable, Iterable, Iterator, Mapping, NamedTuple, Sequence

from .._core.dtypes import ArrayLike, numpy
from .._core.grad_mode import no_grad
from .._tensor.functions import cat
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ..nn._state_dict import MissingAndUnexpected, WithOptionalChildren
from ._eval_mode import eval_mode
from ._sentence_settings import SentenceSettings, applies_to_rerank
from ._source import Source
from ._text_models import TextModel, attend_by_heads, tokens_of
from ._tokenization import encode_start, lowercased, well_formed

__all__ = ["Encoder"]

Attend = Callable[..., Tensor]  # like attend_by_heads
_BATCH_TOKENS = 1024  # enough for efficient matrix products, while the activations stay in cache
_MIN_TOKENS = 5  # products of fewer rows round differently, so that an embedding would depend on the size of its batch
# The pooling modes of sentence-transformers. Each gets the hidden states of a sentence (tokens x width) and their positions, from 1.
_POOLINGS: dict[str, Callable[[Any, Any], Any]] = {
    "mean": lambda states, _: states.mean(0, dtype="float64"),
    "cls": lambda states, _: states[0],
    "max": lambda states, _: states.max(0),
    "mean_sqrt_len_tokens": lambda states, _: states.sum(0, dtype="float64") / len(states) ** 0.5,
    "weightedmean": lambda states, positions: positions @ states / positions.sum(),
    "lasttoken": lambda states, _: states[-1],
}


class _Input(NamedTuple):
    tokens: Any
    types: Any = None  # 1 for the second text of a pair; None if there is no second text


def _attend_by_runs(lengths: Sequence[int], query: Tensor, key: Tensor, value: Tensor, heads: int, **options: Any) -> Tensor:
    """Compute attention on concatenated sequences, (1, tokens, hidden). Adjacent ones of equal length form a batch, without padding."""
    if len(lengths) == 1:
        return attend_by_heads(query, key, value, heads, **options)
    results, first, width, inputs = [], 0, query.shape[2], [x.contiguous() for x in (query, key, value)]
    for length, run in itertools.groupby(lengths):
        count = len(list(run))
        q, k, v = (x._as_strided((count, length, width), (length * width, width, 1), x._storage_offset + first * width) for x in inputs)
        results.append(attend_by_heads(q, k, v, heads, **options).reshape(1, count * length, -1))
        first += count * length
    return cat(results, 1)


def _longest_first(lengths: Sequence[int], room: int) -> tuple[int, int]:
    """The lengths of a pair of texts after truncation to `room` tokens. The longer text is shortened first."""
    shorter = min(*lengths, room // 2)
    longer = min(max(lengths), room - shorter)
    return (longer, shorter) if lengths[0] > lengths[1] else (shorter, longer)


def _common_length(first: Sequence[int], second: Sequence[int]) -> int:
    """The length of the longest common prefix."""
    return sum(1 for _ in itertools.takewhile(bool, map(operator.eq, first, second)))


def _show_progress(done: int, total: int) -> None:
    print(f"\r[{'#' * (30 * done // total):30}] {done}/{total}", end="\n" * (done == total), file=sys.stderr, flush=True)


def _listed(name: str, items: object, allows_mapping: bool = False) -> list[Any]:
    if hasattr(items, "columns"):
        raise TypeError(f"{name}: is a table; pass its column of texts")
    if isinstance(items, Mapping) and not allows_mapping:
        raise TypeError(f"{name}: is a dict; pass its values() or keys()")
    if isinstance(items, (str, bytes)) or not hasattr(items, "__iter__"):
        raise TypeError(f"{name}: is {items!r:.40}; expected a list of strings")
    return list(items)


class Encoder(WithOptionalChildren, TextModel):
    """A bidirectional transformer, which computes one vector per token. Threads may share one.

    embed, classify and rerank compute in evaluation mode, without dropout, and then restore the mode of each module.

    These attributes control embed. spiraltorch.models.load sets them from the model's sentence-transformers files.

    max_tokens: the token limit of a sentence, or of a pair.
    truncation_side: "right" drops the end of a longer sentence, "left" its beginning.
    lowers: whether texts are lowercased first, except for the special tokens in them.
    prompt: a string that is prepended to every text. `prompts` has the model's prompts by name.
    include_prompt: whether the prompt's tokens take part in pooling.
    pooling: "mean", "cls", "max", "mean_sqrt_len_tokens", "weightedmean" or "lasttoken". Several, as in "cls and max", are concatenated.
    truncate_dim: the number of leading dimensions to keep, or None for all.
    other_steps, unsupported_settings: the modules and settings of the model that are not implemented. embed raises if there are any.
        rerank raises for those that would change its scores.

    labels: the names of the outputs of the classification head. It is empty if the model has none.
    """

    # Defaults are class attributes because older pickles lack these.
    truncation_side = "right"
    prompt = ""
    prompts: Mapping[str, str] = {}
    include_prompt = True
    truncate_dim: int | None = None
    unsupported_settings: Sequence[str] = ()
    labels: Sequence[str] = ()
    _score_activation: str | None = None

    embeddings: Any
    _st_prefix = ""  # of the encoder's weights in a checkpoint with a head
    _st_head_weight = "classifier.weight"  # has a row for each label
    _padding_position: int | None = None  # if positions count from after this, and skip the token with this id
    _st_has_token_types = False
    _st_verbatim_tokens: Sequence[str] = ()  # are not lowercased

    def _st_set_defaults(self) -> None:
        self.max_tokens, self.pooling, self.lowers = self._st_max_length, "mean", False
        self.other_steps: list[str] = []

    def _encode(self, tokens: Tensor, positions: Tensor, types: object, attend: Attend) -> Tensor:
        """Return the last hidden state."""
        raise NotImplementedError

    def _st_add_head(self, width: int, labels: int) -> None:
        raise NotImplementedError

    def _st_head(self, first: Tensor) -> Tensor:
        """Return the logits for the hidden states of the first tokens."""
        raise NotImplementedError

    # ---- loading ----

    def own_weights(self, weights: dict[str, Tensor]) -> dict[str, Tensor]:
        """Rename a checkpoint's weights for this module, including legacy gamma and beta, and drop the pretraining heads."""
        named = {name.removeprefix(self._st_prefix).replace("Norm.gamma", "Norm.weight").replace("Norm.beta", "Norm.bias"): weight
                 for name, weight in weights.items()}
        dropped = ("cls.", "lm_head.", "vocab_", "embeddings.position_ids", "embeddings.token_type_ids")
        return {name: weight for name, weight in named.items()
                if not name.startswith(dropped) and (hasattr(self, "pooler") or not name.startswith("pooler."))}

    def _st_adapt_to(self, weights: Mapping[str, Tensor]) -> None:
        """Add the head of a checkpoint for sequence classification."""
        head = weights.get(self._st_head_weight)
        if head is None or getattr(head, "ndim", 0) != 2 or "ForSequenceClassification" not in str(self.config.get("architectures")):
            return
        names = self.config.get("id2label")
        names = names if isinstance(names, dict) else {}
        self.labels = [str(names.get(str(number), f"LABEL_{number}")) for number in range(len(head))]
        body = set(self._modules)
        self._st_add_head(self.embeddings.word_embeddings.embedding_dim, len(head))
        self._optional_children = [name for name in self._modules if name not in body]

    def load_state_dict(self, state_dict: Mapping[str, Any], strict: bool = True, assign: bool = False) -> MissingAndUnexpected:
        """Copy the parameters from `state_dict`, as ``nn.Module.load_state_dict`` does. The classification head is optional.

        A state without a head leaves the model's head unchanged. A model that was built from a classifier's config gets the state's head.
        """
        gets_head = not self.labels and isinstance(state_dict, Mapping) and self._st_head_weight.partition(".")[0] not in self._modules
        if gets_head:
            self._st_adapt_to(state_dict)
            for name in self._optional_children:
                getattr(self, name).to(self.embeddings.LayerNorm.weight.device, self.embeddings.LayerNorm.weight.dtype).train(self.training)
        try:
            keys = super().load_state_dict(state_dict, strict, assign)
        except BaseException:
            for name in (*self._optional_children, "_optional_children", "labels") if gets_head and self.labels else ():
                delattr(self, name)
            raise
        for name, parameter in self.named_parameters():
            if name.partition(".")[0] in self._optional_children:
                parameter._is_optional = True  # type: ignore[attr-defined] # Optimizer.load_state_dict reads it
        return keys

    def take_companions(self, source: Source) -> None:
        """Locate the tokenizer, and read the model's sentence-transformers settings."""
        settings = SentenceSettings(source)
        tokenizer = self._st_read_tokenizer(source, warns=True)
        settings.add_tokenizer(tokenizer)
        self._st_verbatim_tokens = tokenizer.verbatim
        if tokenizer.has_token_types is not None:
            table = getattr(self.embeddings, "token_type_embeddings", None)
            self._st_has_token_types = tokenizer.has_token_types and table is not None and table.num_embeddings > 1

        self.max_tokens = min(settings.max_tokens or self.max_tokens, self.max_tokens)
        self.truncation_side, self.lowers = tokenizer.truncation_side, settings.lowers
        self.prompt, self.prompts, self.include_prompt = settings.prompt, settings.prompts, settings.include_prompt
        self.pooling, self.truncate_dim = settings.pooling, settings.truncate_dim
        self.other_steps, self.unsupported_settings = settings.other_steps, settings.unsupported
        self._score_activation = settings.score_activation

        # A cross-encoder that names its activation in config.json was saved without the files of sentence-transformers.
        of_scores = settings.missing if self._st_configured_activation() else settings.unsettled
        of_texts = source.missing("tokenizer_config.json", or_unknown=True)
        self._st_missing_files = {"tokenizer": tokenizer.missing, "embed": settings.uncached + of_texts,
                                  "classify": settings.missing + of_texts, "rerank": of_scores + of_texts}

    def _st_configured_activation(self) -> object:
        """The activation of a cross-encoder's scores according to config.json, or None."""
        nested = self.config.get("sentence_transformers")
        named = nested.get("activation_fn") if isinstance(nested, dict) else None
        return named or self.config.get("sbert_ce_default_activation_function")

    # ---- tensors ----

    @property
    def _st_vocabulary(self) -> int:
        return int(self.embeddings.word_embeddings.num_embeddings)

    @property
    def _st_max_length(self) -> int:
        first = 0 if self._padding_position is None else self._padding_position + 1
        return int(self.embeddings.position_embeddings.num_embeddings) - first

    def _st_positions(self, tokens: Any) -> Any:
        """The position ids for an array of token ids, along its last axis."""
        if self._padding_position is None:
            return numpy.arange(tokens.shape[-1])
        is_real = tokens != self._padding_position
        return is_real.cumsum(-1) * is_real + self._padding_position

    def _tokens(self, name: str, given: object, limit: int) -> Tensor:
        return tokens_of(name, given, self._st_vocabulary, limit)

    def forward(self, input_ids: ArrayLike, attention_mask: ArrayLike | None = None, token_type_ids: ArrayLike | None = None) -> Tensor:
        """Return the last hidden state, with shape (batch, sequence, hidden). All arguments have shape (batch, sequence).

        attention_mask: 0 for padding tokens.
        token_type_ids: 1 for the second sentence of a pair. DistilBERT and MPNet have none.

        Raises ValueError for mismatched shapes, an unknown token id, or a sequence that is too long.
        """
        tokens = self._tokens("input_ids", input_ids, self._st_max_length)
        for name, given in (("attention_mask", attention_mask), ("token_type_ids", token_type_ids)):
            if given is not None and numpy.shape(given) != tokens.shape:
                raise ValueError(f"{name}: has shape {numpy.shape(given)}; input_ids have {tokens.shape}")
        if token_type_ids is not None and not hasattr(self.embeddings, "token_type_embeddings"):
            raise ValueError(f"token_type_ids: {type(self).__name__} has no token types; leave them out")
        attention_mask = attention_mask.cpu() if isinstance(attention_mask, Tensor) else attention_mask
        real = numpy.asarray(True if attention_mask is None else attention_mask) != 0
        seen = None if real.all() else _wrap(real | ~real.any(1, keepdims=True))  # a text without tokens would be NaN
        positions, types = _wrap(self._st_positions(tokens.numpy(force=True))), 0 if token_type_ids is None else token_type_ids
        return self._encode(tokens, positions, types, functools.partial(attend_by_heads, seen=seen))

    def logits(self, input_ids: ArrayLike, attention_mask: ArrayLike | None = None, token_type_ids: ArrayLike | None = None) -> Tensor:
        """Return the output of the classification head, (batch, labels), for the arguments of forward. It is differentiable."""
        self._st_check_head("logits")
        return self._st_head(self(input_ids, attention_mask, token_type_ids)[:, 0])

    # ---- texts ----

    def embed(self, sentences: str | Iterable[Any], *, normalize: bool = True, prompt: str | None = None, progress: bool = False) -> Any:
        """Return sentence embeddings: a NumPy array of shape (sentences, dim), or (dim,) for a single string.

        A sentence is a string or a list of token ids. Sentences are truncated to max_tokens, and on the CPU each embedding has the same
        bits in any batch. Lone surrogates count as U+FFFD. Search the embeddings with spiraltorch.nearest.

        normalize: scale each embedding to unit norm. False returns the pooled vector, even if the model has a Normalize module.
        prompt: a prefix for each string, such as "query: ". The default is the attribute `prompt`.
        progress: show a progress bar on standard error.

        Raises ValueError if the model has a setting that is not implemented, and ConnectionError if it was loaded offline from a cache
        that lacks a file of settings, and does not show that the model has no such file.
        """
        if isinstance(sentences, str):
            return self.embed([sentences], normalize=normalize, prompt=prompt, progress=progress)[0]
        self._st_check_settings()
        prompt = self.prompt if prompt is None else prompt
        if not isinstance(prompt, str):
            raise TypeError(f"prompt: is {prompt!r:.40}; expected a string")
        sentences = _listed("sentences", sentences, allows_mapping=True)
        inputs = [self._st_single("sentences", number, sentence, prompt) for number, sentence in enumerate(sentences)]
        is_text = [isinstance(sentence, str) for sentence in sentences]
        excluded = self._st_prompt_length(prompt) if prompt and not self.include_prompt and any(is_text) else 0
        width = self.embeddings.word_embeddings.embedding_dim * len(self.pooling.split(" and "))
        vectors = numpy.empty((len(inputs), min(width, self.truncate_dim or width)), self._st_result_dtype)
        with eval_mode(self), no_grad():
            for numbers, hidden, starts in self._st_batches("sentences", inputs, progress):
                states = hidden.to(self._st_result_dtype).numpy(force=True)
                for number, start, end in zip(numbers, starts, starts[1:], strict=False):
                    vector = self._pool(states[start:end], excluded if is_text[number] else 0)
                    vectors[number] = vector / max(numpy.linalg.norm(vector), 1e-30) if normalize else vector
        return vectors

    def classify(self, texts: str | Iterable[Any], *, progress: bool = False) -> Any:
        """Return the probability of each of `labels`: a NumPy array of shape (texts, labels), or (labels,) for a single string.

        A text is a string, a pair of strings, or a list of token ids. The probabilities are a softmax, or sigmoids if there is one label or
        the model is for multi-label classification. A regression model gives its raw outputs.

        Raises ValueError if the model has no classification head, and ConnectionError if it was loaded offline from a cache that lacks a
        file with its settings.
        """
        if isinstance(texts, str):
            return self.classify([texts], progress=progress)[0]
        self._st_check_head("classify")
        self._st_check_files("classify")
        self._st_check_inputs("classify", [])
        inputs = [self._st_pair(*text) if isinstance(text, (tuple, list)) and [isinstance(part, str) for part in text] == [True, True]
                  else self._st_single("texts", number, text, "") for number, text in enumerate(_listed("texts", texts))]
        logits, problem = self._st_text_logits("texts", inputs, progress), self.config.get("problem_type")
        if problem == "regression":
            return logits.numpy()
        return (logits.sigmoid() if len(self.labels) == 1 or problem == "multi_label_classification" else logits.softmax(1)).numpy()

    def rerank(self, query: str, documents: Iterable[str], *, progress: bool = False) -> Any:
        """Return a cross-encoder's relevance score for each document, as a NumPy array in the order of `documents`. Higher is better.

        The scores are those of sentence-transformers' ``CrossEncoder.predict``: logits or their sigmoids, as the model specifies. Select
        the best with spiraltorch.topk.

        Raises ValueError unless the model has a classification head with one output, or if it has a setting that is not implemented.
        Raises ConnectionError if it was loaded offline from a cache that lacks a file with its settings.
        """
        self._st_check_head("rerank")
        self._st_check_steps("rerank")
        self._st_check_files("rerank")
        self._st_check_inputs("rerank", list(filter(applies_to_rerank, self.unsupported_settings)))
        if len(self.labels) != 1:
            raise ValueError(f"rerank: the model has {len(self.labels)} labels instead of one score; use classify with pairs of texts")
        activation = str(self._score_activation or self._st_configured_activation() or "Sigmoid").rpartition(".")[2]
        if activation not in ("Identity", "Sigmoid"):
            raise ValueError(f"rerank: the model's activation is {activation!r:.60}; only Identity and Sigmoid are supported")
        if not isinstance(query, str):
            raise TypeError(f"query: is {query!r:.40}; expected a string")
        documents = _listed("documents", documents)
        for number, document in enumerate(documents):
            if not isinstance(document, str):
                raise TypeError(f"documents: number {number} is {document!r:.40}; expected a string")
        query = self._st_start(self.prompt + query)[0]
        scores = self._st_text_logits("documents", [self._st_pair(query, document) for document in documents], progress).reshape(-1)
        return (scores.sigmoid() if activation == "Sigmoid" else scores).numpy()

    def _st_check_head(self, name: str) -> None:
        if not self.labels:
            raise ValueError(f"{name}: the model has no classification head; load one such as cross-encoder/ms-marco-MiniLM-L6-v2")

    def _st_check_steps(self, name: str) -> None:
        if self.other_steps:
            raise ValueError(f"{name}: the model's modules.json has {self.other_steps[0]!r:.80} as a further step, which is not supported")

    def _st_check_inputs(self, name: str, unsupported: Sequence[str]) -> None:
        if unsupported:
            raise ValueError(f"{name}: does not support {'; '.join(unsupported)}; use sentence-transformers for this model")
        if self.truncation_side not in ("left", "right"):
            raise ValueError(f'truncation_side: the model has {self.truncation_side!r}; expected "left" or "right"')

    def _st_check_settings(self) -> None:
        self._st_check_steps("embed")
        self._st_check_files("embed")
        self._st_check_inputs("embed", self.unsupported_settings)
        if not set(str(self.pooling).split(" and ")) <= set(_POOLINGS):
            raise ValueError(f"pooling: the model has {self.pooling!r}; the supported pooling modes are {', '.join(_POOLINGS)}")
        if self.truncate_dim is not None and self.truncate_dim < 1:
            raise ValueError(f"truncate_dim: the model has {self.truncate_dim!r}; expected a positive integer or None")

    @property
    def _st_result_dtype(self) -> str:
        return "float64" if self.embeddings.LayerNorm.weight.dtype.name == "float64" else "float32"

    def _st_lowered(self, text: str) -> str:
        return lowercased(text, self._st_verbatim_tokens) if self.lowers else text

    def _st_tokenize(self, text: str) -> Any:
        return self._st_encoding(self._st_lowered(text)).ids

    def _st_start(self, text: str) -> tuple[str, Sequence[int]]:
        """As much of a text as truncation may keep, and its tokens."""
        return encode_start(self._st_tokenize, text, self.max_tokens, self.truncation_side)

    def _st_markers(self) -> int:
        """1 if the tokenizer encloses each text in markers, such as [CLS] and [SEP], and else 0."""
        return int(len(self._st_tokenize("")) > 0)

    def _st_prompt_length(self, prompt: str) -> int:
        """The number of tokens at the start of a text that belong to the prompt, with [CLS]."""
        return min(len(self._st_tokenize(well_formed(prompt))), self.max_tokens) - self._st_markers()

    def _st_single(self, name: str, number: int, sentence: object, prompt: str) -> _Input:
        tokens = numpy.asarray(self._st_start(prompt + sentence)[1] if isinstance(sentence, str) else sentence)
        if tokens.ndim != 1 or len(tokens) == 0 or tokens.dtype.kind not in "iu":
            raise TypeError(f"{name}: number {number} is {sentence!r:.40}; each is a text, or a list of tokens")
        excess = len(tokens) - self.max_tokens
        if excess <= 0:
            return _Input(tokens)
        kept = self._st_markers() if isinstance(sentence, str) else 1  # the marker on the truncated side stays
        start = kept if self.truncation_side == "left" else self.max_tokens - kept
        return _Input(numpy.delete(tokens, slice(start, start + excess)))

    def _st_pair_positions(self, encoding: Any, singles: Sequence[Sequence[int]]) -> list[Any]:
        """The positions of each text's own tokens in the encoding of a pair. singles: the tokens of each text by itself, with markers."""
        if hasattr(encoding, "sequence_ids"):
            return [numpy.flatnonzero([owner == number for owner in encoding.sequence_ids]) for number in (0, 1)]

        # tokenizers 1.0 does not record them, so find out how many markers come before each text.
        markers = self._st_encoding("", "").ids
        starts = [_common_length(markers, self._st_encoding(*probe).ids) for probe in (("a", ""), ("", "a"))]
        lengths = [len(tokens) - len(self._st_tokenize("")) for tokens in singles]
        earlier, later = (0, 1) if starts[0] <= starts[1] else (1, 0)
        starts[later] += lengths[earlier]
        return [numpy.arange(start, start + length) for start, length in zip(starts, lengths, strict=True)]

    def _st_pair(self, first: str, second: str) -> _Input:
        parts, singles = zip(*map(self._st_start, (first, second)), strict=True)
        encoding = self._st_encoding(*map(self._st_lowered, parts))
        places = self._st_pair_positions(encoding, singles)
        lengths = [len(own) for own in places]
        marker_count = len(encoding.ids) - sum(lengths)
        counts = _longest_first(lengths, max(self.max_tokens - marker_count, 0))
        dropped = numpy.concatenate([own[:len(own) - count] if self.truncation_side == "left" else own[count:]
                                     for own, count in zip(places, counts, strict=True)])
        return _Input(numpy.delete(encoding.ids, dropped), numpy.delete(encoding.type_ids, dropped) if self._st_has_token_types else None)

    def _st_batches(self, name: str, inputs: Sequence[_Input], progress: bool) -> Iterator[tuple[list[int], Tensor, list[int]]]:
        """Yield the numbers of some inputs, their concatenated hidden states, and the row at which each starts and the last one ends."""
        order = sorted(range(len(inputs)), key=lambda number: len(inputs[number].tokens))
        ends, done = itertools.accumulate(len(inputs[number].tokens) for number in order), 0
        for _, part in itertools.groupby(zip(order, ends, strict=True), lambda pair: (pair[1] - 1) // _BATCH_TOKENS):
            numbers = [number for number, _ in part]
            batch = [inputs[number] for number in numbers]
            starts = [0, *itertools.accumulate(len(tokens) for tokens, _ in batch)]
            batch *= -(-_MIN_TOKENS // starts[-1])
            lengths = [len(tokens) for tokens, _ in batch]
            joined = self._tokens(name, numpy.concatenate([tokens for tokens, _ in batch])[None], sum(lengths))
            positions = _wrap(numpy.concatenate([self._st_positions(tokens) for tokens, _ in batch]))
            has_pairs = any(own is not None for _, own in batch)
            types = numpy.concatenate([0 * tokens if own is None else own for tokens, own in batch]) if has_pairs else 0
            hidden = self._encode(joined, positions, types, functools.partial(_attend_by_runs, lengths)).reshape(sum(lengths), -1)
            yield numbers, hidden, starts
            done += len(numbers)
            if progress:
                _show_progress(done, len(inputs))

    def _st_text_logits(self, name: str, inputs: Sequence[_Input], progress: bool) -> Tensor:
        logits = numpy.empty((len(inputs), len(self.labels)), self._st_result_dtype)
        with eval_mode(self), no_grad():
            for numbers, hidden, starts in self._st_batches(name, inputs, progress):
                logits[numbers] = self._st_head(hidden[starts[:-1]]).to(self._st_result_dtype).numpy(force=True)
        return _wrap(logits)

    def _pool(self, states: Any, excluded: int) -> Any:
        """The embedding of one sentence, without its first `excluded` tokens."""
        first = min(excluded, len(states) - 1)
        positions = numpy.arange(first + 1.0, len(states) + 1.0)
        pooled = [_POOLINGS[mode](states[first:], positions) for mode in self.pooling.split(" and ")]
        return numpy.concatenate(pooled, dtype="float64")[:self.truncate_dim]
