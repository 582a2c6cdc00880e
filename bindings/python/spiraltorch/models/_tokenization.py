# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads tokenizers, and converts between text and tokens with work that is bounded by the number of tokens that are used."""
from __future__ import annotations

import json
import pathlib
import re
from typing import Any, Callable, Mapping, Sequence

from .._supported_versions import require_supported
from ._source import package

_REPLACEMENT = "\ufffd"
_CHARACTERS_PER_TOKEN = 8  # a first estimate; English has about 4
# Cutting a text changes only the tokens near the cut. WordPiece reaches farthest: a word of over 100 characters becomes one [UNK].
_MARGIN = 128
_REPLACEABLE = ("added_tokens", "normalizer", "pre_tokenizer", "post_processor")  # entries of a tokenizer.json


def wordpiece_document(vocabulary: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """The tokenizer.json that is equivalent to BERT's vocab.txt and tokenizer_config.json."""
    ids = {word: number for number, word in enumerate(vocabulary.removesuffix("\n").split("\n"))}
    names = {role: token_text(options.get(f"{role}_token")) or f"[{role.upper()}]" for role in ("pad", "unk", "cls", "sep", "mask")}
    added = {name: ids[name] for name in names.values() if name in ids}
    if isinstance(options.get("added_tokens"), dict):  # the content of added_tokens.json, as a stored pickle may have it
        added.update(options["added_tokens"])
    return {"version": "1.0",
            "added_tokens": [{"id": number, "content": name, "special": name in names.values(), "normalized": name not in names.values(),
                              "single_word": False, "lstrip": False, "rstrip": False}
                             for name, number in sorted(added.items(), key=lambda pair: pair[1])],
            "normalizer": {"type": "BertNormalizer", "clean_text": True, "lowercase": options.get("do_lower_case", True),
                           "strip_accents": options.get("strip_accents"),
                           "handle_chinese_chars": options.get("tokenize_chinese_chars", True)},
            "pre_tokenizer": {"type": "BertPreTokenizer"},
            "model": {"type": "WordPiece", "vocab": ids, "unk_token": names["unk"], "continuing_subword_prefix": "##",
                      "max_input_chars_per_word": 100},
            "post_processor": {"type": "BertProcessing", **{role: [names[role], ids[names[role]]] for role in ("cls", "sep")}},
            "decoder": {"type": "WordPiece", "prefix": "##", "cleanup": True}}


def token_text(entry: object) -> str | None:
    """The text of a special token in tokenizer_config.json, which is a string or an object."""
    text = entry.get("content") if isinstance(entry, dict) else entry
    return text if isinstance(text, str) else None


def _edited_document(path: pathlib.Path, options: Mapping[str, Any]) -> dict[str, Any]:
    text = path.read_text(encoding="utf-8")
    document = wordpiece_document(text, options) if path.name == "vocab.txt" else json.loads(text)
    replaced = {name: options[name] for name in _REPLACEABLE if name in options}
    if isinstance(replaced.get("added_tokens"), dict):  # wordpiece_document has added them
        del replaced["added_tokens"]
    if path.name != "vocab.txt" and "unk_token" in options:
        replaced["model"] = {**document["model"], "unk_token": options["unk_token"]}
    return {**document, **replaced}


def read_tokenizer(path: pathlib.Path, options: Mapping[str, Any]) -> Any:
    """Read a tokenizer.json or a vocab.txt. Padding and truncation are disabled.

    options: entries that replace those of the tokenizer.json, and WordPiece's "unk_token". For a vocab.txt, also the tokens and the
        normalization settings of tokenizer_config.json. With "split_special_tokens", also pass `splits_special` to tokenize.
    """
    tokenizers = package("tokenizers", "tokenizers", "a text")
    require_supported("tokenizers")
    try:
        if options or path.name == "vocab.txt":
            tokenizer = tokenizers.Tokenizer.from_str(json.dumps(_edited_document(path, options)))
        else:
            tokenizer = tokenizers.Tokenizer.from_file(str(path))
        if hasattr(tokenizer, "compile"):  # from version 1.0 on
            tokenizer.padding = tokenizer.truncation = None
            return tokenizer.compile()
    except Exception as error:  # earlier versions raise plain Exception
        raise ValueError(f"{path}: is not a readable tokenizer: {error}") from None
    tokenizer.no_padding()
    tokenizer.no_truncation()
    if options.get("split_special_tokens"):
        tokenizer.encode_special_tokens = True
    return tokenizer


def tokenize(tokenizer: Any, *texts: str, splits_special: bool = False, **options: bool) -> Any:
    """Return the encoding of a text or a pair. Some defects of a tokenizer's file, such as a missing [UNK], appear only here.

    splits_special: whether special tokens inside a text count as ordinary text. Before tokenizers 1.0, read_tokenizer sets this instead.
    """
    is_compiled = type(tokenizer).__name__ == "CompiledTokenizer"  # from version 1.0 on
    if is_compiled and splits_special:
        options["encode_special_tokens"] = True
    try:
        if is_compiled and len(texts) == 2:
            return tokenizer.encode(texts, **options)
        return tokenizer.encode(*texts, **options)
    except Exception as error:
        if type(error) is not Exception:  # tokenizers before 1.0 raises plain Exception
            raise
        raise ValueError(f"the model's tokenizer failed: {error}") from None


def well_formed(text: str) -> str:
    """Replace lone surrogates, as in JSON that was cut inside an emoji, with U+FFFD. Tokenizers reject them."""
    return text if text.isascii() else text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def lowercased(text: str, kept: Sequence[str]) -> str:
    """Lowercase a text, except for the tokens in `kept`, such as [SEP]."""
    present = sorted((token for token in kept if token in text), key=len, reverse=True)
    if not present:
        return text.lower()
    parts = re.split(f"({'|'.join(map(re.escape, present))})", text)
    parts[::2] = [part.lower() for part in parts[::2]]
    return "".join(parts)


def encode_start(encode: Callable[[str], Sequence[int]], text: str, limit: int, side: str = "right") -> tuple[str, Sequence[int]]:
    """Return a part of a text and its tokens, of which the first `limit` are those of the whole text, or the last for side="left".

    The part is the whole text unless it has more than `limit` tokens.
    """
    size = (limit + _MARGIN) * _CHARACTERS_PER_TOKEN
    while True:
        part = well_formed(text[:size] if side == "right" else text[-size:])
        tokens = encode(part)
        if size >= len(text) or len(tokens) >= limit + _MARGIN:
            return part, tokens
        size *= 4


class Detokenizer:
    """Turns generated tokens into text that is final: it has only complete characters, and no part of a stop string.

    A token may be part of a character, and its leading space may depend on the token before it. So each token is decoded after the tokens
    of the previous piece of text, whose own text is then removed.
    """

    def __init__(self, tokenizer: Any, prompt: Sequence[int], stops: Sequence[str]) -> None:
        self._tokenizer, self._stops = tokenizer, stops
        endings = (list(prompt[-count:]) for count in range(1, 9))
        self._context = next((tokens for tokens in endings if not self._decode(tokens).startswith(_REPLACEMENT)), [])
        self._pending: list[int] = []
        self._held = ""  # may be the start of a stop string
        self.is_stopped = False

    def _decode(self, tokens: list[int]) -> str:
        return str(self._tokenizer.decode(tokens, skip_special_tokens=False))

    def _pending_text(self) -> str:
        text = self._decode(self._context + self._pending)
        known = self._decode(self._context)
        while not text.startswith(known):  # a later token can change the end of the text before it
            known = known[:-1]
        return text[len(known):]

    def _release(self, text: str, is_last: bool) -> str:
        text = self._held + text
        matches = [(start + len(stop), start) for stop in self._stops if (start := text.find(stop)) >= 0]
        if matches:
            self.is_stopped, self._held = True, ""
            return text[:min(matches)[1]]
        starts = (start for start in range(len(text)) if any(stop.startswith(text[start:]) for stop in self._stops))
        end = len(text) if is_last else next(starts, len(text))
        self._held = text[end:]
        return text[:end]

    def add(self, token: int) -> str:
        """Return the text that a token makes final, which may be empty."""
        self._pending.append(token)
        text = self._pending_text()
        if not text or text.endswith(_REPLACEMENT):
            return ""
        self._context, self._pending = self._pending, []
        return self._release(text, False)

    def finish(self) -> str:
        """Return the remaining text. An incomplete character becomes U+FFFD."""
        return "" if self.is_stopped else self._release(self._pending_text(), True)
