# SPDX-License-Identifier: AGPL-3.0-or-later
"""Real models on the GPU that ST_TEST_DEVICE names, against the CPU. Large ones need ST_TEST_LARGE_MODELS."""
import os

import numpy
import pytest

import spiraltorch as st

pytest.importorskip("huggingface_hub")
pytest.importorskip("tokenizers")


def results(name, compute, **options):
    """Return what a function of the model gives on the GPU, without a fallback, and on the CPU."""
    device = os.environ.get("ST_TEST_DEVICE") or pytest.skip("ST_TEST_DEVICE names no GPU")
    try:
        model = st.models.load(name, device=device, **options)
    except (ConnectionError, FileNotFoundError) as error:
        pytest.skip(f"the model cannot be downloaded: {error}")
    assert all(each.device == device for each in model.parameters())
    with st.no_grad(), st.accelerator.allow_fallback(False):
        return compute(model), compute(model.cpu())


def test_minilm():
    found, expected = results("sentence-transformers/all-MiniLM-L6-v2", lambda model: model.embed(["A cat sleeps on the mat.", "Hi"]))
    assert abs(found - expected).max() < 1e-5


def test_resnet18():
    image = numpy.random.default_rng(0).normal(size=(1, 3, 96, 96))
    found, expected = results("timm/resnet18.a1_in1k", lambda model: model(image).numpy(force=True))
    assert abs(found - expected).max() < 1e-4 * abs(expected).max()


@pytest.mark.skipif(not os.environ.get("ST_TEST_LARGE_MODELS"), reason="set ST_TEST_LARGE_MODELS=1 to download 353 MB")
def test_distilgpt2():
    def compute(model):
        return model([[464, 5417, 50000]]).numpy(force=True), model.generate("The sea at night", 4, top_k=50, seed=1)

    found, expected = results("distilbert/distilgpt2", compute)
    assert abs(found[0] - expected[0]).max() < 1e-4 * abs(expected[0]).max() and found[1] == expected[1]


@pytest.mark.skipif(not os.environ.get("ST_TEST_LARGE_MODELS"), reason="set ST_TEST_LARGE_MODELS=1 to download 269 MB")
def test_smollm2_in_bfloat16():
    def compute(model):
        return st.accelerator.counts().used_bytes, model([[1, 4093, 198]]).numpy(force=True)

    before = st.accelerator.counts(os.environ.get("ST_TEST_DEVICE") or pytest.skip("ST_TEST_DEVICE names no GPU")).used_bytes
    (used, found), (_, expected) = results("HuggingFaceTB/SmolLM2-135M-Instruct", compute, dtype="bfloat16")
    assert 269e6 < used - before < 1.15 * 269e6
    assert abs(found - expected).max() < 1e-4 * abs(expected).max()
