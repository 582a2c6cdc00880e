# SPDX-License-Identifier: AGPL-3.0-or-later
"""embed: pairs of names in whatever they come, and what the places answer."""
import importlib.util
import math
import os
import pickle
import warnings

import numpy
import pytest

import spiraltorch as st

PAIRS = [(side + end, side) for side in ("ab", "cd", "ef") for end in "123"] + [("ab", "top"), ("cd", "top"), ("ef", "top")]
QUICK = {"dim": 2, "epochs": 50}


@pytest.fixture(scope="module")
def places():
    return st.embed(PAIRS)


class Frame:
    """As much of a frame as embed reads; libraries have it all."""

    def __init__(self, pairs, columns):
        self.columns, self.shape = columns, (len(pairs), len(columns))
        self._cells = dict(zip(columns, zip(*pairs, strict=True), strict=True))

    def __getitem__(self, name):
        return self._cells[name]


class Graph:
    def __init__(self, edges, directed=True):
        self._edges, self._directed = edges, directed

    def is_directed(self):
        return self._directed

    def edges(self):
        return self._edges

    def in_degree(self):
        return [(node, sum(b == node for _, b in self._edges)) for edge in self._edges for node in edge]

    def out_degree(self):
        return [(node, sum(a == node for a, _ in self._edges)) for edge in self._edges for node in edge]


def same(a, b):
    return a.names == b.names and numpy.array_equal(a.points, b.points)


def test_places_keep_the_hierarchy(places):
    assert len(places) == 13 and places.names[:3] == ["ab1", "ab", "ab2"] and "top" in places and "tip" not in places
    assert isinstance(places.points, numpy.ndarray) and places.points.shape == (13, 5) and places.points.dtype == "float32"
    assert 1 <= places.rank < 1.2 and 0.9 < places.map <= 1 and places.test_rank is None
    assert {name for name, _ in places.nearest("ab1", 2)} == {"ab", "top"}
    assert "rank=" in repr(places) and "13 nodes" in repr(places)


def test_distances_are_hyperbolic(places):
    a, b = (places.points[places.names.index(name)].astype(float) for name in ("ab1", "cd"))
    expected = math.acosh(1 + 2 * ((a - b) ** 2).sum() / (1 - (a * a).sum()) / (1 - (b * b).sum()))
    assert places.distance("ab1", "cd") == pytest.approx(expected, rel=1e-6) == places.distance("cd", "ab1")
    assert dict(places.nearest("ab1", 100))["cd"] == pytest.approx(expected, rel=1e-5)
    everyone = places.nearest("ab1", 100)
    assert len(everyone) == 12 and [far for _, far in everyone] == sorted(far for _, far in everyone)
    assert places.nearest("ab1", 0) == [] and len(places.nearest("ab1")) == 10
    with pytest.raises(KeyError, match="did you mean 'ab1'"):
        places.nearest("ab11")
    with pytest.raises(ValueError, match="k:"):
        places.nearest("ab1", -1)


def test_a_new_thing_among_places_that_stay(places, tmp_path):
    places.save(tmp_path / "places.tsv")
    grown, loaded = st.embed(PAIRS), st.load_embedding(tmp_path / "places.tsv")
    near = grown.place("ab4", ["ab"])
    assert {name for name, _ in near[:2]} == {"ab", "top"} and near == grown.nearest("ab4")
    assert grown.names == [*places.names, "ab4"] and numpy.array_equal(grown.points[:-1], places.points)
    loaded.place("ab4", parents=["ab", "top"])
    assert numpy.array_equal(loaded.points[-1], grown.points[-1])
    for pairs in (PAIRS, dict(PAIRS)):
        assert st.load_embedding(tmp_path / "places.tsv", pairs).place("ab4", ["ab"]) == near
    with pytest.warns(UserWarning, match="left out: 2 pairs with a name that the file lacks, such as 'new'"):
        assert st.load_embedding(tmp_path / "places.tsv", [*PAIRS, ("new", "ab"), ("newer", "new")]).place("ab4", ["ab"]) == near
    grown.place("gh", parents=["top"], children=["ef1"])
    assert {name for name, _ in grown.place("gh2", ["gh"])[:2]} <= {"gh", "top", "ef1"}
    for arguments, kind, says in (("ab4", ["ab"]), ValueError, "already exists"), (("x", "ab"), ValueError, r"\['ab'\]"), (
            ("x",), ValueError, "parents"), (("x", ["abx"]), KeyError, "did you mean"):
        with pytest.raises(kind, match=says):
            grown.place(*arguments)
    assert "x" not in grown and len(grown) == len(grown.points) == 16


@pytest.mark.parametrize("pairs", [
    iter(PAIRS), [list(pair) for pair in PAIRS], dict(PAIRS), numpy.array(PAIRS), Frame(PAIRS, ["kind", "of"]), Graph(PAIRS),
    Graph([(parent, child) for child, parent in PAIRS]),
], ids=["iterator", "lists", "dict", "array", "frame", "graph", "graph from the root"])
def test_whatever_pairs_come_in(pairs):
    assert same(st.embed(pairs, **QUICK), st.embed(PAIRS, **QUICK))


def test_a_dict_may_have_several_parents():
    several = {"dog": ["mammal", "pet"], "cat": {"pet"}, "mammal": "animal", "animal": [], "x": ("a", "tuple")}
    pairs = [("dog", "mammal"), ("dog", "pet"), ("cat", "pet"), ("mammal", "animal"), ("x", ("a", "tuple"))]
    assert same(st.embed(several, **QUICK), st.embed(pairs, **QUICK))


@pytest.mark.skipif(not importlib.util.find_spec("pandas"), reason="pandas is not installed")
def test_frames_of_pandas():
    import pandas

    frame = pandas.DataFrame([*PAIRS, ("top", None), (pandas.NA, "top")], columns=["kind", "of"])
    with pytest.warns(UserWarning, match="2 pairs without both names"):
        assert same(st.embed(frame, **QUICK), st.embed(PAIRS, **QUICK))


@pytest.mark.skipif(not importlib.util.find_spec("networkx"), reason="networkx is not installed")
def test_graphs_of_networkx():
    import networkx

    assert same(st.embed(networkx.DiGraph(PAIRS), **QUICK), st.embed(networkx.DiGraph(PAIRS).edges(), **QUICK))
    tree = networkx.balanced_tree(2, 3, networkx.DiGraph)
    assert {name for name, _ in st.embed(tree).nearest(14, 3)} == {0, 2, 6}


def test_what_is_left_out_is_said():
    odd = [*PAIRS, ("x", "x"), ("top", None), ("", "top"), (float("nan"), "top")]
    with pytest.warns(UserWarning, match="3 pairs without both names; left out: 1 pair of a node with itself"):
        assert same(st.embed(odd, **QUICK), st.embed(PAIRS, **QUICK))
    with pytest.warns(UserWarning, match="3 nodes form a cycle: .* -> .* -> .* -> .*; all were embedded"):
        assert len(st.embed([*PAIRS, ("x", "y"), ("y", "z"), ("z", "x")], **QUICK)) == 16
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert st.embed(PAIRS, **QUICK, test=0.2).test_rank >= 1


def test_all_nodes_on_cycles_are_counted():
    ring = [(node, (node + step) % 9) for node in range(9) for step in (1, -1)]
    with pytest.warns(UserWarning, match="^9 nodes are on cycles, such as 0 -> 1 -> 0; .* rank and MAP leave out the pairs among them"):
        assert 0 < st.embed([*ring, ("leaf", 0), (0, "root")], **QUICK).map <= 1
    with pytest.raises(ValueError, match="^pairs: every link is on a cycle.*only from child to parent"):
        st.embed(ring, **QUICK)


@pytest.mark.filterwarnings("ignore:.* on cycles")
def test_rank_and_map_leave_out_pairs_on_a_common_cycle():
    links = [(0, 1), (1, 2), (2, 0), (2, 3), (3, 4), (4, 3), (4, 5), (6, 0), (7, 5), (8, 7), (9, 7), (10, 5)]
    above = {0: {3, 4, 5}, 1: {3, 4, 5}, 2: {3, 4, 5}, 3: {5}, 4: {5}, 6: set(range(6)), 7: {5}, 8: {5, 7}, 9: {5, 7}, 10: {5}}
    found, ranks, precisions = st.embed(links, epochs=1), [], []
    for node, ancestors in above.items():
        cycle = next((each for each in ({0, 1, 2}, {3, 4}) if node in each), {node})
        order = sorted(set(range(11)) - cycle, key=lambda other, node=node: found.distance(node, other))
        positions = [position for position, other in enumerate(order, 1) if other in ancestors]
        ranks += [position - hits for hits, position in enumerate(positions)]
        precisions.append(sum(hits / position for hits, position in enumerate(positions, 1)) / len(positions))
    assert found.rank == pytest.approx(sum(ranks) / len(ranks)) and found.rank > 1
    assert found.map == pytest.approx(sum(precisions) / len(precisions))


@pytest.mark.parametrize("name", ["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_tensors_are_named_by_value(name):
    library, pairs = pytest.importorskip(name), [(node, (node - 1) // 3) for node in range(1, 13)]
    tensor, expected = library.tensor(pairs, dtype=library.int64), st.embed(pairs, **QUICK)
    children, parents = tensor[:, 0], tensor[:, 1]
    for given in (tensor, list(tensor), zip(children, parents, strict=True), dict(zip(children, parents, strict=True))):
        found = st.embed(given, **QUICK)
        assert same(found, expected) and {type(each) for each in found.names} == {int}

    assert children[0] in found and found.nearest(children[0]) == expected.nearest(1)
    assert found.place(children[-1] + 1, parents[-1:]) == expected.place(13, [3]) and 13 in found


@pytest.mark.parametrize("name", ["spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_tensors_that_are_compared_by_identity_are_rejected(name):
    library = pytest.importorskip(name)
    tensor = library.tensor([(1, 0), (2, 0)], dtype=library.int64)
    columns = zip(tensor[:, :1], tensor[:, 1:], strict=True)
    for given in (columns, {1: tensor[0, 1:], 2: tensor[1, 1:]}, [((child, "a"), (parent, "a")) for child, parent in tensor]):
        with pytest.raises(ValueError, match="^pairs: .* equal values would become different nodes"):
            st.embed(given, **QUICK)


@pytest.mark.filterwarnings("error")
def test_other_names_stay():
    days, layer = numpy.array([["2020-01-02", "2020-01-01"]], "datetime64[ns]"), st.nn.ReLU()
    assert [type(each) for each in st.embed(days, **QUICK).names] == [numpy.datetime64] * 2
    assert st.embed([(layer, st.Tensor)], **QUICK).names == [layer, st.Tensor]


@pytest.mark.filterwarnings("error")
def test_numpy_scalars_stay_even_if_they_support_dlpack():
    scalar = type("Scalar", (numpy.float64,), {"__dlpack__": None})  # as in NumPy 2.6
    names = st.embed([(scalar(1), "root"), ((scalar(2), "x"), "root")], **QUICK).names
    assert type(names[0]) is type(names[2][0]) is scalar


def test_an_embedding_that_holds_tensors_as_names_still_finds_them(places):
    """As in a pickle of an earlier release."""
    names = [st.tensor(float(number)) for number in range(len(places))]
    assert st.Embedding(names, places._points).distance(names[0], names[1]) == places.distance(*places.names[:2])


@pytest.mark.parametrize(("pairs", "words", "says"), [
    ([], {}, "no pair of two names"),
    (["ab", "cd"], {}, "'ab' is not a .child, parent. pair"),
    ([("a", "b", "c")], {}, "not a .child, parent. pair"),
    (Frame([("a", "b", "c")], ["x", "y", "z"]), {}, "3 columns: x, y, z"),
    (Graph(PAIRS, directed=False), {}, "undirected"),
    (PAIRS, {"dim": 0}, "dim"),
    (PAIRS, {"epochs": 0}, "epochs"),
    (PAIRS, {"test": 1.0}, "test"),
])
def test_refusals(pairs, words, says):
    with pytest.raises(ValueError, match=says):
        st.embed(pairs, **words)


def test_seeds_and_threads():
    threads = st.get_num_threads()
    try:
        st.set_num_threads(1)
        one = st.embed(PAIRS, **QUICK, seed=7)
        st.set_num_threads(3)
        assert same(one, st.embed(PAIRS, **QUICK, seed=7))
    finally:
        st.set_num_threads(threads)
    assert not same(one, st.embed(PAIRS, **QUICK, seed=8))


def test_files(places, tmp_path):
    names = ["a\tb", "two\nlines", '"quoted"', 'in "the" middle', "gr\u00f6\u00dfer", "sea cow"]
    odd = st.embed([(name, "top") for name in names], **QUICK)
    for made in (places, odd):
        made.save(tmp_path / "places.tsv")
        read = st.load_embedding(tmp_path / "places.tsv")
        assert same(made, read) and read.rank is None
        assert read.nearest(made.names[0]) == made.nearest(made.names[0])
    odd.save(tmp_path / "words.txt", "word2vec")
    first, *lines = (tmp_path / "words.txt").read_text(encoding="utf-8").splitlines()
    assert first == "7 2" and [line.split(" ")[0] for line in lines][-1] == "sea_cow"
    assert same(places, pickle.loads(pickle.dumps(places)))
    with pytest.raises(ValueError, match="format"):
        places.save(tmp_path / "x", "csv")
    with pytest.raises(st.Error):
        places.save(tmp_path / "none" / "x")
    (tmp_path / "pairs.tsv").write_text("dog\tanimal\n")
    with pytest.raises(ValueError, match="line 1: expected a name and 1 coordinates"):
        st.load_embedding(tmp_path / "pairs.tsv")
    assert sorted(os.listdir(tmp_path)) == ["pairs.tsv", "places.tsv", "words.txt"]


@pytest.mark.skipif(not importlib.util.find_spec("matplotlib"), reason="matplotlib is not installed")
def test_pictures(places):
    import matplotlib

    matplotlib.use("agg")
    ax = places.plot(labels=4)
    assert {text.get_text() for text in ax.texts} == {"ab", "cd", "ef", "top"}
    assert len(ax.collections[0].get_segments()) == len(PAIRS) and len(ax.collections[1].get_offsets()) == 13
    assert (numpy.hypot(*ax.collections[1].get_offsets().T) < 1).all()
    assert places.plot(ax) is ax
    matplotlib.pyplot.close("all")


@pytest.mark.skipif(not importlib.util.find_spec("matplotlib"), reason="matplotlib is not installed")
def test_names_in_pictures_have_room():
    from matplotlib.backends.backend_agg import FigureCanvasAgg
    from matplotlib.figure import Figure
    from matplotlib.text import Text

    pairs = [(f"a rather long name, $^{child}$", f"a rather long name, $^{child // 3}$") for child in range(1, 30)]
    canvas = FigureCanvasAgg(Figure())
    ax = st.embed(pairs, dim=2, epochs=50).plot(canvas.figure.add_subplot(), labels=30)
    for inches, least in ((3, 4), (9, 30)):
        canvas.figure.set_size_inches(inches, inches)
        canvas.draw()
        boxes = [Text.get_window_extent(text, canvas.get_renderer()) for text in ax.texts if text.get_visible()]
        assert len(boxes) >= least and all(box.count_overlaps(boxes) == 1 for box in boxes)
        assert all(ax.bbox.contains(*box.min) and ax.bbox.contains(*box.max) for box in boxes)


def test_an_exception_of_a_signal_ends_the_training():
    import signal

    def stop(number, frame):
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGALRM, stop)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.2)
            st.embed(PAIRS, epochs=10**9)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)


@pytest.mark.parametrize("first", ["dog", '"dog"', "\ufeffdog"])
@pytest.mark.parametrize("mark", [b"", b"\xef\xbb\xbf"])
def test_a_byte_order_mark_is_not_part_of_the_first_name(first, mark, tmp_path):
    path = tmp_path / "animals.tsv"
    st.embed([(first, "mammal")], epochs=1).save(path)
    path.write_bytes(mark + path.read_bytes())
    assert st.load_embedding(path).names == [first, "mammal"]
