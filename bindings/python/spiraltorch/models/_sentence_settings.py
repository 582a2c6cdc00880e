# SPDX-License-Identifier: AGPL-3.0-or-later
"""Reads the settings that determine the embeddings of a sentence-transformers model.

They are spread over these files, any of which may be absent:

    modules.json                        the pipeline: Transformer, Pooling, Normalize, ...
    <path of Pooling>/config.json       pooling modes, include_prompt
    sentence_bert_config.json           max_seq_length, do_lower_case, options of the Transformer module
    config_sentence_transformers.json   the default prompt, truncate_dim
    tokenizer_config.json               model_max_length, where current versions save the token limit; TokenizerSettings reads the file

A setting that is not implemented is recorded instead of raised: it makes embed fail, and rerank if it applies there too. The encoder itself
remains usable.
"""
from __future__ import annotations

import re
from typing import Any, Mapping, Sequence

from ._source import Source
from ._tokenizer_settings import TokenizerSettings

_MODULES = "modules.json"
_TRANSFORMER = "sentence_bert_config.json"
_MODEL = "config_sentence_transformers.json"
_TOKENIZER = "tokenizer_config.json"
# What a CrossEncoder follows too: the options of the Transformer module, under their current and former names, and the default prompt.
_RERANK_SETTINGS = ("processing_kwargs", "processor_kwargs", "tokenizer_args", "config_kwargs", "config_args", "default_prompt_name")

# Older files have one flag per pooling mode. The enabled modes are concatenated in this order, whatever the order in the file.
_POOLING_FLAGS = {"pooling_mode_cls_token": "cls", "pooling_mode_max_tokens": "max", "pooling_mode_mean_tokens": "mean",
                  "pooling_mode_mean_sqrt_len_tokens": "mean_sqrt_len_tokens", "pooling_mode_weightedmean_tokens": "weightedmean",
                  "pooling_mode_lasttoken": "lasttoken"}
_TRANSFORMER_DEFAULTS = {"transformer_task": "feature-extraction", "module_output_name": "token_embeddings", "backend": "torch",
                         "modality_config": {"text": {"method": "forward", "method_output_name": "last_hidden_state"}}}


def _class_name(module: Mapping[str, Any]) -> str:
    """The short name of a module's class. A custom class that is named like a built-in one keeps its full name."""
    full_name = str(module.get("type"))
    name = full_name.rpartition(".")[2]
    is_custom = name in ("Transformer", "Pooling", "Normalize") and not full_name.startswith("sentence_transformers.")
    return f"{name} ({full_name})" if is_custom else name


def applies_to_rerank(unsupported: str) -> bool:
    """Whether an item of SentenceSettings.unsupported would also change the scores of a cross-encoder."""
    return unsupported.partition("=")[0] in _RERANK_SETTINGS


class SentenceSettings:
    """The settings of one model. See Encoder for their meaning; max_tokens is None if no file sets a limit.

    uncached: the files that the embeddings may depend on, but that neither the cache nor the hub has delivered.
    missing: those of them that the model is known to have, and that also affect its classification head.
    unsettled: the same, and those that it may have, unless it is known to have no modules.json.
    """

    def __init__(self, source: Source) -> None:
        self.unsupported: list[str] = []
        self.other_steps: list[str] = []
        self.uncached: list[str] = []
        self._read_pooling(*self._read_modules(source))
        self._read_transformer(source.json(_TRANSFORMER, is_needed=False))
        self._read_model(source.json(_MODEL, is_needed=False))
        self.missing = source.missing(_TRANSFORMER, _MODEL)
        may_have_modules = _MODULES in source.unavailable or source.path(_MODULES, is_needed=False, warns=False) is not None
        self.unsettled = source.missing(_TRANSFORMER, _MODEL, or_unknown=may_have_modules)
        self.uncached += self.unsettled

    def _reject(self, file: str, name: str, value: object) -> None:
        self.unsupported.append(f"{name}={value!r:.100} in {file}")

    def _reject_others(self, file: str, config: Mapping[str, Any], known: Sequence[str], defaults: Mapping[str, Any]) -> None:
        """Rejects each entry that is not known, unless it is empty or has its default value."""
        for name, value in config.items():
            if name not in known and value not in (None, {}, defaults.get(name)):
                self._reject(file, name, value)

    def _count(self, file: str, config: Mapping[str, Any], name: str, least: int) -> int | None:
        value = config.get(name)
        if value is None:
            return None
        if type(value) in (int, float) and value >= least:
            return int(min(value, 1 << 62))  # "no limit" is written as 1e30
        self._reject(file, name, value)
        return None

    def _read_modules(self, source: Source) -> tuple[str, dict[str, Any]]:
        """Checks the pipeline. Returns the name and the content of the Pooling module's configuration file."""
        modules = [each for each in source.json(_MODULES, is_needed=False, kind=list, warns=False) if isinstance(each, dict)]
        if _MODULES in source.unavailable:
            self.uncached.append(_MODULES)
        names = [_class_name(each) for each in modules]
        self.other_steps = [name for name in names if name not in ("Transformer", "Pooling", "Normalize")]
        if "Pooling" not in names:
            file = "1_Pooling/config.json"
            config = source.json(file, is_needed=False)
            self.uncached += source.missing(file)
            return file, config
        if names[:2] != ["Transformer", "Pooling"] or {"Transformer", "Pooling"} & set(names[2:]):
            self._reject(_MODULES, "order", names)
        elif modules[0].get("path"):
            self._reject(_MODULES, "path", modules[0]["path"])
        folder = modules[names.index("Pooling")].get("path", "1_Pooling")
        file = f"{folder}/config.json"
        if not re.fullmatch(r"(\w[\w.-]*/)+config\.json", file):  # it must stay inside the model's folder
            self._reject(_MODULES, "path", folder)
            return file, {}
        path = source.path(file, is_needed=False, warns=False)
        if file in source.unavailable:
            self.uncached.append(file)
        elif path is None:
            self.unsupported.append(f"a Pooling module whose {file} is missing")
        return file, source.json(file, is_needed=False)

    def _read_pooling(self, file: str, config: Mapping[str, Any]) -> None:
        modes = config.get("pooling_mode") or [mode for flag, mode in _POOLING_FLAGS.items() if config.get(flag)] or "mean"
        self.pooling = " and ".join(map(str, modes)) if isinstance(modes, list) else str(modes)
        self.include_prompt = bool(config.get("include_prompt", True))
        known = ["pooling_mode", "include_prompt", "embedding_dimension", "word_embedding_dimension", *_POOLING_FLAGS]
        self._reject_others(file, config, known, {name: False for name in config if name.startswith("pooling_mode_")})

    def _read_transformer(self, config: Mapping[str, Any]) -> None:
        self.max_tokens = self._count(_TRANSFORMER, config, "max_seq_length", 2)
        self.lowers = bool(config.get("do_lower_case"))
        # unpad_inputs affects only speed, and the last three only encode_query and encode_document.
        known = ["max_seq_length", "do_lower_case", "unpad_inputs", "query_length", "document_length", "query_expansion"]
        self._reject_others(_TRANSFORMER, config, known, _TRANSFORMER_DEFAULTS)

    def _read_model(self, config: Mapping[str, Any]) -> None:
        self.truncate_dim = self._count(_MODEL, config, "truncate_dim", 1)
        self.prompt = ""
        name, prompts = config.get("default_prompt_name"), config.get("prompts")
        prompts = prompts if isinstance(prompts, dict) else {}
        self.prompts = {key: text or "" for key, text in prompts.items() if isinstance(text or "", str)}
        self.score_activation: str | None = config.get("activation_fn")
        if isinstance(name, str) and name in self.prompts:
            self.prompt = self.prompts[name]
        elif name is not None:
            self._reject(_MODEL, "default_prompt_name", name)
        known = ["truncate_dim", "default_prompt_name", "prompts", "similarity_fn_name", "requirements", "__version__"]
        self._reject_others(_MODEL, config, known, {"model_type": "SentenceTransformer"})

    def add_tokenizer(self, tokenizer: TokenizerSettings) -> None:
        """Take the token limit from the tokenizer if no other file has one, and check its padding."""
        config = tokenizer.config
        if self.max_tokens is None:
            self.max_tokens = self._count(_TOKENIZER, config, "model_max_length" if "model_max_length" in config else "max_len", 2)
        # Padding on the left shifts the positions, so that an embedding would depend on the other sentences of its batch.
        if tokenizer.padding_side != "right":
            self._reject(_TOKENIZER if "padding_side" in config else "tokenizer.json", "padding_side", tokenizer.padding_side)
