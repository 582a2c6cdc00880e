#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times Hugging Face transformers on SpiralTorch and on PyTorch: the best CPU time of interleaved calls, in float32 on one thread.

usage: PYTHONPATH=build/release/python python3 bench/transformers_library.py [MODEL...] [--tasks TASK...] [--rounds N]
Needs: pip install torch transformers. The models, 1.7 GB, are downloaded once.

Each library runs in a process of its own. "differs" is the largest difference of the results, divided by their largest magnitude.
"""
from __future__ import annotations

import argparse
import importlib
import multiprocessing
import time
import typing

import numpy

MODELS = {
    "bert": ("sentence-transformers/all-MiniLM-L6-v2", "AutoModel"),
    "distilbert": ("distilbert/distilbert-base-uncased-finetuned-sst-2-english", "AutoModelForSequenceClassification"),
    "gpt2": ("distilbert/distilgpt2", "AutoModelForCausalLM"),
    "llama": ("HuggingFaceTB/SmolLM2-135M-Instruct", "AutoModelForCausalLM"),
    "t5": ("google-t5/t5-small", "AutoModelForSeq2SeqLM"),
    "vit": ("google/vit-base-patch16-224", "AutoModelForImageClassification"),
    "whisper": ("openai/whisper-tiny", "AutoModelForSpeechSeq2Seq"),
}
TASKS = ["forward", "greedy", "beam", "train"]
TOKENS, NEW_TOKENS, BEAMS = 64, 16, 3


def tasks_of(name: str, is_ours: bool) -> dict[str, typing.Callable[[], typing.Any]]:
    """Load a model, and return a function for each task that it has."""
    if is_ours:
        importlib.import_module("spiraltorch").as_torch()
    torch, transformers = importlib.import_module("torch"), importlib.import_module("transformers")
    torch.set_num_threads(1)
    transformers.logging.set_verbosity_error()
    transformers.logging.disable_progress_bar()
    model = getattr(transformers, MODELS[name][1]).from_pretrained(MODELS[name][0], dtype=torch.float32)
    random = numpy.random.default_rng(0)
    ids = torch.tensor(random.integers(1000, 20000, (2, TOKENS)))
    shape = {"vit": (1, 3, 224, 224), "whisper": (1, 80, 3000)}.get(name)
    inputs = ids if shape is None else torch.tensor(random.standard_normal(shape, "float32"))
    labels = {} if name == "bert" else {"labels": ids[:len(inputs), 0] % 2 if name in ("distilbert", "vit") else ids[:len(inputs)]}
    optimizer = torch.optim.AdamW(model.parameters(), lr=1e-5)

    def train() -> typing.Any:
        optimizer.zero_grad()
        loss = model(inputs, **labels)[0].square().mean()
        loss.backward()
        optimizer.step()
        return loss.detach()

    def generate(beams: int) -> typing.Any:
        return model.generate(inputs[:1, :16] if shape is None else inputs, min_new_tokens=NEW_TOKENS, max_new_tokens=NEW_TOKENS,
                              do_sample=False, num_beams=beams)

    decoder = {"decoder_input_ids": labels["labels"]} if model.config.is_encoder_decoder else {}
    generating = {"greedy": lambda: generate(1), "beam": lambda: generate(BEAMS)} if model.can_generate() else {}
    return {"forward": torch.no_grad()(lambda: model(inputs, **decoder)[0]), **generating, "train": train}


def serve(pipe: typing.Any, name: str, is_ours: bool) -> None:
    """Run each task that the pipe names, and send its time and a sample of its result."""
    tasks = tasks_of(name, is_ours)
    pipe.send(list(tasks))
    for task in iter(pipe.recv, None):
        start = time.process_time()
        result = tasks[task]()
        pipe.send((time.process_time() - start, result.flatten()[:10000].numpy().astype(float)))


def compare(name: str, wanted: list[str], rounds: int) -> None:
    pipes = []
    for is_ours in (True, False):
        near, far = multiprocessing.Pipe()
        multiprocessing.get_context("spawn").Process(target=serve, args=(far, name, is_ours), daemon=True).start()
        far.close()
        pipes.append(near)
    available, _ = (pipe.recv() for pipe in pipes)
    for task in (task for task in available if task in wanted):
        runs = [[(pipe.send(task), pipe.recv())[1] for pipe in pipes] for _ in range(rounds)]  # type: ignore[func-returns-value]
        ours, theirs = (min(run[side][0] for run in runs) for side in (0, 1))
        found, expected = (result for _, result in runs[0])
        differs = abs(found - expected).max() / abs(expected).max()
        print(f"{name:11}{task:8}{ours * 1e3:9.0f}{theirs * 1e3:9.0f}{ours / theirs:7.2f}{differs:9.0e}", flush=True)
    for pipe in pipes:
        pipe.send(None)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="*", metavar="MODEL", default=list(MODELS), help=", ".join(MODELS))
    parser.add_argument("--tasks", nargs="+", choices=TASKS, default=TASKS)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    print(f"{'model':11}{'task':8}{'ms':>9}{'PyTorch':>9}{'ratio':>7}{'differs':>9}")
    for name in options.models:
        compare(name, options.tasks, options.rounds)


if __name__ == "__main__":
    main()
