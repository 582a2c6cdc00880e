# SPDX-License-Identifier: AGPL-3.0-or-later
"""Distributions that drew other random numbers in earlier releases, or in another order."""
from __future__ import annotations

from .._core.dtypes import numpy
from .._core.overrides import override, replace_method
from .._core.placement import downloaded
from .._tensor.ops import _wrap
from .._tensor.random import source_of
from .._tensor.tensor import Tensor
from ..distributions.categorical import Multinomial
from ..distributions.continuous import Cauchy, Exponential, StudentT, _LocationScale, open_uniform
from ..distributions.parameters import Shape, _standard_normal

replace_method(Cauchy, "rsample", _LocationScale.rsample)
override(Exponential, "rsample")(lambda self, sample_shape=(): self.icdf(open_uniform(self._extended_shape(sample_shape), self.rate)))


@override(StudentT)
def rsample(self: StudentT, sample_shape: Shape = ()) -> Tensor:
    deviation = self._st_deviation(sample_shape)
    return self.loc + deviation * _standard_normal(self._extended_shape(sample_shape), self.df.dtype, self.df.device)


@override(Multinomial)
def sample(self: Multinomial, sample_shape: Shape = ()) -> Tensor:
    probs = downloaded("Multinomial", self.probs.data).double().expand(self._extended_shape(sample_shape))
    counts = source_of().numpy_rng().multinomial(numpy.full(probs.shape[:-1], self.total_count, "int64"),
                                                 (probs / probs.sum(-1, keepdim=True)).numpy())
    return _wrap(counts, self.probs.dtype).to(self.probs.device)
