# SPDX-License-Identifier: AGPL-3.0-or-later
"""Under accelerate(), PyTorch's sort, argsort and msort give its own bits, indices, strides, gradients and errors."""
from __future__ import annotations

import itertools
from collections.abc import Callable
from typing import Any
from unittest import mock

import pytest

import spiraltorch as st
from spiraltorch import _engine

torch = pytest.importorskip("torch")
pytestmark = pytest.mark.torch

FLOATS = [torch.float16, torch.bfloat16, torch.float32, torch.float64]
NAN, INF = float("nan"), float("inf")


def noise(*shape: int) -> Any:
    return torch.randn(shape, generator=torch.Generator().manual_seed(0), dtype=torch.float64)


def assert_identical(found: Any, expected: Any) -> None:
    for ours, theirs in zip(*(each if isinstance(each, (tuple, list)) else [each] for each in (found, expected)), strict=True):
        assert (ours.dtype, ours.shape, ours.stride()) == (theirs.dtype, theirs.shape, theirs.stride())
        bits = {1: torch.int8, 2: torch.int16, 4: torch.int32, 8: torch.int64}[ours.element_size()]
        assert torch.equal(ours.detach().view(bits), theirs.detach().view(bits))


def calls_of(call: Callable[[], Any]) -> Any:
    """Compare a call with and without the flag, and return how many sorts were accelerated, and how many passed on."""
    expected = call()
    with st.accelerate() as handle:
        assert_identical(call(), expected)
    return handle.calls["torch.sort"]


@pytest.fixture
def any_size(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("STABLE", "UNSTABLE", "UNSTABLE_LENGTH", "PRESORTED", "PRESORTED_LENGTH"):
        monkeypatch.setattr(f"spiraltorch._accelerate.torch_sort.MIN_{name}", 0)


@pytest.mark.slow
@pytest.mark.usefixtures("any_size")
@pytest.mark.parametrize("name", ["sort", "argsort", "msort"])
def test_opinfo_samples(name: str) -> None:
    pytest.importorskip("expecttest")
    database = pytest.importorskip("torch.testing._internal.common_methods_invocations").op_db
    info = next(info for info in database if info.name == name)
    samples = [sample for dtype in [*FLOATS, torch.int32, torch.bool]
               for sample in info.sample_inputs("cpu", dtype, requires_grad=dtype.is_floating_point)]

    def results() -> list[Any]:
        found = []
        for sample in samples:
            result = info(sample.input, *sample.args, **sample.kwargs)
            found += result if isinstance(result, tuple) else [result]
            if (values := result[0] if isinstance(result, tuple) else result).requires_grad:
                found += torch.autograd.grad(values, sample.input, noise(*values.shape).to(values.dtype))
        return found

    assert calls_of(results).accelerated > len(samples) // 8


@pytest.mark.parametrize("dtype", FLOATS, ids=str)
@pytest.mark.parametrize("shape", [(5000,), (300, 17), (4, 1500)], ids=str)
def test_stable_sorts_of_special_values(dtype: Any, shape: tuple[int, ...]) -> None:
    tiny = torch.finfo(dtype).tiny / 4
    pool = torch.tensor([NAN, -NAN, INF, -INF, 0.0, -0.0, tiny, -tiny, 1, -1], dtype=dtype)
    x = pool[(noise(*shape) * 1000).long() % len(pool)]
    options = list(itertools.product(range(-1, len(shape)), (False, True)))
    assert calls_of(lambda: [each for dim, down in options for each in x.sort(stable=True, dim=dim, descending=down)]) == (len(options), 0)


LAYOUTS: dict[str, Callable[[Any], Any]] = {
    "contiguous": lambda x: x, "permuted": lambda x: x.permute(2, 0, 1), "gaps": lambda x: x[::2, 1:, ::2].transpose(0, 1),
    "axes of one": lambda x: x[None, :, None].transpose(0, 3), "negated": lambda x: torch._neg_view(x),
    "broadcast": lambda x: x[:, :1].expand(x.shape), "overlapping": lambda x: x.ravel().unfold(0, 40, 30),
    "channels last": lambda x: x.reshape(2, 20, 36, 50).contiguous(memory_format=torch.channels_last)}


@pytest.mark.usefixtures("any_size")
@pytest.mark.parametrize("stable", [True, False])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_dim_of_a_layout(layout: str, stable: bool) -> None:
    x = noise(40, 36, 50)
    x[:5, :5, :5] = 0.5  # a few rows along each axis have ties
    x = LAYOUTS[layout](x)
    calls = calls_of(lambda: [each for dim in range(x.dim()) for each in x.sort(stable=stable, dim=dim, descending=dim == 1)])
    assert calls.accelerated > 0


@pytest.mark.parametrize("descending", [False, True])
@pytest.mark.parametrize("tied", [(1.0, 1.0), (0.0, -0.0), (NAN, -NAN), (-INF, -INF)], ids=str)
def test_an_unstable_sort_keeps_pytorchs_order_of_ties(tied: tuple[float, float], descending: bool) -> None:
    x = noise(400, 200)
    x[1::4, 10], x[1::4, 150] = tied
    assert not torch.equal(x.argsort(descending=descending), x.argsort(descending=descending, stable=True))
    assert calls_of(lambda: [*x.sort(descending=descending), x.argsort(descending=descending), x.T.msort()]) == (3, 0)


def test_ties_that_the_first_look_misses() -> None:
    x = noise(3, 70_000)
    x[1, 10_000:] = x[1, 10_000:].round()
    assert calls_of(x.sort) == (1, 0) and calls_of(x[1].sort) == (0, 1)


@pytest.mark.parametrize("shape", [(70_000,), (700, 100), (2, 350, 100)], ids=str)
def test_ties_everywhere_are_found_in_a_small_part(shape: tuple[int, ...]) -> None:
    x = noise(*shape).round(decimals=1)
    with mock.patch.object(_engine, "topk", wraps=_engine.topk) as topk:
        assert calls_of(x.sort) == (0, 1)
    assert topk.call_count == 1 and topk.call_args.args[0].numel() < x.numel() / 10


@pytest.mark.parametrize(("make", "stable", "is_taken"), [
    (lambda: noise(512), True, True), (lambda: noise(511), True, False), (lambda: noise(4096), None, True),
    (lambda: noise(4095), None, False), (lambda: noise(2048, 8), False, True), (lambda: noise(2047, 8), False, False),
    (lambda: noise(9000, 7), False, False), (lambda: noise(20, 4097).float(), False, True), (lambda: noise(20, 8193).float(), False, False),
    (lambda: noise(20, 8193).float().double(), False, False), (lambda: noise(5000).int(), True, False),
    (lambda: noise(16384).abs().cumsum(0), None, True),
    (lambda: noise(16383).abs().cumsum(0), None, False), (lambda: noise(400, 127).abs().cumsum(1), None, False),
    (lambda: noise(400, 128).abs().cumsum(1), None, True), (lambda: noise(2000, 16).bfloat16(), None, True),
    (lambda: noise(400, 64).index_fill(1, torch.tensor([5]), NAN), None, True),
    (lambda: noise(5000, 1), True, False), (lambda: noise(5000, 1).expand(5000, 9), True, False)])
def test_which_calls_are_taken(make: Callable[[], Any], stable: bool | None, is_taken: bool) -> None:
    x = make()
    assert calls_of(lambda: x.sort(stable=stable)) == (is_taken, not is_taken)


@pytest.mark.parametrize("stable", [True, False])
def test_gradients_modes_and_outputs(stable: bool) -> None:
    x, weights = noise(400, 200), noise(200)
    x[3] = x[3].round()

    def values(x: Any) -> Any:
        return x.sort(stable=stable, descending=True).values

    def results() -> list[Any]:
        leaf = x.clone().requires_grad_()
        with torch.inference_mode():
            inferred = values(x.clone())
        with torch.device("meta"):
            elsewhere = values(x)
        return [*torch.autograd.grad((values(leaf) @ weights).sum(), leaf), torch.func.jvp(values, (x,), (x.flip(1),))[1], inferred,
                elsewhere, torch.func.vmap(values)(x), torch.func.functionalize(values)(x), values(x).resize_(800, 200)[:400],
                *torch.sort(x, stable=stable, out=(x.new_empty(0), torch.empty(0, dtype=torch.int64)))]

    assert calls_of(results) == (6, 1)  # forward mode stays with PyTorch


def test_the_report_times_the_calls_that_are_passed_on() -> None:
    with st.accelerate(report=True) as handle:
        noise(9).sort(), noise(5000).long().argsort(stable=True), noise(70_000).float().sort()
    assert all(seconds > 0 for _, seconds in handle._tallies().values())
    assert all(words in handle.report() for words in ("too small", "not a float", "stable=True would be accelerated"))


@pytest.mark.slow
@pytest.mark.parametrize("dynamic", [False, True])
def test_compiled_sorts(dynamic: bool) -> None:
    x = noise(400, 200).round(decimals=5).requires_grad_()

    def results() -> list[Any]:
        torch.compiler.reset()
        compiled = torch.compile(lambda x: (*x.sort(stable=True), x.argsort(0)), backend="aot_eager", fullgraph=True, dynamic=dynamic)
        found = compiled(x)
        return [*found, *torch.autograd.grad(found[0], x, noise(400, 200))]

    assert calls_of(results).accelerated == 2


@pytest.mark.parametrize("call", [lambda x: x.sort(2), lambda x: x.sort(stable=True, dim=-3), lambda x: (x * 1j).sort(stable=True)])
def test_errors_are_those_of_pytorch(call: Callable[[Any], Any]) -> None:
    with pytest.raises((RuntimeError, IndexError, TypeError, ValueError)) as theirs:
        call(noise(700, 100))
    with st.accelerate(), pytest.raises(theirs.type) as ours:
        call(noise(700, 100))
    assert str(ours.value) == str(theirs.value)
