# SPDX-License-Identifier: AGPL-3.0-or-later
"""Training and preprocessing with the supported packages give PyTorch's results."""
import importlib.util
import subprocess
import sys

import pytest

numpy = pytest.importorskip("numpy")


if missing := [name for name in ("spiraltorch", "torch", "torchvision") if importlib.util.find_spec(name) is None]:
    pytest.skip(f"{missing[0]} is not installed; tools/get_python_peers.sh creates the reference environment", allow_module_level=True)


def agree(found, expected):
    """Whether nested results are equal, apart from rounding. A traceback agrees with nothing."""
    if isinstance(expected, list):
        return isinstance(found, list) and len(found) == len(expected) and all(map(agree, found, expected))
    if isinstance(expected, numpy.ndarray):
        if not isinstance(found, numpy.ndarray) or (found.shape, found.dtype) != (expected.shape, expected.dtype):
            return False
        if expected.dtype == "uint8":  # a pixel that was computed in floats may be rounded the other way
            return abs(found.astype(int) - expected).max(initial=0) <= 1 and (found != expected).sum() <= found.size / 500
        return numpy.allclose(found, expected, rtol=1e-4, atol=1e-5, equal_nan=True)
    if isinstance(expected, float):
        return found == pytest.approx(expected, rel=1e-4, abs=1e-5, nan_ok=True)
    return found == expected and not str(found).startswith("Traceback")


def differences(found, expected):
    assert found.keys() == expected.keys()
    return {name: found[name] for name in expected if not agree(found[name], expected[name])}


def test_torchvision(results_of):
    found, expected = results_of("torchvision_calls", "torchvision")
    assert differences(found, expected) == {}
    assert all(numpy.array_equal(a[1], b[1]) for a, b in zip(found["resized_bytes"], expected["resized_bytes"], strict=True))
    for name in "mobilenet", "shufflenet", "resnet", "swin", "vit":
        (_, logits), (_, wanted) = found[name][0], expected[name][0]
        assert abs(logits - wanted).max() <= 1e-4 and numpy.ptp(wanted) > 0.01, name


def test_timm(results_of):
    found, expected = results_of("classify_with_timm", "timm")
    for name in "batch", "logits", "losses":
        numpy.testing.assert_allclose(found[name], expected[name], rtol=0, atol=1e-4)


def test_lightning(results_of):
    found, expected = results_of("train_with_lightning", "lightning", "tensorboard")
    assert differences(found, expected) == {}
    assert found["resumed losses"].tolist() == found["losses"].tolist() and found["steps"] == 20
    assert found["flops"].tolist() == expected["flops"].tolist() and found["flops"][0] > 0


def test_diffusers(results_of):
    found, expected = results_of("train_with_diffusers", "diffusers", "accelerate")
    numpy.testing.assert_allclose(found["losses"], expected["losses"], rtol=0, atol=1e-4)
    numpy.testing.assert_allclose(found["samples"], expected["samples"], rtol=0, atol=1e-3)
    assert found["is_meta"].all()


def test_tensorboard(results_of):
    found, expected = results_of("tensorboard_logs", "tensorboard", "matplotlib")
    assert len(expected) > 25 and differences(found, expected) == {}


def test_the_examples_of_torchmetrics(results_of):
    found, expected = results_of("torchmetrics_examples", "torchmetrics", "matplotlib", "pandas", "scikit-learn", "torchvision",
                                 "transformers")
    assert len(expected) > 450 and differences(found, expected) == {}


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_an_installed_pytorch_stays_unloaded(tmp_path):
    (tmp_path / "main.py").write_text("""
import pytest, torch, torchvision
assert torchvision.ops.nms(torch.tensor([[0.0, 0, 2, 2], [0, 0, 2, 3]]), torch.tensor([0.1, 0.9]), 0.5).tolist() == [1]
assert [line for line in open("/proc/self/maps") if "/torch/" in line or "/torchvision" in line] == []
with pytest.raises(NotImplementedError, match="torch.ops.torchvision.box_iou_rotated"):
    torchvision.ops.box_iou(torch.ones(1, 5), torch.ones(1, 5), "cxcywhr")
""")
    done = subprocess.run([sys.executable, "-m", "spiraltorch", tmp_path / "main.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
