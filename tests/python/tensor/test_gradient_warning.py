# SPDX-License-Identifier: AGPL-3.0-or-later
"""The errors and warnings for a gradient that would be lost. tests/python/gpu/test_nothing_is_silent.py checks that none is missing."""

import pytest

import spiraltorch as st
import spiraltorch.nn.functional as F

pytestmark = pytest.mark.filterwarnings("error")
POINTS = st.tensor([[0.3, 0.1], [-0.2, 0.4]])


@pytest.mark.parametrize(
    "words, call",
    [
        ("curvature: .*geoopt", lambda c: st.poincare.exp(POINTS, curvature=-c)),
        ("order: .*tensor operators", lambda order: st.fft.differint(POINTS, order)),
        ("scale: .*multiply the query", lambda scale: F.scaled_dot_product_attention(POINTS, POINTS, POINTS, scale=scale)),
        ("q: ", lambda q: st.quantile(POINTS, q, (0, 1))),
        ("eps: ", lambda eps: F.layer_norm(POINTS, (2,), eps=eps)),
        ("fill_value: ", lambda value: st.full((2,), value)),
        ("value: ", lambda value: F.pad(POINTS, (1, 0), value=value)),
        ("temperature: .*divide x", lambda temperature: F.soft_topk(POINTS, 1, temperature)),
        ("start, end or step: ", lambda step: st.arange(0, 2, step)),
        ("std: .*rsample", lambda std: st.empty(2).normal_(0, std) * 0),
        ("running_var: ", lambda each: F.batch_norm(POINTS, st.zeros(2), st.ones(2) * each)),
    ],
)
def test_a_number_that_would_get_no_gradient_is_refused(words, call):
    number, expected = st.tensor(0.5, requires_grad=True), call(0.5).tolist()
    with pytest.raises(TypeError, match=f"^{words}"):
        call(number)
    assert call(number.detach()).tolist() == expected
    with st.no_grad():
        assert call(number).tolist() == expected


@pytest.mark.parametrize(
    "words, call",
    [
        ("stack", lambda each: POINTS + [each, each]),
        ("data: .*stack", lambda each: st.tensor([each])),
        ("end: ", lambda end: st.linspace(0, end, 3)),
        ("mean: .*rsample", lambda mean: st.normal(st.ones(2) * mean, 0.0)),
        ("x: .*index it", lambda each: st.unique(POINTS * each)),
        ("weights: .*index_add", lambda each: st.bincount(st.tensor([0, 0]), POINTS[0] * each)),
    ],
)
def test_the_warning_names_the_argument_the_way_to_learn_and_the_calling_line(words, call):
    number, expected = st.tensor(0.5, requires_grad=True), call(0.5).tolist()
    with pytest.warns(st.GradientWarning, match=words) as caught:
        assert call(number).tolist() == expected
    assert {each.filename for each in caught} == {__file__}
    assert call(number.detach()).tolist() == expected
    with st.no_grad():
        assert call(number).tolist() == expected


def test_reading_a_loss_does_not_warn():
    loss = st.tensor(0.5, requires_grad=True)
    scheduler = st.optim.lr_scheduler.ReduceLROnPlateau(st.optim.SGD([loss], 0.1))
    scheduler.step(loss)
    assert float(loss) == loss.item() == loss.tolist() == scheduler.best == 0.5


def test_what_raised_still_raises():
    with pytest.raises(TypeError, match="has a gradient"):
        st.lorentz.exp(POINTS.clone().requires_grad_())


def test_a_draw_in_place_passes_gradients_to_vectors_of_parameters():
    shift = st.zeros(3, requires_grad=True)
    (st.empty(3).normal_(shift) + st.empty(3).uniform_(shift, shift + 1)).sum().backward()
    assert shift.grad.tolist() == pytest.approx([2, 2, 2])


@pytest.mark.parametrize("frequencies", [st.fft.fftfreq, st.fft.rfftfreq])
def test_the_spacing_of_frequencies_gets_its_gradient(frequencies):
    spacing = st.tensor(0.5, requires_grad=True)
    frequencies(4, spacing)[1].backward()
    assert spacing.grad.item() == -1


@pytest.mark.parametrize("at", [0.0, 1.0, 2.0])
@pytest.mark.parametrize("call", [
    lambda a: st.add(POINTS, POINTS, alpha=a), lambda a: st.sub(POINTS, POINTS, alpha=a), lambda a: st.rsub(POINTS, POINTS, alpha=a),
    lambda a: POINTS.clone().add_(POINTS, alpha=a), lambda a: POINTS.clone().sub_(POINTS, alpha=a),
    lambda a: st.addmm(POINTS, POINTS, POINTS, beta=a), lambda a: st.addmm(POINTS, POINTS, POINTS, alpha=a),
    lambda a: st.addr(POINTS, POINTS[0], POINTS[1], beta=a), lambda a: POINTS.index_add(0, st.tensor([1, 0]), POINTS, alpha=a),
])
def test_a_factor_gets_its_gradient_also_where_it_could_be_left_out(call, at):
    factor, step = st.tensor(at, requires_grad=True), 0.01
    call(factor).sum().backward()
    slope = (call(st.tensor(at + step)).sum() - call(st.tensor(at - step)).sum()) / (2 * step)
    assert factor.grad.item() == pytest.approx(slope.item(), abs=1e-3)
