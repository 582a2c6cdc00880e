# SPDX-License-Identifier: AGPL-3.0-or-later
"""Strided views and recorded writes, in random programs: elements against NumPy, and derivatives against finite differences."""
import random

import numpy
import pytest
from numpy.lib.stride_tricks import as_strided

import spiraltorch as st
from spiraltorch.autograd import grad, gradcheck


def random_view(draw, tensor, array):
    kind, axis = draw.randrange(5), draw.randrange(array.ndim)
    if kind == 0:
        return tensor._flip((axis,)), numpy.flip(array, axis)
    if kind == 1 and array.ndim > 1:
        strides = (*array.strides[2:], array.strides[0] + array.strides[1])
        return tensor._diagonal(0, 0, 1), as_strided(array, (*array.shape[2:], min(array.shape[:2])), strides)
    if kind == 2 and array.ndim < 3:
        return tensor._expand((2, *array.shape)), as_strided(array, (2, *array.shape), (0, *array.strides))
    if kind == 3 and array.ndim < 3 and array.shape[axis] > 1:
        shape = [*array.shape, 2]
        shape[axis] -= 1
        return tensor._unfold(axis, 2, 1), as_strided(array, shape, (*array.strides, array.strides[axis]))
    first = draw.randrange(array.shape[0])
    offset = tensor._storage_offset + first * tensor._strides[0]
    return tensor._as_strided(array[first:].shape, tensor._strides, offset), array[first:]


def program(seed, x):
    """Return a loss, after a few views of one buffer have been read and written in turn."""
    draw, base = random.Random(seed), x * 0.5
    pairs, loss = [(base, base.numpy().copy())], 0
    for _ in range(12):
        (tensor, array), action = draw.choice(pairs), draw.randrange(5)
        if action < 2:
            pairs.append(random_view(draw, tensor, array))
        elif action == 2:
            loss = loss + (tensor * tensor.sin()).sum()
        else:
            places = None if action == 3 else [draw.randrange(array.size) for _ in range(4)]
            other = draw.choice(pairs)[0]
            source = other if places is None and other.shape == tensor.shape else (other * other).mean() + (x[0] if places else tensor)
            numbers = source.numpy().copy().ravel()
            tensor._store(source, None if places is None else st.tensor(places))
            for place, number in zip(places or range(array.size), numbers, strict=True):
                array[numpy.unravel_index(place, array.shape)] = number
    for tensor, array in pairs:
        assert numpy.array_equal((tensor * 1).numpy(), array)
        loss = loss + (tensor * tensor * st.tensor(numpy.arange(array.size).reshape(array.shape) / 8, dtype=st.float64)).sum()
    return loss


def test_random_programs():
    for seed in range(25):
        x = st.tensor(numpy.random.default_rng(seed).uniform(-1, 1, (2, 4)), dtype=st.float64, requires_grad=True)
        assert gradcheck(lambda x, seed=seed: program(seed, x), x), seed
        assert gradcheck(lambda x, seed=seed: (grad(program(seed, x), x, create_graph=True)[0] * x).sum(), x), seed


def test_a_base_with_gaps_in_borrowed_memory():
    def run(x):
        base = st._engine.borrow(numpy.ones((4, 6))[::-1, ::2].T)
        diagonal = base._diagonal(1, 0, 1)
        diagonal._store(x * x, None)
        return base * base, diagonal + base._flip((0,))._diagonal(0, 0, 1)

    assert gradcheck(run, st.tensor([1.0, 2.0, 3.0], dtype=st.float64, requires_grad=True))


def test_writes_between_real_and_complex_views():
    def run(x):
        base = x * 1
        numbers = base._reinterpret("complex128")
        numbers._store(numbers._flip((0,)), st.tensor([2, 2, 0]))
        whole = st._engine.cast(numbers, numbers._code)
        parts = whole._reinterpret("float64")
        parts._store(base.sum() * base[0], st.tensor([1, 2]))
        return base * base, whole._reinterpret("float64") * parts

    x = st.tensor([[1.0, 2.0], [3.0, 4.0], [5.0, 6.0]], dtype=st.float64, requires_grad=True)
    assert gradcheck(run, x) and gradcheck(lambda x: grad(sum(each.sum() for each in run(x)), x, create_graph=True), x)


def test_a_write_reaches_arrays_and_detached_tensors():
    x = st.tensor([1.0, 2.0], requires_grad=True)
    y = x.exp()
    array, detached = y.numpy(), y.data
    loss = (detached * x).sum() + y.sum()
    y._store(x * 10, None)
    assert array.tolist() == (detached + 0).tolist() == [10.0, 20.0] and not detached.requires_grad
    loss.backward()
    numpy.testing.assert_allclose(x.grad.numpy(), 2 * numpy.exp([1.0, 2.0]), rtol=1e-6)


@pytest.mark.parametrize("call, error, message", [
    (lambda x: x._as_strided((3,), (2,), 2), ValueError, "outside"), (lambda x: x._as_strided((2,), (-1,), 0), ValueError, "outside"),
    (lambda x: x._as_strided((3, 3), (2**62, 2**62), 0), ValueError, "outside"), (lambda x: x._expand((2, 4)), ValueError, "broadcast"),
    (lambda x: x._flip((0, -2)), ValueError, "twice"), (lambda x: x._diagonal(0, 1, -1), ValueError, "different"),
    (lambda x: x._unfold(1, 4, 1), ValueError, "size must be"), (lambda x: x._reinterpret("complex64"), ValueError, "size 2"),
    (lambda x: x._reinterpret("int64"), ValueError, "cannot be viewed"), (lambda x: x._store(st.ones(2), None), ValueError, "broadcast"),
    (lambda x: x._store(st.ones(2), st.tensor([0, 6])), ValueError, "out of range"),
    (lambda x: x.requires_grad_()._flip((0,))._store(st.ones(3), None), RuntimeError, "a view of a tensor")])
def test_bad_arguments_change_nothing(call, error, message):
    x = st.zeros(2, 3)
    with pytest.raises(error, match=message):
        call(x)
    assert not x.numpy().any()
