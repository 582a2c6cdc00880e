# SPDX-License-Identifier: AGPL-3.0-or-later
"""Many quantiles of an array on a GPU that is named. They come from one sorted window, which is fetched in blocks of rows."""

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

PERCENTILES = [i / 100 for i in range(1, 100)]


@pytest.mark.parametrize("nan", ["propagate", "omit"])
def test_each_axis_has_the_bits_of_the_cpu(device: str, nan: str) -> None:
    x = numpy.random.default_rng(0).standard_normal((3, 3000), dtype="f4")
    x[0, ::3] *= 0  # zeros of both signs
    x[1, 5:9] = numpy.nan
    for data, axis in (x, 1), (x.T.copy(), 0), (x[::-1, ::-1], 1):
        on_cpu, on_gpu = (st.quantile(data, PERCENTILES, axis=axis, method="lower", nan=nan, device=each) for each in ("cpu", device))
        assert on_gpu.tobytes() == on_cpu.tobytes()


@pytest.mark.long
def test_rows_of_a_second_block_keep_their_numbers(device: str) -> None:
    if not device.startswith("wgpu"):
        pytest.skip("the emulator would take minutes")
    x = numpy.random.default_rng(0).standard_normal((2200, 2048), dtype="f4")  # a block has 4 Mi elements
    on_cpu, on_gpu = (st.quantile(x, PERCENTILES, axis=1, device=each) for each in ("cpu", device))
    assert on_gpu.tobytes() == on_cpu.tobytes()

    x[2199, 7] = numpy.nan
    with pytest.raises(st.Error, match="row 2199, column 7"):
        st.quantile(x, PERCENTILES, axis=1, nan="error", device=device)
