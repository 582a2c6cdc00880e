# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors have PyTorch's semantics by default, and use_torch_semantics() changes only what no argument can decide."""
import collections
import math
import pickle
import subprocess
import sys
import warnings

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
from spiraltorch import from_numpy, median  # noqa: E402
from spiraltorch.fft import fftfreq, rfft  # noqa: E402
from spiraltorch.nn.utils import parametrize  # noqa: E402


class Doubled(st.nn.Module):
    def forward(self, x):
        return x * 2

    def right_inverse(self, x):
        return x / 2


def test_the_switch_leaves_the_name_and_reaches_spawned_children(tmp_path):
    (tmp_path / "main.py").write_text("""
import multiprocessing, sys
import spiraltorch as st

def check():
    x = st.zeros(2, 2)
    x[0][1] = 5
    assert st.nn.RMSNorm(2).eps is None and isinstance(st.fft.fftfreq(2), st.Tensor) and x[0, 1] == 5
    assert repr(x.dtype) == "spiraltorch.float32" and "torch" not in sys.modules and "+" not in st.__version__
    st._foreach_lerp_(st._foreach_mul_([x], 2), [st.zeros(2, 2)], 0.25)
    st.set_num_interop_threads(2)
    assert x[0, 1] == 7.5 and st.get_num_interop_threads() == 2

if __name__ == "__main__":
    st.use_torch_semantics()
    check()
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        pool.apply(check)
    st.as_torch()
    assert sys.modules["torch"] is st
""", encoding="utf-8")
    done = subprocess.run([sys.executable, "-W", "error", tmp_path / "main.py"], capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.torch
def test_both_libraries_share_a_process():
    torch = pytest.importorskip("torch")
    ours, theirs = st.zeros(2, 2), torch.zeros(2, 2)
    for x in (ours, theirs):
        x.T[0].add_(1)
    assert ours.tolist() == theirs.tolist() and isinstance(st.topk(theirs, 1).values, torch.Tensor)


def test_tensors_give_tensors_and_arrays_give_arrays():
    array, x = numpy.zeros(2, "int32"), st.ones(2, 2)
    found = [numpy.shares_memory(from_numpy(array).numpy(), array), from_numpy(array).dtype is st.int32, isinstance(median(x, 0), tuple),
             isinstance(rfft(x), st.Tensor), isinstance(st.add(array, array), st.Tensor), st.where(x > 0, 1, 0).dtype is st.int64]
    assert found == [True] * 6
    assert {type(each) for each in (median(x.numpy(), 0), rfft(x.numpy()), fftfreq(2))} == {numpy.ndarray}
    assert fftfreq(2).dtype == "float64" and fftfreq(2, dtype=st.float32).dtype is st.float32


@pytest.mark.parametrize(("call", "argument", "way_out"), [
    (lambda: st.nn.Conv2d(1, 1, 1, 1, 0, False), "dilation", "bias="), (lambda: st.nn.Conv1d(1, 1, 1, 1, 0, True), "dilation", "bias="),
    (lambda: st.utils.data.DataLoader([1], 1, False, True), "sampler", "drop_last="),
    (lambda: st.nn.functional.scaled_dot_product_attention(*[st.ones(1, 1, 2)] * 3, False), "attn_mask", "is_causal="),
    (lambda: st.nn.MultiheadAttention(2, 1)(*[st.ones(1, 1, 2)] * 3, None, False, True), "attn_mask", "is_causal="),
])
def test_a_flag_in_the_place_of_another_argument_is_an_error(call, argument, way_out):
    with pytest.raises(TypeError, match=f"^{argument}: .*{way_out}"):
        call()


def test_settings_and_foreach_functions_need_no_switch():
    x = st.ones(2)
    st._foreach_mul_([x[:1]], 3)
    assert x.tolist() == [3, 1] and st.are_deterministic_algorithms_enabled() is False


@pytest.mark.parametrize("change", [
    lambda layer: st.nn.utils.parametrizations.orthogonal(layer),
    lambda layer: setattr(st.nn.utils.parametrizations.orthogonal(layer, use_trivialization=True), "weight", st.eye(2)),
    lambda layer: parametrize.remove_parametrizations(parametrize.register_parametrization(layer, "weight", st.nn.Tanh()), "weight"),
    lambda layer: setattr(parametrize.register_parametrization(layer, "weight", Doubled()), "weight", st.eye(2)),
])
def test_a_parametrization_leaves_shared_memory_alone(change):
    array, layer = numpy.array([[1, 2], [3, 4]], "float32"), st.nn.Linear(2, 2)
    layer.weight = st.nn.Parameter(from_numpy(array))
    change(layer)
    assert array.tolist() == [[1, 2], [3, 4]] != layer.weight.tolist()


@pytest.mark.parametrize("ignore_index", [-100, 0])
@pytest.mark.parametrize("labels", [numpy.array([1]), [1]])
@pytest.mark.parametrize("loss", [st.nn.functional.nll_loss, st.nn.functional.cross_entropy])
def test_labels_must_be_a_tensor(loss, labels, ignore_index):
    with pytest.raises(TypeError, match="target: expected a tensor"):
        loss(st.zeros(1, 2), labels, ignore_index=ignore_index)


@pytest.mark.parametrize(("statement", "values", "gradient"), [
    ("h[1:] = w[:2] * 3", [2, 3, 6], [5, 3, 0]), ("h[[0]] = 0", [0, 4, 6], [0, 2, 2]), ("h.add_(w)", [3, 6, 9], [3, 3, 3]),
    ("h.copy_(w)", [1, 2, 3], [1, 1, 1]), ("h.scatter_(0, st.tensor([2]), w)", [2, 4, 1], [3, 2, 0]), ("h.zero_()", [0, 0, 0], [0, 0, 0]),
    ("h.view(3, 1)[0, 0] = w[2]", [3, 4, 6], [0, 2, 3]),
])
def test_writes_are_differentiable(statement, values, gradient):
    w = st.tensor([1.0, 2.0, 3.0], requires_grad=True)
    h = w * 2
    exec(statement, {"h": h, "w": w, "st": st})
    h.sum().backward()
    assert (h.tolist(), w.grad.tolist()) == (values, gradient)


@pytest.mark.parametrize(("expression", "expected"), [
    ("x[::-1]", [3, 2, 1]), ("st.randint(x, x + 1, (3,))", [1, 2, 3]),
    ("st.randperm([7, 7])", [7, 7]), ("x.__setitem__(slice(None, None, -2), st.tensor([8, 9])) or x", [9, 2, 8]),
])
def test_extensions_warn(expression, expected):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        assert eval(compile(expression, "program", "eval"), {"x": st.tensor([1, 2, 3]), "st": st}).tolist() == expected
    assert [(each.filename, "PyTorch rejects" in str(each.message)) for each in caught] == [("program", True)]


def test_integer_ranges_and_distances():
    assert st.arange(0, 10, 2.5, dtype=st.int64).tolist() == [0, 2, 4, 6]
    assert st.allclose(st.tensor([2**25]), st.tensor([2**25 + 1]), rtol=0, atol=0.5)


@pytest.mark.parametrize("value", [math.inf, math.nan])
def test_a_median_that_is_not_finite_has_a_gradient(value):
    x = st.tensor([1.0, value, value], requires_grad=True)
    x.median().backward()
    assert x.grad.tolist() == [0, 0.5, 0.5]


def test_methods_can_be_pickled_and_patched():
    x = st.ones(1, requires_grad=True)
    x.backward()
    x.grad.zero_()
    assert all(pickle.loads(pickle.dumps(method)) is method for method in (st.Tensor.detach, st.Tensor.add_))
    assert "zero_" not in vars(st.Tensor)  # where it would replace a program's patch


def test_mappings_are_collated_by_assignment():
    class Numbers(dict):
        def __setitem__(self, name, value):
            if not isinstance(value, int):
                raise TypeError("expected an integer")
            super().__setitem__(name, value)

    for mapping in collections.Counter, Numbers:
        assert st.utils.data.default_collate([mapping(a=1), mapping(a=3)])["a"].tolist() == [1, 3]


def test_lists_keep_numpys_double_precision():
    tenth = numpy.float64(0.1)
    for data in ([tenth], (0, tenth), [[0.5], [tenth]], [numpy.full(2, 0.1), [0, 1]], [numpy.float32(1), numpy.array(0.1)],
                 collections.deque([tenth])):
        expected = numpy.array(data, "f8").tolist()
        assert st.tensor(data).tolist() == st.as_tensor(data).tolist() == expected
    for data in [tenth, 1j], [numpy.complex128(1j)], [st.tensor(tenth), 1j]:
        assert st.tensor(data).dtype == st.complex128
    assert st.tensor([numpy.float32(1), 0.1]).dtype == st.tensor([tenth], dtype=st.float32).dtype == st.float32


def test_collated_strings_and_mixed_numbers():
    collate, mixed = st.utils.data.default_collate, st.float32
    assert collate([(0, "a"), (1, "b")])[1] == ("a", "b") and collate([{"s": "a"}, {"s": "b"}]) == {"s": ["a", "b"]}
    for batch, dtype in [([0, 1.5], mixed), ([numpy.int64(1), numpy.float32(0.5)], mixed), ([numpy.float32(1), 0.5], mixed),
                         ([1.5, 0], st.float64), ([0, numpy.float64(0.1)], st.float64), ([0, 1], st.int64)]:
        assert (collate(batch).dtype, collate(batch).tolist()) == (dtype, batch)
    with pytest.raises(RuntimeError, match="has samples of the lengths"):
        collate([[1], [2, 3]])


def test_annotations_can_be_evaluated():
    program = """import typing, spiraltorch as st
for each in st.nn.Linear.__init__, st.Tensor.to, st.isclose, st.nn.functional.mse_loss, st.as_torch:
    typing.get_type_hints(each)"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr


def test_types_and_texts():
    x = st.tensor([2.0, 2.0, 5.0], requires_grad=True)
    assert type(x.shape) is type(x.shape[:0]) is st.Size and repr(x.shape) == "(3,)"
    assert f"{x[2]}" == "5.0" and st.tensor([1 + 2j]).dtype is st.complex64 and from_numpy(numpy.ones(1, complex)).dtype is st.complex128
    assert numpy.asarray(st.ones(2).bfloat16(), dtype="float64").tolist() == [1, 1]
    x.median().backward()
    assert x.grad.tolist() == [0.5, 0.5, 0]
    x.data = st.zeros(2, dtype=st.float64)
    assert (x.shape, x.dtype, x.requires_grad) == ((2,), st.float64, True)


def test_a_flat_parameter_stays_a_parameter_when_it_is_flattened():
    layer = st.nn.Linear(2, 2)
    layer.bias = layer.bias.flatten()
    assert list(layer.state_dict()) == ["weight", "bias"] and layer.bias.ravel() is not layer.bias and st.ones(()).flatten().shape == (1,)
