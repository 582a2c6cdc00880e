# SPDX-License-Identifier: AGPL-3.0-or-later
"""The pipeline in the error for an unsupported format works when it is pasted into a shell."""
import io
import lzma
import os
import shutil
import subprocess
import sys
import tarfile

import numpy as np
import pytest
from cli_program import error

CSV = b'who,it\'s $x\nann,7\n"b, b",9\n'


def archive():
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as tar:
        member = tarfile.TarInfo("t.csv")
        member.size = len(CSV)
        tar.addfile(member, io.BytesIO(CSV))
    return content.getvalue()


def paste(pipeline, **options):
    return subprocess.run(["sh", "-c", pipeline], capture_output=True, text=True, **options,
                          env={**os.environ, "PATH": os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]})


def from_pandas(writer, module, **options):
    def write():
        pytest.importorskip(module)
        content = io.BytesIO()
        getattr(pytest.importorskip("pandas").read_csv(io.BytesIO(CSV)), writer)(content, **options)
        return content.getvalue()
    return write


@pytest.mark.parametrize(("extension", "content"), [
    ("tar.gz", archive), ("json", from_pandas("to_json", "pandas", orient="records")),
    pytest.param("xz", lambda: lzma.compress(CSV), marks=pytest.mark.skipif(not shutil.which("xz"), reason="xz is not installed")),
    ("parquet", from_pandas("to_parquet", "pyarrow")), ("xlsx", from_pandas("to_excel", "openpyxl"))])
def test_the_pipeline_can_be_pasted(tmp_path, extension, content):
    name, column = f"host:a 'b' $(touch x).{extension}", "it's $x"
    (tmp_path / name).write_bytes(content())
    pipeline = error("topk", name, "-k", 1, "--column", column, "--show=who", status=1, cwd=tmp_path).partition("convert it with: ")[2]
    done = paste(pipeline, cwd=tmp_path)
    assert done.stdout == "0\t0\tb, b\t9\n", (pipeline, done.stderr)
    assert os.listdir(tmp_path) == [name]


def test_nearest_says_what_it_takes(tmp_path):
    np.save(tmp_path / "x.npy", np.ones((2, 2)))
    (tmp_path / "x.txt").write_text("a sentence\nand another\n")
    assert "takes .npy arrays with one vector per row" in error("nearest", tmp_path / "x.txt", tmp_path / "x.npy", status=1)
