# SPDX-License-Identifier: AGPL-3.0-or-later
"""The parts of other libraries' test suites that call accelerated functions. As a script, it runs some and records their outcomes."""
from __future__ import annotations

import contextlib
import json
import sys
from pathlib import Path
from typing import NamedTuple

import pytest


class Suite(NamedTuple):
    name: str
    modules: list[str]  # those that the installed version lacks are dropped
    keywords: str  # for pytest -k
    hooks: list[str]  # each must answer some calls; "A or B" is for names that depend on the version
    is_quick: bool = False


SUITES = [
    Suite("numpy-ma", ["numpy.ma.tests.test_extras"], "median", ["numpy.ma.median"], is_quick=True),
    Suite("pandas-median", ["pandas.tests.reductions.test_stat_reductions", "pandas.tests.reductions.test_reductions",
                            "pandas.tests.series.test_reductions", "pandas.tests.frame.test_reductions", "pandas.tests.test_nanops"],
          "median", ["pandas.Series.median"]),
    Suite("scipy-spreads", ["scipy.stats.tests.test_stats"], "TestIQR or TestMedianAbsDeviation",
          ["scipy.stats.iqr", "scipy.stats.median_abs_deviation"]),
    Suite("scipy-ndimage", ["scipy.ndimage.tests.test_filters", "scipy.ndimage.tests.test_measurements"], "rank or median or percentile",
          ["scipy.ndimage.median_filter", "scipy.ndimage.percentile_filter", "scipy.ndimage.rank_filter", "scipy.ndimage.median"],
          is_quick=True),
    Suite("scipy-generic-filter", ["scipy.ndimage.tests.test_filters"], "generic_filter and not 1d", []),  # none of them takes a median
    Suite("scipy-ranks-and-bins", ["scipy.stats.tests.test_rank", "scipy.stats.tests.test_binned_statistic"], "not test_large_int",
          ["scipy.stats.rankdata", "scipy.stats.binned_statistic", "scipy.stats.binned_statistic_2d", "scipy.stats.binned_statistic_dd"],
          is_quick=True),
    Suite("scipy-rank-tests", ["scipy.stats.tests.test_stats", "scipy.stats.tests.test_hypotests", "scipy.stats.tests.test_morestats"],
          "trim_mean or TestCorrSpearmanr or TestKruskal or TestMannWhitneyU or TestAnsari or TestFriedman",
          ["scipy.stats.trim_mean", "scipy.stats rank tests or scipy.stats.rankdata"]),
    Suite("numpy-argsort", ["numpy._core.tests.test_multiarray", "numpy.lib.tests.test_arraysetops"],
          "(TestMethods and test_argsort) or TestLexsort or intersect1d", ["numpy.argsort"]),
    Suite("pandas-ranks", ["pandas.tests.series.methods.test_rank", "pandas.tests.frame.methods.test_rank"], "not many_rows",
          ["pandas.rank"]),
    Suite("pandas-quantiles", [f"pandas.tests.{name}" for name in (
        "series.methods.test_quantile", "frame.methods.test_quantile", "series.methods.test_describe", "frame.methods.test_describe",
        "reshape.test_qcut")], "", ["pandas.Series.quantile", "pandas.DataFrame.quantile"]),
    Suite("pandas-correlations", ["pandas.tests.series.methods.test_cov_corr", "pandas.tests.frame.methods.test_cov_corr"], "",
          ["pandas.DataFrame.corr"]),
    Suite("pandas-groups", [f"pandas.tests.groupby.{name}" for name in (
        "test_rank", "methods.test_rank", "test_function", "test_reductions", "test_libgroupby", "aggregate.test_cython")],
          "test_rank or median", ["pandas.GroupBy.median", "pandas.GroupBy.rank"]),
    Suite("pandas-largest", [f"pandas.tests.{name}" for name in (
        "series.methods.test_nlargest", "frame.methods.test_nlargest", "groupby.methods.test_nlargest_nsmallest", "groupby.test_function",
        "groupby.test_categorical", "groupby.test_groupby")], "nlargest or nsmallest",
          ["pandas.Series.nlargest", "pandas.DataFrame.nsmallest", "pandas.GroupBy.nlargest"]),
    Suite("pandas-group-quantiles", [f"pandas.tests.groupby.{name}" for name in (
        "test_quantile", "methods.test_quantile", "test_categorical", "test_groupby", "test_groupby_dropna", "test_groupby_subclass",
        "test_numeric_only", "test_raises", "transform.test_transform")], "quantile", ["pandas.GroupBy.quantile"]),
    Suite("pandas-nullable", ["pandas.tests.extension.test_masked", "pandas.tests.extension.test_arrow"], "median or rank",
          ["pandas.Series.median"]),
    Suite("scipy-quantile", ["scipy.stats.tests.test_quantile"], "TestQuantile", ["scipy.stats.quantile"]),
    Suite("numbagg", ["numbagg.test.test_funcs"], "quantile or median", ["numbagg.nanmedian", "numbagg.nanquantile"]),
    Suite("skimage", ["skimage.filters.rank.tests.test_rank"], "median or percentile",
          ["skimage.filters.rank.median", "skimage.filters.rank.percentile"], is_quick=True),
    Suite("scipy-medfilt", ["scipy.signal.tests.test_signaltools"], "TestMedFilt", ["scipy.signal.medfilt", "scipy.signal.medfilt2d"]),
    Suite("scipy-axes", ["scipy.stats.tests.test_axis_nan_policy"], "iqr", ["scipy.stats.iqr"]),
    Suite("scipy-axes-of-mad", ["scipy.stats.tests.test_axis_nan_policy"], "median_abs_deviation",
          ["scipy.stats.median_abs_deviation"]),
    Suite("astropy-clipping", ["astropy.stats.tests.test_sigma_clipping"], "", ["astropy.stats.sigma_clip"], is_quick=True),
    Suite("astropy-medians", ["astropy.units.tests.test_quantity_non_ufuncs", "astropy.stats.tests.test_funcs",
                              "astropy.stats.tests.test_biweight"],
          "median or quantile or percentile or mad_std or biweight or Completeness", ["numpy.median", "numpy.nanmedian"]),
    Suite("bottleneck-medians", ["bottleneck.tests.reduce_test", "bottleneck.tests.list_input_test", "bottleneck.tests.scalar_input_test",
                                 "bottleneck.tests.input_modification_test"], "median and not move",
          ["bottleneck.median", "bottleneck.nanmedian"]),
    Suite("pandas-windows", [f"pandas.tests.window.test_{name}" for name in (
        "rolling", "rolling_functions", "rolling_quantile", "expanding", "timeseries_window", "base_indexer", "groupby", "dtypes", "api")],
          "median or quantile or rank", ["pandas.Rolling.median", "pandas.Rolling.quantile", "pandas.Rolling.rank"]),
    Suite("pandas-time-windows", ["pandas.tests.window.test_timeseries_window"], "median or quantile",
          ["pandas.Rolling.median", "pandas.Rolling.quantile"], is_quick=True),
    Suite("bottleneck-windows", [f"bottleneck.tests.{name}_test" for name in ("move", "list_input", "input_modification")],
          "move_median", ["bottleneck.move_median"]),
    Suite("xarray-windows", ["xarray.tests.test_rolling"], "median and not dask", ["bottleneck.move_median"]),
    Suite("xarray-medians", ["xarray.tests.test_variable"], "test_reduce", ["numpy.median or numpy.nanmedian or numbagg.nanmedian"]),
]


class Recorder:
    """A pytest plugin that records outcomes. If `only` is given, it runs only those tests."""

    def __init__(self, only: list[str] | None) -> None:
        self.only = None if only is None else set(only)
        self.outcomes: dict[str, str] = {}
        self.messages: dict[str, str] = {}

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        if self.only is not None:
            items[:] = [item for item in items if item.nodeid in self.only]

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self.outcomes[report.nodeid], self.messages[report.nodeid] = "not collected", report.longreprtext[-2000:]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed:
            self.outcomes[report.nodeid], self.messages[report.nodeid] = report.outcome, report.longreprtext[-2000:]
        elif report.when == "call":
            self.outcomes[report.nodeid] = "passed"


def main(job_file: Path) -> None:
    """Run the job that a JSON file describes, and replace the file by the results."""
    job = json.loads(job_file.read_text(encoding="utf-8"))
    recorder, calls = Recorder(job["only"]), {}
    with contextlib.ExitStack() as stack:
        if job["accelerated"]:
            import spiraltorch
            from spiraltorch._accelerate import hooks

            stack.enter_context(hooks.ignoring_cost())
            handle = stack.enter_context(spiraltorch.accelerate(report=True))
        # Rewriting assertions would compile every test module again.
        pytest.main(["-q", "-p", "no:cacheprovider", "--assert=plain", "--tb=short", "--continue-on-collection-errors",
                     "--rootdir", job["root"], "-k", job["keywords"], *job["files"]], plugins=[recorder])
        if job["accelerated"]:
            calls = {name: count.accelerated for name, count in handle.calls.items()}
    job_file.write_text(json.dumps({"outcomes": recorder.outcomes, "messages": recorder.messages, "calls": calls}), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
