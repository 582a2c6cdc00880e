# SPDX-License-Identifier: AGPL-3.0-or-later
"""The rows of the stored indexes, and the writing of verdicts on made-up GPUs, for the tests of 0.5.0's and later files."""
import ctypes
import os
import shutil

import numpy as np
import pytest

from library import DeviceCaps, DeviceInfo, Library

ROWS = (np.arange(12 * 32).reshape(12, 32) ** 2 % 1009 - 504).astype("f4")
PASSED, FAILED, TUNED = 1, 2, 3
BACKENDS = {"wgpu": 2, "cuda": 3, "hip": 4}

needs_wgpu = pytest.mark.skipif("wgpu: no" in Library().features(), reason="this build has no WebGPU backend")


def check_rows(index, rows):
    names = [f"row {row}" for row in rows]
    assert len(index) == len(rows) and [index[name].tolist() for name in names] == ROWS[rows].tolist()
    assert index.search(ROWS[rows], 1).ids[:, 0].tolist() == names


def save_over(loaded, found, folder):
    """Load a copy of one stored file, add row 11, and save after a copy of another has taken its place. Return the path."""
    from spiraltorch import Index

    path = shutil.copyfile(loaded, folder / loaded.name)
    index = Index.load(path)
    index.add(ROWS[11], ids=["row 11"])
    os.replace(shutil.copyfile(found, folder / found.name), path)
    index.save()
    return path


def record_verdict(verdict, backend, name, driver=""):
    device = DeviceInfo(struct_size=ctypes.sizeof(DeviceInfo), backend=backend.encode(), name=name.encode(), driver=driver.encode(),
                        available=1, caps=DeviceCaps(struct_size=ctypes.sizeof(DeviceCaps), backend=BACKENDS[backend]))
    Library().call("st_device_record_verdict", ctypes.byref(device), verdict)
