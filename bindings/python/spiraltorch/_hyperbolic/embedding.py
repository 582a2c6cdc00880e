# SPDX-License-Identifier: AGPL-3.0-or-later
"""Poincare embeddings of hierarchies: each node gets a point in hyperbolic space that is closer to its ancestors than to other nodes."""
from __future__ import annotations

import array
import os
import sys

from .. import _engine
from .._core.exports import set_module
from ..tuning import Bar

TYPE_CHECKING = False  # same as typing.TYPE_CHECKING, but avoids the slow import of typing
if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator
    from typing import Any, Literal


def _is_missing(name: object) -> bool:
    """Return whether a name is missing: None, NaN, pandas.NA, or a blank string."""
    if name is None or isinstance(name, str):
        return name is None or not name.strip()
    try:
        return bool(name != name)
    except TypeError:  # pandas.NA has no truth value
        return True


def _is_array(name: object) -> bool:
    """Return whether a name is an array or a tensor of any library. NumPy's scalars are not, although newer ones support DLPack."""
    if not hasattr(name, "__dlpack__") or isinstance(name, type):
        return False
    return not isinstance(name, getattr(sys.modules.get("numpy"), "generic", ()))


def _holds_array(name: object) -> bool:
    return any(map(_holds_array, name)) if isinstance(name, tuple) else _is_array(name)


def _name_of(name: Any) -> Any:
    """Return the value of a 0-d tensor, which is hashed by identity and so would equal no other name. Other names stay."""
    return name.item() if _is_array(name) and getattr(name, "ndim", None) == 0 else name


def _links_of(graph: Any) -> Iterator[tuple[Any, Any]]:
    """Yield a graph's edges as (child, parent). A tree whose edges point away from the root is detected and reversed."""
    if not graph.is_directed():
        raise ValueError("pairs: the graph is undirected, so its edges do not say which end is the parent; give a DiGraph")
    most_in = max((degree for _, degree in graph.in_degree()), default=0)
    most_out = max((degree for _, degree in graph.out_degree()), default=0)
    is_turned = most_in <= 1 < most_out
    return ((b, a) if is_turned else (a, b) for a, b in graph.edges())


def _items_of(parents: dict[Any, Any]) -> Iterator[tuple[Any, Any]]:
    """Yield (child, parent) from a dict. A list or set value means several parents."""
    for child, parent in parents.items():
        for each in parent if isinstance(parent, (list, set)) else (parent,):
            yield child, each


def _pairs_of(pairs: Any) -> Iterable[Any]:
    if hasattr(pairs, "is_directed") and hasattr(pairs, "edges"):
        return _links_of(pairs)
    if hasattr(pairs, "columns") and hasattr(pairs, "shape"):
        names = list(pairs.columns)
        if len(names) != 2:
            raise ValueError(f"pairs: the frame has {len(names)} columns: {', '.join(map(str, names[:8]))}; choose two, the child and "
                             "the parent, as in frame[['name', 'parent']]")
        return zip(pairs[names[0]], pairs[names[1]], strict=True)
    return _items_of(pairs) if isinstance(pairs, dict) else pairs


def _number(pairs: object) -> tuple[list[Any], array.array[int], int, int]:
    """Return the names in order of appearance, the flat (child, parent) indices, and the counts of incomplete pairs and self-loops."""
    numbers: dict[Any, int] = {}
    links = array.array("q")
    missing = selfs = 0
    for pair in _pairs_of(pairs):
        if isinstance(pair, (str, bytes)) or not hasattr(pair, "__len__") or len(pair) != 2:
            raise ValueError(f"pairs: {pair!r} is not a (child, parent) pair")
        child, parent = map(_name_of, pair)
        if _is_missing(child) or _is_missing(parent):
            missing += 1
        elif child == parent:
            selfs += 1
        else:
            links.append(numbers.setdefault(child, len(numbers)))
            links.append(numbers.setdefault(parent, len(numbers)))

    if any(map(_holds_array, numbers)):
        raise ValueError("pairs: a name is a tensor with axes, or a tuple that holds a tensor, so equal values would become different "
                         "nodes; convert it with item() or tolist()")
    return list(numbers), links, missing, selfs


def _warn(names: list[Any], missing: int, selfs: int, found: dict[str, Any]) -> None:
    said = []
    if missing:
        said.append(f"left out: {missing} pair{'s' * (missing > 1)} without both names")
    if selfs:
        said.append(f"left out: {selfs} pair{'s' * (selfs > 1)} of a node with itself")
    if found["cycle_length"]:
        members = [str(names[node]) for node in found["cycle"]]
        last = members[0] if len(members) == found["cycle_length"] else "..."
        cycle = " -> ".join([*members, last])
        verb = "form a cycle:" if found["nodes_on_cycles"] == found["cycle_length"] else "are on cycles, such as"
        said.append(f"{found['nodes_on_cycles']} nodes {verb} {cycle}; all were embedded, but as ancestors of each other, so rank and MAP "
                    "leave out the pairs among them; give each link only from child to parent")
    if said:
        import warnings

        warnings.warn("; ".join(said), stacklevel=3)


class Embedding:
    """An embedding of a hierarchy in the Poincare ball of curvature -1, as returned by embed() and load_embedding().

    names: the node names, in order of first appearance in the pairs.
    points: their coordinates.
    rank: the mean rank, by distance, of a node's ancestors among all other nodes. 1 is perfect.
    map: the mean average precision of the same ranking. 1 is perfect.
    kin: the fraction of a node's 5 nearest neighbors that are ancestors or descendants, relative to the best possible.
    test_rank: the mean rank of the held-out pairs.

    The four metrics are None if they are unknown. The nodes of a cycle are all ancestors of each other, and count as right in any order. So
    if every link is given in both directions, any points score as perfect.
    """

    def __init__(self, names: list[Any], points: _engine.Array, links: array.array[int] | None = None,
                 found: dict[str, Any] | None = None) -> None:
        found = found or {}
        self.names = names
        self.rank: float | None = found.get("rank")
        self.map: float | None = found.get("map")
        self.kin: float | None = found.get("kin")
        self.test_rank: float | None = found.get("test_rank") or None
        self._points = points
        self._links = links
        self._numbers = {name: number for number, name in enumerate(names)}

    @property
    def points(self) -> Any:
        """The coordinates: float32, shape (len(names), dim). A NumPy array if NumPy is installed, or else a spiraltorch.Array."""
        try:
            import numpy
        except ImportError:
            return self._points
        return numpy.asarray(self._points)

    def __len__(self) -> int:
        return len(self.names)

    def __contains__(self, name: object) -> bool:
        return self._key(name) in self._numbers

    def __repr__(self) -> str:
        quality = "" if self.rank is None else f", rank={self.rank:.3f}, map={self.map:.3f}"
        return f"<spiraltorch.Embedding of {len(self)} nodes, dim={self._points.shape[1]}{quality}>"

    def _key(self, name: object) -> object:
        """Return a name as _numbers holds it. In a stored pickle, a name may be a tensor itself."""
        is_known = type(name).__hash__ is not None and name in self._numbers
        return name if is_known else _name_of(name)

    def _find(self, name: object) -> int:
        name = self._key(name)
        if name in self._numbers:
            return self._numbers[name]
        import difflib

        near = difflib.get_close_matches(str(name), [other for other in self.names if isinstance(other, str)], 1)
        raise KeyError(f"there is no {name!r}" + (f"; did you mean {near[0]!r}?" if near else ""))

    def nearest(self, name: Hashable, k: int = 10) -> list[tuple[Any, float]]:
        """Return the k nearest other nodes as (name, distance) pairs, nearest first. Raises KeyError for an unknown name."""
        node = self._find(name)
        if k < 0:
            raise ValueError(f"k: {k} is below 0")
        found = _engine.embedding_nearest(self._points, node, min(k, len(self) - 1)) if k and len(self) > 1 else []
        return [(self.names[other], distance) for other, distance in found]

    def distance(self, a: Hashable, b: Hashable) -> float:
        """Return the geodesic distance between two nodes. Raises KeyError for an unknown name."""
        return _engine.embedding_distance(self._points, self._find(a), self._find(b))

    def _ancestors(self, nodes: list[int]) -> list[int]:
        """Return the nodes and all their ancestors, or only the nodes if the pairs are unknown."""
        above: dict[int, list[int]] = {}
        if self._links is not None:
            for child, parent in zip(self._links[::2], self._links[1::2], strict=True):
                above.setdefault(child, []).append(parent)
        found = list(dict.fromkeys(nodes))
        seen = set(found)
        for node in found:
            new = [parent for parent in above.get(node, ()) if parent not in seen]
            seen.update(new)
            found += dict.fromkeys(new)
        return found

    def place(self, name: Hashable, parents: Iterable[Hashable] = (), children: Iterable[Hashable] = ()) -> list[tuple[Any, float]]:
        """Add a node near its parents, their ancestors and its children, without moving other nodes. This takes milliseconds.

        The node is appended to names and points. rank, map and kin are not updated. If the embedding was loaded without pairs, list all
        ancestors in parents.

        Returns the new node's neighbors, as nearest() does. Raises KeyError for an unknown parent or child, and ValueError if the name
        already exists or there are neither parents nor children.
        """
        name = self._key(name)
        if name in self._numbers:
            raise ValueError(f"name: {name!r} already exists")
        for word, given in (("parents", parents), ("children", children)):
            if isinstance(given, (str, bytes)):
                raise ValueError(f"{word}: {given!r} is one name; give a list, [{given!r}]")
        above, below = [self._find(other) for other in parents], [self._find(other) for other in children]
        if not above and not below:
            raise ValueError("parents: give at least one, or one of children")
        kin = array.array("q", dict.fromkeys(self._ancestors(above) + below))
        self._points = _engine.embedding_place(self._points, kin)
        self._numbers[name] = node = len(self.names)
        self.names.append(name)
        if self._links is not None:
            for child, parent in [(node, other) for other in above] + [(other, node) for other in below]:
                self._links.extend((child, parent))
        return self.nearest(name)

    def save(self, path: str | os.PathLike[str], format: Literal["tsv", "word2vec"] = "tsv") -> None:
        """Write the names and coordinates to a file, atomically.

        format: "tsv" writes one tab-separated line per node, which load_embedding and the `spiraltorch embed` command read. "word2vec"
            writes the text format of gensim's KeyedVectors.load_word2vec_format, with whitespace in names replaced by _.

        Raises ValueError for another format, and spiraltorch.Error if the file cannot be written.
        """
        if format not in ("tsv", "word2vec"):
            raise ValueError(f"format: {format!r} is neither 'tsv' nor 'word2vec'")
        is_words = format == "word2vec"
        lines = [f"{len(self)} {self._points.shape[1]}\n"] if is_words else []
        for number, name in enumerate(map(str, self.names)):
            if is_words:
                name = "".join("_" if letter in " \t\n\v\f\r" else letter for letter in name)
            elif name.startswith(('"', "\ufeff")) or any(letter in name for letter in "\t\r\n"):
                name = '"' + name.replace('"', '""') + '"'
            separator = " " if is_words else "\t"
            lines.append(name + separator + _engine.embedding_row(self._points, number, separator) + "\n")
        _engine.write_file(path, ["".join(lines).encode("utf-8", "surrogateescape")])

    def plot(self, ax: object = None, labels: int = 12) -> Any:
        """Plot the hierarchy on the Poincare disk with matplotlib, and return the axes.

        ax: the axes to draw on, or None for a new figure.
        labels: the number of nodes to label, starting with those that have the most children. Labels never overlap or leave the axes; a
            label that does not fit is omitted.

        If dim is above 2, the pairs are embedded again in two dimensions for the plot. Raises ValueError if dim is 1, or if it is above 2
        and the embedding was loaded without pairs.
        """
        from .plot import draw

        return draw(self, self._links, ax, labels)


def embed(pairs: object, dim: int = 5, *, epochs: int = 300, seed: int = 1, test: float = 0.0, progress: bool | None = None) -> Embedding:
    """Embed a hierarchy in hyperbolic space, so that each node is close to its ancestors and descendants.

    pairs: the (child, parent) relation: an iterable of pairs, an (n, 2) array or tensor, a dict from child to parent or list of parents, a
        two-column pandas or polars DataFrame, or a networkx DiGraph. Names are any hashable values, and a 0-d tensor stands for its value.
        A name may hold no other tensor. Ancestors are derived from the parents. A graph's edges should point from child to parent, but
        those of a tree are reversed if necessary.
    dim: the number of dimensions.
    epochs: the number of passes over the nodes.
    seed: the random seed. The same seed gives bit-identical results for any number of threads.
    test: the fraction of pairs to hold out, in [0, 1). test_rank reports how well they are predicted.
    progress: whether to show a progress bar. None shows one on a terminal.

    Returns an Embedding. Pairs with a missing name and self-loops are skipped with a warning. Nodes on cycles are embedded, with a
    warning, and rank and MAP leave out the pairs on a common cycle. Raises ValueError if no other pair remains or an argument is invalid,
    and KeyboardInterrupt on Ctrl-C.

    >>> import spiraltorch
    >>> e = spiraltorch.embed([("dog", "mammal"), ("cat", "mammal"), ("mammal", "animal"), ("trout", "fish"), ("fish", "animal")])
    >>> e.names
    ['dog', 'mammal', 'cat', 'animal', 'trout', 'fish']
    >>> e.points.shape
    (6, 5)
    >>> e.distance("dog", "mammal") < e.distance("dog", "fish")
    True
    """
    for word, number in (("dim", dim), ("epochs", epochs)):
        if number < 1:
            raise ValueError(f"{word}: {number} is below 1")
    if not 0 <= test < 1:
        raise ValueError(f"test: {test} is not a fraction in [0, 1); a tenth of the pairs is 0.1")
    names, links, missing, selfs = _number(pairs)
    if not names:
        raise ValueError("pairs: has no pair of two names")
    bar = Bar(progress, "embedding")
    try:
        points, found = _engine.embed(links, len(names), dim, epochs, seed, test,
                                      lambda epoch, epochs, loss: bar.draw(epoch / epochs, f"loss {loss:.4f}"))
    finally:
        bar.hide()
    _warn(names, missing, selfs, found)
    return Embedding(names, points, links, found)


def _link(pairs: object, names: dict[str, int]) -> array.array[int]:
    """Return the flat (child, parent) indices of the pairs in a loaded file. Warns about pairs with names that the file lacks."""
    given, links, missing, selfs = _number(pairs)
    numbers = [names.get(str(name), -1) for name in given]
    known = array.array("q")
    for child, parent in zip(links[::2], links[1::2], strict=True):
        if numbers[child] >= 0 and numbers[parent] >= 0:
            known.extend((numbers[child], numbers[parent]))
    unknown = (len(links) - len(known)) // 2
    if unknown:
        import warnings

        name = given[numbers.index(-1)]
        warnings.warn(f"left out: {unknown} pair{'s' * (unknown > 1)} with a name that the file lacks, such as {name!r}", stacklevel=3)
    return known


def load_embedding(path: str | os.PathLike[str], pairs: object = None) -> Embedding:
    """Read a TSV file written by Embedding.save or `spiraltorch embed -o`.

    pairs: the pairs that were embedded, as for embed. The file does not contain them, and place() and plot() need them.

    Returns an Embedding with string names and no quality metrics. Raises ValueError, with the line number, for a malformed line.

    >>> import os, spiraltorch, tempfile
    >>> path = os.path.join(tempfile.mkdtemp(), "places.tsv")
    >>> pairs = [("dog", "mammal"), ("cat", "mammal")]
    >>> spiraltorch.embed(pairs).save(path)
    >>> spiraltorch.load_embedding(path, pairs).names
    ['dog', 'mammal', 'cat']
    """
    import csv

    names: dict[str, int] = {}
    numbers = array.array("f")
    dim = 0
    with open(path, encoding="utf-8-sig", errors="surrogateescape", newline="") as lines:
        reader = csv.reader(lines, delimiter="\t")
        for name, *place in (fields for fields in reader if fields):
            dim = dim or len(place)
            try:
                row = [float(number) for number in place]
            except ValueError:
                row = []
            if not row or len(row) != dim:
                raise ValueError(f"{os.fspath(path)}, line {reader.line_num}: expected a name and {dim} coordinates, separated by tabs")
            if name not in names:
                names[name] = len(names)
                numbers.extend(row)
    links = None if pairs is None else _link(pairs, names)
    return Embedding(list(names), _engine._array("float32", (len(names), dim), numbers.tobytes()), links)


set_module("spiraltorch", Embedding, embed, load_embedding)
