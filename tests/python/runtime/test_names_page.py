# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every C and Python name in docs/reference/names.md exists, and the Python examples of examples/original_design.md run."""
import functools
import re
import runpy

import pytest
from doc_examples import page_examples, run_examples
from project_paths import ROOT

import spiraltorch

PAGE = (ROOT / "docs/reference/names.md").read_text(encoding="utf-8")
ROWS = [line.split("|")[1:-1] for line in PAGE.splitlines() if line.startswith("| ") and line.count("|") == 5]


def names(column, pattern):
    """The quoted names in one column of the four-column tables, and those anywhere on the page that match the pattern."""
    return {name for row in ROWS for name in re.findall(r"`([^`]+)`", row[column])} | set(re.findall(f"`({pattern})`", PAGE))


def python_name_exists(name):
    try:
        if name.startswith("tools."):
            module, _, attribute = name.rpartition(".")
            return attribute in runpy.run_path(str(ROOT / (module.replace(".", "/") + ".py")))
        package, *attributes = name.split(".")
        functools.reduce(getattr, attributes, spiraltorch)
    except AttributeError:
        return False
    return package == "st"


def test_c_names_are_declared_in_public_headers():
    headers = [*ROOT.glob("include/spiraltorch/*.h"), *ROOT.glob("mpi/include/*.h")]
    code = re.sub(r"/\*.*?\*/", "", "".join(header.read_text(encoding="utf-8") for header in headers), flags=re.S)
    listed = names(1, r"st_\w+")
    assert len(listed) > 80
    assert listed - set(re.findall(r"\w+", code)) == set()


def test_python_names_exist():
    pytest.importorskip("numpy")
    listed = names(2, r"st\.[\w.]+") - {"st.dask.topk"}
    assert len(listed) > 35
    assert [name for name in sorted(listed) if not python_name_exists(name)] == []
    assert not python_name_exists("st.zspace.Topos.missing")


def test_the_python_examples_print_what_the_page_says():
    pytest.importorskip("numpy")
    failed, attempted = run_examples(page_examples("names"))
    assert failed == 0 and attempted > 25


def test_the_dask_name_exists():
    pytest.importorskip("dask")
    assert python_name_exists("st.dask.topk")
