# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.sample`` for tensors on a GPU."""
from __future__ import annotations

import typing

from .. import _engine
from .._core.dtypes import DTYPES
from .._core.errors import ArgumentError
from .._gpu.sampling import Library, sample_with
from .fallback import to_device
from .operators.joining import cat
from .ops import _wrap
from .tensor import Tensor


def sample(logits: Tensor, *arguments: typing.Any, **options: typing.Any) -> _engine.Sample:
    """Return the CPU's tokens and log probabilities, as tensors on the device of the logits."""
    if logits.requires_grad and _engine.is_recording():
        raise ArgumentError("logits: requires a gradient, which this function does not propagate; give logits.detach()")
    library = Library(
        owns=lambda x: isinstance(x, Tensor),
        largest=lambda x, count: _engine.sort(x, -1, True, 0, count),
        exp=Tensor.exp,
        concatenate=cat,
        cast=lambda x, dtype: x.to(DTYPES[dtype]),
        download=lambda x: x.numpy(force=True),
        upload=lambda x: to_device(x if isinstance(x, Tensor) else _wrap(x, DTYPES[x.dtype.name]), logits._device),
        copy=lambda x: x.reshape(-1).clone().reshape(x.shape),
        fill=Tensor.masked_fill_,
        computes_in=("float32",),
    )
    return sample_with(library, logits, arguments, options)
