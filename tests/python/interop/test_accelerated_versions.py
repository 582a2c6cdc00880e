# SPDX-License-Identifier: AGPL-3.0-or-later
"""The private hooks of accelerate() in versions of their libraries that do not exist yet."""
from __future__ import annotations

import os
import pkgutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from spiraltorch._accelerate import hooks, trial_process, trials
from spiraltorch._supported_versions import version_of

PROGRAM = """
import time, numpy, pandas, spiraltorch
from spiraltorch._accelerate import verdicts
with spiraltorch.accelerate() as handle:
    while pandas.__version__ < "4" and not verdicts.verdict_on("pandas").is_ready():
        time.sleep(0.05)
    values = pandas.Series(numpy.arange(5000) * 7919 % 1000)
    assert values.rank().max() == 4998 and values.nlargest(1).item() == 999 and values.rolling(3).median()[2] == 838
print(handle.report())
"""


@pytest.mark.parametrize("library", ["pandas", "astropy", "scipy", "skimage"])
def test_the_newest_known_version_passes_as_a_later_one(library: str) -> None:
    """Otherwise the next release would turn a hook off, although nothing has changed."""
    pytest.importorskip(library)
    version = version_of(library)
    pkgutil.resolve_name(f"spiraltorch._accelerate.{library}_patch")
    tried = [(hook, hook._private) for hook in hooks.declared if hook._library == library and hook._private and hook.exists()]
    if not tried or any(version < private.newest for _, private in tried):
        pytest.skip(f"this {library} is older than the newest known one")
    objections = trial_process.objections_to(library)
    for hook, private in tried:
        if "Arrow" not in hook._attribute or "pyarrow" in sys.modules:
            assert trials.parameters_of(pkgutil.resolve_name(f"{hook._module}:{hook._attribute}")) == private.parameters
            assert objections[hook._attribute] is None


@pytest.mark.parametrize("version", [pytest.param("3.99.0", marks=pytest.mark.long), "4.0.0"])
def test_pandas_with_another_number(version: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("pandas", "3.1")
    (tmp_path / "sitecustomize.py").write_text(f"import pandas; pandas.__version__ = {version!r}", encoding="utf-8")  # for the child too
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path))
    done = subprocess.run([sys.executable, "-W", "error::UserWarning", "-c", PROGRAM], capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stderr
    if version == "3.99.0":
        counts = {"Rolling.median": "1 of 1", "Series.nlargest": "1 of 1", "rank": "1 of 1"}
        assert done.stdout == "".join(f"pandas.{name}: {count} calls accelerated\n" for name, count in counts.items()) and not done.stderr
    else:
        assert done.stdout.startswith("no calls") and done.stderr.count("\n") == 1 and "pandas 4.0.0 is not among" in done.stderr


@pytest.mark.parametrize("change", [lambda series: series.attrs.update(unit="ms"),
                                    lambda series: setattr(series.flags, "allows_duplicate_labels", False)], ids=["attrs", "flags"])
def test_a_trial_compares_metadata(change: Callable[[Any], None], monkeypatch: pytest.MonkeyPatch) -> None:
    pandas = pytest.importorskip("pandas")

    def original(values: list[int]) -> Any:
        change(result := pandas.Series(values))
        return result

    private = trials.Private((3, 1), "values", lambda: [([1, 2],)])
    monkeypatch.setattr(pandas, "f", original, raising=False)
    assert trials.objection_from_trial(private, "pandas", "f", original) is None
    assert "another result" in str(trials.objection_from_trial(private, "pandas", "f", pandas.Series))


def test_a_trial_has_every_value_of_every_option_for_each_input() -> None:
    options = "abcde", "xyz", (True, False)
    cases = list(trials.crossed(range(9), *options))
    assert len({case for case in cases if case[0] < 2}) == 2 * 5 * 3 * 2
    for each in range(9):
        assert [set(values) for values in zip(*(case[1:] for case in cases if case[0] == each), strict=True)] == list(map(set, options))
