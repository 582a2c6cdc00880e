# SPDX-License-Identifier: AGPL-3.0-or-later
"""The pipeline in the error for an unsupported format works when it is pasted into a shell."""
import gzip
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

JSON_LINES = b'{"who": "ann", "it\'s $x": 7}\n\n{"it\'s $x": 9, "who": "b, b", "more": [1]}\n{"who": "cyd"}\n'
LOGFMT = b'at=1 who=ann it\'s=7\nat=2 note="say \\"who=x\\"" who="b, b" it\'s=9\nat=3 who=cyd\n'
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


def from_pandas(writer, module):
    def write():
        pytest.importorskip(module)
        content = io.BytesIO()
        getattr(pytest.importorskip("pandas").read_csv(io.BytesIO(CSV)), writer)(content)
        return content.getvalue()
    return write


@pytest.mark.parametrize(("extension", "content"), [
    ("jsonl", lambda: JSON_LINES), ("jsonl.gz", lambda: gzip.compress(JSON_LINES)), ("log", lambda: LOGFMT), ("tar.gz", archive),
    pytest.param("xz", lambda: lzma.compress(CSV), marks=pytest.mark.skipif(not shutil.which("xz"), reason="xz is not installed")),
    ("parquet", from_pandas("to_parquet", "pyarrow")), ("xlsx", from_pandas("to_excel", "openpyxl"))])
def test_the_pipeline_can_be_pasted(tmp_path, extension, content):
    name, column = f"host:a 'b' $(touch x).{extension}", "it's" if extension == "log" else "it's $x"
    (tmp_path / name).write_bytes(content())
    pipeline = error("topk", name, "-k", 1, "--column", column, "--show=who", status=1, cwd=tmp_path).partition("convert it with: ")[2]
    done = paste(pipeline, cwd=tmp_path)
    assert done.stdout == "0\t0\tb, b\t9\n", (pipeline, done.stderr)
    assert os.listdir(tmp_path) == [name]


def test_nested_fields_from_a_pipe():
    text = '{"a": {"ms": 7}, "b.c": "x"}\n{"a": 3, "b.c": "y"}\n{"a": {"ms": 9}, "b.c": "z"}\n'
    pipeline = error("topk", "-c", "a.ms", "--show", "b.c", input=text, status=1).partition("pipe it into: ")[2]
    assert paste(pipeline, input=text).stdout == "0\t0\tz\t9\n0\t1\tx\t7\n"


def test_records_need_the_name_of_a_field(tmp_path):
    (tmp_path / "a.jsonl").write_bytes(JSON_LINES)
    assert "--column NAME" in error("quantile", tmp_path / "a.jsonl", status=1)


def test_nearest_says_what_it_takes(tmp_path):
    np.save(tmp_path / "x.npy", np.ones((2, 2)))
    (tmp_path / "x.txt").write_text("a sentence\nand another\n")
    assert "takes .npy arrays with one vector per row" in error("nearest", tmp_path / "x.txt", tmp_path / "x.npy", status=1)
