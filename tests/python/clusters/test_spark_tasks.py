# SPDX-License-Identifier: AGPL-3.0-or-later
"""The stages that spiraltorch.spark runs on executors, on Arrow batches and without a JVM. tests/spark runs them in Spark."""
import dataclasses
import decimal
import pickle

import numpy as np
import pytest

import spiraltorch as st

pa = pytest.importorskip("pyarrow", reason="pyarrow is not installed")

from spiraltorch._partitioned import spark_tasks as tasks  # noqa: E402
from spiraltorch._partitioned.group_messages import merge  # noqa: E402
from spiraltorch._partitioned.partial_groups import GroupQuantiles  # noqa: E402
from spiraltorch._partitioned.value_counts import RANK_MARGIN, estimate_distinct  # noqa: E402

JOB = tasks.QuantileJob(GroupQuantiles([0.5, 0.9], "lower", "greatest", min_sampled=8), 1, 3, True, ["double", "double"])


def shuffled(step, table):
    """Run a step on partitions of 1,000 rows, and sort its messages by bucket."""
    sent = [batch for part in table.to_batches(1000) for batch in tasks.as_task(step)(iter(pa.Table.from_batches([part]).to_batches(300)))]
    return pa.Table.from_batches(sent).sort_by("bucket").to_batches()


def first_pass(table):
    return {row["bucket"]: row["data"] for batch in JOB.bound(shuffled(JOB.summarize, table)) for row in batch.to_pylist()}


def quantiles(table, second_table):
    first = first_pass(table)
    bounds = merge([each for _, each in map(pickle.loads, first.values()) if each is not None])
    found = JOB.finish(first, shuffled(lambda batches: JOB.count(bounds, batches), second_table))
    return {str(row["_0"]): row["_1"] for batch in found for row in batch.to_pylist()}


def skewed_table(rows):
    random = np.random.default_rng(0)
    keys = np.where(random.random(rows) < 0.6, random.choice([0, np.nan, -1], rows), random.integers(1, 100, rows))
    values = np.where(random.random(rows) < 0.1, np.nan, random.normal(size=rows))
    return pa.table({"k": pa.array(keys, mask=keys == -1), "v": pa.array(values, mask=(keys == 5) | (random.random(rows) < 0.1))})


def values_by_key(table):
    groups = {}
    for row in table.to_pylist():
        groups.setdefault(str(row["k"]), []).extend([] if row["v"] is None else [row["v"]])
    return {key: np.sort(values) for key, values in groups.items()}  # with NaN last


@pytest.mark.parametrize("max_bounded", [3, 1000])
def test_quantiles(monkeypatch, max_bounded):
    monkeypatch.setattr(tasks, "_MAX_BOUNDED", max_bounded)
    monkeypatch.setattr(tasks, "_SLAB_ROWS", 500)
    table = skewed_table(3000)
    expected = {key: [values[int(q * (len(values) - 1))] for q in JOB.steps.q] if len(values) else None
                for key, values in values_by_key(table).items()}
    np.testing.assert_equal(quantiles(table, table.take(np.arange(3000)[::-1])), expected)


def percentiles_of_equal_groups(partitions, rows):
    """Return the bytes of both shuffles as a share of the table's, and whether the driver gets bounds. Each partition has 4 groups."""
    job = tasks.QuantileJob(GroupQuantiles(np.linspace(0, 1, 100).tolist(), "linear", "greatest"), 1, 1, True, ["bigint", "double"])
    values = np.random.default_rng(0).normal(size=(partitions * rows, 4))
    parts = pa.table({"k": np.arange(values.size) % 4, "v": values.ravel()}).to_batches(4 * rows)

    summaries = [batch for part in parts for batch in job.summarize([part])]
    first = next(job.bound(summaries))["data"][0].as_py()
    bounds = pickle.loads(first)[1]
    counts = [batch for part in parts for batch in job.count(bounds, [part])]

    found = pa.Table.from_batches(job.finish({0: first}, counts)).sort_by("_0")
    assert found["_1"].to_pylist() == st.quantile(values, job.steps.q, 0).T.tolist()
    return sum(batch.nbytes for batch in summaries + counts) / values.nbytes, bounds is not None


def test_a_table_of_percentiles_shuffles_less_than_the_table():
    assert percentiles_of_equal_groups(2, 50_000)[0] < 0.4
    assert percentiles_of_equal_groups(8, 64 * 100)[0] < 1 < percentiles_of_equal_groups(8, 64 * 100 - 1)[0]


def test_a_huge_group_among_many_large_ones_sends_few_rows():
    job = tasks.QuantileJob(GroupQuantiles([0.1, 0.5, 0.9], "linear", "greatest"), 1, 1, True, ["bigint", "double"])
    random, keys = np.random.default_rng(0), np.repeat(np.arange(101), [200_000] + [1600] * 100)
    parts = [pa.record_batch({"k": keys, "v": random.random(len(keys))}) for _ in range(4)]
    first = next(job.bound([batch for part in parts for batch in job.summarize([part])]))["data"][0].as_py()
    counts = merge([pickle.loads(batch["data"][0].as_py()) for part in parts for batch in job.count(pickle.loads(first)[1], [part])])
    assert np.count_nonzero(counts.tables[0, "values inside"][0] == 0) < 4 * 4.5 * np.sqrt(200_000 * 3)


def test_the_driver_gets_bounds_only_for_very_large_groups():
    assert [percentiles_of_equal_groups(2, rows)[1] for rows in (256 * 100 - 1, 256 * 100)] == [False, True]


@pytest.mark.parametrize("key", [0, 7])
def test_one_changed_value_raises(key):
    table = skewed_table(3000).drop_null()
    values = table["v"].to_numpy().copy()
    values[np.flatnonzero((table["k"].to_numpy() == key) & (values > 0))[0]] += 1e-9
    with pytest.raises(st.Error, match="^frame: the second pass"):
        quantiles(table, table.set_column(1, "v", pa.array(values)))


def test_the_order_of_rows_does_not_decide_the_sign_of_a_zero():
    table = pa.table({"k": np.zeros(20), "v": np.repeat([0.0, -0.0], 10)})
    assert repr(quantiles(table, table)) == "{'0.0': [0.0, 0.0]}"


def test_the_time_zone_may_change_between_the_passes(monkeypatch):
    monkeypatch.setitem(globals(), "JOB", dataclasses.replace(JOB, types=["timestamp", "bigint"]))
    oslo, offset = (pa.table({"k": pa.array(np.arange(202) % 2 * 10**6, pa.timestamp("us", zone)), "v": np.arange(202)})
                    for zone in ("Europe/Oslo", "GMT+05:30"))
    assert quantiles(oslo, offset) == {"1970-01-01 00:00:00+00:00": [100, 180], "1970-01-01 00:00:01+00:00": [101, 181]}


def counts_near(values, q):
    """Return the list that Spark sends for a group."""
    distinct, copies = np.unique(values, return_counts=True)
    return [{"source": 0, "cumulative": end, "value": value} for value, count, end in zip(distinct, copies, np.cumsum(copies), strict=True)
            if any(end - count - RANK_MARGIN <= each * len(values) <= end + RANK_MARGIN for each in [*q, 1])]


@pytest.mark.parametrize("method", ["linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "averaged_inverted_cdf", "hazen",
                                    "closest_observation", "interpolated_inverted_cdf", "weibull", "median_unbiased", "normal_unbiased"])
@pytest.mark.parametrize("pool", [np.arange(-128, 128, dtype="i1"), np.arange(-99, 99) * (2**56 + 1), np.arange(500) / 7,
                                  np.array([-np.inf, -1.7e308, -0.0, 0.0, 5e-324, 1.7e308, np.inf, np.nan])])
def test_counts_give_the_bits_of_two_passes(pool, method):
    random, q = np.random.default_rng(0), [0.9, 0, 0.1, 1 / 3, 0.5]
    groups = [random.choice(pool, size) for size in range(1, 80)]
    job = tasks.QuantileJob(GroupQuantiles(q, method, "greatest", min_sampled=8), 1, 1, True, ["bigint", "double"])
    rows = pa.table({"k": np.repeat(np.arange(79), np.arange(1, 80)), "v": np.concatenate(groups)}).to_batches()
    first = next(job.bound(job.summarize(rows)))["data"][0].as_py()
    expected = pa.Table.from_batches(job.finish({0: first}, job.count(pickle.loads(first)[1], rows))).sort_by("_0")
    entry = pa.struct({"source": pa.int32(), "cumulative": pa.int64(), "value": pa.from_numpy_dtype(pool.dtype)})
    lists = pa.table({"k": np.arange(79), "near": pa.array([counts_near(each, q) for each in groups], pa.list_(entry))})
    found = pa.Table.from_batches(job.finish_counted(lists.to_batches(30)))
    assert found.schema == expected.schema
    assert list(map(repr, found.to_pylist())) == list(map(repr, expected.to_pylist()))


@pytest.mark.parametrize("distinct", [1, 100, 5000, 100_000])
@pytest.mark.parametrize("zeros", [0, 0.5])
def test_the_estimate_of_distinct_values(distinct, zeros):
    random = np.random.default_rng(0)
    head = random.integers(0, distinct, 8192) * (random.random(8192) >= zeros)
    assert distinct / 1.5 < estimate_distinct(head.tolist()) < distinct * 1.5


def test_runs_are_not_taken_for_few_values():
    assert estimate_distinct([row // 3 for row in range(8192)]) > 10**6


def test_what_the_driver_receives_does_not_grow(monkeypatch):
    monkeypatch.setattr(tasks, "_MAX_BOUNDED", 30)
    tables = [pa.table({"k": np.arange(rows) // 20, "v": np.sin(np.arange(rows))}) for rows in (2000, 20_000)]
    small, large = (sum(map(len, first_pass(table).values())) for table in tables)
    assert large < 1.01 * small


@pytest.mark.parametrize("largest", [True, False])
def test_candidates_include_the_top_rows(largest):
    table = skewed_table(3000)
    kept = pa.Table.from_batches(tasks.top_candidates(table.to_batches(700), 3, 1, [0], largest))
    ours, every = ({key: (values[::-1] if largest else values)[:3] for key, values in values_by_key(each).items()}
                   for each in (kept, table))
    np.testing.assert_equal(ours, every)
    assert len(kept) < len(table) / 4


@pytest.mark.parametrize("largest", [True, False])
@pytest.mark.parametrize("step", [1, 2**62 + 1, 10**35 + 1])
def test_candidates_of_wide_decimals(step, largest):
    values = [decimal.Decimal(number * step) for number in (3, -7, 0, 90, -1, 5, -99, 2)]
    table = pa.table({"k": [0] * 9, "v": pa.array([*values, None], pa.decimal128(38, 0))})
    kept = pa.Table.from_batches(tasks.top_candidates(table.to_batches(), 2, 1, [0], largest))
    assert set(kept["v"].to_pylist()) == set(sorted(values, reverse=largest)[:2])
