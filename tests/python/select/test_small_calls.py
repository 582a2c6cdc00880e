# SPDX-License-Identifier: AGPL-3.0-or-later
"""The shortcuts for small calls give what the general paths give."""
import inspect
import pickle
import warnings

import numpy as np
import pytest

import spiraltorch as st
import spiraltorch.numpy as snp

DTYPES = [*"bBhHiIlLqQefd", ">f8", ">i4"]


def values(dtype, count):
    return (np.random.default_rng(count).random(count) * 120).astype(dtype)


def assert_same(found, expected):
    assert type(found) is type(expected) and found.dtype == expected.dtype and found.shape == expected.shape
    assert found.tobytes() == expected.tobytes()


@pytest.mark.parametrize("dtype", DTYPES)
def test_scalars_are_those_of_a_matrix(dtype):
    for count in (1, 2, 30, 64, 65):
        for x in (values(dtype, count), values(dtype, 2 * count)[::-2]):
            matrix = np.stack([x, x]).astype(dtype)
            for method in ("lower", "linear"):
                assert_same(st.median(x, method=method), st.median(matrix, 1, method=method)[0])
                assert_same(st.quantile(x, 0.3, 0, method=method), st.quantile(matrix, [0.3], 1, method=method)[0, 0])
            assert_same(st.median(x, axis=0, keepdims=True), st.median(matrix, 1, True)[0])


@pytest.mark.parametrize("dtype", DTYPES)
@pytest.mark.parametrize("name", ["median", "nanmedian"])
def test_small_medians_are_numpys(dtype, name):
    for count in (1, 2, 29, 30, 1023, 1024, 1026):
        x = values(dtype, count)
        assert_same(getattr(snp, name)(x), getattr(np, name)(x))


@pytest.mark.parametrize("name", ["median", "nanmedian"])
@pytest.mark.parametrize("x", [[0.1, 0.7], [1.7e308] * 2, [1.7e308] * 3, [np.inf, -np.inf], [np.nan], [1, np.nan, 4], [5e-324, 1e-323], [],
                               [2**63 - 1, 2**63 - 1025], [2**53 + 1, 2**53 + 2], [True, False], 3.0, [[1, 2], [4, 8]]], ids=str)
def test_edge_cases_have_numpys_results_and_warnings(name, x):
    outcomes = []
    for module in (snp, np):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            outcomes.append((repr(getattr(module, name)(np.array(x))), [str(each.message) for each in caught]))
    assert outcomes[0] == outcomes[1]


@pytest.mark.parametrize("keys", ["i1", "u8", "?", "U3", "S3", ">i4"])
@pytest.mark.parametrize("dtype", ["d", "e", "h", ">f4"])
def test_plain_keys_give_what_the_adapter_gives(keys, dtype):
    for count in (0, 1, 100):
        x, by = values(dtype, 2 * count)[::2], (values("i", 2 * count) % 5).astype(keys)[::-2]
        for call in (st.median, lambda x, **options: st.topk(x, 3, **options)):
            for found, expected in zip(call(x, by=by), call(x, by=by, dim=0), strict=True):
                if found is not None or expected is not None:  # quantiles that interpolate have no indices
                    assert_same(found, expected)


def test_words_and_keywords_need_not_be_interned_or_in_order():
    x = np.array([4.0, 1.0, np.nan, 2.0, 3.0])
    options = {"device": "auto", "nan": "omit", "keepdim": False, "method": "lower", "dim": 0}
    copies = {"".join(name): "".join(value) if isinstance(value, str) else value for name, value in options.items()}
    assert st.quantile(x, 0.5, **options) == st.quantile(x, 0.5, **copies) == st.median(x, **copies) == 2
    with pytest.raises(TypeError, match="unexpected keyword argument 'x'"):
        st.top_k(x=x, k=1)


@pytest.mark.parametrize("name", ["method", "nan"])
@pytest.mark.parametrize(("word", "error"), [("lower\0", ValueError), ("omit\0", ValueError), ("\ud800", ValueError), ("", ValueError),
                                             (b"lower", TypeError), (0, TypeError)], ids=ascii)
def test_other_words_are_errors(name, word, error):
    with pytest.raises(error, match=f"{name}: .* is not one of"):
        st.median(np.ones(3), **{name: word})


def test_medians_are_python_functions():
    """Programs bind them as methods, and read their annotations."""
    for function in (st.median, snp.median):
        assert inspect.isfunction(function) and pickle.loads(pickle.dumps(function)) is function
