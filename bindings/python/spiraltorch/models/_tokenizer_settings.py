# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads the settings of a model's tokenizer for every method that takes text, with the precedence that transformers gives to the files.

    tokenizer.json, or vocab.txt    the vocabulary, and the steps from a text to its tokens
    tokenizer_config.json           the class, its settings such as do_lower_case and add_prefix_space, and the special tokens
    special_tokens_map.json         the special tokens, in the older format
    added_tokens.json               the added tokens, in the older format

A tokenizer_config.json with "added_tokens_decoder" is the current format. Without that entry, special_tokens_map.json overrides the config.
A token is a string, or an object with "content" and flags.
"""
from __future__ import annotations

import contextlib
import json
import pathlib
import re
from typing import Any, Mapping

from . import _tokenizer_classes as classes
from ._source import Source
from ._tokenization import token_text, wordpiece_document

_WORDPIECE_CLASSES = (None, "BertTokenizer", "BertTokenizerFast", "DistilBertTokenizer", "DistilBertTokenizerFast")
_DAMAGE = (ValueError, LookupError, TypeError, AttributeError, RecursionError)
_STANDARD_ROLES = ("bos_token", "eos_token", "unk_token", "sep_token", "pad_token", "cls_token", "mask_token")  # in the order of new ids
_FLAGS = ("single_word", "lstrip", "rstrip", "normalized", "special")


def _named_entries(file: Mapping[str, Any]) -> dict[str, Any]:
    """The tokens of a file that have a role, such as eos_token."""
    entries = {role: entry for role, entry in file.items() if role.endswith("_token")}
    for key in ("additional_special_tokens", "extra_special_tokens", "model_specific_special_tokens"):
        if isinstance(file.get(key), dict):
            entries.update(file[key])
    return entries


def _listed_entries(file: Mapping[str, Any]) -> list[Any]:
    """The special tokens of a file that have no role."""
    entries = file.get("extra_special_tokens") or file.get("additional_special_tokens")
    return entries if isinstance(entries, list) else []


def _added_token(entry: object, is_special: bool) -> dict[str, Any]:
    """An item of the "added_tokens" of a tokenizer.json, without its id."""
    given = entry if isinstance(entry, dict) else {}
    is_special = is_special or bool(given.get("special"))
    defaults = {"normalized": not is_special}
    return {"content": token_text(entry), **{flag: bool(given.get(flag, defaults.get(flag))) for flag in _FLAGS}, "special": is_special}


def _entry(text: str, name: str) -> Any:
    """An object or list of a tokenizer.json, or None. The vocabulary, which is slow to parse, is skipped."""
    key = re.search(rf'"{name}"\s*:\s*(?=[\[{{n])', text)
    return None if key is None else json.JSONDecoder().raw_decode(text, key.end())[0]


def _direction(text: str, operation: str) -> str:
    """The side of "truncation" or "padding" in a tokenizer.json."""
    options = _entry(text, operation)
    return str(options.get("direction", "right")).lower() if isinstance(options, dict) else "right"


def _wordpiece_unknown(text: str) -> str | None:
    """The unknown token of a tokenizer.json, or None unless its model is WordPiece. Older files do not name the model's type."""
    if not re.search(r'"max_input_chars_per_word"\s*:', text):
        return None
    key = re.search(r'"unk_token"\s*:\s*(?=")', text)
    return None if key is None else str(json.JSONDecoder().raw_decode(text, key.end())[0])


def _vocabulary(text: str) -> dict[str, int]:
    """The ids in the model of a tokenizer.json. Unigram has a list of pairs of a token and its score."""
    vocabulary = json.loads(text)["model"]["vocab"]
    return vocabulary if isinstance(vocabulary, dict) else {token: number for number, (token, _) in enumerate(vocabulary)}


class TokenizerSettings:
    """The tokenizer of one model.

    model_config: the model's config.json.
    id_count: the number of its embeddings. A declared token that would get a higher id is left out.
    reads_wordpieces: whether a vocab.txt can replace tokenizer.json.
    warns: as in Source.path, for tokenizer_config.json.

    Attributes:
    file, options: the arguments of read_tokenizer. file is None if the model has no tokenizer.
    config: the entries of tokenizer_config.json.
    named: the text of each token that has a role, such as bos_token. These are the variables of chat templates.
    ids: the ids of the added and special tokens, by their text.
    verbatim: those of these texts that are matched before a text is normalized.
    has_token_types: whether the model gets token types, or None if the files do not say.
    truncation_side, padding_side: "left" or "right", unless a file has something else.
    invalid: a description of each setting that has no valid value.
    missing: the files with settings that the model is known to have, but that neither the cache nor the hub has delivered.
    """

    def __init__(self, source: Source, model_config: Mapping[str, Any], id_count: int, reads_wordpieces: bool, warns: bool) -> None:
        self.file: pathlib.Path | None = source.path("tokenizer.json", is_needed=False)
        self.config: dict[str, Any] = source.json("tokenizer_config.json", is_needed=False, warns=warns)
        declared = self.config.get("tokenizer_class") or model_config.get("tokenizer_class")
        if self.file is None and reads_wordpieces and declared in _WORDPIECE_CLASSES:
            self.file = source.path("vocab.txt", is_needed=False)
        self.options: dict[str, Any] = {}
        self.ids: dict[str, int] = {}
        self.verbatim: list[str] = []
        self.invalid: list[str] = []
        self.truncation_side = self.padding_side = "right"

        # The tokenizer reports a damaged file when a text needs it. Lists of tokens work without one.
        text = ""
        with contextlib.suppress(UnicodeDecodeError):
            text = "" if self.file is None else self.file.read_text(encoding="utf-8")
        is_vocabulary = self.file is not None and self.file.name == "vocab.txt"
        self._class = classes.class_of(model_config.get("model_type", ""), declared)
        with contextlib.suppress(*_DAMAGE):
            is_wordpiece = is_vocabulary or _wordpiece_unknown(text) is not None
            if self._class.processor is not None and is_wordpiece != (self._class.scheme == "wordpiece"):
                self._class = classes.TokenizerClass()  # its default tokens belong to another vocabulary
        self.missing = source.missing("tokenizer_config.json")
        self._read_tokens(source)
        with contextlib.suppress(*_DAMAGE):
            self._adapt(self._convert_vocabulary(text) if is_vocabulary else text, id_count)

        self.truncation_side = self.config.get("truncation_side", self.truncation_side)
        self.padding_side = self.config.get("padding_side", self.padding_side)
        inputs = self.config.get("model_input_names")
        self.has_token_types = "token_type_ids" in inputs if isinstance(inputs, list) else self._class.has_token_types
        if self._flag("split_special_tokens", False):
            self.options["split_special_tokens"] = True

    def _flag(self, name: str, default: bool) -> bool:
        value = self.config.get(name)
        if value not in (None, True, False):
            self.invalid.append(f"{name}={value!r:.40} in tokenizer_config.json")
        return default if value is None else bool(value)

    def _read_tokens(self, source: Source) -> None:
        """Collect the declared tokens: those that override the flags in tokenizer.json, and those that are added if it lacks them."""
        by_id, listed = self.config.get("added_tokens_decoder"), _listed_entries(self.config)
        try:
            legacy = source.json("special_tokens_map.json", is_needed=False, warns=False)
        except ValueError:
            if not isinstance(by_id, dict):
                raise
            legacy = {}  # in the current format, transformers does not read this file

        if isinstance(by_id, dict):
            named = {**_named_entries(legacy), **_named_entries(self.config)}
            self._overrides = [by_id[number] for number in sorted(filter(str.isdecimal, by_id), key=int)]
            added = []
        else:
            named = {**_named_entries(self.config), **_named_entries(legacy)}
            if not listed or "extra_special_tokens" in legacy:  # its additional_special_tokens do not extend those of the config
                listed = listed + _listed_entries(legacy)
            self._overrides = []
            ids = source.json("added_tokens.json", is_needed=False, warns=False)
            added = sorted((text for text in ids if isinstance(ids[text], int)), key=ids.get)
            self.missing += source.missing("special_tokens_map.json", "added_tokens.json")

        named = {**dict.fromkeys(_STANDARD_ROLES), **self._class.tokens, **named}
        self.named = {role: text for role, entry in named.items() if (text := token_text(entry)) is not None}
        special = [*named.values(), *listed]
        texts = set(map(token_text, special))
        self._additions = [*(_added_token(text, text in texts) for text in added), *(_added_token(entry, True) for entry in special)]

    def _convert_vocabulary(self, words: str) -> str:
        """Set the options for a vocab.txt, and return the tokenizer.json that they give."""
        self.options = {**self.named, **self._normalization()}
        return json.dumps(wordpiece_document(words, self.options))

    def _adapt(self, text: str, id_count: int) -> None:
        """Add to the options each entry of a tokenizer.json that the other files change."""
        self.truncation_side, self.padding_side = _direction(text, "truncation"), _direction(text, "padding")
        stored = {token["content"]: token for token in _entry(text, "added_tokens") or []}
        tokens = self._merge_tokens(stored, text, id_count)
        self.ids = {content: token["id"] for content, token in tokens.items()}
        splits_special = bool(self.config.get("split_special_tokens"))
        self.verbatim = [content for content, token in tokens.items()
                         if not token.get("normalized") and not (splits_special and token.get("special"))]
        if tokens != stored:
            self.options["added_tokens"] = list(tokens.values())

        # A stored cache may lack the config. A class's defaults would then lowercase the input of a cased model.
        if not self.config:
            return
        parts = {name: _entry(text, name) for name in ("normalizer", "pre_tokenizer", "post_processor")}
        expected = self._splitting_parts(parts["normalizer"], parts["pre_tokenizer"])
        markers = [(marker, self.ids[marker]) for marker in map(self.named.get, self._class.marker_roles) if marker in self.ids]
        if self._class.processor is not None and len(markers) == 2:
            expected["post_processor"] = classes.post_processor(parts["post_processor"], self._class.processor, *markers)
        self.options.update({name: part for name, part in expected.items() if part != parts[name]})

        unknown = self.named.get("unk_token")
        if self._class.scheme == "wordpiece" and unknown not in (None, _wordpiece_unknown(text)):
            self.options["unk_token"] = unknown

    def _merge_tokens(self, stored: Mapping[str, dict[str, Any]], text: str, id_count: int) -> dict[str, dict[str, Any]]:
        """The added tokens of a tokenizer.json together with the declared ones. A token outside the vocabulary gets the next free id."""
        tokens = dict(stored)
        for token in (_added_token(entry, False) for entry in self._overrides if token_text(entry)):
            tokens[token["content"]] = {**stored.get(token["content"], {}), **token}
        for token in self._additions:
            if token["content"]:
                tokens.setdefault(token["content"], token)

        if new := [token for content, token in tokens.items() if content not in stored]:
            vocabulary = _vocabulary(text)
            free = max([len(vocabulary), *(token["id"] + 1 for token in stored.values())])
            for token in new:
                token["id"] = vocabulary.get(token["content"], free)
                free += token["content"] not in vocabulary
        return {content: token for content, token in tokens.items() if content in stored or token["id"] < id_count}

    def _normalization(self) -> dict[str, bool]:
        """The settings of WordPiece's normalizer."""
        lowercase = self._flag("do_lower_case", True)
        return {"do_lower_case": lowercase, "strip_accents": self._flag("strip_accents", lowercase),
                "tokenize_chinese_chars": self._flag("tokenize_chinese_chars", True)}

    def _splitting_parts(self, normalizer: classes.Part, pre_tokenizer: classes.Part) -> dict[str, classes.Part]:
        """The normalizer and the pre-tokenizer, as far as the settings of the class decide them."""
        scheme = self._class.scheme
        if scheme is None:
            return {}
        if scheme == "wordpiece":
            return {"normalizer": classes.bert_normalizer(normalizer, **self._normalization())}

        adds_space = self._flag("add_prefix_space", scheme in ("unigram", "llama"))
        if scheme == "llama":
            return classes.llama_parts(normalizer, pre_tokenizer, adds_space, self._flag("legacy", False))
        if scheme == "unigram":
            return {"pre_tokenizer": classes.unigram_pre_tokenizer(pre_tokenizer, adds_space)}
        return {"pre_tokenizer": classes.byte_pre_tokenizer(pre_tokenizer, adds_space, keeps_other_steps=scheme == "qwen")}
