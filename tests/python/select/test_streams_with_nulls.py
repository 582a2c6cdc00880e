# SPDX-License-Identifier: AGPL-3.0-or-later
"""The batches of an integer column give the result of the whole column, whichever of them have nulls."""
import itertools
import tracemalloc
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import pytest

import spiraltorch as st

LARGE = 2**62
Items = list[int | None]


def column_maker(library: str, dtype: str) -> Callable[[Items], Any]:
    module = pytest.importorskip(library)
    name = dtype.replace("uint", "UInt").replace("int", "Int")
    if library == "pyarrow":
        return lambda items: module.array(items, dtype)
    if library == "polars":
        return lambda items: module.Series(items, dtype=getattr(module, name))
    # As objects, small integers and large uint64 values never pass through float64.
    return lambda items: module.Series(np.array(items, dtype=object), dtype=name)


def random_batches(random: np.random.Generator, dtype: str) -> list[Items]:
    """Batches with many ties. Each may be empty, have no nulls or only nulls, and have the extremes of its dtype."""
    limits = np.iinfo(dtype)
    batches: list[Items] = []
    for _ in range(random.integers(1, 6)):
        pool = [0, 1, 2, 7] + ([limits.min, limits.min + 1, limits.max - 1, limits.max] if random.random() < 0.3 else [])
        share = random.choice([0, 0, 0.3, 1])
        batches.append([None if random.random() < share else pool[random.integers(len(pool))] for _ in range(random.integers(7))])
    return batches


def described(result: Any) -> tuple[bool, bool, Any, str]:
    return np.isscalar(result), np.ma.isMaskedArray(result), result.dtype, repr(result.tolist())


@pytest.mark.parametrize("library", ["pandas", "pyarrow", "polars"])
@pytest.mark.parametrize("dtype", ["int8", "uint32", "int64", "uint64"])
def test_the_result_is_that_of_the_whole_column(library: str, dtype: str) -> None:
    make, random = column_maker(library, dtype), np.random.default_rng(3)
    for _ in range(120):
        batches = random_batches(random, dtype)
        items = list(itertools.chain(*batches))
        if not items:
            continue
        whole, chunks = make(items), [make(batch) for batch in batches]

        q = [0.3, [0, 0.45, 1]][random.integers(2)]
        options = {"method": random.choice(["linear", "lower", "higher", "midpoint"]), "nan": random.choice(["omit", "omit", "propagate"])}
        assert described(st.stream_quantile(chunks, q, **options)) == described(st.quantile(whole, q, **options)), (batches, q, options)

        k, largest, is_sorted = int(random.integers(len(items) + 1)), random.random() < 0.5, random.random() < 0.5
        nan = random.choice(["greatest", "least", "last", "omit"])
        found = st.stream_topk(iter(chunks), k, largest, is_sorted, nan=nan)
        wanted = st.topk(whole, k, largest=largest, sorted=is_sorted, nan=nan)
        assert list(map(described, found)) == list(map(described, wanted)), (batches, k, largest, is_sorted, nan)


@pytest.mark.parametrize("nan", ["greatest", "least", "last", "omit"])
@pytest.mark.parametrize("largest", [False, True])
def test_a_long_stream_with_few_nulls(nan: str, largest: bool) -> None:
    random = np.random.default_rng(4)
    items: Items = (LARGE + random.integers(0, 300, 2000)).tolist()
    items[30] = items[1500] = None
    for k in (1, 5, 60):
        found = st.stream_topk((items[at:at + 20] for at in range(0, 2000, 20)), k, largest, nan=nan)
        assert list(map(described, found)) == list(map(described, st.topk(items, k, largest=largest, nan=nan)))


@pytest.mark.parametrize("batches", list(itertools.permutations([[5, None], [LARGE + 1, LARGE + 3], [None, LARGE + 2]])), ids=str)
def test_large_integers_are_exact(batches: tuple[Items, ...]) -> None:
    assert st.stream_quantile(batches, [0, 0.5, 1], method="lower", nan="omit").tolist() == [5, LARGE + 1, LARGE + 3]
    assert st.stream_topk(batches, 5, nan="omit").values.tolist() == [LARGE + 3, LARGE + 2, LARGE + 1, 5, None]


def test_numpy_arrays_are_batches_without_nulls() -> None:
    complete = np.arange(6)[::2]
    for chunks, indices in (([complete, [9, None]], [3, 2]), ([[9, None], complete], [0, 4])):
        assert st.stream_quantile(chunks, 0.5, nan="omit") == 3
        assert st.stream_topk(chunks, 2, nan="omit").indices.tolist() == indices


def test_unsorted_results_are_in_the_order_of_the_stream() -> None:
    assert st.stream_topk([[5, 9, 7, 1], [None, 8]], 3, sorted=False, nan="omit").indices.tolist() == [1, 2, 5]


def test_only_nulls_after_an_empty_batch() -> None:
    make = column_maker("pandas", "int64")
    assert np.isnan(st.stream_quantile([make([]), make([None])], 0.5, method="lower", nan="omit"))


def test_a_reused_buffer_is_not_kept() -> None:
    def chunks() -> Iterator[Any]:
        buffer = np.zeros(2, "i8")
        for start in (10, 20, None, 30, 0):
            buffer[:] = (0, 0) if start is None else (start, start + 1)
            yield [None, 1] if start is None else buffer

    assert st.stream_topk(chunks(), 6, nan="omit").values.tolist() == [31, 30, 21, 20, 11, 10]


def test_integers_that_all_have_nulls_mix_with_floats_in_one_pass() -> None:
    narrow = column_maker("pandas", "int32")([3, None])
    for chunks in itertools.permutations([[1, None], narrow, np.array([2.5, 7.0])]):
        assert described(st.stream_quantile(iter(chunks).__iter__, [0.5], method="lower", nan="omit")) == described(np.array([2.5]))
        assert described(st.stream_topk(chunks, 3, nan="omit").values) == described(np.array([7, 3, 2.5]))


def test_other_dtypes_are_refused() -> None:
    narrow = column_maker("pandas", "int32")
    cases = [[[1, 2], narrow([3, None])], [[1, None], narrow([3])], [[LARGE, None], [0.5]], [[1, None], [2], [0.5]],
             [[1, None], np.zeros(1, "f4")], [[1, None], np.zeros(1, "M8[s]")]]
    for case in cases:
        for chunks in itertools.permutations(case):
            for call in (st.stream_quantile, st.stream_topk):
                with pytest.raises((TypeError, ValueError) if case[0][0] == LARGE else TypeError, match="dtype|rounds integers"):
                    call(chunks, 1, nan="omit")


def test_errors() -> None:
    for chunks, position in (([[1, 2], [3, None]], 3), ([[None, 1], [2, 3]], 0)):
        with pytest.raises(st.Error, match=f"element {position} is NaN"):
            st.stream_topk(chunks, 1, nan="error")
        with pytest.raises(st.Error, match="there is a NaN"):
            st.stream_quantile(chunks, 0.5, nan="error")
        with pytest.raises(ValueError, match="more than the 4 elements"):
            st.stream_topk(chunks, 5)
        with pytest.raises(ValueError, match="number 2 has 2 axes"):
            st.stream_topk([*chunks, np.zeros((1, 1), "i8")], 1)
        with pytest.raises(TypeError, match="masked array"):
            st.stream_topk([*chunks, np.ma.masked_equal([1, 2], 1)], 1)
        assert st.stream_quantile([*chunks, np.ma.masked_equal([3, 9], 9)], 1, nan="omit") == 3


def test_chunks_that_do_not_start_over_give_no_result() -> None:
    with pytest.raises(ValueError, match="there are none"):
        st.stream_quantile(iter([[1, None], [LARGE], [2]]).__iter__, 0.5, nan="omit")


def test_a_top_k_does_not_keep_the_stream() -> None:
    def peak(count: int) -> int:
        tracemalloc.start()
        st.stream_topk(itertools.chain([[1, None]], (np.arange(1000) for _ in range(count))), 1000, nan="omit")
        found = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        return found

    peak(1)  # imports
    assert peak(200) < 2 * peak(10)
