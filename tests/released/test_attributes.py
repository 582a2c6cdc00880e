# SPDX-License-Identifier: AGPL-3.0-or-later
"""Assigning an attribute of a layer or a data loader takes effect, also in a stored one."""
import copy
import dataclasses
import pickle

import pytest

from library import RELEASED

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")
from samples import grid  # noqa: E402
from spiraltorch import nn  # noqa: E402
from spiraltorch.utils.data import DataLoader, TensorDataset  # noqa: E402


def test_rms_norm_follows_an_assigned_weight():
    norm = nn.RMSNorm(4)
    norm.weight = nn.Parameter(st.ones(3))
    assert norm(grid(2, 3)).tolist() == nn.RMSNorm(3)(grid(2, 3)).tolist()


@pytest.mark.parametrize("is_hashable", [False, True])
def test_modules_that_define_equality_are_walked(is_hashable):
    @dataclasses.dataclass(unsafe_hash=is_hashable)
    class Block(nn.Module):
        width: int

        def __post_init__(self):
            super().__init__()
            self.linear = nn.Linear(self.width, self.width)

    shared = Block(2)
    model = nn.Sequential(shared, Block(2), shared)
    assert [name for name, _ in model.named_modules()] == ["", "0", "0.linear", "1", "1.linear"]
    assert [each.dtype for each in model.double().parameters()] == [st.float64] * 4


def numbers(count):
    return TensorDataset(st.arange(count))


def batches(loader):
    found = [batch[0].tolist() for batch in loader]
    assert len(found) == len(loader)
    return found


def test_a_loader_follows_its_attributes():
    st.manual_seed(1)
    loader = DataLoader(numbers(3), 4)
    assert loader.shuffle is False and batches(loader) == [[0, 1, 2]]
    loader.dataset = numbers(6)
    assert batches(loader) == [[0, 1, 2, 3], [4, 5]]
    loader.batch_size, loader.drop_last = 5, True
    assert batches(loader) == [[0, 1, 2, 3, 4]]
    loader.dataset, loader.batch_size, loader.shuffle = numbers(20), 20, True
    shuffled, = batches(loader)
    assert shuffled != sorted(shuffled) == list(range(20))
    loader.shuffle = False
    assert batches(loader) == [list(range(20))]


def test_a_given_sampler_stays():
    given, assigned = DataLoader(numbers(3), 4, sampler=[2, 0]), DataLoader(numbers(3), 4, shuffle=True)
    assigned.sampler = [2, 0]
    for loader in (given, assigned):
        loader.dataset = TensorDataset(st.arange(8) * 10)
        assert batches(loader) == batches(copy.deepcopy(loader)) == [[20, 0]]


def test_a_subclass_of_the_loader_may_set_the_attributes_itself():
    class Pairs(DataLoader):
        def __init__(self, dataset):
            self.dataset, self.batch_size, self.shuffle, self.drop_last = dataset, 2, False, False

    assert batches(Pairs(numbers(3))) == batches(copy.deepcopy(Pairs(numbers(3)))) == [[0, 1], [2]]


def test_a_pickled_loader_follows_its_attributes():
    loader = pickle.loads((RELEASED.parent / "3/pickles/data.DataLoader.shuffled.pickle").read_bytes())
    assert loader.shuffle is True
    loader.dataset, loader.shuffle = numbers(3), False
    assert batches(loader) == [[0, 1], [2]]
