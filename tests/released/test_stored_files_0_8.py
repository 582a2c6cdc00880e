# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.8.0 extended still open, with the same meaning. Tests that write work on copies.

The tuning files are from the top 64 of 8 x 20,000 float32 on one thread. The table has an entry for unsorted calls, one for calls with
lengths, and one for both. The first and the last of these forms learned a rule.
"""
import json
import shutil
import subprocess

import pytest

from library import PROGRAM, RELEASED, Library, answer, own_environment
from stored_files import as_if_written_here, printed, renewed

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "9/stored"
WRITER = NAME, ISA, KERNELS = "AMD EPYC", "avx2", "6234171a06642002"  # the CPU that wrote the files

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


def plans(state):
    """Return the plans for a sorted call, an unsorted one, and the same two with lengths."""
    return json.loads(printed(state, """if True:
        import json, numpy as np, spiraltorch as st
        st.set_num_threads(1)
        x = np.zeros((8, 20000), "f4")
        forms = [{"sorted": order, "lengths": lengths} for lengths in (None, [9000] * 8) for order in (True, False)]
        print(json.dumps([st.explain(x, 64, **form).as_dict() for form in forms]))
    """))


@needs_json
@pytest.mark.parametrize(("entry", "served"), [(0, [1, 3]), (1, [2]), (2, [3])])
def test_an_entry_serves_only_its_form(entry, served, tmp_path):
    entries = json.loads(as_if_written_here(STORED / "tuner.json", WRITER, tmp_path))
    (tmp_path / "tuner.json").write_text(json.dumps([entries[entry]]), encoding="utf-8")
    assert [number for number, plan in enumerate(plans(tmp_path)) if plan["source"] == "table"] == served


@needs_json
def test_tuning_again_keeps_the_forms(tmp_path):
    for name in ("tuner.json", "tuner.findings"):
        shutil.copyfile(STORED / name, tmp_path / name)
    subprocess.run([PROGRAM, *"tune --install --shapes 2x500 -k 2 --kinds topk --dtypes f32 --budget 2 --out other.json".split()],
                   cwd=tmp_path, env=own_environment(tmp_path), capture_output=True, check=True, timeout=120)
    devices = {each["device"] for each in answer(tmp_path, "table", tmp_path / "tuner.json")["devices"]}
    assert devices > {f"{NAME} unsorted", f"{NAME} lengths", f"{NAME} unsorted lengths"}


def test_a_learned_rule_serves_only_its_form(tmp_path):
    (tmp_path / "heur.kdsl").write_text(renewed(as_if_written_here(STORED / "heur.kdsl", WRITER, tmp_path)), encoding="utf-8")
    lines = [{int(rule.rpartition(":")[2]) for source in plan["sources"] for rule in source["rules"]} for plan in plans(tmp_path)]
    assert lines == [{1}, {1, 2}, {1}, {1, 3}]


@needs_json
def test_observations_keep_their_forms(tmp_path):
    trials = answer(tmp_path, "rewrite", "--dry-run", STORED / "observations.ndjson")["trials"]
    won = [(trial["device"].partition(KERNELS)[2], trial["pairs"]) for trial in trials if trial["outcome"] == "won"]
    assert won == [(" unsorted", 13), (" unsorted lengths", 9)]


@pytest.mark.parametrize(("start", "options", "devices"), [("import spiraltorch as torch", "", "cpu cpu cpu"),
                                                           ("import spiraltorch; spiraltorch.as_torch(); import torch", "", "cpu cpu cpu"),
                                                           ("import spiraltorch; spiraltorch.as_torch(); import torch",
                                                            "{'cuda:0': 'meta'}", "meta meta cpu")])
def test_a_checkpoint_names_its_devices(start, options, devices, tmp_path):
    lines = printed(tmp_path, f"""{start}
saved = torch.load({str(STORED / "devices.pt")!r}, {options})
print(*(each.device.type for each in saved.values()))
print(saved["gpu"].is_meta or [each.tolist() for each in saved.values()] == [[0, 1, 2], [1, 2], [1]])""")
    assert lines.splitlines() == [devices, "True"]
