# SPDX-License-Identifier: AGPL-3.0-or-later
"""merge: selections of a row's parts, in any number, order and layout, give the bits of one selection of the whole."""
import array
import collections
import math
import types

import numpy
import pytest
from order_reference import DTYPES, random_array, same_bits

import spiraltorch as st


def cut(random, length):
    """Where the parts of a row begin, and the end; some parts are empty."""
    return [0, *sorted(int(n) for n in random.integers(0, length + 1, size=int(random.integers(0, 5)))), length]


def scattered(random, x):
    """The same elements in memory of another order, or between others."""
    if random.random() < 0.4:
        return x
    wide = numpy.repeat(x, 2, axis=-1)[..., ::2]
    return wide if random.random() < 0.5 else numpy.asfortranarray(x)


@pytest.mark.parametrize("dtype", DTYPES)
def test_parts_give_the_whole(dtype):
    random = numpy.random.default_rng(3)
    for _ in range(60):
        shape = tuple(int(n) for n in random.integers(0 if random.random() < 0.1 else 1, 5, size=int(random.integers(0, 3))))
        x = random_array(random, dtype, (*shape, int(random.integers(0, 40))), ties=random.random() < 0.7)
        k = int(random.integers(0, x.shape[-1] + 1))
        rule = {"largest": bool(random.integers(2)), "nan": str(random.choice(["greatest", "least", "last"]))}
        ends = cut(random, x.shape[-1])
        parts = []
        for first, last in zip(ends, ends[1:], strict=False):
            found = st.topk(x[..., first:last], min(k, last - first), sorted=bool(random.integers(2)), **rule)
            missing = numpy.full((*shape, int(random.integers(3))), -1, dtype=random.choice(["i4", "i8"]))
            parts.append((scattered(random, numpy.concatenate([found.values, missing.astype(dtype)], axis=-1)),
                          scattered(random, numpy.concatenate([found.indices.astype(missing.dtype) + first, missing], axis=-1))))
        random.shuffle(parts)
        some = int(random.integers(1, len(parts) + 1))
        is_sorted = bool(random.integers(2))
        found = st.merge([st.merge(parts[:some], k, **rule), *parts[some:]], k, sorted=is_sorted, **rule)
        expected = st.topk(x, k, sorted=is_sorted, **rule)
        assert same_bits(found.values, expected.values) and same_bits(found.indices, expected.indices)


def test_offsets_leave_missing_places_missing():
    x = numpy.array([[5.0, -1.0, -2.0], [-3.0, -4.0, -5.0]])
    parts = [st.topk(x[:, :2], 2, lengths=numpy.array([1, 2])), st.topk(x[:, 2:].astype("f8"), 1)]
    found = st.merge(parts, 3, offsets=[0, 2])
    assert found.indices.tolist() == [[0, 2, -1], [0, 1, 2]]
    numpy.testing.assert_equal(found.values, [[5, -2, numpy.nan], [-3, -4, -5]])
    narrow = [(values, indices.astype("i4")) for values, indices in parts]
    assert (st.merge(narrow, 3, offsets=numpy.array([10, 12])).indices == numpy.where(found.indices < 0, -1, found.indices + 10)).all()
    for offsets, words in [([0], "got 1 numbers; expected one for each of 2 parts"), ([0, -1], "-1, of part 1, is negative"),
                           ([2**63 - 1, 2**63 - 1], "above")]:
        with pytest.raises(ValueError, match=f"offsets: .*{words}"):
            st.merge(parts, 3, offsets=offsets)


def test_places_that_nothing_fills():
    some = numpy.array([3.0, 5.0]), numpy.array([7, -1])
    numpy.testing.assert_equal(st.merge([some], 3).values, [3, numpy.nan, numpy.nan])
    assert st.merge([some], 3).indices.tolist() == [7, -1, -1]
    assert st.merge(iter([some, some]), 0).values.shape == (0,)


def test_arrays_of_other_libraries():
    here = array.array("f", [1, 9]), array.array("i", [0, 1])
    found = st.merge(([here, (array.array("f", [4]), array.array("q", [2]))]), 2, False, False, "last")
    assert isinstance(found.values, st.Array) and found.values.tolist() == [1, 4] and found.indices.tolist() == [0, 2]
    record = numpy.zeros((2, 3), dtype=[("mark", "i1"), ("value", "f8"), ("index", "i8")])
    record["value"], record["index"] = [[1, 2, 3], [6, 5, 4]], [[0, 1, 2], [0, 1, 2]]
    assert st.merge([(record["value"], record["index"])], 1).indices.tolist() == [[2], [0]]


X = numpy.arange(6.0).reshape(2, 3)
PLACES = numpy.arange(6).reshape(2, 3)


@pytest.mark.parametrize("parts, k, error, match", [
    ([], 1, ValueError, "^parts: there are none"),
    (None, 1, TypeError, "not iterable"),
    ((X, PLACES), 1, TypeError, "^parts: item 0 .* is not a .values, indices. pair"),
    ([(X, PLACES), (X,)], 1, TypeError, "^parts: item 1 .* is not a .values, indices. pair"),
    ([(X, PLACES), (X, X)], 1, TypeError, r"^parts\[1\]\[1\]: has dtype float64; indices are"),
    ([(X, PLACES), (PLACES, PLACES)], 1, TypeError, r"^parts\[1\]\[0\]: has dtype int64, and the first part has float64; cast all"),
    ([(X, PLACES), (X[:1], PLACES[:1])], 1, ValueError, r"^parts\[1\]\[0\]: values and indices must have the same shape"),
    ([(X, PLACES[:, :2])], 1, ValueError, r"^parts\[0\]\[1\]: values and"),
    ([(X, PLACES), (X[0], PLACES[0])], 1, ValueError, r"^parts\[1\]\[0\]: "),
    ([(numpy.float64(1), 0)], 1, ValueError, "is a single element"),
    ([(X, None)], 1, TypeError, "expected an array"),
    ([(X, PLACES)], -1, ValueError, "^k: -1 is negative"),
    ([(X, PLACES)], 1.5, TypeError, "^k: expected an integer"),
    ([(X, PLACES)], 2**60, ValueError, "^k: .* more than memory can hold"),
])
def test_refused(parts, k, error, match):
    with pytest.raises(error, match=match):
        st.merge(parts, k)


def test_a_nan_is_named():
    hole = X.copy()
    hole[1, 2] = math.nan
    with pytest.raises(st.Error, match=r"ST_E_NAN: parts\[1\]\[0\]: row 1, element 2 is NaN, and the NaN policy is error"):
        st.merge([(X, PLACES), (hole, PLACES + 3)], 1, nan="error")
    with pytest.raises(ValueError, match="nan: 'first'"):
        st.merge([(X, PLACES)], 1, nan="first")


@pytest.mark.parametrize("convert", [numpy.array, numpy.ma.array, list, lambda x: numpy.array(x).astype("m8[s]")])
@pytest.mark.parametrize("parts", [
    [([1], [0]), ([50], [2])],
    [([1], [0]), ([50], [2]), ([7], [-1])],
    [([1, 0], [0, -1]), ([50, 0], [2, -1])],
], ids=["one", "empty", "padded"])
def test_plain_pairs_of_one_element_need_largest(parts, convert):
    parts = [(convert(values), numpy.array(indices)) for values, indices in parts]
    with pytest.raises(ValueError, match="largest: is required, because plain pairs of one element"):
        st.merge(parts, 1)
    assert st.merge(parts, 1, largest=False).indices.tolist() == [0]
    assert st.merge(parts, 1, largest=True).indices.tolist() == [2]
    assert st.merge(parts[:1], 1).indices.tolist() == [0]
    assert st.merge([st.topk(convert([3, 4]), 1), parts[1]], 1).indices.tolist() == [2]
    assert st.merge([(convert([4, 3]), numpy.array([5, 6])), parts[1]], 1).indices.tolist() == [2]


def test_a_result_with_replaced_indices_remembers_its_order():
    found = [st.nearest([0.0], [[point]], 1) for point in (1.0, 9.0)]
    parts = [part._replace(indices=part.indices + first) for first, part in enumerate(found)]
    with pytest.raises(ValueError, match="largest: is required, because a part has the smallest values"):
        st.merge(parts, 1)
    assert st.merge(parts, 1, largest=False).indices.tolist() == [0]
    assert st.merge([st.topk([1.0], 1), st.topk([9.0], 1)._replace(indices=numpy.array([1]))], 1).indices.tolist() == [1]


@pytest.mark.parametrize("mapping", [dict, collections.UserDict, types.MappingProxyType])
def test_a_dict_is_no_list_of_offsets(mapping):
    with pytest.raises(TypeError, match="offsets: is a dict"):
        st.merge([(X, PLACES), (X, PLACES)], 1, offsets=mapping({0: 0, 1: 3}))
