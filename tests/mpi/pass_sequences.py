# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs sequences of forward and backward passes through DistributedDataParallel on two ranks, with PyTorch or with SpiralTorch.

Usage: pass_sequences.py FOLDER. Each rank writes its gradients after every backward pass to a JSON file in the folder.
"""
import contextlib
import itertools
import json
import os
import random
import sys
import typing
from pathlib import Path

import torch
import torch.distributed as dist

# Forward passes: outside no_sync(), inside it, under no_grad(), and under both. Backward passes: through the oldest loss, through the
# newest, through the sum of all, through the newest with retain_graph, and through the newest inside no_sync(). Then zero_grad().
FORWARD, BACKWARD, ZERO = "FNGH", "onarq", "z"


def sequences() -> typing.Iterator[str]:
    yield from ("".join(each) for each in itertools.product("FN", FORWARD, BACKWARD, "o"))
    generator = random.Random(0)
    for _ in range(40):
        yield "".join(generator.choices("FFN" + FORWARD + BACKWARD + ZERO, k=12))


def run(sequence: str, rank: int) -> typing.List[typing.Any]:
    """The inputs are small integers, so the gradients are exact."""
    model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1, 1))
    losses: typing.List[torch.Tensor] = []
    gradients, latest = [], ""
    for position, action in enumerate(sequence):
        with model.no_sync() if action in "NHq" else contextlib.nullcontext(), torch.set_grad_enabled(action not in "GH"):
            if action in FORWARD:
                loss = model(torch.full((1, 1), position + 16.0 * rank)).sum() * (1 + rank)
                if loss.requires_grad:
                    losses.append(loss)
                    latest = action
            elif action == ZERO:
                model.zero_grad()
            elif losses and latest:
                latest = latest.replace("F", "")  # PyTorch does not average a second backward pass, and SpiralTorch does
                if action == "a":
                    losses = [torch.stack(losses).sum()]
                loss = losses[-1] if action == "r" else losses.pop(0 if action == "o" else -1)
                loss.backward(retain_graph=action == "r")
                gradients.append([each.grad.item() for each in model.parameters()])
    return gradients


if __name__ == "__main__":
    folder, rank = Path(sys.argv[1]), int(os.environ["PMI_RANK"])
    dist.init_process_group("gloo", init_method=(folder / "store").as_uri(), rank=rank, world_size=2)
    (folder / f"{rank}.json").write_text(json.dumps({each: run(each, rank) for each in sequences()}), encoding="utf-8")
    dist.destroy_process_group()
