# SPDX-License-Identifier: AGPL-3.0-or-later
"""Top-k along axis 0, where rows are transposed in SIMD squares or, for k = 1, ranked in place."""
import numpy
import pytest
from order_reference import random_array, same_bits

import spiraltorch as st


@pytest.mark.parametrize("dtype", ["uint8", "float16", "int32", "float64"])
@pytest.mark.parametrize("ties", [False, True])
def test_axis_0_equals_the_last_axis_of_a_transposed_copy(dtype, ties):
    random = numpy.random.default_rng(0)
    for length in (2, 3, 15, 16, 17, 24, 65, 300):
        for rows in (1, 2, 3, 7, 8, 15, 16, 17, 65, 600):
            wider = random_array(random, dtype, (length, rows + 1), ties)
            for x in (wider[:, :rows].copy(), wider[:, 1:], wider[::-1, :rows]):
                for k in (1, length):
                    found, expected = st.topk(x, k, 0), st.topk(x.T.copy(), k)
                    assert same_bits(found.indices.T, expected.indices), (x.shape, x.strides, k)
                    assert same_bits(found.values.T, expected.values)


def test_explain_says_that_argmax_copies_nothing():
    plan = st.explain(numpy.zeros((500, 400), "float32"), 1, 0)
    assert plan.kernel.endswith("/argmax") and "none: x is read in place" in str(plan)
