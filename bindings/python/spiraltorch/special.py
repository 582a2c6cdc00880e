# SPDX-License-Identifier: AGPL-3.0-or-later
"""Special functions of tensors, with the API of ``torch.special``. Requires NumPy.

>>> import spiraltorch as torch
>>> torch.special.ndtr(torch.tensor([0.0, 1.0]))
tensor([0.5   , 0.8413])
"""
from ._tensor import tensor as _class  # noqa: F401 - the engine needs it to return tensors
from ._tensor.functions import (
    digamma, digamma as psi, erf, erfc, erfinv, exp2, expm1, lgamma as gammaln, log1p, log_softmax, logit, logsumexp,
    mvlgamma as multigammaln, polygamma, round, sigmoid as expit, sinc, softmax, xlogy,
)
from ._tensor.operators.special import entr, erfcx, log_ndtr, ndtr, ndtri, xlog1py
from ._tensor.operators.table import absent

__all__ = [
    "digamma", "entr", "erf", "erfc", "erfcx", "erfinv", "exp2", "expit", "expm1", "gammaln", "log1p", "log_ndtr", "log_softmax", "logit",
    "logsumexp", "multigammaln", "ndtr", "ndtri", "polygamma", "psi", "round", "sinc", "softmax", "xlog1py", "xlogy",
]
__getattr__ = absent("special")
