# SPDX-License-Identifier: AGPL-3.0-or-later
"""The tensor kernels under compilers that need no GPU: NVIDIA's, naga's Metal and HLSL back ends, and the browsers' Tint."""

import collections
import re
import shutil
import subprocess

import pytest

from project_paths import BUILD

PRODUCTS = [f"product-{tile}{terms}" for tile in ("256-8-8", "64-8-8", "64-4-16") for terms in ("", "-nested")]
OTHERS = ["map-reals", "map-gelu_gradient", "map-integers", "dropout", "update-adam", "reduce-dot", "reduce-argmax", "gather", "scatter"]
OTHERS += ["depthwise", "depthwise-transposed"]
OTHERS += ["cache_tokens", "gated_row", "gated_row-halves", "map-halves"]
OTHERS += ["scatter_sorted", "scan-sum", "scan-integers", "scan-logsumexp", "scan-linear", "few_rows-1", "few_rows-8"]
ATTENTION = [f"attention-{kind}{width}" for kind in range(4) for width in ("", "-widest")] + ["attention-pieces", "attention-merge"]
NAMES = PRODUCTS + ATTENTION + OTHERS + [f"rows-{kind}" for kind in (*range(8), "partials", "pieces")]


@pytest.fixture(scope="module")
def texts(tmp_path_factory):
    folder = tmp_path_factory.mktemp("texts")
    subprocess.run([BUILD / "tests/nvrtc/tensor_texts", folder], check=True)
    assert {path.stem for path in folder.iterdir()} == set(NAMES)
    return folder


def opcode_of(line):
    return re.sub(r"^@\S+ ", "", line).split(" ")[0].split(".")[0]


def ffma_share(listing, ffmas_per_step):
    """The share of FFMA among the instructions of one step of the loop over terms, which is the loop that has barriers."""
    labels = {label: place for place, (label, _) in enumerate(listing) if label}
    loops = []
    for end, (_, line) in enumerate(listing):
        jump = re.search(r"BRA.*\((\.L_\w+)\)", line)
        if jump and labels[jump[1]] < end:
            loops.append(collections.Counter(opcode_of(text) for _, text in listing[labels[jump[1]] : end + 1] if text))
    step = min((loop for loop in loops if loop["BAR"] and loop["FFMA"]), key=collections.Counter.total)
    if step["FFMA"] < ffmas_per_step:  # the inner loop is not fully unrolled
        inner = min((loop for loop in loops if loop["FFMA"] == step["FFMA"]), key=collections.Counter.total)
        return ffmas_per_step / (step.total() + (ffmas_per_step // step["FFMA"] - 1) * inner.total())
    return step["FFMA"] / step.total()


@pytest.mark.parametrize("name", NAMES)
def test_registers_and_instructions(compiler, texts, name):
    kernel = compiler.compile((texts / f"{name}.cu").read_text(encoding="utf-8"), "sm_86")
    assert kernel.spilled == 0 and " 0 bytes stack frame" in kernel.log, kernel.log
    assert kernel.registers <= (240 if name in ATTENTION else 128 if name in PRODUCTS else 64) and kernel.shared <= 16384, kernel.log
    if compiler.disassembler is None:
        pytest.skip("nvdisasm is missing")
    listing = compiler.instructions(kernel)
    assert not [line for _, line in listing if opcode_of(line) in ("DFMA", "DMUL", "DADD", "DSETP") or ".F64" in line]
    if name == "product-256-8-8":
        assert ffma_share(listing, 8 * 8 * 8) >= 0.75


def test_pascal(older_compiler, texts):
    assert older_compiler.compile((texts / "map-reals.cu").read_text(encoding="utf-8"), "sm_61").spilled == 0


@pytest.mark.parametrize("validator", ["naga", "tint"])
def test_validators(texts, tmp_path, validator):
    if shutil.which(validator) is None:
        pytest.skip(f"{validator} is not on PATH")
    for name in NAMES:
        output = tmp_path / f"{name}.metal"
        for_naga = [output, tmp_path / f"{name}.hlsl", "--metal-version", "2.3", "--shader-model", "60"]
        options = for_naga if validator == "naga" else ["--format=wgsl", "-o", output]
        run = subprocess.run([validator, texts / f"{name}.wgsl", *options], capture_output=True, text=True, check=False)
        assert run.returncode == 0 and output.stat().st_size > 0, (name, run.stdout, run.stderr)
