# SPDX-License-Identifier: AGPL-3.0-or-later
"""The operators, modules and optimizers whose results differ from PyTorch's by more than its tolerances, grouped by the reason.

Each number is the largest measured error in results of that dtype, in multiples of the tolerance. The runners print it when a result fails.
PyTorch's results depend on the CPU: these were measured on a Xeon with AVX-512 and on an EPYC with AVX2.
Before you add an entry, compare both libraries with PyTorch's float64 result for the same input. If ours is clearly further away, fix it.
"""
Exceptions = dict[str, dict[str, dict[str, float]]]  # by reason, label and dtype

EXCEPTIONS: Exceptions = {
    "PyTorch rounds intermediate results to 16 bits. Ours are within the tolerance of its float64 results.": {
        "addbmm": {"bfloat16": 5.4, "float16": 16}, "addr": {"bfloat16": 5.1, "float16": 20},
        "div:trunc_rounding": {"bfloat16": 4.2, "float16": 7.2}, "gradient": {"bfloat16": 3.1, "float16": 1.9},
        "index_reduce:mean": {"bfloat16": 5.3, "float16": 6.2}, "index_reduce:prod": {"float16": 1.1},
        "linspace": {"bfloat16": 20, "float16": 10}, "log_softmax": {"bfloat16": 380, "float16": 34},
        "native_batch_norm": {"bfloat16": 6.8, "float16": 8.1}, "native_layer_norm": {"bfloat16": 39, "float16": 71},
        "nn.functional.adaptive_avg_pool3d": {"bfloat16": 200, "float16": 28},
        "nn.functional.batch_norm": {"bfloat16": 6.7, "float16": 6.8}, "nn.functional.bilinear": {"bfloat16": 4, "float16": 5.7},
        "nn.functional.binary_cross_entropy_with_logits": {"bfloat16": 39, "float16": 7.3},
        "nn.functional.conv_transpose1d": {"bfloat16": 3.5, "float16": 2.8},
        "nn.functional.conv_transpose2d": {"bfloat16": 32, "float16": 140},
        "nn.functional.conv_transpose3d": {"bfloat16": 43000, "float16": 1100},
        "nn.functional.cosine_similarity": {"bfloat16": 2.3, "float16": 2}, "nn.functional.gaussian_nll_loss": {"float16": 1.5},
        "nn.functional.hinge_embedding_loss": {"bfloat16": 2100, "float16": 40},
        "nn.functional.instance_norm": {"bfloat16": 9.3, "float16": 14}, "nn.functional.interpolate:area": {"bfloat16": 43, "float16": 26},
        "nn.functional.interpolate:bicubic": {"bfloat16": 34, "float16": 86},
        "nn.functional.interpolate:linear": {"bfloat16": 4.4, "float16": 14},
        "nn.functional.interpolate:trilinear": {"bfloat16": 15, "float16": 7.7},
        "nn.functional.multilabel_soft_margin_loss": {"bfloat16": 1.4}, "nn.functional.poisson_nll_loss": {"bfloat16": 6.6, "float16": 13},
        "nn.functional.triplet_margin_loss": {"float16": 2},
    },
    "PyTorch's result is outside the tolerance of its own float64 result, and ours is within it.": {
        "__rpow__": {"complex64": 2.3}, "baddbmm": {"complex64": 1.8}, "digamma": {"float32": 14}, "linalg.cond": {"float32": 1.2},
        "linalg.eigh": {"float32": 1.3}, "linalg.lstsq": {"float32": 3}, "linalg.lstsq:grad_oriented": {"float32": 3},
        "linalg.pinv:hermitian": {"float32": 2.5}, "linalg.svd": {"float32": 1.9}, "matrix_exp": {"float32": 34},
        "native_layer_norm": {"float32": 8.6}, "nn.functional.ctc_loss": {"float32": 6.5}, "nn.functional.grid_sample": {"float32": 1.7},
        "nn.functional.layer_norm": {"float32": 2.1}, "polygamma:polygamma_n_0": {"float32": 15}, "pow": {"complex64": 4},
        "sinc": {"complex64": 1.6}, "special.log_ndtr": {"float32": 1.7}, "special.polygamma:special_polygamma_n_0": {"float32": 15},
        "svd": {"float32": 1.9},
    },
    "Terms of a sum nearly cancel. The two libraries add them in different orders, and are comparably far from the float64 result.": {
        "fft.hfft": {"float32": 1.4}, "fft.hfft2": {"float32": 1.2}, "fft.hfftn": {"float32": 1.4}, "grid_sampler_2d": {"float32": 3.6},
        "kron": {"complex64": 2.2}, "matmul": {"complex64": 1}, "nn.functional.conv2d": {"complex64": 1.3},
        "nn.functional.conv_transpose3d": {"complex64": 2.6, "float32": 1.6},
        "cholesky_solve": {"float32": 1.1}, "cov": {"float32": 3.2}, "linalg.multi_dot": {"complex64": 1.1, "float32": 1.4},
        "MultiheadAttention": {"float32": 2.2}, "Transformer": {"float32": 1.7}, "TransformerDecoderLayer": {"float32": 1.2},
        "TransformerEncoder": {"float32": 2.2},
    },
    "Both libraries lose digits of small distances if they use a matrix product. Against float64, our error is 2.3 and PyTorch's 0.5.": {
        "cdist": {"float32": 1.8},
    },
    "The gradient exponentiates differences of large rounded results. Against float64, our error is 10 and PyTorch's 140.": {
        "logcumsumexp": {"float32": 140},
    },
    "The gradient exponentiates long sums of logarithms. Against float64, our error is 1.4 and PyTorch's 4.5.": {
        "CTCLoss": {"float32": 4.5},
    },
    "PyTorch rounds the interpolation weights to float32.": {
        "nn.functional.interpolate:inter-area": {"float64": 2.5},
    },
    "The fused kernel rounds beta2 to float32 before it computes 1 - beta2, which scales exp_avg_sq by 1 - 1.3e-5.": {
        "Adam": {"float32": 6.7}, "AdamW": {"float32": 6.7},
    },
    "The history has differences of nearly equal gradients, and reciprocals of their products.": {
        "LBFGS": {"float32": 87, "complex64": 430},
    },
    "PyTorch orthogonalizes the update in bfloat16.": {
        "Muon": {"float32": 160, "float64": 11000},
    },
}

# These apply on GPUs in addition. They were measured with lavapipe.
GPU_EXCEPTIONS: Exceptions = {
    "Terms of a sum nearly cancel, and the GPU adds them in another order. Against float64, our error is below 1.8.": {
        "matmul": {"float32": 2}, "nn.functional.conv2d": {"float32": 1.1}, "stft": {"float32": 1.1},
    },
}
