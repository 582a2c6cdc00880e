# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.spark compared with Spark's own percentile and row_number, in a classic session and through Spark Connect."""
import contextlib
import datetime
import decimal
import math
import random

import numpy as np
import pytest
from doc_examples import page_examples, run_examples

import spiraltorch as st

pyspark = pytest.importorskip("pyspark", reason="pyspark is not installed (sh tools/get_clusters.sh)")

from pyspark.sql import Window, functions as F  # noqa: E402

Q = [0, 0.25, 0.5, 0.97, 1]


def requests(spark, rows=12_000, partitions=2):
    """One key has half of the rows, so it is sampled, and the others are sent whole."""
    return spark.range(0, rows, 1, partitions).selectExpr(
        "id", "case when id % 2 = 0 then 'hot' when id % 7 = 0 then null else string(id % 13) end as host",
        "element_at(array(double('nan'), null, 0d, -double('0'), 1.5d), int(id % 5 + 1)) as load",
        "case when id % 13 = 1 and id % 2 = 1 or id % 11 = 0 then null when id % 17 = 0 then double('nan') else sin(id) end as ms",
        "float(cos(id)) as single", "int(hash(id) % 9) as small", "cast(hash(id) / 100 as decimal(20, 2)) as price",
        "make_dt_interval(0, 0, 0, abs(hash(id) % 1000) * 100) as wait")


@pytest.fixture
def two_passes(monkeypatch):
    """Small tables would be counted."""
    monkeypatch.setattr(st.spark, "_has_few_values", lambda *_: False)


@contextlib.contextmanager
def setting(spark, name, value):
    before = spark.conf.get(name)
    spark.conf.set(name, value)
    try:
        yield
    finally:
        spark.conf.set(name, before)


def by_key(frame, key_count):
    rows = frame.collect()
    found = {repr(row[:key_count]): row[key_count:] for row in rows}
    assert len(found) == len(rows)
    return found


def is_close(ours, theirs):
    if isinstance(theirs, (list, tuple)):
        return len(ours) == len(theirs) and all(map(is_close, ours, theirs))
    if isinstance(theirs, float):
        return math.isnan(ours) if math.isnan(theirs) else math.isclose(ours, theirs, rel_tol=1e-12, abs_tol=1e-15)
    return abs(ours - theirs).total_seconds() <= 1e-6 if isinstance(theirs, datetime.timedelta) else ours == theirs


def check_percentiles(frame, columns, q, by):
    ours = st.spark.quantile(frame, columns, q, by=by)
    theirs = frame.groupBy(*by).agg(*(F.percentile(name, q).alias(name) for name in columns))
    assert ours.dtypes == theirs.dtypes
    ours, theirs = by_key(ours, len(by)), by_key(theirs, len(by))
    assert ours.keys() == theirs.keys() and [key for key in theirs if not is_close(ours[key], theirs[key])] == []


def check_top_rows(frame, n, column, by):
    for function, order in [(st.spark.nlargest, F.desc_nulls_last), (st.spark.nsmallest, F.asc_nulls_last)]:
        ours = function(frame, n, column, by)
        ranked = frame.withColumn("rank", F.row_number().over(Window.partitionBy(*by).orderBy(order(column), "id")))
        assert ours.dtypes == frame.dtypes
        assert sorted(map(repr, ours.collect())) == sorted(map(repr, ranked.where(f"rank <= {n}").drop("rank").collect()))


@pytest.mark.parametrize("by, q", [(["host"], 0.5), (["load"], [0.3]), (["host", "load"], Q), (["price"], 0.5)])
def test_percentiles_by_key(classic, by, q):
    check_percentiles(requests(classic), [name for name in ("ms", "single", "small", "price", "wait") if name not in by], q, by)


@pytest.mark.usefixtures("two_passes")
def test_percentiles_of_all_rows(classic):
    frame, columns = requests(classic), ["ms", "load", "small", "price", "wait"]
    assert is_close(st.spark.quantile(frame, columns, Q), frame.select(*(F.percentile(name, Q) for name in columns)).first())
    assert is_close(st.spark.median(frame, "MS"), frame.select(F.median("ms")).first()[0])
    assert st.spark.quantile(frame.where("id < 0"), ["ms", "small"], Q) == [None, None]
    assert st.spark.median(frame.where("ms is null"), "ms") is None
    assert st.spark.median(frame.where("id < 0"), "ms", by="host").collect() == []


@pytest.mark.parametrize("columns, q, by, method", [
    (["ms", "single", "price"], Q, ["host", "load"], "linear"), (["ms", "load"], Q, None, "hazen"), ("small", 1e-5, "wait", "midpoint"),
    (["small", "big", "tiny"], [0.7, 0.2], "host", "nearest"), (["tiny", "big"], 0.5, None, "lower"), ("big", 0.3, "host", "weibull"),
    (["none", "big"], 0.5, "host", "higher"), (["none", "small"], Q, None, "linear"), ("small", [], "host", "linear")])
def test_counting_gives_the_bits_of_two_passes(classic, monkeypatch, columns, q, by, method):
    frame = requests(classic, 2500).selectExpr("*", "xxhash64(id) as big", "tinyint(id % 100) as tiny", "int(null) as none")

    def result():
        found = st.spark.quantile(frame, columns, q, by=by, method=method)
        return repr(found) if by is None else (found.schema, sorted(map(repr, found.collect())))

    with monkeypatch.context() as patch:
        patch.delattr(st.spark, "_first_pass")
        counted = result()
    monkeypatch.setattr(st.spark, "_has_few_values", lambda *_: False)
    assert counted == result()


@pytest.mark.parametrize("session", ["classic", "connect"])
def test_few_values_take_one_pass(request, session):
    """Two passes would read different values."""
    spark = request.getfixturevalue(session)
    frame = spark.range(0, 20_200, 1, 2).selectExpr("timestamp_seconds(id % 2) as k", "unix_micros(now()) + id % 101 as v")
    low, high = st.spark.quantile(frame, "v", [0, 0.5])
    assert high - low == 50
    with setting(spark, "spark.sql.session.timeZone", "Europe/Oslo"):
        found = st.spark.quantile(frame, "v", [0, 0.5], by="k")
    assert dict(found.selectExpr("unix_seconds(k)", "v[1] - v[0]").collect()) == {0: 50, 1: 50}
    assert st.spark.quantile(frame.where("v < 0"), ["v", "v"], Q) == [None, None]
    assert st.spark.median(frame.where("v < 0"), "v", by="k").collect() == []


def test_many_values_are_not_counted(classic, monkeypatch):
    monkeypatch.delattr(st.spark, "_counted_row")
    assert st.spark.median(classic.range(0, 20_001, 1, 1), "id") == 10_000


@pytest.mark.parametrize("count, unused", [(3, "_first_pass"), (1001, "_counted_groups")])
def test_many_quantiles_of_groups_are_not_counted(classic, monkeypatch, count, unused):
    monkeypatch.delattr(st.spark, unused)
    frame = classic.range(0, 10_000, 1, 1).selectExpr("id % 2 as k", "pmod(hash(id), 20000) as v")
    check_percentiles(frame, ["v"], np.linspace(0, 1, count).tolist(), ["k"])


def test_misleading_first_rows(classic, monkeypatch):
    monkeypatch.setattr(st.spark, "_MAX_COLLECTED", 1000)
    frame = classic.range(0, 30_001, 1, 2).selectExpr("'all' as k", "if(id < 10000, 0, id) as v")
    assert st.spark.quantile(frame, "v", [0.25, 0.5]) == [0, 15_000]
    assert st.spark.quantile(frame, "v", [0.25, 0.5], by="k").collect() == [("all", [0, 15_000])]


def test_times_and_large_integers_keep_their_types(classic):
    frame = classic.range(0, 2001, 1, 2).selectExpr(
        "timestamp_micros(1700000000000001 + id * 2) as at", "date_add(date'2026-01-01', int(id)) as day",
        "id + 1152921504606846976 as big", "timestamp_ntz'2026-01-01 00:00:00' + make_dt_interval(0, id) as `local.time`", "id")
    middle = frame.where("id = 1000").drop("id")
    assert st.spark.median(frame, middle.columns, method="lower") == list(middle.first())
    assert st.spark.quantile(frame, "at", [0.50025]) == [middle.first().at + datetime.timedelta(microseconds=1)]
    found = st.spark.median(frame.limit(3), ["big", "local.time"], by=["at", "day"], method="higher")
    assert sorted(found.collect()) == frame.drop("id").head(3)


@pytest.mark.parametrize("column, by", [("ms", ["host"]), ("small", ["load"]), ("price", ["host", "load"]), ("host", ["small"])])
def test_top_rows(classic, column, by):
    check_top_rows(requests(classic, 3000).drop("wait"), 40, column, by)


def test_ties_do_not_depend_on_the_partitions(classic):
    frame = classic.range(200).selectExpr("map('id', id) as tags", "id % 2 as k", "1 as v")
    for rows in (frame, frame.orderBy(F.rand(1)).repartition(3)):
        assert sorted(row.tags["id"] for row in st.spark.nlargest(rows, 2, "v", "k").collect()) == [0, 100, 101, 103]
    assert st.spark.nsmallest(frame, 0, "v", "k").count() == 0 and st.spark.nsmallest(frame, 1000, "v", "k").count() == 200
    assert st.spark.nlargest(frame.selectExpr("k", "v", "make_ym_interval(0, 1)"), 2, "v", "k").count() == 4  # which Arrow cannot carry
    twice = frame.selectExpr("k", "v", "named_struct('a', 0, 'a', tags.id) as pair")
    assert sorted(row.pair[1] for row in st.spark.nlargest(twice, 2, "v", "k").collect()) == [0, 1, 2, 3]


@pytest.mark.parametrize("other", ["array()", "map()", "struct()", "null", "array(named_struct('a', null))", "make_interval(1)",
                                   "if(id > 4, null, named_struct('a', id, 'b', array(id), 'c', map(id, timestamp_seconds(id))))"])
def test_top_rows_carry_any_column(classic, other):
    frame = classic.range(0, 6, 1, 1).selectExpr("id % 2 as k", "id", f"{other} as other")
    ours, expected = st.spark.nlargest(frame, 1, "id", "k"), frame.where("id >= 4")
    assert ours.schema == frame.schema
    assert sorted(ours.selectExpr("id", "string(other)").collect()) == expected.selectExpr("id", "string(other)").collect()


@pytest.mark.skipif(not hasattr(F, "st_geomfromwkb"), reason="Spark has spatial types from version 4.1 on")
@pytest.mark.parametrize("shape", ["st_geomfromwkb(point)", "st_geogfromwkb(point)", "array(named_struct('a', st_geomfromwkb(point)))"])
def test_shapes_take_no_part_in_ties(classic, shape):
    points = classic.range(0, 40, 1, 2).selectExpr("id", "unhex(format_string('0101000000%016X%016X', 0, hash(id) & 63)) as point")
    frame = points.selectExpr(f"{shape} as shape", "id % 2 as k", "1 as v", "id")
    for function in (st.spark.nlargest, st.spark.nsmallest):
        found = function(frame, 2, "v", "k")
        assert found.schema == frame.schema and sorted(row.id for row in found.collect()) == [0, 1, 2, 3]


def test_a_table_of_percentiles(classic):
    frame = classic.range(0, 30_000, 1, 2).selectExpr("if(id % 10 = 0, id % 3, 3) as k", "sin(id) as a", "if(id % 7 = 0, null, id) as b")
    check_percentiles(frame, ["a", "b"], np.linspace(0, 1, 21).tolist(), ["k"])


def test_batches_of_many_intervals(classic):
    frame = classic.range(-2500, 2501, 1, 1).selectExpr("id", "0 as k", "interval 1 day * id + interval 0.000001 second as wait")
    assert st.spark.quantile(frame, "wait", [0, 0.5]) == [datetime.timedelta(days, microseconds=1) for days in (-2500, 0)]
    assert dict(st.spark.median(frame, "id", by="wait").collect()) == dict(frame.select("wait", "id").collect())
    check_top_rows(frame, 2, "wait", ["k"])


def test_decimals_beyond_double_precision(classic):
    frame = classic.range(-50, 50).selectExpr("id", "id % 2 as k", "decimal(sign(id)) * 100000000000000000000000000bd + id as v")
    check_top_rows(frame, 2, "v", ["k"])
    assert st.spark.nlargest(frame, 1, "v", "k").agg(F.max("v")).first()[0] == decimal.Decimal(10**26 + 49)


def test_collations_and_nested_keys(classic):
    frame = classic.range(60).selectExpr("id", "collate(elt(int(id % 3 + 1), 'a', 'A', 'b'), 'UTF8_LCASE') as k", "array(id % 2) as a")
    for key in ("k", "a"):
        assert sorted(row.id for row in st.spark.nlargest(frame, 1, "id", key).collect()) == [58, 59]
        with pytest.raises(TypeError, match=f"^by: '{key}' has the type"):
            st.spark.median(frame, "id", by=key)
    assert len(st.spark.median(frame.withColumn("k", F.col("k").cast("string")), "id", by="k").collect()) == 3


def check_that_changes_raise(spark):
    noise = F.udf(lambda: random.SystemRandom().random(), "double").asNondeterministic()
    frame = spark.range(0, 3000, 1, 2).select((F.col("id") % 100).alias("k"), noise().alias("v"))
    with pytest.raises(st.Error, match="^frame: the second pass read different elements"):
        st.spark.median(frame, "v")
    with pytest.raises(pyspark.errors.PythonException, match="frame: the second pass read different elements"):
        st.spark.median(frame, "v", by="k").collect()


@pytest.mark.usefixtures("two_passes")
def test_random_values_raise(classic):
    check_that_changes_raise(classic)


@pytest.mark.usefixtures("two_passes")
def test_a_table_that_was_emptied_raises(classic, tmp_path):
    (tmp_path / "rows.csv").write_text("a,1\nb,2\n")
    medians = st.spark.median(classic.read.csv(str(tmp_path), "k string, v int"), "v", by="k")
    (tmp_path / "rows.csv").write_text("\n" * 8)
    with pytest.raises(pyspark.errors.PythonException, match="second pass"):
        medians.collect()


@pytest.mark.usefixtures("two_passes")
def test_the_error_names_the_current_time(classic):
    frame = classic.range(0, 100, 1, 1).selectExpr("unix_micros(current_timestamp()) - id as age")
    with pytest.raises(st.Error, match=r"current_timestamp\(\).*use a fixed time"):
        st.spark.median(frame, "age")


def check_a_change_of_time_zone(spark):
    frame = spark.range(0, 2002, 1, 1).selectExpr("timestamp_seconds(id % 2) as k", "id", "timestamp_seconds(id) as at")
    with setting(spark, "spark.sql.session.timeZone", "Europe/Oslo"):
        numbers, times = (st.spark.median(frame, name, by="k") for name in ("id", "at"))
        latest = st.spark.nlargest(frame, 1, "at", "k")
    assert dict(numbers.selectExpr("unix_seconds(k)", "id").collect()) == {0: 1000, 1: 1001}
    assert dict(times.selectExpr("unix_seconds(k)", "unix_seconds(at)").collect()) == {0: 1000, 1: 1001}
    assert dict(latest.selectExpr("unix_seconds(k)", "unix_seconds(at)").collect()) == {0: 2000, 1: 2001}


@pytest.mark.usefixtures("two_passes")
def test_a_change_of_time_zone(classic):
    check_a_change_of_time_zone(classic)


def check_the_case_of_names(spark):
    frame = spark.range(0, 3, 1, 1).selectExpr("0 as k", "id as v", "-id as V")
    with pytest.raises(KeyError, match="'V' is ambiguous"):
        st.spark.nlargest(frame, 1, "V", "k")
    with setting(spark, "spark.sql.caseSensitive", "true"):
        assert st.spark.nlargest(frame, 1, "V", "k").collect() == [(0, 0, 0)]
        with pytest.raises(KeyError, match="'K' is not one of"):
            st.spark.nlargest(frame, 1, "V", "K")


def test_the_case_of_names(classic):
    check_the_case_of_names(classic)


@pytest.mark.usefixtures("two_passes")
def test_settings_need_not_be_readable(classic, monkeypatch):
    """As on serverless platforms. PySpark's own reads pass."""
    read = classic.conf.get

    def refuse(_, name, *default):
        if name in ("spark.sql.caseSensitive", "spark.sql.shuffle.partitions"):
            raise RuntimeError(f"[CONFIG_NOT_AVAILABLE] {name}")
        return read(name, *default)

    frame = classic.range(0, 6, 1, 1).selectExpr("id % 2 as k", "id")
    monkeypatch.setattr(type(classic.conf), "get", refuse)
    assert dict(st.spark.median(frame, "ID", by="k").collect()) == {0: 2, 1: 3}
    assert dict(st.spark.nsmallest(frame, 1, "id", "K").collect()) == {0: 0, 1: 1}


def test_errors_name_the_argument(classic):
    frame = requests(classic)
    for error, name, call in [(TypeError, "frame", lambda: st.spark.median([1], "ms")),
                              (KeyError, "column", lambda: st.spark.median(frame, "sm")),
                              (KeyError, "by", lambda: st.spark.nlargest(frame.select("ms", "id", "id"), 1, "ms", "id")),
                              (TypeError, "by", lambda: st.spark.median(frame, "ms", by=frame.host)),
                              (TypeError, "column", lambda: st.spark.median(frame, "host")),
                              (ValueError, "q", lambda: st.spark.quantile(frame, "ms", 50)),
                              (ValueError, "method", lambda: st.spark.median(frame, "ms", method="mean")),
                              (ValueError, "n", lambda: st.spark.nlargest(frame, -1, "ms", "host"))]:
        with pytest.raises(error, match=rf"^\W?{name}\b"):
            call()


def test_a_million_keys_stay_on_the_executors(classic):
    """The session's spark.driver.maxResultSize is less than the keys."""
    frame = classic.range(0, 2_000_000, 1, 2).selectExpr("id % 1000000 as k", "double(id) as v")
    medians = st.spark.median(frame, "v", by="k")
    assert tuple(medians.selectExpr("count(*)", "count_if(v = k + 500000)").first()) == (1_000_000, 1_000_000)
    assert tuple(st.spark.nlargest(frame, 1, "v", "k").selectExpr("count(*)", "min(v)").first()) == (1_000_000, 1_000_000)
    assert st.spark.quantile(frame, "v", Q) == st.quantile(np.arange(2e6), Q).tolist()


def test_the_pages_example(classic):
    failed, attempted = run_examples(page_examples("spark"), {"spark": classic, "st": st})
    assert failed == 0 < attempted


@pytest.mark.usefixtures("two_passes")
def test_spark_connect(connect):
    frame = requests(connect)
    assert "connect" in type(frame).__module__
    check_percentiles(frame, ["ms", "price"], [0.5, 0.9], ["load"])
    check_top_rows(frame, 3, "ms", ["host"])
    assert st.spark.quantile(frame, "id", [0.5, 1]) == [5999.5, 11999]
    check_the_case_of_names(connect)
    check_a_change_of_time_zone(connect)
    check_that_changes_raise(connect)
