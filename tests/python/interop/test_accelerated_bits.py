# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seeded random calls give the same bits, dtypes, memory order, warnings and errors with and without accelerate()."""
from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Sequence
from typing import Any

import numpy as np
import pytest
from hook_checks import compare, late

import spiraltorch as st

IS_LONG = os.environ.get("ST_TEST_LONG") != "0"
CALLS = 1000 if IS_LONG else 80
DTYPES = ("f8", "f4", "f4", ">f4", "i8", "u8", "i2", "u1")
METHODS = ("linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "averaged_inverted_cdf", "closest_observation",
           "interpolated_inverted_cdf", "hazen", "weibull", "median_unbiased", "normal_unbiased")


class Draw:
    """Random arguments. There are no infinities, and differences do not overflow: the guide lists those exceptions."""

    def __init__(self) -> None:
        self.rng = np.random.default_rng(11)

    def one(self, *choices: Any) -> Any:
        return choices[self.rng.integers(len(choices))]

    def array(self, dtypes: Sequence[str] = DTYPES, ndim: int | None = None) -> Any:
        shape = self.rng.integers(1, 7, ndim or self.one(1, 2, 3, 3, 4))
        shape[0] = self.one(shape[0], shape[0], 11, 21, 601 if shape[1:].prod() < 9 else 8)
        dtype = np.dtype(self.one(*dtypes))
        if dtype.kind == "f":
            x = self.rng.normal(3, 9, shape).round(self.one(1, 20)).astype(dtype)
            x[self.rng.random(shape) < self.one(0, 0, 0.05, 0.6)] = np.nan
            if self.rng.random() < 0.1:
                x[..., 0] = np.nan
        else:
            x = self.rng.integers(0, self.one(100, np.iinfo(dtype).max // 4), shape, dtype)
        x = self.one(x, x, x, x[::-1], x[..., ::2], np.broadcast_to(x[..., :1], x.shape))
        return self.one(x, x.T, x.transpose(self.rng.permutation(x.ndim)))

    def arrays(self, dtypes: Sequence[str] = DTYPES, ndim: int | None = None) -> list[Any]:
        return [self.array(dtypes, ndim) for _ in range(CALLS)]

    def axis(self, x: Any) -> int:
        return int(self.rng.integers(-x.ndim, x.ndim))

    def axes(self, x: Any) -> Any:
        some = self.rng.permutation(x.ndim)[:self.one(1, 2)].tolist()
        return self.one(None, self.axis(x), self.axis(x), self.axis(x), some, tuple(some), self.one(0, 0, 4))

    def q(self, scale: float) -> Any:
        q = self.one(self.rng.random(3), self.rng.integers(0, 21, 3) / 20, np.array([0.3, 0.5, self.one(1, 1, 1.001)])) * scale
        return self.one(float(q[0]), float(q[2]), q[0], np.array(q[0]), q, q.tolist(), q[:1], 30 if scale == 100 else 1.0)

    def flag(self) -> bool:
        return bool(self.one(False, False, True))


@pytest.fixture
def draw() -> Draw:
    return Draw()


@pytest.mark.parametrize("name", ["median", "nanmedian"])
def test_numpy_medians(draw: Draw, name: str) -> None:
    compare(f"numpy.{name}", (late(np, name, x, draw.axes(x), keepdims=draw.flag()) for x in draw.arrays((*DTYPES, "f2"))), 0.8)


@pytest.mark.parametrize("name", ["quantile", "nanquantile", "percentile", "nanpercentile"])
def test_numpy_quantiles(draw: Draw, name: str) -> None:
    scale = 100 if "percentile" in name else 1
    compare(f"numpy.{name}", (late(np, name, x, draw.q(scale), draw.axes(x), method=method, keepdims=draw.flag())
                              for x in draw.arrays((*DTYPES, "f2")) for method in ("linear", draw.one(*METHODS))), 0.7)
    compare(f"numpy.{name}", (late(np, name, x, draw.rng.random() * scale) for x in draw.arrays(("f4", "f2", "i8"))), 0.6)


@pytest.mark.parametrize("shape", [(41,), (41, 3), (9, 17)])
def test_few_and_many_quantiles_of_few_and_many_slices(draw: Draw, shape: tuple[int, ...]) -> None:
    x = np.where(draw.rng.random(shape) < 0.2, np.nan, draw.rng.normal(size=shape)).astype("f4")
    compare("numpy.nanquantile", (late(np, "nanquantile", x, np.linspace(0, last, count), 0, method=method)
                                  for method in METHODS for count in (8, 21) for last in (1, 1.001)), 0.4)


@pytest.mark.parametrize("name", ["quantile", "nanquantile"])
def test_integer_weights(draw: Draw, name: str) -> None:
    compare(f"numpy.{name}", (late(np, name, x, draw.rng.random(draw.one((), 2)), draw.axis(x), method="inverted_cdf",
                                   weights=draw.rng.integers(1, 9, x.shape)) for x in draw.arrays()), 0.5)


def test_masked_medians(draw: Draw) -> None:
    masked = [np.ma.MaskedArray(x, draw.one(np.ma.nomask, ~(x > 2), np.ascontiguousarray(~(x > 2)))) for x in draw.arrays()]
    compare("numpy.ma.median", (late(np.ma, "median", x, draw.axes(x), keepdims=draw.flag()) for x in masked), 0.5)


def test_argsort(draw: Draw) -> None:
    compare("numpy.argsort", (late(np, "argsort", x, draw.axis(x), "stable") for x in draw.arrays()), 0.5)


@pytest.mark.parametrize(("shape", "action"), [((5, 3), "always"), ((5, 600), "always"), ((5, 3), "default"), ((3,), "always")])
def test_the_number_and_lines_of_warnings(shape: tuple[int, ...], action: Any) -> None:
    def record() -> list[tuple[str, int]]:
        with warnings.catch_warnings(record=True) as caught:
            warnings.resetwarnings()
            warnings.simplefilter(action)
            np.nanmedian(np.full(shape, np.nan), -1)
            np.nanquantile(np.full(shape, np.nan), 0.3, -1)
        return [(each.filename, each.lineno) for each in caught]

    expected = record()
    with st.accelerate() as handle:
        assert record() == expected != []
    assert handle.calls == {"numpy.nanmedian": (1, 0), "numpy.nanquantile": (1, 0)}


def test_the_warning_about_short_slices_builds_no_masked_array() -> None:
    x, modules = np.full((124, 2), np.nan), set()
    with st.accelerate(), warnings.catch_warnings(record=True) as caught:
        warnings.resetwarnings()
        np.nanmedian(x, 0)  # the first call asks NumPy for the result's layout
        previous = sys.getprofile()
        sys.setprofile(lambda frame, *_: modules.add(frame.f_globals.get("__name__")))
        try:
            np.nanmedian(x, 0)
        finally:
            sys.setprofile(previous)
    assert {str(each.message) for each in caught} == {"All-NaN slice encountered"}
    assert "spiraltorch._accelerate.nan_warnings" in modules and "numpy.ma.core" not in modules


def test_iqr(draw: Draw) -> None:
    stats = pytest.importorskip("scipy.stats")
    compare("scipy.stats.iqr", (late(stats, "iqr", x, draw.axes(x), draw.one((25, 75), (90, 5), (0, 100), (33.3, 70)),
                                     draw.one(1.0, "normal", 3), draw.one("propagate", "omit"), draw.one("linear", draw.one(*METHODS[:5])),
                                     draw.flag()) for x in draw.arrays()), 0.3)


@pytest.mark.parametrize("name", ["median_abs_deviation", "rankdata"])
def test_scipy_statistics(draw: Draw, name: str) -> None:
    stats = pytest.importorskip("scipy.stats")
    compare(f"scipy.stats.{name}", (late(stats, name, x, axis=draw.axis(x), nan_policy=draw.one("propagate", "omit"))
                                    for x in draw.arrays()), 0.4)


def test_trim_mean(draw: Draw) -> None:
    stats = pytest.importorskip("scipy.stats")
    compare("scipy.stats.trim_mean", (late(stats, "trim_mean", x, 0.2, draw.axis(x)) for x in draw.arrays()), 0.4, 1e-14)


@pytest.mark.parametrize(("module", "name", "arguments"), [("scipy.ndimage", "median_filter", (3,)), ("scipy.signal", "medfilt2d", (3,)),
                                                           ("scipy.ndimage", "generic_filter", (np.nanmedian, 2))])
def test_filters(draw: Draw, module: str, name: str, arguments: tuple[Any, ...]) -> None:
    images = [x[:6, :6] for x in draw.arrays(("f8", "f4", "u1"), 2)]
    compare(f"{module}.{name}", (late(pytest.importorskip(module), name, x, *arguments) for x in images), 0.1)


@pytest.mark.parametrize(("name", "arguments"), [("median", ()), ("nanmedian", ()), ("move_median", (2,))])
def test_bottleneck(draw: Draw, name: str, arguments: tuple[int, ...]) -> None:
    bn = pytest.importorskip("bottleneck")
    compare(f"bottleneck.{name}", (late(bn, name, x, *arguments, axis=draw.axis(x)) for x in draw.arrays()), 0.3)


@pytest.mark.long
def test_numbagg(draw: Draw) -> None:
    numbagg = pytest.importorskip("numbagg")
    inputs = draw.arrays(DTYPES if IS_LONG else ["f8"])  # numbagg compiles for each dtype
    compare("numbagg.nanquantile", (late(numbagg, "nanquantile", x, draw.q(1), draw.axes(x)) for x in inputs), 0.7)
    compare("numbagg.nanmedian", (late(numbagg, "nanmedian", x, axis=draw.axes(x)) for x in inputs), 0.7)


def test_sigma_clip(draw: Draw) -> None:
    stats = pytest.importorskip("astropy.stats")
    compare("astropy.stats.sigma_clip", (late(stats, "sigma_clip", x, 2.1, axis=draw.one(None, draw.axis(x), draw.axis(x)),
                                              masked=draw.flag(), return_bounds=True) for x in draw.arrays(("i2", "u1"))), 0.7, 1e-14)


def test_pandas(draw: Draw) -> None:
    pd = pytest.importorskip("pandas")
    frames = [pd.DataFrame(x.copy("K"), copy=False) for x in draw.arrays(("f8", "f4", "i8"), 2)[::3]]
    compare("pandas.rank", (late(frame, "rank", axis=draw.one(0, 1)) for frame in frames), 0.9)
    compare("pandas.GroupBy.median", (late(frame.groupby(pd.Categorical.from_codes(frame.index % 4 - 1, range(5)), observed=False),
                                           "median") for frame in frames), 0.9)
    compare("pandas.Rolling.quantile", (late(frame.rolling(6, 1), "quantile", draw.rng.random(), draw.one("linear", "midpoint"))
                                        for frame in frames), 0.9)


@pytest.mark.torch
def test_pytorch(draw: Draw) -> None:
    torch = pytest.importorskip("torch")

    class Calls:
        @staticmethod
        def quantile(x: Any, q: Any, *args: Any, **kwargs: Any) -> Any:
            tensor = torch.from_numpy(x.copy("K"))
            return tensor.quantile(q if type(q) is float else torch.tensor(q, dtype=tensor.dtype), *args, **kwargs).numpy()

    large = [np.concatenate([x] * (256 // x.size + 1)) for x in draw.arrays(("f4", "f8"))]
    noisy = [np.add(x, draw.rng.random(x.shape), out=x) for x in large]
    compare("torch.quantile", (late(Calls, "quantile", x, draw.q(1), draw.one(None, draw.axis(x), draw.axis(x)), draw.flag(),
                                    interpolation=draw.one("linear", "linear", *METHODS[:5])) for x in noisy), 0.8)
