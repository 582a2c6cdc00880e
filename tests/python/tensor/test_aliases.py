# SPDX-License-Identifier: AGPL-3.0-or-later
"""Gradients, shallow copies and saved views share memory as in PyTorch."""
import copy
import io

import pytest

pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402


def test_a_held_gradient_follows_a_conversion():
    model = st.nn.Linear(1, 1)
    model(st.ones(1)).backward()
    held = model.bias.grad
    model(st.ones(1)).backward()
    assert model.double().bias.grad is held and held.dtype is st.float64 and held.tolist() == [2]
    held.zero_()
    model(st.ones(1).double()).backward()
    assert model.bias.grad.tolist() == held.tolist() == [1]
    model.zero_grad()
    (model.bias * 3).sum().backward()
    assert model.float().bias.grad.tolist() == [3] and held.tolist() == [1] and held.dtype is st.float64
    model.bias.grad = given = st.ones(1)
    assert model.bias.grad is given


@pytest.mark.parametrize("alias", [copy.copy, st.Tensor, st.FloatTensor, lambda x: x.new(x)])
def test_shallow_copies_share_memory(alias):
    w = st.ones(2)
    assert alias(w) is not w and alias(w).zero_().tolist() == [0, 0]
    assert w.tolist() == [0, 0]


def test_what_a_shallow_copy_keeps():
    p = st.nn.Parameter(st.ones(2))
    p.tag = [1]
    other = copy.copy(p)
    other.sum().backward()
    assert type(other) is st.nn.Parameter and other.tag is p.tag and other.grad.tolist() == [1, 1] and p.grad is None
    assert st.Tensor(p).requires_grad and copy.copy(st.ones(2, device="meta")).is_meta


def saved_views():
    x, file = st.arange(10_000.0), io.BytesIO()
    views = {"a": x[4:10].view(2, 3).T, "b": x[2:5], "c": x[9].expand(2), "apart": x[20::9000], "empty": x[3:3]}
    st.save(views, file)
    assert file.tell() < 4000
    file.seek(0)
    return views, file


@pytest.mark.parametrize("library", ["spiraltorch", "torch"])
def test_saved_views_share_memory(library):
    views, file = saved_views()
    loaded = pytest.importorskip(library).load(file)
    assert all(loaded[name].tolist() == view.tolist() for name, view in views.items())
    loaded["a"].zero_()
    assert loaded["b"].tolist() == [2, 3, 0] and loaded["c"].tolist() == [0, 0]
