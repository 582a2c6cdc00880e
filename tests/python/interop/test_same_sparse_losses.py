# SPDX-License-Identifier: AGPL-3.0-or-later
"""Networks of which each row uses a part: from the same weights, the first losses are those of their usual form in PyTorch."""
import sys

import numpy
import pytest
from project_paths import ROOT

pytestmark = pytest.mark.torch
theirs = pytest.importorskip("torch")
import spiraltorch as ours  # noqa: E402

STEPS = 20


@pytest.mark.parametrize("name", ["experts", "autoencoder", "autoencoder by rows"])
def test_losses_are_the_same(name, monkeypatch):
    monkeypatch.syspath_prepend(str(ROOT / "bench/tensors"))
    import sparse_models

    monkeypatch.setattr(sparse_models, "FEATURES", 512)
    monkeypatch.setattr(sys.modules.get("train_autoencoder") or __import__("train_autoencoder"), "FEATURES", 512)
    ours.manual_seed(2)
    (model, step), (usual, usual_step) = (sparse_models.MODELS[name](library) for library in (ours, theirs))
    usual.load({each: tensor.detach().numpy() for each, tensor in model.state_dict().items()})
    random = numpy.random.default_rng(1)
    pictures = random.random((STEPS, 64, 784)).astype("float32") ** 4 - 0.2
    labels = random.integers(0, 10, (STEPS, 64))
    found = [[each(library.tensor(x), library.tensor(y)) for x, y in zip(pictures, labels, strict=True)]
             for each, library in ((step, ours), (usual_step, theirs))]
    numpy.testing.assert_allclose(found[0], found[1], atol=1e-4)
    assert found[0][-1] != found[0][0]
