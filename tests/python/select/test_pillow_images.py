# SPDX-License-Identifier: AGPL-3.0-or-later
"""An image of Pillow is the array that NumPy makes of it. Its Arrow export is raw storage: flat, padded to four channels, and signed."""
import numpy as np
import pytest

import spiraltorch as st

Image = pytest.importorskip("PIL.Image")

PIXELS = np.random.default_rng(0).integers(0, 1 << 16, (5, 7, 4))
CALLS = {
    "median": st.median,
    "quantiles along an axis": lambda x: st.quantile(x, [0.1, 0.99], dim=0),
    "top-k": lambda x: st.topk(x, 2).values,
    "ranks": st.rankdata,
    "mad": st.mad,
    "rolling": lambda x: st.rolling_median(x, 3, dim=0, min_count=1),
    "filter": lambda x: st.median_filter(x, 3, axes=(0, 1)),
    "stack": lambda x: st.median([x, x, x], dim=0),
    "weights": lambda x: st.quantile(np.asarray(x), 0.5, weights=x),
    "by key": lambda x: st.median(x, dim=0, by=[0, 1, 0, 1, 1]).values,
    "tensor": lambda x: st.as_tensor(x).numpy(),
}


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
@pytest.mark.parametrize(("dtype", "channels"), [("u1", 0), ("u1", slice(2)), ("u1", slice(3)), ("u1", slice(4)), ("u2", 0), (">u2", 0),
                                                 ("i4", 0), ("f4", 0)], ids=str)
def test_an_image_is_its_array(dtype, channels, call):
    pixels = PIXELS[..., channels].astype(dtype)
    np.testing.assert_array_equal(call(Image.fromarray(pixels)), call(pixels), strict=True)


def test_neither_padding_nor_a_sign_is_ranked():
    assert st.quantile(Image.new("RGB", (6, 4), (10, 20, 30)), 1.0) == 30
    assert st.median(Image.fromarray(np.full((3, 3), 40000, "u2"))) == 40000


def test_a_mask_is_a_footprint():
    pixels, cross = PIXELS[..., 0], np.array([[0, 1, 0], [1, 1, 1], [0, 1, 0]], bool)
    np.testing.assert_array_equal(st.median_filter(pixels, footprint=Image.fromarray(cross)), st.median_filter(pixels, footprint=cross))
    with pytest.raises(ValueError, match=r"^size: .*; pass a mask as footprint=$"):
        st.median_filter(pixels, cross)
