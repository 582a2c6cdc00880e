# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operators that libraries compile against PyTorch, like ``torch.ops``. No such library is ever loaded.

Those of torchvision are reimplemented, in ``ops.torchvision`` and ``ops.image``. Calling any other raises NotImplementedError.
"""
from __future__ import annotations

import os
from pathlib import Path

from . import image as image, torchvision as torchvision
from ._namespace import Namespace

__all__ = ["image", "load_library", "torchvision"]


def load_library(path: str | os.PathLike[str]) -> None:
    """Accept an extension of torchvision without loading it. Raises OSError for any other library, which would need PyTorch."""
    file = Path(path)
    if file.parent.name != "torchvision" or file.name.partition(".")[0].removesuffix("_stable") not in ("_C", "image"):
        raise OSError(f"path: {file} is compiled against PyTorch, and SpiralTorch cannot load it")


def __getattr__(name: str) -> Namespace:
    if name.startswith("__"):
        raise AttributeError(name)
    return Namespace(name)
