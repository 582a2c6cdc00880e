# SPDX-License-Identifier: AGPL-3.0-or-later
"""NVIDIA's compilers, where tools/get_nvrtc.sh has installed them."""

import os

import pytest

import nvrtc
from project_paths import CACHE


def compiler_in(suffix):
    try:
        return nvrtc.Compiler(f"{os.environ.get('ST_TEST_NVRTC') or CACHE / 'nvrtc'}{suffix}")
    except FileNotFoundError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def compiler():
    return compiler_in("")


@pytest.fixture(scope="session")
def older_compiler():
    """For GPUs before Turing."""
    return compiler_in("-12")
