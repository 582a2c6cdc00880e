# SPDX-License-Identifier: AGPL-3.0-or-later
"""What ``torch.ops`` answers for an operator that is not implemented."""
from __future__ import annotations

import typing

from .._core.supported_packages import package_advice


class AbsentOperator:
    """An operator, or one of its overloads such as ``default``. Libraries name these at import, so only a call raises."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __call__(self, *args: object, **keywords: object) -> typing.NoReturn:
        raise NotImplementedError(f"{self._name}: SpiralTorch does not implement this compiled operator{package_advice()}")

    def __getattr__(self, overload: str) -> AbsentOperator:
        if overload.startswith("_"):
            raise AttributeError(overload)
        return AbsentOperator(f"{self._name}.{overload}")


class Namespace:
    """The operators of one library."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> AbsentOperator:
        if name.startswith("__"):
            raise AttributeError(name)
        return AbsentOperator(f"torch.ops.{self._name}.{name}")


_Function = typing.TypeVar("_Function", bound=typing.Callable[..., object])


def operator(function: _Function) -> _Function:
    """Give an implemented operator its overload ``default``."""
    vars(function)["default"] = function
    return function
