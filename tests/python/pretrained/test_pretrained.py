# SPDX-License-Identifier: AGPL-3.0-or-later
"""Real models by their names, against numbers that transformers 5.27 and timm 1.0.32 gave with PyTorch 2.16.

They need huggingface_hub and tokenizers, and a network the first time. distilgpt2 (353 MB) is skipped unless ST_TEST_LARGE_MODELS is set.
"""
import json
import os
import pathlib
import subprocess
import sys

import numpy
import pytest

import spiraltorch as st

pytest.importorskip("huggingface_hub")
pytest.importorskip("tokenizers")
HERE = pathlib.Path(__file__).resolve().parent
KNOWN = json.loads((HERE / "known_numbers.json").read_text(encoding="utf-8"))
SENTENCES = ["A cat sleeps on the mat.", "", "Übermorgen regnet es in 東京, sagt sie 🙂", "and so on " * 120]


def load(name):
    try:
        return st.models.load(name)
    except (ConnectionError, FileNotFoundError) as error:
        pytest.skip(f"the model cannot be downloaded: {error}")


def picture():
    lines, cols = numpy.mgrid[:300, :410]
    return numpy.stack([lines * cols // 97, lines * 3 + cols, (lines // 20 + cols // 30) % 2 * 200], 2).astype("uint8")


def example(name, *arguments, **environment):
    done = subprocess.run([sys.executable, HERE.parents[2] / "examples/python" / name, *arguments], capture_output=True, text=True,
                          timeout=600, env={**os.environ, **environment})
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_minilm():
    vectors = load("sentence-transformers/all-MiniLM-L6-v2").embed(SENTENCES)
    assert vectors.shape == (4, 384) and abs(vectors[:, ::8] - KNOWN["MiniLM"]).max() < 1e-6
    assert "kitten" in example("search_sentences.py", "a young cat").splitlines()[1]


def test_resnet18():
    pytest.importorskip("PIL")
    model = load("timm/resnet18.a1_in1k")
    with st.no_grad():
        logits = model(model.prepare(picture())).numpy()[0]
    assert abs(logits[::10] - KNOWN["ResNet-18"]).max() < 1e-5 * abs(logits).max()
    if pathlib.Path("/usr/share/datasets/fashion-mnist").is_dir():
        assert "% on 32 test images" in example("finetune_resnet.py", "--pictures", "32", "--test-pictures", "32", "--size", "28")


@pytest.mark.skipif(not os.environ.get("ST_TEST_LARGE_MODELS"), reason="set ST_TEST_LARGE_MODELS=1 to download 353 MB")
def test_distilgpt2():
    model = load("distilbert/distilgpt2")
    logits = model([model.tokenizer.encode(SENTENCES[0]).ids]).numpy()[0]
    assert abs(logits[:, ::5000] - KNOWN["distilgpt2"]).max() < 1e-5 * abs(logits).max()
    assert model.generate("The sea at night", 20, temperature=0) == KNOWN["distilgpt2's text"]
    assert example("continue_text.py", "The sea", "--tokens", "3").startswith("The sea")
