# SPDX-License-Identifier: AGPL-3.0-or-later
"""SciPy's rank filters under accelerate()."""
import warnings

import numpy as np
import pytest
from hook_checks import arrays, compare, late

import spiraltorch as st

ndimage = pytest.importorskip("scipy.ndimage")
signal = pytest.importorskip("scipy.signal")

IMAGE = np.random.default_rng(0).standard_normal((40, 50))
LINE = IMAGE.ravel()
BYTES = (IMAGE * 30 + 128).astype("u1")
CROSS = np.array([[0, 1, 0], [1, 1, 1], [0, 1, 1]])

ACCELERATED = {
    "median": lambda: ndimage.median_filter(IMAGE, 9),
    "even size": lambda: ndimage.median_filter(IMAGE.astype("f4").T, (2, 5), mode="wrap", origin=(-1, 2)),
    "line": lambda: ndimage.median_filter(LINE, 101, mode="mirror"),
    "footprint": lambda: ndimage.median_filter(input=BYTES, footprint=CROSS, mode="constant", cval=255.0),
    "percentile": lambda: ndimage.percentile_filter(IMAGE, 29, 10),
    "negative percentile": lambda: ndimage.percentile_filter(BYTES.astype("i8"), -20.5, 4),
    "masked": lambda: ndimage.median_filter(np.ma.masked_greater(IMAGE, 1), 3),
    "rank": lambda: ndimage.rank_filter(IMAGE, 3, 4),
    "negative rank": lambda: ndimage.rank_filter(BYTES, -2, footprint=CROSS),
    "medfilt": lambda: signal.medfilt(LINE, 101),
    "medfilt of a volume": lambda: signal.medfilt(BYTES.astype("i2").reshape(10, 10, 20)),
    "medfilt2d": lambda: signal.medfilt2d(BYTES, (3, 5)),
}
PASSED_ON = {
    "small": lambda: ndimage.median_filter(IMAGE[:10, :10], 3),
    "NaN": lambda: ndimage.median_filter(np.where(IMAGE > 2, np.nan, IMAGE), 3),
    "NaN border": lambda: ndimage.median_filter(IMAGE, 3, mode="constant", cval=np.nan),
    "cval out of range": lambda: ndimage.median_filter(BYTES, 3, mode="constant", cval=300),
    "long window": lambda: ndimage.median_filter(LINE.reshape(2, -1), (19, 3), mode="wrap"),
    "holes in a line": lambda: ndimage.median_filter(LINE, footprint=[1, 0, 1, 1]),
    "minimum": lambda: ndimage.percentile_filter(IMAGE, 0, 3),
    "huge integers": lambda: ndimage.median_filter(BYTES.astype("i8") + 2**60, 3),
    "huge outliers": lambda: signal.medfilt(np.where(np.arange(2000) % 7, BYTES.ravel(), np.uint64(2**64 - 1)).astype("u8")),
    "unused cval": lambda: ndimage.median_filter(IMAGE, 3, cval=None),
    "cval that overflows": lambda: ndimage.median_filter(LINE.astype("f4"), 3, mode="constant", cval=1e300),
    "other output": lambda: ndimage.median_filter(IMAGE, 3, output="f4"),
    "unsorted axes": lambda: ndimage.median_filter(IMAGE, (3, 5), axes=(1, 0)),
    "one negative axis": lambda: ndimage.median_filter(IMAGE, 3, axes=-1),
    "size and footprint": lambda: ndimage.median_filter(IMAGE, 3, CROSS),
    "modes": lambda: ndimage.median_filter(IMAGE, 3, mode=["wrap", "nearest"]),
    "float16": lambda: ndimage.median_filter(IMAGE.astype("f2"), 3),
    "bad rank": lambda: ndimage.rank_filter(IMAGE, 9, 3),
    "bad origin": lambda: ndimage.median_filter(IMAGE, 3, origin=2),
    "bad percentile": lambda: ndimage.percentile_filter(IMAGE, 101, 3),
    "even kernel": lambda: signal.medfilt(LINE, 4),
    "long kernel": lambda: signal.medfilt(LINE.reshape(2, -1), 3),
    "medfilt2d of a line": lambda: signal.medfilt2d(LINE),
}


def outcome(call):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        try:
            result = call()
        except (RuntimeError, TypeError, ValueError) as error:
            return repr(error)
    return type(result), result.dtype, result.shape, result.tobytes(), [str(warning.message) for warning in caught]


@pytest.mark.parametrize("name", [*ACCELERATED, *PASSED_ON])
def test_outcome_is_scipys(name):
    call = {**ACCELERATED, **PASSED_ON}[name]
    expected = outcome(call)
    with st.accelerate() as handle:
        assert outcome(call) == expected
    assert ("1 of 1 calls" in handle.report()) == (name in ACCELERATED), handle.report()


def test_output_may_be_the_input():
    image = IMAGE.copy()
    with st.accelerate() as handle:
        assert ndimage.median_filter(image, 5, output=image) is image
    assert "median_filter: 1 of 1 calls" in handle.report()
    assert np.array_equal(image, ndimage.median_filter(IMAGE, 5))


@pytest.mark.parametrize("name", ["median", "nanmedian"])
def test_generic_filter(name):
    options = [{"size": 3}, {"size": (2, 3), "mode": "constant", "cval": 0.3, "origin": (0, 1)}, {"footprint": CROSS, "mode": "wrap"},
               {"size": 3, "mode": "constant", "cval": np.nan}]
    compare("scipy.ndimage.generic_filter", (lambda x=x, each=each: ndimage.generic_filter(x, getattr(np, name), **each)
                                             for x in arrays("f8", ">f4", "i2", "u2", shape=(5, 7)) for each in options), 0.6)
    compare("scipy.ndimage.generic_filter", [late(ndimage, "generic_filter", IMAGE[:5, :5], np.mean, 3)], 0)


def test_filters_that_read_their_own_results_are_passed_on():
    def in_place(call):
        image = BYTES[:9, :12].copy()
        return call(image, image[:])

    calls = [lambda: in_place(lambda image, out: ndimage.generic_filter(image, np.median, 3, output=out))]
    compare("scipy.ndimage.generic_filter", calls, 0)
    rank = pytest.importorskip("skimage.filters.rank")
    compare("skimage.filters.rank.median", [lambda: in_place(lambda image, out: rank.median(image, CROSS, out=out))], 0)


def test_rank_filters_of_scikit_image():
    rank = pytest.importorskip("skimage.filters.rank")
    rng = np.random.default_rng(2)
    images = [BYTES[:9, :12], (IMAGE[:9, :12] * 500 + 2000).astype("u2"), BYTES[:9, :12].astype(">u2"), BYTES[:12, :9].T / 255,
              BYTES[:2, :2]]
    footprints = [CROSS, np.ones((3, 3)), np.ones((2, 4)), rng.random((5, 6)) < 0.5, np.eye(1), np.zeros((3, 3)), np.ones((15, 3))]
    cases = [(image, footprint, each) for image in images for footprint in footprints
             for each in ({}, {"mask": rng.random(image.shape) < 0.4}, {"shift_x": 1, "shift_y": -1}, {"shift_y": 1})]
    compare("skimage.filters.rank.median", (late(rank, "median", image, footprint, **each) for image, footprint, each in cases), 0.6)
    compare("skimage.filters.rank.percentile", (late(rank, "percentile", image, footprint, p0=q, **each)
                                                for image, footprint, each in cases for q in (0, 0.2, 0.7, 1)), 0.6)
    volume = BYTES.reshape(10, 10, 20)[:4, :5, :6]
    compare("skimage.filters.rank.median", (late(rank, "median", volume, rng.random(shape) < 0.7, mask=mask)
                                            for shape in ((3, 3, 3), (2, 3, 4), (5, 1, 2)) for mask in (None, volume > 128)), 1)
    compare("skimage.filters.rank.median", (lambda code=code: rank.median(BYTES, out=np.zeros(BYTES.shape, code)) for code in "Bd"), 0.5)
