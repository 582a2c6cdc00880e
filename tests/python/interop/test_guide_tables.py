# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual's tables of calls: each of ours gives the result of the call beside it, and each listed function exists."""
import pkgutil
import re

import numpy as np
import pytest
from project_paths import ROOT

import spiraltorch as st

X = np.random.default_rng(0).normal(size=(60, 8))
KEYS = np.arange(60) * 3 % 4
WITH_A_GAP = [None, *X[1:, 0].tolist()]


def compare_table(title, **names):
    page = (ROOT / "docs/guide/python.md").read_text(encoding="utf-8")
    rows = page.split(f"\n| {title} | SpiralTorch |\n|---|---|\n")[1].partition("\n\n")[0].splitlines()
    assert len(rows) >= 4
    for row in rows:
        theirs, ours = (np.asarray(eval(call, {"st": st, **names})) for call in re.findall(r"`([^`]+)`", row))
        assert ours.shape == theirs.shape, row
        np.testing.assert_allclose(ours, theirs, rtol=1e-12, err_msg=row)


def test_numpy_and_scipy():
    compare_table("NumPy and SciPy", np=np, scipy=pytest.importorskip("scipy"), x=X)


def test_pandas():
    pandas = pytest.importorskip("pandas")
    column = pandas.Series(WITH_A_GAP, pandas.date_range("2026-01-01", periods=60, freq="300min"))
    compare_table("pandas", s=column, df=pandas.DataFrame({"a": column, "b": -column}), keys=KEYS)


def test_polars():
    frame = pytest.importorskip("polars").DataFrame({"key": KEYS, "a": WITH_A_GAP, "b": X[:, 1]})
    compare_table("polars", s=frame["a"], df=frame)


def test_pytorch():
    torch = pytest.importorskip("torch")
    compare_table("PyTorch", torch=torch, x=torch.tensor(X))


def test_the_functions_by_task_exist():
    names = set(re.findall(r"`st\.(\w+)`", (ROOT / "docs/reference/index.md").read_text(encoding="utf-8")))
    modules = {module.name for module in pkgutil.iter_modules(st.__path__)}  # some need other packages, so they are not imported
    assert len(names) > 40 and [name for name in names - modules if not hasattr(st, name)] == []
