# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each fast path is reached by an ordinary call. Results cannot show that, since a path that is switched off only costs time.

CALLS is the list of all names that a trace can report. If a changed threshold moves a call off its path, move the call too.
"""
import functools
import multiprocessing
import re
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from typing import Any

import numpy as np
import pytest
from arrow_streams import Stream
from project_paths import BUILD, ROOT

import spiraltorch as st
import spiraltorch.numpy
from spiraltorch import _engine

EMULATOR = BUILD / "tests/simt/libsimt.so"
MANY = 1 << 18
DECILES = np.linspace(0.05, 0.95, 10)
PERCENTILES = np.linspace(0.01, 0.99, 99)


@functools.cache
def pool() -> np.ndarray:
    return np.random.default_rng(0).standard_normal(1 << 21)


def noise(*shape: int, dtype: str = "f4") -> np.ndarray:
    return pool()[: np.prod(shape)].reshape(shape).astype(dtype)


def integers(below: int, *shape: int, dtype: str = "i8") -> np.ndarray:
    return np.random.default_rng(1).integers(below, size=shape).astype(dtype)


def zipf(length: int) -> np.ndarray:
    return np.random.default_rng(2).zipf(1.2, length)


def with_nan(x: np.ndarray, where: Any) -> np.ndarray:
    x[where] = np.nan
    return x


def pandas() -> Any:
    return pytest.importorskip("pandas")


def nullable(x: np.ndarray) -> Any:
    return pandas().Series(x).astype("Float64")


def best_where_sampled(length: int, count: int) -> np.ndarray:
    """Return zeros and a NaN, with greater values where st_bucket_sample reads, or sample_select.c if count divides length."""
    x, state, (part, longer) = with_nan(np.zeros(length), 0), 0, divmod(length, count)
    for i in range(count):
        state = (state * 6364136223846793005 + 1442695040888963407) % 2**64
        x[i * part + min(i, longer) + ((state >> 32) * part >> 32)] = 1 + i
    return x


class ArrowColumn(Stream):
    """C reads the columns of only those libraries that are known to keep them in memory."""

    __module__, n_children = "nanoarrow", 0

    def __len__(self) -> int:
        return self.chunks


CALLS: dict[str, Callable[[], object]] = {
    "top1/rows": lambda: st.topk(noise(50, 1000), 1),
    "top1/split": lambda: st.topk(noise(8 * MANY), 1),
    "top1/strided": lambda: st.topk(noise(200, 200), 1, 0),
    "rank/one_row": lambda: st.topk(noise(1000), 10),
    "rank/tournament": lambda: st.topk(noise(3, 1000), 3, lengths=[1000, 50, 60]),
    "rank/blocks": lambda: st.topk(noise(50_000), 10),
    "rank/sampled_bound": lambda: st.topk(noise(4, 20_000), 300),
    "rank/guessed_bound": lambda: st.topk(np.arange(50_000, dtype="f4"), 10),
    "rank/two_bounds": lambda: st.midk(noise(4, 20_000), 100),
    "rank/two_ends": lambda: st.midk(noise(4, 5000), 10),
    "rank/by_value": lambda: st.midk(noise(4, 5000), 1),
    "rank/kept_in_order": lambda: st.topk(noise(4, 20_000), 50, sorted=False),
    "rank/copied_window": lambda: st.topk(noise(4, 5000), 2500, sorted=False),
    "rank/row_sort": lambda: st.topk(noise(4, 2000, dtype="f8"), 2000),
    "rank/byte_sort": lambda: st.topk(integers(256, 4, 2000, dtype="u1"), 2000),
    "rank/row_argmax": lambda: st.topk(noise(4, 5000), 1, lengths=[5000, 4000, 3000, 2000]),
    "rank/handful": lambda: st.topk(noise(4, 1000), 3, lengths=[1000, 5, 6, 7]),
    "rank/few_sorted": lambda: st.topk(noise(4, 1000), 15, lengths=[1000, 20, 25, 30]),
    "rank/filter": lambda: st.topk(noise(200), 100),
    "batch/tiny_rows": lambda: st.topk(noise(1000, 4), 2),
    "batch/short_rows": lambda: st.topk(noise(1000, 32), 4),
    "batch/best_blocks": lambda: st.topk(noise(256, 512), 2),
    "batch/threshold": lambda: st.topk(noise(256, 1024), 20),
    "batch/tied_rows": lambda: st.topk(integers(2, 256, 1024, dtype="f4"), 8),
    "split/pieces": lambda: st.topk(noise(4 * MANY), 10),
    "split/by_keys": lambda: st.midk(noise(4 * MANY), 10),
    "split/key_ranges": lambda: st.topk(noise(2 * MANY), MANY),
    "split/sorted_parts": lambda: st.midk(noise(4 * MANY), 20_000),
    "bands/copied": lambda: st.topk(noise(100, 500), 10, 0),
    "bands/blocks": lambda: st.topk(noise(20_000, 8), 5, 0),
    "bands/early_nan": lambda: st.topk(with_nan(noise(20_000, 4), 3), 1, 0),
    "quantile/small": lambda: st.median(noise(20)),
    "quantile/extremes": lambda: st.quantile(noise(10_000), [0, 1]),
    "quantile/network": lambda: st.median(noise(1000, 9), 1),
    "quantile/f16c": lambda: st.numpy.median(noise(4, 1000, dtype="f2"), 0),
    "quantile/sampling": lambda: st.median(noise(50_000)),
    "quantile/band_missed": lambda: st.median(np.stack([best_where_sampled(40_960, 512)] * 8, 1), 0, nan="omit"),
    "quantile/window": lambda: st.quantile(noise(400), np.linspace(0.5, 0.55, 8), nan="omit"),
    "quantile/copied": lambda: st.quantile(noise(5000, 8), DECILES, 0),
    "quantile/multiselect": lambda: st.quantile(noise(5000), DECILES),
    "quantile/buckets": lambda: st.quantile(noise(MANY), PERCENTILES),
    "quantile/bucket_filter": lambda: st.quantile(noise(4 * MANY, dtype="f8"), [0.25, 0.5, 0.75]),
    "keys/dense": lambda: st.median(noise(5000), by=integers(50, 5000)),
    "keys/private_tables": lambda: st.median(noise(MANY), by=np.arange(MANY) * 10 // MANY),
    "keys/dense_pairs": lambda: st.median(noise(5000), by=[integers(5, 5000), integers(7, 5000)]),
    "keys/one_table": lambda: st.median(noise(5000), by=integers(50, 5000) << 32),
    "keys/stripes": lambda: st.median(noise(MANY), by=integers(50, MANY) << 32),
    "keys/buckets": lambda: st.median(noise(MANY), by=integers(1 << 40, MANY)),
    "keys/skewed": lambda: st.median(noise(MANY), by=zipf(MANY)),
    "groups/sorted": lambda: st.median(noise(5000), by=np.arange(5000) // 100),
    "groups/ranges": lambda: st.median(noise(MANY), by=integers(50_000, MANY)),
    "groups/heavy_group": lambda: st.median(noise(MANY), by=np.maximum(integers(50_000, MANY), 10_000)),
    "groups/frequent_singles": lambda: st.median(noise(MANY), by=zipf(MANY)),
    "groups/heaps": lambda: st.topk(noise(50_000), 3, by=integers(50, 50_000)),
    "groups/heap_stripes": lambda: st.topk(noise(8 * MANY), 2, by=np.arange(8 * MANY) // 100),
    "groups/heap_slices": lambda: st.topk(noise(8 * MANY), 2, by=integers(20_000, 8 * MANY)),
    "groups/frequent_heaps": lambda: st.topk(noise(MANY), 10, by=zipf(MANY)),
    "groups/batched_ranks": lambda: st.topk(noise(5000), 3, offsets=np.arange(0, 5001, 10)),
    "groups/batched_quantiles": lambda: st.median(noise(5000), by=integers(200, 5000)),
    "groups/gathered_rows": lambda: st.median(noise(2000, 16), 0, by=integers(50, 2000)),
    "groups/gathered_columns": lambda: st.median(noise(16, 2000), 1, by=integers(50, 2000)),
    "groups/shared_sort": lambda: st.median(noise(2, MANY), 1, by=integers(50, MANY)),
    "ranks/tiny_rows": lambda: st.rankdata(noise(1000, 5), 1),
    "ranks/pairs": lambda: st.rankdata(noise(20)),
    "ranks/in_order": lambda: st.rankdata(np.arange(1000.0)),
    "ranks/reversed": lambda: st.rankdata(-np.arange(1000.0)),
    "ranks/listed": lambda: st.rankdata(integers(3, 5000, dtype="f8")),
    "ranks/range": lambda: st.rankdata(integers(500, 5000)),
    "ranks/hashed": lambda: st.rankdata(noise(100)[integers(100, 50_000)]),
    "ranks/parts": lambda: st.rankdata(noise(MANY)),
    "rolling/networks": lambda: st.rolling_quantile(noise(5000), DECILES, 8),
    "rolling/tree": lambda: st.rolling_median(noise(20_000), 51),
    "rolling/blocks_of_one_size": lambda: st.rolling_median(noise(20_000), 10_001),
    "rolling/repeating": lambda: st.rolling_median(np.repeat(noise(10), 5000), 101),
    "rolling/periodic": lambda: st.rolling_median(np.tile(noise(1000, dtype="f8"), 100) + noise(100_000) / 1000, 1000),
    "rolling/lane_ranks": lambda: st.rolling_rank(noise(5000), 20),
    "rolling/lane_mads": lambda: st.rolling_mad(noise(5000), 21),
    "rolling/regular_times": lambda: st.rolling_median(noise(5000), 100, times=10 * np.arange(5000)),
    "rolling/regular_bounds": lambda: st.rolling_median(noise(5000), 10.0, times=0.5 * np.arange(5000)),
    "rolling/gapped_times": lambda: st.rolling_median(noise(5000), 10, times=np.arange(5000) * 7 // 5),
    "rolling/gapped_groups": lambda: st.rolling_median(noise(5000), 11, by=integers(5, 5000)),
    "filter/small_median": lambda: st.median_filter(noise(100, 100), 3),
    "filter/channels": lambda: st.median_filter(noise(100, 100, 3), (3, 3, 1)),
    "filter/network": lambda: st.median_filter(noise(200, 200), 7),
    "filter/folded_network": lambda: st.median_filter(integers(256, 100_000, dtype="u1"), 19),
    "filter/tree_lines": lambda: st.median_filter(noise(50_000), 101),
    "filter/histogram": lambda: st.median_filter(integers(256, 200, 200, dtype="u1"), 41),
    "filter/pivots": lambda: st.median_filter(noise(200, 200), 31),
    "filter/rank_set": lambda: st.median_filter(noise(100, 100), footprint=integers(2, 31, 31)),
    "filter/nan_repair": lambda: st.median_filter(with_nan(noise(200, 200), (50, 50)), 5, nan="omit"),
    "filter/staged": lambda: st.median_filter(with_nan(noise(200, 200), noise(200, 200) > 1), 3, nan="omit"),
    "filter/output_blocks": lambda: st.median_filter(noise(200, 200).T, 3),
    "robust/counted_mad": lambda: st.mad(integers(256, 5000, dtype="u1")),
    "robust/mad_columns": lambda: st.mad(noise(1000, 9), 1),
    "robust/float_iqr": lambda: st.iqr(noise(1000, 9), 1),
    "robust/trimmed_lanes": lambda: st.trimmed_mean(noise(1000, 8), 0.2, 1),
    "robust/clipped_lanes": lambda: st.sigma_clip(noise(1000, 9), dim=1),
    "robust/clipped_alone": lambda: st.sigma_clip(noise(1000)),
    "robust/weighted_search": lambda: st.median(noise(50_000), weights=1.0 + integers(9, 50_000)),
    "reader/list": lambda: st.median([3.0, 1.0, 2.0]),
    "reader/masked_array": lambda: st.median(np.ma.masked_greater(noise(100), 1)),
    "reader/container": lambda: st.median(pandas().Series(noise(100))),
    "reader/nullable_view": lambda: st.median(nullable(noise(100))),
    "reader/nullable_copy": lambda: st.mad(nullable(with_nan(noise(100), 5))),
    "reader/nullable_column": lambda: st.median(nullable(with_nan(noise(100), 5)), by=integers(5, 100)),
    "reader/long_frame": lambda: st.median(pandas().DataFrame({"a": noise(20_000), "b": noise(20_000, dtype="f8")}), 0),
    "reader/long_frame_topk": lambda: st.topk(pandas().DataFrame({"a": noise(20_000), "b": noise(20_000, dtype="f8")}), 5, 0),
    "reader/grouped_table": lambda: st.median(noise(100, 4), 0, by=integers(5, 100)),
    "reader/arrow_view": lambda: st.median(ArrowColumn(1)),
    "reader/arrow_copy": lambda: st.mad(ArrowColumn(3)),
    "reader/arrow_column": lambda: st.median(ArrowColumn(3), by=integers(2, 3)),
    "column/filter": lambda: st.median(nullable(with_nan(noise(MANY), 5)), nan="omit"),
    "column/buckets": lambda: st.quantile(nullable(with_nan(noise(MANY), 5)), PERCENTILES, nan="omit"),
    "column/quantiles_of_copy": lambda: st.median(ArrowColumn(3)),
    "column/threshold": lambda: st.topk(nullable(with_nan(noise(MANY), 5)), 10),
    "column/threshold_missed": lambda: st.topk(nullable(best_where_sampled(40_000, 600)), 100, nan="last"),
    "column/topk_of_copy": lambda: st.topk(ArrowColumn(3), 1),
    "gpu_filter/short_rows": lambda: st.topk(noise(2, 1000), 100, device="cuda:0"),
    "nearest/scattered": lambda: st.nearest(noise(10, 1), np.arange(5000.0)[:, None], 5),
    "nearest/tied": lambda: st.nearest(np.zeros(3), noise(100, 3), 5, "dot"),
    "nearest/bit_panels": lambda: st.nearest(*[np.packbits(noise(1000, 256) > 0, axis=1)] * 2, 5, "hamming"),
    "nearest/tree": lambda: st.nearest(noise(10_000, 3), noise(10_000, 3), 5),
    "nearest/tree_trial": lambda: st.nearest(noise(10_000, 32), noise(10_000, 32), 5),
    "nearest/handover": lambda: st.nearest(*[np.vstack([noise(4800, 64), np.pad(noise(7200, 3), [(0, 0), (0, 61)])])] * 2, 5),
    "nearest/blocks": lambda: st.nearest(np.zeros((20_000, 128), "u1"), np.zeros((520_000, 128), "u1"), 1),
    "random/avx2": lambda: st.randn(1000),
    "gpu_filter/sampled_rows": lambda: st.topk(noise(2, 5000), 100, device="cuda:0"),
    "gpu_filter/shared_sample": lambda: st.topk(noise(50_000), 100, device="cuda:0"),
    "gpu_filter/merged_pieces": lambda: st.topk(noise(2 * MANY), 100, device="cuda:0"),
    "gpu_filter/quantile": lambda: st.median(st.tensor(noise(2, 20000), device="cuda:0"), 1),
}

# The portable kernels have no such paths.
NEED_SIMD = ("rank/tournament", "rank/two_ends", "rank/row_sort", "batch/short_rows", "batch/best_blocks", "batch/threshold",
             "batch/tied_rows", "rolling/tree", "filter/tree_lines", "filter/pivots")


@pytest.fixture(scope="module", autouse=True)
def machine() -> Iterator[None]:
    """Two threads and an emulated GPU, whatever this machine has."""
    threads = st.get_num_threads()
    with pytest.MonkeyPatch.context() as patch:
        for name in ("ST_CUDA_LIBRARY", "ST_NVRTC_LIBRARY"):
            patch.setenv(name, str(EMULATOR))
        patch.setenv("ST_SELF_CHECK", "0")  # which takes paths of its own
        st.reload()
        st.set_num_threads(2)
        yield

    st.set_num_threads(threads)
    st.reload()


def paths_of(name: str) -> list[str]:
    return _engine.trace(CALLS[name])["paths"].split()


@pytest.mark.parametrize("name", CALLS)
def test_an_ordinary_call_takes_the_path(name: str) -> None:
    if name in NEED_SIMD and "portable" in st.explain(noise(1000), 10, device="cpu").kernel:
        pytest.skip("needs SIMD kernels")
    if name in ("quantile/f16c", "random/avx2", "nearest/bit_panels") and "avx" not in st.explain(noise(1000), 10, device="cpu").kernel:
        pytest.skip("needs AVX2")
    if name.startswith("gpu_") and not EMULATOR.exists():
        pytest.skip(f"{EMULATOR} (the GPU emulator) is not built")

    if name != "gpu_filter/quantile":
        assert name in paths_of(name)
        return

    # Tensors keep a GPU for the rest of the process, and other tests expect none.
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as child:
        assert name in child.submit(paths_of, name).result()


@pytest.mark.parametrize(("make", "path"), [
    (lambda: integers(5000, MANY), "keys/one_table"), (lambda: integers(5000, 3 * MANY), "keys/stripes"),
    (lambda: integers(MANY, MANY), "keys/buckets"), (lambda: (3000 ** (integers(MANY, 3 * MANY) / MANY)).astype("i8"), "keys/stripes")],
    ids=["short", "long", "many keys", "few skewed keys"])
def test_two_threads_share_sparse_integers_only_where_they_gain(make: Callable[[], np.ndarray], path: str) -> None:
    keys = make() << 32
    paths = _engine.trace(lambda: st.topk(noise(len(keys)), 1, by=keys))["paths"].split()
    assert [each for each in paths if each.startswith("keys/")] == [path]


@pytest.mark.parametrize(("rows", "is_shared"), [(140_000, False), (1_000_000, True)])
def test_two_threads_share_heaps_only_where_they_gain(rows: int, is_shared: bool) -> None:
    paths = _engine.trace(lambda: st.topk(noise(rows), 2, by=integers(3000, rows)))["paths"].split()
    assert "groups/heaps" in paths
    assert bool({"groups/heap_slices", "groups/heap_stripes"} & set(paths)) == is_shared


def test_disabling_avx2_disables_f16c(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ST_CPU_DISABLE", "avx2")
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as child:
        paths = child.submit(paths_of, "quantile/f16c").result()

    assert "quantile/network" in paths
    assert "quantile/f16c" not in paths


def test_the_source_notes_exactly_these_names() -> None:
    files = [path for tree in ("src", "bindings/python/src") for path in (ROOT / tree).rglob("*") if path.suffix in (".c", ".h", ".inc")]
    files.remove(ROOT / "src/core/base/fast_paths.h")
    notes = re.findall(r"\b(?:ST_NOTE_PATH|st_trace_note_path)\(([^;]*);", "".join(path.read_text(encoding="utf-8") for path in files))
    assert set(re.findall(r'"([^"]*)"', "".join(notes))) == set(CALLS)
