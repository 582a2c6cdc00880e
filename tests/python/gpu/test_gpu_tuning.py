# SPDX-License-Identifier: AGPL-3.0-or-later
"""`tune` on SpiralTorch's own GPU tensors measures the plans that they run."""

import pytest

import spiraltorch as st


@pytest.fixture
def home(tmp_path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SPIRALTORCH_HOME", str(tmp_path / "home"))
        patch.chdir(tmp_path)
        st.reload()
        yield
    st.reload()


@pytest.mark.parametrize(("dtype", "ranked"), [(st.float32, "float32"), (st.uint8, "int32"), (st.bfloat16, "bfloat16")])
def test_the_report_has_the_kernels_of_the_tensor(device, home, dtype, ranked):
    if not device.startswith("wgpu"):
        pytest.skip("the emulators are too slow to tune")
    x = (st.rand(4, 2048) * 200).to(dtype).to(device)
    before = st.explain(x, 64).kernel
    (gain,) = st.tune(data=x, k=64, budget=1e-9, install=True).gains
    after = st.explain(x, 64)
    assert (gain.dtype, gain.kernel_before, gain.kernel_after, after.source) == (ranked, before, after.kernel, "table")


def test_a_call_that_falls_back_to_the_cpu_is_refused(device, home):
    with pytest.raises(ValueError, match=r"^lengths: .* is ranked on the CPU.*pass data.cpu\(\)"):
        st.tune(data=st.rand(2, 300).to(device), k=8, lengths=[100, 200], install=True)
