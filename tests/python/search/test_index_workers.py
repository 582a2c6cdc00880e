# SPDX-License-Identifier: AGPL-3.0-or-later
"""Several indexes that write one file, with dictionaries as the reference."""
import itertools
import multiprocessing
import os
import random
import shutil
import threading

import pytest
import spiraltorch as st

KINDS = pytest.mark.parametrize("key", [int, str])


def contents(index):
    return {name: index[name].tolist()[0] for name in index}


def change(index, name, value):
    if value is None:
        index.remove([name])
    else:
        index.add([[value, 1.0]], [name], replace=True)


@KINDS
@pytest.mark.parametrize("starts_empty", [False, True])
def test_workers_with_their_own_ids_lose_nothing(tmp_path, key, starts_empty):
    path, rng = tmp_path / "a.index", random.Random(1)
    saved = {} if starts_empty else {key(i): 0.0 for i in range(30)}
    (st.Index() if starts_empty else st.Index([[0.0, 1.0]] * 30, list(saved))).save(path)
    workers = [(st.Index.load(path), {}) for _ in range(3)]
    for step in range(500):
        number = rng.randrange(3)
        index, unsaved = workers[number]
        action = rng.choice(["add"] * 4 + ["remove"] * 3 + ["save", "compact", "refresh"])
        if action in ("add", "remove"):
            name = key(3 * rng.randrange(12) + number)
            unsaved[name] = float(step) if action == "add" else None
            change(index, name, unsaved[name])
            continue
        getattr(index, action)()
        expected = {name: value for name, value in {**saved, **unsaved}.items() if value is not None}
        assert contents(index) == expected and len(index) == len(expected)
        if action != "refresh":
            saved = expected
            unsaved.clear()
        assert contents(st.Index.load(path, check=True)) == saved


@KINDS
@pytest.mark.parametrize("keep", ["theirs", "ours"])
@pytest.mark.parametrize("rewrites", [False, True])
def test_a_conflict_is_named_and_can_be_resolved(tmp_path, key, keep, rewrites):
    for name, theirs, ours in [(key(77), 2.0, 3.0), *itertools.product([key(5)], [None, 2.0], [None, 3.0])]:
        path, expected = tmp_path / "a.index", {key(i): 0.0 for i in range(20)}
        st.Index([[0.0, 1.0]] * 20, list(expected)).save(path)
        other, index = st.Index.load(path), st.Index.load(path)
        for worker, changes in ((other, {name: theirs, key(30): 4.0}), (index, {key(31): 5.0, name: ours, key(0): None})):
            for item in changes.items():
                change(worker, *item)
            expected.update(changes)
        other.compact() if rewrites else other.save()
        before = contents(index), path.read_bytes()
        for call in (index.save, index.compact, index.refresh) if theirs or ours else ():
            with pytest.raises(st.Error, match=f'both changed id "?{name}"?;'):
                call()
            assert (contents(index), path.read_bytes()) == before
        index.refresh(keep=keep if theirs or ours else None)
        index.save()
        expected[name] = theirs if keep == "theirs" else ours
        assert contents(st.Index.load(path, check=True)) == {name: value for name, value in expected.items() if value is not None}


@pytest.mark.parametrize(("initial", "later_saves"), [(0, 1), (0, 3), (1, 0), (1, 1), (1, 3)])
def test_a_worker_that_creates_the_file_again_is_noticed(tmp_path, initial, later_saves):
    path = tmp_path / "a.index"
    first, late = (st.Index([[0.0, 1.0]], [0]) if initial else st.Index() for _ in range(2))
    first.save(path)
    change(first, 1, 1.0)
    first.save()
    late.save(path)
    for name in range(10, 10 + later_saves):
        change(late, name, 2.0)
        late.compact()
    with pytest.raises(st.Error, match="replacing it with another index"):
        first.save()
    change(first, 2, 3.0)
    before = contents(first), path.read_bytes()
    for call in (first.save, first.compact, first.refresh):
        with pytest.raises(st.Error, match="replacing it with another index"):
            call()
        assert (contents(first), path.read_bytes()) == before
    first.refresh(keep="ours")
    first.save()
    assert contents(st.Index.load(path, check=True)) == {**contents(late), 2: 3.0}


@pytest.mark.parametrize("rewrites", ["never", "before the copy", "the copy", "the file"])
@pytest.mark.parametrize("saves_of_copy", [0, 1, 3])
def test_a_copy_that_lacks_a_save_is_noticed(tmp_path, rewrites, saves_of_copy):
    """A restored backup has the same first saves, and so has a worker that repeats them."""
    path, index = tmp_path / "a.index", st.Index()
    for name in range(3):
        change(index, name, 1.0)
        index.save(path)
    if rewrites == "before the copy":
        index.compact()
    copy = st.Index.load(shutil.copy(path, tmp_path / "copy.index"))
    if rewrites == "the copy":
        copy.compact()
    for name in range(10, 10 + saves_of_copy):
        change(copy, name, 2.0)
        copy.save()
    change(index, 3, 1.0)
    index.compact() if rewrites == "the file" else index.save()
    (tmp_path / "copy.index").replace(path)
    change(index, 4, 3.0)
    for call in (index.save, index.compact, index.refresh):
        with pytest.raises(st.Error, match="replacing it with another index"):
            call()
        assert list(index) == [0, 1, 2, 3, 4] and contents(st.Index.load(path)) == contents(copy)
    index.refresh(keep="ours")
    index.save()
    assert contents(st.Index.load(path, check=True)) == {**contents(copy), 4: 3.0}


def test_equal_automatic_ids_are_a_conflict(tmp_path):
    st.Index([[0.0, 1.0]]).save(tmp_path / "a.index")
    other, index = (st.Index.load(tmp_path / "a.index") for _ in range(2))
    other.add([[1.0, 1.0]] * 2)
    ids = index.add([[1.0, 1.0]] * 3)
    other.save()
    with pytest.raises(st.Error, match="both changed id 1 and 1 more;"):
        index.save()
    with pytest.raises(ValueError, match="keep: 'mine'"):
        index.refresh(keep="mine")
    index.remove(ids)
    assert index.refresh() and list(index) == [0, 1, 2] and index.add([[2.0, 1.0]]).tolist()[0] > 2


def test_a_save_waits_for_the_lock_of_a_file_that_is_then_replaced(tmp_path):
    fcntl = pytest.importorskip("fcntl")
    path = tmp_path / "a.index"
    st.Index([[0.0, 1.0]], ["a"]).save(path)
    rewritten = st.Index.load(shutil.copy(path, tmp_path / "new.index"))
    rewritten.add([0.0, 1.0], "b")
    rewritten.compact()
    del rewritten
    index = st.Index.load(path)
    index.add([1.0, 1.0], "c")
    saving = threading.Thread(target=index.save)
    with open(path, "rb") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        saving.start()
        saving.join(0.05)
        assert saving.is_alive()
        (tmp_path / "new.index").replace(path)
    saving.join()
    assert list(st.Index.load(path)) == ["a", "b", "c"]


@KINDS
@pytest.mark.parametrize("keep", ["theirs", "ours"])
@pytest.mark.parametrize("history", ["empty", "appended", "rewritten", "added here too"])
def test_removing_an_id_that_only_the_file_has_is_a_conflict(tmp_path, key, keep, history):
    path = tmp_path / "a.index"
    (st.Index() if history == "empty" else st.Index([[0.0, 1.0]], [key(0)])).save(path)
    other, index = st.Index.load(path), st.Index.load(path)
    change(other, key(7), 1.0)
    other.compact() if history == "rewritten" else other.save()
    if history == "added here too":
        change(index, key(7), 2.0)
    index.remove([key(7), key(7), key(8)])
    with pytest.raises(st.Error, match='both changed id "?7"?;'):
        index.save()
    index.refresh(keep=keep)
    index.save()
    assert (key(7) in st.Index.load(path)) == (keep == "theirs")
    change(other, key(8), 1.0)
    other.save()
    index.save()
    assert key(8) in index


@pytest.mark.parametrize("refreshes", [False, True])
@pytest.mark.parametrize("successor", ["backup", "rebuild", "forked child"])
def test_a_compacted_file_that_lacks_a_save_is_noticed(tmp_path, successor, refreshes):
    def build(path):
        index = st.Index([[0.0, 1.0]] * 20)
        index.save(path)
        change(index, 20, 1.0)
        index.save()
        return index

    def go_on(index):
        for name in range(30, 35):
            change(index, name, 2.0)
            index.compact()

    path, copy = tmp_path / "a.index", tmp_path / "copy.index"
    index, reader = build(path), st.Index.load(path)
    shutil.copy(path, copy)
    if successor == "forked child":  # its saves must not vouch for its parent's
        if not hasattr(os, "fork"):
            pytest.skip("needs fork")
        child = multiprocessing.get_context("fork").Process(target=go_on, args=(index,))
        child.start()
        child.join()
        assert child.exitcode == 0
        backup, copy = copy, path.replace(tmp_path / "child.index")
        backup.replace(path)
    else:
        go_on(build(copy) if successor == "rebuild" else st.Index.load(copy))
    change(index, 3, None)
    index.save()
    reader.refresh()
    copy.replace(path)
    assert not refreshes or index.refresh()
    for call in (index.save, index.compact, index.transaction().__enter__):
        with pytest.raises(st.Error, match="may lack earlier saves"):
            call()
    index.refresh(keep="theirs")
    for name, worker in enumerate((index, reader), 40):
        with worker.transaction():
            change(worker, name, 3.0)
    assert list(st.Index.load(path)) == [*range(21), *range(30, 35), 40, 41]


@pytest.mark.parametrize("rows", [[], [[0.0, 1.0]] * 20], ids=["empty", "same source"])
@pytest.mark.parametrize("rebuilds", [1, 2])
@pytest.mark.parametrize("call", [st.Index.save, st.Index.compact])
def test_a_backup_from_before_a_rebuild_is_noticed(tmp_path, rows, rebuilds, call):
    path = tmp_path / "a.index"
    st.Index(rows).save(path)
    worker = st.Index.load(path)
    change(worker, 77, 1.0)
    call(worker)
    backup = shutil.copy(path, tmp_path / "backup.index")
    for _ in range(rebuilds):
        index = st.Index(rows)
        index.save(path)
    rebuilt = shutil.copy(path, tmp_path / "rebuilt.index")
    os.replace(backup, path)
    change(index, 99, 2.0)
    with pytest.raises(st.Error, match="may lack earlier saves"):
        index.save()

    os.replace(rebuilt, path)
    worker = st.Index.load(path)
    call(worker)
    change(worker, 88, 3.0)
    call(worker)
    index.save()
    assert list(st.Index.load(path, check=True)) == [*range(len(rows)), 88, 99]


def publish(job, path, name):
    change(job, name, 2.0)
    job.save(path.with_suffix(".new"))
    path.with_suffix(".new").replace(path)


def save_one(index, name):
    change(index, name, 1.0)
    index.save()


@pytest.mark.parametrize("learns_by", ["load", "refresh", "save"])
@pytest.mark.parametrize("refreshes", [False, True])
def test_workers_go_on_after_a_copy_is_renamed_into_place(tmp_path, learns_by, refreshes):
    path = tmp_path / "a.index"
    first, second, job = (st.Index.open(path) for _ in range(3))
    save_one(first, 0)
    job.refresh()
    save_one(second, 1)
    if learns_by == "load":
        job = st.Index.load(path)
    else:
        getattr(job, learns_by)()
    for name in (2, 3):  # the second time, the job's own file is missing
        publish(job, path, name)
    for name, worker in enumerate((first, second), 4):
        assert not refreshes or worker.refresh()
        save_one(worker, name)
    assert list(st.Index.load(path, check=True)) == list(range(6))


@pytest.mark.parametrize("job_tries_to_refresh", [False, True])
@pytest.mark.parametrize("call", [st.Index.save, st.Index.compact])
def test_a_copy_vouches_only_for_the_saves_that_it_has(tmp_path, call, job_tries_to_refresh):
    path = tmp_path / "a.index"
    early, late = st.Index.open(path), st.Index.open(path)
    save_one(late, 0)
    save_one(early, 1)
    job = st.Index.load(path)
    change(late, 2, 1.0)
    call(late)
    if job_tries_to_refresh:
        change(job, 2, 2.0)
        with pytest.raises(st.Error, match="both changed id 2"):
            job.refresh()
    publish(job, path, 3)
    for _ in range(3):  # the number of saves then proves nothing
        early.compact()
    with pytest.raises(st.Error, match="may lack earlier saves"):
        late.save()


def test_a_backup_from_before_a_copy_is_noticed(tmp_path):
    path = tmp_path / "a.index"
    worker = st.Index.open(path)
    for name in range(3):
        save_one(worker, name)
    backup = st.Index.load(shutil.copy(path, tmp_path / "backup.index"))
    publish(st.Index.load(path), path, 3)
    worker.refresh()
    for _ in range(3):
        backup.compact()
    (tmp_path / "backup.index").replace(path)
    with pytest.raises(st.Error, match="may lack earlier saves"):
        save_one(worker, 4)


def test_a_copy_of_an_index_without_stamps_is_reproducible(tmp_path):
    st.Index([[1.0, 1.0]]).save(tmp_path / "a.index")
    publish(st.Index.load(tmp_path / "a.index"), tmp_path / "a.index", 1)
    st.Index([[1.0, 1.0], [2.0, 1.0]]).save(tmp_path / "b.index")
    assert (tmp_path / "a.index").read_bytes() == (tmp_path / "b.index").read_bytes()


def test_a_file_that_is_only_ever_replaced_is_reproducible(tmp_path):
    path, files = tmp_path / "a.index", []
    for value in (1.0, 1.0, 2.0, 1.0):
        st.Index([[value]]).save(path)
        files.append(path.read_bytes())
    assert files[0] == files[1] == files[3] != files[2]


def test_the_history_grows_with_the_writers_and_not_with_the_saves(tmp_path):
    path, sizes = tmp_path / "a.index", set()
    idle, busy = st.Index.open(path), st.Index.open(path)
    change(idle, 0, 0.0)
    idle.save()
    for step in range(30):
        change(busy, 1, float(step))
        busy.compact()
        sizes.add(path.stat().st_size)
    idle.save()
    assert len(sizes) == 1 and contents(idle) == {0: 0.0, 1: 29.0}


@KINDS
def test_a_save_reads_only_the_new_segments(tmp_path, key):
    """Loading the file again would notice the damage in its first segment."""
    path = tmp_path / "a.index"
    st.Index([[0.0, 1.0]] * 100, [key(i) for i in range(100)]).save(path)
    workers = st.Index.load(path), st.Index.load(path)
    with path.open("r+b") as file:
        file.seek(200)
        file.write(b"damage")
    for step, index in enumerate(workers * 3):
        change(index, key(step), None)
        change(index, key(100 + step), 1.0)
        index.save()
        assert list(index) == [key(i) for i in range(step + 1, step + 101)]


def test_removing_a_number_from_an_empty_index_spares_string_ids(tmp_path):
    index, other = (st.Index.open(tmp_path / "a.index") for _ in range(2))
    index.remove(0)
    change(other, "letter", 1.0)
    other.save()
    index.refresh(keep="ours")
    assert list(index) == ["letter"]


@KINDS
def test_repeated_removals_are_all_remembered(tmp_path, key):
    index, other = (st.Index.open(tmp_path / "a.index") for _ in range(2))
    for start in range(0, 500, 10):
        index.remove([key(i) for i in range(start, start + 100)])
    with pytest.raises(KeyError), index.transaction():
        for _ in range(30):
            index.remove([key(i) for i in range(500, 600)])
        raise KeyError
    other.add([[0.0, 1.0]] * 600, [key(i) for i in range(600)])
    other.save()
    index.refresh(keep="ours")
    assert list(index) == [key(i) for i in range(590, 600)]
