# SPDX-License-Identifier: AGPL-3.0-or-later
"""What spiraltorch.dask's quantiles hold beyond their limit on memory waits on disk, and the disk is never a reason to fail."""
import collections
import decimal
import math
import os
import pickle
import shutil
import threading
import tracemalloc
import types

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402
from dask.callbacks import Callback  # noqa: E402

from spiraltorch._partitioned import dask_groupby, dask_passes, dask_spill  # noqa: E402
from spiraltorch._partitioned.dask_spill import hold, read  # noqa: E402

ROWS, PARTS = 20_000, 8
CHUNK = 8 * ROWS  # bytes
LIMIT = 5 * CHUNK // 2
META = pd.DataFrame({"host": [0], "ms": [0.0]}).iloc[:0]
runs = collections.Counter()


@pytest.fixture(autouse=True)
def small_limit(monkeypatch, tmp_path):
    """The inputs exceed the default, although the user has set nothing. Values that earlier tests still refer to do not count."""
    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", LIMIT)
    monkeypatch.setattr(dask_spill, "_files", type(dask_spill._files)())
    runs.clear()
    with dask.config.set({"scheduler": "sync", "temporary-directory": str(tmp_path)}):
        yield


def numbers(number):
    runs[number] += 1
    return np.random.default_rng(number).random(ROWS)


def load(number, hosts=2):
    return pd.DataFrame({"host": np.arange(ROWS) % hosts, "ms": numbers(number)})


def files(hosts=2):
    return dd.from_map(load, range(PARTS), hosts=hosts, meta=META)


def calls():
    return dd.from_delayed([dask.delayed(load)(number) for number in range(PARTS)], meta=META)


def blocks(count=PARTS):
    return da.map_blocks(lambda block_id=None: numbers(block_id[0]), chunks=((ROWS,) * count,), dtype="f8", meta=np.empty(0))


def delayed_blocks(count=PARTS):
    return da.concatenate([da.from_delayed(dask.delayed(numbers)(number), (ROWS,), "f8") for number in range(count)])


def with_join(frame):
    return frame.merge(pd.DataFrame({"host": [0, 1], "rack": [7, 8]}), on="host")


def on_disk():
    return sum(file.end for file in dask_spill._files.values())


def written(x, **options):
    """Check a median, by host for a table. Returns the size of its file, and leaves in `runs` how often each part was read for it."""
    whole = x.compute()
    if isinstance(x, dd.DataFrame):
        lazy, expected = st.dask.quantile(x.ms, 0.5, by=x.host, method="lower"), whole.groupby("host").ms.quantile(0.5, "lower")
    else:
        lazy, expected = st.dask.quantile(x, 0.5, **options), st.quantile(np.asarray(whole), 0.5, **options)

    sizes = []
    runs.clear()
    with Callback(posttask=lambda *_: sizes.append(on_disk())):
        assert same_bits(lazy.compute(), expected)
    assert on_disk() == 0
    return max(sizes)


# ---- Graphs ----


@pytest.mark.parametrize("make, size", [
    pytest.param(lambda: calls().ms, PARTS * CHUNK, id="delayed column"),
    pytest.param(lambda: with_join(calls()), 2 * PARTS * CHUNK, id="call and join"),
    pytest.param(lambda: files().shuffle("ms").ms, PARTS * CHUNK, id="shuffle"),
    pytest.param(delayed_blocks, PARTS * CHUNK, id="delayed array"),
    pytest.param(lambda: delayed_blocks()[:, None] * np.ones(3), PARTS * CHUNK, id="smaller calls"),
    pytest.param(lambda: delayed_blocks()[5:], PARTS * CHUNK, id="call and slice"),
    pytest.param(lambda: da.diff(delayed_blocks()), PARTS * (CHUNK - 8), id="call and diff"),
    pytest.param(lambda: delayed_blocks()[:, None] * da.ones(2, chunks=1), 2 * PARTS * CHUNK, id="shared by chunks"),
])
def test_what_runs_once_is_written_beyond_the_limit(make, size):
    assert size - LIMIT <= written(make()) <= 1.6 * size - LIMIT / 2  # a frame may add an index
    assert runs == dict.fromkeys(range(PARTS), 1)


@pytest.mark.parametrize("make", [delayed_blocks, lambda count: delayed_blocks(count)[5:], lambda count: da.diff(delayed_blocks(count))],
                         ids=["delayed", "slice", "diff"])
def test_values_are_written_early_and_read_back_late(make):
    st.dask.quantile(make(2), 0.5).compute()  # imports
    lazy = st.dask.quantile(make(32), 0.5)
    tracemalloc.start()
    try:
        lazy.compute()
        assert tracemalloc.get_traced_memory()[1] < 20 * CHUNK
    finally:
        tracemalloc.stop()


def test_the_first_pass_waits_for_what_is_held():
    """Otherwise a scheduler would be free to write nothing before the second pass."""
    graph = dict(st.dask.quantile(delayed_blocks()[5:], 0.5).dask)
    first = [key for key in graph if key[0].startswith("sketch_of_chunk")]
    held = {key for key in graph if key[0].startswith("kept")}
    assert len(held) == PARTS and held <= {each for key in first for each in dask.core.get_dependencies(graph, key)}


def test_kept_partitions_and_small_groups_share_the_limit(monkeypatch):
    monkeypatch.setattr(dask_groupby, "_FAN_IN", 4)
    table, rows = 2 * PARTS * CHUNK, 9 * PARTS * ROWS  # a row that is sent has a value, and one byte for its group
    for limit, least, most in [(0, rows, 1.1 * rows), (1.1 * table, rows / 2, table), (2 * table, 0, 0)]:
        with dask.config.set({"spiraltorch.kept-bytes": limit}):
            assert least <= written(files(hosts=100)) <= most and runs == dict.fromkeys(range(PARTS), 1)


def test_the_second_exchange_waits_on_disk_too(monkeypatch):
    monkeypatch.setattr(dask_groupby, "_FAN_IN", 4)
    monkeypatch.setattr(dask_spill, "_MIN_BYTES", 1)
    kinds, original = set(), dask_spill._write
    monkeypatch.setattr(dask_spill, "_write", lambda call, message: (kinds.update(message.tables), original(call, message))[1])
    with dask.config.set({"spiraltorch.kept-bytes": 0}):
        assert written(files()) > 0 and {(0, "values sampled"), (0, "values inside")} <= kinds


def test_the_reserve_is_within_the_limit(monkeypatch):
    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", 4 * CHUNK)
    frame = dd.from_map(lambda number, rows: load(number).iloc[:rows], range(4), [ROWS] + [ROWS * 2 // 5] * 3, meta=META)
    assert written(with_join(frame)) > 0 and runs[0] == 1


def test_a_small_input_and_one_that_is_read_twice_are_not_written():
    assert written(delayed_blocks(2)) == 0
    for x, in_reserve in ((blocks(), 0), (files(), 1), (files().ms, 2)):
        assert written(x) == 0 and sorted(runs.values()) == [1] * in_reserve + [2] * (PARTS - in_reserve)


def test_persisted_data_and_side_inputs_are_not_written():
    assert written(blocks().persist()) == written(blocks().persist()[5:]) == written(files().persist()) == 0
    weights = da.from_delayed(dask.delayed(numbers)(0), (ROWS,), "f8")
    with dask.config.set({"spiraltorch.kept-bytes": 0}):
        assert written(da.random.RandomState(0).random_sample((4, ROWS), chunks=(1, -1)) * weights) == 0 and runs == {0: 1}


class Scaled(np.ndarray):
    scale = 1  # NumPy does not pickle the attributes of an instance


def scaled(values):
    found = values.view(Scaled)
    found.scale = 5
    return found


MARKER = object()


def with_attribute(values):
    found = pd.DataFrame({"ms": values})
    found.scale = 5
    return found


def in_arrow_chunks(values):
    arrow = pytest.importorskip("pyarrow", reason="PyArrow is not installed")
    return pd.Series(pd.arrays.ArrowExtensionArray(arrow.chunked_array(np.array_split(values, 7))))


def repeated_after_call(wrap, unwrap):
    """Return an array whose chunks are larger than the results of its delayed calls, so that those are held and `unwrap` is repeated."""
    calls = [dask.delayed(lambda number: wrap(numbers(number)))(number) for number in range(PARTS)]
    x = da.concatenate([da.from_delayed(each, (ROWS,), "f8") for each in calls])
    return x.map_blocks(lambda found: unwrap(found)[:, None] * np.ones(3), new_axis=1, chunks=(ROWS, 3), meta=np.empty((0, 0)))


@pytest.mark.parametrize("wrap, unwrap", [
    pytest.param(scaled, lambda found: np.asarray(found) * found.scale, id="subclass"),
    pytest.param(lambda values: (values, MARKER), lambda found: found[0] * (found[1] is MARKER), id="sentinel"),
    pytest.param(with_attribute, lambda found: found.ms.to_numpy() * found.scale, id="attribute of a frame"),
])
def test_a_repeated_task_gets_objects_that_pickling_would_change(wrap, unwrap):
    assert written(repeated_after_call(wrap, unwrap)) == 0 and runs == dict.fromkeys(range(PARTS), 1)


@pytest.mark.parametrize("wrap, unwrap", [
    pytest.param(lambda values: np.ma.array(values, "f4"), lambda found: (found - found.mean()).filled(), id="no mask"),
    pytest.param(lambda values: np.ma.masked_less(values, 0.1).reshape(50, 20, 20).transpose(1, 2, 0),
                 lambda found: (found / found.sum(2, keepdims=True)).filled(0).ravel(), id="strides of a masked array"),
    pytest.param(in_arrow_chunks, lambda found: (found - found.mean()).to_numpy("f8"), id="chunks of an Arrow column"),
])
def test_a_repeated_sum_of_a_written_value_rounds_as_the_first_did(wrap, unwrap):
    assert written(repeated_after_call(wrap, unwrap)) > 0 and runs == dict.fromkeys(range(PARTS), 1)


def test_a_value_that_dask_cannot_measure_stays_in_memory():
    cycle = []
    cycle.append(cycle)
    assert hold("cycle", 0, cycle) is cycle
    assert written(repeated_after_call(lambda values: (values, cycle), lambda found: found[0])) == 0


def test_a_result_can_be_computed_twice_and_on_threads(tmp_path):
    frame = with_join(calls())
    lazy = st.dask.quantile(frame.ms, 0.5, by=frame.host)
    assert on_disk() == 0
    assert lazy.compute().equals(lazy.compute(scheduler="threads", num_workers=4))
    assert runs == dict.fromkeys(range(PARTS), 2) and os.listdir(tmp_path) == []


# ---- Single values ----


def test_memory_is_given_back_and_the_file_goes_with_its_last_value(tmp_path):
    value = numbers(0)
    first, second, third = (hold("given back", CHUNK, value) for _ in range(3))
    raw = dask_spill._files["given back"].raw
    assert read(first) is value and read(second) is not value and os.listdir(tmp_path) == []

    del first, second
    assert "given back" not in dask_spill._in_memory and read(hold("given back", CHUNK, value)) is value
    assert same_bits(read(third), value)
    del third
    assert raw.closed


@pytest.mark.parametrize("limit", [0, CHUNK])
def test_a_held_value_is_pickled_with_its_data(limit):
    assert same_bits(pickle.loads(pickle.dumps(hold("pickled", limit, numbers(0)))), numbers(0))


@pytest.mark.parametrize("view", [
    lambda x: x.T, lambda x: x.transpose(1, 0, 2), lambda x: x[:, 1:, :-1], lambda x: x[::-1, :, ::-2], lambda x: x.view("M8[s]")[..., 1:],
    lambda x: np.broadcast_to(x[:, :1], x.shape), lambda x: x.astype("O")[..., ::2].copy(),
])
def test_an_array_keeps_its_strides(view):
    value = view(numbers(0).reshape(50, 20, 20))
    found = read(hold("strides", 0, value))
    assert found is not value and found.strides == value.strides and found.dtype == value.dtype and np.array_equal(found, value)


@pytest.mark.parametrize("make", [
    lambda x: x.astype(str), lambda x: x.astype("string"), lambda x: x.astype("category"), lambda x: x.astype("Int64"),
    lambda x: pd.to_datetime(x, utc=True).dt.tz_convert("Europe/Oslo"), lambda x: pd.to_datetime(x, unit="D").dt.date,
    lambda x: pd.to_datetime(x, unit="D").dt.to_period("M"), lambda x: pd.cut(x, 3), lambda x: x.map(decimal.Decimal),
])
def test_the_usual_types_of_keys_are_written(make):
    value = make(pd.Series(np.arange(2000) % 50)).to_frame("key").assign(ms=1.0)
    found = read(hold("keys", 0, value))
    assert found is not value and found.equals(value)


def test_the_attributes_that_pandas_sets_do_not_keep_a_table_in_memory():
    frame = load(0).assign(name="text")
    frame.attrs["unit"] = "ms"
    column = frame["name"]
    assert column.str is not None and frame.plot is not None  # pandas may cache these as attributes
    for value in (frame, column, frame[frame.host == 1], pickle.loads(pickle.dumps(frame))):
        assert read(hold("attributes", 0, value)) is not value


def test_a_masked_array_keeps_its_options():
    value = np.ma.array(numbers(0), mask=numbers(1) < 0.5, fill_value=-1, hard_mask=True)
    found, constant = read(hold("masked", 0, (value, np.ma.masked)))
    assert found is not value and found.hardmask and same_bits(found.filled(), value.filled()) and constant is np.ma.masked


def test_the_usual_nans_keep_their_identity():
    value = pd.Series(["text", np.nan, math.nan] * 1000, dtype=object)
    found = read(hold("nans", 0, value))
    assert found is not value and found[1] is np.nan and found[2] is math.nan


class Unreadable:
    __module__ = "numpy"  # so that it is not refused before it is pickled

    def __reduce__(self):
        return int, ("no number",)


def test_what_cannot_or_need_not_be_written_stays(tmp_path):
    np.save(tmp_path / "mapped.npy", numbers(0))
    mapped = np.load(tmp_path / "mapped.npy", mmap_mode="r")
    for value in ([numbers(0), threading.Lock()], [numbers(0), Unreadable()], numbers(0)[::5], numbers(0)[:500], mapped):
        assert hold("stays", 0, value) is value
    assert read(hold("stays", 0, copy := mapped.copy())) is not copy


def test_a_missing_folder_is_no_error(tmp_path):
    with dask.config.set({"temporary-directory": str(tmp_path / "missing")}):
        assert written(with_join(calls())) == 0


def test_the_file_is_in_the_temporary_directory_of_dask(tmp_path):
    if not os.path.isdir("/proc/self/fd"):
        pytest.skip("only Linux shows where an unnamed file is")
    held = hold("folder", 0, numbers(0))
    assert os.readlink(f"/proc/self/fd/{dask_spill._files['folder'].raw.fileno()}").startswith(str(tmp_path.resolve())) and held


def test_all_calls_together_take_half_of_the_free_space(monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: types.SimpleNamespace(free=7 * CHUNK - on_disk()))
    value = numbers(0)
    held = [hold(f"call {number % 2}", 0, value) for number in range(5)]
    assert [each is value for each in held] == [False] * 3 + [True] * 2


def test_a_failed_write_spoils_no_other_value():
    resource = pytest.importorskip("resource", reason="this system cannot limit the size of a file")
    values, before = [numbers(number) for number in range(3)], resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (2 * CHUNK - 100, before[1]))
    try:
        held = [hold("failed", 0, value) for value in values[:2]]
        first = read(held[0])
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)

    held.append(hold("failed", 0, values[2]))
    assert [each is value for each, value in zip(held, values, strict=True)] == [False, True, False]
    assert same_bits((first, *map(read, held)), (values[0], *values))
