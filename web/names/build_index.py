# SPDX-License-Identifier: AGPL-3.0-or-later
"""Build the index that the name search page loads: one vector of trigram counts for each mammal of ../mammals/pairs.tsv.

    python3 web/names/build_index.py [FILE]    # by default, mammals.index beside this script
"""
from __future__ import annotations

import pathlib
import sys

import numpy

import spiraltorch

BUCKETS = 256


def embed(name: str) -> list[int]:
    """Count the byte trigrams of a name in hashed buckets. page.js has the same function."""
    padded = f"  {name.lower()} ".encode()
    counts = [0] * BUCKETS
    for start in range(len(padded) - 2):
        counts[int.from_bytes(padded[start:start + 3], "big") * 0x9E3779B1 >> 24 & 0xFF] += 1
    return counts


def main() -> None:
    folder = pathlib.Path(__file__).parent
    lines = (folder.parent / "mammals" / "pairs.tsv").read_text(encoding="utf-8").splitlines()
    names = sorted({name for line in lines if not line.startswith("#") for name in line.split("\t")})
    index = spiraltorch.Index(numpy.array([embed(name) for name in names], "uint8"), ids=names, metric="cosine")
    index.save(sys.argv[1] if len(sys.argv) > 1 else folder / "mammals.index")


if __name__ == "__main__":
    main()
