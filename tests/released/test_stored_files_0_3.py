# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files in the formats that version 0.3.0 introduced still open, with the same content. Tests that write work on copies."""
import shutil
import subprocess

import numpy as np
import pytest

from library import PROGRAM, RELEASED, Library, answer, own_environment

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

STORED = RELEASED.parent / "4/stored"
ROWS = (np.arange(12 * 32).reshape(12, 32) ** 2 % 101 - 50).astype("f4")
IDS = [-2**63, -2, *range(9), 2**63 - 1]
BITS = (np.arange(12).reshape(4, 3) * 37 % 256).astype("u1")
OPTIMIZERS = {"Adam": {"amsgrad": True}, "AdamW": {}, "SGD": {"momentum": 0.9, "dampening": 0.5}, "RMSprop": {"centered": True},
              "NAdam": {}, "Hypergrad": {"optimiser": "adam"}}


def test_index_with_codes(tmp_path):
    """Format version 2, in two parts, with ids that version 1 cannot store."""
    path = shutil.copyfile(STORED / "codes.index", tmp_path / "codes.index")
    assert path.read_bytes()[8] == 2 and path.read_bytes()[32] == 1  # version and has_codes
    index = st.Index.load(path, check=True)
    kept = [row for row in range(12) if row != 3]
    assert len(index) == 11 and index.search(ROWS[kept], 1).ids[:, 0].tolist() == [IDS[row] for row in kept]
    index.add(ROWS[3], ids=[-5])
    index.save()
    assert st.Index.load(path, check=True).search(ROWS[3], 1).ids.tolist() == [-5]


def test_index_of_bits():
    distances = np.unpackbits(BITS ^ BITS[2], axis=1).sum(1)
    assert st.Index.load(STORED / "hamming.index", check=True).search(BITS[2], 4).values.tolist() == sorted(distances)


def test_causal_record():
    plans = st.causal.replay((STORED / "causal.record").read_bytes())
    assert [plan.order for plan in plans] == [("found", "reranked", "answer")] * 2 + [("found", "answer")]
    assert plans[-1].skipped == {"reranked": "rejected", "slow": "no time"} and plans[-1].expected_latency == pytest.approx(0.03)


def narrow():
    kinds = (st.float16, st.bfloat16, st.int8, st.uint8, st.int16, st.int32, st.complex64)
    return {kind.name: st.tensor([[1, 100]]).to(kind) for kind in kinds}


def test_checkpoints_with_narrow_dtypes():
    tensors, metadata = st.load(STORED / "narrow.safetensors", return_metadata=True)
    with open(STORED / "appended.pt", "rb") as file:
        first, second = st.load(file), st.load(file)
    assert metadata["step"] == "3" and second == {"step": 3}
    for loaded in (tensors, first):
        assert {name: tensor.tolist() for name, tensor in loaded.items()} == dict.fromkeys(narrow(), [[1, 100]])


def optimizer_of(name):
    weight = st.nn.Parameter(st.tensor([[0.25, -0.5]]))
    return weight, getattr(st.optim, name)([weight], lr=0.1, **OPTIMIZERS[name])


def take_steps(optimizer, weight, count):
    for _ in range(count):
        weight.grad = weight.detach() + 0.125
        optimizer.step()


@pytest.mark.parametrize("name", OPTIMIZERS)
def test_optimizer_resumes(name):
    saved, (weight, optimizer) = st.load(STORED / "optimizers.pt")[name], optimizer_of(name)
    with st.no_grad():
        weight.copy_(saved["weight"])
    optimizer.load_state_dict(saved["state"])
    take_steps(optimizer, weight, 2)
    np.testing.assert_allclose(weight.tolist(), saved["later"].tolist(), atol=1e-6)


@pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")
def test_matmul_rules_and_table(tmp_path):
    request = ["--kind", "matmul", "--cols", 32, "-k", 32, "--caps", "wgpu:32,sg,256"]
    assert answer(tmp_path, "kdsl", "eval", *request, "--rows", 512, STORED / "heur.kdsl") == {
        "hard": {"wg": 256}, "soft": [{"field": "kl", "value": 4, "weight": 0.5}]}
    report = answer(tmp_path, "table", STORED / "tuner.json")
    assert (report["entries"], report["unknown_fields"]) == (1, 0)
    shutil.copyfile(STORED / "tuner.json", tmp_path / "tuner.json")
    sources = answer(tmp_path, "plan", *request, "--rows", 32)["sources"]
    assert f"{tmp_path / 'tuner.json'} entry 1" in [rule for source in sources for rule in source["rules"]]


def test_matmul_findings_are_kept(tmp_path):
    shutil.copyfile(STORED / "tuner.findings", tmp_path / "tuner.findings")
    (tmp_path / "work").mkdir()
    subprocess.run([PROGRAM, *"tune --install --shapes 1x64 -k 1 --kinds topk --dtypes f32 --threads 1 --budget 1".split()],
                   cwd=tmp_path / "work", env=own_environment(tmp_path), capture_output=True, check=True, timeout=120)
    old, new = ((folder / "tuner.findings").read_text(encoding="utf-8").splitlines() for folder in (STORED, tmp_path))
    assert old[2] in new and len(new) > len(old)


def test_token_file():
    from spiraltorch.mesh.keys import token_digest, token_digests

    assert token_digests(STORED / "tokens") == {token_digest("an example")}
