# SPDX-License-Identifier: AGPL-3.0-or-later
"""A quick check of transformers on SpiralTorch. The reference is spiraltorch.models, which other tests compare with PyTorch."""
import numpy


def test_bert_runs_trains_and_saves(with_spiraltorch, tmp_path):
    import spiraltorch as st

    found = with_spiraltorch(tmp_path, "bert")
    model = st.models.load("sentence-transformers/all-MiniLM-L6-v2")
    expected = model([[101, 1996, 2712, 2012, 2305, 2003, 102]]).numpy()  # "The sea at night is"
    numpy.testing.assert_allclose(found["pipeline"], expected, atol=1e-5)
    numpy.testing.assert_allclose(found["logits"][:1, :7], expected, atol=1e-5)
    numpy.testing.assert_allclose(found["losses"][::9], [0.2569207, 0.2396291], rtol=1e-4)  # PyTorch's
    assert "pooler.dense.weight" in st.load(tmp_path / "bert/model.safetensors")


def test_gpt2_generates(with_spiraltorch, tmp_path):
    import spiraltorch as st

    found = with_spiraltorch(tmp_path, "gpt2", "--only", "generate")
    prompt = [464, 5417, 379, 1755, 318]
    assert found["greedy"][0][-17:] == st.models.load("distilbert/distilgpt2").generate(prompt, 12, temperature=0)
    assert found["beam"][0][-17:-12] == prompt and found["beam"] != found["greedy"]
