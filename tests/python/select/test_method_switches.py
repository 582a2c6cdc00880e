# SPDX-License-Identifier: AGPL-3.0-or-later
"""ST_METHODS turns methods off and forces them, and bench/methods finds that all methods give the same bytes."""
import importlib
import multiprocessing
import os
import re
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from types import ModuleType

import numpy as np
import pytest
from project_paths import ROOT

import spiraltorch as st
from spiraltorch import _engine

NOISE = np.random.default_rng(0).standard_normal(1 << 18)
CALLS = {"rolling": 40, "filters": 20, "rows": 80, "groups": 20}


@pytest.fixture(autouse=True)
def two_threads() -> Iterator[None]:
    threads = st.get_num_threads()
    st.set_num_threads(2)
    yield
    st.set_num_threads(threads)


@pytest.fixture
def bench(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    monkeypatch.syspath_prepend(ROOT / "bench")
    return importlib.import_module("methods.run")


def paths_of(call: Callable[[], object]) -> set[str]:
    return {path for path in _engine.trace(call)["paths"].split() if path.startswith(("rolling/", "filter/", "quantile/"))}


def has_avx2_kernels() -> bool:
    return "avx2" in st.explain(NOISE, 10, device="cpu").kernel


@pytest.fixture(scope="module")
def with_avx2() -> Iterator[ProcessPoolExecutor]:
    """A process whose best instruction set is AVX2, with which the choices of methods were measured."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as child:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("ST_CPU_DISABLE", f"avx512,{os.environ.get('ST_CPU_DISABLE', 'avx512')}")
            if not child.submit(has_avx2_kernels).result():
                pytest.skip("this CPU, or this build, has no AVX2")
        yield child


@pytest.mark.parametrize(("switches", "path"), [
    ("-rolling/tree -rolling/networks", "rolling/blocks_of_one_size"),
    ("  -rolling/tree   +rolling/networks ", "rolling/networks"),
    ("+rolling/repeating", "rolling/repeating"),
])
def test_switches_pick_the_method(monkeypatch: pytest.MonkeyPatch, switches: str, path: str) -> None:
    monkeypatch.setenv("ST_METHODS", switches)
    assert paths_of(lambda: st.rolling_median(NOISE[:5000], 101)) == {path}


def test_a_method_is_forced_only_where_it_is_valid(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ST_METHODS", "+rolling/tree +rolling/networks")
    assert paths_of(lambda: st.rolling_median(NOISE[:20_000], 5001)) == {"rolling/blocks_of_one_size"}


def test_switches_reach_the_workers_and_end_with_the_trace(monkeypatch: pytest.MonkeyPatch) -> None:
    def call() -> object:  # each worker chooses for its own pieces of the row
        return st.rolling_median(NOISE, 11, by=np.arange(len(NOISE)) % 5)

    monkeypatch.setenv("ST_METHODS", "-rolling/tree -rolling/networks")
    assert not paths_of(call) & {"rolling/tree", "rolling/networks"}
    monkeypatch.delenv("ST_METHODS")
    assert paths_of(call) & {"rolling/tree", "rolling/networks"}


@pytest.mark.parametrize("word", ["rolling/tree", "=rolling/tree", "-rolling/tre", "-rolling/trees", "+", "-rolling/tree,-keys/dense"])
def test_an_unknown_word_is_an_error_of_the_trace_only(monkeypatch: pytest.MonkeyPatch, word: str) -> None:
    monkeypatch.setenv("ST_METHODS", f"-keys/dense {word}")
    with pytest.raises(ValueError, match=re.escape(f'ST_METHODS: "{word}"')):
        _engine.trace(list)
    assert st.median([1.0, 5.0, 2.0]) == 2


def test_too_many_switches_are_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ST_METHODS", "-rolling/tree".rjust(254))
    assert "rolling/tree" not in paths_of(lambda: st.rolling_median(NOISE[:5000], 101))
    monkeypatch.setenv("ST_METHODS", "-rolling/tree".rjust(255))
    with pytest.raises(ValueError, match="at most 254 characters"):
        _engine.trace(list)


def test_the_benchmark_and_the_source_use_every_switch(bench: ModuleType) -> None:
    listed = (ROOT / "src/core/base/fast_paths.c").read_text(encoding="utf-8").partition("switchable[] =")[2].partition(";")[0]
    switches = set(re.findall(r"\w+/\w+", listed))
    of_search = {"nearest/tree", "nearest/blocks", "nearest/handover"}  # see bench/search/trees.py and test_nearest_trees.c
    of_search |= {"nearest/bit_panels"}  # see test_vector_types.py
    of_weights = {"robust/weighted_search"}  # see test_weighted_selection.py
    assert {name for family in bench.RIVALS.values() for rivals in family for name in rivals} | of_search | of_weights == switches
    texts = (path.read_text(encoding="utf-8") for path in (ROOT / "src").rglob("*.c"))
    sources = [text for text in texts if "st_is_allowed(" in text or "st_uses(" in text]
    unnoted = re.sub(r"#include.*|ST_NOTE_PATH\([^;]*;", "", "".join(sources))
    assert set(re.findall(r'"(\w+/\w+)"', unnoted)) == switches


@pytest.mark.parametrize("family", CALLS)
def test_all_methods_give_the_same_bytes(bench: ModuleType, family: str) -> None:
    outcomes = [bench.compare(family, number, bench.draw_call(family, 7, number)) for number in range(CALLS[family])]
    assert [(outcome.facts, outcome.different) for outcome in outcomes if outcome.different] == []
    assert sum(len(outcome.switches) for outcome in outcomes) > 2 * len(outcomes)
    for paths, switches in (choice for outcome in outcomes for choice in outcome.switches.items()):
        assert not {f"-{path}" for path in paths.split()} & set(switches.split())


def test_the_benchmark_notices_other_bytes(bench: ModuleType, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    drifting = iter(range(1000))
    monkeypatch.setattr(bench, "draw_call", lambda *_: bench.Call({}, lambda: st.rolling_median(NOISE[:99], 5) + next(drifting)))
    assert bench.main(["--check", "--family", "rolling", "--calls", "1"]) == 1
    assert "gives other bytes with ST_METHODS=" in capsys.readouterr().out


def test_the_benchmark_prints_worth_and_regret(bench: ModuleType, capsys: pytest.CaptureFixture[str]) -> None:
    assert bench.main(["--family", "rows", "--calls", "3"]) == 0
    assert re.search(r"`quantile/multiselect`.*\| rows \| 3 \|", capsys.readouterr().out, re.DOTALL)


def paths_of_deviations(window: int) -> str:
    st.set_num_threads(2)
    x = np.where(NOISE[:9000] > 2, np.nan, NOISE[:9000])
    return _engine.trace(lambda: st.rolling_mad(x, window, min_count=1))["paths"]


@pytest.mark.parametrize(("window", "is_sorted"), [(81, False), (151, True)])
def test_long_deviations_with_nan_go_on_to_sorted_blocks(with_avx2: ProcessPoolExecutor, window: int, is_sorted: bool) -> None:
    paths = with_avx2.submit(paths_of_deviations, window).result()
    assert ("rank/" in paths or "batch/" in paths) == is_sorted


def mostly_zero(dtype: str) -> np.ndarray:
    return np.where(NOISE > 1.645, 50 * NOISE, 0).astype(dtype)


def noisy_cycle(period: int) -> np.ndarray:
    return np.sin(np.arange(120_000) * 2 * np.pi / period) + 0.4 * NOISE[:120_000]


TABLE = NOISE[:96_000].astype("f4").reshape(-1, 24)
DECILES = np.arange(1, 10) / 10
# Each of these once took a method that is 1.4 to 16 times as slow.
CHOICES: dict[str, tuple[Callable[[], object], str]] = {
    "a short window down a table": (lambda: st.rolling_median(TABLE, 7, dim=0, min_count=1), "rolling/tree"),
    "a noisy cycle": (lambda: st.rolling_median(noisy_cycle(365), 365), "rolling/tree"),
    "5 x 5 doubles": (lambda: st.median_filter(NOISE[:90_000].reshape(300, 300), 5), "filter/network"),
    "mostly zero int16": (lambda: st.quantile(mostly_zero("i2"), DECILES), "quantile/multiselect"),
    "mostly zero bytes": (lambda: st.quantile(mostly_zero("u1"), DECILES), "quantile/multiselect"),
    "mostly zero doubles": (lambda: st.quantile(mostly_zero("f8"), DECILES[::2]), "quantile/multiselect"),
    "extremes of short rows": (lambda: st.quantile(NOISE.reshape(-1, 2048), [0, 1], 1), "quantile/extremes"),
    "extremes of columns": (lambda: st.quantile(NOISE.reshape(-1, 16), [0, 1], 0), "quantile/copied quantile/extremes"),
}


def paths_of_choice(name: str) -> set[str]:
    st.set_num_threads(1)
    return paths_of(CHOICES[name][0])


@pytest.mark.parametrize("name", CHOICES)
def test_the_default_picks_the_faster_method(with_avx2: ProcessPoolExecutor, name: str) -> None:
    assert with_avx2.submit(paths_of_choice, name).result() == set(CHOICES[name][1].split())
