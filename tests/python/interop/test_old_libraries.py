# SPDX-License-Identifier: AGPL-3.0-or-later
"""Libraries below their minimum versions. Each test changes a current library's version number, in a process of its own."""

import re
import subprocess
import sys

import pytest
from project_paths import ROOT

from spiraltorch._supported_versions import MINIMUMS

MEDIANS = """
import numpy, pandas, spiraltorch
{}.__version__ = {!r}
for _ in range(2):
    with spiraltorch.accelerate() as handle:
        assert numpy.median(numpy.arange(50001.0)) == pandas.Series(numpy.arange(50001.0)).median() == 25000
print(*(name for name in ("numpy.median", "pandas.Series.median") if any(handle.calls.get(name, ()))))
"""

COLUMNS = """
import numpy, pandas, pyarrow, spiraltorch
{}.__version__ = {!r}
frame = pandas.DataFrame(dict(x=numpy.arange(50001.0), key=["a", "b", "c"] * 16667))
frame["y"] = frame.x.astype("float64[pyarrow]")


def results():
    functions = numpy.median, numpy.argsort, pandas.Series.median, pandas.Series.rank, pandas.Series.quantile, pandas.Series.nlargest
    functions += lambda x: x.groupby(frame.key).median(), lambda x: x.rolling(5).median()
    return [numpy.asarray(function(frame[name])) for function in functions for name in "xy"]


expected = results()
with spiraltorch.accelerate():
    numpy.testing.assert_equal(results(), expected)
"""


def run(program):
    return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900)


@pytest.mark.parametrize("library, version, accelerated, left_alone", [
    ("pandas", "2.3.3", "numpy.median", ["pandas"]),
    ("numpy", "2.3.5", "", ["numpy", "pandas"]),
    ("numpy", "2.4.0rc1", "numpy.median pandas.Series.median", []),
    ("pandas", "0+untagged.1.gabc123", "numpy.median pandas.Series.median", []),
    ("numpy", "unknown", "numpy.median pandas.Series.median", []),
])
def test_the_flag_leaves_an_old_library_alone_and_says_so_once(library, version, accelerated, left_alone):
    pytest.importorskip("pandas")
    done = run(MEDIANS.format(library, version))
    assert done.returncode == 0 and done.stdout.strip() == accelerated, done.stderr
    named = re.findall(rf"^spiraltorch: (numpy|pandas) is not accelerated: {library} {version} is installed, .* later", done.stderr, re.M)
    assert named == left_alone


@pytest.mark.parametrize("library, call, minimum", [
    ("polars", "st.median(polars.Series([1.0, None]))", "1.37"),
    ("polars", "st.topk(polars.DataFrame({'a': [1, 2]}), 1, dim=0)", "1.37"),
    ("dask", "st.dask.topk", "2026.1"),
    ("jax", "import jax.numpy; st.topk(jax.numpy.arange(3), 1)", "0.9"),
    ("numpy", "st.tensor([True])", "2.4"),
    ("numpy", "st.numpy.median", "2.4"),
    ("pandas", "st.median(pandas.Series([1.0, 2.0]))", "3.0"),
    ("pandas", "st.tensor(pandas.Series([1.0, 2.0]))", "3.0"),
    ("pyarrow", "st.median(pandas.Series([1.0, None], dtype='float64[pyarrow]'))", "23.0"),
    ("scipy", "st.fft.dct([1.0, 2.0])", "1.17"),
    ("scipy", "scipy.fft.set_global_backend(st.fft); scipy.fft.fft([1.0, 2.0])", "1.17"),
    ("tokenizers", "from spiraltorch.models._tokenization import read_tokenizer; read_tokenizer(None, {})", "0.22"),
    ("torch", "st.torch.topk", "2.11"),
    ("torch", "st.nearest(torch.eye(2), torch.eye(2), 1, leave_out=torch.eye(2).to_sparse())", "2.11"),
    ("xarray", "st.xarray.median", "2026.1"),
])
def test_a_direct_call_names_the_minimum(library, call, minimum):
    pytest.importorskip(library)
    modules = {"pyarrow": "pyarrow, pandas", "scipy": "scipy.fft"}.get(library, library)
    done = run(f"import {modules}, spiraltorch as st; {library}.__version__ = '0.8.3'; {call}")
    assert f"{library} 0.8.3 is installed, and SpiralTorch needs {minimum} or later; upgrade it" in done.stderr


def test_an_old_pytorch_still_imports_its_compiler():
    pytest.importorskip("torch")
    done = run("import torch, spiraltorch; torch.__version__ = type(torch.__version__)('2.10.0'); import torch._dynamo")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("library, version", [("pandas", "2.3.3"), ("pyarrow", "22.0.0")])
def test_the_flag_raises_nothing_for_the_columns_of_an_old_library(library, version):
    pytest.importorskip("pandas")
    pytest.importorskip("pyarrow")
    done = run(COLUMNS.format(library, version))
    assert done.returncode == 0, done.stderr


def test_the_manual_has_the_same_table():
    section = (ROOT / "docs/reference/builds.md").read_text(encoding="utf-8").partition("### Python libraries")[2].partition("\n#")[0]
    modules = {"pytorch": "torch", "scikit-image": "skimage"}
    rows = re.findall(r"^\| ([\w-]+) \| (\d+)\.(\d+) \|", section.lower(), re.M)
    assert {modules.get(name, name): (int(major), int(minor)) for name, major, minor in rows} == MINIMUMS
