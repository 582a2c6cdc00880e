# SPDX-License-Identifier: AGPL-3.0-or-later
"""Negative class labels on a GPU are errors, and checking them waits for nothing."""

import pytest

import spiraltorch as st
from spiraltorch.nn import functional as F

pytestmark = pytest.mark.parametrize("loss", [F.cross_entropy, F.nll_loss])
LOGITS = [[0.5, -1.0], [2.0, 0.25]]


def computed(device, *labels):
    """Labels that only the GPU has."""
    return (st.tensor(labels, dtype="float32").to(device) + 0).long()


@pytest.mark.parametrize("ignore_index", [-100, 1])
def test_an_ignored_label_costs_no_wait(device, loss, ignore_index):
    x, labels = st.tensor(LOGITS, device=device), computed(device, ignore_index, 0)
    before = st.accelerator.counts()
    found = loss(x, labels, ignore_index=ignore_index)
    assert (st.accelerator.counts() - before).waits == 0
    assert found.item() == pytest.approx(loss(x.cpu()[1:], st.tensor([0])).item())


def test_a_negative_label_from_the_cpu_is_refused_at_once(device, loss):
    with pytest.raises(ValueError, match="pass ignore_index=-1"):
        loss(st.tensor(LOGITS, device=device), st.tensor([-1, 0]).to(device))


def test_a_computed_negative_label_is_reported_at_the_next_wait(device, loss):
    found = loss(st.tensor(LOGITS, device=device), computed(device, -1, 0))
    with pytest.raises(st.Error, match="out of range"):
        found.item()
