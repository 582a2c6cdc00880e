# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hypergradients of tensors on a GPU equal those on the CPU."""
import pytest

st = pytest.importorskip("spiraltorch")


@pytest.mark.parametrize("method, options", [("cg", {}), ("neumann", {"rate": 0.2, "terms": 3}),
                                             ("unrolled", {"steps": 3, "rate": 0.1, "optimiser": "adamw"})])
def test_same_gradient_as_on_the_cpu(device, method, options):
    def gradient(device):
        w, penalty, goal = (st.tensor(each, device=device) for each in ([0.5, -0.25], 0.5, [1.0, 2.0]))
        return st.bilevel.gradient(lambda w, h: ((w - goal) ** 2 + h * w * w).sum(), lambda w, h: (w * w * goal).sum(),
                                   w.requires_grad_(), penalty.requires_grad_(), method, **options)[0]

    found = gradient(device)
    assert not found.is_cpu and found.item() == pytest.approx(gradient("cpu").item(), rel=1e-3)
