# SPDX-License-Identifier: AGPL-3.0-or-later
"""The forms that the operator table gives each operator, and operators beyond PyTorch's samples. tests/opinfo checks their values."""
import inspect
import subprocess
import sys
import tracemalloc

import pytest
from project_paths import ROOT

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
from stored_generators import pcg_generator  # noqa: E402


def test_one_declaration_gives_all_forms():
    x, out = st.tensor([1.5, -2.5]), st.zeros(2)
    assert st.floor(x).tolist() == st.floor(input=x).tolist() == st.floor(x=x).tolist() == x.floor().tolist() == [1, -3]
    assert st.floor(x, out=out) is out and out.tolist() == [1, -3]
    assert x.floor_() is x and x.tolist() == [1, -3]
    assert str(inspect.signature(st.floor)).startswith("(x: 'Tensor', *, out") and st.floor.__doc__ == st.Tensor.floor.__doc__
    assert st.cumsum(x, axis=0).tolist() == x.cumsum(axis=0).tolist() == [1, -2] and x.amax(0, keepdims=True).shape == (1,)


def test_released_and_pytorch_keywords_both_work():
    x = st.tensor([1.0, 4.0])
    assert st.add(self=x, other=1).tolist() == st.add(input=x, other=1).tolist() == [2, 5]
    assert st.maximum(a=x, b=x.flip(0)).tolist() == st.maximum(input=x, other=x.flip(0)).tolist() == [4, 4]
    with pytest.raises(TypeError, match="is an alias of x"):
        st.cos(x=x, input=x)


def test_out():
    x, values, indices = st.tensor([3.0, 1.0]), st.empty(0), st.empty(0, dtype=st.int64)
    assert st.sort(x, out=(values, indices)).values is values and (values.tolist(), indices.tolist()) == ([1, 3], [1, 0])
    for out, error, message in [(st.zeros(3), ValueError, "has shape"), (st.zeros(2, dtype=st.int64), TypeError, "cannot hold"),
                                (numpy.zeros(2), TypeError, "expected 1 tensor")]:
        with pytest.raises(error, match=f"out: .*{message}"):
            st.exp(x, out=out)
        assert not out.any()
    with pytest.raises(RuntimeError, match="does not support autograd"):
        st.exp(x.requires_grad_(), out=values)


def test_functions_return_tensors_or_explain():
    assert isinstance(st.cumsum(numpy.arange(3), 0), st.Tensor) and isinstance(st.fmod(numpy.ones(2), numpy.ones(2)), st.Tensor)
    with pytest.raises(TypeError, match="flatten: expected a tensor, but got list"):
        st.flatten([1, 2])
    with pytest.raises(AttributeError, match="SpiralTorch does not implement it"):
        st.sparse_csr_tensor  # noqa: B018
    with pytest.raises(AttributeError, match="SpiralTorch does not implement it"):
        st.ones(1).to_sparse_csr  # noqa: B018


def test_asking_for_a_name_does_not_import_numpy():
    program = "import sys, spiraltorch as st; assert 'cumsum' in dir(st) and not hasattr(st, 'nothing') and 'numpy' not in sys.modules"
    subprocess.run([sys.executable, "-c", program], check=True, timeout=900)


def test_the_stubs_are_up_to_date():
    done = subprocess.run([sys.executable, ROOT / "tools/write_stubs.py", "--check"], capture_output=True, text=True, timeout=900,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("call", [lambda: st.zeros(1, device="cuda"), lambda: st.tensor(1, device="cuda:0"), lambda: st.Generator("cuda"),
                                  lambda: st.rand_like(st.ones(1), device="mps"), lambda: st.arange(2, device="cuda:1"),
                                  lambda: st.ones(1).new_zeros(1, device=st.device("cuda")), lambda: st.randperm(2, device="xla")])
def test_other_devices_are_rejected(call):
    with pytest.raises(ValueError, match="is not available; the devices are cpu"):
        call()


@pytest.mark.parametrize("call", [lambda: st.ones(1).to(0), lambda: st.ones(1).to(device=0), lambda: st.ones(1, device=0),
                                  lambda: st.tensor([1.0], device=0), lambda: st.ones_like(st.ones(1), device=0),
                                  lambda: st.rand(1, generator=st.Generator(0)).ceil()])
def test_a_device_number_without_a_gpu_means_the_cpu_as_in_release_3(call):
    with pytest.warns(RuntimeWarning, match="cuda:0, which is not available"):
        assert call().numpy().tolist() == [1]


def test_multinomial_names_too_many_samples():
    with pytest.raises(ValueError, match="num_samples: is 3, but a row has only 2 positive"):
        st.multinomial(st.tensor([1.0, 0, 0, 2]), 3, generator=pcg_generator())


def test_multinomial_names_the_axes():
    with pytest.raises(ValueError, match="weights: has 3 axes, but must be a vector or a matrix"):
        st.multinomial(st.ones(2, 2, 2), 1)


@pytest.mark.parametrize("create", [st.zeros, st.ones, st.rand, st.randn, lambda count: st.full((count,), 2.0)])
def test_creation_needs_no_temporary_array(create):
    create(1)
    tracemalloc.start()  # it sees NumPy's memory, and not the tensor's
    try:
        assert create(1 << 21).shape == (1 << 21,)
        assert tracemalloc.get_traced_memory()[1] < 1 << 21
    finally:
        tracemalloc.stop()


def test_random_numbers_do_not_depend_on_the_blocks():
    expected = numpy.random.default_rng(5).standard_normal(200_000).astype("float32")
    assert numpy.array_equal(st.randn(200_000, generator=pcg_generator()).numpy(), expected)


INDICES = [1, slice(None, None, -1), (slice(None), slice(3, 0, -2)), ([1, 0], slice(None), [3, 1]),
           (..., None, -1), (None, [0, 1], None, [2, 0]), ([True, False], 1), (slice(None), numpy.arange(12).reshape(3, 4) % 5 == 0),
           True, [], (), (numpy.array([[0], [1]], "uint8"), [0, 2]), (slice(5, 1), 0)]


@pytest.mark.parametrize("index", INDICES, ids=range(len(INDICES)))
def test_indexing_agrees_with_numpy(index):
    array = numpy.arange(24.0).reshape(2, 3, 4)
    x = st.tensor(array, requires_grad=True)
    part = x[index]
    assert part.shape == array[index].shape and part.tolist() == array[index].tolist()
    part.sum().backward()
    assert not part.numel() or x.grad.tolist() == numpy.isin(array, array[index]).tolist()
    y, values = x.detach(), -numpy.arange(float(part.numel())).reshape(part.shape)
    y[index] = array[index] = values
    assert y.tolist() == array.tolist()


@pytest.mark.parametrize("index", [2, [2], (0, 0, 0), [True], 0.5, st.ones(1), (..., ...)], ids=range(7))
def test_bad_indices(index):
    x = st.zeros(2, 2)
    for call in (lambda: x[index], lambda: x.__setitem__(index, 1)):
        with pytest.raises(IndexError):
            call()
    assert not x.any()


def test_integers_are_applied_before_advanced_indices():
    x = st.arange(24).reshape(2, 3, 4)
    assert x[0, :, [1, 2]].equal(x[0][:, [1, 2]])


def test_scatters_are_differentiable_by_default():
    x, values = st.ones(3, 3, requires_grad=True), st.tensor([2.0, 3.0, 4.0], requires_grad=True)
    total = x.select_scatter(values, 1, 0) + values.diag_embed() + x.index_put((st.tensor([1]),), values)
    total.sum().backward()
    assert values.grad.tolist() == [3, 3, 3] and x.grad.tolist() == [[1, 2, 2], [0, 1, 1], [1, 2, 2]]


def test_overwritten_elements_get_no_gradient():
    x = st.ones(4, requires_grad=True)
    x.as_strided_scatter(st.zeros(2), (2,), (2,), 1).sum().backward()
    assert x.grad.tolist() == [1, 0, 1, 0]


@pytest.mark.parametrize("function", [
    lambda x: x.cumsum(0).square(), lambda x: x.sort().values**3, lambda x: x.logsumexp(0), lambda x: x.std(), lambda x: x.norm(3),
    lambda x: st.einsum("i,j,j->i", x, x, x), lambda x: x.sinc(), lambda x: x.scatter_reduce(0, st.tensor([0, 0, 2]), x, "prod"),
    lambda x: st.polar(x, x).square().real], ids=range(9))
def test_composed_operators_have_second_derivatives(function):
    def gradient(at):
        return st.autograd.grad(function(at).sum(), at, create_graph=True)[0]

    x, step = st.tensor([0.7, -0.3, 1.2], dtype=st.float64, requires_grad=True), st.tensor([1e-6, 2e-6, -1e-6], dtype=st.float64)
    found, = st.autograd.grad(gradient(x), x, step)
    numpy.testing.assert_allclose(found.numpy(), ((gradient(x + step) - gradient(x - step)) / 2).numpy(), rtol=1e-5, atol=1e-12)


def test_numpy_functions_keep_their_meaning():
    array = numpy.array([[0.0, 2.0], [3.0, 4.0]])
    for function in (numpy.nonzero, numpy.argwhere, numpy.prod, numpy.cumsum, numpy.argsort, numpy.argmin, numpy.round, numpy.imag,
                     numpy.unique, lambda x: numpy.swapaxes(x, 0, 1), lambda x: numpy.clip(x, 1, 3), lambda x: numpy.take(x, [1])):
        found, expected = function(st.tensor(array)), function(array)
        assert type(found) is type(expected) and numpy.array_equal(found, expected)
