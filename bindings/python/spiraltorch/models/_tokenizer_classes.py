# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the tokenizer classes of transformers 5 mean: their default tokens, and the parts of a tokenizer.json that their settings decide.

A class builds its normalizer, pre-tokenizer and post-processor from tokenizer_config.json. Here a part of tokenizer.json is replaced only
if it contradicts those settings. The functions raise LookupError, TypeError or AttributeError for a damaged part.
"""
from __future__ import annotations

from typing import Any, Mapping, NamedTuple, Sequence

Part = Any  # a normalizer, pre-tokenizer or post-processor as JSON, or None
_SPACE = "\u2581"  # of SentencePiece


class TokenizerClass(NamedTuple):
    """A tokenizer class. The defaults describe an unknown one, whose tokenizer.json is used as it is.

    scheme: how it splits a text: "wordpiece", "bytes", "qwen", "unigram" or "llama".
    tokens: the special tokens by role, unless a file names others.
    processor, marker_roles: the type of its post-processor, and the roles of the tokens that this puts before and after a text.
    has_token_types: whether the model gets token types.
    """

    scheme: str | None = None
    tokens: Mapping[str, str] = {}
    processor: str | None = None
    marker_roles: Sequence[str] = ("cls_token", "sep_token")
    has_token_types: bool | None = None


_BERT_TOKENS = {f"{role}_token": f"[{role.upper()}]" for role in ("unk", "sep", "pad", "cls", "mask")}
_LLAMA_TOKENS = {"bos_token": "<s>", "eos_token": "</s>", "unk_token": "<unk>"}
_ROBERTA_TOKENS = {**_LLAMA_TOKENS, "sep_token": "</s>", "pad_token": "<pad>", "cls_token": "<s>", "mask_token": "<mask>"}
_XLM_ROBERTA = TokenizerClass("unigram", _ROBERTA_TOKENS, "RobertaProcessing", ("bos_token", "eos_token"), has_token_types=False)
_CLASSES = {
    "BertTokenizer": TokenizerClass("wordpiece", _BERT_TOKENS, "BertProcessing", has_token_types=True),
    "DistilBertTokenizer": TokenizerClass("wordpiece", _BERT_TOKENS, "BertProcessing", has_token_types=False),
    "MPNetTokenizer": TokenizerClass("wordpiece", {**_ROBERTA_TOKENS, "unk_token": "[UNK]"}, "RobertaProcessing", has_token_types=False),
    "RobertaTokenizer": TokenizerClass("bytes", _ROBERTA_TOKENS, "RobertaProcessing", has_token_types=False),
    "XLMRobertaTokenizer": _XLM_ROBERTA,
    "CamembertTokenizer": _XLM_ROBERTA,
    "GPT2Tokenizer": TokenizerClass("bytes", dict.fromkeys(("bos_token", "eos_token", "unk_token"), "<|endoftext|>")),
    "Qwen2Tokenizer": TokenizerClass("qwen", dict.fromkeys(("eos_token", "unk_token", "pad_token"), "<|endoftext|>")),
    "LlamaTokenizer": TokenizerClass("llama", _LLAMA_TOKENS),
    "PreTrainedTokenizer": TokenizerClass(has_token_types=False),
    "TokenizersBackend": TokenizerClass(has_token_types=False),
}
_DEFAULT_CLASSES = {"bert": "BertTokenizer", "distilbert": "BertTokenizer", "mpnet": "MPNetTokenizer", "roberta": "RobertaTokenizer",
                    "xlm-roberta": "XLMRobertaTokenizer", "camembert": "CamembertTokenizer", "gpt2": "GPT2Tokenizer",
                    "qwen3": "Qwen2Tokenizer"}
_FIXED_CLASSES = {"mistral": "TokenizersBackend", "qwen2": "Qwen2Tokenizer"}  # whatever the files say


def class_of(family: str, declared: object) -> TokenizerClass:
    """The class for a model_type and the tokenizer_class of its files, which may be None."""
    name = _FIXED_CLASSES.get(family) or declared or _DEFAULT_CLASSES.get(family)
    return _CLASSES.get(str(name).removesuffix("Fast"), TokenizerClass())


def _steps(part: Part) -> dict[str, Any]:
    """The steps of a normalizer or pre-tokenizer, by their type."""
    if part is None:
        return {}
    steps = part.get("normalizers", part.get("pretokenizers", [part]))
    return {step["type"]: step for step in steps}


def bert_normalizer(stored: Part, do_lower_case: bool, strip_accents: bool, tokenize_chinese_chars: bool) -> Part:
    """Return `stored` if it has these settings, and else a normalizer that has them."""
    steps = _steps(stored)
    bert = steps.get("BertNormalizer", {})
    bert_strips = bert.get("lowercase") if bert.get("strip_accents") is None else bert["strip_accents"]
    actual = (bool(bert.get("lowercase") or "Lowercase" in steps), bool(bert_strips or "StripAccents" in steps),
              bool(bert.get("handle_chinese_chars")))
    if actual == (do_lower_case, strip_accents, tokenize_chinese_chars):
        return stored
    return {"type": "BertNormalizer", "clean_text": True, "lowercase": do_lower_case, "strip_accents": strip_accents,
            "handle_chinese_chars": tokenize_chinese_chars}


def byte_pre_tokenizer(stored: Part, adds_space: bool, keeps_other_steps: bool) -> Part:
    """Return `stored`, unless it has a byte-level step with the other add_prefix_space."""
    step = _steps(stored).get("ByteLevel")
    if step is None or step["add_prefix_space"] == adds_space:
        return stored
    if keeps_other_steps and "pretokenizers" in stored:
        steps = [{**each, "add_prefix_space": adds_space} if each is step else each for each in stored["pretokenizers"]]
        return {**stored, "pretokenizers": steps}
    return {"type": "ByteLevel", "add_prefix_space": adds_space, "trim_offsets": True, "use_regex": True}


def _metaspace(prepend_scheme: str, split: bool) -> Part:
    return {"type": "Metaspace", "replacement": _SPACE, "prepend_scheme": prepend_scheme, "split": split}


def _prepend_scheme(metaspace: Part) -> str:
    return str(metaspace.get("prepend_scheme", "always" if metaspace.get("add_prefix_space", True) else "never"))


def unigram_pre_tokenizer(stored: Part, adds_space: bool) -> Part:
    """Return `stored`, unless it has a Metaspace step with the other add_prefix_space."""
    step, scheme = _steps(stored).get("Metaspace"), "always" if adds_space else "never"
    if step is None or _prepend_scheme(step) == scheme:
        return stored
    return {"type": "Sequence", "pretokenizers": [{"type": "WhitespaceSplit"}, _metaspace(scheme, split=True)]}


def llama_parts(normalizer: Part, pre_tokenizer: Part, adds_space: bool, is_legacy: bool) -> dict[str, Part]:
    """The parts to replace, so that a space is added to the text's start, and with `is_legacy` also after each special token."""
    scheme = "always" if is_legacy else "first"
    if not adds_space:
        scheme = "never"

    # Older files mark spaces in the normalizer. Byte-level files have neither step, and transformers leaves them as they are.
    step = _steps(pre_tokenizer).get("Metaspace")
    is_old = _steps(normalizer).get("Replace", {}).get("content") == _SPACE
    if is_old or (step is not None and _prepend_scheme(step) != scheme):
        return {"normalizer": None, "pre_tokenizer": _metaspace(scheme, split=False)}
    return {}


def _pair_layout(processor: Part) -> list[tuple[str, int]]:
    """The markers that a post-processor puts around the texts "A" and "B", and these texts, each with its token type."""
    kind = None if processor is None else processor["type"]
    if kind == "TemplateProcessing":
        return [(piece["id"], piece["type_id"]) for item in processor["pair"] for piece in item.values()]
    if kind not in ("BertProcessing", "RobertaProcessing"):
        return []

    first, last = processor["cls"][0], processor["sep"][0]
    if kind == "BertProcessing":
        return [(first, 0), ("A", 0), (last, 0), ("B", 1), (last, 1)]
    return [(text, 0) for text in (first, "A", last, last, "B", last)]


def post_processor(stored: Part, kind: str, first: tuple[str, int], last: tuple[str, int]) -> Part:
    """Return `stored` if it acts like the given type with these markers, and else such a post-processor. A marker is a text and an id."""
    expected: Part = {"type": kind, "cls": list(first), "sep": list(last)}
    if kind == "RobertaProcessing":
        expected.update(trim_offsets=True, add_prefix_space=False)  # they affect only offsets
    return stored if _pair_layout(stored) == _pair_layout(expected) else expected
