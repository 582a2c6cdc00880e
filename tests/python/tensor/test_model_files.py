# SPDX-License-Identifier: AGPL-3.0-or-later
"""Models of the C library as files that NumPy and Python's tensors read, and the reverse. ST_BUILD names the build."""
import ctypes
import json
import os

import numpy
import pytest
from project_paths import BUILD

import spiraltorch as st

LIBRARY = BUILD / "libspiraltorch.so"


@pytest.fixture
def library():
    loaded = ctypes.CDLL(str(LIBRARY))
    loaded.st_last_message.restype = ctypes.c_char_p
    loaded.st_model_create.argtypes = [ctypes.c_void_p, ctypes.c_uint64, ctypes.POINTER(ctypes.c_void_p)]
    loaded.st_model_load.argtypes = loaded.st_model_save.argtypes = [ctypes.c_void_p, ctypes.c_char_p]
    loaded.st_model_destroy.argtypes = [ctypes.c_void_p]
    return loaded


def through(library, given, taken):
    """Loads a model from one file and saves it as another; the message of what was refused."""
    model = ctypes.c_void_p()
    assert library.st_model_create(None, 1, ctypes.byref(model)) == 0
    status = library.st_model_load(model, os.fsencode(given)) or library.st_model_save(model, os.fsencode(taken))
    message = library.st_last_message().decode()
    library.st_model_destroy(model)
    return message if status else None


@pytest.mark.parametrize("ending", ["npz", "safetensors"])
@pytest.mark.parametrize("save", [numpy.savez, numpy.savez_compressed])
def test_models_go_both_ways(library, save, ending, tmp_path):
    random = numpy.random.default_rng(1)
    arrays = {"fc.weight": random.normal(size=(300, 70)).astype("float32"), "fc.bias": random.normal(size=7),
              "scale": numpy.array(2.5, "f4"), "turned": random.normal(size=(5, 6, 7)).T, "half": random.normal(size=9).astype("float16"),
              "none": numpy.zeros((0, 3)), "other order": numpy.arange(5, dtype=">f4"), "κ": numpy.ones((2, 2), "f4"),
              "norm.num_batches_tracked": numpy.array(7), "mask": numpy.array([[True], [False]]), "bytes": numpy.arange(3, dtype="u1"),
              "whole numbers, turned": numpy.arange(6, dtype=">i2").reshape(2, 3).T}
    save(tmp_path / "given.npz", **arrays)
    assert through(library, tmp_path / "given.npz", tmp_path / f"taken.{ending}") is None
    loaded = st.load(tmp_path / f"taken.{ending}")
    assert set(loaded) == set(arrays)
    for name, each in arrays.items():
        assert loaded[name].shape == each.shape
        numpy.testing.assert_array_equal(loaded[name].numpy(), each)
    if ending == "npz":
        with numpy.load(tmp_path / "taken.npz") as archive:
            numpy.testing.assert_array_equal(archive["turned"], arrays["turned"])


def test_pythons_own_archives(tmp_path):
    tensors = {"a": st.randn(3, 4), "b": st.arange(5)}
    st.save(tensors, tmp_path / "tensors.npz")
    loaded = st.load(tmp_path / "tensors.npz")
    assert {name: each.tolist() for name, each in loaded.items()} == {name: each.tolist() for name, each in tensors.items()}
    (tmp_path / "wrong.npz").write_bytes(b"PK")
    with pytest.raises(ValueError, match="not a readable .npz archive|pickle"):
        st.load(tmp_path / "wrong.npz")


def stored(path, dtype, data, **more):
    """A .safetensors file with one tensor of 2 elements."""
    header = json.dumps({"a": {"dtype": dtype, "shape": [2], "data_offsets": [0, len(data)], **more}}).encode()
    path.write_bytes(len(header).to_bytes(8, "little") + header + data)
    return path


def test_dtypes_of_published_models(tmp_path):
    for dtype, data, expected in [("BF16", b"\x80\x3f\x20\xc0", [1, -2.5]), ("BOOL", b"\0\1", [False, True]), ("U8", b"\1\xff", [1, 255]),
                                  ("I8", b"\1\xff", [1, -1]), ("F16", b"\0\x3c\0\xc0", [1, -2])]:
        assert st.load(stored(tmp_path / "a.safetensors", dtype, data))["a"].tolist() == expected
    st.save({"mask": st.arange(4) > 1, "x": st.ones(2)}, tmp_path / "mask.safetensors")
    loaded = st.load(tmp_path / "mask.safetensors")
    assert st.arange(4)[loaded["mask"]].tolist() == [2, 3] and loaded["x"].tolist() == [1, 1]
    for file, words in [(stored(tmp_path / "b.safetensors", "F4", b"12"), "has dtype F4"),
                        (stored(tmp_path / "c.safetensors", "U8", b"12", data_offsets=[1, 3]), "past the file's end"),
                        (stored(tmp_path / "d.safetensors", "F32", b"12"), "tensor 'a'")]:
        with pytest.raises(ValueError, match=words):
            st.load(file)
    numpy.savez(tmp_path / "complex.npz", spectrum=numpy.array([1j]))
    assert st.load(tmp_path / "complex.npz")["spectrum"].tolist() == [1j]
    numpy.savez(tmp_path / "text.npz", names=numpy.array(["a"]))
    with pytest.raises(ValueError, match="'names'.*not numbers"):
        st.load(tmp_path / "text.npz")


@pytest.mark.parametrize("array, words", [(numpy.zeros(2, complex), "a has elements of complex128"),
                                          (numpy.array(["x"]), "given.npz:a.npy"), (numpy.array([{}]), "given.npz:a.npy")])
def test_other_arrays_are_refused_by_name(library, array, words, tmp_path):
    numpy.savez(tmp_path / "given.npz", a=array)
    assert words in through(library, tmp_path / "given.npz", tmp_path / "taken.npz")


# ---- invalid .safetensors files, through both readers ----------------------------------------------------------------

def entry(name, begin, end, shape=None, dtype="F32", more=""):
    shape = [(end - begin) // 4] if shape is None else shape
    return f'"{name}": {{"dtype": "{dtype}", "shape": {shape}, "data_offsets": [{begin}, {end}]{more}}}'


def safetensors_file(size, *entries, encoding="utf-8", end=""):
    header = ("{" + ", ".join(entries) + "}" + end).encode(encoding)
    return len(header).to_bytes(8, "little") + header + bytes(range(size))


# Each with what the messages of both readers say.
INVALID = {
    "overlap": (safetensors_file(16, entry("a", 0, 8), entry("b", 4, 12)), "overlaps"),
    "overlap to the end": (safetensors_file(12, entry("a", 0, 8), entry("b", 4, 12)), "overlaps"),
    "same bytes": (safetensors_file(16, entry("a", 0, 8), entry("b", 0, 8)), "overlaps"),
    "empty tensor within another": (safetensors_file(8, entry("a", 0, 8), entry("b", 4, 4)), "overlaps"),
    "gap": (safetensors_file(12, entry("a", 0, 4), entry("b", 8, 12)), "gap"),
    "gap at the start": (safetensors_file(8, entry("a", 4, 8)), "gap"),
    "trailing bytes": (safetensors_file(9, entry("a", 0, 8)), "1 bytes at the end"),
    "bytes without tensors": (safetensors_file(4), "4 bytes at the end"),
    "duplicate name": (safetensors_file(8, entry("a", 0, 4), entry("a", 4, 8)), "header"),
    "duplicate escaped name": (safetensors_file(8, entry("a", 0, 4), entry("\\u0061", 4, 8)), "header"),
    "duplicate field": (safetensors_file(4, entry("a", 0, 4, more=', "dtype": "I32"')), "header"),
    "truncated data": (safetensors_file(7, entry("a", 0, 8)), "file's end"),
    "truncated header": (safetensors_file(0, entry("a", 0, 0))[:-3], "header"),
    "reversed offsets": (safetensors_file(8, entry("a", 8, 0, [2])), "tensor"),
    "three offsets": (safetensors_file(4, '"a": {"dtype": "F32", "shape": [1], "data_offsets": [0, 4, 4]}'), "data_offsets"),
    "wrong size": (safetensors_file(8, entry("a", 0, 8, [3])), "shape"),
    "negative size": (safetensors_file(8, entry("a", 0, 8, [-1, -2])), "shape"),
    "fractional size": (safetensors_file(8, entry("a", 0, 8, [2.0])), "shape"),
    "overflowing shape": (safetensors_file(0, entry("a", 0, 0, [2**62, 4])), "shape"),
    "unknown dtype": (safetensors_file(4, entry("a", 0, 4, dtype="float")), "dtype"),
    "no dtype": (safetensors_file(4, '"a": {"shape": [1], "data_offsets": [0, 4]}'), "dtype"),
    "entry is no object": (safetensors_file(0, '"a": 1'), "object"),
    "NaN": (safetensors_file(4, entry("a", 0, 4, more=', "x": NaN')), "JSON"),
    "lone surrogate": (safetensors_file(4, entry("\\ud800", 0, 4)), "Unicode"),
    "Latin-1": (safetensors_file(4, entry("é", 0, 4), encoding="latin-1"), "decode"),
    "UTF-16": (safetensors_file(4, entry("a", 0, 4), encoding="utf-16-le"), ""),
    "text after the header": (safetensors_file(4, entry("a", 0, 4), end="x"), ""),
}
VALID = {
    "out of order": safetensors_file(12, entry("b", 4, 12), entry("a", 0, 4)),
    "empty tensors": safetensors_file(4, entry("z", 0, 0), entry("a", 0, 4), entry("y", 4, 4), entry("x", 4, 4, [2, 0])),
    "padding and metadata": safetensors_file(4, '"__metadata__": {"a": "b"}', entry("a", 0, 4, []), end="   "),
}


@pytest.mark.parametrize("case", INVALID)
def test_invalid_safetensors_files(library, case, tmp_path):
    (content, words), path = INVALID[case], tmp_path / "given.safetensors"
    path.write_bytes(content)
    with pytest.raises(ValueError) as caught:
        st.load(path)
    for message in (str(caught.value), through(library, path, tmp_path / "taken.npz")):
        assert words in message.partition("given.safetensors")[2] and "given.safetensors" in message


@pytest.mark.parametrize("case", VALID)
def test_unusual_safetensors_files(library, case, tmp_path):
    (tmp_path / "given.safetensors").write_bytes(VALID[case])
    assert through(library, tmp_path / "given.safetensors", tmp_path / "taken.npz") is None
    python, c = ({name: (each.shape, each.numpy().tobytes()) for name, each in st.load(tmp_path / file).items()}
                 for file in ("given.safetensors", "taken.npz"))
    assert python == c and python["a"][1] == bytes(range(4))


def test_both_writers_align_tensors_and_both_readers_keep_their_order(library, tmp_path):
    kinds = [st.bool, st.float32, st.int16, st.float64, st.uint8, st.complex64, st.bfloat16, st.int64, st.int32]
    saved = {name: st.arange(3).to(kind) for name, kind in zip("zaybxcwdv", kinds, strict=True)}
    st.save(saved, tmp_path / "python.safetensors")
    assert through(library, tmp_path / "python.safetensors", tmp_path / "c.safetensors") is None
    parameters = [name for name, x in saved.items() if x.is_floating_point()]  # C saves these before the other tensors
    for file, order in [("python", list(saved)), ("c", parameters + [name for name in saved if name not in parameters])]:
        content, loaded = (tmp_path / f"{file}.safetensors").read_bytes(), st.load(tmp_path / f"{file}.safetensors")
        assert [(name, x.tolist()) for name, x in loaded.items()] == [(name, saved[name].tolist()) for name in order]
        start = 8 + int.from_bytes(content[:8], "little")
        for begin, end in (entry["data_offsets"] for name, entry in json.loads(content[8:start]).items() if name in saved):
            assert (start + begin) % ((end - begin) // 3) == 0


def test_the_reference_library_agrees():
    reference = pytest.importorskip("safetensors", reason="safetensors is not installed")
    for content in VALID.values():
        assert "a" in dict(reference.deserialize(content))
    for content, _ in INVALID.values():
        with pytest.raises(reference.SafetensorError):
            reference.deserialize(content)


def test_c_does_not_save_a_name_that_is_not_utf8(library, tmp_path):
    model, parameter, shape = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_int64(1)
    assert library.st_model_create(None, 1, ctypes.byref(model)) == 0
    assert library.st_model_add(model, b"gr\xf6sse", None, 1, ctypes.byref(shape), ctypes.byref(parameter)) == 0
    assert library.st_model_save(model, os.fsencode(tmp_path / "a.safetensors")) != 0 and b"not UTF-8" in library.st_last_message()
    library.st_model_destroy(model)
    assert list(tmp_path.iterdir()) == []


def test_c_does_not_save_the_reserved_name(library, tmp_path):
    st.save({"__metadata__": st.ones(1)}, tmp_path / "given.npz")
    assert "__metadata__" in through(library, tmp_path / "given.npz", tmp_path / "taken.safetensors")
    assert list(tmp_path.iterdir()) == [tmp_path / "given.npz"]
