# SPDX-License-Identifier: AGPL-3.0-or-later
"""The fixture that the tests of the mesh share."""
import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest


@pytest.fixture
def make() -> Iterator[Callable[..., Any]]:
    """A function that creates a mesh Agent, which is closed after the test."""
    from spiraltorch.mesh import Agent  # pytest may load this file before the build is on sys.path

    with contextlib.ExitStack() as stack:
        yield lambda *arguments, **options: stack.enter_context(Agent(*arguments, **options))
