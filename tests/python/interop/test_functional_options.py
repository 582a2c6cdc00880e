# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares nn.functional with PyTorch where tests/opinfo has no samples, or does not check values because they are random."""
import numpy
import pytest

import spiraltorch as st

torch = pytest.importorskip("torch")


def attention(lib, F, t, batch=(2,), **options):
    inputs = [t(length, *batch, 4) for length in (3, 5, 5)]
    biases = (t(1, 1, 4), t(1, 1, 4)) if options.pop("biases", False) else (None, None)
    hidden = lib.tensor(numpy.broadcast_to([False, True, False, False, True], (*batch, 5)).copy())
    return F.multi_head_attention_forward(*inputs, 4, 2, t(12, 4), t(12), *biases, options.pop("zeros", False), 0.0, t(4, 4), t(4),
                                          key_padding_mask=hidden, attn_mask=lib.eye(3, 5) > 0, **options)


def with_statistics(norm, lib, t, **options):
    mean, variance = lib.zeros(3, dtype=lib.float64), lib.ones(3, dtype=lib.float64)
    return norm(t(2, 3, 5), mean, variance, t(3), t(3), momentum=0.3, **options), mean, variance


def renormalized(lib, F, t):
    weight = t(5, 3).detach()
    return F.embedding(lib.tensor([[0, 3], [3, 4]]), weight, max_norm=0.5), weight


CALLS = {
    "fold": lambda lib, F, t: F.fold(t(2, 12, 10), (5, 6), (2, 3), (2, 1), (1, 0), (1, 2)),
    "affine_grid": lambda lib, F, t: F.affine_grid(t(2, 2, 3), (2, 1, 3, 4), False),
    "affine_grid of volumes": lambda lib, F, t: F.affine_grid(t(2, 3, 4), (2, 1, 2, 3, 4), True),
    "antialiased bilinear": lambda lib, F, t: F.interpolate(t(1, 2, 11, 5), (4, 7), mode="bilinear", antialias=True),
    "antialiased bicubic": lambda lib, F, t: F.interpolate(t(1, 2, 11, 13), scale_factor=0.4, mode="bicubic", antialias=True),
    "fractional_max_pool2d": lambda lib, F, t: F.fractional_max_pool2d(t(2, 3, 9, 11), (2, 3), (4, 5), None, True,
                                                                       t(2, 3, 2).detach().sigmoid()),
    "fractional_max_pool3d": lambda lib, F, t: F.fractional_max_pool3d(t(1, 2, 7, 8, 9), 2, (3, 4, 5), None, True,
                                                                       t(1, 2, 3).detach().sigmoid()),
    "depthwise": lambda lib, F, t: F.conv2d(t(2, 3, 6, 7), t(3, 1, 3, 3), t(3), 2, 1, groups=3),
    "dilated groups": lambda lib, F, t: F.conv2d(t(2, 4, 10, 11), t(6, 2, 3, 2), t(6), (2, 1), (1, 2), (2, 3), 2),
    "dilated conv1d": lambda lib, F, t: F.conv1d(t(2, 3, 17), t(2, 3, 3), t(2), 1, "same", 4),
    "many adaptive windows": lambda lib, F, t: F.adaptive_avg_pool2d(t(1, 2, 41, 9), (17, 20)),
    "max_pool3d without gradients": lambda lib, F, t: F.max_pool3d(t(2, 5, 6, 7).detach(), (2, 3, 2), (1, 2, 3)),
    "attention": attention,
    "attention without a batch": lambda lib, F, t: attention(lib, F, t, (), average_attn_weights=False),
    "attention with appended keys": lambda lib, F, t: attention(lib, F, t, biases=True, zeros=True),
    "attention without weights": lambda lib, F, t: attention(lib, F, t, need_weights=False)[0],
    "concatenated ctc targets": lambda lib, F, t: F.ctc_loss(t(6, 3, 4).log_softmax(2), lib.tensor([1, 1, 2, 3, 3, 3]), (6, 4, 3),
                                                             (3, 0, 3), reduction="none", zero_infinity=True),
    "batch_norm": lambda lib, F, t: with_statistics(F.batch_norm, lib, t, training=True),
    "instance_norm": lambda lib, F, t: with_statistics(F.instance_norm, lib, t),
    "max_norm": renormalized,
    "rrelu": lambda lib, F, t: F.rrelu(t(9), 0.1, 0.5),
    "triplets": lambda lib, F, t: F.triplet_margin_with_distance_loss(t(4, 3), t(4, 3), t(4, 3), distance_function=F.cosine_similarity,
                                                                      swap=True),
}
SMOOTH = {
    "pad": lambda F, x: F.pad(x, (1, 2, -1, 1), value=2.0),
    "reflection": lambda F, x: F.pad(x, (2, 1, 0, 3), "reflect"),
    "conv1d": lambda F, x: F.conv1d(x[0], x[1, :, :2, :2], dilation=2, groups=2),
    "conv_transpose1d": lambda F, x: F.conv_transpose1d(x[0], x[1, :, :2, :2], stride=2, padding=1),
    "avg_pool2d": lambda F, x: F.avg_pool2d(x, 3, 2, 1, count_include_pad=False),
    "bicubic": lambda F, x: F.interpolate(x, (3, 7), mode="bicubic"),
    "group_norm": lambda F, x: F.group_norm(x, 2, x[0, :, 0, 0], x[1, :, 0, 0]),
    "huber_loss": lambda F, x: F.huber_loss(x[0], x[1], "none", 0.7),
}


def results(lib, call):
    """Return the results of a call with random float64 operands, and the gradients of these."""
    random, leaves = numpy.random.default_rng(0), []

    def leaf(*shape):
        leaves.append(lib.tensor(random.standard_normal(shape), dtype=lib.float64, requires_grad=True))
        return leaves[-1]

    found = call(lib, lib.nn.functional, leaf)
    found = found if isinstance(found, tuple) else (found,)
    if found[0].requires_grad:
        found[0].sin().sum().backward()
    return [each.detach().numpy() for each in (*found, *(each.grad for each in leaves if each.grad is not None))]


def assert_same(call):
    for ours, theirs in zip(results(st, call), results(torch, call), strict=True):
        assert (ours.shape, ours.dtype) == (theirs.shape, theirs.dtype)
        numpy.testing.assert_allclose(ours, theirs, rtol=1e-6, atol=1e-8)


@pytest.mark.parametrize("name", CALLS)
def test_results_and_gradients(name):
    assert_same(CALLS[name])


@pytest.mark.skipif("lanczos" not in torch.nn.functional.interpolate.__doc__, reason="this PyTorch has no Lanczos filter")
def test_lanczos():
    assert_same(lambda lib, F, t: F.interpolate(t(1, 2, 11, 5), (4, 7), mode="lanczos", antialias=True))


@pytest.mark.parametrize("name", SMOOTH)
def test_second_derivatives(name):
    def gradient(lib, F, t):
        x = t(2, 4, 4, 5)
        return lib.autograd.grad(SMOOTH[name](F, x).pow(3).sum() / 100, x, create_graph=True)

    assert_same(gradient)
