# SPDX-License-Identifier: AGPL-3.0-or-later
"""A randomly drawn call, and the calls of other libraries that compute the same result."""
from __future__ import annotations

import contextlib
import random
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar

import numpy as np
import pandas as pd

NDArray = np.ndarray[Any, Any]
Call = Callable[[], Any]
Reader = Callable[[Any], Any]  # converts a result to an array of floats for comparison; not timed
Option = TypeVar("Option")


def to_floats(result: Any) -> NDArray:
    """Convert any library's result to float64, with NaN for missing values."""
    if result is None or result is pd.NA:
        return np.array(np.nan)
    if isinstance(result, (pd.Series, pd.DataFrame)):
        result = result.to_numpy("float64", na_value=np.nan)
    elif isinstance(result, np.ma.MaskedArray):
        result = np.ma.filled(result.astype("float64"), np.nan)
    return np.asarray(result).astype("float64")


class Peer(NamedTuple):
    call: Call
    read: Reader
    read_ours: Reader | None  # replaces Case.read, if the peer's result has another order or less information


class Case:
    """The random choices of one call. A family of calls makes them, sets `ours`, and adds peers.

    The seed and the number determine the call. Its variants differ only in their data.
    """

    ours: Call

    def __init__(self, seed: int, number: int, variant: int, min_elements: int, max_elements: int, from_parquet: bool = False) -> None:
        self.from_parquet = from_parquet  # whether the input is a column or a table that was read back from that format
        self._choices = random.Random(f"{seed}/{number}")
        self.rng = np.random.default_rng([seed, number, variant])  # for data only
        self.elements = self.log_uniform(min_elements, max_elements)
        self.traits: dict[str, Any] = {}  # describe the call in reports
        self.peers: dict[str, Peer] = {}
        self.read: Reader = to_floats
        self.around_ours: Callable[[], contextlib.AbstractContextManager[Any]] = contextlib.nullcontext  # not timed
        self.tolerance = 0.0  # absolute
        self.is_valid: Callable[[Any], bool] = lambda result: True  # checks what peers leave open, such as the order of ties

    def choose(self, options: Mapping[Option, float] | Sequence[Option]) -> Option:
        """Draw one of the options. A mapping gives their weights."""
        weights = list(options.values()) if isinstance(options, Mapping) else None
        return self._choices.choices(list(options), weights)[0]

    def record(self, trait: str, value: Option) -> Option:
        self.traits[trait] = value
        return value

    def choose_trait(self, trait: str, options: Mapping[Option, float] | Sequence[Option]) -> Option:
        return self.record(trait, self.choose(options))

    def chance(self, probability: float) -> bool:
        return self._choices.random() < probability

    def log_uniform(self, low: float, high: float) -> int:
        """Draw an integer whose logarithm is uniform. The result is `low` if the range is empty."""
        ratio = max(high / low, 1)
        return int(round(low * ratio ** self._choices.random()))

    def add_peer(self, name: str, call: Call, read: Reader = to_floats, read_ours: Reader | None = None) -> None:
        """A name that ends in * is a few lines of code around that function, not a single library call."""
        self.peers[name] = Peer(call, read, read_ours)
