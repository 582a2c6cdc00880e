# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hypergradients beside a closed form and differences, the forms that tensors come in, and what is refused."""
import doctest

import numpy
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st
from spiraltorch import bilevel, nn

DRAW = numpy.random.default_rng(1)
X, Y, GOAL = DRAW.normal(size=(20, 5)) / 4, DRAW.normal(size=20), DRAW.normal(size=5)
HESSIAN = X.T @ X + 0.3 * numpy.eye(5)
BEST = numpy.linalg.solve(HESSIAN, X.T @ Y)
RIGHT = -(BEST - GOAL) @ numpy.linalg.solve(HESSIAN, BEST)


def variable(numbers):
    return st.tensor(numbers, dtype=st.float64, requires_grad=True)


def inner(w, penalty):
    return (((st.tensor(X) @ w - st.tensor(Y)) ** 2).sum() + penalty * (w * w).sum()) / 2


def outer(w, _):
    return ((w - st.tensor(GOAL)) ** 2).sum() / 2


def uneven_step(w, penalty):
    return w - st.tensor([0.2, 0.3, 0.25, 0.35, 0.4]).double() * st.autograd.grad(inner(w, penalty), w, create_graph=True)[0]


def test_examples_hold():
    found = run_examples(page_examples("bilevel"))
    assert found.failed == 0 and found.attempted > 8 and doctest.testmod(bilevel) == (0, 4)


@pytest.mark.parametrize("by_step", [False, True])
@pytest.mark.parametrize("method, options", [("cg", {}), ("neumann", {"rate": 0.4, "tolerance": 1e-11, "terms": 300}),
                                             ("unrolled", {"rate": 0.4, "momentum": 0.2, "steps": 160, "last": 150})])
def test_ridge(method, options, by_step):
    w, penalty = variable(BEST), variable(0.3)
    options = {name: each for name, each in options.items() if not (by_step and name in ("rate", "momentum"))}
    with st.no_grad():
        found, report = bilevel.gradient(None if by_step else inner, outer, w, penalty, method,
                                         step=uneven_step if by_step else None, **options)
    assert found.item() == pytest.approx(RIGHT, rel=1e-9) and report.slope < 1e-14 and report.residual <= 1e-10
    assert w.grad is None and penalty.grad is None and report.states == (28 if method == "unrolled" else 0)


def test_a_guess_spares_iterations():
    first = bilevel.gradient(inner, outer, variable(BEST), variable(0.3))[1]
    assert first.iterations == 5 and bilevel.gradient(inner, outer, variable(BEST), variable(0.3), guess=first.solution)[1].iterations == 0


@pytest.mark.parametrize("optimiser", ["sgd", "adam"])
def test_a_module_with_batches_dropout_and_statistics(optimiser):
    st.manual_seed(1)
    model = nn.Sequential(nn.Linear(5, 4, bias=False), nn.BatchNorm1d(4), nn.Tanh(), nn.Dropout(0.2), nn.Linear(4, 1)).double()
    first = [each.detach().clone().requires_grad_() for each in model.parameters()]
    hyper = {"rate": variable(0.03), "momentum": variable(0.5), "weight": first[0]}

    def loss(model, hyper, step):
        return nn.functional.mse_loss(model(st.tensor(X[step % 2::2]))[:, 0], st.tensor(Y[step % 2::2]))

    def run():
        st.manual_seed(2)
        return bilevel.gradient(loss, loss, model, hyper, "unrolled", steps=11, optimiser=optimiser, rate=lambda _, hyper: hyper["rate"],
                                momentum=hyper["momentum"], first=first)

    found = run()[0]
    for name, each in hyper.items():
        sides = []
        for step in (1e-6, -2e-6, 1e-6):
            with st.no_grad():
                each += step
            sides.append(run()[1].outer)
        assert found[name].sum().item() == pytest.approx((sides[0] - sides[1]) / 2e-6, rel=1e-5)


def test_an_outer_loss_without_a_history_is_refused():
    with pytest.raises(ValueError, match="outer: depends on neither"):
        bilevel.gradient(inner, lambda w, h: outer(w, h).detach(), variable(GOAL), variable(0.3))


def writes(w, penalty):
    with st.no_grad():
        w += 1
    return inner(w, penalty)


@pytest.mark.parametrize("loss, options, error, text", [
    (lambda w, h: w * h, {}, ValueError, r"inner: gave the shape \(5,\)"),
    (lambda w, h: inner(w, 1.0), {}, ValueError, "neither loss depends on number 0"),
    (lambda w, h: h * h, {}, ValueError, "none of the weights"),
    (writes, {}, ValueError, "changed the trained weight"),
    (lambda w, h: 1 / 0, {}, ZeroDivisionError, "division"),
    (lambda w, h: -inner(w, h), {}, bilevel.ConvergenceError, "not positive definite.*damping"),
    (inner, {"terms": 2}, bilevel.ConvergenceError, "after 2 iterations"),
    (inner, {"method": "neumann", "rate": 5}, bilevel.ConvergenceError, "grows"),
    (inner, {"method": "neumann", "tolerance": 1e-9}, bilevel.ConvergenceError, "after 100 terms"),
    (inner, {"method": "unrolled", "steps": 0}, ValueError, "steps: 0"),
    (inner, {"method": "unrolled", "steps": 99, "rate": 1e9}, FloatingPointError, "lower the rate"),
    (lambda w, h: inner(w, h * DRAW.random()), {"method": "unrolled", "steps": 4}, ValueError, "differently the second time"),
    (inner, {"method": "neumann", "rate": 0}, ValueError, "rate: 0"),
    (inner, {"method": "unrolled", "steps": 2, "rate": st.ones(2)}, ValueError, "rate: has the shape"),
    (inner, {"method": "unrolled", "steps": 5, "last": 2, "first": variable(GOAL)}, ValueError, "does not reach the first"),
    (inner, {"weight_decay": 0.1}, ValueError, "weight_decay and first_order are for"),
    (inner, {"first_order": True}, ValueError, "weight_decay and first_order are for"),
    (inner, {"method": "unrolled", "steps": 2, "first_order": True}, ValueError, "first_order ignores its use in the inner loss"),
    (None, {"method": "unrolled", "steps": 2, "step": uneven_step, "first_order": True}, ValueError, "step: defines the whole update"),
    (inner, {"method": "unrolled", "steps": 2, "optimiser": "adam", "momentum": 1}, ValueError, "momentum: 1 .* below 1"),
    (inner, {"method": "unrolled", "steps": 2, "weight_decay": -1}, ValueError, "weight_decay: -1"),
    (inner, {"steps": 3}, ValueError, "unrolled"),
    (inner, {"method": "newton"}, ValueError, "method: 'newton'"),
])
def test_refusals(loss, options, error, text):
    w = variable(GOAL * 2)
    with pytest.raises(error, match=text):
        bilevel.gradient(loss, outer, w, variable(0.3), **options)
    assert numpy.array_equal(w.detach().numpy(), GOAL * 2)


def one_unrolled_step(first, **options):
    weights = {name: st.zeros(1, requires_grad=True) for name in "ab"}
    inner = None if options else lambda w, h: (w["a"] ** 2 + w["b"] ** 2).sum()
    found, _ = bilevel.gradient(inner, lambda w, h: (3 * w["a"] ** 2 + w["b"] ** 2).sum(), weights, first, "unrolled", steps=1,
                                first=first, **(options or {"rate": 0.1, "momentum": 0}))
    return {name[-1]: each.item() for name, each in found.items()}


@pytest.mark.parametrize("prefix", ["", "module.", "_orig_mod.module."])
def test_first_weights_and_steps_are_matched_by_name(prefix):
    first, module = {prefix + "b": st.tensor([5.0], requires_grad=True), prefix + "a": st.tensor([1.0], requires_grad=True)}, nn.Module()
    module.b, module.a = nn.Parameter(st.tensor([5.0])), nn.Parameter(st.tensor([1.0]))
    expected = pytest.approx({"a": 3.84, "b": 6.4})
    assert one_unrolled_step(first) == expected
    assert one_unrolled_step(nn.parallel.DataParallel(module) if prefix else module) == expected
    assert one_unrolled_step(first, step=lambda w, h: {prefix + name: 0.8 * w[name] for name in "ba"}) == expected


def test_first_weights_with_other_names_are_rejected():
    with pytest.raises(ValueError, match=r"first: .*missing: \['b'\], unexpected: \['c'\]"):
        one_unrolled_step({name: st.ones(1, requires_grad=True) for name in "ac"})


@pytest.mark.parametrize("method, options", [("cg", {}), ("unrolled", {"rate": 0.4, "momentum": 0.2, "steps": 160})])
def test_nested_weights_and_hyperparameters(method, options):
    head = nn.Module()
    head.w = nn.Parameter(variable(BEST[3:]))
    weights = {"body": {"a": variable(BEST[:1]), "more": [variable(BEST[1:3])]}, "head": head}
    hyper = {"penalty": {"parts": (variable(0.1), variable(0.1))}}

    def joined(w):
        return st.cat([w["body"]["a"], *w["body"]["more"], w["head"].w])

    found, _ = bilevel.gradient(lambda w, h: inner(joined(w), h["penalty"]["parts"][0] + 2 * h["penalty"]["parts"][1]),
                                lambda w, h: outer(joined(w), h), weights, hyper, method, **options)
    assert [each.item() for each in found["penalty"]["parts"]] == pytest.approx([RIGHT, 2 * RIGHT], rel=1e-9)


def test_nested_names_are_matched_and_reported():
    def run(hyper, **options):
        weights = [{name: variable(0.0) for name in "ab"}]
        return bilevel.gradient(None, lambda w, h: w[0]["a"] ** 2 + 3 * w[0]["b"], weights, hyper, "unrolled", steps=1,
                                step=lambda w, h: [{name: 0.5 * w[0][name] for name in "ba"}], **options)[0]

    first = {"0": {"b": variable(5.0), "a": variable(1.0)}}
    assert {name: each.item() for name, each in run(first, first=first)["0"].items()} == {"a": 0.5, "b": 1.5}
    with pytest.raises(ValueError, match="neither loss depends on '0.b'"):
        run(first)
    with pytest.raises(ValueError, match="weights: two tensors have the name 'a.b'"):
        bilevel.train(inner, {"a.b": variable(0.0), "a": {"b": variable(0.0)}}, variable(0.3), 1)


@pytest.mark.parametrize("optimiser", ["sgd", "adam", "adamw"])
def test_weight_decay_matches_differences_of_the_real_optimizer(optimiser):
    def trained(rate, momentum, weight_decay, penalty):
        w = variable(-GOAL)
        options = {"momentum": momentum} if optimiser == "sgd" else {"betas": (momentum, 0.999)}
        optimizer = {"sgd": st.optim.SGD, "adam": st.optim.Adam, "adamw": st.optim.AdamW}[optimiser]([w], rate, weight_decay=weight_decay,
                                                                                                     **options)
        for _ in range(30):
            optimizer.zero_grad()
            inner(w, penalty).backward()
            optimizer.step()
        return outer(w, None).item()

    values = {"rate": 0.05, "momentum": 0.8, "weight_decay": 0.1, "penalty": 0.3}
    hyper = {name: variable(each) for name, each in values.items()}
    found, report = bilevel.gradient(lambda w, h: inner(w, h["penalty"]), outer, variable(-GOAL), hyper, "unrolled", steps=30,
                                     optimiser=optimiser, **{name: hyper[name] for name in ("rate", "momentum", "weight_decay")})
    errors = [abs(found[name].item() * 2e-6 / (trained(**{**values, name: each + 1e-6}) - trained(**{**values, name: each - 1e-6})) - 1)
              for name, each in values.items()]
    print(f"{optimiser}: largest relative error {max(errors):.2g}")
    assert max(errors) < 1e-6 and report.outer == pytest.approx(trained(**values), rel=1e-12)


def test_adamw_decays_by_default():
    w = variable(2.0)
    bilevel.train(lambda w, h: 0 * w, w, variable(0.3), 1, optimiser="adamw", rate=0.5)
    assert w.item() == pytest.approx(2 * (1 - 0.5 * 0.01))


def test_first_order_treats_inner_gradients_as_constants():
    w, hyper = variable(0.0), {"first": variable(2.0), "rate": variable(0.25)}
    found, _ = bilevel.gradient(lambda w, h: w**2, lambda w, h: w, w, hyper, "unrolled", steps=2, momentum=0, first_order=True, **hyper)
    assert (w.item(), found["first"].item(), found["rate"].item()) == (0.5, 1, -(4 + 2))


def test_a_short_neumann_series_raises_unless_it_was_asked_for():
    def run(**options):
        return bilevel.gradient(inner, outer, variable(BEST), variable(0.3), "neumann", **options)[0].item()

    with pytest.raises(bilevel.ConvergenceError, match="after 100 terms the residual is") as caught:
        run()
    assert caught.value.report.iterations == 100
    assert run(terms=100) != pytest.approx(RIGHT, rel=1e-3) and run(rate=0.4) == pytest.approx(RIGHT)


@pytest.mark.parametrize("options, unused", [
    ({}, {"optimiser": "adamw", "rate": 0.5, "momentum": 0}),
    ({"method": "neumann", "terms": 3, "rate": 0.1}, {"guess": numpy.ones(5), "momentum": 0}),
    ({"method": "unrolled", "steps": 2, "rate": 0.1}, {"tolerance": 0.1, "damping": 1, "terms": 2}),
    ({"method": "unrolled", "steps": 2, "step": uneven_step}, {"optimiser": "adam", "rate": 0.5}),
])
def test_options_without_effect_warn(options, unused):
    def gradient(**more):
        return bilevel.gradient(None if "step" in options else inner, outer, variable(GOAL), variable(0.3), **options, **more)[0].item()

    with pytest.warns(UserWarning, match="has no effect") as caught:
        assert gradient(**unused) == gradient()
    assert [(str(each.message).split(":")[0], each.filename) for each in caught] == [(name, __file__) for name in unused]


def test_training_with_a_step_warns_about_a_rate():
    with pytest.warns(UserWarning, match="rate: has no effect, because `step`"):
        bilevel.train(None, variable(GOAL), variable(0.3), 1, step=uneven_step, rate=0.5)
