#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Semantic search: finds the lines of a file that are closest in meaning to a question, with MiniLM and spiraltorch.nearest.

The model, 90 MB, is downloaded once. Needs: pip install numpy huggingface_hub tokenizers, and spiraltorch.
"""
import argparse
import pathlib

import spiraltorch as st

SOME_LINES = ["The kitten sleeps in the sun.", "Interest rates rose again in March.", "Boil the noodles for eight minutes.",
              "The train to Oslo leaves at noon.", "A storm is coming from the west.", "He repaired the bicycle's chain."]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("questions", nargs="*", default=["How do I cook pasta?", "Will it rain?"])
    parser.add_argument("--file", type=pathlib.Path, help="UTF-8 text with one sentence per line (default: six built-in sentences)")
    parser.add_argument("--model", default="sentence-transformers/all-MiniLM-L6-v2", help="a name on huggingface.co, or a folder")
    parser.add_argument("-k", type=int, default=3, help="the number of lines to print for each question")
    given = parser.parse_args()
    lines = SOME_LINES if given.file is None else given.file.read_text(encoding="utf-8-sig", errors="replace").splitlines()
    lines = [line for line in lines if line.strip()]
    model = st.models.load(given.model)
    scores, rows = st.nearest(model.embed(given.questions), model.embed(lines), min(given.k, len(lines)), metric="dot")
    for question, best_scores, best_rows in zip(given.questions, scores, rows, strict=True):
        print(question)
        for score, row in zip(best_scores, best_rows, strict=True):
            print(f"  {score:5.2f}  {lines[row]}")


if __name__ == "__main__":
    main()
