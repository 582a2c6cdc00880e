# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seeded random numbers have the same bits with and without AVX2."""
import pytest

pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

CALLS = [("uniform_",), ("uniform_", -0.3, 7), ("normal_",), ("normal_", 1.5, 0.02), ("exponential_", 3), ("bernoulli_", 0.3)]


def draw_all():
    """Return the bytes of each call's numbers, and the paths that the calls took."""
    drawn = []

    def draw():
        generator = st.Generator().manual_seed(5)
        for kind in st.float32, st.float64:
            for name, *arguments in CALLS:
                for count in 64, 77, 20_011:
                    drawn.append(getattr(st.empty(count, dtype=kind), name)(*arguments, generator=generator).numpy().tobytes())

    return drawn, st._engine.trace(draw)["paths"].split()


def test_avx2_gives_the_bits_of_the_portable_loops():
    drawn, paths = draw_all()
    if "avx" not in st.explain(st.zeros(1000).numpy(), 10, device="cpu").kernel:
        pytest.skip("needs AVX2")
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("ST_CPU_DISABLE", "avx2")
            st.reload()
            expected, portable_paths = draw_all()
    finally:
        st.reload()
    assert "random/avx2" in paths and "random/avx2" not in portable_paths
    assert drawn == expected
