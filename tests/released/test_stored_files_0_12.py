# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.12.0 introduced or extended still open, with the same content. Tests that write work on copies.

tests/web/tuner_page.test.mjs opens the results of the tuner page. The other stored files are inputs of samples.
"""
import json
import shutil
import zipfile

import numpy as np
import pytest
from patience import wait_until

from library import RELEASED, Library, answer
from stored_files import as_if_written_here, printed, renewed

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "13/stored"

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


# ---- sparse tensors --------------------------------------------------------------------------------------------------

def described(x):
    return x.shape, x.dtype, x._indices().tolist(), x._values().tolist(), x.is_coalesced(), x.requires_grad


def test_sparse_tensors():
    saved = st.load(STORED / "sparse.pt")
    assert list(saved) == ["model", "rows", "again", "trained", "empty"] and saved["again"] is saved["rows"]
    assert described(saved["rows"]) == ((4, 2), st.int64, [[0, 3]], [[7, 2**40], [5, 6]], True, False)
    assert described(saved["trained"]) == ((2,), st.float64, [[1]], [0.1], True, True)
    assert described(saved["empty"]) == ((2, 2), st.float32, [[], []], [], True, False)

    graph = st.nn.Module()
    graph.register_buffer("edges", st.zeros(2, 3).to_sparse())
    graph.load_state_dict(saved["model"])
    assert described(graph.edges) == ((2, 3), st.float32, [[1, 0, 1], [2, 1, 2]], [3, -1.5, 4], False, False)


# ---- learning beside the programs in SPIRAL_HEUR_* -------------------------------------------------------------------
# Self-Rewrite learned from the top 64 of 8 x 20,000 float32 on one thread: first beside ONE, then with unsorted calls beside FOUR.

ONE = {"SPIRAL_HEUR_K": "soft(mk, bitonic, 9, topk)"}
FOUR = ONE | {"SPIRAL_HEUR_K_LAB": "soft(kl, 1, 0.1, 1)", "SPIRAL_HEUR_MIDK": "use_2ce: 0", "SPIRAL_HEUR_BOTTOMK": "use_2ce: 1"}
WRITER = "AMD EPYC", "avx512", "6234171a06642003"  # the CPU that wrote the files
DEVICES = [f"cpu {' '.join(WRITER)} SPIRAL_HEUR {mark}" for mark in ("5883a1f5", "36e636e2 unsorted")]
BUCKET = {"kind": "topk", "element_bytes": 4, "threads": 1, "rows_min": 5, "rows_max": 8, "cols_min": 16385, "cols_max": 32768,
          "k_min": 33, "k_max": 64}


@needs_json
def test_learned_rules_keep_their_marks(tmp_path):
    lines = shutil.copyfile(STORED / "heur.kdsl", tmp_path / "heur.kdsl").read_text(encoding="utf-8").splitlines()
    rules = answer(tmp_path, "rewrite")["rules"]
    assert [(rule["rule"], rule["device"]) for rule in rules] == list(zip(lines, DEVICES, strict=True))
    assert all((BUCKET | {"pairs": 9, "gain": 1.4}).items() <= rule.items() for rule in rules)


@pytest.mark.parametrize(("programs", "lines"), [(ONE, [[1], []]), (FOUR, [[], [2]]), ({}, [[], []]),
                                                 ({"SPIRAL_HEUR_K_LAB": ONE["SPIRAL_HEUR_K"]}, [[], []])],
                         ids=["one", "four", "none", "another variable"])
def test_a_learned_rule_applies_only_beside_its_programs(programs, lines, tmp_path):
    """`lines` are those of heur.kdsl that a sorted and an unsorted call use."""
    (tmp_path / "heur.kdsl").write_text(renewed(as_if_written_here(STORED / "heur.kdsl", WRITER, tmp_path)), encoding="utf-8")
    plans = json.loads(printed(tmp_path, """if True:
        import json, numpy as np, spiraltorch as st
        st.set_num_threads(1)
        print(json.dumps([st.explain(np.zeros((8, 20000), "f4"), 64, sorted=order).as_dict() for order in (True, False)]))
    """, **programs))
    for plan, expected in zip(plans, lines, strict=True):
        used = {rule for source in plan["sources"] for rule in source["rules"] if "heur.kdsl" in rule}
        assert [int(rule.rpartition(":")[2]) for rule in used] == expected
        assert not expected or (plan["choice"]["mk"], plan["choice"]["mkd"]) == (2, 4)


@needs_json
def test_observations_keep_their_marks(tmp_path):
    report = answer(tmp_path, "rewrite", "--dry-run", STORED / "observations.ndjson")
    assert report["broken_lines"] == 0 and all(BUCKET.items() <= trial.items() for trial in report["trials"])
    assert [(trial["device"], trial["wins"], trial["outcome"], trial["challenger"]["mkd"]) for trial in report["trials"]] == [
        (device, 9, "won", 4) for device in DEVICES]


# ---- the table that the tuner page saved -----------------------------------------------------------------------------

@needs_json
def test_the_table_of_the_tuner_page(tmp_path):
    report = answer(tmp_path, "table", STORED / "tuner.json")
    assert (report["entries"], report["unknown_fields"]) == (len(json.loads((STORED / "tuner.json").read_bytes())), 0)


# ---- the default key of mesh agents ----------------------------------------------------------------------------------
# An agent created it in a temporary home, for this test alone. It protects nothing.

PUBLIC_KEY = "V@s%q]UhbGvKs4Q7YBs)ewoJ4d@&GD]uPX4@+K]o"


def test_an_agent_goes_on_with_its_default_key(tmp_path, monkeypatch):
    """The caller accepts only the listener with this public key."""
    pytest.importorskip("zmq", reason="pyzmq is not installed")
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path))
    stored = STORED / "throwaway_mesh.key"
    path = shutil.copyfile(stored, tmp_path / "mesh.key")
    path.chmod(0o600)  # Git keeps no such mode
    values = np.array([[2.0], [4.0]])
    with st.mesh.Agent([values[0]], 0, "tcp://127.0.0.1:*") as listener, \
            st.mesh.Agent([values[1]], 1, None, {listener.address: PUBLIC_KEY}, key=stored) as caller:
        assert list(tmp_path.glob("*.key")) == [path]
        wait_until(lambda: [agent.step(0) for agent in (listener, caller)] and values.tolist() == [[3], [3]], 0.001)
    assert path.read_bytes() == stored.read_bytes()


# ---- the Hub's cache -------------------------------------------------------------------------------------------------

def test_a_cache_remembers_what_a_mirror_lacks(tmp_path):
    """A made-up BERT was loaded once from a mirror. Offline, it loads without a warning and embeds only if its markers are read."""
    pytest.importorskip("huggingface_hub", reason="huggingface_hub is not installed")
    with zipfile.ZipFile(STORED / "hub_cache.zip") as archive:
        archive.extractall(tmp_path / "hub")
    embedding = json.loads(printed(tmp_path, """if True:
        import warnings, spiraltorch as st
        warnings.simplefilter("error", UserWarning)
        print(st.models.load("someone/tiny").embed([[1, 5, 2]]).tolist())
    """, HF_HUB_CACHE=str(tmp_path / "hub"), HF_HUB_OFFLINE="1"))
    np.testing.assert_allclose(embedding, [[0.482884, 0.319114, -0.563275, 0.589670]], atol=1e-5)
