# SPDX-License-Identifier: AGPL-3.0-or-later
"""Only a missed deadline gives a test another try."""
import pytest
from patience import require_in_time, with_growing_patience


def test_other_failures_count_at_once():
    tried = []

    @with_growing_patience
    def test(patience=1):
        tried.append(patience)
        require_in_time(patience > 1)
        assert patience > 4

    with pytest.raises(AssertionError):
        test()
    assert tried == [1, 4]
