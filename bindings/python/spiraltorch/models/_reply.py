# SPDX-License-Identifier: AGPL-3.0-or-later
"""Generated text, whole or in pieces, with the reason why generation ended."""
from __future__ import annotations

import types
from typing import Any, Generator

from .._core.exports import set_module


class Reply(str):
    """Generated text. It is a ``str`` with one more attribute.

    finish_reason: "stop" if an end-of-text token or a stop string ended the text, or "length" if the token limit did.
    """

    finish_reason: str

    def __new__(cls, text: str = "", finish_reason: str = "stop") -> Reply:
        reply = super().__new__(cls, text)
        reply.finish_reason = finish_reason
        return reply


class ReplyStream(Generator[str, None, None]):
    """An iterator over the pieces of a generated text.

    finish_reason: None until the iterator is exhausted, and then as in ``Reply``.
    """

    def __init__(self, pieces: Generator[str, None, str]) -> None:
        """pieces: a generator that returns the finish reason."""
        self._pieces = pieces
        self.finish_reason: str | None = None

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Pass for a generator, because web frameworks recognize a stream with ``inspect.isgenerator``."""
        return types.GeneratorType

    def __getattr__(self, name: str) -> Any:
        """Forward the attributes that ``inspect.getgeneratorstate`` reads."""
        return getattr(self._pieces, name) if name.startswith("gi_") else object.__getattribute__(self, name)

    def send(self, value: None) -> str:
        """Return the next piece."""
        try:
            return self._pieces.send(value)
        except StopIteration as end:
            self.finish_reason = self.finish_reason or end.value
            raise StopIteration from None

    def throw(self, *exception: Any) -> str:
        """Raise an exception where generation is paused, which ends it."""
        return self._pieces.throw(*exception)


set_module("spiraltorch.models", Reply, ReplyStream)
