#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures what it costs to deploy one embedding model: installed size, peak memory, and CPU time until the first result.

usage: python3 bench/inference/startup.py [--rounds N]
Needs Linux, micromamba, huggingface_hub, and a build with Python in ST_BUILD (default: build/release). Each way to run the model gets an
environment of its own, with conda-forge's Python. The first run installs these, 4 GB, into ST_BENCH_DATA.
"""
from __future__ import annotations

import argparse
import importlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report

BUILD = Path(os.environ.get("ST_BUILD") or report.ROOT / "build/release")
FOLDER = Path(os.environ.get("ST_BENCH_DATA") or Path.home() / ".cache/spiraltorch/bench-data") / "startup"
PYTHON, PYTORCH = "python=3.12", "pytorch=2.13.0"  # the newest that conda-forge builds with both MKL and OpenBLAS
TOKENIZERS, ONNX_RUNTIME = "tokenizers==0.23.3", "onnxruntime==1.32.0"
LIBRARIES = ("sentence-transformers==6.4.0", "transformers==5.27.1", TOKENIZERS)
TEXT = "The harbor was quiet before the fishing boats returned with the morning tide."

# Each program sets `vector` to the embedding of `text`. `model` is the model's folder, and `exported` its ONNX file.
SENTENCE_TRANSFORMERS = """
from sentence_transformers import SentenceTransformer
vector = SentenceTransformer(model, device="cpu").encode(text)
"""
MODELS = """
import spiraltorch
vector = spiraltorch.models.load(model).embed([text])[0]
"""
ONNX = """
import numpy, onnxruntime, tokenizers
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
tokenizer = tokenizers.Tokenizer.from_file(model + "/tokenizer.json")
tokenizer.no_padding()
ids = numpy.array([tokenizer.encode(text).ids])
inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": numpy.zeros_like(ids)}
vector = onnxruntime.InferenceSession(exported, options).run(None, inputs)[0][0].mean(0)
vector /= numpy.linalg.norm(vector)
"""
# The kernel's ru_maxrss would include the memory of the parent process.
MEASURED = """
import sys, time
model, exported, text = sys.argv[1:]
{}
seconds = time.process_time()
import json
peak = next(int(line.split()[1]) * 1024 for line in open("/proc/self/status") if line.startswith("VmHWM"))
print(json.dumps({{"seconds": seconds, "peak": peak, "vector": vector.tolist()}}))
"""


class Deployment(NamedTuple):
    name: str
    folder: str
    program: str
    from_pypi: tuple[str, ...]
    from_conda: tuple[str, ...] = ()


DEPLOYMENTS = [
    Deployment("sentence-transformers on SpiralTorch", "spiraltorch", SENTENCE_TRANSFORMERS, LIBRARIES),
    Deployment("The same on PyTorch with OpenBLAS", "openblas", SENTENCE_TRANSFORMERS, LIBRARIES, (f"{PYTORCH}=cpu_generic*",)),
    Deployment("The same on PyTorch with MKL", "mkl", SENTENCE_TRANSFORMERS, LIBRARIES, (f"{PYTORCH}=cpu_mkl*",)),
    Deployment("`spiraltorch.models`", "spiraltorch-models", MODELS, ("numpy", TOKENIZERS)),
    Deployment("ONNX Runtime, with an exported model", "onnx", ONNX, (ONNX_RUNTIME, TOKENIZERS)),
]


def run(*command: str | Path) -> str:
    variables = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    variables |= {"OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1", "TOKENIZERS_PARALLELISM": "false", "HF_HUB_OFFLINE": "1"}
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{command[0]} failed:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def install_spiraltorch(prefix: Path) -> None:
    """Install what the wheel has, from the build: the package, the CLI and wgpu-native."""
    packages = next(prefix.glob("lib/python3.??/site-packages"))
    run("cmake", "--install", BUILD, "--component", "python", "--strip", "--prefix", packages)
    run("strip", "-o", prefix / "bin/spiraltorch", BUILD / "spiraltorch")
    for library in report.ROOT.glob("build/wgpu/*.so"):
        run("strip", "--strip-unneeded", "-o", packages / "spiraltorch" / library.name, library)


def prepare(deployment: Deployment) -> Path:
    """Create the environment unless it exists with the same packages, and return its folder. SpiralTorch is always installed again."""
    prefix, uses_spiraltorch = FOLDER / deployment.folder, deployment.folder.startswith("spiraltorch")
    stamp, wanted = prefix / "installed", " ".join([PYTHON, *deployment.from_conda, *deployment.from_pypi])
    is_current = stamp.is_file() and stamp.read_text(encoding="utf-8") == wanted
    if not is_current:
        report.progress(f"Installing {wanted} into {prefix}")
        shutil.rmtree(prefix, ignore_errors=True)
        run("micromamba", "create", "-y", "--no-pyc", "-p", prefix, "--override-channels", "-c", "conda-forge", PYTHON,
            *deployment.from_conda)
    if uses_spiraltorch:
        install_spiraltorch(prefix)
    if not is_current and deployment.from_pypi:
        wheels: list[Path] = []
        if uses_spiraltorch and deployment.program == SENTENCE_TRANSFORMERS:
            run(prefix / "bin/python", "-m", "spiraltorch", "--write-torch-wheel", prefix / "wheels")
            wheels += (prefix / "wheels").iterdir()
        uv = run("sh", report.ROOT / "tools/get_uv.sh")
        run(uv, "pip", "install", "--python", prefix / "bin/python", *wheels, *deployment.from_pypi)
    if any(prefix.glob("lib/python3.??/site-packages/nvidia*")):
        sys.exit(f"{prefix} has a CUDA build of PyTorch instead of the CPU build")
    stamp.write_text(wanted, encoding="utf-8")
    return prefix


def installed_bytes(prefix: Path) -> int:
    """Return the size without bytecode, conda's records, and the headers and static libraries that only a compiler needs."""
    total = 0
    for folder, inner, files in os.walk(prefix):
        inner[:] = set(inner) - {"__pycache__", "conda-meta", "include"}
        total += sum(os.lstat(os.path.join(folder, name)).st_size for name in files if not name.endswith(".a"))
    return total


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=10, help="the number of processes for each row (default: 10)")
    rounds = parser.parse_args().rounds
    if rounds < 1:
        parser.error("--rounds must be at least 1")
    if shutil.which("micromamba") is None:
        sys.exit("micromamba is missing; it installs conda-forge's CPU build of PyTorch")
    hub = importlib.import_module("huggingface_hub")
    model = hub.snapshot_download("sentence-transformers/all-MiniLM-L6-v2", allow_patterns=["*.json", "vocab.txt", "model.safetensors"])
    exported = hub.hf_hub_download("Xenova/all-MiniLM-L6-v2", "onnx/model.onnx")
    interpreter = installed_bytes(prepare(Deployment("Python", "python", "", ())))
    prefixes = [prepare(each) for each in DEPLOYMENTS]
    results: list[list[dict[str, Any]]] = [[] for _ in DEPLOYMENTS]
    for _ in range(1 + rounds):  # the first round writes the bytecode
        for deployment, prefix, runs in zip(DEPLOYMENTS, prefixes, results, strict=True):
            runs.append(json.loads(run(prefix / "bin/python", "-I", "-c", MEASURED.format(deployment.program), model, exported, TEXT)))
    expected = results[1][0]["vector"]
    error = max(abs(value - other) for runs in results for value, other in zip(runs[-1]["vector"], expected, strict=True))
    if not error < 1e-5:
        sys.exit(f"the embeddings differ by {error}")
    peers = [pin.replace("==", " ") for pin in (*LIBRARIES[:2], ONNX_RUNTIME)]
    report.print_versions(others=[PYTHON.replace("=", " "), f"conda-forge's CPU builds of {PYTORCH.replace('=', ' ')}", *peers])
    rows: list[list[report.Cell]] = []
    for deployment, prefix, (_, *runs) in zip(DEPLOYMENTS, prefixes, results, strict=True):
        size, peak = installed_bytes(prefix) - interpreter, min(each["peak"] for each in runs)
        rows.append([deployment.name, round(size / 1e6), round(peak / 1e6), min(each["seconds"] for each in runs)])
    report.print_table(["MiniLM embeds one sentence", "Installed (MB)", "Peak memory (MB)", "First result (s)"], rows)


if __name__ == "__main__":
    main()
