# SPDX-License-Identifier: AGPL-3.0-or-later
"""A search with a GPU has the CPU's ids and bits, and proves ordinary queries on the device."""
import pytest

np = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

METRICS = ["l2", "dot", "cosine"]


def normal(seed, rows, cols=24):
    return np.random.default_rng(seed).normal(size=(rows, cols)).astype("float32")


def assert_same(found, wanted):
    assert found[1].tolist() == wanted[1].tolist() and found[0].tobytes() == wanted[0].tobytes()


def with_outliers(x):
    x = x.copy()
    x[3] *= 1e20
    x[5, 1], x[7, 2], x[9] = np.nan, np.inf, 0
    return x


# What happens to the rows and the queries, and how many of 100 queries must be proved.
DATA = {
    "normal": (lambda x: x, 99),
    "offset": (lambda x: x + 1000, 99),
    "tiny": (lambda x: x * 1e-25, 99),
    "huge": (lambda x: x * 1e25, 99),
    "float16": (lambda x: x.astype("float16"), 99),
    "int8": (lambda x: (x * 20).astype("int8"), 99),
    "columns": (lambda x: np.asfortranarray(x, "float64")[::-1], 99),
    "outliers": (with_outliers, 96),
    "copies": (lambda x: x[np.arange(len(x)) % 30], 0),
    "near copies": (lambda x: x[np.arange(len(x)) % 30] + x * 1e-6, 0),
    "two clumps": (lambda x: x + np.float32(3e4) * np.sign(x[:, :1]), 0),
    "spread": (lambda x: x * 10**(np.arange(len(x), dtype="float32")[:, None] % 40 - 20), 0),
    "underflow": (lambda x: x.astype("float64") * 1e-170, 0),
    "overflow": (lambda x: x.astype("float64") * 1e160, 0),
}


@pytest.mark.parametrize("metric", METRICS)
@pytest.mark.parametrize("kind", DATA)
def test_the_bits_of_the_cpu(device, kind, metric):
    change, least = DATA[kind]
    database, queries = change(normal(0, 1500)), change(normal(1, 100))
    index = st.Index(database, metric=metric, device=device)
    wanted = st.nearest(queries, database, 10, metric)
    assert_same(index.search(queries, 10), wanted)
    assert index.device_stats()["queries"] == 100 and index.device_stats()["proved"] >= least
    assert_same(st.nearest(queries[4:12], database, 10, metric, device=device), [part[4:12] for part in wanted])


def test_ties_beyond_the_candidates_are_not_proved(device):
    index = st.Index(np.repeat(normal(2, 10), 100, axis=0), device=device)
    assert index.search(normal(2, 10)[3], 2).ids.tolist() == [300, 301]
    assert index.device_stats() == {"queries": 1, "proved": 0}


def test_filters(device):
    database, queries = with_outliers(normal(3, 900)), with_outliers(normal(4, 300))
    seen = np.random.default_rng(5).random((300, 900)) < 0.05
    for filters in ({"search": range(0, 900, 3), "leave_out": [3, 6]}, {"search": [4, 5, 6]}, {"search": []}, {"leave_out": seen},
                    {"search": range(400), "leave_out": seen}, {"search": seen}):
        assert_same(st.nearest(queries, database, 5, "dot", device=device, **filters), st.nearest(queries, database, 5, "dot", **filters))


@pytest.mark.parametrize(("queries", "rows", "k"), [(0, 5, 2), (2, 0, 2), (2, 5, 0), (2, 5, 9), (2, 2500, 2100), (2, 70_000, 3)])
def test_shapes(device, queries, rows, k):
    arguments = normal(6, queries, 3), normal(7, rows, 3), k
    assert_same(st.nearest(*arguments, device=device), st.nearest(*arguments))


@pytest.mark.parametrize("metric", METRICS)
def test_the_copy_follows_its_index(device, metric, tmp_path):
    ours, plain = st.Index(metric=metric, device=device), st.Index(metric=metric)
    chosen = [str(i) for i in range(0, 2000, 2)]
    reused, added = ours.filter(chosen), 0
    for turn, count in enumerate([1, 1, 40, 5, 600, 200, 3, 300]):
        vectors = normal(turn, count) + (500 if turn > 4 else 0)
        for index in (ours, plain):
            index.add(vectors, [str(added + i) for i in range(count)])
            index.remove([str(i) for i in range(2, added, 2 if turn == 6 else 50)])
        added += count
        assert_same(ours.search(vectors[:3], 4), plain.search(vectors[:3], 4))
        assert_same(ours.search(vectors[:3], 4, search=reused), plain.search(vectors[:3], 4, search=chosen))
    ours.save(tmp_path / "a.index")
    loaded = st.Index.load(tmp_path / "a.index", device=device)
    assert_same(loaded.search(normal(9, 3), 4), plain.search(normal(9, 3), 4))
    assert loaded.device_stats()["queries"] == 3 and plain.device_stats() == {"queries": 0, "proved": 0}


def test_errors(device):
    bits = np.zeros((2, 4), "uint8")
    with pytest.raises(Exception, match="hamming is searched only on the CPU"):
        st.nearest(bits, bits, 1, "hamming", device=device)
    with pytest.raises(Exception, match="tpu"):
        st.Index(bits, device="tpu")
    with pytest.raises(TypeError, match="device"):
        st.Index(bits, device=1.5)


@pytest.mark.parametrize("metric", METRICS)
def test_a_row_at_the_distance_nan_is_no_neighbor(device, metric):
    points = normal(0, 3)
    points[1, 0] = np.nan
    for found in (st.nearest(points, points, 3, metric, device=device), st.Index(points, metric=metric, device=device).search(points, 3)):
        assert found[1].tolist() == [[0, 2, -1], [-1, -1, -1], [2, 0, -1]]
