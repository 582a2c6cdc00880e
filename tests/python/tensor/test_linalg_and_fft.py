# SPDX-License-Identifier: AGPL-3.0-or-later
"""What PyTorch's samples leave out of linalg, fft and special: second derivatives, singular matrices, round trips and tails."""
import math
import statistics

import numpy
import pytest

import spiraltorch as st
from spiraltorch import linalg


def matrix(*shape):
    return st.tensor(numpy.random.default_rng(1).normal(size=shape), dtype=st.float64, requires_grad=True)


def definite(x):
    return x @ x.mT + st.eye(x.shape[-2], dtype=st.float64)


FUNCTIONS = {
    "solve": lambda x: linalg.solve(definite(x), x), "inv": lambda x: definite(x).inverse(), "det": lambda x: x[:, :3].det(),
    "slogdet": lambda x: x[:, :3].slogdet()[1], "cholesky": lambda x: linalg.cholesky(definite(x)), "qr": lambda x: linalg.qr(x).R.abs(),
    "eigh": lambda x: linalg.eigh(definite(x)).eigenvectors.abs(), "svd": lambda x: linalg.svd(x, False).Vh.abs(), "pinv": linalg.pinv,
    "exp": lambda x: x[:, :3].matrix_exp(), "rfft": lambda x: st.fft.rfft2(x).abs(), "irfft": lambda x: st.fft.irfft(x * (1 + 2j), 5),
}


@pytest.mark.parametrize("name", FUNCTIONS)
def test_second_derivatives_match_finite_differences(name):
    def gradient(x):
        return st.autograd.grad(FUNCTIONS[name](x).sin().sum(), x, create_graph=True)[0]

    assert st.autograd.gradcheck(gradient, (matrix(3, 4),))


def test_the_gradient_of_a_zero_determinant_is_the_cofactors():
    x = st.tensor([[1.0, 2.0], [2.0, 4.0]], requires_grad=True)
    x.det().backward()
    numpy.testing.assert_allclose(x.grad.numpy(), [[4, -2], [-2, 1]], atol=1e-5)


def test_repeated_values_have_a_gradient():
    for function in (linalg.eigvalsh, linalg.svdvals):
        x = st.eye(3).requires_grad_()
        function(x).sum().backward()
        numpy.testing.assert_allclose(x.grad.numpy(), numpy.eye(3), atol=1e-6)


def test_failures_name_their_cause():
    with pytest.raises(linalg.LinAlgError, match="singular"):
        linalg.inv(st.ones(2, 2))
    with pytest.raises(linalg.LinAlgError, match="not positive definite"):
        linalg.cholesky(-st.eye(2))
    with pytest.raises(linalg.LinAlgError, match="NaN"):
        linalg.svd(st.full((2, 2), math.nan))
    with pytest.raises(ValueError, match=r"square matrices.*\(2, 3\)"):
        linalg.det(st.ones(2, 3))
    assert linalg.cond(st.stack([st.ones(2, 2), st.eye(2)]), 1).tolist() == [math.inf, 1]
    assert linalg.cholesky_ex(st.tensor([[1.0, 1, 1], [1, -1, 1], [1, 1, 0]]).diag_embed()).info.tolist() == [0, 2, 3]


def test_lstsq_gives_the_solution_of_least_norm():
    a, b = numpy.array([[1.0, 1], [2, 2], [3, 3]]), numpy.array([1.0, 2, 4])
    found = linalg.lstsq(st.tensor(a, dtype=st.float64), st.tensor(b, dtype=st.float64))
    numpy.testing.assert_allclose(found.solution.numpy(), numpy.linalg.lstsq(a, b, rcond=None)[0])
    assert found.rank.item() == 1


@pytest.mark.parametrize("options", [{}, {"normalized": True, "hop_length": 3}, {"onesided": False}])
def test_istft_inverts_stft(options):
    x, window = matrix(2, 50), st.hann_window(12, dtype=st.float64)
    back = st.istft(st.stft(x, 16, win_length=12, window=window, **options), 16, win_length=12, window=window, length=50, **options)
    numpy.testing.assert_allclose(back.numpy(), x.numpy(), atol=1e-12)


@pytest.mark.parametrize("name, theirs", [("hann", "hanning"), ("hamming", "hamming"), ("blackman", "blackman"), ("bartlett", "bartlett")])
def test_windows(name, theirs):
    ours, theirs = getattr(st, f"{name}_window"), getattr(numpy, theirs)
    numpy.testing.assert_allclose(ours(9, periodic=False).numpy(), theirs(9), atol=1e-7)
    numpy.testing.assert_allclose(ours(8).numpy(), theirs(9)[:-1], atol=1e-7)
    assert ours(1).tolist() == [1] and ours(0).tolist() == []


def test_ihfftn_fills_out():
    x, out = matrix(3, 6), st.zeros(3, 5, dtype=st.complex128)
    with st.no_grad():
        st.fft.ihfftn(x, s=8, out=out)
    numpy.testing.assert_allclose(out.numpy(), numpy.fft.ihfft(x.numpy(), 8), atol=1e-15)


def test_special_functions_in_the_tails():
    p = [1e-300, 1e-20, 1e-4, 0.3, 1 - 1e-12]
    x = st.special.ndtri(st.tensor(p, dtype=st.float64))
    numpy.testing.assert_allclose(x.numpy(), [statistics.NormalDist().inv_cdf(each) for each in p], rtol=1e-11)
    numpy.testing.assert_allclose(st.special.log_ndtr(x).numpy(), numpy.log(p), rtol=1e-9)
    assert st.special.erfcx(st.tensor(1e8, dtype=st.float64)).item() == pytest.approx(1e-8 / math.sqrt(math.pi))


def test_polygamma_of_integers():
    assert st.polygamma(1, st.tensor([1, 0, -3])).tolist() == [pytest.approx(math.pi**2 / 6), math.inf, math.inf]


def test_eigenvalues_of_general_matrices():
    rotation = st.tensor([[0.0, -2.0], [2.0, 0.0]])
    values, vectors = linalg.eig(rotation)
    assert values.dtype is st.complex64 and sorted(values.imag.tolist()) == pytest.approx([-2, 2])
    assert (rotation.to(values.dtype) @ vectors - vectors * values).abs().max() < 1e-6
    assert linalg.eigvals(st.eye(2).double()).tolist() == [1 + 0j, 1 + 0j]
    a = st.arange(32).double().square().sin().reshape(2, 4, 4).requires_grad_()
    assert st.autograd.gradcheck(lambda x: linalg.eigvals(x).abs().amax(-1), (a,))
    assert st.autograd.gradcheck(lambda x: linalg.eig(x).eigenvectors.abs().sum(-1), (a,))


def test_lu_of_singular_matrices():
    singular = st.tensor([[1.0, 2.0], [2.0, 4.0]])
    p, lower, upper = linalg.lu(singular)
    assert st.equal(p @ lower @ upper, singular) and linalg.lu_factor_ex(singular).info.item() == 2
    with pytest.raises(linalg.LinAlgError, match="singular"):
        linalg.lu_factor(singular)
    with pytest.raises(ValueError, match="pivots: expected 2 row numbers from 1 to 2"):
        st.lu_unpack(singular, st.tensor([0, 1]))
