# SPDX-License-Identifier: AGPL-3.0-or-later
"""What run.sh has built, under wine; test_files.py also runs on Windows itself.

ST_TEST_WINDOWS is the program for Windows, SPIRALTORCH the one for Linux.
"""
import os
import subprocess
from pathlib import Path

import numpy as np
import pytest
from project_paths import CACHE

EXE = Path(os.environ["ST_TEST_WINDOWS"])
WINE = [] if os.name == "nt" else ["wine"]


class Windows:
    """Starts programs in a folder of drive C:, which is `folder` here and `path` there."""

    def __init__(self, folder):
        self.folder, self.path = folder, "C:\\tests\\" + folder.name if WINE else str(folder)
        self.env = {**os.environ, "SPIRALTORCH_HOME": self.path + "\\state"}
        self.env.pop("PYTHONPATH", None)  # CTest names the Linux build's package, which would hide an installed wheel
        self.program = "Z:" + str(EXE).replace("/", "\\") if WINE else str(EXE)

    def start(self, *words, program=EXE, **options):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return subprocess.Popen([*WINE, program, *words], cwd=self.folder, env=self.env, **{**pipes, **options})

    def __call__(self, *words, given=b"", program=EXE):
        """Status, output and messages."""
        process = self.start(*words, program=program)
        out, err = process.communicate(given, timeout=900)
        return process.returncode, out, err.decode(errors="replace")

    def names(self):
        return sorted(path.name for path in self.folder.iterdir())


@pytest.fixture
def windows(tmp_path):
    folder = Path(os.environ["WINEPREFIX"], "drive_c/tests", f"{tmp_path.name}{os.getpid()}") if WINE else tmp_path / "work"
    folder.mkdir(parents=True)
    np.save(folder / "x.npy", np.array([3, 9, 1, 7], np.float32))
    return Windows(folder)


@pytest.fixture
def on_lavapipe(windows):
    """Like `windows`, but programs search for wgpu-native themselves, and Wine passes its Vulkan calls to lavapipe."""
    driver = next(Path("/usr/share/vulkan/icd.d").glob("lvp_icd*x86_64.json"), None)
    if driver is None or "DISPLAY" not in os.environ:
        pytest.skip("needs lavapipe and an X server (Debian: mesa-vulkan-drivers xvfb xauth)")
    del windows.env["ST_WGPU_LIBRARY"]
    windows.env.update(VK_ICD_FILENAMES=str(driver), XDG_RUNTIME_DIR=str(windows.folder), MESA_SHADER_CACHE_DIR=str(CACHE / "mesa"))
    return windows
