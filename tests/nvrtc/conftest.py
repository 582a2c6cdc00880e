# SPDX-License-Identifier: AGPL-3.0-or-later
"""NVIDIA's compilers as fixtures. A test is skipped if its compiler is not installed."""

import pytest

from caching_compiler import installed_compiler


def compiler_in(suffix):
    try:
        return installed_compiler(suffix)
    except FileNotFoundError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def compiler():
    return compiler_in("")


@pytest.fixture(scope="session")
def older_compiler():
    """For GPUs before Turing."""
    return compiler_in("-12")
