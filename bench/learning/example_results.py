#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the machine learning examples, and prints their accuracy as Markdown tables.

usage: python3 bench/learning/example_results.py {fashion,labels,mesh,wordnet} [options]

The compiled examples must be on the PATH, and the Python package on PYTHONPATH. Debian: dataset-fashion-mnist, wordnet-base.
"""
from __future__ import annotations

import argparse
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report

PYTHON_EXAMPLES = Path(__file__).resolve().parents[2] / "examples/python"
PERCENTAGE = r"(\d+\.\d) ?%"


def run(*command: object) -> str:
    """Return the standard output of a command, or exit if it fails."""
    words = [str(word) for word in command]
    report.progress(" ".join(words))
    try:
        return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout
    except FileNotFoundError:
        sys.exit(f"{words[0]} is not on the PATH: build with -DST_BUILD_EXAMPLES=ON, and add the build's examples directory")
    except subprocess.CalledProcessError as error:
        sys.exit(f"{' '.join(words)} failed with exit status {error.returncode}")


def find_numbers(pattern: str, output: str, count: int) -> list[float]:
    """Return the numbers that the pattern's group matches, or exit if there are not exactly `count`."""
    found = re.findall(pattern, output, re.M)
    if len(found) != count:
        sys.exit(f"expected {count} matches of {pattern} in:\n{output}")
    return [float(text) for text in found]


def format_range(values: Sequence[float], decimals: int = 1) -> str:
    low, high = (f"{value:.{decimals}f}" for value in (min(values), max(values)))
    return low if low == high else f"{low} to {high}"


def fashion(options: argparse.Namespace) -> None:
    rows = []
    for script, model, epochs, seeds in [("train_fashion.py", ["mlp"], 5, options.seeds), ("train_fashion.py", ["cnn"], 2, 1),
                                         ("train_experts.py", [], 5, 1)]:
        start, accuracies = time.perf_counter(), []
        for seed in range(1, seeds + 1):
            output = run(sys.executable, PYTHON_EXAMPLES / script, *model, epochs, *([seed] if seeds > 1 else []))
            accuracies.append(find_numbers(PERCENTAGE, output, epochs)[-1])
        rows.append((f"`{' '.join([script, *model])}`", epochs, seeds, format_range(accuracies), (time.perf_counter() - start) / seeds))
    report.print_table(["Example", "Epochs", "Seeds", "Test accuracy (%)", "Seconds per run"], rows)


def labels(options: argparse.Namespace) -> None:
    start = time.perf_counter()
    outputs = [run("clean_labels", seed, options.scratch / "labels.png") for seed in range(1, options.seeds + 1)]
    seconds = (time.perf_counter() - start) / options.seeds
    accuracies = zip(*(find_numbers(PERCENTAGE, output, 4) for output in outputs), strict=True)
    names = ["The 500 clean images", "All images", "Correctly labeled images (oracle)", "Images with learned weights"]
    report.print_table(["Softmax regression trained on", "Test accuracy (%)"], zip(names, map(format_range, accuracies), strict=True))
    scores = [find_numbers(r"F1\D*(\d\.\d+)", output, 1)[0] for output in outputs]
    print(f"Seeds: {options.seeds}. The F1 score of finding the wrong labels is {format_range(scores, 2)}. "
          f"A run takes {report.number(seconds)} s.")


def mesh(options: argparse.Namespace) -> None:
    unused = options.scratch / "mesh.png"
    rows: list[list[report.Cell]] = []
    for name, chart, every, fraction in [("Every step", options.chart or unused, 1, 1), ("Every tenth step", unused, 10, 1),
                                         ("Every step, sending a tenth of the bytes", unused, 1, 0.067)]:
        accuracies = find_numbers(PERCENTAGE, run("train_mesh", chart, every, fraction), 6)[:3]
        rows.append([name, f"`{every} {fraction}`", *accuracies])
    report.print_table(["Exchanges", "`EVERY PART`", "Centralized (%)", "IID data (%)", "One or two classes per agent (%)"], rows)


def wordnet(options: argparse.Namespace) -> None:
    rows = []
    for name, arguments, seeds in [("Default (five dimensions)", [], options.seeds), ("`--euclidean`", ["--euclidean"], 1),
                                   ("`--dim 10`", ["--dim", "10"], 1)]:
        output = run("embed_wordnet", "--threads", 1, "--runs", seeds, *arguments)
        # A seed's line holds the seed, mean rank, MAP, seconds and throughput.
        ranks, precisions, seconds = (find_numbers(rf"^\d+(?: +[\d.]+){{{column}}} +(\d+\.\d+)", output, seeds) for column in range(3))
        rows.append((name, seeds, format_range(ranks, 3), format_range(precisions, 3), statistics.median(seconds)))
    report.print_table(["Options", "Seeds", "Mean rank", "MAP", "Seconds per run"], rows)


def main() -> None:
    tables = {table.__name__: table for table in (fashion, labels, mesh, wordnet)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", choices=list(tables))
    parser.add_argument("--seeds", type=int, choices=range(1, 100), default=3, metavar="N", help="runs of a table's main case (3)")
    parser.add_argument("--chart", metavar="PNG", help="where to write the learning curves of `mesh`")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        options.scratch = Path(scratch)
        tables[options.table](options)


if __name__ == "__main__":
    main()
