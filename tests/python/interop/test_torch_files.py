# SPDX-License-Identifier: AGPL-3.0-or-later
"""Files go both ways between save and load and PyTorch's; and layers that pretrained models need have its values and gradients."""
import argparse
import mmap
import subprocess
import sys
import zipfile

import numpy
import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
torch = pytest.importorskip("torch")


def trained(library):
    model = library.nn.Sequential(library.nn.Linear(3, 4), library.nn.BatchNorm1d(4), library.nn.Linear(4, 1))
    optimiser = library.optim.AdamW(model.parameters(), lr=0.1)

    def step():
        optimiser.zero_grad()
        model(library.arange(15).float().reshape(5, 3).sin()).exp().sum().backward()
        optimiser.step()

    step()
    return model, optimiser, step


@pytest.mark.parametrize("writer, reader", [(torch, st), (st, torch)], ids=["from PyTorch", "to PyTorch"])
def test_a_training_goes_on_in_the_other_library(writer, reader, tmp_path):
    torch.manual_seed(1)
    st.manual_seed(1)
    (model, optimiser, step), (other, its_optimiser, its_step) = trained(writer), trained(reader)
    writer.save({"model": model.state_dict(), "optimizer": optimiser.state_dict(), "step": 3}, tmp_path / "last.pt")
    found = reader.load(tmp_path / "last.pt")
    other.load_state_dict(found["model"])
    its_optimiser.load_state_dict(found["optimizer"])
    step()
    its_step()
    assert found["step"] == 3 and int(other[1].num_batches_tracked) == 2
    numpy.testing.assert_allclose(other[2].weight.tolist(), model[2].weight.tolist(), rtol=1e-4)


class MinimalFile:
    """Only the methods that torch.load documents. Like an mmap's before Python 3.13, its seek returns nothing."""

    def __init__(self, file):
        self.read, self.readline, self.tell = file.read, file.readline, file.tell
        self.seek = lambda *arguments: file.seek(*arguments) and None


@pytest.mark.parametrize("wrap", [MinimalFile, lambda file: mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)], ids=["minimal", "mmap"])
@pytest.mark.parametrize("weights_only", [True, False])
@pytest.mark.parametrize("format", ["zip", "legacy", "safetensors", "npz"])
def test_load_takes_any_object_that_reads_and_seeks(format, weights_only, wrap, tmp_path):
    path = tmp_path / "weights"
    if format in ("zip", "legacy"):
        torch.save({"w": torch.arange(3.0)}, path, _use_new_zipfile_serialization=format == "zip")
    else:
        st.save({"w": st.arange(3.0)}, path, format=format)
    with open(path, "rb") as file:
        assert st.load(wrap(file), weights_only=weights_only)["w"].tolist() == [0, 1, 2]
    for size in 10, path.stat().st_size - 5:
        (cut := tmp_path / f"cut to {size}").write_bytes(path.read_bytes()[:size])
        with open(cut, "rb") as file, pytest.raises(ValueError, match="is not a readable"):
            st.load(wrap(file), weights_only=weights_only)


def test_pytorchs_safe_loading_takes_ours(tmp_path):
    saved = {"w": st.nn.Parameter(st.arange(6).float().reshape(2, 3)), "lists": [(1, None), "κ", True, 2**40], "mask": st.arange(3) > 0,
             "empty": st.zeros(2, 0, 3), "one": st.tensor(7), "rate": 0.5, "set": {1}, "raw": b"\xff", "dtype": st.float32}
    st.save(saved, tmp_path / "x.pt")
    found = torch.load(tmp_path / "x.pt", weights_only=True)
    assert isinstance(found["w"], torch.nn.Parameter) and found["mask"].dtype is torch.bool and found["empty"].shape == (2, 0, 3)
    assert found.pop("dtype") is torch.float32
    assert all(each.tolist() == saved[name].tolist() if torch.is_tensor(each) else each == saved[name] for name, each in found.items())
    with zipfile.ZipFile(tmp_path / "x.pt") as archive:
        assert all((each.header_offset + 30 + len(each.filename) + len(each.extra)) % 64 == 0 for each in archive.infolist())


@pytest.mark.parametrize("options", [{}, {"_use_new_zipfile_serialization": False}, {"pickle_protocol": 4}], ids=str)
def test_what_pytorch_writes(options, tmp_path):
    base = torch.arange(24.0).reshape(2, 3, 4) - 7
    kinds = [torch.float64, torch.float16, torch.bfloat16, torch.bool, torch.int64, torch.int32, torch.int16, torch.int8, torch.uint8]
    tensors = [base, base.permute(2, 0, 1), base[1, ::2, 1:], base[0, :1].expand(5, 4), base[:0], base[1, 2, 3],
               torch.nn.Parameter(base + 1), *(base.abs().to(kind).transpose(0, 1) for kind in kinds),
               *(base.to(kind) for kind in kinds[:-1])]
    beside = {"size": base.shape, "best": numpy.float32(0.25), "epoch": numpy.int64(3), "dtype": torch.int64,
              "device": torch.device("cuda:1")}
    torch.save([tensors, beside], tmp_path / "x.pth", **options)
    found, rest = st.load(tmp_path / "x.pth", map_location=lambda storage, place: storage)
    for ours, theirs in zip(found, tensors, strict=True):
        assert ours.shape == theirs.shape and ours.tolist() == theirs.tolist() and ours.requires_grad == theirs.requires_grad
        assert ours.dtype.is_floating_point == theirs.is_floating_point() and (ours.dtype is st.bool) == (theirs.dtype is torch.bool)
    assert rest == {"size": (2, 3, 4), "best": 0.25, "epoch": 3, "dtype": st.int64, "device": "cuda:1"}
    whole = (tmp_path / "x.pth").read_bytes()
    for length in range(0, len(whole), 97):
        (tmp_path / "x.pth").write_bytes(whole[:length])
        with pytest.raises(ValueError, match="x.pth: "):
            st.load(tmp_path / "x.pth")


def test_dtypes_that_tensors_lack_are_widened(tmp_path):
    names = ["float8_e4m3fn", "float8_e4m3fnuz", "float8_e5m2", "float8_e5m2fnuz", "float8_e8m0fnu"]
    codes = torch.arange(256, dtype=torch.uint8).reshape(16, 16)
    saved = {name: codes.clone().view(getattr(torch, name)) for name in names}
    more = {"turned": saved[names[0]].T, "u": codes.to(torch.uint16), "c": torch.tensor([[1.5, -2], [0, 3]]).half().view(torch.complex32)}
    torch.save([saved | more, torch.uint32, torch.float8_e5m2, bytearray(b"ab"), bytearray()], tmp_path / "x.pt")
    found, *values = st.load(tmp_path / "x.pt")
    assert values == [st.uint32, st.float8_e5m2, bytearray(b"ab"), bytearray()] and found["c"].tolist() == [[1.5 - 2j], [3j]]
    pytest.importorskip("safetensors.torch").save_file(saved, tmp_path / "x.safetensors")
    for name, tensor in [*found.items(), *st.load(tmp_path / "x.safetensors").items()]:
        if name != "c":
            numpy.testing.assert_array_equal(tensor.numpy(), (saved | more)[name].float().numpy(), name)


def test_module_versions_go_both_ways(tmp_path):
    state = torch.nn.BatchNorm1d(2).state_dict()
    torch.save(state, tmp_path / "x.pt")
    st.save(st.load(tmp_path / "x.pt"), tmp_path / "y.pt", format="pt")
    assert torch.load(tmp_path / "y.pt", weights_only=True)._metadata == state._metadata == {"": {"version": 2}}


def test_versions_and_tensors_with_attributes(tmp_path):
    marked = torch.ones(2)
    marked.persistent = True
    torch.save([torch.__version__, marked], tmp_path / "x.pt")
    version, found = st.load(tmp_path / "x.pt")
    assert version == str(torch.__version__) and found.tolist() == [1, 1]


def test_whole_modules_load_on_request(tmp_path):
    model, base = torch.nn.Sequential(torch.nn.Linear(2, 3), torch.nn.BatchNorm1d(3)).eval(), torch.arange(4.0)
    for name, is_zip in (("new.pt", True), ("old.pt", False)):
        torch.save([model, [base, base[1:], base[::2]], model(torch.ones(1, 2)).detach().numpy()], tmp_path / name,
                   _use_new_zipfile_serialization=is_zip)
    (tmp_path / "main.py").write_text("import numpy, torch\n"
                                      "for name in 'new.pt', 'old.pt':\n"
                                      f"    model, views, expected = torch.load({str(tmp_path)!r} + '/' + name, weights_only=False)\n"
                                      "    assert numpy.allclose(model(torch.ones(1, 2)).numpy(), expected, atol=1e-6)\n"
                                      "    assert [x.tolist() for x in views] == [[0, 1, 2, 3], [1, 2, 3], [0, 2]]\n")
    subprocess.run([sys.executable, "-m", "spiraltorch", tmp_path / "main.py"], check=True, timeout=900)


def test_other_classes_are_refused_by_name(tmp_path):
    for saved, name in [(torch.nn.Linear(2, 2), "torch.nn.modules.linear.Linear"), ({"args": argparse.Namespace()}, "argparse.Namespace"),
                        (torch.empty(2, device="meta"), "_rebuild_meta_tensor")]:
        torch.save(saved, tmp_path / "x.pt")
        with pytest.raises(ValueError, match=f"x.pt: .*{name}"):
            st.load(tmp_path / "x.pt")


@pytest.mark.parametrize("layer", [lambda nn: nn.GELU("tanh"), lambda nn: nn.MaxPool2d(3, 2, 1), lambda nn: nn.MaxPool2d(4, 1, 2),
                                   lambda nn: nn.AdaptiveAvgPool2d(1), lambda nn: nn.AdaptiveAvgPool2d((3, None)),
                                   lambda nn: nn.AdaptiveAvgPool2d(9)])
def test_layers_of_pretrained_models(layer):
    numbers = numpy.random.default_rng(1).normal(size=(2, 3, 7, 10)).astype("float32") * 3
    found = []
    for library in (st, torch):
        x = library.tensor(numbers.tolist(), requires_grad=True)
        y = layer(library.nn)(x)
        y.sin().sum().backward()
        found.append((y.tolist(), x.grad.tolist()))
    for ours, theirs in zip(*found, strict=True):
        numpy.testing.assert_allclose(ours, theirs, rtol=1e-5, atol=1e-5)
