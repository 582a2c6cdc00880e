# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seeded damage to bytes and JSON documents, for property tests of parsers. ST_TEST_DAMAGE multiplies the number of cases."""
import copy
import os
import random

JSON_VALUES = (None, True, False, 0, 1, -1, 3, 0.5, 2**63, 10**400, float("nan"), float("inf"), "", "x", "\0", "\ud800", "../x", "x" * 300,
               [], [None], [[]], [{}], ["x"], [-1, 2**40], {}, {"x": None}, {"type": []})


def generators(count):
    """Yield one random generator per case."""
    return map(random.Random, range(count * int(os.environ.get("ST_TEST_DAMAGE", "1"))))


def damaged_bytes(data, generator, words=(b"\0", b"\xff" * 8)):
    """Return data with one to three places overwritten, deleted, repeated, cut off or given one of the words."""
    result = bytearray(data)
    for _ in range(generator.randint(1, 3)):
        at, source = (generator.randrange(len(result) + 1) for _ in range(2))
        kind = generator.randrange(10)
        if kind < 3:
            result[at:at + 1] = generator.randbytes(1)
        elif kind < 7:
            word = generator.choice(words)
            result[at:at + generator.choice([0, len(word)])] = word
        elif kind == 7:
            del result[at:at + generator.randint(1, 40)]
        elif kind == 8:
            result[at:at] = result[source:source + generator.randint(1, 200)]
        else:
            del result[at:]
    return bytes(result)


def _places(container):
    for key in container if isinstance(container, dict) else range(len(container)):
        yield container, key
        if isinstance(container[key], dict | list):
            yield from _places(container[key])


def damaged_json(document, generator):
    """Return a copy of a JSON document in which one value, at any depth, is deleted or replaced."""
    root = [copy.deepcopy(document)]
    container, key = generator.choice(list(_places(root)))
    if container is not root and generator.random() < 0.1:
        del container[key]
    else:
        container[key] = generator.choice(JSON_VALUES)
    return root[0]
