# SPDX-License-Identifier: AGPL-3.0-or-later
"""In-place operations on x.grad, which shares the gradient's memory."""
import math
import pickle
import weakref

import pytest

pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402


def backward(x, slopes=(2.0, -3.0)):
    (x * st.tensor(slopes)).sum().backward()
    return x


@pytest.fixture(name="x")
def leaf_with_gradient():
    return backward(st.ones(2, requires_grad=True))


@pytest.mark.parametrize(("statement", "expected"), [
    ("x.grad.zero_()", [0, 0]), ("x.grad.data.zero_()", [0, 0]), ("x.grad.clamp_(-1, 1)", [1, -1]), ("x.grad.mul_(2).add_(1)", [5, -5]),
    ("x.grad.add_(x.data, alpha=2)", [4, -1]), ("x.grad.copy_(x.data)", [1, 1]), ("x.grad.masked_fill_(x.grad < 0, 0)", [2, 0]),
    ("x.grad *= 2", [4, -6]), ("x.grad.data /= 2", [1, -1.5]), ("x.grad.data = x.grad.abs()", [2, 3]), ("x.grad.uniform_(4, 4)", [4, 4]),
    ("g = x.grad; g -= 1; g.data.neg_(); g.mul_(2)", [-2, 8]), ("st.mul(x.grad, 2, out=x.grad)", [4, -6]), ("x.grad[0] = 7", [7, -3]),
    ("x.grad.detach().zero_()", [0, 0]), ("st.nn.Parameter(x.grad).data.zero_()", [0, 0]), ("st.nn.Buffer(x.grad).zero_()", [0, 0]),
])
def test_in_place_operations_update_the_gradient(x, statement, expected):
    exec(statement, {"x": x, "st": st})
    assert x.grad.tolist() == expected
    assert backward(x).grad.tolist() == [expected[0] + 2, expected[1] - 3]


@pytest.mark.parametrize("statement", [
    "x.grad.clone().zero_()", "pickle.loads(pickle.dumps(x.grad)).zero_()",
])
def test_other_tensors_do_not_update_it(x, statement):
    exec(statement, {"x": x, "st": st, "pickle": pickle})
    assert x.grad.tolist() == [2, -3] and type(x.grad) is st.Tensor


def test_manual_gradient_descent_converges():
    w = st.zeros(1, requires_grad=True)
    for _ in range(60):
        ((w - 3)**2).sum().backward()
        with st.no_grad():
            w -= 0.1 * w.grad
        w.grad.zero_()
    assert w.item() == pytest.approx(3, abs=1e-4)


def test_a_gradient_with_nan_can_be_repaired():
    x = backward(st.ones(2, requires_grad=True), (math.nan, 1.0))
    x.grad.nan_to_num_()
    assert x.grad.tolist() == [0, 1]


def test_a_gradient_does_not_keep_its_tensor_alive():
    x = backward(st.ones(2, requires_grad=True))
    kept, reference = x.grad, weakref.ref(x)
    del x
    assert reference() is None and kept.zero_().tolist() == [0, 0]
