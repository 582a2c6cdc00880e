# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.5.0 introduced or extended still open, with the same content. Tests that write work on copies.

The other stored files are inputs of samples, which test_python_objects.py checks.
"""
import os
import shutil
import struct
import subprocess
import sys
import zipfile

import pytest

from library import PROGRAM, RELEASED, Library, answer, own_environment
from stored_files import FAILED, PASSED, ROWS, TUNED, check_rows, needs_wgpu, record_verdict

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "6/stored"
TUNED_CPU = "cpu AMD EPYC avx2 6234171a06642002"

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


def copied(name, folder):
    return shutil.copyfile(STORED / name, folder / name)


# ---- indexes ---------------------------------------------------------------------------------------------------------
# Three processes loaded an index of rows 0 to 7. The first added row 8 and saved. The second replaced row 3 by row 9 and saved, which
# gave shared.index. The third replaced row 5 by row 10 and compacted, which gave rewritten.index.

def test_index_of_several_writers():
    check_rows(st.Index.load(STORED / "shared.index", check=True), [0, 1, 2, 4, 5, 6, 7, 8, 9])


def test_rewritten_index():
    first_check, second_check, earlier_saves = struct.unpack("<3Q", (STORED / "rewritten.index").read_bytes()[-32:-8])
    assert first_check != 0 and second_check != 0 and earlier_saves == 3
    check_rows(st.Index.load(STORED / "rewritten.index", check=True), [0, 1, 2, 4, 6, 7, 8, 9, 10])


@pytest.mark.parametrize("compacts_again", [False, True])
def test_rewritten_index_keeps_its_history(compacts_again, tmp_path):
    """A writer that loaded the file before the rewrite can still save to it."""
    path, rewritten = copied("shared.index", tmp_path), copied("rewritten.index", tmp_path)
    index = st.Index.load(path)
    index.add(ROWS[11], ids=["row 11"])
    if compacts_again:
        other = st.Index.load(rewritten)
        other.remove(["row 0"])
        other.compact()
    os.replace(rewritten, path)
    index.save()
    check_rows(st.Index.load(path, check=True), [0, 1, 2, 4, 6, 7, 8, 9, 10, 11][compacts_again:])


@pytest.mark.parametrize("is_older_copy", [False, True])
def test_rewritten_index_is_told_from_a_replacement(is_older_copy, tmp_path):
    path = copied("rewritten.index", tmp_path)
    index = st.Index.load(path)
    index.add(ROWS[11], ids=["row 11"])
    if is_older_copy:
        os.replace(copied("shared.index", tmp_path), path)
    else:
        st.Index(ROWS[:1], ids=["row 0"]).save(path)
    replacement = path.read_bytes()
    with pytest.raises(st.Error) as caught:
        index.save()
    assert caught.value.status == "ST_E_STATE" and path.read_bytes() == replacement


# ---- verdicts on GPUs ------------------------------------------------------------------------------------------------
# st_device_record_verdict wrote gpus.txt for these made-up GPUs, which are in the order of its lines.

VERDICTS = [(TUNED, "hip", "Second Example GPU (gfx000)"), (FAILED, "wgpu", "Example GPU"), (PASSED, "cuda", "Example GPU")]


@needs_wgpu
def test_verdicts_name_their_gpus(tmp_path, monkeypatch):
    """Tuning replaces no verdict, so it changes the file only for a GPU that has none."""
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path))
    path, stored = copied("gpus.txt", tmp_path), (STORED / "gpus.txt").read_text(encoding="ascii").splitlines()
    for _, backend, name in VERDICTS:
        record_verdict(TUNED, backend, name)
    assert path.read_text(encoding="ascii").splitlines() == stored
    record_verdict(TUNED, "hip", "Example GPU")
    assert path.read_text(encoding="ascii").splitlines() == ["tuned hip Example GPU", *stored]


@needs_wgpu
def test_verdicts_decide_whether_auto_loads_a_driver(tmp_path):
    """The library in wgpu-native's place prints a word when it is loaded. Only a slow CPU and a large input make a GPU worth trying."""
    source, driver, data = tmp_path / "driver.c", tmp_path / "driver.so", tmp_path / "data.raw"
    source.write_text('#include <stdio.h>\n__attribute__((constructor)) static void say(void) { puts("loaded"); }\n', encoding="ascii")
    subprocess.run(["cc", "-shared", "-fPIC", source, "-o", driver], check=True, timeout=60)
    with open(data, "wb") as file:
        file.truncate(64 << 20)
    environment = own_environment(tmp_path, ST_WGPU_LIBRARY=str(driver), ST_CUDA_LIBRARY="none", ST_HIP_LIBRARY="none",
                                  ST_CPU_DISABLE="avx512,avx2,neon", ST_NUM_THREADS="1")
    for line, (verdict, _, _) in zip((STORED / "gpus.txt").read_bytes().splitlines(keepends=True), VERDICTS, strict=True):
        (tmp_path / "gpus.txt").write_bytes(line)
        done = subprocess.run([PROGRAM, *f"topk -k 1 --dtype u8 --cols {1 << 20}".split(), data], env=environment, capture_output=True,
                              check=True, timeout=60)
        assert (b"loaded" in done.stdout) == (verdict != FAILED), line


# ---- tuning, measured with the CPU's new top-k kernels ---------------------------------------------------------------

@needs_json
def test_table(tmp_path):
    """The entries are measurements on the CPU that was tuned, and hints on any other."""
    report = answer(tmp_path, "table", STORED / "tuner.json")
    assert (report["entries"], report["unknown_fields"]) == (3, 0)
    path = copied("tuner.json", tmp_path)
    for entry, (rows, cols) in enumerate([(1, 65536), (8, 4096), (512, 64)], 1):
        sources = answer(tmp_path, "plan", "--kind", "topk", "--rows", rows, "--cols", cols, "-k", 16, "--dtype", "f32", "--threads", 1,
                         "--device", "cpu")["sources"]
        assert {rule for source in sources for rule in source["rules"]} == {f"{path} entry {entry}"}


@needs_json
def test_findings(tmp_path):
    """A later run, on any CPU, reads the device and its three results, and writes them again with its own."""
    copied("tuner.findings", tmp_path)
    (tmp_path / "work").mkdir()
    subprocess.run([PROGRAM, *"tune --install --shapes 1x64 -k 1 --kinds topk --dtypes f32 --threads 1 --budget 1 --device cpu".split()],
                   cwd=tmp_path / "work", env=own_environment(tmp_path), capture_output=True, check=True, timeout=120)
    old, new = ((folder / "tuner.findings").read_text(encoding="utf-8").splitlines() for folder in (STORED, tmp_path))
    assert len(old) == 6 and set(old[1:-1]) < set(new) and new[-1].endswith(" end 4")


@needs_json
def test_learned_rule(tmp_path):
    """The first rule prefers a slow kernel, and Self-Rewrite has added one for its own CPU and kernels."""
    def preferred(identity):
        rules = answer(tmp_path, "kdsl", "eval", "--rows", 1, "--cols", 10000, "-k", 300, "--threads", 1, "--caps", "cpu:8,sg,1",
                       "--identity", identity, STORED / "heur.kdsl")["soft"]
        return [(rule["field"], rule["value"], rule["weight"]) for rule in rules]

    assert preferred(TUNED_CPU) == [("mk", 0, 6), ("mk", 2, 1.4)]
    assert preferred(TUNED_CPU.replace("2002", "1f02")) == [("mk", 0, 6)]  # the kernels of 0.4.0
    copied("heur.kdsl", tmp_path)
    rule, = answer(tmp_path, "rewrite")["rules"]
    assert [rule[name] for name in ("line", "kind", "cols_min", "cols_max", "k_min", "k_max", "pairs", "gain", "device")] == [
        2, "topk", 8193, 16384, 257, 512, 9, 1.4, TUNED_CPU]


@needs_json
def test_observations(tmp_path):
    trial, = answer(tmp_path, "rewrite", "--dry-run", STORED / "observations.ndjson")["trials"]
    assert (trial["device"], trial["pairs"], trial["outcome"], trial["challenger"]["mk"]) == (TUNED_CPU, 9, "won", 2)


# ---- the wheel that stands for PyTorch -------------------------------------------------------------------------------

def test_torch_wheel(tmp_path):
    """Projects keep the result of --write-torch-wheel, and install it next to later releases."""
    with zipfile.ZipFile(STORED / "torch-2.16.0+spiraltorch-py3-none-any.whl") as wheel:
        wheel.extractall(tmp_path)
    program = """
import torch.nn.functional as F, torch, spiraltorch
x = torch.tensor([-1.0, 2.0], requires_grad=True)
F.relu(x).square().sum().backward()
print(torch.Tensor is spiraltorch.Tensor, x.grad.tolist())
"""
    done = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, timeout=120, check=False,
                          env={**os.environ, "PYTHONPATH": os.pathsep.join([str(tmp_path), *sys.path])})
    assert done.stdout == "True [0.0, 4.0]\n", done.stderr
