# SPDX-License-Identifier: AGPL-3.0-or-later
"""The guide's Python examples, in order, as doctests, and the links of its first page; the examples of st.torch's docstring."""
import doctest
import importlib
import pathlib
import re

import pytest
from doc_examples import Block, page_examples, run_examples

import spiraltorch as st

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs/guide/python.md"
OPTIONS = doctest.ELLIPSIS | doctest.IGNORE_EXCEPTION_DETAIL


def has(module):
    try:
        importlib.import_module(module)
    except ImportError:
        return False
    return True


def test_the_page_prints_what_it_says(tmp_path, monkeypatch):
    pytest.importorskip("torch")
    pytest.importorskip("scipy")
    monkeypatch.chdir(tmp_path)
    threads = st.get_num_threads()
    blocks = page_examples("python")
    assert len(blocks) >= 9
    try:
        assert run_examples(blocks, flags=OPTIONS).failed == 0
    finally:
        st.set_num_threads(threads)


@pytest.mark.parametrize("name", ["embedding", "nearest", "planning", "sampling", "sketch"])
def test_the_pages_of_single_topics(name):
    pytest.importorskip({"nearest": "scipy", "sketch": "pandas"}.get(name, "numpy"))
    blocks = page_examples(name)
    assert len(blocks) >= 1
    assert run_examples(blocks, flags=OPTIONS).failed == 0


def test_a_wrong_example_is_found():
    assert run_examples([Block(">>> 1 + 1\n2\n\n", "a", 0)], flags=OPTIONS).failed == 0
    assert run_examples([Block(">>> 1 + 1\n3\n\n", "a", 0)], flags=OPTIONS).failed == 1


def test_links_lead_somewhere():
    for target in re.findall(r"\]\(([^)#]+)\)", PAGE.read_text(encoding="utf-8")):
        assert target.startswith("https://") or (PAGE.parent / target).exists(), target


@pytest.mark.skipif(not has("torch"), reason="PyTorch is not installed")
def test_the_docstring_of_st_torch():
    done = doctest.testmod(st.torch, optionflags=OPTIONS)
    assert done.attempted >= 5 and done.failed == 0


def test_the_graph_for_scikit_learn():
    pytest.importorskip("sklearn")
    assert run_examples(page_examples("graph")).failed == 0
