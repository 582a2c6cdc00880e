# SPDX-License-Identifier: AGPL-3.0-or-later
"""The ``*_copy`` functions: each view operator, followed by a copy."""
from __future__ import annotations

import typing

from ..ops import Tensor
from . import complex_numbers, shapes  # noqa: F401 - they declare the views
from .table import FUNCTIONS, METHODS, op


def _declare_copy(name: str) -> None:
    view = FUNCTIONS.get(name) or METHODS[name]

    def copy(x: Tensor, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        result = view(x, *args, **keywords)
        return tuple(each.clone() for each in result) if isinstance(result, tuple) else result.clone()

    copy.__doc__ = f"Like ``{name}``, but the result is always a copy."
    op(f"{name}_copy", method=name == "narrow")(copy)


for _name in ("as_strided diagonal expand narrow permute select split split_with_sizes squeeze t transpose unbind unfold unsqueeze view "
              "view_as_complex view_as_real").split():
    _declare_copy(_name)


@op(method=False)
def alias_copy(x: Tensor) -> Tensor:
    """Return a copy, like ``clone``."""
    return x.clone()
