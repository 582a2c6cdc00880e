# SPDX-License-Identifier: AGPL-3.0-or-later
"""The tokens that the options of ``spiraltorch.sample`` ban, or whose logits they move by a bias or a penalty.

A position is an index into the flattened logits: row * vocabulary + token.
"""

from __future__ import annotations

import itertools
import math
import operator
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import numpy

from .. import _engine
from .._search.inputs import is_sparse

OPTIONS = ("leave_out", "prompt", "generated", "logit_bias")
_NONE = numpy.zeros(0, "int64")


class _Lists(NamedTuple):
    """Lists of tokens, concatenated. There is one for each row, or one that all rows share."""

    tokens: Any
    ends: Any

    def positions(self, rows: int, vocabulary: int) -> Any:
        firsts = numpy.arange(rows) * vocabulary
        if len(self.ends) == 1:
            return (firsts[:, None] + self.tokens).ravel()
        return firsts.repeat(numpy.diff(self.ends, prepend=0)) + self.tokens

    def columns(self, names: Any, vocabulary: int) -> list[Any]:
        """Return the columns of each row's tokens. `names` has the token of each column, or `vocabulary`, for each row."""
        lists = [self.tokens[start:end] for start, end in itertools.pairwise([0, *self.ends.tolist()])]
        column_of, numbers, columns = numpy.empty(vocabulary + 1, "int32"), numpy.arange(names.shape[1], dtype="int32"), []
        for row, tokens in zip(names, itertools.cycle(lists)):
            column_of[row] = numbers
            columns.append(column_of[tokens].astype("int64"))
        return columns


def is_mask(given: Any, shape: tuple[int, ...], is_own: Callable[[Any], bool]) -> bool:
    """Return whether an option is a dense array of NumPy or of the logits' library, with a boolean for each logit or for each token."""
    if not (type(given) is numpy.ndarray or is_own(given)) or not str(given.dtype).endswith("bool") or is_sparse(given):
        return False
    return tuple(given.shape[-1:]) == shape[-1:] and (len(given.shape) == 1 or math.prod(given.shape) == math.prod(shape))


def _read_lists(given: object, name: str, rows: int, vocabulary: int) -> _Lists:
    tokens, ends = (numpy.frombuffer(each, "int64") for each in _engine._token_lists(given, name, rows, vocabulary))
    if len(tokens) > 0 and (tokens.min() < (0 if name == "logit_bias" else -1) or tokens.max() >= vocabulary):
        raise ValueError(f"{name}: names a token that is not in the vocabulary")
    padding = numpy.flatnonzero(tokens == -1)
    return _Lists(numpy.delete(tokens, padding), ends - padding.searchsorted(ends))


def _read_bans(given: object, shape: tuple[int, ...], is_own: Callable[[Any], bool]) -> tuple[Any, Any]:
    """Return a mask or None, and positions. A list becomes a mask if that is the smaller upload."""
    if given is None:
        return None, _NONE
    if is_mask(given, shape, is_own):  # PyTorch uploads no read-only or reversed array
        return numpy.require(given, requirements=["C", "W"]) if isinstance(given, numpy.ndarray) else given, _NONE

    rows, vocabulary = math.prod(shape[:-1]), shape[-1]
    lists = _read_lists(given, "leave_out", rows, vocabulary)
    mask_rows = len(lists.ends)
    if lists.tokens.nbytes * (rows // mask_rows) <= mask_rows * vocabulary:
        return None, lists.positions(rows, vocabulary)

    mask = numpy.zeros(mask_rows * vocabulary, bool)
    mask[lists.positions(mask_rows, vocabulary)] = True
    return mask, _NONE


def _read_biases(given: Any, rows: int, vocabulary: int) -> tuple[_Lists, list[list[Any]]]:
    """Return the biased tokens, and the biases of each row."""
    each_row = given if isinstance(given, (list, tuple)) else [given]
    if each_row is given and len(given) != rows:
        raise ValueError("logit_bias: does not have one dict for each row")

    dicts: list[Any] = [{} if each is None else each for each in each_row]
    tokens = [[operator.index(token) for token in dict.keys(each)] for each in dicts]
    if any(len(set(each)) < len(each) for each in tokens):
        raise ValueError("logit_bias: names a token twice")  # as two tensors do, whose biases the engine adds
    return _read_lists(tokens, "logit_bias", len(dicts), vocabulary), [list(dict.values(each)) for each in dicts] * (rows // len(dicts))


def _distinct(positions: Any) -> Any:
    """Return numpy.unique(positions), which takes several times as long."""
    positions.sort()
    return positions[numpy.diff(positions, prepend=-1) != 0]


class NamedTokens:
    """What the options do to single tokens. Raises TypeError or ValueError for options that the engine must judge.

    Attributes:
        mask: the banned tokens as booleans, on the host or on the logits' device, or None.
        banned: the positions of the banned tokens, if there is no mask.
        moved: the sorted positions that have a bias or a penalty.
    """

    def __init__(self, options: Mapping[str, Any], shape: tuple[int, ...], is_own: Callable[[Any], bool]) -> None:
        rows, vocabulary = math.prod(shape[:-1]), shape[-1]
        self.mask, self.banned = _read_bans(options.get("leave_out"), shape, is_own)

        # The prompt matters only for the repetition penalty. The generated tokens matter for all three penalties.
        repeats = numpy.any(numpy.not_equal(options.get("repetition_penalty", 1), 1))
        counts = any(numpy.any(options.get(name, 0)) for name in ("frequency_penalty", "presence_penalty"))
        matters = {"prompt": repeats, "generated": repeats or counts}
        texts = {name: _read_lists(options[name], name, rows, vocabulary) for name in matters if options.get(name) is not None}
        self._lists = {name: lists for name, lists in texts.items() if matters[name]}
        if options.get("logit_bias") is not None:
            self._lists["logit_bias"], self._biases = _read_biases(options["logit_bias"], rows, vocabulary)

        positions = [lists.positions(rows, vocabulary) for lists in self._lists.values()]
        self.moved = _distinct(numpy.concatenate(positions)) if positions else _NONE

    def renamed(self, names: Any, vocabulary: int) -> dict[str, Any]:
        """Return the biases and texts for rows whose columns are the tokens `names`, among which are all that move."""
        options: dict[str, Any] = {name: lists.columns(names, vocabulary) for name, lists in self._lists.items()}
        if "logit_bias" in options:
            each_row = zip(options["logit_bias"], self._biases, strict=True)
            options["logit_bias"] = [dict(zip(columns.tolist(), biases, strict=True)) for columns, biases in each_row]
        return options
