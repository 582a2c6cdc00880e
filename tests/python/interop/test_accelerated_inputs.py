# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every hook of accelerate() takes memory maps and swapped byte order, and gives the original's types for them and for subclasses."""
import functools
import importlib
import itertools

import numpy as np
import pytest
from hook_checks import compare, late

VALUES = np.random.default_rng(0).integers(0, 400, (8, 9)) / 4
LABELS = np.arange(72).reshape(8, 9) % 5


class Tagged(np.ndarray):
    pass


@pytest.fixture(name="common")
def common_inputs(tmp_path):
    """Return what all hooks take."""
    np.save(tmp_path / "native.npy", VALUES)
    np.save(tmp_path / "swapped.npy", VALUES.astype(">f4"))
    return [np.load(tmp_path / "native.npy", mmap_mode="r"), np.load(tmp_path / "swapped.npy", mmap_mode="r"), VALUES.astype(">f8"),
            VALUES.astype(">i4")]


# The function, its further arguments, and whether the original ignores subclasses.
CALLS = [
    ("numpy.median", (0,), False), ("numpy.nanmedian", (), False), ("numpy.nanpercentile", ([25, 50], 1), False),
    ("numpy.argsort", (0, "stable"), False), ("bottleneck.move_median", (4, 2), True), ("numbagg.nanquantile", ([0.25, 0.5], 0), False),
    ("scipy.ndimage.median_filter", (3,), True), ("scipy.ndimage.rank_filter", (2, 3), True),
    ("scipy.ndimage.percentile_filter", (30, 3), True), ("scipy.ndimage.generic_filter", (np.median, 2), True),
    ("scipy.signal.medfilt", (3,), True), ("scipy.signal.medfilt2d", (3,), True), ("scipy.ndimage.median", (LABELS, [1, 3]), False),
    ("scipy.stats.iqr", (0,), False), ("scipy.stats.median_abs_deviation", (1,), False),
    ("scipy.stats.rankdata", ("min",), True), ("scipy.stats.trim_mean", (0.25, 1), False), ("astropy.stats.sigma_clip", (1.2,), False),
]


@pytest.mark.parametrize(("name", "arguments", "ignores_subclasses"), CALLS, ids=[name for name, _, _ in CALLS])
def test_inputs(common, name, arguments, ignores_subclasses):
    module, _, function = name.rpartition(".")
    call = functools.partial(late, pytest.importorskip(module), function)
    compare(name, (call(x, *arguments) for x in common), 0.5 if function == "medfilt" else 1)  # it may reject swapped floats
    others = [VALUES.view(Tagged), np.ma.masked_greater(VALUES, 80), VALUES.tolist()]
    if importlib.util.find_spec("pandas"):
        others.append(importlib.import_module("pandas").DataFrame(VALUES))
    compare(name, (call(x, *arguments) for x in others), float(ignores_subclasses))


@pytest.mark.parametrize("name", ["quantile", "nanquantile"])
def test_quantiles_of_memory_maps(common, name):
    cases = itertools.product(common[:2], (0.25, [0.5, 0.75], 1), (None, 0, (0, 1)), ("linear", "lower", "inverted_cdf"), (False, True))
    compare(f"numpy.{name}", (late(np, name, x, q, axis, method=method, keepdims=keeps) for x, q, axis, method, keeps in cases), 0.6)


def test_masked_arrays_of_them(common):
    masked = [np.ma.MaskedArray(x, mask) for x in common for mask in (np.ma.nomask, VALUES > 80)]
    compare("numpy.ma.median", (late(np.ma, "median", x, axis) for x in masked for axis in (None, 0)), 0.7)
    stats = pytest.importorskip("astropy.stats")
    compare("astropy.stats.sigma_clip", (late(stats, "sigma_clip", x, 1.2, axis=axis, masked=keeps)
                                         for x in masked + common for axis in (None, 0) for keeps in (True, False)), 1)


@pytest.mark.parametrize("dtype", ["f4", "f8"])
@pytest.mark.parametrize("name", ["numpy.median", "numpy.nanmedian", "numpy.ma.median", "pandas.Series.median", "scipy.stats.trim_mean",
                                  "scipy.stats.median_abs_deviation"])
def test_no_data_values_overflow_as_in_the_original(name, dtype):
    rasters = [np.where(LABELS < count, np.finfo(dtype).min, np.round(VALUES)).astype(dtype) for count in (0, 4, 5)]
    module, _, function = name.rpartition(".")
    if module == "pandas.Series":
        calls = [late(pytest.importorskip("pandas").Series(x.ravel()), function) for x in rasters]
    else:
        arguments = (0.25,) if function == "trim_mean" else ()
        calls = [late(pytest.importorskip(module), function, np.ma.masked_equal(x, 7) if module == "numpy.ma" else x, *arguments, axis=axis)
                 for x in rasters for axis in (None, 0)]
    compare(name, calls, 1 / 6, 1e-14)


def test_large_float16_overflows_as_in_the_original():
    compare("numpy.nanmedian", (late(np, "nanmedian", np.full((4, 2), value, "f2"), 0) for value in (3e4, 6e4)), 0.5)


def test_series_of_them(common):
    pd = pytest.importorskip("pandas")
    compare("pandas.Series.median", (late(pd.Series(x.reshape(-1), copy=False), "median") for x in common), 1)
