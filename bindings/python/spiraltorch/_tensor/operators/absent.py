# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's Tensor methods that are not implemented. Using one raises an AttributeError that says so.

Each is a descriptor, because a ``__getattr__`` on Tensor would slow down every other attribute.
"""
from __future__ import annotations

import typing

from ..._core.exports import SUPPORTED

NAMES = """
    ccol_indices chalf coalesce col_indices crow_indices dense_dim dequantize dim_order hash_tensor indices int_repr
    is_coalesced is_set_to qscheme row_indices smm sparse_dim sparse_mask sspaddmm to_mkldnn to_padded_tensor to_sparse_bsc
    to_sparse_bsr to_sparse_csc to_sparse_csr
""".split()


class Absent:
    """A method of PyTorch's tensors that SpiralTorch does not implement."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, instance: object, owner: type) -> typing.NoReturn:
        raise AttributeError(f"Tensor has no attribute {self.name!r}; SpiralTorch does not implement it "
                             f"(see docs/ml/operators.md; {SUPPORTED})")
