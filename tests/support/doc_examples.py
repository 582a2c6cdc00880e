# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds the Python examples of the documentation, and runs them as doctests.

Tests ask for examples by topic, so moving or splitting a page changes one line of TOPICS.
tests/structure/test_doc_examples.py fails if a `>>>` example belongs to no topic, or if no test asks for a topic.
"""
import doctest
import re
from pathlib import Path
from typing import NamedTuple

from project_paths import ROOT

# Each source is a page, or PAGE#Heading for one section with its subsections. A topic's examples run in this order.
TOPICS = {
    "accelerate": ["docs/guide/accelerate.md"],
    "bilevel": ["docs/guide/research.md#Hyperparameter gradients", "docs/ml/research.md#Hyperparameter gradients"],
    "causal": ["docs/guide/research.md#Deadline-aware pipelines", "docs/ml/research.md#Deadline-aware pipelines"],
    "dask": ["docs/guide/large-data.md#Dask"],
    "embedding": ["docs/guide/research.md#Hierarchy embeddings"],
    "fft": ["docs/reference/fft.md"],
    "frft": ["CHANGELOG.md"],
    "filters": ["docs/guide/rolling.md"],
    "groups": ["docs/guide/groups.md", "docs/guide/large-data.md#Parquet files"],
    "inputs": ["docs/guide/python.md", "docs/guide/quantiles.md"],
    "names": ["examples/original_design.md"],
    "nearest": ["docs/guide/knn.md"],
    "graph": ["docs/reference/vector-index.md#A graph for scikit-learn"],
    "sparse": ["docs/guide/topk.md#Sparse matrices"],
    "planning": ["docs/tuning/planner.md"],
    "python": ["docs/guide/topk.md", "docs/guide/tuning.md", "docs/reference/interop.md#PyTorch"],
    "readme": ["README.md", "docs/guide/install.md"],
    "sampling": ["docs/guide/topk.md#Sampling tokens"],
    "sketch": ["docs/guide/large-data.md#Streams", "docs/guide/large-data.md#Sketches"],
    "spark": ["docs/guide/large-data.md#Spark"],
    "training": ["docs/guide/tensors.md"],
    "xarray": ["docs/reference/clusters.md#xarray"],
    "zspace": ["docs/ml/hyperbolic.md"],
}
FENCE_OR_HEADING = re.compile(r"^```(?P<language>\w*)\n(?P<code>.*?)^```$|^(?P<level>#+) (?P<title>[^\n]*)$", re.M | re.S)


class Block(NamedTuple):
    """Example code, with its file and the zero-based number of its first line."""

    text: str
    source: str
    line: int


def python_blocks(page: Path, heading: str = "") -> list[Block]:
    """The fenced Python blocks of a page, or of its section with that heading."""
    text = page.read_text(encoding="utf-8")
    blocks, section_level = [], 0
    for match in FENCE_OR_HEADING.finditer(text):
        if match["level"] and len(match["level"]) <= section_level:
            break
        if match["title"] == heading:
            section_level = len(match["level"])
        elif match["language"] == "python" and (section_level or not heading):
            blocks.append(Block(match["code"], str(page), text.count("\n", 0, match.start("code"))))
    return blocks


def page_examples(topic: str) -> list[Block]:
    """The Python blocks of a topic. Raises LookupError if one of its sources has none."""
    blocks = []
    for source in TOPICS[topic]:
        page, _, heading = source.partition("#")
        found = python_blocks(ROOT / page, heading)
        if not found:
            raise LookupError(f"{source} has no Python block: update TOPICS[{topic!r}] in {__file__}")
        blocks += found
    return blocks


def run_examples(blocks: list[Block], names: dict[str, object] | None = None, flags: int = 0) -> doctest.TestResults:
    """Runs the `>>>` examples in one namespace that starts as a copy of `names`. Prints failures, and returns (failed, attempted)."""
    runner = doctest.DocTestRunner(verbose=False, optionflags=flags)
    names = names or {}
    for block in blocks:
        test = doctest.DocTestParser().get_doctest(block.text, names, Path(block.source).name, block.source, block.line)
        runner.run(test, clear_globs=False)
        names = test.globs
    return doctest.TestResults(runner.failures, runner.tries)


def run_docstring(documented: object, flags: int = 0) -> doctest.TestResults:
    """Runs the examples of one docstring in an empty namespace. `doctest.testmod` runs those of a whole module."""
    return run_examples([Block(documented.__doc__, f"<docstring of {documented.__name__}>", 0)], flags=flags)
