# SPDX-License-Identifier: AGPL-3.0-or-later
"""The checks that test_data_parallel.py runs on two ranks, in one job. Each rank prints the names of those that have passed."""
import copy
import os
import pickle
import sys

import numpy
import pytest

import spiraltorch as st
from spiraltorch import distributed as dist
from spiraltorch import nn, optim
from spiraltorch.nn.parallel import DistributedDataParallel

Op = dist.ReduceOp


def gathered(value):
    values = [None, None]
    dist.all_gather_object(values, value)
    return values


def assert_same_on_both(tensors):
    first, second = gathered([each.tolist() for each in tensors])
    assert first == second


def check_reductions(rank):
    expected = {Op.SUM: [9, 5], Op.PRODUCT: [18, 4], Op.MIN: [3, 1], Op.MAX: [6, 4]}
    for dtypes, more in [((st.float64, st.float32, st.float16, st.bfloat16), {Op.AVG: [4.5, 2.5]}),
                         ((st.int64, st.int32, st.int16, st.int8, st.uint8), {Op.BAND: [2, 0], Op.BOR: [7, 5], Op.BXOR: [5, 5]})]:
        for dtype in dtypes:
            for op, result in {**expected, **more}.items():
                x = st.tensor([[3, 4], [6, 1]][rank], dtype=dtype)
                assert dist.all_reduce(x, op) is None and x.tolist() == result and x.dtype is dtype
    for op, result in {Op.SUM: [True, True, False], Op.MIN: [True, False, False]}.items():
        x = st.tensor([True, rank == 0, False])
        assert dist.all_reduce(x, op, async_op=True).wait() and x.tolist() == result
    scalar, empty = st.tensor(rank + 1j, dtype=st.complex64), st.zeros(0, 3)
    dist.all_reduce(scalar)
    dist.all_reduce(empty)
    assert scalar.item() == 1 + 2j


def check_broadcast_and_gather(rank):
    for dtype in (st.float32, st.bfloat16, st.int64):
        x = (st.arange(6).reshape(2, 3) + 10 * rank).to(dtype).t()
        parts = [st.zeros(3, 2, dtype=dtype) for _ in range(2)]
        dist.all_gather(parts, x)
        dist.broadcast(x, 1)
        assert parts[0].tolist() == [[0, 3], [1, 4], [2, 5]] and parts[1].tolist() == x.tolist() == [[10, 13], [11, 14], [12, 15]]
    assert gathered("x" * rank) == ["", "x"]


def check_errors_leave_the_group_usable(rank):
    x = st.ones(2)
    for call, error, message in [
        (lambda: dist.all_reduce(st.ones(1 + rank)), RuntimeError, r"rank 1 called all_reduce\(2 "),
        (lambda: dist.barrier() if rank else dist.broadcast(x, 0), RuntimeError, "same calls in the same order"),
        (lambda: dist.all_reduce(x, Op.BOR), TypeError, "does not support BOR"),
        (lambda: dist.all_reduce(x, "sum"), TypeError, "op: 'sum'"),
        (lambda: dist.all_reduce([1.0]), TypeError, "tensor: expected"),
        (lambda: dist.broadcast(x, 2), ValueError, "src: 2"),
        (lambda: dist.all_gather([x], x), ValueError, "tensor_list: expected 2"),
        (lambda: dist.barrier(group=[0]), ValueError, "group: "),
        (dist.init_process_group, RuntimeError, "already initialized"),
        (lambda: DistributedDataParallel(nn.Linear(2 + rank, 3 - rank)), RuntimeError, r"rank 1 has weight .*\(2, 3\)"),
        (lambda: DistributedDataParallel(nn.Linear(1, 1), mixed_precision=True), TypeError, "mixed_precision"),
    ]:
        with pytest.raises(error, match=message):
            call()
    dist.barrier()
    assert x.tolist() == [1, 1]


def language_model(seed, dtype):
    st.manual_seed(seed)
    model = nn.Sequential(nn.Embedding(11, 8), nn.LayerNorm(8), nn.Linear(8, 8), nn.GELU(), nn.Linear(8, 11)).to(dtype)
    model[4].weight = model[0].weight
    return model


def losses_of(model, batches):
    """Train with gradient accumulation. `batches` has the axes step, micro-batch, example, and (input, label)."""
    optimizer, losses = optim.AdamW(model.parameters(), lr=0.02), []
    for micro_batches in st.tensor(batches):
        optimizer.zero_grad()
        for number, batch in enumerate(micro_batches):
            model.require_backward_grad_sync = number == len(micro_batches) - 1
            loss = nn.functional.cross_entropy(model(batch[:, 0]), batch[:, 1])
            loss.backward()
            losses.append(loss.item())
        nn.utils.clip_grad_norm_(model.parameters(), 4.0)
        optimizer.step()
    return numpy.array(losses)


def check_two_ranks_equal_a_doubled_batch(rank):
    batches = numpy.random.default_rng(1).integers(0, 11, (20, 2, 16, 2))
    for dtype, bucket_cap_mb, tolerance in [(st.float64, 1e-4, 1e-12), (st.float32, None, 1e-5)]:
        model = DistributedDataParallel(language_model(rank, dtype), bucket_cap_mb=bucket_cap_mb)
        found = numpy.mean(gathered(losses_of(model, batches[:, :, rank::2])), axis=0)
        expected = losses_of(language_model(0, dtype), batches)
        error = abs(found / expected - 1).max()
        print(f"{dtype}: the losses differ by {error:.2g}", file=sys.stderr)
        assert error < tolerance and expected[-1] < expected[0]
        assert_same_on_both(model.parameters())


def check_no_sync(rank):
    model, x = DistributedDataParallel(nn.Linear(1, 1, bias=False)), st.tensor([[1.0 + 2 * rank]])
    with model.no_sync():
        model(x).sum().backward()
    assert model.module.weight.grad.item() == 1 + 2 * rank
    model(x).sum().backward()
    assert model.module.weight.grad.item() == 4
    if rank == 0:  # none of these communicates
        st.autograd.grad(model(x).sum(), model.module.weight)
        with st.no_grad():
            model(x)
    for twin in (copy.deepcopy(model), pickle.loads(pickle.dumps(model)), model.double()):
        twin.zero_grad()
        twin(x.to(twin.module.weight.dtype)).sum().backward(inputs=[twin.module.weight])
        assert twin.module.weight.grad.item() == 2


def check_which_backward_passes_average(rank):
    model, x = DistributedDataParallel(nn.Linear(1, 1, bias=False)), st.tensor([[1.0 + 2 * rank]])
    loss = model(x).sum()
    with model.no_sync():
        local = model(x).sum()
    loss.backward()
    assert model.module.weight.grad.item() == 2
    local.backward()
    assert model.module.weight.grad.item() == 3 + 2 * rank
    loss = model(x).sum()
    loss.backward(retain_graph=True)
    loss.backward()
    assert model.module.weight.grad.item() == 8


def check_one_rank_may_evaluate_before_accumulating(rank):
    model, x = DistributedDataParallel(nn.Linear(1, 1, bias=False)), st.tensor([[1.0 + 2 * rank]])
    if rank == 0:
        model.eval()(x)
    with model.train().no_sync():
        model(x).sum().backward()
    assert model.module.weight.grad.item() == 1 + 2 * rank
    loss = model.eval()(x).sum()  # some models are trained in this mode
    with model.no_sync():
        (loss + model(x).sum()).backward()
    assert model.module.weight.grad.item() == 6


def check_one_rank_may_evaluate_in_the_mode_of_training(rank):
    for is_training in True, False:
        model, x = DistributedDataParallel(nn.Linear(1, 1, bias=False)).train(is_training), st.tensor([[1.0 + 2 * rank]])
        for accumulated in 1, 2:
            model.zero_grad()
            kept = model(x) if rank == 0 else None
            for batches in range(1, accumulated + 1):
                with model.no_sync():
                    model(x).sum().backward()
                assert model.module.weight.grad.item() == batches * (1 + 2 * rank)
                if accumulated == 2:
                    dist.barrier()
            model(x).sum().backward()
            assert model.module.weight.grad.item() == 2 * (accumulated + 1) and (kept is None) == (rank == 1)


def check_one_rank_may_evaluate_between_the_forward_and_backward_pass(rank):
    model, x = DistributedDataParallel(nn.Linear(1, 1, bias=False)), st.tensor([[1.0 + 2 * rank]])
    loss = model(x).sum()
    if rank == 0:
        with model.no_sync():
            model(x)
    loss.backward()
    assert model.module.weight.grad.item() == 2


class Branches(nn.ModuleList):
    def forward(self, x, branch):
        return {"loss": st.utils.checkpoint.checkpoint(self[branch], x).sum()}


def check_unused_and_frozen_parameters(rank):
    model = DistributedDataParallel(Branches(nn.Linear(1, 1) for _ in range(3)), find_unused_parameters=True)
    model.module[0].bias.requires_grad_(False)
    model(st.tensor([[4.0 + 2 * rank]]), rank)["loss"].backward()
    assert [None if each.grad is None else each.grad.item() for each in model.parameters()] == [2, None, 3, 0.5, None, None]


def check_buffers(rank):
    for broadcast_buffers in (True, False):
        model = DistributedDataParallel(nn.BatchNorm1d(1, momentum=0.5), broadcast_buffers=broadcast_buffers)
        model(st.tensor([[1.0], [3.0]]) + 10 * rank).sum().backward()
        assert model.module.running_mean.item() == (1 if broadcast_buffers else 1 + 5 * rank)


def check_sampler(rank):
    first, second = gathered(list(st.utils.data.DistributedSampler(range(10))))
    assert sorted(first + second) == list(range(10))


def check_sparse_buffers(rank):
    module = nn.Linear(1, 1)
    module.register_buffer("adjacency", (st.ones(2, 2) if rank else st.eye(2)).to_sparse())
    model = DistributedDataParallel(module)
    assert module.adjacency.to_dense().equal(st.eye(2))
    module.adjacency = module.adjacency * (2 + rank)
    model(st.ones(1, 1)).sum().backward()
    assert module.adjacency.to_dense().equal(2 * st.eye(2))


CHECKS = {name: check for name, check in globals().items() if name.startswith("check_")}

if __name__ == "__main__":
    with pytest.raises(RuntimeError, match="one of 2 processes.*init_process_group"):
        DistributedDataParallel(nn.Linear(1, 1))
    dist.init_process_group("nccl")
    assert (dist.get_rank(), dist.get_world_size()) == (int(os.environ["PMI_RANK"]), 2)
    for name, check in CHECKS.items():
        check(dist.get_rank())
        os.write(1, f"{name}\n".encode())
    dist.destroy_process_group()
