# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.sample`` for logits on a GPU. The CPU draws from the largest logits, and gets the token that whole rows would give.

Top-k and min-p keep only tokens that are among these candidates. Penalties and bans can move n tokens, so these and n further candidates
are downloaded too. Top-p also needs the total weight of the other tokens, which the GPU sums in float32. The sum is then known to lie in an
interval. If both of its ends give the same nucleus, that is the CPU's nucleus. A row for which they differ, or whose nucleus has more
tokens than there are candidates, is downloaded whole.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import numpy

from .. import _engine
from .._search.inputs import is_sparse
from .views import _device_of, _is_available, _is_cupy, _is_tensor

_POSITIONAL = ("temperature", "top_k", "top_p", "min_p", "seed", "step", "leave_out")
_WITHOUT_TOKENS = {"temperature", "top_k", "top_p", "min_p", "seed", "step", "min_p_last", "temperature_last"}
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

    largest: Callable[[Any, int], Any]  # the sorted values and indices of the largest elements of each row
    exp: Callable[[Any], Any]
    concatenate: Callable[[Any, int], Any]
    cast: Callable[[Any, str], Any]
    download: Callable[[Any], Any]
    upload: Callable[[Any], Any]
    computes_in: tuple[str, ...] = ("float32", "float64")


class _Filters(NamedTuple):
    """The options of each row. `top_k` is 1 for greedy rows, and 0 without a limit."""

    temperature: Any
    top_k: Any
    top_p: Any
    min_p: Any


class _Candidates(NamedTuple):
    """What was downloaded, with one row per row of logits. `total` sums the weights relative to the last candidate's, each at most 1."""

    values: Any
    tokens: Any
    moved: Any
    moved_values: Any
    total: Any


def _mark_tokens(given: object, marks: Any) -> None:
    """Mark the tokens that an option names for any row: in lists, sets, arrays, masks or the keys of dicts.

    Raises TypeError or ValueError for other forms, and for invalid tokens.
    """
    if given is None:
        return

    if isinstance(given, (dict, set, frozenset)):
        given = list(given)
    if isinstance(given, (list, tuple)) and not all(isinstance(each, (int, numpy.generic)) for each in given):
        for each in given:
            _mark_tokens(each, marks)
        return

    array = numpy.asarray(given)
    if array.dtype == bool and array.shape[-1:] == marks.shape:
        marks |= array.reshape(-1, len(marks)).any(0)
    elif array.size > 0:
        if array.dtype.kind not in "iu" or array.min() < -1 or array.max() >= len(marks):
            raise ValueError("these are not token ids")
        marks[array[array >= 0]] = True  # -1 is padding


def _moved_tokens(options: Mapping[str, Any], vocabulary: int) -> Any:
    """Return the sorted tokens whose logits the options may change, or None if only the engine can tell."""
    marks = numpy.zeros(vocabulary, bool)
    try:
        # The prompt matters only for the repetition penalty. The generated tokens matter for all three penalties.
        repeats = numpy.any(numpy.not_equal(options.get("repetition_penalty", 1), 1))
        counts = any(numpy.any(options.get(name, 0)) for name in ("frequency_penalty", "presence_penalty"))
        for name in ["leave_out", "logit_bias", *["prompt"] * bool(repeats), *["generated"] * bool(repeats or counts)]:
            _mark_tokens(options.get(name), marks)
    except (TypeError, ValueError):
        return None
    return numpy.flatnonzero(marks)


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


def _download(library: Library, rows: Any, dtype: str, count: int, moved: Any, temperature: Any) -> _Candidates:
    """Download the `count` largest logits and those of the tokens `moved`, at once. With a temperature, also sum the weights."""
    values, tokens = library.largest(rows, count)
    parts = [values, tokens, *([rows[:, library.upload(moved)]] if len(moved) else [])]
    parts = [library.cast(part, dtype) for part in parts]

    if temperature is not None:
        scales = library.upload((1 / temperature[:, None]).astype(dtype))
        # Weights are relative to the last candidate's. The clip makes each candidate count as 1, and keeps exp from underflowing.
        weights = library.exp(((library.cast(rows, dtype) - parts[0][:, -1:]) * scales).clip(-80, 0))
        whole = rows.shape[1] // _BLOCK * _BLOCK
        parts += [weights[:, :whole].reshape(rows.shape[0], whole // _BLOCK, _BLOCK).sum(-1), weights[:, whole:]]

    packed = library.download(library.concatenate(parts, 1))
    values, tokens, moved_values, sums = numpy.split(packed, [count, 2 * count, 2 * count + len(moved)], 1)
    return _Candidates(values, tokens.astype("int64"), moved, moved_values, sums.sum(1, "float64"))


def _spread(found: _Candidates, vocabulary: int) -> Any:
    """Return whole rows, in which every logit that was not downloaded is minus infinity."""
    rows = numpy.full((len(found.values), vocabulary), -numpy.inf, found.values.dtype)
    numpy.put_along_axis(rows, found.tokens, found.values, 1)
    rows[:, found.moved] = found.moved_values
    return rows


def _rest(found: _Candidates, row: int, temperature: float) -> tuple[int, float, float]:
    """Return the last candidate that no option moves. Relative to its weight, also return that of all missing tokens, and its error."""
    values, tokens = found.values[row].astype("float64"), found.tokens[row]
    last = numpy.flatnonzero(~numpy.isin(tokens, found.moved))[-1] if len(found.moved) else -1
    if values[-1] == -math.inf:  # the tokens that were not downloaded are minus infinity too, and have no weight
        return tokens[last], 0, 0

    others = found.moved_values[row][~numpy.isin(found.moved, tokens)].astype("float64")
    with numpy.errstate(all="ignore"):  # infinite logits give NaN, which settles no row
        missing = found.total[row] - len(values) - numpy.exp((others - values[-1]) / temperature).sum()
        scale = numpy.exp((values[-1] - values[last]) / temperature)
    return tokens[last], max(missing, 0) * scale, found.total[row] * _SUM_ERROR * scale


def _settle(found: _Candidates, listed: Any, filters: _Filters, min_p_last: bool) -> tuple[Any, list[int]]:
    """Return the top-p that gives each row's nucleus among its candidates, and the rows for which that is not certain.

    `listed` has the tokens of each row that pass the filters before top-p, in rank order, and their probabilities.
    """
    top_p, unsettled = filters.top_p.copy(), []
    for row in numpy.flatnonzero(filters.top_k == 0).tolist():
        tokens, probabilities = listed[row]
        last, missing, error = _rest(found, row, filters.temperature[row])
        places = numpy.flatnonzero(tokens == last)
        if len(places) == 0:  # it was filtered out, and so would all missing tokens be
            continue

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
    """Return the tokens of each row that are left before top-p, and their probabilities. `tokens` names the columns, unless it is None."""
    changes = {name: each for name, each in options.items() if name not in _WITHOUT_TOKENS}
    min_p = numpy.where(filters.top_p < 1, 0, filters.min_p) if options.get("min_p_last") else filters.min_p
    columns, probabilities, counts = _engine.candidates(rows, filters.temperature, filters.top_k, 1, min_p, **changes)

    ends = numpy.cumsum(counts)[:-1]
    each_row = numpy.split(columns, ends)
    if tokens is not None:
        each_row = [names[each] for names, each in zip(tokens, each_row, strict=True)]
    return list(zip(each_row, numpy.split(probabilities, ends), strict=True))


def _draw(library: Library, logits: Any, dtype: str, options: Mapping[str, Any]) -> Any:
    """Return the tokens and their log probabilities as NumPy arrays, or None if the whole logits should be downloaded."""
    batch, vocabulary = tuple(logits.shape[:-1]), logits.shape[-1]
    filters = _filters_of(options, math.prod(batch)) if math.prod(batch) > 0 and vocabulary <= _EXACT_IN_FLOAT32 else None
    moved = _moved_tokens(options, vocabulary)
    if filters is None or moved is None:
        return None

    has_top_k, min_p_last = filters.top_k.all(), bool(options.get("min_p_last"))
    needs_total = ((filters.top_k == 0) & (filters.top_p < 1) & (min_p_last | (filters.min_p == 0))).any()
    count = max(int(filters.top_k.max()), 0 if has_top_k else min(_NUCLEUS_CANDIDATES, vocabulary // 8), 1) + len(moved)
    # Download whole rows if the candidates would be a quarter of them or more, or if summing the weights would take too much memory.
    if 4 * count >= vocabulary or (needs_total and math.prod(logits.shape) > _MAX_SUMMED):
        return None

    logits = logits.reshape(-1, vocabulary)
    found = _download(library, logits, dtype, count, moved, filters.temperature if needs_total else None)

    # Options that name tokens need rows that are indexed by token id. Otherwise the candidates can be the only columns.
    if all(each is None or name in _WITHOUT_TOKENS for name, each in options.items()):
        order = found.tokens.argsort(1)  # the draw, and ties, follow the order of tokens
        rows, tokens = numpy.take_along_axis(found.values, order, 1), numpy.take_along_axis(found.tokens, order, 1)
    else:
        rows, tokens = _spread(found, vocabulary), None

    # Without top-k, the result depends on the tokens that were not downloaded. Adjust top-p, or download the rows that remain uncertain.
    if not has_top_k:
        listed = _listed(rows.reshape(*batch, -1), tokens, filters, options)
        top_p, unsettled = _settle(found, listed, filters, min_p_last)
        options = {**options, "top_p": top_p}
        if unsettled:
            rows, tokens = _spread(found, vocabulary), None
            rows[unsettled] = library.download(library.cast(logits[library.upload(numpy.array(unsettled))], dtype))

    columns, log_probabilities = _engine.sample(rows.reshape(*batch, -1), **options)
    if tokens is not None:
        columns = numpy.take_along_axis(tokens, numpy.reshape(columns, (-1, 1)), 1).reshape(batch)
    return columns, log_probabilities


def sample_with(library: Library, logits: Any, arguments: tuple[Any, ...], options: Mapping[str, Any]) -> _engine.Sample:
    """Sample on the CPU, from as little of the logits as the options need. The results are arrays of the library."""
    options = {**dict(zip(_POSITIONAL, arguments, strict=False)), **options}
    dtype = str(logits.dtype).rpartition(".")[2]
    wide = {"float16": "float32", "bfloat16": "float32", "float32": "float32", "float64": "float64"}.get(dtype)

    drawn = _draw(library, logits, wide, options) if wide is not None and wide in library.computes_in and len(logits.shape) > 0 else None
    if drawn is None:
        drawn = _engine.sample(library.download(logits if wide is None else library.cast(logits, wide)), **options)
    return _engine.Sample(*(library.upload(numpy.asarray(each)) for each in drawn))


def torch_library(device: object) -> Library:
    """Return PyTorch's operations on a device."""
    torch = sys.modules["torch"]
    return Library(
        largest=_engine.topk,
        exp=torch.exp,
        concatenate=torch.cat,
        cast=lambda x, dtype: x.to(getattr(torch, dtype)),
        download=lambda x: x.detach().cpu().numpy(),
        upload=lambda x: torch.as_tensor(x, device=device),
    )


def cupy_library(cupy: Any) -> Library:
    """Return CuPy's operations on its current device."""
    return Library(_engine.topk, cupy.exp, cupy.concatenate, lambda x, dtype: x.astype(dtype, copy=False), cupy.asnumpy, cupy.asarray)


def sample(logits: Any, *arguments: Any, **options: Any) -> Any:
    """Sample from a GPU array of PyTorch or CuPy. Returns NotImplemented for others, or if the device is not available to the engine."""
    if not (_is_tensor(logits) or _is_cupy(logits)) or not _is_available(_device_of(logits)):
        return NotImplemented
    library = torch_library(logits.device) if _is_tensor(logits) else cupy_library(sys.modules["cupy"])

    def on_host(given: Any) -> Any:
        if isinstance(given, (list, tuple)):
            return [on_host(each) for each in given]
        if is_sparse(given) or not (_is_tensor(given) if _is_tensor(logits) else _is_cupy(given)):
            return given
        return library.download(library.cast(given, "float32") if "bfloat16" in str(given.dtype) else given)

    arguments, options = tuple(map(on_host, arguments)), {name: on_host(each) for name, each in options.items()}

    if _is_tensor(logits):
        return sample_with(library, logits, arguments, options)
    with logits.device:
        return sample_with(library, logits, arguments, options)
