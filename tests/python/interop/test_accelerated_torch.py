# SPDX-License-Identifier: AGPL-3.0-or-later
"""The PyTorch side of accelerate(): results, gradients, errors and tracing."""
import functools

import pytest

import spiraltorch as st
from spiraltorch._accelerate import counts

torch = pytest.importorskip("torch")
pytestmark = pytest.mark.torch

CALLS = {"topk": lambda x: x.topk(5, 0, largest=False)[0], "kthvalue": lambda x: torch.kthvalue(x, 7).values,
         "median": lambda x: x.median() + x.median(1, keepdim=True)[0], "quantile": lambda x: torch.quantile(x, 0.3, 1)}


def matrix():
    return torch.randn(30, 40, generator=torch.Generator().manual_seed(0), dtype=torch.float64)


def check_indices(name, sample, found):
    """Tied indices need only be valid, and the gradient must follow them."""
    x = sample.input
    position = {"topk": 1, "kthvalue": 1, "median": 0}[name]
    dim = sample.args[position] if len(sample.args) > position else sample.kwargs.get("dim", -1)
    values, indices = (part if part.dim() == x.dim() else part.unsqueeze(dim) for part in found)
    torch.testing.assert_close(x.gather(dim, indices), values, rtol=0, atol=0, equal_nan=True)
    if x.requires_grad:
        assert torch.equal(torch.autograd.grad(values.sum(), x)[0], torch.zeros_like(x).scatter(dim, indices, 1))


@pytest.mark.slow
@pytest.mark.parametrize("name", CALLS)
def test_opinfo_samples(name, monkeypatch):
    from spiraltorch._accelerate import torch_patch

    pytest.importorskip("expecttest")
    database = pytest.importorskip("torch.testing._internal.common_methods_invocations").op_db
    info = next(info for info in database if info.name == name)
    samples = [sample for dtype in info.supported_dtypes("cpu") for gradient in {False, dtype.is_floating_point}
               for sample in info.sample_inputs("cpu", dtype, requires_grad=gradient)]
    expected = [info(sample.input, *sample.args, **sample.kwargs) for sample in samples]
    monkeypatch.setattr(torch_patch, "MAX_SMALL", 0)
    with st.accelerate() as handle:
        for sample, wanted in zip(samples, expected, strict=True):
            found = info(sample.input, *sample.args, **sample.kwargs)
            if isinstance(found, tuple):
                check_indices(name, sample, found)
                assert found.indices.shape == wanted.indices.shape
                found, wanted = found.values, wanted.values
            torch.testing.assert_close(found, wanted, equal_nan=True, rtol=0, atol=0)
    assert handle.calls[f"torch.{name}"].accelerated > len(samples) // 4


@pytest.mark.parametrize("largest", [True, False])
@pytest.mark.parametrize("k", [1, 5, 100, 999])
def test_unsorted_topk_has_the_kth_value_last(k, largest):
    x = matrix().reshape(-1, 1).repeat(1, 2).mul(torch.tensor([1, -1]))
    expected = x.topk(k, 0, largest, sorted=False)
    with st.accelerate() as handle:
        found = x.topk(k, 0, largest, sorted=False)
    assert handle.calls == {"torch.topk": (1, 0)}
    assert torch.equal(found.values[-1], expected.values[-1]) and torch.equal(found.indices[-1], expected.indices[-1])


def test_results_can_be_resized():
    x = matrix()
    with st.accelerate() as handle:
        results = [*x.topk(1), *x.kthvalue(2), *x.median(0), x.median(), x.quantile(0.3, 1)]
        assert all(calls.passed_on == 0 for calls in handle.calls.values())
    assert all(result.resize_(1000).shape == (1000,) for result in results)


@pytest.mark.slow
def test_numpy_calls_compile_after_an_earlier_compilation():
    np = pytest.importorskip("numpy")
    x = matrix()
    torch.compile(lambda x: torch.from_numpy(np.abs(x.numpy())), backend="eager", fullgraph=True)(x)  # caches NumPy's functions
    with st.accelerate():
        found = torch.compile(lambda x: torch.from_numpy(np.median(x.numpy(), 0)), backend="eager", fullgraph=True)(x)
    torch.testing.assert_close(found, x.quantile(0.5, 0))


@pytest.mark.parametrize("name", CALLS)
def test_transforms_and_modes_give_the_same_results(name):
    from torch.fx.experimental.proxy_tensor import make_fx

    call, x = CALLS[name], matrix()

    def total(x):
        return call(x).sum()

    def traced(**options):
        return make_fx(lambda x: call(x), **options)(x)(x * 2)

    def inferred():
        with torch.inference_mode():
            return call(x.clone())

    ways = [inferred, traced, functools.partial(traced, tracing_mode="symbolic"), lambda: call(x.T), lambda: call(torch._neg_view(x)),
            lambda: torch.func.grad(total)(x), lambda: torch.func.jvp(call, (x,), (x,))[1], lambda: torch.func.functionalize(call)(x),
            lambda: torch.func.vmap(call)(x.expand(2, 30, 40)), lambda: torch.autograd.functional.jacobian(total, x)]
    expected = [way() for way in ways]
    with st.accelerate() as handle:
        torch.testing.assert_close([way() for way in ways], expected)
    assert handle.calls[f"torch.{name}"].accelerated >= 2


@pytest.mark.parametrize("value", [float("nan"), float("inf")])
@pytest.mark.parametrize("name", CALLS)
def test_values_that_are_not_finite(name, value):
    x = matrix()
    x[2, :35] = x[5, 1] = value
    expected = CALLS[name](x)
    with st.accelerate():
        torch.testing.assert_close(CALLS[name](x), expected, equal_nan=True)


@pytest.mark.parametrize("call", [lambda x: x.topk(41), lambda x: x.kthvalue(0), lambda x: x.median(2), lambda x: x.quantile(2),
                                  lambda x: x.long().quantile(0.5), lambda x: x.quantile(torch.tensor(0.5)), lambda x: (x * 1j).topk(1),
                                  lambda x: x.quantile(0.5, interpolation="hazen"), lambda x: x.float().quantile(1 + 1e-12)])
def test_errors_are_those_of_pytorch(call):
    with pytest.raises((RuntimeError, IndexError, TypeError)) as theirs:
        call(matrix())
    with st.accelerate(), pytest.raises(theirs.type) as ours:
        call(matrix())
    assert str(ours.value) == str(theirs.value)


def test_small_tensors_are_passed_on_and_stop_restores_the_kernels():
    before = torch._C._dispatch_dump("aten::quantile"), torch._C._dispatch_dump("aten::topk")
    with st.accelerate() as handle:
        assert torch.zeros(999).topk(3).indices.tolist() == [0, 1, 2] and torch.arange(9).topk(1).indices.tolist() == [8]
    assert handle.calls == {"torch.topk": (1, 1)}
    assert (torch._C._dispatch_dump("aten::quantile"), torch._C._dispatch_dump("aten::topk")) == before


@pytest.mark.parametrize("length", [500, 150_000])
def test_arguments_and_results_stay_resizable(length):
    x, q = torch.arange(2.0 * length).reshape(2, -1), torch.tensor([0.1, 0.5])

    def results():
        return [x.quantile(q), *x.topk(3), *x.T.topk(3, 0), *x.topk(0), *x.kthvalue(2), *x.median(0, True), *x.ravel().median(0)]

    expected = results()
    with st.accelerate() as handle:
        found = results()
        assert not any(calls.passed_on for calls in handle.calls.values())
        with pytest.raises(RuntimeError, match="out of range"):
            x.topk(-1)
    assert all(map(torch.equal, found, expected))
    assert all(each.untyped_storage().resizable() for each in (x, q, *found))


@pytest.mark.parametrize("k", [0, 41])
def test_the_report_names_pytorchs_own_argument(k):
    before = counts.since({})
    with st.accelerate(), pytest.raises((RuntimeError, IndexError), match="out of range"):
        matrix().kthvalue(k)
    assert list(counts.since(before)) == [("torch.kthvalue", "this k= is not supported")]
