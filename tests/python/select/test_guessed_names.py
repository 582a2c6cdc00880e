# SPDX-License-Identifier: AGPL-3.0-or-later
"""The errors for names of selections and statistics that other libraries have."""
import operator
import re

import pytest

import spiraltorch as st
from spiraltorch._core.exports import _ALTERNATIVES

pytest.importorskip("numpy")


def test_percentile_points_to_quantile():
    with pytest.raises(AttributeError, match=r"use spiraltorch\.quantile, with q from 0 to 1, or spiraltorch\.numpy\.percentile$"):
        st.percentile([1, 2], 50)


def test_every_alternative_exists():
    for name in _ALTERNATIVES:
        with pytest.raises(AttributeError, match="; use spiraltorch") as caught:
            getattr(st, name)
        assert all(callable(operator.attrgetter(path)(st)) for path in re.findall(r"spiraltorch\.([\w.]+)", str(caught.value)))
