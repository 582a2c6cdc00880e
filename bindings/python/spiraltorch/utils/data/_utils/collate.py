# SPDX-License-Identifier: AGPL-3.0-or-later
"""Conversion of samples to tensors."""
from __future__ import annotations

import collections.abc
import copy
import numbers
import typing

from ...._core.dtypes import numpy
from ...._core.errors import ArgumentError
from ...._core.exports import set_module
from ...._core.masks import unmasked_array
from ...._tensor.functions import stack, tensor
from ...._tensor.tensor import Tensor

_NUMBERS = (numbers.Number, numpy.bool_)  # what an array of objects may hold, such as a row of a mixed table


def _like(sample: typing.Any, fields: typing.Any) -> typing.Any:
    """Return a dict or list of new fields. Named tuples and mutable mappings keep their type."""
    if hasattr(sample, "_fields"):
        return type(sample)(*fields)
    if type(sample) is dict or not isinstance(sample, collections.abc.MutableMapping):
        return fields
    result, items = copy.copy(sample), dict(sample)
    try:
        collections.abc.MutableMapping.update(result, fields)  # the mapping's own update may differ: that of a Counter adds
    except TypeError:  # it does not take tensors
        return fields
    if any(sample[name] is field is not items[name] for name, field in fields.items()):  # the copy shares the sample's storage
        sample.update(items)
        return fields
    return result


def default_collate(batch: typing.Sequence[typing.Any]) -> typing.Any:
    """Combine a list of samples into one batch.

    Tensors are stacked, numbers and arrays become a tensor, and strings stay a sequence. Lists, tuples and dicts are collated field by
    field. Raises ValueError if the samples differ in shape or length.
    """
    first = batch[0]
    if isinstance(first, Tensor):
        return stack(batch)
    if isinstance(first, collections.abc.Mapping):
        return _like(first, {name: default_collate([item[name] for item in batch]) for name in first})
    if isinstance(first, (str, bytes)):
        return batch
    if isinstance(first, (tuple, list)):
        if len(lengths := set(map(len, batch))) > 1:
            raise ArgumentError(f"batch: has samples of the lengths {sorted(lengths)}; pad them, for example in a collate_fn")
        return _like(first, [default_collate(field) for field in zip(*batch, strict=True)])
    array = unmasked_array(batch, "batch")
    if array.dtype.kind in "SU" or (array.dtype.kind == "O" and not all(isinstance(item, _NUMBERS) for item in array.flat)):
        raise TypeError(f"batch: cannot make a tensor of {type(first).__name__}; convert the samples, or pass a collate_fn")

    # Mixed scalars promote as in ``tensor``, unless the first is a float.
    is_mixed = array.dtype == "f8" and isinstance(first, (int, numpy.generic)) and not isinstance(first, float)
    return tensor(list(batch) if is_mixed else array)


def default_convert(data: object) -> typing.Any:
    """Return an unbatched sample with tensors in place of NumPy's numeric arrays and scalars. As in PyTorch, plain tuples become lists."""
    if isinstance(data, (numpy.ndarray, numpy.generic)):
        return data if data.dtype.kind in "OSU" else tensor(data)
    if isinstance(data, collections.abc.Mapping):
        return _like(data, {name: default_convert(value) for name, value in data.items()})
    return _like(data, list(map(default_convert, data))) if isinstance(data, (tuple, list)) else data


set_module("spiraltorch.utils.data.dataloader", default_collate, default_convert)
