# SPDX-License-Identifier: AGPL-3.0-or-later
"""Operands that PyTorch's samples lack: lists, arrays, bools, zero divisors, numbers out of range, and large transposed tensors."""
import operator

import numpy
import pytest

import spiraltorch as st
import spiraltorch.nn.functional as F


def described(x):
    return x.dtype, x.tolist()


def test_integers_with_a_list_give_the_dtypes_of_earlier_releases():
    x = st.tensor([2, 4])
    assert described(x + [1, 2]) == described(st.maximum(x, (3, 6))) == (st.float32, [3, 6])  # noqa: RUF005 # not a concatenation
    assert described(x**[-1, 2]) == (st.float32, [0.5, 16])
    assert described(x // [1, 2]) == described(x - numpy.array([0, 2])) == (st.int64, [2, 2])


def test_bools_count_as_integers_in_ranks_and_quotients():
    x = st.tensor([True, False, True])
    for found, expected in [(x.topk(2).values, [1, 1]), (st.topk(x, 1, largest=False).values, [0]), (x.median(), 1), (x // True, [1, 0, 1]),
                            (x % True, [0, 0, 0])]:
        assert described(found) == (st.int64, expected)


def test_functions_of_python_operators_return_tensors_for_arrays():
    array = numpy.array([[1.0, 2.0]])
    for found, expected in [(st.add(array, 1), [[2, 3]]), (st.gt(array, 1), [[False, True]]), (st.mm(array, array.T), [[5]]),
                            (st.squeeze(array), [1, 2])]:
        assert type(found) is st.Tensor and found.tolist() == expected
    assert described(st.mul(array, st.ones(2))) == (st.float32, [[1, 2]])


def test_functional_converts_an_array_and_rejects_a_list():
    assert F.l1_loss(numpy.array([1.0, 2.0]), st.zeros(2)).item() == F.l1_loss(st.zeros(2), numpy.array([1.0, 2.0])).item() == 1.5
    assert F.dropout2d(numpy.ones((1, 2, 1), "float32"), 1).tolist() == [[[0], [0]]]
    with pytest.raises(TypeError, match="l1_loss: expected a tensor, but got list"):
        F.l1_loss([1.0, 2.0], st.zeros(2))


def test_comparisons_with_none_and_with_a_tolerance_for_each_element():
    x = st.tensor([1.0, 2.0])
    assert x.eq(None).tolist() == [False, False] and x.ne(None).tolist() == [True, True]
    assert x.allclose(x + 0.5, st.tensor([0.4, 0.25])) and not x.allclose(x + 0.5, st.tensor([0.25, 0.4]))


@pytest.mark.parametrize("divide", [operator.floordiv, operator.mod, operator.ifloordiv, st.fmod, st.Tensor.remainder_,
                                    lambda x, y: x.div_(y, rounding_mode="trunc")])
@pytest.mark.filterwarnings("error")
def test_integer_division_by_zero_raises(divide):
    for divisor in (0, st.tensor([0, 1]), numpy.array([0, 1])):
        x = st.tensor([7, 7])
        with pytest.raises(ZeroDivisionError, match="division by zero") as caught:
            divide(x, divisor)
        assert isinstance(caught.value, RuntimeError) and x.tolist() == [7, 7]
    assert divide(st.tensor([6]), st.tensor([4])).item() in (1, 2)
    assert not divide(st.tensor([7.0]), 0).isfinite()


@pytest.mark.parametrize("kind, fits, beyond", [("uint8", 255, 256), ("int8", -128, -129), ("int16", 2**15 - 1, 2**15),
                                                ("int32", -2**31, 2**31)])
def test_storing_a_number_that_would_wrap_around_is_an_error(kind, fits, beyond):
    x = st.zeros(2, dtype=kind)
    for store in (lambda n: st.tensor([0, n], dtype=kind), lambda n: st.full((2,), n, dtype=kind), x.fill_,
                  lambda n: st.where(x == x, n, x), lambda n: st.randint(n, n + 1, (2,), dtype=kind),
                  lambda n: operator.setitem(x, 1, n) or x, lambda n: operator.setitem(x, [1], n) or x):
        assert store(fits)[1] == fits
        with pytest.raises(OverflowError, match=f"{beyond} is out of range"):
            store(beyond)
    assert x.tolist() == [fits, fits]


def test_searching_for_a_number_does_not_wrap_it_around():
    x = st.tensor([44, 100], dtype=st.uint8)
    assert st.searchsorted(x, 300) == 2 and not st.isin(x, 300).any()


def test_tensors_are_not_sizes():
    with pytest.raises(TypeError, match="scalar integer"):
        st.zeros(4).reshape(st.ones(2), st.ones(2))


@pytest.mark.parametrize("nothing", [lambda x: x[x > 9], lambda x: x[:0].cumprod(0), lambda x: (x * 2)[:, :0].exp(),
                                     lambda x: F.embedding(st.zeros(0).long(), x)])
def test_a_loss_of_no_elements_gives_gradients_of_zeros(nothing):
    x = st.ones(2, 2, requires_grad=True)
    nothing(x).sum().backward()
    assert x.grad.tolist() == [[0, 0], [0, 0]]
    (x[st.tensor([1])].sum() + nothing(x).sum() + x[0, 0]).backward()
    nothing(x).sum().backward()
    assert x.grad.tolist() == [[1, 0], [1, 1]]


@pytest.mark.parametrize("kind", ["float32", "float64", "int32", "uint8", "float16", "complex64"])
@pytest.mark.parametrize("shape, order, step", [((132, 260), (1, 0), 1), ((131, 523), (1, 0), 2), ((132, 260), (1, 0), -1),
                                                ((70, 3, 260), (2, 1, 0), 1), ((2, 600, 130, 2), (0, 2, 3, 1), 1)])
def test_large_transposed_operands(kind, shape, order, step):
    arrays = numpy.random.default_rng(0).integers(0, 6, (3, *shape)).astype(kind)
    arrays += arrays[::-1] * 1j if kind == "complex64" else 0
    a, b, c = (each[..., ::step].transpose(order) for each in arrays)
    x, y, z = (st._engine.borrow(each) for each in (a, b, c))
    for found, expected in [(x.clone(), a), (x.cdouble(), a), (x + y, a + b), (x.addcmul(y, z), a + b * c), (x.clone().mul_(y), a * b),
                            (x == y.clone(), a == b), (x * y[0].cdouble(), a * b[0])]:
        assert numpy.array_equal(found.numpy(), expected)


def test_parts_of_complex_tensors_can_be_assigned():
    z = st.zeros(2, dtype=st.complex64)
    z.real, z.imag = st.tensor([1.0, 2.0]), 3
    assert z.tolist() == [1 + 3j, 2 + 3j]
    assert z.data_ptr() == z.view(1, 2).data_ptr() == z.numpy().ctypes.data


def test_modules_convert_to_halves():
    layer = st.nn.Linear(2, 1)
    assert layer.half()(st.ones(2).half()).dtype is st.float16 and layer.bfloat16().weight.dtype is st.bfloat16


def test_gradgradcheck_finds_a_backward_pass_that_is_not_differentiable():
    class Cube(st.autograd.Function):
        @staticmethod
        def forward(ctx, x):
            ctx.save_for_backward(x)
            return x**3

        @staticmethod
        def backward(ctx, gradient):
            return 3 * gradient * ctx.saved_tensors[0].detach()**2

    x = st.tensor([[0.5, -2.0]], dtype=st.float64, requires_grad=True)
    assert st.autograd.gradcheck(Cube.apply, x) and not st.autograd.gradgradcheck(Cube.apply, x, raise_exception=False)
    assert st.autograd.gradgradcheck(lambda y, power: (y**power, y.argmax()), (x, 3))
    assert st.autograd.gradgradcheck(st.sin, x, st.ones_like(x))


def test_errors_of_autograd_name_the_cause():
    with pytest.raises(ValueError, match="does not require a gradient"):
        st.ones(()).backward()
    for module in (st.autograd, st.utils):
        with pytest.raises(AttributeError, match="does not implement"):
            _ = module.profiler


@pytest.mark.parametrize("number", [numpy.float32(2.5), numpy.int64(2)])
def test_numpy_scalars_are_fill_values(number):
    x, index = st.zeros(2), st.tensor([1])
    for filled in x.scatter(0, index, number), x.scatter(0, index, value=number), x.index_fill(0, index, number):
        assert described(filled) == (st.float32, [0, number])


@pytest.mark.parametrize("loss", [F.mse_loss, F.binary_cross_entropy_with_logits])
@pytest.mark.parametrize("kind, target_kind", [(st.float32, st.float64), (st.float64, st.float32)])
def test_a_mean_loss_takes_targets_of_another_precision(loss, kind, target_kind):
    x, target = st.tensor([0.5, -2], dtype=kind, requires_grad=True), st.tensor([0, 1], dtype=target_kind)
    found, expected = loss(x, target), loss(x.double(), target.double())
    st.testing.assert_close(found, expected, rtol=1e-6, atol=0)
    st.testing.assert_close(st.autograd.grad(found, x), st.autograd.grad(expected, x))
