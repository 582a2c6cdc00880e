# SPDX-License-Identifier: AGPL-3.0-or-later
"""Loads the families of operators, and makes their entries in the table methods of a class. tools/write_stubs.py writes methods.pyi."""
from __future__ import annotations

from .._core import placement
from . import creation, random, shared_memory, sparse, storage  # noqa: F401
from .base import TensorBase
from .fallback import with_retry
from .operators import (  # noqa: F401
    absent, activations, binary, comparisons, complex_numbers, conversions, copies, deprecated, deviations, factorizations, joining,
    linear_systems, lu, matrix_functions, products, reductions, scans, scatter, shapes, sorting, special, spectrograms, syntax, table,
    unary,
)


class TensorMethods(TensorBase):
    """The methods that the operator table declares."""


for _name in absent.NAMES:
    setattr(TensorMethods, _name, absent.Absent(_name))
for _name, _method in table.METHODS.items():
    setattr(TensorMethods, _name, _method)


def _wrap_methods() -> None:
    """Let methods fall back to the host. Until a GPU is used, they do without the cost of a wrapper."""
    for name, method in table.METHODS.items():
        setattr(TensorMethods, name, with_retry(method))


if placement.opened:
    _wrap_methods()
else:
    placement.on_first_gpu.append(_wrap_methods)
