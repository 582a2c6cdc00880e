# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records PyTorch's results for the samples of its optimizer database, optim_db. run_optimizers.py starts this when its cache is empty.

    python record_optimizers.py FOLDER

Writes optimizers.pickle: for each optimizer, its samples with their runs, and the options that its constructor rejects.
"""
import pickle
import sys
import warnings
from pathlib import Path

import torch
from optimizer_calls import Sample, to_arrays, train
from torch.testing._internal.common_optimizers import OptimizerErrorEnum, optim_db


def record(info):
    name, runs = info.optim_cls.__name__, []
    to_sparse = torch.Tensor.to_sparse if info.only_supports_sparse_grads else None
    for given in info.optim_inputs_func(device="cpu"):
        options = to_arrays(torch, given.kwargs)
        if name == "LBFGS":  # stop before it converges, because rounding decides the last iterations
            options.update(max_iter=4, max_eval=8, history_size=3)
        for dtype in ("float32", "float64", "complex64")[:2 + info.supports_complex]:
            sample = Sample(name, options, dtype)
            runs.append((sample, train(torch, sample, convert_gradient=to_sparse)))
    errors = [error.optimizer_error_input for error in info.optim_error_inputs_func(device="cpu", dtype=torch.float32)
              if error.error_on == OptimizerErrorEnum.CONSTRUCTION_ERROR and error.error_type is ValueError]
    invalid = [to_arrays(torch, error.kwargs) for error in errors if error.kwargs and not is_limitation(error.kwargs)]
    return runs, invalid


def is_limitation(options):
    """Return whether PyTorch rejects valid options because of its implementation."""
    return "foreach" in options or "fused" in options or any(map(torch.is_tensor, options.get("betas", ())))


if __name__ == "__main__":
    warnings.simplefilter("ignore")
    torch.set_num_threads(1)
    Path(sys.argv[1], "optimizers.pickle").write_bytes(pickle.dumps({info.optim_cls.__name__: record(info) for info in optim_db}))
