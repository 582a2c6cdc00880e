# SPDX-License-Identifier: AGPL-3.0-or-later
"""Narrow and complex dtypes: when they appear, what accepts them, and how they are stored and exchanged."""
import copy
import io
import pickle

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
import spiraltorch.nn.functional as F  # noqa: E402

NARROW = ["float16", "int8", "uint8", "int16", "int32"]
ALL = [*NARROW, "bfloat16", "bool", "float32", "float64", "int64", "complex64", "complex128"]


def sample(name):
    return st.tensor([[0, 1, 100], [3, 0, 5]]).to(name) * (1 + 2j if "complex" in name else True)


@pytest.mark.parametrize("name", [each for each in ALL if each not in ("bfloat16", "bool")])
def test_arrays_keep_their_dtype_after_as_torch(name):
    array = numpy.array([1, 100], name)
    assert {convert(array).dtype for convert in (st.tensor, st.from_numpy, st.from_dlpack, st.as_tensor)} == {getattr(st, name)}
    shared = st.from_numpy(array)
    array[0] = 7
    assert shared.tolist() == [7, 100] and numpy.from_dlpack(shared).dtype == array.dtype


def test_python_numbers():
    assert [st.tensor(each).dtype for each in ([1], [1.0], [1j], [True], [numpy.uint8(1)])] == [st.int64, st.float32, st.complex64, st.bool,
                                                                                               st.uint8]
    assert st.tensor(numpy.array([2**40], "uint64")).dtype is st.int64 and st.tensor(numpy.array([1], ">i4")).dtype is st.int32


def test_tensors_give_tensors():
    x = st.tensor([1.0, 2.0, 4.0, 8.0])
    for found, expected in [(st.fft.frft(x, 0.5), st.fft.frft(x.numpy(), 0.5)), (st.fft.differint(x, 1), [1, 1, 2, 4]),
                            (x.var(0, where=x < 3), 0.25), (x.std(dtype=st.float64), x.numpy().std())]:
        assert isinstance(found, st.Tensor)
        numpy.testing.assert_allclose(found.numpy(), expected, rtol=1e-6)
    assert numpy.add.reduce(x.numpy(), where=x < 3) == 3


def test_item_has_the_python_type():
    assert [type(sample(name)[0, 1].item()) for name in ("bool", "uint8", "bfloat16", "complex64")] == [bool, int, float, complex]


def test_bytes_wrap_around_and_mask():
    x = st.tensor([250, 0], dtype=st.uint8)
    assert (x + 10).tolist() == [4, 10] and (~x).tolist() == [5, 255] and st.tensor([7.0, 8.0])[x].tolist() == [7]
    assert x.sum().dtype is st.int64 and repr(x).endswith(".uint8)") and (x.element_size(), x.nbytes, st.iinfo(x.dtype).max) == (1, 2, 255)


def test_promotion_of_scalars_arrays_and_bools():
    x = st.ones(2)
    assert (x + st.tensor(1.0, dtype=st.float64)).dtype is (x + numpy.ones(2)).dtype is st.float32
    assert st.where(x > 0, 1, 0).dtype is st.arange(2).relu().dtype is st.int64 and (st.arange(1, 3)**-1).dtype is st.float32
    assert (-(x > 0)).tolist() == [-1, -1] and st.arange(2).masked_fill(x > 0, 0.5).tolist() == [0, 0]
    assert st.add(numpy.ones(2), x).dtype is st.float32 and (x > 0).add(x > 0, alpha=2).tolist() == [True, True]
    assert (x == None) is False  # noqa: E711


def test_calls_that_pytorch_rejects_keep_running():
    st.manual_seed(0)
    scores, labels, layer = st.randn(3, 4), st.tensor([1, 0, 3]), st.nn.Linear(4, 2)
    assert F.cross_entropy(scores, labels.int()).item() == F.cross_entropy(scores, labels).item()
    assert scores.gather(1, labels.byte()[:, None]).equal(scores.gather(1, labels[:, None]))
    assert F.embedding(labels.short(), scores.T).equal(scores.T[labels])
    for narrow in (scores.half(), scores.bfloat16()):
        assert layer(narrow).dtype is st.float32 and layer(narrow).equal(layer(narrow.float()))
        assert (narrow @ scores.T).equal(narrow.float() @ scores.T) and narrow.numpy().tolist() == narrow.tolist()


def test_halves_have_gradients_of_their_own_dtype():
    x = st.tensor([[0.5, 2.0]], dtype=st.bfloat16, requires_grad=True)
    (x.softmax(1).sum() + (x @ x.T).sum()).backward()
    assert x.grad.dtype is st.bfloat16 and x.grad[0].tolist() == pytest.approx([1, 4], abs=0.02)


@pytest.mark.parametrize("name", ["float16", "bfloat16"])
def test_halves_are_trained(name):
    wide, narrow = (st.tensor([1.0, -2.0], dtype=each, requires_grad=True) for each in ("float32", name))
    for weight in (wide, narrow):
        optimizer = st.optim.Adam([weight], 0.125)
        for _ in range(3):
            optimizer.zero_grad()
            weight.square().sum().backward()
            st.nn.utils.clip_grad_norm_(weight, 2)
            optimizer.step()
            optimizer.load_state_dict(optimizer.state_dict())
    assert narrow.dtype.name == name and narrow.tolist() == pytest.approx(wide.tolist(), abs=0.02) and wide[0] < 0.7


def test_bfloat16_is_read_as_numbers_not_as_bits():
    x = st.tensor([[0.25, -0.5, 0.125]], dtype=st.bfloat16)
    assert st.poincare.distance(x, x / 2).tolist() == st.poincare.distance(x.float(), x.float() / 2).tolist()
    assert st.sample(x, top_k=1).tokens.tolist() == [0] and st.topk(x, 1, largest=False).values.tolist() == [[-0.5]]
    assert st.distributions.Categorical(logits=x).entropy().item() == pytest.approx(1.05, abs=0.02)


def test_bounds_beyond_a_narrow_dtype():
    x = st.tensor([0, 100, 255], dtype=st.uint8)
    assert x.clamp(-5, 300).tolist() == x.clamp_max(256).tolist() == [0, 100, 255] and (x < 300).all() and (x > -1).all()


@pytest.mark.parametrize("name", ALL)
def test_dlpack(name):
    class Exporter:
        __dlpack__, __dlpack_device__ = staticmethod(sample(name).T.__dlpack__), staticmethod(lambda: (1, 0))

    found = st.from_dlpack(Exporter())
    assert found.dtype.name == name and found.tolist() == sample(name).T.tolist()


@pytest.mark.parametrize("name", ALL)
def test_pickles_and_copies(name):
    x = sample(name)
    for other in (pickle.loads(pickle.dumps(x)), copy.deepcopy(x), x.detach(), st.tensor(x)):
        assert other.dtype is x.dtype and other.tolist() == x.tolist()
    assert pickle.loads(pickle.dumps(x.dtype)) is x.dtype


@pytest.mark.parametrize("format", ["pt", "safetensors", "npz"])
@pytest.mark.parametrize("name", ALL)
def test_files(name, format):
    x, file = sample(name).T, io.BytesIO()
    if (name, format) in (("bfloat16", "npz"), ("complex128", "safetensors")):
        with pytest.raises(TypeError, match="cannot store"):
            st.save({"x": x}, file, format=format)
        return
    st.save({"x": x}, file, format=format)
    kept = st.load(io.BytesIO(file.getvalue()))["x"]
    assert kept.dtype is x.dtype and kept.tolist() == x.tolist()


def test_the_default_dtype():
    st.set_default_dtype(st.float64)
    try:
        made = [st.zeros(1), st.tensor(1.0), st.arange(2) / 2, st.rand(1), st.linspace(0, 1, 2), st.arange(2).exp()]
        assert {each.dtype for each in made} == {st.get_default_dtype()} == {st.float64}
    finally:
        st.set_default_dtype(st.float32)
    with pytest.raises(TypeError, match="must be a floating-point type"):
        st.set_default_dtype(st.int64)


def test_limits():
    assert (st.finfo(st.bfloat16).eps, st.finfo(st.float16).max, st.finfo().eps) == (2**-7, 65504, 2**-23)
    assert st.tensor(st.finfo(st.bfloat16).max).bfloat16().item() == st.finfo(st.bfloat16).max
