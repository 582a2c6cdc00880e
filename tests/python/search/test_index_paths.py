# SPDX-License-Identifier: AGPL-3.0-or-later
"""An index follows the path that it was given, through switched symbolic links and changes of the working directory."""
import os
import shutil
import sys

import pytest

import spiraltorch as st

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="symbolic links need a privilege")


def switch(link, target):
    link.with_name("new_link").symlink_to(target)
    os.replace(link.with_name("new_link"), link)


@pytest.fixture(params=["file", "folder"])
def deployment(request, tmp_path):
    """Return the path that leads to the release "old", and a function that switches it to another."""
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
        st.Index([[1.0, 0.0]] * 8, ids=[f"{name}{i}" for i in range(8)]).save(tmp_path / name / "a.index")
    link, is_file = tmp_path / "current", request.param == "file"

    def deploy(name):
        switch(link, f"{name}/a.index" if is_file else name)

    deploy("old")
    return (link if is_file else link / "a.index"), deploy


@pytest.mark.parametrize("last_step", ["load", "append", "compact", "save_as", "save_as_link"])
@pytest.mark.parametrize("is_relative", [False, True])
def test_refresh_follows_a_switched_link(deployment, tmp_path, monkeypatch, last_step, is_relative):
    path, deploy = deployment
    monkeypatch.chdir(tmp_path)
    given = path.relative_to(tmp_path) if is_relative else path
    index = st.Index.load(tmp_path / "old/a.index" if last_step == "save_as_link" else given)
    if last_step == "save_as":
        index = st.Index([[1.0, 0.0]], ids=["other"])
    if last_step.startswith("save_as"):
        index.save(given)
    monkeypatch.chdir(tmp_path / "new")
    if last_step == "append":
        index.add([0.0, 1.0], "added")
        index.save()
    if last_step == "compact":
        index.compact()
    assert not index.refresh()
    for name in ("new", "old", "new"):
        deploy(name)
        assert index.refresh() and list(index) == list(st.Index.load(tmp_path / name / "a.index"))


def test_a_save_does_not_overwrite_what_a_link_was_switched_to(deployment, tmp_path):
    path, deploy = deployment
    index = st.Index.load(path)
    index.add([0.0, 1.0], "added")
    deploy("new")
    for save in (index.save, index.compact, lambda: index.save(path)):
        with pytest.raises(st.Error, match="replacing it with another index"):
            save()
    assert len(st.Index.load(path)) == 8 and index.refresh(keep="ours")
    for save in (index.save, index.compact, lambda: index.save(path)):
        save()
        assert len(st.Index.load(path)) == 9 and "added" in st.Index.load(path)
    assert "added" not in st.Index.load(tmp_path / "old/a.index") and not index.refresh()


def test_a_link_to_a_copy_is_saved_through(deployment, tmp_path):
    path, deploy = deployment
    index = st.Index.load(path)
    shutil.copyfile(tmp_path / "old/a.index", tmp_path / "new/a.index")
    deploy("new")
    assert not index.refresh()
    index.add([0.0, 1.0], "added")
    index.save()
    assert [len(st.Index.load(tmp_path / name / "a.index")) for name in ("old", "new")] == [8, 9]


def test_a_missing_target_is_written_again(deployment, tmp_path):
    path, _ = deployment
    index = st.Index.load(path)
    (tmp_path / "old/a.index").unlink()
    with pytest.raises(st.Error, match="cannot open"):
        index.refresh()
    index.save()
    assert (tmp_path / "current").is_symlink() and len(st.Index.load(path)) == 8


def test_a_relative_path_outlives_its_working_directory(tmp_path, monkeypatch):
    (tmp_path / "a/b").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "a/b")
    writer = st.Index([[1.0, 0.0]] * 8)
    writer.save("../../x.index")
    reader = st.Index.load("./..//../x.index")
    monkeypatch.chdir("/")
    shutil.rmtree(tmp_path / "a")
    writer.add([0.0, 1.0])
    writer.save()
    assert reader.refresh() and len(reader) == len(st.Index.load(tmp_path / "x.index")) == 9


def test_a_file_that_becomes_a_link_is_saved_through(tmp_path):
    path, index = tmp_path / "a.index", st.Index([[1.0, 0.0]] * 8)
    index.save(path)
    switch(path, shutil.copyfile(path, tmp_path / "b.index"))
    index.add([0.0, 1.0])
    index.save()
    assert path.is_symlink() and len(st.Index.load(tmp_path / "b.index")) == 9


def test_a_path_is_written_where_it_leads_now(tmp_path):
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
    st.Index([[1.0, 0.0]] * 8).save(tmp_path / "old/a.index")
    switch(tmp_path / "current", "old")
    index = st.Index.load(tmp_path / "current/a.index")
    index.add([0.0, 1.0])
    switch(tmp_path / "current", "new")
    index.save(tmp_path / "current/a.index")
    assert [len(st.Index.load(tmp_path / name / "a.index")) for name in ("old", "new")] == [8, 9]


def test_an_index_outlives_the_link_that_it_was_loaded_through(deployment, tmp_path):
    path, deploy = deployment
    index = st.Index.load(path)
    (tmp_path / "current").unlink()
    index.add([0.0, 1.0], "added")
    index.compact()
    assert "added" in st.Index.load(tmp_path / "old/a.index")
    deploy("new")
    assert index.refresh() and "new0" in index
