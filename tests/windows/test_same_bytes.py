# SPDX-License-Identifier: AGPL-3.0-or-later
"""Commands give the bytes, files and status that they give on Linux."""
import os
import shlex
import shutil
import subprocess

import numpy as np
import pytest

COMMANDS = """
topk -k 3 - < lines.txt
topk -k 3 --format npy - < f32.npy
bottomk -k 4 lines.txt
topk -k 2 --column size --show name table.csv
topk -k 2 --column size --lines utf16.csv
topk -k 2 --column size --by kind --show name --json bom.csv
topk -k 1 --column size --show name 'Tabelle ä日.csv'
topk -k 50 f32.npy -o best
topk -k 5 --axis 0 f64.npy -o across
topk -k 7 f16.npy
bottomk -k 3 --json i64.npy
midk -k 9 f64.npy
compact --lower 0.5 --upper 0.6 f32.npy -o kept
quantile -p 1.3,50,77,99.9 f64.npy -o parts
quantile -p 10,95 --column size --by kind table.csv
nearest -k 3 f32.npy f32.npy -o near
fft f64.npy -o spectrum
embed tree.tsv -o places.tsv --epochs 20 --quiet
kdsl --help
topk -k 3 missing.npy
topk -k 3 cut.npy
topk -k 3 --column weight table.csv
topk -k three lines.txt
topkk
""".strip().splitlines()
FAILING = COMMANDS[-5:]


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    folder, chance = tmp_path_factory.mktemp("inputs"), np.random.default_rng(1)
    np.save(folder / "f32.npy", chance.random((40, 3000), np.float32))
    np.save(folder / "f64.npy", chance.normal(size=(2000, 60)))
    np.save(folder / "f16.npy", np.array([[1, np.nan, -np.inf, -0.0, 0, 65504, -np.nan, 6e-8]], np.float16))
    np.save(folder / "i64.npy", chance.integers(-2**63, 2**63 - 1, (3, 50), np.int64))
    (folder / "cut.npy").write_bytes((folder / "f32.npy").read_bytes()[:1000])
    (folder / "lines.txt").write_bytes(b"1e-310\r\n0.1\r\n-1.7976931348623157e308\r\n4294967297\r\n1e22\r\n")
    table = "name,kind,size\r\n" + "".join(f"Größe\x1a日{i},{'ab'[i % 2]},{chance.normal():.9f}\r\n" for i in range(300))
    for name, encoding in (("table.csv", "utf-8"), ("Tabelle ä日.csv", "utf-8"), ("bom.csv", "utf-8-sig"), ("utf16.csv", "utf-16")):
        (folder / name).write_bytes(table.encode(encoding))
    (folder / "tree.tsv").write_text("".join(f"n{i}\tn{(i - 1) // 3}\n" for i in range(1, 30)))
    return folder


def files(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.is_file() and path.name != "x.npy"}


@pytest.mark.parametrize("command", COMMANDS)
def test_as_on_linux(windows, inputs, tmp_path, command):
    for folder in (tmp_path, windows.folder):
        shutil.copytree(inputs, folder, dirs_exist_ok=True)
    line, _, piped = command.partition(" < ")
    words, given = shlex.split(line), (inputs / piped).read_bytes() if piped else b""
    linux = subprocess.run([os.environ["SPIRALTORCH"], *words], input=given, cwd=tmp_path, capture_output=True, timeout=900, check=False)
    assert (linux.returncode != 0) == (command in FAILING), linux.stderr
    status, out, err = windows(*words, given=given)
    assert (status, out) == (linux.returncode, linux.stdout), err
    assert command not in FAILING or err == linux.stderr.decode()
    assert files(windows.folder) == files(tmp_path)
