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
    "weights along an axis": lambda x: st.quantile(np.asarray(x), 0.5, dim=0, weights=x),
    "weights of a stack": lambda x: st.quantile(np.stack([x, x]), 0.5, dim=tuple(range(1, np.ndim(x) + 1)), weights=x),
    "weighted": lambda x: st.quantile(x, 0.5, weights=np.asarray(x)),
    "weighted along an axis": lambda x: st.quantile(x, 0.5, dim=0, weights=np.arange(5)),
    "ranks by key": lambda x: st.rankdata(x, 0, by=[0, 1, 0, 1, 1]),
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
    for mask in cross, cross.tolist():
        with pytest.raises(ValueError, match=r"^size: .*; pass a mask as footprint=$"):
            st.median_filter(pixels, mask)


def test_an_image_of_one_channel_serves_as_a_vector():
    gray, labels = (Image.fromarray(np.array(rows, "u1")) for rows in ([[9, 1, 2], [3, 200, 5]], [[0, 0, 0], [7, 7, 7]]))
    for x, by in (gray, labels), (gray, np.ravel(labels)), (np.ravel(gray), labels), (gray, [labels, labels]):
        assert st.median(x, by=by).values.tolist() == [2, 5] and st.mad(x, by=by).values.tolist() == [1, 2]
    assert st.topk(gray, 1, -1, by=labels).indices.tolist() == [[0], [4]] and st.median(gray, offsets=[0, 3, 6]).tolist() == [2, 5]
    assert st.rankdata(gray, by=labels).tolist() == [3, 1, 2, 1, 3, 2]
    assert st.quantile(gray, 0.5, weights=gray, by=labels).values.tolist() == [9, 200]
    assert st.quantile(gray, 0.5, weights=np.ravel(labels)) == st.quantile(np.ravel(gray), 0.5, weights=labels) == 5
    assert st.median(np.stack([np.ravel(gray)] * 2), dim=1, weights=labels).tolist() == [5, 5]
    assert st.stream_topk([gray, gray], 3).values.tolist() == [200, 200, 9]
    assert st.stream_quantile([gray, gray], 0.5) == st.stream_quantile(gray, 0.5) == 4


def test_pixels_that_do_not_correspond_are_rejected():
    wide, tall = Image.new("L", (3, 2), 1), Image.new("L", (2, 3), 1)
    for name, options in ("by", {"by": tall}), ("weights", {"by": wide, "weights": tall}):
        with pytest.raises(ValueError, match=rf"^{name}: is an image of shape \(3, 2\), but x has \(2, 3\)"):
            st.quantile(wide, 0.5, **options)
    with pytest.raises(ValueError, match="^x: has 3 axes"):
        st.median(Image.new("RGB", (3, 2)), by=np.zeros(18))


def test_bits_that_are_not_contiguous():
    previous = Image.core.get_block_size()
    Image.core.set_block_size(4096)
    try:
        image = Image.new("1", (100, 100), 1)
    finally:
        Image.core.set_block_size(previous)
    assert st.median_filter(image, iter([1, 3])).all()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("white", [1, 255])
def test_bits_and_getdata(white):
    image = Image.new("1", (3, 2), white)
    assert st.median(image.getdata()) == white
    if hasattr(image, "__arrow_c_array__"):
        assert st.median(image, dim=0).tolist() == [white] * 3


def test_images_beside_tables():
    pd, pa = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    gray = Image.fromarray(np.array([[9, 1, 2], [3, 200, 5]], "u1"))
    assert st.quantile(gray, 0.5, weights=pa.table({"w": [0, 0, 0, 1, 1, 1]}).to_reader()) == 5
    assert st.median(gray, by=[gray, gray]).to_pandas(by=[gray, gray]).tolist() == [9, 1, 2, 3, 200, 5]
    with pytest.raises(ValueError, match="footprint="):
        st.median_filter(gray, pd.DataFrame(np.ones((2, 2), bool), columns=[1, 2]))
