#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Generates real embeddings for the vector search benchmarks, which call `load`.

The text is prose from the docstrings of the installed Python packages, and the model is all-MiniLM-L6-v2. All vectors have 384 float32
elements and norm 1. The queries come from paragraphs that are not in the database. The files are cached in $ST_BENCH_DATA/minilm,
by default in build/bench/data/minilm:

    rows.npy               one vector per token, which gives many real vectors for little computation
    paragraph_queries.npy  1,000 mean-pooled paragraphs
    token_queries.npy      1,000 tokens, distributed like the rows

100,000 rows take about 30 s of CPU time. Requires numpy, torch and transformers.
"""
import argparse
import os
import random
import re
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

MODEL = "sentence-transformers/all-MiniLM-L6-v2"
COLS, QUERIES, BATCH, LONGEST = 384, 1000, 16, 96
ROWS = 500_000  # enough for every benchmark at its default size
FOLDER = Path(os.environ.get("ST_BENCH_DATA") or Path(__file__).resolve().parents[2] / "build/bench/data") / "minilm"


def find_paragraphs() -> list[str]:
    """Return distinct paragraphs of prose, in a seeded random order."""
    found: dict[str, str] = {}
    for folder in (sysconfig.get_path("stdlib"), *(entry for entry in sys.path if entry.endswith("-packages"))):
        for path in sorted(Path(folder).rglob("*.py")):
            for docstring in path.read_text(encoding="utf-8", errors="replace").split('"""')[1::2]:
                for paragraph in re.split(r"\n\s*\n", docstring):
                    text = " ".join(paragraph.split())
                    if 120 <= len(text) <= 600 and len(re.sub("[a-z ]", "", text)) < 0.1 * len(text):
                        found.setdefault(text[:40], text)
    paragraphs = list(found.values())
    random.Random(0).shuffle(paragraphs)
    return paragraphs


def embed(paragraphs: list[str]) -> Iterator[Any]:
    """Yield the token vectors of each paragraph."""
    import torch
    import transformers
    tokenizer, model = transformers.AutoTokenizer.from_pretrained(MODEL), transformers.AutoModel.from_pretrained(MODEL)
    for first in range(0, len(paragraphs), 16 * BATCH):
        texts = sorted(paragraphs[first:first + 16 * BATCH], key=len)  # similar lengths need little padding
        for start in range(0, len(texts), BATCH):
            inputs = tokenizer(texts[start:start + BATCH], padding=True, truncation=True, max_length=LONGEST, return_tensors="pt")
            with torch.inference_mode():
                states = model(**inputs).last_hidden_state
            for tokens, mask in zip(states, inputs["attention_mask"], strict=True):
                yield tokens[mask.bool()].numpy()


def normalize(vectors: Any) -> Any:
    return vectors / np.linalg.norm(vectors, axis=-1, keepdims=True)


def generate(count: int) -> None:
    """Write the three files. rows.npy appears last, and only when it is complete."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / "rows.npy").unlink(missing_ok=True)
    embedded = embed(find_paragraphs())
    held_out = [next(embedded) for _ in range(QUERIES)]
    np.save(FOLDER / "paragraph_queries.npy", normalize(np.stack([tokens.mean(axis=0) for tokens in held_out])))
    np.save(FOLDER / "token_queries.npy", normalize(np.stack([tokens[len(tokens) // 2] for tokens in held_out])))
    partial = FOLDER / "rows.partial"
    rows = np.lib.format.open_memmap(partial, "w+", np.float32, (count, COLS))
    done = 0
    for tokens in embedded:
        taken = min(len(tokens), count - done)
        rows[done:done + taken] = normalize(tokens[:taken])
        done += taken
        if done == count:
            rows.flush()
            partial.replace(FOLDER / "rows.npy")
            return
    partial.unlink()
    sys.exit(f"the installed packages have text for only {done} rows; install more, or lower --rows")


def load(name: str, count: int) -> Any:
    """Return the first `count` vectors of "rows", "paragraph_queries" or "token_queries". Generate the files if they are missing."""
    rows = FOLDER / "rows.npy"
    needed = count if name == "rows" else 0
    if not rows.exists() or len(np.load(rows, mmap_mode="r")) < needed:
        print(f"generating embeddings in {FOLDER}", file=sys.stderr, flush=True)
        # A separate process keeps PyTorch and its threads out of the benchmark.
        subprocess.run([sys.executable, __file__, "--rows", str(max(needed, ROWS))], stdout=sys.stderr, check=True)
    return np.array(np.load(FOLDER / f"{name}.npy", mmap_mode="r")[:count])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=ROWS)
    generate(parser.parse_args().rows)


if __name__ == "__main__":
    main()
