# SPDX-License-Identifier: AGPL-3.0-or-later
"""accelerate(gpu=True): unchanged PyTorch code gets the values of PyTorch's CPU kernels, from our GPU kernels.

PyTorch's own CUDA kernels compute nothing here, so a right result outside `pytorch_kernels_on_cpu` can only be ours.
"""

import contextlib
import ctypes
import math

import pytest
from cuda_without_gpu import DRIVERS, compile_with_inductor, on_host, pytorch_kernels_on_cpu

import spiraltorch as st

LENGTH = 8192  # the shortest row that is taken


@pytest.fixture
def accelerated(torch):
    """A context manager that turns the flag on, and asserts how many GPU calls it has answered and passed on."""

    @contextlib.contextmanager
    def manager(whole_programs=True, **expected):
        with pytorch_kernels_on_cpu() if whole_programs else contextlib.nullcontext(), st.accelerate(gpu=True) as handle:
            yield
        found = {name: calls for name, calls in handle.calls.items() if name.endswith("(GPU)")}
        assert found == {f"torch.{name} (GPU)": calls for name, calls in expected.items()}

    return manager


def distinct(torch, *shape, seed=0):
    """Return float32 values without ties, whose indices PyTorch therefore specifies."""
    order = torch.randperm(math.prod(shape), generator=torch.Generator().manual_seed(seed))
    return (order.view(shape) - 5000) / 7


def assert_same(torch, found, expected):
    torch.cuda.synchronize()
    for one, other in zip(*(each if isinstance(each, tuple) else [each] for each in (found, expected)), strict=True):
        assert one.is_cuda and one.is_contiguous()
        torch.testing.assert_close(on_host(one), other, rtol=0, atol=0, equal_nan=True)


CALLS = {
    "topk": lambda x: x.topk(5),
    "topk_smallest": lambda x: x.topk(5, -1, False, True),
    "topk_strided": lambda x: x.t().topk(5, 0),
    "kthvalue": lambda x: x.kthvalue(77),
    "kthvalue_keepdim": lambda x: x.t().kthvalue(LENGTH, 0, True),
    "median_of_all": lambda x: x.median(),
    "quantile": lambda x: x.quantile(0.3, 1, interpolation="higher"),
}


@pytest.mark.parametrize("name", CALLS)
def test_eager_calls_and_replayed_graphs(torch, accelerated, name):
    first, second = (distinct(torch, 2, LENGTH, seed=seed) + seed for seed in (1, 2))
    expected = CALLS[name](first), CALLS[name](second)
    there, graph = first.cuda(), torch.cuda.CUDAGraph()
    with accelerated(whole_programs=False, **{name.partition("_")[0]: (2, 0)}):
        with torch.cuda.graph(graph):  # first, so that the kernels are compiled during the capture
            captured = CALLS[name](there)
        assert_same(torch, CALLS[name](there), expected[0])
    there.copy_(second)
    graph.replay()
    assert_same(torch, captured, expected[1])


def test_ties_come_lowest_index_first_and_sorted(torch, accelerated):
    x = (torch.arange(LENGTH) % 100).bfloat16()
    with accelerated(whole_programs=False, topk=(1, 0)):
        assert x.cuda().topk(84, sorted=False).indices.tolist() == [*range(99, LENGTH, 100), 98, 198, 298]


def test_a_call_follows_the_current_stream(torch, accelerated):
    x, stream = distinct(torch, 2, LENGTH, seed=3) * 3, torch.cuda.Stream()
    there, expected = x.cuda(), x.topk(5).values
    with accelerated(whole_programs=False, topk=(1, 0)), torch.cuda.stream(stream):
        values = there.topk(5).values
    torch.cuda.default_stream().synchronize()
    assert not on_host(values).equal(expected)
    stream.synchronize()
    assert on_host(values).equal(expected)


@pytest.mark.parametrize("keepdim", [False, True])
def test_a_median_is_the_first_nan_of_its_row(torch, accelerated, keepdim):
    x = distinct(torch, 2, LENGTH)
    x[1, [4000, 17]] = math.nan
    expected = x.median(1, keepdim), x.median()
    assert expected[0].indices[1] == 17
    with accelerated(median=(2, 0)):
        assert_same(torch, x.cuda().median(1, keepdim), expected[0])
        assert_same(torch, x.cuda().median(), expected[1])


def test_a_median_along_an_outer_axis_is_the_first_nan_too(torch, accelerated):
    x = distinct(torch, LENGTH, 3)
    x[[5, 17, 4000], 1] = torch.tensor([math.inf, -math.nan, math.nan])
    x[[17, 4000], 2] = torch.tensor([0x7FC00000, 0x7FFFFFFF], dtype=torch.int32).view(torch.float32)
    expected = {keepdim: x.median(0, keepdim) for keepdim in (False, True)}
    assert expected[False].indices[1:].tolist() == [17, 17]
    with accelerated(median=(2, 0)):
        for keepdim, wanted in expected.items():
            assert_same(torch, x.cuda().median(0, keepdim), wanted)


def test_medians_of_integers(torch, accelerated):
    x = (distinct(torch, 2, LENGTH) * 7).round().int()
    expected = x.median(-1), x.median()
    with accelerated(whole_programs=False, median=(2, 0)):
        assert_same(torch, x.cuda().median(-1), expected[0])
        assert_same(torch, x.cuda().median(), expected[1])


@pytest.mark.parametrize("interpolation", ["linear", "lower", "higher", "midpoint", "nearest"])
def test_quantiles_are_rounded_as_in_pytorch(torch, accelerated, interpolation):
    x = distinct(torch, 2, 10001)
    x[1, 5] = math.nan
    cases = [(x, 0.999, 1), (x, 0.12345, -1, True), (x[0], 0.12345), (x.double(), 0.999, 1)]
    expected = [torch.quantile(*case, interpolation=interpolation) for case in cases]
    with accelerated(quantile=(4, 0)):
        for (rows, *rest), wanted in zip(cases, expected, strict=True):
            assert_same(torch, torch.quantile(rows.cuda(), *rest, interpolation=interpolation), wanted)


def test_gradients(torch, accelerated):
    def gradient(x):
        x.requires_grad_()
        recomputed = torch.utils.checkpoint.checkpoint(lambda rows: rows.topk(5).values.square(), x, use_reentrant=False)
        parts = [recomputed, 2 * x.kthvalue(77).values, 3 * x.median(1).values, 5 * x.median(), 7 * x.quantile(0.3, 1)]
        return torch.autograd.grad(sum(part.sum() for part in parts), x)

    pytest.importorskip("torch.utils.checkpoint")
    x = distinct(torch, 2, LENGTH)
    expected = gradient(x.clone())
    with accelerated(topk=(2, 0), kthvalue=(1, 0), median=(2, 0), quantile=(0, 1)):
        assert_same(torch, gradient(x.cuda()), expected)


@pytest.mark.filterwarnings("ignore:There is a performance drop")
@pytest.mark.parametrize("transform", ["jvp", "dual", "vmap", "make_fx"])
def test_a_quantile_stays_visible_to_transforms(torch, transform):
    from torch.autograd import forward_ad
    from torch.fx.experimental.proxy_tensor import make_fx

    def quantile(x):
        return x.quantile(0.3, -1, interpolation="higher")

    def tangent(x, y):
        with forward_ad.dual_level():
            return forward_ad.unpack_dual(quantile(forward_ad.make_dual(x, y))).tangent

    run = {
        "jvp": lambda x, y: torch.func.jvp(quantile, (x,), (y,))[1],
        "dual": tangent,
        "vmap": lambda x, y: torch.vmap(quantile)(y),
        "make_fx": lambda x, y: make_fx(quantile)(x)(y),
    }[transform]
    x, y = distinct(torch, 2, LENGTH), distinct(torch, 2, LENGTH, seed=1) + 1
    expected = run(x, y)
    with pytorch_kernels_on_cpu(), st.accelerate(gpu=True):
        assert_same(torch, run(x.cuda(), y.cuda()), expected)


def test_inductor(torch, accelerated, tmp_path, monkeypatch):
    def program(x):
        return *x.topk(5, 0), *x.kthvalue(77, 0), x.median()

    monkeypatch.setenv("TORCHINDUCTOR_CACHE_DIR", str(tmp_path / "inductor"))
    x = distinct(torch, LENGTH, 2, 2)
    expected = program(x)
    with accelerated(whole_programs=False, topk=(1, 0), kthvalue=(1, 0), median=(1, 0)):
        assert_same(torch, compile_with_inductor(program)(x.cuda()), expected)


def test_compiled_gradients_follow_the_ties_of_eager_mode(torch, accelerated):
    def loss(x):
        return x.topk(5).values.square().sum() + x.quantile(0.3, 1).sum()

    x = (torch.arange(2.0 * LENGTH) % 100).view(2, LENGTH).cuda().requires_grad_()
    with pytorch_kernels_on_cpu(), st.accelerate(gpu=True) as handle:
        eager, compiled = (torch.autograd.grad(each(x), x)[0] for each in (loss, torch.compile(loss, backend="aot_eager", fullgraph=True)))
    assert handle.calls["torch.topk (GPU)"] == (2, 0)
    assert eager.cpu().equal(compiled.cpu()) and eager.cpu()[0, 99:599:100].tolist() == [198] * 5


def test_pytorch_answers_if_a_kernel_cannot_be_loaded(torch):
    x, fail = distinct(torch, LENGTH), ctypes.CDLL(str(DRIVERS["emulator"])).simt_fail
    expected = x.topk(5)
    st.reload()  # unloads the kernels
    with pytorch_kernels_on_cpu(), st.accelerate(gpu=True, report=True) as handle:
        fail(b"cuModuleGetFunction")
        assert_same(torch, x.cuda().topk(5), expected)
        fail(b"")
    assert "torch.topk (GPU): the engine failed on this GPU\ntorch on cuda:0: not accelerated: " in handle.report()


@contextlib.contextmanager
def full_gpu():
    """The driver has no memory for the next kernel."""
    fail = ctypes.CDLL(str(DRIVERS["emulator"])).simt_fail
    st.reload()
    fail(b"cuModuleLoadData=2")
    try:
        yield
    finally:
        fail(b"")


def test_pytorch_keeps_calls_whose_first_ran_out_of_memory(torch, accelerated, capsys):
    x = distinct(torch, 2, LENGTH + 1)
    there, expected = x.cuda(), {k: x.topk(k) for k in (5, 6, 7)}
    for k in (6, 7):
        with accelerated(topk=(0, 1)), full_gpu():
            assert_same(torch, there.topk(k), expected[k])
    with accelerated(topk=(1, 2)):  # with enough memory, and under another handle
        for k in expected:
            assert_same(torch, there.topk(k), expected[k])
    assert capsys.readouterr().err.count("is not accelerated: the GPU was out of memory in the first call") == 1


def test_a_later_call_raises_since_pytorch_might_break_ties_differently(torch, accelerated):
    x = distinct(torch, 2, LENGTH).cuda()
    with accelerated(whole_programs=False, topk=(2, 0)):
        x.topk(5)
        with full_gpu(), pytest.raises(torch.OutOfMemoryError, match="out of memory"):
            x.topk(5)
        x.topk(5)


def test_the_top_k_processor_of_transformers(torch, accelerated):
    processor = pytest.importorskip("transformers.generation.logits_process").TopKLogitsWarper(50)
    scores = distinct(torch, 1, 32000)
    expected = processor(None, scores)
    with accelerated(topk=(1, 0)):
        assert_same(torch, processor(None, scores.cuda()), expected)


def test_the_proposal_filter_of_torchvision(torch, accelerated):
    rpn = pytest.importorskip("torchvision.models.detection.rpn")
    network = rpn.RegionProposalNetwork(None, None, 0.7, 0.3, 256, 0.5, {"testing": 1000}, {"testing": 100}, 0.7).eval()
    levels = [64 * 64 * 3, 32 * 32 * 3]  # PyTorch keeps the second
    corners = torch.rand(2, sum(levels), 2, generator=torch.Generator().manual_seed(0)) * 200
    boxes, objectness = torch.cat([corners, corners + 30], 2), distinct(torch, 2 * sum(levels), 1) / 2000
    expected = network.filter_proposals(boxes, objectness, [(256, 256)] * 2, levels)
    with accelerated(topk=(1, 1)):
        found = network.filter_proposals(boxes.cuda(), objectness.cuda(), [(256, 256)] * 2, levels)
    assert_same(torch, (*found[0], *found[1]), (*expected[0], *expected[1]))
