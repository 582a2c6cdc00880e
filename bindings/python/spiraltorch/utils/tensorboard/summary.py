# SPDX-License-Identifier: AGPL-3.0-or-later
"""The part of ``torch.utils.tensorboard.summary`` that Lightning uses."""
from __future__ import annotations

import typing

from . import _arrays, _backend

__all__ = ["hparams"]


def hparams(hparam_dict: dict[str, typing.Any], metric_dict: dict[str, typing.Any]) -> tuple[typing.Any, ...]:
    """Return the summaries of an experiment, of its start and of its end, as protocol buffers of the package that writes the logs."""
    return tuple(_backend.summary.hparams(*_arrays((hparam_dict, metric_dict))))
