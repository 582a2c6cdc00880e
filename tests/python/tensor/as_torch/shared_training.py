# SPDX-License-Identifier: AGPL-3.0-or-later
"""Asynchronous training with a shared model and optimizer state. test_as_torch.py runs this with a start method as its argument."""
import copy
import sys

import torch
import torch.multiprocessing as mp
from torch import nn


def shared_adam(model):
    optimizer = torch.optim.Adam(model.parameters(), lr=0.1)
    for parameter in model.parameters():
        optimizer.state[parameter] = {name: torch.zeros(shape).share_memory_() for name, shape in
                                      {"step": (), "exp_avg": parameter.shape, "exp_avg_sq": parameter.shape}.items()}
    return optimizer


def step(rank, model, optimizer, lock, counter):
    with lock:
        local = copy.deepcopy(model)
        local(torch.ones(2)).square().sum().backward()
        for own, shared in zip(local.parameters(), model.parameters(), strict=True):
            shared._grad = own.grad
        optimizer.step()
        counter += 1


def fail(rank):
    raise KeyError(torch.__version__)


if __name__ == "__main__":
    mp.set_start_method(sys.argv[1])
    torch.manual_seed(0)
    model, counts, lock = nn.Linear(2, 3), torch.zeros(3, dtype=torch.int16).share_memory_(), mp.Lock()
    alone = copy.deepcopy(model)
    optimizer, own_optimizer = shared_adam(model.share_memory()), shared_adam(alone)
    assert model.weight.is_shared() and model.weight[1].is_shared() and not alone.weight.is_shared()
    mp.spawn(step, (model, optimizer, lock, counts[1:]), nprocs=2, start_method=sys.argv[1])
    for rank in range(2):
        step(rank, alone, own_optimizer, lock, 0)
    assert counts.tolist() == [0, 2, 2] and torch.allclose(model.weight, alone.weight)
    assert torch.allclose(optimizer.state[model.bias]["exp_avg"], own_optimizer.state[alone.bias]["exp_avg"])
    for function, error, message in ((fail, mp.ProcessRaisedException, "+spiraltorch"), (sys.exit, mp.ProcessExitedException, "code 1")):
        try:
            mp.spawn(function, nprocs=1 + (function is sys.exit), start_method=sys.argv[1])
        except error as raised:
            assert message in str(raised)
        else:
            raise AssertionError(error)
