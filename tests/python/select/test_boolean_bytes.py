# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every nonzero byte of a boolean is True. Pillow's 1-bit images and OpenCV's masks store 255."""
import numpy as np
import pytest

import spiraltorch as st

RAW = np.tile(np.array([255, 0, 1, 2, 0, 128, 0, 254], "u1"), 10).view(bool)
X = np.random.default_rng(0).normal(size=len(RAW))
CALLS = {
    "keys": lambda b: st.median(X, by=b),
    "keys that are all True": lambda b: st.median(X[:2], by=b[2:4]),
    "strided keys": lambda b: st.topk(X, 2, by=b[::-1]),
    "masked keys": lambda b: st.median(X, by=np.ma.array(b, mask=np.arange(len(b)) == 3)),
    "several keys": lambda b: st.mad(X, by=[b, b[::-1]]),
    "keys of a tensor": lambda b: st.median(X, by=st.from_numpy(b)),
    "keys of pandas": lambda b: st.median(X, by=pytest.importorskip("pandas").Series(b)),
    "keys of torch": lambda b: st.median(X, by=pytest.importorskip("torch").from_numpy(b)),
    "keys of windows": lambda b: st.rolling_median(X, 3, by=b),
    "keys of ranks": lambda b: st.rankdata(X, by=b),
    "keys of clipping": lambda b: st.sigma_clip(X, 1, by=b),
    "weights": lambda b: st.quantile(X, [0.2, 0.5], weights=b),
    "weights of a tensor": lambda b: st.quantile(X, [0.2, 0.5], weights=st.from_numpy(b)),
    "weights of groups": lambda b: st.median(X, by=X > 0, weights=b),
    "mask": lambda b: [f(np.ma.array(X, mask=b)) for f in (st.median, st.mad, st.rankdata, lambda x: st.topk(x, 3))],
    "mask of groups": lambda b: st.median(np.ma.array(X, mask=b), by=X > 0),
    "mask with NaN": lambda b: st.median(np.ma.array(np.where(b, np.nan, X), mask=b)),
    "mask of a filter": lambda b: st.median_filter(np.ma.array(X, mask=b), 3),
    "filtered": lambda b: st.median_filter(b, 3),
    "filtered with a mask": lambda b: st.median_filter(np.ma.array(b, mask=X > 1), 3),
    "footprint": lambda b: st.median_filter(X, footprint=b[:7]),
    "search": lambda b: st.nearest(X[:3, None], X[:, None], 5, metric="l2", search=b),
    "tensor as a mask": lambda b: [st.from_numpy(X)[st.from_numpy(b)], st.from_numpy(X).masked_fill(st.from_numpy(b), 0)],
    "tensor as numbers": lambda b: [f(st.from_numpy(b)) for f in (st.sum, st.logical_not, lambda t: t.float(), lambda t: t == t.flip(0),
                                                                   lambda t: t & t.flip(0), lambda t: t ^ t.flip(0), lambda t: ~t,
                                                                   lambda t: t.cumsum(0), st.unique, st.argmax, st.argsort)],
    "ranked tensor": lambda b: st.topk(st.from_numpy(b[::-1].copy()), 9),
}


def listed(found):
    if isinstance(found, (tuple, list)):
        return [listed(each) for each in found]
    return found.tolist() if hasattr(found, "tolist") else found


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_results_are_those_of_zeros_and_ones(call):
    np.testing.assert_equal(listed(call(RAW)), listed(call(RAW.view("u1") != 0)))


def test_there_are_two_groups():
    found = st.median(np.array([1.0, 4.0, 2.0, 9.0]), by=RAW[:4])
    assert found.keys.view("u1").tolist() == [1, 0] and found.values.tolist() == [2, 4]


@pytest.mark.parametrize("axis", [0, 1, (0, 1)])
@pytest.mark.parametrize("name", ["amax", "amin"])
def test_extremes_are_zeros_and_ones(name, axis):
    raw = np.stack([np.full(80, 254, "u1"), np.zeros(80, "u1"), RAW.view("u1"), np.full(80, 2, "u1")])
    for part in raw, raw[:, ::2], raw[[0, 3]], raw[1:2], np.tile(raw[[0, 2]], (9, 1)):
        found = getattr(st.from_numpy(part.view(bool)), name)(axis)
        assert found.dtype == st.bool and found.numpy().view("u1").tolist() == getattr(np, name)(part != 0, axis).tolist()


@pytest.mark.parametrize("length", [0, 17, 239, 240, 241, 1000])
def test_sums_count_the_true_bytes(length):
    raw = np.stack([np.full(length, 255, "u1"), np.zeros(length, "u1"), np.resize(RAW.view("u1"), length)])
    for part in raw, raw[:, ::2], raw[:, 1:]:
        flags = st.from_numpy(part.view(bool))
        assert flags.sum(1).tolist() == np.count_nonzero(part, 1).tolist() and flags.sum().item() == np.count_nonzero(part)
