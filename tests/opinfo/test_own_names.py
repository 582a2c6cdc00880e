# SPDX-License-Identifier: AGPL-3.0-or-later
"""Functions that PyTorch lacks, or has no samples for, in narrow and mixed dtypes: an answer is that for float64.

Each operand takes each dtype in turn, and then all do, as tensors and as arrays. X and Y are matrices, and V and W vectors.
"""
import itertools
import re
import warnings

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

NAMESPACE = {"st": st, "F": st.nn.functional, "D": st.distributions, "fft": st.fft, "poincare": st.poincare, "lorentz": st.lorentz,
             "vision": st.ops.torchvision, "numpy": numpy, "FLAT": -1e-11}  # a curvature whose ball holds every operand
CALLS = [
    "F.soft_topk(X, 2, 40.0)", "F.ranking_loss(X / 400, [(0, [1], [2, 3])])",
    "F.expert_linear(X, st.stack([Y, Y]), None, st.tensor([[0], [1]] * 3))",
    "st.product_topk(X, Y, 2)", "st.product_topk(X, Y, 2, V)", "st.within(X, Y, 200.0).values",
    "st.nearest(X, Y, 2)", "st.nearest(X, Y, 2, 'cosine')", "st.nearest(X, Y, 2, 'dot')",
    "st.mad(X, 1)", "st.iqr(X, 1)", "st.trimmed_mean(X, 0.2, 1)", "st.sigma_clip(X, 1.0, 1)", "st.rankdata(X, 1)",
    "st.median(X, method='lower')",
    "st.quantile(X, 0.3, 1)", "st.nanquantile(X, 0.3, 1)", "st.quantile(V, 0.4, weights=W, method='inverted_cdf')",
    "st.midk(X, 2).values", "st.bottomk(X, 2).values", "st.rank_window(X, 1, 3).values", "st.band_compact(X, 20.5, 90.5)",
    "st.rolling_median(V, 2)", "st.rolling_quantile(V, 0.3, 3)", "st.rolling_mad(V, 3)", "st.rolling_rank(V, 3)",
    "st.median_filter(X, 3)", "st.quantile_filter(X, 0.5, 3)",
    "st.candidates(X, 40.0, 3).probabilities", "st.logprobs(X, numpy.arange(6))", "st.sample(X, 40.0, seed=1)",
    "st.unique(V)", "st.unique_consecutive(V)", "st.isin(X, Y)",
    "st.searchsorted(st.arange(200.0) / 2, V)", "st.bucketize(V, st.arange(200.0) / 2)",
    "X @ Y", "X / Y", "st.matmul(X, Y)", "st.dot(V, W)", "st.einsum('ij,jk', X, Y)", "st.tensordot(X, Y, 1)", "st.inner(X, Y)",
    "F.linear(X, Y)", "st.addmm(X, X, Y, beta=2)", "st.cat([X, Y])", "st.where(X > 50, X, Y)", "st.lerp(X, Y, 0.3)", "st.clamp(X, Y)",
    "st.histogram(V, 3)", "st.histogram(V, 3, weight=W)", "st.histogram(V, st.tensor([0, 50.5, 3e4]))",
    "st.cdist(X, Y)", "st.cov(X)", "st.corrcoef(X)", "st.linalg.solve(X, Y)",
    "fft.fft(X)", "fft.rfft(X)", "fft.irfft(X)", "fft.fft2(X)", "fft.frft(X, 0.5)", "fft.dfrft(X, 0.5)", "fft.differint(X, 0.5)",
    "fft.fftshift(X)", "st.stft(V, 4, window=W[:4], return_complex=True)",
    "poincare.add(X, Y, FLAT)", "poincare.exp(X, Y, FLAT)", "poincare.log(X, Y, FLAT)", "poincare.distance(X, Y, FLAT)",
    "poincare.project(X)", "poincare.midpoint(X, abs(V), FLAT)", "poincare.transport(X, X, Y, FLAT)", "poincare.gradient(X, Y, FLAT)",
    "poincare.conformal_factor(X, FLAT)", "poincare.linear(X, Y, None, FLAT)",
    "lorentz.distance(X, Y)", "lorentz.exp(X, Y, FLAT)", "lorentz.log(X, Y)", "lorentz.height(X)", "lorentz.to_poincare(X)",
    "lorentz.from_poincare(X, FLAT)", "lorentz.transport(X, X, Y)",
    "D.Normal(V, 40.0).log_prob(W)", "D.Laplace(V, 40.0).log_prob(W)", "D.Poisson(V).log_prob(W)", "D.Categorical(V).entropy()",
    "D.kl_divergence(D.Normal(V, W), D.Normal(W, V))", "st.nn.utils.clip_grad_norm_([V], 1e9)",
    "vision.nms(st.cat([X[:, :2] // 4, Y[:, :2] // 2 + X[:, :2] // 4], 1), st.arange(6.0), 0.3)",
    "vision.roi_align(X[None, None], st.tensor([[0, 0.5, 0.5, 4, 4]]), 1.0, 2, 2, 2, False)",
    "vision.roi_pool(X[None, None], st.tensor([[0, 0.9, 0.9, 300, 300]]), 1.0, 2, 2)[0]",
    "vision.deform_conv2d(X[None, None], Y[None, None, :1, :1] / 4, st.full((1, 2, 8, 8), 0.5), None, st.zeros(1), 1, 1, 1, 1, 1, 1, 1, 1, "
    "False)",
]
SHAPES = {"X": (6, 6), "Y": (6, 6), "V": (6,), "W": (6,)}
DTYPES = ("float32", "bool", "uint8", "int8", "int16", "int64", "float16", "complex64")
LARGEST = {"uint8": 255, "int16": 30_000}  # near the limit of the dtype; 120 for the others


def operand(name, dtype):
    """Return an array of distinct positive values, or of bools."""
    uniform = numpy.random.default_rng(ord(name)).permutation(numpy.linspace(0.01, 1, 36))
    uniform = uniform[:numpy.prod(SHAPES[name])].reshape(SHAPES[name])
    if dtype == "bool":
        return uniform > 0.5
    imaginary = 50j * uniform[::-1] if dtype == "complex64" else 0
    return (uniform * LARGEST.get(dtype, 120) + imaginary).astype(dtype)


def answer_of(code, operands):
    """Return the arrays of a result, or None after an error."""
    with warnings.catch_warnings(action="ignore"):
        try:
            found = eval(code, NAMESPACE, operands)
        except Exception:
            return None
    parts = found if isinstance(found, tuple) else [found]
    return [numpy.asarray(each.numpy() if st.is_tensor(each) else each) for each in parts]


def agree(found, expected, dtype):
    largest = abs(expected[numpy.isfinite(expected)].astype(complex)).max(initial=0)
    tolerance = (1e-2 if dtype == "float16" else 1e-3) * largest + 1e-5
    return found.shape == expected.shape and numpy.allclose(found.astype(complex), expected, 0, tolerance, equal_nan=True)


@pytest.mark.parametrize("call", CALLS)
def test_an_answer_is_right(call):
    names, code = "".join(sorted(set(re.findall(r"\b[XYVW]\b", call)))), compile(call, "<call>", "eval")
    subsets = sorted({*names, names})
    array_subsets = ["", *(each for each in subsets if each != names or "(" in call)]  # an operator of two arrays is NumPy's
    right, wrong = 0, []

    for dtype, changed in itertools.product(DTYPES, subsets):
        arrays = {name: operand(name, dtype if name in changed else "float32") for name in names}
        wide = {name: st.tensor(each.astype(numpy.result_type(each, "float64"))) for name, each in arrays.items()}
        expected = answer_of(code, wide)
        for as_arrays in array_subsets:
            tensors = {name: st.tensor(each, dtype=each.dtype) for name, each in arrays.items() if name not in as_arrays}
            if (found := answer_of(code, arrays | tensors)) is None:
                continue
            wraps_around = len(changed) > 1 and all(each.dtype.kind in "biu" and each.itemsize < 4 for each in found)
            if expected and all(agree(ours, theirs, dtype) for ours, theirs in zip(found, expected, strict=True)):
                right += 1
            elif not wraps_around:
                wrong.append(f"{changed} as {dtype}, with arrays for {as_arrays or 'none'}")

    assert wrong == [] and right > 0
