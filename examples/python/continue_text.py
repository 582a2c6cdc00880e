#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Generates text with GPT-2, without PyTorch. The model, 350 MB, is downloaded once.

Needs: pip install numpy huggingface_hub tokenizers, and spiraltorch.
"""
import argparse

import spiraltorch as st


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("text", nargs="?", default="The sea at night")
    parser.add_argument("--model", default="distilbert/distilgpt2", help="a name on huggingface.co, or a folder")
    parser.add_argument("--tokens", type=int, default=40)
    parser.add_argument("--seed", type=int, help="the same seed gives the same text")
    given = parser.parse_args()
    model = st.models.load(given.model)
    print(model.generate(given.text, given.tokens, temperature=0.8, top_p=0.95, repetition_penalty=1.2, seed=given.seed))


if __name__ == "__main__":
    main()
