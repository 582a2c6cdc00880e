# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random, mostly invalid Arrow arrays give a result, or a TypeError or ValueError that names the argument.

The C data interface has no buffer sizes, so no consumer can detect a short buffer. The buffers here hold small 64-bit integers, which
stay within them when they are read as offsets, indices or views of any width.
"""
import ctypes

import numpy as np
import pytest
from damage import generators

import spiraltorch as st

# Each format with its numbers of buffers and children.
FORMATS = {**dict.fromkeys(["c", "I", "l", "e", "g", "b", "tdD", "tsn:UTC", "tDs", "tts", "d:9,2", "d:9,2,256", "w:3"], (2, 0)),
           **dict.fromkeys(["u", "Z"], (3, 0)), "vu": (4, 0), "n": (0, 0), "+l": (2, 1), "+L": (2, 1), "+w:2": (1, 1), "+s": (1, 1),
           **dict.fromkeys(["", "t", "ts", "tsx", "v", "d:", "d:9", "d:9,x", "d:9,2,0", "d:9,2,-8", "w:", "w:0", "w:-1"], (2, 0)),
           **dict.fromkeys(["+", "+w:", "+w:0", "+w:-1", "+m"], (1, 1))}
NEW_CAPSULE = ctypes.PYFUNCTYPE(ctypes.py_object, *[ctypes.c_void_p] * 3)(("PyCapsule_New", ctypes.pythonapi))
NAMES = b"arrow_schema", b"arrow_array"
RELEASE = ctypes.CFUNCTYPE(None, ctypes.c_void_p)(lambda struct: None)


class RandomArray:
    """All members of ArrowSchema and ArrowArray have 64 bits, so both structs are built as arrays of integers."""

    def __init__(self, generator, max_declared_buffers):
        self.generator, self.memory, self.max_declared_buffers = generator, [], max_declared_buffers
        self.structs = self.build(0)

    def address(self, words):
        self.memory.append(np.frombuffer(words + b"\0", "u1") if isinstance(words, bytes) else np.array(words, "i8"))
        return self.memory[-1].ctypes.data

    def usually(self, valid, *others):
        return valid if self.generator.random() < 0.95 else self.generator.choice(others)

    def buffer(self):
        words = np.repeat(self.generator.choices(range(6), k=16), 32).reshape(16, 32).T.ravel()
        return self.usually(self.address(self.usually(np.sort(words[:16]).tolist() * 32, words, words - 1)), 0)

    def build(self, depth):
        pick, release = self.generator.choice, ctypes.cast(RELEASE, ctypes.c_void_p).value
        form = pick(list(FORMATS) if depth < 6 else ["g"]) if self.generator.random() < 0.6 else pick(["g", "l", "u", "+L", "+s", "+w:2"])
        buffer_count, child_count = (self.usually(count, 0, 1, 2, 5) if depth < 2 else count for count in FORMATS[form])
        children = [self.build(depth + 1) for _ in range(child_count)]
        dictionary = self.build(depth + 1) if depth < 2 and self.generator.random() < 0.15 else (0, 0)
        pointers = [self.usually(self.address([self.usually(child[side], 0) for child in children]), 0) for side in range(2)]
        schema = [self.address(form.encode()), 0, 0, 0, child_count, pointers[0], dictionary[0], release, 0]
        declared = min(buffer_count, self.max_declared_buffers)
        array = [self.usually(6 if depth else 3, -1, 0, 1), pick([-1, 0, 0, 1]), self.usually(pick([0, 1]), -1), declared,
                 self.usually(child_count, -1, 0), self.usually(self.address([self.buffer() for _ in range(buffer_count)]), 0), pointers[1],
                 self.usually(dictionary[1], 0), release, 0]
        self.lacks_values = form in ("c", "I", "l", "e", "g") and array[0] > 0 and declared < 2  # the root is built last
        return self.address(schema), self.address(array)

    def __arrow_c_array__(self, requested_schema=None):
        return tuple(NEW_CAPSULE(struct, name, None) for struct, name in zip(self.structs, NAMES, strict=True))


class RandomColumn(RandomArray):
    """The extension's reader takes only the columns of known libraries."""

    __module__ = "nanoarrow"

    def __len__(self):
        return 3


@pytest.mark.parametrize("cls", [RandomArray, RandomColumn])
def test_random_arrays(cls):
    calls = (st.median, lambda x: st.topk(x, 1), lambda x: st.topk(np.arange(3.0), 1, by=x), lambda x: st.median(x, by=np.arange(3)))
    accepted, total = [0] * len(calls), 0
    for generator in generators(300):
        array, total = cls(generator, 5 if total % 10 else 1), total + 1
        for number, call in enumerate(calls):
            try:
                call(array)
                assert not array.lacks_values
                accepted[number] += 1
            except (TypeError, ValueError) as error:
                assert str(error).startswith(("x: ", "by: ", "keys: ", "k: "))
    assert all(0.1 * total < count < 0.9 * total for count in accepted), accepted
