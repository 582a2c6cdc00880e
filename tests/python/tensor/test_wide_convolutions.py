# SPDX-License-Identifier: AGPL-3.0-or-later
"""The backward kernels for many channels also serve groups, transposed convolutions and frozen weights. test_images.c has the rest."""
import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
torch = pytest.importorskip("torch")


def results(library, name, arrays, is_frozen, options):
    x, weight, bias = (library.tensor(each, dtype=library.float64) for each in arrays)
    leaves = [each.requires_grad_() for each in ((x, bias) if is_frozen else (x, weight, bias))]
    y = getattr(library.nn.functional, name)(x, weight, bias, **options)
    y.sin().sum().backward()
    return [y.detach().numpy(), *(leaf.grad.numpy() for leaf in leaves)]


@pytest.mark.parametrize("is_frozen", [False, True])
@pytest.mark.parametrize("name, shapes, options", [
    ("conv2d", ((3, 96, 5, 6), (192, 32, 3, 3), 192), {"padding": 1, "groups": 3}),
    ("conv2d", ((2, 64, 9, 6), (256, 32, 3, 3), 256), {"padding": 2, "stride": 2, "groups": 2}),
    ("conv2d", ((2, 256, 13, 11), (192, 128, 1, 1), 192), {"groups": 2}),
    ("conv_transpose2d", ((2, 256, 3, 4), (256, 64, 2, 2), 64), {"stride": 2}),
    ("conv_transpose2d", ((2, 128, 3, 4), (128, 32, 3, 3), 32), {"stride": 2, "padding": 1, "output_padding": 1}),
])
def test_results_are_those_of_pytorch(name, shapes, options, is_frozen):
    rng = numpy.random.default_rng(4)
    arrays = [rng.standard_normal(shape) / 4 for shape in shapes]
    for found, expected in zip(*(results(library, name, arrays, is_frozen, options) for library in (st, torch)), strict=True):
        numpy.testing.assert_allclose(found, expected, rtol=0, atol=1e-11)
