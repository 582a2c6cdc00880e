# SPDX-License-Identifier: AGPL-3.0-or-later
"""Numba and Cython call the engine through spiraltorch.capi."""
import runpy
import shutil
import subprocess
import sys
import sysconfig

import numpy as np
import pytest
from doc_examples import run_docstring
from project_paths import ROOT

import spiraltorch as st
from spiraltorch import capi


def test_ctypes_functions():
    assert run_docstring(capi).failed == 0
    x, found = np.array([[4, 1, 3, 2], [9, 7, 8, 5]], "u2"), np.empty(2)
    assert capi.quantile(capi.context, capi.U16, x.ctypes.data, 2, 4, 0.5, found.ctypes.data) == 0 and found.tolist() == [2.5, 7.5]
    for function, wanted in ((capi.bottomk, [1, 3]), (capi.midk, [3, 1])):
        indices = np.empty(2, "i8")
        assert function(capi.context, capi.U16, x.ctypes.data, 2, 4, 1, None, indices.ctypes.data) == 0 and indices.tolist() == wanted
    assert capi.topk(capi.context, capi.U16, x.ctypes.data, 2, 4, 5, None, indices.ctypes.data) != 0 and "k is 5" in capi.last_message()


def test_the_numba_example(capsys):
    pytest.importorskip("numba")
    runpy.run_path(str(ROOT / "examples/python/numba_topk.py"))["main"]()
    assert float(capsys.readouterr().out.split()[-1]) < 1e-6


@pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler")
def test_the_cython_example_of_the_manual(tmp_path):
    pytest.importorskip("Cython")
    page = (ROOT / "docs/reference/interop.md").read_text()
    (tmp_path / "medians.pyx").write_text(page.partition("```cython\n")[2].partition("```")[0])
    subprocess.run([sys.executable, "-m", "cython", "-3", "medians.pyx"], cwd=tmp_path, check=True)
    subprocess.run(["cc", "-shared", "-fPIC", "-I", st.get_include(), "-I", sysconfig.get_path("include"), "medians.c", "-o", "medians.so",
                    *(["-undefined", "dynamic_lookup"] if sys.platform == "darwin" else [])], cwd=tmp_path, check=True)
    code = "import medians, array; print(medians.median(array.array('d', [4, 1, 3, 2])))"
    assert subprocess.run([sys.executable, "-c", code], cwd=tmp_path, capture_output=True, text=True).stdout == "2.5\n"
