# SPDX-License-Identifier: AGPL-3.0-or-later
"""DistributedSampler, and collective operations in one process. tests/mpi has the tests with several processes."""
import pytest

import spiraltorch as st
from spiraltorch import distributed
from spiraltorch.utils.data import DataLoader, DistributedSampler


@pytest.mark.parametrize("count, drop_last, expected", [
    (7, False, [[0, 3, 6], [1, 4, 0], [2, 5, 1]]), (7, True, [[0, 3], [1, 4], [2, 5]]), (1, False, [[0]] * 3), (0, False, [[]] * 3)])
def test_ranks_get_equal_parts(count, drop_last, expected):
    samplers = [DistributedSampler(range(count), 3, rank, shuffle=False, drop_last=drop_last) for rank in range(3)]
    assert [list(each) for each in samplers] == expected and len(samplers[0]) == len(expected[0])


def test_the_order_depends_on_the_epoch_alone():
    def order(rank, epoch):
        st.manual_seed(rank)
        sampler = DistributedSampler(range(20), 2, rank)
        sampler.set_epoch(epoch)
        return st.cat(list(DataLoader(range(20), batch_size=4, sampler=sampler))).tolist()

    assert sorted(order(0, 1) + order(1, 1)) == list(range(20)) and order(0, 1) == order(0, 1) != order(0, 2)
    with pytest.raises(ValueError, match="rank: 2"):
        order(2, 0)


@pytest.mark.parametrize("op", distributed.ReduceOp)
def test_a_reduction_over_one_process_is_the_identity(op):
    x = st.tensor([3, -2], dtype=st.int32 if op.name.startswith("B") else st.float32)
    assert distributed.all_reduce(x, op) is None and x.tolist() == [3, -2]
    assert distributed.all_reduce(x, op, async_op=True).wait() and x.tolist() == [3, -2]


def test_one_process_gathers_copies_of_its_own_values():
    x, parts, objects, original = st.tensor([1.0, 2.0]), [st.zeros(2)], [None], ["a"]
    assert distributed.broadcast(x, 0, async_op=True).is_completed()
    distributed.all_gather(parts, x)
    distributed.all_gather_object(objects, original)
    x += 1
    original.append("b")
    assert parts[0].tolist() == [1, 2] and objects == [["a"]]


@pytest.mark.parametrize("name, arguments", [
    ("all_reduce", [st.ones(1)]), ("broadcast", [st.ones(1), 0]), ("all_gather", [[st.ones(1)], st.ones(1)]),
    ("all_gather_object", [[None], 1]), ("barrier", [])])
def test_one_of_several_processes_is_not_taken_for_the_only_one(name, arguments, monkeypatch):
    monkeypatch.setenv("WORLD_SIZE", "2")
    with pytest.raises(RuntimeError, match="one of 2 processes"):
        getattr(distributed, name)(*arguments)
