#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Times Hugging Face transformers on SpiralTorch and on PyTorch: the best CPU time of interleaved calls, in float32 on one thread.

usage: PYTHONPATH=build/release/python python3 bench/inference/transformers_library.py [MODEL...] [--tasks TASK...] [--rounds N]
Needs: pip install torch transformers. The models, 1.7 GB, are downloaded once.

Each library runs in a separate process. The error is the largest difference of the results, divided by their largest magnitude.
"""
from __future__ import annotations

import argparse
import gc
import importlib
import multiprocessing
import sys
import time
import typing
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import report

MODELS = {
    "bert": ("sentence-transformers/all-MiniLM-L6-v2", "AutoModel"),
    "distilbert": ("distilbert/distilbert-base-uncased-finetuned-sst-2-english", "AutoModelForSequenceClassification"),
    "gpt2": ("distilbert/distilgpt2", "AutoModelForCausalLM"),
    "llama": ("HuggingFaceTB/SmolLM2-135M-Instruct", "AutoModelForCausalLM"),
    "t5": ("google-t5/t5-small", "AutoModelForSeq2SeqLM"),
    "vit": ("google/vit-base-patch16-224", "AutoModelForImageClassification"),
    "whisper": ("openai/whisper-tiny", "AutoModelForSpeechSeq2Seq"),
}
TASKS = {"forward": "Forward pass", "greedy": "Greedy search", "beam": "Beam search", "train": "Training step"}
TOKENS, NEW_TOKENS, BEAMS = 64, 16, 3


def tasks_of(name: str) -> dict[str, typing.Callable[[], typing.Any]]:
    """Load a model, and return a function for each task that it has."""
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
    optimizer = torch.optim.AdamW(model.parameters(), lr=1e-5, fused=True)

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


def serve(pipe: typing.Any, is_ours: bool) -> None:
    """For each model named on the pipe, send its tasks. Then run each task named, and send its time and a sample of its result."""
    if is_ours:
        importlib.import_module("spiraltorch").as_torch()
    for name in iter(pipe.recv, None):
        tasks = tasks_of(name)
        pipe.send(list(tasks))
        for task in iter(pipe.recv, None):
            start = time.process_time()
            result = tasks[task]()
            pipe.send((time.process_time() - start, result.flatten()[:10000].numpy().astype(float)))
        tasks.clear()
        gc.collect()


def start_server(is_ours: bool) -> typing.Any:
    near, far = multiprocessing.Pipe()
    multiprocessing.get_context("spawn").Process(target=serve, args=(far, is_ours), daemon=True).start()
    far.close()
    return near


def request(pipe: typing.Any, message: str) -> typing.Any:
    pipe.send(message)
    return pipe.recv()


def compare(pipes: list[typing.Any], name: str, wanted: list[str], rounds: int) -> dict[str, tuple[float, float, float]]:
    """Return SpiralTorch's seconds, the speedup and the error of each wanted task that the model has."""
    report.progress(name)
    available, _ = (request(pipe, name) for pipe in pipes)
    results = {}
    for task in (task for task in available if task in wanted):
        runs = [[request(pipe, task) for pipe in pipes] for _ in range(rounds)]
        ours, theirs = (min(run[side][0] for run in runs) for side in (0, 1))
        found, expected = (result for _, result in runs[0])
        error = abs(found - expected).max() / abs(expected).max()
        if not error < 1e-3:
            raise SystemExit(f"{name}, {task}: the result differs from PyTorch's")
        results[task] = ours, theirs / ours, error
    for pipe in pipes:
        pipe.send(None)
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="*", metavar="MODEL", default=list(MODELS), help=", ".join(MODELS))
    parser.add_argument("--tasks", nargs="+", choices=list(TASKS), default=list(TASKS))
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if not set(options.models) <= set(MODELS):
        parser.error(f"MODEL is one of {', '.join(MODELS)}")
    pipes = [start_server(is_ours) for is_ours in (True, False)]
    results = {MODELS[name][0].partition("/")[2]: compare(pipes, name, options.tasks, options.rounds) for name in options.models}
    cases = {f"{model}, {TASKS[task].lower()}": result for model, tasks in results.items() for task, result in tasks.items()}
    if not cases:
        parser.error("none of these models has any of these tasks")
    rows = [[model, *(f"{report.number(tasks[task][1])}x ({report.number(tasks[task][0] * 1e3)} ms)" if task in tasks else None
                      for task in options.tasks)] for model, tasks in results.items()]
    report.print_versions("torch", "transformers")
    report.print_table(["Model", *(TASKS[task] for task in options.tasks)], rows)
    print(f"The largest error is {max(error for _, _, error in cases.values()):.0e}.")
    report.print_summary({name: speedup for name, (_, speedup, _) in cases.items()})


if __name__ == "__main__":
    main()
