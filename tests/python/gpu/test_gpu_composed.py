# SPDX-License-Identifier: AGPL-3.0-or-later
"""Norms, resizing, embedding bags, scans and scatters on a GPU: the CPU's results, without waits and at a bounded cost."""

import ctypes
import math
import os

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
F, counts = st.nn.functional, st.accelerator.counts


def results_of(function, *tensors):
    """Return a function's result, and the gradients of a weighted sum of it."""
    inputs = [each.detach().requires_grad_() for each in tensors]
    result = function(*inputs)
    weights = (st.arange(result.numel()) % 7 + 1).reshape(result.shape).to(result)
    return result, *st.autograd.grad(result, inputs, weights)


def assert_as_on_cpu_without_waits(device, function, *tensors, tolerance=2e-5):
    """The reference is computed in float64. Errors are relative to the largest element of a row."""
    there = [each.to(device) for each in tensors]
    before = counts()
    found = results_of(function, *there)
    assert (counts() - before).waits == 0
    for ours, theirs in zip(found, results_of(function, *(each.double() for each in tensors)), strict=True):
        assert (ours.device, ours.dtype, ours.shape) == (device, tensors[0].dtype, theirs.shape)
        errors = (ours.cpu().double() - theirs).abs()
        assert (errors <= tolerance * theirs.abs().amax(-1, True)).all(), (ours, theirs)


DEVIATIONS = {
    "norm": lambda x: x.norm(2, 1, True),
    "norm 3": lambda x: x.norm(3, 1, True),
    "norm 200": lambda x: x.norm(200, 1, True),
    "norm 0.5": lambda x: x.norm(0.5, 1, True),
    "norm -2": lambda x: x.norm(-2, 1, True),
    "std": lambda x: x.std(1, keepdim=True),
    "normalize": lambda x: F.normalize(x, eps=1e-35),
}


@pytest.mark.parametrize("name", DEVIATIONS)
def test_norms_of_zero_tiny_and_huge_rows(device, name):
    x = st.randn(5, 16) * st.tensor([1, 0, 1e-30, 1e30, 1e-12])[:, None]
    x = x[[0, 2, 3, 4]] if name == "norm -2" else x  # which has no gradient at 0
    assert_as_on_cpu_without_waits(device, DEVIATIONS[name], x, tolerance=1e-4)


def test_variances_with_offsets(device):
    k = st.randint(-7, 8, (5, 16)).float()
    x = (k + st.tensor([0, 2**22, 2**22, 2**22, 0])[:, None]) * st.tensor([1, 1, 2.0**58, 2.0**-50, 0])[:, None]
    assert_as_on_cpu_without_waits(device, lambda y: y.var(1, keepdim=True), x)
    assert_as_on_cpu_without_waits(device, lambda y: y.std(1, keepdim=True), x)
    assert st.full((9,), 3e38).to(device).var().item() == 0


@pytest.mark.parametrize("name", ["norm", "var", "std"])
def test_deviations_of_halves(device, name):
    assert_as_on_cpu_without_waits(device, lambda x: getattr(x, name)(dim=0), (st.randn(9, 4) * 50).half(), tolerance=2e-3)


def test_exact_and_special_norms(device):
    rows = [[5, 12], [5 * 2.0**120, 12 * 2.0**120], [5 * 2.0**-120, 12 * 2.0**-120], [math.inf, 1], [math.nan, 1], [0, 0]]
    found = st.tensor(rows).to(device).norm(dim=1).tolist()
    numpy.testing.assert_array_equal(found, [13, 13 * 2.0**120, 13 * 2.0**-120, math.inf, math.nan, 0])


def test_deviations_of_no_elements(device):
    x = st.zeros(2, 0).to(device)
    assert x.norm(dim=1).tolist() == x.norm(3, 1).tolist() == [0, 0] and x.norm(dim=0).shape == x.std(0).shape == (0,)
    assert x.var(1).isnan().all() and x.std().isnan()


@pytest.mark.parametrize("mode, options", [("bilinear", {}), ("bicubic", {"align_corners": True}), ("bicubic", {"antialias": True})])
def test_interpolation(device, mode, options):
    assert_as_on_cpu_without_waits(device, lambda x: F.interpolate(x, (4, 13), mode=mode, **options), st.randn(2, 3, 9, 5))


@pytest.mark.parametrize("mode", ["sum", "mean", "max"])
@pytest.mark.parametrize("offsets", [None, [0, 0, 3, 5, 10]])
@pytest.mark.parametrize("by_frequency", [False, True])
def test_embedding_bags(device, mode, offsets, by_frequency):
    def bags(table, *weights):
        indices = st.tensor([[1, 2, 1], [3, -1, 3], [4, 4, 5], [2, 3, 1]])
        options = {"mode": mode, "padding_idx": 3, "scale_grad_by_freq": by_frequency}
        if offsets is not None:
            indices, weights = indices.flatten(), [each.flatten() for each in weights]
            options |= {"offsets": st.tensor(offsets).to(table.device), "include_last_offset": True}
        return F.embedding_bag(indices.to(table.device), table, per_sample_weights=weights[0] if weights else None, **options)

    table = st.randn(6, 5)
    table[0] = math.nan  # no bag has this row
    assert_as_on_cpu_without_waits(device, bags, table, *[st.randn(4, 3)] * (mode == "sum"))


def test_embedding_bags_of_indices_from_the_gpu(device):
    layer, indices = st.nn.EmbeddingBag(9, 4), st.tensor([1.0, 8, 0, 3, 3])
    expected = layer(indices.long(), st.tensor([0, 2]))
    there, layer = indices.to(device).long(), layer.to(device)
    numpy.testing.assert_allclose(layer(there, there[2:4] * 2 // 3).tolist(), expected.tolist(), 1e-5)
    with pytest.raises(ValueError, match="offsets: must start at 0"):
        layer(there, there[:2])
    with pytest.raises(st.Error, match="range"):
        layer(there[None] + 1).tolist()


@pytest.mark.parametrize("length, dispatches", [(8192, 1), (8193, 2)])
def test_only_a_long_sum_is_cut_into_pieces(device, length, dispatches):
    x = st.ones(length).to(device)
    before = counts()
    found = x.sum()
    assert (counts() - before).dispatches == dispatches and found.item() == length


def test_a_long_cumsum_takes_three_dispatches(device):
    x = st.randint(0, 3, (20_000,)).float()
    there = x.to(device)
    before = counts()
    found = there.cumsum(0)
    assert (counts() - before).dispatches == 3 and st.equal(found.cpu(), x.cumsum(0))


def bytes_moved(call):
    """Return the bytes that the emulator's kernels load and store during a call."""
    take_bytes_moved = ctypes.CDLL(os.environ["ST_CUDA_LIBRARY"]).simt_take_bytes_moved
    take_bytes_moved.restype = ctypes.c_uint64
    for _ in range(2):
        call()
        st.synchronize()
        moved = take_bytes_moved()
    return moved


emulated = pytest.mark.skipif("libsimt" not in os.environ.get("ST_CUDA_LIBRARY", ""), reason="only the emulator counts bytes")


@emulated
@pytest.mark.parametrize("shape", [(4_000_000,), (600, 40)])
def test_cumsum_moves_three_times_its_bytes(device, shape):
    """Each element is read twice and written once, and each run of 8 also reads a carry."""
    x = st.ones(shape).to(device)
    assert 2 <= bytes_moved(lambda: x.cumsum(0)) / (4 * x.numel()) <= 3.2


@emulated
@pytest.mark.parametrize("shape, limit", [((1 << 20,), 4), ((9, 4096), 2)])
@pytest.mark.parametrize("holes", [0, 0.1])
def test_medians_read_their_data_only_to_select(device, shape, limit, holes):
    x = st.randn(shape).masked_fill(st.rand(shape) < holes, float("nan")).to(device)
    for median in (lambda: x.median(0), lambda: x.nanmedian(0), lambda: st.median(x, 0, nan="omit")):
        assert bytes_moved(median) / (4 * x.numel()) <= limit


def test_index_add_of_many_equal_indices(device):
    """One thread would add the ones to 2^24 one by one, which leaves 2^24."""
    index, source = st.randint(0, 2, (5000,)) * st.randint(0, 50, (5000,)), st.randn(5000, 3)
    first, second = (st.zeros(50, 3, device=device).index_add_(0, index.to(device), source.to(device)).cpu() for _ in range(2))
    assert st.equal(first, second)
    numpy.testing.assert_allclose(first.numpy(), st.zeros(50, 3).double().index_add_(0, index, source.double()).numpy(), 1e-5, 1e-4)
    total = st.full((1,), 2.0**24).to(device).index_add_(0, st.zeros(5000).long(), st.ones(5000).to(device))
    assert total.item() >= 2**24 + 5000 - 32


def test_a_sorted_scatter_can_be_replayed(device):
    step = st.accelerator.Replay(lambda index, x: x.new_zeros(9).index_add_(0, index, x).cumsum(0))
    for _ in range(6):
        index, x = st.randint(0, 9, (3000,)), st.randint(0, 9, (3000,)).float()
        assert step(index.to(device), x.to(device)).tolist() == st.zeros(9).index_add_(0, index, x).cumsum(0).tolist()


@pytest.mark.parametrize("dtype", ["float32", "float16", "bfloat16"])
def test_a_row_of_a_small_product_is_independent_of_the_others(device, dtype):
    x, weight = st.randn(8, 192), st.randn(50, 192).to(dtype)
    there = weight.to(device)
    whole = F.linear(x.to(device), there).cpu()
    numpy.testing.assert_allclose(whole.numpy(), F.linear(x, weight).numpy(), 1e-5, 1e-4)
    for rows in 1, 3:
        assert st.equal(F.linear(x[:rows].to(device), there).cpu(), whole[:rows])
