# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.sample`` for logits on a GPU. The CPU draws from the largest logits, and gets the token that whole rows would give.

Top-k and min-p keep only tokens that are among these candidates. Tokens that are banned, or moved by a bias or a penalty, are first hidden
in a copy of the logits, so that they take no candidate's place. The logits of the moved ones are downloaded too.

Top-p also needs the total weight of the other tokens, which the GPU sums in float32. The sum is then known to lie in an interval. If both
of its ends give the same nucleus, that is the CPU's nucleus. A row for which they differ, or whose nucleus has more tokens than there are
candidates, is downloaded whole.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import numpy

from .. import _engine
from .._search.inputs import is_sparse
from .named_tokens import OPTIONS, NamedTokens, is_mask
from .views import _device_of, _is_available, _is_cupy, _is_tensor

_POSITIONAL = ("temperature", "top_k", "top_p", "min_p", "seed", "step", "leave_out")
_FILTERS_AND_SEED = {"temperature", "top_k", "top_p", "min_p", "seed", "step", "min_p_last", "temperature_last"}
_EXACT_IN_FLOAT32 = 1 << 24  # the largest vocabulary; token ids are downloaded as floats, in one array with the logits
_NUCLEUS_CANDIDATES = 1024  # the most candidates to download for a row without top-k
_MAX_SUMMED = 1 << 27  # logits; summing their weights takes several temporary arrays of that size
_BLOCK = 64  # weights per float32 sum; the CPU adds the sums in float64
# The relative error of the GPU's total, in units of 2^-23: 32 for a block's sum in any order, and 3 + 3.5 |x| for exp(x) as WGSL bounds it,
# with the rounding of x. Averaged by weight, |x| is at most the logarithm of the vocabulary size, 17.
_SUM_ERROR = 128 * 2.0**-23
_WEIGHT_ERROR = 2.0**-26  # of the CPU's total, whose weights are rounded to multiples of 2^-52


class Library(NamedTuple):
    """The operations of an array library that sampling needs, besides indexing, arithmetic, ``clip``, ``reshape`` and ``sum``."""

    owns: Callable[[Any], bool]
    largest: Callable[[Any, int], Any]  # the sorted values and indices of the largest elements of each row
    exp: Callable[[Any], Any]
    concatenate: Callable[[Any, int], Any]
    cast: Callable[[Any, str], Any]
    download: Callable[[Any], Any]
    upload: Callable[[Any], Any]  # also takes the library's own arrays
    copy: Callable[[Any], Any]  # contiguous
    fill: Callable[[Any, Any, float], object]  # in place, where a mask that broadcasts is true
    computes_in: tuple[str, ...] = ("float32", "float64")


class _Filters(NamedTuple):
    """The options of each row. `top_k` is 1 for greedy rows, and 0 without a limit."""

    temperature: Any
    top_k: Any
    top_p: Any
    min_p: Any


class _Candidates(NamedTuple):
    """What was downloaded. `moved_values` is flat. A row's `total` sums the weights relative to its last candidate's, each at most 1."""

    values: Any
    tokens: Any
    moved_values: Any
    total: Any


def _filters_of(options: Mapping[str, Any], rows: int) -> _Filters | None:
    """Return the filters, or None if a row has none, or an option is invalid or extreme. The engine then gets whole rows."""
    defaults = {"temperature": 1, "top_k": 0, "top_p": 1, "min_p": 0}
    try:
        given = [numpy.asarray(options.get(name, default)) for name, default in defaults.items()]
    except (TypeError, ValueError):
        return None
    if any(each.dtype.kind not in "iuf" or (each.ndim > 0 and each.size != rows) for each in given) or given[1].dtype.kind == "f":
        return None

    temperature, top_k, top_p, min_p = (numpy.broadcast_to(each.reshape(-1).astype("float64"), rows) for each in given)
    is_valid = ((temperature == 0) | ((temperature > 1e-30) & (temperature < 1e30))) & (top_k >= -1) & (top_p >= 0) & (top_p <= 1)
    top_k = numpy.where(temperature == 0, 1, top_k.clip(0, _EXACT_IN_FLOAT32)).astype("int64")
    if not (is_valid & ((top_k > 0) | (top_p < 1) | (min_p > 0))).all():
        return None

    filtering = numpy.where(temperature > 0, 1.0 if options.get("temperature_last") else temperature, 1.0)
    return _Filters(filtering, top_k, top_p, min_p)


def _hide(library: Library, rows: Any, named: NamedTokens) -> tuple[Any, Any]:
    """Return the rows with minus infinity for the banned and moved tokens, and the logits of the moved ones, or None if there are none."""
    if named.mask is None and len(named.banned) == 0 and len(named.moved) == 0:
        return rows, None

    rows = library.copy(rows)
    if named.mask is not None:
        library.fill(rows, library.upload(named.mask).reshape(-1, rows.shape[1]), -math.inf)

    flat, moved_values = rows.reshape(-1), None
    if len(named.banned) > 0:
        flat[library.upload(named.banned)] = -math.inf
    if len(named.moved) > 0:
        positions = library.upload(named.moved)
        moved_values = flat[positions]
        flat[positions] = -math.inf
    return flat.reshape(rows.shape), moved_values


def _download(library: Library, rows: Any, dtype: str, count: int, moved_values: Any, temperature: Any) -> _Candidates:
    """Download the `count` largest logits and those of the moved tokens, at once. With a temperature, also sum the weights."""
    parts = [library.cast(part, dtype) for part in library.largest(rows, count)]

    if temperature is not None:
        scales = library.upload((1 / temperature[:, None]).astype(dtype))
        # Weights are relative to the last candidate's. The clip makes each candidate count as 1, and keeps exp from underflowing.
        weights = library.exp(((library.cast(rows, dtype) - parts[0][:, -1:]) * scales).clip(-80, 0))
        whole = rows.shape[1] // _BLOCK * _BLOCK
        parts += [weights[:, :whole].reshape(rows.shape[0], whole // _BLOCK, _BLOCK).sum(-1), weights[:, whole:]]

    table = library.concatenate(parts, 1)
    flat, size = table.reshape(-1), math.prod(table.shape)
    packed = library.download(flat if moved_values is None else library.concatenate([flat, library.cast(moved_values, dtype)], 0))
    values, tokens, sums = numpy.split(packed[:size].reshape(table.shape), [count, 2 * count], 1)
    return _Candidates(values, tokens.astype("int64"), packed[size:], sums.sum(1, "float64"))


def _compact(found: _Candidates, moved: Any, vocabulary: int) -> tuple[Any, Any]:
    """Return rows of the downloaded logits, and the token of each. The draw, and ties, follow the order of tokens, so these are sorted.

    Rows are padded with minus infinity, whose token is `vocabulary`.
    """
    (rows, count), (moved_rows, moved_tokens) = found.values.shape, numpy.divmod(moved, vocabulary)
    moved_columns = count + numpy.arange(len(moved)) - moved_rows.searchsorted(numpy.arange(rows))[moved_rows]
    shape = rows, moved_columns.max(initial=count - 1) + 1

    values, tokens = numpy.full(shape, -math.inf, found.values.dtype), numpy.full(shape, vocabulary)
    values[:, :count] = found.values
    tokens[:, :count] = numpy.where(found.values == -math.inf, vocabulary, found.tokens)  # a hidden token may be a moved one
    values[moved_rows, moved_columns], tokens[moved_rows, moved_columns] = found.moved_values, moved_tokens

    order = tokens.argsort(1)
    return numpy.take_along_axis(values, order, 1), numpy.take_along_axis(tokens, order, 1)


def _spread(found: _Candidates, moved: Any, vocabulary: int, unsettled: list[int], whole: Any) -> tuple[Any, Any]:
    """Return the same for columns that are all tokens. The unsettled rows are `whole`, and the others have only the downloaded logits."""
    rows = numpy.full((len(found.values), vocabulary), -math.inf, found.values.dtype)
    numpy.put_along_axis(rows, found.tokens, found.values, 1)
    rows[unsettled] = whole
    rows.reshape(-1)[moved] = found.moved_values
    return rows, numpy.broadcast_to(numpy.arange(vocabulary), rows.shape)


def _settle(found: _Candidates, listed: Any, filters: _Filters, min_p_last: bool) -> tuple[Any, list[int]]:
    """Return the top-p that gives each row's nucleus among its candidates, and the rows for which that is not certain.

    `listed` has the tokens of each row that pass the filters before top-p, in rank order, and their probabilities.
    """
    top_p, unsettled = filters.top_p.copy(), []
    for row in numpy.flatnonzero(filters.top_k == 0).tolist():
        tokens, probabilities = listed[row]
        places = numpy.flatnonzero(tokens == found.tokens[row, -1])
        # If the last candidate has no weight, or was filtered out, the same holds for all missing tokens.
        if found.values[row, -1] == -math.inf or len(places) == 0:
            continue
        missing, error = max(found.total[row] - found.values.shape[1], 0), found.total[row] * _SUM_ERROR

        # Rescale top-p from all tokens to the candidates. The row is settled if both ends of the error interval give the same nucleus,
        # and it ends before the last candidate.
        share = top_p[row] * (1 + missing * probabilities[places[0]])
        margin = top_p[row] * error * probabilities[places[0]] + share * _WEIGHT_ERROR
        low, high = probabilities.cumsum().searchsorted([share - margin, share + margin])
        if low == high < places[0] and share + margin < 1 and (min_p_last or filters.min_p[row] == 0):
            top_p[row] = share
        else:
            unsettled.append(row)
    return top_p, unsettled


def _listed(rows: Any, tokens: Any, filters: _Filters, options: Mapping[str, Any]) -> list[tuple[Any, Any]]:
    """Return the tokens of each row that are left before top-p, and their probabilities. `tokens` names the columns."""
    changes = {name: each for name, each in options.items() if name not in _FILTERS_AND_SEED}
    min_p = numpy.where(filters.top_p < 1, 0, filters.min_p) if options.get("min_p_last") else filters.min_p
    columns, probabilities, counts = _engine.candidates(rows, filters.temperature, filters.top_k, 1, min_p, **changes)

    ends = numpy.cumsum(counts)[:-1]
    each_row = [names[each] for names, each in zip(tokens, numpy.split(columns, ends), strict=True)]
    return list(zip(each_row, numpy.split(probabilities, ends), strict=True))


def _draw(library: Library, logits: Any, dtype: str, options: Mapping[str, Any]) -> Any:
    """Return the tokens and their log probabilities as NumPy arrays, or None if the whole logits should be downloaded."""
    batch, vocabulary = tuple(logits.shape[:-1]), logits.shape[-1]
    filters = _filters_of(options, math.prod(batch)) if math.prod(batch) > 0 and vocabulary <= _EXACT_IN_FLOAT32 else None
    if filters is None:
        return None
    try:
        named = NamedTokens(options, tuple(logits.shape), library.owns)
    except (TypeError, ValueError):
        return None

    has_top_k, min_p_last = filters.top_k.all(), bool(options.get("min_p_last"))
    needs_total = ((filters.top_k == 0) & (filters.top_p < 1) & (min_p_last | (filters.min_p == 0))).any()
    count = max(int(filters.top_k.max()), 0 if has_top_k else min(_NUCLEUS_CANDIDATES, vocabulary // 8), 1)
    # Download whole rows if a quarter of them or more is needed, or if summing the weights would take too much memory.
    if 4 * (count + len(named.moved) // math.prod(batch)) >= vocabulary or (needs_total and math.prod(logits.shape) > _MAX_SUMMED):
        return None

    logits, moved_values = _hide(library, logits.reshape(-1, vocabulary), named)
    found = _download(library, logits, dtype, count, moved_values, filters.temperature if needs_total else None)
    rows, tokens = _compact(found, named.moved, vocabulary)
    given = options
    options = {name: each for name, each in given.items() if name not in OPTIONS} | named.renamed(tokens, vocabulary)

    # Without top-k, the result depends on the tokens that were not downloaded. Adjust top-p, or download the rows that remain uncertain.
    if not has_top_k:
        listed = _listed(rows.reshape(*batch, -1), tokens, filters, options)
        options["top_p"], unsettled = _settle(found, listed, filters, min_p_last)
        if unsettled:
            whole = library.download(library.cast(logits[library.upload(numpy.array(unsettled))], dtype))
            rows, tokens = _spread(found, named.moved, vocabulary, unsettled, whole)
            options = {**given, "top_p": options["top_p"], "leave_out": None}

    columns, log_probabilities = _engine.sample(rows.reshape(*batch, -1), **options)
    return numpy.take_along_axis(tokens, numpy.reshape(columns, (-1, 1)), 1).reshape(batch), log_probabilities


def _on_host(library: Library, given: Any) -> Any:
    """Return an option with the library's dense arrays downloaded."""
    if isinstance(given, (list, tuple)):
        return given if set(map(type, given)) <= {int, float} else [_on_host(library, each) for each in given]
    if not library.owns(given) or is_sparse(given):
        return given
    return library.download(library.cast(given, "float32") if "bfloat16" in str(given.dtype) else given)


def sample_with(library: Library, logits: Any, arguments: tuple[Any, ...], options: Mapping[str, Any]) -> _engine.Sample:
    """Sample on the CPU, from as little of the logits as the options need. The results are arrays of the library."""
    options = {**dict(zip(_POSITIONAL, arguments, strict=False)), **options}
    has_mask = is_mask(options.get("leave_out"), tuple(logits.shape), library.owns)  # it stays on the device, if the logits do
    options = {name: each if name == "leave_out" and has_mask else _on_host(library, each) for name, each in options.items()}

    dtype = str(logits.dtype).rpartition(".")[2]
    wide = {"float16": "float32", "bfloat16": "float32", "float32": "float32", "float64": "float64"}.get(dtype)

    drawn = _draw(library, logits, wide, options) if wide is not None and wide in library.computes_in and len(logits.shape) > 0 else None
    if drawn is None:
        options["leave_out"] = _on_host(library, options.get("leave_out"))
        drawn = _engine.sample(library.download(logits if wide is None else library.cast(logits, wide)), **options)
    return _engine.Sample(*(library.upload(numpy.asarray(each)) for each in drawn))


def torch_library(device: object) -> Library:
    """Return PyTorch's operations on a device."""
    torch = sys.modules["torch"]
    return Library(
        owns=_is_tensor,
        largest=_engine.topk,
        exp=torch.exp,
        concatenate=torch.cat,
        cast=lambda x, dtype: x.to(getattr(torch, dtype)),
        download=lambda x: x.detach().cpu().numpy(),
        upload=lambda x: torch.as_tensor(x, device=device),
        copy=lambda x: x.clone(memory_format=torch.contiguous_format),
        fill=torch.Tensor.masked_fill_,
    )


def cupy_library(cupy: Any) -> Library:
    """Return CuPy's operations on its current device."""
    return Library(
        owns=lambda x: isinstance(x, cupy.ndarray),
        largest=_engine.topk,
        exp=cupy.exp,
        concatenate=cupy.concatenate,
        cast=lambda x, dtype: x.astype(dtype, copy=False),
        download=cupy.asnumpy,
        upload=cupy.asarray,
        copy=lambda x: x.copy(order="C"),
        fill=lambda x, mask, value: cupy.copyto(x, value, where=mask),
    )


def sample(logits: Any, *arguments: Any, **options: Any) -> Any:
    """Sample from a GPU array of PyTorch or CuPy. Returns NotImplemented for others, or if the device is not available to the engine."""
    if not (_is_tensor(logits) or _is_cupy(logits)) or not _is_available(_device_of(logits)):
        return NotImplemented
    if _is_tensor(logits):
        return sample_with(torch_library(logits.device), logits, arguments, options)
    with logits.device:
        return sample_with(cupy_library(sys.modules["cupy"]), logits, arguments, options)
