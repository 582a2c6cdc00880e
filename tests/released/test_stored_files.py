# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files that releases 2 and 3 wrote still open, with the same content, and can be continued. Tests that write work on copies."""
import ctypes
import hashlib
import json
import pickle
import shutil
import subprocess

import numpy as np
import pytest

from library import PROGRAM, RELEASED, Library, Samples, answer, own_environment

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

SECOND, THIRD = RELEASED.parent / "2", RELEASED.parent / "3/stored"
ROWS = (np.arange(48).reshape(12, 4) * 7 % 23 - 5).astype("f4")
X = (np.arange(12).reshape(4, 3) % 5 / 4).astype("f4")
Y = (np.arange(8).reshape(4, 2) % 3 / 2).astype("f4")
WEIGHTS = {"f32": np.float32([[1.5, -2], [0, 3]]), "f64": np.float64([0.1]), "i64": np.int64([-1, 2**40]),
           "mask": np.array([True, False, True]), "number": np.float32(7), "none": np.zeros((0, 3), "f4"), "größe": np.float32([1])}

needs_json = pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")


@pytest.mark.parametrize("sums", sorted(RELEASED.parent.glob("*/SHA256SUMS")), ids=lambda path: path.parent.name)
def test_records_are_unchanged(sums):
    listed = {name: digest for digest, name in map(str.split, sums.read_text(encoding="utf-8").splitlines())}
    files = [path for path in sums.parent.rglob("*") if path.is_file() and path != sums]
    assert {path.relative_to(sums.parent).as_posix(): hashlib.sha256(path.read_bytes()).hexdigest() for path in files} == listed


# ---- indexes, sketches, embeddings and keys --------------------------------------------------------------------------

def test_index_in_three_parts(tmp_path):
    path = shutil.copyfile(THIRD / "numbers.index", tmp_path / "numbers.index")
    index = st.Index.load(path, check=True)
    expected = {**{number: ROWS[number] for number in range(12) if number != 3}, 5: ROWS[0] * 2}
    assert len(index) == 11 and 3 not in index
    assert all(index[number].tolist() == row.tolist() for number, row in expected.items())
    assert index.search(ROWS[7], 11).values.tolist() == sorted(float(((row - ROWS[7]) ** 2).sum()) for row in expected.values())
    assert index.add(ROWS[1]).tolist() == [12]
    index.save()
    assert len(st.Index.load(path, check=True)) == 12


def test_index_with_string_ids():
    index = st.Index.load(THIRD / "texts.index", check=True)
    assert len(index) == 6 and "float16" in repr(index) and "cosine" in repr(index)
    assert index.search(ROWS[:6].astype("f2"), 1).ids[:, 0].tolist() == ["plain", "two words", "größe", "日本", 'quote"', "tab\t"]


def test_other_indexes():
    assert len(st.Index.load(THIRD / "empty.index", check=True)) == 0
    small = st.Index.load(THIRD / "int8_dot.index", check=True)
    assert small[2**40].tolist() == ROWS[0].tolist()
    assert small.search(ROWS[1].astype("i1"), 1).values.tolist() == [float((ROWS[:3] @ ROWS[1]).max())]
    assert len(st.Index.load(THIRD / "unfinished_save.index", check=True)) == 8  # truncated within its second part


def test_sketch():
    stored = st.QuantileSketch.from_bytes((THIRD / "times.sketch").read_bytes())
    for sketch in (stored, pickle.loads((THIRD / "sketch.pickle").read_bytes())):
        assert (sketch.count, sketch.error) == (104, 2**-7)
        assert sketch.quantile([0, 0.5, 1], method="lower", nan="omit").tolist() == [-3.5, 50, np.inf]
        fresh = st.QuantileSketch(0.01)
        fresh.add(range(100))
        sketch.merge(fresh)
        assert sketch.count == 204


@pytest.mark.parametrize("folder", [SECOND, THIRD], ids=["2", "3"])
def test_embedding(folder):
    rows = [line.split("\t") for line in (folder / "places.tsv").read_text(encoding="utf-8").splitlines()]
    embedding = st.load_embedding(folder / "places.tsv")
    assert list(embedding.names) == [row[0] for row in rows]
    assert np.asarray(embedding.points).tolist() == np.float32([row[1:] for row in rows]).tolist()


def test_public_key(tmp_path):
    pytest.importorskip("zmq", reason="pyzmq is not installed")
    st.mesh.make_key(str(tmp_path / "own"))
    agent = st.mesh.Agent(np.zeros(2), 1, "tcp://127.0.0.1:*", key=str(tmp_path / "own"), allowed=[str(THIRD / "neighbour.pub")])
    assert agent.address.startswith("tcp://127.0.0.1:")
    agent.close()


# ---- weights and checkpoints -----------------------------------------------------------------------------------------

def described(arrays):
    return [(name, each.dtype, each.shape, each.tolist()) for name, each in arrays.items()]


def loaded(path):
    return {name: each.numpy() for name, each in st.load(path).items()}


@pytest.mark.parametrize("name", ["weights.safetensors", "weights.npz", "weights.pt", "safetensors_named.pt"])
def test_weights(name, tmp_path):
    path = shutil.copyfile(Samples(THIRD.parent, "stored") / name, tmp_path / name)
    assert described(loaded(path)) == described(WEIGHTS)


@pytest.mark.parametrize("name", ["model.safetensors", "model.npz"])
def test_model_of_release_2(name):
    with np.load(SECOND / "model.npz") as archive:
        assert described(loaded(SECOND / name)) == described(archive)
    model = st.nn.Sequential(st.nn.Conv2d(1, 2, 3), st.nn.BatchNorm2d(2), st.nn.Flatten(), st.nn.Linear(8, 3))
    assert model.load_state_dict(st.load(SECOND / name)) == ([], [])


def training():
    model = st.nn.Linear(3, 2)
    model.load_state_dict({"weight": st.full((2, 3), 0.25), "bias": st.zeros(2)})
    optimizer = st.optim.AdamW(model.parameters(), lr=0.1)
    return model, optimizer, st.optim.lr_scheduler.StepLR(optimizer, 2, 0.5)


def weight_after(steps, model, optimizer, scheduler):
    for _ in range(steps):
        optimizer.zero_grad()
        st.nn.functional.mse_loss(model(st.tensor(X)), st.tensor(Y)).backward()
        optimizer.step()
        scheduler.step()
    return model.weight.detach().numpy()


RESUMED_TOLERANCE = 3e-6  # the stored steps rounded Adam's decay rates to float32, which moves the weights by 2e-6


def test_checkpoint_resumes():
    saved, resumed = st.load(THIRD / "checkpoint.pt"), training()
    assert saved["step"] == 3 and saved["notes"] == ["größe", 1.5, None, (1, 2), {7}, b"\xff"]
    for part, name in zip(resumed, ("model", "optimizer", "schedule"), strict=True):
        part.load_state_dict(saved[name])
    np.testing.assert_allclose(weight_after(3, *resumed), weight_after(6, *training()), atol=RESUMED_TOLERANCE)
    st.set_rng_state(saved["random"])
    assert st.randperm(8).tolist() == saved["next permutation"]


def test_pickled_training_resumes():
    resumed = pickle.loads((THIRD / "training.pickle").read_bytes())
    np.testing.assert_allclose(weight_after(3, *resumed), weight_after(6, *training()), atol=RESUMED_TOLERANCE)


def test_optimizer_state_of_c_opens_in_python():
    state = st.load(THIRD / "c_optimiser.safetensors")
    assert [state[name].item() for name in ("options.version", "options.kind", "options.rate", "fc.weight.step")] == [1, 3, 0.05, 3]
    assert state["fc.weight.exp_avg"].shape == state["fc.weight.exp_avg_sq"].shape == (2, 3)


@pytest.mark.parametrize("extension", [pytest.param("safetensors", marks=needs_json), "npz"])
def test_training_in_c_resumes(extension, tmp_path):
    """One linear layer with AdamW, saved after three of six steps."""
    library, adamw = Library(), 3
    c = library.functions
    for function in (c.st_tape_input, c.st_layer_linear, c.st_value_mean_squared_error):
        function.restype = type("Value", (ctypes.c_void_p,), {})  # a subclass is not converted to int
    options = (ctypes.c_double * 64)()
    c.st_optimiser_options_init(options, adamw)
    context = library.make("st_context_create", None)
    tape = library.make("st_tape_create", context, None)
    model = library.make("st_model_create", context, ctypes.c_uint64(1))
    optimizer = library.make("st_optimiser_create", model, options)
    x, y = (library.make("st_tensor_from_data", context, *map(ctypes.c_int64, each.shape), each.ctypes) for each in (X, Y))
    library.call("st_model_load", model, bytes(THIRD / f"c_model.{extension}"))
    library.call("st_optimiser_load", optimizer, bytes(THIRD / f"c_optimiser.{extension}"))
    for _ in range(3):
        c.st_tape_clear(tape)
        output = c.st_layer_linear(model, b"fc", c.st_tape_input(tape, x), ctypes.c_int64(2))
        library.call("st_value_backward", c.st_value_mean_squared_error(output, c.st_tape_input(tape, y)))
        library.call("st_optimiser_step", optimizer)
    library.call("st_model_save", model, bytes(tmp_path / "after.safetensors"))
    for kind, handle in (("tape", tape), ("optimiser", optimizer), ("model", model), ("tensor", x), ("tensor", y), ("context", context)):
        getattr(c, f"st_{kind}_destroy")(handle)
    found, expected = loaded(tmp_path / "after.safetensors"), loaded(THIRD / "c_model_after_6_steps.safetensors")
    assert list(found) == list(expected)
    for name in expected:
        np.testing.assert_allclose(found[name], expected[name], atol=1e-6)


# ---- rules, tuning tables and logs -----------------------------------------------------------------------------------

def test_rules():
    text = (THIRD / "heur.kdsl").read_text(encoding="utf-8")
    verdict = st.kdsl.eval(text, 8, 65536, 64)
    assert tuple(st.kdsl.check(text)) == (1, 2, 0)
    assert verdict.hard == {"tile": 2048} and [(rule.field, rule.value) for rule in verdict.soft] == [("mk", 2)]


def test_learned_rules_of_release_2(tmp_path):
    assert answer(tmp_path, "kdsl", "check", SECOND / "heur.kdsl") == {"valid": True, "hard": 0, "soft": 4, "penalties": 0}


@needs_json
def test_observations_of_release_2(tmp_path):
    report = answer(tmp_path, "rewrite", "--dry-run", SECOND / "observations.ndjson")
    assert [(trial["pairs"], trial["outcome"]) for trial in report["trials"]] == [(9, "won"), (9, "won"), (15, "open")]


@needs_json
@pytest.mark.parametrize("folder", [SECOND, THIRD, RELEASED.parent / "5/stored"], ids=["2", "3", "5"])
def test_tuning_table_and_findings(folder, tmp_path):
    entries = json.loads((folder / "tuner.json").read_text(encoding="utf-8"))
    report = answer(tmp_path, "table", folder / "tuner.json")
    assert (report["entries"], report["unknown_fields"]) == (len(entries), 0)
    for name in ("tuner.json", "tuner.findings"):
        shutil.copyfile(folder / name, tmp_path / name)
    (tmp_path / "work").mkdir()
    old = (folder / "tuner.findings").read_text(encoding="utf-8").splitlines()
    subprocess.run([PROGRAM, *"tune --install --shapes 2x500 -k 2 --kinds topk --dtypes f32 --budget 2".split()], cwd=tmp_path / "work",
                   env=own_environment(tmp_path), capture_output=True, check=True, timeout=120)
    assert len((tmp_path / "tuner.findings").read_text(encoding="utf-8").splitlines()) > len(old)  # the old findings were kept
