# SPDX-License-Identifier: AGPL-3.0-or-later
"""Storages, frombuffer, and the dtypes that are only names."""
import pickle
import struct

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402


def test_views_have_one_storage():
    x = st.arange(6, dtype=st.int16)
    storage = x.untyped_storage()
    assert (storage.nbytes(), storage.data_ptr(), storage.device, storage[2]) == (12, x.data_ptr(), "cpu", 1)
    part = st.empty(0, dtype=st.int16).set_(storage, 2, (2, 2))
    assert part.tolist() == [[2, 3], [4, 5]] and part.data_ptr() == x.data_ptr() + 4
    assert (part.untyped_storage().data_ptr(), part.untyped_storage().nbytes()) == (storage.data_ptr(), 12)
    st.asarray(storage[2:4], dtype=st.int16).fill_(9)
    assert x.tolist() == [0, 9, 2, 3, 4, 5] and x.clone().untyped_storage().data_ptr() != storage.data_ptr()
    assert st.zeros(0).untyped_storage().nbytes() == 0 and st.UntypedStorage([1, 2]).tolist() == [1, 2] and x.set_().shape == (0,)
    with pytest.raises(ValueError, match="3 bytes are not a multiple"):
        st.asarray(storage[:3], dtype=st.int16)


@pytest.mark.parametrize("shared", [False, True])
def test_unaligned_parts_of_a_file(tmp_path, shared):
    path = tmp_path / "numbers"
    path.write_bytes(b"abc" + struct.pack("<2f", 1.5, -2))
    storage = st.UntypedStorage.from_file(str(path), shared=shared, nbytes=11)
    assert st.asarray(storage[3:11], dtype=st.uint8).view(dtype=st.float32).tolist() == [1.5, -2]
    st.asarray(storage[1:][:1], dtype=st.uint8).fill_(ord("B"))
    assert path.read_bytes()[:3] == (b"aBc" if shared else b"abc")
    with pytest.raises(ValueError, match="nbytes: 12, but .* has 11 bytes"):
        st.UntypedStorage.from_file(path, shared, 12)


def test_a_truncated_file_is_an_error(tmp_path):
    path = tmp_path / "numbers"
    path.write_bytes(bytes(8))
    storage = st.UntypedStorage.from_file(path, nbytes=8)
    path.write_bytes(bytes(4))
    with pytest.raises(OSError, match="truncated"):
        storage.tolist()


def test_frombuffer_shares_memory_if_it_can():
    content = bytearray(struct.pack("<3f", 1, 2, 3))
    st.frombuffer(content, dtype=st.float32, offset=4, count=1).fill_(5)
    assert st.frombuffer(bytes(content), dtype=st.float32).tolist() == [1, 5, 3]
    assert st.frombuffer(bytearray(b"x") + content, dtype=st.bfloat16, offset=1).tolist() == [0, 1, 0, 5, 0, 3]
    for options in ({"offset": 13}, {"offset": -1}, {"offset": 1}, {"count": 4}):
        with pytest.raises(ValueError, match="bytes"):
            st.frombuffer(content, dtype=st.float32, **options)


def test_asarray_copies_on_request():
    x = st.ones(2)
    assert st.asarray(x, copy=False) is x and st.asarray(x, copy=True).data_ptr() != x.data_ptr()
    assert st.asarray([1.0], requires_grad=True).requires_grad
    with pytest.raises(ValueError, match="copy: is False"):
        st.asarray(x, dtype=st.int64, copy=False)


def test_dtypes_that_are_only_names():
    assert (st.uint32.itemsize, st.uint32.is_signed, st.iinfo(st.uint16).max) == (4, False, 65535)
    assert st.float8_e5m2.is_floating_point and st.finfo(st.float8_e4m3fn).min == -448
    assert pickle.loads(pickle.dumps(st.uint64)) is st.uint64
    for make in (lambda: st.ones(2).to(st.float8_e5m2), lambda: st.zeros(1, dtype=st.uint16), lambda: st.ones(2).view(st.uint32)):
        with pytest.raises(TypeError, match="tensors have float32"):
            make()
