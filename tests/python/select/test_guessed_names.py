# SPDX-License-Identifier: AGPL-3.0-or-later
"""The errors for names of selections and statistics that other libraries have."""
import operator
import re

import pytest

import spiraltorch as st
from spiraltorch._core.exports import _ALTERNATIVES

np = pytest.importorskip("numpy")


def test_percentile_points_to_quantile():
    with pytest.raises(AttributeError, match=r"use spiraltorch\.quantile, with q from 0 to 1, or spiraltorch\.numpy\.percentile$"):
        st.percentile([1, 2], 50)


def test_every_alternative_exists():
    for name in _ALTERNATIVES:
        with pytest.raises(AttributeError, match="; use spiraltorch") as caught:
            getattr(st, name)
        assert all(callable(operator.attrgetter(path)(st)) for path in re.findall(r"spiraltorch\.([\w.]+)", str(caught.value)))


@pytest.mark.parametrize("name", ["median", "mad", "iqr", "rankdata", "quantile", "trimmed_mean", "topk", "median_filter"])
@pytest.mark.parametrize("keyword", ["skipna", "nan_policy"])
def test_other_names_for_the_nan_policy(name, keyword):
    with pytest.raises(TypeError, match=rf"{name}\(\) got an unexpected keyword argument '{keyword}'; use nan="):
        getattr(st, name)([1.0, 2.0], 0, **{keyword: True})


@pytest.mark.parametrize(("call", "ending"), [
    (lambda x: st.topk(x, 1, ascending=True), "; use largest="), (lambda x: st.top_k(x, 1, ascending=True), "; use mode="),
    (lambda x: st.rank_window(x, 0, 1, ascending=True), "; use descending="), (lambda x: st.rankdata(x, descending=1), "; use ascending="),
    (lambda x: st.quantile(x, 0.5, interpolation="lower"), "; use method="), (lambda x: st.iqr(x, rng=(25, 75)), "; use q="),
    (lambda x: st.rolling_quantile(x, 0.5, 2, min_samples=1), "; use min_count="),
    (lambda x: st.median(x, skipna=True), "; use nan=, such as nan='omit' to skip NaN"),
    (lambda x: st.nanmedian(x, by=x), r"; use median\(..., by=..., nan='omit'\)"),
    (lambda x: st.nanquantile(x, 0.5, weights=x), r"; use quantile\(..., weights=..., nan='omit'\)"),
    (lambda x: st.rolling_median(x, 2, skipna=True), "; pass min_count=1 to skip NaN"), (lambda x: st.sigma_clip(x, color=1), "'color'$")])
def test_other_keywords_of_peers(call, ending):
    with pytest.raises(TypeError, match=ending):
        call([1.0, 2.0])


@pytest.mark.parametrize(("name", "arguments"), [("median", ()), ("quantile", (0.5,)), ("mad", ()), ("rank", ())])
def test_the_advice_for_nan_in_windows_skips_it(name, arguments):
    x, function = np.array([1, 2, np.nan, 4, 5]), getattr(st, f"rolling_{name}")
    for words, error in (({"skipna": True}, TypeError), ({"nan_policy": "omit"}, TypeError), ({"nan": "propagate"}, ValueError)):
        with pytest.raises(error, match="min_count=1"):
            function(x, *arguments, 3, **words)
    assert np.isnan(function(x, *arguments, 3)[3]) and not np.isnan(function(x, *arguments, 3, min_count=1)[3])


def test_an_unknown_name_lists_no_packages_for_pytorch():
    with pytest.raises(AttributeError, match="SpiralTorch does not implement it$") as caught:
        _ = st.qcut
    assert (caught.value.name, caught.value.obj) == ("qcut", st)  # from which Python suggests the nearest name


@pytest.mark.parametrize("make", [list, np.array, st.tensor])
def test_nanmedian_and_nanquantile_take_a_method(make):
    x = make([4.0, 1.0, np.nan, 3.0, 2.0])
    assert [float(st.nanmedian(x, method=method)) for method in ("lower", "linear", "higher", "hazen")] == [2, 2.5, 3, 2.5]
    assert float(st.nanquantile(x, 0.5, method="higher")) == float(st.nanmedian(x, 0, interpolation="higher")) == 3
    assert float(st.nanquantile(x, 0.25, method="hazen")) == 1.5
    with pytest.raises(TypeError, match="give one of them"):
        st.nanquantile(x, 0.5, method="higher", interpolation="lower")
