# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's Tensor methods that are not implemented. Using one raises an AttributeError that says so.

Each is a descriptor, because a ``__getattr__`` on Tensor would slow down every other attribute.
"""
from __future__ import annotations

import typing

from ..._core.supported_packages import package_advice

NAMES = """
    ccol_indices chalf coalesce col_indices const_data_ptr crow_indices dense_dim dequantize dim_order geqrf grad_dtype hash_tensor i0 i0_
    igamma igamma_ igammac igammac_ imag indices int_repr ipu is_coalesced is_conj is_distributed is_mkldnn is_neg is_set_to is_signed
    is_sparse_csr map2_ module_load mtia orgqr ormqr output_nr q_per_channel_axis q_per_channel_scales q_per_channel_zero_points q_scale
    q_zero_point qscheme resize_as_sparse_ row_indices slice_inverse smm sparse_dim sparse_mask sparse_resize_ sparse_resize_and_clear_
    sspaddmm storage_type to_mkldnn to_padded_tensor to_sparse_bsc to_sparse_bsr to_sparse_csc to_sparse_csr unsafe_split_with_sizes xpu
""".split()


class Absent:
    """A method of PyTorch's tensors that SpiralTorch does not implement."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, instance: object, owner: type) -> typing.NoReturn:
        raise AttributeError(f"Tensor has no attribute {self.name!r}; SpiralTorch does not implement it{package_advice()}")
