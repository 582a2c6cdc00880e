#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times top-k and quantiles by group, compared with polars, DuckDB and pandas, and prints Markdown tables.

A speedup is the best peer's time divided by SpiralTorch's. Times are the least of interleaved runs. Every result is checked.
Each peer gets its data in its own memory format, and the fastest of several ways to write the query. The command-line part times our whole
process, but only the query of the peers, without starting Python.

usage: PYTHONPATH=build/release/python python3 bench/order_statistics/groups.py [segments] [keys] [large] [zipf] [tables] [cli] ...
"""
from __future__ import annotations

import argparse
import importlib
import importlib.metadata
import io
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import cores
import numpy as np
from report import print_summary, print_table, print_versions
from selection.sweep import HOPELESS, OURS

PEERS = ["polars", "duckdb", "pyarrow", "pandas"]
try:
    pl, duckdb, pa, pd = map(importlib.import_module, PEERS)
except ModuleNotFoundError:
    sys.exit(f"a peer is missing: pip install {' '.join(PEERS)}")
st = importlib.import_module("spiraltorch")

ROWS = 2_000_000
LARGE_ROWS = 10_000_000
ZIPF_ROWS = 6_000_000
TABLE_ROWS = 1_000_000


class Case(NamedTuple):
    name: str
    calls: dict[str, Callable[[], Any]]  # a peer's variants are named "peer: variant"
    numbers: Callable[[Any], Any]  # extracts the selected values from our result


def connect(table: Any = None) -> Any:
    database = duckdb.connect(config={} if cores.ALL_CORES else {"threads": 1})
    database.execute("set enable_progress_bar = false")
    if table is not None:
        database.from_arrow(table).create("t")
    return database


def segment_cases(length: int, k: int, dtype: str) -> Iterator[Case]:
    random = np.random.default_rng(0)
    lengths = np.maximum(random.poisson(length, ROWS // length), 1)
    offsets = np.concatenate([[0], lengths.cumsum()])
    x = random.standard_normal(offsets[-1]).astype(dtype)
    frame = pl.DataFrame({"key": pl.Series(np.repeat(np.arange(len(lengths)), lengths)).set_sorted(), "x": x})
    lists = pl.Series("x", pa.LargeListArray.from_arrays(offsets, x))
    name = f"groups of about {length}, {dtype}"
    yield Case(f"top {k}, {name}", {OURS: lambda: st.topk(x, k, offsets=offsets),
                                    "polars: group_by": lambda: frame.group_by("key").agg(pl.col("x").top_k(k))["x"],
                                    "polars: list.eval": lambda: lists.list.eval(pl.element().top_k(k)),
                                    "polars: list.sort": lambda: lists.list.sort(descending=True).list.head(k)},
               lambda found: found.values[found.indices >= 0])
    yield Case(f"median, {name}", {OURS: lambda: st.median(x, offsets=offsets, method="linear"),
                                   "polars: group_by": lambda: frame.group_by("key").agg(pl.col("x").median())["x"],
                                   "polars: list.median": lists.list.median}, lambda found: found)


def segments(_: argparse.Namespace) -> Iterator[Case]:
    for length, k in ((20, 3), (500, 3), (500, 15)):
        for dtype in ("float32", "float64"):
            yield from (case for case in segment_cases(length, k, dtype) if k == 3 or case.name.startswith("top"))


def key_cases(groups: int, kind: str, rows: int = ROWS, has_heavy_key: bool = False, exponent: float | None = None, *,
              has_pandas: bool = False) -> Iterator[Case]:
    random = np.random.default_rng(0)
    codes, x = random.integers(0, groups, rows), random.standard_normal(rows)
    if has_heavy_key:
        codes[random.random(rows) < 0.5] = 0
    if exponent is not None:
        codes = random.permutation(groups)[random.zipf(exponent, rows) % groups]
    distinct = {"integers": lambda: np.arange(groups), "64-bit hashes": lambda: random.integers(0, 2**63, groups),
                "short strings": lambda: [f"user{i}" for i in range(groups)],
                "long strings": lambda: [f"customer.{i}@example.com" for i in range(groups)]}[kind]()
    table = pa.table({"key": pa.array(distinct).take(codes), "x": x})
    frame, database = pl.from_arrow(table), connect(table)
    name = f"{groups:,} keys, {kind}{', one with half the rows' * has_heavy_key}"
    if exponent is not None:
        name = f"exponent {exponent}, {kind}"
    top: dict[str, Callable[[], Any]] = {}
    median = top.copy()
    if has_pandas:
        data = table.to_pandas()
        top["pandas: head"] = lambda: data.sort_values("x", ascending=False).groupby("key", sort=False).head(3)["x"]
        top["pandas: rank"] = lambda: data["x"][data.groupby("key", sort=False)["x"].rank("first", ascending=False) <= 3]
        median["pandas"] = lambda: data.groupby("key", sort=False)["x"].median()
    yield Case(f"top 3, {name}", {OURS: lambda: st.topk(table["x"], 3, by=table["key"]), **top,
                                  "polars": lambda: frame.group_by("key").agg(pl.col("x").top_k(3))["x"],
                                  "duckdb": lambda: database.sql("select key, max(x, 3) as x from t group by key").to_arrow_table()["x"]},
               lambda found: found.values[found.indices >= 0])
    yield Case(f"median, {name}", {OURS: lambda: st.quantile(table["x"], 0.5, by=table["key"]), **median,
                                   "polars": lambda: frame.group_by("key").agg(pl.col("x").median())["x"],
                                   "duckdb": lambda: database.sql("select key, median(x) as x from t group by key").to_arrow_table()["x"]},
               lambda found: found.values)


def keys(_: argparse.Namespace) -> Iterator[Case]:
    for groups in (1000, 100_000):
        for kind in ("integers", "64-bit hashes", "short strings", "long strings"):
            yield from (case for case in key_cases(groups, kind) if case.name.startswith("top") or kind in ("integers", "short strings"))


def large(_: argparse.Namespace) -> Iterator[Case]:
    for groups, kind in ((1000, "64-bit hashes"), (200_000, "64-bit hashes"), (200_000, "short strings"), (1_000_000, "64-bit hashes"),
                         (1_000_000, "integers")):
        yield from key_cases(groups, kind, LARGE_ROWS)
    yield from key_cases(200_000, "64-bit hashes", LARGE_ROWS, has_heavy_key=True)


def zipf(_: argparse.Namespace) -> Iterator[Case]:
    for exponent in (1.1, 1.35, 1.6):
        for kind in ("integers", "64-bit hashes", "short strings"):
            yield from key_cases(200_000, kind, ZIPF_ROWS, exponent=exponent)


def table_case(name: str, columns: dict[str, Any], by: list[str]) -> Case:
    """Our call gets the pandas frame."""
    frame, names = pl.DataFrame(columns), [name for name in columns if name not in by]
    table = frame.to_pandas()
    values = names if len(names) > 1 else names[0]
    return Case(name, {OURS: lambda: st.median(table[values], by=[table[key] for key in by], method="linear", nan="omit"),
                       "polars": lambda: frame.group_by(by).median().select(names),
                       "pandas": lambda: table.groupby(by, sort=False)[values].median()}, lambda found: found.values.ravel())


def tables(_: argparse.Namespace) -> Iterator[Case]:
    random = np.random.default_rng(0)
    values = {f"x{i}": random.standard_normal(TABLE_ROWS) for i in range(10)}
    for first, second in ((100_000, 12), (1100, 1100)):
        pairs = {"a": random.integers(0, first, TABLE_ROWS), "b": random.integers(0, second, TABLE_ROWS)}
        yield table_case(f"two keys, {first:,} x {second:,}", {**pairs, "x": values["x0"]}, ["a", "b"])
    for groups in (100, 1000, 100_000):
        users = pl.Series([f"user{i}" for i in range(groups)]).gather(random.integers(0, groups, TABLE_ROWS))
        yield table_case(f"ten columns, {groups:,} strings", {"key": users, **values}, ["key"])


def cli(options: argparse.Namespace) -> Iterator[Case]:
    random = np.random.default_rng(0)
    with tempfile.TemporaryDirectory() as folder:
        path, output = f"{folder}/requests.csv", pathlib.Path(folder, "output.csv")
        users = pl.Series([f"user{i}" for i in range(200_000)]).gather(random.integers(0, 200_000, options.cli_rows))
        pl.DataFrame({"id": np.arange(len(users)), "key": users, "x": random.lognormal(3, 1, len(users)).round(3)}).write_csv(path)
        database, x = connect(), pl.col("x")

        def ours(arguments: str) -> pathlib.Path:
            threads = [] if cores.ALL_CORES else ["--threads", "1"]
            with output.open("wb") as file:
                subprocess.run([options.program, *arguments.split(), *threads, "--by", "key", path], stdout=file, check=True)
            return output

        def polars(query: Any, engine: str) -> Any:
            found = query.collect(engine=engine)
            found.write_csv(io.BytesIO())
            return found["x"]

        def case(name: str, arguments: str, query: Any, sql: str) -> Case:
            return Case(f"{name}, 200,000 keys", {OURS: lambda: ours(arguments),
                                                  "polars: streaming": lambda: polars(query, "streaming"),
                                                  "polars: in-memory": lambda: polars(query, "in-memory"),
                                                  "duckdb": lambda: database.sql(sql.format(f"read_csv('{path}')")).to_arrow_table()["x"]},
                        lambda found: [float(line.split()[-1]) for line in found.read_text().splitlines()])

        grouped = pl.scan_csv(path).group_by("key")
        yield case("p99", "quantile -p 99 -c x", grouped.agg(x.quantile(0.99, "linear")),
                   "select key, quantile_cont(x, 0.99) as x from {} group by key")
        yield case("top 10 by count", "topk -k 10 --each count", grouped.len("x").top_k(10, by="x"),
                   "select key, count(*) as x from {} group by key order by x desc limit 10")
        yield case("top 3 per key", "topk -k 3 -c x", grouped.agg(x.top_k(3)).explode("x"),
                   "select key, unnest(max(x, 3)) as x from {} group by key")


def numbers_of(result: Any) -> Any:
    if isinstance(result, (pl.DataFrame, pd.DataFrame, pd.Series)):
        return result.to_numpy().ravel()
    column = pl.Series(result)
    return (column.explode() if column.dtype == pl.List else column).to_numpy()


def measure(case: Case, repeats: int) -> dict[str, float]:
    expected, times = np.sort(case.numbers(case.calls[OURS]())), {}
    for name, call in case.calls.items():
        times[name], result = cores.timed(call)
        if name != OURS:
            found = np.sort(numbers_of(result))
            if found.shape != expected.shape or not np.allclose(found, expected, rtol=1e-5, atol=1e-6):
                sys.exit(f"{case.name}: {name} has another result")
    for repeat in range(1, repeats):
        limit = (2 if repeat == 1 else 1) * HOPELESS * min(seconds for name, seconds in times.items() if name != OURS)
        times |= {name: min(seconds, cores.timed(case.calls[name])[0])
                  for name, seconds in times.items() if name == OURS or seconds <= limit}
    best: dict[str, float] = {}
    for name, seconds in times.items():
        best[name.partition(":")[0]] = min(seconds, best.get(name.partition(":")[0], seconds))
    return best


def report(part: str, cases: Iterator[Case], options: argparse.Namespace) -> list[dict[str, Any]]:
    peers = {"segments": ["polars"], "tables": ["polars", "pandas"]}.get(part, ["polars", "duckdb"])
    times = {case.name: measure(case, options.repeats) for case in cases if options.match in case.name}
    speedups = {name: min(seconds[peer] for peer in peers) / seconds[OURS] for name, seconds in times.items()}
    if times:
        print_versions(*peers)
        print_table(["Case", "SpiralTorch (ms)", *(f"{peer} (ms)" for peer in peers), "Speedup"],
                    ([name, *(seconds[who] * 1e3 for who in (OURS, *peers)), speedups[name]] for name, seconds in times.items()))
        print_summary(speedups)
    return [{"part": part, "case": name, "seconds": seconds, "speedup": speedups[name]} for name, seconds in times.items()]


def main() -> None:
    parts = {part.__name__: part for part in (segments, keys, large, zipf, tables, cli)}
    parser = argparse.ArgumentParser(allow_abbrev=False, description=(__doc__ or "").rpartition("usage:")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; the default is all")
    parser.add_argument("--match", default="", help="run only the cases whose name contains this text")
    parser.add_argument(cores.OPTION, action="store_true", help="measure wall time on all cores, instead of CPU time on one thread")
    parser.add_argument("--repeats", type=int, default=4)
    parser.add_argument("--program", default=shutil.which("spiraltorch") or "build/release/spiraltorch")
    parser.add_argument("--cli-rows", type=int, default=4_000_000)
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="also write the versions, times and speedups to this file")
    options = parser.parse_args()
    if not set(options.parts) <= set(parts) or options.repeats < 1:
        parser.error(f"the parts are {', '.join(parts)}, and --repeats must be at least 1")
    versions = {OURS: st.__version__, **{name: importlib.metadata.version(name) for name in PEERS}}
    if not cores.ALL_CORES:
        st.set_num_threads(1)
    results = [result for name in options.parts or parts for result in report(name, parts[name](options), options)]
    if not results:
        parser.error(f"--match: no case has {options.match!r} in its name")
    if options.json:
        options.json.write_text(json.dumps({"versions": versions, "results": results}, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
