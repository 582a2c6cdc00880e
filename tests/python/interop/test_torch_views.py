# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checkpoints that PyTorch writes with views and whole modules load."""
import io
import json
import pathlib
import subprocess
import sys

import numpy
import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
torch = pytest.importorskip("torch")

FORMATS = {"zip": {}, "legacy": {"_use_new_zipfile_serialization": False}}
HUGE = 1 << 20


def views():
    """Views of up to 2^40 elements."""
    signal, halves = torch.arange(40_000.0), torch.arange(9).bfloat16()
    return {"expand": torch.arange(512).expand(HUGE, -1), "unfold": signal.unfold(0, 20_000, 1), "signal": signal,
            "as_strided": signal.as_strided((HUGE, 3000, 5), (0, 7, 2), 11), "scalar": torch.tensor(True).expand(HUGE, HUGE),
            "broadcast": torch.broadcast_tensors(halves[2:, None, None], torch.empty(HUGE, 64))[0], "small": halves[:2].expand(3, 2),
            "int8": torch.arange(5, dtype=torch.int8).expand(HUGE, 9, 5), "empty": signal[:0].expand(HUGE, 0),
            "conjugate": torch.tensor([1 + 2j, 3j]).expand(HUGE, 64, 2).conj(),
            "parameter": torch.nn.Parameter(torch.ones(3).expand(HUGE, 64, 3))}


def summary(tensors):
    """The shapes, and the elements at three positions."""
    return {name: [list(x.shape), x.requires_grad,
                   [str(complex(x[tuple((size - 1) * half // 2 for size in x.shape)].item())) for half in range(3) if x.numel()]]
            for name, x in tensors.items()}


def run_as_torch(folder, source):
    (folder / "main.py").write_text(source)
    ran = subprocess.run([sys.executable, "-m", "spiraltorch", folder / "main.py", folder], capture_output=True, text=True, timeout=900)
    assert ran.returncode == 0, ran.stderr


@pytest.mark.parametrize("format", FORMATS)
def test_views_load_without_being_expanded(format, tmp_path):
    saved = views()
    torch.save(saved, tmp_path / "x.pt", **FORMATS[format])
    loaded = st.load(tmp_path / "x.pt", weights_only=True)
    assert summary(loaded) == summary(saved) and sum(x.untyped_storage().nbytes() for x in loaded.values()) < 1e6
    assert loaded["small"].stride() == saved["small"].stride()
    assert st.load(tmp_path / "x.pt", "meta")["scalar"].shape == (HUGE, HUGE)


def test_many_slices_of_one_storage(tmp_path):
    signal = torch.arange(1_000_000.0)
    torch.save([signal[first:first + 900_000] for first in range(1000)], tmp_path / "x.pt")
    loaded = st.load(tmp_path / "x.pt")
    assert [x[-1].item() for x in loaded] == list(range(899_999, 900_999))
    assert sum({x.untyped_storage().data_ptr(): x.untyped_storage().nbytes() for x in loaded}.values()) < 100e6


def test_after_as_torch_tensors_keep_their_layout(tmp_path):
    saved = views()
    for name, options in FORMATS.items():
        torch.save(saved, tmp_path / name, **options)
    flat = torch.arange(1.0, 9).view(2, 2, 2)  # parameters that are views of one storage, as those of cuDNN's recurrent layers
    torch.save([torch.nn.Parameter(flat[0].T), torch.nn.Parameter(flat[1])], tmp_path / "flat")
    layouts = {name: [*x.stride(), x.storage_offset()] for name, x in saved.items() if x.numel()}
    (tmp_path / "expected.json").write_text(json.dumps([summary(saved), layouts]))
    run_as_torch(tmp_path, f"""
import json, sys, torch
sys.path.insert(0, {str(pathlib.Path(__file__).parent)!r})
from test_torch_views import FORMATS, summary
expected, layouts = json.load(open(sys.argv[1] + "/expected.json"))
for name in FORMATS:
    for weights_only in (True, False):
        loaded = torch.load(f"{{sys.argv[1]}}/{{name}}", weights_only=weights_only)
        assert summary(loaded) == expected and loaded["int8"].dtype is torch.int8
        assert {{name: [*x.stride(), x.storage_offset()] for name, x in loaded.items() if x.numel()}} == layouts
        loaded["signal"][3] = -1
        assert loaded["unfold"][1, 2] == -1
first, second = torch.load(sys.argv[1] + "/flat")
optimizer = torch.optim.Adam([first, second], lr=1, eps=0)
(first @ second.T).sum().backward()
optimizer.step()
assert torch.allclose(torch.cat([first, second]), torch.tensor([[0.0, 2], [1, 3], [4, 5], [6, 7]]), atol=1e-5), (first, second)
""")


def test_a_model_rejects_weights_that_are_huge_views(tmp_path):
    (tmp_path / "config.json").write_text(json.dumps({"model_type": "gpt2", "n_embd": 12, "n_layer": 1}))
    torch.save({"wte.weight": torch.ones(1).half().expand(HUGE, HUGE)}, tmp_path / "pytorch_model.bin")
    with pytest.raises(ValueError, match="far more elements"):
        st.models.load(tmp_path)


def modules(nn):
    """Modules, each with the shape of its input."""
    return [(nn.Sequential(nn.Conv2d(2, 4, 3, padding=1), nn.BatchNorm2d(4), nn.ReLU(), nn.MaxPool2d(2), nn.GroupNorm(2, 4), nn.Dropout(),
                           nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(4, 3), nn.LayerNorm(3), nn.Identity()), (2, 2, 4, 4)),
            (nn.LSTM(3, 2, 2), (4, 1, 3)), (nn.TransformerEncoderLayer(4, 2, 8, activation="gelu"), (3, 2, 4)),
            (nn.TransformerEncoderLayer(4, 2, 8), (3, 2, 4))]


@pytest.mark.parametrize("format", FORMATS)
def test_whole_modules_load_with_safe_globals(format):
    torch.manual_seed(0)
    for module, shape in modules(torch.nn):
        torch.save(module.eval(), file := io.BytesIO(), **FORMATS[format])
        allowed = [st.nn.functional.gelu, st.nn.functional.relu, st.nn.Linear,
                   *(getattr(st.nn, type(layer).__name__) for layer in module.modules() if not isinstance(layer, torch.nn.Linear))]
        x = torch.randn(shape)
        with st.serialization.safe_globals(allowed):
            found = st.load(io.BytesIO(file.getvalue()))(st.tensor(x.numpy()))
        numpy.testing.assert_allclose(found[0].tolist(), module(x)[0].tolist(), atol=1e-5)
        with st.serialization.safe_globals([st.nn.Tanh]), pytest.raises(ValueError, match=f"torch.nn.modules.*{type(module).__name__}"):
            st.load(io.BytesIO(file.getvalue()))
