# SPDX-License-Identifier: AGPL-3.0-or-later
"""save and load: which format a call gets, checkpoints in PyTorch's, and files that are damaged or mean harm."""
import collections
import copy
import gzip
import io
import os
import pickle
import random
import subprocess
import sys
import time
import zipfile

import numpy
import pytest
from peak_memory import needs_memory_use, peak_growth

import spiraltorch as st
from spiraltorch import nn


def checkpoint():
    st.manual_seed(1)
    model = nn.Sequential(nn.Linear(3, 4), nn.BatchNorm1d(4))
    optimiser = st.optim.Adam(model.parameters())
    model(st.randn(5, 3)).abs().sum().backward()
    optimiser.step()
    return {"model": collections.OrderedDict(model.state_dict()), "optimizer": optimiser.state_dict(), "step": 3, "rate": -0.5,
            "none": None, "seed": -2**70, "name": "κ\n\ud800", "raw": b"\0\xff", "lists": [(), (1, [True]), {2, "b"}], (1, "key"): 1j,
            "dtype": st.float64, "device": st.device("cpu"), "mask": st.arange(6).reshape(2, 3) > 2, "empty": st.zeros(0, 3),
            "double": st.tensor(2.5, dtype=st.float64)}


def plain(each):
    """What can be compared by ==."""
    if isinstance(each, st.Tensor):
        return each.dtype, each.shape, each.numpy().tobytes(), each.requires_grad, isinstance(each, nn.Parameter)
    if isinstance(each, dict):
        return type(each), [(key, plain(item)) for key, item in each.items()]
    return (type(each), [plain(item) for item in each]) if isinstance(each, (list, tuple)) else (type(each), each)


def archive_of(program, **storages):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("a/data.pkl", program)
        for key, content in storages.items():
            archive.writestr(f"a/data/{key}", content)
    file.seek(0)
    return file


def tensor_of(count, offset, shape, strides, storage="FloatStorage"):
    """The pickle of a view of storage "x", between its first and its last step."""
    def bare(each):
        return pickle.dumps(each, 2)[2:-1]
    return b"ctorch._utils\n_rebuild_tensor_v2\n((" + bare("storage") + f"ctorch\n{storage}\n".encode() + \
        b"".join(map(bare, ("x", "cuda:0", count))) + b"tQ" + b"".join(map(bare, (offset, shape, strides, False, None))) + b"tR"


def test_a_checkpoint_comes_back_as_it_was(tmp_path):
    saved = checkpoint()
    st.save(saved, tmp_path / "last.ckpt")
    assert zipfile.is_zipfile(tmp_path / "last.ckpt") and plain(st.load(tmp_path / "last.ckpt")) == plain(saved)
    file = io.BytesIO()
    st.save(obj=saved, f=file)
    assert file.getvalue() == (tmp_path / "last.ckpt").read_bytes()
    file.seek(0)
    assert plain(st.load(f=file, map_location=st.device("cpu"), weights_only=True)) == plain(saved)
    st.save([numpy.float32(0.5), numpy.int8(3)], tmp_path / "numbers.pt")
    assert plain(st.load(tmp_path / "numbers.pt")) == plain([0.5, 3])


def test_the_extension_or_the_argument_selects_the_format(tmp_path):
    tensors = {"κ": st.tensor([1.0, -2.0]), "mask": st.tensor([True])}
    header = ('{"__metadata__": {"format": "pt"}, "κ": {"dtype": "F32", "shape": [2], "data_offsets": [0, 8]}, '
              '"mask": {"dtype": "BOOL", "shape": [1], "data_offsets": [8, 9]}}').encode().ljust(168)
    for name, format in ("x.safetensors", None), ("x.pt", "safetensors"):
        st.save(tensors, tmp_path / name, format=format)
        assert (tmp_path / name).read_bytes() == (168).to_bytes(8, "little") + header + b"\0\0\x80\x3f\0\0\0\xc0\1"
        assert plain(st.load(tmp_path / name)) == plain(tensors)
    for format in (None, "pt", "npz"):
        st.save(tensors, tmp_path / "x.bin", format=format)
        assert zipfile.is_zipfile(tmp_path / "x.bin") and plain(st.load(tmp_path / "x.bin")) == plain(tensors)


def test_programs_for_pytorch_write_its_format(tmp_path):
    names = ("x.pt", "x.pth", "x.bin", "x.ckpt", "x.pth.tar", "x", "x.safetensors")
    (tmp_path / "main.py").write_text(f"import torch\nfor name in {names}:\n"
                                      "    torch.save({'turned': torch.arange(6).view(2, 3).T}, name)\n")
    subprocess.run([sys.executable, "-m", "spiraltorch", "main.py"], cwd=tmp_path, check=True, timeout=900,
                   env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    for name in names:
        assert zipfile.is_zipfile(tmp_path / name) == (name != "x.safetensors")
        assert st.load(tmp_path / name)["turned"].tolist() == [[0, 3], [1, 4], [2, 5]]


def test_objects_in_one_file_load_in_order():
    saved, file = [{"step": 1}, st.arange(3), "last"], io.BytesIO()
    file.write(b"a header")
    for item in saved:
        st.save(item, file, pickle, 2)
    file.seek(8)
    assert plain([st.load(file, "cpu", pickle) for _ in saved]) == plain(saved)
    with pytest.raises(ValueError, match=r"at its end; call seek\(0\)"):
        st.load(file)
    second = file.getvalue().index(b"PK\x05\x06") + 22
    with pytest.raises(ValueError, match="truncated"):  # not the first object again
        truncated = io.BytesIO(file.getvalue()[:second + 100])
        truncated.seek(second)
        st.load(truncated)


@pytest.mark.parametrize("content, words", [(b"", "is empty"), (b"\n<!DOCTYPE html><html>", "is a web page"),
                                            (gzip.compress(b"PK", mtime=0), "is compressed with gzip")], ids=["empty", "html", "gzip"])
def test_failed_downloads_are_named(content, words, tmp_path):
    (tmp_path / "x.pt").write_bytes(content)
    with pytest.raises(ValueError, match=f"x.pt: {words}"):
        st.load(tmp_path / "x.pt")


def test_other_pickle_modules_are_rejected(tmp_path):
    with pytest.raises(ValueError, match="pickle_module: .*'copy'"):
        st.save({}, tmp_path / "x.pt", pickle_module=copy)
    with pytest.raises(ValueError, match="pickle_module: .*'copy'"):
        st.load(tmp_path / "x.pt", pickle_module=copy)


@pytest.mark.parametrize("format", ["pt", "npz", "safetensors"])
def test_every_format_loads_on_the_meta_device(format, tmp_path):
    st.save({"w": nn.Parameter(st.ones(2, 3))}, tmp_path / "x", format=format)
    found = st.load(tmp_path / "x", "meta")["w"]
    assert found.is_meta and found.shape == (2, 3) and isinstance(found, nn.Parameter) == found.requires_grad == (format == "pt")


def test_a_header_whose_length_looks_like_a_pickle(tmp_path):
    header = b'{"a": {"dtype": "U8", "shape": [], "data_offsets": [0, 1]}}'.ljust(0x280)
    (tmp_path / "a.pt").write_bytes(len(header).to_bytes(8, "little") + header + b"\7")
    assert st.load(tmp_path / "a.pt")["a"].item() == 7


def test_what_cannot_be_saved_is_named(tmp_path):
    with pytest.raises(TypeError, match="generator"):
        st.save({"a": [1, (each for each in ())]}, tmp_path / "x.pt")
    with pytest.raises(TypeError, match="a .pt file takes more"):
        st.save({"step": 3}, tmp_path / "x.safetensors")
    with pytest.raises(ValueError, match="format: 'pth'"):
        st.save({}, tmp_path / "x.pt", format="pth")
    assert not os.listdir(tmp_path)
    with pytest.raises(ValueError, match="map_location: 'cuda'"):
        st.load(tmp_path / "x.pt", map_location="cuda")


def test_views_of_a_storage():
    views = [tensor_of(6, 0, (2, 3), (3, 1)), tensor_of(6, 0, (2, 3), (3, 1)), tensor_of(6, 1, (2, 2), (1, 3)), tensor_of(6, 5, (2,), (0,))]
    whole, tied, turned, repeated = st.load(archive_of(b"(" + b"".join(views) + b"t.", x=numpy.arange(6, dtype="f4").tobytes()))
    assert turned.tolist() == [[1, 4], [2, 5]] and repeated.tolist() == [5, 5] and whole.tolist() == [[0, 1, 2], [3, 4, 5]]
    assert numpy.shares_memory(whole.numpy(), tied.numpy())
    file = io.BytesIO()
    st.save([whole, tied], file)
    assert [name for name in zipfile.ZipFile(file).namelist() if "data/" in name] == ["archive/data/0"]


class Harm:
    def __init__(self, path):
        self.path = path

    def __reduce__(self):
        return os.system, (f"touch {self.path}",)


@pytest.mark.parametrize("protocol", range(6))
def test_nothing_in_a_file_is_run(protocol, tmp_path):
    program = pickle.dumps({"model": Harm(tmp_path / "ran")}, protocol)
    for content in (archive_of(program).read(), b"\x80\x02" + program, archive_of(f"(S'touch {tmp_path}/ran'\nios\nsystem\n.").read()):
        (tmp_path / "x.pt").write_bytes(content)
        with pytest.raises(ValueError, match=r"x\.pt: .*" + ("DICT|" if protocol == 0 else "") + r"(posix\.|nt\.|os )system"):
            st.load(tmp_path / "x.pt")
    assert os.listdir(tmp_path) == ["x.pt"]


@pytest.mark.parametrize("program, words", [
    (tensor_of(6, 1, (2, 3), (3, 1)) + b".", "beyond its storage"),
    (tensor_of(6, 0, (2,), (-1,)) + b".", "stride"),
    (tensor_of(7, 0, (2,), (1,)) + b".", "has 24 bytes"),
    (tensor_of(6, 0, (1 << 40, 1 << 40), (0, 0)) + b".", "do not fit in memory"),
    (b"c__builtin__\nset\n" + tensor_of(6, 0, (1 << 40,), (0,)) + b"\x85R.", "container from a Tensor"),
    (b"ccollections\nOrderedDict\n" + tensor_of(6, 0, (2, 1 << 40), (0, 0)) + b"\x85\x85R.", "container from a Tensor"),
    (tensor_of(6, 0, (1,) * 9, (1,) * 9) + b".", "9 axes"),
    (tensor_of(6, 0, (3,), (1,), "QInt8Storage") + b".", "torch.QInt8Storage"),
    (b"]ctorch\nFloatStorage\na.", "torch.FloatStorage by itself"),
    (b"ctorch\nSize\n}b.", "changes torch.Size"),
    (b"\x8e" + (1 << 60).to_bytes(8, "little") + b".", "expected"),
    (b"}" + b")" + b"\x85" * 200_000 + b"Ns.", "key"),
    (b"})" + b"q\0h\0\x86" * 80 + b"Ns.", "key"),
    (b"(c__builtin__\nset\nq\0](" + b"K\1" * 5_000 + b"e\x85q\1" + b"h\0h\1R" * 500_000 + b"t.", "far more data than its size allows"),
], ids=lambda each: each if isinstance(each, str) else "")
def test_files_that_mean_harm_are_refused_quickly(program, words):
    start = time.process_time()
    with pytest.raises(ValueError, match=words):
        st.load(archive_of(program, x=bytes(24)))
    assert time.process_time() - start < 20  # without its guard each takes hours, or the process


@pytest.mark.parametrize("format", ["pt", "npz", "safetensors"])
def test_files_that_are_cut_or_altered(format, tmp_path):
    """An archive has checksums, so that it gives what was saved or an error. A .safetensors file has none."""
    saved, path, draw = checkpoint()["model"], tmp_path / f"x.{format}", random.Random(1)
    st.save(saved, path, format=format)
    whole, wanted = path.read_bytes(), plain(st.load(path))
    for length in range(0, len(whole), 23):
        path.write_bytes(whole[:length])
        with pytest.raises(ValueError, match=f"x.{format}: "):
            st.load(path)
    refused = 0
    for _ in range(150):
        altered = bytearray(whole)
        altered[draw.randrange(len(whole))] ^= draw.randrange(1, 256)
        path.write_bytes(altered)
        try:
            found = st.load(path)
        except ValueError as error:
            refused += f"x.{format}: " in str(error)
        else:
            assert format != "pt" or plain(found) == wanted
    assert refused > 70


def test_altered_pickles_give_a_value_or_a_value_error():
    file, draw, refused = io.BytesIO(), random.Random(2), 0
    st.save({**checkpoint(), "optimizer": None}, file)
    with zipfile.ZipFile(file) as archive:
        program = archive.read("archive/data.pkl")
        storages = {name.rpartition("/")[2]: archive.read(name) for name in archive.namelist() if "/data/" in name}
    for _ in range(int(os.environ.get("ST_TEST_PICKLES", "300"))):
        altered, at, other = bytearray(program), draw.randrange(len(program)), draw.randrange(len(program))
        altered[at:at + draw.choice([0, 1, 1, 5])] = draw.choice([draw.randbytes(1), b"", program[other:other + draw.randrange(40)]])
        try:
            st.load(archive_of(bytes(altered), **storages))
        except ValueError:
            refused += 1
    assert refused > 150


@pytest.mark.parametrize("format", ["safetensors", "pt"])
@needs_memory_use
def test_loading_takes_the_memory_of_the_file(format, tmp_path):
    st.save({str(number): st.ones(5_000_000) for number in range(3)}, tmp_path / "large", format=format)
    grown = peak_growth("import sys, spiraltorch as st; st.load; st.ones(1)", "loaded = st.load(sys.argv[1])", tmp_path / "large")
    assert 0.9 * 60e6 < grown < 1.1 * 60e6


def test_a_training_that_goes_on_draws_the_same_numbers(tmp_path):
    def step(model, optimiser):
        optimiser.zero_grad()
        model(st.randn(4, 3) * st.randint(1, 9, (1,))).sin().sum().backward()
        optimiser.step()
        return model[0].weight.tolist()

    model = nn.Sequential(nn.Linear(3, 5), nn.Dropout(0.5))
    both = model, st.optim.Adam(model.parameters())
    step(*both)
    st.save({"random": st.get_rng_state(), "device": model[0].weight.device}, tmp_path / "x.pt")
    copied, fresh, wanted, found = copy.deepcopy(both), copy.deepcopy(both), step(*both), st.load(tmp_path / "x.pt")
    st.set_rng_state(found["random"])
    assert step(*copied) == wanted and repr(found["device"]) == "device(type='cpu')"
    assert copied[1].state[copied[0][0].weight]["step"].item() == 2
    fresh[1].state = collections.defaultdict(dict)
    step(*fresh)
    assert fresh[1].state[fresh[0][0].weight]["step"].item() == 1


def test_a_state_is_taken_without_a_copy():
    model = nn.Sequential(nn.Linear(2, 2), nn.Linear(2, 2), nn.BatchNorm1d(2))
    model[1].weight = model[0].weight
    model[0].bias.requires_grad_(False)
    state = {name: st.ones_like(each) for name, each in model.state_dict().items() if name != "1.bias"}
    state["1.weight"] = state["0.weight"]
    assert model.load_state_dict({**state, "more": st.ones(1)}, strict=False, assign=True) == (["1.bias"], ["more"])
    assert all(numpy.shares_memory(model.state_dict()[name].numpy(), each.numpy()) for name, each in state.items())
    assert model[1].weight is model[0].weight and len(list(model.parameters())) == 5 and not model[0].bias.requires_grad
    assert not any(each.requires_grad for each in state.values())
    model[0](st.ones(1, 2)).sum().backward()
    st.optim.SGD(model.parameters(), lr=0.5).step()
    assert model[0].weight.tolist() == [[0.5, 0.5], [0.5, 0.5]]
