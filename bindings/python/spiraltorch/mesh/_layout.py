# SPDX-License-Identifier: AGPL-3.0-or-later
"""Matching the tensors of two agents by name.

An agent's vector holds its tensors in its own order. A listener describes that order by a digest of each tensor's name and shape. The
dialer compares the digests with its own, and permutes the numbers of every message on that connection, in both directions:

    dialer      cat[0] cat[1] dog[0]
    listener    dog[0] cat[0] cat[1]    which is also the order on the wire

This applies to messages that hold the whole vector. Pieces name their tensors, which the agents match themselves.
"""
from __future__ import annotations

import hashlib
import itertools
import math
import struct
import typing

from .._core.dtypes import numpy
from .._core.parameter_names import canonical

_DIGEST_SIZE = 8  # no more than one number, so that all digests fit the frame limit of a peer with the same model
_HEADER = struct.Struct("<72xQQ16x")  # `numbers` and `count` of st_message_header in src/ml/mesh/message.h
_EXTENSION_SIZE = 72  # of st_message_extension, which follows it in version 3


def _digest(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=_DIGEST_SIZE).digest()


class Layout:
    """The names and shapes of an agent's nonempty tensors, in the order of its vector."""

    def __init__(self, shapes: typing.Mapping[typing.Any, tuple[int, ...]]) -> None:
        named = zip(canonical(shapes), shapes.values(), strict=True)
        tensors = [(name, tuple(map(int, shape))) for name, shape in named if math.prod(shape)]
        self._tensors = {_digest(f"{shape} {isinstance(name, str)} {name}".encode()): (name, shape) for name, shape in tensors}
        self.digests = b"".join(self._tensors)
        self.tag = _digest(self.digests)

    def match(self, digests: bytes) -> Permutation:
        """Return the permutation to a peer's order. Raises ValueError if its names or shapes differ."""
        theirs = [digests[at:at + _DIGEST_SIZE] for at in range(0, len(digests), _DIGEST_SIZE)]
        known = set(theirs)
        for digest, (name, shape) in self._tensors.items():
            if digest not in known:
                raise ValueError(f"no tensor {name!r} of shape {shape}")
        if len(theirs) != len(self._tensors):
            raise ValueError(f"{len(theirs)} tensors, not {len(self._tensors)}")
        sizes = {digest: math.prod(shape) for digest, (_, shape) in self._tensors.items()}
        starts = [dict(zip(order, itertools.accumulate([0] + [sizes[each] for each in order]), strict=False)) for order in (sizes, theirs)]
        return Permutation(_digest(digests), [(starts[0][each], starts[1][each], size) for each, size in sizes.items()])


class Permutation:
    """Translates messages between this agent's order and that of the peer whose layout has the given tag.

    blocks: for each tensor, its offset here, its offset at the peer, and its size.
    """

    def __init__(self, tag: bytes, blocks: list[tuple[int, int, int]]) -> None:
        self.tag, self._outgoing = tag, blocks
        self._incoming = sorted((there, here, size) for here, there, size in blocks)

    def outgoing(self, message: memoryview) -> memoryview:
        return _permuted(message, self._outgoing)

    def incoming(self, message: memoryview) -> memoryview:
        return _permuted(message, self._incoming)


def _permuted(message: memoryview, blocks: list[tuple[int, int, int]]) -> memoryview:
    """Return a well-formed message with each block, (source, target, size) in ascending order of source, moved to its target."""
    numbers, count = _HEADER.unpack_from(message)
    if count == 0 or numbers != blocks[-1][0] + blocks[-1][2] or all(source == target for source, target, _ in blocks):
        return message  # the agent itself rejects a message of another size
    result, start = memoryview(bytearray(message)), _HEADER.size + (_EXTENSION_SIZE if message[4] > 1 else 0)
    if count == numbers:
        old, new = (each[start:].cast("q") for each in (message, result))
        for source, target, size in blocks:
            new[target:target + size] = old[source:source + size]
    else:  # a sparse message has indices after its numbers
        sources, targets, _ = numpy.array(blocks).T
        indices = numpy.frombuffer(result, "<u4", count, start + 8 * count)
        indices[:] = indices + (targets - sources)[numpy.searchsorted(sources, indices, "right") - 1]
    return result
