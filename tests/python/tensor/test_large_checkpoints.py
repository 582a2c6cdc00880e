# SPDX-License-Identifier: AGPL-3.0-or-later
"""Saving streams, and sharded checkpoints load from their index."""
import io
import json
import os
import random
import zipfile

import numpy
import pytest
from peak_memory import needs_memory_use, peak_growth

import spiraltorch as st
from spiraltorch._io import stored_dtypes, zip_writer

FORMATS = ["safetensors", "pt", "npz"]


@needs_memory_use
def test_saving_takes_little_memory(tmp_path):
    setup = ("import sys, spiraltorch as st; st.as_torch(); st.save\n"
             "state = {'dense': st.ones(6_000_000), 'strided': st.ones(2, 3_000_000, 2)[:, :, 0]}")
    assert peak_growth(setup, f"for format in {FORMATS}: st.save(state, sys.argv[1], format=format)", tmp_path / "x") < 8e6


@pytest.mark.parametrize("format", FORMATS)
def test_pieces_and_zip64_fields(format, tmp_path, monkeypatch):
    monkeypatch.setattr(stored_dtypes, "_PIECE", 24)
    monkeypatch.setattr(zip_writer, "_LARGE", 300)
    saved = {"a": st.arange(120.0).reshape(1, 4, 30), "größe": st.arange(7), "empty": st.zeros(0, 2), "one": st.tensor(True)}
    st.save(saved, tmp_path / "x", format=format)
    assert {name: x.tolist() for name, x in st.load(tmp_path / "x").items()} == {name: x.tolist() for name, x in saved.items()}
    assert format == "safetensors" or zipfile.ZipFile(tmp_path / "x").testzip() is None
    assert format != "npz" or numpy.load(tmp_path / "x")["größe"].tolist() == list(range(7))


@pytest.mark.parametrize("format", FORMATS)
def test_an_interrupted_save_leaves_the_old_file(format, tmp_path, monkeypatch):
    def interrupted(tensor):
        yield memoryview(b"1234")
        raise KeyboardInterrupt

    (tmp_path / "x").write_bytes(b"before")
    with pytest.raises(TypeError, match="meta device"):
        st.save({"a": st.ones(2, device="meta")}, tmp_path / "x", format=format)
    monkeypatch.setattr(stored_dtypes, "bytes_of", interrupted)
    with pytest.raises(KeyboardInterrupt):
        st.save({"a": st.ones(2)}, tmp_path / "x", format=format)
    assert os.listdir(tmp_path) == ["x"] and (tmp_path / "x").read_bytes() == b"before"


def test_metadata(tmp_path):
    st.save({"a": st.ones(2)}, tmp_path / "x.safetensors", metadata={"step": "3"})
    tensors, metadata = st.load(tmp_path / "x.safetensors", "meta", return_metadata=True)
    assert tensors["a"].is_meta and metadata == {"format": "pt", "step": "3"}
    with pytest.raises(TypeError, match="metadata: .* strings"):
        st.save({}, tmp_path / "x.safetensors", metadata={"step": 3})
    with pytest.raises(ValueError, match="metadata: only a .safetensors"):
        st.save({}, tmp_path / "x.npz", metadata={})


@pytest.fixture
def index(tmp_path):
    st.save({"b": st.ones(1), "a": st.zeros(1)}, tmp_path / "1.safetensors")
    st.save({"c": st.arange(2)}, tmp_path / "2.bin", format="pt")
    path = tmp_path / "model.safetensors.index.json"
    path.write_text(json.dumps({"metadata": {"total_size": 24}, "weight_map": {"a": "1.safetensors", "c": "2.bin", "b": "1.safetensors"}}))
    return path


def test_shards(index):
    tensors, metadata = st.load(index, return_metadata=True)
    assert [(name, x.tolist()) for name, x in tensors.items()] == [("a", [0]), ("c", [0, 1]), ("b", [1])] and metadata == {"total_size": 24}
    with pytest.raises(ValueError, match="give its path"):
        st.load(io.BytesIO(index.read_bytes()))


@pytest.mark.parametrize("files, message", [
    (None, "no object"), ({"c": "../2.bin"}, "same folder"), ({"c": 1}, "same folder"), ({"c": "2.bin", "d": "2.bin"}, "lacks the tensor"),
    ({"a": "1.safetensors"}, "does not list 'b'"), ({"a": "model.safetensors.index.json"}, "not a readable .safetensors")])
def test_invalid_indexes(index, files, message):
    index.write_text(json.dumps({"weight_map": files}))
    with pytest.raises(ValueError, match=message):
        st.load(index)


def test_altered_indexes_give_all_tensors_or_an_error(index):
    text, draw, errors = index.read_bytes(), random.Random(1), 0
    for _ in range(200):
        at = draw.randrange(len(text))
        index.write_bytes(text[:at] + draw.choice([draw.randbytes(1), b"", b"[", b"{}"]) + text[at + 1:])
        try:
            assert sorted(st.load(index)) == ["a", "b", "c"]
        except (ValueError, FileNotFoundError):
            errors += 1
    assert errors > 100
