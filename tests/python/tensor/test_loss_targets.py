# SPDX-License-Identifier: AGPL-3.0-or-later
"""Targets and weights of losses that would be misread if they were broadcast, and predictions at the ends of their range."""
import pytest

pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
import spiraltorch.nn.functional as F  # noqa: E402

LOGITS = st.tensor([[2.0, 0.0], [0.0, 2.0]])


@pytest.mark.parametrize(("shape", "target_shape"), [((2, 2), (2,)), ((4, 2), (4,)), ((2, 2), (2, 1)), ((1, 3), (1,)), ((3,), ()),
                                                     ((2, 2, 2), (2, 2)), ((2, 3, 4), (2, 4)), ((4, 2), (3, 2))])
def test_cross_entropy_rejects_float_labels(shape, target_shape):
    with pytest.raises(ValueError, match=r"^target: .*target\.long\(\)"):
        F.cross_entropy(st.zeros(shape), st.ones(target_shape))


@pytest.mark.parametrize(("rows", "shared"), [(2, [0.25, 0.75]), (2, [[0.0, 1.0]]), (3, [0.0, 1.0])])
def test_rows_can_share_class_probabilities(rows, shared):
    x, target = st.arange(2.0 * rows).reshape(rows, 2)**2, st.tensor(shared)
    assert F.cross_entropy(x, target).item() == F.cross_entropy(x, target.expand(rows, 2)).item()


@pytest.mark.parametrize(("loss", "target"), [(F.nll_loss, [0.0, 1.0]), (F.multi_margin_loss, [0.0, 1.0]),
                                              (F.multilabel_margin_loss, [[0.0, -1.0], [1.0, -1.0]])])
def test_other_losses_reject_float_labels(loss, target):
    with pytest.raises(ValueError, match=r"^target: .*target\.long\(\)"):
        loss(LOGITS, st.tensor(target))
    with pytest.raises(TypeError, match=r"^target: expected a tensor, but got ndarray"):
        loss(LOGITS, st.tensor(target).long().numpy())


@pytest.mark.parametrize(("name", "call"), [
    ("weight", lambda row, column: F.binary_cross_entropy(row, row, column)),
    ("weight", lambda row, column: F.binary_cross_entropy_with_logits(column, column, row)),
    ("pos_weight", lambda row, column: F.binary_cross_entropy_with_logits(row, row, pos_weight=column)),
    ("target", lambda row, column: F.soft_margin_loss(column, row)),
    ("target", lambda row, column: F.margin_ranking_loss(column, column, row)),
    ("positive", lambda row, column: F.triplet_margin_loss(column, row, column)),
])
def test_a_column_is_not_broadcast_against_a_vector(name, call):
    with pytest.raises(ValueError, match=f"^{name}: has shape"):
        call(st.ones(3), st.ones(3, 1))


@pytest.mark.parametrize("reduction", ["sum", "none"])
@pytest.mark.parametrize("weight", [None, 2.0])
def test_saturated_probabilities_get_pytorchs_gradient(reduction, weight):
    x, target = st.tensor([0, 1, 0, 1, 1e-20, 1e-40, 0.25], requires_grad=True), st.tensor([1.0, 0, 0, 1, 1, 1, 1])
    loss = F.binary_cross_entropy(x, target, weight and st.tensor(weight), reduction=reduction).sum() / (weight or 1)
    loss.backward()
    assert loss.item() == pytest.approx(339.5414)
    assert x.grad.tolist() == pytest.approx([-1e12, 1e12, 0, 0, -1e12, -1e12, -4])
