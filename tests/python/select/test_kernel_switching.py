# SPDX-License-Identifier: AGPL-3.0-or-later
"""CPU kernels adapt to the data: explain(run=True) shows what they did, and the results stay those of a stable sort."""

from unittest.mock import ANY

import numpy as np
import pytest

import spiraltorch as st

ROWS, COLUMNS, K = 6, 40_000, 20
HEAP, FILTER, RADIX = "mk: 1; mkd: 1; u2: 0", "mk: 1; mkd: 6; u2: 0", "mk: 3; mkd: 0; u2: 0"


@pytest.fixture
def rule(monkeypatch):
    def use(text):
        monkeypatch.setenv("SPIRAL_HEUR_K", text)
        st.reload()

    yield use
    monkeypatch.undo()
    st.reload()


def array_of(kind, dtype="float32", shape=(ROWS, COLUMNS)):
    rng = np.random.default_rng(5)
    x = rng.standard_normal(shape)
    ramp = np.arange(shape[1]) * 0.01
    made = {
        "normal": lambda: x,
        "ascending": lambda: np.broadcast_to(ramp, shape),
        "descending": lambda: np.broadcast_to(-ramp, shape),
        "trend": lambda: x + ramp,
        "late rise": lambda: np.where(ramp > ramp[-1] / 2, x + ramp, x),
        "constant": lambda: np.ones(shape),
        "four values": lambda: rng.integers(0, 4, shape),
        "nan": lambda: np.where(rng.random(shape) < 1 / 3, np.nan, x),
    }
    return np.ascontiguousarray(made[kind](), dtype)


def trace_of(x, k=K):
    expected = np.argsort(-np.nan_to_num(x.astype(float), nan=np.inf, posinf=np.inf), axis=-1, kind="stable")[:, :k]
    np.testing.assert_array_equal(st.topk(x, k, device="cpu").indices, expected)
    return st.explain(x, k, device="cpu", run=True).trace


@pytest.mark.parametrize("dtype", ["float32", "float64"])
@pytest.mark.parametrize(
    ("kind", "reason"),
    [
        ("ascending", "rows are ascending"),
        ("descending", "rows are descending"),
        ("constant", "nearly all elements are equal"),
        ("four values", "rows have about 4 distinct values"),
        ("nan", "% of the elements are NaN"),
    ],
)
def test_the_default_guesses_the_threshold_of_sorted_and_tied_rows(kind, reason, dtype):
    trace = trace_of(array_of(kind, dtype))
    assert trace["reason"].endswith(reason)
    assert trace["next_kernel"].endswith("/guessed-filter")
    assert trace["rows"] == ROWS
    assert trace["switched_rows"] >= ROWS - 2 * st.get_num_threads() * (kind == "four values")


def test_nan_that_ranks_last_is_not_the_reason():
    x = array_of("four values")
    x[:, 100::10] = np.nan
    assert st.explain(x, K, nan="last", device="cpu", run=True).trace["reason"] == "rows have about 4 distinct values"


def test_the_default_keeps_its_kernel_on_normal_data():
    x = array_of("normal")
    plan = st.explain(x, K, device="cpu", run=True)
    assert plan.trace == {"kernel": plan.kernel, "rows": ROWS, "switched_rows": 0, "next_kernel": None, "reason": None, "paths": ANY}
    assert plan.as_dict()["trace"] == plan.trace
    assert f"ran        {plan.kernel} throughout" in repr(plan)
    assert st.explain(x, K).trace is None


@pytest.mark.parametrize("dtype", ["float32", "float64"])
@pytest.mark.parametrize("kind", ["trend", "late rise"])
@pytest.mark.parametrize(("text", "name"), [(HEAP, "heap"), (FILTER, "filter")])
def test_a_hard_rule_chooses_the_kernel_that_starts(rule, text, name, kind, dtype):
    rule(text)
    trace = trace_of(array_of(kind, dtype), 4)
    assert trace["kernel"].endswith("/" + name)
    assert trace["next_kernel"].endswith("/lanes")
    assert trace["switched_rows"] == ROWS
    assert trace_of(array_of("normal", dtype), 2)["switched_rows"] == 0


def test_a_heap_hands_over_when_k_is_large(rule):
    rule(HEAP)
    x = array_of("normal")
    assert "k is large" in trace_of(x, 1024)["reason"]
    assert f"for {ROWS} of {ROWS} rows: too many candidates" in " ".join(repr(st.explain(x, 1024, device="cpu", run=True)).split())


def test_radix_select_hands_over_when_one_digit_has_most_elements(rule):
    rule(RADIX)
    assert trace_of(array_of("constant"))["next_kernel"].endswith("/lanes")
    assert trace_of(array_of("normal"))["switched_rows"] == 0


def test_the_reason_names_only_what_matters_to_the_kernel(rule):
    rule(RADIX)
    assert "share their leading bits" in trace_of(array_of("ascending", "int64"))["reason"]
    rule(HEAP)
    assert "k is large" in st.explain(array_of("nan"), 1024, largest=False, device="cpu", run=True).trace["reason"]


@pytest.mark.parametrize("columns", [600, 3000, 9000])
@pytest.mark.parametrize("k", [1, 5, 100])
def test_rows_that_mislead_about_the_following_ones(columns, k):
    kinds = ["nan", "normal", "constant", "ascending", "four values", "trend", "descending", "late rise"]
    for first in range(len(kinds)):
        parts = [array_of(kind, shape=(5, columns)) for kind in kinds[first:] + kinds[:first]]
        trace = trace_of(np.vstack(parts), k)
        assert 0 <= trace["switched_rows"] <= trace["rows"] == 5 * len(kinds)


@pytest.mark.parametrize("dtype", ["uint8", "int16", "int32", "int64"])
@pytest.mark.parametrize("largest", [True, False])
def test_argmax_of_saturated_integers(dtype, largest):
    limits = np.iinfo(dtype)
    x = np.random.default_rng(1).integers(limits.min + 1, limits.max, (40, 5000), dtype)
    columns = np.arange(40) * 150 + 3  # the last rows have none
    for row, column in enumerate(columns):
        x[row, column::700] = limits.max if largest else limits.min
    np.testing.assert_array_equal(st.topk(x, 1, largest=largest).indices[:, 0], x.argmax(1) if largest else x.argmin(1))


def test_an_error_ends_the_trace():
    x = array_of("nan")
    with pytest.raises(st.Error, match="NaN"):
        st.explain(x, K, nan="error", run=True)
    assert st.explain(x, K, run=True).trace["rows"] == ROWS


@pytest.mark.parametrize("k", [1, 7, 3000])
@pytest.mark.parametrize("kind", ["ascending", "trend", "late rise"])
def test_a_chunked_column_that_rises(kind, k):
    pyarrow = pytest.importorskip("pyarrow")
    x = np.round(array_of(kind, "float64", (1, 100_000))[0], 1)
    found = st.topk(pyarrow.chunked_array(np.split(x, [5, 30_000, 30_100, 70_000])), k)
    np.testing.assert_array_equal(found.indices, np.argsort(-x, kind="stable")[:k])


def test_a_clipped_signal_is_recognized_as_tied():
    x = np.clip(200 * np.sin(np.arange(1000) / 600) + array_of("normal", shape=(200, 1000)), -100, 100)
    assert trace_of(x, 200)["next_kernel"].endswith("/guessed-filter")  # batches take a smaller k
