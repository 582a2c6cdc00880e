# SPDX-License-Identifier: AGPL-3.0-or-later
"""Fused kernels on the CPU, on inputs with a large offset or scale. tests/python/gpu runs the same checks on GPUs."""
import math

import extreme_inputs as checks
import pytest

import spiraltorch as st

both_dtypes = pytest.mark.parametrize("dtype", ["float32", "float64"])


def test_a_fully_masked_row():
    logits = st.full((1, 4), -1e9, requires_grad=True)
    loss = st.nn.functional.cross_entropy(logits, st.tensor([0]))
    loss.backward()
    assert loss.item() == pytest.approx(math.log(4))
    assert logits.grad[0].tolist() == pytest.approx([-0.75, 0.25, 0.25, 0.25])


def test_label_smoothing_with_the_lowest_mask():
    mask = st.finfo(st.float32).min
    loss = st.nn.functional.cross_entropy(st.tensor([[1, 2, mask, mask]]), st.tensor([0]), label_smoothing=0.1)
    assert loss.item() == pytest.approx(-0.05 * mask)


@both_dtypes
@pytest.mark.parametrize("name", [*checks.SHIFT_INVARIANT, *checks.SHIFT_EQUIVARIANT])
def test_offsets(name, dtype):
    checks.check_offsets(name, dtype, "cpu")


@both_dtypes
@pytest.mark.parametrize("name", checks.NORMS)
def test_norms(name, dtype):
    checks.check_norm(name, dtype, "cpu")


def test_norms_of_a_row_whose_squares_underflow_beside_epsilon():
    x = st.tensor([1.0, 2.0, 3.0, 4.0], dtype="float64") * 2.0**-700
    assert (st.nn.functional.layer_norm(x, 4, eps=2.0**-100) * 2.0**650).tolist() == [-1.5, -0.5, 0.5, 1.5]
    assert (st.nn.functional.rms_norm(x, 4, eps=2.0**-100) * 2.0**650).tolist() == [1, 2, 3, 4]


@both_dtypes
@pytest.mark.parametrize("check", [checks.check_constant_rows, checks.check_running_statistics])
def test_statistics(check, dtype):
    check(dtype, "cpu")


@pytest.mark.parametrize("check", [checks.check_binary_losses, checks.check_elementwise_gradients, checks.check_gradient_clipping,
                                   checks.check_infinite_running_sums])
def test_extreme_scales(check):
    check("cpu")
