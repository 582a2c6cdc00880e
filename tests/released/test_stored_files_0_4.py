# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.4.0 introduced or extended still open, with the same content. Tests that write work on copies."""
import pickle
import shutil
import subprocess
import sys

import numpy as np
import pytest

from library import RELEASED, Library, answer

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")
from tensor_subclass import Calibrated, Measured  # noqa: E402

STORED = RELEASED.parent / "5/stored"
ROWS = (np.arange(12 * 32).reshape(12, 32) ** 2 % 1009 - 504).astype("f4")

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


# ---- indexes ---------------------------------------------------------------------------------------------------------

def test_compacted_index(tmp_path):
    path = shutil.copyfile(STORED / "compacted.index", tmp_path / "compacted.index")
    assert b"row 3" not in path.read_bytes() and b"row 4" in path.read_bytes()
    index, kept = st.Index.load(path, check=True), [row for row in range(12) if row != 3]
    assert len(index) == 11 and index.search(ROWS[kept], 1).ids[:, 0].tolist() == [f"row {row}" for row in kept]
    index.add(ROWS[3], ids=["again"])
    index.save()
    assert st.Index.load(path, check=True)["again"].tolist() == ROWS[3].tolist()


def test_merged_index():
    """An index of 0.2.0 was saved after each new vector until its parts were merged, which keeps version 1, and then once more."""
    assert (STORED / "merged.index").read_bytes()[8] == 1
    index, old = st.Index.load(STORED / "merged.index", check=True), st.Index.load(RELEASED.parent / "3/stored/numbers.index")
    expected = {number: old[number].tolist() for number in range(12) if number != 3}
    expected |= {number: [number, -number, number % 7, 1] for number in range(100, 1124)}
    assert len(index) == len(expected) and {number: index[number].tolist() for number in expected} == expected


# ---- tensors and generators ------------------------------------------------------------------------------------------

def test_generator_state():
    """The Mersenne Twister with seed 11, after one normal number. PyTorch continues with the same numbers."""
    state = st.load(STORED / "torch_semantics.pt")["random"]
    generator = st.Generator().set_state(state)
    assert (len(state), generator.initial_seed()) == (5056, 11)
    assert st.randn(1, dtype=st.float64, generator=generator).item() == pytest.approx(1.945929152496269)
    assert st.randperm(8, generator=generator).tolist() == [1, 4, 7, 3, 5, 2, 6, 0]


def test_scaler_state():
    scaler = st.amp.GradScaler("cpu")
    scaler.load_state_dict(st.load(STORED / "torch_semantics.pt")["scaler"])
    assert scaler.get_growth_interval() == 7


def test_views_share_memory():
    program = f"""
import spiraltorch as st
saved = st.load({str(STORED / "torch_semantics.pt")!r})
saved["base"][0, 1] = 9
print(saved["base"].tolist(), saved["column"].tolist(), saved["expanded"].tolist())
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120, check=False)
    assert done.stdout == "[[0.0, 9.0, 2.0], [3.0, 4.0, 5.0]] [9.0, 4.0] [[0.0, 9.0, 2.0], [0.0, 9.0, 2.0]]\n", done.stderr


def test_subclass_of_tensor():
    with st.serialization.safe_globals([Measured]):
        loaded = st.load(STORED / "subclass.pt")
    for tensor in (loaded, pickle.loads((STORED / "subclass.pickle").read_bytes())):
        assert (type(tensor), tensor.unit, tensor.tolist()) == (Measured, "m", [1.5, -2])


def test_subclass_with_its_own_state():
    """Both files were written with PyTorch's semantics, which calls the class's state methods."""
    with st.serialization.safe_globals([Calibrated]):
        loaded = st.load(STORED / "subclass_state.pt")
    for tensor in (loaded, pickle.loads((STORED / "subclass_state.pickle").read_bytes())):
        assert (type(tensor), tensor.unit, tensor.offset, tensor.tolist()) == (Calibrated, "K", 273, [1.5, -2])


def test_aligned_safetensors():
    """The data is ordered by element size, and the keys keep their own order."""
    assert [(name, tensor.tolist()) for name, tensor in st.load(STORED / "aligned.safetensors").items()] == [
        ("bytes", [1, 2, 3]), ("doubles", [0.5]), ("floats", [2])]


# ---- tuning ----------------------------------------------------------------------------------------------------------

@needs_json
def test_table_with_limits(tmp_path):
    def entries(rows, dtype):
        sources = answer(tmp_path, "plan", "--kind", "topk", "--rows", rows, "--cols", 4096, "-k", 16, "--dtype", dtype, "--threads", 1,
                         "--device", "cpu")["sources"]
        return [rule for source in sources for rule in source["rules"]]

    report = answer(tmp_path, "table", STORED / "tuner.json")
    assert (report["entries"], report["unknown_fields"]) == (3, 0)
    shutil.copyfile(STORED / "tuner.json", tmp_path / "tuner.json")
    assert entries(8, "f32") == [f"{tmp_path / 'tuner.json'} entry 2"]
    assert entries(4, "f32") == entries(16, "f32") == entries(8, "i32") == []


@needs_json
def test_learned_rule(tmp_path):
    """The first rule prefers a slow kernel, and Self-Rewrite has added one that outweighs it."""
    assert answer(tmp_path, "kdsl", "check", STORED / "heur.kdsl") == {"valid": True, "hard": 0, "soft": 2, "penalties": 0}
    shutil.copyfile(STORED / "heur.kdsl", tmp_path / "heur.kdsl")
    rule, = answer(tmp_path, "rewrite")["rules"]
    assert [rule[name] for name in ("line", "kind", "cols_min", "cols_max", "k_min", "k_max", "pairs", "gain")] == [
        2, "topk", 8193, 16384, 257, 512, 9, 1.4]


@needs_json
def test_observations(tmp_path):
    report = answer(tmp_path, "rewrite", "--dry-run", STORED / "observations.ndjson")
    assert [(trial["pairs"], trial["outcome"]) for trial in report["trials"]] == [(9, "won")]


# ---- deadlines -------------------------------------------------------------------------------------------------------

def test_causal_record_with_a_speculative_call():
    """The stage "slow" had always taken 0.3 s, and the deadline was 0.2 s. Without the fields of version 2, a replay would skip it."""
    record = (STORED / "causal.record").read_bytes()
    plans = st.causal.replay(record)
    assert record[4] == 2 and [(plan.order, plan.ceiling) for plan in plans] == [(("found", "slow", "answer"), 0.2)] * 5
    assert [(step.outcome, step.is_final) for step in plans[-1].steps] == [("used", True)] * 3
