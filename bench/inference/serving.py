#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Benchmarks what a server does with pretrained models: best CPU time of interleaved calls on one thread, with verified results.

usage: PYTHONPATH=build/release/python python3 bench/inference/serving.py [embed] [gpt2] [llama] [threads] [--rounds N]
Needs: pip install onnxruntime torch transformers. The models, 1 GB, are downloaded once.
`threads` measures elapsed time, and needs two idle cores.
"""
from __future__ import annotations

import argparse
import concurrent.futures
import functools
import importlib
import itertools
import multiprocessing
import sys
import time
from pathlib import Path
from typing import Any, Callable, Iterator, NamedTuple, Sequence

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import numpy
import report

import spiraltorch as st

MINILM, GPT2, SMOLLM2 = "sentence-transformers/all-MiniLM-L6-v2", "openai-community/gpt2", "HuggingFaceTB/SmolLM2-135M-Instruct"
SENTENCES = ["The harbor was quiet before the fishing boats returned with the morning tide.",
             "Interest rates rose again in March, and analysts expect mortgages to follow.",
             "Boil the noodles for eight minutes, then rinse them under cold water.",
             "A storm is moving in from the west, bringing heavy rain to the coast.",
             "She repaired the chain of the bicycle and rode home through the park."]


class Result(NamedTuple):
    task: str
    seconds: float
    baseline: str
    baseline_seconds: float
    peers: tuple[str, ...] = ()  # the distributions that the baseline runs on; none if it is SpiralTorch or a hardware limit


def paragraphs(count: int) -> list[str]:
    """Texts of 5 to 8 sentences, which is 80 to 130 tokens."""
    return [" ".join(SENTENCES[(number + i) % len(SENTENCES)] for i in range(5 + (number + 1) % 4)) for number in range(count)]


def best_times(calls: Sequence[Callable[[], Any]], rounds: int, clock: Callable[[], float] = time.process_time) -> list[float]:
    times = numpy.empty((rounds, len(calls)))
    for turn, (number, call) in itertools.product(range(rounds), enumerate(calls)):
        start = clock()
        call()
        times[turn, number] = clock() - start
    return [float(best) for best in times.min(0)]


def onnx_embedder(tokenizer: Any) -> Callable[[list[str], int], Any]:
    """MiniLM in float32 with all of ONNX Runtime's graph optimizations. Texts are sorted by length and run in padded batches."""
    runtime, hub = importlib.import_module("onnxruntime"), importlib.import_module("huggingface_hub")
    options = runtime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = runtime.InferenceSession(hub.hf_hub_download("Xenova/all-MiniLM-L6-v2", "onnx/model.onnx"), options)

    def embed(texts: list[str], batch: int) -> Any:
        tokens, vectors = [tokenizer.encode(text).ids for text in texts], numpy.empty((len(texts), 384), "float32")
        order = sorted(range(len(texts)), key=lambda number: len(tokens[number]))
        for first in range(0, len(order), batch):
            rows = order[first:first + batch]
            ids = numpy.array([tokens[row] + [0] * (len(tokens[rows[-1]]) - len(tokens[row])) for row in rows])
            mask = (ids != 0).astype("int64")
            hidden = session.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": 0 * ids})[0]
            vectors[rows] = (mask[:, None].astype("float32") @ hidden)[:, 0]
        return vectors / numpy.linalg.norm(vectors, axis=1, keepdims=True)

    return embed


def embed(rounds: int) -> Iterator[Result]:
    model = st.models.load(MINILM)
    theirs = onnx_embedder(model.tokenizer)
    cases = [("a query", ["how do i cook pasta?"], 30), ("a paragraph", paragraphs(1), 6), ("32 paragraphs", paragraphs(32), 1)]
    for name, texts, repeats in cases:
        numpy.testing.assert_allclose(model.embed(texts), theirs(texts, 32), atol=1e-5)
        peers = [functools.partial(theirs, texts, batch) for batch in (1, 4, 32) if batch <= len(texts)]
        ours, *baselines = best_times([functools.partial(model.embed, texts), *peers], rounds * repeats)
        tokens = sum(len(model.tokenizer.encode(text).ids) for text in texts)
        yield Result(f"MiniLM, {name} ({tokens:,} tokens)", ours, "ONNX Runtime", min(baselines), ("onnxruntime",))


def decoding(model: Any, prompt: list[int], count: int) -> Callable[[], Any]:
    """Return a function that generates one more token of a stream, after its prompt has been read."""
    token = model.tokenizer.encode(" the").ids[0]  # is sampled as any other, and is never the end of the text
    stream = model.stream(prompt, count + 1, temperature=0, logit_bias={token: 1000})
    next(stream)
    return functools.partial(next, stream)


def gpt2(rounds: int) -> Iterator[Result]:
    model, count = st.models.load(GPT2), 4 * rounds
    matrices = [weight.detach().numpy() for name, weight in model.named_parameters() if weight.ndim == 2 and "wpe" not in name]
    rows = [st.from_numpy(matrix.reshape(-1, 768)) for matrix in matrices]
    ones = st.ones(768)
    readers = {"NumPy's max": lambda: [matrix.view("uint64").max() for matrix in matrices],
               "SpiralTorch's dot products": lambda: [st.nn.functional.linear(ones, matrix) for matrix in rows]}
    early, late, *reads = best_times([*(decoding(model, [464] * length, count) for length in (20, 900)), *readers.values()], count)
    megabytes = sum(matrix.nbytes for matrix in matrices) / 1e6
    for name, read in zip(readers, reads, strict=True):
        yield Result("GPT-2, a token", early, f"One read of its {megabytes:.0f} MB by {name}", read)
    yield Result("GPT-2, a token at position 900", late, "A token at position 20", early)
    four, one = best_times([functools.partial(model.generate, [[464]] * size, 8, temperature=0) for size in (4, 1)], rounds)
    yield Result("GPT-2, a step for 4 prompts", four / 8, "A step for 1 prompt", one / 8)


def llama(rounds: int) -> Iterator[Result]:
    torch, transformers = importlib.import_module("torch"), importlib.import_module("transformers")
    torch.set_num_threads(1)
    peer, count = transformers.AutoModelForCausalLM.from_pretrained(SMOLLM2, dtype=torch.float32), 24
    models = {dtype: st.models.load(SMOLLM2, dtype=dtype) for dtype in ("bfloat16", "float32")}
    prompt = models["float32"].tokenizer.encode("The sea at night is").ids
    calls = [functools.partial(model.generate, prompt, count, temperature=0) for model in models.values()]
    calls.append(torch.inference_mode()(lambda: peer.generate(torch.tensor([prompt]), max_new_tokens=count, do_sample=False)[0].tolist()))
    results = [call() for call in calls]
    if results != [results[0]] * 3 or len(results[0]) != len(prompt) + count:
        raise SystemExit(f"the generated tokens differ: {results}")
    *ours, theirs = best_times(calls, rounds)
    for dtype, seconds in zip(models, ours, strict=True):
        yield Result(f"SmolLM2-135M in {dtype}, a token", seconds / count, "transformers on PyTorch, float32", theirs / count,
                     ("torch", "transformers"))


@functools.cache
def shared_model() -> Any:
    st.set_num_threads(1)
    return st.models.load(MINILM)


def embed_paragraphs(count: int) -> bytes:
    return b"".join(shared_model().embed(text).tobytes() for text in paragraphs(count))


def threads(rounds: int) -> Iterator[Result]:
    expected, count = embed_paragraphs(16), 16

    def run(pool: concurrent.futures.Executor) -> None:
        if list(pool.map(embed_paragraphs, [count, count])) != [expected, expected]:
            raise SystemExit("the embeddings differ")

    with concurrent.futures.ThreadPoolExecutor(2) as in_threads, \
            concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context("spawn")) as in_processes:
        times = best_times([functools.partial(run, pool) for pool in (in_threads, in_processes)], 2 * rounds + 1, time.perf_counter)
    yield Result("MiniLM on two threads, a paragraph", times[0] / (2 * count), "Two processes", times[1] / (2 * count))


def main() -> None:
    tables = {table.__name__: table for table in (embed, gpt2, llama, threads)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="*", metavar="TABLE", help=f"{', '.join(tables)}; all by default")
    parser.add_argument("--rounds", type=int, default=5, choices=range(1, 31), metavar="N")
    given = parser.parse_args()
    if not set(given.tables) <= set(tables):
        parser.error(f"TABLE is one of {', '.join(tables)}")
    st.set_num_threads(1)
    results = [result for table in given.tables or tables for result in tables[table](given.rounds)]
    compared = [result for result in results if result.peers]
    header = ["Task", "SpiralTorch (ms)", "Baseline", "Baseline (ms)"]
    if compared:
        report.print_versions(*sorted({peer for result in compared for peer in result.peers}))
        report.print_table([*header, "Speedup"], [(task, ours * 1e3, baseline, theirs * 1e3, theirs / ours)
                                                  for task, ours, baseline, theirs, _ in compared])
        report.print_slower({result.task: result.baseline_seconds / result.seconds for result in compared})
    if len(compared) < len(results):
        report.print_table([*header, "Time / baseline's"], [(task, ours * 1e3, baseline, theirs * 1e3, ours / theirs)
                                                            for task, ours, baseline, theirs, peers in results if not peers])


if __name__ == "__main__":
    main()
