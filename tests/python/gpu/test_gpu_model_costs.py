# SPDX-License-Identifier: AGPL-3.0-or-later
"""The memory and dispatches of full-size models with a discrete GPU's plans. The kernels do not run: see tests/wgpu/idle_driver.c."""
import ctypes
import os

import pytest

pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
nn, DRIVER = st.nn, os.environ.get("ST_WGPU_LIBRARY", "")
pytestmark = pytest.mark.skipif("idle_driver" not in os.path.basename(DRIVER), reason="ST_WGPU_LIBRARY is not the idle driver")


@pytest.fixture(autouse=True)
def empty_kernels():
    is_idle = ctypes.c_int.in_dll(ctypes.CDLL(DRIVER), "st_test_is_idle")
    is_idle.value = 1
    yield
    is_idle.value = 0


@pytest.mark.parametrize("is_causal", [False, True])
def test_peak_memory_of_attention(device, is_causal):
    inputs = [st.zeros(1, 8, 8192, 64, device=device, requires_grad=True) for _ in range(3)]
    found = nn.functional.scaled_dot_product_attention(*inputs, is_causal=is_causal)
    found.backward(st.ones_like(found))
    st.synchronize()
    peak, operands = st.accelerator.counts(device).peak_bytes, 4 * found.nbytes
    print(f"{peak >> 20} MiB for {operands >> 20} MiB of inputs and output")
    assert 2 * operands <= peak <= 4 * operands  # each has a gradient


def unit(inputs, outputs, size, stride=1, groups=1):
    return [nn.Conv2d(inputs, outputs, size, stride, size // 2, groups=groups, bias=False), nn.BatchNorm2d(outputs), nn.ReLU6()]


class InvertedResidual(nn.Module):
    def __init__(self, inputs, outputs, stride, expansion):
        super().__init__()
        wide, self.is_residual = expansion * inputs, inputs == outputs and stride == 1
        first = unit(inputs, wide, 1) if expansion > 1 else []
        self.layers = nn.Sequential(*first, *unit(wide, wide, 3, stride, wide), *unit(wide, outputs, 1)[:2])

    def forward(self, x):
        return x + self.layers(x) if self.is_residual else self.layers(x)


def mobilenet_v2():
    """Table 2 of Sandler et al., 2018."""
    layers, width = unit(3, 32, 3, 2), 32
    for expansion, outputs, repeats, stride in [(1, 16, 1, 1), (6, 24, 2, 2), (6, 32, 3, 2), (6, 64, 4, 2), (6, 96, 3, 1), (6, 160, 3, 2),
                                                (6, 320, 1, 1)]:
        for repeat in range(repeats):
            layers.append(InvertedResidual(width, outputs, 1 if repeat else stride, expansion))
            width = outputs
    return nn.Sequential(*layers, *unit(width, 1280, 1), nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Dropout(0.2), nn.Linear(1280, 1000))


@pytest.mark.parametrize("batch", [1, 8])
def test_dispatches_of_mobilenet_v2(device, batch):
    model, images = mobilenet_v2().eval().to(device), st.zeros(batch, 3, 224, 224, device=device)
    assert sum(each.numel() for each in model.parameters()) == 3_504_872
    before = st.accelerator.counts(device)
    with st.no_grad():
        model(images)
    cost = st.accelerator.counts(device) - before
    print(cost)
    assert 52 < cost.dispatches <= 250 and cost.fallbacks == cost.downloaded_bytes == 0
