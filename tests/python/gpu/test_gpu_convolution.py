# SPDX-License-Identifier: AGPL-3.0-or-later
"""Convolutions on a GPU equal the CPU's, and take no dispatch for each group or tap."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
nn, F = st.nn, st.nn.functional


def results(device, function, inputs, options):
    x, weight, bias = leaves = [each.detach().to(device).requires_grad_() for each in inputs]
    found = function(x.mT, weight.mT, bias, **options)
    loss = found.square().sum() + function(x.mT, weight.mT, None, **options).sum()
    return [each.detach().cpu().numpy() for each in (found, *st.autograd.grad(loss, leaves))]


@pytest.mark.parametrize(("groups", "channels", "outputs", "stride", "padding"),
                         [(9, 1, 1, 1, 1), (9, 1, 1, 2, 1), (4, 1, 1, 3, 4), (5, 1, 3, 2, 0), (3, 6, 5, 1, 1), (3, 6, 5, 2, 1)])
@pytest.mark.parametrize("is_transposed", [False, True])
def test_results_and_gradients(device, groups, channels, outputs, stride, padding, is_transposed):
    weight = st.randn(groups * channels, outputs, 2, 3) if is_transposed else st.randn(groups * outputs, channels, 2, 3)
    inputs = st.randn(2, groups * channels, 7, 6), weight, st.randn(groups * outputs)
    options = {"groups": groups, "stride": stride, "padding": padding, **({"output_padding": stride - 1} if is_transposed else {})}
    function = F.conv_transpose2d if is_transposed else F.conv2d
    found, again, expected = (results(each, function, inputs, options) for each in (device, device, "cpu"))
    for ours, repeated, theirs in zip(found, again, expected, strict=True):
        assert ours.tobytes() == repeated.tobytes()
        numpy.testing.assert_allclose(ours, theirs, 0, 1e-5 * numpy.abs(theirs).max())


@pytest.mark.parametrize(("groups", "convolution"), [(96, 1), (16, 3)])
def test_dispatches_of_a_unit_in_eval_mode(device, groups, convolution):
    unit = nn.Sequential(nn.Conv2d(96, 96, 3, padding=1, groups=groups), nn.BatchNorm2d(96), nn.ReLU6())
    x = st.randn(1, 96, 4, 4)
    with st.no_grad():
        unit(x)  # moves the running statistics
        expected, x = unit.eval()(x), x.to(device)
        unit.to(device)
        before = st.accelerator.counts(device)
        found = unit(x)
    assert (st.accelerator.counts(device) - before).dispatches == convolution + 2
    numpy.testing.assert_allclose(found.cpu().numpy(), expected.numpy(), 0, 1e-5)


@pytest.mark.parametrize(
    ("window", "stride", "padding"),
    [
        ((7, 7), 2, 3),
        ((1, 9), 2, 1),
        ((9, 1), 2, 0),
        ((3, 4), 2, 5),
        ((2, 2), 1, 3),
        ((4, 4), 4, 0),
        ((5, 7), 3, 2),
        ((1, 2), 3, 1),
        ((25, 25), 5, 8),
    ],
)
@pytest.mark.parametrize("is_transposed", [False, True])
def test_windows_that_overlap_touch_or_leave_gaps(device, window, stride, padding, is_transposed):
    inputs = st.randn(2, 4, 11, 12), st.randn(4, 2, *window), st.randn(4)
    options = {"groups": 2, "stride": stride, "padding": padding, **({"output_padding": stride - 1} if is_transposed else {})}
    function = F.conv_transpose2d if is_transposed else F.conv2d
    for ours, theirs in zip(*(results(each, function, inputs, options) for each in (device, "cpu")), strict=True):
        numpy.testing.assert_allclose(ours, theirs, 0, 1e-5 * numpy.abs(theirs).max())


@pytest.mark.parametrize(
    ("size", "window", "stride", "limit"),
    [((4096,), (512,), 128, 6), ((1024,), (512,), 2, 8), ((1024,), (512,), 23, 30), ((64, 64), (16, 16), 16, 3)],
)
def test_dispatches_of_a_strided_input_gradient(device, size, window, stride, limit):
    x = st.randn(1, 1, *size).to(device).requires_grad_()
    y = (F.conv1d if len(size) == 1 else F.conv2d)(x, st.randn(8, 1, *window).to(device), stride=stride)
    loss, before = y.sum(), st.accelerator.counts(device)
    loss.backward()
    assert (st.accelerator.counts(device) - before).dispatches <= limit + 3  # for the sum and the views
