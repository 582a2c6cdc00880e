# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which tasks run once and which twice in the two passes of spiraltorch.dask's quantiles."""
import collections

import numpy as np
import pytest

import spiraltorch as st

dask = pytest.importorskip("dask", reason="Dask is not installed")
pd = pytest.importorskip("pandas", reason="pandas is not installed")

import dask.array as da  # noqa: E402
import dask.dataframe as dd  # noqa: E402
from chunkings import same_bits  # noqa: E402
from dask.callbacks import Callback  # noqa: E402

from spiraltorch._partitioned import dask_passes, dask_spill  # noqa: E402

ROWS, PARTS = 2200, 6
META = pd.DataFrame({"host": [0], "ms": [0.0]}).iloc[:0]
runs = collections.Counter()


@pytest.fixture(autouse=True)
def counted_anew():
    runs.clear()
    with dask.config.set(scheduler="sync"):
        yield


@pytest.fixture
def large(monkeypatch):
    """Any input exceeds the default, although the user has set nothing."""
    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", 0)


def kept_bytes(size):
    return dask.config.set({"spiraltorch.kept-bytes": size})


def numbers(number, rows=ROWS):
    runs[number] += 1
    return np.random.default_rng(number).random(rows)


def load(number, rows=ROWS):
    return pd.DataFrame({"host": np.arange(rows) % 2, "ms": numbers(number, rows)})


def files():
    return dd.from_map(load, range(PARTS), meta=META)


def calls(key=lambda number: None):
    return dd.from_delayed([dask.delayed(load)(number, dask_key_name=key(number)) for number in range(PARTS)], meta=META)


def blocks():
    return da.map_blocks(lambda block_id=None: numbers(block_id[0]), chunks=((ROWS,) * PARTS,), dtype="f8", meta=np.empty(0))


def delayed_blocks(key=lambda number: None):
    parts = [dask.delayed(numbers)(number, dask_key_name=key(number)) for number in range(PARTS)]
    return da.concatenate([da.from_delayed(part, (ROWS,), "f8") for part in parts])


def readings(x, is_grouped=False):
    """Check a median, and return how often each counted function ran for it."""
    values = x.ms if isinstance(x, dd.DataFrame) else x
    lazy = st.dask.median(values, by=x.host if is_grouped else None, method="lower")
    runs.clear()
    found, counts = lazy.compute(), dict(runs)
    whole = x.compute()
    if is_grouped:
        assert found.tolist() == whole.groupby("host").ms.quantile(0.5, interpolation="lower").tolist()
    else:
        assert same_bits(found, st.median(np.asarray(whole.ms if values is not x else whole), method="lower"))
    return counts


def each(times):
    return dict.fromkeys(range(PARTS), times)


def with_isin(frame):
    return frame[frame.host.isin([0, 1])]


def with_join(frame):
    return frame.merge(pd.DataFrame({"host": [0, 1], "rack": [7, 8]}), on="host")


INPUTS = {
    "array": (blocks, False), "overlap": (lambda: blocks().map_overlap(np.negative, 1, "none", dtype="f8"), False),
    "column": (files, False), "groups": (files, True), "isin": (lambda: with_isin(files()), True),
    "split": (lambda: files().repartition(npartitions=2 * PARTS), True),
    "delayed column": (calls, False), "delayed join": (lambda: with_join(calls()), True), "delayed array": (delayed_blocks, False),
}


@pytest.mark.parametrize("name", INPUTS)
def test_a_small_input_is_read_once_and_a_large_one_twice(name):
    make, is_grouped = INPUTS[name]
    assert readings(make(), is_grouped) == each(1)
    with kept_bytes("10 kB"):
        assert readings(make(), is_grouped) == each(2)


def test_an_array_is_kept_up_to_the_limit_however_it_is_chunked():
    x = da.concatenate([blocks(), da.ones(20 * ROWS, chunks=-1).map_blocks(lambda _: numbers(9, 20 * ROWS), meta=np.empty(0))])
    for limit, times in [(x.nbytes, 1), (x.nbytes - 1, 2)]:
        with kept_bytes(limit):
            assert readings(x) == each(times) | {9: times}


def test_a_table_keeps_the_partitions_that_are_within_their_share():
    frame = dd.from_map(load, range(3), [ROWS, 10 * ROWS, ROWS], meta=META)
    with kept_bytes(3 * 20 * ROWS):
        assert readings(frame) == readings(frame, True) == {0: 1, 1: 2, 2: 1}
        assert readings(frame.repartition(npartitions=6), True)[1] == 2


STEPS = {
    "nothing": lambda frame: frame, "filter": lambda frame: frame[frame.ms >= 0], "isin": with_isin, "join": with_join,
    "concat": lambda frame: dd.concat([frame, dd.from_pandas(pd.DataFrame({"host": [0, 1], "ms": 0.5}), npartitions=1)]),
    "split": lambda frame: frame.repartition(npartitions=2 * PARTS), "merged": lambda frame: frame.repartition(npartitions=PARTS // 2),
}


@pytest.mark.parametrize("is_grouped", [False, True])
@pytest.mark.parametrize("step", STEPS.values(), ids=STEPS)
class TestOneRuleForEveryGraph:
    @pytest.mark.usefixtures("large")
    def test_a_delayed_call_runs_once(self, step, is_grouped):
        assert readings(step(calls()), is_grouped) == each(1)

    @pytest.mark.usefixtures("large")
    def test_another_function_is_repeated(self, step, is_grouped):
        assert readings(step(files()), is_grouped) == each(2)

    def test_a_small_uneven_table_is_computed_once(self, step, is_grouped, monkeypatch):
        sizes = [20 * ROWS] + [ROWS // 10] * (PARTS - 1)
        row_bytes = 24 if is_grouped else 16  # a value, an index, and with by= a key
        monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", 1.05 * row_bytes * sum(sizes))
        assert readings(step(dd.from_map(load, range(PARTS), sizes, meta=META)), is_grouped) == each(1)


@pytest.mark.usefixtures("large")
def test_in_a_large_array_only_delayed_calls_run_once():
    assert readings(delayed_blocks()) == readings(delayed_blocks()[5:]) == each(1)
    assert readings(blocks() * da.ones(3).sum()) == readings(blocks()[5:]) == each(2)


@pytest.mark.parametrize("kind", ["csv", "parquet"])
def test_large_files_are_not_held(tmp_path, monkeypatch, kind):
    def is_dropped(frame):
        kept = results_of("kept", st.dask.median(frame.ms, by=frame.host, method="lower"))
        return len(kept) == PARTS and all(isinstance(one, list) and one == [] for one in kept)

    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", 1)
    if kind == "parquet":
        pytest.importorskip("pyarrow")
    for number in range(PARTS):
        getattr(load(number), f"to_{kind}")(tmp_path / f"{number}.{kind}", index=False)
    table = getattr(dd, f"read_{kind}")(str(tmp_path / f"*.{kind}"))
    assert is_dropped(with_isin(table[table.host >= 0]))
    frame = with_join(with_isin(table))
    assert is_dropped(frame)
    assert is_dropped(frame.map_partitions(lambda part: part.assign(ms=-part.ms)))


@pytest.mark.usefixtures("large")
def test_a_random_generator_in_a_task_needs_persist():
    def draw():
        return da.random.default_rng(0).choice(10**6, size=PARTS * ROWS, chunks=ROWS)[5:]

    with pytest.raises(st.Error, match=r"persist\(\)"):
        st.dask.median(draw(), method="lower").compute()
    assert st.dask.median(draw().persist(), method="lower").compute() == np.quantile(draw().compute(), 0.5, method="lower")


@pytest.mark.usefixtures("large")
def test_a_small_factor_of_the_user_does_not_hold_the_product():
    product = blocks().rechunk(ROWS * 3 // 2)[:, None] * np.ones(20)
    assert readings(product.map_blocks(counted("after"), meta=np.empty((0, 0))))["after"] == 2 * product.npartitions


@pytest.mark.usefixtures("large")
def test_delayed_calls_with_tuples_as_keys_run_once():
    def key(number):
        return "load", number

    assert readings(calls(key)) == readings(with_join(calls(key)), True) == each(1)
    assert readings(delayed_blocks(key) * 2) == each(1)


@pytest.mark.usefixtures("large")
def test_delayed_calls_that_dask_has_fused_run_once():
    assert readings(dd.from_dask_array(delayed_blocks(), columns="ms").to_frame()) == each(1)
    assert readings(dask.optimize(delayed_blocks() + 1)[0]) == each(1)
    assert readings(dask.optimize(blocks() + 1)[0]) == each(2)
    assert readings(dd.from_dask_array(delayed_blocks(lambda number: ("load", number)), columns="ms").to_frame()) == each(1)


@pytest.mark.usefixtures("large")
def test_delayed_calls_of_an_optimized_table_run_once():
    frame = calls(lambda number: ("load", number)).map_partitions(lambda part: part, meta=META)
    again = dd.from_delayed(frame.to_delayed(), meta=META)
    assert readings(again) == readings(with_join(again), True) == readings(with_join(dask.optimize(frame)[0]), True) == each(1)


def test_the_reserve_has_the_default_limit(monkeypatch):
    frame = dd.from_map(load, range(PARTS), [10 * ROWS] * 2 + [ROWS] * 4, meta=META)
    joined, size = with_join(frame), 24 * ROWS * 25  # a row has a key, a value, and at most an index
    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", size)
    assert readings(joined, True) == each(1)
    with kept_bytes(size):
        assert readings(joined, True) == each(1) | {0: 2, 1: 2}
    monkeypatch.setattr(dask_passes, "_DEFAULT_KEPT_BYTES", size // 2)
    assert sorted(readings(joined, True).values()) == [1] * 5 + [2]  # the reserve holds one of the two


def test_a_join_with_one_delayed_partition():
    racks = pd.DataFrame({"host": [0, 1], "rack": [7, 8]})
    frame = calls().merge(dd.from_delayed([dask.delayed(racks.copy)()], meta=racks.iloc[:0]), on="host")
    assert readings(frame) == each(1)
    with kept_bytes(0):
        assert readings(frame) == each(2)


def results_of(prefix, lazy):
    found = []
    with Callback(posttask=lambda key, result, *_: found.append(result) if dask.utils.key_split(key) == prefix else None):
        lazy.compute()
    return found


@pytest.mark.usefixtures("large")
def test_the_smaller_of_a_call_and_its_chunk_is_kept():
    images = da.stack([da.from_delayed(dask.delayed(np.full)(ROWS, number, "u1"), (ROWS,), "u1") for number in range(3)])
    median = st.dask.median(images / 2, method="lower")
    assert [kept[0].nbytes for kept in results_of("kept", median)] == [ROWS] * 3 and median.compute() == 0.5
    assert [kept.nbytes for kept in results_of("kept", st.dask.median(images[:, :-10], method="lower"))] == [ROWS - 10] * 3


@pytest.mark.usefixtures("large")
def test_only_the_last_of_a_chain_of_calls_is_kept():
    heads = [dask.delayed(load)(number).head(10).copy() for number in range(PARTS)]
    frame = dd.from_delayed(heads, meta=META).map_partitions(lambda part: pd.concat([part] * 100), meta=META)
    kept = results_of("kept", st.dask.median(frame.ms, method="lower"))
    assert [[len(source) for source in sources] for sources in kept] == [[10]] * PARTS


def test_a_kept_column_does_not_hold_its_table():
    frame = dd.from_map(lambda _: pd.DataFrame(np.ones((50, ROWS)).T, copy=False), range(2), meta=pd.DataFrame(np.ones((0, 50))))
    frame = frame.map_partitions(lambda part: part)  # so that the selection of columns is not pushed into the source
    for by in (None, frame[1]):
        kept = map(dask_spill.read, results_of("kept", st.dask.median(frame[0], by=by, method="lower")))
        arrays = [np.asarray(one if by is None else one.iloc[:, -1]) for one in kept]
        assert len(arrays) == 2 and all(one.base is None or one.base.size <= 2 * ROWS for one in arrays)


def counted(name):
    def count(part):
        runs[name] += len(part) > 0
        return part

    return count


def test_side_inputs_run_once():
    x = da.map_blocks(lambda block_id=None: numbers(block_id[0]).reshape(-1, 2), chunks=((ROWS // 2,) * PARTS, (2, 2)), dtype="f8",
                      meta=np.empty((0, 0)))
    weights = da.arange(4.0, chunks=2).map_blocks(counted("weights"), meta=np.empty(0))[::-1]  # or Dask would fuse it into each user
    racks = dd.from_pandas(pd.DataFrame({"host": [0, 1]}), npartitions=2).map_partitions(counted("racks"), meta={"host": "i8"})
    with kept_bytes(0):
        assert readings(x * weights) == each(4) | {"weights": 2}
        assert readings(blocks().map_overlap(np.negative, 1, "none", dtype="f8") * weights.sum()) == each(2) | {"weights": 2}
        assert readings(files().merge(racks.repartition(npartitions=1), on="host"), True) == each(2) | {"racks": 2}


@pytest.mark.parametrize("method", ["disk", "tasks"])
def test_a_shuffle_is_not_repeated(method):
    shuffled = files().shuffle("ms", npartitions=2 * PARTS, shuffle_method=method).map_partitions(counted("after"), meta=META)
    others = dd.from_map(load, range(10, 30), meta=META)
    with kept_bytes(0):
        assert readings(shuffled) == each(1) | {"after": 2 * PARTS}
        assert readings(dd.concat([shuffled, others]), True) == each(1) | {"after": 2 * PARTS} | dict.fromkeys(range(10, 30), 2)


def test_an_all_to_all_rechunk_is_not_repeated():
    x = blocks().reshape(PARTS, ROWS).rechunk((PARTS, ROWS // 5)).map_blocks(counted("after"), meta=np.empty((0, 0)))
    with kept_bytes(0):
        assert readings(x) == each(1) | {"after": 5}


@pytest.mark.parametrize("is_grouped", [False, True])
def test_a_second_reading_that_differs_names_both_remedies(is_grouped):
    frame = dd.from_map(lambda _: load(sum(runs.values())), range(2), meta=META)
    with kept_bytes(0), pytest.raises(st.Error, match=r"^x: the second pass read different.*persist\(\).*spiraltorch\.kept-bytes"):
        st.dask.median(frame.ms, by=frame.host if is_grouped else None, method="lower").compute()


@pytest.mark.parametrize("size", ["much", -1, True, [1], float("nan")])
def test_a_setting_that_is_no_size(size):
    with kept_bytes(size), pytest.raises(ValueError, match=r"^spiraltorch\.kept-bytes: .* is not a size"):
        st.dask.median(blocks(), method="lower")


def test_repeated_tasks_keep_their_resources():
    with dask.annotate(resources={"licence": 1}):
        x = blocks()
    with kept_bytes(0):
        layers = st.dask.median(x, method="lower").dask.layers
    assert [layer.annotations for name, layer in layers.items() if name.startswith("cells")] == [{"resources": {"licence": 1}}] * 2
