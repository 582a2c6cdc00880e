# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions, transforms and divergences: values and gradients are PyTorch's, and samples have the right moments."""
import importlib
import pickle

import numpy
import pytest

pytestmark = pytest.mark.torch
theirs = pytest.importorskip("torch")
import spiraltorch as ours  # noqa: E402

D = ours.distributions


def matrix(a):
    return a.unsqueeze(-1) * a.unsqueeze(-2) + (a / 2).diag_embed()


# Each is made from a module, a 2 x 3 tensor in (0.3, 2), and a vector of 3 in (0.2, 0.8).
CASES = {
    **{name: lambda d, a, b, name=name: getattr(d, name)(a, b)
       for name in "Normal Laplace Cauchy Gumbel Gamma LogNormal".split()},
    **{name: lambda d, a, b, name=name: getattr(d, name)(a * b) for name in "Exponential Chi2 Poisson HalfNormal HalfCauchy".split()},
    **{f"{name} by {key}": lambda d, a, b, name=name, key=key: getattr(d, name)(**{key: a * b / 2})
       for name in "Bernoulli Geometric Categorical OneHotCategorical".split() for key in ("probs", "logits")},
    "Uniform": lambda d, a, b: d.Uniform(-b, a),
    "Beta": lambda d, a, b: d.Beta(a + 1, b + 1),
    "StudentT": lambda d, a, b: d.StudentT(a + 6, 0.5, b),
    "Binomial": lambda d, a, b: d.Binomial(5, logits=a - b),
    "NegativeBinomial": lambda d, a, b: d.NegativeBinomial(a + 2, b),
    "Multinomial": lambda d, a, b: d.Multinomial(6, a * b),
    "RelaxedBernoulli": lambda d, a, b: d.RelaxedBernoulli(b[0] + 1, logits=a),
    "RelaxedOneHotCategorical": lambda d, a, b: d.RelaxedOneHotCategorical(b[0] + 1, a),
    "Dirichlet": lambda d, a, b: d.Dirichlet(a + b + 1),
    "covariance": lambda d, a, b: d.MultivariateNormal(a, matrix(b)),
    "precision": lambda d, a, b: d.MultivariateNormal(b, precision_matrix=matrix(a)),
    "scale_tril": lambda d, a, b: d.MultivariateNormal(a, scale_tril=matrix(a[:1] * b).tril()),
    "low rank": lambda d, a, b: d.LowRankMultivariateNormal(b, a.T, b),
    "Independent": lambda d, a, b: d.Independent(d.Normal(a, b), 1),
    "mixture": lambda d, a, b: d.MixtureSameFamily(d.Categorical(a), d.Normal(a, b)),
    "mixture of vectors": lambda d, a, b: d.MixtureSameFamily(d.Categorical(b[:2]), d.Independent(d.Laplace(a, b), 1)),
    "stick breaking": lambda d, a, b: d.TransformedDistribution(d.Normal(a, b), d.biject_to(d.constraints.simplex)),
    "bounded": lambda d, a, b: d.TransformedDistribution(d.Normal(a, b), d.biject_to(d.constraints.interval(-1.0, 3.0))),
    "squashed": lambda d, a, b: d.TransformedDistribution(d.Normal(a, b), [d.TanhTransform(), d.AffineTransform(1, -2)]),
    "broadcast": lambda d, a, b: d.TransformedDistribution(d.Normal(b, 1), [d.AffineTransform(a, b, event_dim=1), d.SigmoidTransform()]),
    "composed": lambda d, a, b: d.TransformedDistribution(d.Gumbel(a, b), d.ComposeTransform(
        [d.SoftplusTransform(), d.PowerTransform(b), d.IndependentTransform(d.ExpTransform().inv, 1)])),
}
PAIRS = [*((name, name) for name in CASES if name.split()[0] in (
    "Normal Laplace Cauchy Gumbel Gamma LogNormal Exponential Chi2 Poisson HalfNormal Bernoulli Geometric Categorical OneHotCategorical "
    "Uniform Beta Dirichlet covariance low Independent squashed").split()), ("precision", "low rank"), ("low rank", "scale_tril"),
    ("Normal", "Laplace"), *((name, "Normal") for name in "Beta Exponential Gamma Gumbel Laplace Uniform".split())]


def create(torch, name, seed=0):
    rng = numpy.random.default_rng(seed)
    leaves = [torch.tensor(array, requires_grad=True) for array in (rng.uniform(0.3, 2, (2, 3)), rng.uniform(0.2, 0.8, 3))]
    return CASES[name](torch.distributions, *leaves), leaves


def check(function, *names):
    """Compare ``function(torch, *distributions)`` and its gradients."""
    results = []
    for torch in (theirs, ours):
        distributions, leaves = zip(*(create(torch, name, seed) for seed, name in enumerate(names)), strict=True)
        try:
            result = function(torch, *distributions)
        except NotImplementedError:
            assert torch is theirs
            return
        if result.requires_grad and result.isfinite().all():
            result.square().sum().backward()
        results.append([result, *(x.detach() * 0 if x.grad is None else x.grad for pair in leaves for x in pair)])
    for expected, found in zip(*results, strict=True):
        assert tuple(found.shape) == tuple(expected.shape)
        numpy.testing.assert_allclose(found.detach().numpy(), expected.detach().numpy(), rtol=1e-6, atol=1e-8)


@pytest.mark.parametrize("name", CASES)
def test_values_and_gradients(name):
    ours.manual_seed(0)
    mine, reference = create(ours, name)[0], create(theirs, name)[0]
    for attribute in ("batch_shape", "event_shape", "has_rsample", "has_enumerate_support"):
        assert getattr(mine, attribute) == getattr(reference, attribute)
    values = mine.sample((4,)).numpy()
    assert values.shape == reference.sample((4,)).shape and values.dtype == reference.sample().numpy().dtype
    for statistic in ("mean", "mode", "variance", "stddev"):
        check(lambda torch, d, statistic=statistic: getattr(d, statistic), name)
    check(lambda torch, d: d.log_prob(torch.tensor(values)), name)
    check(lambda torch, d: d.expand((4, *d.batch_shape)).log_prob(torch.tensor(values[0])), name)
    check(lambda torch, d: d.enumerate_support(), name)
    if name != "Multinomial":
        check(lambda torch, d: d.entropy(), name)
    if name not in ("RelaxedBernoulli", "RelaxedOneHotCategorical"):
        check(lambda torch, d: d.cdf(torch.tensor(values)).detach(), name)
        check(lambda torch, d: d.icdf(torch.tensor([0.1, 0.5, 0.8], dtype=torch.float64)), name)


def check_float32(function, *arrays):
    """In float32, ``function(distributions, *tensors)`` and its gradients must be about as close to float64 as PyTorch's are."""
    results = []
    for torch, dtype in ((theirs, "float64"), (theirs, "float32"), (ours, "float32")):
        leaves = [torch.tensor(numpy.float32(array).astype(dtype), requires_grad=True) for array in arrays]
        try:
            result = function(torch.distributions, *leaves)
        except NotImplementedError:
            assert torch is theirs
            return
        if result.requires_grad:
            result.sum().backward()
        results.append([x.detach().numpy() for x in (result, *(x * 0 if x.grad is None else x.grad for x in leaves))])

    for exact, rounded, found in zip(*results, strict=True):
        assert found.dtype == rounded.dtype and found.shape == rounded.shape
        with numpy.errstate(invalid="ignore"):
            tolerance = 4 * abs(rounded - exact) + 1e-4 * abs(exact) + 1e-5
            is_good = (abs(found - exact) <= tolerance) | (found == exact) | ~numpy.isfinite(rounded)
        assert is_good.all(), f"{found}; PyTorch has {rounded}, and in float64 {exact}"


@pytest.mark.parametrize("name", CASES)
def test_float32(name):
    ours.manual_seed(0)
    mine, leaves = create(ours, name)
    arrays, values = [x.tolist() for x in leaves], numpy.float32(mine.sample((4,)).numpy())
    check_float32(lambda d, a, b: CASES[name](d, a, b).log_prob(a.new_tensor(values)), *arrays)
    for statistic in ("mean", "variance"):
        check_float32(lambda d, a, b, statistic=statistic: getattr(CASES[name](d, a, b), statistic), *arrays)
    if name != "Multinomial":
        check_float32(lambda d, a, b: CASES[name](d, a, b).entropy(), *arrays)


PROBS, LOGITS, SCALES = [1e-30, 1e-9, 1e-7, 1e-4, 1 - 1e-6], [-80, -20, 0.5, 20, 80], [1e-9, 1e-4, 1, 1e4, 1e9]
COUNTS, FRACTIONS = [0, 1, 5], [1e-30, 1e-9, 1e-4, 0.5, 1 - 1e-6]

# Each has a function of a module and a vector, that vector, and the values at which to evaluate every distribution of the batch.
EXTREMES = {
    **{f"{name} by {key}": (lambda d, x, name=name, first=first, key=key: getattr(d, name)(*map(x.new_tensor, first), **{key: x}),
                            parameters, values)
       for name, first, values in [("Bernoulli", [], [0, 1]), ("Geometric", [], [*COUNTS, 1e9]), ("Binomial", [5], COUNTS),
                                   ("NegativeBinomial", [3], COUNTS), ("RelaxedBernoulli", [0.1], FRACTIONS), ("Categorical", [], range(5))]
       for key, parameters in (("probs", PROBS), ("logits", LOGITS))},
    **{name: (lambda d, x, name=name: getattr(d, name)(x.new_tensor(0.5), x), SCALES, [1e-9, 0.4, 1e6])
       for name in "Normal Laplace Cauchy LogNormal Gamma".split()},
    **{name: (lambda d, x, name=name: getattr(d, name)(x), SCALES, [1e-30, 3e-9, 2, 1e6])
       for name in "Exponential HalfNormal HalfCauchy".split()},
    "certain success": (lambda d, x: d.Geometric(x), [1], COUNTS),
    "Poisson": (lambda d, x: d.Poisson(x), SCALES, COUNTS),
    "Beta": (lambda d, x: d.Beta(x, x.new_tensor(2)), [1e-9, 1e-3, 1, 100], FRACTIONS),
    "logistic": (lambda d, x: d.TransformedDistribution(d.Normal(x, 1), d.SigmoidTransform()), LOGITS, FRACTIONS),
    "relaxed classes": (lambda d, x: d.RelaxedOneHotCategorical(x.new_tensor(0.1), logits=x), [-20, 0], [[1e-30, 1], [1, 1e-9]]),
}


@pytest.mark.parametrize("name", EXTREMES)
def test_extreme_parameters(name):
    make, parameters, values = EXTREMES[name]
    for value in values:
        check_float32(lambda d, x, value=value: make(d, x).log_prob(x.new_tensor(numpy.float32(value))), parameters)
    check_float32(lambda d, x: make(d, x).mean.detach(), parameters)
    if not name.startswith("Geometric"):  # for small probabilities, PyTorch's is 0 even in float64
        check_float32(lambda d, x: make(d, x).entropy().detach(), parameters)


def test_small_probabilities_are_kept():
    assert D.Geometric(logits=ours.tensor([-80.0, -20.0])).entropy().tolist() == pytest.approx([81, 21])
    p, q = D.Geometric(ours.tensor(1e-9)), D.Geometric(ours.tensor(2e-9))
    assert p.log_prob(ours.tensor(1e9)).item() == pytest.approx(numpy.log(1e-9) - 1)
    assert p.entropy().item() == pytest.approx(1 - numpy.log(1e-9))
    assert D.kl_divergence(p, q).item() == pytest.approx(1 - numpy.log(2), abs=1e-5)

    ours.manual_seed(0)
    q, p = (D.RelaxedBernoulli(0.1, logits=ours.tensor(logit)) for logit in (-2.0, -4.0))
    z = q.rsample((50000,))
    assert (q.log_prob(z) - p.log_prob(z)).mean().item() == pytest.approx(0.63, abs=0.03)


FAMILIES = {"Bernoulli": (), "Geometric": (), "Binomial": (5,), "NegativeBinomial": (3,), "RelaxedBernoulli": (0.5,), "Categorical": (),
            "OneHotCategorical": (), "OneHotCategoricalStraightThrough": (), "Multinomial": (4,), "RelaxedOneHotCategorical": (0.5,)}


@pytest.mark.parametrize("given, derived", [("probs", "logits"), ("logits", "probs")])
@pytest.mark.parametrize("name", FAMILIES)
def test_the_other_parameter_is_derived_at_its_first_use(name, given, derived):
    def make(x):
        return getattr(D, name)(*FAMILIES[name], **{given: x})

    edited, wanted = make(ours.tensor([0.2, 0.3, 0.5])), ours.tensor([0.6, 0.3, 0.1], requires_grad=True)
    assert repr(edited) and edited.param_shape == (3,) and edited.support is not None and edited.expand((2, *edited.batch_shape))
    if edited.has_enumerate_support:
        edited.enumerate_support()
    setattr(edited, given, wanted)
    with ours.no_grad():
        found = getattr(edited, derived)
    assert found.requires_grad and found.tolist() == pytest.approx(getattr(make(wanted), derived).tolist())


@pytest.mark.parametrize("requires_grad", [False, True])
@pytest.mark.parametrize("mask", [
    lambda d, masked: setattr(d, "logits", d.logits.masked_fill(masked, -1e10)),
    lambda d, masked: d.logits.masked_fill_(masked, -numpy.inf),
    lambda d, masked: setattr(d, "probs", d.probs.masked_fill(masked, 0) / d.probs[~masked].sum())], ids=["logits", "in place", "probs"])
def test_masked_classes_are_not_drawn(mask, requires_grad):
    results = []
    for torch in (theirs, ours):
        policy = torch.distributions.Categorical(logits=torch.tensor([0.0, 1.0, 2.0, 3.0], requires_grad=requires_grad))
        mask(policy, torch.tensor([False, True, False, True]))
        assert set(policy.sample((200,)).tolist()) == set(policy.expand((200,)).sample().tolist()) == {0, 2}
        mixture = torch.distributions.MixtureSameFamily(policy, torch.distributions.Normal(torch.arange(4.0), 1))
        results.append([*policy.probs.tolist(), policy.entropy().item(), mixture.log_prob(torch.tensor(1.0)).item()])
    assert results[1] == pytest.approx(results[0])


def test_the_constructor_can_apply_a_mask_again():
    policy = D.Categorical(logits=ours.zeros(2))
    policy.sample()
    policy.__init__(logits=ours.tensor([0.0, -numpy.inf]))
    assert policy.probs.tolist() == [1, 0]


def test_unedited_logits_are_normalized_once():
    """Other last bits would change some of the draws for a seed."""
    ours.manual_seed(0)
    logits = ours.randn(1000)
    expected = logits.log_softmax(-1).exp()
    assert D.Categorical(logits=logits).probs.equal(expected) and D.Categorical(logits=logits).expand((2,)).probs[1].equal(expected)


@pytest.mark.parametrize("p, q", PAIRS)
def test_divergences(p, q):
    check(lambda torch, p, q: torch.distributions.kl_divergence(p, q), p, q)


@pytest.mark.parametrize("name", [name for name in CASES if "Cauchy" not in name and not name.startswith("Categorical")])
def test_samples_and_their_gradients_have_the_right_means(name):
    ours.manual_seed(1)
    theirs.manual_seed(1)
    moments = []
    for torch in (ours, theirs):
        distribution, leaves = create(torch, name)
        values = (distribution.rsample if distribution.has_rsample else distribution.sample)((4000,))
        assert values.requires_grad == distribution.has_rsample
        bounded = torch.stack([values.atan().mean(0), values.cos().mean(0)])
        if values.requires_grad:
            bounded[0, ..., 0].sum().backward()
        moments.append(numpy.concatenate([x.detach().numpy().ravel() for x in (bounded, *(x.grad for x in leaves if x.grad is not None))]))
    numpy.testing.assert_allclose(*moments, atol=0.06, rtol=0.06)


def test_the_gradient_of_gamma_samples_keeps_their_quantiles():
    ours.manual_seed(2)
    a = ours.tensor([0.01, 0.3, 1, 7, 2000], dtype=ours.float64).repeat(20).requires_grad_()
    x = D.Gamma(a, 1).rsample()
    x.sum().backward()
    expected = theirs._standard_gamma_grad(*(theirs.tensor(t.tolist(), dtype=theirs.float64) for t in (a, x)))
    numpy.testing.assert_allclose(a.grad.numpy(), expected, rtol=2e-3, atol=1e-200)


@pytest.mark.parametrize("message, call", [
    ("scale", lambda: D.Normal(0, 0)), ("loc", lambda: D.Normal(float("nan"), 1)), ("low", lambda: D.Uniform(1, 1)),
    ("probs", lambda: D.Bernoulli(1.5)), ("either", lambda: D.Bernoulli()), ("numbers", lambda: D.Normal([0, 1], 1)),
    ("covariance_matrix", lambda: D.MultivariateNormal(ours.zeros(2), ours.ones(2, 2) - ours.eye(2))),
    ("support", lambda: D.Poisson(1).log_prob(ours.tensor(0.5))), ("event shape", lambda: D.Dirichlet(ours.ones(2)).log_prob(ours.ones(3))),
    ("tensor", lambda: D.Normal(0, 1).log_prob(0.5))])
def test_invalid_arguments(message, call):
    with pytest.raises(ValueError, match=message):
        call()


def test_integer_parameters_and_logits_of_zero():
    assert D.Normal(ours.tensor([0, 1]), 1).sample().frac().all() and D.Categorical(ours.tensor([1, 1])).log_prob(1).exp() == 0.5
    logits = ours.zeros(2, requires_grad=True)
    D.Bernoulli(logits=logits).log_prob(ours.tensor([0, 1])).sum().backward()
    assert logits.grad.tolist() == [-0.5, 0.5]


def test_validation_can_be_switched_off():
    assert D.Uniform(0, 1, validate_args=False).log_prob(ours.tensor(2.0)).item() == -numpy.inf


def test_masked_classes_have_finite_gradients():
    logits = ours.tensor([0.0, 1.0, 2.0], requires_grad=True)
    p, q = (D.Categorical(logits=x.masked_fill(ours.tensor([True, False, False]), -numpy.inf)) for x in (logits, 2 * logits))
    D.kl_divergence(p, q).backward()
    assert logits.grad.isfinite().all() and D.kl_divergence(D.Categorical(logits=logits), q).item() == numpy.inf


def test_subclasses_registration_and_pickling():
    class Cube(D.Transform):
        domain = codomain = D.constraints.real
        bijective, sign = True, 1

        def _call(self, x):
            return x**3

        def log_abs_det_jacobian(self, x, y):
            return (3 * x**2).log()

    class Cubed(D.TransformedDistribution):
        def __init__(self, loc):
            self.loc = loc
            super().__init__(D.Normal(loc, 1), [Cube(cache_size=1)])

    cubed = Cubed(ours.zeros(2))
    y = cubed.rsample()
    x = y.sign() * y.abs()**(1 / 3)
    assert cubed.log_prob(y).tolist() == pytest.approx((cubed.base_dist.log_prob(x) - (3 * x**2).log()).tolist(), abs=1e-5)
    with pytest.raises(NotImplementedError, match="register_kl"):
        D.kl_divergence(cubed, cubed.base_dist)
    D.register_kl(Cubed, D.Distribution)(lambda p, q: p.loc + 7)
    assert D.kl_divergence(cubed, cubed.base_dist).tolist() == [7, 7]
    copy = pickle.loads(pickle.dumps(D.Independent(D.Normal(ours.zeros(2), 2), 1)))
    assert copy.stddev.tolist() == [2, 2] and importlib.import_module("spiraltorch.distributions.normal").Normal is D.Normal


@pytest.mark.parametrize("registry", ["biject_to", "transform_to"])
def test_transforms_to_constraints(registry):
    sets = [lambda c: c.real, lambda c: c.positive, lambda c: c.greater_than_eq(2.0), lambda c: c.less_than(-1.0), lambda c: c.simplex,
            lambda c: c.unit_interval, lambda c: c.half_open_interval(1.0, 4.0), lambda c: c.independent(c.positive, 1),
            *[lambda c: c.lower_cholesky] * (registry == "transform_to")]
    for constraint in sets:
        def there_and_back(torch, d, constraint=constraint):
            transform = getattr(torch.distributions, registry)(constraint(torch.distributions.constraints))
            y = transform(d.loc.T @ d.scale - 1)
            return torch.cat([y, transform.inv(y * 1)], -1)

        check(there_and_back, "Normal")
    with pytest.raises(NotImplementedError, match="no transform to boolean"):
        getattr(D, registry)(D.constraints.boolean)


def test_von_mises():
    concentration = ours.tensor([1e-3, 0.5, 4, 19, 21, 300, 1e6], dtype=ours.float64, requires_grad=True)
    i0, i1 = (bessel(theirs.tensor(concentration.tolist(), dtype=theirs.float64)) for bessel in (theirs.special.i0e, theirs.special.i1e))
    mine = D.VonMises(1.0, concentration)
    peak = mine.log_prob(ours.tensor(1.0))
    peak.sum().backward()
    numpy.testing.assert_allclose(peak.tolist(), -(2 * numpy.pi * i0).log(), rtol=1e-12)
    for found in (mine.variance, concentration.grad):
        numpy.testing.assert_allclose(found.tolist(), 1 - i1 / i0, rtol=1e-8)
    ours.manual_seed(0)
    numpy.testing.assert_allclose((mine.sample((4000,)) - 1).cos().mean(0).tolist(), i1 / i0, atol=0.04)
