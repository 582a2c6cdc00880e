# SPDX-License-Identifier: AGPL-3.0-or-later
"""Pickling, copying and saving modules whose weight is computed by pruning, weight_norm or spectral_norm."""
import copy
import pickle
import subprocess
import sys

import pytest

pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
from spiraltorch.nn.utils import prune, spectral_norm, weight_norm  # noqa: E402


def pruned(layer):
    return prune.l1_unstructured(layer, "weight", 0.5)


@pytest.mark.parametrize("derive", [pruned, lambda layer: pruned(pruned(layer)), weight_norm, spectral_norm])
@pytest.mark.parametrize("duplicate", [copy.deepcopy, lambda layer: pickle.loads(pickle.dumps(layer))], ids=["deepcopy", "pickle"])
def test_a_duplicate_trains_on_its_own(derive, duplicate):
    st.manual_seed(0)
    layer, x = derive(st.nn.Linear(4, 3)), st.randn(2, 4)
    for _ in "before a forward pass", "after one":
        other = duplicate(layer)
        assert other.weight.tolist() == layer.weight.tolist() and list(other.state_dict()) == list(layer.state_dict())
        y = other(x)
        y.sum().backward()
        assert y.tolist() == layer(x).tolist()
        assert all(p.grad is not None for p in other.parameters()) and all(p.grad is None for p in layer.parameters())


def test_save_stores_the_module_after_as_torch(tmp_path):
    script = """
import sys, spiraltorch
spiraltorch.as_torch()
import torch
from torch.nn.utils import prune, weight_norm
model = torch.nn.Sequential(prune.l1_unstructured(torch.nn.Linear(4, 3), "weight", 0.5), weight_norm(torch.nn.Linear(3, 2)))
x = torch.ones(1, 4)
y = model(x)
torch.save(model, sys.argv[1])
assert torch.load(sys.argv[1], weights_only=False)(x).equal(y)
"""
    subprocess.run([sys.executable, "-c", script, str(tmp_path / "model.pt")], check=True, timeout=900)
