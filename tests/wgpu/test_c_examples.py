# SPDX-License-Identifier: AGPL-3.0-or-later
"""The C examples that take a device, on WebGPU."""

import array
import os
import re
import subprocess
from pathlib import Path

import pytest
from project_paths import BUILD

EXAMPLES = BUILD / "examples"
PICTURES = Path("/usr/share/datasets/fashion-mnist")


def run(folder: Path, name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    if not (EXAMPLES / name).is_file():
        pytest.skip(f"the example {name} was not built (ST_BUILD_EXAMPLES)")
    return subprocess.run([EXAMPLES / name, *arguments], cwd=folder, env={**os.environ, "FASHION_PICTURES": "640"}, capture_output=True,
                          text=True, timeout=900, check=False)


def train(folder: Path, device: str, network: str) -> tuple[float, list[float]]:
    """Return the accuracy after one short epoch, and all weights."""
    done = run(folder, "train_fashion", "--device", device, network, "1", "model.safetensors")
    assert done.returncode == 0, done.stderr
    saved = (folder / "model.safetensors").read_bytes()
    weights = array.array("f", saved[8 + int.from_bytes(saved[:8], "little"):])
    return float(re.findall(r"epoch 1: ([0-9.]+) %", done.stdout)[0]), list(weights)


@pytest.mark.skipif(not PICTURES.is_dir(), reason="Debian's dataset-fashion-mnist is not installed")
@pytest.mark.parametrize("network", ["mlp", "experts"])
def test_training_agrees_with_the_cpu(tmp_path: Path, network: str) -> None:
    cpu_accuracy, cpu_weights = train(tmp_path, "cpu", network)
    gpu_accuracy, gpu_weights = train(tmp_path, "wgpu:0", network)
    assert gpu_accuracy > 25 and gpu_accuracy == pytest.approx(cpu_accuracy, abs=1)

    # Ten steps move a weight by up to 0.01. The GPU rounds differently, so equal weights would mean that it was not used.
    differences = [abs(one - other) for one, other in zip(cpu_weights, gpu_weights, strict=True)]
    assert 0 < sum(differences) / len(differences) < 1e-5


def test_a_service_repairs_its_bad_rule(tmp_path: Path) -> None:
    done = run(tmp_path, "self_rewrite", "wgpu:0")
    assert done.returncode == 0, done.stderr
    before, _, rule = done.stdout.splitlines()
    assert "bitonic" in before and 'device("wgpu ' in rule and "# learned" in rule
