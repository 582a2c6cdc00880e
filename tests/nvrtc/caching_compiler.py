# SPDX-License-Identifier: AGPL-3.0-or-later
"""NVIDIA's compilers, where tools/get_nvrtc.sh has installed them. Their results are cached."""

import os
from functools import partial
from pathlib import Path

import nvrtc
from compiler_cache import cached, entry
from project_paths import CACHE


class CachingCompiler(nvrtc.Compiler):
    def __init__(self, folder):
        super().__init__(folder)
        packages = sorted(path.name for path in Path(folder).glob("*.dist-info"))
        self.identity = self.version, packages, Path(nvrtc.__file__).read_bytes()

    def compile(self, text, architecture):
        return cached(entry("nvrtc", self.identity, text, architecture), partial(super().compile, text, architecture))

    def listing(self, kernel):
        return cached(entry("nvdisasm", self.identity, kernel.cubin), partial(super().listing, kernel))


def installed_compiler(suffix=""):
    """Return the compiler in the cache directory, or in the folder that ST_TEST_NVRTC names. Raise FileNotFoundError if there is none."""
    return CachingCompiler(f"{os.environ.get('ST_TEST_NVRTC') or CACHE / 'nvrtc'}{suffix}")
