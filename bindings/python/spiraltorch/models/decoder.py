# SPDX-License-Identifier: AGPL-3.0-or-later
"""The base class of causal language models: generation, streaming and chat."""
from __future__ import annotations

import contextlib
import operator
from typing import Any, Generator, Iterator, Mapping, Sequence

from .._core.dtypes import ArrayLike, numpy
from .._engine import sample
from .._tensor.ops import _wrap
from .._tensor.tensor import Tensor
from ..nn._state_dict import WithAdaptiveChildren
from ..nn.linear import Linear
from ..nn.parameter import unset_parameters
from . import _chat_template
from ._causal_attention import Attention, Batch, Cache, cached_length
from ._generation import Generation
from ._prefix_cache import PrefixCache
from ._reply import Reply, ReplyStream
from ._source import Source
from ._text_models import TextModel, tokens_of
from ._tokenization import Detokenizer, encode_start

__all__ = ["Decoder"]

_CHAT_TOKENS = 512


def _stop_strings(stop: Any) -> list[str]:
    stops = [] if stop is None else list(stop) if isinstance(stop, (list, tuple, set, frozenset)) else [stop]
    if not all(isinstance(text, str) and text for text in stops):
        raise TypeError(f"stop: is {stop!r:.60}; expected a nonempty string, or a list of them")
    return stops


def _check_options(options: Mapping[str, Any], rows: int, vocabulary: int) -> None:
    for name in ("prompt", "generated", "step"):
        if name in options:
            raise TypeError(f"{name}: follows from the text; leave it out")
    for name in ("max_new_tokens", "max_tokens", "max_length", "do_sample"):
        if name in options:
            raise TypeError(f"{name}: is a transformers option; use tokens= for the length, and temperature=0 for greedy decoding")
    if rows:
        none = numpy.full((rows, 1), -1)
        try:
            sample(numpy.zeros((rows, vocabulary), "float32"), prompt=none, generated=none, **options)
        except TypeError as error:
            if "keyword" not in str(error):
                raise
            raise TypeError(f"{error}; the options are those of spiraltorch.sample, and a chat template's go in variables=") from None


def _differs(head: Any, table: Any) -> bool:
    """Whether two entries of a state, which are tensors or arrays, are known to be different matrices."""
    if getattr(head, "is_meta", False) or getattr(table, "is_meta", False):
        return False
    head, table = (entry if isinstance(entry, Tensor) else _wrap(entry) for entry in (head, table))
    return bool(head.shape != table.shape or not head.equal(table.to(head)))


class Decoder(WithAdaptiveChildren, TextModel):
    """A causal language model. Threads may share one: each call has its own KV cache, which starts as a copy of any known prefix.

    chat_template: the Jinja template that `chat` uses, or None. If you assign another one, it also replaces the model's template for tools.
    end_tokens: token ids that end a text, besides the eos_token_id of the config. Loading adds the eos_token_id of generation_config.json
        and the tokenizer's eos_token.

    If the config ties the output layer to the embeddings, `load_state_dict` follows the state. An ``lm_head.weight`` that differs from the
    state's embeddings unties the layer, so create the optimizer afterward. A state that lacks only that key ties it again.
    """

    chat_template: str | None = None
    end_tokens: Sequence[int] = ()
    _st_named_templates: Mapping[str, str] = {}  # as they were loaded
    _special_tokens: Mapping[str, str] = {}
    _st_default_marker: int | None = None  # the bos_token_id and eos_token_id of a config that lacks them
    _st_prefix_cache_bytes = 512 << 20
    _st_embedding_names: Sequence[str] = ()  # of the token embeddings in checkpoints; the first is the model's own

    def __getstate__(self) -> dict[str, Any]:
        """Leave the prefix cache out of copies and pickles."""
        return {name: value for name, value in super().__getstate__().items() if name != "_st_prefixes"}

    @property
    def prefix_cache_bytes(self) -> int:
        """The memory limit, on the model's device, for the KV caches of recent texts. The default is 512 MiB; 0 frees them.

        A prompt that begins like one of these texts, such as the next turn of a chat, costs only its new tokens. Any change to the model
        discards them. Nothing is reused in training mode, or with forward hooks or custom modules.
        """
        return self._st_prefix_cache_bytes

    @prefix_cache_bytes.setter
    def prefix_cache_bytes(self, limit: int) -> None:
        if not hasattr(limit, "__index__"):
            raise TypeError(f"prefix_cache_bytes: is {limit!r:.40}; expected an integer")
        if limit < 0:
            raise ValueError(f"prefix_cache_bytes: {limit}; expected at least 0")
        self._st_prefix_cache_bytes = operator.index(limit)
        self._st_prefix_cache().trim(limit)

    def _st_prefix_cache(self) -> PrefixCache:
        prefixes: PrefixCache = vars(self).setdefault("_st_prefixes", PrefixCache())
        return prefixes

    @property
    def context_length(self) -> int:
        """The most tokens that a prompt and its continuation may have together."""
        raise NotImplementedError

    def _st_positions(self, positions: Any) -> Tensor:
        """Encode an int64 array of positions on the CPU, for `_st_decode`."""
        return _wrap(positions)

    def _st_decode(self, tokens: Tensor, attention: Attention) -> Tensor:
        """Return the last hidden state for tokens of (batch, sequence)."""
        raise NotImplementedError

    def _st_logits(self, hidden: Tensor) -> Tensor:
        raise NotImplementedError

    def _st_set_output_layer(self, layer: Linear | None) -> None:
        """Give the model an output layer of its own, or with None let it use its embeddings."""
        self.lm_head = layer

    def _st_untie_for(self, weights: Mapping[str, Any], prefix: str = "") -> None:
        """Untie the output layer if the weights have one that differs from their embeddings. Training it leaves config.json as it was."""
        head = weights.get(f"{prefix}lm_head.weight")
        table = next((weights[prefix + name] for name in self._st_embedding_names if prefix + name in weights), None)
        if head is None or table is None or getattr(self, "lm_head", None) is not None or not _differs(head, table):
            return

        own = self.get_parameter(self._st_embedding_names[0])
        with unset_parameters():
            layer = Linear(own.shape[1], own.shape[0], bias=False, device=own.device, dtype=own.dtype)
        vars(layer)["_st_is_optional"] = True  # unlike a layer that the config or the caller asked for
        self._st_set_output_layer(layer.train(self.training).requires_grad_(own.requires_grad))

    def _st_adapt_to(self, weights: Mapping[str, Tensor]) -> None:
        self._st_untie_for(weights)

    @contextlib.contextmanager
    def _st_adapted_to(self, state: Mapping[str, Any], prefix: str) -> Iterator[None]:
        """A state without lm_head.weight is of a tied model, so an optional output layer is tied again for it."""
        before = getattr(self, "lm_head", None)
        if not hasattr(before, "_st_is_optional"):
            self._st_untie_for(state, prefix)
        elif [name for name, _ in self.named_parameters() if prefix + name not in state] == ["lm_head.weight"]:
            self._st_set_output_layer(None)

        layer = getattr(self, "lm_head", None)
        try:
            yield
        except BaseException:
            if layer is not before:
                self._st_set_output_layer(before)
            raise
        if layer is not None and hasattr(layer, "_st_is_optional"):
            layer.weight._is_optional = True  # Optimizer.load_state_dict reads it

    def _st_tied_weights(self, weights: Mapping[str, Tensor]) -> dict[str, Tensor]:
        """The weights without a tied output layer. A checkpoint may have the shared matrix under either name, or under both."""
        rest = dict(weights)
        if "lm_head.weight" in rest:
            rest.setdefault(self._st_embedding_names[0], rest.pop("lm_head.weight"))
        return rest

    def take_companions(self, source: Source) -> None:
        """Locate the tokenizer, and read the chat templates, the special tokens and the tokens that end a text."""
        tokenizer = self._st_read_tokenizer(source, warns=False)  # a stored cache may lack tokenizer_config.json
        self._st_named_templates = _chat_template.read_templates(source, tokenizer.config)
        self.chat_template = self._st_named_templates.get("default")
        self._special_tokens = tokenizer.named

        expects_files = self.config.get("model_type") != "gpt2"  # a stored cache of GPT-2 may lack them, and config.json has its end token
        ends = source.json("generation_config.json", is_needed=False, warns=expects_files).get("eos_token_id")
        ends = ends if isinstance(ends, list) else [ends]
        ends += [token for text, token in tokenizer.ids.items() if text == tokenizer.named.get("eos_token")]
        self.end_tokens = list(dict.fromkeys(token for token in ends if isinstance(token, int)))

        of_texts = tokenizer.missing + source.missing("tokenizer_config.json", or_unknown=expects_files)
        self._st_missing_files = {"tokenizer": of_texts, "generate": source.missing("generation_config.json", or_unknown=expects_files),
                                  "chat": source.missing(_chat_template.FILES["default"]) + of_texts,
                                  "tools": source.missing(_chat_template.FILES["tool_use"])}

    def forward(self, input_ids: ArrayLike, cache: Cache | None = None) -> Tensor:
        """Return next-token logits, (batch, sequence, vocabulary), for input_ids of shape (batch, sequence).

        cache: a KV cache, a dict that starts empty and is updated by each call. With a cache, pass only the new tokens.

        Raises ValueError for an unknown token id, or if the context length is exceeded.
        """
        tokens = tokens_of("input_ids", input_ids, self._st_vocabulary, self.context_length - cached_length(cache))
        return self._st_logits(self._st_decode(tokens, Batch(cache, tokens.shape[1], self._st_positions)))

    def generate(self, text: object, tokens: int = 40, *, use_cache: bool = True, stop: str | Sequence[str] | None = None,
                 **options: object) -> Any:
        """Return the text followed by up to `tokens` generated tokens. Generation stops early at an end-of-text token.

        text: a string or a list of token ids, or a list of such prompts. The result has the same form. Prompts in a list may differ in
            length, and share each pass over the weights. An empty list is one prompt without tokens.
        use_cache: use a KV cache, and see `prefix_cache_bytes`. False recomputes the whole sequence for each token, with the same result
            up to rounding.
        stop: a string or a list of strings. The result ends before the first one that is generated. The prompts must be strings.
        options: the options of spiraltorch.sample, such as temperature, top_p, repetition_penalty and seed. temperature=0 is greedy
            decoding. For a list of prompts, an option may have one value for each.

        A string in the result is a ``Reply``, whose ``finish_reason`` is "stop" or "length".

        Raises ValueError if a prompt and the new tokens exceed the context length, and ConnectionError if the model was loaded offline
        from a cache that lacks a file with its settings.
        """
        if not isinstance(text, str):
            text = _listed(text)
        is_batch = not isinstance(text, str) and any(isinstance(item, str) or numpy.ndim(item) > 0 for item in text)
        texts, stops = text if is_batch else [text], _stop_strings(stop)
        texts = [item if isinstance(item, str) else _token_ids(item) for item in texts]
        if stops and not all(isinstance(item, str) for item in texts):
            raise TypeError("stop: applies to text, but a prompt is a list of tokens; give strings")
        prompts = [self._st_prompt(item) for item in texts]
        self._st_check(prompts, tokens, options)
        decoders = [Detokenizer(self.tokenizer, prompt, stops) if isinstance(item, str) else None
                    for item, prompt in zip(texts, prompts, strict=True)]
        reasons = ["length"] * len(prompts)
        for row, piece in self._st_continue(prompts, tokens, decoders, use_cache, options, reasons):
            texts[row] += piece
        texts = [Reply(item, reason) if isinstance(item, str) else item for item, reason in zip(texts, reasons, strict=True)]
        return texts if is_batch else texts[0]

    def stream(self, text: object, tokens: int = 40, *, stop: str | Sequence[str] | None = None, **options: object) -> ReplyStream:
        """Return an iterator over the text that `generate` would append to one prompt, in nonempty pieces of complete characters.

        Tokens are computed only while the caller iterates, and closing or dropping the iterator frees its KV cache. Invalid arguments raise
        here, before the first piece. If the token limit falls inside a character, the text ends with U+FFFD. Once the iterator is
        exhausted, its ``finish_reason`` is "stop" or "length".
        """
        return self._st_stream(self._st_prompt(text if isinstance(text, str) else _token_ids(text)), tokens, stop, options)

    def chat(self, messages: Sequence[Mapping[str, Any]], tokens: int | None = None, *, stream: bool = False,
             stop: str | Sequence[str] | None = None, variables: Mapping[str, Any] | None = None, **options: object) -> Any:
        """Return the assistant's reply to a conversation, such as ``[{"role": "user", "content": "Hello"}]``. Requires jinja2.

        tokens: the reply's maximum length. The default is 512, or what is left of the context.
        stream: return an iterator over pieces of the reply, as the method `stream` does.
        variables: see `chat_prompt`. `stop` and the sampling options are those of `generate`.

        The result is a ``Reply``: a string whose ``finish_reason`` is "stop", or "length" if the token limit cut it.
        """
        prompt = self._st_prompt(self.chat_prompt(messages, variables), add_special_tokens=False)
        tokens = max(min(_CHAT_TOKENS, self.context_length - len(prompt)), 1) if tokens is None else tokens
        pieces = self._st_stream(prompt, tokens, stop, options)
        return pieces if stream else Reply("".join(pieces), str(pieces.finish_reason))

    def chat_prompt(self, messages: Sequence[Mapping[str, Any]], variables: Mapping[str, Any] | None = None) -> str:
        """Return the prompt that the model's chat template makes of a conversation. The template runs in Jinja's sandbox.

        variables: further inputs of the template, such as ``{"enable_thinking": False}``. With "tools", a list of JSON schemas, the
            model's template named "tool_use" is used if it has one.

        Raises ValueError if the model has no template, or if that rejects the messages.
        """
        template, variables = self.chat_template, variables or {}
        if template == self._st_named_templates.get("default"):
            self._st_check_files("chat")
            if variables.get("tools") is not None:
                self._st_check_files("tools")
                template = self._st_named_templates.get("tool_use", template)
        if template is None:
            scope = " for calls without tools" if "tool_use" in self._st_named_templates else ""
            raise ValueError(f"chat: the model has no chat template{scope}; use generate or stream, or assign to model.chat_template")
        return _chat_template.render(template, messages, {**self._special_tokens, **variables})

    def _st_prompt(self, text: str | list[int], **options: bool) -> list[int]:
        """The tokens of a prompt. Those of a text that is too long are incomplete, but still exceed the context."""
        if isinstance(text, str):
            text = list(encode_start(lambda part: self._st_encoding(part, **options).ids, text, self.context_length)[1])
        if not text and self.config.get("bos_token_id", self._st_default_marker) is None:
            raise ValueError("text: is empty, and the model has no bos_token_id to start from")
        return list(text) or [self.config.count("bos_token_id", self._st_default_marker or 0, 1 << 24, 0)]

    def _st_check(self, prompts: Sequence[list[int]], count: int, options: Mapping[str, Any]) -> None:
        self._st_check_files("generate")
        if not hasattr(count, "__index__"):
            raise TypeError(f"tokens: is {count!r:.40}; expected an integer")
        if count < 0:
            raise ValueError(f"tokens: {count}; expected at least 0")
        for number, prompt in enumerate(prompts):
            if len(prompt) + count > self.context_length:
                raise ValueError(f"tokens: {count}; {f'text number {number}' if len(prompts) > 1 else 'the text'} has "
                                 f"{'at least ' * (len(prompt) > self.context_length)}{len(prompt)}, and the model's context length is "
                                 f"{self.context_length}")
            tokens_of("text", [prompt], self._st_vocabulary, self.context_length)
        _check_options(options, len(prompts), self._st_vocabulary)

    def _st_stream(self, prompt: list[int], count: int, stop: str | Sequence[str] | None, options: Mapping[str, Any]) -> ReplyStream:
        self._st_check([prompt], count, options)
        decoder = Detokenizer(self.tokenizer, prompt, _stop_strings(stop))

        def pieces() -> Generator[str, None, str]:
            reasons = ["length"]
            yield from (piece for _, piece in self._st_continue([prompt], count, [decoder], True, options, reasons) if piece)
            return reasons[0]

        return ReplyStream(pieces())

    def _st_continue(self, prompts: Sequence[list[int]], count: int, decoders: Sequence[Detokenizer | None], use_cache: bool,
                     options: Mapping[str, Any], reasons: list[str]) -> Iterator[tuple[int, Any]]:
        """Yield (row, piece) for each generated token. A piece is text if the row has a decoder, and else a list of the token.

        reasons: receives "stop" for each row that an end token or a stop string ends.
        """
        configured = self.config.get("eos_token_id", self._st_default_marker)
        ends = [*self.end_tokens, *(configured if isinstance(configured, list) else [configured])]
        sequences = [list(prompt) for prompt in prompts]
        generation, unfinished = Generation(self, prompts, count, use_cache), list(range(len(prompts)))
        padded, generated = numpy.full((len(prompts), max(map(len, prompts))), -1), numpy.full((len(prompts), count), -1)
        for row, prompt in enumerate(prompts):
            padded[row, :len(prompt)] = prompt
        logits = None
        for step in range(count):
            rows = list(unfinished)
            if not rows:
                break
            new = generation.next_logits(rows, sequences)
            if logits is None or len(rows) == len(prompts):
                logits = new
            else:  # finished rows keep their places, because options and random streams belong to rows
                logits[rows] = new
            drawn = generated[:, step] = sample(logits, prompt=padded, generated=generated[:, :step + 1], step=step, **options).tokens
            for row in rows:
                token, decoder = int(drawn[row]), decoders[row]
                if token not in ends:
                    sequences[row].append(token)
                    yield row, [token] if decoder is None else decoder.add(token)
                if token in ends or (decoder is not None and decoder.is_stopped):
                    unfinished.remove(row)
                    reasons[row] = "stop"
        generation.keep(sequences)
        for row, decoder in enumerate(decoders):
            if decoder is not None:
                yield row, decoder.finish()
                if decoder.is_stopped:  # the text that was held back may have a stop string
                    reasons[row] = "stop"


def _listed(text: object) -> list[Any]:
    if isinstance(text, (Mapping, bytes, bytearray)) or hasattr(text, "columns") or not hasattr(text, "__iter__"):
        raise TypeError(f"text: is {text!r:.40}; expected a string or a list of token ids")
    items = list(text)
    if any(isinstance(item, Mapping) for item in items):
        raise TypeError("text: is a list of messages; use chat")
    return items


def _token_ids(text: object) -> list[int]:
    items = _listed(text)
    try:
        return [operator.index(item) for item in items]
    except TypeError:
        raise TypeError(f"text: is {items!r:.40}; expected one prompt, as a string or a list of token ids") from None
