# SPDX-License-Identifier: AGPL-3.0-or-later
"""The build under test, as someone outside uses it: its program as a process, its shared library through ctypes."""
import ctypes
import json
import os
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RELEASED = Path(__file__).resolve().parent / "1"
# The releases that record.py wrote, the oldest first.
RECORDED = sorted((path.parent for path in RELEASED.parent.glob("*/objects.json")), key=lambda release: int(release.name))
BUILD = Path(os.environ.get("ST_BUILD", str(ROOT / "build/release")))
PROGRAM = Path(os.environ.get("SPIRALTORCH", str(BUILD / "spiraltorch")))
LIBRARY = BUILD / "libspiraltorch.so"


def reused(release):
    """The files that a record leaves out, by their path in it, each with its identical copy in an earlier record."""
    listing = release / "reused.txt"
    lines = listing.read_text(encoding="utf-8").splitlines() if listing.exists() else []
    return {name: RELEASED.parent / first for name, first in map(str.split, lines)}


def restore(release, folder, destination):
    """Copies the files that a record leaves out of one of its folders to `destination / folder`, unless they are there."""
    for name, first in reused(release).items():
        if name.startswith(f"{folder}/") and not (destination / name).exists():
            (destination / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(first, destination / name)


class Samples:
    """A record's folder `pickles` or `stored`. `samples / name` is a file in it, or in the earlier record that its reused.txt names."""

    def __init__(self, release, folder):
        self.release, self.folder = release, folder

    def __truediv__(self, name):
        relative = f"{self.folder}/{name}"
        return reused(self.release).get(relative, self.release / relative)


def own_environment(state, **more):
    """Nothing of this machine: no state folder, rules, settings or GPU of its own."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("ST_", "SPIRAL"))}
    return {**kept, "SPIRALTORCH_HOME": str(state), "ST_WGPU_LIBRARY": "none", "ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none", **more}


def said(state, *words):
    """What a command prints, which must end well."""
    done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, env=own_environment(state),
                          stdin=subprocess.DEVNULL, timeout=60, check=False)
    assert done.returncode == 0 and done.stderr == "", (words, done.returncode, done.stderr)
    return done.stdout


def answer(state, *words):
    return json.loads(said(state, *words, "--json"))


class Patch(ctypes.Structure):
    """st_fractal_patch"""
    _fields_ = [("struct_size", ctypes.c_uint32), ("depth", ctypes.c_uint32), ("coherence", ctypes.c_float),
                ("tension", ctypes.c_float), ("relation", ctypes.c_void_p)]


class SurveyDevice(ctypes.Structure):
    """st_survey_device"""
    _fields_ = [("struct_size", ctypes.c_uint32), ("sg", ctypes.c_int32), ("backend", ctypes.c_char * 16),
                ("device", ctypes.c_char * 128), ("driver", ctypes.c_char * 64), ("isa", ctypes.c_char * 16),
                ("kernel_hash", ctypes.c_char * 20)]


class DeviceCaps(ctypes.Structure):
    """st_device_caps"""
    _fields_ = [("struct_size", ctypes.c_uint32), ("backend", ctypes.c_int32), ("subgroup", ctypes.c_int32), ("lanes", ctypes.c_int32),
                ("max_workgroup", ctypes.c_int32), ("compute_units", ctypes.c_int32), ("shared_mem", ctypes.c_int64),
                ("l2_cache", ctypes.c_int64), ("l3_cache", ctypes.c_int64), ("bandwidth", ctypes.c_double),
                ("architecture", ctypes.c_int64)]


class DeviceInfo(ctypes.Structure):
    """st_device_info"""
    _fields_ = [("struct_size", ctypes.c_uint32), ("id", ctypes.c_char * 32), ("backend", ctypes.c_char * 16),
                ("name", ctypes.c_char * 128), ("driver", ctypes.c_char * 64), ("available", ctypes.c_int32),
                ("software", ctypes.c_int32), ("reason", ctypes.c_char * 192), ("caps", DeviceCaps)]


class Library:
    """Calls by name; one that does not return ST_OK raises its message."""

    def __init__(self):
        self.functions = ctypes.CDLL(str(LIBRARY))
        self.functions.st_last_message.restype = self.functions.st_features.restype = ctypes.c_char_p
        self.functions.st_tensor_data.restype = ctypes.POINTER(ctypes.c_float)

    def features(self):
        return self.functions.st_features().decode()

    def call(self, name, *arguments):
        if getattr(self.functions, name)(*arguments) != 0:
            raise ValueError(self.functions.st_last_message().decode())

    def make(self, name, *arguments):
        """What a call leaves in its last argument, a pointer to a pointer."""
        made = ctypes.c_void_p()
        self.call(name, *arguments, ctypes.byref(made))
        return made
