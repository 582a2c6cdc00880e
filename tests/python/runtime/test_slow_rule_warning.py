# SPDX-License-Identifier: AGPL-3.0-or-later
"""SlowRuleWarning: a hard statement that makes a call much slower says so once, in a category of its own."""

import pickle
import warnings
from collections.abc import Callable, Iterator

import numpy as np
import pytest

import spiraltorch as st

SCORES = np.random.default_rng(0).random((2, 16384), dtype="f4")


@pytest.fixture
def slow_rule() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SPIRAL_HEUR_K", "mk: sel(k > 16, bitonic, keep)")
        st.reload()
        yield
    st.reload()


@pytest.mark.usefixtures("slow_rule")
def test_the_first_slow_call_warns_with_the_text_of_the_explanation() -> None:
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        st.topk(SCORES, 8, device="cpu")
        (note,) = st.plan(2, 16384, 64, device="cpu").as_dict()["notes"]
        assert note in st.explain(SCORES, 64, device="cpu").as_dict()["notes"]
        st.explain(SCORES.T.copy(), 64, dim=0)
        assert not caught
        for k in (64, 64, 32):
            st.topk(SCORES, k, device="cpu")

    (warning,) = caught
    assert (warning.category, warning.filename) == (st.SlowRuleWarning, __file__)
    assert note.startswith("SPIRAL_HEUR_K:1 makes this plan") and note in str(warning.message)


@pytest.mark.usefixtures("slow_rule")
def test_a_rule_is_named_once_although_calls_pass_through_several_contexts() -> None:
    for _ in range(2):
        with pytest.warns(st.SlowRuleWarning) as caught:
            st.topk(SCORES, 64, device="cpu")
            st.devices()  # moves to a context with GPUs, as a program also does after some million elements
            st.topk(SCORES, 32, device="cpu")
            st.tensor(SCORES).topk(32)

        assert len(caught) == 1
        st.reload()


@pytest.mark.usefixtures("slow_rule")
def test_a_tensors_method_warns_too() -> None:
    with warnings.catch_warnings():
        warnings.simplefilter("error", st.SlowRuleWarning)
        with pytest.raises(st.SlowRuleWarning):
            st.tensor(SCORES).topk(64)
        assert st.tensor(SCORES).topk(64).values.shape == (2, 64)


@pytest.mark.usefixtures("slow_rule")
@pytest.mark.parametrize("convert", [st.tensor, np.ma.array], ids=["tensor", "masked"])
def test_it_names_the_callers_line_if_the_call_passes_through_python_code(convert: Callable[[object], object]) -> None:
    with pytest.warns(st.SlowRuleWarning) as caught:
        st.topk(convert(SCORES), 64)

    assert [warning.filename for warning in caught] == [__file__]


def test_filters_for_the_engines_other_warnings_do_not_match_it() -> None:
    assert not issubclass(st.SlowRuleWarning, RuntimeWarning)
    assert pickle.loads(pickle.dumps(st.SlowRuleWarning)) is st.SlowRuleWarning
