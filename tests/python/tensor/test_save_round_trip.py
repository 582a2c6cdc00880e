# SPDX-License-Identifier: AGPL-3.0-or-later
"""What save writes, load returns with equal keys and values; what it cannot store is rejected before a byte is written."""
import collections
import enum
import io
import math
import random
import struct
import zipfile

import numpy as np
import pytest

import spiraltorch as st

Pair = collections.namedtuple("Pair", "first second")
Level = enum.IntEnum("Level", "LOW HIGH")
STRINGS = ["", "a", "a.npy", "1", "w.weight", "größe", "日本\U0001f600", 'quote"\\', "\n", "a/data.pkl", "../up", "file", "allow_pickle",
           "__metadata__", "nul\0", "\udc80"]
NUMBERS = [0, 1, -1, 255, 2**31, -2**31 - 1, 2**63, 2**64 - 1, True, False, 0.5, -0.0, 5e-324, math.inf, math.nan, 1.5 - 2j]
OTHERS = [None, b"", b"\xff\0", st.float32, st.bool, st.device("cuda:1"), Level.HIGH, np.float32(0.1), np.float64(0.3),
          np.uint64(2**64 - 1), np.bool_(True), np.str_("n")]
BAD_KEYS = [2**64, -2**70, (1, (2**64,)), frozenset([1]), (frozenset(),), tuple(range(64))]
BAD_VALUES = [object(), np.zeros(1), np.timedelta64(5, "ns"), np.datetime64("2024-01-01"), range(2), len]


class Generator:
    """Random objects. is_bad says whether the last one has a part that load rejects by default."""

    def __init__(self, seed):
        self.random, self.is_bad = random.Random(seed), False

    def bad(self, choices):
        self.is_bad = True
        return self.random.choice(choices)

    def tensor(self):
        shape = [self.random.randrange(4) for _ in range(self.random.randrange(3))]
        dtype = np.dtype(self.random.choice(["f4", "f8", "i8", "?"]))
        content = np.frombuffer(self.random.randbytes(math.prod(shape) * dtype.itemsize), "u1")
        return st.from_numpy((content > 127 if dtype.kind == "b" else content.view(dtype)).reshape(shape).copy())

    def scalar(self):
        return self.random.choice(self.random.choice([STRINGS, NUMBERS, OTHERS]))

    def key(self):
        draw = self.random.random()
        return self.bad(BAD_KEYS) if draw < 0.01 else (self.scalar(), self.scalar()) if draw < 0.1 else self.scalar()

    def mapping(self, key, value):
        made = self.random.choice([dict, collections.OrderedDict, lambda: collections.defaultdict(list)])()
        for each in [key() for _ in range(self.random.randrange(4))]:
            if each not in made:
                made[each] = value()
        return made

    def value(self, depth):
        if self.random.random() < 0.015:
            return self.bad(BAD_VALUES)
        count = range(self.random.randrange(4))
        if self.random.random() < 0.02:
            return bytearray(self.random.randbytes(len(count)))
        match self.random.randrange(9 if depth else 3):
            case 0:
                return self.tensor()
            case 1:
                return self.scalar()
            case 2:
                return self.random.getrandbits(self.random.choice([8, 70, 2100])) * self.random.choice([1, -1])
            case 3:
                return self.random.choice([list, tuple])([self.value(depth - 1) for _ in count])
            case 4:
                return Pair(*[self.value(depth - 1)] * 2)
            case 5:
                return self.random.choice([set, frozenset])([self.key() for _ in count])
            case 6:
                return self.mapping(self.key, self.tensor)
        return self.mapping(self.key, lambda: self.value(depth - 1))

    def next(self):
        self.is_bad = False
        return self.mapping(lambda: self.random.choice(STRINGS), self.tensor) if self.random.random() < 0.3 else self.value(3)


def canonical(value):
    """Equal for two objects exactly if their types, order and bits are, after the documented conversions."""
    if isinstance(value, st.Tensor):
        return "tensor", value.dtype.name, tuple(value.shape), value.numpy().tobytes()
    if isinstance(value, dict):
        return "dict", [(canonical(key), canonical(each)) for key, each in value.items()]
    if isinstance(value, set | frozenset):
        return "set", sorted(repr(canonical(each)) for each in value)
    if isinstance(value, list | tuple):
        return "list" if isinstance(value, list) else "tuple", [canonical(each) for each in value]
    value = value.item() if isinstance(value, np.generic) else int(value) if isinstance(value, Level) else value
    return type(value).__name__, struct.pack("d", value) if isinstance(value, float) else repr(value)


def fits(saved, format):
    if format in (None, "pt"):
        return True
    reserved = {"safetensors": ("__metadata__", "\udc80"), "npz": ("nul\0", "\udc80")}[format]
    return isinstance(saved, dict) and all(isinstance(key, str) and key not in reserved and isinstance(each, st.Tensor)
                                           for key, each in saved.items())


@pytest.mark.parametrize("seed", range(4))
def test_random_objects(seed, tmp_path):
    """10,000 in all. Most go through memory, as writing a file waits for the disk."""
    generator, outcomes = Generator(seed), collections.Counter()
    for number in range(2500):
        saved = generator.next()
        is_flat = isinstance(saved, dict) and all(isinstance(each, st.Tensor) for each in saved.values())
        format = generator.random.choice(["pt", "safetensors", "npz"]) if is_flat or number % 20 == 1 else "pt"
        format, file = (None, tmp_path / f"{number}.pt") if number % 25 == 0 else (format, io.BytesIO())
        if generator.is_bad and format in (None, "pt"):
            outcomes["not plain"] += 1
            try:
                st.save(saved, file, format=format)
            except ValueError as error:
                assert "keys and set elements cannot have" in str(error)
                assert not file.exists() if format is None else file.getvalue() == b""
                continue
            assert type(st.load(file if format is None else io.BytesIO(file.getvalue()), weights_only=False)) is type(saved)
            continue
        if not fits(saved, format):
            with pytest.raises((TypeError, ValueError), match="^save: "):
                st.save(saved, file, format=format)
            assert file.getvalue() == b""
            outcomes["rejected"] += 1
            continue
        st.save(saved, file, format=format)
        has_plain_names = format not in (None, "pt")  # a device is a subclass of str
        expected = {str(key): each for key, each in saved.items()} if has_plain_names else saved
        loaded = st.load(file if format is None else io.BytesIO(file.getvalue()))
        assert canonical(loaded) == canonical(expected), (number, format)
        outcomes[format] += 1
    assert len(outcomes) == 6 and min(outcomes.values()) > 50, outcomes


@pytest.mark.parametrize("keys", [[0, 1], [1, "1"], ["__metadata__", "w"], [None, ("a", 2)], ["\udc80"]], ids=ascii)
def test_keys_decide_the_format(keys, tmp_path):
    saved = {key: st.full((2,), float(number)) for number, key in enumerate(keys)}
    for name in ("a.pt", "a.bin"):
        st.save(saved, tmp_path / name)
        assert zipfile.is_zipfile(tmp_path / name) and canonical(st.load(tmp_path / name)) == canonical(saved)
    (tmp_path / "a.safetensors").write_bytes(b"before")
    for name, format in (("a.safetensors", None), ("b.pt", "safetensors")):
        with pytest.raises((TypeError, ValueError), match=r"\.safetensors file.* use a \.pt file"):
            st.save(saved, tmp_path / name, format=format)
    assert (tmp_path / "a.safetensors").read_bytes() == b"before" and not (tmp_path / "b.pt").exists()


def test_names_in_npz_files(tmp_path):
    names = ["x" * 227 + "ustar", "allow_pickle", "file", "a", "a.npy"]  # the first puts tar's magic number at its offset
    saved = {name: st.full((1,), float(number)) for number, name in enumerate(names)}
    st.save(saved, tmp_path / "a.npz")
    assert canonical(st.load(tmp_path / "a.npz")) == canonical(saved)
    with np.load(tmp_path / "a.npz") as archive:
        assert archive.files == names and archive["allow_pickle"].tolist() == [1]
    with pytest.raises(ValueError, match="cannot have the name"):
        st.save({"x" * 70_000: st.ones(1)}, tmp_path / "b.npz")


@pytest.mark.parametrize("format", ["npz", "pt"])
def test_archives_with_a_name_twice_are_rejected(format):
    file = io.BytesIO()
    st.save({"a": st.ones(1)}, file, format=format)
    with zipfile.ZipFile(file, "a") as archive, pytest.warns(UserWarning, match="Duplicate name"):
        name = archive.namelist()[0]
        archive.writestr(name, archive.read(name))
    with pytest.raises(ValueError, match="twice"):
        st.load(io.BytesIO(file.getvalue()))


def test_items_that_are_created_on_demand():
    """Each is freed before the next is made, which may get its id and its memory."""
    class Lazy(dict):
        def items(self):
            return ((key, [st.full((2,), float(key))]) for key in range(20))

    file = io.BytesIO()
    st.save({"lazy": Lazy()}, file)
    assert canonical(st.load(io.BytesIO(file.getvalue()))["lazy"]) == canonical(dict(Lazy().items()))


def test_deep_nesting_is_rejected():
    nested = []
    for _ in range(5000):
        nested = [nested]
    with pytest.raises(ValueError, match="nested too deeply"):
        st.save(nested, io.BytesIO())
