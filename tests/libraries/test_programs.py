# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the programs in this folder with PyTorch, and with SpiralTorch in an environment that has no PyTorch, and compares their results.

PyTorch's results are kept in the cache directory.
"""
import hashlib
import importlib.metadata
import importlib.util
import os
import pickle
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

numpy = pytest.importorskip("numpy")

HERE = Path(__file__).parent
PACKAGES = ("torch", "torchvision", "timm", "torchmetrics", "lightning", "diffusers", "accelerate", "tensorboard")
OF_PYTORCH = ("torch-", "torchgen", "functorch", "triton", "nvidia", "cuda", "sympy", "tensorboardX", "tensorboardx")
ENVIRONMENT = {"OMP_WAIT_POLICY": "PASSIVE", **os.environ}

if missing := [name for name in ("spiraltorch", *PACKAGES) if importlib.util.find_spec(name) is None]:
    pytest.skip(f"{missing[0]} is not installed; tools/get_python_peers.sh creates the reference environment", allow_module_level=True)


def run(python, program, folder, environment):
    done = subprocess.run([python, HERE / f"{program}.py", folder], env=environment, capture_output=True, text=True, timeout=1200,
                          check=False)
    if done.returncode != 0 and "LocalEntryNotFoundError" in done.stderr:
        pytest.skip("the pretrained model cannot be downloaded")
    assert done.returncode == 0, done.stderr
    return (folder / "results.pickle").read_bytes()


@pytest.fixture(scope="session")
def without_pytorch(tmp_path_factory):
    """The Python of an environment that has links to all installed packages but those of PyTorch, after --install-as-torch."""
    site_packages, own = (Path(importlib.util.find_spec(name).origin).parents[1] for name in ("timm", "spiraltorch"))
    folder = tmp_path_factory.mktemp("environment")
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": folder}))
    for name, path in {**{path.name: path for path in site_packages.iterdir()}, "spiraltorch": own / "spiraltorch"}.items():
        if name not in ("torch", "__pycache__") and not name.startswith(OF_PYTORCH):
            (packages / name).symlink_to(path)
    subprocess.run([folder / "bin/python", "-m", "spiraltorch", "--install-as-torch"], env={**ENVIRONMENT, "PYTHONPATH": ""}, check=True)
    return folder / "bin/python"


@pytest.fixture
def results_of(without_pytorch, tmp_path_factory):
    """A function that returns the results of a program with SpiralTorch, and those with PyTorch."""
    def results(program):
        found = run(without_pytorch, program, tmp_path_factory.mktemp("spiraltorch"), {**ENVIRONMENT, "PYTHONPATH": ""})
        sources = [(HERE / f"{name}.py").read_text(encoding="utf-8") for name in (program, "results")]
        digest = hashlib.sha256(repr([*sources, *map(importlib.metadata.version, (*PACKAGES, "pillow"))]).encode()).hexdigest()[:12]
        cached = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "spiraltorch/scenarios", f"{program}-{digest}")
        if not cached.exists():
            content = run(sys.executable, program, tmp_path_factory.mktemp("pytorch"), ENVIRONMENT)
            cached.parent.mkdir(parents=True, exist_ok=True)
            (partial := cached.with_suffix(f".{os.getpid()}")).write_bytes(content)
            partial.replace(cached)
        return pickle.loads(found), pickle.loads(cached.read_bytes())

    return results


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
    found, expected = results_of("torchvision_calls")
    assert differences(found, expected) == {}
    assert all(numpy.array_equal(a[1], b[1]) for a, b in zip(found["resized_bytes"], expected["resized_bytes"], strict=True))


def test_timm(results_of):
    found, expected = results_of("classify_with_timm")
    for name in "batch", "logits", "losses":
        numpy.testing.assert_allclose(found[name], expected[name], rtol=0, atol=1e-4)


def test_lightning(results_of):
    found, expected = results_of("train_with_lightning")
    assert differences(found, expected) == {}
    assert found["resumed losses"].tolist() == found["losses"].tolist() and found["steps"] == 20
    assert found["flops"].tolist() == expected["flops"].tolist() and found["flops"][0] > 0


def test_diffusers(results_of):
    found, expected = results_of("train_with_diffusers")
    numpy.testing.assert_allclose(found["losses"], expected["losses"], rtol=0, atol=1e-4)
    numpy.testing.assert_allclose(found["samples"], expected["samples"], rtol=0, atol=1e-3)
    assert found["is_meta"].all()


def test_tensorboard(results_of):
    found, expected = results_of("tensorboard_logs")
    assert len(expected) > 25 and differences(found, expected) == {}


def test_the_examples_of_torchmetrics(results_of):
    found, expected = results_of("torchmetrics_examples")
    assert len(expected) > 450 and differences(found, expected) == {}


def test_the_throughput_of_two_workers():
    script = HERE.parents[1] / "bench/tensors/data_loading.py"
    table = subprocess.run([sys.executable, script], stdout=subprocess.PIPE, text=True, check=True).stdout
    speedups = [float(row.split("|")[4]) for row in table.splitlines() if row.startswith("| ") and "Speedup" not in row]
    assert len(speedups) == 3 and min(speedups) >= 0.9, table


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
