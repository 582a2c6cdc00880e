# SPDX-License-Identifier: AGPL-3.0-or-later
"""The hooks of scipy_patch.py for medians by label and by bin."""
from __future__ import annotations

import sys
from typing import Any

import numpy as np

from .. import _engine
from .._core.declined import TOO_SMALL, bypass, require
from .._inputs.base import native
from .._select.accepted_arrays import NDArray, dropping_subclass
from .._select.presorted import PRESORTED, looks_presorted
from .._select.quantile_rules import ORIGINALS, middle_quantiles
from .hooks import hook, require_gain, size_of
from .scipy_inputs import array_of

_MIN_GROUPED = 3072


def _select(values: NDArray, q: tuple[float, ...], keys: NDArray, nan: Any) -> tuple[NDArray, NDArray]:
    """Return the distinct keys, and the elements at the quantiles q for each, with the shape (quantiles, keys)."""
    found = _engine.quantile(native(values).ravel(), q, by=native(keys).ravel(), method="nearest", nan=nan, device="cpu")
    return found.keys, found.values


@hook("scipy.ndimage", "median", min_size=_MIN_GROUPED)
def _median_by_labels(input: Any, labels: Any = None, index: Any = None) -> Any:
    """Reduce each label to its extremes and its middle two. SciPy gets the same results from those, even for labels that are absent."""
    require(labels is not None and index is not None and not np.isscalar(index), "one median is asked for, which SciPy leaves to NumPy")
    require(isinstance(input, np.ndarray), f"the input's type is {type(input).__name__}")
    values, keys = np.broadcast_arrays(array_of(input), dropping_subclass(labels, "bBhHiIlLqQ"))
    require(np.asarray(index).dtype.kind in "iu", "index does not consist of integers")
    require_gain(values.size >= 8 * np.size(index), "there are few elements for each label")
    require_gain(not looks_presorted(values, -1), PRESORTED)
    distinct, kept = _select(values, (0, *middle_quantiles(values.size), 1), keys, "error")
    require(distinct.max() < np.iinfo(keys.dtype).max - 1, "a label is near the limit of its dtype")  # SciPy adds 2
    with bypass:
        return sys.modules["scipy.ndimage"].median(kept.astype(values.dtype), np.broadcast_to(distinct, kept.shape), index)


def _bin_medians(values: NDArray, bins: NDArray, count: int, omits_nan: bool) -> NDArray:
    distinct, (lower, upper) = _select(values, middle_quantiles(values.size), bins, "omit" if omits_nan else "error")
    require(not np.isnan(lower).any(), "a bin has only NaN")
    if values.dtype.kind != "f":  # SciPy may add them in their own dtype
        limits = np.iinfo(values.dtype)
        require(max(limits.min, -2**53) <= 2 * int(lower.min()) and 2 * int(upper.max()) <= min(limits.max, 2**53), "a sum overflows")
    medians = np.full(count, np.nan)
    with np.errstate(all="raise", under="ignore"):
        medians[distinct] = (lower + upper) / 2
    return medians


def _binned(name: str, samples: tuple[Any, ...], values: Any, statistic: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """Let SciPy assign the bins by counting, and replace its counts."""
    omits_nan = statistic == ORIGINALS["nanmedian"]
    require(omits_nan or statistic in ("median", ORIGINALS["median"]), "the statistic is not a median")
    require_gain(omits_nan or size_of(values) >= _MIN_GROUPED, TOO_SMALL)  # SciPy calls nanmedian once for each bin
    rows = array_of(values)
    require(rows.ndim <= 2, "values has more than two axes")
    require_gain(omits_nan or not looks_presorted(rows, -1), PRESORTED)
    with bypass:
        counted = getattr(sys.modules["scipy.stats"], name)(*samples, rows, "count", *args, **kwargs)
    inner = counted.statistic.shape[rows.ndim - 1:]
    padded = tuple(length + 2 for length in inner)  # outliers have their own bins
    bins = counted.binnumber if counted.binnumber.ndim == 1 else np.ravel_multi_index(tuple(counted.binnumber), padded)
    medians = np.array([_bin_medians(row, bins, int(np.prod(padded)), omits_nan) for row in np.atleast_2d(rows)]).reshape(-1, *padded)
    return counted._replace(statistic=medians[(slice(None), *[slice(1, -1)] * len(inner))].reshape(counted.statistic.shape))


@hook("scipy.stats", "binned_statistic", min_size=0)
def _binned_statistic(x: Any, values: Any, statistic: Any = "mean", *args: Any, **kwargs: Any) -> Any:
    return _binned("binned_statistic", (x,), values, statistic, args, kwargs)


@hook("scipy.stats", "binned_statistic_2d", min_size=0)
def _binned_statistic_2d(x: Any, y: Any, values: Any, statistic: Any = "mean", *args: Any, **kwargs: Any) -> Any:
    return _binned("binned_statistic_2d", (x, y), values, statistic, args, kwargs)


@hook("scipy.stats", "binned_statistic_dd", min_size=0)
def _binned_statistic_dd(sample: Any, values: Any, statistic: Any = "mean", *args: Any, **kwargs: Any) -> Any:
    return _binned("binned_statistic_dd", (sample,), values, statistic, args, kwargs)
