# SPDX-License-Identifier: AGPL-3.0-or-later
"""stream_quantile gives what quantile gives, whatever the chunks are."""
import numpy as np
import pytest

import spiraltorch as st

METHODS = ("linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "hazen", "median_unbiased")


@pytest.mark.parametrize("dtype", ["float16", "float32", "float64", "int8", "uint32", "int64"])
def test_the_same_as_in_one_array(dtype):
    random = np.random.default_rng(1)
    for case in range(12):
        x = (random.normal(0, 40, int(random.integers(1, 40_000))) * (case % 3 + 1)).astype(dtype)
        q = random.random(int(random.integers(1, 6)))
        method = METHODS[case % len(METHODS)]
        chunks = np.array_split(x, int(random.integers(1, 9)))
        wanted = st.quantile(x, q, method=method)
        got = st.stream_quantile(chunks, q, method=method)
        assert got.dtype == wanted.dtype and got.tobytes() == wanted.tobytes(), (case, method)
        assert st.stream_quantile(lambda chunks=chunks: iter(chunks), q[0], method=method) == wanted[0]
        assert st.stream_quantile(x[::-1], q, method=method).tobytes() == wanted.tobytes()


def counted(x):
    """Return a source of x, and the list that gets an entry for each of its passes."""
    passes = []

    def read():
        passes.append(1)
        return np.array_split(x, 5)

    return read, passes


@pytest.mark.parametrize(("order", "q", "max_passes"), [(np.asarray, [0.5, 0.9, 0.99], 1), (np.asarray, np.arange(1, 100) / 100, 2),
                                                        (np.sort, [0.5, 0.9, 0.99], 2)])
def test_quantiles_share_their_passes(order, q, max_passes):
    x = order(np.random.default_rng(2).lognormal(size=2_000_000))
    read, passes = counted(x)
    assert st.stream_quantile(read, q).tobytes() == st.quantile(x, q).tobytes()
    assert len(passes) <= max_passes


def test_times_take_one_pass():
    x = np.random.default_rng(4).integers(0, 1 << 60, 1000).astype("M8[ns]")
    x[::7] = "NaT"
    read, passes = counted(x)
    assert np.array_equal(st.stream_quantile(read, [0.1, 0.5], nan="omit"), st.quantile(x, [0.1, 0.5], nan="omit"))
    assert len(passes) == 1


def test_zeros_keep_their_signs():
    x = np.random.default_rng(5).normal(size=3000).round()
    q = np.linspace(0.3, 0.7, 41)
    assert st.stream_quantile(np.array_split(x, 4), q, method="lower").tobytes() == st.quantile(x, q, method="lower").tobytes()


@pytest.mark.parametrize("dtype", ["float64", "m8[s]"])
def test_a_source_that_changes_is_an_error(dtype):
    x = np.arange(2_000_000).astype(dtype)  # sorted, so one pass is not enough
    edited = x.copy()
    edited[-1] = x[-2]
    for later, words in (([], "pass has 0 elements"), ([x[1:]], "pass has 1999999 elements"), ([edited], "other elements")):
        with pytest.raises(st.Error, match=f"changed while it was read.*{words}"):
            st.stream_quantile(iter([[x], later]).__next__, 0.9)


def test_a_memmap_and_many_axes(tmp_path):
    x = np.random.default_rng(3).normal(size=(50, 40, 7)).astype("float32")
    np.save(tmp_path / "x.npy", x)
    mapped = np.load(tmp_path / "x.npy", mmap_mode="r")
    assert st.stream_quantile(mapped, 0.3) == st.quantile(x, 0.3)
    assert st.stream_quantile([mapped[:20], mapped[20:].transpose(2, 0, 1)], 0.3) == st.quantile(x, 0.3)
    assert st.stream_quantile(mapped[:, :, 2], 0.3) == st.quantile(x[:, :, 2], 0.3)


def test_nan():
    chunks = [np.array([3.0, np.nan, 1]), np.array([2.0, -np.inf])]
    assert np.isnan(st.stream_quantile(chunks, 0.5)) and np.isnan(st.stream_quantile([chunks[0][1:2]], 0.5, nan="omit"))
    assert st.stream_quantile(chunks, 0.5, nan="omit") == 1.5
    with pytest.raises(st.Error, match="NaN"):
        st.stream_quantile(chunks, 0.5, nan="error")


def test_refusals():
    with pytest.raises(TypeError, match="an iterator ends after one pass.*lambda"):
        st.stream_quantile((np.zeros(3) for _ in range(2)), 0.5)
    for nothing, words in (([], "there are none"), ([np.zeros(0)], "no elements")):
        with pytest.raises(ValueError, match=words):
            st.stream_quantile(nothing, 0.5)
    with pytest.raises(TypeError, match="dtype float32, and the first has float64"):
        st.stream_quantile([np.zeros(2), np.zeros(2, "float32")], 0.5)
    with pytest.raises(ValueError, match="not in 0 to 1"):
        st.stream_quantile([np.zeros(2)], 50)


def paths_of(call):
    return st._engine.trace(call)["paths"].split()


@pytest.mark.parametrize("rows", [100_000, 1_200_000])  # the longer one has a context of its own
def test_mapped_arrays_take_the_column_filter(rows, tmp_path):
    x = np.random.default_rng(6).normal(size=rows)
    x[5000] = np.nan
    np.save(tmp_path / "x.npy", x)
    uneven = [x[:0], x[:1], x[1:1001].reshape(10, 1, 100), x[1001:][::-1]]
    for chunks in (np.load(tmp_path / "x.npy", mmap_mode="r"), np.array_split(x, 9), uneven, tuple(uneven)):
        assert "column/filter" in paths_of(lambda chunks=chunks: st.stream_quantile(chunks, 0.9, nan="omit"))
        assert st.stream_quantile(chunks, 0.9, nan="omit") == st.quantile(x, 0.9, nan="omit")
    for chunks in ([x.astype(">f8")], [x.reshape(100, -1).T], lambda: [x]):
        assert "column/filter" not in paths_of(lambda chunks=chunks: st.stream_quantile(chunks, 0.9, nan="omit"))
        assert st.stream_quantile(chunks, 0.9, nan="omit") == st.quantile(x, 0.9, nan="omit")


def test_the_stream_takes_over_at_its_bound_on_memory():
    """The buckets of a column would gather two tight clusters whole, which takes 32 MB."""
    random, q = np.random.default_rng(7), np.linspace(0, 1, 20)
    x = np.where(random.random(1 << 22) < 0.5, 1, -1) * (1 + random.random(1 << 22) * 1e-9)
    assert "column/buckets" in paths_of(lambda: st.stream_quantile(x[:1 << 21], q))
    assert not any(path.startswith("column/") for path in paths_of(lambda: st.stream_quantile(x, q)))
    assert st.stream_quantile(x, q).tobytes() == st.quantile(x, q).tobytes()
