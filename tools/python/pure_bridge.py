# SPDX-License-Identifier: AGPL-3.0-or-later
"""SpiralTorch's learning stack for any Python 3, with nothing but its standard library.

    bridge = PurePythonBridge()
    with bridge.encoder(curvature=-1.0, temperature=0.55) as encoder:
        point = encoder.encode_z_space("text of any script")

Matrices are lists of numbers, row after row. The library is the file that ST_LIBRARY names, else one that was built in this
repository, else the one that is installed. Objects may be closed, used in a `with` statement, or left to Python. Threads may share
them: encoders work for many at once, tapes for one after another.
"""
import ctypes
import ctypes.util
import operator
import os
import threading
import weakref
from array import array
from itertools import repeat
from pathlib import Path

_DOUBLE, _INT, _HANDLE, _TEXT = ctypes.c_double, ctypes.c_int64, ctypes.c_void_p, ctypes.c_char_p
_FLOATS = ctypes.POINTER(ctypes.c_float)
_ARGUMENTS = {
    "topos_new": (_DOUBLE, _DOUBLE, _DOUBLE, _INT, _INT, ctypes.POINTER(_HANDLE)),
    "encoder_new": (_DOUBLE, _DOUBLE, ctypes.POINTER(_HANDLE)),
    "encoder_encode_z_space": (_HANDLE, _TEXT, _INT, _FLOATS, _INT, ctypes.POINTER(_INT)),
    "hypergrad_new": (_DOUBLE, _DOUBLE, _INT, _INT, ctypes.POINTER(_HANDLE)),
    "hypergrad_with_topos": (_DOUBLE, _DOUBLE, _INT, _INT, _HANDLE, ctypes.POINTER(_HANDLE)),
    "hypergrad_absorb_text": (_HANDLE, _HANDLE, _TEXT, _INT),
    "hypergrad_accumulate_pair": (_HANDLE, _FLOATS, _FLOATS, _INT),
    "hypergrad_apply": (_HANDLE, _FLOATS, _INT),
    "hypergrad_apply_and_reset": (_HANDLE, _FLOATS, _INT),
    "hypergrad_gradient": (_HANDLE, _FLOATS, _INT),
    "hypergrad_reset": (_HANDLE,),
}
# Numbers of status.h.
_EXCEPTIONS = {-1: ValueError, -2: MemoryError, -10: ValueError}
_HOW_TO_BUILD = "run 'sh ./quickstart.sh all'"


def _open_library(path):
    path = path or os.environ.get("ST_LIBRARY")
    if path:
        return ctypes.CDLL(os.fspath(path))
    build = Path(__file__).resolve().parents[2] / "build"
    for built in (build / "release/libspiraltorch.so", build / "libspiraltorch.so"):
        if built.exists():
            return ctypes.CDLL(str(built))
    installed = ctypes.util.find_library("spiraltorch")
    if installed is None:
        raise OSError(f"libspiraltorch.so is neither in {build}/release nor installed; {_HOW_TO_BUILD}, or name it in ST_LIBRARY")
    return ctypes.CDLL(installed)


def _floats(numbers):
    """An array of floats, and the pointer that C gets; numbers may be anything that can be gone through."""
    values = array("f", iter(numbers))
    return values, ctypes.cast(values.buffer_info()[0], _FLOATS)


def _size(name, value):
    """An integer for C, which ctypes would cut to 64 bits."""
    value = operator.index(value)
    if not -2**63 <= value < 2**63:
        raise ValueError(f"{name}: {value} is beyond 64 bits")
    return value


def _require(name, value, kind):
    """Refuses what C could not tell apart: to it, all objects are pointers."""
    if not isinstance(value, kind):
        raise TypeError(f"{name}: wants {kind.__name__}, not {type(value).__name__}")
    return value


def _utf8(text):
    return _require("text", text, str).encode("utf-8")


class _Owned:
    """What C made. It is freed when nobody refers to it any more, a call in another thread included; not at exit."""

    def __init__(self, bridge, make, free, *arguments):
        self.pointer = _HANDLE()
        bridge._call(make, *arguments, ctypes.byref(self.pointer))
        weakref.finalize(self, getattr(bridge._library, f"st_pure_{free}"), self.pointer).atexit = False


class _Object:
    """What users hold: it can be closed, and says so when it is used afterwards."""

    def __init__(self, bridge, make, free, *arguments):
        self._bridge = bridge
        self._kept = _Owned(bridge, make, free, *arguments)

    def _owned(self):
        kept = self._kept
        if kept is None:
            raise ValueError(f"this {type(self).__name__} was closed")
        return kept

    def close(self):
        self._kept = None

    def __enter__(self):
        self._owned()
        return self

    def __exit__(self, *_):
        self.close()


class Topos(_Object):
    """Bounds that a tape keeps to: PurePythonBridge.topos makes it."""


class Encoder(_Object):
    """Text to waves: PurePythonBridge.encoder makes it."""

    def encode_z_space(self, text):
        """The text's point in the Poincare ball: two numbers for each character."""
        data, owned, count = _utf8(text), self._owned(), _INT()
        values, pointer = _floats(repeat(0, 2 * len(text)))
        self._bridge._call("encoder_encode_z_space", owned.pointer, data, len(data), pointer, len(values), ctypes.byref(count))
        return values.tolist()


class Hypergrad(_Object):
    """A tape of gradients for rows x cols weights: PurePythonBridge.hypergrad makes it."""

    def __init__(self, bridge, make, free, *arguments, count, topos=None):
        super().__init__(bridge, make, free, *arguments)
        self._kept.topos = topos  # which the tape goes on using
        self._count = count
        self._lock = threading.Lock()

    def _call(self, name, *arguments):
        owned = self._owned()
        with self._lock:
            self._bridge._call(f"hypergrad_{name}", owned.pointer, *arguments)

    def absorb_text(self, encoder, text):
        """Adds the wave of a text of any length to the gradient."""
        data, owned = _utf8(text), _require("encoder", encoder, Encoder)._owned()
        self._call("absorb_text", owned.pointer, data, len(data))

    def accumulate_pair(self, prediction, target):
        """Adds prediction - target, the gradient of half their squared distance."""
        predicted, predicted_pointer = _floats(prediction)
        wanted, wanted_pointer = _floats(target)
        if len(predicted) != len(wanted):
            raise ValueError(f"target: {len(wanted)} numbers for a prediction of {len(predicted)}")
        self._call("accumulate_pair", predicted_pointer, wanted_pointer, len(predicted))

    def apply(self, weights):
        """The weights after one step. The gradient stays until reset."""
        values, pointer = _floats(weights)
        self._call("apply", pointer, len(values))
        return values.tolist()

    def apply_and_reset(self, weights):
        """The weights after one step, which also clears the gradient."""
        values, pointer = _floats(weights)
        self._call("apply_and_reset", pointer, len(values))
        return values.tolist()

    def gradient(self):
        """What was gathered since the last reset."""
        values, pointer = _floats(repeat(0, self._count))
        self._call("gradient", pointer, len(values))
        return values.tolist()

    def reset(self):
        """Forgets the gradient."""
        self._call("reset")


class PurePythonBridge:
    """Makes the objects. library: the path of libspiraltorch.so, where it is not to be looked for."""

    def __init__(self, library=None):
        self._library = _open_library(library)
        if not hasattr(self._library, "st_pure_last_error"):
            raise OSError(f"this build of libspiraltorch leaves out the component ml; {_HOW_TO_BUILD}")
        self._library.st_pure_last_error.restype = _TEXT
        for name, types in _ARGUMENTS.items():
            function = getattr(self._library, f"st_pure_{name}")
            function.argtypes, function.restype = types, ctypes.c_int32
        for name in ("topos_free", "encoder_free", "hypergrad_free"):
            function = getattr(self._library, f"st_pure_{name}")
            function.argtypes, function.restype = (_HANDLE,), None

    def _call(self, name, *arguments):
        status = getattr(self._library, f"st_pure_{name}")(*arguments)
        if status != 0:
            raise _EXCEPTIONS.get(status, RuntimeError)(self._library.st_pure_last_error().decode("utf-8", "replace"))

    def topos(self, curvature, tolerance, saturation, max_depth, max_volume):
        return Topos(self, "topos_new", "topos_free", curvature, tolerance, saturation, _size("max_depth", max_depth),
                     _size("max_volume", max_volume))

    def encoder(self, curvature, temperature):
        return Encoder(self, "encoder_new", "encoder_free", curvature, temperature)

    def hypergrad(self, curvature, learning_rate, rows, cols, topos=None):
        rows, cols = _size("rows", rows), _size("cols", cols)
        shape = (curvature, learning_rate, rows, cols)
        if topos is None:
            return Hypergrad(self, "hypergrad_new", "hypergrad_free", *shape, count=rows * cols)
        owned = _require("topos", topos, Topos)._owned()
        return Hypergrad(self, "hypergrad_with_topos", "hypergrad_free", *shape, owned.pointer, count=rows * cols, topos=owned)
