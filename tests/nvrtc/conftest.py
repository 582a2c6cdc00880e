# SPDX-License-Identifier: AGPL-3.0-or-later
"""NVIDIA's compilers, where tools/get_nvrtc.sh has installed them."""

import os
from functools import partial
from pathlib import Path

import pytest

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

    def instructions(self, kernel):
        return cached(entry("nvdisasm", self.identity, kernel.cubin), partial(super().instructions, kernel))


def compiler_in(suffix):
    try:
        return CachingCompiler(f"{os.environ.get('ST_TEST_NVRTC') or CACHE / 'nvrtc'}{suffix}")
    except FileNotFoundError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def compiler():
    return compiler_in("")


@pytest.fixture(scope="session")
def older_compiler():
    """For GPUs before Turing."""
    return compiler_in("-12")
