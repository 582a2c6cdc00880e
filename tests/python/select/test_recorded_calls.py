# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls that PyTorch records, or makes of tensors without memory: a recording has the selection in it, or is refused."""
import array
import functools
import io
import os
import subprocess
import sys

import pytest

import spiraltorch as st

pytestmark = pytest.mark.torch
torch = pytest.importorskip("torch", reason="torch is not installed")
proxy_tensor = pytest.importorskip("torch.fx.experimental.proxy_tensor")
try:
    from torch.func import functionalize, vmap
except ImportError:
    from functorch import functionalize, vmap

SELECTIONS = {
    "topk": lambda x: st.topk(x, 3),
    "topk, all arguments": lambda x: st.topk(x, 2, 0, False, False, nan="last", lengths=[4, 3, 2, 4, 1]),
    "topk of all elements": lambda x: st.topk(x, 3, None),
    "top_k": lambda x: st.top_k(x, 2, axis=0, mode="smallest"),
    "topk2d": lambda x: st.topk2d(x, 2),
    "midk": lambda x: st.midk(x, 2, axis=0),
    "midk, lengths": lambda x: st.midk(x, 2, sorted=False, lengths=[1, 3, 4, 5]),
    "bottomk": lambda x: st.bottomk(x, 2, 0),
    "midk2d": lambda x: st.midk2d(x, 2),
    "bottomk2d": lambda x: st.bottomk2d(x, 2),
    "rank_window": lambda x: st.rank_window(x, 1, 4, descending=True),
}
OTHERS = {
    "quantile": lambda x: st.quantile(x, 0.5),
    "median": lambda x: st.median(x),
    "trimmed_mean": lambda x: st.trimmed_mean(x, 0.1),
    "band_compact": lambda x: st.band_compact(x, 0, 1),
    "stream_topk": lambda x: st.stream_topk([x[0]], 2),
    "topk, lengths": lambda x: st.topk(array.array("f", [1, 2]), 2, lengths=x),
}


def by_jit(function, x):
    if not hasattr(torch.jit, "trace"):
        pytest.skip("this PyTorch has no torch.jit.trace")
    return torch.jit.trace(function, x, check_trace=False)


def by_fx(function, x):
    return torch.fx.symbolic_trace(function)


def by_make_fx(function, x):
    return proxy_tensor.make_fx(function)(x)


def by_make_fx_of_fakes(function, x):
    return proxy_tensor.make_fx(function, tracing_mode="fake")(x)


RECORDERS = [by_jit, by_fx, by_make_fx, by_make_fx_of_fakes]


def numbers(seed):
    return torch.randn(4, 5, generator=torch.Generator().manual_seed(seed))


def same(found, expected):
    return all(torch.equal(ours, theirs) for ours, theirs in zip(found, expected, strict=True))


@pytest.mark.parametrize("name", SELECTIONS)
@pytest.mark.parametrize("record", RECORDERS)
def test_a_recorded_selection_selects(record, name):
    recorded = record(lambda x: tuple(SELECTIONS[name](x)), numbers(1))
    for seed in (1, 2, 3):
        assert same(recorded(numbers(seed)), SELECTIONS[name](numbers(seed)))


@pytest.mark.parametrize("name", OTHERS)
@pytest.mark.parametrize("record", RECORDERS)
def test_what_is_no_operator_is_refused_while_recording(record, name):
    with pytest.raises(ValueError, match=r"^(x|chunks|lengths): PyTorch is tracing this call.*use spiraltorch\.torch"):
        record(OTHERS[name], numbers(1))


def test_a_recorded_call_cannot_write_elsewhere():
    for words, match in (({"out": (torch.zeros(4, 2), torch.zeros(4, 2, dtype=torch.int64))}, "^out: PyTorch tracks"),
                         ({"device": "cpu"}, "^device: PyTorch tracks")):
        with pytest.raises(ValueError, match=match):
            by_make_fx(functools.partial(st.topk, k=2, **words), numbers(1))
    with pytest.raises(ValueError, match="x: has 1 axes; this function takes 2"):
        by_make_fx(lambda x: st.topk2d(x[0], 2), numbers(1))


def test_a_trace_can_be_saved():
    traced, file = by_jit(lambda x: st.topk(x, 2).indices, numbers(1)), io.BytesIO()
    torch.jit.save(traced, file)
    file.seek(0)
    assert torch.equal(torch.jit.load(file)(numbers(2)), st.topk(numbers(2), 2).indices)


def test_gradients_flow_through_a_trace():
    traced = by_jit(lambda x: st.torch.topk(x, 2).values, numbers(1).requires_grad_())
    x = numbers(2).requires_grad_()
    traced(x).sum().backward()
    assert torch.equal(x.grad, torch.zeros(4, 5).scatter(1, st.topk(x.detach(), 2).indices, 1.0))


def test_the_first_call_of_all_may_be_recorded():
    code = ("import torch, spiraltorch as st\n"
            "from torch.fx.experimental.proxy_tensor import make_fx\n"
            "print(make_fx(lambda x: st.topk(x, 2).indices)(torch.zeros(3))(torch.tensor([2.0, 1, 3])).tolist())\n")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    assert done.stdout.strip() == "[2, 0]", done.stderr


def test_exports_to_onnx_are_refused():
    class Model(torch.nn.Module):
        def __init__(self, function):
            super().__init__()
            self.function = function

        def forward(self, x):
            return self.function(x)

    if not hasattr(torch.jit, "trace"):
        pytest.skip("this PyTorch needs a separate package to export to ONNX")
    for function, match in ((SELECTIONS["topk"], "spiraltorch::select"), (OTHERS["median"], "PyTorch is tracing this call")):
        with pytest.raises(Exception, match=match):
            torch.onnx.export(Model(function), (numbers(1),), io.BytesIO())


# ---- tensors without memory ---------------------------------------------------------------------------------------------


def test_under_vmap():
    x = numbers(1)
    for axis in (0, 1):
        found = vmap(lambda row: tuple(st.topk(row, 2)), in_dims=axis, out_dims=axis)(x)
        assert same(found, st.topk(x, 2, 1 - axis))
    assert same(functionalize(lambda x: tuple(st.topk(x, 2)))(x), st.topk(x, 2))
    with pytest.raises(ValueError, match="x: is a tensor without memory of its own, such as those of vmap"):
        vmap(st.median)(x)


def test_on_the_device_meta():
    found = st.topk(numbers(1).to("meta"), 2)
    assert found.values.is_meta and found.values.shape == found.indices.shape == (4, 2) and found.indices.dtype == torch.int64
    with pytest.raises(ValueError, match="x: is a tensor without memory of its own.*device meta"):
        st.quantile(numbers(1).to("meta"), 0.5)


def test_fake_tensors():
    fakes = pytest.importorskip("torch._subclasses")
    with fakes.FakeTensorMode() as mode:
        x = mode.from_tensor(numbers(1))
        found = st.topk(x, 2)
        assert type(found.values) is type(x) and found.values.shape == (4, 2)
        with pytest.raises(ValueError, match="x: PyTorch is tracing this call"):
            st.median(x)
    with pytest.raises(ValueError, match="x: is a tensor without memory of its own"):
        st.median(x)


def test_modes_that_only_look_on():
    """They see the selection as one operator, and hinder nothing else."""
    from torch.utils._python_dispatch import TorchDispatchMode

    seen = []

    class Mode(TorchDispatchMode):
        def __torch_dispatch__(self, function, types, arguments=(), words=None):
            seen.append(str(function))
            return function(*arguments, **(words or {}))

    x = numbers(1)
    with Mode():
        selected, median = st.topk(x, 2), st.median(x)
    assert same(selected, st.topk(x, 2)) and median == x.median()
    assert seen == ["spiraltorch.select.default"]  # results are made without an operator, of which each takes torch a microsecond


def test_torch_compile():
    for function in (lambda x: st.topk(x * 2, 2).indices, lambda x: st.median(x * 2, 1)):
        compiled = torch.compile(function, backend="aot_eager")
        for seed in (1, 2):
            assert torch.equal(compiled(numbers(seed)), function(numbers(seed)))


@pytest.mark.parametrize("name", SELECTIONS)
def test_selections_are_compiled_into_one_graph(name):
    torch.compiler.reset()  # all cases compile the same lambda, and Dynamo limits its recompilations
    compiled = torch.compile(lambda x: tuple(SELECTIONS[name](x * 2)), fullgraph=True, backend="aot_eager")
    for seed in (1, 2):
        assert same(compiled(numbers(seed)), SELECTIONS[name](numbers(seed) * 2))


def test_strict_export_keeps_a_selection():
    class Model(torch.nn.Module):
        def forward(self, x):
            return st.topk(x, 2).values

    exported = torch.export.export(Model(), (numbers(1),), strict=True)
    assert "spiraltorch.select" in str(exported.graph)
    assert torch.equal(exported.module()(numbers(2)), st.topk(numbers(2), 2).values)


def test_calls_that_do_not_compile_are_made_between_two_graphs():
    out = torch.zeros(4, 2), torch.zeros(4, 2, dtype=torch.int64)
    for words in ({"device": "cpu"}, {"out": out}):
        found = torch.compile(lambda x, words=words: tuple(st.topk(x * 2, 2, **words)), backend="aot_eager")(numbers(1))
        assert same(found, st.topk(numbers(1) * 2, 2))
    with pytest.raises(TypeError, match="k: expected an integer"):
        torch.compile(lambda x: st.topk(x * 2, 2.0), backend="aot_eager")(numbers(1))


def test_a_compiler_that_was_there_first():
    code = ("import importlib, torch, torch._dynamo, spiraltorch as st\n"
            "importlib.reload(st)\n"
            "compiled = torch.compile(lambda x: st.topk(x, 2).indices, fullgraph=True, backend='eager')\n"
            "print(compiled(torch.tensor([2.0, 1, 3])).tolist())\n")
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.dirname(st.__file__))})
    assert done.stdout.strip() == "[2, 0]", done.stderr
