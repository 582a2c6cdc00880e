# SPDX-License-Identifier: AGPL-3.0-or-later
"""nan="omit" in top-k, merge, the rolling functions and sigma_clip."""
import array
import math

import numpy as np
import pytest
from emulated_arrays import STAND_IN, Driver, There

import spiraltorch as st

NAN = math.nan
ROWS = [[NAN, 2.0, 5.0, NAN, -1.0], [NAN] * 5, [4.0, 4.0, -math.inf, 0.0, math.inf]]


def expected(row, k, largest=True, is_sorted=True, positions=None):
    """Return the values and the indices of one row, which has None or NaN for what is missing."""
    present = [i for i in (range(len(row)) if positions is None else positions) if row[i] is not None and row[i] == row[i]]
    best = sorted(present, key=lambda i: -row[i] if largest else row[i])[:k]
    best = best if is_sorted else sorted(best)
    return [row[i] for i in best] + [NAN] * (k - len(best)), best + [-1] * (k - len(best))


def assert_rows(found, rows):
    values, indices = found[-2:]
    np.testing.assert_array_equal(np.array(indices.tolist()), [each[1] for each in rows])
    np.testing.assert_array_equal(np.array(values.tolist(), float), [each[0] for each in rows])


def as_row(found):
    return [each[None] for each in found]


def as_times(values):
    return np.array([None if each != each or each is None else int(np.clip(each, -9, 9)) for each in values], "m8[s]")


def ticks(found):
    assert found.values.dtype.kind == "m"
    return np.where(np.isnat(found.values), NAN, found.values.view("i8")), found.indices


@pytest.mark.parametrize("is_sorted", [True, False])
@pytest.mark.parametrize("largest", [True, False])
class TestEachOrder:
    @pytest.mark.parametrize("dtype", ["f2", "f4", "f8"])
    def test_arrays(self, dtype, largest, is_sorted):
        x = np.array(ROWS, dtype)
        x[0, 3] = -x[0, 3]  # a NaN with its sign set
        for k in (0, 2, 4, 5):
            rows = [expected(row, k, largest, is_sorted) for row in ROWS]
            assert_rows(st.topk(x, k, 1, largest, is_sorted, nan="omit"), rows)
            assert_rows([each[0].T for each in st.topk(x.T[None], k, 1, largest, is_sorted, nan="omit")], rows)
        assert_rows(as_row(st.topk(x, 12, None, largest, is_sorted, nan="omit")), [expected(sum(ROWS, []), 12, largest, is_sorted)])

    def test_lengths_and_masks(self, largest, is_sorted):
        rows = [expected(row[:length], 4, largest, is_sorted) for row, length in zip(ROWS, [4, 1, 2], strict=True)]
        assert_rows(st.topk(np.array(ROWS), 4, 1, largest, is_sorted, nan="omit", lengths=[4, 1, 2]), rows)
        found = st.topk(np.ma.array(ROWS, mask=np.arange(5) >= [[4], [1], [2]]), 4, 1, largest, is_sorted, nan="omit")
        assert_rows(found, rows)
        assert np.array_equal(found.values.mask, found.indices < 0)

    def test_times(self, largest, is_sorted):
        x, wanted = as_times(ROWS[0]), [expected(ROWS[0], 4, largest, is_sorted)]
        assert_rows(as_row(ticks(st.topk(x, 4, 0, largest, is_sorted, nan="omit"))), wanted)
        assert_rows([each.T for each in ticks(st.topk(x[:, None], 4, 0, largest, is_sorted, nan="omit"))], wanted)
        assert_rows(ticks(st.topk(x, 4, 0, largest, is_sorted, nan="omit", by=np.zeros(5))), wanted)
        assert_rows(as_row(ticks(st.stream_topk([x[:2], x[2:]], 4, largest, is_sorted, nan="omit"))), wanted)

    @pytest.mark.parametrize("base", [0, 2**60])
    def test_integers_with_nulls(self, base, largest, is_sorted):
        row = [None, base + 2, base + 5, None, base - 1]
        x, (values, indices) = pytest.importorskip("pandas").Series(row, dtype="Int64"), expected(row, 4, largest, is_sorted)
        for words in ({}, {"by": np.zeros(5)}, {"offsets": [0, 5]}):
            found = st.topk(x, 4, 0, largest, is_sorted, nan="omit", **words)
            assert found.indices.ravel().tolist() == indices and found.values.ravel().tolist()[:3] == values[:3]
            assert found.values.ravel()[3] is np.ma.masked if base else np.isnan(found.values.ravel()[3])

    def test_groups(self, largest, is_sorted):
        row, keys = ROWS[0] + ROWS[2], np.array([0, 1, 0, 2, 1, 1, 1, 1, 3, 3])
        rows = [expected(row, 3, largest, is_sorted, np.flatnonzero(keys == key).tolist()) for key in range(4)]
        x = np.array(row)
        for given in (x, np.ma.array(x)):
            assert_rows(st.topk(given, 3, 0, largest, is_sorted, nan="omit", by=keys), rows)
        for matrix in (np.stack([x, x]), np.ma.array([x, x])):  # in C, and in Python
            for dim in (1, -1):
                assert_rows([each[1] for each in st.topk(matrix, 3, dim, largest, is_sorted, nan="omit", by=keys)[1:]], rows)
        segments = [expected(part, 3, largest, is_sorted) for part in (row[:4], [], row[4:])]
        assert_rows(st.topk(x, 3, 0, largest, is_sorted, nan="omit", offsets=[0, 4, 4, 10]), segments)

    def test_frames(self, largest, is_sorted):
        pd = pytest.importorskip("pandas")
        for rows in (5, 20_000):  # a long one is read column by column
            frame = pd.DataFrame({"a": pd.array(ROWS[0] + [None] * (rows - 5), "Float64"), "b": np.arange(rows) % 3})
            wanted = [expected(column, 4, largest, is_sorted) for column in (ROWS[0], frame.b.tolist())]
            assert_rows([each.T for each in st.topk(frame, 4, 0, largest, is_sorted, nan="omit")], wanted)
        found = st.topk(frame[:2], 3, 0, largest, is_sorted, nan="omit", by=[7, 7])
        assert_rows([each[0].T for each in found[1:]], [expected(column, 3, largest, is_sorted) for column in (ROWS[0][:2], [0, 1])])

    def test_merge_and_streams(self, largest, is_sorted):
        x = np.array(ROWS)
        parts = [st.topk(part, 2, 1, largest, nan=nan) for part, nan in ((x[:, :2], "last"), (x[:, 2:4], "omit"))]
        assert_rows(st.merge(parts, 5, largest, is_sorted, "omit", offsets=[0, 2]), [expected(r[:4], 5, largest, is_sorted) for r in ROWS])
        wanted = [expected(ROWS[0], 4, largest, is_sorted)]
        assert_rows(as_row(st.stream_topk([x[0, :2], x[0, 2:]], 4, largest, is_sorted, nan="omit")), wanted)
        assert_rows(as_row(ticks(st.merge([(as_times(ROWS[0]), np.arange(5))], 4, largest, is_sorted, "omit"))), wanted)

    def test_dask(self, largest, is_sorted):
        x = pytest.importorskip("dask.array").from_array(np.array(ROWS), chunks=2)
        found = [each.compute(scheduler="sync") for each in st.dask.topk(x, 4, 1, largest, is_sorted, nan="omit")]
        assert_rows(found, [expected(row, 4, largest, is_sorted) for row in ROWS])


@pytest.mark.parametrize("largest", [True, False])
@pytest.mark.parametrize(("dtype", "unsigned", "infinity"), [("float16", "u2", 0x7C00), ("bfloat16", "u2", 0x7F80),
                                                             ("float32", "u4", 0xFF << 23), ("float64", "u8", 0x7FF << 52)])
def test_each_dtype_omits_every_nan_and_no_infinity(dtype, unsigned, infinity, largest):
    dtype = pytest.importorskip("ml_dtypes").bfloat16 if dtype == "bfloat16" else dtype
    sign = 1 << (8 * np.dtype(unsigned).itemsize - 1)
    magnitudes = [infinity + 1, infinity, sign - 1, infinity - 1]  # the first NaN, infinity, the last NaN, the largest number
    x = np.array([*magnitudes, *(sign | each for each in magnitudes)], unsigned).view(dtype)
    ascending = [5, 7, 3, 1]
    wanted = (ascending[::-1] if largest else ascending) + [-1] * 4

    for found in (st.topk(x, 8, 0, largest, nan="omit"), st.merge([(x, np.arange(8))], 8, largest, nan="omit"),
                  st.stream_topk([x[:3], x[3:]], 8, largest, nan="omit"), st.topk(x, 8, 0, largest, nan="omit", by=np.zeros(8))):
        assert found.indices.ravel().tolist() == wanted
        bits = found.values.ravel().view(unsigned).tolist()
        assert bits[:4] == x.view(unsigned)[wanted[:4]].tolist() and all(each & ~sign > infinity for each in bits[4:])


def test_the_other_spellings():
    x, rows = np.array(ROWS), [expected(row, 4, False) for row in ROWS]
    for found in (st.bottomk(x, 4, nan="omit"), st.bottomk2d(x, 4, nan="omit"), st.top_k(x, 4, mode="smallest", nan="omit")):
        assert_rows(found, rows)
    assert st.topk(array.array("d", ROWS[0]), 4, nan="omit").indices.tolist() == [2, 1, 4, -1]


def test_integers_keep_their_zero_and_other_policies_their_padding():
    assert st.topk(np.array([[3, 7]]), 2, lengths=[1], nan="omit").values.tolist() == [[3, 0]]
    assert st.topk(np.array([[3.0, 7]]), 2, lengths=[1], nan="last").values.tolist() == [[3, 0]]
    assert st.merge([(np.array([3]), np.array([0]))], 2, nan="omit").values.tolist() == [3, 0]


def test_merged_neighbors_have_no_perfect_match():
    shards = [st.nearest([0.0], np.array([[each]]), 1) for each in (2.0, 3.0)]
    assert_rows(as_row(st.merge(shards, 3, largest=False, nan="omit", offsets=[0, 1])), [([4, 9, NAN], [0, 1, -1])])


def test_out_may_have_one_array():
    values, indices = np.zeros(4), np.zeros(8, "i4")[::2]
    assert st.topk(np.array(ROWS[0]), 4, nan="omit", out=(None, indices)).values is None
    assert st.topk(np.array(ROWS[0]), 4, nan="omit", lengths=[3], out=(values, None)).indices is None
    assert indices.tolist() == [2, 1, 4, -1] and np.array_equal(values, [5, 2, NAN, NAN], equal_nan=True)


def test_sparse_matrices():
    matrix = pytest.importorskip("scipy.sparse").csr_array(np.array([[NAN, 0, 3]]))
    assert_rows(st.topk(matrix, 3, nan="omit"), [([3, NAN, NAN], [2, -1, -1])])


@pytest.mark.parametrize("library", ["spiraltorch", pytest.param("torch", marks=[pytest.mark.torch, pytest.mark.long])])
def test_padding_has_no_gradient(library):
    module = pytest.importorskip(library)
    topk, x = st.topk if module is st else st.torch.topk, module.tensor(ROWS[0], requires_grad=True)
    found = topk(x, 4, nan="omit")
    assert_rows(as_row(found), [expected(ROWS[0], 4)])
    found.values.backward(module.tensor([1.0, 2, 3, 4]))
    assert x.grad.tolist() == [0, 2, 1, 0, 3]
    if module is not st:
        values, tangent = module.func.jvp(lambda x: topk(x, 4, nan="omit").values, (x.detach(),), (module.ones(5),))
        assert values[3].isnan() and tangent.tolist() == [1, 1, 1, 0]
        assert_rows(st.topk(module.tensor(ROWS).bfloat16(), 4, nan="omit"), [expected(row, 4) for row in ROWS])


@pytest.mark.gpu_sim
def test_gpu_arrays_reject_it():
    if not STAND_IN.exists():
        pytest.skip(f"{STAND_IN} (the GPU emulator) is not built")
    try:
        with pytest.MonkeyPatch.context() as patch:
            for name in ("ST_CUDA_LIBRARY", "ST_NVRTC_LIBRARY"):
                patch.setenv(name, str(STAND_IN))
            st.reload()
            driver = Driver("cuda")
            x, indices = There(driver, np.ones(4, "f4")), There(driver, np.arange(4))
            for call in (lambda: st.topk(x, 2, nan="omit"), lambda: st.merge([(x, indices)], 2, nan="omit")):
                with pytest.raises(ValueError, match="nan: 'omit' works only on the CPU.*pass nan='last'"):
                    call()
    finally:
        st.reload()


def test_windows_of_ranks_reject_it():
    for x in (np.array(ROWS[0]), as_times(ROWS[0])):
        for call in (st.midk, lambda x, k, **words: st.rank_window(x, 0, k, **words),
                     lambda x, k, **words: st.rank_window(x, 0, k, by=np.zeros(5), **words)):
            with pytest.raises(ValueError, match="nan: 'omit' is not one of greatest, least, last, error; drop the missing values"):
                call(x, 2, nan="omit")


@pytest.mark.parametrize(("name", "arguments"), [("rolling_median", (2,)), ("rolling_quantile", (0.3, 2)), ("rolling_mad", (2,)),
                                                 ("rolling_rank", (2,)), ("sigma_clip", ())])
def test_functions_that_always_omit(name, arguments):
    function = getattr(st, name)
    for words in ({}, {"dim": 0}, {"by": [0, 0, 0, 1, 1]}):
        for x in (np.array(ROWS[0]), np.ma.array(ROWS[0])):
            assert repr(function(x, *arguments, nan="omit", **words)) == repr(function(x, *arguments, **words))
            for nan in ("propagate", None):
                with pytest.raises(ValueError, match=f"nan: got {nan!r}, but this function always omits NaN"):
                    function(x, *arguments, nan=nan, **words)
