# SPDX-License-Identifier: AGPL-3.0-or-later
"""What pickle and deepcopy keep of a tensor, and when conversions copy."""
import copy
import io
import pickle
import threading

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn

copiers = pytest.mark.parametrize("copier", [copy.deepcopy, lambda x: pickle.loads(pickle.dumps(x))], ids=["deepcopy", "pickle"])


class Scaled(nn.Parameter):
    def __new__(cls, data, scale):
        made = super().__new__(cls, data)
        made.scale = scale
        return made


@copiers
def test_attributes_and_classes_are_kept(copier):
    for x in (st.ones(2), nn.Parameter(st.ones(2)), nn.Buffer(st.ones(2), persistent=False), Scaled(st.ones(2), 3)):
        x.units, x.itself = ["m"], x
        made = copier(x)
        assert type(made) is type(x) and isinstance(made, nn.Parameter) == isinstance(x, nn.Parameter)
        assert made.units == ["m"] and made.units is not x.units and made.itself is made and vars(x).keys() <= vars(made).keys()
        assert made.tolist() == [1, 1] and made.requires_grad == x.requires_grad and made.data_ptr() != x.data_ptr()
    assert made.scale == 3


class Packed:
    def __getstate__(self):
        return ["version 1", self.unit]

    def __setstate__(self, state):
        self.unit, self.total = state[1], self.sum().item()


class WithoutLock:
    def __getstate__(self):
        return {name: value for name, value in vars(self).items() if name != "lock"}


class Restored:
    def __setstate__(self, state):
        vars(self).update(state, is_restored=True)


class AsPair:
    def __getstate__(self):
        return None, {"unit": self.unit}


class Stateless:
    def __getstate__(self):
        return None

    def __setstate__(self, state):
        self.is_restored = True


@pytest.fixture
def subclass_with(monkeypatch):
    """Pickle must find the class in this module."""
    def define(methods):
        monkeypatch.setitem(globals(), "Subclass", type("Subclass", (methods, st.Tensor), {"__module__": __name__}))
        return globals()["Subclass"]

    return define


def through_a_checkpoint(x, is_trusted=False):
    file = io.BytesIO()
    st.save(x, file)
    with st.serialization.safe_globals([] if is_trusted else [type(x)]):
        return st.load(io.BytesIO(file.getvalue()), weights_only=not is_trusted)


@pytest.mark.parametrize("copier", [copy.copy, lambda x: pickle.loads(pickle.dumps(x)), through_a_checkpoint,
                                    lambda x: through_a_checkpoint(x, True)], ids=["copy", "pickle", "load", "trusted_load"])
@pytest.mark.parametrize(("methods", "expected"), [(Packed, {"unit": "m", "total": 5}), (WithoutLock, {"unit": "m"}),
                                                   (Restored, {"unit": "m", "is_restored": True}), (AsPair, {"unit": "m"}),
                                                   (Stateless, {"is_restored": True})])
def test_state_methods_of_a_subclass(copier, methods, expected, subclass_with):
    cls = subclass_with(methods)
    x = st.tensor([2.0, 3.0]).as_subclass(cls).requires_grad_()
    x.unit = "m"
    if methods is not Restored:
        x.lock = threading.Lock()
    x._st_internal = True
    made = copier(x)
    assert type(made) is cls and made.tolist() == [2, 3] and made.is_leaf
    assert {name: value for name, value in vars(made).items() if name != "_is_parameter"} == expected
    made.sum().backward()
    assert made.grad.tolist() == [1, 1]


class LockedParameter(nn.Parameter):
    def __getstate__(self):
        return {"lock": threading.Lock()}


def test_state_methods_on_the_meta_device(subclass_with):
    cls = subclass_with(WithoutLock)
    x = st.ones(2, device="meta").as_subclass(cls)
    x.unit, x.lock = "m", threading.Lock()
    made = pickle.loads(pickle.dumps(x))
    assert isinstance(made, cls) and made.is_meta and made.shape == (2,) and made.unit == "m" and not hasattr(made, "lock")


@copiers
def test_hooks_are_not_kept(copier):
    x = st.ones(2, requires_grad=True)
    x.register_hook(lambda gradient: gradient * 5)
    x.grad = st.zeros(2)
    made = copier(x)
    made.sum().backward()
    assert made.grad.tolist() == [1, 1] and x.grad.tolist() == [0, 0]


def test_a_local_class_is_copied_and_pickled_as_its_base():
    class Local(nn.Parameter):
        pass

    x = Local(st.ones(2))
    assert type(copy.deepcopy(x)) is Local and isinstance(pickle.loads(pickle.dumps(x)), nn.Parameter)


def test_a_subclass_may_define_reduce():
    class Reduced(nn.Parameter):
        def __reduce__(self):
            return list, ((1, 2),)

    assert copy.deepcopy(Reduced(st.ones(2))) == [1, 2]
    assert nn.parameter.is_lazy(copy.deepcopy(nn.UninitializedParameter()))


@copiers
def test_an_attribute_that_cannot_be_pickled(copier):
    x = st.ones(2)
    x.lock, x.unit = threading.Lock(), "m"
    with pytest.raises(TypeError, match="lock"):
        copier(x)


def test_deepcopy_of_views_shares_memory():
    base = st.arange(6.0).reshape(2, 3)
    whole, column, transposed, empty = copy.deepcopy([base, base[:, 1], base.T, base[:0]])
    column += 10
    assert whole.tolist() == [[0, 11, 2], [3, 14, 5]] == transposed.T.tolist() and transposed.stride() == (1, 3) and empty.shape == (0, 3)
    assert base.tolist() == [[0, 1, 2], [3, 4, 5]]
    array = numpy.arange(6.0)
    assert [copy.deepcopy(st.from_numpy(part)).tolist() for part in (array[1::2], array[::-2])] == [[1, 3, 5], [5, 3, 1]]


def test_deepcopy_keeps_the_gradient_except_of_a_parameter():
    x, parameter = st.ones(2, requires_grad=True), nn.Parameter(st.ones(2))
    (x * 3 + parameter).sum().backward()
    made = copy.deepcopy(x)
    assert made.grad.tolist() == [3, 3] and copy.deepcopy(parameter).grad is None
    st.optim.SGD([made], lr=1).step()
    assert made.tolist() == [-2, -2] and x.tolist() == [1, 1]


def test_deepcopy_of_a_meta_parameter():
    x = nn.Linear(2, 3, device="meta").weight
    made = copy.deepcopy(x)
    assert type(made) is type(x) and isinstance(made, nn.Parameter) and made.is_meta and made.requires_grad and made.shape == (3, 2)


def test_asarray_copies_only_if_it_must():
    x = st.ones(2)
    assert numpy.asarray(x.bfloat16(), dtype="float64").tolist() == [1, 1] and numpy.asarray(x, dtype="int8").dtype == "int8"
    assert numpy.asarray(x).ctypes.data == x.__array__("float32", copy=False).ctypes.data == x.data_ptr() != numpy.array(x).ctypes.data
    for tensor, dtype in ((x, "float64"), (x.bfloat16(), None)):
        with pytest.raises(ValueError, match="copy: is False"):
            tensor.__array__(dtype, copy=False)


@pytest.mark.parametrize("dtype", [st.float32, st.bfloat16, st.bool, st.int8])
def test_from_dlpack_shares(dtype):
    x = st.zeros(2, 3, dtype=dtype)
    st.from_dlpack(st.utils.dlpack.to_dlpack(x[:, 1])).fill_(1)
    st.from_dlpack(x, copy=False)[0, 0] = 1
    made = st.from_dlpack(st.utils.dlpack.to_dlpack(x), copy=True)
    assert made.dtype is dtype and made.tolist() == x.tolist() == [[1, 1, 0], [0, 1, 0]] and made.data_ptr() != x.data_ptr()


def test_the_copy_argument_of_from_dlpack():
    array = numpy.zeros(3, "float32")
    added = [st.from_dlpack(array, copy=each).add_(number).tolist() for number, each in ((1, False), (2, True), (4, None))]
    assert added == [[1] * 3, [3] * 3, [5] * 3] and array[0] == 5
    assert st.from_dlpack(numpy.ones(1, "uint16")).tolist() == [1]
    with pytest.raises(BufferError, match="copy: is False"):
        st.from_dlpack(numpy.ones(1, "uint16"), copy=False)
    with pytest.raises(BufferError, match="copy: is False"):
        st.from_dlpack(array, device="meta", copy=False)


def test_from_dlpack_copies_a_read_only_array():
    array = numpy.frombuffer(bytes(8), "float32")
    assert st.from_dlpack(array).add_(1).tolist() == [1, 1] and array.tolist() == [0, 0]


def test_deepcopy_of_a_parameter_omits_what_cannot_be_copied():
    x = nn.Parameter(st.ones(2))
    x.locks, x.doubled, x.unit = [threading.Lock()], x * 2, "m"
    assert vars(copy.deepcopy(x)).keys() & {"locks", "doubled", "unit"} == {"unit"}
    with pytest.raises(TypeError, match="lock"):
        copy.deepcopy([x, x.locks])
