# SPDX-License-Identifier: AGPL-3.0-or-later
"""Subclasses and copied methods, as libraries define them."""
import io
import sys
import types

import pytest

import spiraltorch as st

LIBRARY = """
import spiraltorch as st

class Measured(st.Tensor):
    pass

class Derived(Measured):
    slope = st.Tensor.grad

class Logged(st.Tensor):
    names = {st.Tensor.detach: "detach", st.Tensor.sum: "sum", st.cat: "cat"}

    @classmethod
    def __torch_function__(cls, func, types, args=(), kwargs=None):
        return cls.names[func]

class Plain(st.nn.Parameter):
    pass

class MeasuredParameter(st.nn.Parameter, Measured):
    pass

class Stack(st.nn.Sequential):
    part = st.nn.Sequential.__getitem__

class Descent(st.optim.SGD):
    __init__ = st.optim.SGD.__init__

reverse, power = st.Tensor.__reversed__, st.Tensor.__ipow__
"""


@pytest.fixture
def library(monkeypatch):
    module = types.ModuleType("library")
    monkeypatch.setitem(sys.modules, "library", module)
    exec(LIBRARY, vars(module))
    return module


@pytest.mark.parametrize("name", ["Measured", "Derived"])
def test_a_subclass_survives_operators_and_files(library, name):
    cls, file = getattr(library, name), io.BytesIO()
    x = cls([1.5, 2.0])
    assert {type(x), type(x + 1), type(st.cat([x, x])), type(x.data), type(x.to("meta")).__base__} == {cls}
    x.unit = "m"
    st.save(x, file)
    loaded = st.load(io.BytesIO(file.getvalue()), weights_only=False)
    assert (type(loaded), loaded.unit, repr(loaded)) == (cls, "m", f"{name}([1.5, 2. ])")


def test_torch_function_is_called(library):
    x = st.ones(2).as_subclass(library.Logged)
    assert (x.detach(), x.sum(), st.cat([x])) == ("detach", "sum", "cat")


def test_parameters_intercept_only_with_a_torch_function(library):
    assert type(library.Plain(st.ones(2)) * 2) is st.Tensor
    assert type(library.MeasuredParameter(st.ones(2)) * 2) is library.MeasuredParameter


def test_copied_methods(library):
    x = st.tensor([1.0, 2.0])
    assert library.reverse(x).tolist() == [2, 1] and library.power(x, 2) is x
    assert list(library.Stack(st.nn.ReLU(), st.nn.Tanh()).part(slice(1, 2))._modules) == ["1"]
    assert library.Descent([st.nn.Parameter(x)], 0.1, 0.9, 0.5).defaults["dampening"] == 0.5


def test_a_copy_of_the_grad_property(library):
    x, gradient = library.Derived([1.0]), st.ones(1)
    x.slope = gradient
    assert x.slope is gradient
