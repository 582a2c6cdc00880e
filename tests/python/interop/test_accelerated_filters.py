# SPDX-License-Identifier: AGPL-3.0-or-later
"""SciPy's rank filters under accelerate()."""
import itertools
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
PILLOW_MASK = np.where(IMAGE > 0, 255, 0).astype("u1").view(bool)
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
    "one pixel": lambda: ndimage.median_filter(IMAGE[:1, :1], 3),
    "mask": lambda: ndimage.median_filter(IMAGE > 0, 5, mode="constant", cval=True),
    "mask of a line": lambda: ndimage.rank_filter(LINE > 0, 1, 5),
    "mask with 255": lambda: ndimage.median_filter(PILLOW_MASK, 3),
    "255 as a float": lambda: ndimage.median_filter(PILLOW_MASK, 3, output=float),
    "colors": lambda: ndimage.median_filter(BYTES[:, :48].reshape(40, 16, 3), 5),
    "fewer than four reflections": lambda: ndimage.median_filter(IMAGE[:2], (15, 1)),
    "rounded cval": lambda: ndimage.median_filter(IMAGE.astype("f4"), 3, output="f4", mode="constant", cval=0.1),
    "integer percentile": lambda: ndimage.percentile_filter(IMAGE, np.int8(-30), 5),
}
PASSED_ON = {
    "small medfilt2d": lambda: signal.medfilt2d(IMAGE[:10, :10]),
    "NaN": lambda: ndimage.median_filter(np.where(IMAGE > 2, np.nan, IMAGE), 3),
    "NaN border": lambda: ndimage.median_filter(IMAGE, 3, mode="constant", cval=np.nan),
    "cval out of range": lambda: ndimage.median_filter(BYTES, 3, mode="constant", cval=300),
    "long window of a line": lambda: ndimage.median_filter(LINE[:5], 7),
    "one broadcast element": lambda: ndimage.median_filter(np.broadcast_to(1.5, (40, 50)), 3),
    "four reflections": lambda: ndimage.median_filter(IMAGE[:2], (17, 1)),
    "bool as a string": lambda: ndimage.median_filter(IMAGE > 0, 3, output="bool"),
    "swapped output": lambda: ndimage.median_filter(IMAGE, 3, output=np.dtype(">f8")),
    "255 in a line": lambda: ndimage.median_filter(PILLOW_MASK.ravel(), 3, output="u1"),
    "255 as int8": lambda: ndimage.median_filter(PILLOW_MASK, 3, output="i1"),
    "cval that the output keeps": lambda: ndimage.median_filter(IMAGE.astype("f4"), 3, output=float, mode="constant", cval=0.1),
    "medfilt of a mask": lambda: signal.medfilt(IMAGE > 0),
    "medfilt2d of a mask": lambda: signal.medfilt2d(IMAGE > 0),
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
        except (OverflowError, RuntimeError, TypeError, ValueError) as error:
            return repr(error), [str(warning.message) for warning in caught]
    return type(result), result.dtype, result.shape, result.tobytes(), [str(warning.message) for warning in caught]


@pytest.mark.parametrize("name", [*ACCELERATED, *PASSED_ON])
def test_outcome_is_scipys(name):
    call = {**ACCELERATED, **PASSED_ON}[name]
    expected = outcome(call)
    with st.accelerate() as handle:
        assert outcome(call) == expected
    outermost = max(handle.calls, key=lambda function: ("medfilt2d" in function, "medfilt" in function))  # each may call the next
    assert handle.calls[outermost].accelerated == (name in ACCELERATED), handle.report()


@pytest.mark.parametrize("dtype", ["?", "u1", "i2", "i4", "f4", "f8"])
def test_outputs_that_hold_the_input(dtype):
    x = (BYTES[:6, :7] // 128 if dtype == "?" else BYTES[:6, :7]).astype(dtype)
    outputs = [np.dtype(each) for each in ("?", "u1", "i1", "i2", "u4", "i8", "f4", "f8") if np.can_cast(dtype, each)]
    for name, arguments in (("median_filter", (3,)), ("generic_filter", (np.median, 2))):
        def call(output, is_array, name=name, arguments=arguments):
            return getattr(ndimage, name)(x, *arguments, output=np.ones(x.shape, output)[::-1] if is_array else output)

        compare(f"scipy.ndimage.{name}", [lambda each=each: call(*each) for each in itertools.product(outputs, (False, True))], 1)


@pytest.mark.parametrize("shape", [(3, 5), (4, 4), (2, 3, 4)])
def test_footprints_in_any_memory_order(shape):
    """Windows are cached by the footprint's bytes, and a square one has the same bytes in memory as its transpose."""
    random = np.random.default_rng(shape)
    image, footprint = random.random((12,) * len(shape)), random.random(shape) < 0.6
    forms = [footprint, footprint.T, np.asfortranarray(footprint), footprint[::-1], footprint.swapaxes(0, 1), footprint.T.astype(int)]
    compare("scipy.ndimage.median_filter", [late(ndimage, "median_filter", image, footprint=form) for form in forms], 1)


def test_scipy_keeps_the_signals_whose_output_it_may_misread():
    with st.accelerate() as handle:
        for dtype in ("f4", "i8", "i2"):
            ndimage.median_filter(BYTES.ravel().astype(dtype), 3, output=float)
    assert handle.calls["scipy.ndimage.median_filter"] == (1, 2)


@pytest.mark.parametrize("mode", ["reflect", "constant", "nearest", "mirror", "wrap"])
def test_windows_that_are_longer_than_an_axis(mode):
    calls = [late(ndimage, "median_filter", IMAGE[:4, :length], (2, size), mode=mode, origin=(0, origin))
             for length in (1, 2, 3) for size in (4, 5, 8, 9, 13, 16, 25) for origin in (-(size // 2), 0, (size - 1) // 2)]
    compare("scipy.ndimage.median_filter", calls, 0.6 if mode == "reflect" else 1)


def test_a_percentile_gives_its_rank_in_its_own_precision():
    calls = [late(ndimage, "percentile_filter", IMAGE[:6, :6], kind(100 * rank / size**2), size)
             for kind in (np.float16, np.float32, np.float64) for size in (3, 5) for rank in (*range(2, 8), -3)]
    compare("scipy.ndimage.percentile_filter", calls, 1)


def test_a_float16_percentile_that_overflows_warns_once():
    call = late(ndimage, "percentile_filter", IMAGE[:30, :30], np.float16(90), (28, 28))
    expected = outcome(call)
    with st.accelerate():
        assert outcome(call) == expected


def test_a_cached_window_follows_its_footprint():
    footprint = CROSS.copy()

    def before_and_after_a_change():
        footprint[...] = CROSS
        before = ndimage.median_filter(IMAGE, footprint=footprint)
        footprint[0] = 1
        return before, ndimage.median_filter(IMAGE, footprint=footprint), ndimage.median_filter(IMAGE, footprint=footprint.reshape(1, 9))

    compare("scipy.ndimage.median_filter", [before_and_after_a_change], 3)
    compare("scipy.ndimage.median_filter", [late(ndimage, "median_filter", IMAGE, size) for size in (3, 3.0, (3, 3), (3.0, 3.0))], 0.5)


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
