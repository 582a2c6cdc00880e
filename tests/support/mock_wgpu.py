# SPDX-License-Identifier: AGPL-3.0-or-later
"""A mock of wgpu-native with a version that SpiralTorch must reject."""
import subprocess
from pathlib import Path

FILE_NAME = "libwgpu_native-release.so"
SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>

unsigned wgpuGetVersion(void) {
    static char anchor;
    Dl_info library;
    dladdr(&anchor, &library);
    fprintf(stderr, "version asked: %s\n", library.dli_fname);
    return 22u << 24 | 1u << 16;
}

void wgpuCreateInstance(void) { abort(); }
"""


def build(path: Path) -> Path:
    """Compile version 22.1.0. It prints its path when asked for its version, and aborts if it is used."""
    path.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", path, "-ldl"], input=SOURCE, text=True, check=True, timeout=900)
    return path
