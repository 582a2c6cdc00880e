# SPDX-License-Identifier: AGPL-3.0-or-later
"""A write either takes effect or warns."""
import warnings

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
from spiraltorch import nn  # noqa: E402

SETUP = "w = st.ones(2, 3); array = numpy.ones(3); p = st.ones(3, requires_grad=True); (p * 2).sum().backward(); h = p * -1"


def run(statements):
    """Return the state after some statements, and the warnings that they and the end of their variables cause."""
    names = {"st": st, "nn": nn, "F": nn.functional, "numpy": numpy}
    exec(SETUP, names)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        exec(compile(statements, "program", "exec"), names, {name: names[name] for name in ("w", "h")})
    return [names["w"].tolist(), names["array"].tolist(), names["p"].grad.tolist(), names["h"].tolist()], caught


@pytest.mark.parametrize("statements", [
    "w[0][1] = 5", "w[0][:] = 5", "w[0][[1]] = 5", "w[0][w[0] > 0] = 5", "w[:, 1].zero_()", "w[..., ::2].add_(1)", "w[None].zero_()",
    "w.T[0] = 5", "w.detach().mul_(.5)", "w.detach().mul_(2).add_(1)", "w.detach()[0].fill_(2)", "w.data[0].zero_()", "w[0].data.zero_()",
    "w[0].view(3, 1).zero_()", "w.diagonal().copy_(st.zeros(2))", "w.narrow(1, 0, 1).uniform_()", "w.chunk(2)[0].normal_()",
    "w.unfold(1, 1, 1).zero_()", "w[0].clamp_(max=0)", "w[0].cumsum_(0)", "w[0].index_fill_(0, st.tensor([0]), 3)",
    "w[0].masked_fill_(w[0] > 0, 2)", "st.add(w[1], 1, out=w[0])", "for row in w: row += 1", "row = w[0]; row[1] = 5",
    "nn.init.constant_(w[:1], 2)", "nn.init.xavier_uniform_(w[:1])", "nn.init.orthogonal_(w[:1])", "nn.init.eye_(w[:1])",
    "st.from_numpy(array).mul_(2)", "p.grad[0] = 7", "p.grad[:1].zero_()", "p.grad.view(1, 3).zero_()", "h[:1].add_(p[:1])",
    "F.relu(h, inplace=True)", "nn.LeakyReLU(inplace=True)(h)", "F.relu(w[0].neg_().sub_(1), inplace=True)", "h += 1", "h += 1; h *= 2",
    "w //= 2", "w **= 0.5; w -= 1", "F.batch_norm(st.eye(3), w[0], w[1], training=True)",
])
def test_a_write_takes_effect(statements):
    state, caught = run(statements)
    assert state != run("")[0] and not caught


@pytest.mark.parametrize("statements", [
    "w[0] += 1", "w[0, 1] = 5", "w.data.mul_(2)", "w.view(6)[0] = 2", "w[0].clone().zero_()", "w[0].sum()", "w[[0]].zero_()",
    "row = w[0]; row += 1; row.tolist()", "row = w[0]; row[1] = 5; row * 2", "row = w[0]; row.numpy(); row += 1; repr(row)",
    "row = w[0]; row += 1; st.topk(row, 1)", "row = w[0]; row += 1; memoryview(row)", "row = w[0]; row.view(1, 3).zero_(); row.sum()",
    "row = w[0]; view = row.view(1, 3); row.zero_(); del row; view.sum()", "row = w[0]; data = row.data; row.zero_(); del row; data.sum()",
    "row = w[0]; seen = row.numpy(); row += 1", "row = w[0]; p.data = row; row += 1", "w.detach().mul_(2).sum()",
    "x = w.detach().requires_grad_(); x.data.zero_()", "p.grad.zero_()", "p.grad.data.mul_(2)", "p.grad *= 2", "p.grad.data = w[0]",
    "g = p.grad; g[0] = 7; p.grad = g", "F.relu(h, inplace=True).sum()", "h += 1; h.sum()",
    "total = st.zeros(()); total += p.sum(); total += p.sum()", "done = w > 0; done |= w < 0",
    "row = w[0]; row.data = w; row += 1", "st.from_numpy(array).share_memory_().add_(1)", "F.batch_norm(w, w[0], w[1])",
])
def test_a_write_that_is_read_or_takes_effect_is_silent(statements):
    assert [str(each.message) for each in run(statements)[1]] == []


@pytest.mark.parametrize("statement", ["e[1] = 5", "e[1].fill_(5)", "e[1, :] = st.tensor(5.0)", "e[1, 0] = 5"])
def test_filling_an_expanded_tensor_reaches_its_base(statement):
    base = st.zeros(3, 1)
    exec(statement, {"e": base.expand(3, 2), "st": st})
    assert base.flatten().tolist() == [0, 5, 0]


def test_other_writes_to_an_expanded_tensor_warn_if_they_are_lost():
    assert len(run("w[:, :1].expand(2, 3).add_(w)")[1]) == len(run("w[:, :1].expand(2, 3)[0] = w[0] * 2")[1]) == 1
    assert not run("w[:, :1].expand(2, 3).add_(w).sum()")[1]


VIEW_SETUP = "x = st.ones(2, 3); t = x.t(); leaf = st.ones(2, 3, requires_grad=True); y = leaf * 2\n"


@pytest.mark.parametrize("statements", [
    "t.view(-1)[0] = 0", "t.view(-1).zero_()", "t.view_as(x).mul_(2)", "t.view(6)[1:3].add_(1)", "t.view(6).data.zero_()",
    "v = t.view(6); v += 1; v += 1; v.sum().item()", "st.add(t.view(6), 1, out=t.view(6))", "nn.init.normal_(t.view(1, 6))",
    "t.view(2, 3).t().view(6).zero_()", "t.view(6).view(st.int32).zero_()", "leaf.data.t().view(6).zero_()", "y.t().view(6).relu_()",
    "with st.no_grad(): leaf.t().view(6).zero_()", "st.from_numpy(array).expand(2, 3).view(6).zero_()",
    "F.batch_norm(st.eye(6), t.view(6), st.ones(6), training=True)", "t.view(6).unsqueeze_(0).zero_()", "t.view(6).detach_().zero_()",
])
def test_a_write_to_a_view_that_had_to_copy_warns(statements):
    (warning,) = run(VIEW_SETUP + statements)[1]
    assert "the source of view()" in str(warning.message) and (warning.filename, warning.lineno) == ("program", 2)


@pytest.mark.parametrize("statements", [
    "t.view(6).sum().item()", "t.view(6)[1:].tolist()", "t.view(6).numpy()", "y.t().view(6).sum().backward()", "v = t.view(6); x.zero_()",
    "t.view(6).clone().zero_()", "t.reshape(6).zero_()", "t.reshape_as(x).zero_()", "x.view(6).zero_()", "t.view(3, 1, 2).zero_()",
    "(x * 2).t().view(6).zero_()", "t.view(6).unsqueeze_(0)", "t[:0].view(0).zero_()", "nn.Parameter(t.view(6)).data.zero_()",
    "t.view(6).set_(st.ones(3)).zero_()",
])
def test_reads_and_harmless_writes_of_views_do_not_warn(statements):
    assert run(VIEW_SETUP + statements)[1] == []


def test_the_warning_of_a_view_can_be_an_error():
    x = st.ones(2, 3)
    with warnings.catch_warnings(), pytest.raises(UserWarning, match="the source of view"):
        warnings.simplefilter("error")
        x.t().view(6)[0] = 0
