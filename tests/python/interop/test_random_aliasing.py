# SPDX-License-Identifier: AGPL-3.0-or-later
"""Seeded random programs of copies, views, writes, gradients and optimizers end with the same tensors as in PyTorch.

Each statement is drawn for the tensors that PyTorch has at that point, and is dropped if PyTorch rejects it. The operands of elementwise
operators are made contiguous, since their results are row-major here, whereas PyTorch's keep the strides.
"""
import copy
import io
import random
from typing import Any

import numpy
import pytest

import spiraltorch as st

pytestmark = [pytest.mark.torch, pytest.mark.filterwarnings("ignore")]
torch = pytest.importorskip("torch")

SHAPES = [(6,), (2, 3), (4, 4), (2, 3, 4), (3, 2, 2)]
STATEMENTS = 30

# {x} is a tensor, {y} a new one of its shape, {leaf} one that requires a gradient, {order} any order of the axes of {x}, {stored} that in
# its memory, and {n} the statement's number. An expression is assigned to a new variable.
EXPRESSIONS = [
    "{y}", "{y}.transpose(0, -1).clone().requires_grad_()", "{x}.permute({order}).clone()", "{x}.permute({order}).double().float()",
    "{x}.permute({order}).to(copy=True)", "lib.zeros_like({x}.permute({order}))", "lib.full_like({x}, {n})",
    "{x}.clone(memory_format=lib.contiguous_format)", "{x}.contiguous() * 2", "{x}.contiguous().sin()", "{x}.contiguous() + {y}",
    "{x}.permute({order})", "{x}.permute({stored}).view(-1)", "{x}.permute({stored}).reshape(-1)", "{x}.reshape(-1)", "{x}.flatten()",
    "{x}.contiguous()", "{x}[::2]", "{x}[..., 1:]", "{x}.select({axis}, 0)", "{x}.unsqueeze({axis})", "{x}.diagonal()", "{x}.detach()",
    "lib.nn.Parameter({x}.detach())", "copy.copy({x}.detach())",
    "copy.deepcopy({x}.detach())", "reloaded({x}.detach())"]
WRITES = [
    "{x} += {y}", "{x}.mul_(1.5)", "{x}.copy_({y})", "{x}.fill_({n})", "{x}[0] = {n}", "{x}[{y} > 0] = {n}", "{x}.clamp_(-0.{n}7, 0.{n}9)",
    "{x}.cumsum_({axis})", "{x}.index_fill_({axis}, lib.tensor([0]), {n})", "{x}.lerp_({y}, 0.25)", "lib.add({y}, 1, out={x})",
    "lib.cumsum({y}, {axis}, out={x})", "lib.nn.init.constant_({x}, {n})", "{x}.share_memory_()"]
GRADIENTS = [
    "({x} * {y}).sum().backward(retain_graph=True)", "{leaf}.grad.mul_(2)", "lib.nn.utils.clip_grad_norm_([{leaf}], 0.5)",
    "lib.optim.SGD([{leaf}], 0.5, 0.9).step()", "lib.optim.Adam([{leaf}], 0.5, eps=0.1).step()"]


def run(library: Any, lines: list[str]) -> dict[str, Any]:
    """Return the variables of a program."""

    def new(seed: int, shape: tuple[int, ...]) -> Any:
        return library.tensor(numpy.random.default_rng(seed).uniform(-2, 2, shape).astype("float32"))

    def reloaded(x: Any) -> Any:
        file = io.BytesIO()
        library.save(x.contiguous(), file)
        return library.load(io.BytesIO(file.getvalue()))

    variables = {"lib": library, "copy": copy, "new": new, "reloaded": reloaded}
    exec("\n".join(lines), variables)
    return variables


def tensors_of(variables: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in variables.items() if name.startswith("x")}


def draw_statement(draws: random.Random, tensors: dict[str, Any], number: int) -> str:
    name = draws.choice([name for name, each in tensors.items() if each.ndim and each.numel()][-draws.choice([3, STATEMENTS]):])
    x, axes = tensors[name], range(tensors[name].ndim)
    leaves = [name for name, each in tensors.items() if each.requires_grad and each.is_leaf]
    template = draws.choices([f"x{number} = {draws.choice(EXPRESSIONS)}", draws.choice(WRITES),
                              f"with lib.no_grad(): {draws.choice(WRITES)}", draws.choice(GRADIENTS)], [10, 4, 2, 4])[0]
    return template.format(x=name, y=f"new({number}, {tuple(x.shape)})", leaf=draws.choice(leaves or [name]), n=number,
                           axis=draws.choice(axes), order=draws.sample(axes, len(axes)), stored=sorted(axes, key=x.stride, reverse=True))


def draw_program(seed: int) -> list[str]:
    draws = random.Random(seed)
    lines = [f"x0 = new(0, {draws.choice(SHAPES)})" + draws.choice(["", ".requires_grad_()"])]
    variables = run(torch, lines)
    for number in range(1, STATEMENTS):
        line = draw_statement(draws, tensors_of(variables), number)
        try:
            exec(line, variables)
            lines.append(line)
        except (RuntimeError, IndexError, ValueError, AttributeError):
            variables = run(torch, lines)  # the statement may have had an effect
    return lines


def contents(library: Any, lines: list[str]) -> dict[str, Any]:
    found = {}
    for name, x in tensors_of(run(library, lines)).items():
        found[name] = x.tolist()
        if x.is_leaf and x.requires_grad and x.numel():
            found[f"{name}.grad"] = (library.zeros_like(x) if x.grad is None else x.grad).tolist()
    return found


@pytest.mark.parametrize("first_seed", range(0, 200, 50))
def test_programs_end_as_in_pytorch(first_seed: int) -> None:
    for seed in range(first_seed, first_seed + 50):
        lines = draw_program(seed)
        expected, found = contents(torch, lines), contents(st, lines)
        for name, elements in expected.items():
            numpy.testing.assert_allclose(found[name], elements, 2e-3, 2e-3, err_msg="\n".join([f"{name} of seed {seed}:", *lines]))
