# SPDX-License-Identifier: AGPL-3.0-or-later
"""A JSON parser for builds without Jansson.

It rejects what Python's json module accepts but the engine cannot take: NaN and infinities, integers beyond int64, duplicate keys, and
strings with NUL or a lone surrogate.
"""
from __future__ import annotations

import json
import math
import re

TYPE_CHECKING = False  # importing typing would slow down `import spiraltorch`
if TYPE_CHECKING:
    from typing import Any


def parse(data: bytes) -> tuple[Any, int, int, str]:
    """Return (value, 0, 0, ""), or (None, line, column, message) on error. Arrays become lists, and objects tuples of pairs.

    Only a syntax error has a position. For other errors, line and column are 0, and the message quotes the value.
    """
    try:
        root = json.loads(data.decode(), object_pairs_hook=_members, parse_int=_integer, parse_float=_real, parse_constant=_real)
        if not isinstance(root, (list, tuple)):
            raise ValueError("expected an array or an object")
        if b"\\u" in data:  # only an escape can give NUL or a surrogate
            _check_strings(root)
    except json.JSONDecodeError as error:
        return None, error.lineno, error.colno, error.msg
    except ValueError as error:
        return None, 0, 0, str(error)
    return root, 0, 0, ""


def _members(pairs: list[tuple[str, Any]]) -> tuple[tuple[str, Any], ...]:
    seen = set()
    for key, _ in pairs:
        if key in seen:
            raise ValueError(f"duplicate object key {key!a}")
        seen.add(key)
    return tuple(pairs)


def _integer(word: str) -> int:
    if len(word) > 20 or not -(2**63) <= int(word) < 2**63:
        raise ValueError(f"the integer {word:.40} does not fit in 64 bits")
    return int(word)


def _real(word: str) -> float:
    if not math.isfinite(number := float(word)):
        raise ValueError(f"{word:.40} is not a finite number")
    return number


def _check_strings(value: Any) -> None:
    if isinstance(value, (list, tuple)):
        for item in value:
            _check_strings(item)
    elif isinstance(value, str) and re.search("[\0\ud800-\udfff]", value):
        raise ValueError(f"the string {value[:40]!a} has NUL or half of a surrogate pair")
