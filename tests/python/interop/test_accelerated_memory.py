# SPDX-License-Identifier: AGPL-3.0-or-later
"""A hook takes at most the original's memory and a quarter of the input, and the slabs that achieve this change no result."""
from __future__ import annotations

import importlib.util
import itertools
import json
import platform
import re
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import hook_memory
import numpy as np
import pytest
from hook_checks import arrays, assert_same, compare, late, outcome
from peak_memory import needs_memory_use

import spiraltorch as st
from spiraltorch._accelerate import hooks
from spiraltorch._select import slabs

INPUTS = {"numpy": ["f8 nan", ">f4"], "bottleneck": ["f8", "i8"], "numbagg": ["f8"], "scipy.ndimage": ["f8", "f4 F"],
          "scipy.signal": ["f8"], "scipy.stats": ["f8"], "astropy.stats": ["f8 nan", "f4", ">f4"], "skimage.filters.rank": ["u1"],
          "pandas": ["f8 nan", "f4"], "torch": ["f4"]}
SORTS = re.compile(r"sort\(|(?<!rolling\(9\))\.rank\(|groupby.*\.n(larg|small)est")  # which may take twice the original's
NOISE = 0.1  # Linux counts resident pages in batches


def measured(library: str, kind: str, *calls: str) -> list[dict[str, Any]]:
    """Check the memory of the calls, and return their rows."""
    if platform.libc_ver()[0] != "glibc" or not importlib.util.find_spec(library.partition(".")[0]):
        pytest.skip(f"needs glibc and {library}")
    output = subprocess.check_output([sys.executable, hook_memory.__file__, library, kind, *calls], timeout=900)
    rows = [json.loads(line) for line in output.splitlines()]
    assert not [row for row in rows if row["original"] is not None
                and row["flag"] > row["original"] * (2 if SORTS.search(row["call"]) else 1) + hook_memory.ALLOWANCE + NOISE], kind
    return rows


@needs_memory_use
@pytest.mark.long
@pytest.mark.parametrize("package", sorted({library.partition(".")[0] for library in hook_memory.CALLS}))
def test_every_hook(package: str) -> None:
    pytest.importorskip(package)
    rows = [row for library, kinds in INPUTS.items() if library.startswith(package) for kind in kinds for row in measured(library, kind)]
    st.accelerate().stop()  # which declares the hooks
    names = {hook._name for hook in hooks.declared if hook._library == package and hook.exists()}
    if package == "torch":
        names = {f"torch.{name.partition('.')[0]}" for name in (*sys.modules["spiraltorch._accelerate.torch_patch"]._OPERATORS, "sort")}
    assert names and names <= {name for row in rows for name, count in row["accelerated"].items() if count}


@needs_memory_use
@pytest.mark.parametrize(("library", "kind", "call"), [
    ("scipy.ndimage", "f8", "lib.median_filter(stack, (1, 1, 3), output=out)"), ("bottleneck", "f8", "lib.move_median(x, 10)"),
    ("scipy.ndimage", "f4", "lib.median_filter(stack, (1, 1, 3), output=float)"),
    ("numpy", ">f4", "np.median(stack, 0, overwrite_input=True)"), ("skimage.filters.rank", "u1", "lib.median(image, np.ones((3, 3)))")])
def test_a_large_call_stays_accelerated(library: str, kind: str, call: str) -> None:
    assert list(measured(library, kind, call)[0]["accelerated"].values()) == [1]


@pytest.fixture(autouse=True)
def all_inputs_are_large(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(slabs, "SPARE_BYTES", 1)
    monkeypatch.setattr(slabs, "MAX_EXCESS_BYTES", 1)


@pytest.mark.parametrize(("name", "q"), [("median", ()), ("nanmedian", ()), ("quantile", ([0.0, 0.5],)), ("nanpercentile", (30,))])
def test_swapped_bytes_in_slabs(name: str, q: tuple[Any, ...]) -> None:
    for x, axis, keepdims in itertools.product(arrays(">f4", ">i2"), (None, 0, -1, (0, 2)), (False, True)):
        def call(x: Any = x, axis: Any = axis, keepdims: bool = keepdims) -> Any:
            return getattr(np, name)(x.copy("F" if keepdims else "C"), *q, axis, overwrite_input=True, keepdims=keepdims)

        with st.accelerate():
            ours, our_warnings = outcome(call)
            with mock.patch.object(slabs, "SPARE_BYTES", x.nbytes):
                whole, warnings = outcome(call)
        assert not isinstance(ours, Exception) and our_warnings == warnings
        assert_same(ours, whole, 0)


@pytest.mark.parametrize("mode", ["reflect", "constant", "nearest", "mirror", "wrap"])
def test_filters_in_slabs(mode: str) -> None:
    ndimage = pytest.importorskip("scipy.ndimage")
    x = np.random.default_rng(0).random((16, 22), "f4")
    compare("scipy.ndimage.generic_filter", [late(ndimage, "generic_filter", x, np.median, (3, 4), mode=mode, cval=0.5, origin=origin)
                                             for origin in (0, (1, -2), (-1, 1))], 1)


@pytest.mark.parametrize("has_nan", [False, True])
def test_every_layout_of_output(has_nan: bool) -> None:
    ndimage = pytest.importorskip("scipy.ndimage")
    x = np.random.default_rng(0).random((40, 50))
    x[-1, -1] = np.nan if has_nan else 0

    def filtered() -> list[Any]:
        copy, wide, unaligned = x.copy(), np.zeros((40, 100)), np.ndarray(x.shape, "f8", bytearray(x.nbytes + 1), 1)
        outputs = [x.copy(), x.copy("F"), x.copy()[::-1], wide[:, ::2], x.astype(">f8"), unaligned, copy]
        for output in outputs:
            ndimage.median_filter(copy, 3, output=output)
        return [*outputs, wide]

    compare("scipy.ndimage.median_filter", [filtered], 0 if has_nan else 7)


@pytest.mark.parametrize("shape", [(40, 50), (100, 130), (16, 17, 22)])
def test_rank_filters_in_slabs(shape: tuple[int, ...]) -> None:
    rank = pytest.importorskip("skimage.filters.rank")
    image, footprint = np.random.default_rng(0).integers(0, 256, shape, "u1"), np.ones((3, 4, 3)[:len(shape)], bool)
    compare("skimage.filters.rank.median", [late(rank, "median", image, footprint, mask=mask, shift_x=int(len(shape) == 2))
                                            for mask in (None, image > 1, image > 220)], 1)


def test_two_maps_of_one_file_overlap(tmp_path: Path) -> None:
    ndimage = pytest.importorskip("scipy.ndimage")
    x = np.random.default_rng(0).random((300, 400), "f4")
    for name in ("one", "other"):
        np.stack([x, x]).tofile(tmp_path / name)
    source, same, later, other = (np.memmap(tmp_path / name, "f4", "r+", offset, x.shape)
                                  for name, offset in (("one", 0), ("one", 0), ("one", x.nbytes), ("other", 0)))
    with st.accelerate():
        ndimage.median_filter(source, 3, output=same)
    np.testing.assert_array_equal(same, ndimage.median_filter(x, 3))
    assert not any(slabs.overlaps(source[:9], out) for out in (later, other, source[9:], x))


@pytest.mark.parametrize("dtype", [">i2", ">f4", ">f8"])
def test_a_few_swapped_columns_in_slabs(dtype: str) -> None:
    x = np.random.default_rng(0).normal(0, 999, (9001, 16)).astype(dtype)
    unaligned, cube = np.ndarray(x.shape, dtype, b" " + x.tobytes(), 1), x[1:].reshape(90, 100, 16)
    cases = (x, 0), (x.T, 1), (x[::-1, ::-1], 0), (x[:, 3:], 0), (unaligned, 0), (cube, (0, 1)), (cube[:, 1:], (0, 1))
    for columns in (x[:, 1:4].T, unaligned[::-1, 4:1:-1].T, np.tile(x, (5, 1))[:, :4].T):  # the last one is divided among threads
        np.testing.assert_array_equal(st._engine.packed(columns), columns)
    compare("numpy.nanmedian", [late(np, "nanmedian", *arguments) for arguments in cases], 1)


@pytest.mark.parametrize(("columns", "count"), [(15, 4), (16, 4), (64, 5)])
def test_a_swapped_table_is_read_few_times(columns: int, count: int) -> None:
    with st.accelerate(), mock.patch.object(st._engine, "packed", wraps=st._engine.packed) as packed:
        assert np.nanmedian(np.ones((1024, columns), ">f4"), 0).tolist() == [1] * columns
    assert packed.call_count == count


def test_moving_medians_in_slabs() -> None:
    bottleneck = pytest.importorskip("bottleneck")
    x = np.random.default_rng(0).normal(size=(30, 200))
    x[x > 1] = np.nan
    cases = (x.ravel(), 2), (x, 2, 1), (x, 3, 1, 0), (x, 4, 2, -2), (x.T, 30, 1), (x.view("i8"), 2)
    compare("bottleneck.move_median", [late(bottleneck, "move_median", *arguments) for arguments in cases], 1)


def test_a_large_input_is_declined_only_if_it_needs_a_copy() -> None:
    bottleneck = pytest.importorskip("bottleneck")
    with st.accelerate(report=True) as handle:
        for offset in (0, 2**60):
            assert bottleneck.move_median(np.arange(5000) + offset, 4)[3] == offset + 1.5
    assert handle.calls["bottleneck.move_median"] == (1, 1) and "the original needs less memory" in handle.report()


@pytest.mark.parametrize(("threads", "window", "is_taken"), [(1, 101, True), (8, 101, False), (64, 49, True)])
def test_a_long_window_is_declined_on_many_threads(monkeypatch: pytest.MonkeyPatch, threads: int, window: int, is_taken: bool) -> None:
    bottleneck = pytest.importorskip("bottleneck")
    monkeypatch.setattr(slabs, "SPARE_BYTES", 5000)
    monkeypatch.setattr(st._engine, "get_num_threads", lambda: threads)
    with st.accelerate() as handle:
        assert bottleneck.move_median(np.arange(10000.0), window)[window - 1] == window // 2
    assert handle.calls["bottleneck.move_median"].accelerated == is_taken
