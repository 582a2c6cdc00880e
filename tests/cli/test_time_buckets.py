# SPDX-License-Identifier: AGPL-3.0-or-later
"""--bucket, with datetime and NumPy as the reference."""
import collections
import datetime
import json
import random

import numpy as np
import pytest
from cli_program import error, run

START = 1709251200 - 600  # ten minutes before 2024-03-01
INDIA = datetime.timezone(datetime.timedelta(hours=5, minutes=30))


def moment(seconds, zone=datetime.timezone.utc):
    return datetime.datetime.fromtimestamp(seconds, zone)


def key(seconds, length=60):
    return f"{moment(seconds // length * length):%Y-%m-%dT%H:%M:%SZ}"


# A header, a line's text, the columns of the time, the route and the number, and the expected note.
NAMES = "t", "r", "ms"
FORMATS = {
    "rfc3339": ("", lambda t, r, ms: json.dumps({"t": moment(t + 0.999, INDIA).isoformat(), "r": r, "ms": ms}), NAMES, ""),
    "seconds": ("", lambda t, r, ms: json.dumps({"t": t + 0.5, "r": r, "ms": ms}), NAMES, "read as seconds since 1970"),
    "milliseconds": ("", lambda t, r, ms: f"t={t}999 r={r} ms={ms}", NAMES, "read as milliseconds since 1970"),
    "nanoseconds": ("t,r,ms\n", lambda t, r, ms: f"{t}999999999,{r},{ms}", NAMES, "read as nanoseconds since 1970"),
    "common": ("", lambda t, r, ms: f'::1 - - [{moment(t, INDIA):%d/%b/%Y:%T %z}] "GET {r} HTTP/1.1" 200 {ms}', ("4", "7", "-1"), ""),
    "two words": ("", lambda t, r, ms: f"{moment(t):%F %T},123 {r} {ms}", ("1", "3", "4"), "has no time zone, so it was read as UTC"),
    "w3c": ("#Fields: date time r ms\n", lambda t, r, ms: f"{moment(t):%F %T} {r} {ms}", ("date", "r", "ms"), "read as UTC"),
}


@pytest.mark.parametrize("name", FORMATS)
def test_percentiles_and_counts_per_minute_in_time_order(tmp_path, name):
    header, write, (time, route, column), note = FORMATS[name]
    rng, groups, path = random.Random(1), collections.defaultdict(list), tmp_path / "log"
    rows = [(START + rng.randrange(1200), rng.choice(["/a", "/b"]), rng.randrange(1000)) for _ in range(12000)]
    path.write_text(header + "".join(write(*row) + "\n" for row in rows))
    for seconds, uri, ms in rows:
        groups[key(seconds), uri].append(ms)
    done, other = (run("quantile", "-p", 99, "-c", column, "--by", f"{time},{route}", "--bucket", "1m", "--threads", n, path, check=0)
                   for n in (1, 3))
    assert (done.out, done.err) == (other.out, other.err) and note in done.err and done.err.count("\n") == bool(note)
    found = [line.split("\t") for line in done.out.splitlines()]
    assert [tuple(row[:2]) for row in found] == sorted(groups, key=lambda group: group[0])
    np.testing.assert_allclose([float(row[2]) for row in found], [np.percentile(groups[tuple(row[:2])], 99) for row in found])
    counts = collections.Counter(key(row[0], 300) for row in rows)
    out = run("topk", "-k", 3, "--by", time, "--bucket", "5m", "--each", "count", path, check=0).out
    assert [line.split("\t")[2:] for line in out.splitlines()] == [[start, str(count)] for start, count in sorted(counts.most_common(3))]


def test_buckets_that_do_not_fit_in_memory_are_in_time_order(tmp_path):
    (tmp_path / "log").write_text("t,ms\n" + "120,3\n0,1\n60,2\n" * 400_000)
    out = run("quantile", "-p", "min,max", "-c", "ms", "--by", "t", "--bucket", "1m", "--epoch", "s", tmp_path / "log", check=0).out
    assert out == "".join(f"{key(60 * i)}\t{i + 1}\t{i + 1}\n" for i in range(3))


def per_bucket(time, *options, length="1h"):
    return run("quantile", "-p", 50, "-c", "ms", "--by", "t", "--bucket", length, *options, input=f"t,ms\n{time},1\n")


@pytest.mark.parametrize("time, options, length, start", [
    ("-1", ["--epoch", "ms"], "1h", "1969-12-31T23:00:00Z"), ("1709251200", ["--epoch", "ms"], "1d", "1970-01-20T00:00:00Z"),
    ("2024-03-03T23:00:00Z", [], "7d", "2024-02-26T00:00:00Z"), ("01/03/2024 12:30", ["--type", "dmy"], "1h", "2024-03-01T12:00:00Z"),
    ("1709251199.999999999", [], "1h", "2024-02-29T23:00:00Z"), ("1.7092512e9", [], "1h", "2024-03-01T00:00:00Z"),
    ("-0.5", ["--epoch", "s"], "1h", "1969-12-31T23:00:00Z"), ("5000000003000000000", [], "1s", "2128-06-11T08:53:23Z"),
    ("202403011230", ["--time-format", "%Y%m%d%H%M"], "1h", "2024-03-01T12:00:00Z")])
def test_options_describe_the_times(time, options, length, start):
    assert per_bucket(time, *options, length=length).out == f"{start}\t1\n"


@pytest.mark.parametrize("time, options, message", [
    ("86400000", [], "--epoch s, ms, us or ns"), ("170925120000", [], "no clear unit"), ("01/03/2024 12:30", [], "--type dmy"),
    ("/a", [], 'line 2, field t: "/a" is not a timestamp'), ("1e15", ["--epoch", "s"], "beyond the years"),
    ("2024-03-01 12:00:00 CST", [], "no fixed offset; write one such as +0200; --time-format '%Y-%m-%d %H:%M:%S CST'"),
    ("", ["--missing", "error"], "is missing"), ("1", ["--epoch", "h"], "--epoch: must be")])
def test_unclear_times_are_rejected(time, options, message):
    done = per_bucket(time, *options)
    assert done.out == "" and message in done.err


@pytest.mark.parametrize("length", ["", "60", "0s", "-1m", "1500ms", "1M", "1y", "1:30"])
def test_unclear_lengths_are_rejected(length):
    assert "--bucket: " in per_bucket("2024-03-01", length=length).err


def test_options_that_need_others():
    assert "--by time" in error("quantile", "--bucket", "1m", input="1\n", status=2)
    assert "--bucket 1m" in error("quantile", "--epoch", "s", input="1\n", status=2)
    assert "--each count" in error("topk", "-c", 2, "--by", 1, "--bucket", "1m", input="1,2\n", status=2)


def test_records_without_a_time_come_last():
    done = run("quantile", "-p", 50, "-c", "ms", "--by", "t", "--bucket", "1h", input="ms,t\n1,\n5,2024-03-01T12:00:00Z\n3,2024-03-01T1")
    assert done.out == "2024-03-01T12:00:00Z\t5\n\t2\n" and "2 records have no t" in done.err


@pytest.mark.parametrize("command, values", [("topk", ["50", "99"]), ("bottomk", ["50", "5"])])
def test_the_help_states_the_order_of_selected_buckets(command, values):
    text = "t,ms\n2024-03-01T12:01:05Z,50\n2024-03-01T12:02:05Z,5\n2024-03-01T12:03:05Z,99\n"
    done = run(command, "-k", 2, "-c", "ms", "--by", "t", "--bucket", "1m", "--each", "max", input=text, check=0)
    assert [line.split("\t")[3] for line in done.out.splitlines()] == values
    assert "selected buckets are printed in time order" in run(command, "--help", check=0).out


@pytest.mark.parametrize("route, line", [("a", 3), ('"a"', 3), ('"a\nb"', 4)])
def test_the_note_on_a_last_line_without_a_line_break_names_that_line(route, line):
    text = f"r,ms,t\n{route},1,2024-03-01T00:00:00\nb,2,2024-03-01T00:00:01"
    assert f"line {line}: has no line break" in run("quantile", "-c", "ms", "--by", "t", "--bucket", "1m", input=text, check=0).err
