# SPDX-License-Identifier: AGPL-3.0-or-later
"""Exact quantiles, and the top rows of each group, of Spark DataFrames. Results do not depend on the partitioning.

Works with classic sessions and with Spark Connect. The executors need spiraltorch, NumPy and PyArrow, in the driver's versions.

    import spiraltorch as st

    p50, p99 = st.spark.quantile(requests, "ms", [0.5, 0.99])
    st.spark.nlargest(requests, 3, "ms", by="host").show()
"""
from __future__ import annotations

import functools
import importlib
import operator
import pickle
from collections.abc import Sequence
from typing import Any

from . import _engine

try:
    F, T = (importlib.import_module(f"pyspark.sql.{name}") for name in ("functions", "types"))
    importlib.import_module("pyarrow")
    import numpy as np
except ImportError as error:
    missing = (error.name or "pyspark").partition(".")[0]
    raise ImportError(f"spiraltorch.spark needs the package {missing}: pip install 'pyspark[sql]'", name=missing) from error

from ._core import units
from ._partitioned import spark_tasks as tasks
from ._partitioned.group_messages import merge
from ._partitioned.partial_groups import GroupQuantiles
from ._partitioned.value_counts import RANK_MARGIN, estimate_distinct, quantiles_of_counts
from ._supported_versions import require_supported

require_supported("pyspark")

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    from ._core.dtypes import ArrayLike
    from ._engine import _Method

__all__ = ["median", "nlargest", "nsmallest", "quantile"]

_Names = str | Sequence[str]
_TIMES = (T.DateType, T.TimestampType, T.TimestampNTZType, T.DayTimeIntervalType)
_RANKABLE = (T.NumericType, *_TIMES)
_DEFAULT_PARTITIONS = 200  # of Spark's shuffles

_HEAD_ROWS = 1 << 13  # values that are read to choose between counting and two passes
_MAX_COLLECTED = 1 << 18  # distinct values whose counts the driver accepts
_FEW_VALUES = _MAX_COLLECTED // 8  # the highest estimate at which values are counted. Estimates are too low for long tails
_FEW_PAIRS = 1 << 17  # the same for pairs of key and value, whose counts stay on the executors
_MAX_COMPARISONS = 64 * _FEW_PAIRS  # Spark compares each pair with each quantile, so many quantiles allow fewer pairs


def _is_case_sensitive(session: Any) -> bool:
    """Try a name in the wrong case, because serverless platforms refuse to read spark.sql.caseSensitive. This runs no job."""
    return "id" in session.range(0).drop("ID").columns


def _shuffle_partitions(session: Any) -> int:
    """Return the session's setting, or the default if the platform hides it or says "auto". No result depends on it."""
    try:
        return max(int(session.conf.get("spark.sql.shuffle.partitions")), 1)
    except Exception:  # whose class depends on the platform
        return _DEFAULT_PARTITIONS


def _positions(frame: Any, names: Any, argument: str) -> list[int]:
    """Find columns as Spark does, which ignores case by default. A name is literal: dots and backticks have no meaning."""
    if not hasattr(type(frame), "mapInArrow"):
        raise TypeError(f"frame: expected a Spark DataFrame, got {type(frame)}")
    listed = list(names) if isinstance(names, (list, tuple)) else [names]
    if not listed or not all(isinstance(name, str) for name in listed):
        raise TypeError(f"{argument}: expected a column name or a list of them, got {names!r}; name an expression with withColumn first")
    columns, positions = frame.columns, []
    for name in listed:
        matches = [position for position, each in enumerate(columns) if each.lower() == name.lower()]
        exact = [position for position in matches if columns[position] == name]
        if matches != exact and _is_case_sensitive(frame.sparkSession):
            matches = exact
        if len(matches) != 1:
            raise KeyError(f"{argument}: {name!r} is {'ambiguous in' if matches else 'not one of'} {columns}")
        positions += matches
    return positions


def _numbered(frame: Any) -> Any:
    """Rename the columns to _0, _1 and so on, which are unique and need no quotes."""
    return frame.toDF(*(f"_{number}" for number in range(len(frame.columns))))


def _is_plain_key(kind: Any) -> bool:
    """Return whether the adapter groups a type as Spark does."""
    return isinstance(kind, (*_RANKABLE, T.BooleanType, T.BinaryType)) or kind == T.StringType()


def _types_within(kind: Any) -> list[Any]:
    """Return the structs, the maps and the scalar types that make up a type."""
    if isinstance(kind, T.StructType):
        return [kind, *(each for field in kind for each in _types_within(field.dataType))]
    if isinstance(kind, T.MapType):
        return [kind, *_types_within(kind.keyType), *_types_within(kind.valueType)]
    return _types_within(kind.elementType) if isinstance(kind, T.ArrayType) else [kind]


def _is_orderable(kind: Any) -> bool:
    """Return whether Spark sorts a type, and only identical values tie."""
    return all(_is_plain_key(each) or isinstance(each, (T.StructType, T.YearMonthIntervalType)) for each in _types_within(kind))


def _has_text(kind: Any) -> bool:
    """Return whether a cast to string shows a type's values. Spark refuses it for a shape, and gives a nested shape's memory address."""
    return not any(each.typeName() in ("geometry", "geography") for each in _types_within(kind))


def _fits_arrow(kind: Any) -> bool:
    """Return whether a type is known to return from Python unchanged."""
    for each in _types_within(kind):
        if isinstance(each, T.StructType):
            if not each.names or len(set(each.names)) < len(each.names):  # a struct of joined tables may have a name twice
                return False
        elif not _is_plain_key(each) and not isinstance(each, T.MapType):
            return False
    return True


def _schema(types: list[Any]) -> Any:
    return T.StructType([T.StructField(f"_{number}", kind) for number, kind in enumerate(types)])


# ---- Quantiles of few distinct values, which Spark counts in one pass ----


def _has_few_values(stacked: Any, limit: int) -> bool:
    """Judge by the first rows, of which the driver receives only hashes. A wrong answer costs time, and changes no result."""
    head = stacked.where("value is not null").selectExpr("hash(*)").take(_HEAD_ROWS)
    return len(head) < _HEAD_ROWS or estimate_distinct(head) <= limit


def _value_counts(rows: Any, key_count: int, quantile_count: int) -> Any:
    """Return a lazy DataFrame of the keys, `source` (the value column's number), `value` and `copies`, or None if counting is slower."""
    keys, values = rows.columns[:key_count], rows.schema.fields[key_count:]
    # The columns are stacked, so one type must hold all of them exactly.
    if not any(all(isinstance(each.dataType, kind) for each in values) for kind in (T.IntegralType, T.DoubleType)):
        return None
    if len(values) == 1:
        stacked = rows.selectExpr(*keys, "0 as source", f"{values[0].name} as value")
    else:
        stacked = rows.select(*keys, F.posexplode(F.array(*(each.name for each in values))).alias("source", "value"))
    few_pairs = min(_FEW_PAIRS, _MAX_COMPARISONS // max(quantile_count, 1))
    if not _has_few_values(stacked, few_pairs if keys else _FEW_VALUES):
        return None
    return stacked.groupBy(*keys, "source", "value").agg(F.expr("count(value) as copies"))


def _counted_row(counts: Any, job: tasks.QuantileJob) -> list[Any] | None:
    """Return the quantiles of each column, or None if there are too many distinct values after all."""
    collected = counts.where("copies > 0").take(_MAX_COLLECTED + 1)
    if len(collected) > _MAX_COLLECTED:
        return None
    row: list[Any] = [None] * len(job.types)
    if not collected:
        return row
    sources, values, copies = map(np.array, zip(*collected, strict=True))
    order = np.argsort(values)
    for source in np.unique(sources):
        own = order[sources[order] == source]
        table = np.zeros_like(own), values[own], np.cumsum(copies[own], dtype="i8")
        found = quantiles_of_counts(table, 1, job.steps.q, job.steps.method)[0].ravel().tolist()
        row[source] = found if job.is_list else found[0]
    return row


def _counted_groups(counts: Any, job: tasks.QuantileJob, types: list[Any]) -> Any:
    """Return a lazy DataFrame with columns of these types.

    Python receives only the values around the quantiles. Spark's window can spill, so a group may have any number of distinct values.
    """
    keys = counts.columns[:job.key_count]
    window = f"partition by {', '.join(keys)}, source order by value rows between unbounded preceding and"
    summed = counts.selectExpr("*", f"sum(copies) over ({window} current row) as cumulative",
                               f"sum(copies) over ({window} unbounded following) as total")
    points = ", ".join(f"{each!r}d" for each in [*job.steps.q, 1.0])  # the last value tells the size of the group
    near = summed.where(f"exists(array({points}), q -> q * total >= cumulative - copies - {RANK_MARGIN} "
                        f"and q * total <= cumulative + {RANK_MARGIN})")
    # Nulls are dropped only now, so that a group without values keeps its row.
    lists = near.groupBy(*keys).agg(F.expr("sort_array(collect_list(if(copies > 0, struct(source, cumulative, value), null))) as near"))
    return lists.mapInArrow(tasks.as_task(job.finish_counted), _schema(types))


# ---- Quantiles of any values, in two passes ----


def _by_bucket(messages: Any, buckets: int) -> Any:
    return messages.repartition(1) if buckets == 1 else messages.repartition("bucket").sortWithinPartitions("bucket")


def _first_pass(rows: Any, job: tasks.QuantileJob) -> dict[int, bytes]:
    summaries = rows.mapInArrow(tasks.as_task(job.summarize), tasks.MESSAGES)
    collected = _by_bucket(summaries, job.buckets).mapInArrow(tasks.as_task(job.bound), tasks.MESSAGES).collect()
    return {row.bucket: bytes(row.data) for row in collected}


def _second_pass(rows: Any, job: tasks.QuantileJob, first_pass: dict[int, bytes], types: list[Any]) -> Any:
    """Return a lazy DataFrame with columns of these types."""
    bounds = [each for _, each in map(pickle.loads, first_pass.values()) if each is not None]
    counts = rows.mapInArrow(tasks.as_task(functools.partial(job.count, merge(bounds) if bounds else None)), tasks.MESSAGES)
    if job.key_count > 0:  # a null for each bucket has it checked even if its rows have vanished
        counts = counts.union(rows.sparkSession.range(0, job.buckets, 1, 1).selectExpr("id", "cast(null as binary)"))
    return _by_bucket(counts, job.buckets).mapInArrow(tasks.as_task(functools.partial(job.finish, first_pass)), _schema(types))


def _two_pass_row(rows: Any, job: tasks.QuantileJob, types: list[Any]) -> list[Any]:
    """Return the quantiles of each column."""
    first_pass = _first_pass(rows, job)
    if not first_pass:
        return [None] * len(types)
    try:
        found = _second_pass(rows, job, first_pass, types).collect()
    except Exception as error:  # whose class depends on the kind of session
        if tasks.CHANGED_FRAME not in str(error):
            raise
        found = []
    if not found:
        raise _engine.Error(tasks.CHANGED_FRAME)
    return list(found[0])


# ---- Quantiles ----


def _key(field: Any, position: int) -> Any:
    if not _is_plain_key(field.dataType):
        raise TypeError(f"by: {field.name!r} has the type {field.dataType.simpleString()}; give the fields of a struct as separate "
                        "columns, or cast it to string")
    column = F.col(f"_{position}")
    is_float = isinstance(field.dataType, (T.FloatType, T.DoubleType))
    return column + F.lit(0).cast(field.dataType) if is_float else column  # which turns -0.0 into 0.0


def _value(field: Any, position: int, interpolates: bool) -> tuple[Any, Any]:
    """Return the expression that is ranked, and the type of its quantiles."""
    kind, column = field.dataType, F.col(f"_{position}")
    if not isinstance(kind, _RANKABLE):
        raise TypeError(f"column: {field.name!r} has the type {kind.simpleString()}; cast it to a number, date, timestamp or day-time "
                        "interval")
    if isinstance(kind, T.FractionalType):
        return column.cast("double"), T.DoubleType()
    if isinstance(kind, T.DayTimeIntervalType):
        return column, T.DayTimeIntervalType()  # with all fields, since the result may lie between two days
    return column, T.DoubleType() if interpolates and isinstance(kind, T.IntegralType) else kind


def quantile(frame: Any, column: _Names, q: ArrayLike, *, by: _Names | None = None, method: _Method = "linear") -> Any:
    """Compute exact quantiles of columns, of all rows or per group.

    frame: a Spark DataFrame.
    column: the name of a column of numbers, dates, timestamps or day-time intervals, or a list of names.
    q: a number from 0 to 1, or a sequence of them.
    by: the name of the group column, or a list of names. Null and NaN are keys like any other.
    method: as for spiraltorch.quantile. The default is that of Spark's percentile.

    As in Spark, nulls are skipped, NaN ranks above infinity, and a group without values gives null. Numbers give doubles, except for
    integers with a method that does not interpolate. Times keep their type.

    Returns, without by, Python values as approxQuantile does: a value, a list for a sequence q, or None, and a list of these for a list
    of columns. With by, returns a DataFrame of the keys and the quantiles, which are arrays for a sequence q.

    If the first rows have few distinct numbers, Spark counts them in one pass. Other data takes two passes, with the same result. With by,
    each action on the result runs the last pass.

    Raises KeyError for an unknown column, TypeError for an unsupported type, and Error if the second pass reads different data than the
    first. With by, the action raises Spark's PythonException for the latter.
    """
    values, keys = _positions(frame, column, "column"), [] if by is None else _positions(frame, by, "by")
    interpolates = _engine.quantile(np.zeros(1, "i8"), q, method=method).dtype.kind == "f"
    points, fields = np.asarray(units.fractions(q), "f8"), frame.schema.fields
    expressions, types = zip(*(_value(fields[each], each, interpolates) for each in values), strict=True)
    rows = _numbered(_numbered(frame).select(*(_key(fields[each], each) for each in keys), *expressions))
    key_types = [fields[each].dataType for each in keys]
    steps = GroupQuantiles(points.reshape(-1).tolist(), method, "greatest")
    buckets = _shuffle_partitions(frame.sparkSession) if keys else 1
    job = tasks.QuantileJob(steps, len(keys), buckets, points.ndim > 0, [each.simpleString() for each in (*key_types, *types)])
    results = key_types + [T.ArrayType(each) if job.is_list else each for each in types]
    counts = _value_counts(rows, len(keys), points.size)
    if keys:
        found = _second_pass(rows, job, _first_pass(rows, job), results) if counts is None else _counted_groups(counts, job, results)
        return found.toDF(*(fields[each].name for each in keys + values))
    row = None if counts is None else _counted_row(counts, job)
    if row is None:
        row = _two_pass_row(rows, job, results)
    return row[0] if isinstance(column, str) else row


def median(frame: Any, column: _Names, *, by: _Names | None = None, method: _Method = "linear") -> Any:
    """Compute exact medians. For an even count, the default is the mean of the two middle values, as for Spark's median.

    Returns and raises what quantile does for q = 0.5.
    """
    return quantile(frame, column, 0.5, by=by, method=method)


# ---- Top rows ----


def _top_rows(frame: Any, n: Any, column: _Names, by: _Names, largest: bool) -> Any:
    ranked, keys = _positions(frame, column, "column"), _positions(frame, by, "by")
    if not hasattr(n, "__index__"):
        raise TypeError(f"n: expected an integer, got {type(n)}")
    n = operator.index(n)
    if n < 0:
        raise ValueError(f"n: {n}; it is at least 0")
    if n == 0:
        return frame.limit(0)
    rows, types = _numbered(frame), [field.dataType for field in frame.schema]
    names = rows.columns
    if _fits_arrow(rows.schema) and isinstance(types[ranked[0]], _RANKABLE) and all(_is_plain_key(types[each]) for each in keys):
        step = functools.partial(tasks.top_candidates, n=n, column=ranked[0], by=keys, largest=largest)
        rows = rows.mapInArrow(tasks.as_task(step), rows.schema)
    order = [(F.desc_nulls_last if largest else F.asc_nulls_last)(names[each]) for each in ranked]
    for position, (name, kind) in enumerate(zip(names, types, strict=True)):
        if _is_orderable(kind):
            if position not in ranked + keys:
                order.append(F.col(name))
        elif _has_text(kind):
            order.append(F.col(name).cast("string"))
    window = importlib.import_module("pyspark.sql").Window.partitionBy(*(names[each] for each in keys)).orderBy(*order)
    return rows.withColumn("rank", F.row_number().over(window)).where(F.col("rank") <= n).drop("rank").toDF(*frame.columns)


def nlargest(frame: Any, n: int, column: _Names, by: _Names) -> Any:
    """Select the n rows of each group with the largest values in a column. NaN ranks above infinity, and nulls come last.

    frame: a Spark DataFrame.
    column: a name, or a list of names in order of precedence.
    by: the name of the group column, or a list of names. Null and NaN are keys like any other.

    Ties are broken by the other columns from left to right, ascending with nulls first. Maps and other types without an order are compared
    as strings. Columns that contain a GEOMETRY or GEOGRAPHY take no part, so any of the rows that differ only in them may be chosen. Each
    partition sends only the n best rows of each group, and those that tie with them.

    Returns a lazy DataFrame of whole rows, in no particular order. Raises KeyError for an unknown column.
    """
    return _top_rows(frame, n, column, by, True)


def nsmallest(frame: Any, n: int, column: _Names, by: _Names) -> Any:
    """Select the n rows of each group with the smallest values in a column. Numbers come first, then NaN, then nulls.

    Breaks ties, returns a DataFrame and raises KeyError as nlargest does.
    """
    return _top_rows(frame, n, column, by, False)
