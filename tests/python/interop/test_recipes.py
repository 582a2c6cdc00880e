# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual's recipes for DuckDB and Julia."""
import os
import re
import shutil
import subprocess

import pytest
from project_paths import BUILD, ROOT

PAGE = (ROOT / "docs/reference/interop.md").read_text(encoding="utf-8").partition("\n## DuckDB and Julia\n")[2]
RECIPES = dict(re.findall(r"```(\w+)\n(.*?)```", PAGE, re.S))


def test_duckdb_moving_median():
    duckdb = pytest.importorskip("duckdb")
    duckdb.sql("CREATE TEMP VIEW ticks AS SELECT i * 7 % 500 AS t, nullif(i * i % 97, 3)::DOUBLE AS price FROM range(500) AS r(i)")
    names = {}
    exec(RECIPES["python"] + "rows = smoothed.fetchall()", names)
    expected = duckdb.sql("SELECT t, median(price) OVER (ORDER BY t ROWS 100 PRECEDING) FROM ticks ORDER BY t").fetchall()
    duckdb.sql("DROP VIEW ticks")
    assert names["rows"] == expected


@pytest.mark.skipif(shutil.which("julia") is None, reason="Julia is not installed")
def test_julia_column_medians():
    program = RECIPES["julia"] + "print(column_medians([4.0 1; 9 2; 5 7]))"
    done = subprocess.run(["julia", "-e", program], env={**os.environ, "LD_LIBRARY_PATH": str(BUILD)}, capture_output=True, text=True,
                          check=False)
    assert done.stdout == "[5.0, 2.0]", done.stderr
