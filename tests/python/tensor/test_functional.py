# SPDX-License-Identifier: AGPL-3.0-or-later
"""What comparisons with PyTorch do not show of nn.functional: extreme inputs, random operators, keywords and errors."""
import pickle

import pytest

import spiraltorch as st
import spiraltorch.nn.functional as F
from spiraltorch import nn

IMAGES = st.arange(96.0).reshape(2, 4, 3, 4).sin()


@pytest.mark.parametrize("norm", [F.layer_norm, F.rms_norm, lambda x, _, eps: F.group_norm(x, 1, eps=eps)])
@pytest.mark.parametrize("dtype, scale", [(st.float32, 1e20), (st.float32, 1e30), (st.float32, 1e36), (st.float64, 1e300)])
@pytest.mark.parametrize("create_graph", [False, True])
def test_norms_do_not_overflow(norm, dtype, scale, create_graph):
    small = IMAGES.reshape(4, 24).to(dtype, copy=True).requires_grad_()
    large = (small.detach() * scale).requires_grad_()
    results = [norm(small, 24, eps=0.0), norm(large, 24, eps=1e-5)]
    for each in results:
        each.backward(small.detach().cos(), create_graph=create_graph)
    assert st.allclose(*results, atol=1e-5) and st.allclose(small.grad, large.grad * scale, atol=1e-5)


def test_a_huge_row_does_not_change_the_recorded_gradients_of_others():
    x = (IMAGES.reshape(2, 2, 24) * st.tensor([[1e-3], [1e30]])).detach().requires_grad_()
    fused, recorded = (st.autograd.grad(F.layer_norm(x, 24), x, IMAGES.reshape(x.shape).cos(), create_graph=records)[0]
                       for records in (False, True))
    assert ((fused - recorded).abs() <= 1e-4 * fused.abs().amax(-1, True)).all()


def test_layer_norm_of_a_huge_constant_is_zero():
    assert F.layer_norm(st.full((4,), 2.0**127), 4).tolist() == [0] * 4


@pytest.mark.parametrize("dtype", [st.float16, st.bfloat16])
@pytest.mark.parametrize("call", [
    lambda x: F.grid_sample(x, x[..., :2], padding_mode="reflection"), lambda x: F.grid_sample(x, x[..., :2], "nearest"),
    lambda x: F.grid_sample(x[:, None], x[:, None, ..., :3]), lambda x: F.soft_margin_loss(x[0] * 8, x[1] * 8)])
def test_halves_are_rounded_once(call, dtype):
    found = call(IMAGES.to(dtype))
    assert found.dtype is dtype and found.equal(call(IMAGES.to(dtype).float()).to(dtype))


def test_linear_with_one_output_and_many_long_rows():
    """These take the matrix-vector kernel. Small integers make the sums exact in any order."""
    x, weight = (st.arange(131 * 1003) % 7 - 3).reshape(131, 1003), st.arange(1003)[None] % 5 - 2
    assert F.linear(x.float(), weight.float(), st.ones(1)).equal((x * weight).sum(1, True).float() + 1)


def test_relu6_has_no_gradient_at_its_bounds():
    x = st.tensor([0.0, 3.0, 6.0], requires_grad=True)
    F.relu6(x).sum().backward()
    assert x.grad.tolist() == [0, 1, 0]


@pytest.mark.parametrize("dropout, shape, leading", [(F.dropout1d, (40, 50, 3), 2), (F.dropout1d, (2000, 3), 1),
                                                     (F.dropout3d, (40, 50, 2, 1, 2), 2), (F.dropout3d, (2000, 2, 1, 2), 1)])
def test_dropout_of_channels(dropout, shape, leading):
    st.manual_seed(0)
    rows = dropout(st.ones(shape), 0.75).flatten(leading)
    assert rows.amin(-1).equal(rows.amax(-1)) and rows.unique().tolist() == [0, 4] and 0.85 < rows.mean() < 1.15


@pytest.mark.parametrize("dropout", [F.alpha_dropout, F.feature_alpha_dropout])
def test_alpha_dropout_keeps_mean_and_variance(dropout):
    st.manual_seed(0)
    found = dropout(st.randn(100, 200, 2), 0.3, training=True)
    assert abs(found.mean()) < 0.03 and abs(found.std() - 1) < 0.03
    assert 0.28 < (found == found.flatten().mode().values).float().mean() < 0.32


def test_gumbel_softmax_samples_the_distribution():
    st.manual_seed(0)
    found = F.gumbel_softmax(st.tensor([0.1, 0.2, 0.7]).log().expand(5000, 3), hard=True)
    assert found.unique().tolist() == [0, 1] and found.mean(0).tolist() == pytest.approx([0.1, 0.2, 0.7], abs=0.03)


def test_rrelu_draws_slopes_between_its_bounds():
    st.manual_seed(0)
    slopes = -F.rrelu(-st.ones(1000), 0.2, 0.4, training=True)
    assert 0.2 <= slopes.min() < 0.21 and 0.39 < slopes.max() <= 0.4


def test_keywords_and_top_level_names():
    assert F.pad(input=IMAGES, pad=(1, 0)).equal(st.constant_pad_nd(IMAGES, (1, 0)))
    assert F.embedding(input=st.tensor([1]), weight=st.eye(2)).tolist() == [[0, 1]]
    assert st.conv2d is F.conv2d and pickle.loads(pickle.dumps(F.mish)) is F.mish


def test_layers_pass_on_their_options():
    assert nn.MaxPool2d(2, return_indices=True)(st.tensor([[[1.0, 2.0], [4.0, 3.0]]]))[1].tolist() == [[[2]]]
    assert nn.ConvTranspose2d(4, 6, 2, groups=2)(IMAGES).shape == (2, 6, 4, 5)
    assert nn.Embedding(2, 8, max_norm=0.01)(st.tensor(1)).norm().item() == pytest.approx(0.01, rel=1e-4)


@pytest.mark.parametrize("name, call", [
    ("pad", lambda x: F.pad(x, (1,))), ("pad", lambda x: F.pad(x, (4, 0), "reflect")), ("pad", lambda x: F.pad(x, (-3, -2))),
    ("mode", lambda x: F.pad(x, (1, 1), "edge")), ("value", lambda x: F.pad(x, (1, 1), "circular", 1.0)),
    ("groups", lambda x: F.conv2d(x, x, groups=4)), ("x", lambda x: F.conv1d(x[0], x[0, :, :2])),
    ("kernel_size", lambda x: F.unfold(x, 4)), ("kernel_size", lambda x: F.avg_pool2d(x, 5)), ("stride", lambda x: F.max_pool3d(x, 1, 0)),
    ("x", lambda x: F.fold(x[0], 4, 2)), ("size", F.interpolate), ("x", lambda x: F.interpolate(x, 2, mode="linear")),
    ("align_corners", lambda x: F.interpolate(x, 2, align_corners=True)), ("antialias", lambda x: F.interpolate(x, 2, antialias=True)),
    ("grid", lambda x: F.grid_sample(x, x)), ("num_groups", lambda x: F.group_norm(x, 3)), ("weight", lambda x: F.prelu(x, st.ones(3))),
    ("running_mean", lambda x: F.batch_norm(x, None, None)), ("target", lambda x: F.nll_loss(x[0, 0], st.tensor([0]))),
    ("offsets", lambda x: F.embedding_bag(st.tensor([0, 1]), x[0, 0], st.tensor([0, 2, 1]))),
    ("target_lengths", lambda x: F.ctc_loss(x[0], st.ones(3, 1).long(), [4] * 3, [2] * 3)),
    ("enable_gqa", lambda x: F.scaled_dot_product_attention(x, x[:, :3], x[:, :3], enable_gqa=True)),
])
def test_errors_name_the_argument(name, call):
    with pytest.raises(ValueError, match=f"^{name}"):
        call(IMAGES)
