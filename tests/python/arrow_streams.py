# SPDX-License-Identifier: AGPL-3.0-or-later
"""An Arrow stream of doubles whose callbacks are Python code. It needs no other package, not even NumPy."""
import ctypes

_ADDRESS, _WORDS = ctypes.c_void_p, ctypes.POINTER(ctypes.c_int64)
_NEW_CAPSULE = ctypes.PYFUNCTYPE(ctypes.py_object, *[_ADDRESS] * 3)(("PyCapsule_New", ctypes.pythonapi))
_NAME = b"arrow_array_stream"


class Stream:
    """Chunk i holds the number i, after an empty one without buffers. `open` counts the unreleased schemas and chunks."""

    is_empty = False

    def __init__(self, chunks, fails=False):
        self.chunks, self.fails, self.sent, self.open, self.memory = chunks, fails, 0, 0, []

    def address(self, thing):
        self.memory.append(thing)
        return ctypes.cast(thing, _ADDRESS).value

    def export(self, struct, *words):
        def release(own):
            own[len(words)] = 0
            self.open -= 1

        self.open += 1
        for i, word in enumerate([*words, self.address(ctypes.CFUNCTYPE(None, _WORDS)(release)), 0]):
            struct[i] = word
        return 0

    def get_schema(self, _stream, schema):
        return self.export(schema, self.address(ctypes.c_char_p(b"g")), 0, 0, 0, 0, 0, 0)

    def get_next(self, _stream, array):
        if self.sent == self.chunks:
            array[8] = 0
            return 5 if self.fails else 0
        self.is_empty = not self.is_empty
        if self.is_empty:
            return self.export(array, 0, 0, 0, 2, 0, self.address((_ADDRESS * 2)()), 0, 0)
        buffers = (_ADDRESS * 2)(None, self.address((ctypes.c_double * 1)(self.sent)))
        self.sent += 1
        return self.export(array, 1, 0, 0, 2, 0, self.address(buffers), 0, 0)

    def __arrow_c_stream__(self, requested_schema=None):
        getter, nothing = ctypes.CFUNCTYPE(ctypes.c_int, _ADDRESS, _WORDS), ctypes.CFUNCTYPE(_ADDRESS, _ADDRESS)(lambda _: None)
        members = [self.address(each) for each in (getter(self.get_schema), getter(self.get_next), nothing, nothing)]
        return _NEW_CAPSULE(self.address((_ADDRESS * 5)(*members)), _NAME, None)
