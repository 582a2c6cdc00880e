# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seven pretrained models of transformers, against PyTorch. They are 1.7 GB. PyTorch's results are kept in the cache directory."""
import hashlib
import importlib.metadata
import os
import pickle
from pathlib import Path

import numpy
import pytest

MODELS = ["bert", "distilbert", "gpt2", "llama", "t5", "vit", "whisper"]


@pytest.fixture
def expected_of(with_pytorch, tmp_path_factory):
    versions = [importlib.metadata.version(name) for name in ("torch", "transformers")]
    digest = hashlib.sha256(Path(__file__).with_name("scenarios.py").read_bytes()).hexdigest()[:12]
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch/scenarios" / "-".join([*versions, digest])

    def results(model):
        if not (cache / model).exists():
            folder = tmp_path_factory.mktemp("pytorch")
            content = pickle.dumps(with_pytorch(folder, model))
            (folder / model / "model.safetensors").unlink()  # pytest keeps its folders
            cache.mkdir(parents=True, exist_ok=True)
            (cache / f"{model}.{os.getpid()}").write_bytes(content)
            (cache / f"{model}.{os.getpid()}").replace(cache / model)
        return pickle.loads((cache / model).read_bytes())

    return results


def assert_logits_agree(found, expected):
    assert found.shape == expected.shape and abs(found - expected).max() <= 1e-5 * abs(expected).max()


def leaves(result):
    """The strings and numbers in a pipeline's result."""
    if isinstance(result, (list, dict)):
        return [leaf for item in (result.values() if isinstance(result, dict) else result) for leaf in leaves(item)]
    return [result]


def assert_inference_agrees(found, expected):
    assert_logits_agree(found["logits"], expected["logits"])
    assert (found.get("greedy"), found.get("beam")) == (expected.get("greedy"), expected.get("beam"))
    assert leaves(found["pipeline"]) == pytest.approx(leaves(expected["pipeline"]), abs=1e-5)


@pytest.mark.parametrize("model", MODELS)
def test_on_the_cpu(model, with_spiraltorch, with_pytorch, expected_of, tmp_path):
    found, expected = with_spiraltorch(tmp_path, model), expected_of(model)
    assert_inference_agrees(found, expected)
    numpy.testing.assert_allclose(found["losses"], expected["losses"], rtol=0, atol=1e-4 * expected["losses"][0])
    assert_logits_agree(found["trained"], with_pytorch(tmp_path, model, "--only", "reload"))
    (tmp_path / model / "model.safetensors").unlink()


def test_on_a_gpu(with_spiraltorch, expected_of, tmp_path):
    """Only the smallest model, because the device is usually a software driver."""
    device = os.environ.get("ST_TEST_DEVICE") or pytest.skip("ST_TEST_DEVICE names no GPU")
    found, expected = with_spiraltorch(tmp_path, "bert", "--device", device), expected_of("bert")
    assert_inference_agrees(found, expected)
    numpy.testing.assert_allclose(found["losses"], expected["losses"], rtol=1e-4)
