#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks `spiraltorch.embed` against gensim's PoincareModel, on hierarchies that are available on a Debian machine.

Both get the same (node, ancestor) pairs, 5 dimensions and one thread, and otherwise use their defaults. These are 10 negative samples for
gensim and 50 for SpiralTorch. gensim resamples until the negatives are distinct, which with 50 never ends on a flat hierarchy. An epoch
visits every pair once, and is timed in CPU time. The same function computes mean rank and MAP for both; 1 is perfect.

usage: PYTHONPATH=build/release/python uv run --no-project --python 3.13 --with gensim==4.4.0 bench/learning/hierarchies.py [options]
gensim does not build on a later Python, so bench/setup.sh leaves it out. `--against none` needs only NumPy.
"""
from __future__ import annotations

import argparse
import collections
import os
import pathlib
import subprocess
import sys
import time
import typing

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import numpy
import report

import spiraltorch

if typing.TYPE_CHECKING:
    from collections.abc import Callable

DIMENSIONS = 5
TIMED_EPOCHS = 100

Links = dict[str, list[str]]  # each node's parents


class Result(typing.NamedTuple):
    epoch_milliseconds: float
    mean_rank: float | None = None
    mean_average_precision: float | None = None


def read_wordnet() -> Links:
    """The synsets below mammal, by their first word. Debian: wordnet-base."""
    words: dict[str, str] = {}
    parents: dict[str, list[str]] = {}
    for line in pathlib.Path("/usr/share/wordnet/data.noun").read_text(encoding="ascii").splitlines():
        if line.startswith(" "):
            continue
        fields = line.split(" | ")[0].split()
        pointers = fields[5 + 2 * int(fields[3], 16):]
        words[fields[0]] = f"{fields[4]}.{fields[0]}"
        parents[fields[0]] = [pointers[i + 1] for i, field in enumerate(pointers) if field in ("@", "@i") and pointers[i + 2] == "n"]
    children = collections.defaultdict(list)
    for child, above in parents.items():
        for parent in above:
            children[parent].append(child)
    (mammal,) = [number for number, word in words.items() if word.startswith("mammal.")]
    found, waiting = {mammal}, [mammal]
    while waiting:
        for child in children[waiting.pop()]:
            if child not in found:
                found.add(child)
                waiting.append(child)
    return {words[number]: [words[parent] for parent in parents[number] if parent in found] for number in sorted(found)}


def read_folders() -> Links:
    """The folders below /usr/include."""
    return {folder: [os.path.dirname(folder)] for folder, _, _ in sorted(os.walk("/usr/include")) if folder != "/usr/include"}


def read_packages() -> Links:
    """Installed packages and what they depend on; of alternatives the first. Debian: dpkg."""
    form = "${Package}\t${Pre-Depends}, ${Depends}\n"
    links = {}
    for line in subprocess.run(["dpkg-query", "-W", "-f", form], capture_output=True, text=True, check=True).stdout.splitlines():
        package, _, needed = line.partition("\t")
        links[package] = sorted({word.split()[0].partition(":")[0] for word in needed.split(",") if word.strip()})
    return links


def read_time_zones() -> Links:
    """Time zones, as Europe/Rome, below their regions. Debian: tzdata."""
    root = pathlib.Path("/usr/share/zoneinfo")
    links: Links = {}
    for path in sorted(root.rglob("*")):
        parts = path.relative_to(root).parts
        if parts[0] not in ("posix", "right"):
            links["/".join(parts)] = ["/".join(parts[:-1]) or "world"]
    return links


def read_file_types() -> Links:
    """MIME types and what they are kinds of; the others below the type before the slash. Debian: shared-mime-info."""
    links: Links = {}
    for line in pathlib.Path("/usr/share/mime/subclasses").read_text(encoding="ascii").splitlines():
        child, parent = line.split()
        links.setdefault(child, []).append(parent)
    for name in pathlib.Path("/usr/share/mime/types").read_text(encoding="ascii").split():
        links.setdefault(name, [name.partition("/")[0]])
    return links


HIERARCHIES: dict[str, Callable[[], Links]] = {
    "time zones": read_time_zones, "file types": read_file_types, "folders": read_folders, "mammals": read_wordnet,
    "packages": read_packages,
}


def ancestors(links: Links, name: str) -> list[str]:
    found = {name: None}
    waiting = [name]
    for other in waiting:
        for parent in links.get(other, []):
            if parent not in found:
                found[parent] = None
                waiting.append(parent)
    return [other for other in found if other != name]


def close(links: Links, most: int) -> list[tuple[str, str]]:
    """Every thing with each of its ancestors, for as many things as have no more than `most` pairs together."""
    pairs: list[tuple[str, str]] = []
    for name in links:
        above = ancestors(links, name)
        if len(pairs) + len(above) > most:
            break
        pairs += [(name, other) for other in above]
    return pairs


def measure(names: list[str], points: numpy.ndarray, pairs: list[tuple[str, str]]) -> tuple[float, float]:
    """Mean rank of ancestors among all that are none, and mean average precision."""
    numbers = {name: number for number, name in enumerate(names)}
    above = collections.defaultdict(list)
    for child, ancestor in pairs:
        above[numbers[child]].append(numbers[ancestor])
    points = numpy.asarray(points, dtype="float64")
    gaps = 1 - (points ** 2).sum(axis=1)
    ranks, precisions = [], []
    for node, wanted in above.items():
        far = ((points - points[node]) ** 2).sum(axis=1) / gaps  # grows as the distance does
        order = numpy.argsort(far[numpy.arange(len(names)) != node], kind="stable")
        is_wanted = numpy.isin(numpy.delete(numpy.arange(len(names)), node)[order], wanted)
        places = numpy.flatnonzero(is_wanted)
        ranks += list(places - numpy.arange(len(places)) + 1)
        precisions.append(numpy.mean((numpy.arange(len(places)) + 1) / (places + 1)))
    return float(numpy.mean(ranks)), float(numpy.mean(precisions))


def seconds_of(call: Callable[[], object]) -> float:
    start = time.process_time()
    call()
    return time.process_time() - start


def run_spiraltorch(pairs: list[tuple[str, str]], epochs: int) -> Result:
    """Time an epoch as the difference of two runs, which excludes reading the pairs and evaluating the embedding."""
    short = seconds_of(lambda: spiraltorch.embed(pairs, DIMENSIONS, epochs=1))
    long = seconds_of(lambda: spiraltorch.embed(pairs, DIMENSIONS, epochs=1 + TIMED_EPOCHS))
    embedding = spiraltorch.embed(pairs, DIMENSIONS, epochs=epochs)
    return Result((long - short) / TIMED_EPOCHS * 1e3, *measure(embedding.names, embedding.points, pairs))


def run_gensim(pairs: list[tuple[str, str]], epochs: int) -> Result:
    from gensim.models.poincare import PoincareModel

    model = PoincareModel(pairs, size=DIMENSIONS, seed=1, burn_in=0)
    model.train(1)
    milliseconds = seconds_of(lambda: model.train(1)) * 1e3
    if epochs == 0:
        return Result(milliseconds)
    model = PoincareModel(pairs, size=DIMENSIONS, seed=1)
    model.train(epochs)
    return Result(milliseconds, *measure(model.kv.index_to_key, model.kv.vectors, pairs))


def print_comparison(results: dict[str, tuple[Result, Result]]) -> None:
    """Print where gensim is faster, and where its embedding is better."""
    report.print_slower({name: theirs.epoch_milliseconds / ours.epoch_milliseconds for name, (ours, theirs) in results.items()})
    for metric, field, sign in (("mean rank", 1, 1), ("MAP", 2, -1)):
        values = {name: (ours[field], theirs[field]) for name, (ours, theirs) in results.items()}
        better = [name for name, (ours, theirs) in values.items() if ours and theirs and sign * theirs < sign * ours]
        if better:
            print(f"gensim has the better {metric} for: {', '.join(better)}.\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="*", choices=list(HIERARCHIES), default=list(HIERARCHIES))
    parser.add_argument("--pairs", type=int, default=20_000, help="take as many of a hierarchy (%(default)s)")
    parser.add_argument("--epochs", type=int, default=300, help="of the library's training (%(default)s)")
    parser.add_argument("--gensim-epochs", type=int, default=50, help="of gensim's (%(default)s, its default); 0: only its speed")
    parser.add_argument("--against", choices=["gensim", "none"], default="gensim")
    given = parser.parse_args()
    spiraltorch.set_num_threads(1)
    rows: list[list[report.Cell]] = []
    compared = {}
    for name in given.only:
        report.progress(name)
        pairs = close(HIERARCHIES[name](), given.pairs)
        results = {"SpiralTorch": run_spiraltorch(pairs, given.epochs)}
        if given.against == "gensim":
            results["gensim"] = run_gensim(pairs, given.gensim_epochs)
            compared[name] = results["SpiralTorch"], results["gensim"]
        for library, (milliseconds, *quality) in results.items():
            rows.append([name.capitalize(), len({node for pair in pairs for node in pair}), len(pairs), library, milliseconds,
                         *(value and f"{value:.3f}" for value in quality)])
    if compared:
        report.print_versions("gensim")
    report.print_table(["Hierarchy", "Nodes", "Pairs", "Library", "CPU ms per epoch", "Mean rank", "MAP"], rows)
    if compared:
        print_comparison(compared)


if __name__ == "__main__":
    main()
