# SPDX-License-Identifier: AGPL-3.0-or-later
"""Two steps of the two-pass quantile that earlier releases exported still answer, although nothing here calls them."""
import numpy as np

from spiraltorch import part_quantiles as steps


def test_the_steps_for_one_quantile():
    row = np.array([[3.0, -0.0, 0.0, -2.0, 1.0]])
    bounds = steps.Bounds.__new__(steps.Bounds)
    bounds.batch, bounds.numbers = (1,), np.array([5])
    bounds.least, bounds.most, bounds.below = np.array([[-2.0]]), np.array([[3.0]]), np.array([[0]])
    grid = steps.counts_of_chunk(row, np.array(bounds, object), (1,))[0]
    (counts,) = grid.flat
    ordered = steps.gathered(counts.inside[:1], counts.elements)

    found = np.concatenate([steps.at_ranks(np.array([rank]), bounds, 0, [counts], ordered, grid) for rank in range(5)])
    assert found.tobytes() == np.array([-2.0, -0.0, 0.0, 1.0, 3.0]).tobytes()
    assert [steps.is_negative_zero(grid, 0, 0, number) for number in range(2)] == [True, False]
