# SPDX-License-Identifier: AGPL-3.0-or-later
"""A convolution in groups equals one convolution for each group."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
F = st.nn.functional

# groups, channels and outputs of a group, image, window, stride, padding
CASES = [
    (19, 1, 1, (7, 9), (3, 3), 1, 1),
    (16, 1, 1, (8, 7), (3, 3), 2, 1),
    (17, 1, 3, (6, 9), (2, 5), 3, 2),
    (16, 1, 1, (3, 2), (5, 4), 1, 6),  # windows that lie wholly in the padding
    (16, 1, 2, (9, 9), (1, 1), 4, 0),
    (16, 1, 1, (37, 300), (5, 3), 2, 2),  # several bands
    (16, 1, 1, (2, 600), (3, 3), 1, 12),  # and some of them in the padding
    (3, 1, 2, (6, 5), (3, 3), 2, 1),
    (2, 4, 32, (5, 6), (3, 3), 1, 1),
    (3, 5, 4, (12, 13), (1, 1), 1, 0),
]


def one_by_one(function, x, weight, bias, groups, **options):
    parts = zip(x.chunk(groups, 1), weight.chunk(groups), bias.chunk(groups), strict=True)
    return st.cat([function(*part, **options) for part in parts], 1)


def with_gradients(result, inputs):
    """Each input is used twice, so that its gradient is both written and added to."""
    return [result[0], *st.autograd.grad(result[0].sin().sum() + result[1].cos().sum(), inputs)]


def assert_as_one_by_one(function, inputs, groups, tolerance, **options):
    found = with_gradients([function(*inputs, groups=groups, **options) for _ in range(2)], inputs)
    expected = with_gradients([one_by_one(function, *inputs, groups, **options) for _ in range(2)], inputs)
    for ours, theirs in zip(found, expected, strict=True):
        numpy.testing.assert_allclose(ours.detach().numpy(), theirs.detach().numpy(), 0, tolerance * theirs.abs().max().item())
    return found[0]


@pytest.mark.parametrize(("dtype", "tolerance"), [(st.float32, 1e-4), (st.float64, 1e-12)])
@pytest.mark.parametrize("case", CASES, ids=str)
def test_convolution_and_its_transpose(case, dtype, tolerance):
    groups, channels, outputs, image, window, stride, padding = case
    st.manual_seed(0)
    shapes = (2, groups * channels, *image), (groups * outputs, channels, *window), (groups * outputs,), (groups * channels,)
    x, weight, bias, other_bias = (st.randn(*shape, dtype=dtype).requires_grad_() for shape in shapes)
    y = assert_as_one_by_one(F.conv2d, (x, weight, bias), groups, tolerance, stride=stride, padding=padding)
    assert_as_one_by_one(F.conv_transpose2d, ((y / 4).detach().requires_grad_(), weight, other_bias), groups, tolerance, stride=stride,
                         padding=padding, output_padding=stride - 1)


@pytest.mark.parametrize("unread", [numpy.nan, numpy.inf])
@pytest.mark.parametrize("options, expected", [({"stride": (1, 2)}, [[1, 2]]), ({"dilation": (1, 2)}, [[1, 4]])])
def test_a_pixel_that_no_window_reads_is_not_in_the_gradient(options, expected, unread):
    x = st.tensor([1, 2, unread] if "stride" in options else [1, unread, 4]).float().reshape(1, 1, 1, 3)
    weight = st.ones(1, 1, 1, 2, requires_grad=True)
    F.conv2d(x, weight, **options).sum().backward()
    assert weight.grad[0, 0].tolist() == expected


def test_threads_change_no_bit():
    st.manual_seed(0)
    inputs = [st.randn(*shape).requires_grad_() for shape in ((4, 40, 30, 30), (40, 1, 3, 3), (40,))]
    before, runs = st.get_num_threads(), []
    try:
        for threads in (1, 3):
            st.set_num_threads(threads)
            found = with_gradients([F.conv2d(*inputs, padding=1, groups=40)] * 2, inputs)
            runs.append([each.detach().numpy().tobytes() for each in found])
    finally:
        st.set_num_threads(before)
    assert runs[0] == runs[1]
