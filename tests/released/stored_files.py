# SPDX-License-Identifier: AGPL-3.0-or-later
"""For the tests of 0.5.0's and later files: the rows of the stored indexes, verdicts on made-up GPUs, and tuning files of another CPU."""
import ctypes
import os
import re
import shutil
import subprocess
import sys
import time

import numpy as np
import pytest

from library import DeviceCaps, DeviceInfo, Library, own_environment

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


def printed(state, source, **variables):
    return subprocess.run([sys.executable, "-c", source], env=own_environment(state, **variables), capture_output=True, text=True,
                          check=True, timeout=600).stdout


def as_if_written_here(path, writer, state):
    """Return the text of a stored file, with this CPU's name, instruction set and kernel version in place of the three in `writer`."""
    source = "import spiraltorch as st; print(*st._engine.Survey(['topk'], ['float32'], None, [(1, 1)], [1], 'cpu', 1, 1).device, sep='|')"
    _, cpu, _, isa, kernels = printed(state, source).strip().split("|")
    text = path.read_text(encoding="utf-8").replace(writer[1], isa).replace(writer[2], kernels).replace(writer[0], cpu)
    return text.replace('"sg":true', '"sg":false') if isa == "portable" else text


def renewed(rules):
    """Return the text of rules as if they were learned yesterday, because they expire."""
    return re.sub(r"\d{4}-\d\d-\d\d", time.strftime("%Y-%m-%d", time.gmtime(time.time() - 86400)), rules)
