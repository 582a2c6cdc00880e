# SPDX-License-Identifier: AGPL-3.0-or-later
"""``x.data = y`` with a new shape keeps ``x.grad``, as pruning code expects. The results are those of PyTorch 2.16."""
import pytest

import spiraltorch as st


def trained():
    """Return a parameter of ones after one step, with a gradient of ones, and its optimizer."""
    p = st.nn.Parameter(st.full((4, 3), 1.5))
    optimizer = st.optim.SGD([p], lr=0.5)
    p.sum().backward()
    optimizer.step()
    return p, optimizer


@pytest.mark.parametrize("statements, expected", [
    ("p.data = p.data[:2].clone(); p.grad.data = p.grad.data[:2] * 2", 0),
    ("p.grad.data = p.grad.data[:2] * 2; assert p.grad.shape == (2, 3); p.data = p.data[:2].clone()", 0),
    ("p.data = p.data[:2]; p.grad = p.grad[:2].clone(); p.sum().backward()", 0),
    ("p.data = p.data[:2].double(); p.grad.data = p.grad.data[:2].double(); p.sum().backward()", 0),
    ("p.data = p.data.t(); p.grad.t_(); p.sum().backward()", 0),
    ("p.data = p.data[:2]; p.grad.resize_(2, 3); p.sum().backward()", 0),
    ("old = p.data; p.data = st.empty(0); p.data = old; p.sum().backward()", 0),
    ("p.data = p.data.unsqueeze(0)", 0.5),
    ("p.data = p.data[:2]; optimizer.zero_grad(); assert p.grad is None; p.sum().backward()", 0.5),
    ("p.data = p.data[:2]; optimizer.zero_grad(False); p.grad.data = p.grad.data[:2]", 1),
    ("p.data = p.data[:2]; p.grad = None", 1),
    ("g = p.grad; p.grad = g * 2; g.data = g.data[:2]", 0),
])
def test_the_next_step_uses_the_gradient(statements, expected):
    p, optimizer = trained()
    exec(statements, {"st": st, "p": p, "optimizer": optimizer})
    optimizer.step()
    assert set(p.flatten().tolist()) == {expected}


def test_the_gradient_stays_the_same_object():
    p, optimizer = trained()
    gradient = p.grad
    p.data = p.data[:2]
    assert p.grad is gradient and gradient.shape == (4, 3)
    with pytest.raises(RuntimeError):
        optimizer.step()
    gradient.data = gradient.data[:2]
    assert p.grad is gradient and not vars(p)


@pytest.mark.parametrize("statements, expected", [
    ("assert st.nn.utils.clip_grad_norm_(p, 3**0.5).item() == pytest.approx(12**0.5)", 0.5),
    ("st.nn.utils.clip_grad_norm_(p, 3, norm_type=1)", 0.25),
    ("st.nn.utils.clip_grad_value_(p, 0.125)", 0.125),
    ("st.nn.ParameterList([p]).double(); assert p.grad.dtype == st.float64", 1),
    ("q = st.nn.Parameter(st.ones(2)); st.utils.swap_tensors(p, q); assert p.grad is None; st.utils.swap_tensors(p, q)", 1),
])
def test_the_gradient_of_an_offloaded_parameter_can_be_changed(statements, expected):
    p, _ = trained()
    elements, p.data = p.data, st.empty(0)
    exec(statements, {"pytest": pytest, "st": st, "p": p})
    p.data = elements
    assert p.grad.flatten().tolist() == pytest.approx([expected] * 12)
