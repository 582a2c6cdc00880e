# SPDX-License-Identifier: AGPL-3.0-or-later
"""Logical operators read boolean tensors in place. Only their cost shows that: converting the operands takes four times as long."""
import operator
import time

import pytest

import spiraltorch as st


def least_cpu_time(function, *operands):
    times = []
    for _ in range(40):
        start = time.process_time()
        function(*operands)
        times.append(time.process_time() - start)
    return min(times)


@pytest.mark.parametrize("function", [operator.and_, operator.or_, operator.xor])
def test_masks_cost_as_much_as_bytes(function):
    masks = [st.arange(1 << 19, device="cpu") % period == 0 for period in (2, 3)]
    as_bytes = [mask.to(st.uint8) for mask in masks]
    assert any(least_cpu_time(function, *masks) <= 2.5 * least_cpu_time(function, *as_bytes) for _ in range(5))
