# SPDX-License-Identifier: AGPL-3.0-or-later
"""GPT-2 (Radford and others, "Language Models are Unsupervised Multitask Learners", 2019). Parameter names match transformers."""
from __future__ import annotations

import math
import operator
import typing

from .. import nn
from .._core.dtypes import numpy
from .._core.grad_mode import no_grad
from .._engine import sample
from .._tensor.functions import arange, cat, zeros
from .._tensor.tensor import Tensor
from ..nn.linear import linear
from ..nn.parameter import uniform
from ._text_models import TextModel, activation_of, attend_by_heads, heads_of, tokens_of
from .family import Config

__all__ = ["GPT2"]

Cache = typing.Dict[int, typing.Tuple[Tensor, Tensor]]  # by the number of a block: keys and values, texts x tokens x numbers


class _Projection(nn.Module):
    """A linear layer whose weight has shape (inputs, outputs)."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        self.weight, self.bias = uniform((inputs, outputs), 1 / math.sqrt(inputs)), nn.Parameter(zeros(outputs))

    def forward(self, x: Tensor) -> Tensor:
        return typing.cast(Tensor, x @ self.weight + self.bias)

    def extra_repr(self) -> str:
        return f"{self.weight.shape[0]}, {self.weight.shape[1]}"


class _Block(nn.Module):
    def __init__(self, config: Config, number: int, width: int, epsilon: float) -> None:
        super().__init__()
        inner = config.count("n_inner", 4 * width, 1 << 18)
        self.number, self.heads, self.attention_dropout = number, heads_of(config, "n_head", width), config.share("attn_pdrop", 0.1)
        self.ln_1 = nn.LayerNorm(width, epsilon)
        self.attn = nn.ModuleDict({"c_attn": _Projection(width, 3 * width), "c_proj": _Projection(width, width)})
        self.ln_2 = nn.LayerNorm(width, epsilon)
        self.mlp = nn.ModuleDict({"c_fc": _Projection(width, inner), "act": activation_of(config, "activation_function", "gelu_new"),
                                  "c_proj": _Projection(inner, width)})
        self.dropout = nn.Dropout(config.share("resid_pdrop", 0.1))

    def forward(self, x: Tensor, cache: typing.Optional[Cache]) -> Tensor:
        query, key, value = self.attn["c_attn"](self.ln_1(x)).chunk(3, 2)
        if cache is not None:
            if self.number in cache:
                key, value = (cat([kept, new], 1) for kept, new in zip(cache[self.number], (key, value), strict=True))
            cache[self.number] = key, value
        found = attend_by_heads(query, key, value, self.heads, is_causal=True, dropout=self.attention_dropout * self.training)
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
        self.h = nn.ModuleList([_Block(config, number, width, epsilon) for number in range(config.count("n_layer", 12, 256))])
        self.ln_f = nn.LayerNorm(width, epsilon)

    def forward(self, input_ids: typing.Any, cache: typing.Optional[Cache] = None) -> Tensor:
        if cache is not None and not isinstance(cache, dict):
            raise TypeError("cache: is a dict. There is no attention_mask: pad on the right, where no real token attends")
        known = cache[0][0].shape[1] if cache else 0
        tokens = tokens_of("input_ids", input_ids, self.wte.num_embeddings, self.wpe.num_embeddings - known)
        x = self.drop(self.wte(tokens) + self.wpe(arange(known, known + tokens.shape[1])))
        for block in self.h:
            x = block(x, cache)
        return typing.cast(Tensor, self.ln_f(x))


class GPT2(TextModel):
    """The GPT-2 language model, for text generation. config has the entries of the model's config.json."""

    def __init__(self, config: typing.Mapping[str, typing.Any]) -> None:
        super().__init__(config)
        for name, known in (("scale_attn_weights", True), ("scale_attn_by_inverse_layer_idx", False), ("add_cross_attention", False),
                            ("tie_word_embeddings", True)):
            self.config.choice(name, known)
        self.transformer = _Transformer(self.config)

    def own_weights(self, weights: typing.Dict[str, Tensor]) -> typing.Dict[str, Tensor]:
        """Rename a checkpoint's weights for this module, and drop the causal masks and the tied output layer."""
        return {"transformer." + name.removeprefix("transformer."): each for name, each in weights.items()
                if not name.endswith((".attn.bias", ".attn.masked_bias")) and name != "lm_head.weight"}

    def forward(self, input_ids: typing.Any, cache: typing.Optional[Cache] = None) -> Tensor:
        """Return next-token logits, (batch, sequence, vocabulary), for input_ids of shape (batch, sequence).

        cache: the KV cache, a dict that starts empty and is updated by each call. With a cache, pass only the new tokens.

        Raises ValueError for an unknown token id, or if the context length is exceeded.
        """
        return linear(self.transformer(input_ids, cache), self.transformer.wte.weight)

    def generate(self, text: typing.Any, tokens: int = 40, *, use_cache: bool = True, **options: typing.Any) -> typing.Any:
        """Return the text followed by up to `tokens` generated tokens. Generation stops early at the end-of-text token.

        text: a string, or a list of token ids. The result has the same type.
        use_cache: use a KV cache. False recomputes the whole sequence for each token, with the same result.
        options: the options of spiraltorch.sample, such as temperature, top_p, repetition_penalty and seed. temperature=0 is greedy
            decoding.

        Raises ValueError if the text and the new tokens exceed the context length.
        """
        for name in ("prompt", "generated", "step"):
            if name in options:
                raise TypeError(f"{name}: follows from the text; leave it out")
        for name in ("max_new_tokens", "max_length", "do_sample"):
            if name in options:
                raise TypeError(f"{name}: is a transformers option; use tokens= for the length, and temperature=0 for greedy decoding")
        if not isinstance(text, str) and any(isinstance(each, str) or numpy.ndim(each) > 0 for each in text):
            raise TypeError("text: has several texts; give one at a time, as a str or a list of tokens")
        prompt = self.tokenizer.encode(text).ids if isinstance(text, str) else [operator.index(each) for each in text]
        first = prompt or [self.config.count("bos_token_id", 50256, 1 << 24, 0)]
        places = self.transformer.wpe.num_embeddings
        if operator.index(tokens) < 0 or len(first) + tokens > places:
            raise ValueError(f"tokens: {tokens}; the text has {len(first)}, and the model's context length is {places}")
        generated = self._draw(first, tokens, {} if use_cache else None, options)
        return text + self.tokenizer.decode(generated, skip_special_tokens=False) if isinstance(text, str) else prompt + generated

    def _draw(self, prompt: typing.List[int], count: int, cache: typing.Optional[Cache],
              options: typing.Mapping[str, typing.Any]) -> typing.List[int]:
        generated: typing.List[int] = []
        with no_grad():
            while len(generated) < count:
                last = self.transformer([generated[-1:] if cache else prompt + generated], cache)[0, -1]
                logits = linear(last, self.transformer.wte.weight)
                token = int(sample(logits, prompt=prompt, generated=generated, step=len(generated), **options).tokens)
                if token == self.config.get("eos_token_id", 50256):
                    break
                generated.append(token)
        return generated
