# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tables of percentiles: the second pass sorts instead of scanning, and no Dask task receives a huge group."""
import cProfile
import pstats

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import METHODS, chunks, elements, same_bits  # noqa: E402

from spiraltorch._partitioned import dask_groupby, dask_rechunk, partial_groups, two_pass_quantile  # noqa: E402
from spiraltorch._partitioned.sorted_runs import MANY_QUANTILES  # noqa: E402

PERCENTILES = np.linspace(0, 1, 101)


@pytest.fixture(autouse=True)
def in_two_passes(monkeypatch):
    monkeypatch.setattr(dask_rechunk, "_BYTES_PER_SAMPLE", 0)
    with dask.config.set({"scheduler": "sync", "spiraltorch.kept-bytes": 0}):
        yield


def random_request(random):
    """Return q, which is unordered and has repeats, and the options."""
    count = random.choice([MANY_QUANTILES - 1, MANY_QUANTILES, 20, 70])
    q = random.choice([0, 0.5, 1, *random.random(count)], count)
    return q, {"method": str(random.choice(METHODS)), "nan": str(random.choice(["omit", "omit", "propagate"]))}


def frame_of(parts, reads=None):
    def read(number):
        if reads is not None:
            reads.append(number)
        return parts[number]

    return dd.from_map(read, range(len(parts)), meta=parts[0].iloc[:0], enforce_metadata=False)


def of_each_group(table, name, q, **options):
    return np.concatenate([st.quantile(group.to_numpy(), q, **options) for _, group in table.groupby("key")[name]])


@pytest.mark.parametrize("batch_elements", [300, 10**9])
@pytest.mark.parametrize("shape, axis", [((500,), 0), ((5, 200), 1), ((200, 90), 0), ((9, 3, 30), (0, 2)), ((20, 30), None)])
def test_arrays(shape, axis, batch_elements, monkeypatch):
    monkeypatch.setattr(two_pass_quantile, "_BATCH_ELEMENTS", batch_elements)
    for seed in range(6):
        random = np.random.default_rng([seed, batch_elements, *shape])
        x, (q, options) = elements(random, shape), random_request(random)
        given = da.from_array(x, chunks=tuple(chunks(random, length) for length in shape))
        assert same_bits(st.dask.quantile(given, q, axis=axis, **options).compute(), st.quantile(x, q, axis=axis, **options)), seed


def test_each_row_keeps_the_order_of_its_zeros():
    x = (np.random.default_rng(0).normal(size=(4, 600)) + np.c_[[0, 9, -1, 1]]).round()
    found = st.dask.quantile(da.from_array(x, chunks=(4, 250)), PERCENTILES, 1, method="lower").compute()
    assert same_bits(found, np.sort(x, kind="stable")[:, (PERCENTILES * 599).astype(int)].T)
    assert 0 < np.signbit(found[found == 0]).mean() < 1


def test_times_in_xarray():
    xr = pytest.importorskip("xarray", reason="xarray is not installed")
    times = np.random.default_rng(0).integers(0, 10**15, (3, 400)).astype("M8[ns]")
    times[0, ::3] = times[1] = np.datetime64("NaT", "ns")
    found = st.xarray.quantile(xr.DataArray(times, dims=("cell", "day")).chunk({"day": 150}), PERCENTILES, "day", skipna=True)
    assert same_bits(found.values, st.quantile(times, PERCENTILES, 1, nan="omit"))


def in_steps(parts, q, **options):
    steps = st.PartialQuantile(q, **options)
    bounds = steps.bounds([steps.sample(part) for part in parts])
    return steps.finish(bounds, [steps.count(part, bounds) for part in parts])


def test_partial_quantile():
    for seed in range(100):
        random = np.random.default_rng(seed)
        x, (q, options) = elements(random, (900,)), random_request(random)
        parts = np.split(x, np.cumsum(chunks(random, len(x))))
        assert same_bits(in_steps(parts, q, **options), st.quantile(x, q, **options)), seed


def test_changed_data_is_noticed():
    steps, part = st.PartialQuantile(PERCENTILES), np.arange(5000.0)
    bounds = steps.bounds([steps.sample(part)])
    with pytest.raises(st.Error, match="second pass"):
        steps.finish(bounds, [steps.count(part + 0.5, bounds)])


def test_the_parts_are_not_visited_for_each_quantile():
    """Function calls measure that without a clock."""
    parts = np.random.default_rng(0).random((40, 500))

    def function_calls(count):
        with cProfile.Profile() as profile:
            in_steps(parts, np.linspace(0, 1, count), method="lower")
        return pstats.Stats(profile).total_calls

    function_calls(10)  # imports
    assert function_calls(200) < 10 * function_calls(10)


def test_groups_are_not_scanned_for_each_quantile(monkeypatch):
    monkeypatch.delattr(partial_groups, "_count_by_scans")
    table = pd.DataFrame({"key": np.arange(12_000) % 2, "ms": np.sin(np.arange(12_000))})
    frame, q = frame_of([table]), np.linspace(0, 1, MANY_QUANTILES)
    assert same_bits(st.dask.quantile(frame.ms, q, by=frame.key).compute().to_numpy(), of_each_group(table, "ms", q))


@pytest.mark.parametrize("seed", range(12))
def test_groups_that_are_sent_withheld_or_read_again(seed, monkeypatch):
    """Each group's size varies between the partitions, so that it takes different ways in different batches."""
    monkeypatch.setattr(dask_groupby, "_FAN_IN", 2)
    monkeypatch.setattr(partial_groups, "MIN_SAMPLED", 2)
    random = np.random.default_rng(seed)
    q, options = random_request(random)

    parts = []
    for _ in range(7):
        keys = random.permutation(np.repeat(np.arange(6), random.integers(0, [3, 20, 30, 40, 100, 200]) * (random.random() < 0.8)))
        parts.append(pd.DataFrame({"key": keys, "zeros": random.normal(size=len(keys)).round()}))
    table = pd.concat(parts, ignore_index=True)
    table["any"] = elements(random, (len(table),))
    ends = np.cumsum([len(part) for part in parts])
    frame = frame_of([table.iloc[end - len(part):end] for end, part in zip(ends, parts, strict=True)])

    for name, found in st.dask.quantile(frame, q, by="key", **options).compute().items():
        assert same_bits(found.to_numpy(), of_each_group(table, name, q, **options)), name


@pytest.mark.parametrize("rows", [1, 2, 3])
def test_a_large_group_with_few_rows_in_some_partitions(rows):
    random, q = np.random.default_rng(rows), np.linspace(0, 1, MANY_QUANTILES + 1)
    parts = [pd.DataFrame({"key": random.integers(0, 2, 40_000), "ms": random.random(40_000)})]
    parts += [pd.DataFrame({"key": np.repeat([0, 1], rows), "ms": np.sort(random.random(2 * rows))[::-1]}) for _ in range(5)]
    frame = frame_of(parts)
    found = st.dask.quantile(frame.ms, q, by=frame.key).compute()
    assert same_bits(found.to_numpy(), of_each_group(pd.concat(parts), "ms", q))


@pytest.mark.parametrize("rows, passes", [(512 * 10 - 1, 1), (512 * 10, 2)])
def test_only_a_very_large_group_has_the_partitions_read_again(rows, passes):
    random, reads, q = np.random.default_rng(0), [], np.linspace(0, 1, 10)
    parts = [pd.DataFrame({"key": 0, "ms": random.random(5000 if number else rows)}) for number in range(33)]
    frame = frame_of(parts, reads)
    found = st.dask.quantile(frame.ms, q, by=frame.key).compute()
    assert sorted(reads) == sorted([*range(33)] * passes) and same_bits(found.to_numpy(), of_each_group(pd.concat(parts), "ms", q))


@pytest.mark.parametrize("is_rounded", [False, True], ids=["distinct", "zeros of both signs"])
def test_no_task_receives_a_huge_group(is_rounded, monkeypatch):
    received, merge = [], partial_groups.merge

    def counting_merge(messages):
        received.append(sum(len(table[0]) for each in messages for table in each.tables.values()))
        return merge(messages)

    for module in (dask_groupby, partial_groups):
        monkeypatch.setattr(module, "merge", counting_merge)
    monkeypatch.setattr(dask_groupby, "_FAN_IN", 2)

    ms = np.random.default_rng(0).normal(size=(16, 30_000)) * 4
    parts = [pd.DataFrame({"key": 0, "ms": each}) for each in (ms.round() if is_rounded else ms)]
    frame = frame_of(parts)
    found = st.dask.quantile(frame.ms, PERCENTILES, by=frame.key).compute()
    assert same_bits(found.to_numpy(), of_each_group(pd.concat(parts), "ms", PERCENTILES))
    assert 2 * 30_000 <= max(received) < ms.size / 4
