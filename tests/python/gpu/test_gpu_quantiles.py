# SPDX-License-Identifier: AGPL-3.0-or-later
"""Medians, quantiles and sorts of GPU tensors: they stay on the device, and agree with the CPU."""

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
from rows_with_nans import COUNTING, rows_with_nans  # noqa: E402

counts = st.accelerator.counts
DECILES = [i / 10 for i in range(11)]


def data(*shape, holes=0.0):
    random = numpy.random.default_rng(sum(shape))
    return st.tensor(numpy.where(random.random(shape) < holes, numpy.nan, random.standard_normal(shape)).astype("float32"))


def on_both(device, function, x, waits=0):
    """Return a function's result on the GPU and on the CPU, after checking how often the first waited."""
    there = x.to(device)
    before = counts()
    found = function(there)
    assert (counts() - before).waits == waits and found.device == device
    expected = function(x)
    assert (found.shape, found.dtype) == (expected.shape, expected.dtype)
    return found.numpy(force=True), expected.numpy(force=True)


@pytest.mark.parametrize(
    "function",
    [
        lambda x: x.median(),
        lambda x: x.median(0).values,
        lambda x: x.median(0).indices,
        lambda x: x.nanmedian(0).values,
        lambda x: st.median(x, 0).values,
        lambda x: st.midk(x, 2, 0).indices,
        lambda x: st.median(x, axis=1, keepdims=True, nan="omit"),
        lambda x: x.quantile(0.3, interpolation="higher", keepdim=True),
        lambda x: st.quantile(x, [0.9, 0.1, 0.1], -1, method="nearest"),
        lambda x: x.nanquantile(st.tensor(DECILES), 0, interpolation="lower"),
    ],
)
@pytest.mark.parametrize("holes", [0, 0.05])
def test_selected_elements_are_exact_and_nothing_waits(device, function, holes):
    numpy.testing.assert_array_equal(*on_both(device, function, data(9, 4, 50, holes=holes)))


@pytest.mark.parametrize("q", [0.5, [0.25, 0.26, 0.9], DECILES, []])
@pytest.mark.parametrize("dim, nan", [(None, "propagate"), (0, "propagate"), (1, "propagate"), (0, "omit"), (1, "omit")])
def test_interpolation_is_within_its_bound(device, q, dim, nan):
    x = data(8, 70, holes=0.3 if nan == "omit" else 0)
    found, expected = on_both(device, lambda each: st.quantile(each, q, dim, nan=nan), x)
    numpy.testing.assert_allclose(found, expected, 0, 2**-22 * numpy.nanmax(abs(x.numpy())))


@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_special_neighbors(device, nan):
    inf, big = numpy.inf, 2.0**127
    x = st.tensor([[-inf, inf], [1, inf], [-inf, 1], [inf, inf], [-big, big], [0.1, 0.1], [numpy.nan, 2], [numpy.nan, numpy.nan]])
    numpy.testing.assert_array_equal(*on_both(device, lambda each: st.quantile(each, [0, 0.25, 0.5, 0.75, 1], 1, nan=nan), x))


@pytest.mark.parametrize("nan", ["propagate", "omit"])
@pytest.mark.parametrize("low", [-numpy.inf, -(2.0**100)])
def test_a_weight_that_rounds_to_one_keeps_the_lower_neighbor(device, nan, low):
    x = st.tensor([low] * 29 + [1.0] * 72)  # 0.29 * 100 is just below 29
    found, expected = on_both(device, lambda each: st.quantile(each, 0.29, nan=nan), x)
    assert expected < 0
    numpy.testing.assert_allclose(found, expected, 1e-6)


def test_the_quantiles_of_a_long_row_share_their_dispatches(device):
    x, dispatches = data(1, (1 << 20) + 3) if device.startswith("wgpu") else data(2, 40003), []  # lavapipe splits only long rows
    for q in (DECILES[:6], DECILES):  # for fewer, separate runs of the filter are faster
        before = counts()
        numpy.testing.assert_allclose(*on_both(device, lambda each, q=q: each.quantile(st.tensor(q), 1), x), 1e-6, 1e-7)
        dispatches.append((counts() - before).dispatches)
    assert dispatches[0] == dispatches[1]


@pytest.mark.parametrize(("row", "q", "expected"), [([1, 2, numpy.inf], 1, numpy.inf), ([-3e38, numpy.nan, 3e38], 0.5, 0)])
def test_nanquantile_next_to_extreme_elements(device, row, q, expected):
    assert on_both(device, lambda each: each.nanquantile(q), st.tensor(row)) == (expected, expected)


def test_quantiles_are_monotone(device):
    found, _ = on_both(device, lambda each: each.quantile([i / 100 for i in range(101)], 1), 1000 + data(50, 2) / 2000)
    assert (numpy.diff(found, axis=0) >= 0).all()


def test_a_call_may_name_the_device_of_its_tensor(device):
    x, short_name = data(3, 100), device.removesuffix(":0")
    for name in (device, short_name):
        assert st.median(x.to(device), 1, device=name).values.tolist() == st.median(x, 1).values.tolist()
        assert st.topk(x.to(device), 2, device=name).indices.tolist() == st.topk(x, 2).indices.tolist()


@pytest.mark.parametrize("part", [0, 1])
def test_unsorted_selections_are_in_the_order_of_indices(device, part):
    numpy.testing.assert_array_equal(*on_both(device, lambda each: each.topk(4, 0, sorted=False)[part], data(20, 3)))


def test_a_quantile_between_zeros_has_the_sign_of_the_first(device):
    found, expected = on_both(device, lambda each: st.quantile(each, [0.25, 0.75], 1), st.tensor([[0.0, -0.0], [-0.0, 0.0]]))
    assert found.tobytes() == expected.tobytes()


def test_only_rare_methods_download_the_counts_of_long_rows(device):
    x = data(2, 5000, holes=0.2)
    numpy.testing.assert_array_equal(*on_both(device, lambda each: each.nanquantile(0.4, 1, interpolation="lower"), x))
    numpy.testing.assert_array_equal(*on_both(device, lambda each: st.quantile(each, 0.4, 1, method="inverted_cdf", nan="omit"), x, 1))


def ragged(rows, length):
    """Return rows with many ties, and from no NaN to nothing else."""
    x = (data(rows, length) * 3).round()
    return x.masked_fill(st.rand(rows, length) < st.linspace(0, 1, rows)[:, None], numpy.nan)


@pytest.mark.parametrize("rows, length", [(70, 1), (70, 9), (5, 101), (3, 70001)])
def test_a_median_has_the_first_equal_index_whatever_the_nans(device, rows, length):
    x = ragged(rows, length)
    x[0, ::7] = numpy.inf  # shares its first digit with NaN
    for median in (st.Tensor.median, st.Tensor.nanmedian):
        numpy.testing.assert_array_equal(*on_both(device, lambda each, median=median: median(each, 1).indices, x))


@pytest.mark.parametrize("family, length", COUNTING)
def test_each_family_counts_nans_while_it_selects(device, use_rules, family, length):
    x = st.tensor(rows_with_nans(length).astype("float32"))
    there = x.to(device)
    use_rules(family)
    before = counts()
    paths = st._engine.trace(lambda: there.nanmedian(1))["paths"]
    assert ("gpu_filter/quantile" in paths or "held_row" in paths) == ("shared" in family)
    assert "held_row" not in paths or (length <= 16384 and "use_2ce: 1" not in family)
    assert ("gpu_filter/shared_sample" in paths) == (family == "mk: shared; use_2ce: 1")
    assert ((counts() - before).dispatches > 10) == (family == "mk: radix; use_2ce: 1")
    for median in (st.Tensor.median, st.Tensor.nanmedian):
        numpy.testing.assert_array_equal(*on_both(device, lambda each, median=median: median(each, 1).indices, x))
    numpy.testing.assert_allclose(*on_both(device, lambda each: each.nanquantile([0.29, 1], 1), x), 1e-6, 1e-6)


@pytest.mark.parametrize("family, length", COUNTING)
def test_each_family_finds_the_first_of_few_equal_medians(device, use_rules, family, length):
    """The median is the last of three zeros. The first moves from row to row, and so meets each register of a thread."""
    firsts, lower = numpy.linspace(0, length - 3, 19).astype(int), (length - 1) // 2 - 2
    others = numpy.random.default_rng(length).permutation(length - 3) - lower + 0.5
    x = st.tensor(numpy.array([[*numpy.insert(others, first, 0), 0, 0] for first in firsts], "float32")).to(device)
    use_rules(family)
    assert x.median(1).indices.tolist() == firsts.tolist()


@pytest.mark.parametrize("method", ["linear", "lower", "higher", "midpoint", "nearest"])
def test_the_kernels_round_positions_as_float64_does(device, method):
    for length, q in ((32, [0, 0.1, 0.3, 1 / 3, 0.5, 0.7, 0.9, 1]), (101, [0.29, 0.07, 0.35, 0.0005])):
        counts = numpy.arange(length + 1) if length == 32 else numpy.array([11, 91, 101])
        x = st.tensor(numpy.where(numpy.arange(length) < counts[:, None], numpy.arange(length), numpy.nan).astype("float32"))
        numpy.testing.assert_allclose(*on_both(device, lambda each, q=q: each.nanquantile(q, 1, interpolation=method), x), 1e-6)


def test_long_rows_with_different_counts_share_their_passes(device):
    x = data(1, (1 << 20) + 3, holes=0.3) if device.startswith("wgpu") else ragged(3, 70001)
    numpy.testing.assert_allclose(*on_both(device, lambda each: each.nanquantile([0, 0.29, 1], 1), x), 1e-6)


def test_gradients_reach_both_neighbors(device):
    def gradient(x):
        x = x.detach().requires_grad_()
        return st.autograd.grad(st.quantile(x, [0.3, 0.5], 1).sum(), x)[0]

    numpy.testing.assert_allclose(*on_both(device, gradient, data(3, 44)), 1e-6)


def test_a_long_sort_is_stable(device):
    numpy.testing.assert_array_equal(*on_both(device, lambda x: x.sort(descending=True).indices, (data(20000) * 9).round()))


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
@pytest.mark.parametrize("words, name", [({"q": 1.5}, "q"), ({"q": 0.5, "method": "median"}, "method"), ({"q": 0.5, "nan": "drop"}, "nan")])
def test_invalid_arguments_are_named(device, words, name):
    with pytest.raises(ValueError, match=name), st.accelerator.allow_fallback(name == "nan"):
        st.quantile(data(5).to(device), **words)


@pytest.mark.parametrize(
    "shape, dim, nan",
    [((4, 512), 1, "propagate"), ((4, 512), 1, "omit"), ((512, 4), 0, "propagate"), ((9, 50), 0, "omit"), ((4, 512), None, "propagate")],
)
@pytest.mark.parametrize("is_tracked", [False, True])
def test_a_linear_quantile_takes_few_dispatches(device, shape, dim, nan, is_tracked):
    x, before = data(*shape).to(device).requires_grad_(is_tracked), counts()
    st.quantile(x, 0.3, dim, nan=nan)
    assert (counts() - before).dispatches <= 6


@pytest.mark.parametrize("length", [9, 70])
@pytest.mark.parametrize("nan", ["propagate", "omit"])
@pytest.mark.parametrize("method", ["linear", "lower", "averaged_inverted_cdf"])
def test_values_and_gradients_of_rows_with_nan(device, length, nan, method):
    def results(x):
        x, q = x.detach().requires_grad_(), st.tensor([0.3, 0.95], requires_grad=method == "linear")
        found = st.quantile(x, q, 0, method=method, nan=nan)
        found.backward(st.ones_like(found))
        return st.cat([found.detach().flatten(), x.grad.flatten(), (q.grad if q.requires_grad else q).to(x.device)])

    numpy.testing.assert_allclose(*on_both(device, results, ragged(5, length).T, waits=method == "linear"), 1e-5, 1e-6)


def test_the_interpolation_checks_its_operands(device):
    pairs = st.ones(3, 4).to(device)
    for operands in [
        (pairs[:, :3], pairs[:, :3], None),
        (pairs, pairs[:2], None),
        (pairs, pairs, pairs),
        (pairs, pairs.half(), None),
        (pairs.cpu(), pairs.cpu(), None),
        (pairs[0, 0], pairs[0, 0], None),
        (pairs.clone().requires_grad_(), pairs, None),
    ]:
        with pytest.raises(ValueError, match="neighbors and weights"):
            st._engine.quantile_between(*operands)


def test_an_empty_batch_and_an_integer_keepdim_need_no_fallback(device):
    x = st.tensor([[3.0, 1, 2]], device=device, requires_grad=True)
    with st.accelerator.allow_fallback(False):
        assert x.nanquantile(0.5, 1, 1).tolist() == [[2]]
        for rows in x[:0], x.detach()[:0]:
            found = rows.nanquantile(0.5, 1)
            assert (found.shape, found.device, found.requires_grad) == ((0,), device, rows.requires_grad)


@pytest.mark.parametrize("length", [9, 301])
@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_equal_elements_get_the_gradient_of_a_stable_sort(device, length, nan):
    row = numpy.arange(length, dtype="float32") % 3
    expected = numpy.zeros(length)
    expected[row.argsort(kind="stable")[[length // 4, length // 2]]] = 1
    for place in "cpu", device:
        x = st.tensor(row, device=place, requires_grad=True)
        st.quantile(x, [0.25, 0.5], nan=nan).sum().backward()
        assert x.grad.tolist() == expected.tolist()
