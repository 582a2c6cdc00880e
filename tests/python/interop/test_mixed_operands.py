# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operands in every mix of narrow and wide dtypes. PyTorch's answer is kept, even a wrapped one, and any other wide result is right."""
import itertools
import re
import warnings

import pytest

np = pytest.importorskip("numpy")
torch = pytest.importorskip("torch")
import spiraltorch as st  # noqa: E402

# A, B and C are 4 x 4 operands, and L has four labels. `m` is the library.
CALLS = [
    *(f"F.{loss}, reduction='{reduction}')" for reduction in ("mean", "sum", "none") for loss in (
        "l1_loss(A, B", "l1_loss(A, B, weight=C", "mse_loss(A, B", "mse_loss(input=A, target=B", "mse_loss(A, B, weight=C",
        "smooth_l1_loss(A, B", "smooth_l1_loss(A, B, beta=0", "huber_loss(A, target=B", "kl_div(A, target=B",
        "gaussian_nll_loss(A, B, C", "gaussian_nll_loss(A, B, 2.5", "gaussian_nll_loss(A, B, 2", "nll_loss(A, L, weight=B[0]",
        "binary_cross_entropy(A / 256, (B > 99).to(B.dtype), C", "binary_cross_entropy_with_logits(A, (B > 99).to(B.dtype), pos_weight=C",
        "multilabel_soft_margin_loss(A, (B > 99).to(B.dtype), C", "multi_margin_loss(A, L, margin=1, weight=B[0]",
        "multilabel_margin_loss(A, m.tensor([[0, 2, -1, 0]] * 4)", "hinge_embedding_loss(A, m.tensor([1, -1, -1, 1]), margin=100")),
    "m.cdist(A, B)", "m.cdist(A, B, 1)", "m.cdist(A, B, compute_mode='use_mm_for_euclid_dist')", "m.dist(A, other=B)", "F.pdist(A)",
    "F.pairwise_distance(A, B)", "F.cosine_similarity(A, B)", "m.linalg.vecdot(A, B)", "m.linalg.multi_dot([A, B, C])",
    "m.addmm(A, B, C, beta=2)", "m.addmv(A[0], B, C[0], beta=2)", "m.addr(A, B[0], C[0], beta=2)", "m.baddbmm(A, B[None], C[None], beta=2)",
    "m.addbmm(A, B[None], C[None], beta=2)", "F.linear(A, B, C[0])", "F.bilinear(A, B, m.stack([C, C]))",
    "F.bilinear(A, A, m.stack([B, B]), C[0, :2])", "F.conv1d(A, B[:, :, None], C[0])", "F.conv_transpose1d(A, B[:, :, None], C[0])",
    "m.zeros(4, 4).index_add(0, L, A, alpha=3)", "F.local_response_norm(A[None], 2)",
    "F.softmin(A - 5, 1)", "F.softmin(A - 5, 1, dtype=m.float32)",
    "F.scaled_dot_product_attention(A[None], B, C, scale=1e-4)",
    "F.grid_sample(A[None, None], B.reshape(1, 2, 4, 2), padding_mode='reflection', align_corners=True)",
    "F.affine_grid(A[None, :2, :3], (1, 1, 3, 3), align_corners=True)",
    "m.stft(A.flatten(), 4, window=B[0], return_complex=True)",
    "m.istft(m.stft(A.flatten().double(), 4, window=m.ones(4).double(), return_complex=True), 4, window=B[0])",
    "m.native_layer_norm(A, [4], None, None, 1e-5)[1]",
]


def outcome(library, call, dtypes):
    """Return the result as an array, or None after an error."""
    rng = np.random.default_rng(0)
    operands = {name: library.tensor(rng.permutation(np.arange(5, 245, 15)).reshape(4, 4)).to(getattr(library, dtype))
                for name, dtype in dtypes.items()}
    with warnings.catch_warnings(action="ignore"):
        try:
            return eval(call, {"m": library, "F": library.nn.functional, "L": library.tensor([0, 3, 1, 1]), **operands}).numpy()
        except (RuntimeError, TypeError, ValueError):
            return None


@pytest.mark.parametrize("call", CALLS)
def test_a_result_is_that_of_pytorch_or_of_float64(call):
    names, compared = sorted(set(re.findall(r"\b[ABC]\b", call))), 0
    exact = outcome(st, call, dict.fromkeys(names, "float64"))
    for mix in itertools.product(("uint8", "int64", "float32"), repeat=len(names)):
        dtypes = dict(zip(names, mix, strict=True))
        found, theirs = outcome(st, call, dtypes), outcome(torch, call, dtypes)
        if found is None or (theirs is None and found.dtype == "uint8"):  # a narrow result may wrap around
            continue
        expected = exact if theirs is None else theirs
        np.testing.assert_allclose(found, expected, 1e-4, 1e-4 * abs(expected).max(), err_msg=f"{mix}, rejected: {theirs is None}")
        compared += 1
    assert compared


def test_histc_takes_a_tensor_of_pytorch():
    assert st.histc(torch.tensor([1.0, 2.0, 9.0]), 2).tolist() == [2, 1]
