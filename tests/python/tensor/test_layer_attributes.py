# SPDX-License-Identifier: AGPL-3.0-or-later
"""An option that is assigned to a layer after construction has PyTorch's effect, or is rejected."""
import pytest

import spiraltorch as st
from spiraltorch import nn

IMAGE, SEQUENCE = st.arange(25.0).reshape(1, 1, 5, 5), st.ones(1, 1, 2)


@pytest.mark.parametrize("layer, inputs, name, value", [
    (nn.Conv2d(1, 1, 3, padding=1), [IMAGE], "padding_mode", "mirror"),
    (nn.ConvTranspose2d(1, 1, 3), [IMAGE], "padding_mode", "circular"),
    (nn.MultiheadAttention(2, 1), [SEQUENCE] * 3, "bias_k", SEQUENCE),
    (nn.LSTM(2, 2), [SEQUENCE], "proj_size", 1),
    (nn.GRU(2, 2), [SEQUENCE], "bias", False),
    (nn.MSELoss(), [IMAGE] * 2, "reduction", "all"),
])
def test_an_unsupported_option_is_rejected(layer, inputs, name, value):
    layer(*inputs)
    setattr(layer, name, value)
    with pytest.raises(ValueError, match=name):
        layer(*inputs)


def test_an_unsupported_option_without_effect_is_accepted():
    conv, table, indices = nn.Conv2d(1, 1, 3), nn.Embedding(2, 2), st.tensor([0, 1])
    expected = conv(IMAGE)
    conv.padding_mode, table.max_norm, table.scale_grad_by_freq = "circular", 1e6, True
    assert conv(IMAGE).equal(expected) and table(indices).equal(table.weight)


def test_batch_norm_stops_tracking():
    norm, x = nn.BatchNorm1d(1, eps=1e-12), st.tensor([[10.0], [20.0]])
    norm.track_running_stats = False
    assert norm(x).flatten().tolist() == pytest.approx([-1, 1])
    assert (norm.running_mean.item(), norm.running_var.item(), norm.num_batches_tracked.item()) == (0, 1, 0)
    assert norm.eval()(x).flatten().tolist() == pytest.approx([10, 20])


def test_the_default_stride_stays_when_the_kernel_size_changes():
    pool = nn.MaxPool2d(2)
    pool.kernel_size = 3
    assert pool(IMAGE).flatten().tolist() == [12, 14, 22, 24]
    pool.stride, pool.kernel_size = None, 1
    assert pool(IMAGE).equal(IMAGE)
