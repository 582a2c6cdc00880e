# SPDX-License-Identifier: AGPL-3.0-or-later
"""What users have stored goes on working: a rule file, a tuned table and a file of patches, written for the first release, are
opened whole by this build, and used."""
import ctypes
import hashlib
import json
import re
import shutil

import numpy as np
import pytest

from library import RELEASED, Library, Patch, SurveyDevice, answer, said

# The files are those of the release: where one no longer works, it is the build that is mended.
SHA256 = {
    "heur.kdsl": "9ab3a7662696bbd57b259956d2ee77bb7b51d8686f0f6327bd618a0e78504ff7",
    "patches.npy": "de06071658d7272282782d71b2e70cd147b9002dd0945bc1a629c9357cae7cfb",
    "tuner.json": "fc2f4f088c8305cbc98db25c6875001bd07677ac625949da79cad8d16d89e452",
}
CHOICE = ("mk", "mkd", "use_2ce", "wg", "kl", "ch", "tile", "ctile", "midk", "bottomk", "tile_cols", "radix", "segments")


needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read a table")


@pytest.fixture
def state(tmp_path):
    folder = tmp_path / "state"
    folder.mkdir()
    return folder


def changed(folder):
    return [name for name, digest in SHA256.items() if hashlib.sha256((folder / name).read_bytes()).hexdigest() != digest]


def test_the_files_are_those_of_the_release(tmp_path):
    assert changed(RELEASED) == []
    for name in SHA256:
        shutil.copy(RELEASED / name, tmp_path / name)
    (tmp_path / "heur.kdsl").write_text((RELEASED / "heur.kdsl").read_text(encoding="utf-8").replace("0.25", "0.35"), encoding="utf-8")
    assert changed(tmp_path) == ["heur.kdsl"]


# ---- rules -----------------------------------------------------------------------------------------------------------

RULES_SAY = """\
hard  mk        2  (line 2)
      mkd       4  (line 3)
      use_2ce   1  (line 6)
      ch        8192  (line 6)
      tile      2048  (line 4)
      ctile     1024  (line 5)
soft  mk        2  weight 0.25  (line 7)
      tile      2048  weight 0.2  (line 8)
      penalty   weight 0.5  (line 9, where other fields agree)
      ctile     4096  weight 0.2  (line 10)
      mkd       6  weight 0.1  (line 11)
"""


def test_rules_say_what_they_said(state):
    rules = RELEASED / "heur.kdsl"
    assert answer(state, "kdsl", "check", rules) == {"valid": True, "hard": 6, "soft": 4, "penalties": 1}
    assert said(state, "kdsl", "eval", "--rows", 80, "--cols", 65536, "-k", 64, "--caps", "cpu:8,sg,2", "--threads", 2, "--identity",
                "Intel Xeon", rules) == RULES_SAY


def test_rules_decide_for_gpus(state):
    def verdict(*request):
        return answer(state, "kdsl", "eval", *request, RELEASED / "heur.kdsl")

    assert verdict("--rows", 100, "--cols", 5000, "-k", 500, "--kind", "midk", "--dtype", "f16", "--caps", "wgpu:32,256")["hard"] == {
        "mk": 1, "mkd": 1, "use_2ce": 1, "ch": 0, "tile": 512, "ctile": 512}
    assert verdict("--rows", 8, "--cols", 65536, "-k", 64, "--caps", "cuda:32,1024", "--identity", "cuda NVIDIA") == {
        "hard": {"mk": 2, "mkd": 4, "use_2ce": 1, "ch": 8192, "tile": 2048, "ctile": 1024},
        "soft": [{"field": "mk", "value": 2, "weight": 0.25}, {"field": "tile", "value": 2048, "weight": 0.2}]}


def test_formatting_changes_only_spaces_and_semicolons(state):
    rules = RELEASED / "heur.kdsl"
    assert re.sub(r"[\s;]", "", said(state, "kdsl", "fmt", rules)) == re.sub(r"[\s;]", "", rules.read_text(encoding="utf-8"))


def test_rules_are_heard_in_plans(state):
    shutil.copy(RELEASED / "heur.kdsl", state / "heur.kdsl")
    plan = answer(state, "plan", "--kind", "topk", "--rows", 8, "--cols", 65536, "-k", 64, "--caps", "cpu:8,sg,2", "--threads", 2)
    assert plan["source"] == "dsl"
    assert {name: plan["choice"][name] for name in ("mk", "mkd", "use_2ce", "tile", "ctile")} == {
        "mk": 2, "mkd": 4, "use_2ce": 1, "tile": 2048, "ctile": 1024}


# ---- the table -------------------------------------------------------------------------------------------------------

def plan_inside(state, entry):
    """A plan for a request that an entry is for, in the middle of its bands."""
    cols = int((entry["cols_min"] * entry["cols_max"]) ** 0.5)
    k = min(int((entry["k_min"] * entry["k_max"]) ** 0.5), cols)
    return answer(state, "plan", "--kind", entry["kind"], "--dtype", entry["dtype"], "--rows", entry["rows"], "--cols", cols, "-k", k,
                  "--threads", entry["threads"], "--device", "cpu")


@needs_json
def test_the_table_is_read_whole(state):
    report = answer(state, "table", RELEASED / "tuner.json")
    assert (report["entries"], report["unknown_fields"], report["gaps"], report["overlaps"]) == (87, 0, [], [])
    assert [(device["entries"], device["kernel_hash"]) for device in report["devices"]] == [(87, "6234171a06641f03")]


@needs_json
def test_the_table_makes_a_header(state):
    said(state, "table", RELEASED / "tuner.json", "--header", state / "choose.h", "--name", "mine")
    assert "mine_choose" in (state / "choose.h").read_text(encoding="utf-8")


@needs_json
def test_entries_are_found_and_trusted(state):
    """Installed with trust they count on every CPU, and each decides the requests that it was measured for."""
    answer(state, "table", RELEASED / "tuner.json", "--install", "--trust")
    entries = json.loads((RELEASED / "tuner.json").read_text(encoding="utf-8"))
    for number, entry in list(enumerate(entries, 1))[::4]:
        plan = plan_inside(state, entry)
        proposal = next(source for source in plan["sources"] if source["name"] == "table")
        assert proposal["rules"] == [f"{state / 'tuner.json'} entry {number}"]


@needs_json
def test_a_measurement_counts_as_far_as_the_device_is_the_same(state):
    """Where the table names this CPU its entries are measurements, unless the kernels' number was raised since."""
    library = Library()
    context = library.make("st_context_create", None)
    here = SurveyDevice(struct_size=ctypes.sizeof(SurveyDevice))
    library.call("st_survey_device_of", context, b"cpu", ctypes.byref(here))
    library.functions.st_context_destroy(context)
    entries = json.loads((RELEASED / "tuner.json").read_text(encoding="utf-8"))
    for own_name in (False, True):
        for entry in entries:
            entry["isa"] = here.isa.decode()
            entry["device"] = here.device.decode() if own_name else "another processor"
        (state / "tuner.json").write_text(json.dumps(entries), encoding="utf-8")
        same_kernels = here.kernel_hash.decode() == entries[0]["kernel_hash"]
        device, = answer(state, "table", "--installed")["devices"]
        assert device["standing"] == ("device" if not own_name else "measured" if same_kernels else "kernels")
        plan = plan_inside(state, entries[0])
        assert ("table" in [source["name"] for source in plan["sources"]]) == (own_name and same_kernels)
        assert ("entry 1 of the table is a hint alone" in " ".join(plan["notes"])) == (not (own_name and same_kernels))


# ---- patches ---------------------------------------------------------------------------------------------------------

def streamed(path, rows, cols, capacity):
    """All patches of a file, as a scheduler hands them out: coherence, tension, depth, and the relation."""
    library = Library()
    sizes = [ctypes.c_int64(number) for number in (capacity, rows, cols)]
    scheduler = library.make("st_fractal_scheduler_create", None, *sizes)
    relation = library.make("st_tensor_create", None, *sizes[1:])
    stream = library.make("st_fractal_stream_open", scheduler, str(path).encode())
    pushed, taken = ctypes.c_int64(), ctypes.c_int32()
    library.call("st_fractal_stream_push", stream, ctypes.c_int64(capacity), ctypes.byref(pushed))
    library.functions.st_fractal_stream_close(stream)
    patches = []
    for _ in range(pushed.value):
        patch = Patch(struct_size=ctypes.sizeof(Patch), relation=relation)
        library.call("st_fractal_pop", scheduler, ctypes.byref(patch), ctypes.byref(taken))
        assert taken.value == 1
        patches.append([patch.coherence, patch.tension, patch.depth, *library.functions.st_tensor_data(relation)[:rows * cols]])
    library.functions.st_tensor_destroy(relation)
    library.functions.st_fractal_scheduler_destroy(scheduler)
    return np.array(patches, np.float32)


def test_patches_stream_into_a_scheduler(tmp_path):
    expected = np.load(RELEASED / "patches.npy")
    assert expected.shape == (20, 19) and expected.dtype == np.float32
    patches = streamed(RELEASED / "patches.npy", 4, 4, 32)
    assert patches.tobytes() == expected.tobytes()
    assert patches[:, 2].tolist() == list(range(20))
    with pytest.raises(ValueError, match="patches.npy"):
        streamed(RELEASED / "patches.npy", 4, 5, 32)
    (tmp_path / "cut.npy").write_bytes((RELEASED / "patches.npy").read_bytes()[:-4])
    with pytest.raises(ValueError, match="cut.npy"):
        streamed(tmp_path / "cut.npy", 4, 4, 32)
