# SPDX-License-Identifier: AGPL-3.0-or-later
"""An index as a store: small saves are mapped and merged, compact erases, and readers refresh."""
import os
import shutil
import struct
import subprocess
import sys
import threading

import numpy as np
import pytest
from project_paths import ROOT

import spiraltorch as st

ROWS = np.random.default_rng(0).standard_normal((3000, 256), dtype=np.float32)
needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="uses /proc, hard links or access control lists")


def segments(path):
    return path.read_bytes().count(b"STI done")


def is_mapped(path):
    with open("/proc/self/maps", encoding="utf-8") as maps:
        return str(path.resolve()) in maps.read()


def expect_same(index, other, queries=ROWS[:30]):
    assert list(index) == list(other) and np.array_equal(index.vectors(list(index)), other.vectors(list(index)))
    for count in (1, 5, 30):
        found, wanted = index.search(queries[:count], 2), other.search(queries[:count], 2)
        assert found.ids.tolist() == wanted.ids.tolist() and found.values.tolist() == wanted.values.tolist()
        found, wanted = (one.within(queries[:count], wanted.values[0, 1]) for one in (index, other))
        assert found.ids.tolist() == wanted.ids.tolist() and found.values.tolist() == wanted.values.tolist()


def save_in_steps(index, rows, step):
    for first in range(0, len(rows), step):
        index.add(rows[first:first + step])
        index.save()


@needs_linux
@pytest.mark.parametrize(("metric", "dtype"), [("l2", "f4"), ("cosine", "f8"), ("dot", "f2"), ("hamming", "u1")])
def test_small_segments_are_mapped(tmp_path, metric, dtype):
    path, rows = tmp_path / "a.index", ROWS.view("u1") if metric == "hamming" else ROWS.astype(dtype)
    rows = np.r_[rows[:1500], np.repeat(rows[:1], 100, axis=0), rows[1500:] + rows.dtype.type(5)]  # duplicates, and a second center
    index = st.Index(metric=metric)
    index.add(rows[:1], ["first"])
    index.save(path)
    os.link(path, tmp_path / "b.index")  # which prevents merges
    for first in range(1, len(rows), 100):
        index.add(rows[first:first + 100], [f"row {row}" for row in range(first, min(first + 100, len(rows)))])
        index.remove(f"row {first - 7}")
        index.save()
    loaded = st.Index.load(path)
    assert segments(tmp_path / "b.index") == 32 and is_mapped(path)
    expect_same(loaded, index, rows)
    assert loaded.search(rows[9], 3, search=["row 2000", "row 9"]).ids.tolist() == ["row 9", "row 2000", None]
    for one in (loaded, index):
        one.add(rows[:2], ["row 5", "new"], replace=True)
    loaded.save(tmp_path / "c.index")
    expect_same(st.Index.load(tmp_path / "c.index", check=True), index, rows)
    loaded = st.Index.load(path)
    loaded.compact()
    assert segments(path) == 1 and len(loaded) == len(index) - 1
    damaged = bytearray((tmp_path / "b.index").read_bytes())
    damaged[-2000] ^= 1
    (tmp_path / "d.index").write_bytes(damaged)
    with pytest.raises(st.Error, match="is damaged between"):
        st.Index.load(tmp_path / "d.index")


def test_merges_bound_the_size_and_the_bytes_written(tmp_path):
    path, index = tmp_path / "a.index", st.Index(ROWS[:2000])
    index.save(path)
    early, appended, rewritten, largest = st.Index.load(path), 0, 0, 0
    for count in range(2001, 2400):
        before = path.stat().st_size
        save_in_steps(index, ROWS[count - 1:count], 1)
        size = path.stat().st_size
        appended, rewritten = (appended + size - before, rewritten) if size > before else (appended, rewritten + size)
        largest = max(largest, size / count / (256 * 5 + 24))
    assert 0 < rewritten <= 10 * appended and largest < 1.06
    expect_same(st.Index.load(path, check=True), index)
    expect_same(early, st.Index(ROWS[:2000]))
    assert os.listdir(tmp_path) == ["a.index"]


@pytest.mark.parametrize("first_pass", [False, True])
def test_a_merge_keeps_the_format(tmp_path, first_pass):
    path = tmp_path / "a.index"
    st.Index(ROWS[:1], first_pass=first_pass).save(path)
    header, index = path.read_bytes()[:64], st.Index.load(path, first_pass=not first_pass)
    save_in_steps(index, ROWS[1:600], 50)
    assert path.read_bytes()[:64] == header and segments(path) < 8
    expect_same(st.Index.load(path, check=True), st.Index(ROWS[:600]))


def test_a_merge_keeps_version_1(tmp_path):
    path = tmp_path / "a.index"
    shutil.copyfile(ROOT / "tests/released/3/stored/numbers.index", path)
    header, index = path.read_bytes()[:64], st.Index.load(path)
    save_in_steps(index, ROWS.reshape(-1, 4)[:20_000], 2000)
    assert path.read_bytes()[:64] == header and segments(path) < 8
    expect_same(st.Index.load(path, check=True), index, ROWS[:30, :4])


def test_a_damaged_file_is_appended_to_but_not_merged(tmp_path):
    path = tmp_path / "a.index"
    st.Index(ROWS[:1000]).save(path)
    with path.open("r+b") as file:
        file.seek(5000)
        file.write(b"damage")
    index = st.Index.load(path)
    save_in_steps(index, ROWS[1000:1600], 50)
    assert segments(path) == 13 and len(st.Index.load(path)) == 1600
    with pytest.raises(st.Error, match="is damaged between bytes 64 and"):
        index.compact()


@pytest.mark.parametrize("metric", ["l2", "cosine"])
def test_compact_erases(tmp_path, metric):
    """The first vector is also the center of the int8 codes."""
    path, secret = tmp_path / "a.index", np.float32([1 / 8] * 64 + [0] * 192)
    index = st.Index(secret, "secret", metric)
    index.add(ROWS[:50], [f"row {row}" for row in range(50)])
    index.save(path)
    assert path.read_bytes().count(secret.tobytes()) == 2
    reader, kept = st.Index.load(path), index.filter(["row 7", "secret"])
    index.remove("secret")
    index.add(ROWS[50], "row 7", replace=True)
    index.compact()
    index.add(ROWS[51], "later")
    index.save()
    content = path.read_bytes()
    assert b"secret" not in content and secret.tobytes() not in content and ROWS[7].tobytes() not in content
    assert index.search(ROWS[50], 2, search=kept).ids.tolist() == ["row 7", None] and "secret" in reader
    expect_same(st.Index.load(path, check=True), index)


@pytest.mark.parametrize("removed", [1, 30])
@pytest.mark.parametrize("loads", [False, True])
def test_a_copy_has_nothing_of_a_removed_vector(tmp_path, removed, loads):
    """The first vector is also the center of the int8 codes. Removing many vectors renumbers the rest."""
    path, index = tmp_path / "a.index", st.Index(ROWS[0])
    index.add(ROWS[1:50])
    index.save(path)
    index = st.Index.load(path) if loads else index
    index.remove(range(removed))
    index.save(tmp_path / "copy.index")
    assert ROWS[0].tobytes() not in (tmp_path / "copy.index").read_bytes()
    expect_same(st.Index.load(tmp_path / "copy.index", check=True), index)


def test_compact_keeps_automatic_ids_and_takes_in_a_changed_file(tmp_path):
    path, index = tmp_path / "a.index", st.Index(ROWS[:3])
    for call in (index.compact, index.refresh):
        with pytest.raises(st.Error, match="has no file"):
            call()
    index.save(path)
    other = st.Index.load(path)
    index.remove([0, 1, 2])
    index.compact()
    other.compact()
    assert not other.refresh() and len(other) == 0 and other.add(ROWS[0]).tolist() == [3]


@needs_linux
@pytest.mark.parametrize("merges", [False, True])
def test_a_rewrite_keeps_links_and_permissions(tmp_path, merges):
    path, link = tmp_path / "a.index", tmp_path / "link.index"
    st.Index(ROWS[:1000]).save(path)
    link.symlink_to(path)
    path.chmod(0o640)
    entries = [(1, 6, -1), (2, 4, os.getuid()), (4, 0, -1), (16, 4, -1), (32, 0, -1)]  # the owner, a user, the group, the mask, others
    try:
        os.setxattr(path, "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries))
        os.chown(path, 12345, 54321)
    except OSError:
        pass  # that needs a file system with access control lists, and root

    def access():
        return path.stat().st_mode, path.stat().st_uid, path.stat().st_gid, {name: os.getxattr(path, name) for name in os.listxattr(path)}

    before, index = access(), st.Index.load(link)
    save_in_steps(index, ROWS[1000:1450 if merges else 1050], 50)
    if not merges:
        index.compact()
    assert link.is_symlink() and segments(path) == 1 and access() == before
    with open("/proc/self/maps", encoding="utf-8") as maps:
        assert f"{path.resolve()} (deleted)" not in maps.read()


@pytest.mark.parametrize("kind", [int, str])
def test_a_reader_follows_random_changes(tmp_path, kind):
    path, random, writer = tmp_path / "a.index", np.random.default_rng(1), st.Index(metric="cosine")
    writer.save(path)
    reader = st.Index.load(path)
    even = [kind(number) for number in range(0, 3000, 2)]
    mine = reader.filter(even)
    for step in range(60):
        count = 1000 if step in (0, 40) else int(random.integers(0, 30))
        first = 1000 + 30 * step if 0 < step < 10 else int(random.integers(1000)) * (step > 0)  # the ids ascend at first
        writer.add(ROWS[random.integers(3000, size=count)], [kind(first + row) for row in range(count)], replace=True)
        writer.remove([list(writer)[0], *(kind(number) for number in random.integers(2000, size=step % 4))])
        writer.compact() if step == 50 else writer.save()
        if step % 3 != 1:
            assert reader.refresh() and not reader.refresh()
            expect_same(reader, writer)
            assert reader.search(ROWS[0], 5, search=mine).ids.tolist() == writer.search(ROWS[0], 5, search=even).ids.tolist()
    reader.add(ROWS[0], kind(9999))
    reader.save()
    assert writer.refresh()
    expect_same(writer, reader)


def test_searches_see_whole_saves_during_a_refresh(tmp_path):
    path, writer = tmp_path / "a.index", st.Index(ROWS[:1000])
    writer.save(path)
    reader, done, counts = st.Index.load(path), threading.Event(), set()

    def search():
        while not done.is_set():
            counts.add(int(reader.within(ROWS[0], np.inf).counts))

    thread = threading.Thread(target=search)
    thread.start()
    try:
        for step in range(40):
            writer.add(ROWS[1000 + step:1030 + step], range(step, step + 30), replace=True)
            writer.save()
            reader.refresh()
    finally:
        done.set()
        thread.join()
    assert counts == {1000}


def test_refresh_of_unfinished_damaged_and_foreign_files(tmp_path):
    path, other, writer = tmp_path / "a.index", tmp_path / "b.index", st.Index(ROWS[:1000])
    writer.save(other)
    shutil.copyfile(other, path)
    reader, size = st.Index.load(path), path.stat().st_size
    save_in_steps(writer, ROWS[1000:1002], 1)
    content = other.read_bytes()

    def write_end(end):
        with path.open("r+b") as file:
            file.seek(size)
            file.write(end)

    write_end(content[size:size + 500])
    assert not reader.refresh()
    write_end(content[size:-500] + bytes([content[-500] ^ 1]) + content[-499:])
    with pytest.raises(st.Error, match="is damaged between"):
        reader.refresh()
    assert len(reader) == 1001
    write_end(content[size:])
    assert reader.refresh() and len(reader) == 1002
    st.Index(ROWS[:5]).save(other)
    path.write_bytes(other.read_bytes())  # in place, which a search would reject
    assert reader.refresh() and list(reader) == [0, 1, 2, 3, 4]
    st.Index(ROWS[:5, :7]).save(path)
    with pytest.raises(st.Error, match="now has another metric, dtype, dimension"):
        reader.refresh()
    reader.remove(0)
    st.Index(ROWS[:9]).save(path)
    with pytest.raises(st.Error, match="replacing it with another index"):
        reader.refresh()
    assert list(reader) == [1, 2, 3, 4]
    assert reader.refresh(keep="ours") and list(reader) == list(range(1, 9))


@needs_linux
def test_kills_lose_no_acknowledged_save(tmp_path):
    command = [sys.executable, ROOT / "bench/search/index_kills.py", "--kills", "25", "--folder", tmp_path]
    result = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    assert result.returncode == 0 and "\n| 25 |" in result.stdout, result.stderr


@needs_linux
def test_workers_that_are_killed_lose_no_acknowledged_save(tmp_path):
    command = [sys.executable, ROOT / "bench/search/index_workers.py", "--rounds", "80", "--folder", tmp_path]
    result = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    assert result.returncode == 0 and "\n| 320 |" in result.stdout, result.stderr
