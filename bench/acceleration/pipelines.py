# SPDX-License-Identifier: AGPL-3.0-or-later
"""The programs of whole_programs.py. They know nothing of SpiralTorch.

Each function imports its libraries and prepares its input, and returns the program: a function that returns a tuple of arrays.
"""
from __future__ import annotations

import importlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

Program = Callable[[], tuple[Any, ...]]
Prepare = Callable[[np.random.Generator, Path], Program]  # gets a folder for files

PIPELINES: dict[str, tuple[str, Prepare]] = {}  # by name: the label, and the function
DISTRIBUTIONS = ("astropy", "bottleneck", "ccdproc", "numpy", "pandas", "photutils", "scikit-image", "scikit-learn", "scipy",
                 "statsmodels", "xarray")


def pipeline(label: str) -> Callable[[Prepare], Prepare]:
    def register(prepare: Prepare) -> Prepare:
        PIPELINES[prepare.__name__] = label, prepare
        return prepare

    return register


def modules(*names: str) -> list[Any]:
    return [importlib.import_module(name) for name in names]


def image(name: str) -> Any:
    """Return one of the images that come with scikit-image."""
    return getattr(importlib.import_module("skimage.data"), name)()


def sky(rng: np.random.Generator, size: int) -> Any:
    """Return a part of the Hubble Deep Field, with noise."""
    return rng.poisson(image("hubble_deep_field")[:size, :size].sum(2) + 300.0).astype("f4")


def temperatures(rng: np.random.Generator, days: int, cells: int) -> Any:
    xarray, pandas = modules("xarray", "pandas")
    values = 10 * np.sin(np.arange(days) / 58.1)[:, None, None] + rng.normal(10, 3, (days, cells, cells))
    return xarray.DataArray(values.astype("f4"), {"time": pandas.date_range("2000-01-01", periods=days)}, ("time", "lat", "lon"))


@pipeline("ccdproc: cosmic rays in a FITS file, boxes of 11")
def cosmic_rays(rng: np.random.Generator, folder: Path) -> Program:
    ccdproc, fits = modules("ccdproc", "astropy.io.fits")
    fits.writeto(folder / "sky.fits", sky(rng, 700) + 5000 * (rng.random((700, 700)) < 1e-3).astype("f4"))
    return lambda: tuple(ccdproc.cosmicray_median(fits.getdata(folder / "sky.fits"), 20.0, mbox=11, rbox=11))


@pipeline("scikit-image: `rank.median`, 12 bits, disk of radius 5")
def rank_median(rng: np.random.Generator, folder: Path) -> Program:
    rank, morphology = modules("skimage.filters.rank", "skimage.morphology")
    noisy = image("camera").astype("u2") * 16 + rng.integers(0, 16, (512, 512), "u2")
    return lambda: (rank.median(noisy, morphology.disk(5)),)


@pipeline("xarray with numbagg: 31-day rolling median")
def rolling_days(rng: np.random.Generator, folder: Path) -> Program:
    data = temperatures(rng, 1461, 15)
    return lambda: (data - data.rolling(time=31, center=True).median(),)


@pipeline("xarray with numbagg: monthly medians of 20 years")
def monthly_medians(rng: np.random.Generator, folder: Path) -> Program:
    data = temperatures(rng, 7305, 50)
    return lambda: (data.groupby("time.month").median(),)


@pipeline("pandas: row ranks, rolling ranks and medians of 1,000 x 1,000")
def factors(rng: np.random.Generator, folder: Path) -> Program:
    pandas, = modules("pandas")
    prices = pandas.DataFrame(np.exp(rng.normal(0, 0.02, (1000, 1000)).cumsum(0)), pandas.bdate_range("2020-01-01", periods=1000))

    def program() -> tuple[Any, ...]:
        returns = prices / prices.shift() - 1
        score = returns.rank(axis=1, pct=True) + returns.rolling(20).rank(pct=True) - prices / prices.rolling(20).median()
        return (score.shift() * returns).mean(axis=1), score

    return program


@pipeline("pandas: medians and ranks by group, and Spearman's matrix")
def grouped_ranks(rng: np.random.Generator, folder: Path) -> Program:
    pandas, = modules("pandas")
    frame, keys = pandas.DataFrame(rng.normal(size=(200_000, 4))), rng.integers(0, 200, 200_000)
    return lambda: (frame.groupby(keys).median(), frame.groupby(keys).rank(pct=True), frame.corr("spearman"))


@pipeline("pandas: factor study of 300 stocks, with missing prices")
def factor_study(rng: np.random.Generator, folder: Path) -> Program:
    """Clip each day's momentum, cut it into fifths, and compare the next day's returns of the fifths."""
    pandas, = modules("pandas")
    walks = np.exp(rng.normal(0, 0.02, (750, 300)).cumsum(0))
    days = pandas.bdate_range("2020-01-01", periods=750, name="day")
    prices = pandas.DataFrame(walks, days).mask(rng.random(walks.shape) < 0.01).rename_axis(columns="stock")

    def program() -> tuple[Any, ...]:
        returns = prices.pct_change(fill_method=None)
        returns = returns.clip(returns.quantile(0.01, axis=1), returns.quantile(0.99, axis=1), axis=0)
        momentum = prices.pct_change(60, fill_method=None)
        panel = pandas.DataFrame({"today": returns.stack(), "next": returns.shift(-1).stack(), "momentum": momentum.stack()}).dropna()

        by_stock = panel.groupby("stock").today
        panel["typical"] = by_stock.transform(lambda v: v.rolling(21).median())
        panel["risk"] = by_stock.transform(lambda v: v.rolling(21).std())
        panel["signal"] = panel.groupby("day").momentum.transform(lambda v: v.clip(v.quantile(0.01), v.quantile(0.99)))
        panel["fifth"] = panel.groupby("day").signal.transform(lambda v: pandas.qcut(v, 5, labels=False))

        fifths = panel.groupby(["day", "fifth"]).next.mean().unstack()
        return (1 + fifths).cumprod(), fifths.describe(), panel.corr("spearman"), by_stock.agg(lambda v: v.quantile(0.05))

    return program


@pipeline("SciPy: Spearman's correlation and Mann-Whitney tests")
def rank_tests(rng: np.random.Generator, folder: Path) -> Program:
    stats, = modules("scipy.stats")
    x, y = rng.lognormal(size=(2, 20_000, 50))
    return lambda: (stats.spearmanr(x).statistic, *stats.mannwhitneyu(x, y))


@pipeline("scikit-learn: ROC AUC and average precision")
def roc_auc(rng: np.random.Generator, folder: Path) -> Program:
    metrics, = modules("sklearn.metrics")
    labels = rng.random(1_000_000) < 0.3
    scores = rng.normal(labels)
    return lambda: (metrics.roc_auc_score(labels, scores), metrics.average_precision_score(labels, scores))


@pipeline("SciPy: label an image, and take each region's median")
def label_medians(rng: np.random.Generator, folder: Path) -> Program:
    ndimage, = modules("scipy.ndimage")
    gravel = np.tile(image("gravel"), (2, 2)) + rng.random((1024, 1024))

    def program() -> tuple[Any, ...]:
        labels, count = ndimage.label(ndimage.uniform_filter(gravel, 5) > 125)
        return (ndimage.median(gravel, labels, np.arange(1, count + 1)),)

    return program


@pipeline("SciPy: radial profile by `binned_statistic`")
def radial_profile(rng: np.random.Generator, folder: Path) -> Program:
    stats, = modules("scipy.stats")
    pixels = sky(rng, 850)
    return lambda: (stats.binned_statistic(np.hypot(*np.indices(pixels.shape) - 425).ravel(), pixels.ravel(), "median", 200).statistic,)


@pipeline("SciPy: fill holes by `generic_filter` with `np.nanmedian`")
def fill_holes(rng: np.random.Generator, folder: Path) -> Program:
    ndimage, = modules("scipy.ndimage")
    holes = np.where(rng.random((150, 150)) < 0.1, np.nan, image("moon")[:150, :150])
    return lambda: (np.where(np.isnan(holes), ndimage.generic_filter(holes, np.nanmedian, 5), holes),)


@pipeline("NumPy: bootstrap of weighted quartiles")
def weighted_quartiles(rng: np.random.Generator, folder: Path) -> Program:
    incomes, weights = rng.lognormal(10, 1, 300_000), rng.uniform(50, 500, 300_000)
    replicates = rng.poisson(1, (20, 300_000))
    return lambda: (np.array([np.quantile(incomes, [0.25, 0.5, 0.75], weights=weights * counts, method="inverted_cdf")
                              for counts in replicates]),)


@pipeline("NumPy: median of 25 memory-mapped frames")
def mapped_stack(rng: np.random.Generator, folder: Path) -> Program:
    np.save(folder / "stack.npy", [sky(rng, 600) for _ in range(25)])
    return lambda: (np.median(np.load(folder / "stack.npy", mmap_mode="r"), axis=0),)


@pipeline("astropy: sigma-clipped statistics of an image")
def clipped_statistics(rng: np.random.Generator, folder: Path) -> Program:
    stats, = modules("astropy.stats")
    pixels = sky(rng, 850).astype("f8")
    return lambda: tuple(stats.sigma_clipped_stats(pixels))


@pipeline("photutils: subtract a 2-D background")
def background(rng: np.random.Generator, folder: Path) -> Program:
    backgrounds, = modules("photutils.background")
    pixels = sky(rng, 850).astype("f8")
    return lambda: (pixels - backgrounds.Background2D(pixels, 50, bkg_estimator=backgrounds.MedianBackground()).background,)


@pipeline("scikit-learn: `RobustScaler` and ridge regression")
def scaled_ridge(rng: np.random.Generator, folder: Path) -> Program:
    preprocessing, linear_model, pipelines = modules("sklearn.preprocessing", "sklearn.linear_model", "sklearn.pipeline")
    x = rng.standard_t(3, (200_000, 20))
    y = x.sum(1) + rng.normal(size=len(x))
    return lambda: (pipelines.make_pipeline(preprocessing.RobustScaler(), linear_model.Ridge()).fit(x, y).predict(x),)


@pipeline("scikit-learn: random forest on the digits")
def forest(rng: np.random.Generator, folder: Path) -> Program:
    datasets, ensemble = modules("sklearn.datasets", "sklearn.ensemble")
    x, y = datasets.load_digits(return_X_y=True)
    return lambda: (ensemble.RandomForestClassifier(40, random_state=0).fit(x, y).predict_proba(x),)


@pipeline("statsmodels: robust regression of the RAND data")
def robust_regression(rng: np.random.Generator, folder: Path) -> Program:
    statsmodels, = modules("statsmodels.api")
    data = statsmodels.datasets.randhie.load()
    return lambda: (statsmodels.RLM(data.endog, statsmodels.add_constant(data.exog)).fit().params,)


@pipeline("pandas: join, and rolling means of 200 groups")
def grouped_means(rng: np.random.Generator, folder: Path) -> Program:
    pandas, = modules("pandas")
    sales = pandas.DataFrame({"shop": rng.integers(0, 200, 100_000), "amount": rng.gamma(2, 20, 100_000)})
    shops = pandas.DataFrame({"shop": np.arange(200), "rate": rng.random(200)})
    return lambda: (sales.merge(shops).groupby("shop").apply(lambda shop: (shop.amount * shop.rate).rolling(7).mean().max()),)
